//! Tracks the volume's engines and chooses one for each session.
//!
//! Background loops ask the metadata group which engine may write, check whether that engine is serving yet, measure replica lag, and
//! start a stopped endpoint. While the metadata group is unreachable, the last known state stays in effect.
//!
//! A replica that is no longer registered as a standby is about to shut down. It gets no new sessions, but running requests may
//! finish as long as it responds. When a replica joins, the others hand it a share of their sessions ([`State::rebalance_readers`]).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::Value;
use sextant_meta::managed::is_endpoint_engine;
use sextant_meta::{MetaClient, MetaError, Standby, VolumeEngines as Known, WriterInfo};
use sextant_node::{http_get, sql_port};
use sextant_redo::VolumeEpoch;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

/// Interval between checks of whether a newly promoted engine is serving.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Interval between replica lag measurements.
const MEASURE: Duration = Duration::from_millis(250);
/// Timeout for an engine's health check.
const TIMEOUT: Duration = Duration::from_millis(500);
/// Timeout for a paused engine to resume.
const WAKES: Duration = Duration::from_secs(5);
/// Interval between requests to a metadata group that is failing or runs an older build.
const PAUSE: Duration = Duration::from_millis(100);

/// An engine that sessions can be routed to.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) instance: String,
    /// The `host:port` of the engine's SQL listener.
    pub(crate) address: String,
    /// The volume epoch under which the engine writes, or `None` for a replica.
    pub(crate) epoch: Option<VolumeEpoch>,
    places: Arc<SessionCounts>,
}

/// Counts this router's sessions on one engine.
#[derive(Debug, Default)]
struct SessionCounts {
    taken: AtomicUsize,
    /// Number of sessions that should move to less loaded replicas.
    too_many: AtomicUsize,
}

/// A guard that counts one session on an engine until it is dropped.
pub(crate) struct SessionSlot(Arc<SessionCounts>);

impl Drop for SessionSlot {
    fn drop(&mut self) {
        self.0.taken.fetch_sub(1, Relaxed);
    }
}

impl Engine {
    pub(crate) fn register_session(&self) -> SessionSlot {
        self.places.taken.fetch_add(1, Relaxed);
        SessionSlot(Arc::clone(&self.places))
    }

    pub(crate) fn sessions(&self) -> usize {
        self.places.taken.load(Relaxed)
    }

    /// Whether the calling session should move to another replica for load balancing. A true result uses up one of the pending
    /// moves.
    pub(crate) fn claim_rebalance_move(&self) -> bool {
        let fewer = |many: usize| many.checked_sub(1);
        self.places.too_many.fetch_update(Relaxed, Relaxed, fewer).is_ok()
    }
}

/// Whether a session should stay on its engine or leave it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Advice {
    Stay,
    /// Move to another engine as soon as the session is idle.
    Move,
    /// Stop using the engine, which has been replaced or is gone.
    Leave,
}

/// A read replica and its lag.
#[derive(Debug, Clone)]
pub(crate) struct Replica {
    pub(crate) engine: Arc<Engine>,
    /// The replica's lag as reported by the writer, or `None` while it follows no writer.
    pub(crate) lag_ms: Option<f64>,
    /// The `host:port` of the replica's HTTP endpoint.
    http: String,
    /// Whether the replica has been seen serving reads within the lag limit at least once since it joined.
    is_known: bool,
}

impl Replica {
    fn is_near(&self, lag_max: Duration) -> bool {
        self.lag_ms.is_some_and(|lag| lag <= lag_max.as_secs_f64() * 1000.0)
    }
}

/// The router's current view of the writer and the replicas.
#[derive(Debug, Clone, Default)]
pub(crate) struct State {
    /// The newest volume epoch that the metadata group has granted.
    pub(crate) epoch: VolumeEpoch,
    /// The writer that holds `epoch`, once it is serving.
    pub(crate) writer: Option<Arc<Engine>>,
    pub(crate) replicas: Vec<Replica>,
    /// Replicas that are shutting down but still respond.
    leaving: Vec<Replica>,
    /// Whether the volume was deleted. Its sessions must not continue on another one that gets its name.
    pub(crate) is_deleted: bool,
}

