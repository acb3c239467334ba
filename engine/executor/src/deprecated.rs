//! Method names that earlier releases exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use sextant_expr::{EvalCx, SubquerySlot};
use sextant_planner::Instrumentation;
use sextant_values::SqlResult;

use crate::subquery::InitPlans;
use crate::{CursorRows, ExecCx, PendingCteEvents};

#[rustfmt::skip]
impl CursorRows {
    #[deprecated(since = "0.3.0", note = "renamed to `discarded_count`")]
    pub fn forgotten(&self) -> u64 { self.discarded_count() }
}

impl ExecCx<'_> {
    #[deprecated(since = "0.4.0", note = "fails if an expression must wait; use `value` or `is_true`")]
    pub async fn eval_with_retry<T>(
        &mut self,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<T> {
        f(&self.eval_context())
    }
}

impl InitPlans {
    #[deprecated(since = "0.4.0", note = "renamed to `start`")]
    pub async fn run_deferring_events(
        &self,
        cx: &mut ExecCx<'_>,
        _watch: Option<&Instrumentation>,
    ) -> SqlResult<(Vec<SubquerySlot>, PendingCteEvents<'_>)> {
        self.start(cx).await
    }
}
