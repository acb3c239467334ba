//! Hash-based INTERSECT and EXCEPT. The right rows are counted in a hash table, which the left rows then probe. When the table is
//! full, rows of both sides that are not in it spill to partitions, and each pair of partitions is processed later in the same
//! way.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::SetOperation;
use sextant_tables::spill::Budget;
use sextant_values::{SqlResult, SqlType};

use super::ExecCx;
use super::node::{Node, put_row_key};
use super::spill::{LEVELS, Partitions, Source, SpilledRun, hash_budget_at, partition_of};
use crate::key_index::{KeyIndex, Missing};
use crate::vectorized::{run_ahead, tree};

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
    /// The distinct right rows. This pass handles a left row only if the row is in this table or the table still has room for it.
    rows: KeyIndex,
    /// The number of unmatched occurrences of each of `rows`.
    counts: Vec<u64>,
    budget: Budget,
    /// The partitions of right rows that did not fit in `rows`.
    right: Vec<SpilledRun>,
    /// The partitions of left rows that must wait for a later pass.
    waiting: Option<Partitions>,
}

enum Verdict {
    Keep,
    Drop,
    Wait,
}

async fn vectorize_joins(input: &mut Source, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    match input.node_mut().filter(|node| tree::has_join(node)) {
        Some(node) => run_ahead(node, cx).await,
        None => Ok(()),
    }
}

impl Pass {
    async fn begin(operation: &Operation, left: Rows, right: Rows, cx: &mut ExecCx<'_>) -> SqlResult<Pass> {
        let level = if let Rows::Stored(stored) = &left { stored.level } else { 0 };
        let (budget, width) = (hash_budget_at(cx, level), operation.types.len());
        let mut pass = Pass {
            operation: operation.clone(),
            level,
            left: left.source(width, budget.block_size()),
            rows: KeyIndex::default(),
            counts: Vec::new(),
            right: Vec::new(),
            waiting: None,
            budget,
        };
        let mut uncounted = None;
        let mut rows = right.source(width, pass.budget.block_size());
        vectorize_joins(&mut rows, cx).await?;
        while let Some(batch) = rows.next(cx).await? {
            pass.count_all(&batch, &mut uncounted).await?;
        }
        if let Some(partitions) = uncounted {
            pass.right = partitions.finish().await?;
        }
        vectorize_joins(&mut pass.left, cx).await?;
        Ok(pass)
    }

    async fn count_all(&mut self, batch: &RowBatch, uncounted: &mut Option<Partitions>) -> SqlResult<()> {
        let mut key = Vec::new();
        for row in batch.rows() {
            put_row_key(row, &self.operation.types, &mut key);
            match self.rows.find(&key) {
                Ok(n) => self.counts[n] += 1,
                Err(missing) if !self.is_full() => self.remember(&key, missing, 1),
                Err(_) => {
                    let partitions = Partitions::started(uncounted, &self.budget, self.level)?;
                    if let Some(n) = partitions.push(&key, row) {
                        partitions.flush(n).await?;
                    }
                }
            }
        }
        Ok(())
    }

    fn remember(&mut self, key: &[u8], missing: Missing, count: u64) {
        self.budget.charge(KeyIndex::size_of(key) + size_of::<u64>());
        self.rows.add(key, missing);
        self.counts.push(count);
    }

    fn is_full(&self) -> bool {
        self.budget.is_full() && self.level < LEVELS
    }

    async fn judge_all(&mut self, mut batch: RowBatch) -> SqlResult<RowBatch> {
        let (mut kept, mut key) = (RowBatch::new(batch.width()), Vec::new());
        for n in 0..batch.len() {
            put_row_key(batch.row(n), &self.operation.types, &mut key);
            match self.judge(&key) {
                Verdict::Keep => batch.move_row(n, &mut kept),
                Verdict::Drop => {}
                Verdict::Wait => {
                    let partitions = Partitions::started(&mut self.waiting, &self.budget, self.level)?;
                    if let Some(full) = partitions.push(&key, batch.row(n)) {
                        partitions.flush(full).await?;
                    }
                }
            }
        }
        Ok(kept)
    }

    fn judge(&mut self, key: &[u8]) -> Verdict {
        let Operation { intersect, all, .. } = self.operation;
        let keep = |it: bool| if it { Verdict::Keep } else { Verdict::Drop };
        let missing = match self.rows.find(key) {
            Ok(n) => {
                let is_matched = self.counts[n] > 0;
                // Without ALL, INTERSECT returns a matched row only once, and EXCEPT never returns it.
                self.counts[n] = if all { self.counts[n].saturating_sub(1) } else { 0 };
                return keep(if all { intersect == is_matched } else { intersect && is_matched });
            }
            Err(missing) => missing,
        };
        if !self.right.is_empty() && self.right[partition_of(self.level, key)].rows() > 0 {
            return Verdict::Wait;
        }
        if intersect || all {
            return keep(!intersect);
        }
        // EXCEPT returns an unmatched row only once, so it must remember the row.
        if self.is_full() {
            return Verdict::Wait;
        }
        self.remember(key, missing, 0);
        Verdict::Keep
    }

    /// Ends the pass and returns the pairs of partitions that remain to be processed.
    async fn finish(self) -> SqlResult<Vec<(Rows, Rows)>> {
        let Some(waiting) = self.waiting else { return Ok(Vec::new()) };
        drop((self.rows, self.counts));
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
