//! Serves one open volume: opens the database, accepts SQL connections, reports `/health` and shuts down.
//!
//! Invariants: once the volume is lost, nothing more is acknowledged, every session gets error 57P01, and the process exits. On a
//! requested shutdown, running statements may finish within `drain_s`.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use serde_json::{Value, json};
use sextant_node::http::Health;
use sextant_node::net::Acceptor;
use sextant_pages::buffer::{BufferPool, using_reserve};
use sextant_resources::sync::Mutex;
use sextant_sql::Database;
use sextant_sql::load_history::LoadHistory;
use sextant_tables::txn::TxnError;
use sextant_values::SqlError;
use sextant_volume::{LogStore, VolumeError};
use tokio::net::TcpListener;

use crate::auth::Authenticator;
use crate::capacity::Capacity;
use crate::config::EngineConfig;
use crate::copying::copy_origin;
use crate::prewarm::Prewarmer;
use crate::region::RegionStatus;
use crate::replica::{ReplicationSource, Takeover, expect_replicas};
use crate::run::EngineError;
use crate::run::EngineOptions;
use crate::server::activity::SessionActivity;
use crate::server::{Names, Server};
use crate::session::TerminationReason;
use crate::time_travel::TimeTravel;
use crate::{auto_pause, feature_level, metrics, prewarm};

/// How long open transactions may continue during a switchover.
const SWITCHOVER_GRACE_PERIOD: Duration = Duration::from_secs(1);
/// The phase reported during a switchover.
const HANDING_OVER: &str = "handing over";
/// The phase that `/health` reports just before an auto-pause.
const PAUSING: &str = "pausing";
/// The phase that `/health` reports during an auto-pause.
const PAUSED: &str = "paused";
/// How long sessions get to send their final error and close.
const SESSION_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// A source of the volume details shown in `/health`.
pub trait DescribeVolume: Send + Sync {
    /// Returns the volume's details as JSON.
    fn describe(&self) -> Value;

    /// Called before the writer accepts its first client.
    fn begin_serving(&self) {}
}

impl<F: Fn() -> Value + Send + Sync> DescribeVolume for F {
    fn describe(&self) -> Value {
        self()
    }
}

struct Open {
    server: Arc<Server>,
    tier: u8,
    store: Arc<dyn LogStore>,
    volume: Arc<dyn DescribeVolume>,
    /// The source from which replicas receive this engine's log. `None` if this engine is itself a replica.
    source: Option<Arc<ReplicationSource>>,
}

struct State {
    phase: &'static str,
    open: Option<Open>,
    /// Whether the engine is the writer, or was the writer when it paused.
    is_writer: bool,
}

impl State {
    fn opening() -> State {
        State { phase: "opening", open: None, is_writer: false }
    }
}

/// The engine's shared status for `/health`, together with its authenticator and autoscaler. Cheap to clone.
#[derive(Clone)]
pub struct EngineStatus {
    state: Arc<Mutex<State>>,
    /// The cross-region replication status, set while the volume follows another region.
    region: Arc<Mutex<Region>>,
    authenticator: Arc<Authenticator>,
    capacity: Arc<Capacity>,
    /// The load history, which outlasts a change between writer and replica.
    load_history: Arc<Mutex<LoadHistory>>,
    options: Arc<EngineOptions>,
}

#[derive(Default)]
struct Region {
    shown: Option<RegionStatus>,
    /// The replication source through which local replicas receive the other region's log.
    source: Option<Arc<ReplicationSource>>,
}

/// A guard that reports the engine as paused until it is dropped.
pub(crate) struct PausedGuard(Arc<Mutex<State>>);

impl Drop for PausedGuard {
    fn drop(&mut self) {
        *self.0.lock() = State::opening();
    }
}

/// A guard that clears part of the cross-region status when it is dropped.
pub(crate) struct RegionStatusGuard(Arc<Mutex<Region>>, fn(&mut Region));

impl Drop for RegionStatusGuard {
    fn drop(&mut self) {
        self.1(&mut self.0.lock());
    }
}

impl EngineStatus {
    /// Creates the status of an engine that is waiting for its volume and has no authentication rules or TLS.
    #[must_use]
    pub fn waiting_for_volume() -> EngineStatus {
        EngineStatus::with_authenticator(Authenticator::without_rules_or_tls())
    }

    /// Like [`EngineStatus::waiting_for_volume`], but with the given authenticator. Autoscaling is off.
    #[must_use]
    pub fn with_authenticator(authenticator: Arc<Authenticator>) -> EngineStatus {
        EngineStatus::with_capacity(authenticator, Capacity::unbounded())
    }

