//! Reads the rows of a window partition and finds its peer groups, which are rows that are equal in the window order.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{WindowCall, WindowGroup};
use sextant_parser::ast::{FrameExclusion, FrameUnits};
use sextant_tables::yielding;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, compare_nulls_last};

use super::rows::PartitionBuffer;
use crate::ExecCx;
use crate::limit::RowLimit;
use crate::node::Node;
use crate::spill::budget;

/// The number of rows beyond the needed one that a partition takes from its input at once.
const ROWS_AHEAD: usize = 128;

/// The rows of the current window partition, and the current position in it.
pub(super) struct Partition {
    plan: Arc<WindowGroup>,
    pub(super) input: Node,
    batch: RowBatch,
    /// The number of rows of `batch` that have been moved into a partition.
    taken: usize,
    /// Whether the consumer may stop early, so that rows are taken only when they are needed.
    is_on_demand: bool,
    /// Whether a call depends on peer groups.
    has_peer_groups: bool,
    /// Whether the input is exhausted.
    is_over: bool,
    rows: Option<PartitionBuffer>,
    /// Whether all rows of the current partition have been read.
    is_whole: bool,
    /// The PARTITION BY values of the current partition.
    key: Vec<Datum>,
    /// The position of the current row in the partition.
    pub(super) at: usize,
    /// The first row of the current peer group.
    pub(super) group_start: usize,
    /// The number of the current peer group.
    pub(super) group: usize,
    /// The ORDER BY values of the current peer group.
    group_key: Vec<Datum>,
    /// The position after the last row of the current peer group, once it is known.
    group_end: Option<usize>,
}

/// Replaces the contents of `out` with some columns of a row.
fn put_values(row: &[Datum], columns: impl Iterator<Item = usize>, out: &mut Vec<Datum>) {
    out.clear();
    out.extend(columns.map(|n| row[n].clone()));
}

fn is_same(row: &[Datum], columns: impl Iterator<Item = (usize, SqlType)>, key: &[Datum]) -> bool {
    columns.zip(key).all(|((n, ty), value)| compare_nulls_last(&row[n], value, ty).is_eq())
}

/// Whether a window call depends on which rows are peers.
fn uses_peer_groups(plan: &WindowGroup) -> bool {
    use WindowFunction as W;
    plan.calls.iter().any(|(call, frame)| {
        let frame = &plan.frames[*frame];
        matches!(call, WindowCall::Function(W::Rank | W::DenseRank | W::PercentRank | W::CumeDist, _))
            || call.uses_frame()
                && (frame.units != FrameUnits::Rows || frame.exclude != FrameExclusion::NoOthers)
    })
}

