//! Hash-based INTERSECT and EXCEPT. The right rows are counted in a hash table, which the left rows then probe. When the table is
//! full, rows of both sides that are not in it spill to partitions, and each pair of partitions is processed later in the same
//! way.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use foldhash::fast::RandomState;
use sextant_catalog::RowBatch;
use sextant_expr::rel::SetOperation;
use sextant_tables::spill::Budget;
use sextant_values::{SqlResult, SqlType};

use super::ExecCx;
use super::node::{Node, row_key};
use super::spill::{LEVELS, Partitions, Source, SpilledRun, hash_budget_at, partition_of};

/// The memory overhead of a hash table entry, in bytes.
const OVERHEAD: usize = 56;

/// The executor node for INTERSECT and EXCEPT.
pub struct SetOpNode {
    operation: Operation,
    pass: Option<Pass>,
    /// The pairs of left and right inputs that remain after the current pass.
    later: Vec<(Rows, Rows)>,
}

/// The kind of set operation, and its column types.
#[derive(Clone)]
struct Operation {
    intersect: bool,
    all: bool,
    types: Arc<Vec<SqlType>>,
}

enum Rows {
    Node(Box<Node>),
    Stored(SpilledRun),
    None,
}

impl SetOpNode {
    pub(super) fn new(
        left: Node,
        right: Node,
        (operation, all): (SetOperation, bool),
        types: Arc<Vec<SqlType>>,
    ) -> SetOpNode {
        let operation = Operation { intersect: operation == SetOperation::Intersect, all, types };
        let both = (Rows::Node(Box::new(left)), Rows::Node(Box::new(right)));
        SetOpNode { operation, pass: None, later: vec![both] }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            if let Some(pass) = &mut self.pass {
                while let Some(batch) = pass.left.next(cx).await? {
                    let kept = pass.judge_all(batch).await?;
                    if !kept.is_empty() {
                        return Ok(Some(kept));
                    }
                }
            }
            if let Some(pass) = self.pass.take() {
                self.later.extend(Box::pin(pass.finish()).await?);
            }
            let Some((left, right)) = self.later.pop() else { return Ok(None) };
            self.pass = Some(Box::pin(Pass::begin(&self.operation, left, right, cx)).await?);
        }
    }
}

/// One pass that probes the counted right rows with left rows.
struct Pass {
    operation: Operation,
    level: u32,
    left: Source,
    /// The number of unmatched occurrences of each right row. This pass handles a left row only if the row is in this map or the
    /// map still has room for it.
    counts: HashMap<Vec<u8>, u64, RandomState>,
    budget: Budget,
    /// The partitions of right rows that did not fit in `counts`.
    right: Vec<SpilledRun>,
    /// The partitions of left rows that must wait for a later pass.
    waiting: Option<Partitions>,
}

enum Verdict {
    Keep,
    Drop,
    Wait,
}

impl Pass {
    async fn begin(operation: &Operation, left: Rows, right: Rows, cx: &mut ExecCx<'_>) -> SqlResult<Pass> {
        let level = if let Rows::Stored(stored) = &left { stored.level } else { 0 };
        let (budget, width) = (hash_budget_at(cx, level), operation.types.len());
        let mut pass = Pass {
            operation: operation.clone(),
            level,
            left: left.source(width, budget.block_size()),
            counts: HashMap::default(),
            right: Vec::new(),
            waiting: None,
            budget,
        };
        let mut uncounted = None;
        let mut rows = right.source(width, pass.budget.block_size());
        while let Some(batch) = rows.next(cx).await? {
            pass.count_all(&batch, &mut uncounted).await?;
        }
        if let Some(partitions) = uncounted {
            pass.right = partitions.finish().await?;
        }
        Ok(pass)
    }

    async fn count_all(&mut self, batch: &RowBatch, uncounted: &mut Option<Partitions>) -> SqlResult<()> {
        for row in batch.rows() {
            let is_full = self.is_full();
            match self.counts.entry(row_key(row, &self.operation.types)) {
                Entry::Occupied(mut count) => *count.get_mut() += 1,
                Entry::Vacant(slot) if !is_full => {
                    self.budget.charge(slot.key().len() + OVERHEAD);
                    slot.insert(1);
                }
                Entry::Vacant(slot) => {
                    let partitions = match uncounted {
                        Some(partitions) => partitions,
                        None => uncounted.insert(Partitions::new(&self.budget, self.level)?),
                    };
                    if let Some(n) = partitions.push(slot.key(), row) {
                        partitions.flush(n).await?;
                    }
                }
            }
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.budget.is_full() && self.level < LEVELS
    }

    async fn judge_all(&mut self, batch: RowBatch) -> SqlResult<RowBatch> {
        let mut kept = RowBatch::new(batch.width());
        for row in batch.into_rows() {
            let key = row_key(&row, &self.operation.types);
            match self.judge(&key) {
                Verdict::Keep => kept.push(row),
                Verdict::Drop => {}
                Verdict::Wait => {
                    let partitions = match &mut self.waiting {
                        Some(partitions) => partitions,
                        None => self.waiting.insert(Partitions::new(&self.budget, self.level)?),
                    };
                    if let Some(n) = partitions.push(&key, &row) {
                        partitions.flush(n).await?;
                    }
                }
            }
        }
        Ok(kept)
    }

    fn judge(&mut self, key: &[u8]) -> Verdict {
        let Operation { intersect, all, .. } = self.operation;
        let keep = |it: bool| if it { Verdict::Keep } else { Verdict::Drop };
        if let Some(left) = self.counts.get_mut(key) {
            let is_matched = *left > 0;
            if all {
                *left -= u64::from(is_matched);
                return keep(intersect == is_matched);
            }
            // Without ALL, INTERSECT returns a matched row only once, and EXCEPT never returns it.
            *left = 0;
            return keep(intersect && is_matched);
        }
        let n = partition_of(self.level, key);
        if self.right.get(n).is_some_and(|right| right.rows() > 0) {
            return Verdict::Wait;
        }
        if intersect || all {
            return keep(!intersect);
        }
        // EXCEPT returns an unmatched row only once, so it must remember the row.
        if self.is_full() {
            return Verdict::Wait;
        }
        self.budget.charge(key.len() + OVERHEAD);
        self.counts.insert(key.to_vec(), 0);
        Verdict::Keep
    }

    /// Ends the pass and returns the pairs of partitions that remain to be processed.
    async fn finish(self) -> SqlResult<Vec<(Rows, Rows)>> {
        let Some(waiting) = self.waiting else { return Ok(Vec::new()) };
        drop(self.counts);
        let mut right = self.right.into_iter();
        let mut later = Vec::new();
        for left in waiting.finish().await? {
            let right = right.next().map_or(Rows::None, Rows::Stored);
            if left.rows() > 0 {
                later.push((Rows::Stored(left), right));
            }
        }
        Ok(later)
    }
}

impl Rows {
    fn source(self, width: usize, block: usize) -> Source {
        match self {
            Rows::Node(node) => Source::Node(node),
            Rows::Stored(stored) => Source::Stored(stored.read(width, block)),
            Rows::None => Source::Nothing,
        }
    }
}
