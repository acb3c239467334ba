//! Chooses between a built-in function and user-defined routines of the same name, and between overloads for domains.

use std::sync::Arc;

use sextant_catalog::stored_expr::is_from_stored_text;
use sextant_catalog::{DeclaredType, Extension, PG_CATALOG, RoutineInfo, operators};
use sextant_expr::aggregates;
use sextant_functions::procedures::is_later_addition;
use sextant_parser::ast::{FunctionCall, ObjectName};
use sextant_session::ValueDomain;
use sextant_system_views::casts::has_cast_function;
use sextant_values::functions::resolve::{Callable, OverloadError, ResolvedCall, resolve};
use sextant_values::{SqlError, SqlResult, SqlType, cast, oids, sqlstate};

use super::routine::Candidate;
use super::{Binder, Scope, TypedExpr};

/// The declared types of one overload for the arguments of a call.
struct Overload {
    types: Vec<SqlType>,
    result: SqlType,
    is_builtin: bool,
}

impl Overload {
    fn of(function: &impl Callable, count: usize, is_builtin: bool) -> Overload {
        Overload {
            types: (0..count).filter_map(|n| function.arg(n)).collect(),
            result: function.result(),
            is_builtin,
        }
    }

    /// Returns the built-in function or aggregate that matches the argument types best.
    fn builtin(name: &str, given: &[SqlType]) -> Option<Overload> {
        fn of<F: Callable>(found: ResolvedCall<'_, F>) -> Overload {
            Overload::of(found.function, found.types.len(), true)
        }
        let found = sextant_functions::find(name, given).map(of);
        let found = found.or_else(|_| sextant_functions::find_set_returning(name, given).map(of));
        let found = found.or_else(|_| aggregates::find(name, given).map(of)).ok();
        let found = found.or_else(|| operators::resolve_by_function(name, given).map(of));
        Overload::cast_function(name, given).or(found).or_else(|| Overload::enum_function(name, given))
    }

    /// Returns one of the enum functions, which the binder implements itself.
    fn enum_function(name: &str, given: &[SqlType]) -> Option<Overload> {
        let is_it =
            matches!((name, given.len()), ("enum_first" | "enum_last" | "enum_range", 1) | ("enum_range", 2));
        let any = SqlType::from_oid_unchecked(oids::ANYENUM);
        is_it.then(|| Overload { types: vec![any; given.len()], result: any, is_builtin: true })
    }

    /// Returns the function that casts exactly this argument to the type `name`, such as `date(timestamptz)`.
    fn cast_function(name: &str, given: &[SqlType]) -> Option<Overload> {
        let (&[from], to) = (given, SqlType::from_name(name)?) else { return None };
        has_cast_function(from, to).then(|| Overload { types: vec![from], result: to, is_builtin: true })
    }

    /// Whether this built-in function matches better than all user-defined candidates. A candidate with the
    /// same parameter types wins if `hides` returns true for its schema.
    fn wins(self, candidates: &[Candidate], given: &[SqlType], hides: impl Fn(u32) -> bool) -> bool {
        let mut all = Vec::new();
        for candidate in candidates {
            let own = Overload::of(candidate, given.len(), false);
            if !own.has_types(&self.types) {
                all.push(own);
            } else if hides(candidate.routine.namespace) {
                return false;
            }
        }
        all.push(self);
        resolve(&all, given).is_ok_and(|chosen| chosen.function.is_builtin)
    }

    fn has_types(&self, types: &[SqlType]) -> bool {
        self.types.iter().map(|ty| ty.oid).eq(types.iter().map(|ty| ty.oid))
    }
}

impl Callable for Overload {
    fn arg(&self, n: usize) -> Option<SqlType> {
        self.types.get(n).copied()
    }

    fn takes_count(&self, count: usize) -> bool {
        count == self.types.len()
    }

    fn is_operator(&self) -> bool {
        false
    }

    fn result(&self) -> SqlType {
        self.result
    }
}

fn has_domain(args: &[TypedExpr]) -> bool {
    args.iter().any(|arg| matches!(arg.domain, ValueDomain::Of(_)))
}

