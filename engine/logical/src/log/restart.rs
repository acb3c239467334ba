//! Decides when a slot's `restart_lsn` advances.
//!
//! Decoding does not need this position, but a consumer such as Debezium refuses to resume unless it is below the last change that
//! the consumer has processed. So it stays below the first change of each unconfirmed transaction, and of the last confirmed one.

use sextant_redo::Lsn;
use sextant_tables::txn::TxId;

/// The amount of confirmed log after which the position advances although no change has been recorded. Monitors take its distance
/// from the end of the log for a slot's lag.
const QUIET_BYTES: u64 = 16 << 20;

/// The state of the volume in one round. The fields are read in this order.
pub(super) struct Observation {
    pub(super) log_end_before: Lsn,
    pub(super) writers: Vec<TxId>,
    pub(super) log_end_after: Lsn,
    /// The highest commit LSN of a transaction with recorded changes.
    pub(super) last_commit: Lsn,
}

/// The next restart position of a slot.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    position: Lsn,
    /// The newest transaction that may have a change at or below `position`.
    newest_writer: Option<TxId>,
    /// An LSN by which that transaction and all older ones had ended.
    ended_by: Option<Lsn>,
}

impl Observation {
    /// Returns the new restart position of a slot if it has one, and keeps its candidate up to date.
    pub(super) fn advance(&self, candidate: &mut Option<Candidate>, confirmed: Lsn) -> Option<Lsn> {
        let is_passed = |end: Lsn| confirmed.min(self.last_commit) > end || confirmed.0 > end.0 + QUIET_BYTES;
        let reached = candidate.take_if(|known| known.ended_by.is_some_and(is_passed));
        let next = candidate.get_or_insert_with(|| Candidate {
            position: Lsn(self.log_end_before.0.saturating_sub(1)),
            newest_writer: self.writers.iter().copied().max(),
            ended_by: None,
        });
        if next.ended_by.is_none() && self.writers.iter().all(|id| Some(*id) > next.newest_writer) {
            next.ended_by = Some(self.log_end_after);
        }
        reached.map(|reached| reached.position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(end: u64, writers: &[u64], last_commit: u64) -> Observation {
        Observation {
            log_end_before: Lsn(end),
            writers: writers.iter().copied().map(TxId).collect(),
            log_end_after: Lsn(end),
            last_commit: Lsn(last_commit),
        }
    }

    #[test]
    fn the_position_passes_a_transaction_only_when_a_later_one_is_confirmed() {
        let mut candidate = None;
        assert_eq!(at(100, &[7], 90).advance(&mut candidate, Lsn(90)), None);
        assert_eq!(at(200, &[7, 9], 200).advance(&mut candidate, Lsn(200)), None);
        assert_eq!(at(300, &[9], 300).advance(&mut candidate, Lsn(200)), None);
        assert_eq!(at(400, &[], 400).advance(&mut candidate, Lsn(300)), None);
        assert_eq!(at(400, &[], 400).advance(&mut candidate, Lsn(400)), Some(Lsn(99)));
        assert_eq!(at(500, &[], 400).advance(&mut candidate, Lsn(500)), None);
        let far = 500 + QUIET_BYTES;
        assert_eq!(at(far, &[], 400).advance(&mut candidate, Lsn(far)), Some(Lsn(399)));
    }
}