impl State {
    /// Decides whether a session on `engine` should stay or leave. A writer is obsolete as soon as a newer epoch is granted.
    pub(crate) fn advice(&self, engine: &Engine) -> Advice {
        let is_it = |replica: &Replica| replica.engine.instance == engine.instance;
        match engine.epoch {
            Some(epoch) if epoch >= self.epoch => Advice::Stay,
            Some(_) => Advice::Leave,
            None if self.replicas.iter().any(is_it) => Advice::Stay,
            None if self.writer.as_ref().is_some_and(|writer| writer.instance == engine.instance) => {
                Advice::Stay
            }
            None if self.leaving.iter().any(is_it) => Advice::Move,
            None => Advice::Leave,
        }
    }

    /// Rebalances readers: replicas with more than their share of sessions are marked to give up the excess.
    fn rebalance_readers(&self, lag_max: Duration) {
        let near: Vec<&Engine> = self
            .replicas
            .iter()
            .filter(|replica| replica.is_near(lag_max))
            .map(|replica| &*replica.engine)
            .collect();
        let all: usize = near.iter().map(|engine| engine.sessions()).sum();
        let share = all.div_ceil(near.len().max(1));
        for engine in near {
            engine.places.too_many.store(engine.sessions().saturating_sub(share), Relaxed);
        }
    }

    /// Whether a replica within the lag limit is available for readers.
    pub(crate) fn has_replica(&self, lag_max: Duration) -> bool {
        self.current_replicas(lag_max).next().is_some()
    }

    /// Returns the replicas that serve reads within the lag limit.
    fn current_replicas(&self, lag_max: Duration) -> impl Iterator<Item = &Arc<Engine>> {
        self.replicas
            .iter()
            .filter(move |replica| replica.is_known && replica.is_near(lag_max))
            .map(|replica| &replica.engine)
    }

    /// Picks the replica with the fewest sessions among those within `lag_max` and not in `tried`. Falls back to the writer.
    pub(crate) fn reader(&self, lag_max: Duration, tried: &[String]) -> Option<Arc<Engine>> {
        let near =
            self.replicas.iter().filter(|replica| replica.is_near(lag_max)).map(|replica| &replica.engine);
        let left = near.filter(|engine| !tried.contains(&engine.instance));
        left.min_by_key(|engine| engine.sessions()).or(self.writer.as_ref()).cloned()
    }
}

/// A guard that marks a session as waiting for an engine; see [`Engines::register_waiter`].
pub(crate) struct EngineWaitGuard<'a>(&'a watch::Sender<usize>);

impl Drop for EngineWaitGuard<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|waiting| *waiting -= 1);
    }
}

/// The tracker of a volume's engines, shared by all sessions.
pub(crate) struct Engines {
    meta: MetaClient,
    volume: String,
    /// Replicas that lag by more than this get no new readers.
    lag_max: Duration,
    /// The latest answer from the metadata group.
    known: watch::Sender<Known>,
    state: watch::Sender<State>,
    /// Notified when a session fails to reach the writer.
    doubted: Notify,
    /// Number of sessions waiting for an engine.
    waiting: watch::Sender<usize>,
    places: Mutex<BTreeMap<String, Arc<SessionCounts>>>,
}

impl Engines {
    pub(crate) fn new(meta: MetaClient, volume: String, lag_max: Duration) -> Arc<Engines> {
        Arc::new(Engines {
            meta,
            volume,
            lag_max,
            known: watch::Sender::default(),
            state: watch::Sender::default(),
            doubted: Notify::new(),
            waiting: watch::Sender::default(),
            places: Mutex::default(),
        })
    }

    /// Subscribes to the engine state and its changes.
    pub(crate) fn watch(&self) -> watch::Receiver<State> {
        self.state.subscribe()
    }

    /// Like [`State::advice`], for the current state.
    pub(crate) fn advice(&self, engine: &Engine) -> Advice {
        self.state.borrow().advice(engine)
    }

    pub(crate) fn has_replica(&self) -> bool {
        self.state.borrow().has_replica(self.lag_max)
    }

    /// Picks the current replica with the fewest sessions among those that `is_wanted`.
    pub(crate) fn least_used_replica(&self, is_wanted: impl Fn(&Engine) -> bool) -> Option<Arc<Engine>> {
        self.state
            .borrow()
            .current_replicas(self.lag_max)
            .filter(|engine| is_wanted(engine))
            .min_by_key(|engine| engine.sessions())
            .cloned()
    }

    /// Whether a replica answers a health check.
    pub(crate) async fn responds(&self, engine: &Engine) -> bool {
        let state = self.current_state();
        match state
            .replicas
            .iter()
            .chain(&state.leaving)
            .find(|replica| replica.engine.instance == engine.instance)
        {
            Some(replica) => http_get::health(&replica.http, TIMEOUT).await.is_ok(),
            None => false,
        }
    }

