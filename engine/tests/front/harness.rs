//! A server over a volume in memory, and a client that speaks raw protocol.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::Sink;
use sextant_engine::server::activity::State;
use sextant_engine::server::{Limits, Server};
use sextant_redo::Lsn;
use sextant_sql::Database;
use sextant_testkit::eventually;
use sextant_volume::LogStore;
use sextant_volume::memory::MemoryStore;
use tokio::net::TcpListener;
use tokio_postgres::CopyInSink;

use crate::prepared::prepared_store;

/// A running server; it ends with the test's runtime.
pub(crate) struct Front {
    pub(crate) addr: SocketAddr,
    pub(crate) server: Arc<Server>,
    pub(crate) store: Arc<MemoryStore>,
}

impl Front {
    /// Starts a server over a new volume.
    pub(crate) async fn start() -> Front {
        Front::with(Limits::default()).await
    }

    /// Starts a server over a new volume, with the given limits.
    pub(crate) async fn with(limits: Limits) -> Front {
        Front::over(prepared_store(), limits).await
    }

    /// Starts a server over an existing volume.
    pub(crate) async fn over(store: Arc<MemoryStore>, limits: Limits) -> Front {
        let database = Database::open(store.clone(), 64 << 20).await.expect("the volume opens");
        Front::serving(database, store, limits).await
    }

    /// Starts a server for a database that is open on `store`.
    pub(crate) async fn serving(database: Arc<Database>, store: Arc<MemoryStore>, limits: Limits) -> Front {
        let server = Server::new(database, limits).expect("threads");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("an address");
        tokio::spawn(server.clone().accept(listener));
        Front { addr, server, store }
    }

    /// Connects a tokio-postgres client.
    pub(crate) async fn connect(&self) -> tokio_postgres::Client {
        let config = format!("host=127.0.0.1 port={} user=tester dbname=postgres", self.addr.port());
        let (client, connection) =
            tokio_postgres::connect(&config, tokio_postgres::NoTls).await.expect("connected");
        tokio::spawn(connection);
        client
    }

    /// Waits until a session is running a statement.
    pub(crate) async fn until_active(&self) {
        let active = async || self.server.activity().into_iter().find(|one| one.state == State::Active);
        eventually("a statement runs", active).await;
    }

    /// Waits until a transaction has written log above `after` and has released its lock on the table `t`,
    /// which shows that its commit record is in the log.
    pub(crate) async fn until_logged(&self, after: Lsn) {
        self.until_active().await;
        eventually("the log grows", async || (self.store.last() > after).then_some(())).await;
        until_true(&self.connect().await, T_IS_UNLOCKED).await;
    }
}

/// A query for whether the table `t` is free of locks.
pub(crate) const T_IS_UNLOCKED: &str = "select count(*) = 0 from pg_locks where relation = 't'::regclass";
/// A query for whether a session waits for a lock.
pub(crate) const ONE_IS_BLOCKED: &str = "select count(*) > 0 from pg_locks where not granted";

/// Repeats a query until it returns true.
pub(crate) async fn until_true(client: &tokio_postgres::Client, query: &str) {
    eventually(query, async || {
        in_time(client.query_one(query, &[])).await.expect(query).get::<_, bool>(0).then_some(())
    })
    .await;
}

/// Awaits `work` with a timeout, so that the test fails instead of hanging.
pub(crate) async fn in_time<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), work).await.expect("in time")
}

/// Sends COPY data in these pieces.
pub(crate) async fn feed(mut sink: Pin<&mut CopyInSink<Bytes>>, pieces: &[&'static str]) {
    for piece in pieces {
        poll_fn(|cx| sink.as_mut().poll_ready(cx)).await.expect("ready");
        sink.as_mut().start_send(Bytes::from_static(piece.as_bytes())).expect("taken");
    }
}
