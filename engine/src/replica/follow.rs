//! The main loop of a read replica: finds the writer, applies its log, opens the database over the replica's cache and serves
//! reads. When the connection breaks, the replica reconnects to the current writer and fetches from storage any log
//! that it has missed. Only if that log is gone does it end its sessions and start with an empty cache.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use sextant_meta::{MetaClient, VolumeInfo};
use sextant_node::cluster_transport::WriteHalf;
use sextant_pages::buffer::BufferPool;
use sextant_redo::{ClusterId, FeatureLevel, Lsn, VolumeId};
use sextant_resources::sync::Mutex;
use sextant_sql::Database;
use sextant_volume::follow::{
    FetchReport, FollowRequest, FollowResponse, GapError, PageReader, PageSource, ReplayProgress,
    ReplicaStore, ToReplica, ToWriter,
};
use sextant_volume::{Candidacy, LogStore, VolumeError};
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::lease::{Lease, LeaseMessage};
use super::link::Link;
use super::now_micros;
use super::replay::Replay;
use super::writer::Writer;
use crate::config::EngineConfig;
use crate::front::EngineStatus;
use crate::metrics::REPLICA_LAG;
use crate::port::Port;
use crate::prewarm::{Identity, Prewarmer};
use crate::server::Server;
use crate::session::{TerminationReason, Upstream};
use crate::time_travel::TimeTravel;
use crate::{auto_pause, local_cache, prewarm};

/// The delay before looking for the writer again.
const PAUSE: Duration = Duration::from_millis(100);
/// How long a replica keeps serving stale reads after losing the writer. It then ends its sessions and
/// discards its cache.
const ALONE: Duration = Duration::from_secs(60);
/// How often the replica checks whether it has progress to report to the writer.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The maximum interval between progress reports to the writer.
const REPORT: Duration = Duration::from_millis(100);
/// The interval between updates of the lag metric.
const MEASURE: Duration = Duration::from_secs(1);
/// How long sessions get to send their final error and close.
const GOODBYE: Duration = Duration::from_secs(2);

/// A replica that runs on a thread of its own until it is stopped.
pub(crate) struct Replica {
    stop: oneshot::Sender<()>,
    /// Receives the replay state when the thread ends, if the replica was following a writer.
    stopped: oneshot::Receiver<Option<Replay>>,
    /// A channel that closes once the SQL port has been released.
    port: mpsc::Receiver<()>,
    /// Notified when the replica is idle and should pause.
    rests: Arc<Notify>,
}

