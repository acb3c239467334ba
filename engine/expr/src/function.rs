//! The built-in function that a bound call refers to. The registry of all functions is in `sextant_functions`.

use sextant_values::functions::ScalarBody;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, functions, sqlstate};

use super::eval::{Value, owned, with_operands, with_values};
use super::pure_call::{self, Signature};
use super::repeated_shapes::is_shape;
use super::suspend::{Entry, Interrupt, Step};
use super::{Call, EvalCx};

/// The implementation of a function that needs the evaluation context.
pub type SessionBody = fn(&EvalCx<'_>, &[Datum]) -> SqlResult<Datum>;

/// The implementation of a function that may [`wait`](crate::wait).
pub type WaitingBody = fn(&EvalCx<'_>, &[Datum]) -> Step<Datum>;

/// The implementation of a built-in function.
#[derive(Debug, Clone, Copy)]
pub enum FunctionImpl {
    Values(ScalarBody),
    Session(SessionBody),
    Waiting(WaitingBody),
}

/// Returns the cost of one call of a built-in function, in operators.
pub fn builtin_cost(name: &str) -> f32 {
    match name {
        "to_tsvector" | "json_to_tsvector" | "jsonb_to_tsvector" | "ts_headline" => 100.0,
        "to_tsquery" | "plainto_tsquery" | "phraseto_tsquery" | "websearch_to_tsquery" => 100.0,
        _ => sextant_values::extensions::declared_named(name).iter().map(|of| of.cost).fold(1.0, f32::max),
    }
}

impl FunctionImpl {
    /// Whether the function reads the session, the catalog or the database.
    pub fn needs_session(self) -> bool {
        !matches!(self, FunctionImpl::Values(_))
    }

    /// Calls the function. Fails with 0A000 if it would have to wait.
    #[inline(always)]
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
            FunctionImpl::Waiting(run) => run(cx, args).map_err(Interrupt::into_error),
        }
    }
}

impl Call {
    #[inline(never)]
    pub(crate) fn run<'a>(
        &'a self,
        row: &'a [Datum],
        cx: &EvalCx<'a>,
        entry: &mut impl Entry,
    ) -> Step<Value<'a>> {
        if let Some(source) = self.deferred_source(row)
            && let Some(chain) = self.read_chain()
        {
            return crate::partial_read::run(source, chain, row, cx, entry);
        }
        if self.expands_variadic || matches!(self.function.run, FunctionImpl::Waiting(_)) {
            return self.run_rare(row, cx, entry);
        }
        with_values(&self.args, row, cx, entry, |args, _| self.apply(&self.arg_types, args, cx))
    }

    #[inline(never)]
    fn run_rare<'a>(&self, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Value<'a>> {
        with_operands(&self.args, row, cx, entry, |args, entry| match entry.result() {
            Some(result) => owned(result),
            None if self.expands_variadic => self.apply_variadic(args, cx),
            None => self.apply(&self.arg_types, args, cx),
        })
    }

    #[cold]
    fn apply_variadic<'a>(&self, args: &[Datum], cx: &EvalCx<'_>) -> Step<Value<'a>> {
        let (mut values, mut types) = (args.to_vec(), self.arg_types.clone());
        types.truncate(args.len() - 1);
        match values.pop() {
            Some(Datum::Array(last)) => {
                values.extend_from_slice(&last.items);
                types.resize(values.len(), last.element);
            }
            // Only `format` treats a NULL VARIADIC array as an empty one.
            _ if self.function.name == "format" => {}
            _ => return owned(Datum::Null),
        }
        self.apply(&types, &values, cx)
    }

    pub(crate) fn apply<'a>(&self, types: &[SqlType], args: &[Datum], cx: &EvalCx<'_>) -> Step<Value<'a>> {
        let (function, result) = (self.function, self.result_type);
        if function.strict && args.iter().any(Datum::is_null) {
            return owned(Datum::Null);
        }
        match function.run {
            FunctionImpl::Values(run) if self.takes_constant_time(args) => {
                let formatting = cx.format_context();
                owned(run(&functions::CallContext { formatting, types, result, declared: None }, args)?)
            }
            FunctionImpl::Values(_) if is_shape(result) => owned(self.apply_for_shape(types, args, cx)?),
            FunctionImpl::Values(_) => owned(function.run.call(cx, (types, result), args)?),
            FunctionImpl::Session(run) => owned(in_session(function, args, || Ok(run(cx, args)?))?),
            FunctionImpl::Waiting(run) => owned(in_session(function, args, || run(cx, args))?),
        }
    }

    /// Whether the call never needs to be interrupted, because it reads only an array's bounds, or computes a
    /// value of fixed size from others.
    #[inline(always)]
    fn takes_constant_time(&self, args: &[Datum]) -> bool {
        match args {
            [Datum::Array(_), ..] => matches!(
                self.function.name,
                "array_length" | "array_lower" | "array_upper" | "array_ndims" | "cardinality"
            ),
            _ => {
                args.iter().all(|arg| arg.is_plain() && !matches!(arg, Datum::Numeric(_)))
                    && self.result_type.len() > 0
            }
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

/// Calls a session-dependent function. With a large argument it cannot run on another thread, but can be
/// interrupted if it has no side effects.
#[inline(never)]
fn in_session(function: &Function, args: &[Datum], run: impl FnOnce() -> Step<Datum>) -> Step<Datum> {
    if args.iter().all(|arg| arg.estimated_bytes() <= SESSION_ARGUMENT_BYTES) {
        return run();
    }
    if WITH_SHORT_ARGUMENTS.iter().any(|prefix| function.name.starts_with(prefix)) {
        let message =
            format!("an argument of {} is longer than {SESSION_ARGUMENT_BYTES} bytes", function.name);
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message).into());
    }
    match function.volatility {
        functions::Volatility::Volatile => run(),
        _ => sextant_resources::interruptible(run)?,
    }
}
