//! Tracks what the writer's replicas may still read, so that it is not reclaimed. This resembles PostgreSQL's
//! `hot_standby_feedback`.
//!
//! Invariant: in one atomic step, a replica is registered and is told the LSN up to which data may already
//! have been reclaimed ([`ReplicaRegistry::register`]). For each of its snapshots, therefore, either the
//! writer retains the data or the replica knows that the snapshot is invalid.
//!
//! A new writer knows neither the replicas' snapshots nor what earlier writers have reclaimed. Its horizon is therefore zero until
//! the replicas that it expects have registered, or the wait has timed out. It accepts a snapshot from before its time only on
//! proof that the earlier writers retained its data.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

use super::{HolderKind, PurgeHolder};

/// How long after its last report a replica still holds back the minimum read point. After that, the replica may have to retry its
/// page reads at a later LSN.
const REPLICA_REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// A replica that lags by more log than this does not hold back the minimum read point either. Storage could
/// otherwise build no pages while it catches up, and would have to slow down the writer.
const REPLICA_LAG_BYTES_MAX: u64 = 64 << 20;
/// How long a new writer waits for its replicas before it accepts their connections. A replica gives up after the same time.
const WAIT_WHILE_OPENING: Duration = Duration::from_secs(60);
/// How long it waits for them from then on.
const WAIT_WHILE_SERVING: Duration = Duration::from_secs(30);
/// The part of that time during which VACUUM waits too. Replicas that run normally need less.
const SHORT_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The replicas registered with this writer, and the oldest LSNs that they need.
#[derive(Debug, Default)]
pub struct ReplicaRegistry(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    next: u64,
    joined: BTreeMap<u64, ReplicaReport>,
    /// The highest result of [`ReplicaRegistry::horizon`] so far. Data needed only by older snapshots may already be reclaimed.
    given: Lsn,
    /// The lowest LSN for whose snapshots the earlier writers are known to have retained the data.
    intact_from: Lsn,
    wait: Option<Wait>,
}

/// A new writer's wait for its replicas.
#[derive(Debug)]
struct Wait {
    /// The VDL when the wait began.
    opened: Lsn,
    began: Instant,
    ends: Instant,
    short_wait_ends: Instant,
    expected: BTreeSet<ReplicaIdentity>,
    /// Whether `expected` is complete.
    knows_all: bool,
    registered: BTreeSet<ReplicaIdentity>,
}

/// Names a follower of the writer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ReplicaIdentity {
    /// The engine with this instance name.
    Instance(Arc<str>),
    /// An engine in another region.
    Region,
}

impl ReplicaIdentity {
    fn name(&self) -> Option<Arc<str>> {
        match self {
            ReplicaIdentity::Instance(name) => Some(name.clone()),
            ReplicaIdentity::Region => None,
        }
    }
}

#[derive(Debug)]
struct ReplicaReport {
    identity: Option<ReplicaIdentity>,
    floor: Lsn,
    /// When `floor` was first seen to be below the VDL.
    behind_since: Option<Instant>,
    reads: Lsn,
    heard: Instant,
}

impl State {
    /// Returns the wait for the replicas, unless it is over.
    fn wait(&mut self) -> Option<&mut Wait> {
        let is_over = |wait: &mut Wait| {
            wait.knows_all && wait.expected.is_subset(&wait.registered) || wait.ends <= Instant::now()
        };
        if let Some(wait) = self.wait.take_if(is_over) {
            let missing: Vec<_> = wait.expected.difference(&wait.registered).collect();
            if !missing.is_empty() {
                tracing::warn!(
                    ?missing,
                    "purge begins without some replicas, whose open snapshots will fail with 40001"
                );
            }
        }
        self.wait.as_mut()
    }
}

/// A replica's registration with the writer. Dropping it unregisters the replica.
#[derive(Debug)]
pub struct ReplicaRegistration {
    followers: Arc<ReplicaRegistry>,
    number: u64,
}

impl ReplicaRegistry {
    /// Begins the wait of a writer that has opened its volume at `opened`. No horizon may have been computed yet.
    pub(super) fn begin_wait(&self, opened: Lsn) {
        let began = Instant::now();
        let wait = Wait {
            opened,
            began,
            ends: began + WAIT_WHILE_OPENING,
            short_wait_ends: began,
            expected: BTreeSet::new(),
            knows_all: false,
            registered: BTreeSet::new(),
        };
        let mut state = self.0.lock();
        (state.intact_from, state.wait) = (opened, Some(wait));
    }

