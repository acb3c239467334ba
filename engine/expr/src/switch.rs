//! `CASE x WHEN ...` and NULLIF for a volatile or costly `x`, which must be evaluated only once. With any other `x` they are bound as plain
//! conditions, which the planner can analyze.

use sextant_values::{Datum, SqlType, compare};

use super::eval::{Value, first_operand};
use super::suspend::{Entry, Step};
use super::{EvalCx, Expr};

/// A CASE or NULLIF expression that evaluates its operand exactly once.
#[derive(Debug, Clone, PartialEq)]
pub struct SimpleCase {
    pub operand: Expr,
    pub arms: Vec<Arm>,
    /// The ELSE result. `None` returns the operand itself, as NULLIF does.
    pub else_result: Option<Expr>,
}

/// One `WHEN ... THEN ...` branch.
#[derive(Debug, Clone, PartialEq)]
pub struct Arm {
    /// The operand coerced to this branch's comparison type. It is evaluated over a row that holds only the operand's value.
    pub converted: Expr,
    pub ty: SqlType,
    pub when: Expr,
    pub then: Expr,
}

impl Arm {
    fn matches(&self, operand: &Datum, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<bool> {
        let (_, converted) = first_operand(&self.converted, std::slice::from_ref(operand), cx, entry)?;
        let when = self.when.run(row, cx, entry).map_err(|stop| stop.holding(0, &converted))?;
        Ok(compare(&converted, &when, self.ty).is_some_and(|order| order.is_eq()))
    }
}

impl SimpleCase {
    /// Evaluates the expression. Position `2n` is the test of arm `n`, and `2n + 1` is its result.
    pub(super) fn run<'a>(
        &'a self,
        row: &'a [Datum],
        cx: &EvalCx<'a>,
        entry: &mut impl Entry,
    ) -> Step<Value<'a>> {
        let (position, operand) = first_operand(&self.operand, row, cx, entry)?;
        for (n, arm) in self.arms.iter().enumerate().skip(position / 2) {
            if position == 2 * n + 1
                || arm.matches(&operand, row, cx, entry).map_err(|stop| stop.holding(2 * n, &operand))?
            {
                return arm.then.run(row, cx, entry).map_err(|stop| stop.holding(2 * n + 1, &operand));
            }
        }
        let Some(otherwise) = &self.else_result else { return Ok(operand) };
        otherwise.run(row, cx, entry).map_err(|stop| stop.holding(2 * self.arms.len(), &operand))
    }

    /// Returns the subexpressions that are evaluated over the input row.
    pub(super) fn parts(&self) -> impl Iterator<Item = &Expr> {
        let arms = self.arms.iter().flat_map(|arm| [&arm.when, &arm.then]);
        std::iter::once(&self.operand).chain(arms).chain(&self.else_result)
    }

    /// Returns the subexpressions that are evaluated over the input row, mutably.
    pub(super) fn parts_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let arms = self.arms.iter_mut().flat_map(|arm| [&mut arm.when, &mut arm.then]);
        std::iter::once(&mut self.operand).chain(arms).chain(&mut self.else_result)
    }
}
