//! Sequential scans of a table, a few leaves at a time. Each leaf is copied whole and examined without its latch, and the returned
//! rows point into that copy.

use std::ops::Bound;
use std::sync::Arc;

use sextant_pages::btree::{CopiedLeaf, Leaf, PositionHint, Resume};
use sextant_pages::buffer::StorageError;
use sextant_redo::PAGE_SIZE;
use sextant_redo::excerpt::{ROWS_END, Selection, row_id_lower_bound};

use super::prefetch::ReadAhead;
use super::pushdown::PushdownScan;
use super::values::is_value;
use super::{RowBatch, RowId, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::version::Header;
use crate::txn::{KeyRange, Outcome, Snapshot, TransactionSystem, TxId, TxnError, VersionWalk};
use crate::yielding;

/// A batch ends at this size whatever its number of rows, so that wide rows do not take megabytes.
const BATCH_BYTES_MAX: usize = 256 << 10;

/// A sequential scan in row id order. It returns exactly the rows visible to its snapshot, regardless of concurrent changes.
pub struct TableScan {
    snapshot: Snapshot,
    from: Option<Bound<Vec<u8>>>,
    /// The first row id beyond the scan's range.
    end: u64,
    /// The table has no rows from `end` up to this id.
    gap_end: u64,
    /// The positions in the batch of rows whose visible version is not determined yet.
    unsettled: Vec<usize>,
    last: Last,
    /// The place where the next leaf is expected.
    next_leaf: PositionHint,
    ahead: ReadAhead,
    /// The pushdown state, which replaces normal prefetching while storage nodes filter the leaves.
    selecting: Option<Box<PushdownScan>>,
    /// Whether [`TableScan::offer_pushdown`] has already asked the caller which columns and conditions to push down.
    is_told: bool,
    /// A selection of all rows, if the scan counts those that storage nodes filter out.
    all_rows: Option<Arc<Selection>>,
    /// The ids of those rows, until they are counted.
    omitted_rows: Vec<RowId>,
}

/// Caches whether the snapshot sees the last committed transaction that the scan encountered. Adjacent rows
/// were usually written by the same transaction.
#[derive(Clone, Copy)]
struct Last {
    id: TxId,
    seen: bool,
}

/// Decodes a row id from a key of a table's tree.
pub(super) fn row_of(key: &[u8]) -> Option<RowId> {
    key.try_into().ok().map(|raw| RowId(u64::from_be_bytes(raw)))
}

/// Returns the smallest row id that satisfies a lower bound.
fn first_id(from: &Bound<Vec<u8>>) -> u64 {
    match from {
        Bound::Included(key) => row_id_lower_bound(key),
        Bound::Excluded(key) => row_id_lower_bound(&[key, &[0][..]].concat()),
        Bound::Unbounded => 0,
    }
}

impl TableScan {
    /// Starts a scan of the whole table.
    #[must_use]
    pub fn new(snapshot: Snapshot) -> TableScan {
        TableScan {
            snapshot,
            from: Some(Bound::Unbounded),
            end: u64::MAX,
            gap_end: 0,
            unsettled: Vec::new(),
            // No row has transaction id 0, so this initial cache entry never matches.
            last: Last { id: TxId(0), seen: false },
            next_leaf: PositionHint::default(),
            ahead: ReadAhead::default(),
            selecting: None,
            is_told: false,
            all_rows: None,
            omitted_rows: Vec::new(),
        }
    }

    /// Starts a scan of the row ids in `from..end`. For a serializable snapshot, it counts as a read of the whole table.
    #[must_use]
    pub fn for_range(snapshot: Snapshot, from: RowId, end: RowId) -> TableScan {
        let mut scan = TableScan::new(snapshot);
        scan.set_range(from, end);
        scan
    }

    /// Moves the scan to another row id range. The prefetch distance carries over from the previous range.
    pub fn set_range(&mut self, from: RowId, end: RowId) {
        (self.from, self.end) = (Some(Bound::Included(row_key(from.0).to_vec())), end.0);
        self.gap_end = end.0;
        self.ahead.end = Some(row_key(end.0));
        if let Some(selecting) = &mut self.selecting {
            **selecting = PushdownScan::new(selecting.selection.clone(), from.0..end.0, selecting.is_forced);
        }
    }

    /// Returns the lowest id that a row after the scan's range can have, as far as the scan has seen.
    #[must_use]
    pub fn next_possible_row(&self) -> RowId {
        RowId(self.gap_end)
    }

    /// Offers filter and column pushdown; call this before each batch. Once the table has proved too large for the cache, `wanted`
    /// is called to get the columns and conditions. From then on, rows that fail the conditions may be omitted, and other columns
    /// may be NULL.
    pub fn offer_pushdown(&mut self, wanted: impl FnOnce() -> Option<Arc<Selection>>) {
        self.offer_or_force_pushdown(false, wanted);
    }

    /// Like [`TableScan::offer_pushdown`]. With `is_forced`, which is for tests, `wanted` is called at once, and storage also filters
    /// leaves that are in the cache.
    pub fn offer_or_force_pushdown(
        &mut self,
        is_forced: bool,
        wanted: impl FnOnce() -> Option<Arc<Selection>>,
    ) {
        if let (true, false, Some(from)) = (self.ahead.is_bulk_read || is_forced, self.is_told, &self.from) {
            self.is_told = true;
            self.selecting = wanted()
                .map(|selection| Box::new(PushdownScan::new(selection, first_id(from)..self.end, is_forced)));
        }
    }

    /// Makes the scan count the rows that storage nodes filter out. A filtered page does not tell their number, so each leaf is also
    /// requested with `all_rows`, which should select no columns and no conditions.
    pub fn count_omitted_rows(&mut self, all_rows: impl FnOnce() -> Option<Arc<Selection>>) {
        if self.all_rows.is_none() {
            self.all_rows = all_rows();
        }
    }

    /// Returns the number of rows that [`TableScan::count_omitted_rows`] has counted since the last call.
    pub fn take_omitted_rows(&mut self) -> usize {
        self.take_omitted_rows_before(RowId(u64::MAX))
    }

    /// Like [`TableScan::take_omitted_rows`], for only the rows whose ids are below `end`.
    pub fn take_omitted_rows_before(&mut self, end: RowId) -> usize {
        let count = self.omitted_rows.partition_point(|row| *row < end);
        self.omitted_rows.drain(..count);
        count
    }

    /// Reads the visible rows of the next leaf into `out`. Returns false at the end; earlier batches may be empty.
    pub async fn next_batch(&mut self, table: &Table, out: &mut RowBatch) -> Result<bool, TxnError> {
        self.next_rows(table, out, 1).await
    }

    /// Reads leaves into `out` until it has `enough` rows, it is large, or the time slice ends. Returns false at the end of the scan.
    pub async fn next_rows(
        &mut self,
        table: &Table,
        out: &mut RowBatch,
        enough: usize,
    ) -> Result<bool, TxnError> {
        out.clear();
        if self.from.is_none() {
            return Ok(false);
        }
        if let (Some(tracked), Some(Bound::Unbounded | Bound::Included(_))) =
            (&self.snapshot.tracked, &self.from)
        {
            tracked.reads(table.oid, &KeyRange::all())?;
        }
        if table.tree.is_local() {
            self.selecting = None;
        }
        // A scan in several ranges counts once, with its first range.
        if self.from.as_ref().is_some_and(|from| {
            matches!(from, Bound::Unbounded) || self.end != u64::MAX && first_id(from) <= 1
        }) {
            table.stats.table.add(RelationCounter::Scans, 1);
        }
        while let Some(from) = self.from.take() {
            if self.selecting.is_none() || !Box::pin(self.read_excerpt(table, first_id(&from), out)).await? {
                self.read_leaf(table, from, out).await?;
            }
            if self.from.is_none() {
                self.ahead.end(table.system.pool());
            }
            if out.len() >= enough || out.arena_len() >= BATCH_BYTES_MAX || yielding::should_yield() {
                break;
            }
        }
        if !self.unsettled.is_empty() {
            Box::pin(self.resolve_visibility(table, out)).await?;
        }
        // A scan of cached pages never waits, so it must yield explicitly.
        table.stats.table.add(RelationCounter::RowsRead, out.len() as u64);
        yielding::yield_if_due().await;
        Ok(true)
    }

    /// Appends the rows of the next leaf from a page filtered by storage, and advances the scan. Returns false if no usable
    /// filtered page exists.
    async fn read_excerpt(&mut self, table: &Table, from: u64, out: &mut RowBatch) -> Result<bool, TxnError> {
        self.selecting.take_if(|selecting| selecting.is_ineffective());
        let Some(selecting) = &mut self.selecting else { return Ok(false) };
        selecting.all_rows.clone_from(&self.all_rows);
        let Some((excerpt, unfiltered)) = selecting.excerpt_at(table, &self.snapshot, from).await? else {
            return Ok(false);
        };
        let before = out.len();
        let (ours, (mut entries, arena)) = (from..self.end.min(ROWS_END), out.parts_mut());
        let enter = |row, place| {
            if ours.contains(&row) {
                entries.push(RowId(row), place);
            }
        };
        let what = "storage returned a filtered page that cannot be decoded";
        let unpacked = excerpt.unpack(&selecting.selection, arena, enter);
        unpacked.map_err(|_| StorageError::Corrupt { page: table.tree.root, what })?;
        if let Some((page, selection)) = unfiltered.zip(self.all_rows.as_deref()) {
            let mut returned = before;
            let counted = page.unpack(selection, &mut Vec::new(), |row, _| {
                if out.id(returned) == Some(RowId(row)) {
                    returned += 1;
                } else if ours.contains(&row) {
                    self.omitted_rows.push(RowId(row));
                }
            });
            counted.map_err(|_| StorageError::Corrupt { page: table.tree.root, what })?;
        }
        table.stats.table.count_block(false);
        let next = excerpt.ids.end;
        self.from = ours.contains(&next).then(|| Bound::Included(row_key(next).to_vec()));
        Ok(true)
    }

    /// Appends the rows of the next leaf from the page cache, and advances the scan.
    async fn read_leaf(
        &mut self,
        table: &Table,
        from: Bound<Vec<u8>>,
        out: &mut RowBatch,
    ) -> Result<(), TxnError> {
        let system = &table.system;
        if self.selecting.is_none() {
            self.ahead.next(table, &from);
        }
        let start = out.arena_len();
        let mut copy = |out: &mut RowBatch| {
            let from = from.as_ref().map(Vec::as_slice);
            table.tree.copy_next_leaf(system.pool(), from, &mut self.next_leaf, out.arena())
        };
        let at_once = copy(out);
        table.stats.table.count_block(at_once.as_ref().is_ok_and(|leaf| leaf.guest.is_none()));
        let CopiedLeaf { first, next, guest } = match at_once {
            Ok(copied) => copied,
            Err(_) if self.selecting.is_some() => Box::pin(system.pool().run(|| copy(out))).await?,
            // On a cache miss, read the leaf and prefetch the following ones.
            Err(_) => Box::pin(self.ahead.read(table, &from, || copy(out))).await?,
        };
        let next = match next {
            Resume::Continue(next) => Some(next),
            Resume::Done | Resume::Stopped => None,
        };
        // The next leaf may start at a key that is shorter than a row id.
        let next_id = next.as_ref().map_or(ROWS_END, first_id);
        if next_id < self.end.min(ROWS_END) {
            self.from = next;
        } else {
            self.gap_end = next_id;
        }
        self.take_rows(system, first, start, out);
        self.ahead.passed(system.pool(), guest);
        Ok(())
    }

    /// Adds the rows of the leaf copied at arena offset `start` to the batch, beginning with entry `first`.
    fn take_rows(&mut self, system: &TransactionSystem, first: usize, start: usize, out: &mut RowBatch) {
        let is_tracked = self.snapshot.tracked.is_some();
        let (mut entries, arena) = out.parts();
        let Some(page) = arena[start..].first_chunk::<PAGE_SIZE>() else { return };
        let leaf = Leaf::new(page, first);
        let prefix = leaf.prefix();
        let base = prefix.iter().fold(0, |id, byte| id << 8 | u64::from(*byte));
        for (suffix, value) in leaf.entries() {
            let key = if prefix.is_empty() { suffix } else { prefix };
            if is_value(key) {
                return;
            }
            if prefix.len() + suffix.len() != size_of::<u64>() {
                continue;
            }
            let row = match *suffix {
                [only] => base << 8 | u64::from(only),
                [high, low] => base << 16 | u64::from(u16::from_be_bytes([high, low])),
                _ => suffix.iter().fold(base, |id, byte| id << 8 | u64::from(*byte)),
            };
            if row >= self.end {
                self.gap_end = row;
                return;
            }
            let Some((header, bytes)) = Header::split(&page[value.clone()]) else { continue };
            let (from, end) = (start + value.end - bytes.len(), start + value.end);
            match self.sees(system, &header) {
                Some(true) if !header.deleted => entries.push(RowId(row), from..end),
                Some(true) => {}
                Some(false) if header.undo.is_none() && !is_tracked => {}
                _ => {
                    self.unsettled.push(entries.len());
                    entries.push(RowId(row), start + value.start..end);
                }
            }
        }
    }

    /// Whether the snapshot sees this version, or `None` if that cannot be determined without reading a page.
    fn sees(&mut self, system: &TransactionSystem, header: &Header) -> Option<bool> {
        if header.txid == self.last.id {
            return Some(self.last.seen);
        }
        let outcome = system.cached_outcome(header.txid)?;
        let seen = TransactionSystem::is_visible(&self.snapshot, header, outcome);
        // Cache only committed transactions. The visibility of an in-progress one can depend on the command.
        if matches!(outcome, Outcome::Committed(_)) {
            self.last = Last { id: header.txid, seen };
        }
        Some(seen)
    }

    /// Finds the visible versions of rows whose newest version is invisible or of unknown visibility. No latches are held at this
    /// point.
    async fn resolve_visibility(&mut self, table: &Table, out: &mut RowBatch) -> Result<(), TxnError> {
        let mut gone = Vec::new();
        for at in self.unsettled.drain(..) {
            let (row, value) = out.get(at);
            let mut walk = VersionWalk::new(&table.tree, row.0, value)?;
            let found = table.system.pool().run(|| table.system.visible(&self.snapshot, &mut walk)).await?;
            if let (Some(tracked), Some(by)) = (&self.snapshot.tracked, found.skipped_writer) {
                tracked.skipped_version(table.oid, by)?;
            }
            yielding::yield_if_due_amortized().await;
            if found.visible.is_some() {
                out.replace(at, &walk.bytes);
            } else {
                gone.push(at);
            }
        }
        if !gone.is_empty() {
            out.remove(&gone);
        }
        Ok(())
    }
}