impl Partition {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> Partition {
        Partition {
            has_peer_groups: uses_peer_groups(&plan),
            plan,
            input,
            batch: RowBatch::new(0),
            taken: 0,
            is_on_demand: false,
            is_over: false,
            rows: None,
            is_whole: true,
            key: Vec::new(),
            at: 0,
            group_start: 0,
            group: 0,
            group_key: Vec::new(),
            group_end: None,
        }
    }

    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        self.input.hint_early_stop(false);
    }

    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        self.input.hint_row_limit(limit);
    }

    /// Whether reading another row would run the input.
    pub(super) fn needs_input(&self) -> bool {
        // The first row of the next partition has been read, although it is still in the batch.
        self.taken + usize::from(self.is_whole) >= self.batch.len() && !self.is_over
    }

    /// Ensures that the batch has a row that is not taken yet. Returns false at the end of the input.
    async fn fill(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        while self.taken == self.batch.len() && !self.is_over {
            match self.input.next_boxed(cx).await? {
                Some(batch) => (self.batch, self.taken) = (batch, 0),
                None => self.is_over = true,
            }
        }
        Ok(self.taken < self.batch.len())
    }

    /// Starts the next partition. Returns false if there is none.
    pub(super) async fn begin(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        if !self.fill(cx).await? {
            return Ok(false);
        }
        let first = self.batch.row(self.taken);
        put_values(first, self.plan.partition_by.iter().map(|(n, _)| *n), &mut self.key);
        put_values(first, self.plan.order_by.iter().map(|(n, _)| *n), &mut self.group_key);
        (self.at, self.group, self.group_start, self.group_end) = (0, 0, 0, None);
        self.is_whole = false;
        self.rows.get_or_insert_with(|| PartitionBuffer::new(first.len(), budget(cx))).clear();
        self.reaches(0, cx).await
    }

    /// Returns the number of rows of the partition read so far.
    fn len(&self) -> usize {
        self.rows.as_ref().map_or(0, PartitionBuffer::len)
    }

    /// Whether the partition has a row at position `n`. Reads more input if necessary.
    #[inline]
    pub(super) async fn reaches(&mut self, n: usize, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        if n >= self.len() && !self.is_whole {
            Box::pin(self.read_up_to(n, cx)).await?;
        }
        Ok(n < self.len())
    }

    /// Moves rows into the partition until it has row `n` or ends. Unless they are wanted on demand, so do some more of the same batch.
    async fn read_up_to(&mut self, n: usize, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let last = if self.is_on_demand { n } else { n.saturating_add(ROWS_AHEAD) };
        while self.len() <= n || self.len() <= last && self.taken < self.batch.len() {
            yielding::yield_if_due_amortized().await;
            let has_row = self.taken < self.batch.len() || self.fill(cx).await?;
            let is_first = self.len() == 0;
            let is_own = has_row
                && (is_first
                    || is_same(
                        self.batch.row(self.taken),
                        self.plan.partition_by.iter().copied(),
                        &self.key,
                    ));
            let Some(rows) = self.rows.as_mut().filter(|_| is_own) else {
                self.is_whole = true;
                break;
            };
            self.taken += 1;
            if rows.push(&mut self.batch, self.taken - 1) {
                rows.make_room().await?;
            }
            if rows.len() > n && rows.is_crowded() {
                break;
            }
        }
        Ok(())
    }

    /// Reads the whole partition and returns its row count.
    pub(super) async fn count(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        self.reaches(usize::MAX, cx).await?;
        Ok(self.len())
    }

    /// Returns the row at position `n`, which must already have been read.
    #[inline]
    pub(super) async fn row(&mut self, n: usize) -> SqlResult<&[Datum]> {
        row_of(&mut self.rows, n).await
    }

    pub(super) async fn current(&mut self) -> SqlResult<&[Datum]> {
        self.row(self.at).await
    }

    /// Advances to the next row. Returns false at the end of the partition.
    pub(super) async fn step(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        let next = self.at + 1;
        if self.rows.is_none() || !self.reaches(next, cx).await? {
            return Ok(false);
        }
        self.at = next;
        let is_peer = match self.group_end {
            _ if !self.has_peer_groups => true,
            Some(end) => next < end,
            None => self.is_in_order_at(next).await?,
        };
        if !is_peer {
            let row = row_of(&mut self.rows, next).await?;
            put_values(row, self.plan.order_by.iter().map(|(n, _)| *n), &mut self.group_key);
            (self.group, self.group_start, self.group_end) = (self.group + 1, next, None);
        }
        Ok(true)
    }

    /// Whether row `n` belongs to the current peer group.
    async fn is_in_order_at(&mut self, n: usize) -> SqlResult<bool> {
        Ok(is_same(row_of(&mut self.rows, n).await?, order_columns(&self.plan), &self.group_key))
    }

    /// Returns the position after the current row's last peer.
    pub(super) async fn group_end(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        if let Some(end) = self.group_end {
            return Ok(end);
        }
        let end = match self.plan.order_by.is_empty() {
            true => self.count(cx).await?,
            false => {
                let mut end = self.at + 1;
                while self.reaches(end, cx).await? && self.is_in_order_at(end).await? {
                    end += 1;
                }
                end
            }
        };
        self.group_end = Some(end);
        Ok(end)
    }

    /// Returns the first row of the peer group that follows the group of `row`.
    pub(super) async fn next_group(&mut self, row: usize, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        let plan = self.plan.clone();
        let mut key = Vec::new();
        put_values(self.row(row).await?, plan.order_by.iter().map(|(n, _)| *n), &mut key);
        let mut next = row + 1;
        while self.reaches(next, cx).await? && is_same(self.row(next).await?, order_columns(&plan), &key) {
            next += 1;
        }
        Ok(next)
    }

    /// Returns the ORDER BY column to which RANGE offsets apply, and its sort order.
    pub(super) fn distance_column(&self) -> Option<(usize, KeyOrder)> {
        self.plan.order_by.first().map(|(n, by)| (*n, by.order))
    }

    /// Discards the rows before position `n`, but never the current row.
    pub(super) fn forget_before(&mut self, n: usize) {
        let at = self.at;
        if let Some(rows) = &mut self.rows {
            rows.forget_before(n.min(at));
        }
    }
}

#[inline]
async fn row_of(rows: &mut Option<PartitionBuffer>, n: usize) -> SqlResult<&[Datum]> {
    let Some(rows) = rows else { return Ok(&[]) };
    if rows.has_spilled() {
        Box::pin(rows.load(n)).await?;
    }
    rows.get(n)
}

fn order_columns(plan: &WindowGroup) -> impl Iterator<Item = (usize, SqlType)> + '_ {
    plan.order_by.iter().map(|(n, by)| (*n, by.ty))
}
