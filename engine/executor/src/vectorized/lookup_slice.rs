//! Joins a slice of left rows by looking up all their keys at once. A slice has no effect but its result, so on anything unexpected,
//! such as an evaluation error or an out-of-line value, the row executor can join its rows again.

use std::ops::Range;

use sextant_catalog::{IndexInfo, RowBatch};
use sextant_expr::rel::JoinKind;
use sextant_tables::table::{EntryRow, KeyBatchOptions, KeyBatchRefusal, KeyMatches, RowId};
use sextant_tables::txn::TxnError;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlError, key};

use super::lookup_plan::LookupPlan;
use crate::scan::decode::decode_any;
use crate::scan::range::{Key, to_key};
use crate::short_bytes::are_equal;

/// The most index entries of a slice.
const ENTRIES_MAX: usize = 4096;
/// The most bytes of a slice's fetched rows, and of its output.
pub(super) const BYTES_MAX: usize = 2 << 20;
/// Toward the size of a slice, a left row or an index entry counts like this many bytes.
const STEP_BYTES: usize = 512;
/// The number of entries that a semi or anti join with a filter first reads for each key.
const FIRST_ENTRIES: usize = 8;
/// The factor by which it reads more for the keys that have no match among those.
const ENTRIES_GROWTH: usize = 8;

/// The reason why a slice has no result.
pub(super) enum SliceFailure {
    /// A smaller slice may succeed.
    TooLarge,
    /// The row executor must join the rows.
    Unsupported,
    Storage(SqlError),
}

impl From<TxnError> for SliceFailure {
    fn from(error: TxnError) -> SliceFailure {
        SliceFailure::Storage(error.into())
    }
}

/// What the scan of the right side has done for some left rows.
#[derive(Default, Clone, Copy)]
pub(super) struct ScanCounts {
    pub(super) rows: u64,
    pub(super) removed: u64,
    /// The rows that had to be fetched from the table.
    pub(super) fetched: u64,
}

impl ScanCounts {
    pub(super) fn add(&mut self, more: ScanCounts) {
        self.rows += more.rows;
        self.removed += more.removed;
        self.fetched += more.fetched;
    }
}

/// The output of a slice.
pub(super) struct JoinedSlice {
    pub(super) rows: RowBatch,
    pub(super) counts: ScanCounts,
    /// The size of the slice, in bytes, by its memory or by its work.
    pub(super) size: usize,
}

/// Joins the rows of `left`, and keeps their order.
pub(super) async fn join_slice(plan: &LookupPlan, left: &RowBatch) -> Result<JoinedSlice, SliceFailure> {
    let index = &*plan.scan.batched_key_access().ok_or(SliceFailure::Unsupported)?.index;
    let mut join = SliceJoin {
        plan,
        index,
        left,
        out: RowBatch::new(left.width() + plan.outputs.len()),
        out_bytes: 0,
        fetched_bytes: 0,
        steps: 0,
        counts: ScanCounts::default(),
        right: Vec::new(),
        row_key: Vec::new(),
    };
    let keys = join.encode_keys().await?;
    let rows: Vec<usize> = (0..left.len()).collect();
    if plan.kind.outputs_left_only() {
        join.test_all(&keys, rows).await?;
    } else {
        join.join_rows(&keys, &rows, usize::MAX).await?;
        // The filter may have left most of the reserved rows unused.
        if join.out.len() < join.counts.removed as usize {
            join.out.shrink_to_fit();
        }
    }
    let size = (join.steps.max(left.len()) * STEP_BYTES).max(join.out_bytes).max(join.fetched_bytes);
    Ok(JoinedSlice { rows: join.out, counts: join.counts, size })
}

/// The encoded key of each left row. A row that can match nothing has an empty one.
struct LeftKeys {
    bytes: Vec<u8>,
    places: Vec<Range<usize>>,
}

impl LeftKeys {
    fn get(&self, row: usize) -> &[u8] {
        &self.bytes[self.places[row].clone()]
    }

    /// Returns the distinct keys of `rows` in order, and for each of the rows the number of its key.
    fn sorted(&self, rows: &[usize]) -> (Vec<&[u8]>, Vec<Option<usize>>) {
        let mut keys: Vec<(&[u8], usize)> =
            rows.iter().enumerate().map(|(n, row)| (self.get(*row), n)).collect();
        keys.retain(|(key, _)| !key.is_empty());
        keys.sort_unstable_by_key(|(key, _)| *key);
        let (mut distinct, mut numbers) = (Vec::with_capacity(keys.len()), vec![None; rows.len()]);
        for (key, n) in keys {
            if distinct.last() != Some(&key) {
                distinct.push(key);
            }
            numbers[n] = Some(distinct.len() - 1);
        }
        (distinct, numbers)
    }
}

