//! Scans the key ranges of a B-tree index. An index-only scan produces a row from its entry if the visibility map allows that.

use sextant_catalog::{EntryDecoder, RowBatch};
use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::PrefetchWindow;
use sextant_planner::{AccessPath, IndexAccess, Scan};
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::stats::RelationCounter;
use sextant_tables::table::{EntryValues, IndexScan, RowId};
use sextant_tables::{table, yielding};
use sextant_values::large::whole_value;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlResult};

use super::decode::{decode_any, decode_large};
use super::discarded::{DiscardedRows, decoding};
use super::prefetch::prefetch_ranges;
use super::range::KeyRange;
use super::skip::SkipScan;
use super::{FAR, FETCH_MAX, FIRST_ROWS, ROWS_MAX, SOON, direction, index};
use crate::ExecCx;
use crate::eval::keep_last_if;

/// A batch of entries counts toward building a visibility map if at least this many of its rows are not in the map.
const UNMAPPED_ROWS_MIN: usize = 8;

/// A scan that may fetch its rows in table order sorts this many times the entries that it has read before, so that it reads more
/// rows from each leaf of the table.
const SORTED_ENTRIES_GROWTH: usize = 16;
const SORTED_ENTRIES_MAX: usize = 16_384;
/// Rows whose ids differ by at most this much are likely to share a leaf.
const NEAR_ROW_IDS: u64 = 32;

pub(super) struct IndexState {
    /// Whether the list of lookup values is short enough for index lookups. This determines which index is scanned.
    few: bool,
    ranges: std::vec::IntoIter<KeyRange>,
    /// For a skip scan, the source of further ranges.
    skip: Option<Box<SkipScan>>,
    current: Option<IndexScan>,
    entries: table::RowBatch,
    values: EntryValues,
    /// The positions of the entries in row id order. Empty if entries are visited in index order.
    by_row: Vec<u32>,
    at: usize,
    /// The number of entries that the scan has read.
    entries_read: usize,
    /// The position of the last row found, which speeds up the next lookup.
    near: PositionHint,
    /// Visible rows that were read together, and how many of them have been used.
    adjacent: (table::RowBatch, usize),
    /// The number of rows in the next batch.
    rows: usize,
    /// Whether the consumer is expected to need few rows.
    stops_early: bool,
    fetched_rows: u64,
    row_key: Vec<u8>,
    row_prefetch: PrefetchWindow,
    range_prefetch: PrefetchWindow,
}

impl IndexState {
    pub(super) fn new(
        access: &IndexAccess,
        few: bool,
        mut ranges: Vec<KeyRange>,
        first_rows: Option<usize>,
    ) -> IndexState {
        IndexState {
            few,
            skip: access.is_skip_scan().then(|| Box::new(SkipScan::new(std::mem::take(&mut ranges)))),
            ranges: ranges.into_iter(),
            current: None,
            entries: table::RowBatch::new(),
            values: EntryValues::default(),
            by_row: Vec::new(),
            at: 0,
            entries_read: 0,
            near: PositionHint::default(),
            adjacent: (table::RowBatch::new(), 0),
            rows: first_rows.unwrap_or(FIRST_ROWS),
            stops_early: first_rows.is_some(),
            fetched_rows: 0,
            row_key: Vec::new(),
            row_prefetch: PrefetchWindow::default(),
            range_prefetch: PrefetchWindow::default(),
        }
    }

    /// Boxes a new state. It takes the memory and the buffers of an earlier run of the same scan, if there was one.
    pub(super) fn in_place_of(mut self, earlier: Option<Box<IndexState>>) -> Box<IndexState> {
        let Some(mut place) = earlier else { return Box::new(self) };
        std::mem::swap(&mut self.entries, &mut place.entries);
        std::mem::swap(&mut self.values, &mut place.values);
        std::mem::swap(&mut self.by_row, &mut place.by_row);
        std::mem::swap(&mut self.adjacent.0, &mut place.adjacent.0);
        std::mem::swap(&mut self.row_key, &mut place.row_key);
        self.entries.clear();
        self.by_row.clear();
        self.adjacent.0.clear();
        *place = self;
        place
    }

