//! Scans through an index method. The method yields candidates, so every row is checked against all conditions. For an ordered scan,
//! the method gives lower bounds of the distances, and a row waits until no later candidate can be nearer. A vector search whose filter
//! rejects nearly all candidates reads the table instead, once they have cost as much as that.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashSet};

use sextant_catalog::{IndexEntryKind, RowBatch};
use sextant_expr::{Expr, KeyCx, SortKey};
use sextant_functions::similarity_threshold;
use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::PrefetchWindow;
use sextant_planner::{MethodAccess, Scan};
use sextant_tables::stats::RelationCounter;
use sextant_tables::table::method::{
    Accuracy, Candidate, Candidates, IndexCondition, IndexOperation, IndexQuery, IndexStorage,
};
use sextant_tables::table::{RowId, TableScan};
use sextant_tables::yielding;
use sextant_values::{Comparison, Datum, SqlResult, key};

use super::sequential::Reading;
use super::{FAR, FETCH_MAX, FIRST_ROWS, ROWS_MAX, ROWS_PER_LOOKUP, SOON, fetch_row};
use crate::ExecCx;
use crate::limit::RowLimit;

/// A scan is abandoned if it finds more than this many candidates, and a quarter of the table.
const ALWAYS_FEW: usize = 1000;
const ALWAYS_FEW_IF_TRACKED: usize = 100_000;
/// The share by which two distances may differ through rounding alone.
const SAME_DISTANCE: f64 = 0.005;

/// A running scan through an index method.
pub(crate) struct MethodScan {
    source: Box<dyn Candidates>,
    accuracy: Accuracy,
    /// The current batch of candidates, in reverse order.
    candidates: Vec<Candidate>,
    /// The distance below which no later batch is expected to have rows, or `None` after the last batch.
    floor: Option<f64>,
    /// The distance beyond which the scan's filter rejects every row.
    distance_max: f64,
    /// The number of further rejected candidates after which the table is read instead, if the search is one that may do so.
    rejections_left: Option<u64>,
    /// The rows fetched so far, if the source may repeat them.
    seen: Option<HashSet<RowId>>,
    nearest: Nearest,
    /// The position of the last row found, which speeds up the next lookup.
    near: PositionHint,
    /// The maximum number of rows in the next batch.
    batch: usize,
    prefetch: PrefetchWindow,
}

/// The rows of an ordered scan that wait for their turn.
#[derive(Default)]
struct Nearest {
    /// The sort key of each row's distance, and its position in `rows`.
    queue: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
    /// A row without a finite distance waits for the end of the scan, so its values are not kept.
    rows: Vec<(RowId, f64, Option<Vec<Datum>>)>,
    /// The sort key of the last row returned.
    last: Vec<u8>,
    /// The number of rows to find before any is returned, because an approximate search may find nearer ones later.
    least_rows: usize,
}

fn evaluate(operation: &IndexOperation<Expr>, cx: &KeyCx<'_>) -> SqlResult<IndexOperation<Datum>> {
    Ok(IndexOperation {
        column: operation.column,
        operator: operation.operator,
        operand: cx.value(&operation.operand)?.into_owned(),
    })
}

fn evaluate_condition(condition: &IndexCondition<Expr>, cx: &KeyCx<'_>) -> SqlResult<IndexCondition<Datum>> {
    let each = |parts: &[_]| parts.iter().map(|part| evaluate_condition(part, cx)).collect::<SqlResult<_>>();
    Ok(match condition {
        IndexCondition::One(operation) => IndexCondition::One(evaluate(operation, cx)?),
        IndexCondition::All(parts) => IndexCondition::All(each(parts)?),
        IndexCondition::Any(ways) => IndexCondition::Any(each(ways)?),
    })
}