    /// Starts the time that replicas have to register, because the writer accepts their connections now.
    pub fn begin_serving(&self) {
        if let Some(wait) = self.0.lock().wait() {
            let now = Instant::now();
            (wait.ends, wait.short_wait_ends) = (now + WAIT_WHILE_SERVING, now + SHORT_WAIT);
        }
    }

    /// Adds to the replicas for which a new writer waits. `is_complete` says that there are no others.
    pub fn expect(&self, replicas: impl IntoIterator<Item = ReplicaIdentity>, is_complete: bool) {
        if let Some(wait) = self.0.lock().wait() {
            wait.expected.extend(replicas);
            wait.knows_all |= is_complete;
        }
    }

    /// Whether this writer still waits for its replicas, so that nothing may be purged.
    #[must_use]
    pub fn awaits_replicas(&self) -> bool {
        self.unknown_up_to().is_some()
    }

    /// Waits for the replicas during the writer's first few seconds. Returns whether purge may run.
    pub async fn wait_briefly(&self) -> bool {
        loop {
            let Some(ends) = self.0.lock().wait().map(|wait| wait.short_wait_ends) else { return true };
            if ends <= Instant::now() {
                return false;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// While the writer waits for its replicas, returns the LSN up to which earlier writers may have reclaimed data.
    pub(crate) fn unknown_up_to(&self) -> Option<Lsn> {
        self.0.lock().wait().map(|wait| wait.opened)
    }

    /// Registers a replica whose oldest snapshot is at `floor`. Also returns the LSN below which the replica's snapshots are
    /// invalid.
    #[must_use]
    pub fn register(self: &Arc<Self>, floor: Lsn) -> (ReplicaRegistration, Lsn) {
        self.add(None, floor, false)
    }

    /// Like [`ReplicaRegistry::register`], for a known replica. `was_retained` says that the earlier writers have retained the data
    /// of its snapshots.
    #[must_use]
    pub fn register_as(
        self: &Arc<Self>,
        identity: ReplicaIdentity,
        floor: Lsn,
        was_retained: bool,
    ) -> (ReplicaRegistration, Lsn) {
        self.add(Some(identity), floor, was_retained)
    }

    fn add(
        self: &Arc<Self>,
        identity: Option<ReplicaIdentity>,
        floor: Lsn,
        was_retained: bool,
    ) -> (ReplicaRegistration, Lsn) {
        let mut state = self.0.lock();
        if was_retained {
            state.intact_from = state.intact_from.min(floor);
        }
        if let Some(wait) = state.wait() {
            wait.registered.extend(identity.clone());
        }
        let (number, void) = (state.next, state.given.max(state.intact_from));
        state.next += 1;
        let floor = floor.max(void);
        let report =
            ReplicaReport { identity, floor, behind_since: None, reads: floor, heard: Instant::now() };
        state.joined.insert(number, report);
        (ReplicaRegistration { followers: Arc::clone(self), number }, void)
    }

    /// Lists the replicas that are awaited or keep the horizon below `vdl`.
    pub(super) fn holders(&self, now: Instant, vdl: Lsn) -> Vec<PurgeHolder> {
        let (mut state, mut all) = (self.0.lock(), Vec::new());
        if let Some(wait) = state.wait() {
            let age = now.saturating_duration_since(wait.began);
            let awaited = |name| PurgeHolder::new(HolderKind::AwaitedReplica, name, age);
            all.extend(wait.expected.difference(&wait.registered).map(|one| awaited(one.name())));
            if all.is_empty() {
                all.push(awaited(None));
            }
        }
        for report in state.joined.values_mut().filter(|report| report.floor < vdl) {
            let is_region = report.identity == Some(ReplicaIdentity::Region);
            let kind = if is_region { HolderKind::Region } else { HolderKind::Replica };
            let age = now.saturating_duration_since(*report.behind_since.get_or_insert(now));
            let is_heard = now.saturating_duration_since(report.heard) < REPLICA_REPORT_TIMEOUT;
            all.push(PurgeHolder {
                snapshot: Some(report.floor),
                state: Some(if is_heard { "streaming" } else { "silent" }),
                ..PurgeHolder::new(kind, report.identity.as_ref().and_then(ReplicaIdentity::name), age)
            });
        }
        all
    }

    /// Returns the number of registered replicas.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.lock().joined.len()
    }

    /// Returns the reclamation horizon: the minimum of `own` and the replicas' oldest snapshots, or zero while a new writer
    /// waits for its replicas.
    pub fn horizon(&self, own: Lsn) -> Lsn {
        let mut state = self.0.lock();
        if state.wait().is_some() {
            return Lsn::ZERO;
        }
        let horizon = state.joined.values().map(|needs| needs.floor).fold(own, Lsn::min);
        state.given = state.given.max(horizon);
        horizon
    }

    /// Returns the minimum read point: the minimum of `own` and the read points of replicas that reported recently.
    pub fn min_read_point(&self, own: Lsn) -> Lsn {
        let state = self.0.lock();
        let lately = state.joined.values().filter(|needs| needs.heard.elapsed() < REPLICA_REPORT_TIMEOUT);
        let is_near = |reads: &Lsn| own.0.saturating_sub(reads.0) <= REPLICA_LAG_BYTES_MAX;
        lately.map(|needs| needs.reads).filter(is_near).fold(own, Lsn::min)
    }
}

impl ReplicaRegistration {
    /// Updates the replica's oldest snapshot (`floor`) and lowest page read point (`reads`).
    pub fn update_lsns(&self, floor: Lsn, reads: Lsn) {
        if let Some(needs) = self.followers.0.lock().joined.get_mut(&self.number) {
            if floor > needs.floor {
                (needs.floor, needs.behind_since) = (floor, None);
            }
            needs.reads = needs.reads.max(reads);
            needs.heard = Instant::now();
        }
    }
}

impl Drop for ReplicaRegistration {
    fn drop(&mut self) {
        self.followers.0.lock().joined.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(name: &str) -> ReplicaIdentity {
        ReplicaIdentity::Instance(name.into())
    }

    #[test]
    fn a_new_writer_purges_nothing_until_all_replicas_have_registered() {
        let followers = Arc::new(ReplicaRegistry::default());
        followers.begin_wait(Lsn(100));
        let (_early, void) = followers.register_as(named("a"), Lsn(60), true);
        assert_eq!((void, followers.horizon(Lsn(120))), (Lsn(60), Lsn::ZERO), "others may exist");
        followers.expect([named("a"), named("b")], true);
        assert_eq!(followers.horizon(Lsn(120)), Lsn::ZERO);
        let listed = followers.holders(Instant::now(), Lsn(120));
        let listed: Vec<_> = listed.iter().map(|one| (one.kind, one.name.as_deref())).collect();
        assert_eq!(listed, [(HolderKind::AwaitedReplica, Some("b")), (HolderKind::Replica, Some("a"))]);
        let (_late, void) = followers.register_as(named("b"), Lsn(40), true);
        assert_eq!((void, followers.horizon(Lsn(120))), (Lsn(40), Lsn(40)));
    }

    #[test]
    fn a_snapshot_from_before_the_writer_needs_proof() {
        let followers = Arc::new(ReplicaRegistry::default());
        followers.begin_wait(Lsn(100));
        assert_eq!(followers.register_as(named("a"), Lsn(60), false).1, Lsn(100));
        drop(followers.register_as(named("b"), Lsn(50), true));
        assert_eq!(followers.register_as(named("c"), Lsn(40), false).1, Lsn(50));
    }

    #[test]
    fn a_replica_that_comes_after_the_wait_is_told_what_is_gone() {
        let followers = Arc::new(ReplicaRegistry::default());
        followers.begin_wait(Lsn(100));
        followers.expect([named("a")], true);
        followers.0.lock().wait().unwrap().ends = Instant::now();
        assert_eq!(followers.horizon(Lsn(120)), Lsn(120));
        assert_eq!(followers.register_as(named("a"), Lsn(60), true).1, Lsn(120));
    }

    #[test]
    fn a_replica_holds_back_what_it_needs_and_is_told_what_is_gone() {
        let followers = Arc::new(ReplicaRegistry::default());
        assert_eq!(followers.horizon(Lsn(50)), Lsn(50));
        let (one, void) = followers.register(Lsn(30));
        assert_eq!(void, Lsn(50), "its snapshots below came too late");
        assert_eq!(followers.horizon(Lsn(90)), Lsn(50));
        one.update_lsns(Lsn(70), Lsn(80));
        let (two, void) = followers.register(Lsn(60));
        assert_eq!(void, Lsn(50));
        assert_eq!((followers.horizon(Lsn(90)), followers.min_read_point(Lsn(90))), (Lsn(60), Lsn(60)));
        two.update_lsns(Lsn(55), Lsn(100));
        assert_eq!(followers.horizon(Lsn(90)), Lsn(60), "a late report takes nothing back");
        drop(two);
        assert_eq!((followers.horizon(Lsn(90)), followers.min_read_point(Lsn(90))), (Lsn(70), Lsn(80)));
        let far = Lsn(81 + REPLICA_LAG_BYTES_MAX);
        assert_eq!((followers.horizon(far), followers.min_read_point(far)), (Lsn(70), far));
        drop(one);
        assert_eq!((followers.horizon(Lsn(90)), followers.count()), (Lsn(90), 0));
    }
}
