//! The page index of one segment. For each page it holds the base image (a slot of the page store, or the zero page) and the later
//! records, which exist only in the log.
//!
//! Invariants: a page's pending records are in LSN order and all above its base. A page with neither is the zero page. As an
//! exception, if a batch arrives twice while the page's map block is not in memory, records that the base already contains may be
//! listed as pending. They are dropped when the block is loaded.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{Lsn, PageId, Record};

use super::chains::Chains;
use super::{BatchTruncation, BlockBytes, LogAddress, MapBlock, MapLookup, PAGES_PER_BLOCK, PageMap, Slot};

/// A record that only deallocates its page is no longer than this, unless its links span petabytes of log.
const DEALLOCATION_BYTES_MAX: u32 = 40;

/// The newest materialized image of a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageBase {
    /// The page LSN of the image with its delta applied, which is verified on each read from disk.
    pub lsn: Lsn,
    /// The slot that holds the image, or [`Slot::EMPTY`] for a deallocated page.
    pub slot: Slot,
    /// The slot of the records that followed the image, or [`Slot::EMPTY`].
    pub delta: Slot,
}

impl PageBase {
    /// Describes an image without a delta.
    #[must_use]
    pub fn new(lsn: Lsn, slot: Slot) -> PageBase {
        PageBase { lsn, slot, delta: Slot::EMPTY }
    }

    pub(crate) fn slots(self) -> [Slot; 2] {
        [self.slot, self.delta]
    }
}

/// A record that is not in a page image yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PendingRecord {
    pub lsn: Lsn,
    /// The log address of the record's batch.
    pub batch: LogAddress,
    /// The size of the record's batch, in bytes.
    pub batch_len: u32,
    /// The record's byte offset in its batch.
    pub offset: u32,
    /// The record's size, in bytes.
    pub len: u32,
    /// The CRC32C of the record's bytes, so that a single record can be read back and verified without
    /// reading its whole batch.
    pub crc: u32,
}

impl PendingRecord {
    /// Returns the log address of the record.
    #[must_use]
    pub fn address(&self) -> LogAddress {
        self.batch.advance(self.offset)
    }
}

/// The base image and redo records needed to build one page as of a read point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PagePlan {
    pub page: PageId,
    /// The image to start from. `None` means the zero page.
    pub base: Option<PageBase>,
    /// The page map block that locates the base image, if it is not in memory. The caller must read it and pass it to
    /// [`PagePlan::resolve`] first.
    pub block: Option<MapBlock>,
    /// The records to apply to the base image, in order.
    pub records: Vec<PendingRecord>,
}

impl PagePlan {
    /// Completes the plan with the contents of the page map block that it was missing.
    pub fn resolve(&mut self, bytes: &BlockBytes) {
        self.block = None;
        self.base = bytes.get(self.page);
        if let Some(base) = self.base {
            self.records.retain(|record| record.lsn > base.lsn);
        }
    }
}

/// Returns the prefix of a page's records that is at or below `lsn`.
#[must_use]
pub fn records_up_to(chain: &[PendingRecord], lsn: Lsn) -> &[PendingRecord] {
    &chain[..chain.partition_point(|record| record.lsn <= lsn)]
}

/// Decrements the count of pending records in `file`.
fn decrement_file_count(per_file: &mut BTreeMap<u32, usize>, file: u32) {
    if let Some(count) = per_file.get_mut(&file) {
        *count -= 1;
        if *count == 0 {
            per_file.remove(&file);
        }
    }
}

/// The base image and pending records of each page of a segment.
#[derive(Debug, Clone, Default)]
pub struct PageIndex {
    pending: Chains,
    map: PageMap,
    pending_record_count: usize,
    /// The number of pending records in each log file.
    per_file: BTreeMap<u32, usize>,
    /// Records that probably deallocate their page. This only decides which pages are materialized early.
    deallocations: BTreeSet<(Lsn, PageId)>,
}

impl PageIndex {
    /// Restores the index from a checkpoint's page map blocks. Pending records are added later, from the checkpoint's list and
    /// from log replay.
    #[must_use]
    pub fn restore(blocks: impl IntoIterator<Item = MapBlock>) -> PageIndex {
        PageIndex { map: PageMap::restore(blocks), ..PageIndex::default() }
    }

