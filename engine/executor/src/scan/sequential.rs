//! Sequential scans in the row executor. As much of the filter as possible runs on vectors, so that only the rows that
//! pass it are decoded.

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_planner::{NodeCounter, Scan};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table::{RowId, TableScan};
use sextant_tables::yielding::YieldCheck;
use sextant_tables::{table, yielding};
use sextant_values::SqlResult;
use sextant_values::row::has_large_values;

use super::decode::{decode_any, decode_large};
use super::discarded::{DiscardedRows, decoding};
use super::sample::Sample;
use super::{FETCH_MAX, FIRST_ROWS};
use crate::ExecCx;
use crate::eval::keep_last_if;
use crate::vectorized::{ROWS, VectorFilter, count_omitted_rows, storage_pushdown};

/// The state of a sequential scan.
pub(super) struct Reading {
    scan: TableScan,
    /// The encoded rows of one or more leaf pages.
    batch: table::RowBatch,
    /// The number of rows of `batch` that have been consumed, or that the vectorized filter has tested.
    taken: usize,
    /// The positions of rows that have passed the vectorized filter and that the row executor must still test.
    candidates: std::vec::IntoIter<u32>,
    sieve: VectorFilterState,
    /// The random test with which the filter starts. It is looked for when the vectorized filter is compiled.
    sample: Option<Box<Sample>>,
    /// The row id ranges to scan after the current one, if only part of the table is read.
    parts: std::vec::IntoIter<(RowId, RowId)>,
}

/// The state of a sequential scan's vectorized filter.
enum VectorFilterState {
    /// The filter is not compiled yet, because that pays off only from the second batch.
    Later,
    No,
    Yes(Box<VectorFilter>),
}

impl Reading {
    pub(super) fn new(scan: TableScan) -> Reading {
        Reading {
            scan,
            batch: table::RowBatch::new(),
            taken: 0,
            candidates: Vec::new().into_iter(),
            sieve: VectorFilterState::Later,
            sample: None,
            parts: Vec::new().into_iter(),
        }
    }

    /// Sets the row id ranges to scan after the first.
    pub(super) fn followed_by(self, parts: std::vec::IntoIter<(RowId, RowId)>) -> Reading {
        Reading { parts, ..self }
    }

    pub(super) fn compile_filter_again(&mut self) {
        self.sieve = VectorFilterState::Later;
    }

    /// Whether all buffered rows have been consumed.
    pub(super) fn is_used_up(&self) -> bool {
        self.taken == self.batch.len() && self.candidates.as_slice().is_empty()
    }

    /// Configures the table scan with the filter and columns to push down to storage nodes.
    fn select(&mut self, scan: &Scan, cx: &ExecCx<'_>) {
        let is_forced = cx.ctx.execution_paths().storage_filters == ExecutionPathSwitch::Force;
        if cx.statistics.is_some() {
            count_omitted_rows(scan, &mut self.scan);
        }
        self.scan.offer_or_force_pushdown(is_forced, || storage_pushdown(scan, cx));
    }

