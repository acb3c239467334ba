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
    condition: VectorExpr,
}

impl VectorFilter {
    /// Compiles a scan's filter together with the optional hint `wanted`. Returns `None` if there is nothing to compile, or if the
    /// filter cannot be vectorized.
    pub(crate) fn new(scan: &Scan, wanted: Option<&Expr>, eval: &EvalCx<'_>) -> Option<VectorFilter> {
        let columns = columns_of(scan);
        let code = |expr: &Expr| Compiler { columns: &columns, eval, is_exhaustive: false }.condition(expr);
        let filter = scan.filter.as_ref();
        let condition = match (filter.map(code), wanted.and_then(code)) {
            // If the filter cannot be vectorized, do not apply the hint either: the filter must see every row, because it may
            // raise an error for any of them.
            (Some(None), _) | (None, None) => return None,
            (Some(Some(filter)), Some(wanted)) => VectorExpr::All(vec![filter, wanted]),
            (Some(Some(one)), None) | (None, Some(one)) => one,
        };
        Some(VectorFilter { condition })
    }

    /// Filters the next chunk of a batch. Returns the positions of the passing rows and the end of the chunk, or `None` if the row
    /// executor must filter these rows.
    pub(crate) fn passing(&self, scan: &Scan, batch: &RowBatch, from: usize) -> Option<(Vec<u32>, usize)> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
        let rows = Rows { batch, layout: &scan.table.layout, texts: &TextArena::default() };
        let mut chunk = Chunk::new(rows, from, ROWS);
        let end = from + chunk.len();
        chunk.sift(&self.condition).ok()?;
        Some((chunk.picked, end))
    }
}
