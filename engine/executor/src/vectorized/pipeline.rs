//! The input of a vectorized operator: a scan, followed by filters and by hash joins whose right rows are in memory.

use std::ops::Range;
use std::sync::Arc;

use sextant_expr::EvalCx;
use sextant_planner::Scan;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table::RowBatch;
use sextant_tables::table::excerpt::Selection;

use super::code::VectorExpr;
use super::compile::Compiler;
use super::datums::TextArena;
use super::eval::Chunk;
use super::filter::columns_of;
use super::load::Rows;
use super::stages::Stages;
use super::{VectorResult, pushdown};

/// A vectorized scan with its filter and the hash joins above it.
pub(crate) struct Pipeline {
    pub(super) scan: Arc<Scan>,
    filter: Option<VectorExpr>,
    pub(super) stages: Stages,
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
        Some(Pipeline { scan: scan.clone(), filter, stages: Stages::new(columns) })
    }

    /// Returns a compiler for expressions over the pipeline's columns.
    pub(super) fn compiler<'a>(&'a self, eval: &'a EvalCx<'a>) -> Compiler<'a> {
        self.stages.compiler(eval)
    }

    /// Returns the columns and filters to push down to storage. It uses the compiled filter, so any worker can call it.
    pub(super) fn storage_selection(&self, switch: ExecutionPathSwitch) -> Option<Arc<Selection>> {
        pushdown::selection(&self.scan, self.filter.as_slice(), switch)
    }

    pub(super) fn join_count(&self) -> usize {
        self.stages.join_count()
    }

    /// Whether the filter or the stages that can run so far may remove rows.
    pub(super) fn is_filtered(&self) -> bool {
        self.filter.is_some() || self.stages.may_remove_rows()
    }

    /// Estimates the work for one row besides reading it, in vectorized operations, as if no stage removed rows.
    pub(super) fn row_cost(&self) -> u64 {
        self.filter.as_ref().map_or(0, VectorExpr::cost) + self.stages.row_cost()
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
        self.stages.apply(&mut chunk, counts)?;
        Ok(chunk)
    }
}
