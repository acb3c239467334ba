//! Sets of positions in a list of partitions. The size of a set follows its number of gaps.

use std::ops::Range;

/// Ascending ranges that do not touch.
#[derive(Debug, Clone, Default)]
pub(super) struct Positions(Vec<Range<usize>>);

impl Positions {
    pub(super) fn from_ranges(ranges: impl IntoIterator<Item = Range<usize>>) -> Positions {
        let mut ranges: Vec<Range<usize>> = ranges.into_iter().filter(|range| !range.is_empty()).collect();
        ranges.sort_unstable_by_key(|range| range.start);
        ranges.dedup_by(|next, kept| {
            let touches = next.start <= kept.end;
            if touches {
                kept.end = kept.end.max(next.end);
            }
            touches
        });
        Positions(ranges)
    }

    pub(super) fn union(sets: impl Iterator<Item = Positions>) -> Positions {
        Positions::from_ranges(sets.flat_map(|set| set.0))
    }

    pub(super) fn intersection(&self, other: &Positions) -> Positions {
        let mut common = Vec::new();
        for own in &self.0 {
            let later = &other.0[other.0.partition_point(|range| range.end <= own.start)..];
            let overlapping = later.iter().take_while(|range| range.start < own.end);
            common.extend(overlapping.map(|range| range.start.max(own.start)..range.end.min(own.end)));
        }
        Positions(common)
    }

    pub(super) fn contains(&self, position: usize) -> bool {
        let next = self.0.get(self.0.partition_point(|range| range.end <= position));
        next.is_some_and(|range| range.start <= position)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.0.iter().flat_map(Range::clone)
    }
}
