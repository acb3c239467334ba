//! Writer leases as tracked by the metadata leader. The state is in memory only, and this module does no I/O.
//!
//! A lease only delays the next *grant* of a volume; it fences nothing. A writer whose lease has expired continues until a newer
//! epoch reaches storage, and an expired lease can be renewed as long as no other instance was granted the volume. Lease state may
//! therefore be lost at any time, the clocks of two members are never compared, and a pause of any length is safe.
//!
//! Time is passed in as a monotonic [`MonotonicTime`] of one process. A new leader knows nothing about renewals before its term, so it
//! treats every lease as renewed at the start of its term. A lease can thus last longer than its holder was told, but never
//! shorter.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_redo::{VolumeEpoch, VolumeId};

/// A monotonic timestamp: the time elapsed since an arbitrary starting point in this process.
pub type MonotonicTime = Duration;

/// The leader's table of writer leases for its current Raft term.
#[derive(Debug)]
pub struct Leases {
    lease_duration: Duration,
    term: Option<Term>,
}

#[derive(Debug)]
struct Term {
    number: u64,
    began: MonotonicTime,
    renewed: BTreeMap<VolumeId, (VolumeEpoch, MonotonicTime)>,
    /// For each volume, the last lease grant proposed to Raft: the epoch that it replaces, and the time of
    /// the proposal.
    granting: BTreeMap<VolumeId, (VolumeEpoch, MonotonicTime)>,
}

impl Leases {
    /// Creates an empty table for a member that is not the leader yet.
    #[must_use]
    pub fn new(length: Duration) -> Leases {
        Leases { lease_duration: length, term: None }
    }

    /// Returns the full duration of a lease.
    #[must_use]
    pub fn lease_duration(&self) -> Duration {
        self.lease_duration
    }

    /// Records that this process is the leader of `term`, and returns when its leadership began. A repeated call, or a late call
    /// for an older term, changes nothing.
    pub fn become_leader(&mut self, term: u64, now: MonotonicTime) -> MonotonicTime {
        if self.term.as_ref().is_none_or(|known| known.number < term) {
            self.term =
                Some(Term { number: term, began: now, renewed: BTreeMap::new(), granting: BTreeMap::new() });
        }
        self.term.as_ref().map_or(now, |term| term.began)
    }

    /// Discards all lease state, because this process is no longer the leader.
    pub fn step_down(&mut self) {
        self.term = None;
    }

    /// Records that the epoch after `expected` is about to be granted. Its lease then counts as running even before
    /// [`Leases::record_renewal`] is called.
    pub fn begin_grant(&mut self, volume: VolumeId, expected: VolumeEpoch, now: MonotonicTime) {
        if let Some(term) = &mut self.term {
            term.granting.insert(volume, (expected, now));
        }
    }

    /// Cancels the pending grant that [`Leases::begin_grant`] recorded at time `at`, so that epoch `expected` continues.
    pub fn cancel_grant(&mut self, volume: VolumeId, expected: VolumeEpoch, at: MonotonicTime) {
        if let Some(term) = &mut self.term
            && term.granting.get(&volume) == Some(&(expected, at))
        {
            term.granting.remove(&volume);
        }
    }

    /// Whether a grant that supersedes `epoch` is pending. The lease must not be renewed until the outcome is known; otherwise the
    /// old writer would believe that it holds the lease while the new writer is already writing.
    #[must_use]
    pub fn has_pending_grant(&self, volume: VolumeId, epoch: VolumeEpoch) -> bool {
        let granting = self.term.as_ref().and_then(|term| term.granting.get(&volume));
        granting.is_some_and(|(before, _)| *before == epoch)
    }

    /// Records that `epoch` was granted or renewed at `now`. An epoch older than the known one is ignored.
    pub fn record_renewal(&mut self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) {
        let Some(term) = &mut self.term else { return };
        let entry = term.renewed.entry(volume).or_insert((epoch, now));
        if epoch > entry.0 {
            *entry = (epoch, now);
        } else if epoch == entry.0 {
            entry.1 = entry.1.max(now);
        }
    }

    /// Returns the time since the lease of `epoch` was last renewed. If this leader has seen no renewal, it
    /// counts from the start of its term.
    #[must_use]
    pub fn time_since_renewal(&self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) -> Duration {
        now.saturating_sub(self.renewed_at(volume, epoch).unwrap_or(now))
    }

    /// Whether `epoch` was granted or renewed in this term.
    #[must_use]
    pub fn is_renewed_in_term(&self, volume: VolumeId, epoch: VolumeEpoch) -> bool {
        let term = self.term.as_ref();
        term.and_then(|term| term.renewed.get(&volume)).is_some_and(|(known, _)| *known == epoch)
    }

    /// Returns when `epoch` was last renewed, but no earlier than the start of the term. Returns `None` if this process is not the
    /// leader.
    pub(crate) fn renewed_at(&self, volume: VolumeId, epoch: VolumeEpoch) -> Option<MonotonicTime> {
        let term = self.term.as_ref()?;
        let renewed = term.renewed.get(&volume).filter(|(known, _)| *known == epoch);
        let granted = || term.granting.get(&volume).filter(|(before, _)| *before < epoch);
        Some(renewed.or_else(granted).map_or(term.began, |(_, at)| term.began.max(*at)))
    }

