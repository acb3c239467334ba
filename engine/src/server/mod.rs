//! The SQL server: accepts PostgreSQL clients and starts a session for each.
//!
//! Invariants: no client input can cause a panic or use more memory than the message limit. Every connection is in the registry,
//! so that a shutdown reaches it. A refused client gets the reason as a protocol error.

pub mod activity;
mod admission_watch;
mod connection;
mod gate;
mod holder_reports;
mod holders;
mod jobs;
mod load_sampler;
mod metrics;
mod poll_on_wake;
mod polling;
mod registry;
mod startup;
mod threads;
mod wall_clock;
mod workers;

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use activity::SessionActivity;
pub(crate) use holder_reports::Names;
pub(crate) use load_sampler::unix_time;
pub(crate) use metrics::register as register_metrics;
use registry::Registry;
use sextant_node::net::{AcceptOutcome, Acceptor};
use sextant_node::tick;
use sextant_resources::sync::Mutex;
use sextant_sql::Database;
use threads::Threads;
use tokio::net::{TcpListener, UnixStream};

pub(crate) use self::connection::refuse_local;
use tokio::sync::Semaphore;
pub(crate) use workers::WorkerSession;

use crate::auth::Authenticator;
use crate::auth::grant::GrantSecret;
use crate::run::EngineOptions;
use crate::session::{NotificationHub, SettingsLoader, TerminationReason};
use crate::time_travel::TimeTravel;

/// The number of connections accepted beyond the session limit, so that cancel requests can reach a full
/// server.
const STARTUPS_EXTRA: usize = 64;

/// The interval between updates of the session metrics.
const MEASURE: Duration = Duration::from_secs(1);

/// The limits on client connections.
#[derive(Debug, Clone)]
pub struct Limits {
    /// The maximum number of sessions. Further clients are refused with 53300.
    pub connections_max: usize,
    /// The maximum size of one message, in bytes.
    pub message_bytes_max: usize,
    /// The number of sessions reserved for superusers, so that a full server can still be inspected.
    pub reserved: usize,
    /// The timeout from accept to the startup packet, including the TLS handshake.
    pub startup: Duration,
    /// The timeout for authentication, after the startup packet.
    pub login: Duration,
    /// The initial `log_min_duration_statement` of a session.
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

/// The SQL server for a volume's databases.
pub struct Server {
    /// The database that the engine opened first. It provides the roles and opens the other databases.
    database: Arc<Database>,
    registry: Arc<Registry>,
    settings: Arc<SettingsLoader>,
    options: Arc<EngineOptions>,
    /// The shared state for LISTEN and NOTIFY.
    hub: Arc<NotificationHub>,
    authenticator: Arc<Authenticator>,
    grant_secret: GrantSecret,
    limits: Limits,
    threads: Threads,
    time_travel: OnceLock<Arc<TimeTravel>>,
    /// The name of the volume, against which a client's `sextant.volume` is checked.
    volume: OnceLock<String>,
    /// The address at which the engine reaches itself, for the sessions without a client.
    address: OnceLock<SocketAddr>,
    /// One permit for each allowed connection.
    places: Arc<Semaphore>,
    /// The total number of permits in `places`.
    places_all: usize,
    /// The number of connections accepted so far.
    came: AtomicU64,
    quiet: Mutex<Quiet>,
    waits: Mutex<admission_watch::Waits>,
}

/// The start of the current period without connections, as of the last check.
struct Quiet {
    since: Instant,
    came: u64,
}

impl Server {
    /// Creates a server without authentication rules or TLS. It does not accept connections yet.
    ///
    /// # Errors
    /// The session threads cannot be started.
    pub fn new(database: Arc<Database>, limits: Limits) -> std::io::Result<Arc<Server>> {
        Server::with_authenticator(Authenticator::without_rules_or_tls(), database, limits)
    }

    /// Like [`Server::new`], but with the given authenticator.
    ///
    /// # Errors
    /// The session threads cannot be started.
    pub fn with_authenticator(
        authenticator: Arc<Authenticator>,
        database: Arc<Database>,
        limits: Limits,
    ) -> std::io::Result<Arc<Server>> {
        Server::with_options(authenticator, database, limits, Arc::default())
    }

