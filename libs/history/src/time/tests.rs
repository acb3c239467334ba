//! Tests the mapping of times to LSNs in a volume with two groups, where group 0 is rarely written.

use sextant_redo::patch::Patch;
use sextant_redo::{
    Batch, BatchBuilder, Geometry, Mtr, NodeId, PAGE_HEADER_SIZE, PageId, PgId, RecordLinks, SegmentId,
    SegmentLayout, Truncations, VolumeEpoch,
};

use super::*;
use crate::archive::{MemoryArchive, create_uniquely_named};
use crate::fold::fold;
use crate::list::{DESCRIPTION_FORMAT, RunList, VolumeDescription, publish};
use crate::name::Group;
use crate::run::RunBuilder;
use crate::testing::{block_on, group};

/// The group and the time of each commit. Commit `n` has LSN `100 * (n + 1)`.
const COMMITS: [(u32, u64); 6] =
    [(0, 10_000_100), (1, 10_000_900), (1, 14_500_000), (0, 14_700_000), (1, 20_000_000), (0, 20_250_000)];

fn group_of(pg: u32) -> Group {
    Group { segment: SegmentId { pg: PgId(pg), ..group().segment }, ..group() }
}

/// Archives each commit in a separate run. The first `untimed` runs have no seal times, as in older builds.
async fn archived(archive: &MemoryArchive, untimed: usize) -> [RunList; 2] {
    archive_commits(archive, COMMITS, untimed).await
}

async fn archive_commits(archive: &MemoryArchive, commits: [(u32, u64); 6], untimed: usize) -> [RunList; 2] {
    let mut lists = [0, 1].map(|_| RunList::empty(NodeId(1), Lsn::ZERO));
    for (n, (pg, micros)) in commits.into_iter().enumerate() {
        let (group, list, lsn) = (group_of(pg), &mut lists[pg as usize], Lsn(100 * (n as u64 + 1)));
        let mut mtr = Mtr::default();
        let change = mtr.add_page(PageId(u64::from(pg) * 64 + n as u64), Lsn::ZERO);
        mtr.patch(change, Patch::Set { offset: PAGE_HEADER_SIZE, bytes: b"row" });
        let mut batch = BatchBuilder::new(group.segment, VolumeEpoch(1));
        let links = RecordLinks { lsn, prev_volume: Lsn(lsn.0 - 100), prev_pg: list.archived, is_cpl: true };
        batch.push(links, &mtr.changes()[0]);
        let batch = Batch::decode(&batch.seal_at(micros, Lsn::ZERO, Lsn::ZERO).1).expect("a batch");
        let mut builder = RunBuilder::new(group, list.archived);
        builder.add_batch(&batch, lsn, &Truncations::default());
        if pg == 0 {
            builder.add_second(batch.header().second, lsn);
        }
        if n >= untimed {
            builder.add_seal_time(&batch, lsn);
        }
        let (run, bytes) = builder.finish(lsn, PageId(0)..PageId(0)).expect("a run");
        list.push(run.run_list_entry(1, n as u64));
        create_uniquely_named(archive, &group.object(&run.run_list_entry(1, n as u64).object), bytes)
            .await
            .expect("stored");
    }
    lists
}

async fn history(archive: &MemoryArchive, lists: [RunList; 2]) -> VolumeHistory<'_> {
    let (geometry, segments) = (Geometry { pages_per_pg: 64 }, SegmentLayout::Full);
    let about = VolumeDescription {
        format: DESCRIPTION_FORMAT,
        name: "main".into(),
        geometry,
        segments,
        window_h: 24,
        origin: None,
    };
    let of = (group().cluster, group().segment.volume);
    assert_eq!(publish(archive, &of, 1, &about).await, Ok(true));
    for (pg, list) in (0..).zip(&lists) {
        assert_eq!(publish(archive, &group_of(pg), 1, list).await, Ok(true));
    }
    VolumeHistory::open(archive, of).await.expect("it is there")
}

async fn fold_all(archive: &MemoryArchive, lists: &mut [RunList; 2]) {
    for (pg, list) in (0..).zip(lists) {
        list.runs = vec![fold(archive, group_of(pg), &list.runs, 1, 77).await.expect("folded")];
    }
}