/// Returns the upper bound that the scan's filter sets on the distance by which it is ordered, with room for rounding.
fn distance_max(scan: &Scan, access: &MethodAccess, keys: &KeyCx<'_>) -> Option<f64> {
    let (by, _) = access.order.as_ref()?;
    let bound = |condition: &Expr| {
        let (distance, limit) = match condition {
            Expr::Compare(Comparison::Lt | Comparison::Le, _, pair) => (&pair.0, &pair.1),
            Expr::Compare(Comparison::Gt | Comparison::Ge, _, pair) => (&pair.1, &pair.0),
            _ => return None,
        };
        (*distance == by.expr && limit.is_runtime_constant()).then_some(())?;
        let Datum::Float8(limit) = *keys.value(limit).ok()? else { return None };
        limit.is_finite().then(|| limit + limit.abs() * SAME_DISTANCE)
    };
    match scan.filter.as_ref()? {
        Expr::And(conditions) => conditions.iter().filter_map(bound).reduce(f64::min),
        condition => bound(condition),
    }
}

fn storage<'a>(scan: &'a Scan, access: &'a MethodAccess) -> IndexStorage<'a> {
    IndexStorage { index: &access.index.store, table: &scan.table.store }
}

impl MethodScan {
    /// Starts the scan. Returns `None` if so many rows match that a sequential scan is faster.
    pub(crate) async fn start(
        scan: &Scan,
        access: &MethodAccess,
        (first_rows, row_limit): (Option<usize>, Option<RowLimit>),
        keys: &KeyCx<'_>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<Option<MethodScan>> {
        let (at, ctx) = (storage(scan, access), cx.ctx);
        let wanted_rows = row_limit.map_or(usize::MAX, |limit| limit.count);
        let Some(method) = at.index.method() else { return Ok(None) };
        let (condition, order) = {
            let parts = access.conditions.iter().map(|(_, condition)| evaluate_condition(condition, keys));
            (
                IndexCondition::All(parts.collect::<SqlResult<_>>()?),
                access.order.as_ref().map(|(_, by)| evaluate(by, keys)).transpose()?,
            )
        };
        // All distances from NULL are NULL, so the rows are sorted in any order.
        if order.as_ref().is_some_and(|by| by.operand.is_null()) {
            return Ok(None);
        }
        let (setting, threshold) =
            (|name: &str| ctx.setting(name), |operator: &str| similarity_threshold(ctx, operator));
        let query = IndexQuery { condition, order, wanted_rows, setting: &setting, threshold: &threshold };
        let Some(source) = method.scan(at, cx.snapshot, &query).await? else { return Ok(None) };
        let accuracy = match source.accuracy() {
            Accuracy::Approximate if row_limit.is_some_and(|limit| limit.is_sorted_again) => {
                Accuracy::Relaxed
            }
            own => own,
        };
        let rejections_left = match access.index.entries {
            IndexEntryKind::Vectors => {
                Some((at.table.max_stored_rows().await? / ROWS_PER_LOOKUP).max(ALWAYS_FEW as u64))
            }
            _ => None,
        };
        let mut started = MethodScan {
            rejections_left,
            accuracy,
            candidates: Vec::new(),
            floor: Some(f64::NEG_INFINITY),
            distance_max: distance_max(scan, access, keys).unwrap_or(f64::INFINITY),
            seen: source.may_repeat_rows().then(HashSet::new),
            nearest: Nearest {
                least_rows: if accuracy == Accuracy::Exact { 0 } else { wanted_rows },
                ..Nearest::default()
            },
            near: PositionHint::default(),
            batch: first_rows.unwrap_or(FIRST_ROWS).clamp(1, ROWS_MAX),
            prefetch: PrefetchWindow::default(),
            source,
        };
        let wants_all = access.order.is_none() && first_rows.is_none() && started.seen.is_some();
        // A sequential scan would make a serializable transaction conflict with every writer of the table.
        let few = if cx.snapshot.is_tracked() { ALWAYS_FEW_IF_TRACKED } else { ALWAYS_FEW };
        Ok((!wants_all || started.collect_in_table_order(at, few).await?).then_some(started))
    }