    /// Like [`Server::with_authenticator`], with the settings of the engine's configuration.
    pub(crate) fn with_options(
        authenticator: Arc<Authenticator>,
        database: Arc<Database>,
        limits: Limits,
        options: Arc<EngineOptions>,
    ) -> std::io::Result<Arc<Server>> {
        let slow =
            |limit: Duration| ("log_min_duration_statement".to_owned(), format!("{}ms", limit.as_millis()));
        let configured = limits
            .log_min_duration
            .map(slow)
            .into_iter()
            .chain(options.session_defaults.iter().cloned())
            .collect();
        let settings = Arc::new(SettingsLoader::new(&database, configured));
        let registry = Registry::new(
            limits.connections_max,
            limits.reserved,
            Arc::clone(&authenticator),
            Arc::clone(&settings),
        );
        registry.holders.get_or_init(|| holders::Holders::new(&database));
        let threads = Threads::start()?;
        let places_all = limits.connections_max.saturating_add(STARTUPS_EXTRA).min(Semaphore::MAX_PERMITS);
        Ok(Arc::new(Server {
            database,
            registry,
            settings,
            options,
            hub: Arc::default(),
            waits: Mutex::default(),
            authenticator,
            grant_secret: GrantSecret::default(),
            limits,
            threads,
            time_travel: OnceLock::new(),
            volume: OnceLock::new(),
            address: OnceLock::new(),
            places: Arc::new(Semaphore::new(places_all)),
            places_all,
            came: AtomicU64::new(0),
            quiet: Mutex::new(Quiet { since: Instant::now(), came: 0 }),
        }))
    }

    /// Enables time travel (`sextant.as_of`). Must be called once, before the first session.
    pub(crate) fn enable_time_travel(&self, time_travel: Arc<TimeTravel>) {
        let _ = self.time_travel.set(time_travel);
    }

    pub(crate) fn notifications(&self) -> &Arc<NotificationHub> {
        &self.hub
    }

    /// Returns the database that the engine opened first.
    pub(crate) fn database(&self) -> &Database {
        &self.database
    }

    /// Returns a warning with the reason if remote clients can connect without authentication.
    pub(crate) fn is_open_to_all(&self) -> Option<String> {
        self.authenticator.open_access_warning(&self.database)
    }

    /// Creates the volume's secret for login grants, which replicas cannot do.
    pub(crate) async fn prepare_grants(&self) {
        if self.authenticator.has_trusted_proxies() {
            self.grant_secret.load(&self.database).await;
        }
    }

    pub(crate) fn set_volume_name(&self, name: &str) {
        self.volume.get_or_init(|| name.to_owned());
    }

    pub(crate) fn cron_time_zone(&self) -> sextant_values::TimeZone {
        self.settings.cron_time_zone()
    }

    pub(crate) fn set_listen_address(&self, listen: SocketAddr) {
        self.address.get_or_init(|| match listen {
            _ if !listen.ip().is_unspecified() => listen,
            SocketAddr::V4(_) => (Ipv4Addr::LOCALHOST, listen.port()).into(),
            SocketAddr::V6(_) => (Ipv6Addr::LOCALHOST, listen.port()).into(),
        });
    }

    /// Accepts clients until the future is dropped. Sessions continue until [`Server::end_sessions`].
    pub async fn accept(self: Arc<Server>, listener: TcpListener) {
        self.accept_from(&mut Acceptor::new(listener)).await;
    }

