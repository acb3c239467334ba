//! What an extension can have besides the members of its [`ExtensionDefinition`](super::ExtensionDefinition): more functions, with
//! named parameters and defaults, aggregates, and index conditions that follow from calls.

use crate::calling::{CallContext, Function, ScalarBody};
use crate::{Datum, SqlResult};

/// The further members of one extension.
#[derive(Debug)]
#[non_exhaustive]
pub struct ExtensionSupport {
    pub extension: &'static str,
    pub groups: &'static [FunctionGroup],
    pub aggregates: &'static [ExtensionAggregate],
    pub first_aggregate_oid: u32,
    pub searches: &'static [Search],
    /// The beginnings of the original extension's function names. An unknown function with such a name is refused as unsupported.
    pub name_prefixes: &'static [&'static str],
    /// The original extension's types that are refused as unsupported.
    pub omitted_types: &'static [&'static str],
}

/// Functions with consecutive OIDs, which are stored. Only append to a group.
#[derive(Debug)]
#[non_exhaustive]
pub struct FunctionGroup {
    pub first_oid: u32,
    pub functions: &'static [DeclaredFunction],
}

/// A function with the names and defaults of its parameters.
#[derive(Debug)]
#[non_exhaustive]
pub struct DeclaredFunction {
    pub function: Function<ScalarBody>,
    /// For example, `geom, digits=9, prefix=`. A default is the text of a literal, or `NULL`. A name or the whole list may be empty.
    pub(crate) parameters: &'static str,
    /// The cost of a call, in operators.
    pub cost: f32,
}

/// A parameter of a [`DeclaredFunction`].
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Parameter {
    pub name: &'static str,
    /// The default, if there is one: the text of a literal, or `None` for NULL.
    pub default: Option<Option<&'static str>>,
}

impl DeclaredFunction {
    /// Returns one entry for each argument.
    pub fn parameters(&self) -> impl Iterator<Item = Parameter> + use<> {
        let written = self.parameters.split(',').map(str::trim).chain(std::iter::repeat(""));
        written.take(self.function.args.len()).map(|one| match one.split_once('=') {
            Some((name, default)) => Parameter { name, default: Some(Some(default).filter(|text| *text != "NULL")) },
            None => Parameter { name: one, default: None },
        })
    }

    /// Marks a function whose call costs far more than an operator, so that the planner evaluates cheaper conditions first.
    pub(super) const fn costly(self) -> DeclaredFunction {
        DeclaredFunction { cost: 100.0, ..self }
    }
}

/// Declares a [`DeclaredFunction`]: its parameters, and then what [`function!`](crate::function) takes.
macro_rules! declared {
    ($parameters:literal, $($function:tt)*) => {
        $crate::extensions::DeclaredFunction { function: $crate::function!($($function)*), parameters: $parameters, cost: 1.0 }
    };
}
pub(super) use declared;

/// The state of an extension's aggregate for one group.
pub trait Accumulator: Send {
    /// Adds a row, and returns the number of bytes by which the state has grown. A strict aggregate gets no row with a NULL.
    fn add(&mut self, args: &[Datum], cx: &CallContext<'_>) -> SqlResult<usize>;

    /// Returns the result so far. A window function may add more rows afterwards.
    fn result(&self, cx: &CallContext<'_>) -> SqlResult<Datum>;
}

pub type ExtensionAggregate = Function<fn() -> Box<dyn Accumulator>>;

/// States that `f(a, b, ...)` can only be true if `a OPERATOR b` is, so that an index for the operator can serve the function.
#[derive(Debug)]
#[non_exhaustive]
pub struct Search {
    /// The names of the functions, separated by spaces.
    pub functions: &'static str,
    pub operator: &'static str,
    /// The operator that holds with `b` on its left.
    pub commuted_operator: &'static str,
    /// The function that enlarges the operator's right operand by the third argument first.
    pub widening: Option<&'static str>,
}
