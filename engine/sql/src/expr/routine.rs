//! Calls of routines that users made.
//!
//! A function that is one expression is evaluated where it is called. Any other has to be waited for, as a sub-query has: the
//! expression asks for it, and is evaluated again when it has run ([`Wanted::Routine`]).

use std::borrow::Cow;
use std::sync::Arc;

use sextant_values::functions::Volatility;
use sextant_values::{Datum, RowShape, SqlResult, SqlType};

use super::{EvalCx, Expr, Wanted, not_run};
use crate::catalog::RoutineInfo;
use crate::exec::bytes_of;

/// What is called, with the types of one call.
#[derive(Debug)]
pub(crate) struct Callee {
    pub(crate) routine: Arc<RoutineInfo>,
    /// Of each parameter that takes a value.
    pub(crate) types: Vec<SqlType>,
    pub(crate) result: SqlType,
    /// The columns of a result that has several.
    pub(crate) shape: Option<Arc<RowShape>>,
    /// What it comes to over its arguments, where that is one expression.
    pub(crate) direct: Option<Expr>,
    /// It is run while an expression is evaluated.
    pub(crate) waits: bool,
}

/// A call.
#[derive(Debug, Clone)]
pub(crate) struct RoutineCall {
    pub(crate) callee: Arc<Callee>,
    /// One for each parameter that takes a value.
    pub(crate) args: Vec<Expr>,
}

impl RoutineCall {
    pub(crate) fn volatility(&self) -> Volatility {
        self.callee.routine.volatility
    }

    pub(crate) fn arguments(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Vec<Datum>> {
        self.args.iter().map(|arg| arg.eval(row, cx).map(Cow::into_owned)).collect()
    }

    pub(super) fn eval(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Datum> {
        let (callee, args) = (&self.callee, self.arguments(row, cx)?);
        if callee.routine.strict && args.iter().any(Datum::is_null) {
            return Ok(Datum::Null);
        }
        if let Some(direct) = &callee.direct {
            return direct.eval(&args, cx).map(Cow::into_owned);
        }
        let call = (callee.routine.oid, bytes_of(&args));
        if let Some(value) = cx.drawn.borrow_mut().called_before(&call) {
            return Ok(value);
        }
        *cx.wanted.borrow_mut() = Some(Wanted::Routine(callee.clone(), args));
        Err(not_run())
    }
}
