//! Maps between times and LSNs of a volume's log, for point-in-time recovery.
//!
//! The writer seals (finishes and timestamps) all batches of a group commit round at the same time. A commit
//! begins before its round is sealed and is acknowledged afterwards. The end of the last round sealed before
//! a given time therefore includes every commit that was acknowledged before that time, and no commit that
//! began after it.

use std::cmp::Reverse;

use sextant_redo::Lsn;

use crate::archive::LocalFuture;
use crate::list::RunInfo;
use crate::page::GroupHistory;
use crate::run::MICROS_PER_SECOND;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The position of a time in a volume's archived log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimePosition {
    /// The time is before the volume's first record. A branch was identical to its origin then.
    BeforeFirst,
    /// The time corresponds to this LSN. The archive has later log, so the result is final.
    At(Lsn),
    /// The time is at or after this LSN, the newest archived one. Log that is not archived yet may still precede the time.
    AfterLast(Lsn),
}

impl<'a> VolumeHistory<'a> {
    fn runs(&self) -> impl Iterator<Item = (&GroupHistory<'a>, &RunInfo)> {
        self.groups.loaded().flat_map(|group| group.list().runs.iter().map(move |run| (group, run)))
    }

    /// Finds the position of a time (Unix time in microseconds) in the log. If the writer's clock passed that time more than once,
    /// the last occurrence is used.
    ///
    /// # Errors
    /// [`VolumeHistoryError::NoSuchTime`] if the log of that time was deleted or never archived.
    pub fn position_at_time(&self, micros: u64) -> LocalFuture<'_, Result<TimePosition, VolumeHistoryError>> {
        Box::pin(async move {
            let (beginning, newest) = (self.first().beginning(), self.newest_point().await?);
            let (mut point, mut is_exact) = self.last_sealed_before(micros).await?;
            // So far, `point` is based only on the run lists already loaded. Load the lists of groups with later
            // log, and search again.
            let known = self.groups.loaded().count();
            self.read_lists_from(point).await?;
            if self.groups.loaded().count() > known {
                (point, is_exact) = self.last_sealed_before(micros).await?;
            }
            if !is_exact {
                point = point.max(self.by_whole_seconds(micros, newest).await?);
            }
            let point = point.max(beginning).min(newest);
            // If log is missing directly after this LSN, it may have held commits from before the requested time.
            let hides =
                |group: &GroupHistory<'_>| group.list().gaps().any(|[from, to]| from <= point && point < to);
            if self.groups.loaded().any(hides) {
                return Err(self.time_not_covered_error());
            }
            Ok(match point {
                point if point == newest => TimePosition::AfterLast(point),
                point if point == beginning => TimePosition::BeforeFirst,
                point => TimePosition::At(point),
            })
        })
    }

    /// Returns the last LSN that the writer sealed before `micros`, and whether the later log has per-batch
    /// timestamps.
    async fn last_sealed_before(&self, micros: u64) -> Result<(Lsn, bool), VolumeHistoryError> {
        let begins_before = |run: &RunInfo| {
            run.seconds.is_some_and(|[first, _]| u64::from(first) * MICROS_PER_SECOND < micros)
        };
        let mut runs: Vec<_> = self.runs().filter(|(_, run)| begins_before(run)).collect();
        runs.sort_by_key(|(_, run)| Reverse(run.to));
        let (mut point, mut untimed_to) = (self.first().beginning(), Lsn::ZERO);
        for (group, run) in runs {
            if run.to <= point.max(untimed_to) {
                break;
            }
            let times = group.seal_times(run).await?;
            let earlier = times.batch_times.iter().filter(|batch| batch.sealed_at_micros < micros);
            point = earlier.map(|batch| batch.last_consistency_point).fold(point, Lsn::max);
            if times.start_lsn > run.from {
                untimed_to = untimed_to.max(times.start_lsn);
            }
        }
        let is_untimed =
            |run: &RunInfo| run.seconds.is_none() && run.has_records() && run.from <= point && point < run.to;
        Ok((point, untimed_to <= point && !self.runs().any(|(_, run)| is_untimed(run))))
    }

    /// Maps a time to an LSN using the per-second time table of group 0, for log that older builds archived. The result may
    /// include the first commit after the time.
    async fn by_whole_seconds(&self, micros: u64, newest: Lsn) -> Result<Lsn, VolumeHistoryError> {
        let second = u32::try_from(micros / MICROS_PER_SECOND).unwrap_or(u32::MAX).saturating_sub(1);
        let known = self.first().lsns_at_second(second).await?;
        Ok(match (known.into_iter().rfind(|point| *point <= newest), self.time_range_seconds()) {
            (Some(point), _) => point,
            (None, Some([first, _])) if second < first => Lsn::ZERO,
            (None, Some([_, last])) if last <= second => newest,
            _ => return Err(self.time_not_covered_error()),
        })
    }

    /// Returns a time (Unix time in microseconds) at which the volume was at LSN `point`, or `None` if the archive has no times
    /// for it.
    pub fn time_at_lsn(&self, point: Lsn) -> LocalFuture<'_, Result<Option<u64>, VolumeHistoryError>> {
        Box::pin(async move {
            self.read_lists_from(point).await?;
            let covers = |run: &RunInfo| run.seconds.is_some() && run.from < point && point <= run.to;
            let mut runs: Vec<_> = self.runs().filter(|(_, run)| covers(run)).collect();
            runs.sort_by_key(|(_, run)| run.to);
            let mut nearest = None;
            for (group, run) in runs {
                let times = group.seal_times(run).await?;
                if times.start_lsn >= point {
                    let seconds = group.seconds_of(run).await?;
                    let second = seconds.iter().rfind(|second| second.cpl <= point).or(seconds.first());
                    return Ok(second.map(|second| (u64::from(second.second) + 1) * MICROS_PER_SECOND));
                }
                let batch = times.batch_times.iter().find(|batch| batch.last_consistency_point >= point);
                nearest = nearest
                    .into_iter()
                    .chain(batch.map(|batch| (batch.last_consistency_point, batch.sealed_at_micros)))
                    .min();
                if nearest.is_some_and(|(last, _)| last == point) {
                    break;
                }
            }
            Ok(nearest.map(|(_, micros)| micros + 1))
        })
    }

    /// Returns the earliest and the latest time (Unix time in microseconds) to which the volume can be restored from its own log.
    pub async fn restorable_time_range(&self) -> Result<Option<[u64; 2]>, VolumeHistoryError> {
        self.groups.read_all().await?;
        let (beginning, newest) = (self.first().beginning(), self.newest_point().await?);
        let mut from = beginning;
        for group in self.groups.loaded().filter(|group| group.list().contiguous_from() > beginning) {
            let Some(complete) = group.list().restorable_from_lsn() else { return Ok(None) };
            from = from.max(complete);
        }
        let first = self.time_at_lsn(from.max(beginning.advance(1))).await?;
        Ok(self
            .time_at_lsn(newest)
            .await?
            .filter(|_| from <= newest)
            .map(|last| [first.unwrap_or(last), last]))
    }

    /// Returns the error for a time that the archive does not cover.
    #[must_use]
    pub fn time_not_covered_error(&self) -> VolumeHistoryError {
        let [first, last] = self.time_range_seconds().unwrap_or_default();
        // Report only the time range after the last gap. Older runs may remain for restore points, but most
        // times between them cannot be restored.
        let contiguous_from = self.contiguous_from();
        let after_gaps =
            self.runs().filter(|(_, run)| run.from >= contiguous_from).filter_map(|(_, run)| run.seconds);
        let first = after_gaps.map(|[first, _]| first).min().unwrap_or(first);
        VolumeHistoryError::NoSuchTime { first, last }
    }
}

#[cfg(test)]
mod tests;
