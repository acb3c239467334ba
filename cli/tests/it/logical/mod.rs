//! Tests logical replication, with PostgreSQL as the peer and the judge. The tests are skipped with a notice if it is not installed.
//! `POSTGRES_BIN` selects a version other than 15.
//!
//! | module | tests |
//! | --- | --- |
//! | `decoding` | the messages of slots, their limit, and their clients |
//! | `subscribing` | subscriptions in both directions under kills, conflicts and authentication |
//! | `manual` | the commands of the manual's pages, which include `sextant migrate` |

mod decoding;
mod manual;
mod subscribing;

use std::time::{Duration, Instant};

use sextant_testkit::cluster::ClusterHandle;
use sextant_testkit::postgres::PostgresServer;
use sextant_testkit::{DEADLINE, installed, output, require_tool, tool_command, wait_until};

const SCHEMA: &str = include_str!("schema.sql");
const CHANGES: &str = include_str!("changes.sql");

/// A database that is reached with psql.
#[derive(Clone)]
struct Database(String);

/// Starts a PostgreSQL that can publish.
fn postgres() -> Option<(PostgresServer, Database)> {
    let initdb = require_tool("initdb").filter(|_| installed("psql") && installed("pgbench"))?;
    let binaries = initdb.canonicalize().expect("the path of initdb").with_file_name("");
    // An automatic ANALYZE makes `pgoutput` describe the table again.
    let settings =
        ["wal_level = logical", "autovacuum = off", "wal_retrieve_retry_interval = 200", "timezone = 'UTC'"];
    let postgres = PostgresServer::start(binaries, "postgres", &settings);
    let database = Database::at(postgres.port(), "postgres");
    Some((postgres, database))
}

impl Database {
    fn at(port: u16, name: &str) -> Database {
        Database(format!("host=127.0.0.1 port={port} user=postgres dbname={name}"))
    }

    /// Returns the first database of the first engine.
    fn of(cluster: &ClusterHandle) -> Database {
        Database::at(cluster.port(), "postgres")
    }

    /// Returns the first database, reached through the router.
    fn behind_router(cluster: &ClusterHandle) -> Database {
        Database::at(cluster.port() + 10, "postgres")
    }

    /// Creates another database on the same server.
    fn create(&self, name: &str) -> Database {
        self.sql(&format!("create database {name}"));
        self.with(&format!("dbname={name}"))
    }

    /// Returns the same database with more connection options.
    fn with(&self, options: &str) -> Database {
        Database(format!("{} {options}", self.0))
    }

    /// Runs statements one after the other. Returns whether all succeeded, and their rows and errors.
    fn try_sql(&self, statements: &str) -> (bool, String) {
        let script = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&script, statements).expect("a script");
        let mut psql = tool_command("psql");
        psql.args(["-XAtqw", "-v", "ON_ERROR_STOP=1", "-d", &self.0, "-f"]).arg(script.path());
        let (status, printed) = output(psql.env("PGOPTIONS", "-c client_min_messages=error"));
        (status.success(), printed.trim().to_owned())
    }

    #[track_caller]
    fn sql(&self, statements: &str) -> String {
        let (is_done, printed) = self.try_sql(statements);
        assert!(is_done, "{statements}: {printed}");
        printed
    }

    #[track_caller]
    fn refuses(&self, statements: &str, message: &str) {
        let (is_done, printed) = self.try_sql(statements);
        assert!(!is_done && printed.contains(message), "{statements}: {printed}");
    }

    fn wait_for(&self, condition: &str) {
        wait_until(condition, || self.try_sql(&format!("select ({condition})")).1 == "t");
    }

    fn subscribe(&self, name: &str, publisher: &Database, options: &str) {
        self.sql(&format!(
            "create subscription {name} connection '{}' publication everything {options}",
            publisher.0
        ));
    }

    /// Returns the row count and a checksum of each table.
    fn checksums(&self) -> String {
        self.for_each_table("select %L, count(*), md5(string_agg(t::text, chr(10) order by t::text collate \"C\")) from only %I t")
    }

    fn for_each_table(&self, query: &str) -> String {
        self.try_sql(&format!("select format('{query}', tablename, tablename) from pg_tables where schemaname = 'public' order by tablename \\gexec")).1
    }

    /// Waits for as long as the row counts change, because a debug build on a busy machine can need minutes for a backlog.
    fn wait_until_equal_to(&self, publisher: &Database) {
        let started = Instant::now();
        let (mut last_counts, mut progressed) = (String::new(), started);
        // Computing checksums all the time would take the processors from the subscription.
        let counts = |database: &Database| database.for_each_table("select %L, count(*) from only %I");
        loop {
            let now = counts(self);
            if now != last_counts {
                (last_counts, progressed) = (now, Instant::now());
            }
            let is_late = progressed.elapsed() >= DEADLINE || started.elapsed() >= 5 * DEADLINE;
            if is_late || last_counts == counts(publisher) {
                let (ours, theirs) = (self.checksums(), publisher.checksums());
                if ours == theirs && !ours.contains("rror") {
                    return println!("{} has caught up after {:.0?}", self.0, started.elapsed());
                }
                assert!(
                    !is_late,
                    "{} has\n{ours}\n{}\nbut its publisher has\n{theirs}\n{}",
                    self.0,
                    self.replication_state(),
                    publisher.replication_state()
                );
            }
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Returns the views that tell a stalled subscription from one that has lost changes.
    fn replication_state(&self) -> String {
        let views = [
            "pg_stat_subscription",
            "pg_subscription_rel where srsubstate <> 'r'",
            "pg_replication_slots",
            "pg_stat_replication",
            "pg_stat_activity",
            "pg_locks where not granted",
        ];
        views.map(|view| format!("{view}:\n{}", self.try_sql(&format!("select * from {view}")).1)).join("\n")
    }

    /// Runs pgbench, and returns whether it succeeded.
    fn pgbench(&self, arguments: &[&str]) -> bool {
        output(tool_command("pgbench").args(arguments).arg(&self.0)).0.success()
    }
}
