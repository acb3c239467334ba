//! Evaluates expressions within a statement, and performs the calls for which they wait.
//!
//! A loop over rows creates one [`EvalCx`](sextant_expr::EvalCx) and uses the macros, which build no future unless
//! the expression waits. Other code uses the methods of [`ExecCx`].

use std::any::Any;
use std::borrow::Cow;
use std::sync::Arc;

use sextant_expr::rel::CorrelatedSubquery;
use sextant_expr::{
    CallFuture, CallHost, Callee, DomainConstraints, Expr, Interrupt, KeyCx, LargeObjectOp, Statement,
    Suspended, WaitingKeys,
};
use sextant_planner::SemiJoinRecheck;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::{ExecCx, large_objects, subplan_cache, subquery};

/// Returns the value of an expression for a row. It awaits, and returns from the function with an error.
macro_rules! evaluate {
    ($cx:expr, $eval:expr, $expr:expr, $row:expr) => {
        match sextant_expr::Expr::start($expr, $row, $eval) {
            Ok(value) => value,
            Err(stop) => std::borrow::Cow::Owned($cx.complete($expr, $row, stop).await?),
        }
    };
}

/// Like `evaluate`, for the question whether a condition is TRUE.
macro_rules! satisfies {
    ($cx:expr, $eval:expr, $condition:expr, $row:expr) => {{
        let started = sextant_expr::Expr::start_test($condition, $row, $eval);
        match started {
            Ok(is_true) => is_true,
            Err(stop) => $cx.complete($condition, $row, stop).await?.is_true(),
        }
    }};
}

/// Tests the last row of a batch against an optional condition, and removes the row unless it passes.
macro_rules! keep_last_if {
    ($cx:expr, $eval:expr, $filter:expr, $out:expr) => {{
        let passes = match $filter {
            Some(filter) => $crate::eval::satisfies!($cx, $eval, filter, $out.row($out.len() - 1)),
            None => true,
        };
        if !passes {
            $out.pop();
            $cx.count_removed(1);
        }
        passes
    }};
}

/// Yields between two rows if a `YieldCheck` finds that the time slice has ended.
macro_rules! yield_between_rows {
    ($pace:ident) => {
        if $pace.should_yield() {
            sextant_tables::yielding::yield_if_due().await;
            $pace = sextant_tables::yielding::YieldCheck::default();
        }
    };
}

pub(crate) use {evaluate, keep_last_if, satisfies, yield_between_rows};

