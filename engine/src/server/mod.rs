//! The front door: listens for PostgreSQL clients and gives each a session.
//!
//! What must hold: nothing a client sends can panic or take more memory than its message limit; every connection is in
//! the registry, so that a stop of the engine reaches it; a refused client is told why in its own protocol.

pub mod activity;
mod connection;
mod gate;
mod metrics;
mod polling;
mod registry;
mod seldom;
mod startup;
mod threads;

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_node::net::{Accepted, Acceptor};
use sextant_sql::Database;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::door::Door;
use crate::pasts::Pasts;
use crate::session::{End, Hub};
use activity::Shown;
pub(crate) use metrics::register as register_metrics;
use registry::Registry;
use threads::Threads;

/// Connections that may be in their startup beyond those in a session: enough for cancel requests on a full server.
const STARTUPS_EXTRA: usize = 64;

/// Between two looks at what the sessions do, for /metrics.
const MEASURE: Duration = Duration::from_secs(1);

/// What a client may take.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Sessions at a time; one more is refused with 53300.
    pub connections_max: usize,
    /// Bytes of one message.
    pub message_bytes_max: usize,
    /// Sessions that only superusers get, so that one can still look at a full server.
    pub reserved: usize,
    /// Time from accept to startup packet, with the TLS handshake.
    pub startup: Duration,
    /// Time that a client has then to show that it is who it says.
    pub login: Duration,
    /// What `log_min_duration_statement` is in a new session.
    pub log_min_duration: Option<Duration>,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            connections_max: 1000,
            message_bytes_max: 64 << 20,
            reserved: 3,
            startup: Duration::from_secs(10),
            login: Duration::from_secs(60),
            log_min_duration: None,
        }
    }
}

/// The front door of a volume's databases.
pub struct Server {
    /// The one that the engine began with: it knows who there is, and opens the others.
    database: Arc<Database>,
    registry: Arc<Registry>,
    /// Where sessions notify each other.
    hub: Arc<Hub>,
    /// Who may come in.
    door: Arc<Door>,
    limits: Limits,
    threads: Threads,
    pasts: OnceLock<Arc<Pasts>>,
    /// One for each connection that there may be.
    places: Arc<Semaphore>,
    /// So many are there when nobody is connected.
    places_all: usize,
    /// Connections so far.
    came: AtomicU64,
    quiet: Mutex<Quiet>,
}

/// Since when nobody has been connected, as far as anybody has looked.
struct Quiet {
    since: Instant,
    came: u64,
}

impl Server {
    /// A server that listens to nobody yet, with a plain door.
    ///
    /// # Errors
    /// There are no threads to be had for sessions.
    pub fn new(database: Arc<Database>, limits: Limits) -> std::io::Result<Arc<Server>> {
        Server::behind(Door::plain(), database, limits)
    }

    /// The same behind a door of its own.
    ///
    /// # Errors
    /// The same.
    pub fn behind(door: Arc<Door>, database: Arc<Database>, limits: Limits) -> std::io::Result<Arc<Server>> {
        let registry = Registry::new(limits.connections_max, limits.reserved, Arc::clone(&door));
        let threads = Threads::start()?;
        let places_all = limits.connections_max.saturating_add(STARTUPS_EXTRA).min(Semaphore::MAX_PERMITS);
        Ok(Arc::new(Server {
            database,
            registry,
            hub: Arc::default(),
            door,
            limits,
            threads,
            pasts: OnceLock::new(),
            places: Arc::new(Semaphore::new(places_all)),
            places_all,
            came: AtomicU64::new(0),
            quiet: Mutex::new(Quiet { since: Instant::now(), came: 0 }),
        }))
    }

    /// Lets sessions look back. Said before the first one, once.
    pub(crate) fn look_back(&self, pasts: Arc<Pasts>) {
        let _ = self.pasts.set(pasts);
    }

    /// The database that the engine opened first.
    pub(crate) fn database(&self) -> &Database {
        &self.database
    }

    /// Why everybody who reaches the port from elsewhere is let in, if that is so.
    pub(crate) fn is_open_to_all(&self) -> Option<String> {
        self.door.is_open_to_all(&self.database)
    }

    /// Accepts clients for ever. Drop the future to accept no more; sessions go on until [`Server::end`].
    pub async fn accept(self: Arc<Server>, listener: TcpListener) {
        self.accept_from(&mut Acceptor::new(listener)).await;
    }

    /// The same, for who wants the port back.
    pub(crate) async fn accept_from(self: Arc<Server>, acceptor: &mut Acceptor) {
        loop {
            match acceptor.accept().await {
                Ok(Accepted::TooMany(stream, peer)) => connection::refuse(stream, peer).await,
                Ok(Accepted::Connection(stream, peer)) => {
                    let Ok(permit) = Arc::clone(&self.places).try_acquire_owned() else {
                        tracing::debug!(%peer, "dropped: too many connections");
                        continue;
                    };
                    self.came.fetch_add(1, Relaxed);
                    let server = Arc::clone(&self);
                    let serve = async move |stream| {
                        connection::serve(stream, peer, server).await;
                        drop(permit);
                    };
                    if let Err(error) = self.threads.spawn(stream, serve) {
                        tracing::warn!(%peer, "a connection cannot be served: {error}");
                    }
                }
                Err(error) => {
                    tracing::warn!("cannot accept a connection: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    /// Sessions now.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.registry.len()
    }

    /// For how long nobody has been connected, to be asked again and again.
    pub(crate) fn quiet_for(&self) -> Duration {
        let is_empty = self.places.available_permits() == self.places_all;
        let came = self.came.load(Relaxed);
        let mut quiet = self.quiet.lock();
        if !is_empty || quiet.came != came {
            *quiet = Quiet { since: Instant::now(), came };
        }
        quiet.since.elapsed()
    }

    /// How long sessions have waited in all because they may not use all processors.
    pub(crate) fn waited(&self) -> Duration {
        self.threads.waited()
    }

    /// Lets sessions use so many processors.
    pub(crate) fn allow_processors(&self, processors: usize) {
        self.threads.allow(processors);
        sextant_sql::allow_processors(processors);
    }

    /// What every session does now.
    #[must_use]
    pub fn activity(&self) -> Vec<Shown> {
        self.registry.activity()
    }

    /// Keeps /metrics up to date about the sessions, and says it when the port lets everybody in. Never ends.
    pub async fn measure(&self) {
        let mut said = None;
        loop {
            self.registry.measure();
            let open = self.is_open_to_all();
            if let Some(why) = open.as_ref().filter(|_| open != said) {
                tracing::warn!(
                    "{why}. Whoever gets there can read and change all data. Give the superuser a password (ALTER ROLE postgres \
                     PASSWORD '...'), or listen on 127.0.0.1: docs/connecting.md"
                );
            }
            said = open;
            tokio::time::sleep(MEASURE).await;
        }
    }

    /// Ends every session and waits until they are gone, at most `grace`. True when they are.
    pub async fn end(&self, end: End, grace: Duration) -> bool {
        self.registry.end(end);
        tokio::time::timeout(grace, self.registry.emptied()).await.is_ok()
    }
}
