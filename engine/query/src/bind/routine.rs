//! Binds calls of user-defined functions and procedures, and resolves their overloads.

use std::sync::Arc;

use sextant_catalog::{DefinitionId, NameResolver, PG_CATALOG, RoutineInfo, signature, stored_expr};
use sextant_expr::rel::UserAggregate;
use sextant_expr::{
    Callee, ColumnMapping, Expr, FunctionScanItem, InputCollation, RoutineCall, RowsSource, aggregates,
};
use sextant_parser::ast;
use sextant_parser::ast::{FunctionCall, ObjectName, QueryBody};
use sextant_session::parse::may_have_relative_time;
use sextant_session::{VariableUse, Variables, is_polymorphic};
use sextant_values::cast::Context;
use sextant_values::functions::Volatility;
use sextant_values::functions::resolve::{Callable, OverloadError, PolymorphicTypes, resolve};
use sextant_values::{RowField, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::arguments::PlacedArguments;
use super::collation::DerivedCollation;
use super::inline_body::body_as_query;
use super::routine_code::{body_text, domain_in_call, set_polymorphic_domains};
use super::set::is_bare;
use super::{Binder, Scope, TypedExpr};

/// The maximum nesting depth of SQL functions that are bound as plain expressions.
pub(super) const INLINE_DEPTH_MAX: usize = 12;
/// The maximum number of calls that are inlined below one call. Each level of nesting can multiply it.
pub(super) const INLINED_CALLS_MAX: usize = 1000;

/// The result of resolving a call against user-defined routines.
pub(super) enum RoutineResolution {
    /// The chosen routine, its coerced arguments, and the collation that they give to its result.
    Routine(Arc<Callee>, Vec<Expr>, DerivedCollation),
    /// No routine matched. Holds the arguments unchanged.
    Other(Vec<TypedExpr>),
}

/// A resolved call of a user-defined aggregate.
pub(super) struct UserAggregateCall {
    pub(super) made: UserAggregate,
    pub(super) args: Vec<Expr>,
    pub(super) types: Vec<SqlType>,
    pub(super) result: SqlType,
}

/// A routine whose parameters are matched to the arguments of one call.
pub(super) struct Candidate {
    pub(super) routine: Arc<RoutineInfo>,
    /// The parameter type for each argument of the call.
    types: Vec<SqlType>,
    /// The index of the input parameter for each argument.
    pub(super) places: Vec<usize>,
    /// Whether the trailing arguments are collected into a VARIADIC array.
    pub(super) spreads: bool,
}

impl Callable for Candidate {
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
        self.routine.result.ty
    }
}

impl Candidate {
    /// Returns the OID of the parameter type for each argument, with the base type for a domain.
    pub(super) fn base_oids(&self) -> impl Iterator<Item = u32> {
        self.types.iter().map(|ty| ty.oid)
    }

    /// Returns the OID of the parameter type for each argument, as it was declared.
    pub(super) fn declared_oids(&self) -> impl Iterator<Item = u32> {
        self.types.iter().zip(&self.places).map(|(ty, place)| {
            self.routine
                .inputs()
                .nth(*place)
                .filter(|input| input.of.ty == *ty)
                .map_or(ty.oid, |input| input.of.oid)
        })
    }

