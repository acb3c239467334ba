//! What stands below an aggregation, as far as it is worked on by columns: a scan, with joins whose right rows are held.

use std::sync::Arc;

use sextant_query::bind::JoinKind;
use sextant_query::expr::{EvalCx, Expr};
use sextant_query::plan::{Join, Scan};
use sextant_tables::table::RowBatch;

use super::code::Code;
use super::compile::Compiler;
use super::eval::Chunk;
use super::held::{Held, Typed};
use super::load::Rows;
use super::probe::Joining;
use super::sieve::columns_of;
use super::{ROWS, Usual};

/// See the module.
pub(crate) struct Pipeline {
    scan: Arc<Scan>,
    filter: Option<Code>,
    /// The innermost first.
    joins: Vec<Joining>,
    /// So many of them have their right rows.
    filled: usize,
    /// All columns: the table's, and those of right rows.
    columns: Vec<Typed>,
}

impl Pipeline {
    /// For what a scan gives; `None` where its filter has to be asked by rows.
    pub(crate) fn new(scan: &Arc<Scan>, eval: &EvalCx<'_>) -> Option<Pipeline> {
        let columns = columns_of(scan);
        let filter = match &scan.filter {
            Some(filter) => Some(Compiler { columns: &columns, eval }.condition(filter)?),
            None => None,
        };
        Some(Pipeline { scan: scan.clone(), filter, joins: Vec::new(), filled: 0, columns })
    }

    pub(super) fn columns(&self) -> &[Typed] {
        &self.columns
    }

    /// Whether right rows of joins are here.
    pub(super) fn has_right_rows(&self) -> bool {
        self.filled > 0
    }

    /// Joins what it gives so far, `left` over its columns, with rows of such columns. What the join gives, or `None` where that is left to
    /// rows.
    pub(crate) fn join(
        &mut self,
        join: &Arc<Join>,
        left: Vec<Expr>,
        right: &[Typed],
        eval: &EvalCx<'_>,
    ) -> Option<Vec<Expr>> {
        let is_known = match join.kind {
            JoinKind::Inner => true,
            // The rest of their conditions decides what counts as found.
            JoinKind::Left | JoinKind::Semi | JoinKind::Anti => join.filter.is_none(),
            JoinKind::Full => false,
        };
        if !is_known || join.keys.is_empty() {
            return None;
        }
        let below = |expr: &Expr, columns: &[Expr]| {
            let mut expr = expr.clone();
            expr.substitute(columns);
            expr
        };
        let compiler = Compiler { columns: &self.columns, eval };
        let keys = join.keys.iter().map(|(key, _, ty)| compiler.key(&below(key, &left), *ty));
        let keys = keys.collect::<Option<Vec<_>>>()?;
        let first = self.columns.len();
        let columns = [&self.columns[..], right].concat();
        let both: Vec<Expr> = left.iter().cloned().chain((first..columns.len()).map(Expr::Column)).collect();
        let filter = match &join.filter {
            Some(filter) => Some(Compiler { columns: &columns, eval }.condition(&below(filter, &both))?),
            None => None,
        };
        self.joins.push(Joining::new(join.clone(), (keys, filter), first, right)?);
        if join.kind.gives_left() {
            return Some(left);
        }
        self.columns = columns;
        Some(both)
    }

    /// The innermost join that lacks its right rows.
    pub(crate) fn unfilled(&mut self) -> Option<&mut Joining> {
        self.joins.get_mut(self.filled)
    }

    /// That one has them all.
    pub(crate) fn is_filled(&mut self) {
        if let Some(joining) = self.joins.get_mut(self.filled) {
            joining.right.finish();
            self.filled += 1;
        }
    }

    /// How many joins it has, and the right rows of those that have them.
    pub(crate) fn into_held(self) -> (usize, Vec<Held>) {
        let joins = self.joins.len();
        (joins, self.joins.into_iter().take(self.filled).map(|joining| joining.right).collect())
    }

    /// What comes of the next rows of a batch by the joins that have their right rows.
    pub(super) fn chunk<'a>(&'a self, batch: &'a RowBatch, from: usize) -> Usual<Chunk<'a>> {
        let rows = Rows { batch, layout: &self.scan.table.layout };
        let mut chunk = Chunk::new(rows, from, ROWS);
        if let Some(filter) = &self.filter {
            chunk.sift(filter)?;
        }
        for joining in &self.joins[..self.filled] {
            joining.apply(&mut chunk)?;
        }
        Ok(chunk)
    }

    /// How many rows come of a batch; `None` where that is not known.
    pub(crate) fn count(&self, batch: &RowBatch) -> Option<usize> {
        let mut count = 0;
        for from in (0..batch.len()).step_by(ROWS) {
            count += self.chunk(batch, from).ok()?.len();
        }
        Some(count)
    }
}
