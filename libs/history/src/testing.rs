//! Test helpers: a model volume with one protection group, which is written with real redo records and retains every version of
//! its pages.

use std::collections::BTreeMap;
use std::future::Future;

use sextant_redo::patch::Patch;
use sextant_redo::record::RecordLinks;
use sextant_redo::{
    Batch, BatchBuilder, ClusterId, Lsn, Mtr, NodeId, PAGE_BODY_SIZE, PAGE_HEADER_SIZE, Page, PageId, PgId,
    SegmentId, Truncations, VolumeEpoch, VolumeId, apply, page,
};

use crate::archive::{Archive, create_uniquely_named};
use crate::list::{NewestVersion, RunList, publish, read_newest};
use crate::name::Group;
use crate::run::RunBuilder;

/// Runs a future to completion on the current thread.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime for one thread").block_on(future)
}

/// A seeded pseudo-random number generator (SplitMix64).
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..end`. `end` must be above 0.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    pub(crate) fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    pub(crate) fn bytes(&mut self, len: usize) -> Vec<u8> {
        (0..len).map(|_| self.next() as u8).collect()
    }
}

pub(crate) fn group() -> Group {
    Group { cluster: ClusterId(0xc1), segment: SegmentId { volume: VolumeId(7), pg: PgId(0) } }
}

/// Writes to a volume and archives the changes as `runs` additional runs.
pub(crate) async fn archive_runs(archive: &dyn Archive, volume: &mut Volume, runs: u64) {
    let mut random = Random(runs);
    let newest = read_newest::<RunList>(archive, &group()).await.expect("readable");
    let none = || NewestVersion { number: 0, document: RunList::empty(NodeId(3), Lsn::ZERO) };
    let NewestVersion { number: before, document: mut list } = newest.unwrap_or_else(none);
    for number in before + 1..=before + runs {
        for n in 0..10 {
            volume.write(&mut random, &[n % 7]);
        }
        let (from, to) = (list.archived, volume.last(Lsn::MAX));
        let mut builder = RunBuilder::new(group(), from);
        volume.batches.iter().for_each(|batch| builder.add_batch(batch, to, &Truncations::default()));
        let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
        let run = finished.run_list_entry(number, random.next());
        create_uniquely_named(archive, &group().object(&run.object), bytes).await.expect("stored");
        list.push(run);
        assert_eq!(publish(archive, &group(), number, &list).await, Ok(true));
    }
}

/// A model volume that retains its log and every version of its pages.
pub(crate) struct Volume {
    segment: SegmentId,
    last: Lsn,
    next: Lsn,
    versions: BTreeMap<PageId, Vec<Page>>,
    /// The log, with one mini-transaction per batch.
    pub(crate) batches: Vec<Batch>,
}

impl Volume {
    pub(crate) fn new() -> Volume {
        Volume::starting_at(group().segment, Lsn::ZERO)
    }

    pub(crate) fn starting_at(segment: SegmentId, last: Lsn) -> Volume {
        Volume { segment, last, next: last.advance(100), versions: BTreeMap::new(), batches: Vec::new() }
    }

    /// Modifies these pages in one mini-transaction, and returns its consistency point.
    pub(crate) fn write(&mut self, random: &mut Random, pages: &[u64]) -> Lsn {
        let mut mtr = Mtr::new();
        for page in pages.iter().map(|page| PageId(*page)) {
            let at = mtr.add_page(page, self.page(page, Lsn::MAX).lsn());
            let bytes = random.below(300) as usize;
            let (offset, bytes) = (PAGE_HEADER_SIZE + random.below(7_800) as usize, random.bytes(bytes));
            mtr.patch(
                at,
                match random.below(12) {
                    0 => Patch::Image { body: &bytes },
                    1 => Patch::Move { offset, source: PAGE_HEADER_SIZE, len: bytes.len() },
                    2 => Patch::Stamp { offset },
                    _ => Patch::Set { offset, bytes: &bytes },
                },
            );
        }
        self.log(&mtr)
    }

    /// Logs a branch's first record for a page. `origin` is the page's body in the origin, or `None` if the origin lacks the page.
    pub(crate) fn log_copy_from_origin(&mut self, page: u64, origin: Option<&[u8]>) {
        let mut mtr = Mtr::new();
        let at = mtr.add_page(PageId(page), Lsn::ZERO);
        if let Some(body) = origin {
            mtr.patch(at, Patch::Image { body });
        }
        mtr.patch(at, origin.map_or(Patch::NOT_IN_ORIGIN_MARKER, |_| Patch::ORIGIN_IMAGE_MARKER));
        self.log(&mtr);
    }

    /// Fills pages with incompressible bytes.
    pub(crate) fn fill(&mut self, random: &mut Random, pages: impl Iterator<Item = u64>) {
        for page in pages.map(PageId) {
            let mut mtr = Mtr::new();
            let at = mtr.add_page(page, self.page(page, Lsn::MAX).lsn());
            mtr.patch(at, Patch::Image { body: &random.bytes(PAGE_BODY_SIZE) });
            self.log(&mtr);
        }
    }

    pub(crate) fn deallocate(&mut self, pages: impl Iterator<Item = u64>) {
        for page in pages.map(PageId) {
            let mut mtr = Mtr::new();
            let at = mtr.add_page(page, self.page(page, Lsn::MAX).lsn());
            mtr.patch(at, Patch::DEALLOCATE);
            self.log(&mtr);
        }
    }

    fn log(&mut self, mtr: &Mtr) -> Lsn {
        let mut builder = BatchBuilder::new(self.segment, VolumeEpoch(1));
        for (at, change) in mtr.changes().iter().enumerate() {
            let (lsn, is_cpl) = (self.next, at + 1 == mtr.changes().len());
            let links = RecordLinks { lsn, prev_volume: self.last, prev_pg: self.last, is_cpl };
            let len = builder.push(links, change);
            (self.last, self.next) = (lsn, lsn.advance(len as u64));
        }
        let batch = Batch::decode(&builder.seal(Lsn::ZERO, Lsn::ZERO).1).expect("a whole batch");
        for (_, record) in batch.records().flatten() {
            let mut page = self.page(record.page, Lsn::MAX);
            apply(&record, &mut page.0).expect("it follows");
            page::set_checksum(&mut page.0);
            self.versions.entry(record.page).or_default().push(page);
        }
        self.batches.push(batch);
        self.last
    }

    /// Returns a page as of `point`, with its checksum set.
    pub(crate) fn page(&self, page: PageId, point: Lsn) -> Page {
        let versions = self.versions.get(&page).map_or(&[][..], |versions| versions);
        versions[..versions.partition_point(|version| version.lsn() <= point)].last().cloned().unwrap_or_else(
            || {
                let mut zero = Page::zero();
                page::set_checksum(&mut zero.0);
                zero
            },
        )
    }

    /// Returns the LSN of the last record at or below `point`.
    pub(crate) fn last(&self, point: Lsn) -> Lsn {
        let batches = &self.batches[..self.batches.partition_point(|batch| batch.header().first <= point)];
        let lsns = batches.last().map_or(&[][..], |batch| batch.record_locations());
        lsns.iter().map(|at| at.lsn).take_while(|lsn| *lsn <= point).last().unwrap_or(Lsn::ZERO)
    }

    /// Returns the pages that were ever written.
    pub(crate) fn pages(&self) -> impl Iterator<Item = PageId> {
        self.versions.keys().copied()
    }
}
