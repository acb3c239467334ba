//! The SSI state of one transaction.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::Lsn;

use super::Sxact;
use super::reads::ReadSet;
use crate::txn::LockOwner;

/// The phase of a serializable transaction. "Prepared" means that it has passed SSI's pre-commit check. The
/// `order` of prepares and commits comes from one shared counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Active,
    /// The transaction must abort, and fails at its next operation.
    Doomed,
    /// The transaction can no longer be aborted by SSI, but its commit LSN is not known here yet.
    Prepared {
        order: u64,
    },
    /// The transaction has committed. In the entry that summarizes old transactions, the fields are bounds over all of them.
    Committed {
        prepared: u64,
        order: u64,
        first: Lsn,
        last: Lsn,
    },
}

/// The snapshot, read set and rw-conflicts of one serializable transaction.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) snapshot: Lsn,
    pub(super) owner: Option<LockOwner>,
    /// Whether the transaction was declared read-only or committed without writing. Its place in the serial
    /// order is then the time of its snapshot.
    pub(super) read_only: bool,
    pub(super) phase: Phase,
    /// What the transaction has read (its SIREAD locks), by relation OID.
    pub(super) reads: BTreeMap<u32, ReadSet>,
    /// The ids with which this transaction and its subtransactions write, as a bit mask for each group of 64.
    pub(super) ids: Vec<(u64, u64)>,
    /// The outgoing rw-conflicts: transactions whose writes this one did not see.
    pub(super) conflicts_out: BTreeSet<Sxact>,
    /// The incoming rw-conflicts: transactions that did not see this one's writes.
    pub(super) conflicts_in: BTreeSet<Sxact>,
    /// The lowest prepare order (see [`Phase`]) among the transactions to which this one has an rw-conflict
    /// and whose SSI state has been discarded.
    pub(super) earliest_discarded_conflict: Option<u64>,
}

impl Entry {
    pub(super) fn new(snapshot: Lsn, read_only: bool, phase: Phase) -> Entry {
        Entry {
            snapshot,
            owner: None,
            read_only,
            phase,
            reads: BTreeMap::new(),
            ids: Vec::new(),
            conflicts_out: BTreeSet::new(),
            conflicts_in: BTreeSet::new(),
            earliest_discarded_conflict: None,
        }
    }

    /// Returns the sequence number of the transaction's pre-commit check, if it has passed that check.
    pub(super) fn prepared(&self) -> Option<u64> {
        match self.phase {
            Phase::Active | Phase::Doomed => None,
            Phase::Prepared { order } => Some(order),
            Phase::Committed { prepared, .. } => Some(prepared),
        }
    }

    /// Returns the transaction's commit order, or `u64::MAX` if it has not committed.
    pub(super) fn committed(&self) -> u64 {
        match self.phase {
            Phase::Committed { order, .. } => order,
            _ => u64::MAX,
        }
    }

    pub(super) fn is_committed(&self) -> bool {
        matches!(self.phase, Phase::Committed { .. })
    }

    pub(super) fn is_doomed(&self) -> bool {
        self.phase == Phase::Doomed
    }

    /// Whether a snapshot at `lsn` may see the transaction's writes. A prepared transaction's commit LSN is unknown, so it may be
    /// visible.
    pub(super) fn may_be_seen_at(&self, lsn: Lsn) -> bool {
        match self.phase {
            Phase::Active | Phase::Doomed => false,
            Phase::Prepared { .. } => true,
            Phase::Committed { first, .. } => first <= lsn,
        }
    }

    /// Whether the transaction had finished when a snapshot at `lsn` was taken.
    pub(super) fn is_over_at(&self, lsn: Lsn) -> bool {
        match self.phase {
            Phase::Committed { last, .. } => last <= lsn,
            _ => self.read_only && self.snapshot <= lsn,
        }
    }

    pub(super) fn note_missed_before(&mut self, order: u64) {
        self.earliest_discarded_conflict =
            Some(self.earliest_discarded_conflict.map_or(order, |known| known.min(order)));
    }
}
