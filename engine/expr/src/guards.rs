//! Lets a cheap condition guard a costlier one that is written before it, as in `s::int > 1 AND s ~ '^\d+$'`.
//!
//! PostgreSQL sorts conditions by cost. Doing so here would break queries whose costly guard comes first.
//! So the order stays, and an error is dropped if PostgreSQL would have removed the row before it.

use sextant_values::{Comparison, Datum, SqlType, oids};

use crate::suspend::Interrupt;
use crate::{EvalCx, Expr};

impl Expr {
    /// Returns the cost for one row, in calls of an operator, about as PostgreSQL counts them.
    pub fn operator_count(&self) -> usize {
        let mut count: usize = match self {
            Expr::Cast(cast) => cast_cost(cast.source_type, cast.target_type),
            Expr::In(_, list, ..) => list.len().div_ceil(2),
            Expr::Compare(..)
            | Expr::Distinct(..)
            | Expr::Unary(..)
            | Expr::Binary(..)
            | Expr::Call(_)
            | Expr::Routine(_)
            | Expr::Quantified(_) => 1,
            _ => 0,
        };
        let mut reads_row = false;
        self.for_each_child(&mut |part| {
            let of_part = part.operator_count();
            reads_row = reads_row || of_part > 0 || !part.is_runtime_constant();
            count += of_part;
        });
        if reads_row { count } else { 0 }
    }
}

fn cast_cost(from: SqlType, to: SqlType) -> usize {
    // PostgreSQL's operators accept these pairs of types without a cast.
    let is_free = matches!(
        (from.oid, to.oid),
        (oids::INT2 | oids::INT4, oids::INT4 | oids::INT8)
            | (oids::FLOAT4, oids::FLOAT8)
            | (oids::DATE, oids::TIMESTAMP | oids::TIMESTAMPTZ)
    );
    match (from.is_string(), to.is_string()) {
        (true, true) => 0,
        (false, false) => usize::from(!is_free && from.oid != to.oid),
        _ => 2,
    }
}

/// Returns a condition's place in PostgreSQL's order, in which equalities follow others of the same cost.
fn rank(condition: &Expr) -> (usize, bool) {
    (condition.operator_count(), matches!(condition, Expr::Compare(Comparison::Eq, ..)))
}

/// Whether a row's values have made a condition fail, and a cheaper one of the `later` ones rejects the row.
/// The errors of those are not reported, because they could show a row that a policy hides.
#[cold]
pub(crate) fn is_guarded(
    stop: &Interrupt,
    failed: &Expr,
    later: &[Expr],
    row: &[Datum],
    cx: &EvalCx<'_>,
) -> bool {
    if !matches!(stop, Interrupt::Failed(error) if error.sqlstate.starts_with("22"))
        || failed.is_costly()
        || failed.can_wait() && failed.has_side_effects()
    {
        return false;
    }
    let limit = rank(failed);
    let mut guards = later.iter().filter(|one| rank(one) < limit && !one.can_wait() && !one.is_volatile());
    guards.any(|guard| matches!(guard.start_test(row, cx), Ok(false)))
}
