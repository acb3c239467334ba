//! The order in which one pass of the archiver takes its groups: a pure core.
//!
//! A pass over many groups takes long. Groups that a client waits for therefore move to the front during the
//! pass too, including those that could not write a run at their first turn.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use sextant_redo::SegmentId;

/// An awaited group gets at most this many turns and one run in a pass, so that the others are reached.
const TURNS_MAX: u8 = 16;

pub(super) struct Pass {
    queue: VecDeque<SegmentId>,
    turns: BTreeMap<SegmentId, u8>,
}

impl Pass {
    pub(super) fn over(groups: Vec<SegmentId>) -> Pass {
        Pass { queue: groups.into(), turns: BTreeMap::new() }
    }

    /// Moves the awaited groups to the front.
    pub(super) fn prefer(&mut self, awaited: impl IntoIterator<Item = SegmentId>) {
        let has_turn = |id: &SegmentId| self.turns.get(id).is_none_or(|turns| *turns < TURNS_MAX);
        let first: BTreeSet<SegmentId> = awaited.into_iter().filter(has_turn).collect();
        self.queue.retain(|id| !first.contains(id));
        first.into_iter().rev().for_each(|id| self.queue.push_front(id));
    }

    pub(super) fn take_turn(&mut self) -> Option<SegmentId> {
        let id = self.queue.pop_front()?;
        *self.turns.entry(id).or_default() += 1;
        Some(id)
    }

    /// Records that a group has written its run of this pass.
    pub(super) fn on_run(&mut self, id: SegmentId) {
        self.turns.insert(id, TURNS_MAX);
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;
    use crate::testing::SEGMENT;

    #[test]
    fn awaited_groups_go_first_and_starve_no_others() {
        let id = |pg| SegmentId { pg: PgId(pg), ..SEGMENT };
        let (mut pass, mut order) = (Pass::over((0..4).map(id).collect()), Vec::new());
        // Group 7 has become due during the pass, and can never write a run.
        while let Some(next) = pass.take_turn() {
            order.push(next.pg.0);
            if next != id(7) {
                pass.on_run(next);
            }
            pass.prefer([0, 3, 7].map(id));
        }
        assert_eq!(order, [vec![0, 3], vec![7; TURNS_MAX.into()], vec![1, 2]].concat());
    }
}
