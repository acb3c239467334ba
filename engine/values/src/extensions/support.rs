//! What an extension can have besides the members of its [`ExtensionDefinition`](super::ExtensionDefinition): more functions, with
//! named parameters and defaults, aggregates, and index conditions that follow from calls.

use std::collections::HashMap;

use sextant_resources::Lazy;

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
    /// The names of the original extension's functions that Sextant leaves out, separated by white space.
    pub(super) omitted_functions: &'static str,
}

/// The extensions that have further members.
pub const SUPPORTED: &[&ExtensionSupport] = &[&super::postgis::SUPPORT];

impl ExtensionSupport {
    /// Iterates over the functions of all groups, each with its OID.
    pub fn functions(&self) -> impl Iterator<Item = (&'static DeclaredFunction, u32)> + use<> {
        self.groups.iter().flat_map(|group| group.functions.iter().zip(group.first_oid..))
    }

    /// Whether the original extension has a function of this name that Sextant leaves out.
    #[must_use]
    pub fn omits(&self, function: &str) -> bool {
        self.omitted_functions.split_whitespace().any(|name| name == function)
    }
}

/// Returns the overloads of a function that are declared with their parameters.
#[must_use]
pub fn declared_named(name: &str) -> &'static [&'static DeclaredFunction] {
    static BY_NAME: Lazy<HashMap<&'static str, Vec<&'static DeclaredFunction>>> = Lazy::new(|| {
        let mut by_name: HashMap<_, Vec<_>> = HashMap::new();
        for (declared, _) in SUPPORTED.iter().flat_map(|support| support.functions()) {
            by_name.entry(declared.function.name).or_default().push(declared);
        }
        by_name
    });
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// Returns the index condition that follows from a call of this function.
#[must_use]
pub fn search_for(function: &str) -> Option<&'static Search> {
    let mut all = SUPPORTED.iter().flat_map(|support| support.searches);
    all.find(|search| search.functions.contains(&function))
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
            Some((name, default)) => {
                Parameter { name, default: Some(Some(default).filter(|text| *text != "NULL")) }
            }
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
pub trait Accumulator: Send + Sync {
    /// Adds a row, and returns the number of bytes by which the state has grown. A strict aggregate gets no row with a NULL.
    fn add(&mut self, args: &[Datum], cx: &CallContext<'_>) -> SqlResult<usize>;

    /// Returns the result so far. A window function may add more rows afterwards.
    fn result(&self, cx: &CallContext<'_>) -> SqlResult<Datum>;
}

pub type ExtensionAggregate = Function<fn() -> Box<dyn Accumulator>>;

/// States that `f(a, b, ...)` can only be true if `a OPERATOR b` and `b OPERATOR a` are, so that an index for the operator can serve
/// the function.
#[derive(Debug)]
#[non_exhaustive]
pub struct Search {
    pub(super) functions: &'static [&'static str],
    pub operator: &'static str,
    /// The function that enlarges the operator's right operand by the third argument first.
    pub widening: Option<&'static str>,
}
