//! Decides which of a node's segments gossip next. Only segments that have changed or lack something are
//! looked at. The quiet ones share a fixed rate of polls, so their number costs neither time nor traffic.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use sextant_redo::SegmentId;

/// The interval between two polls for a node's quiet segments.
const QUIET_INTERVAL: Duration = Duration::from_millis(250);
/// The maximum number of awake segments that one call looks at.
const LOOKS_MAX: usize = 128;

/// What a look at one segment shows.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Look {
    /// Whether the segment may start an exchange now.
    pub(crate) is_due: bool,
    /// Whether the segment needs no exchange until something wakes it.
    pub(crate) may_sleep: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    awake: BTreeSet<SegmentId>,
    last_awake: Option<SegmentId>,
    last_quiet: Option<SegmentId>,
    next_quiet_at: Duration,
}

fn after(segment: Option<SegmentId>) -> (Bound<SegmentId>, Bound<SegmentId>) {
    (segment.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded)
}

impl Schedule {
    pub(crate) fn wake(&mut self, segments: impl IntoIterator<Item = SegmentId>) {
        self.awake.extend(segments);
    }

    /// Returns up to `room` of the segments in `all` that should gossip now, preferring the `urgent` ones.
    pub(crate) fn due<T>(
        &mut self,
        (now, room): (Duration, usize),
        all: &BTreeMap<SegmentId, T>,
        urgent: impl Iterator<Item = SegmentId>,
        mut look: impl FnMut(SegmentId, &T) -> Look,
    ) -> Vec<SegmentId> {
        let mut first: Vec<SegmentId> = urgent.collect();
        if now >= self.next_quiet_at {
            self.next_quiet_at = now + QUIET_INTERVAL;
            self.last_quiet = all.range(after(self.last_quiet)).chain(all).next().map(|(id, _)| *id);
            first.extend(self.last_quiet.filter(|id| !first.contains(id)));
        }
        // Whatever the exchange finds is seen by the next look.
        self.awake.extend(first.iter().copied());
        let mut look = |id: SegmentId| all.get(&id).map(|segment| look(id, segment));
        let mut due: Vec<SegmentId> =
            first.into_iter().filter(|id| look(*id).is_some_and(|it| it.is_due)).take(room).collect();
        for _ in 0..self.awake.len().min(LOOKS_MAX) {
            let next = self.awake.range(after(self.last_awake)).chain(&self.awake).next().copied();
            let Some(id) = next.filter(|_| due.len() < room) else { break };
            self.last_awake = next;
            match look(id) {
                _ if due.contains(&id) => {}
                None | Some(Look { may_sleep: true, .. }) => _ = self.awake.remove(&id),
                Some(Look { is_due, .. }) => due.extend(is_due.then_some(id)),
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PgId;

    use super::*;
    use crate::testing::SEGMENT;

    fn segments(count: u32) -> BTreeMap<SegmentId, u32> {
        (0..count).map(|pg| (SegmentId { pg: PgId(pg), ..SEGMENT }, pg)).collect()
    }

    #[test]
    fn quiet_segments_cost_the_same_however_many_they_are() {
        let cost = |count| {
            let (all, mut schedule) = (segments(count), Schedule::default());
            schedule.wake(all.keys().copied());
            let mut run = |ticks: std::ops::Range<u32>| {
                let (mut looks, mut polled) = (0, BTreeSet::new());
                for tick in ticks {
                    let now = QUIET_INTERVAL / 5 * tick;
                    polled.extend(schedule.due((now, 8), &all, std::iter::empty(), |_, _| {
                        looks += 1;
                        Look { is_due: true, may_sleep: true }
                    }));
                }
                (looks, polled.len())
            };
            run(0..100);
            run(100..200)
        };
        assert_eq!(cost(20), cost(5000));
        assert_eq!(cost(20).1, 20, "each is polled in turn");
    }

    #[test]
    fn urgent_segments_go_first_and_the_awake_ones_take_turns() {
        let (all, mut schedule) = (segments(10), Schedule::default());
        schedule.wake(all.keys().copied());
        let mut next = || {
            let urgent = all.keys().copied().skip(9);
            let look = |_, pg: &u32| Look { is_due: *pg > 0, may_sleep: *pg == 3 };
            let due = schedule.due((Duration::ZERO, 3), &all, urgent, look);
            due.iter().map(|id| id.pg.0).collect::<Vec<_>>()
        };
        assert_eq!([next(), next()], [[9, 1, 2], [9, 4, 5]]);
    }
}