    /// Adds the live records of one batch in log file `file`, and calls `grew` with each page's new count of
    /// pending records. A record that the page's image already contains is ignored. If `counts` is set, this
    /// copy of the batch supersedes any earlier copy, so records that are already pending are updated to
    /// point to it.
    pub fn insert(
        &mut self,
        records: impl Iterator<Item = (PageId, PendingRecord)>,
        file: u32,
        counts: bool,
        mut grew: impl FnMut(PageId, usize),
    ) {
        let mut all = 0;
        for (page, record) in records {
            // A record that is newer than a pending record is also newer than the page's image, so the
            // image's LSN need not be checked.
            let pushed = self.pending.get_mut(page).and_then(|chain| chain.push_if_newest(record));
            let (added, pending) = match pushed {
                Some(pending) => (true, pending),
                None => self.insert_out_of_order(page, record, counts),
            };
            all += usize::from(added);
            grew(page, pending);
        }
        if all > 0 {
            self.pending_record_count += all;
            *self.per_file.entry(file).or_default() += all;
        }
    }

    /// Adds a record that is the page's first pending record or arrived out of order. Returns whether it was new, and the page's
    /// count of pending records.
    fn insert_out_of_order(&mut self, page: PageId, record: PendingRecord, counts: bool) -> (bool, usize) {
        if let MapLookup::Known(Some(base)) = self.map.get(page)
            && base.lsn >= record.lsn
        {
            return (false, self.pending.get(page).map_or(0, |chain| chain.len()));
        }
        let Some(chain) = self.pending.get_mut(page) else {
            self.pending.insert(page, vec![record].into());
            return (true, 1);
        };
        let before = chain.put(record, counts);
        let pending = chain.len();
        if let Some(before) = before.filter(|_| counts) {
            decrement_file_count(&mut self.per_file, before.batch.file());
            *self.per_file.entry(record.batch.file()).or_default() += 1;
        }
        (before.is_none(), pending)
    }

    /// Remembers the encoded record if it deallocates its page.
    pub(super) fn note_deallocation(&mut self, record: &[u8], lsn: Lsn) {
        // Such a record ends with the length of an empty image, so few others are decoded.
        if record.len() <= DEALLOCATION_BYTES_MAX as usize
            && record.last() == Some(&0)
            && let Ok(record) = Record::decode_standalone(record, lsn)
            && record.deallocates()
        {
            self.deallocations.insert((lsn, record.page));
        }
    }

    pub(crate) fn has_deallocations(&self) -> bool {
        !self.deallocations.is_empty()
    }

    /// Takes a page that a pending record at or below `limit` has probably left deallocated.
    pub(crate) fn pop_deallocated(&mut self, limit: Lsn) -> Option<PageId> {
        while self.deallocations.first()?.0 <= limit {
            let (lsn, page) = self.deallocations.pop_first()?;
            if self.pending_up_to(page, limit).last().is_some_and(|last| last.lsn == lsn) {
                return Some(page);
            }
        }
        None
    }

    /// Restores a page's pending records from a checkpoint's list.
    pub fn restore_pending(&mut self, page: PageId, chain: Vec<PendingRecord>) {
        let Some(last) = chain.last() else { return };
        // The list has only the lengths of records.
        if last.len <= DEALLOCATION_BYTES_MAX {
            self.deallocations.insert((last.lsn, page));
        }
        self.pending_record_count += chain.len();
        for record in &chain {
            *self.per_file.entry(record.batch.file()).or_default() += 1;
        }
        if let Some(before) = self.pending.insert(page, chain.into()) {
            // The checkpoint's list should contain each page once. If a page is repeated, subtract the
            // records that the new entry replaced.
            self.pending_record_count -= before.len();
            before.iter().for_each(|record| decrement_file_count(&mut self.per_file, record.batch.file()));
        }
    }

    /// Processes a page map block read at startup: drops the pending records that its images contain, and caches the block if
    /// `keep` is set.
    pub fn restore_block(&mut self, block: MapBlock, bytes: BlockBytes, keep: bool) {
        if self.map.load(block, bytes) {
            self.drop_materialized(block.number);
            if !keep {
                self.map.evict(block.number);
            }
        }
    }

