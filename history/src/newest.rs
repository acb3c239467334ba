//! The point up to which all groups of a volume are archived.
//!
//! Groups that are seldom written have an old archived point, and nothing above it. So the volume's chain of records is followed through
//! all groups, from a point that every list has reached. A group whose first run is not there yet looks like one that nobody has written
//! to: only a break in the chain shows its records. So the chain is also followed through a stretch below that point, and through a
//! longer one for as long as a break is found.

use sextant_redo::Lsn;
use sextant_redo::points::{GroupLog, points};

use crate::list::RunInfo;
use crate::page::GroupHistory;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// Runs that are read for the first stretch, in bytes, besides those beside the last run of group 0.
const STRETCH_BYTES: u64 = 1024 * 1024;

impl VolumeHistory<'_> {
    /// The highest point up to which all groups are archived.
    pub async fn newest_point(&self) -> Result<Lsn, VolumeHistoryError> {
        self.newest_by(STRETCH_BYTES).await
    }

    async fn newest_by(&self, mut bytes: u64) -> Result<Lsn, VolumeHistoryError> {
        let groups = self.groups();
        let written = groups.iter().map(|group| group.list().archived);
        let archived = written.filter(|archived| *archived > Lsn::ZERO).min().unwrap_or(Lsn::ZERO);
        let joined = groups.iter().map(GroupHistory::joined_from).max().unwrap_or(Lsn::ZERO);
        let mut low = groups[0].known_point(archived).await?;
        loop {
            let from = groups[0].first_known_point(self.stretch_below(low, bytes).max(joined)).await?;
            let from = from.map_or(low, |from| from.min(low));
            let mut logs = Vec::with_capacity(groups.len());
            for group in groups {
                logs.push(GroupLog { links: group.links_above(from).await?, end: from });
            }
            let reached = points(from, &logs).vdl;
            if reached >= low {
                return Ok(reached);
            }
            (low, bytes) = (from, bytes.saturating_mul(2));
        }
    }

    /// Where a stretch begins that ends at `low`: with the run of group 0 that has that point, or so many bytes of runs further down.
    fn stretch_below(&self, low: Lsn, bytes: u64) -> Lsn {
        let all = self.groups().iter().flat_map(|group| &group.list().runs);
        let mut below: Vec<&RunInfo> = all.filter(|run| run.to <= low).collect();
        below.sort_unstable_by_key(|run| std::cmp::Reverse(run.to));
        let mut sum = 0_u64;
        let too_far = below.into_iter().find(|run| {
            sum = sum.saturating_add(run.bytes);
            sum > bytes
        });
        let own = self.groups()[0].list().runs.iter().rfind(|run| run.from < low);
        too_far.map_or(Lsn::ZERO, |run| run.to).min(own.map_or(low, |run| run.from))
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{Geometry, NodeId, PageId, Segments, Truncations};

    use super::*;
    use crate::archive::{MemoryArchive, create_own};
    use crate::list::{ABOUT_FORMAT, About, List, publish};
    use crate::run::RunBuilder;
    use crate::testing::{Random, Volume, block_on, group};

    /// Six runs of ten mini-transactions, one a second. Those in `elsewhere` are of a group that has no list; the runs in `deleted` are
    /// gone. Gives how many mini-transactions the newest point has.
    fn newest(elsewhere: &[usize], deleted: &[usize], bytes: u64) -> usize {
        let (archive, mut volume, mut random) = (MemoryArchive::new(), Volume::new(), Random(4));
        let page = |n: usize| if elsewhere.contains(&n) { 99 } else { n as u64 % 7 };
        let cpls: Vec<Lsn> = (0..60).map(|n| volume.write(&mut random, &[page(n)])).collect();
        let (name, geometry, segments) = ("main".to_owned(), Geometry::DEFAULT, Segments::Full);
        let about = About { format: ABOUT_FORMAT, name, geometry, segments, window_h: 24, origin: None };
        let of = (group().cluster, group().segment.volume);
        block_on(async {
            assert_eq!(publish(&archive, &of, 1, &about).await, Ok(true));
            let mut list = List::empty(NodeId(3), Lsn::ZERO);
            for run in 0..6 {
                let (mut builder, to) = (RunBuilder::new(group(), list.archived), cpls[run * 10 + 9]);
                for n in (run * 10..run * 10 + 10).filter(|n| !elsewhere.contains(n)) {
                    builder.batch(&volume.batches[n], to, &Truncations::default());
                    builder.second(n as u32 + 1, cpls[n]);
                }
                let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
                let info = finished.info(1, random.next());
                create_own(&archive, &group().object(&info.object), bytes).await.expect("stored");
                list.push(info);
            }
            deleted.iter().rev().for_each(|run| drop(list.runs.remove(*run)));
            assert_eq!(publish(&archive, &group(), 1, &list).await, Ok(true));
            let history = VolumeHistory::open(&archive, of).await.expect("it is there");
            let point = history.newest_by(bytes).await.expect("readable");
            cpls.partition_point(|cpl| *cpl <= point)
        })
    }

    #[test]
    fn the_newest_point_lies_before_the_records_of_a_group_without_a_run() {
        assert_eq!(newest(&[], &[], STRETCH_BYTES), 60);
        assert_eq!(newest(&[3], &[], STRETCH_BYTES), 3);
        assert_eq!(newest(&[55], &[], 1), 55);
        assert_eq!(newest(&[34, 45, 55], &[], 1), 34, "each break has it look further down");
    }

    #[test]
    fn runs_that_were_deleted_are_no_break() {
        assert_eq!(newest(&[], &[0, 1], STRETCH_BYTES), 60);
        assert_eq!(newest(&[], &[2], STRETCH_BYTES), 60);
        assert_eq!(newest(&[44], &[2], STRETCH_BYTES), 44);
    }
}
