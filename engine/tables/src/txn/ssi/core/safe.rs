//! Safe snapshots (Ports and Grittner, section 4.2). A read-only transaction with a safe snapshot cannot be part of a cycle,
//! whatever it reads, so it needs no tracking and never fails with 40001.
//!
//! A reader can complete `T1 -> T2 -> T3` only as T1, and only if its snapshot sees T3 but not T2. A snapshot is therefore safe if
//! no concurrent transaction commits with an rw-conflict to a transaction that the snapshot sees. The concurrent transactions are
//! the unfinished writers at the time of the snapshot, and each is checked when it ends.

use std::collections::BTreeSet;

use sextant_redo::Lsn;

use super::entry::{Entry, Phase};
use super::{Ssi, Sxact};
use crate::txn::LockOwner;

/// The id of a snapshot that awaits the safe-snapshot check.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct SafetyCheckId(u64);

/// The result of the safe-snapshot check so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Safety {
    /// A concurrent writer has not ended yet, so the result is unknown.
    Undecided,
    Safe,
    /// The snapshot must not be used. A new snapshot at `until` or above sees the commit that made it unsafe.
    Unsafe {
        until: Lsn,
    },
}

/// The state of the safe-snapshot check for one snapshot.
#[derive(Debug)]
pub(super) struct SafetyCheck {
    snapshot: Lsn,
    /// The concurrent writers that may still commit and make the snapshot unsafe.
    undecided: BTreeSet<Sxact>,
    /// The LSN of the commit that made the snapshot unsafe.
    spoiled: Option<Lsn>,
}

impl Ssi {
    /// Starts the safe-snapshot check for a read-only transaction's snapshot, which must not be below any earlier one.
    pub(crate) fn start_safety_check(&mut self, snapshot: Lsn) -> SafetyCheckId {
        self.newest = self.newest.max(snapshot);
        self.forget();
        let mut judged = SafetyCheck { snapshot, undecided: BTreeSet::new(), spoiled: None };
        for (id, entry) in &self.txns {
            match entry.phase {
                _ if entry.read_only || entry.is_over_at(snapshot) => {}
                Phase::Doomed => {}
                Phase::Active | Phase::Prepared { .. } => _ = judged.undecided.insert(*id),
                Phase::Committed { last, .. } if self.spoils(entry, snapshot) => {
                    judged.spoiled = judged.spoiled.max(Some(last));
                }
                // A committed transaction reads nothing more, so it cannot gain a new rw-conflict that would
                // make the snapshot unsafe.
                Phase::Committed { .. } => {}
            }
        }
        self.last += 1;
        let id = SafetyCheckId(self.last);
        self.deferred.insert(id, judged);
        id
    }

    /// Returns the current result of a safe-snapshot check.
    pub(crate) fn safety(&self, id: SafetyCheckId) -> Safety {
        match self.deferred.get(&id) {
            Some(SafetyCheck { spoiled: Some(until), .. }) => Safety::Unsafe { until: *until },
            Some(judged) if !judged.undecided.is_empty() => Safety::Undecided,
            Some(_) | None => Safety::Safe,
        }
    }

    pub(crate) fn set_owner(&mut self, me: Sxact, owner: LockOwner) {
        if let Some(entry) = self.txns.get_mut(&me) {
            entry.owner = Some(owner);
        }
    }

    /// Returns the owners of the transactions for which a safe-snapshot check waits.
    pub(crate) fn blockers(&self, id: SafetyCheckId) -> Vec<LockOwner> {
        let check = self.deferred.get(&id).filter(|check| check.spoiled.is_none());
        check
            .into_iter()
            .flat_map(|check| &check.undecided)
            .filter_map(|id| self.txns.get(id)?.owner)
            .collect()
    }

    /// Ends a safe-snapshot check and discards its state.
    pub(crate) fn end_safety_check(&mut self, id: SafetyCheckId) {
        self.deferred.remove(&id);
    }

    /// Whether any safe-snapshot check is pending.
    pub(crate) fn has_safety_checks(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Updates the pending checks after `me` has ended. `lsn` is its commit LSN if it committed a write.
    pub(super) fn decide(&mut self, me: Sxact, lsn: Option<Lsn>) {
        if self.deferred.is_empty() {
            return;
        }
        let mut deferred = std::mem::take(&mut self.deferred);
        for judged in deferred.values_mut() {
            let is_missed = judged.undecided.remove(&me) && lsn.is_some_and(|lsn| lsn > judged.snapshot);
            if is_missed && self.txns.get(&me).is_some_and(|entry| self.spoils(entry, judged.snapshot)) {
                judged.spoiled = judged.spoiled.max(lsn);
            }
        }
        self.deferred = deferred;
    }

    /// Whether the concurrent transaction `missed` makes `snapshot` unsafe, by having an rw-conflict to a
    /// transaction that the snapshot sees. Transactions whose SSI state was discarded are visible to every
    /// current snapshot.
    fn spoils(&self, missed: &Entry, snapshot: Lsn) -> bool {
        let is_seen = |id: &Sxact| self.txns.get(id).is_some_and(|t3| t3.may_be_seen_at(snapshot));
        missed.earliest_discarded_conflict.is_some() || missed.conflicts_out.iter().any(is_seen)
    }
}
