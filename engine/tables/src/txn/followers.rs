//! Tracks what the writer's replicas may still read, so that it is not reclaimed. This resembles PostgreSQL's
//! `hot_standby_feedback`.
//!
//! Invariant: in one atomic step, a replica is registered and is told the LSN up to which data may already
//! have been reclaimed ([`ReplicaRegistry::register`]). For each of its snapshots, therefore, either the
//! writer retains the data or the replica knows that the snapshot is invalid.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

/// How long after its last report a replica still holds back the minimum read point. After that, the replica may have to retry its
/// page reads at a later LSN.
const REPLICA_REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// A replica that lags by more log than this does not hold back the minimum read point either. Storage could
/// otherwise build no pages while it catches up, and would have to slow down the writer.
const REPLICA_LAG_BYTES_MAX: u64 = 64 << 20;

/// The replicas registered with this writer, and the oldest LSNs that they need.
#[derive(Debug, Default)]
pub struct ReplicaRegistry(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    next: u64,
    joined: BTreeMap<u64, ReplicaReport>,
    /// The highest result of [`ReplicaRegistry::horizon`] so far. Data needed only by older snapshots may already be reclaimed.
    given: Lsn,
}

#[derive(Debug)]
struct ReplicaReport {
    floor: Lsn,
    reads: Lsn,
    heard: Instant,
}

/// A replica's registration with the writer. Dropping it unregisters the replica.
#[derive(Debug)]
pub struct ReplicaRegistration {
    followers: Arc<ReplicaRegistry>,
    number: u64,
}

impl ReplicaRegistry {
    /// Registers a replica whose oldest snapshot is at `floor`. Also returns the LSN below which the replica's snapshots are
    /// invalid.
    #[must_use]
    pub fn register(self: &Arc<Self>, floor: Lsn) -> (ReplicaRegistration, Lsn) {
        let mut state = self.0.lock();
        let (number, void) = (state.next, state.given);
        state.next += 1;
        let floor = floor.max(void);
        state.joined.insert(number, ReplicaReport { floor, reads: floor, heard: Instant::now() });
        (ReplicaRegistration { followers: Arc::clone(self), number }, void)
    }

    /// Returns the number of registered replicas.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.lock().joined.len()
    }

    /// Returns the reclamation horizon: the minimum of `own` and the replicas' oldest snapshots.
    pub fn horizon(&self, own: Lsn) -> Lsn {
        let mut state = self.0.lock();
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
            needs.floor = needs.floor.max(floor);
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
