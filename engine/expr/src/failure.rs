//! Expressions that raise an error when they are evaluated.

use sextant_values::{Datum, SqlError, SqlType, function, sqlstate};

use crate::{Call, Expr, Function, FunctionImpl};

static HIDDEN_CONFLICT: Function = function!(stable "raise_hidden_conflict", [TEXT] -> BOOL, FunctionImpl::Session(|_, a| {
    let message = format!("conflicting row is not visible through view \"{}\"", a[0].as_str().unwrap_or_default());
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message))
}));

static UNSAFE_PLAN: Function = function!(stable "raise_unsafe_plan", [TEXT] -> BOOL, FunctionImpl::Session(|_, a| {
    Err(SqlError::internal("the plan of a query could reveal hidden rows, and was not run")
        .detail(a[0].as_str().unwrap_or_default().to_owned())
        .hint("This is a fault in the planner. Report it with the statement and the definitions of its policies and views."))
}));

impl Expr {
    /// Returns a condition that fails with 55000, because ON CONFLICT DO UPDATE has met a row outside this view.
    pub fn hidden_conflict_error(view: &str) -> Expr {
        raising(&HIDDEN_CONFLICT, view)
    }

    /// Returns a condition that fails with XX000, because the plan validator has found this fault.
    pub fn unsafe_plan_error(fault: &str) -> Expr {
        raising(&UNSAFE_PLAN, fault)
    }
}

fn raising(function: &'static Function, argument: &str) -> Expr {
    Expr::Call(Box::new(Call {
        function,
        args: vec![Expr::Const(Datum::text(argument))],
        arg_types: vec![SqlType::TEXT],
        result_type: SqlType::BOOL,
        expands_variadic: false,
    }))
}
