//! Runs a recursive term that only filters and projects its working table, without executor nodes. A counter or a series of dates
//! has one row for each iteration, for which starting the nodes would be most of the work.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::WorkingTable;
use sextant_expr::{EvalCx, Expr, Interrupt, Step};
use sextant_planner::Plan;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlError};

use crate::node::BATCH_BYTES;
use crate::spill::heap_size;

/// The filters and projections of a recursive term, from the lowest on.
pub(crate) struct InlineTerm {
    stages: Vec<Stage>,
    /// The row that the last projection has computed, and the buffer for the next.
    rows: [Vec<Datum>; 2],
}

/// Why an iteration did not end. Unless it has failed, the nodes run it again, which is safe because the term has no effects.
pub(crate) enum Stopped {
    Failed(SqlError),
    /// An expression must wait, as for the first use of a subquery.
    Waiting,
    /// The iteration has used up the time slice, or the memory of a batch.
    TooLong,
}

enum Stage {
    Filter(Arc<Expr>),
    Project(Arc<Vec<Expr>>),
}

impl InlineTerm {
    /// Returns `None` if `plan` has other nodes, or a costly expression.
    pub(crate) fn of(mut plan: &Plan, table: &Arc<WorkingTable>) -> Option<InlineTerm> {
        let mut stages = Vec::new();
        loop {
            let (input, stage) = match plan {
                Plan::WorkTableScan(own) if Arc::ptr_eq(own, table) => break,
                Plan::Filter(input, condition) if !condition.is_costly() => {
                    (input, Stage::Filter(condition.clone()))
                }
                Plan::Project(input, exprs) if !exprs.iter().any(Expr::is_costly) => {
                    (input, Stage::Project(exprs.clone()))
                }
                _ => return None,
            };
            stages.push(stage);
            plan = input;
        }
        stages.reverse();
        Some(InlineTerm { stages, rows: Default::default() })
    }

    /// Appends the rows of one iteration to `out`. After an error, it has those before the row that failed.
    pub(crate) fn run(
        &mut self,
        working: &RowBatch,
        eval: &EvalCx<'_>,
        out: &mut RowBatch,
    ) -> Result<(), Stopped> {
        let (mut pace, mut bytes) = (YieldCheck::default(), 0);
        for row in working.rows() {
            if bytes >= BATCH_BYTES || pace.should_yield() {
                return Err(Stopped::TooLong);
            }
            bytes += self.run_row(row, eval, out).map_err(|stop| match stop {
                Interrupt::Failed(error) => Stopped::Failed(error),
                Interrupt::Waiting(_) => Stopped::Waiting,
            })?;
        }
        Ok(())
    }

    /// Appends the term's row for one row of the working table, unless a filter rejects it. Returns the memory of its new values.
    #[inline]
    fn run_row(&mut self, working: &[Datum], eval: &EvalCx<'_>, out: &mut RowBatch) -> Step<usize> {
        let ([computed, next], mut is_computed) = (&mut self.rows, false);
        for stage in &self.stages {
            let row = if is_computed { computed.as_slice() } else { working };
            match stage {
                Stage::Filter(condition) => {
                    if !condition.start_test(row, eval)? {
                        return Ok(0);
                    }
                }
                Stage::Project(exprs) => {
                    next.clear();
                    for expr in exprs.iter() {
                        next.push(expr.start(row, eval)?.into_owned());
                    }
                    std::mem::swap(computed, next);
                    is_computed = true;
                }
            }
        }
        if !is_computed {
            working.clone_into(computed);
        }
        let bytes = heap_size(computed);
        out.push(computed.drain(..));
        Ok(bytes)
    }
}
