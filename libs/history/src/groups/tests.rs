//! Tests that readers of a volume with many groups read few run lists, and get the same results as a reader of all lists.

use std::cell::Cell;

use sextant_redo::patch::Patch;
use sextant_redo::{
    Batch, BatchBuilder, ClusterId, Geometry, Mtr, PAGE_HEADER_SIZE, PageId, RecordLinks, SegmentLayout,
    Truncations, VolumeEpoch, VolumeId,
};

use super::*;
use crate::archive::{MemoryArchive, Operation};
use crate::list::{DESCRIPTION_FORMAT, VolumeDescription, publish};
use crate::page::PastPage;
use crate::run::RunBuilder;
use crate::testing::block_on;
use crate::time::TimePosition;
use crate::volume::VolumeHistory;

const OF: (ClusterId, VolumeId) = (ClusterId(0xc1), VolumeId(7));
const GROUPS: u32 = 300;
const PAGES_PER_PG: u64 = 1000;

fn group_of(pg: u32) -> Group {
    Group { cluster: OF.0, segment: SegmentId { volume: OF.1, pg: PgId(pg) } }
}

/// Commit `n` has LSN `100 * n`, is sealed in second `n`, and writes page `n` of its group.
struct Archived {
    archive: MemoryArchive,
    lists: Vec<RunList>,
    commits: u64,
    /// The number of run lists that readers have read.
    reads: Rc<Cell<usize>>,
}

impl Archived {
    /// Writes to every group and updates `groups-N.json`. Then writes to an old group and a new one without
    /// updating it.
    async fn new() -> Archived {
        let lists = vec![RunList::empty(NodeId(1), Lsn::ZERO); GROUPS as usize + 1];
        let mut this = Archived { archive: MemoryArchive::new(), lists, commits: 0, reads: Rc::default() };
        let (name, geometry, segments) =
            ("main".to_owned(), Geometry { pages_per_pg: PAGES_PER_PG }, SegmentLayout::Full);
        let about = VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name,
            geometry,
            segments,
            window_h: 24,
            origin: None,
        };
        assert_eq!(publish(&this.archive, &OF, 1, &about).await, Ok(true));
        for pg in (0..GROUPS).chain([0, 5, 6, 0]) {
            this.commit(pg).await;
        }
        let history = VolumeHistory::open(&this.archive, OF).await.expect("opens");
        assert_eq!(history.record_archived_groups(this.last()).await, Ok(true));
        drop(history);
        this.commit(17).await;
        this.commit(GROUPS).await;
        let reads = this.reads.clone();
        this.archive.set_faults(move |operation| {
            reads.set(
                reads.get()
                    + usize::from(matches!(operation, Operation::Read(name) if name.contains("/list-"))),
            );
            None
        });
        this
    }

    fn last(&self) -> Lsn {
        Lsn(100 * self.commits)
    }

    async fn commit(&mut self, pg: u32) {
        let prev_volume = self.last();
        self.commits += 1;
        let (n, lsn, group, list) = (self.commits, self.last(), group_of(pg), &mut self.lists[pg as usize]);
        let mut mtr = Mtr::default();
        let change = mtr.add_page(PageId(u64::from(pg) * PAGES_PER_PG + n), Lsn::ZERO);
        mtr.patch(change, Patch::Set { offset: PAGE_HEADER_SIZE, bytes: b"row" });
        let mut batch = BatchBuilder::new(group.segment, VolumeEpoch(1));
        batch.push(RecordLinks { lsn, prev_volume, prev_pg: list.archived, is_cpl: true }, &mtr.changes()[0]);
        let batch = Batch::decode(&batch.seal_at(n * 1_000_000, Lsn::ZERO, Lsn::ZERO).1).expect("a batch");
        let mut builder = RunBuilder::new(group, list.archived);
        builder.add_batch(&batch, lsn, &Truncations::default());
        builder.add_seal_time(&batch, lsn);
        let (run, bytes) = builder.finish(lsn, PageId(0)..PageId(0)).expect("a run");
        self.archive.create(&group.object(&run.run_list_entry(n, n).object), bytes).await.expect("stored");
        list.push(run.run_list_entry(n, n));
        list.whole = (pg == 0).then_some(lsn);
        assert_eq!(publish(&self.archive, &group, n, &*list).await, Ok(true));
    }

    async fn open(&self) -> VolumeHistory<'_> {
        let last_lsn = |pg: PgId| Some(self.lists[pg.0 as usize].archived);
        VolumeHistory::open_with_changed_groups(&self.archive, OF, last_lsn).await.expect("opens")
    }
}

#[test]
fn the_present_needs_only_the_lists_of_changed_groups() {
    block_on(async {
        let archived = Archived::new().await;
        let history = archived.open().await;
        assert_eq!(history.newest_point().await, Ok(archived.last()));
        assert_eq!(history.check_complete(archived.last()).await, Ok(()));
        assert_eq!(history.record_archived_groups(archived.last()).await, Ok(true));
        assert_eq!(archived.reads.get(), 3);
        let history = archived.open().await;
        assert!((0..).zip(&archived.lists).all(|(pg, list)| history.archived_lsn(PgId(pg)) == list.archived));
    });
}

#[test]
fn an_outdated_lsn_from_storage_gives_an_earlier_point() {
    block_on(async {
        let archived = Archived::new().await;
        let last_lsn = |pg| (pg == PgId(17)).then_some(Lsn::ZERO);
        let history =
            VolumeHistory::open_with_changed_groups(&archived.archive, OF, last_lsn).await.expect("opens");
        assert_eq!(history.newest_point().await, Ok(Lsn(30_400)));
    });
}

#[test]
fn a_time_is_exact_and_a_recent_one_needs_few_lists() {
    block_on(async {
        let archived = Archived::new().await;
        for n in [1, 2, 150].into_iter().chain(299..archived.commits) {
            let (micros, lsn) = (n * 1_000_000 + 1, Lsn(100 * n));
            assert_eq!(archived.open().await.time_at_lsn(lsn).await, Ok(Some(micros)));
            archived.reads.take();
            assert_eq!(archived.open().await.position_at_time(micros).await, Ok(TimePosition::At(lsn)));
            assert!(n <= 300 || archived.reads.get() <= 5);
        }
    });
}

#[test]
fn a_page_needs_only_the_list_of_its_group() {
    block_on(async {
        let archived = Archived::new().await;
        let history = VolumeHistory::open_for_pages(&archived.archive, OF).await.expect("opens");
        for (pg, n) in [(17, 18), (17, 305), (200, 201), (300, 306)] {
            let page = history.reconstruct_page(PageId(pg * PAGES_PER_PG + n), archived.last()).await;
            assert!(matches!(page, Ok(PastPage::Whole(page)) if page.lsn() == Lsn(100 * n)));
        }
        assert_eq!(archived.reads.get(), 4);
    });
}

#[test]
fn the_loss_of_an_unchanged_group_is_noticed() {
    block_on(async {
        let archived = Archived::new().await;
        for prefix in [group_of(200).object("list-"), group_of(200).folder()] {
            for name in archived.archive.names().iter().filter(|name| name.starts_with(&prefix)) {
                archived.archive.delete(name).await.expect("deleted");
            }
            assert!(archived.open().await.reconstruct_page(PageId(200_201), archived.last()).await.is_err());
        }
        let error = archived.open().await.check_complete(archived.last()).await.expect_err("lost");
        assert!(error.to_string().contains(&group_of(200).folder()), "{error}");
    });
}
