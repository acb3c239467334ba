//! The built-in function that a bound call refers to. The registry of all functions is in [`crate::functions`].

use sextant_values::functions::ScalarBody;
use sextant_values::{Datum, SqlResult, SqlType, functions};

use super::EvalCx;

/// The implementation of a function that needs the evaluation context.
pub(crate) type SessionBody = fn(&EvalCx<'_>, &[Datum]) -> SqlResult<Datum>;

/// The implementation of a built-in function: either pure or dependent on the session.
#[derive(Debug, Clone, Copy)]
pub enum FunctionImpl {
    Values(ScalarBody),
    Session(SessionBody),
}

impl FunctionImpl {
    #[inline]
    pub(crate) fn call(
        self,
        cx: &EvalCx<'_>,
        (types, result): (&[SqlType], SqlType),
        args: &[Datum],
    ) -> SqlResult<Datum> {
        match self {
            FunctionImpl::Values(run) => run(
                &functions::CallContext { formatting: cx.format_context(), types, result, declared: None },
                args,
            ),
            FunctionImpl::Session(run) => run(cx, args),
        }
    }
}

/// A built-in scalar function or operator.
pub type Function = functions::Function<FunctionImpl>;