    /// Matches a call's arguments to a routine's parameters. Returns `None` if they do not fit.
    pub(super) fn of(routine: &Arc<RoutineInfo>, call: &FunctionCall) -> Option<Candidate> {
        let inputs: Vec<_> = routine.inputs().collect();
        let given = call.args.len();
        let mut places = Vec::with_capacity(given);
        let spreads = routine.is_variadic() && !call.variadic && given >= inputs.len();
        if call.variadic && !routine.is_variadic() || given > inputs.len() && !spreads {
            return None;
        }
        for (n, arg) in call.args.iter().enumerate() {
            let place = match &arg.name {
                Some(name) => inputs.iter().position(|input| input.name.as_ref() == Some(name))?,
                None => n.min(inputs.len() - 1),
            };
            if places.contains(&place) && !(spreads && place == inputs.len() - 1) {
                return None;
            }
            places.push(place);
        }
        let is_left_out = |n: &usize| !places.contains(n);
        if (0..inputs.len()).filter(is_left_out).any(|n| inputs[n].default.is_none()) {
            return None;
        }
        let last = inputs.len().wrapping_sub(1);
        let ty = |place: &usize| match inputs[*place].of.ty {
            ty if spreads && *place == last => match ty.oid {
                oids::ANYARRAY => Some(SqlType::ANYELEMENT),
                oids::ANYCOMPATIBLEARRAY => Some(SqlType::ANYCOMPATIBLE),
                _ => ty.element(),
            },
            ty => Some(ty),
        };
        let types = places.iter().map(ty).collect::<Option<_>>()?;
        Some(Candidate { routine: routine.clone(), types, places, spreads })
    }
}

