//! Decides which of a node's segments may copy pages. A few copy until they have caught up, and the others
//! wait in line. Each copy then ends soon, while the peers still retain the log that follows it.
//!
//! Invariant: no segment keeps the others waiting for good. It loses its turn if it makes no progress, or if
//! the log outruns it repeatedly.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sextant_redo::SegmentId;

/// The number of segments that copy at once. With only one, the node would idle during each checkpoint.
const TURNS: usize = 4;
/// How long a segment keeps its turn without progress.
const PATIENCE: Duration = Duration::from_secs(3);
/// The number of consecutive copies after which a segment gives up its turn.
const COPIES_PER_TURN: u32 = 4;

#[derive(Debug, Clone, Copy)]
struct Turn {
    ends: Duration,
    copies: u32,
}

#[derive(Debug, Default)]
pub(crate) struct CopyTurns {
    turns: BTreeMap<SegmentId, Turn>,
    /// The waiting segments in order of arrival, and some that have stopped waiting.
    line: VecDeque<SegmentId>,
    waiting: BTreeSet<SegmentId>,
}

impl CopyTurns {
    /// Returns whether the segment may copy now. Otherwise it waits in line.
    pub(crate) fn request(&mut self, segment: SegmentId, now: Duration) -> bool {
        if !self.turns.contains_key(&segment) && self.waiting.insert(segment) {
            self.line.push_back(segment);
        }
        self.grant(now);
        self.turns.contains_key(&segment)
    }

    fn grant(&mut self, now: Duration) {
        while self.turns.len() < TURNS
            && let Some(next) = self.line.pop_front()
        {
            if self.waiting.remove(&next) {
                self.turns.insert(next, Turn { ends: now + PATIENCE, copies: 0 });
            }
        }
    }

    /// Records that the segment has made progress and continues at `resumes`.
    pub(crate) fn extend(&mut self, segment: SegmentId, resumes: Duration) {
        if let Some(turn) = self.turns.get_mut(&segment) {
            turn.ends = resumes + PATIENCE;
        }
    }

    pub(crate) fn on_copy_ended(&mut self, segment: SegmentId) {
        let Some(turn) = self.turns.get_mut(&segment) else { return };
        turn.copies += 1;
        if turn.copies == COPIES_PER_TURN {
            self.release(segment);
        }
    }

    /// Takes away the segment's turn, or its place in line.
    pub(crate) fn release(&mut self, segment: SegmentId) {
        self.turns.remove(&segment);
        self.waiting.remove(&segment);
    }

    /// Passes the free and the unused turns on. The `busy` segments are in an exchange, and keep theirs.
    pub(crate) fn advance(&mut self, now: Duration, busy: &BTreeSet<SegmentId>) {
        self.turns.retain(|segment, turn| now < turn.ends || busy.contains(segment));
        self.grant(now);
    }

    pub(crate) fn holders(&self) -> impl Iterator<Item = SegmentId> + '_ {
        self.turns.keys().copied()
    }

    pub(crate) fn waiting(&self) -> &BTreeSet<SegmentId> {
        &self.waiting
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;
    use crate::testing::SEGMENT;

    fn segment(pg: u32) -> SegmentId {
        SegmentId { pg: PgId(pg), ..SEGMENT }
    }

    fn holders_at(turns: &mut CopyTurns, now: Duration) -> Vec<u32> {
        turns.advance(now, &[segment(9)].into());
        turns.holders().map(|id| id.pg.0).collect()
    }

    #[test]
    fn a_turn_passes_on_when_its_segment_is_done_stuck_or_outrun() {
        let (mut turns, now) = (CopyTurns::default(), Duration::ZERO);
        let granted: Vec<u32> = (0..10).rev().filter(|pg| turns.request(segment(*pg), now)).collect();
        assert_eq!(granted, [9, 8, 7, 6]);
        turns.release(segment(8));
        turns.release(segment(5));
        assert!(!turns.request(segment(0), now), "others came first");
        assert_eq!(holders_at(&mut turns, now), [4, 6, 7, 9]);
        (1..COPIES_PER_TURN).for_each(|_| turns.on_copy_ended(segment(7)));
        assert_eq!(holders_at(&mut turns, now), [4, 6, 7, 9]);
        turns.on_copy_ended(segment(7));
        assert_eq!(holders_at(&mut turns, now), [3, 4, 6, 9]);
        turns.extend(segment(6), PATIENCE);
        assert_eq!(holders_at(&mut turns, PATIENCE), [1, 2, 6, 9]);
    }
}
