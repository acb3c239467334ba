//! The same scripts played by PostgreSQL 15, where it is installed: what is written of them must be what it does, up to the
//! wording of messages. Of SERIALIZABLE only such stories are told in which it does not matter how much of an index or a
//! table a reader locks: PostgreSQL locks pages where we lock ranges of keys.

use std::sync::Arc;
use std::time::Duration;

use tokio_postgres::Client;

use crate::player::{Place, play};
use crate::postgres_server::PostgresServer;
use crate::script::Script;

/// PostgreSQL looks for a deadlock once a wait is so old; until then a victim looks like one that waits.
const DEADLOCK_MS: u64 = 20;

/// A server of its own; it ends with the value.
pub(crate) struct Postgres(PostgresServer);

impl Postgres {
    /// None, with a line that says so, where PostgreSQL 15 is not installed.
    pub(crate) async fn start_if_installed() -> Option<Postgres> {
        PostgresServer::start_if_installed("tester", &[&format!("deadlock_timeout={DEADLOCK_MS}ms")])
            .map(Postgres)
    }

    /// A new database, with these of the planner's settings off.
    pub(crate) async fn hall(&self, name: &str, off: &[&str]) -> Hall<'_> {
        let watch = self.try_connect("postgres").await.expect("connected");
        watch.batch_execute(&format!("create database {name}")).await.expect("a database");
        for setting in off {
            let sql = format!("alter database {name} set {setting} = off");
            watch.batch_execute(&sql).await.expect("switched off");
        }
        Hall { postgres: self, name: name.to_owned(), watch }
    }

    async fn try_connect(&self, database: &str) -> Option<Client> {
        let mut config = tokio_postgres::Config::new();
        config.host_path(self.0.socket().parent()?).user("tester").dbname(database);
        let (client, connection) = config.connect(tokio_postgres::NoTls).await.ok()?;
        tokio::spawn(connection);
        Some(client)
    }
}

/// A database for one script.
pub(crate) struct Hall<'a> {
    postgres: &'a Postgres,
    name: String,
    watch: Client,
}

impl Place for Hall<'_> {
    async fn connect(&self) -> Arc<Client> {
        Arc::new(self.postgres.try_connect(&self.name).await.expect("connected"))
    }

    async fn waiting(&self) -> usize {
        let seen = self.count().await;
        if seen > 0 {
            // Who closed a cycle is found to be a victim by now, and does not wait.
            tokio::time::sleep(Duration::from_millis(3 * DEADLOCK_MS)).await;
            return self.count().await;
        }
        seen
    }
}

impl Hall<'_> {
    async fn count(&self) -> usize {
        let sql = "select (select count(distinct pid) from pg_locks where not granted)
            + (select count(*) from pg_stat_activity where wait_event = 'SafeSnapshot')";
        let row = self.watch.query_one(sql, &[]).await.expect("counted");
        row.get::<_, i64>(0) as usize
    }
}

/// Without the words of errors.
pub(crate) fn plain(outcome: &str) -> String {
    let line = |line: &str| match line.split_once(" -> ! ") {
        Some((step, error)) => format!("{step} -> ! {}", error.split(' ').next().unwrap_or_default()),
        None => line.to_owned(),
    };
    outcome.lines().map(line).collect::<Vec<_>>().join("\n")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "in .ci/long isolation"]
async fn postgresql_does_the_same() {
    let Some(postgres) = Postgres::start_if_installed().await else { return };
    let mut wrong = Vec::new();
    let mut n = 0;
    for (path, text) in crate::scripts_in("scripts") {
        let script = Script::parse(&text);
        for level in script.levels() {
            n += 1;
            let hall = postgres.hall(&format!("script{n}"), &[]).await;
            let came = plain(&play(&hall, &script, level).await);
            let written = plain(&text);
            if !written.contains(came.trim()) {
                wrong.push(format!("{}: PostgreSQL:\n{came}", path.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "PostgreSQL does otherwise:\n\n{}", wrong.join("\n\n"));
}