    /// Returns the number of rows that an index-only scan has fetched since the last call.
    pub(super) fn take_fetched_rows(&mut self) -> u64 {
        std::mem::take(&mut self.fetched_rows)
    }

    /// Appends the rows of the next index entries. Returns false when the scan has ended.
    pub(super) async fn fill(
        &mut self,
        scan: &Scan,
        discarded: Option<&DiscardedRows>,
        cx: &mut ExecCx<'_>,
        bytes: &mut Vec<u8>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let Some(access) = index(scan, self.few) else { return Ok(false) };
        let index_only = scan.entry_decoder.as_ref().filter(|_| access.is_index_only);
        let mut large_bytes = 0;
        loop {
            // A short range is returned whole, because each batch has a cost in every node above.
            if !self.stops_early && self.is_at_end() && self.entries.len() <= 4 * FIRST_ROWS {
                self.rows = self.rows.max(self.entries.len() + 1);
            }
            let expected = (self.entries.len() - self.at).min(self.rows.saturating_sub(out.len()));
            out.reserve(expected);
            ids.reserve(expected);
            while self.at < self.entries.len() {
                let is_decoded = match index_only {
                    Some(decoder) => self.decode_entries(scan, decoder, cx, (ids, out)).await?,
                    None => false,
                };
                if !is_decoded {
                    self.fetched_rows += u64::from(index_only.is_some());
                    let decoded = decoding(scan, discarded, out.len());
                    if let Some((id, len)) = self.fetch_row((scan, decoded), access, cx, bytes, out).await? {
                        ids.push(id);
                        large_bytes += len;
                    }
                }
                if out.len() >= self.rows || large_bytes >= FETCH_MAX {
                    self.rows = (self.rows * 2).min(ROWS_MAX);
                    return Ok(true);
                }
            }
            if self.is_at_end() || !Box::pin(self.next_entries(scan, access, index_only, cx)).await? {
                return Ok(false);
            }
            if index_only.is_none() && scan.may_fetch_in_table_order && scan.locking.is_none() {
                self.extend_entries(scan).await?;
            }
            self.by_row.clear();
            let unmapped = (0..self.entries.len()).filter(|n| self.values.get(*n).is_none()).count();
            if index_only.is_some() && unmapped >= UNMAPPED_ROWS_MIN {
                scan.table.store.record_fetched_rows(&access.index.store, unmapped as u64);
            }
            if scan.may_fetch_in_table_order && unmapped > 1 {
                self.by_row.extend(0..self.entries.len() as u32);
                self.by_row.sort_by_key(|n| self.entries.id(*n as usize));
            }
            if index_only.is_none() {
                self.prefetch_first_rows(scan);
            }
        }
    }

    /// Issues CPU prefetches for the first rows of new entries if they are scattered. No earlier lookup has done that for them.
    fn prefetch_first_rows(&self, scan: &Scan) {
        let id = |at: usize| self.entries.id(self.position(at));
        if id(0).zip(id(1)).is_some_and(|(a, b)| a.0.abs_diff(b.0) > NEAR_ROW_IDS) {
            let (table, wanted) = (&scan.table.store, self.rows.min(self.entries.len()));
            (0..wanted.min(FAR + 2)).for_each(|at| table.prefetch(id(at), None));
            (0..wanted.min(SOON + 2)).for_each(|at| table.prefetch(None, id(at)));
        }
    }

    /// Adds further entries of a long range to the current ones.
    async fn extend_entries(&mut self, scan: &Scan) -> SqlResult<()> {
        let enough = self.entries_read.saturating_mul(SORTED_ENTRIES_GROWTH).min(SORTED_ENTRIES_MAX);
        if let Some(current) = self.current.as_mut().filter(|range| !self.stops_early && !range.is_done()) {
            Box::pin(current.extend_batch(&scan.table.store, &mut self.entries, enough)).await?;
        }
        self.entries_read += self.entries.len();
        Ok(())
    }