impl<'a> ExecCx<'a> {
    /// Finishes an evaluation that [`Expr::start`] suspended for the same row.
    pub fn finish<'f>(
        &'f mut self,
        expr: &'f Expr,
        row: &'f [Datum],
        suspended: Box<Suspended>,
    ) -> CallFuture<'f> {
        self.complete(expr, row, Interrupt::Waiting(suspended))
    }

    /// Finishes an interrupted evaluation, or returns its error.
    #[inline(never)]
    pub(crate) fn complete<'f>(
        &'f mut self,
        expr: &'f Expr,
        row: &'f [Datum],
        stop: Interrupt,
    ) -> CallFuture<'f> {
        Box::pin(async move { self.perform_calls(expr, row, stop).await? })
    }

    /// Performs each call of an evaluation and resumes it. The outer error is that of a call, which may have
    /// left work half done. The inner one is the expression's own.
    async fn perform_calls(
        &mut self,
        expr: &Expr,
        row: &[Datum],
        mut stop: Interrupt,
    ) -> SqlResult<SqlResult<Datum>> {
        loop {
            let mut suspended = match stop {
                Interrupt::Failed(error) => return Ok(Err(error)),
                Interrupt::Waiting(suspended) => suspended,
            };
            yielding::yield_if_due_amortized().await;
            let result = suspended.perform(self).await?;
            match expr.resume(row, &self.eval_context(), *suspended, result) {
                Ok(value) => return Ok(Ok(value.into_owned())),
                Err(next) => stop = next,
            }
        }
    }

    /// Evaluates an expression for a row.
    pub async fn value(&mut self, expr: &Expr, row: &[Datum]) -> SqlResult<Datum> {
        yielding::yield_if_due_amortized().await;
        let stop = match expr.start(row, &self.eval_context()) {
            Ok(value) => return Ok(value.into_owned()),
            Err(stop) => stop,
        };
        self.complete(expr, row, stop).await
    }

    /// Whether a condition is TRUE for a row.
    pub async fn is_true(&mut self, condition: &Expr, row: &[Datum]) -> SqlResult<bool> {
        yielding::yield_if_due_amortized().await;
        Ok(satisfies!(self, &self.eval_context(), condition, row))
    }

    /// Evaluates a list of expressions for a row, in order.
    pub async fn values(&mut self, exprs: &[Expr], row: &[Datum]) -> SqlResult<Vec<Datum>> {
        yielding::yield_if_due_amortized().await;
        let (eval, mut values) = (self.eval_context(), Vec::with_capacity(exprs.len()));
        for expr in exprs {
            values.push(evaluate!(self, &eval, expr, row).into_owned());
        }
        Ok(values)
    }

    /// Checks a value against the constraints of a domain.
    pub async fn check_domain(&mut self, rules: &Arc<DomainConstraints>, value: &Datum) -> SqlResult<()> {
        let check = Expr::Domain(Box::new(Expr::Column(0)), rules.clone());
        self.value(&check, std::slice::from_ref(value)).await.map(drop)
    }

    /// Whether each subquery of a recheck has a row that both versions of a row match.
    pub(crate) async fn matches_same_rows(
        &mut self,
        recheck: &SemiJoinRecheck,
        new: &[Datum],
        old: &[Datum],
    ) -> SqlResult<bool> {
        let (conditions, both) = recheck.conditions_for(new, old);
        for condition in conditions {
            if !self.is_true(condition, &both).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Computes the keys of a scan that can wait, each once.
    pub(crate) fn scan_keys<'f>(
        &'f mut self,
        waiting: WaitingKeys<'f>,
    ) -> BoxFuture<'f, SqlResult<KeyCx<'a>>> {
        Box::pin(async move {
            let mut keys = KeyCx::new(self.eval_context());
            for key in waiting.exprs {
                let started = key.start(&[], &keys.eval).map(Cow::into_owned);
                let result = match started {
                    Ok(value) => Ok(value),
                    Err(stop) => self.perform_calls(key, &[], stop).await?,
                };
                keys.set(key, result);
            }
            for n in waiting.lists {
                self.run_subquery(n).await?;
            }
            Ok(keys)
        })
    }
}

impl CallHost for ExecCx<'_> {
    fn statement(&mut self) -> Statement<'_> {
        Statement { db: self.db, ctx: self.ctx, txn: self.txn, snapshot: self.snapshot }
    }

    fn call_routine(&mut self, callee: Arc<Callee>, args: Vec<Datum>) -> CallFuture<'_> {
        Box::pin(async move { self.routines.call(&callee, &args, self).await })
    }

    fn resume_routine(&mut self, paused: Box<dyn Any + Send + Sync>) -> CallFuture<'_> {
        self.routines.resume(paused, self)
    }

    fn run_subplan(
        &mut self,
        query: Arc<CorrelatedSubquery>,
        args: Vec<Datum>,
        field: Option<usize>,
    ) -> CallFuture<'_> {
        Box::pin(subplan_cache::run(query, args, field, self))
    }

    fn run_subquery(&mut self, n: usize) -> CallFuture<'_> {
        Box::pin(async move { subquery::run_once(n, self).await.map(|()| Datum::Null) })
    }

    fn large_object(&mut self, operation: LargeObjectOp) -> CallFuture<'_> {
        Box::pin(large_objects::run(operation, self.db, self.ctx, self.txn))
    }
}