    /// Like [`Server::accept`], but borrows the acceptor so that the caller keeps the port.
    pub(crate) async fn accept_from(self: Arc<Server>, acceptor: &mut Acceptor) {
        loop {
            match acceptor.accept().await {
                Ok(AcceptOutcome::TooMany(stream, peer)) => connection::refuse(stream, peer).await,
                Ok(AcceptOutcome::Connection(stream, peer)) => {
                    let Some(permit) = self.take_place() else { continue };
                    let server = Arc::clone(&self);
                    let serve = async move |stream| {
                        connection::serve(stream, peer, server).await;
                        drop(permit);
                    };
                    if let Err(error) = self.threads.spawn(stream, serve) {
                        tracing::warn!(%peer, "could not start a session for a connection: {error}");
                    }
                }
                Err(error) => {
                    tracing::warn!("cannot accept a connection: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    /// Starts to serve a client of the Unix-domain socket.
    pub(crate) fn accept_local(self: &Arc<Server>, stream: UnixStream) -> std::io::Result<()> {
        let Some(permit) = self.take_place() else { return Ok(()) };
        // Deregister the socket from the runtime that accepted it.
        let (stream, server) = (stream.into_std()?, Arc::clone(self));
        self.threads.spawn_task(async move {
            match UnixStream::from_std(stream) {
                Ok(stream) => connection::serve_local(stream, server).await,
                Err(error) => tracing::warn!("could not start a session for a connection: {error}"),
            }
            drop(permit);
        });
        Ok(())
    }

    /// Counts a new connection. Returns `None` if there are too many.
    fn take_place(&self) -> Option<tokio::sync::OwnedSemaphorePermit> {
        let Ok(permit) = Arc::clone(&self.places).try_acquire_owned() else {
            tracing::debug!("connection dropped: too many connections");
            return None;
        };
        self.came.fetch_add(1, Relaxed);
        Some(permit)
    }

    /// Returns the number of open sessions.
    #[must_use]
    pub fn connection_count(&self) -> usize {
        self.registry.len()
    }

    /// Returns how long the server has had no connections. Must be polled regularly to be accurate.
    pub(crate) fn idle_time(&self) -> Duration {
        let is_empty = self.places.available_permits() == self.places_all;
        let came = self.came.load(Relaxed);
        let mut quiet = self.quiet.lock();
        if !is_empty || quiet.came != came {
            *quiet = Quiet { since: Instant::now(), came };
        }
        quiet.since.elapsed()
    }

    /// Returns the total time that session threads have waited because of the CPU limit.
    pub(crate) fn waited(&self) -> Duration {
        self.threads.waited()
    }

    /// Limits sessions to `processors` CPUs.
    pub(crate) fn allow_processors(&self, processors: usize) {
        self.threads.allow(processors);
        sextant_sql::set_max_processors(processors);
    }

    /// Returns the current activity of each session.
    #[must_use]
    pub fn activity(&self) -> Vec<SessionActivity> {
        self.registry.activity()
    }

    /// Keeps the session metrics and the settings of ALTER SYSTEM up to date, and warns if the port accepts
    /// unauthenticated remote clients. Never returns.
    pub async fn run_metrics_loop(&self) {
        let (mut reported, holders) = (None, holder_reports::HolderMetrics(self));
        loop {
            holders.update();
            self.registry.measure();
            self.settings.follow_writer();
            let open = self.is_open_to_all();
            if let Some(why) = open.as_ref().filter(|_| open != reported) {
                tracing::warn!(
                    "{why}. Anyone who can connect can read and change all data. Give the superuser a password (ALTER ROLE postgres \
                     PASSWORD '...'), or listen on 127.0.0.1. See docs/operations/security.md"
                );
            }
            reported = open;
            tick::next(MEASURE).await;
        }
    }

    /// Gives a session the values that the configuration makes SHOW report. They override the engine's own port.
    fn report_settings(&self, session: &mut crate::session::Session) {
        for (name, value) in &self.options.reported_settings {
            // The engine has checked them at its start.
            if let Ok(value) = crate::session::canonical_reported(name, value) {
                session.set_server_setting(name, &value);
            }
        }
    }

    /// Ends every session and waits up to `grace` for them to close. Returns true if they all did.
    pub async fn end_sessions(&self, end: TerminationReason, grace: Duration) -> bool {
        self.registry.end(end);
        tokio::time::timeout(grace, self.registry.emptied()).await.is_ok()
    }
}