#[test]
fn a_time_has_every_earlier_commit_and_no_later_one() {
    for is_folded in [false, true] {
        block_on(async {
            let archive = MemoryArchive::new();
            let mut lists = archived(&archive, 0).await;
            if is_folded {
                fold_all(&archive, &mut lists).await;
            }
            let history = history(&archive, lists).await;
            assert_eq!(history.position_at_time(10_000_100).await, Ok(TimePosition::BeforeFirst));
            for (n, pair) in (1..).zip(COMMITS.windows(2)) {
                for time in [pair[0].1 + 1, pair[0].1.midpoint(pair[1].1), pair[1].1] {
                    assert_eq!(
                        history.position_at_time(time).await,
                        Ok(TimePosition::At(Lsn(100 * n))),
                        "{time}"
                    );
                }
                assert_eq!(history.time_at_lsn(Lsn(100 * n)).await, Ok(Some(pair[0].1 + 1)));
            }
            assert_eq!(history.position_at_time(99_000_000).await, Ok(TimePosition::AfterLast(Lsn(600))));
            assert_eq!(history.restorable_time_range().await, Ok(Some([10_000_101, 20_250_001])));
            assert_eq!(history.restorable_times_before_gaps().await, Ok(Vec::new()));
        });
    }
}

#[test]
fn an_undated_period_lasts_until_the_next_dated_commit() {
    assert_eq!([0, 999_997, 999_998].map(undated_stamp), [999_997, 999_997, 1_999_997]);
    assert_eq!([5, 999_997].map(dated_stamp), [5, 999_998]);
    let (from, to, again) = (10_999_997, 50_000_000, 60_999_997);
    let commits = [(0, 10_000_000), (0, from), (1, from), (0, to), (1, 60_000_000), (1, again)];
    for is_folded in [false, true] {
        block_on(async {
            let archive = MemoryArchive::new();
            let mut lists = archive_commits(&archive, commits, 0).await;
            if is_folded {
                fold_all(&archive, &mut lists).await;
            }
            let history = history(&archive, lists).await;
            for (time, lsn) in [(from, 100), (to, 300), (to + 1, 400), (again, 500)] {
                assert_eq!(history.position_at_time(time).await, Ok(TimePosition::At(Lsn(lsn))));
                assert_eq!(history.undated_period_at(time).await, Ok(None));
            }
            for (time, from, to) in
                [(from + 1, from, Some(to)), (to - 1, from, Some(to)), (again + 1, again, None)]
            {
                assert_eq!(history.undated_period_at(time).await, Ok(Some(UndatedPeriod { from, to })));
            }
        });
    }
}

#[test]
fn a_time_in_a_gap_is_refused() {
    block_on(async {
        let archive = MemoryArchive::new();
        let mut lists = archived(&archive, 0).await;
        lists[1].runs.remove(1);
        lists[0].whole = Some(Lsn(600));
        let history = history(&archive, lists).await;
        assert_eq!(history.restorable_times_before_gaps().await, Ok(vec![[10_000_101, 10_000_900]]));
        assert_eq!(history.position_at_time(10_000_500).await, Ok(TimePosition::At(Lsn(100))));
        assert!(matches!(
            history.position_at_time(14_600_000).await,
            Err(VolumeHistoryError::NoSuchTime { .. })
        ));
    });
}

#[test]
fn log_of_older_builds_is_found_by_whole_seconds_and_newer_log_exactly() {
    for is_folded in [false, true] {
        block_on(async {
            let archive = MemoryArchive::new();
            let mut lists = archived(&archive, 4).await;
            if is_folded {
                fold_all(&archive, &mut lists).await;
            }
            let history = history(&archive, lists).await;
            assert_eq!(history.position_at_time(9_000_000).await, Ok(TimePosition::BeforeFirst));
            assert_eq!(history.position_at_time(12_000_000).await, Ok(TimePosition::At(Lsn(400))));
            assert_eq!(history.position_at_time(20_100_000).await, Ok(TimePosition::At(Lsn(500))));
        });
    }
}

#[test]
fn a_group_whose_list_is_lost_is_not_taken_for_empty() {
    block_on(async {
        let archive = MemoryArchive::new();
        let whole = history(&archive, archived(&archive, 0).await).await;
        assert_eq!(whole.check_restorable(Lsn(600)), Ok(()));
        let list = group_of(1).object(crate::name::ObjectName::List { number: 1 }.to_string());
        crate::archive::Archive::delete(&archive, &list).await.expect("deleted");
        let mut lost =
            VolumeHistory::open(&archive, (group().cluster, group().segment.volume)).await.expect("opens");
        assert!(lost.check_restorable(Lsn(600)).is_err_and(|error| error.to_string().contains("list-")));
        assert!(lost.reconstruct_page(PageId(65), Lsn(600)).await.is_err());
        // The archiving node publishes the lost list again.
        assert_eq!(
            publish(&archive, &group_of(1), 2, whole.groups.get(PgId(1)).expect("read").list()).await,
            Ok(true)
        );
        lost.refresh([PgId(1)]).await.expect("read");
        assert_eq!((lost.check_restorable(Lsn(600)), lost.archived_lsn(PgId(1))), (Ok(()), Lsn(500)));
    });
}
