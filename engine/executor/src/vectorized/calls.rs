//! Compiles aggregate calls, and evaluates their arguments for a chunk.

use std::borrow::Cow;
use std::cmp::Ordering;

use sextant_expr::rel::AggregateCall;
use sextant_values::{SqlType, oids};

use super::code::{Typed, VectorExpr};
use super::compile::Compiler;
use super::decimal::Decimals;
use super::eval::Chunk;
use super::functions::Function;
use super::vector::{Values, Vector, VectorKind, VectorRef, either, place};
use super::{RowFallback, VectorResult};

/// Floats below this magnitude need no overflow checks: no table has enough rows to overflow their sum or their variance.
const FLOAT8_MAX: f64 = 1e130;
const FLOAT4_MAX: f64 = 1e24;

/// What an aggregate call computes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Count,
    CountDistinct,
    Sum,
    Average,
    /// A variance or a standard deviation.
    Deviation,
    /// The value that compares like this with all others.
    Extreme(Ordering),
}

/// A compiled aggregate call.
pub(super) struct Call {
    pub(super) operation: Operation,
    pub(super) arg: Typed,
    filter: Option<VectorExpr>,
}

/// An aggregate's argument for a chunk.
pub(super) struct CallInput<'v, 'a> {
    pub(super) arg: VectorRef<'v, 'a>,
    /// The squares of the argument, for the variance of numerics.
    pub(super) squares: Decimals,
    /// The flags of the rows that are NULL or that FILTER rejects, in the form of a vector's NULL flags.
    pub(super) skipped: Vec<bool>,
}

impl CallInput<'_, '_> {
    /// Returns the input that counts every row.
    pub(super) fn all_rows() -> Self {
        let arg = Cow::Owned(Vector::new(Values::NullFlagOnly, Vec::new()));
        CallInput { arg, squares: Decimals::default(), skipped: Vec::new() }
    }

    #[inline]
    pub(super) fn counts(&self, n: usize) -> bool {
        self.skipped.is_empty() || !self.skipped[place(self.skipped.len(), n)]
    }
}

impl Call {
    /// Returns `None` if the call cannot be vectorized.
    pub(super) fn new(call: &AggregateCall, compiler: &Compiler<'_>) -> Option<Call> {
        if call.user_defined.is_some() || !call.sort_keys.is_empty() || !call.direct_args.is_empty() {
            return None;
        }
        let operation = match (call.aggregate.name, call.distinct) {
            ("count", true) => Operation::CountDistinct,
            (_, true) => return None,
            ("count", _) => Operation::Count,
            ("sum", _) => Operation::Sum,
            ("avg", _) => Operation::Average,
            ("min" | "bool_and" | "every", _) => Operation::Extreme(Ordering::Less),
            ("max" | "bool_or", _) => Operation::Extreme(Ordering::Greater),
            ("variance" | "var_samp" | "var_pop" | "stddev" | "stddev_samp" | "stddev_pop", _) => {
                Operation::Deviation
            }
            _ => return None,
        };
        let filter = match &call.filter {
            Some(filter) => Some(compiler.condition(filter)?),
            None => None,
        };
        let flags = |code| Typed { code, ty: SqlType::BOOL, kind: VectorKind::NullFlagOnly };
        let arg = match (&call.args[..], &call.arg_types[..]) {
            ([], _) => flags(VectorExpr::Constant(Vector::new(Values::NullFlagOnly, Vec::new()))),
            ([arg], types)
                if operation == Operation::Count
                    && let Some(code) = compiler.presence(arg, types.first().copied()) =>
            {
                flags(code)
            }
            ([arg], [ty]) => compiler.typed(arg, *ty)?,
            _ => return None,
        };
        let arg = match (operation, arg.ty.oid) {
            (Operation::Deviation, oids::INT2 | oids::INT4 | oids::INT8) => {
                let code = VectorExpr::Function(Function::ToDecimal, arg.code.into());
                Typed { code, ty: SqlType::NUMERIC, kind: VectorKind::Decimal }
            }
            (Operation::Count | Operation::CountDistinct | Operation::Extreme(_), _)
            | (_, oids::INT2 | oids::INT4 | oids::INT8 | oids::FLOAT4 | oids::FLOAT8 | oids::NUMERIC) => arg,
            _ => return None,
        };
        Some(Call { operation, arg, filter })
    }

    /// Whether the call adds floats, so that its rounding errors depend on the order of the rows.
    pub(super) fn adds_floats(&self) -> bool {
        self.arg.kind == VectorKind::Float
            && matches!(self.operation, Operation::Sum | Operation::Average | Operation::Deviation)
    }

    /// Whether the partial results of workers are small, and merge into exactly the result of a serial scan. That is not so for the
    /// extreme of equal values that print differently, such as 1.0 and 1.00.
    pub(super) fn merges_exactly(&self) -> bool {
        match self.operation {
            Operation::CountDistinct => false,
            Operation::Extreme(_) => {
                matches!(self.arg.kind, VectorKind::Int | VectorKind::Bool | VectorKind::Text)
            }
            _ => !self.adds_floats(),
        }
    }

    /// Returns the call's FILTER and argument expressions.
    pub(super) fn codes(&self) -> impl Iterator<Item = &VectorExpr> {
        self.filter.iter().chain([&self.arg.code])
    }

    /// Evaluates the call's FILTER and argument, and checks that adding them cannot fail. Returns `None` if FILTER rejects all rows.
    pub(super) fn input<'v, 'a>(&'a self, chunk: &'v Chunk<'a>) -> VectorResult<Option<CallInput<'v, 'a>>> {
        let mut rejected = Vec::new();
        let arg = if let Some(filter) = &self.filter {
            let filter = filter.eval(chunk)?;
            let Values::Bools(values) = &filter.values else { return Err(RowFallback) };
            rejected.extend((0..chunk.len()).map(|n| filter.is_null(n) || !values[place(values.len(), n)]));
            let wanted: Vec<bool> = rejected.iter().map(|is_rejected: &bool| !*is_rejected).collect();
            let Some(arg) = self.arg.code.eval_where(chunk, &wanted)? else { return Ok(None) };
            arg
        } else {
            self.arg.code.eval(chunk)?
        };
        let most = if self.arg.ty.oid == oids::FLOAT4 { FLOAT4_MAX } else { FLOAT8_MAX };
        let is_huge = |f: &f64| (most..f64::INFINITY).contains(&f.abs());
        let squares = match &arg.values {
            Values::Floats(values) if self.adds_floats() && values.iter().any(is_huge) => {
                return Err(RowFallback);
            }
            Values::Decimals(values) if self.operation == Operation::Deviation => values.times(values)?,
            _ => Decimals::default(),
        };
        Ok(Some(CallInput { skipped: either(&rejected, &arg.nulls), arg, squares }))
    }
}
