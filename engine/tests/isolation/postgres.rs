//! Runs the same scripts on PostgreSQL 15, if it is installed. Its results must match the recorded ones, apart from message texts.
//! The SERIALIZABLE scenarios avoid depending on lock granularity, because PostgreSQL locks pages where Sextant locks key ranges.

use std::sync::Arc;
use std::time::Duration;

use sextant_testkit::postgres::PostgresServer;
use tokio_postgres::Client;

use crate::isolation::player::{ScriptTarget, play};
use crate::isolation::script::Script;

/// PostgreSQL's `deadlock_timeout`. Until it expires, a deadlock victim looks like a waiting session.
const DEADLOCK_MS: u64 = 20;

/// A temporary PostgreSQL server, stopped on drop.
pub(crate) struct Postgres(PostgresServer);

impl Postgres {
    /// Starts the server. Prints a note and returns `None` if PostgreSQL 15 is not installed.
    pub(crate) async fn start_if_installed() -> Option<Postgres> {
        PostgresServer::start_if_installed("tester", &[&format!("deadlock_timeout={DEADLOCK_MS}ms")])
            .map(Postgres)
    }

    /// Creates a database with the planner settings in `off` disabled.
    pub(crate) async fn create_database(&self, name: &str, off: &[&str]) -> ScriptDatabase<'_> {
        let watch = self.try_connect("postgres").await.expect("connected");
        watch.batch_execute(&format!("create database {name}")).await.expect("a database");
        for setting in off {
            let sql = format!("alter database {name} set {setting} = off");
            watch.batch_execute(&sql).await.expect("switched off");
        }
        ScriptDatabase { postgres: self, name: name.to_owned(), watch }
    }

    async fn try_connect(&self, database: &str) -> Option<Client> {
        let mut config = tokio_postgres::Config::new();
        config.host_path(self.0.socket().parent()?).port(self.0.port()).user("tester").dbname(database);
        let (client, connection) = config.connect(tokio_postgres::NoTls).await.ok()?;
        tokio::spawn(connection);
        Some(client)
    }
}

/// A database for one script.
pub(crate) struct ScriptDatabase<'a> {
    postgres: &'a Postgres,
    name: String,
    watch: Client,
}

impl ScriptTarget for ScriptDatabase<'_> {
    async fn connect(&self) -> Arc<Client> {
        Arc::new(self.postgres.try_connect(&self.name).await.expect("connected"))
    }

    async fn waiting(&self) -> usize {
        let seen = self.count().await;
        if seen > 0 {
            // After this delay a deadlock victim has been aborted and no longer counts as waiting.
            tokio::time::sleep(Duration::from_millis(3 * DEADLOCK_MS)).await;
            return self.count().await;
        }
        seen
    }
}

impl ScriptDatabase<'_> {
    async fn count(&self) -> usize {
        let sql = "select (select count(distinct pid) from pg_locks where not granted)
            + (select count(*) from pg_stat_activity where wait_event = 'SafeSnapshot')";
        let row = self.watch.query_one(sql, &[]).await.expect("counted");
        row.get::<_, i64>(0) as usize
    }
}

/// Removes the error message texts from an outcome, leaving the SQLSTATEs.
pub(crate) fn plain(outcome: &str) -> String {
    let line = |line: &str| match line.split_once(" -> ! ") {
        Some((step, error)) => format!("{step} -> ! {}", error.split(' ').next().unwrap_or_default()),
        None => line.to_owned(),
    };
    outcome.lines().map(line).collect::<Vec<_>>().join("\n")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn postgresql_does_the_same() {
    let Some(postgres) = Postgres::start_if_installed().await else { return };
    let mut wrong = Vec::new();
    let mut n = 0;
    for (path, text) in crate::isolation::scripts_in("scripts") {
        let script = Script::parse(&text);
        for level in script.levels() {
            n += 1;
            let hall = postgres.create_database(&format!("script{n}"), &[]).await;
            let came = plain(&play(&hall, &script, level).await);
            let written = plain(&text);
            if !written.contains(came.trim()) {
                wrong.push(format!("{}: PostgreSQL:\n{came}", path.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "PostgreSQL does otherwise:\n\n{}", wrong.join("\n\n"));
}
