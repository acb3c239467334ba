//! Calls of routines that users made.
//!
//! A function that is one expression is evaluated where it is called. Any other has to be waited for, as a sub-query has: the
//! expression asks for it, and is evaluated again when it has run ([`Wanted::Routine`]).

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::RoutineInfo;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, RowShape, SqlResult, SqlType};

use super::{EvalCx, Expr, Wanted, bytes_of, not_run};

/// What is called, with the types of one call.
#[derive(Debug)]
pub struct Callee {
    pub routine: Arc<RoutineInfo>,
    /// Of each parameter that takes a value.
    pub types: Vec<SqlType>,
    pub result: SqlType,
    /// The columns of a result that has several.
    pub shape: Option<Arc<RowShape>>,
    /// What it comes to over its arguments, where that is one expression.
    pub direct: Option<Expr>,
    /// It is run while an expression is evaluated.
    pub waits: bool,
}

/// A call.
#[derive(Debug, Clone)]
pub struct RoutineCall {
    pub callee: Arc<Callee>,
    /// One for each parameter that takes a value.
    pub args: Vec<Expr>,
}

impl RoutineCall {
    pub fn volatility(&self) -> Volatility {
        self.callee.routine.volatility
    }

    pub fn arguments(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Vec<Datum>> {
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