    /// Creates the status with the given authenticator and autoscaler.
    pub(crate) fn with_capacity(authenticator: Arc<Authenticator>, capacity: Arc<Capacity>) -> EngineStatus {
        let state = Arc::new(Mutex::new(State::opening()));
        EngineStatus {
            state,
            region: Arc::default(),
            authenticator,
            capacity,
            load_history: Arc::default(),
            options: Arc::default(),
        }
    }

    pub(crate) fn with_options(self, options: &EngineOptions) -> EngineStatus {
        EngineStatus { options: Arc::new(options.clone()), ..self }
    }

    /// Creates the server for a database that the engine has opened.
    pub(crate) fn new_server(
        &self,
        database: Arc<Database>,
        config: &EngineConfig,
    ) -> std::io::Result<Arc<Server>> {
        Server::with_options(
            Arc::clone(&self.authenticator),
            database,
            config.limits(),
            Arc::clone(&self.options),
        )
    }

    /// Returns the engine's autoscaler.
    pub(crate) fn capacity(&self) -> &Arc<Capacity> {
        &self.capacity
    }

    pub(crate) fn load_history(&self) -> Arc<Mutex<LoadHistory>> {
        Arc::clone(&self.load_history)
    }

    /// Reports the engine as paused until the returned guard is dropped.
    pub(crate) fn mark_paused(&self, was_writer: bool) -> PausedGuard {
        *self.state.lock() = State { phase: PAUSED, open: None, is_writer: was_writer };
        PausedGuard(Arc::clone(&self.state))
    }

    /// Whether [`serve`] returned because the engine is idle and should pause.
    pub(crate) fn is_pausing(&self) -> bool {
        self.state.lock().phase == PAUSING
    }

    /// Returns the log source for replicas, or `None` while this engine is not writing a volume.
    pub(crate) fn source(&self) -> Option<Arc<ReplicationSource>> {
        let written = self.state.lock().open.as_ref().and_then(|open| open.source.clone());
        written.or_else(|| self.region.lock().source.clone())
    }

    /// Publishes the cross-region replication status until the returned guard is dropped.
    pub(crate) fn publish_region_status(&self, shown: &RegionStatus) -> RegionStatusGuard {
        self.region.lock().shown = Some(shown.clone());
        RegionStatusGuard(Arc::clone(&self.region), |region| region.shown = None)
    }

    /// Offers the other region's log to replicas until the returned guard is dropped.
    pub(crate) fn relay_from(&self, source: &Arc<ReplicationSource>) -> RegionStatusGuard {
        self.region.lock().source = Some(Arc::clone(source));
        RegionStatusGuard(Arc::clone(&self.region), |region| region.source = None)
    }

    /// Reports that the engine is serving as a read replica.
    pub(crate) fn mark_replica(
        &self,
        server: &Arc<Server>,
        tier: u8,
        store: Arc<dyn LogStore>,
        volume: Arc<dyn DescribeVolume>,
    ) {
        let server = Arc::clone(server);
        let open = Open { server, tier, store, volume, source: None };
        *self.state.lock() = State { phase: "replica", open: Some(open), is_writer: false };
    }

    /// Starts a graceful shutdown, giving open transactions up to `drain` to finish.
    pub(crate) async fn begin_shutdown(&self, drain: Duration) {
        let server = {
            let mut state = self.state.lock();
            state.phase = "stopping";
            state.open.as_ref().map(|open| Arc::clone(&open.server))
        };
        let Some(server) = server else { return };
        tracing::info!(
            connections = server.connection_count(),
            "shutting down: sessions end when their transactions finish"
        );
        if !server.end_sessions(TerminationReason::Leave, drain).await {
            tracing::warn!(
                connections = server.connection_count(),
                "drain timeout expired; aborting open transactions"
            );
        }
    }

    /// Reports that the engine is no longer serving as a read replica.
    pub(crate) fn clear_replica(&self) {
        *self.state.lock() = State::opening();
    }

    fn set_phase(&self, phase: &'static str) {
        self.state.lock().phase = phase;
    }

    /// Whether [`serve`] returned because of a switchover. If so, resets the status to waiting for the volume.
    pub(crate) fn reset_after_switchover(&self) -> bool {
        let mut state = self.state.lock();
        let is_handed_over = state.phase == HANDING_OVER;
        if is_handed_over {
            *state = State::opening();
        }
        is_handed_over
    }

    /// Returns the current activity of each session, or nothing while no volume is open.
    #[must_use]
    pub fn activity(&self) -> Vec<SessionActivity> {
        self.open_server().map(|server| server.activity()).unwrap_or_default()
    }

