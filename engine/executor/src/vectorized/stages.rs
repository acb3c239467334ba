//! The filters and joins through which a pipeline passes each chunk of its source. The right rows of the joins are in memory.

use std::sync::Arc;

use sextant_expr::rel::JoinKind;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::Join;

use super::VectorResult;
use super::code::VectorExpr;
use super::compile::Compiler;
use super::eval::Chunk;
use super::join_filters::JoinFilters;
use super::join_table::{ColumnarJoinTable, PipelineColumn};
use super::probe::{JoinKey, VectorJoin};

/// The compiled filters and joins above a source.
pub(super) struct Stages {
    /// The joins, innermost first.
    joins: Vec<VectorJoin>,
    /// The filters, innermost first, each with the number of joins below it.
    filters: Vec<(usize, VectorExpr)>,
    /// The number of joins whose hash tables are built.
    filled: usize,
    join_filters: JoinFilters,
    /// The number of columns of the source.
    source_width: usize,
    /// All columns: the source's, followed by the right columns of each join.
    pub(super) columns: Vec<PipelineColumn>,
}

/// Whether the kind and the right keys of a join allow vectorizing it. Without keys, a semi or anti join is faster in the row
/// executor, which stops at the first match.
pub(super) fn is_supported(join: &Join) -> bool {
    join.kind != JoinKind::Full
        && !(join.hash_keys.is_empty() && join.kind.outputs_left_only())
        && !join.hash_keys.iter().any(|(_, key, _)| key.is_costly() || key.is_volatile())
}

impl Stages {
    /// Creates stages that pass on the rows of a source with these columns.
    pub(super) fn new(columns: Vec<PipelineColumn>) -> Stages {
        Stages {
            joins: Vec::new(),
            filters: Vec::new(),
            filled: 0,
            join_filters: JoinFilters::default(),
            source_width: columns.len(),
            columns,
        }
    }

    /// Returns a compiler for expressions over the columns.
    pub(super) fn compiler<'a>(&'a self, eval: &'a EvalCx<'a>) -> Compiler<'a> {
        Compiler { columns: &self.columns, eval, is_exhaustive: true }
    }

    pub(super) fn join_count(&self) -> usize {
        self.joins.len()
    }

    /// Whether a finished hash table without rows lets no row pass.
    pub(super) fn has_empty_join(&self) -> bool {
        self.joins[..self.filled].iter().any(|joining| {
            joining.right.len() == 0 && matches!(joining.join.kind, JoinKind::Inner | JoinKind::Semi)
        })
    }

    /// Adds a filter of the current output, given as the expressions `input`. Returns `None` if it cannot be vectorized.
    pub(super) fn filter(&mut self, condition: &Expr, input: &[Expr], eval: &EvalCx<'_>) -> Option<()> {
        let mut condition = condition.clone();
        condition.substitute_columns(input);
        let code = self.compiler(eval).condition(&condition)?;
        self.filters.push((self.joins.len(), code));
        Some(())
    }

    /// Whether the stages that can run so far may remove rows.
    pub(super) fn may_remove_rows(&self) -> bool {
        self.filled > 0 || self.filters.iter().any(|(joins, _)| *joins == 0)
    }

    /// Estimates the work for one row in the stages that can run so far, in vectorized operations.
    pub(super) fn row_cost(&self) -> u64 {
        let filters = self.filters.iter().filter(|(joins, _)| *joins <= self.filled);
        let joins = self.joins[..self.filled].iter().map(VectorJoin::row_cost);
        joins.chain(filters.map(|(_, filter)| filter.cost())).sum()
    }

    /// Returns the most right rows against which a join without an equality tests one left row.
    pub(super) fn pairs_per_row(&self) -> usize {
        self.joins[..self.filled].iter().map(VectorJoin::pairs_per_row).max().unwrap_or(0)
    }

    /// Adds a join of the current output, given as the expressions `left`, with right rows that have the columns `right`. Returns
    /// the join's output expressions, or `None` if it cannot be vectorized.
    pub(super) fn join(
        &mut self,
        join: &Arc<Join>,
        left: Vec<Expr>,
        right: &[PipelineColumn],
        eval: &EvalCx<'_>,
    ) -> Option<Vec<Expr>> {
        if !is_supported(join) {
            return None;
        }
        let below = |expr: &Expr, columns: &[Expr]| {
            let mut expr = expr.clone();
            expr.substitute_columns(columns);
            expr
        };
        let compiler = self.compiler(eval);
        let keys = join.hash_keys.iter().map(|(key, _, ty)| {
            let key = below(key, &left);
            Some(match compiler.key(&key, *ty) {
                Some(code) => JoinKey { code, encoded_as: None },
                None => JoinKey { code: compiler.typed(&key, *ty)?.code, encoded_as: Some(*ty) },
            })
        });
        let keys = keys.collect::<Option<Vec<_>>>()?;
        let first = self.columns.len();
        let columns = [&self.columns[..], right].concat();
        let both: Vec<Expr> = left.iter().cloned().chain((first..columns.len()).map(Expr::Column)).collect();
        let filter = match &join.filter {
            Some(filter) => Some(
                Compiler { columns: &columns, eval, is_exhaustive: true }.condition(&below(filter, &both))?,
            ),
            None => None,
        };
        self.joins.push(VectorJoin::new(join.clone(), (keys, filter), &self.columns, (left.clone(), right)));
        if join.kind.outputs_left_only() {
            return Some(left);
        }
        self.columns = columns;
        Some(both)
    }

    /// Returns the innermost join whose hash table is not built yet.
    pub(super) fn next_unbuilt_join(&mut self) -> Option<&mut VectorJoin> {
        self.joins.get_mut(self.filled)
    }

    /// Finishes the hash table of the join that [`Stages::next_unbuilt_join`] returned.
    pub(super) fn finish_build(&mut self, may_filter_source: bool) {
        if let Some(joining) = self.joins.get_mut(self.filled) {
            joining.right.finish();
            if may_filter_source && joining.can_filter_source(self.source_width) {
                self.join_filters.add(self.filled);
            }
            self.filled += 1;
        }
    }

    /// Returns the number of joins, and the hash tables that have been built.
    pub(super) fn into_join_tables(self) -> (usize, Vec<ColumnarJoinTable>) {
        let joins = self.joins.len();
        (joins, self.joins.into_iter().take(self.filled).map(|joining| joining.right).collect())
    }

    /// Runs a chunk through the filters and through the joins whose hash tables are built. Appends two numbers for each of these
    /// stages to `counts`: the rows that its condition removed, and the rows that remain.
    pub(super) fn apply<'a>(&'a self, chunk: &mut Chunk<'a>, counts: &mut Vec<u64>) -> VectorResult<()> {
        for joins in 0..=self.filled {
            if joins == 1 {
                self.join_filters.apply(&self.joins, chunk)?;
            }
            if let Some(joining) = self.joins[..joins].last() {
                let removed = joining.apply(chunk)?;
                counts.extend([removed as u64, chunk.len() as u64]);
            }
            for (_, filter) in self.filters.iter().filter(|(below, _)| *below == joins) {
                let tested = chunk.len();
                chunk.sift(filter)?;
                counts.extend([(tested - chunk.len()) as u64, chunk.len() as u64]);
            }
        }
        Ok(())
    }
}