    /// Whether the current entries are known to be the last.
    fn is_at_end(&self) -> bool {
        self.current.as_ref().is_some_and(IndexScan::is_done) && self.ranges.len() == 0 && self.skip.is_none()
    }

    /// Returns the position in `entries` of the entry that is visited as number `at`.
    fn position(&self, at: usize) -> usize {
        self.by_row.get(at).map_or(at, |n| *n as usize)
    }

    /// Produces rows from the next entries, up to one whose row must be fetched. Returns false if that is the first.
    async fn decode_entries(
        &mut self,
        scan: &Scan,
        decoder: &EntryDecoder,
        cx: &mut ExecCx<'_>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let (first, eval, width) = (self.at, cx.eval_context(), scan.table.columns.len());
        while self.at < self.entries.len() && out.len() < self.rows {
            let n = self.position(self.at);
            let value = self.values.get(n).filter(|value| !value.is_empty() || !decoder.needs_values());
            let Some(value) = value else { break };
            let (id, key) = self.entries.get(n);
            self.at += 1;
            out.push_with(|data| {
                let start = data.len();
                data.resize_with(start + width, Datum::default);
                decoder.decode(key, value, &mut data[start..])?;
                if scan.outputs_row_id {
                    data.push(Datum::Int8(id.0.cast_signed()));
                }
                SqlResult::Ok(true)
            })?;
            if keep_last_if!(cx, &eval, &scan.remaining_filter, out) {
                ids.push(id);
            }
        }
        Ok(self.at > first)
    }

    /// Appends the row of the next entry, if it is visible, has the entry's key and passes the filter. Returns its id and the
    /// number of bytes fetched for its out-of-line values. `decoded` is the plan that says which columns are needed.
    async fn fetch_row(
        &mut self,
        (scan, decoded): (&Scan, &Scan),
        access: &IndexAccess,
        cx: &mut ExecCx<'_>,
        bytes: &mut Vec<u8>,
        out: &mut RowBatch,
    ) -> SqlResult<Option<(RowId, usize)>> {
        if let Some(upcoming) = self.row_prefetch.advance(self.at..self.entries.len()) {
            let to_fetch = upcoming.map(|at| self.position(at)).filter(|n| self.values.get(*n).is_none());
            let rows: Vec<_> = to_fetch.filter_map(|n| self.entries.id(n)).collect();
            Box::pin(scan.table.store.prefetch_rows_by_id(&rows)).await?;
        }
        if self.adjacent.1 == self.adjacent.0.len() && !access.is_index_only {
            self.read_adjacent(scan, self.rows.saturating_sub(out.len()), cx);
        }
        let (id, entry_key) = self.entries.get(self.position(self.at));
        self.at += 1;
        let bytes: &[u8] = if self.adjacent.0.id(self.adjacent.1) == Some(id) {
            yielding::yield_if_due_amortized().await;
            self.adjacent.1 += 1;
            self.adjacent.0.get(self.adjacent.1 - 1).1
        } else {
            if self.near.is_random_access() {
                let later = |rows: usize| self.entries.id(self.position(self.at + rows));
                scan.table.store.prefetch(later(FAR), later(SOON));
            }
            if !scan.table.store.get_with_hint(cx.snapshot, id, &mut self.near, bytes).await? {
                self.skip_deleted_rows(scan, cx);
                return Ok(None);
            }
            self.current.iter().for_each(|range| range.count(RelationCounter::RowsFetched, 1));
            bytes.as_slice()
        };
        // Entries of other versions also point to the row until they are vacuumed.
        let row_key = &mut self.row_key;
        let mut has_key = |row: &[Datum]| {
            row_key.clear();
            SqlResult::Ok(access.index.encode_key(row, row_key)?.is_some() && row_key == entry_key)
        };
        if has_large_values(bytes) {
            let Some(len) = Box::pin(decode_large(decoded, scan.filter.as_ref(), id, bytes, cx, out)).await?
            else {
                return Ok(None);
            };
            let row: Vec<Datum> = out.row(out.len() - 1).iter().map(whole_value).cloned().collect();
            if has_key(&row)? {
                return Ok(Some((id, len)));
            }
            out.pop();
            return Ok(None);
        }
        let is_fallback = matches!(scan.access, AccessPath::Adaptive(..)) && !self.few;
        let filter = if is_fallback { &scan.filter } else { &scan.remaining_filter };
        let is_current = out.push_with(|data| {
            let start = data.len();
            decode_any(decoded, id, bytes, data)?;
            has_key(&data[start..])
        })?;
        // The conditions that the key enforces may guard the others against errors, so the key is checked first.
        let passes = is_current && keep_last_if!(cx, &cx.eval_context(), filter, out);
        Ok(passes.then_some((id, 0)))
    }

