//! The input of a vectorized operator: a scan, followed by filters and by hash joins whose right rows are in memory.

use std::ops::Range;
use std::sync::Arc;

use sextant_expr::rel::JoinKind;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::{Join, Scan};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table::RowBatch;
use sextant_tables::table::excerpt::Selection;

use super::code::VectorExpr;
use super::compile::Compiler;
use super::datums::TextArena;
use super::eval::Chunk;
use super::filter::columns_of;
use super::join_table::{ColumnarJoinTable, PipelineColumn};
use super::load::Rows;
use super::probe::{JoinKey, VectorJoin};
use super::{VectorResult, pushdown};

/// A vectorized scan with its filter and the hash joins above it.
pub(crate) struct Pipeline {
    pub(super) scan: Arc<Scan>,
    filter: Option<VectorExpr>,
    /// The joins, innermost first.
    joins: Vec<VectorJoin>,
    /// The filters above the scan, innermost first, each with the number of joins below it.
    upper_filters: Vec<(usize, VectorExpr)>,
    /// The number of joins whose hash tables are built.
    filled: usize,
    /// All columns: the table's, followed by the right columns of each join.
    columns: Vec<PipelineColumn>,
}

impl Pipeline {
    /// Creates a pipeline for a scan. Returns `None` if the scan's filter cannot be vectorized.
    pub(crate) fn new(scan: &Arc<Scan>, eval: &EvalCx<'_>) -> Option<Pipeline> {
        // The row executor reports that a materialized view is not populated.
        if scan.table.materialized.as_ref().is_some_and(|view| !view.populated) {
            return None;
        }
        let columns = columns_of(scan);
        let filter = match &scan.filter {
            Some(filter) => {
                Some(Compiler { columns: &columns, eval, is_exhaustive: true }.condition(filter)?)
            }
            None => None,
        };
        Some(Pipeline {
            scan: scan.clone(),
            filter,
            joins: Vec::new(),
            upper_filters: Vec::new(),
            filled: 0,
            columns,
        })
    }

    /// Returns a compiler for expressions over the pipeline's columns.
    pub(super) fn compiler<'a>(&'a self, eval: &'a EvalCx<'a>) -> Compiler<'a> {
        Compiler { columns: &self.columns, eval, is_exhaustive: true }
    }

    /// Returns the columns and filters to push down to storage. It uses the compiled filter, so any worker can call it.
    pub(super) fn storage_selection(&self, switch: ExecutionPathSwitch) -> Option<Arc<Selection>> {
        pushdown::selection(&self.scan, self.filter.as_slice(), switch)
    }

    pub(super) fn join_count(&self) -> usize {
        self.joins.len()
    }

    /// Adds a filter of the current output, given as the expressions `input`. Returns `None` if it cannot be vectorized.
    pub(crate) fn filter(&mut self, condition: &Expr, input: &[Expr], eval: &EvalCx<'_>) -> Option<()> {
        let mut condition = condition.clone();
        condition.substitute_columns(input);
        let code = self.compiler(eval).condition(&condition)?;
        self.upper_filters.push((self.joins.len(), code));
        Some(())
    }

    /// Whether the stages that can run so far may remove rows.
    pub(super) fn is_filtered(&self) -> bool {
        self.filter.is_some() || self.filled > 0 || self.upper_filters.iter().any(|(joins, _)| *joins == 0)
    }

    /// Adds a join of the current output, given as the expressions `left`, with right rows that have the columns `right`. Returns
    /// the join's output expressions, or `None` if it cannot be vectorized.
    pub(crate) fn join(
        &mut self,
        join: &Arc<Join>,
        left: Vec<Expr>,
        right: &[PipelineColumn],
        eval: &EvalCx<'_>,
    ) -> Option<Vec<Expr>> {
        if join.kind == JoinKind::Full
            || join.hash_keys.is_empty()
            || join.hash_keys.iter().any(|(_, key, _)| key.is_costly() || key.is_volatile())
        {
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
        self.joins.push(VectorJoin::new(join.clone(), (keys, filter), first, (left.clone(), right)));
        if join.kind.outputs_left_only() {
            return Some(left);
        }
        self.columns = columns;
        Some(both)
    }

    /// Returns the innermost join whose hash table is not built yet.
    pub(crate) fn next_unbuilt_join(&mut self) -> Option<&mut VectorJoin> {
        self.joins.get_mut(self.filled)
    }

    /// Finishes the hash table of the join that [`Pipeline::next_unbuilt_join`] returned.
    pub(crate) fn finish_build(&mut self) {
        if let Some(joining) = self.joins.get_mut(self.filled) {
            joining.right.finish();
            self.filled += 1;
        }
    }

    /// Returns the number of joins, and the hash tables that have been built.
    pub(crate) fn into_join_tables(self) -> (usize, Vec<ColumnarJoinTable>) {
        let joins = self.joins.len();
        (joins, self.joins.into_iter().take(self.filled).map(|joining| joining.right).collect())
    }

    /// Runs the next chunk of a batch through the filter and through the joins whose hash tables are built. Appends two
    /// numbers for each of these stages to `counts`: the rows that its condition removed, and the rows that remain.
    pub(super) fn chunk<'a>(
        &'a self,
        (batch, texts): (&'a RowBatch, &'a TextArena),
        positions: Range<usize>,
        counts: &mut Vec<u64>,
    ) -> VectorResult<Chunk<'a>> {
        let rows = Rows { batch, layout: &self.scan.table.layout, texts };
        let mut chunk = Chunk::new(rows, positions.start, positions.len());
        if let Some(filter) = &self.filter {
            chunk.sift(filter)?;
        }
        counts.extend([(positions.len() - chunk.len()) as u64, chunk.len() as u64]);
        for joins in 0..=self.filled {
            if let Some(joining) = self.joins[..joins].last() {
                let removed = joining.apply(&mut chunk)?;
                counts.extend([removed as u64, chunk.len() as u64]);
            }
            for (_, filter) in self.upper_filters.iter().filter(|(below, _)| *below == joins) {
                let tested = chunk.len();
                chunk.sift(filter)?;
                counts.extend([(tested - chunk.len()) as u64, chunk.len() as u64]);
            }
        }
        Ok(chunk)
    }
}
