//! Functions and operators of values, as data: each is a line in one of the tables of the files below, with its name, its
//! arguments' types, its result's and its body. An operator is a function whose name is its symbol. What looks at the clock, the
//! session or the catalog is declared in the layer above, in the same words.
//!
//! [`resolve`] chooses among several of one name by PostgreSQL's rules.

mod acl;
mod args;
mod armor;
mod arrays;
mod bits;
mod bytes;
mod ciphers;
mod citext;
mod datetime;
mod extensions;
mod extremes;
mod format;
mod geometry;
mod hstore;
mod json;
mod json_build;
mod jsonb;
mod jsonpath;
mod lsn;
mod make;
mod math;
mod money;
mod network;
mod numbers;
mod partitions;
mod patterns;
mod ranges;
mod regexp;
pub mod resolve;
mod send;
mod series;
mod snapshots;
mod strings;
mod textsearch;

use std::ops::Deref;
use std::sync::Arc;

use crate::{Datum, Formatting, RowShape, SqlResult, SqlType};

pub use arrays::{ARRAY, SLICE, SUBSCRIPT};
pub use extensions::{UNACCENT_DICTIONARY, is_of_extension};

/// How far the result depends on the arguments alone (`pg_proc.provolatile`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Volatility {
    /// On nothing else, for ever.
    Immutable,
    /// On the session and the catalog, too; it is the same for every row of a statement.
    Stable,
    /// It may change from one row to the next.
    Volatile,
}

/// A function that SQL can call. `Run` is its body.
#[derive(Debug, Clone, Copy)]
pub struct Function<Run> {
    /// Its name; an operator's symbol.
    pub name: &'static str,
    /// Its arguments, which may be of pseudo-types (`anyelement` ...).
    pub args: &'static [SqlType],
    /// The last argument may come any number of times.
    pub variadic: bool,
    /// What it gives.
    pub result: SqlType,
    /// NULL for any NULL argument, without being called.
    pub strict: bool,
    /// Whether its result may be computed once for many rows.
    pub volatility: Volatility,
    /// What it does.
    pub run: Run,
}

/// What a function is called with beside its arguments.
#[derive(Clone, Copy)]
pub struct Call<'a> {
    /// How values are written and read.
    pub formatting: Formatting<'a>,
    /// The types of the arguments as they were converted.
    pub types: &'a [SqlType],
    /// The type of the result.
    pub result: SqlType,
    /// The columns that the statement declares, where the result is `record`: `f(x) AS t(a int, b text)`.
    pub declared: Option<&'a Arc<RowShape>>,
}

impl<'a> Deref for Call<'a> {
    type Target = Formatting<'a>;

    fn deref(&self) -> &Formatting<'a> {
        &self.formatting
    }
}

/// The body of a function of values. It gets as many arguments as were given, of the declared types.
pub type Body = fn(&Call<'_>, &[Datum]) -> SqlResult<Datum>;

/// The rows that a function gives, one after the other.
pub type Rows = Box<dyn Iterator<Item = SqlResult<Vec<Datum>>> + Send>;

/// The body of a function that gives rows.
pub type RowsBody = fn(&Call<'_>, &[Datum]) -> SqlResult<Rows>;

/// A function that gives rows (`RETURNS SETOF`).
#[derive(Debug, Clone, Copy)]
pub struct RowsFunction {
    /// Its result is the type of its column, or record where it has several. A `record` without columns below gets them from
    /// the statement ([`Call::declared`]); a function that gives one such row is declared here, too.
    pub function: Function<RowsBody>,
    /// Names and types of the columns; without any there is one, which is called as the function is.
    pub columns: &'static [(&'static str, SqlType)],
}

/// A function whose rows are values.
const fn one_column(function: Function<RowsBody>) -> RowsFunction {
    RowsFunction { function, columns: &[] }
}

/// Declares a [`Function`]: name, arguments, result, body. It is immutable and strict; `stable` or `volatile` in front says
/// otherwise, `nullable` that it is called for NULL, too, as one with `variadic` arguments always is.
#[macro_export]
macro_rules! function {
    (stable $($rest:tt)*) => { $crate::function!(@Stable true $($rest)*) };
    (volatile $($rest:tt)*) => { $crate::function!(@Volatile true $($rest)*) };
    (nullable $($rest:tt)*) => { $crate::function!(@Immutable false $($rest)*) };
    (@$volatility:ident $strict:literal $name:literal, [$($arg:ident),*] -> $result:ident, $run:expr) => {
        $crate::functions::Function {
            name: $name,
            args: &[$($crate::SqlType::$arg),*],
            variadic: false,
            result: $crate::SqlType::$result,
            strict: $strict,
            volatility: $crate::functions::Volatility::$volatility,
            run: $run,
        }
    };
    (@$volatility:ident $strict:literal $name:literal, variadic [$($arg:ident),*] -> $result:ident, $run:expr) => {
        $crate::functions::Function {
            variadic: true,
            ..$crate::function!(@$volatility false $name, [$($arg),*] -> $result, $run)
        }
    };
    ($($rest:tt)*) => { $crate::function!(@Immutable true $($rest)*) };
}

/// Every function and operator of values.
pub fn all() -> impl Iterator<Item = &'static Function<Body>> {
    [
        armor::ALL,
        arrays::ALL,
        bits::ALL,
        bytes::ALL,
        ciphers::ALL,
        citext::ALL,
        datetime::ALL,
        extensions::ALL,
        extremes::ALL,
        format::ALL,
        geometry::ALL,
        hstore::ALL,
        json::ALL,
        json::MADE,
        json_build::ALL,
        jsonb::ALL,
        jsonpath::ALL,
        lsn::ALL,
        make::ALL,
        math::ALL,
        money::ALL,
        network::ALL,
        numbers::ALL,
        patterns::ALL,
        ranges::ALL,
        ranges::CONSTRUCTORS,
        ranges::QUESTIONS,
        ranges::TESTS,
        regexp::ALL,
        send::ALL,
        snapshots::ALL,
        strings::ALL,
        textsearch::ALL,
        textsearch::CONFIGURED,
    ]
    .into_iter()
    .chain([geometry::ASKED, geometry::BESIDE, geometry::SIZES].into_iter().flatten().copied())
    .flatten()
}

/// Every function that gives rows.
pub fn all_rows() -> impl Iterator<Item = &'static RowsFunction> {
    [
        acl::ROWS,
        armor::ROWS,
        arrays::ROWS,
        citext::ROWS,
        hstore::ROWS,
        json::ROWS,
        jsonpath::ROWS,
        partitions::ROWS,
        ranges::ROWS,
        regexp::ROWS,
        series::ROWS,
        snapshots::ROWS,
        textsearch::ROWS,
    ]
    .into_iter()
    .flatten()
}

impl<Run> Function<Run> {
    /// The same function with another form of its body.
    pub fn with_body<Other>(&self, run: Other) -> Function<Other> {
        let Function { name, args, variadic, result, strict, volatility, .. } = *self;
        Function { name, args, variadic, result, strict, volatility, run }
    }

    /// True for what is called by a symbol.
    #[must_use]
    pub fn is_operator(&self) -> bool {
        !self.name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
    }

    /// The declared type of argument `n`, from 0.
    #[must_use]
    pub fn arg(&self, n: usize) -> Option<SqlType> {
        self.args.get(n).or(if self.variadic { self.args.last() } else { None }).copied()
    }

    /// Whether it can be called with so many arguments.
    #[must_use]
    pub fn takes_count(&self, count: usize) -> bool {
        count == self.args.len() || (self.variadic && count >= self.args.len())
    }
}