impl Binder<'_> {
    /// Returns the routines that a name may refer to, in search path order. A name in another database refers to none.
    pub fn routines_by_name(&self, name: &ObjectName) -> Vec<Arc<RoutineInfo>> {
        if let Some(oid) = stored_expr::routine_oid_in_name(name) {
            return self.catalog_snapshot.routine(oid).cloned().into_iter().collect();
        }
        // A routine that a view calls may have been renamed since the view was created.
        if let Some(meant) = self.recorded_routines(name) {
            return meant;
        }
        let named = self.catalog_snapshot.routines_named(name.name());
        if named.is_empty() {
            return Vec::new();
        }
        let Ok(local) = self.local_name(name) else { return Vec::new() };
        let namespaces: Vec<u32> = match local.schema() {
            Some(schema) => {
                self.catalog_snapshot.namespace(self.ctx.resolve_schema_alias(schema)).into_iter().collect()
            }
            None => self.ctx.permanent_search_path(&self.catalog_snapshot).collect(),
        };
        let mut found: Vec<Arc<RoutineInfo>> = Vec::new();
        for namespace in namespaces.into_iter().filter(|namespace| *namespace != PG_CATALOG) {
            for routine in named.iter().filter(|routine| routine.namespace == namespace) {
                // A routine earlier in the search path hides later ones with the same argument types.
                if !found.iter().any(|other| other.input_oids() == routine.input_oids()) {
                    found.push(routine.clone());
                }
            }
        }
        found
    }

    /// Returns the routines that a call may refer to. If the call uses aggregate syntax, only aggregates are returned.
    pub(super) fn routine_candidates(&self, call: &FunctionCall) -> SqlResult<Vec<Arc<RoutineInfo>>> {
        let is_aggregates = call.over.is_some() || call.star || call.distinct || call.filter.is_some();
        let local = self.local_name(&call.name)?;
        if call.spelled.is_some() || !call.within_group.is_empty() {
            return Ok(Vec::new());
        }
        self.check_schema_of_routine(&call.name)?;
        let mut found = self.routines_by_name(&call.name);
        if let Some(oid) = stored_expr::routine_oid_in_name(&call.name).filter(|_| found.is_empty()) {
            return Err(SqlError::new(
                sqlstate::UNDEFINED_FUNCTION,
                format!("function with OID {oid} does not exist"),
            ));
        }
        if local.schema().is_none_or(|schema| schema == "pg_catalog") {
            let mut own: Vec<_> = sextant_catalog::builtin_routines(call.name.name()).cloned().collect();
            let is_recorded = self.recorded_routines(&call.name).is_some();
            // A definition may be older than these routines, so it calls them only by their qualified names.
            own.retain(|one| !(is_recorded && one.is_later_builtin()));
            let is_same = |a: &RoutineInfo, b: &RoutineInfo| a.input_oids() == b.input_oids();
            found.retain(|one| {
                is_recorded
                    || self.precedes_pg_catalog(one.namespace)
                    || !own.iter().any(|own| is_same(own, one))
            });
            let own: Vec<_> =
                own.into_iter().filter(|own| !found.iter().any(|one| is_same(own, one))).collect();
            found.extend(own);
        }
        if is_aggregates || !call.order_by.is_empty() {
            found.retain(|routine| routine.aggregate().is_some());
        }
        if !aggregates::overloads(call.name.name()).is_empty() {
            found.retain(|routine| Candidate::of(routine, call).is_some());
        }
        Ok(found)
    }

    /// Binds a call's arguments and resolves the call against `routines`, unless a built-in function matches better.
    pub(super) fn routine_or_args(
        &mut self,
        call: &FunctionCall,
        routines: &[Arc<RoutineInfo>],
        scope: &Scope,
        by_call: bool,
    ) -> SqlResult<RoutineResolution> {
        let args = self.given_arguments(call, scope)?;
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let candidates: Vec<Candidate> = routines.iter().filter_map(|one| Candidate::of(one, call)).collect();
        if !by_call && self.resolves_to_builtin(call, &candidates, (&given, &args)) {
            return Ok(RoutineResolution::Other(args));
        }
        let args = self.with_ancestor_rows(call, (&candidates, &given), args)?;
        let found = match self.best_for_domains(call, (&candidates, &given), &args)? {
            Some(routine) => self.routine_for(call, &[routine], args, by_call),
            None => self.routine_for(call, routines, args, by_call),
        }?;
        match &found {
            RoutineResolution::Routine(callee, ..)
                if !by_call && self.is_ambiguous_call(call, &candidates, &callee.routine) =>
            {
                Err(self.unresolved(call.name.name(), &given, OverloadError::Ambiguous))
            }
            _ => Ok(found),
        }
    }

    /// Resolves a call against `routines`, with arguments that are already bound.
    pub(super) fn routine_for(
        &mut self,
        call: &FunctionCall,
        routines: &[Arc<RoutineInfo>],
        args: Vec<TypedExpr>,
        by_call: bool,
    ) -> SqlResult<RoutineResolution> {
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let name = call.name.name();
        let functions = routines.iter().filter(|routine| routine.aggregate().is_none());
        let mut candidates: Vec<Candidate> =
            functions.filter_map(|routine| Candidate::of(routine, call)).collect();
        // Among candidates with the same argument types, prefer the earliest schema in the search path, then a non-variadic one, and then
        // one that needs no defaults.
        if candidates.len() > 1 && self.recorded_routines(&call.name).is_none() {
            let mut seen: Vec<(Vec<SqlType>, u32)> = Vec::new();
            candidates.retain(|one| {
                seen.push((one.types.clone(), one.routine.namespace));
                let first = seen.iter().find(|(types, _)| *types == one.types);
                one.routine.is_builtin() || first.is_some_and(|(_, schema)| *schema == one.routine.namespace)
            });
        }
        candidates.sort_by_key(|candidate| (candidate.spreads, candidate.routine.inputs().count()));
        let alone = |n: usize| {
            let is_same = |other: &Candidate| other.types == candidates[n].types;
            !candidates[n].spreads || !candidates[..n].iter().any(is_same)
        };
        let kept: Vec<bool> = (0..candidates.len()).map(alone).collect();
        let mut kept = kept.into_iter();
        candidates.retain(|_| kept.next().unwrap_or(true));
        let chosen = match resolve(&candidates, &given) {
            Ok(chosen) => chosen,
            Err(OverloadError::None) => return Ok(RoutineResolution::Other(args)),
            Err(why) => return Err(self.unresolved(name, &given, why)),
        };
        let (candidate, types, result) = (chosen.function, chosen.types, chosen.result);
        if candidate.routine.is_procedure != by_call {
            let types: Vec<String> = given.iter().map(|ty| self.type_display_name(*ty)).collect();
            let shown = format!("{}({})", ast_name(&call.name), types.join(", "));
            let (message, hint) = match by_call {
                true => (format!("{shown} is not a procedure"), "To call a function, use SELECT."),
                false => (format!("{shown} is a procedure"), "To call a procedure, use CALL."),
            };
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).hint(hint));
        }
        let domains = self.polymorphic_domains(&candidate.routine, &candidate.places, &args);
        let placed = self.placed_arguments(candidate, &types, args)?;
        let result = placed.result_type(result);
        let inputs = (placed.types, placed.input_collation);
        let callee = self.bind_callee_over_domains(&candidate.routine, inputs, result, domains)?;
        if !candidate.routine.is_builtin() {
            self.use_routine(&candidate.routine);
            self.note_routine(&call.name, &candidate.routine);
        } else if routines.iter().any(|one| !one.is_builtin()) {
            self.note_shadowed_function(&call.name, "pg_catalog");
        }
        Ok(RoutineResolution::Routine(callee, placed.args, placed.result_collation))
    }

    /// Whether a call refers to a user-defined aggregate. If plain functions of that name also fit, the argument types decide.
    pub(super) fn is_user_aggregate_call(
        &mut self,
        call: &FunctionCall,
        routines: &[Arc<RoutineInfo>],
        scope: &Scope,
    ) -> SqlResult<bool> {
        let candidates: Vec<Candidate> = routines.iter().filter_map(|one| Candidate::of(one, call)).collect();
        let is_made = |candidate: &Candidate| candidate.routine.aggregate().is_some();
        let name = call.name.name();
        if !candidates.iter().any(is_made) {
            return Ok(false);
        }
        let has_others = sextant_functions::exists(name) || sextant_functions::is_set_returning(name);
        if candidates.iter().all(is_made) && (!has_others || call.name.is_qualified()) {
            return Ok(true);
        }
        let (before, aggregates) = (self.subqueries.len(), self.aggregates.clone());
        let args = self.without_recording_calls(|binder| binder.given_arguments(call, scope));
        self.subqueries.truncate(before);
        self.aggregates = aggregates;
        let args = args?;
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        if self.resolves_to_builtin(call, &candidates, (&given, &args)) {
            return Ok(false);
        }
        Ok(resolve(&candidates, &given).is_ok_and(|chosen| is_made(chosen.function)))
    }

    /// Resolves a call to a user-defined aggregate and coerces its arguments. Returns the arguments unchanged if none matches.
    pub(super) fn resolve_user_aggregate(
        &mut self,
        call: &FunctionCall,
        args: Vec<TypedExpr>,
    ) -> SqlResult<Result<UserAggregateCall, Vec<TypedExpr>>> {
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let name = call.name.name();
        let made = self.user_aggregate_candidates(call);
        let mut candidates: Vec<Candidate> = made.iter().filter_map(|one| Candidate::of(one, call)).collect();
        if candidates.is_empty() || self.resolves_to_builtin(call, &candidates, (&given, &args)) {
            return Ok(Err(args));
        }
        if let Some(best) = self.best_for_domains(call, (&candidates, &given), &args)? {
            candidates.retain(|one| one.routine.oid == best.oid);
        }
        let chosen = match resolve(&candidates, &given) {
            Ok(chosen) => chosen,
            Err(OverloadError::None) => return Ok(Err(args)),
            Err(why) => return Err(self.unresolved(name, &given, why)),
        };
        let (candidate, types, result) = (chosen.function, chosen.types, chosen.result);
        let placed = self.placed_arguments(candidate, &types, args)?;
        let (result, PlacedArguments { args, types, .. }) = (placed.result_type(result), placed);
        self.use_routine(&candidate.routine);
        self.note_routine(&call.name, &candidate.routine);
        let made = self.user_aggregate(&candidate.routine, &types)?;
        Ok(Ok(UserAggregateCall { made, args, types, result }))
    }

    /// Builds the call target for a routine with the given argument and result types.
    pub fn bind_callee(
        &mut self,
        routine: &Arc<RoutineInfo>,
        inputs: (Vec<SqlType>, InputCollation),
        result: SqlType,
    ) -> SqlResult<Arc<Callee>> {
        self.bind_callee_over_domains(routine, inputs, result, [None; 2])
    }

    pub(super) fn bind_callee_over_domains(
        &mut self,
        routine: &Arc<RoutineInfo>,
        (types, input_collation): (Vec<SqlType>, InputCollation),
        result: SqlType,
        polymorphic_domains: [Option<u32>; 2],
    ) -> SqlResult<Arc<Callee>> {
        self.catalog_snapshot.require_loaded(DefinitionId::Routine(routine.oid))?;
        if routine.volatility == Volatility::Volatile {
            self.ctx.note_writer_need(|| sextant_session::WriterNeed::UnlessDeclared);
        }
        if !self.ctx.allows_routine(routine.oid) {
            let message = format!("permission denied for function {}", routine.name);
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                .detail("A function in an index or partition key must name the functions that it calls."));
        }
        // A result that is declared as a domain has the domain's length or precision.
        let result = SqlType { typmod: result.typmod.max(routine.result.ty.typmod), ..result };
        let in_call = |declared: SqlType, ty: SqlType| {
            let domain = domain_in_call(declared, polymorphic_domains)
                .filter(|_| routine.language == sextant_catalog::Language::Sql);
            let info = domain.and_then(|oid| self.catalog_snapshot.type_info(oid));
            info.map_or(ty, |info| SqlType { typmod: info.value_type().typmod, ..ty })
        };
        let result = in_call(routine.result.ty, result);
        let shape = routine.result_columns().map(|shape| {
            let settled = |field: &RowField| RowField {
                name: field.name.clone(),
                ty: in_call(field.ty, resolve_polymorphic(field.ty, routine, &types)),
            };
            let domains = routine.outputs().map(|output| {
                let declared = output.of.domain(&self.catalog_snapshot).map(|info| info.oid);
                declared.or(domain_in_call(output.of.ty, polymorphic_domains))
            });
            let fields = shape.fields.iter().map(settled).collect();
            Arc::new(RowShape { ty: shape.ty, fields }.with_domains(domains))
        });
        self.inlined_calls = if self.direct == 0 { 0 } else { self.inlined_calls + 1 };
        let direct = match routine.gives_rows || routine.is_procedure || shape.is_some() {
            true => None,
            false => self.direct(routine, &types, result, polymorphic_domains),
        };
        // A volatile routine inside a CTE also sees what the main statement has changed so far.
        self.observes_modifying_ctes |= (!self.modifying_ctes.is_empty()
            || routine.volatility == Volatility::Volatile)
            && routine.volatility != Volatility::Immutable
            && direct.as_ref().is_none_or(Expr::uses_session_state);
        if direct.as_ref().is_none_or(Expr::is_costly) {
            let outputs = shape.iter().flat_map(|shape| &shape.fields).map(|field| field.ty);
            self.use_signature(routine, types.iter().copied().chain([result]).chain(outputs));
        }
        let mut callee = Callee {
            routine: routine.clone(),
            arg_types: types,
            input_collation,
            polymorphic_domains,
            result_type: result,
            result_shape: shape,
            inlined_body: direct,
            body_in_index: None,
            settings: self.ctx.session().styles.clone(),
            compiled: Default::default(),
            execute_privilege: Default::default(),
            for_each_element: false,
            is_aggregate_support: self.is_aggregate_support,
        };
        self.describe_for_keys(&mut callee);
        Ok(Arc::new(callee))
    }

    /// Binds a function's body as a single expression over its arguments, if possible.
    fn direct(
        &mut self,
        routine: &Arc<RoutineInfo>,
        types: &[SqlType],
        result: SqlType,
        domains: [Option<u32>; 2],
    ) -> Option<Expr> {
        if self.open_routines.contains(&routine.oid)
            || self.direct >= INLINE_DEPTH_MAX
            || self.inlined_calls > INLINED_CALLS_MAX
            || types.iter().any(|ty| ty.is_row())
            || self.inlines_functions
                && routine.volatility != Volatility::Immutable
                && may_have_relative_time(body_text(routine))
        {
            return None;
        }
        // Calls inside a SECURITY DEFINER function must run as its owner, and with its settings. Index expressions are exempt,
        // because they are evaluated without a session. Their bodies see the routine's own search path, or else `public` and the routine's schema.
        if (routine.definer || !routine.settings.is_empty()) && self.db.is_some() {
            return None;
        }
        let own_path = self.db.is_none().then(|| {
            let mut ctx = self.ctx.clone();
            ctx.enter_routine_in_key(routine, &self.catalog_snapshot);
            ctx
        });
        let query = body_as_query(routine, self.ctx)?;
        let mut variables =
            Variables::from_arguments(routine, types, &NameResolver::new(Some(&self.catalog_snapshot), &[]));
        set_polymorphic_domains(&mut variables, routine, domains);
        let mut inner =
            Binder::detached(own_path.as_ref().unwrap_or(self.ctx), self.catalog_snapshot.clone());
        inner.db = self.db;
        inner.variables = Some(Arc::new(variables));
        inner.direct = self.direct + 1;
        inner.open_routines = [&self.open_routines[..], &[routine.oid]].concat();
        inner.defines_key = self.defines_key;
        inner.session = self.session;
        let nested = if self.stored_depth + self.direct == 0 { 0 } else { self.nested_definitions };
        (inner.inlined_calls, inner.nested_definitions) = (self.inlined_calls, nested);
        let typed = inner.query_as_expression(&query);
        (self.inlined_calls, self.nested_definitions) = (inner.inlined_calls, inner.nested_definitions);
        let typed = typed.ok()??;
        let domain = domain_in_call(routine.result.ty, domains)
            .filter(|oid| typed.domain != sextant_session::ValueDomain::Of(*oid));
        let typed = inner.coerce(typed, result, Context::Assignment).ok()?;
        let info = self.catalog_snapshot.type_info(domain.unwrap_or(routine.result.defining_oid())).cloned();
        let typed = inner.coerce_to_domain(typed, info.as_deref()).ok()?;
        if !inner.subqueries.is_empty() || !inner.table_locks.is_empty() || typed.expr.has_subquery() {
            return None;
        }
        self.tree_depth.include_expression(inner.tree_depth.total()).ok()?;
        self.use_all_of(&inner);
        self.function_table_locks.append(&mut inner.function_table_locks);
        let mut expr = typed.expr;
        params_to_columns(&mut expr, &inner.used_variables);
        Some(expr)
    }

    /// Binds a query of the form `SELECT expression` as that expression. Returns `None` for any other query.
    pub fn query_as_expression(&mut self, query: &ast::Query) -> SqlResult<Option<TypedExpr>> {
        let QueryBody::Select(select) = &query.body else { return Ok(None) };
        let [target] = &select.targets[..] else { return Ok(None) };
        let is_star = matches!(target.value.kind, ast::ExprKind::Star(_) | ast::ExprKind::AllFields(_));
        let plain = ast::Select { targets: select.targets.clone(), ..ast::Select::default() };
        if !is_bare(query) || query.with.is_some() || is_star || **select != plain {
            return Ok(None);
        }
        self.no_aggregate = ONLY_QUERY;
        self.no_sets = ONLY_QUERY;
        match self.expr(&target.value, &Scope::default()).and_then(|typed| self.unknown_to_text(typed)) {
            // Aggregates and set-returning functions need a full query.
            Err(error) if error.message == ONLY_QUERY => Ok(None),
            other => other.map(Some),
        }
    }

    /// Builds a routine call as a scalar expression or, if it returns a set, as a set-returning call of the select list.
    pub(super) fn build_routine_call(
        &mut self,
        callee: Arc<Callee>,
        args: Vec<Expr>,
        collation: DerivedCollation,
    ) -> SqlResult<TypedExpr> {
        let routine = &callee.routine;
        if routine.is_trigger_function() || routine.is_event_trigger_function() {
            let message = "trigger functions can only be called as triggers";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let ty = collation.apply_to(callee.result_type);
        if !routine.gives_rows {
            self.lock_tables_of_body(&callee);
            let call = TypedExpr::new(Expr::Routine(Box::new(RoutineCall { callee, args })), ty);
            return Ok(if ty.collation == collation.collation { call.collated(collation) } else { call });
        }
        if self.sets.is_none() {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, self.no_sets));
        }
        let shape = callee.result_shape.clone().or_else(|| self.shape_of_type(ty));
        // The last query of an SQL function gives its records their columns.
        if ty.oid == oids::RECORD && shape.is_none() && routine.language != sextant_catalog::Language::Sql {
            let message = "function returning record called in context that cannot accept type record";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let form = shape.map_or(ColumnMapping::Values(1), ColumnMapping::Record);
        let item = FunctionScanItem { source: RowsSource::Routine(RoutineCall { callee, args }, None), form };
        let sets = self.sets.get_or_insert_default();
        sets.push(item);
        Ok(TypedExpr::new(Expr::SetReturning(sets.len() - 1), ty))
    }

    fn shape_of_type(&self, ty: SqlType) -> Option<Arc<RowShape>> {
        use sextant_values::TypeCatalog;
        if ty.is_composite() {
            NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(ty.oid)
        } else {
            None
        }
    }

    /// Binds a routine in FROM that returns a set, a record or named OUT parameters, and returns its columns. Returns `None` for
    /// any other call.
    pub(super) fn rows_of_routine(
        &mut self,
        call: &FunctionCall,
        declared: Option<&Arc<RowShape>>,
        name: &str,
    ) -> SqlResult<Option<(FunctionScanItem, RowShape)>> {
        let mut routines = self.routine_candidates(call)?;
        if self.is_shadowed_builtin_in_from(call) {
            routines = sextant_catalog::builtin_routines(call.name.name()).cloned().collect();
        }
        // A single OUT parameter gives the column its name.
        let names_column = |routine: &RoutineInfo| routine.outputs().any(|output| output.name.is_some());
        let gives_rows = |routine: &Arc<RoutineInfo>| {
            routine.gives_rows || routine.result.ty.oid == oids::RECORD || names_column(routine)
        };
        if !routines.iter().any(gives_rows) {
            return Ok(None);
        }
        let bound = self.without_sets(AT_TOP, |binder| {
            binder.routine_or_args(call, &routines, &Scope::default(), false)
        })?;
        let (callee, args, collation) = match bound {
            RoutineResolution::Routine(callee, args, collation) => (callee, args, collation),
            RoutineResolution::Other(_)
                if sextant_functions::is_set_returning(call.name.name())
                    || sextant_functions::exists(call.name.name()) =>
            {
                return Ok(None);
            }
            RoutineResolution::Other(args) => {
                let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
                return Err(self.undefined_function(&ast_name(&call.name), &types));
            }
        };
        let known = callee.result_shape.clone().or_else(|| self.shape_of_type(callee.result_type));
        let shape = match (known, declared) {
            (Some(_), Some(_)) if callee.result_type.oid == oids::RECORD => {
                let message = "a column definition list is redundant for a function with OUT parameters";
                return Err(SqlError::syntax(message));
            }
            (_, Some(_)) if callee.result_type.oid != oids::RECORD => {
                let message = "a column definition list is only allowed for functions returning \"record\"";
                return Err(SqlError::syntax(message));
            }
            (Some(shape), _) => Some(shape),
            (None, Some(shape)) => Some(shape.clone()),
            (None, None) if callee.result_type.oid == oids::RECORD => {
                let message = "a column definition list is required for functions returning \"record\"";
                return Err(SqlError::syntax(message));
            }
            (None, None) => None,
        };
        let given = match &shape {
            Some(shape) => RowShape::clone(shape),
            None => {
                let own = callee.routine.outputs().next().and_then(|output| output.name.clone());
                let field = RowField {
                    name: own.unwrap_or_else(|| name.to_owned()),
                    ty: collation.apply_to(callee.result_type),
                };
                RowShape { ty: SqlType::RECORD, fields: vec![field] }
            }
        };
        let form = ColumnMapping::Values(given.fields.len());
        let source = RowsSource::Routine(RoutineCall { callee, args }, shape);
        Ok(Some((FunctionScanItem { source, form }, given)))
    }

    /// Validates the default expression of a parameter.
    pub fn check_parameter_default(&mut self, value: &ast::Expr, ty: SqlType) -> SqlResult<()> {
        let subqueries = self.subqueries.len();
        let typed = self.expr(value, &Scope::default())?;
        self.reject_subqueries_and_params(subqueries, &typed.expr, "DEFAULT expression")?;
        if is_polymorphic(ty) {
            return Ok(());
        }
        self.coerce(typed, ty, Context::Assignment).map(|_| ())
    }

    /// Returns the OID under which a call is stored in the catalog, or `None` if the call must be stored by name.
    pub(super) fn stored_routine_oid(&self, call: &FunctionCall) -> Option<u32> {
        if let Some(chosen) =
            self.resolutions.as_ref().and_then(|spellings| spellings.resolved_routine(&call.name))
        {
            return Some(chosen);
        }
        if self.is_shadowed_builtin(&call.name) {
            return None;
        }
        let found = self.routine_candidates(call).ok()?;
        let fit: Vec<_> = found.iter().filter(|routine| Candidate::of(routine, call).is_some()).collect();
        match fit[..] {
            [one]
                if !one.is_builtin()
                    && !sextant_functions::exists(&one.name)
                    && !sextant_functions::is_set_returning(&one.name)
                    && aggregates::overloads(&one.name).is_empty() =>
            {
                Some(one.oid)
            }
            _ => None,
        }
    }

    /// Returns a routine's name with its argument types, such as `f(integer,text)`.
    pub fn routine_signature(&self, routine: &RoutineInfo) -> String {
        signature(&NameResolver::new(Some(&self.catalog_snapshot), &self.ctx.session().search_path), routine)
    }
}