    pub(crate) fn current_state(&self) -> State {
        self.state.borrow().clone()
    }

    /// Reports that `engine` is unreachable. If it is the writer, no session is routed to it until it passes a health check.
    pub(crate) fn report_unreachable(&self, engine: &Engine) {
        if self.state.borrow().writer.as_ref().is_some_and(|writer| writer.epoch == engine.epoch) {
            self.doubted.notify_one();
        }
    }

    /// Registers a session as waiting for an engine until the guard is dropped. This makes a paused writer resume.
    pub(crate) fn register_waiter(&self) -> EngineWaitGuard<'_> {
        self.waiting.send_modify(|waiting| *waiting += 1);
        EngineWaitGuard(&self.waiting)
    }

    /// Resumes the paused writer as soon as a session is waiting for an engine.
    async fn wake(&self, resting: Option<&WriterInfo>) {
        let Some(engine) = resting else { return std::future::pending().await };
        // Waiting cannot fail, because `self` owns the sender.
        let _ = self.waiting.subscribe().wait_for(|waiting| *waiting > 0).await;
        match sql_port::probe(&engine.advertise, WAKES).await {
            Ok(()) => tracing::info!(instance = engine.instance, "paused engine resumed"),
            Err(error) => {
                tracing::warn!(%error, instance = engine.instance, "paused engine did not resume")
            }
        }
        sleep(PAUSE).await;
    }

    /// Keeps the engine state up to date. This returns only if the volume `can_be_deleted`, and is.
    pub(crate) async fn follow(&self, can_be_deleted: bool) {
        tokio::select! {
            () = self.poll_metadata(can_be_deleted) => {}
            _ = async { tokio::join!(self.find_writer(), self.measure(), self.wake_endpoint()) } => {}
        }
    }

    pub(crate) fn mark_deleted(&self) {
        self.state.send_replace(State { is_deleted: true, ..State::default() });
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.state.borrow().is_deleted
    }

    /// Returns the newest epoch that the metadata group has reported.
    pub(crate) fn epoch(&self) -> VolumeEpoch {
        self.known.borrow().epoch
    }

    /// Asks for the engines of the volume's endpoint while a session waits.
    async fn wake_endpoint(&self) {
        let mut waiting = self.waiting.subscribe();
        while waiting.wait_for(|waiting| *waiting > 0).await.map(drop).is_ok() {
            if let Err(error) = self.meta.wake_endpoint(&self.volume).await {
                tracing::debug!(%error, volume = self.volume, "could not ask for the volume's engines");
            }
            sleep(PAUSE).await;
        }
    }

    async fn poll_metadata(&self, can_be_deleted: bool) {
        let (mut known, mut said) = (None, String::new());
        loop {
            let answer = match self.meta.poll_engines(&self.volume, known).await {
                Err(MetaError::NotKnownYet { .. }) => {
                    sleep(PAUSE).await;
                    self.ask_for_all().await
                }
                answer => answer,
            };
            // The epoch under a name never decreases, unless the name is used again.
            let is_gone = match &answer {
                Ok(engines) => known.is_some_and(|known| engines.epoch < known),
                Err(error) => matches!(error, MetaError::UnknownVolume { .. }),
            };
            if is_gone && can_be_deleted {
                return self.mark_deleted();
            }
            match answer {
                Ok(engines) => {
                    known = Some(engines.epoch);
                    said.clear();
                    self.known.send_if_modified(|known| {
                        let is_new = *known != engines;
                        *known = engines;
                        is_new
                    });
                }
                Err(error) => {
                    let why = error.to_string();
                    if why != said {
                        tracing::warn!(%error, "cannot get the current writer from the metadata group; routing to the last known engines");
                        said = why;
                    }
                    sleep(PAUSE).await;
                }
            }
        }
    }

    /// Derives the engine list from the full cluster view, for a metadata group that runs an older build.
    async fn ask_for_all(&self) -> Result<Known, MetaError> {
        let view = self.meta.cluster().await?;
        let volume = view.volumes.into_iter().find(|volume| volume.name == self.volume);
        let volume = volume.ok_or_else(|| MetaError::UnknownVolume { name: self.volume.clone() })?;
        let standbys = view.standbys.into_iter().filter(|standby| standby.volume == volume.id).collect();
        Ok(Known { epoch: volume.epoch, writer: volume.writer, paused: volume.paused, standbys })
    }

    async fn find_writer(&self) {
        let mut known = self.known.subscribe();
        loop {
            let (epoch, writer, paused) = {
                let known = known.borrow_and_update();
                (known.epoch, known.writer.clone(), known.paused.clone())
            };
            // An engine of an endpoint never returns under its name, so it is forgotten as soon as it releases the volume.
            let is_current = |now: &Arc<Engine>| {
                let holds_lease = writer.as_ref().is_some_and(|writer| writer.instance == now.instance);
                now.epoch == Some(epoch) && (holds_lease || !is_endpoint_engine(&now.instance))
            };
            let serves = |state: &State| state.writer.as_ref().is_some_and(is_current);
            if !serves(&self.state.borrow()) {
                let found = match &writer {
                    Some(writer) if has_role(&writer.http, "writer").await => Some(self.writer(writer)),
                    _ => None,
                };
                if let Some(writer) = &found {
                    tracing::info!(instance = writer.instance, address = writer.address, %epoch, "found the writer");
                }
                let is_found = found.is_some();
                self.state.send_if_modified(|state| {
                    let is_new = is_found || state.epoch != epoch || state.writer.is_some();
                    (state.epoch, state.writer) = (epoch, found);
                    is_new
                });
                if !is_found {
                    // Also watch for another engine being granted the volume in the meantime.
                    let max_wait = if writer.is_some() { POLL_INTERVAL } else { Duration::MAX };
                    tokio::select! {
                        _ = timeout(max_wait, known.changed()) => {}
                        () = self.wake(paused.as_ref()) => {}
                    }
                    continue;
                }
            }
            tokio::select! {
                // Waiting cannot fail, because `self` owns the sender.
                _ = known.changed() => {}
                () = self.doubted.notified() => {
                    self.state.send_modify(|state| state.writer = None);
                }
            }
        }
    }

    async fn measure(&self) {
        let mut changes = self.known.subscribe();
        loop {
            let (writer, standbys) = {
                let known = changes.borrow_and_update();
                (known.writer.clone(), known.standbys.clone())
            };
            let is_there = !standbys.is_empty() && self.state.borrow().writer.is_some();
            let said = match writer.filter(|_| is_there) {
                Some(writer) => http_get::health(&writer.http, TIMEOUT).await.ok(),
                None => None,
            };
            let before = self.state.borrow().clone();
            let replica = |standby: Standby| {
                let same = before.replicas.iter().find(|replica| replica.engine.instance == standby.instance);
                Replica {
                    lag_ms: match &said {
                        Some(said) => lag_of(said, &standby.instance),
                        None => same.and_then(|replica| replica.lag_ms),
                    },
                    is_known: same.is_some_and(|replica| replica.is_known),
                    http: standby.http,
                    engine: self.engine(standby.instance, standby.advertise, None),
                }
            };
            let mut replicas: Vec<Replica> = standbys.into_iter().map(replica).collect();
            let leaving = still_there(&before, &replicas).await;
            let mut has_come = false;
            for replica in replicas.iter_mut().filter(|replica| !replica.is_known) {
                // A new replica starts following the log before it accepts clients, so check its role too.
                replica.is_known = replica.is_near(self.lag_max) && has_role(&replica.http, "replica").await;
                has_come |= replica.is_known;
            }
            let has_replicas = !replicas.is_empty() || !leaving.is_empty();
            // Wake existing sessions only when a replica joins or leaves. New sessions always read the current state.
            let has_changed = has_come
                || names(&before.replicas) != names(&replicas)
                || names(&before.leaving) != names(&leaving);
            self.state.send_if_modified(|state| {
                (state.replicas, state.leaving) = (replicas, leaving);
                if has_come {
                    state.rebalance_readers(self.lag_max);
                }
                has_changed
            });
            if has_replicas {
                sleep(MEASURE).await;
            } else {
                // Waiting cannot fail, because `self` owns the sender.
                let _ = changes.changed().await;
            }
        }
    }

    fn writer(&self, writer: &WriterInfo) -> Arc<Engine> {
        self.engine(writer.instance.clone(), writer.advertise.clone(), Some(writer.epoch))
    }

    fn engine(&self, instance: String, address: String, epoch: Option<VolumeEpoch>) -> Arc<Engine> {
        let mut counts = self.places.lock();
        counts.retain(|_, places| Arc::strong_count(places) > 1);
        let places = Arc::clone(counts.entry(instance.clone()).or_default());
        Arc::new(Engine { instance, address, epoch, places })
    }
}