    /// Returns the server, while the engine serves SQL.
    pub(crate) fn open_server(&self) -> Option<Arc<Server>> {
        self.state.lock().open.as_ref().map(|open| Arc::clone(&open.server))
    }

    /// Returns the current `/health` response. `ok` is true while the engine serves SQL as the writer, or paused as the
    /// writer. `problem` explains why commits are stalled, if they are. Reads continue in that case, and a failover
    /// would not help.
    #[must_use]
    pub fn health(&self) -> Health {
        let (region, replicas) = {
            let region = self.region.lock();
            (
                region.shown.as_ref().map(RegionStatus::now),
                region.source.as_ref().map(|source| source.replicas()),
            )
        };
        let state = self.state.lock();
        let mut detail = match &state.open {
            None => json!({ "role": state.phase }),
            Some(open) => {
                let volume = open.volume.describe();
                json!({
                    "role": state.phase,
                    "tier": open.tier,
                    "connections": open.server.connection_count(),
                    "load": self.capacity.load(open.server.connection_count()),
                    "admission": open.server.admission_waits(),
                    "idle_s": open.server.idle_time().as_secs(),
                    "oldest_transaction": oldest_transaction(&open.server),
                    "purge": open.server.purge_report(Names::Hidden),
                    "vdl": open.store.vdl().0,
                    "lag_ms": volume.get("lag_ms"),
                    "epoch": volume.get("epoch"),
                    "problem": volume.get("problem"),
                    "open_to_all": open.server.is_open_to_all(),
                    "broken_definitions": broken_definitions(&open.server),
                    "volume": volume,
                    "replicas": open.source.as_ref().map(|source| source.replicas()),
                    "region_left_s": open.source.as_ref().map(|source| source.region_left_s()),
                })
            }
        };
        if let Some(region) = region {
            detail["region"] = json!(region);
            detail["replicas"] = json!(replicas);
        }
        Health { ok: state.is_writer && ["writer", PAUSED].contains(&state.phase), detail }
    }
}

/// Returns the session with the oldest open transaction or statement. Anybody can read `/health`, so only `/activity` says whose
/// session it is and what it runs.
fn oldest_transaction(server: &Server) -> Option<Value> {
    let age = |shown: &SessionActivity| shown.transaction_s.unwrap_or_default();
    let open = server.activity().into_iter().filter(|shown| shown.transaction_s.is_some());
    let oldest = open.max_by(|a, b| age(a).total_cmp(&age(b)))?;
    let SessionActivity { pid, connected_s, state, state_s, transaction_s, locks, .. } = oldest;
    Some(json!({
        "pid": pid,
        "connected_s": connected_s,
        "state": state,
        "state_s": state_s,
        "transaction_s": transaction_s,
        "locks": locks,
    }))
}

/// Lists the first few catalog definitions that could not be loaded. The error messages are omitted because they may quote
/// literals; they are available only in the log and through SQL.
fn broken_definitions(server: &Server) -> Value {
    const LISTED_MAX: usize = 100;
    let first = server.database().broken_definitions().into_iter().take(LISTED_MAX);
    first
        .map(|(database, one)| json!({ "database": *database, "object": one.object_description, "effect": one.effect }))
        .collect()
}

/// The reason why an engine stopped serving.
enum StopReason {
    Asked,
    HandsOver,
    Rests,
    Lost(VolumeError),
}

/// Serves SQL from `store` on `listener` until `shutdown`, a switchover, or the loss of the volume. `volume` is shown in
/// `/health`.
///
/// # Errors
/// [`EngineError::Database`] if the volume has no database that can be opened, [`EngineError::Threads`] if the session threads
/// cannot be started, and [`EngineError::Fenced`] or [`EngineError::Lost`] if this engine no longer owns the volume.
pub async fn serve(
    config: &EngineConfig,
    store: Arc<dyn LogStore>,
    volume: Arc<dyn DescribeVolume>,
    listener: TcpListener,
    probe: &EngineStatus,
    shutdown: impl Future<Output = ()>,
) -> Result<(), EngineError> {
    serve_new(config, (store, None), volume, Acceptor::new(listener), probe, shutdown).await
}

/// Like [`serve`], but with an existing `Acceptor`.
pub(crate) async fn serve_new(
    config: &EngineConfig,
    (store, takeover): (Arc<dyn LogStore>, Option<Takeover>),
    volume: Arc<dyn DescribeVolume>,
    port: Acceptor,
    probe: &EngineStatus,
    shutdown: impl Future<Output = ()>,
) -> Result<(), EngineError> {
    let pool =
        BufferPool::new(store, config.cache_bytes).map_err(|error| SqlError::from(TxnError::from(error)))?;
    crate::local_cache::attach(config, &pool);
    serve_with_pool(config, (pool, takeover), volume, port, probe, shutdown).await
}

