//! Chooses between a built-in function and user-defined routines of the same name.

use sextant_catalog::stored_expr::is_stored_position;
use sextant_catalog::{Extension, PG_CATALOG};
use sextant_parser::ast::{FunctionCall, ObjectName};

use sextant_values::functions::resolve::{Callable, ResolvedCall, resolve};
use sextant_values::{SqlResult, SqlType, oids, sqlstate};

use super::routine::Candidate;
use super::{Binder, Scope, TypedExpr};
use crate::{aggregates, functions};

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
        let found = functions::find(name, given).map(of);
        let found = found.or_else(|_| functions::find_set_returning(name, given).map(of));
        found.or_else(|_| aggregates::find(name, given).map(of)).ok()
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

impl Binder<'_> {
    /// Whether a call resolves to a built-in function instead of one of `candidates`. As in PostgreSQL, all of them compete, and of
    /// two with the same argument types the one whose schema comes first wins.
    pub(super) fn resolves_to_builtin(
        &self,
        call: &FunctionCall,
        candidates: &[Candidate],
        given: &[SqlType],
    ) -> bool {
        let name = call.name.name();
        let is_positional = call.args.iter().all(|arg| arg.name.is_none());
        let builtin =
            Overload::builtin(name, given).filter(|_| call.name.schema().is_none() && is_positional);
        let Some(builtin) = builtin else { return false };
        if Extension::of_function(name, &builtin.types).is_some() {
            // These functions exist even if their extension was not created, so they hide only a routine of the exact types.
            return builtin.has_types(given) && given.iter().all(|ty| ty.oid != oids::UNKNOWN);
        }
        let mut all = Vec::new();
        for candidate in candidates {
            let own = Overload::of(candidate, given.len(), false);
            if !own.has_types(&builtin.types) {
                all.push(own);
            } else if self.recorded_routines(&call.name).is_some()
                || self.precedes_pg_catalog(candidate.routine.namespace)
            {
                return false;
            }
        }
        all.push(builtin);
        resolve(&all, given).is_ok_and(|chosen| chosen.function.is_builtin)
    }

    /// Whether the search path lists a schema before `pg_catalog`, which otherwise is searched first.
    pub(super) fn precedes_pg_catalog(&self, schema: u32) -> bool {
        let mut after = self.ctx.effective_search_path(&self.view).skip_while(|one| *one != schema);
        after.any(|one| one == PG_CATALOG)
    }

    /// Whether a name is part of a stored definition that recorded no user-defined routine or operator for it.
    pub(super) fn is_stored_builtin_name(&self, name: &ObjectName) -> bool {
        (is_stored_position(name.at) || !self.within.is_empty())
            && name.schema().is_none()
            && self.recorded_routines(name).is_none()
    }

    /// Whether a stored definition calls a built-in function whose name a user-defined routine also has.
    pub(super) fn is_shadowed_builtin(&self, name: &ObjectName) -> bool {
        !self.view.routines_named(name.name()).is_empty() && self.is_stored_builtin_name(name)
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
            && !functions::exists(call.name.name())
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
