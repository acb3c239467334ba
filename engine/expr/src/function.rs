//! The built-in function that a bound call refers to. The registry of all functions is in `sextant_functions`.

use sextant_values::functions::ScalarBody;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, functions, sqlstate};

use super::EvalCx;
use super::pure_call::{self, Signature};

/// The implementation of a function that needs the evaluation context.
pub type SessionBody = fn(&EvalCx<'_>, &[Datum]) -> SqlResult<Datum>;

/// The implementation of a built-in function: either pure or dependent on the session.
#[derive(Debug, Clone, Copy)]
pub enum FunctionImpl {
    Values(ScalarBody),
    Session(SessionBody),
}

impl FunctionImpl {
    #[inline]
    pub fn call(
        self,
        cx: &EvalCx<'_>,
        (types, result): (&[SqlType], SqlType),
        args: &[Datum],
    ) -> SqlResult<Datum> {
        match self {
            FunctionImpl::Values(run) => {
                let checked =
                    move |cx: &functions::CallContext<'_>, args: &[Datum]| run(cx, args)?.checked_size();
                pure_call::call(
                    (run as usize, checked),
                    cx,
                    Signature { types, result, declared: None },
                    args,
                )
            }
            FunctionImpl::Session(run) => run(cx, args),
        }
    }
}

/// A built-in scalar function or operator.
pub type Function = functions::Function<FunctionImpl>;

/// The size from which the argument of a session-dependent function is large.
pub const SESSION_ARGUMENT_BYTES: usize = 1 << 20;

/// The prefixes of the functions whose arguments are all names or passwords.
const WITH_SHORT_ARGUMENTS: [&str; 9] = [
    "crypt",
    "current_setting",
    "has_",
    "makeaclitem",
    "pg_get_serial_sequence",
    "pg_get_viewdef",
    "pg_has_role",
    "row_security_active",
    "to_reg",
];

/// Calls a session-dependent function that has a large argument. It cannot run on another thread, but can be interrupted if it has
/// no side effects.
pub(super) fn with_large_argument(
    function: &Function,
    run: impl FnOnce() -> SqlResult<Datum>,
) -> SqlResult<Datum> {
    if WITH_SHORT_ARGUMENTS.iter().any(|prefix| function.name.starts_with(prefix)) {
        let message =
            format!("an argument of {} is longer than {SESSION_ARGUMENT_BYTES} bytes", function.name);
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    match function.volatility {
        functions::Volatility::Volatile => run(),
        _ => sextant_resources::interruptible(run)?,
    }
}
