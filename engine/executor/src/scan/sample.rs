//! A scan filter that starts with `random() < share`, as that of TABLESAMPLE does. The test reads no column, so the scan decodes
//! only the rows that pass it.

use sextant_expr::{EvalCx, Expr};
use sextant_values::operators::MUL;
use sextant_values::{Comparison, Datum};

/// The condition `random() * factor < limit`, and those that follow it.
pub(super) struct Sample {
    factor: f64,
    limit: f64,
    pub(super) other_conditions: Option<Expr>,
}

impl Sample {
    /// Returns `None` if `filter` does not start with such a condition.
    pub(super) fn of(filter: &Expr, eval: &EvalCx<'_>) -> Option<Sample> {
        let conditions =
            if let Expr::And(parts) = filter { &parts[..] } else { std::slice::from_ref(filter) };
        let (Expr::Compare(Comparison::Lt, _, pair), others) = conditions.split_first()? else { return None };
        let (chance, factor) = match &pair.0 {
            Expr::Binary(operator, product) if std::ptr::eq(*operator, &MUL) => {
                (&product.0, Some(&product.1))
            }
            other => (other, None),
        };
        if !matches!(chance, Expr::Call(call) if call.function.name == "random" && call.args.is_empty()) {
            return None;
        }
        // A smaller factor could make the product underflow, which is an error.
        let factor =
            factor.map_or(Some(1.0), |factor| number(factor, eval)).filter(|factor| *factor >= 1.0)?;
        Some(Sample {
            factor,
            limit: number(&pair.1, eval)?,
            other_conditions: Expr::from_conjuncts(others.to_vec()),
        })
    }

    /// Whether the row for which `random()` has returned `random` passes the condition.
    #[inline]
    pub(super) fn keeps(&self, random: f64) -> bool {
        random * self.factor < self.limit
    }
}

/// Evaluates an expression that has the same finite value for all rows.
fn number(expr: &Expr, eval: &EvalCx<'_>) -> Option<f64> {
    if !expr.is_runtime_constant() || expr.can_wait() {
        return None;
    }
    match *expr.eval(&[], eval).ok()? {
        Datum::Float8(value) if value.is_finite() => Some(value),
        _ => None,
    }
}
