//! The vectorized filter of a scan. Only rows that pass it are decoded.

use sextant_expr::{EvalCx, Expr};
use sextant_planner::Scan;
use sextant_tables::table::RowBatch;

use super::ROWS;
use super::code::VectorExpr;
use super::compile::Compiler;
use super::datums::TextArena;
use super::eval::Chunk;
use super::join_table::PipelineColumn;
use super::load::Rows;

/// Returns the column types of the scanned table.
pub(super) fn columns_of(scan: &Scan) -> Vec<PipelineColumn> {
    scan.table.columns.iter().map(|column| PipelineColumn::Used(column.ty)).collect()
}

/// A scan filter compiled for vectorized evaluation.
pub(crate) struct VectorFilter {
    /// The leading conditions of the filter, as far as they can be vectorized.
    conditions: Vec<VectorExpr>,
    /// The condition that the consumer has hinted at.
    wanted: Option<VectorExpr>,
    /// Whether the filter has further conditions, for which the row executor must test the passing rows.
    pub(crate) is_partial: bool,
}

/// The result of filtering a chunk.
pub(crate) struct Sifted {
    /// The positions of the passing rows in the batch.
    pub(crate) passing: Vec<u32>,
    /// The number of rows that the scan's own conditions removed.
    pub(crate) removed: usize,
    /// The position after the chunk.
    pub(crate) end: usize,
}

impl VectorFilter {
    /// Compiles a scan's filter together with the optional hint `wanted`. Returns `None` if there is nothing to compile, or if the
    /// filter's first condition cannot be vectorized.
    pub(crate) fn new(scan: &Scan, wanted: Option<&Expr>, eval: &EvalCx<'_>) -> Option<VectorFilter> {
        let columns = columns_of(scan);
        let code = |expr: &Expr| Compiler { columns: &columns, eval, is_exhaustive: false }.condition(expr);
        let parts = match &scan.filter {
            Some(Expr::And(parts)) => &parts[..],
            other => other.as_slice(),
        };
        let conditions: Vec<VectorExpr> = parts.iter().map_while(code).collect();
        let is_partial = conditions.len() < parts.len();
        // The hint must not hide a row from the remaining conditions, which may raise an error for it.
        let wanted = wanted.filter(|_| !is_partial).and_then(code);
        (!conditions.is_empty() || wanted.is_some()).then_some(VectorFilter {
            conditions,
            wanted,
            is_partial,
        })
    }

    /// Filters the next chunk of a batch. Returns `None` if the row executor must filter these rows.
    pub(crate) fn apply(&self, scan: &Scan, batch: &RowBatch, from: usize) -> Option<Sifted> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
        let rows = Rows { batch, layout: &scan.table.layout, texts: &TextArena::default() };
        let mut chunk = Chunk::new(rows, from, ROWS);
        let tested = chunk.len();
        for condition in &self.conditions {
            chunk.sift(condition).ok()?;
        }
        let removed = tested - chunk.len();
        if let Some(wanted) = &self.wanted {
            chunk.sift(wanted).ok()?;
        }
        Some(Sifted { passing: chunk.picked, removed, end: from + tested })
    }
}
