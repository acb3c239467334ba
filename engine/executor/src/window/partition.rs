//! Reading a partition: its rows, and the groups of those that are equal in the windows' order (peers).

use std::sync::Arc;

use sextant_query::bind::Windowing;
use sextant_tables::turn;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, compare_or_null};

use super::rows::Rows;
use crate::Cx;
use crate::node::Node;
use crate::spill::budget;

/// The rows of the current partition, and where in it the node stands.
pub(super) struct Partition {
    plan: Arc<Windowing>,
    input: Node,
    /// Rows that were read and not taken, and the first row of the next partition.
    batch: std::vec::IntoIter<Vec<Datum>>,
    ahead: Option<Vec<Datum>>,
    /// There is no more input.
    is_over: bool,
    rows: Option<Rows>,
    /// All of its rows were read.
    is_whole: bool,
    /// What all of its rows have in common.
    key: Vec<Datum>,
    /// The current row.
    pub(super) at: usize,
    /// Its group's first row, the number of the group, and the values that it shares.
    pub(super) group_start: usize,
    pub(super) group: usize,
    group_key: Vec<Datum>,
    /// Behind its last row, once that is known.
    group_end: Option<usize>,
}

fn values(row: &[Datum], columns: impl Iterator<Item = usize>) -> Vec<Datum> {
    columns.map(|n| row[n].clone()).collect()
}

fn is_same(row: &[Datum], columns: impl Iterator<Item = (usize, SqlType)>, key: &[Datum]) -> bool {
    columns.zip(key).all(|((n, ty), value)| compare_or_null(&row[n], value, ty).is_eq())
}

impl Partition {
    pub(super) fn new(input: Node, plan: Arc<Windowing>) -> Partition {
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

    async fn read(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<Vec<Datum>>> {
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

    /// Begins the next partition; false when there is none.
    pub(super) async fn begin(&mut self, cx: &mut Cx<'_>) -> SqlResult<bool> {
        let Some(first) = self.read(cx).await? else { return Ok(false) };
        self.key = values(&first, self.plan.partition.iter().map(|(n, _)| *n));
        self.group_key = values(&first, self.plan.order.iter().map(|(n, _)| *n));
        (self.at, self.group, self.group_start, self.group_end) = (0, 0, 0, None);
        self.is_whole = false;
        let mut rows = Rows::new(first.len(), budget(cx));
        rows.push(first).await?;
        self.rows = Some(rows);
        Ok(true)
    }

    /// Rows that were read so far.
    fn len(&self) -> usize {
        self.rows.as_ref().map_or(0, Rows::len)
    }

    /// Whether there is a row of this number; it is read for that if need be.
    pub(super) async fn reaches(&mut self, n: usize, cx: &mut Cx<'_>) -> SqlResult<bool> {
        while n >= self.len() && !self.is_whole {
            turn::give_way_often().await;
            let row = self.read(cx).await?;
            match (row, &mut self.rows) {
                (Some(row), Some(rows)) if is_same(&row, self.plan.partition.iter().copied(), &self.key) => {
                    rows.push(row).await?;
                }
                (other, _) => (self.ahead, self.is_whole) = (other, true),
            }
        }
        Ok(n < self.len())
    }

    /// How many rows it has: all are read for that.
    pub(super) async fn count(&mut self, cx: &mut Cx<'_>) -> SqlResult<usize> {
        self.reaches(usize::MAX, cx).await?;
        Ok(self.len())
    }

    /// A row that was read.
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

    /// Goes on to the next row of the partition; false when there is none.
    pub(super) async fn step(&mut self, cx: &mut Cx<'_>) -> SqlResult<bool> {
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
            self.group_key = values(self.row(next).await?, plan.order.iter().map(|(n, _)| *n));
            (self.group, self.group_start, self.group_end) = (self.group + 1, next, None);
        }
        Ok(true)
    }

    /// Whether a row is equal to the current group's.
    async fn is_in_order_at(&mut self, n: usize) -> SqlResult<bool> {
        let plan = self.plan.clone();
        let key = std::mem::take(&mut self.group_key);
        let is_equal = self.row(n).await.map(|row| is_same(row, order_columns(&plan), &key));
        self.group_key = key;
        is_equal
    }

    /// Behind the last of the current row's peers.
    pub(super) async fn group_end(&mut self, cx: &mut Cx<'_>) -> SqlResult<usize> {
        if let Some(end) = self.group_end {
            return Ok(end);
        }
        let end = match self.plan.order.is_empty() {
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

    /// The first row of the group behind that of a row.
    pub(super) async fn next_group(&mut self, row: usize, cx: &mut Cx<'_>) -> SqlResult<usize> {
        let plan = self.plan.clone();
        let key = values(self.row(row).await?, plan.order.iter().map(|(n, _)| *n));
        let mut next = row + 1;
        while self.reaches(next, cx).await? && is_same(self.row(next).await?, order_columns(&plan), &key) {
            next += 1;
        }
        Ok(next)
    }

    /// The column that RANGE measures distances in, and its order.
    pub(super) fn distance_column(&self) -> Option<(usize, KeyOrder)> {
        self.plan.order.first().map(|(n, by)| (*n, by.order))
    }

    /// Lets go of the rows before one, but never of the current one.
    pub(super) fn forget_before(&mut self, n: usize) {
        let at = self.at;
        if let Some(rows) = &mut self.rows {
            rows.forget_before(n.min(at));
        }
    }
}

fn order_columns(plan: &Windowing) -> impl Iterator<Item = (usize, SqlType)> + '_ {
    plan.order.iter().map(|(n, by)| (*n, by.ty))
}
