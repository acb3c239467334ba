//! Maps between times and LSNs of a volume's log, for point-in-time recovery.
//!
//! The writer seals (finishes and timestamps) all batches of a group commit round at the same time. A commit
//! begins before its round is sealed and is acknowledged afterwards. The end of the last round sealed before
//! a given time therefore includes every commit that was acknowledged before that time, and no commit that
//! began after it.
//!
//! A writer whose clocks went back knows only a lower bound of the time, and seals *undated* rounds. No time
//! between such a round and the next one has a certain position.

mod before_gaps;

use std::cmp::Reverse;

use sextant_redo::Lsn;

use crate::archive::LocalFuture;
use crate::list::RunInfo;
use crate::page::GroupHistory;
use crate::run::MICROS_PER_SECOND;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The microsecond within a second that marks a stamp as undated.
const UNDATED_MICROSECOND: u64 = 999_997;

fn is_undated(stamp: u64) -> bool {
    stamp % MICROS_PER_SECOND == UNDATED_MICROSECOND
}

/// Returns the stamp of a round that is sealed at `micros`.
#[must_use]
pub fn dated_stamp(micros: u64) -> u64 {
    micros + u64::from(is_undated(micros))
}

/// Returns the stamp of a round that is sealed at an unknown time after `micros`.
#[must_use]
pub fn undated_stamp(micros: u64) -> u64 {
    let missing = (MICROS_PER_SECOND + UNDATED_MICROSECOND - micros % MICROS_PER_SECOND) % MICROS_PER_SECOND;
    micros.saturating_add(missing)
}

/// A period whose commits have no times. Both ends can be restored, and are Unix time in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UndatedPeriod {
    /// The last time that has none of these commits.
    pub from: u64,
    /// The first time that has all of them, if later log is archived.
    pub to: Option<u64>,
}

/// The last round that the writer sealed before a time.
struct LastSealed {
    point: Lsn,
    /// Whether the later log has per-batch timestamps.
    is_exact: bool,
    /// The last stamp that has its microsecond.
    stamp: Option<u64>,
}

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
            let mut last = self.last_sealed_before(micros).await?;
            // So far, `last` rests only on the run lists already loaded. Load the lists of groups with later
            // log, and search again.
            let known = self.groups.loaded().count();
            self.read_lists_from(last.point).await?;
            if self.groups.loaded().count() > known {
                last = self.last_sealed_before(micros).await?;
            }
            let LastSealed { mut point, is_exact, .. } = last;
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

    /// Returns the undated period that `micros` lies in, if any. Call this after
    /// [`VolumeHistory::position_at_time`], which loads the run lists of that time.
    pub async fn undated_period_at(&self, micros: u64) -> Result<Option<UndatedPeriod>, VolumeHistoryError> {
        let last = self.last_sealed_before(micros).await?;
        let Some(from) = last.stamp.filter(|stamp| last.is_exact && is_undated(*stamp)) else {
            return Ok(None);
        };
        let to = self.time_at_lsn(last.point.advance(1)).await?.map(|after| after - 1);
        Ok(to.is_none_or(|to| micros < to).then_some(UndatedPeriod { from, to }))
    }

    async fn last_sealed_before(&self, micros: u64) -> Result<LastSealed, VolumeHistoryError> {
        let begins_before = |run: &RunInfo| {
            run.seconds.is_some_and(|[first, _]| u64::from(first) * MICROS_PER_SECOND < micros)
        };
        let mut runs: Vec<_> = self.runs().filter(|(_, run)| begins_before(run)).collect();
        runs.sort_by_key(|(_, run)| Reverse(run.to));
        let (mut point, mut untimed_to, mut stamped) = (self.first().beginning(), Lsn::ZERO, None);
        for (group, run) in runs {
            if run.to <= point.max(untimed_to) {
                break;
            }
            let times = group.seal_times(run).await?;
            let earlier = times.batch_times.iter().filter(|batch| batch.sealed_at_micros < micros);
            // A batch that was cut short shows only the end of its second.
            let exact =
                earlier.clone().filter(|it| !(it.sealed_at_micros + 1).is_multiple_of(MICROS_PER_SECOND));
            stamped = exact.map(|it| (it.last_consistency_point, it.sealed_at_micros)).max().max(stamped);
            point = earlier.map(|batch| batch.last_consistency_point).fold(point, Lsn::max);
            if times.start_lsn > run.from {
                untimed_to = untimed_to.max(times.start_lsn);
            }
        }
        let is_untimed =
            |run: &RunInfo| run.seconds.is_none() && run.has_records() && run.from <= point && point < run.to;
        let is_exact = untimed_to <= point && !self.runs().any(|(_, run)| is_untimed(run));
        Ok(LastSealed { point, is_exact, stamp: stamped.map(|(_, stamp)| stamp) })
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
