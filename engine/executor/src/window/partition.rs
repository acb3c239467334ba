//! Reads the rows of a window partition and finds its peer groups, which are rows that are equal in the window order.

use std::sync::Arc;

use sextant_expr::rel::WindowGroup;
use sextant_tables::yielding;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, compare_nulls_last};

use super::rows::PartitionBuffer;
use crate::ExecCx;
use crate::node::Node;
use crate::spill::budget;

/// The rows of the current window partition, and the current position in it.
pub(super) struct Partition {
    plan: Arc<WindowGroup>,
    input: Node,
    /// Input rows that are not consumed yet.
    batch: std::vec::IntoIter<Vec<Datum>>,
    /// The first row of the next partition, if it has been read.
    ahead: Option<Vec<Datum>>,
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

fn values(row: &[Datum], columns: impl Iterator<Item = usize>) -> Vec<Datum> {
    columns.map(|n| row[n].clone()).collect()
}

fn is_same(row: &[Datum], columns: impl Iterator<Item = (usize, SqlType)>, key: &[Datum]) -> bool {
    columns.zip(key).all(|((n, ty), value)| compare_nulls_last(&row[n], value, ty).is_eq())
}

impl Partition {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> Partition {
        Partition {
            plan,
            input,
            batch: Vec::new().into_iter(),
            ahead: None,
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
        self.input.hint_early_stop(false);
    }

    /// Whether reading another row would run the input.
    pub(super) fn needs_input(&self) -> bool {
        self.batch.as_slice().is_empty() && !self.is_over
    }

    async fn read(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
        loop {
            if let Some(row) = self.ahead.take().or_else(|| self.batch.next()) {
                return Ok(Some(row));
            }
            if self.is_over {
                return Ok(None);
            }
            match self.input.next_boxed(cx).await? {
                Some(batch) => self.batch = batch.into_rows().collect::<Vec<_>>().into_iter(),
                None => self.is_over = true,
            }
        }
    }

    /// Starts the next partition. Returns false if there is none.
    pub(super) async fn begin(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        let Some(first) = self.read(cx).await? else { return Ok(false) };
        self.key = values(&first, self.plan.partition_by.iter().map(|(n, _)| *n));
        self.group_key = values(&first, self.plan.order_by.iter().map(|(n, _)| *n));
        (self.at, self.group, self.group_start, self.group_end) = (0, 0, 0, None);
        self.is_whole = false;
        let mut rows = PartitionBuffer::new(first.len(), budget(cx));
        rows.push(first).await?;
        self.rows = Some(rows);
        Ok(true)
    }

    /// Returns the number of rows of the partition read so far.
    fn len(&self) -> usize {
        self.rows.as_ref().map_or(0, PartitionBuffer::len)
    }

    /// Whether the partition has a row at position `n`. Reads more input if necessary.
    pub(super) async fn reaches(&mut self, n: usize, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        while n >= self.len() && !self.is_whole {
            yielding::yield_if_due_amortized().await;
            let row = self.read(cx).await?;
            match (row, &mut self.rows) {
                (Some(row), Some(rows))
                    if is_same(&row, self.plan.partition_by.iter().copied(), &self.key) =>
                {
                    rows.push(row).await?;
                }
                (other, _) => (self.ahead, self.is_whole) = (other, true),
            }
        }
        Ok(n < self.len())
    }

    /// Reads the whole partition and returns its row count.
    pub(super) async fn count(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<usize> {
        self.reaches(usize::MAX, cx).await?;
        Ok(self.len())
    }

    /// Returns the row at position `n`, which must already have been read.
    pub(super) async fn row(&mut self, n: usize) -> SqlResult<&[Datum]> {
        match &mut self.rows {
            Some(rows) => {
                rows.load(n).await?;
                rows.get(n)
            }
            None => Ok(&[]),
        }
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
            Some(end) => next < end,
            None => self.is_in_order_at(next).await?,
        };
        if !is_peer {
            let plan = self.plan.clone();
            self.group_key = values(self.row(next).await?, plan.order_by.iter().map(|(n, _)| *n));
            (self.group, self.group_start, self.group_end) = (self.group + 1, next, None);
        }
        Ok(true)
    }

    /// Whether row `n` belongs to the current peer group.
    async fn is_in_order_at(&mut self, n: usize) -> SqlResult<bool> {
        let plan = self.plan.clone();
        let key = std::mem::take(&mut self.group_key);
        let is_equal = self.row(n).await.map(|row| is_same(row, order_columns(&plan), &key));
        self.group_key = key;
        is_equal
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
        let key = values(self.row(row).await?, plan.order_by.iter().map(|(n, _)| *n));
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

fn order_columns(plan: &WindowGroup) -> impl Iterator<Item = (usize, SqlType)> + '_ {
    plan.order_by.iter().map(|(n, by)| (*n, by.ty))
}
