//! `CASE x WHEN ...` and NULLIF for a volatile `x`, which must be evaluated only once. With any other `x` they are bound as plain
//! conditions, which the planner can analyze.

use std::borrow::Cow;

use sextant_values::{Datum, SqlResult, SqlType, compare};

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

impl SimpleCase {
    pub(super) fn eval<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        let operand = self.operand.eval(row, cx)?;
        for arm in &self.arms {
            let converted = arm.converted.eval(std::slice::from_ref(&*operand), cx)?;
            if compare(&converted, &*arm.when.eval(row, cx)?, arm.ty).is_some_and(|order| order.is_eq()) {
                return arm.then.eval(row, cx);
            }
        }
        self.else_result.as_ref().map_or(Ok(operand), |otherwise| otherwise.eval(row, cx))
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