    /// Reads all candidates and sorts them by row. Returns false if there are too many.
    async fn collect_in_table_order(&mut self, at: IndexStorage<'_>, few: usize) -> SqlResult<bool> {
        while self.source.next_batch(at, &mut self.candidates).await?.is_some() {
            if self.candidates.len() > few
                && self.candidates.len() as u64 > at.table.row_count_upper_bound().await? / 4
            {
                return Ok(false);
            }
        }
        at.table.stats.index(at.index.oid).add(RelationCounter::RowsRead, self.candidates.len() as u64);
        self.candidates.sort_unstable_by_key(|candidate| Reverse(candidate.row));
        self.candidates.dedup_by_key(|candidate| candidate.row);
        (self.floor, self.seen) = (None, None);
        Ok(true)
    }

    /// Returns the next candidate that has not been fetched, if the current or the next batch has one.
    async fn next_candidate(&mut self, at: IndexStorage<'_>) -> SqlResult<Option<Candidate>> {
        yielding::yield_if_due_amortized().await;
        if self.candidates.is_empty() {
            let floor = self.source.next_batch(at, &mut self.candidates).await?;
            // A search that ends with its first batch, as settings may demand, must not find more rows.
            self.rejections_left.take_if(|_| floor.is_none() && self.floor == Some(f64::NEG_INFINITY));
            let is_too_far = |distance: f64| distance > self.distance_max;
            let is_past_limit = match self.accuracy {
                Accuracy::Exact => floor.is_some_and(is_too_far),
                // One far candidate says little about later batches.
                _ => self.candidates.iter().map(|one| one.distance).reduce(f64::min).is_some_and(is_too_far),
            };
            self.floor = floor.filter(|_| !is_past_limit);
            self.candidates.reverse();
            // The posting lists of GIN count their entries themselves.
            let read = if self.seen.is_some() { self.candidates.len() } else { 0 };
            at.table.stats.index(at.index.oid).add(RelationCounter::RowsRead, read as u64);
        }
        if let Some(upcoming) = self.prefetch.advance(0..self.candidates.len()) {
            let rows: Vec<_> =
                self.candidates.iter().rev().take(upcoming.len()).map(|next| next.row).collect();
            Box::pin(at.table.prefetch_rows_by_id(&rows)).await?;
        }
        if self.near.is_random_access() {
            let later = |rows: usize| self.candidates.iter().nth_back(rows).map(|next| next.row);
            at.table.prefetch(later(FAR), later(SOON));
        }
        Ok(self.candidates.pop().filter(|next| self.seen.as_mut().is_none_or(|seen| seen.insert(next.row))))
    }

    /// Queues the last row of `out`, which was fetched for `candidate`. If the candidate is a nearer version of the row, the row is
    /// left for its own entry instead, so that it does not pass for one of the nearest.
    async fn queue_last_row(
        &mut self,
        (candidate, by): (Candidate, &SortKey),
        out: &mut RowBatch,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let row = out.rows().last().unwrap_or_default().to_vec();
        out.pop();
        let (distance, accuracy) = (cx.value(&by.expr, &row).await?, self.accuracy);
        let is_farther = |distance: f64| distance - candidate.distance > distance.abs() * SAME_DISTANCE;
        if accuracy != Accuracy::Exact
            && is_farther(distance.magnitude())
            && let Expr::Call(call) = &by.expr
            && let Some(indexed) = call.args.iter().find(|operand| !operand.is_runtime_constant())
        {
            let value = cx.value(indexed, &row).await?;
            if self.source.distance_of_entry(&value).is_some_and(is_farther)
                && let Some(seen) = &mut self.seen
            {
                seen.remove(&candidate.row);
                return Ok(());
            }
        }
        self.nearest.push((candidate.row, Some(row)), (by, accuracy), &distance);
        Ok(())
    }