/// Like `serve_new`, but with an existing page cache.
pub(crate) async fn serve_with_pool(
    config: &EngineConfig,
    (pool, takeover): (Arc<BufferPool>, Option<Takeover>),
    volume: Arc<dyn DescribeVolume>,
    mut port: Acceptor,
    probe: &EngineStatus,
    shutdown: impl Future<Output = ()>,
) -> Result<(), EngineError> {
    let store = Arc::clone(pool.store());
    let (copied, sized) = (Arc::clone(&pool), Arc::clone(&pool));
    let prewarmer =
        store.feed().and_then(|feed| Prewarmer::new(config, feed.identity(), &pool, probe.capacity()));
    let level = feature_level::for_writer(&pool, &config.meta).await?;
    let database = using_reserve(Database::open_at_level(pool, config.temp_dir.clone(), level)).await?;
    using_reserve(name(&database, config.database.as_deref())).await?;
    if let Some(password) = &config.superuser_password
        && using_reserve(sextant_sql::set_initial_superuser_password(&database, password)).await?
    {
        tracing::info!("superuser password set; clients must now authenticate");
        probe
            .authenticator
            .trail()
            .changed_role("ALTER ROLE", "initial superuser password, from the configuration");
    }
    let change_log = Arc::clone(&database.changes.log);
    change_log.set_slot_bytes_max(config.slot_bytes_max);
    let source = ReplicationSource::new(&*store, &database.txns, config, takeover);
    let replicas = Arc::clone(database.txns.replica_registry());
    if let Some(source) = &source {
        database.set_replication(Arc::<ReplicationSource>::clone(source));
    }
    using_reserve(database.init_postgres_version(probe.options.postgres_version, level)).await?;
    let version = database.catalog.view(None).postgres_version();
    if probe.options.postgres_version.is_some_and(|requested| requested != version) {
        tracing::warn!(%version, "the volume keeps its version, because postgres_version applies only to new ones. Use `sextant volume set-version`");
    }
    let server = probe.new_server(database, config).map_err(EngineError::Threads)?;
    server.set_volume_name(&config.volume);
    server.set_listen_address(config.listen);
    source.iter().for_each(|source| source.relay_notifications(server.notifications()));
    using_reserve(server.prepare_grants()).await;
    if let Some(feed) = store.feed() {
        server.enable_time_travel(TimeTravel::new(config, feed.identity()));
    }
    volume.begin_serving();
    replicas.begin_serving();
    let (server_of, store_of) = (Arc::clone(&server), Arc::clone(&store));
    let open = Open { server: server_of, tier: config.tier, store: store_of, volume, source: source.clone() };
    *probe.state.lock() = State { phase: "writer", open: Some(open), is_writer: true };
    metrics::WRITER.set(1);
    tracing::info!(listen = %config.listen, volume = config.volume, "serving SQL");
    let (copies, has_jobs) = (AtomicBool::new(false), AtomicBool::new(false));
    let is_needed = || {
        copies.load(Relaxed)
            || has_jobs.load(Relaxed)
            || !change_log.workers.running().is_empty()
            || source.as_ref().is_some_and(|source| !source.replicas().is_empty())
    };
    // The port stays open until the sessions have ended, so that new clients get an error message.
    let ended = tokio::select! {
        () = Arc::clone(&server).accept_from(&mut port) => StopReason::Asked,
        () = prewarm::run_prewarmer(prewarmer.as_ref()) => StopReason::Asked,
        () = server.run_metrics_loop() => StopReason::Asked,
        () = server.run_load_sampler(probe.load_history()) => StopReason::Asked,
        never = expect_replicas(config, &*store, &replicas) => match never {},
        () = server.watch_admission() => StopReason::Asked,
        () = server.run_subscriptions() => StopReason::Asked,
        () = crate::scheduler::launch(&server, &has_jobs) => StopReason::Asked,
        () = probe.capacity().run_autoscaler(&sized, &server, source.as_deref()) => StopReason::Asked,
        () = feature_level::follow_cluster(&sized, &config.meta) => StopReason::Asked,
        () = copy_origin(config, copied, &copies) => StopReason::Asked,
        () = auto_pause::wait_until_idle(config, &server, is_needed) => StopReason::Rests,
        () = shutdown => StopReason::Asked,
        () = store.asked_to_hand_over() => StopReason::HandsOver,
        error = store.lost() => StopReason::Lost(error),
    };
    metrics::WRITER.set(0);
    let note_pages = async {
        if let Some(prewarmer) = &prewarmer {
            prewarmer.save_list().await;
        }
    };
    let drain = Duration::from_secs(config.drain_s);
    tokio::join!(end(ended, (&server, drain), probe), note_pages).0
}