impl Replica {
    /// Starts the replica thread, which looks for a writer and reports its log position and the writer's liveness to `candidacy`.
    pub(crate) fn start(
        config: &EngineConfig,
        meta: &MetaClient,
        probe: &EngineStatus,
        port: &Arc<Port>,
        candidacy: &Candidacy,
    ) -> std::io::Result<Replica> {
        let (stop, mut asked) = oneshot::channel();
        let (ended, stopped) = oneshot::channel();
        let (holds_port, is_open) = mpsc::channel(1);
        let rests = Arc::<Notify>::default();
        let life = ReplicaTask {
            config: config.clone(),
            meta: meta.clone(),
            probe: probe.clone(),
            sessions: Handle::current(),
            port: Arc::clone(port),
            holds_port,
            follows: Arc::default(),
            writer_quiet_s: Arc::default(),
            candidacy: candidacy.clone(),
            rests: Arc::clone(&rests),
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let thread = std::thread::Builder::new().name("replica".to_owned());
        thread.stack_size(sextant_sql::STACK_BYTES).spawn(move || {
            let mut replay = None;
            runtime.block_on(async {
                tokio::select! {
                    () = life.run(&mut replay) => {}
                    _ = &mut asked => {}
                }
            });
            let _ = ended.send(replay);
        })?;
        Ok(Replica { stop, stopped, port: is_open, rests })
    }

    /// Waits until the replica is idle and should pause.
    pub(crate) async fn wait_until_idle(&self) {
        self.rests.notified().await;
    }

    /// Stops following, closes the SQL port and ends the sessions. Returns the replica's log and cache.
    pub(crate) async fn stop(mut self) -> Option<Replay> {
        // A channel error only means that the thread has already ended.
        let _ = self.stop.send(());
        let replay = self.stopped.await.ok().flatten();
        self.port.recv().await;
        replay
    }
}

struct ReplicaTask {
    config: EngineConfig,
    meta: MetaClient,
    probe: EngineStatus,
    /// The runtime on which the task that serves SQL clients is spawned.
    sessions: Handle,
    port: Arc<Port>,
    holds_port: mpsc::Sender<()>,
    /// The HTTP address of the current writer.
    follows: Arc<Mutex<String>>,
    /// How long the writer has had no clients, in seconds, or 0 if the writer does not report its idle time.
    writer_quiet_s: Arc<AtomicU64>,
    candidacy: Candidacy,
    /// Notified when the replica is idle and should pause.
    rests: Arc<Notify>,
}

/// A connection to the writer.
struct Following {
    link: Link,
    write: WriteHalf,
}

/// What a replica has to process next.
enum Input {
    Message(Result<ToReplica, String>),
    Fetched(Result<(), GapError>),
}

impl Input {
    /// Waits for the next input. The stream is not read while missed log is fetched, so the writer retains it.
    async fn receive(link: &mut Link, replay: &mut Replay) -> Input {
        if replay.must_fetch() {
            Input::Fetched(replay.fetch().await)
        } else {
            Input::Message(link.next().await)
        }
    }
}

impl ReplicaTask {
    /// Follows the writer, restarting after each failure. The state is stored in `replay`, so that it survives cancellation of
    /// this future.
    async fn run(self, replay: &mut Option<Replay>) {
        let mut reported = String::new();
        loop {
            let Err(why) = self.follow(replay).await;
            *replay = None;
            self.candidacy.record_progress(Lsn::ZERO, None);
            if why != reported {
                tracing::info!(why, "not serving as a replica");
                reported = why;
            }
            sleep(PAUSE).await;
        }
    }

    /// Looks up the volume and the HTTP address of its writer.
    async fn writer(&self) -> Result<(VolumeInfo, String), String> {
        let info = self.meta.volume(&self.config.volume).await.map_err(|error| error.to_string())?;
        match &info.writer {
            // An engine follows itself only during cross-region replication, where it serves reads as its own replica.
            Some(writer) if writer.instance != self.config.instance || info.region.follows.is_some() => {
                let http = writer.http.clone();
                Ok((info, http))
            }
            _ => Err("no other engine is the volume's writer".to_owned()),
        }
    }

    async fn connect(
        &self,
        cluster: ClusterId,
        has: Option<Lsn>,
        floor: Lsn,
        lease: Option<Lease>,
    ) -> Result<(Following, FollowResponse, VolumeInfo), String> {
        let (info, address) = self.writer().await?;
        let instance = self.config.instance.clone();
        let follow = FollowRequest { cluster, volume: info.id, instance, has, floor, region: false };
        let opened = Link::open(&address, self.config.http_token.as_deref(), follow, lease).await;
        let (link, write, welcome) = opened.map_err(|why| format!("the writer at {address}: {why}"))?;
        *self.follows.lock() = address;
        Ok((Following { link, write }, welcome, info))
    }

