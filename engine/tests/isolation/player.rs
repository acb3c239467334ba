//! Runs a script with one connection per session. A blocked step stays pending until another step unblocks it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use sextant_engine::server::{Limits, Server};
use sextant_sql::Database;
use sextant_testkit::eventually;
use sextant_volume::memory::MemoryStore;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::isolation::script::Script;
use crate::prepared::prepared_store;

/// A server on an in-memory volume. It stops once it has been dropped and its sessions have ended.
pub(crate) struct TestServer {
    pub(crate) database: Arc<Database>,
    store: Arc<MemoryStore>,
    port: u16,
    accepting: JoinHandle<()>,
}

impl Drop for TestServer {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

impl TestServer {
    pub(crate) async fn open() -> TestServer {
        TestServer::over(prepared_store()).await
    }

    /// Simulates a kill, and starts a new engine on what is durable in this one's volume.
    pub(crate) async fn after_kill(&self) -> TestServer {
        // Clients keep writing during the copy. Freezing the VDL makes the store retain every page version that is durable now.
        // Otherwise a page written after the VDL is read, but before the copy is taken, would be missing from the copy.
        self.store.hold_vdl(true);
        let after = self.store.crash();
        self.store.hold_vdl(false);
        TestServer::over(after).await
    }

    async fn over(store: Arc<MemoryStore>) -> TestServer {
        let database = Database::open(store.clone(), 32 << 20).await.expect("the volume opens");
        let server = Server::new(database.clone(), Limits::default()).expect("threads");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let accepting = tokio::spawn(server.accept(listener));
        TestServer { database, store, port, accepting }
    }

    pub(crate) async fn connect(&self) -> Arc<Client> {
        let config = format!(
            "host=127.0.0.1 port={} user=tester dbname=postgres options=-cdeadlock_timeout=1",
            self.port
        );
        let (client, connection) =
            tokio_postgres::connect(&config, tokio_postgres::NoTls).await.expect("connected");
        tokio::spawn(connection);
        Arc::new(client)
    }
}

impl ScriptTarget for TestServer {
    async fn connect(&self) -> Arc<Client> {
        TestServer::connect(self).await
    }

    async fn waiting(&self) -> usize {
        // Each wait is checked before the next step, so the session that closes a cycle is always the victim.
        self.database.txns.checked_waiter_count()
    }
}

/// A server on which scripts can run.
pub(crate) trait ScriptTarget {
    /// Opens a new session.
    async fn connect(&self) -> Arc<Client>;

    /// Returns the number of sessions that are waiting for another session.
    async fn waiting(&self) -> usize;
}

struct Seat {
    client: Arc<Client>,
    pending: Option<JoinHandle<String>>,
}

/// Runs a script at an isolation level and returns its results in the file's format.
pub(crate) async fn play(place: &impl ScriptTarget, script: &Script, level: &str) -> String {
    let setup = place.connect().await;
    for sql in &script.setup {
        setup.batch_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    }
    let mut seats: BTreeMap<char, Seat> = BTreeMap::new();
    let mut out = format!("\n{level}\n");
    for step in &script.steps {
        let (session, sql) = (step.session, step.sql.replace("{level}", level));
        if let Entry::Vacant(free) = seats.entry(session) {
            free.insert(Seat { client: place.connect().await, pending: None });
        }
        let seat = seats.get_mut(&session).expect("it was just seated");
        if seat.pending.is_some() {
            out.push_str(&format!("    {session}: {sql} -> is left out, the session still waits\n"));
            continue;
        }
        let (client, text) = (seat.client.clone(), sql.clone());
        let mut task = tokio::spawn(async move { ask(&client, &text).await });
        let ended = match step.ends {
            true => Some((&mut task).await.expect("a step does not panic")),
            false => None,
        };
        if ended.is_none() {
            seat.pending = Some(task);
        }
        settle(place, &mut seats).await;
        let first = match ended {
            Some(result) => Some(result),
            None => finished(seats.get_mut(&session).expect("it is seated")).await,
        };
        let first = first.unwrap_or_else(|| "waits".to_owned());
        out.push_str(&format!("    {session}: {sql} -> {first}\n"));
        for (name, seat) in &mut seats {
            if let Some(result) = finished(seat).await {
                out.push_str(&format!("    {name}: goes on -> {result}\n"));
            }
        }
    }
    out
}

async fn finished(seat: &mut Seat) -> Option<String> {
    let task = seat.pending.take_if(|task| task.is_finished())?;
    Some(task.await.expect("a step does not panic"))
}

/// Waits until every running step has finished or is blocked by another session.
async fn settle(place: &impl ScriptTarget, seats: &mut BTreeMap<char, Seat>) {
    eventually("every step ends or waits", async || {
        let running = |seat: &&Seat| seat.pending.as_ref().is_some_and(|task| !task.is_finished());
        // Count the running steps before the waiting sessions. Otherwise a step that finishes between the two counts could
        // hide a step that is not blocked.
        let under_way = seats.values().filter(running).count();
        (place.waiting().await == under_way).then_some(())
    })
    .await;
}

/// Runs a statement and formats its result: rows as `(1,2) (3,4)`, a command tag, or `! ` and the SQLSTATE.
async fn ask(client: &Client, sql: &str) -> String {
    let messages = match client.simple_query(sql).await {
        Ok(messages) => messages,
        Err(error) => {
            return match error.as_db_error() {
                Some(error) => format!("! {} {}", error.code().code(), error.message()),
                None => format!("! {error}"),
            };
        }
    };
    let mut rows = Vec::new();
    let mut tag = None;
    let mut columns = false;
    for message in messages {
        match message {
            SimpleQueryMessage::RowDescription(_) => columns = true,
            SimpleQueryMessage::Row(row) => {
                let fields = (0..row.len()).map(|n| row.get(n).unwrap_or("null"));
                rows.push(format!("({})", fields.collect::<Vec<_>>().join(",")));
            }
            SimpleQueryMessage::CommandComplete(count) => tag = Some(count),
            _ => {}
        }
    }
    match (columns, rows.is_empty(), tag) {
        (true, true, _) => "no rows".to_owned(),
        (true, false, _) => rows.join(" "),
        (false, _, Some(count)) => format!("ok {count}"),
        (false, _, None) => "nothing".to_owned(),
    }
}
