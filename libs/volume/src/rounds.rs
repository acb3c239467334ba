//! Remembers the batches of recent log rounds, so that the log message for a slow commit can name the batches
//! to look for in the storage nodes' logs.

use std::collections::VecDeque;

use parking_lot::Mutex;
use sextant_redo::{BatchName, Lsn};

/// The number of batches remembered: about a second's worth on a busy engine. That suffices, because lookups directly follow the
/// commit.
const BATCHES_MAX: usize = 4096;

/// The batch names of the most recent rounds.
#[derive(Default)]
pub(crate) struct Rounds(Mutex<RecentBatches>);

#[derive(Default)]
struct RecentBatches {
    /// Each batch with the last LSN of its round, in LSN order.
    batches: VecDeque<(Lsn, BatchName)>,
    /// The batch names of rounds up to this LSN have been discarded, at least in part.
    forgotten: Lsn,
}

impl Rounds {
    /// Records the batches of a round that ends at `last`.
    pub(crate) fn sent(&self, last: Lsn, batches: impl Iterator<Item = BatchName>) {
        let mut kept = self.0.lock();
        for batch in batches {
            if kept.batches.len() >= BATCHES_MAX
                && let Some((last, _)) = kept.batches.pop_front()
            {
                kept.forgotten = last;
            }
            kept.batches.push_back((last, batch));
        }
    }

    /// Returns the batch names of the round that contained `lsn`, or `None` if there is no such round or it is forgotten.
    pub(crate) fn with(&self, lsn: Lsn) -> Option<String> {
        let kept = self.0.lock();
        if lsn <= kept.forgotten {
            return None;
        }
        let from = kept.batches.partition_point(|(last, _)| *last < lsn);
        let (round, _) = *kept.batches.get(from)?;
        let batches = kept.batches.range(from..).take_while(|(last, _)| *last == round);
        Some(BatchName::format_list(batches.map(|(_, name)| *name)))
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;

    #[test]
    fn a_record_leads_to_the_batches_of_its_round() {
        let rounds = Rounds::default();
        let name = |pg, last| BatchName { pg: PgId(pg), last: Lsn(last) };
        assert_eq!(rounds.with(Lsn(5)), None);
        rounds.sent(Lsn(20), [name(0, 20), name(3, 14)].into_iter());
        rounds.sent(Lsn(30), [name(0, 30)].into_iter());
        assert_eq!(rounds.with(Lsn(14)).as_deref(), Some("0:20,3:14"));
        assert_eq!(rounds.with(Lsn(21)).as_deref(), Some("0:30"));
        assert_eq!(rounds.with(Lsn(31)), None, "not sent yet");
        for last in 100..100 + BATCHES_MAX as u64 {
            rounds.sent(Lsn(last), [name(0, last)].into_iter());
        }
        assert_eq!(rounds.with(Lsn(30)), None, "forgotten");
        assert_eq!(rounds.with(Lsn(100)).as_deref(), Some("0:100"));
    }
}