struct SliceJoin<'a> {
    plan: &'a LookupPlan,
    index: &'a IndexInfo,
    left: &'a RowBatch,
    out: RowBatch,
    out_bytes: usize,
    fetched_bytes: usize,
    /// The number of entries that have been read or paired with a left row.
    steps: usize,
    counts: ScanCounts,
    /// The current right row, with all columns of the scan.
    right: Vec<Datum>,
    row_key: Vec<u8>,
}

impl SliceJoin<'_> {
    async fn encode_keys(&self) -> Result<LeftKeys, SliceFailure> {
        let mut keys = LeftKeys { bytes: Vec::new(), places: Vec::with_capacity(self.left.len()) };
        let mut pace = YieldCheck::default();
        for n in 0..self.left.len() {
            if pace.should_yield() {
                yielding::yield_if_due().await;
            }
            let start = keys.bytes.len();
            if !self.encode_key(self.left.row(n), &mut keys.bytes)? {
                keys.bytes.truncate(start);
            }
            if keys.bytes.len() > BYTES_MAX {
                return Err(SliceFailure::TooLarge);
            }
            keys.places.push(start..keys.bytes.len());
        }
        Ok(keys)
    }

    /// Appends the key of a left row. Returns false if no entry can have it.
    fn encode_key(&self, left: &[Datum], out: &mut Vec<u8>) -> Result<bool, SliceFailure> {
        let (eval, mut is_possible) = (self.plan.eval_context(left), true);
        for (expr, part) in self.plan.keys.iter().zip(&self.index.columns) {
            let value = expr.start(&[], &eval).map_err(|_| SliceFailure::Unsupported)?;
            match to_key(&value, part.ty) {
                Key::Exact(value) => key::encode(&value, part.ty, part.order, out),
                Key::Below | Key::Above | Key::Null => is_possible = false,
            }
        }
        Ok(is_possible)
    }

    /// Runs a semi or anti join. One match decides a row, so only the undecided rows read further entries.
    async fn test_all(&mut self, keys: &LeftKeys, mut rows: Vec<usize>) -> Result<(), SliceFailure> {
        let mut is_kept = vec![false; self.left.len()];
        let mut entries = if self.plan.filter.is_some() { FIRST_ENTRIES } else { 1 };
        while !rows.is_empty() {
            let mut undecided = Vec::new();
            for (row, has_match) in rows.iter().zip(self.join_rows(keys, &rows, entries).await?) {
                match has_match {
                    Some(has_match) => is_kept[*row] = has_match == (self.plan.kind == JoinKind::Semi),
                    None => undecided.push(*row),
                }
            }
            (rows, entries) = (undecided, entries.saturating_mul(ENTRIES_GROWTH));
        }
        self.out.reserve(is_kept.iter().filter(|is_kept| **is_kept).count());
        for (row, _) in self.left.rows().zip(is_kept).filter(|(_, is_kept)| *is_kept) {
            self.out.push(row.iter().cloned());
        }
        Ok(())
    }

    async fn look_up(&mut self, keys: &[&[u8]], entries_per_key: usize) -> Result<KeyMatches, SliceFailure> {
        let (plan, index) = (self.plan, self.index);
        let options = KeyBatchOptions {
            entries_per_key,
            entries_max: ENTRIES_MAX,
            bytes_max: BYTES_MAX,
            is_index_only: plan.scan.entry_decoder.is_some(),
            needs_values: plan.scan.entry_decoder.as_ref().is_some_and(|decoder| decoder.needs_values()),
        };
        let found =
            index.store.look_up_batch((&plan.scan.table.store, &plan.snapshot), keys, options).await?;
        let found = found.map_err(|refusal| match refusal {
            KeyBatchRefusal::TooLarge => SliceFailure::TooLarge,
            KeyBatchRefusal::NeedsScan => SliceFailure::Unsupported,
        })?;
        self.fetched_bytes = self.fetched_bytes.max(found.fetched_bytes());
        Ok(found)
    }

    /// Pairs each of `rows` with the first entries of its key, and adds the output of an inner or left join. Returns for each row
    /// whether it has a match, or `None` if that depends on later entries.
    async fn join_rows(
        &mut self,
        keys: &LeftKeys,
        rows: &[usize],
        entries_per_key: usize,
    ) -> Result<Vec<Option<bool>>, SliceFailure> {
        let (distinct, numbers) = keys.sorted(rows);
        let found = self.look_up(&distinct, entries_per_key).await?;
        let (kind, all_left) = (self.plan.kind, self.left);
        let (mut results, mut pairs, mut pace) = (Vec::with_capacity(rows.len()), 0, YieldCheck::default());
        if !kind.outputs_left_only() {
            let least = usize::from(kind == JoinKind::Left);
            let of_row =
                |number: &Option<usize>| number.map_or(0, |key| found.entry_count_of(key)).max(least);
            let most = BYTES_MAX / (self.out.width().max(1) * size_of::<Datum>());
            self.out.reserve(numbers.iter().map(of_row).sum::<usize>().min(most));
        }
        for (row, number) in rows.iter().zip(numbers) {
            let (left, mut counts) = (all_left.row(*row), ScanCounts::default());
            let (key, entries) = number.map_or((0, 0), |key| (key, found.entry_count_of(key)));
            for n in 0..entries {
                if pace.should_yield() {
                    yielding::yield_if_due().await;
                }
                pairs += 1;
                self.pair(left, found.entry(key, n), &mut counts)?;
                if counts.rows > 0 && kind.outputs_left_only() {
                    break;
                }
            }
            if counts.rows == 0 && number.is_some_and(|key| found.is_truncated(key)) {
                results.push(None);
                continue;
            }
            if counts.rows == 0 && kind == JoinKind::Left {
                let nulls = std::iter::repeat_n(Datum::Null, self.plan.outputs.len());
                self.out.push(left.iter().cloned().chain(nulls));
                self.out_bytes += self.out.width() * size_of::<Datum>();
            }
            results.push(Some(counts.rows > 0));
            self.counts.add(counts);
        }
        self.steps += found.entry_count().max(pairs);
        Ok(results)
    }

    /// Tests whether the row of an entry matches `left`, and if so adds the pair to the output of an inner or left join.
    fn pair(
        &mut self,
        left: &[Datum],
        (id, key, row): (RowId, &[u8], EntryRow<'_>),
        counts: &mut ScanCounts,
    ) -> Result<(), SliceFailure> {
        let plan = self.plan;
        counts.fetched += u64::from(!matches!(row, EntryRow::Covered(_)));
        let Some(bytes) = self.decode(id, key, row)? else { return Ok(()) };
        if let Some(filter) = &plan.filter
            && !filter
                .start_test(&self.right, &plan.eval_context(left))
                .map_err(|_| SliceFailure::Unsupported)?
        {
            counts.removed += 1;
            return Ok(());
        }
        counts.rows += 1;
        if plan.kind.outputs_left_only() {
            return Ok(());
        }
        let right = &mut self.right;
        let outputs = plan.outputs.iter().map(|n| n.map_or(Datum::Null, |n| std::mem::take(&mut right[n])));
        self.out.push(left.iter().cloned().chain(outputs));
        // The values of the left row are shared, and not copied.
        self.out_bytes += self.out.width() * size_of::<Datum>() + bytes;
        if self.out_bytes > BYTES_MAX { Err(SliceFailure::TooLarge) } else { Ok(()) }
    }

    /// Makes the row of an entry the current right row, and returns its stored size. Returns `None` if the entry is stale.
    fn decode(&mut self, id: RowId, key: &[u8], row: EntryRow<'_>) -> Result<Option<usize>, SliceFailure> {
        let (scan, unsupported) = (&*self.plan.scan, |_: SqlError| SliceFailure::Unsupported);
        Datum::truncate_list(&mut self.right, 0);
        match (row, &scan.entry_decoder) {
            (EntryRow::Invisible, _) => Ok(None),
            (EntryRow::Fetched(bytes), _) if !has_large_values(bytes) => {
                decode_any(scan, id, bytes, &mut self.right).map_err(unsupported)?;
                self.row_key.clear();
                let is_indexed =
                    self.index.encode_key(&self.right, &mut self.row_key).map_err(unsupported)?;
                Ok((is_indexed.is_some() && are_equal(&self.row_key, key)).then_some(bytes.len()))
            }
            (EntryRow::Covered(value), Some(decoder)) => {
                self.right.resize_with(scan.table.columns.len(), Datum::default);
                decoder.decode(key, value, &mut self.right).map_err(unsupported)?;
                self.right.extend(scan.outputs_row_id.then_some(Datum::Int8(id.0.cast_signed())));
                Ok(Some(key.len() + value.len()))
            }
            _ => Err(SliceFailure::Unsupported),
        }
    }
}
