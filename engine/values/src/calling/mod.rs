//! How a built-in function is declared and called. The tables of [`functions`](crate::functions) and of
//! [`extensions`](crate::extensions) both consist of these types.

pub(crate) mod args;

use std::ops::Deref;
use std::sync::Arc;

use crate::{Datum, FormatContext, RowShape, SqlResult, SqlType};

/// The volatility category of a function (`pg_proc.provolatile`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Volatility {
    /// The result depends only on the arguments.
    Immutable,
    /// The result may also depend on the session and the catalog, but it does not change within a statement.
    Stable,
    /// The result may change from one call to the next.
    Volatile,
}

/// A built-in SQL function or operator. `Run` is the type of its implementation.
#[derive(Debug, Clone, Copy)]
pub struct Function<Run> {
    /// The function name or operator symbol.
    pub name: &'static str,
    /// The argument types, which may be pseudo-types such as `anyelement`.
    pub args: &'static [SqlType],
    /// Whether the last argument may be repeated.
    pub variadic: bool,
    /// The result type.
    pub result: SqlType,
    /// Whether a NULL argument yields NULL without calling the body.
    pub strict: bool,
    /// The volatility, which decides whether one result may be reused for many rows.
    pub volatility: Volatility,
    /// The implementation.
    pub run: Run,
}

impl<Run> Function<Run> {
    /// Returns a copy of the signature with a different implementation.
    pub fn with_body<Other>(&self, run: Other) -> Function<Other> {
        let Function { name, args, variadic, result, strict, volatility, .. } = *self;
        Function { name, args, variadic, result, strict, volatility, run }
    }

    /// Whether the name is an operator symbol.
    #[must_use]
    pub fn is_operator(&self) -> bool {
        !self.name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
    }

    /// Returns the declared type of argument `n` (0-based), repeating the last type for a variadic function.
    #[must_use]
    pub fn arg_type(&self, n: usize) -> Option<SqlType> {
        self.args.get(n).or(if self.variadic { self.args.last() } else { None }).copied()
    }

    /// Whether the function accepts `count` arguments.
    #[must_use]
    pub fn accepts_arg_count(&self, count: usize) -> bool {
        count == self.args.len() || (self.variadic && count >= self.args.len())
    }
}

/// The context of a function call, apart from the argument values.
#[derive(Clone, Copy)]
pub struct CallContext<'a> {
    /// The session settings and catalog for value input and output.
    pub formatting: FormatContext<'a>,
    /// The argument types after coercion.
    pub types: &'a [SqlType],
    /// The type of the result.
    pub result: SqlType,
    /// The query's column definition list for a function that returns `record`, as in `f(x) AS t(a int, b text)`.
    pub declared: Option<&'a Arc<RowShape>>,
}

impl<'a> Deref for CallContext<'a> {
    type Target = FormatContext<'a>;

    fn deref(&self) -> &FormatContext<'a> {
        &self.formatting
    }
}

/// The implementation of a scalar function. It receives the call's arguments, coerced to the declared types.
pub type ScalarBody = fn(&CallContext<'_>, &[Datum]) -> SqlResult<Datum>;

/// An iterator over the rows of a set-returning function.
pub type Rows = Box<dyn Iterator<Item = SqlResult<Vec<Datum>>> + Send>;

/// The implementation of a set-returning function.
pub type SetReturningBody = fn(&CallContext<'_>, &[Datum]) -> SqlResult<Rows>;

/// A set-returning function (`RETURNS SETOF`).
#[derive(Debug, Clone, Copy)]
pub struct SetReturningFunction {
    /// The signature and body. The result type is the type of the single column, or `record` if there are several. A `record`
    /// result with empty `columns` takes its columns from the query ([`CallContext::declared`]). A function that returns a single
    /// such `record` is also declared as set-returning.
    pub function: Function<SetReturningBody>,
    /// The names and types of the output columns. If empty, there is one column, named after the function.
    pub columns: &'static [(&'static str, SqlType)],
}

/// Declares a set-returning function with a single output column.
pub(crate) const fn one_column(function: Function<SetReturningBody>) -> SetReturningFunction {
    SetReturningFunction { function, columns: &[] }
}

/// Declares a [`Function`] from its name, argument types, result type and body. The default is immutable and strict. A `stable` or
/// `volatile` prefix changes the volatility, and `nullable` makes it non-strict. Functions with `variadic` arguments are always
/// non-strict.
#[macro_export]
macro_rules! function {
    (stable nullable $($rest:tt)*) => { $crate::function!(@Stable false $($rest)*) };
    (stable $($rest:tt)*) => { $crate::function!(@Stable true $($rest)*) };
    (volatile $($rest:tt)*) => { $crate::function!(@Volatile true $($rest)*) };
    (nullable $($rest:tt)*) => { $crate::function!(@Immutable false $($rest)*) };
    (@$volatility:ident $strict:literal $name:literal, [$($arg:ident),*] -> $result:ident, $run:expr) => {
        $crate::calling::Function {
            name: $name,
            args: &[$($crate::SqlType::$arg),*],
            variadic: false,
            result: $crate::SqlType::$result,
            strict: $strict,
            volatility: $crate::calling::Volatility::$volatility,
            run: $run,
        }
    };
    (@$volatility:ident $strict:literal $name:literal, variadic [$($arg:ident),*] -> $result:ident, $run:expr) => {
        $crate::calling::Function {
            variadic: true,
            ..$crate::function!(@$volatility false $name, [$($arg),*] -> $result, $run)
        }
    };
    ($($rest:tt)*) => { $crate::function!(@Immutable true $($rest)*) };
}