    /// Follows the writer, starting with an empty cache, until the cache can no longer be kept up to date.
    async fn follow(&self, replay: &mut Option<Replay>) -> Result<std::convert::Infallible, String> {
        let cluster = self.meta.cluster().await.map_err(|error| error.to_string())?.cluster;
        let (mut following, welcome, info) = self.connect(cluster, None, Lsn::ZERO, None).await?;
        let text = |error: VolumeError| error.to_string();
        let volume = info.id;
        let reader = PageReader::start(self.meta.clone(), cluster, info);
        let reader = reader.map_err(text)?;
        reader.prefer_zone(self.config.az);
        reader.follow(welcome.epoch, welcome.members.groups.clone());
        let store = ReplicaStore::new(Arc::new(reader), welcome.begins, welcome.last_of.clone());
        let pool = BufferPool::new(Arc::clone(&store) as Arc<dyn LogStore>, self.config.cache_bytes);
        let pool = pool.map_err(|error| error.to_string())?;
        local_cache::attach(&self.config, &pool);
        let (durable, heard) = watch::channel(Lsn::ZERO);
        let begins = welcome.begins.max(welcome.void);
        let serving = Serving::start(self, (cluster, volume), &store, &pool, (heard, begins));
        serving.make_void(welcome.void);
        let replay = replay.insert(Replay::new(volume, welcome, pool, Arc::clone(&store)));
        let mut lease = None;
        loop {
            following.link.relay_to(&serving.upstream);
            let why = self.take_log(&mut following, replay, &serving, &durable).await?;
            serving.upstream.disconnected();
            replay.discard_incomplete_log();
            self.writer_quiet_s.store(0, Relaxed);
            self.candidacy.record_progress(replay.newest(), None);
            tracing::warn!(why, "lost the connection to the writer; reads may be stale until it is restored");
            lease = following.link.leased_until.map(|until| Lease { epoch: replay.epoch(), until }).or(lease);
            following = self.find_again((cluster, volume), replay, &serving, lease).await?;
        }
    }

    /// Applies messages until the connection breaks, and returns the reason. An error means that the cache must be discarded.
    async fn take_log(
        &self,
        following: &mut Following,
        replay: &mut Replay,
        serving: &Serving,
        durable: &watch::Sender<Lsn>,
    ) -> Result<String, String> {
        let mut look = interval(POLL_INTERVAL);
        look.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let (mut told, mut at) = (ReplayProgress::default(), Instant::now());
        let (opened, mut lease_asked) = (following.link.opened, None::<Instant>);
        // Measure the time since the writer's last message in timer ticks instead of clock time. Otherwise a
        // replica whose process was suspended would conclude that the writer had failed.
        let (mut can_commit, mut unheard) = (false, None::<Duration>);
        loop {
            let (newest, last_durable) = (replay.newest(), replay.last_durable());
            let input = {
                let mut next = std::pin::pin!(Input::receive(&mut following.link, replay));
                loop {
                    tokio::select! {
                        input = &mut next => break input,
                        _ = look.tick() => {
                            unheard = unheard.map(|time| time + POLL_INTERVAL);
                            self.candidacy.record_progress(newest, unheard);
                            let progress = serving.progress(last_durable.at);
                            let progress = ReplayProgress { reads: told.applied, ..progress };
                            if progress == told && at.elapsed() < REPORT && !serving.upstream.has_request() {
                                continue;
                            }
                            let mut out = Vec::new();
                            ToWriter::Progress(progress).encode(&mut out);
                            serving.report_fetches(&mut out);
                            serving.upstream.write_request(&mut out);
                            if lease_asked.is_none_or(|asked| asked.elapsed() >= REPORT) {
                                lease_asked = Some(Instant::now());
                                LeaseMessage::Request(opened.elapsed().as_millis() as u64).encode(&mut out);
                            }
                            if let Err(error) = following.write.write_all(&out).await {
                                return Ok(error.to_string());
                            }
                            (told, at) = (progress, Instant::now());
                        }
                    }
                }
            };
            let is_message = matches!(input, Input::Message(_));
            match input {
                Input::Message(Ok(ToReplica::Void(mark))) => serving.make_void(mark),
                Input::Message(Ok(ToReplica::Writer(state))) => {
                    can_commit = state.can_commit;
                    self.writer_quiet_s.store(state.quiet_s, Relaxed);
                    if self.config.tier <= auto_pause::HOT_STANDBY_TIER_MAX {
                        self.probe.capacity().follow(state);
                    }
                }
                Input::Message(Ok(message)) => replay.take(message).map_err(|error| error.to_string())?,
                Input::Message(Err(why)) => return Ok(why),
                Input::Fetched(Ok(())) => replay.apply_fetched().map_err(|error| error.to_string())?,
                // The epoch or the members may have changed, which a new connection tells.
                Input::Fetched(Err(error @ GapError::Unavailable(_))) if replay.failing_for() < ALONE => {
                    sleep(replay.failing_for().clamp(PAUSE, 10 * PAUSE)).await;
                    return Ok(error.to_string());
                }
                Input::Fetched(Err(error)) => return Err(error.to_string()),
            }
            if is_message && can_commit {
                unheard = Some(Duration::ZERO);
            }
            if replay.last_durable().vdl != last_durable.vdl {
                durable.send_replace(replay.last_durable().vdl);
            }
            if let Some(why) = serving.failed() {
                return Err(why);
            }
        }
    }