    /// Returns when the lease of `epoch` expired. If it has not expired, returns `Err` with its remaining time.
    pub fn expired_at(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        now: MonotonicTime,
    ) -> Result<MonotonicTime, Duration> {
        let remaining = self.remaining(volume, epoch, now);
        let renewed = self.renewed_at(volume, epoch).filter(|_| remaining.is_zero());
        renewed.map(|at| at + self.lease_duration).ok_or(remaining)
    }

    /// Returns how much longer the lease of `epoch` blocks other grants, or zero if it has expired. Returns the full duration if
    /// this process is not the leader and so cannot know.
    #[must_use]
    pub fn remaining(&self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) -> Duration {
        let since = self.renewed_at(volume, epoch);
        since.map_or(self.lease_duration, |since| (since + self.lease_duration).saturating_sub(now))
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MonotonicTime`")]
pub use self::MonotonicTime as Moment;

#[cfg(test)]
mod tests {
    use super::*;

    const V: VolumeId = VolumeId(9);
    const E: VolumeEpoch = VolumeEpoch(4);

    fn ms(ms: u64) -> MonotonicTime {
        Duration::from_millis(ms)
    }

    fn leading() -> Leases {
        let mut leases = Leases::new(ms(1000));
        leases.become_leader(3, ms(500));
        leases
    }

    #[test]
    fn a_new_leader_starts_every_lease_afresh() {
        let leases = leading();
        assert_eq!(leases.remaining(V, E, ms(500)), ms(1000));
        assert_eq!(leases.remaining(V, E, ms(1499)), ms(1));
        assert_eq!(leases.remaining(V, E, ms(1500)), ms(0));
    }

    #[test]
    fn a_renewal_gives_the_full_length_again() {
        let mut leases = leading();
        leases.record_renewal(V, E, ms(1400));
        assert_eq!(leases.remaining(V, E, ms(1500)), ms(900));
        assert_eq!(leases.remaining(V, E, ms(9000)), ms(0));
    }

    #[test]
    fn a_lapsed_lease_that_nobody_took_is_renewed() {
        let mut leases = leading();
        leases.record_renewal(V, E, ms(9000));
        assert_eq!(leases.remaining(V, E, ms(9000)), ms(1000));
    }

    #[test]
    fn renewals_of_an_older_epoch_do_not_count() {
        let mut leases = leading();
        leases.record_renewal(V, VolumeEpoch(5), ms(1000));
        leases.record_renewal(V, E, ms(8000));
        assert_eq!(leases.remaining(V, VolumeEpoch(5), ms(8000)), ms(0));
        assert_eq!(leases.remaining(V, E, ms(8000)), ms(0));
    }

    #[test]
    fn the_same_term_does_not_start_twice_and_a_new_one_forgets() {
        let mut leases = leading();
        leases.record_renewal(V, E, ms(600));
        leases.become_leader(3, ms(1200));
        leases.become_leader(2, ms(1200));
        assert_eq!(leases.remaining(V, E, ms(1200)), ms(400));
        leases.become_leader(4, ms(1200));
        assert_eq!(leases.remaining(V, E, ms(1200)), ms(1000));
    }

    #[test]
    fn a_lease_runs_from_the_moment_at_which_it_is_granted() {
        let mut leases = leading();
        leases.record_renewal(V, E, ms(600));
        leases.begin_grant(V, E, ms(2000));
        assert_eq!(leases.remaining(V, E, ms(2000)), ms(0), "the one before is over");
        assert_eq!(leases.remaining(V, VolumeEpoch(5), ms(2100)), ms(900));
        leases.record_renewal(V, VolumeEpoch(5), ms(2200));
        assert_eq!(leases.remaining(V, VolumeEpoch(5), ms(2200)), ms(1000));
    }

    #[test]
    fn an_epoch_that_another_one_is_about_to_follow_is_not_renewed() {
        let mut leases = leading();
        leases.record_renewal(V, E, ms(600));
        assert!(!leases.has_pending_grant(V, E));
        leases.begin_grant(V, E, ms(1600));
        assert!(leases.has_pending_grant(V, E) && !leases.has_pending_grant(V, VolumeEpoch(5)));
        leases.begin_grant(V, E, ms(1700));
        leases.cancel_grant(V, E, ms(1600));
        assert!(leases.has_pending_grant(V, E), "another one asked since");
        leases.cancel_grant(V, E, ms(1700));
        assert!(!leases.has_pending_grant(V, E));
    }

    #[test]
    fn who_does_not_lead_grants_nothing() {
        let mut leases = leading();
        leases.step_down();
        leases.record_renewal(V, E, ms(9000));
        assert_eq!(leases.remaining(V, E, ms(99_000)), ms(1000));
    }
}