    /// Ends the search, and queues all matching rows that it has not fetched. They are fetched again in their turn.
    async fn queue_rest_of_table(&mut self, scan: &Scan, by: &SortKey, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        (self.floor, self.candidates) = (None, Vec::new());
        let (mut reading, mut ids) = (Reading::new(TableScan::new(cx.snapshot.clone())), Vec::new());
        while !reading.is_used_up() || reading.next(scan, None, cx).await? {
            yielding::yield_if_due().await;
            let mut rows = RowBatch::new(scan.width());
            reading.take(scan, None, (&mut ids, &mut rows), usize::MAX, cx).await?;
            for (id, row) in ids.iter().zip(rows.rows()) {
                if !self.seen.as_ref().is_some_and(|seen| seen.contains(id)) {
                    self.nearest.push((*id, None), (by, self.accuracy), &cx.value(&by.expr, row).await?);
                }
            }
        }
        Ok(())
    }

    fn has_candidates(&self) -> bool {
        !self.candidates.is_empty() || self.floor.is_some()
    }

    /// Whether the nearest waiting row comes before all rows that are still to be fetched.
    fn is_nearest_known(&self) -> bool {
        let Some(Reverse((_, n))) = self.nearest.queue.peek() else { return false };
        let (distance, next) =
            (self.nearest.rows[*n].1, self.candidates.last().map(|next| next.distance).or(self.floor));
        next.is_none_or(|next| {
            distance <= next && distance < f64::INFINITY && self.nearest.rows.len() >= self.nearest.least_rows
        })
    }

    /// Appends rows that pass the filter to `out`. Returns false when the scan has ended.
    pub(crate) async fn fill(
        &mut self,
        scan: &Scan,
        access: &MethodAccess,
        cx: &mut ExecCx<'_>,
        bytes: &mut Vec<u8>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let mut fetched = 0;
        while out.len() < self.batch && (fetched < FETCH_MAX || out.is_empty()) {
            if self.is_nearest_known() {
                let Some((id, row)) = self.nearest.pop() else { continue };
                match row {
                    Some(row) => out.push(row),
                    None => {
                        fetched += fetch_row(scan, cx, (id, &mut self.near), bytes, out).await?.unwrap_or(0)
                    }
                }
                ids.resize(out.len(), id);
            } else if !self.has_candidates() {
                return Ok(false);
            } else if let (Some(0), Some((key, _))) = (self.rejections_left, &access.order) {
                Box::pin(self.queue_rest_of_table(scan, key, cx)).await?;
            } else if let Some(candidate) = self.next_candidate(storage(scan, access)).await? {
                let Some(len) = fetch_row(scan, cx, (candidate.row, &mut self.near), bytes, out).await?
                else {
                    self.rejections_left = self.rejections_left.map(|left| left.saturating_sub(1));
                    continue;
                };
                fetched += len;
                match &access.order {
                    Some((key, _)) => self.queue_last_row((candidate, key), out, cx).await?,
                    None => ids.push(candidate.row),
                }
            }
        }
        self.batch = (self.batch * 2).min(ROWS_MAX);
        Ok(true)
    }
}

impl Nearest {
    /// Queues a row, unless it must be left out because a farther one has been returned.
    fn push(
        &mut self,
        (id, row): (RowId, Option<Vec<Datum>>),
        (by, accuracy): (&SortKey, Accuracy),
        distance: &Datum,
    ) {
        let mut sort_key = Vec::new();
        key::encode(distance, by.ty, by.order, &mut sort_key);
        if accuracy != Accuracy::Approximate || sort_key >= self.last {
            self.queue.push(Reverse((sort_key, self.rows.len())));
            self.rows.push((id, distance.magnitude(), row.filter(|_| distance.magnitude() < f64::INFINITY)));
        }
    }

    fn pop(&mut self) -> Option<(RowId, Option<Vec<Datum>>)> {
        let Reverse((sort_key, n)) = self.queue.pop()?;
        self.last = sort_key;
        Some((self.rows[n].0, self.rows[n].2.take()))
    }
}