    /// Reconnects to the writer, which may now be another engine, and resumes with the existing cache.
    async fn find_again(
        &self,
        (cluster, volume): (ClusterId, VolumeId),
        replay: &mut Replay,
        serving: &Serving,
        lease: Option<Lease>,
    ) -> Result<Following, String> {
        let since = Instant::now();
        loop {
            let floor = serving.progress(replay.last_durable().at).floor;
            let found = self.connect(cluster, Some(replay.newest()), floor, lease).await;
            match found.and_then(|found| replay.accept(&found.1).map(|()| found)) {
                // The volume name now refers to a different volume. The cache must not be reused, even if
                // that volume's LSNs happen to match.
                Ok((.., info)) if info.id != volume => {
                    return Err("the volume's name now refers to another volume".to_owned());
                }
                Ok((following, welcome, _)) => {
                    let missed_log = !welcome.goes_on;
                    // An older writer expects such a replica to start over, and retains nothing for its snapshots.
                    if missed_log && following.link.level < FeatureLevel::LARGE_VOLUMES {
                        return Err(
                            "the writer no longer has the log that this replica needs next".to_owned()
                        );
                    }
                    serving.make_void(welcome.void);
                    if let Some(database) = serving.database.get().filter(|_| welcome.epoch != replay.epoch())
                    {
                        database.catalog.note_writer_change(welcome.begins);
                    }
                    replay.resume(welcome);
                    tracing::info!(missed_log, "reconnected to the writer; the cache is kept");
                    return Ok(following);
                }
                Err(why) if since.elapsed() > ALONE => return Err(why),
                Err(why) => tracing::debug!(why, "cannot reach the writer yet"),
            }
            sleep(PAUSE / 4).await;
        }
    }
}

/// A handle to the task that serves reads over the cache. Dropping it stops the task.
struct Serving {
    store: Arc<ReplicaStore>,
    upstream: Arc<Upstream>,
    database: Arc<OnceLock<Arc<Database>>>,
    /// The LSN below which a writer has invalidated snapshots.
    void: AtomicU64,
    /// The error, if the task failed to start serving.
    failed: watch::Receiver<Option<String>>,
    end: Option<oneshot::Sender<()>>,
}

impl Drop for Serving {
    fn drop(&mut self) {
        self.store.stop_with_error(VolumeError::Closed);
        if let Some(end) = self.end.take() {
            // An error only means that the task has already ended.
            let _ = end.send(());
        }
    }
}

impl Serving {
    /// Spawns the serving task. The task starts serving once the writer's durable LSN, reported by the
    /// channel `heard.0`, has reached `heard.1`.
    fn start(
        life: &ReplicaTask,
        identity: Identity,
        store: &Arc<ReplicaStore>,
        pool: &Arc<BufferPool>,
        heard: (watch::Receiver<Lsn>, Lsn),
    ) -> Serving {
        let (failed, failure) = watch::channel(None);
        let (end, ended) = oneshot::channel::<()>();
        let database = Arc::new(OnceLock::new());
        let upstream = Upstream::new(Arc::clone(store) as Arc<dyn LogStore>);
        let work = Work {
            upstream: Arc::clone(&upstream),
            config: life.config.clone(),
            identity,
            probe: life.probe.clone(),
            store: Arc::clone(store),
            pool: Arc::clone(pool),
            database: Arc::clone(&database),
            follows: Arc::clone(&life.follows),
            writer_quiet_s: Arc::clone(&life.writer_quiet_s),
            rests: Arc::clone(&life.rests),
            port: Arc::clone(&life.port),
            holds_port: life.holds_port.clone(),
        };
        life.sessions.spawn(async move {
            let mut ended = ended;
            if let Err(why) = work.run(heard, &mut ended).await {
                failed.send_replace(Some(why));
            }
        });
        Serving {
            store: Arc::clone(store),
            upstream,
            database,
            void: AtomicU64::new(0),
            failed: failure,
            end: Some(end),
        }
    }

