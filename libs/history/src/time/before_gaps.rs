//! Finds the times before and between the gaps of an archive that can still be restored.

use std::ops::Range;

use sextant_redo::Lsn;

use super::TimePosition;
use crate::list::{RunInfo, RunList};
use crate::run::MICROS_PER_SECOND;
use crate::volume::{VolumeHistory, VolumeHistoryError};

impl RunList {
    /// Returns the ranges of LSNs at which all pages of the group can be reconstructed, in order. The one
    /// after the last gap ends at [`Lsn::MAX`]. `beginning` is the LSN at which the volume's log starts.
    #[must_use]
    pub fn restorable_lsns(&self, beginning: Lsn) -> Vec<Range<Lsn>> {
        let (mut ranges, mut start) = (Vec::new(), Lsn::ZERO);
        for [end, resumed] in self.gaps().chain([[Lsn::MAX; 2]]) {
            let swept = self.sweeps.iter().find(|it| it.from >= start).map(|it| it.to.max(it.highest));
            let from = if start <= beginning { Some(beginning) } else { swept };
            ranges.extend(from.filter(|from| *from < end).map(|from| from..end));
            start = resumed;
        }
        ranges
    }
}

fn intersect(some: Vec<Range<Lsn>>, others: Vec<Range<Lsn>>) -> Vec<Range<Lsn>> {
    let pairs = some.iter().flat_map(|a| others.iter().map(move |b| a.start.max(b.start)..a.end.min(b.end)));
    pairs.filter(|range| !range.is_empty()).collect()
}

impl VolumeHistory<'_> {
    /// Returns the restorable periods that precede [`VolumeHistory::restorable_time_range`], oldest first, as
    /// Unix time in microseconds.
    pub async fn restorable_times_before_gaps(&self) -> Result<Vec<[u64; 2]>, VolumeHistoryError> {
        self.groups.read_all().await?;
        let beginning = self.first().beginning();
        let common = self.groups.loaded().map(|it| it.list().restorable_lsns(beginning)).reduce(intersect);
        let mut periods = Vec::new();
        for lsns in common.into_iter().flatten().filter(|lsns| lsns.end < Lsn::MAX) {
            let first = self.time_at_lsn(lsns.start.advance(1)).await?;
            let last = self.time_before(lsns.end).await?;
            if let Some((first, last)) = first.zip(last)
                && first <= last
                && self.is_restorable_at(first).await?
                && self.is_restorable_at(last).await?
            {
                periods.push([first, last]);
            }
        }
        Ok(periods)
    }

    /// Returns the last time at which the volume is known not to have reached `end`, where a run ends.
    async fn time_before(&self, end: Lsn) -> Result<Option<u64>, VolumeHistoryError> {
        let exact = self.time_at_lsn(end).await?.map(|after| after - 1);
        // A run that ends inside a mini-transaction has no time for its last record.
        let last_second = |run: &RunInfo| Some(u64::from(run.seconds?[1]) * MICROS_PER_SECOND);
        let earlier = self.runs().filter(|(_, run)| run.to <= end).filter_map(|(_, run)| last_second(run));
        Ok(exact.or(earlier.max()))
    }

    async fn is_restorable_at(&self, micros: u64) -> Result<bool, VolumeHistoryError> {
        match self.position_at_time(micros).await {
            Ok(TimePosition::At(lsn) | TimePosition::AfterLast(lsn)) => {
                Ok(self.check_restorable(lsn).is_ok())
            }
            Ok(TimePosition::BeforeFirst) | Err(VolumeHistoryError::NoSuchTime { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }
}