    /// Rebuilds the unreadable map block `lost` from a peer's images of its pages. Each image must contain every record that the
    /// lost image had. Returns false if the block has been loaded or replaced meanwhile.
    pub fn rebuild_block(&mut self, lost: MapBlock, images: &[(PageId, PageBase)]) -> bool {
        let rebuilt = self.map.rebuild(lost, images);
        if rebuilt {
            self.drop_materialized(lost.number);
        }
        rebuilt
    }

    fn recount(&mut self) {
        self.per_file.clear();
        self.pending_record_count = 0;
        for record in self.pending.iter().flat_map(|(_, chain)| &**chain) {
            self.pending_record_count += 1;
            *self.per_file.entry(record.batch.file()).or_default() += 1;
        }
    }

    /// Drops the pending records that the truncations in `cuts` have voided.
    pub fn truncate(&mut self, cuts: &[BatchTruncation]) {
        if cuts.is_empty() {
            return;
        }
        let keep: BTreeMap<LogAddress, Lsn> = cuts.iter().map(|cut| (cut.at, cut.keep)).collect();
        self.pending.edit(|chain| {
            chain.retain(|record| keep.get(&record.batch).is_none_or(|keep| record.lsn <= *keep));
        });
        self.recount();
    }

    /// Returns the pending records of `page` at or below `lsn`.
    #[must_use]
    pub fn pending_up_to(&self, page: PageId, lsn: Lsn) -> &[PendingRecord] {
        self.pending.get(page).map_or(&[], |chain| records_up_to(chain, lsn))
    }

    /// Returns the plan for building `page` as of `read_point`.
    #[must_use]
    pub fn plan(&self, page: PageId, read_point: Lsn) -> PagePlan {
        let wanted = self.pending_up_to(page, read_point);
        let (base, block) = match self.map.get(page) {
            MapLookup::Known(base) => (base, None),
            MapLookup::InBlock(block) => (None, Some(block)),
        };
        PagePlan { page, base, block, records: wanted.to_vec() }
    }

    /// Caches a page map block that was read from disk. Returns false if it was already cached or is outdated.
    pub fn load_block(&mut self, block: MapBlock, bytes: BlockBytes) -> bool {
        let loaded = self.map.load(block, bytes);
        if loaded {
            self.drop_materialized(block.number);
        }
        loaded
    }

    /// Drops the pending records that are already contained in the images of map block `number`.
    fn drop_materialized(&mut self, number: u64) {
        let first = PageId(number.saturating_mul(PAGES_PER_BLOCK));
        let last = PageId(first.0.saturating_add(PAGES_PER_BLOCK - 1));
        if self.pending.from(first).next().is_none_or(|(page, _)| page > last) {
            return;
        }
        let images: Vec<(PageId, PageBase)> = self.map.images(number).collect();
        for (page, base) in images {
            self.drop_up_to(page, base.lsn);
        }
    }

    /// Drops the pending records of a page at or below `lsn`.
    fn drop_up_to(&mut self, page: PageId, lsn: Lsn) {
        let Some(chain) = self.pending.get_mut(page) else {
            return;
        };
        let done = chain.partition_point(|record| record.lsn <= lsn);
        for record in chain.take_first(done) {
            decrement_file_count(&mut self.per_file, record.batch.file());
        }
        self.pending_record_count -= done;
        if chain.is_empty() {
            self.pending.remove(page);
        }
    }