const AT_TOP: &str = "set-returning functions must appear at top level of FROM";
/// An internal error message, which signals to `query_as_expression` that the expression needs a full query.
const ONLY_QUERY: &str = "this expression can only be evaluated as part of a query";

pub(super) fn ast_name(name: &ObjectName) -> String {
    sextant_catalog::identifiers::display_name(name)
}

/// Resolves a polymorphic type in a routine's signature for the argument types of one call.
pub(super) fn resolve_polymorphic(ty: SqlType, routine: &RoutineInfo, types: &[SqlType]) -> SqlType {
    if !is_polymorphic(ty) {
        return ty;
    }
    let declared: Vec<SqlType> = routine.inputs().map(|input| input.of.ty).collect();
    let meaning = PolymorphicTypes::infer(&declared, types);
    meaning.and_then(|meaning| meaning.actual_type(ty)).unwrap_or(SqlType::TEXT)
}

/// Replaces each parameter reference with the corresponding column of the argument row.
pub fn params_to_columns(expr: &mut Expr, used: &[VariableUse]) {
    if let Expr::Param(n) = expr {
        let VariableUse { variable_index, field_index } = used[*n];
        *expr = match field_index {
            Some(field) => Expr::Field(Box::new(Expr::Column(variable_index)), field),
            None => Expr::Column(variable_index),
        };
        return;
    }
    expr.for_each_child_mut(&mut |part| params_to_columns(part, used));
}
