//! Keeps the results of IMMUTABLE routines with constant arguments, so that each runs once in a statement.
//!
//! PostgreSQL computes them when it plans. Here the planner cannot wait for a routine.

use std::sync::Arc;

use sextant_resources::sync::Mutex;
use sextant_values::Datum;
use sextant_values::functions::Volatility;

use crate::{Callee, EvalCx, Expr, RoutineCall};

/// A statement keeps this many results. Further calls run for each row.
const RESULTS_MAX: usize = 64;

#[derive(Debug)]
struct KnownCall {
    callee: Arc<Callee>,
    args: Vec<Datum>,
    result: Datum,
}

/// The constant calls that one execution of a statement has made.
#[derive(Debug, Default)]
pub(crate) struct ConstantCalls(Mutex<Vec<KnownCall>>);

impl ConstantCalls {
    pub(crate) fn get(&self, callee: &Arc<Callee>, args: &[Datum]) -> Option<Datum> {
        let known = self.0.lock();
        let found = known.iter().find(|call| Arc::ptr_eq(&call.callee, callee) && call.args == args);
        found.map(|call| call.result.clone())
    }

    pub(crate) fn insert(&self, callee: &Arc<Callee>, args: &[Datum], result: &Datum) {
        let mut known = self.0.lock();
        if known.len() < RESULTS_MAX {
            known.push(KnownCall { callee: callee.clone(), args: args.to_vec(), result: result.clone() });
        }
    }
}

fn is_constant(expr: &Expr) -> bool {
    match expr {
        Expr::Const(_) => true,
        Expr::Cast(cast) => is_constant(&cast.expr),
        Expr::Binary(_, pair) => is_constant(&pair.0) && is_constant(&pair.1),
        Expr::Call(call) => {
            call.function.volatility == Volatility::Immutable && call.args.iter().all(is_constant)
        }
        Expr::Routine(call) => call.is_constant(),
        _ => false,
    }
}

impl RoutineCall {
    #[inline]
    fn is_constant(&self) -> bool {
        self.volatility() == Volatility::Immutable && self.args.iter().all(is_constant)
    }

    /// Returns the statement's results of constant calls, if this call is one.
    #[inline]
    pub(crate) fn constant_calls<'a>(&self, cx: &EvalCx<'a>) -> Option<&'a ConstantCalls> {
        let statement =
            cx.subplan_cache.filter(|_| self.callee.inlined_body.is_none() && self.is_constant())?;
        Some(&statement.value_sets().constant_calls)
    }
}
