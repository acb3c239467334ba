//! The filter of a scan over vectors: only rows that pass it are decoded.

use sextant_query::expr::{EvalCx, Expr};
use sextant_query::plan::Scan;
use sextant_tables::table::RowBatch;

use super::ROWS;
use super::code::Code;
use super::compile::Compiler;
use super::eval::Chunk;
use super::held::Typed;
use super::load::Rows;

/// The columns of the table that a scan reads.
pub(super) fn columns_of(scan: &Scan) -> Vec<Typed> {
    scan.table.columns.iter().map(|column| Typed::Of(column.ty)).collect()
}

/// See the module.
pub(crate) struct Sieve {
    condition: Code,
}

impl Sieve {
    /// For a scan's filter, and for what else its rows are `wanted` for; `None` where there is neither, or rows have to be asked.
    pub(crate) fn new(scan: &Scan, wanted: Option<&Expr>, eval: &EvalCx<'_>) -> Option<Sieve> {
        let columns = columns_of(scan);
        let code = |expr: &Expr| Compiler { columns: &columns, eval }.condition(expr);
        let filter = scan.filter.as_ref();
        let condition = match (filter.map(code), wanted.and_then(code)) {
            // A filter that is asked row by row is asked of all rows: it may fail for any.
            (Some(None), _) | (None, None) => return None,
            (Some(Some(filter)), Some(wanted)) => Code::All(vec![filter, wanted]),
            (Some(Some(one)), None) | (None, Some(one)) => one,
        };
        Some(Sieve { condition })
    }

    /// The places of the rows that pass among the next ones of a batch, and the first place that was not asked. `None` when these rows
    /// have to be asked one by one.
    pub(crate) fn passing(&self, scan: &Scan, batch: &RowBatch, from: usize) -> Option<(Vec<u32>, usize)> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED.set(super::counters::VECTORIZED.get() + 1);
        let rows = Rows { batch, layout: &scan.table.layout };
        let mut chunk = Chunk::new(rows, from, ROWS);
        let end = from + chunk.len();
        chunk.sift(&self.condition).ok()?;
        Some((chunk.picked, end))
    }
}
