//! Binds what is special about the functions that extensions declare with their parameters: defaults, named arguments, and names
//! that an aggregate and an ordinary function share.

use sextant_expr::aggregates;
use sextant_parser::ast::FunctionCall;
use sextant_values::extensions::{self, DeclaredFunction};
use sextant_values::functions::resolve::{Callable, resolve};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::call::refuse_clauses_of_aggregates;
use super::expr::constant;
use super::{Binder, Scope, TypedExpr};

/// An overload that a call's arguments fit by their number and names.
struct Fitting {
    declared: &'static DeclaredFunction,
    /// The parameter of each written argument.
    places: Vec<usize>,
}

impl Fitting {
    fn new(declared: &'static DeclaredFunction, call: &FunctionCall) -> Option<Fitting> {
        let mut places = Vec::new();
        for (n, arg) in call.args.iter().enumerate() {
            let place = match &arg.name {
                Some(name) => declared.parameters().position(|parameter| parameter.name == name)?,
                None => Some(n).filter(|n| *n < declared.function.args.len())?,
            };
            (!places.contains(&place)).then(|| places.push(place))?;
        }
        let is_complete =
            declared.parameters().enumerate().all(|(n, one)| one.default.is_some() || places.contains(&n));
        is_complete.then_some(Fitting { declared, places })
    }
}

impl Callable for Fitting {
    fn arg(&self, n: usize) -> Option<SqlType> {
        self.declared.function.arg_type(*self.places.get(n)?)
    }

    fn takes_count(&self, count: usize) -> bool {
        count == self.places.len()
    }

    fn is_operator(&self) -> bool {
        false
    }

    fn result(&self) -> SqlType {
        self.declared.function.result
    }
}

fn fitting_overloads(call: &FunctionCall) -> Vec<Fitting> {
    extensions::declared_named(call.name.name()).iter().filter_map(|one| Fitting::new(one, call)).collect()
}

/// Returns the types to which a call of such a function coerces its written arguments.
pub(crate) fn declared_argument_types(call: &FunctionCall, given: &[SqlType]) -> Option<Vec<SqlType>> {
    resolve(&fitting_overloads(call), given).ok().map(|found| found.types)
}

impl Binder<'_> {
    fn has_member_named(&self, name: &str) -> bool {
        extensions::members_named(name)
            .iter()
            .any(|member| self.catalog_snapshot.has_extension(member.extension.name))
    }

    /// Whether the name is that of a function which an installed extension declares with its parameters.
    pub(super) fn is_declared_function(&self, name: &str) -> bool {
        !extensions::declared_named(name).is_empty() && self.has_member_named(name)
    }

    /// Chooses the overload of such a function, and returns all its arguments in the order of its parameters.
    pub(super) fn declared_arguments(
        &mut self,
        call: &FunctionCall,
        args: Vec<TypedExpr>,
    ) -> SqlResult<Vec<TypedExpr>> {
        if call.args.windows(2).any(|pair| pair[0].name.is_some() && pair[1].name.is_none()) {
            return Err(SqlError::new(
                sqlstate::SYNTAX_ERROR,
                "positional argument cannot follow named argument",
            ));
        }
        let (name, given) = (call.name.name(), args.iter().map(|arg| arg.ty).collect::<Vec<_>>());
        let fitting = fitting_overloads(call);
        let chosen = resolve(&fitting, &given).map_err(|why| self.unresolved(name, &given, why))?;
        let Fitting { declared, places } = chosen.function;
        let mut written: Vec<_> = args.into_iter().zip(chosen.types).map(Some).collect();
        let mut all = Vec::new();
        for (n, (parameter, ty)) in declared.parameters().zip(declared.function.args).enumerate() {
            let default = parameter.default.flatten().map_or(Datum::Null, Datum::text);
            let place = places.iter().position(|place| *place == n);
            let (arg, ty) =
                place.and_then(|at| written[at].take()).unwrap_or((constant(default, SqlType::UNKNOWN), *ty));
            // With these exact types, the call resolves to the same overload again.
            all.push(self.coerce(arg, ty, sextant_values::cast::Context::Implicit)?);
        }
        Ok(all)
    }

    /// Whether a call means a built-in aggregate. If an ordinary function has the same name, as with `ST_Union`, the number of
    /// arguments or the type of the last decides. Only that one is bound in advance, so that a chain of calls takes linear time.
    pub(super) fn is_builtin_aggregate_call(
        &mut self,
        call: &FunctionCall,
        scope: &Scope,
    ) -> SqlResult<bool> {
        let name = call.name.name();
        let overloads = aggregates::overloads(name);
        if overloads.is_empty() || extensions::members_named(name).is_empty() {
            return Ok(!overloads.is_empty());
        }
        let count = call.args.len();
        let has_function = !fitting_overloads(call).is_empty();
        let last = match call.args.last() {
            _ if !self.has_member_named(name) => return Ok(false),
            Some(last) if has_function && refuse_clauses_of_aggregates(call, name).is_ok() => last,
            _ => return Ok(true),
        };
        if !overloads.iter().any(|aggregate| aggregate.accepts_arg_count(count)) {
            return Ok(false);
        }
        let (subqueries, aggregates) = (self.subqueries.len(), self.aggregates.clone());
        let bound = self.without_recording_calls(|binder| binder.expr(&last.value, scope));
        self.subqueries.truncate(subqueries);
        self.aggregates = aggregates;
        let mut given = vec![SqlType::UNKNOWN; count];
        given[count - 1] = bound?.ty;
        Ok(aggregates::find(name, &given).is_ok() && (count == 1 || given[count - 1].oid != oids::UNKNOWN))
    }

    /// Returns the error for a function that the original of an installed extension has, and that Sextant leaves out.
    pub(super) fn omitted_function(&self, name: &str) -> Option<SqlError> {
        let bare = name.rsplit('.').next()?;
        let mut installed = extensions::SUPPORTED
            .iter()
            .filter(|support| self.catalog_snapshot.has_extension(support.extension));
        let support = installed
            .find(|support| support.omits(bare) && self.catalog_snapshot.routines_named(bare).is_empty())?;
        Some(SqlError::unsupported(format!("the function {bare} of the extension {}", support.extension)))
    }
}
