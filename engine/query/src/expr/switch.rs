//! `CASE x WHEN ...` and NULLIF where `x` may be another each time that it is computed. Of any other `x` they are conditions, which the
//! planner understands.

use std::borrow::Cow;

use sextant_values::{Datum, SqlResult, SqlType, compare};

use super::{EvalCx, Expr};

/// See the module.
#[derive(Debug, Clone, PartialEq)]
pub struct Switch {
    pub operand: Expr,
    pub(crate) arms: Vec<Arm>,
    /// `None` for the operand itself.
    pub otherwise: Option<Expr>,
}

/// WHEN ... THEN.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Arm {
    /// The operand as it is compared here, over a row that has nothing but its value.
    pub(crate) converted: Expr,
    pub(crate) ty: SqlType,
    pub(crate) when: Expr,
    pub(crate) then: Expr,
}

impl Switch {
    pub(super) fn eval<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        let operand = self.operand.eval(row, cx)?;
        for arm in &self.arms {
            let converted = arm.converted.eval(std::slice::from_ref(&*operand), cx)?;
            if compare(&converted, &*arm.when.eval(row, cx)?, arm.ty).is_some_and(|order| order.is_eq()) {
                return arm.then.eval(row, cx);
            }
        }
        self.otherwise.as_ref().map_or(Ok(operand), |otherwise| otherwise.eval(row, cx))
    }

    /// Those that look at the row.
    pub(super) fn parts(&self) -> impl Iterator<Item = &Expr> {
        let arms = self.arms.iter().flat_map(|arm| [&arm.when, &arm.then]);
        std::iter::once(&self.operand).chain(arms).chain(&self.otherwise)
    }

    /// The same, to change them.
    pub(super) fn parts_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let arms = self.arms.iter_mut().flat_map(|arm| [&mut arm.when, &mut arm.then]);
        std::iter::once(&mut self.operand).chain(arms).chain(&mut self.otherwise)
    }
}
