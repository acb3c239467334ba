//! jsonpath arithmetic.

use super::eval::{EvalError, Outcome, PathEvaluation, Scope, Value};
use super::{Expr, Operator};
use crate::json::Json;
use crate::{Numeric, SqlResult};

/// The side of a binary operator that an operand is on.
#[derive(Debug, Clone, Copy)]
pub(super) enum Operand {
    Left,
    Right,
}

impl Operator {
    pub(super) fn apply(self, a: &Numeric, b: &Numeric) -> SqlResult<Numeric> {
        match self {
            Operator::Add => Ok(a.add(b)),
            Operator::Subtract => Ok(a.sub(b)),
            Operator::Multiply => a.mul(b),
            Operator::Divide => a.div(b),
            Operator::Remainder => a.rem(b),
        }
    }
}

impl<'a> PathEvaluation<'a> {
    /// Evaluates an operand, which must yield exactly one number.
    pub(super) fn operand(
        &self,
        expr: &'a Expr,
        op: Operator,
        side: Operand,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Numeric> {
        let values = self.values(expr, true, scope)?;
        match values.first().and_then(Value::json) {
            Some(Json::Number(n)) if values.len() == 1 => Ok(n.numeric()),
            _ => Err(scope.raise_or_suppress("22038", || {
                let side = if matches!(side, Operand::Left) { "left" } else { "right" };
                format!("{side} operand of jsonpath operator {} is not a single numeric value", op.symbol())
            })),
        }
    }

    /// Applies unary minus or plus.
    pub(super) fn signed(
        &self,
        is_minus: bool,
        value: Value<'a>,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Value<'a>> {
        let Some(Json::Number(n)) = value.json() else {
            return Err(scope.raise_or_suppress("2203B", || {
                let sign = if is_minus { '-' } else { '+' };
                format!("operand of unary jsonpath operator {sign} is not a numeric value")
            }));
        };
        Ok(if is_minus { Value::number(n.numeric().neg())? } else { value })
    }
}

/// Maps a suppressed error to `None`, which makes a predicate unknown. Other errors propagate.
pub(super) fn suppressed_to_none<T>(outcome: Outcome<T>) -> Outcome<Option<T>> {
    match outcome {
        Ok(value) => Ok(Some(value)),
        Err(EvalError::Suppressed) => Ok(None),
        Err(error) => Err(error),
    }
}