    /// Returns up to `limit` existing pages starting at `from`, in order and all from one map block, and the page to continue at,
    /// if any. Returns that block as the error if it must be loaded first.
    pub fn pages_from(&self, from: PageId, limit: usize) -> Result<(Vec<PageId>, Option<PageId>), MapBlock> {
        let mapped = self.map.block_numbers_from(from.0 / PAGES_PER_BLOCK).next();
        let pending = self.pending.from(from).next().map(|(page, _)| page.0 / PAGES_PER_BLOCK);
        let Some(number) = mapped.into_iter().chain(pending).min() else {
            return Ok((Vec::new(), None));
        };
        if let MapLookup::InBlock(block) = self.map.get(PageId(number * PAGES_PER_BLOCK)) {
            return Err(block);
        }
        let images = self.map.images(number).map(|(page, _)| page).filter(|page| *page >= from);
        let pending = self.pending.from(from).map(|(page, _)| page);
        let pending = pending.take_while(|page| page.0 / PAGES_PER_BLOCK == number);
        let both: BTreeSet<PageId> = images.chain(pending).collect();
        let mut pages: Vec<PageId> = both.into_iter().take(limit.saturating_add(1)).collect();
        if pages.len() > limit {
            let next = pages.pop();
            return Ok((pages, next));
        }
        let behind = (number + 1).checked_mul(PAGES_PER_BLOCK).map(PageId);
        let more = |behind: &PageId| {
            self.map.block_numbers_from(number + 1).next().is_some()
                || self.pending.from(*behind).next().is_some()
        };
        Ok((pages, behind.filter(more)))
    }

    /// Returns the batch address of the first pending record of `page`, and the number of its pending records.
    #[must_use]
    pub fn pending_summary(&self, page: PageId) -> Option<(LogAddress, usize)> {
        let chain = self.pending.get(page)?;
        chain.first().map(|record| (record.batch, chain.len()))
    }

    /// Records that the page store now has an image of `page` with all records up to `base.lsn`, and returns the replaced image.
    /// If a page map block must be loaded first, changes nothing and returns that block as the error.
    pub fn mark_materialized(&mut self, page: PageId, base: PageBase) -> Result<Option<PageBase>, MapBlock> {
        let before = self.map.set(page, base)?;
        self.drop_up_to(page, base.lsn);
        Ok(before)
    }

    /// Returns the first log file, at or after `from`, that holds a pending record.
    #[must_use]
    pub fn first_file_needed(&self, from: u32) -> Option<u32> {
        self.per_file.range(from..).next().map(|(file, _)| *file)
    }

    /// Returns the address and length of each batch in log files up to `file` that holds a pending record.
    pub fn batches_needed(&self, file: u32) -> BTreeMap<LogAddress, u32> {
        let needed =
            self.pending.iter().flat_map(|(_, chain)| &**chain).filter(|record| record.batch.file() <= file);
        needed.map(|record| (record.batch, record.batch_len)).collect()
    }

    /// Returns the pages that have pending records in the batch at `at`, each with the LSN of its last such record.
    #[must_use]
    pub fn pages_pending_in_batch(&self, at: LogAddress) -> Vec<(PageId, Lsn)> {
        let last = |chain: &[PendingRecord]| chain.iter().rev().find(|r| r.batch == at).map(|r| r.lsn);
        self.pending.iter().filter_map(|(page, chain)| Some((page, last(chain)?))).collect()
    }

    #[must_use]
    pub fn pending_record_count(&self) -> usize {
        self.pending_record_count
    }

    /// Returns the pages at or after `from` that have pending records, in page order.
    pub fn pending_from(&self, from: PageId) -> impl Iterator<Item = (PageId, &[PendingRecord])> + '_ {
        self.pending.from(from).map(|(page, chain)| (page, &chain[..]))
    }

    /// Returns the page map, which locates the page images.
    #[must_use]
    pub fn map(&self) -> &PageMap {
        &self.map
    }

    /// Returns the page map mutably, for writing and evicting its blocks.
    pub fn map_mut(&mut self) -> &mut PageMap {
        &mut self.map
    }

    /// Panics if an invariant of this module is violated.
    pub fn check_invariants(&self) {
        self.pending.check_invariants();
        for (page, chain) in self.pending.iter() {
            assert!(chain.windows(2).all(|two| two[0].lsn < two[1].lsn), "{page:?} is out of order");
            if let MapLookup::Known(Some(base)) = self.map.get(page) {
                assert!(chain[0].lsn > base.lsn, "{page:?} has records below its base");
            }
        }
        self.map.check_invariants();
        let mut counted = PageIndex { pending: self.pending.clone(), ..PageIndex::default() };
        counted.recount();
        assert_eq!(
            (self.pending_record_count, &self.per_file),
            (counted.pending_record_count, &counted.per_file)
        );
    }
}