/// Ends the sessions in the way that the stop reason requires.
async fn end(
    ended: StopReason,
    (server, drain): (&Server, Duration),
    probe: &EngineStatus,
) -> Result<(), EngineError> {
    match ended {
        StopReason::Asked => {
            probe.set_phase("stopping");
            stop(server, drain).await;
            save_change_counts(server).await;
            Ok(())
        }
        StopReason::Rests => {
            // An engine pauses only when no client is connected, so there are no sessions to drain.
            *probe.state.lock() = State { phase: PAUSING, open: None, is_writer: false };
            save_change_counts(server).await;
            Ok(())
        }
        StopReason::HandsOver => {
            probe.set_phase(HANDING_OVER);
            hand_over(server).await;
            Ok(())
        }
        StopReason::Lost(error) => {
            probe.set_phase("lost");
            server.end_sessions(TerminationReason::Lost, SESSION_CLOSE_TIMEOUT).await;
            Err(error.into())
        }
    }
}

/// Saves the counts that make automatic ANALYZE due. The stop goes on if that fails.
async fn save_change_counts(server: &Server) {
    const TIMEOUT: Duration = Duration::from_secs(1);
    let save = async {
        for database in server.database().open_databases().await {
            sextant_sql::save_change_counts(&database).await?;
        }
        Ok::<_, SqlError>(())
    };
    if !matches!(tokio::time::timeout(TIMEOUT, Box::pin(save)).await, Ok(Ok(()))) {
        tracing::warn!(
            "could not save the counts of changed rows; automatic ANALYZE may come later than usual"
        );
    }
}

/// Ensures that a database with the configured name exists, by renaming the only database or, if there are several, creating it.
/// Warns if the only database has no name.
async fn name(database: &Arc<Database>, wanted: Option<&str>) -> Result<(), EngineError> {
    let view = database.catalog.view(None);
    if view.has_database_list() {
        if let Some(wanted) = wanted.filter(|wanted| view.database_named(wanted).is_none()) {
            sextant_sql::create_database(database, wanted).await?;
            tracing::info!(database = wanted, "created a database on the volume");
        }
        return Ok(());
    }
    match (wanted, database.name()) {
        (Some(wanted), Some(now)) if *now == *wanted => {}
        (Some(wanted), before) => {
            database.rename(wanted).await?;
            let before = before.as_deref().unwrap_or("any name");
            tracing::info!(database = wanted, before, "renamed the volume's database");
        }
        (None, Some(_)) => {}
        (None, None) => tracing::warn!(
            "this volume's database has no name: clients connect to it whichever database name they request. \
             Name it with --database NAME or ALTER DATABASE"
        ),
    }
    Ok(())
}

/// Lets running statements finish for up to `drain`, then stops them.
async fn stop(server: &Server, drain: Duration) {
    tracing::info!(
        connections = server.connection_count(),
        "stopping: sessions end when their current statement finishes"
    );
    if !server.end_sessions(TerminationReason::Drain, drain).await {
        tracing::warn!(
            connections = server.connection_count(),
            "drain timeout expired; cancelling running statements"
        );
        server.end_sessions(TerminationReason::Stop, SESSION_CLOSE_TIMEOUT).await;
    }
}

async fn hand_over(server: &Server) {
    tracing::info!(
        connections = server.connection_count(),
        "switchover requested; waiting for open transactions to finish"
    );
    if !server.end_sessions(TerminationReason::HandOver, SWITCHOVER_GRACE_PERIOD).await {
        tracing::warn!(
            connections = server.connection_count(),
            "rolling back the transactions that are still open"
        );
        server.end_sessions(TerminationReason::Stop, SESSION_CLOSE_TIMEOUT).await;
    }
}

impl From<VolumeError> for EngineError {
    fn from(error: VolumeError) -> EngineError {
        match error {
            VolumeError::Fenced { .. } => EngineError::Fenced(error),
            VolumeError::Dropped { .. } => EngineError::Dropped(error),
            other => EngineError::Lost(other),
        }
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DescribeVolume`")]
pub use self::DescribeVolume as Describe;
#[deprecated(since = "0.3.0", note = "renamed to `EngineStatus`")]
pub use self::EngineStatus as Probe;