    /// Reads the rows of up to `most` next entries at once, if these are likely to be in one leaf.
    fn read_adjacent(&mut self, scan: &Scan, most: usize, cx: &ExecCx<'_>) {
        let (entries, by_row) = (&self.entries, &self.by_row);
        let id = |at: usize| entries.id(by_row.get(at).map_or(at, |n| *n as usize));
        if id(self.at)
            .zip(id(self.at + 1))
            .is_some_and(|(a, b)| (1..=NEAR_ROW_IDS).contains(&b.0.wrapping_sub(a.0)))
        {
            let mut ids = (self.at..self.at + most).map_while(id);
            scan.table.store.read_adjacent(cx.snapshot, &mut ids, &mut self.near, &mut self.adjacent.0);
            self.adjacent.1 = 0;
            let count = self.adjacent.0.len() as u64;
            self.current.iter().for_each(|range| range.count(RelationCounter::RowsFetched, count));
        }
    }

    /// Passes over the entries of deleted rows that follow in the same leaf of the table. The head of a queue has many that await purge.
    fn skip_deleted_rows(&mut self, scan: &Scan, cx: &ExecCx<'_>) {
        if !cx.ctx.allows_fast_path(FastPath::DeletedRuns) {
            return;
        }
        let (entries, by_row) = (&self.entries, &self.by_row);
        let mut ids = (self.at..).map_while(|at| entries.id(by_row.get(at).map_or(at, |n| *n as usize)));
        let count = scan.table.store.count_deleted(cx.snapshot, &mut ids, &mut self.near);
        if count > 0 {
            FastPath::DeletedRuns.count_use();
            self.at += count;
        }
    }

    async fn next_entries(
        &mut self,
        scan: &Scan,
        access: &IndexAccess,
        index_only: Option<&EntryDecoder>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<bool> {
        let table = &scan.table.store;
        loop {
            self.at = 0;
            if let Some(current) = &mut self.current {
                let has_entries = match index_only {
                    Some(decoder) => {
                        let values = (&mut self.values, decoder.needs_values());
                        current
                            .next_batch_with_values((table, cx.snapshot), &mut self.entries, values)
                            .await?
                    }
                    None => current.next_batch(table, &mut self.entries).await?,
                };
                if has_entries {
                    return Ok(true);
                }
                self.current = None;
            }
            if let Some(upcoming) = self.range_prefetch.advance(0..self.ranges.len()) {
                Box::pin(prefetch_ranges(scan, access, &self.ranges.as_slice()[upcoming])).await?;
            }
            let Some((lower, upper)) = self.ranges.next() else {
                self.entries.clear();
                let Some(skip) = &mut self.skip else { return Ok(false) };
                let Some(ranges) = Box::pin(skip.next_ranges(access, table, cx)).await? else {
                    return Ok(false);
                };
                self.ranges = ranges.into_iter();
                continue;
            };
            let range = IndexScan::new(cx.snapshot, &access.index.store, lower, upper, direction(access))
                .with_complete_bounds(access.equality_prefix.len() == access.index.columns.len());
            let may_stop = self.stops_early || !scan.may_fetch_in_table_order;
            self.current = Some(if may_stop { range.starting_with_at_most(self.rows + 1) } else { range });
        }
    }
}