fn names(replicas: &[Replica]) -> Vec<&str> {
    replicas.iter().map(|replica| replica.engine.instance.as_str()).collect()
}

/// Returns the former replicas that are no longer listed but still have sessions from this router and respond.
async fn still_there(before: &State, now: &[Replica]) -> Vec<Replica> {
    let mut there = Vec::new();
    for replica in before.replicas.iter().chain(&before.leaving) {
        let is_listed = now.iter().any(|other| other.engine.instance == replica.engine.instance);
        if !is_listed
            && replica.engine.sessions() > 0
            && http_get::health(&replica.http, TIMEOUT).await.is_ok()
        {
            there.push(replica.clone());
        }
    }
    there
}

/// Whether the engine's health endpoint reports `role`.
async fn has_role(http: &str, role: &str) -> bool {
    http_get::health(http, TIMEOUT).await.is_ok_and(|health| health["detail"]["role"] == role)
}

/// Extracts a replica's lag in milliseconds from the writer's health report.
fn lag_of(said: &Value, instance: &str) -> Option<f64> {
    let replicas = said["detail"]["replicas"].as_array()?;
    replicas.iter().find(|replica| replica["instance"] == instance)?["lag_ms"].as_f64()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn engine(instance: &str, epoch: Option<u64>, sessions: usize) -> Arc<Engine> {
        let places = SessionCounts { taken: AtomicUsize::new(sessions), ..SessionCounts::default() };
        Arc::new(Engine {
            instance: instance.to_owned(),
            address: String::new(),
            epoch: epoch.map(VolumeEpoch),
            places: Arc::new(places),
        })
    }

    fn replica(instance: &str, sessions: usize, lag_ms: Option<f64>) -> Replica {
        Replica { engine: engine(instance, None, sessions), lag_ms, http: String::new(), is_known: true }
    }

    const LAG_MAX: Duration = Duration::from_millis(100);

    #[test]
    fn readers_go_where_the_fewest_are_among_those_that_are_near() {
        let replicas = vec![
            replica("busy", 5, Some(1.0)),
            replica("far", 0, Some(900.0)),
            replica("lost", 0, None),
            replica("near", 4, Some(99.0)),
        ];
        let writer = Some(engine("writer", Some(3), 0));
        let state = State { epoch: VolumeEpoch(3), writer, replicas, ..State::default() };
        let chosen = |tried: &[&str]| {
            let tried: Vec<String> = tried.iter().map(|name| (*name).to_owned()).collect();
            state.reader(LAG_MAX, &tried).expect("one").instance.clone()
        };
        assert_eq!(chosen(&[]), "near");
        assert_eq!(chosen(&["near"]), "busy");
        assert_eq!(chosen(&["near", "busy"]), "writer");
    }

    #[test]
    fn a_session_leaves_an_engine_that_is_over_and_one_that_ends_in_peace() {
        let state = State {
            epoch: VolumeEpoch(3),
            writer: Some(engine("writer", Some(3), 0)),
            replicas: vec![replica("far", 0, Some(900.0))],
            leaving: vec![replica("leaving", 1, None)],
            is_deleted: false,
        };
        for (name, epoch, advice) in [
            ("writer", Some(3), Advice::Stay),
            ("writer", Some(2), Advice::Leave),
            // This replica was promoted to writer.
            ("writer", None, Advice::Stay),
            ("far", None, Advice::Stay),
            ("leaving", None, Advice::Move),
            ("gone", None, Advice::Leave),
        ] {
            assert_eq!(state.advice(&engine(name, epoch, 1)), advice, "{name} {epoch:?}");
        }
    }

    #[test]
    fn a_replica_that_comes_gets_its_share() {
        let replicas = vec![
            replica("a", 7, Some(1.0)),
            replica("b", 2, Some(1.0)),
            replica("new", 0, Some(1.0)),
            replica("far", 9, None),
        ];
        let state = State { replicas, ..State::default() };
        state.rebalance_readers(LAG_MAX);
        let moves = |place: usize| {
            let engine = &state.replicas[place].engine;
            (0..10).filter(|_| engine.claim_rebalance_move()).count()
        };
        assert_eq!([0, 1, 2, 3].map(moves), [4, 0, 0, 0]);
        State::default().rebalance_readers(LAG_MAX);
    }
}