    fn failed(&self) -> Option<String> {
        self.failed.borrow().clone()
    }

    /// Invalidates snapshots below `mark`, whose row versions the writer no longer retains.
    fn make_void(&self, mark: Lsn) {
        self.void.fetch_max(mark.0, Relaxed);
        if let Some(database) = self.database.get() {
            database.txns.invalidate_snapshots_below(mark);
            self.watch_hints(database);
        }
    }

    /// Disables the page cache's leaf lookup hints while an invalidated snapshot is in use, because that snapshot's statement may
    /// still access a dropped tree.
    fn watch_hints(&self, database: &Database) {
        let oldest = database.txns.oldest_snapshot();
        database.txns.pool().set_leaf_hints_paused(
            oldest.is_some_and(|oldest| database.txns.is_snapshot_invalidated(oldest)),
        );
    }

    /// Appends the reports from which the writer learns which visibility maps this replica needs.
    fn report_fetches(&self, out: &mut Vec<u8>) {
        let Some(database) = self.database.get() else { return };
        database.txns.take_fetch_reports().into_iter().for_each(|report| FetchReport(report).encode(out));
    }

    /// Returns the report for the writer. `at` is the time of the last durable point that was applied.
    fn progress(&self, at: i64) -> ReplayProgress {
        let (applied, visible) = (self.store.applied_lsn(), self.store.vdl());
        // The mark may have arrived before the database was open.
        let void = Lsn(self.void.load(Relaxed));
        self.make_void(void);
        let floor = self.database.get().map_or(visible, |database| database.txns.horizon()).max(void);
        ReplayProgress { applied, visible, floor, reads: applied, at }
    }
}

/// The task that opens the database and serves reads.
struct Work {
    upstream: Arc<Upstream>,
    config: EngineConfig,
    identity: Identity,
    probe: EngineStatus,
    store: Arc<ReplicaStore>,
    pool: Arc<BufferPool>,
    database: Arc<OnceLock<Arc<Database>>>,
    /// The HTTP address of the current writer, shared with [`ReplicaTask`].
    follows: Arc<Mutex<String>>,
    writer_quiet_s: Arc<AtomicU64>,
    rests: Arc<Notify>,
    port: Arc<Port>,
    /// Dropping this sender signals that the SQL port has been closed.
    holds_port: mpsc::Sender<()>,
}

impl Work {
    async fn run(
        self,
        (mut heard, begins): (watch::Receiver<Lsn>, Lsn),
        ended: &mut oneshot::Receiver<()>,
    ) -> Result<(), String> {
        let open = async {
            let durable = heard.wait_for(|vdl| *vdl >= begins).await;
            durable.map_err(|_| {
                "lost the connection to the writer before the replica could serve reads".to_owned()
            })?;
            let at = self.store.applied_lsn();
            let opened =
                Database::open_replica(Arc::clone(&self.pool), self.config.temp_dir.clone(), at).await;
            let database = opened.map_err(|error| error.to_string())?;
            self.store.mark_catalog_loaded(at);
            let port = self.port.open().await.map_err(|error| error.to_string())?;
            Ok::<_, String>((database, port))
        };
        let (database, mut port) = tokio::select! {
            opened = open => opened?,
            _ = &mut *ended => return Ok(()),
        };
        let _ = self.database.set(Arc::clone(&database));
        database.set_replication(Arc::new(Writer::new(
            Arc::clone(&self.follows),
            self.config.http_token.clone(),
            Arc::clone(&self.store),
        )));
        let server =
            self.probe.new_server(Arc::clone(&database), &self.config).map_err(|error| error.to_string())?;
        server.set_volume_name(&self.config.volume);
        server.notifications().follow(&self.upstream);
        server.enable_time_travel(TimeTravel::new(&self.config, self.identity));
        let store: Arc<dyn LogStore> = Arc::clone(&self.store) as Arc<dyn LogStore>;
        let followed = Arc::clone(&self.store);
        let lag_ms = move || (now_micros() - followed.visible_lsn_time()).max(0) / 1000;
        let measured = lag_ms.clone();
        let lag = move || serde_json::json!({ "lag_ms": lag_ms() });
        self.probe.mark_replica(&server, self.config.tier, store, Arc::new(lag));
        tracing::info!(listen = %self.config.listen, volume = self.config.volume, "serving reads as a replica");
        let capacity = self.probe.capacity();
        let prewarmer = Prewarmer::new(&self.config, self.identity, &self.pool, capacity);
        tokio::select! {
            () = Arc::clone(&server).accept_from(&mut port) => {}
            () = capacity.run_autoscaler(&self.pool, &server, None) => {}
            () = self.rest(&server) => {}
            () = prewarm::run_prewarmer(prewarmer.as_ref()) => {}
            () = server.run_metrics_loop() => {}
            () = server.run_load_sampler(self.probe.load_history()) => {}
            () = self.follow_catalog(&database) => {}
            () = show_lag(measured) => {}
            never = server.notifications().deliver_from(&self.upstream, database.txns.spill()) => match never {},
            _ = &mut *ended => {}
        }
        REPLICA_LAG.set(0.0);
        drop(port);
        self.port.close();
        self.probe.clear_replica();
        // Signal that the port is free only after clearing the replica status. The task that waits for this signal sets the
        // engine's next status, which `clear_replica` would otherwise overwrite.
        drop(self.holds_port);
        server.end_sessions(TerminationReason::Stop, GOODBYE).await;
        Ok(())
    }

    /// Notifies `rests` when this replica is idle and should pause. Never returns.
    async fn rest(&self, server: &Server) {
        let after = self.config.pause_after_s.unwrap_or(u64::MAX);
        let is_needed = || {
            self.config.tier <= auto_pause::HOT_STANDBY_TIER_MAX && self.writer_quiet_s.load(Relaxed) < after
        };
        auto_pause::wait_until_idle(&self.config, server, is_needed).await;
        self.rests.notify_one();
        std::future::pending().await
    }

    /// Reloads the catalog whenever the writer changes it.
    async fn follow_catalog(&self, database: &Database) {
        loop {
            self.store.wait_for_catalog_change().await;
            let at = self.store.applied_lsn();
            if let Err(error) = database.reload_catalog_at(at, || self.store.mark_catalog_loaded(at)).await {
                tracing::warn!(%error, "could not reload the catalog; statements still see the previous version");
                sleep(PAUSE).await;
            }
        }
    }
}

/// Keeps the replica lag metric up to date. Never returns.
async fn show_lag(lag_ms: impl Fn() -> i64) {
    loop {
        REPLICA_LAG.set(lag_ms() as f64 / 1000.0);
        sleep(MEASURE).await;
    }
}
