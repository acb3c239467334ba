//! Decides which groups the archiver works on: a pure core.
//!
//! Invariants:
//! - A group has at most one turn at a time, so only one task changes its run list.
//! - Groups that a client waits for go first, but leave every fourth turn to the others.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{SegmentId, VolumeId};

/// The number of groups that are archived concurrently.
pub(crate) const TURNS_AT_ONCE: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Turns {
    /// The waiting groups by their place in line: the ordinary ones, and the awaited ones.
    queues: [BTreeMap<u64, SegmentId>; 2],
    places: BTreeMap<SegmentId, u64>,
    arrivals: u64,
    started: u64,
    running: BTreeSet<SegmentId>,
    /// The group whose next turn belongs to the audit.
    reserved: Option<SegmentId>,
    /// The volumes that must move to another timeline. Their groups take turns one at a time.
    pub(super) moving: BTreeSet<VolumeId>,
}

impl Turns {
    /// Lets a group wait for a turn. One that waits already keeps its place.
    pub(super) fn enqueue(&mut self, id: SegmentId, is_awaited: bool) {
        self.arrivals += 1;
        let place = *self.places.entry(id).or_insert(self.arrivals);
        self.queues[usize::from(!is_awaited)].remove(&place);
        self.queues[usize::from(is_awaited)].insert(place, id);
    }

    /// Returns how many groups of a volume have a turn.
    pub(super) fn running_of(&self, volume: VolumeId) -> usize {
        self.running.iter().filter(|id| id.volume == volume).count()
    }

    fn is_free(&self, id: SegmentId) -> bool {
        !self.running.contains(&id) && (!self.moving.contains(&id.volume) || self.running_of(id.volume) == 0)
    }

    pub(super) fn start_next(&mut self) -> Option<SegmentId> {
        if self.running.len() >= TURNS_AT_ONCE {
            return None;
        }
        let order: [usize; 2] = if self.started % 4 == 3 { [0, 1] } else { [1, 0] };
        let mut waiting = order.into_iter().flat_map(|queue| self.queues[queue].values().copied());
        let id = waiting.find(|id| self.is_free(*id) && self.reserved != Some(*id))?;
        let place = self.places.remove(&id)?;
        self.queues.iter_mut().for_each(|queue| _ = queue.remove(&place));
        self.started += 1;
        self.running.insert(id);
        Some(id)
    }

    /// Starts a group's turn for the audit and returns true, or else reserves its next one.
    pub(super) fn start_or_reserve(&mut self, id: SegmentId) -> bool {
        self.reserved = (!self.is_free(id)).then_some(id);
        self.reserved.is_none() && self.running.insert(id)
    }

    pub(super) fn end(&mut self, id: SegmentId) {
        self.running.remove(&id);
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;
    use crate::testing::SEGMENT;

    fn id(pg: u32) -> SegmentId {
        SegmentId { pg: PgId(pg), ..SEGMENT }
    }

    #[test]
    fn awaited_groups_go_first_and_starve_no_others() {
        let mut turns = Turns::default();
        (0..4).for_each(|pg| turns.enqueue(id(pg), false));
        let order = [(); 8].map(|()| {
            turns.enqueue(id(3), true);
            let next = turns.start_next().expect("a group waits");
            turns.end(next);
            next.pg.0
        });
        assert_eq!(order, [3, 3, 3, 0, 3, 3, 3, 1]);
    }

    #[test]
    fn a_group_and_a_moving_volume_have_one_turn_at_a_time() {
        let mut turns = Turns::default();
        for expected in [Some(id(0)), None] {
            turns.enqueue(id(0), true);
            assert_eq!(turns.start_next(), expected);
        }
        assert!(!turns.start_or_reserve(id(0)));
        turns.end(id(0));
        assert!(turns.start_next().is_none() && turns.start_or_reserve(id(0)));
        turns.moving.insert(SEGMENT.volume);
        (1..100).for_each(|pg| turns.enqueue(id(pg), false));
        assert_eq!(turns.start_next(), None);
        turns.moving.clear();
        assert_eq!(std::iter::from_fn(|| turns.start_next()).count(), TURNS_AT_ONCE - 1);
    }
}