    /// Buffers the next rows. The first call reads only one leaf, because a few rows may be enough.
    pub(super) async fn next(
        &mut self,
        scan: &Scan,
        wanted: Option<&Expr>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<bool> {
        self.taken = 0;
        let is_worth_it = match cx.ctx.execution_paths().vectorized {
            ExecutionPathSwitch::Auto => !self.batch.is_empty(),
            ExecutionPathSwitch::Force => true,
            ExecutionPathSwitch::Off => false,
        };
        // A filter can be compiled once a row has needed its subqueries.
        let is_pending = has_pending_subquery(scan, cx);
        if is_worth_it && !is_pending && matches!(self.sieve, VectorFilterState::Later) {
            let sieve = VectorFilter::new(scan, wanted, &cx.eval_context());
            self.sieve = sieve.map_or(VectorFilterState::No, |sieve| VectorFilterState::Yes(Box::new(sieve)));
            self.sample =
                scan.filter.as_ref().and_then(|all| Sample::of(all, &cx.eval_context())).map(Box::new);
        }
        if !(is_pending && self.batch.is_empty()) {
            self.select(scan, cx);
        }
        let enough = if matches!(self.sieve, VectorFilterState::Yes(_)) { ROWS } else { 1 };
        while !self.scan.next_rows(&scan.table.store, &mut self.batch, enough).await? {
            let Some((from, end)) = self.parts.next() else { return Ok(false) };
            self.scan = TableScan::for_range(cx.snapshot.clone(), from, end);
        }
        cx.count_removed(self.scan.take_omitted_rows());
        Ok(true)
    }

    /// Decodes buffered rows until they run out, `most` have passed, the limit for out-of-line values is reached or
    /// the time slice ends.
    pub(super) async fn take(
        &mut self,
        scan: &Scan,
        discarded: Option<&DiscardedRows>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
        most: usize,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        ids.clear();
        let is_sifted =
            !self.candidates.as_slice().is_empty() || self.sift(scan, discarded, (ids, out), cx)?;
        if scan.filter.is_none() && !is_sifted {
            out.reserve(most.min(self.batch.len() - self.taken));
        }
        let (eval, mut pace, mut fetched) = (cx.eval_context(), YieldCheck::default(), 0);
        let filter = self.sample.as_ref().map_or(&scan.filter, |sample| &sample.other_conditions);
        while out.len() < most && fetched < FETCH_MAX && !pace.should_yield() {
            let position = match self.candidates.next() {
                Some(position) => position as usize,
                None if is_sifted || self.taken == self.batch.len() => break,
                None => {
                    self.taken += 1;
                    self.taken - 1
                }
            };
            if self.sample.as_ref().is_some_and(|sample| !sample.keeps(cx.ctx.random())) {
                cx.count_removed(1);
                continue;
            }
            let ((id, bytes), decoded) = (self.batch.get(position), decoding(scan, discarded, out.len()));
            let passes = if has_large_values(bytes) {
                let len = Box::pin(decode_large(decoded, filter.as_ref(), id, bytes, cx, out)).await?;
                fetched += len.unwrap_or(0);
                len.is_some()
            } else {
                out.push_with(|data| decode_any(decoded, id, bytes, data))?;
                keep_last_if!(cx, &eval, filter, out)
            };
            if passes {
                ids.push(id);
            }
        }
        Ok(())
    }

    /// Applies the vectorized filter to the next rows. Those that pass are decoded, or become candidates if they need the row
    /// executor. Returns false if all rows must be filtered one at a time instead.
    fn sift(
        &mut self,
        scan: &Scan,
        discarded: Option<&DiscardedRows>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
        cx: &ExecCx<'_>,
    ) -> SqlResult<bool> {
        let VectorFilterState::Yes(sieve) = &self.sieve else { return Ok(false) };
        let Some(sifted) = sieve.apply(scan, &self.batch, self.taken) else { return Ok(false) };
        cx.count(NodeCounter::VectorizedFilters, 1);
        cx.count_removed(sifted.removed);
        self.taken = sifted.end;
        // Out-of-line values need asynchronous fetches, which the row-at-a-time path performs.
        if sieve.is_partial || sifted.passing.iter().any(|n| has_large_values(self.batch.get(*n as usize).1))
        {
            self.candidates = sifted.passing.into_iter();
            return Ok(true);
        }
        out.reserve(sifted.passing.len());
        for n in sifted.passing {
            let ((id, bytes), decoded) = (self.batch.get(n as usize), decoding(scan, discarded, out.len()));
            out.push_with(|data| decode_any(decoded, id, bytes, data))?;
            ids.push(id);
        }
        Ok(true)
    }
}

/// Tests the first rows of a sequential scan, which runs the subqueries that they need. Returns whether any of
/// them passes.
pub(crate) async fn test_first_rows(scan: &Scan, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    // The scan itself tests these rows again, and counts them.
    let cx = &mut ExecCx { statistics: None, ..cx.reborrow() };
    let (mut reading, mut ids) = (Reading::new(TableScan::new(cx.snapshot.clone())), Vec::new());
    reading.scan.next_rows(&scan.table.store, &mut reading.batch, ROWS).await?;
    let mut has_passed = false;
    while !reading.is_used_up() && (!has_passed || has_pending_subquery(scan, cx)) {
        yielding::yield_if_due().await;
        reading.take(scan, None, (&mut ids, &mut RowBatch::new(scan.width())), FIRST_ROWS, cx).await?;
        has_passed |= !ids.is_empty();
    }
    Ok(has_passed)
}

fn has_pending_subquery(scan: &Scan, cx: &ExecCx<'_>) -> bool {
    scan.filter.as_ref().is_some_and(|filter| filter.has_pending_subquery(cx.subquery_results))
}
