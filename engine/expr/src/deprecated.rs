//! Methods that release 0.3.0 exported. Those that evaluate fail with 0A000 if an expression must wait.

use std::borrow::Cow;

use sextant_values::functions::Rows;
use sextant_values::{Datum, SqlError, SqlResult};

use crate::{EvalCx, Expr, FunctionScanItem, RoutineCall, RowsSource};

fn values(exprs: &[Expr], row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Vec<Datum>> {
    exprs.iter().map(|expr| expr.eval(row, cx).map(Cow::into_owned)).collect()
}

impl Expr {
    #[deprecated(since = "0.4.0", note = "use `can_wait` or `is_costly`")]
    pub fn may_suspend(&self) -> bool {
        self.can_wait()
    }
}

impl EvalCx<'_> {
    #[deprecated(since = "0.4.0", note = "does nothing, because a row is evaluated only once")]
    pub fn finish_row(&self) {}
}

impl RoutineCall {
    #[deprecated(since = "0.4.0", note = "use `ExecCx::values`")]
    pub fn eval_args(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Vec<Datum>> {
        values(&self.args, row, cx)
    }
}

impl FunctionScanItem {
    #[deprecated(since = "0.4.0", note = "use `ExecCx::values` and `SetReturningCall::begin`")]
    pub fn begin_scan(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Rows> {
        let args = values(self.source.exprs(), row, cx)?;
        match &self.source {
            RowsSource::Call(call) => call.begin(&args, cx),
            RowsSource::Routine(..) | RowsSource::Foreign(_) => {
                Err(SqlError::internal("a set-returning routine needs a statement"))
            }
            RowsSource::Value(_) => Ok(Box::new(std::iter::once(Ok(args)))),
        }
    }
}
