//! Returns the sequence values that a failed INSERT drew for the rows after the failing one.
//!
//! An INSERT computes rows in batches and checks unique keys late, whereas PostgreSQL stops at the failing row.
//! Those later rows are rolled back. Their values are returned only if the statement's values form one run that
//! ends at the sequence's position, so no value that anyone else has drawn can be handed out again.

use sextant_catalog::{RowBatch, SequenceInfo};
use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_values::Datum;

use crate::ExecCx;

/// How far an INSERT has come through the rows of its source.
#[derive(Default)]
pub(super) struct SourceProgress {
    first_row: Vec<Datum>,
    produced: u64,
    /// The number of rows that passed validation, or that a trigger skipped.
    pub(super) accepted: u64,
    /// Whether the row after those failed validation.
    pub(super) has_rejected: bool,
}

/// Returns the sequence whose next value an expression over the rows of `input` is.
fn sequence_of<'p>(expr: &'p Expr, input: Option<&'p Plan>) -> Option<&'p SequenceInfo> {
    match expr {
        Expr::NextVal(sequence) => Some(sequence.as_ref()),
        Expr::Cast(cast) => sequence_of(&cast.expr, input),
        Expr::Domain(value, _) => sequence_of(value, input),
        Expr::Column(n) => sequence_of_column(input?, *n),
        _ => None,
    }
}

/// Returns the sequence from which every row of a plan draws column `n`.
fn sequence_of_column(plan: &Plan, n: usize) -> Option<&SequenceInfo> {
    match plan {
        Plan::Project(input, exprs) => sequence_of(exprs.get(n)?, Some(&**input)),
        Plan::Values(rows, _) => {
            let mut all = rows.iter().map(|row| sequence_of(row.get(n)?, None));
            let first = all.next()??;
            all.all(|other| other.is_some_and(|other| other.oid == first.oid)).then_some(first)
        }
        _ => None,
    }
}

impl SourceProgress {
    pub(super) fn record_batch(&mut self, batch: &RowBatch) {
        if self.produced == 0 {
            self.first_row = batch.rows().next().unwrap_or_default().to_vec();
        }
        self.produced += batch.len() as u64;
    }

    /// `after_duplicate` is the number of accepted rows after the one whose buffered key has failed, if one has.
    #[cold]
    pub(super) fn return_unused_values(&self, source: &Plan, after_duplicate: Option<u64>, cx: &ExecCx<'_>) {
        let used = match after_duplicate {
            Some(later) => self.accepted.saturating_sub(later),
            None => self.accepted + u64::from(self.has_rejected),
        };
        if !(1..self.produced).contains(&used) {
            return;
        }
        let unused = (self.produced - used).cast_signed();
        for (n, first) in self.first_row.iter().enumerate() {
            if let Some(sequence) = sequence_of_column(source, n).filter(|sequence| !sequence.cycle)
                && let (Some(first), Some(last)) =
                    (first.as_i64(), cx.ctx.last_sequence_value(Some(sequence.oid)))
                && i128::from(last) - i128::from(first)
                    == i128::from(self.produced - 1) * i128::from(sequence.increment)
                && let Some(kept) = cx.db.catalog.sequences.return_values(sequence, last, unused)
            {
                cx.ctx.record_setval(sequence.oid, kept);
            }
        }
    }
}
