//! Reads the timestamps in a group's runs: batch seal times, and the per-second time table that older builds use.

use std::rc::Rc;

use sextant_redo::Lsn;

use super::GroupHistory;
use crate::list::RunInfo;
use crate::run::{ReadError, Run, RunId, SealTimes, TimeTableEntry};

impl GroupHistory<'_> {
    /// Reads the batch seal times of one of the group's runs.
    pub(crate) async fn seal_times(&self, run: &RunInfo) -> Result<SealTimes, ReadError> {
        let id = RunId { group: self.group, from: run.from, to: run.to };
        SealTimes::read(self.archive, &self.group.object(&run.object), id, run.bytes).await
    }

    /// Reads the per-second time table of one of the group's runs.
    pub(crate) async fn seconds_of(&self, run: &RunInfo) -> Result<Vec<TimeTableEntry>, ReadError> {
        let id = RunId { group: self.group, from: run.from, to: run.to };
        Ok(Run::open(self.archive, &self.group.object(&run.object), id, run.bytes)
            .await?
            .time_table()
            .to_vec())
    }

    /// Returns the LSNs at which `second` (Unix time, by the writer's clock) ended. Each is the first CPL that was written in a
    /// later second. Only group 0 has this information. There is normally one such LSN. There are several if the clock jumped back
    /// and passed that time again, and none if the archive has no log before or no log after that time.
    pub async fn lsns_at_second(&self, second: u32) -> Result<Vec<Lsn>, ReadError> {
        let timed = |run: usize| self.list.runs[run].seconds.map(|seconds| (run, seconds));
        let (mut points, mut before) = (Vec::new(), None::<(usize, [u32; 2])>);
        for (run, [first, last]) in (0..self.list.runs.len()).filter_map(timed) {
            // Read this run's time table only if the run ends after `second`, and it or the previous run
            // starts no later than `second`.
            if last > second && (first <= second || before.is_some_and(|(_, [first, _])| first <= second)) {
                let before: Option<Rc<Run>> = match before {
                    Some((run, _)) => Some(self.run(run).await?),
                    None => None,
                };
                let before = before.as_ref().and_then(|run| run.time_table().last().copied());
                points.extend(ends(before, self.run(run).await?.time_table(), second));
            }
            before = Some((run, [first, last]));
        }
        Ok(points)
    }
}

/// Returns each CPL at which the time table `seconds` passes from `second` or earlier to a later time.
/// `before` is the entry that precedes the table.
fn ends(
    before: Option<TimeTableEntry>,
    seconds: &[TimeTableEntry],
    second: u32,
) -> impl Iterator<Item = Lsn> {
    let befores = std::iter::once(before).chain(seconds.iter().copied().map(Some));
    befores
        .zip(seconds)
        .filter(move |(before, now)| before.is_some_and(|b| b.second <= second) && now.second > second)
        .map(|(_, now)| now.cpl)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u32, cpl: u64) -> TimeTableEntry {
        TimeTableEntry { second, cpl: Lsn(cpl) }
    }

    #[test]
    fn a_time_ends_at_the_first_consistency_point_behind_it() {
        let seconds = [at(10, 100), at(11, 200), at(14, 300)];
        let ends = |before, second| ends(before, &seconds, second).map(|lsn| lsn.0).collect::<Vec<_>>();
        assert_eq!(ends(None, 10), [200]);
        // Nothing was written in seconds 12 and 13.
        assert_eq!(ends(None, 11), [300]);
        assert_eq!(ends(None, 13), [300]);
        // The second has not ended yet, or precedes all known times.
        assert!(ends(None, 14).is_empty());
        assert!(ends(None, 9).is_empty());
        assert_eq!(ends(Some(at(9, 50)), 9), [100]);
    }

    #[test]
    fn a_time_that_the_log_passed_twice_has_two_ends() {
        let seconds = [at(10, 100), at(12, 200), at(9, 300), at(10, 400), at(13, 500)];
        assert_eq!(ends(None, &seconds, 11).map(|lsn| lsn.0).collect::<Vec<_>>(), [200, 500]);
    }
}