impl Binder<'_> {
    /// Returns the OID by which a signature names the type of a value. That is its domain, if it has one.
    fn declared_oid(&self, value: &TypedExpr) -> u32 {
        let domain = match value.domain {
            ValueDomain::Of(domain) => self.catalog_snapshot.type_info(domain),
            ValueDomain::Base | ValueDomain::Unknown => None,
        };
        match domain {
            Some(info) => DeclaredType::new(value.ty, info).oid,
            None => self.catalog_snapshot.type_oid(value.ty),
        }
    }

    /// Returns the operator for exactly the domains of these operands. An untyped operand takes the other's type.
    pub(super) fn operator_for_domains(
        &self,
        operators: &[Arc<RoutineInfo>],
        sides: &[TypedExpr],
    ) -> Option<Arc<RoutineInfo>> {
        let typed = sides.iter().find(|side| side.ty.oid != oids::UNKNOWN).filter(|_| has_domain(sides))?;
        let types: Vec<u32> = sides
            .iter()
            .map(|side| self.declared_oid(if side.ty.oid == oids::UNKNOWN { typed } else { side }))
            .collect();
        operators.iter().find(|one| one.operator().is_some() && one.input_oids() == types).cloned()
    }

    /// Whether a call resolves to a built-in function instead of one of `candidates`. As in PostgreSQL, all of them compete, and of
    /// two with the same argument types the one whose schema comes first wins. A candidate for exactly the arguments' domains
    /// beats a built-in function for their base types.
    pub(super) fn resolves_to_builtin(
        &self,
        call: &FunctionCall,
        candidates: &[Candidate],
        (given, args): (&[SqlType], &[TypedExpr]),
    ) -> bool {
        let is_exact =
            |one: &Candidate| one.declared_oids().eq(args.iter().map(|arg| self.declared_oid(arg)));
        if has_domain(args) && candidates.iter().any(is_exact) && !self.is_stored_builtin_name(&call.name) {
            return false;
        }
        let name = call.name.name();
        let is_positional = call.args.iter().all(|arg| arg.name.is_none());
        let is_recorded = self.recorded_routines(&call.name).is_some();
        let Some(builtin) = Overload::builtin(name, given).filter(|_| is_positional) else {
            // A type's name is a cast, unless a function of that name takes exactly the argument.
            let (&[from], Some(to)) = (given, SqlType::from_name(name)) else { return false };
            return is_positional
                && !is_recorded
                && !call.name.is_qualified()
                && !to.is_for_type_functions()
                && cast::context(from, to).is_some()
                && !candidates.iter().any(|one| one.base_oids().eq([from.oid]));
        };
        let Some(extension) = Extension::providing_function(name, &builtin.types) else {
            let hides = |schema| is_recorded || self.precedes_pg_catalog(schema);
            // A definition may be older than a later built-in function, so it calls that only by its
            // qualified name.
            let is_later =
                Overload::cast_function(name, given).is_none() && is_later_addition(name, &builtin.types);
            let is_newer_than_volume = || {
                !self
                    .catalog_snapshot
                    .follows(sextant_functions::procedures::first_version(name, &builtin.types))
            };
            let yields =
                is_later && (is_recorded || is_newer_than_volume()) && resolve(candidates, given).is_ok();
            // In a definition that also calls it, an overload for domains would hide the built-in function.
            let has_twin = candidates.iter().any(|one| {
                one.base_oids().eq(builtin.types.iter().map(|ty| ty.oid))
                    && !one.declared_oids().eq(one.base_oids())
            });
            let wins = !call.name.is_qualified() && !yields && builtin.wins(candidates, given, hides);
            if wins && (is_later || has_twin) {
                self.note_shadowed_function(&call.name, "pg_catalog");
            }
            return wins;
        };
        let installed_in = self.catalog_snapshot.extension_schema(extension).filter(|_| !is_recorded);
        let Ok(local) = self.local_name(&call.name) else { return false };
        let competes = match local.schema() {
            Some(schema) => installed_in.is_some() && installed_in == self.catalog_snapshot.namespace(schema),
            // An extension's function competes only if its schema is in the search path. A view from release
            // 0.2.0 may use one name for it and for a user-defined function, so there it also competes if the
            // types match exactly.
            None => {
                is_recorded && builtin.has_types(given)
                    || self
                        .ctx
                        .permanent_search_path(&self.catalog_snapshot)
                        .any(|one| Some(one) == installed_in)
            }
        };
        let hides = |schema| is_recorded || !self.extension_precedes(extension, schema);
        let wins = competes && builtin.wins(candidates, given, hides);
        if wins {
            self.note_shadowed_function(&call.name, "pg_catalog");
        }
        wins
    }

    /// Whether another routine in the schema of `chosen` fits the call equally well once defaults and
    /// VARIADIC are applied. A call in a stored definition is never ambiguous: it uses the routine with fewer
    /// parameters, as release 0.2.0 did.
    pub(super) fn is_ambiguous_call(
        &self,
        call: &FunctionCall,
        candidates: &[Candidate],
        chosen: &RoutineInfo,
    ) -> bool {
        let Some(own) = candidates.iter().find(|one| one.routine.oid == chosen.oid) else { return false };
        let is_rival = |other: &Candidate| {
            other.routine.oid != chosen.oid
                && (other.routine.namespace, other.spreads) == (chosen.namespace, own.spreads)
                && other.declared_oids().eq(own.declared_oids())
        };
        let is_stored = self.db.is_none() || self.is_in_stored_text() || is_from_stored_text(call.name.at);
        // The function of an operator, cast or aggregate is found by its exact parameters.
        let is_support_call = self.source.is_none() && self.direct == 0;
        !is_stored && !is_support_call && !chosen.is_builtin() && candidates.iter().any(is_rival)
    }

    /// Converts rows of partitions and child tables to the row types of their ancestors, if only that makes a
    /// candidate match.
    pub(super) fn with_ancestor_rows(
        &mut self,
        call: &FunctionCall,
        (candidates, given): (&[Candidate], &[SqlType]),
        args: Vec<TypedExpr>,
    ) -> SqlResult<Vec<TypedExpr>> {
        if self.db.is_none()
            || !given.iter().any(|ty| ty.is_composite())
            || !matches!(resolve(candidates, given), Err(OverloadError::None))
        {
            return Ok(args);
        }
        let mut found: Option<Vec<SqlType>> = None;
        for candidate in candidates {
            let converted = args.iter().enumerate().map(|(n, arg)| {
                candidate.arg(n).filter(|to| self.to_ancestor_row(arg, *to).is_some()).unwrap_or(arg.ty)
            });
            let types: Vec<SqlType> = converted.collect();
            if resolve([candidate], &types).is_ok() && *found.get_or_insert_with(|| types.clone()) != types {
                return Err(self.unresolved(call.name.name(), given, OverloadError::Ambiguous));
            }
        }
        let Some(types) = found else { return Ok(args) };
        let converted = args.into_iter().zip(types).map(|(arg, ty)| match arg.ty.oid == ty.oid {
            true => Ok(arg),
            false => self.coerce(arg, ty, cast::Context::Implicit),
        });
        converted.collect()
    }

    /// Resolves a call of overloads whose parameters differ only in domains. Returns `None` if there are no such overloads.
    pub(super) fn best_for_domains(
        &self,
        call: &FunctionCall,
        (candidates, given): (&[Candidate], &[SqlType]),
        args: &[TypedExpr],
    ) -> SqlResult<Option<Arc<RoutineInfo>>> {
        let is_twin = |a: &Candidate, b: &Candidate| a.base_oids().eq(b.base_oids());
        let differs =
            |a: &Candidate, b: &Candidate| is_twin(a, b) && !a.declared_oids().eq(b.declared_oids());
        if !candidates.iter().any(|a| candidates.iter().any(|b| differs(a, b))) {
            return Ok(None);
        }
        let distinct =
            candidates.iter().enumerate().filter(|(n, a)| !candidates[..*n].iter().any(|b| is_twin(a, b)));
        let Ok(chosen) = resolve(distinct.map(|(_, one)| one), given) else { return Ok(None) };
        let twins: Vec<&Candidate> = candidates.iter().filter(|one| is_twin(one, chosen.function)).collect();
        let mut wanted: Vec<u32> = chosen.function.declared_oids().collect();
        for (n, (arg, base)) in args.iter().zip(chosen.function.base_oids()).enumerate() {
            if twins.iter().any(|one| one.declared_oids().nth(n) != Some(wanted[n])) {
                wanted[n] = match arg.domain {
                    ValueDomain::Of(_) => self.declared_oid(arg),
                    ValueDomain::Base => base,
                    // Release 0.2.0 chose the first overload here. Do the same in index expressions, so that
                    // its indexes still load.
                    ValueDomain::Unknown if self.db.is_none() => return Ok(None),
                    ValueDomain::Unknown => {
                        let what =
                            "choosing between overloads that differ only in a domain for this argument";
                        return Err(SqlError::unsupported(what)
                            .hint("Cast the argument to the domain or to its base type."));
                    }
                };
            }
        }
        let exact = twins.iter().find(|one| one.declared_oids().eq(wanted.iter().copied()));
        let best = exact.or_else(|| twins.iter().find(|one| one.declared_oids().eq(one.base_oids())));
        let best = best.ok_or_else(|| self.unresolved(call.name.name(), given, OverloadError::Ambiguous))?;
        Ok(Some(best.routine.clone()))
    }

    /// Whether the search path lists a schema before `pg_catalog`, which otherwise is searched first.
    pub(super) fn precedes_pg_catalog(&self, schema: u32) -> bool {
        let mut after = self.ctx.listed_search_path(&self.catalog_snapshot).skip_while(|one| *one != schema);
        after.any(|one| one == PG_CATALOG)
    }

    /// Whether a name is part of a stored definition that recorded no user-defined routine or operator for it.
    pub(super) fn is_stored_builtin_name(&self, name: &ObjectName) -> bool {
        (is_from_stored_text(name.at) || !self.within.is_empty())
            && !name.is_qualified()
            && self.recorded_routines(name).is_none()
    }

    /// Whether a stored definition calls a built-in function whose name a user-defined routine also has.
    pub(super) fn is_shadowed_builtin(&self, name: &ObjectName) -> bool {
        !self.catalog_snapshot.routines_named(name.name()).is_empty() && self.is_stored_builtin_name(name)
    }

    /// Whether a stored call in FROM is that of a built-in function, although a user-defined routine has the same name.
    pub(super) fn is_shadowed_builtin_in_from(&mut self, call: &FunctionCall) -> bool {
        if !self.is_shadowed_builtin(&call.name) {
            return false;
        }
        let (subqueries, aggregates) = (self.subqueries.len(), self.aggregates.clone());
        let scope = Scope::default();
        let is_builtin = self.without_recording_calls(|binder| binder.builtin_call(call, &scope)).is_some();
        self.subqueries.truncate(subqueries);
        self.aggregates = aggregates;
        is_builtin
    }

    /// Binds a call as a call of a built-in function. Returns `None` if none accepts the arguments: release 0.2.0 stored the call of
    /// a user-defined overload of a built-in function by name.
    pub(super) fn builtin_call(
        &mut self,
        call: &FunctionCall,
        scope: &Scope,
    ) -> Option<SqlResult<TypedExpr>> {
        let mut qualified = call.clone();
        // The binder rejects named arguments of an unknown built-in function before it looks for the function.
        if call.args.iter().any(|arg| arg.name.is_some())
            && !sextant_functions::exists(call.name.name())
            && sextant_catalog::builtin_routines(call.name.name()).next().is_none()
        {
            return None;
        }
        qualified.name.parts.insert(0, "pg_catalog".to_owned());
        let (subqueries, aggregates) = (self.subqueries.len(), self.aggregates.clone());
        match self.function(&qualified, scope) {
            Err(error) if error.sqlstate == sqlstate::UNDEFINED_FUNCTION => {
                self.subqueries.truncate(subqueries);
                self.aggregates = aggregates;
                None
            }
            bound => Some(bound),
        }
    }
}
