//! Binds the body of a set-returning SQL function in FROM as a subquery, under PostgreSQL's conditions.
//!
//! A separate binder reads the body, so that it sees none of the caller's names, and has the privileges and
//! policies of the current role even inside a view. Its catalog lookups and locks become the statement's.
//! A body with any error is not inlined, and the call raises that error.

use std::sync::Arc;

use sextant_catalog::DeclaredType;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Callee, Expr, FunctionScanItem, RoutineCall, RowsSource};
use sextant_session::parse::may_have_relative_time;
use sextant_session::{ValueDomain, Variables};
use sextant_tables::txn::TableLock;
use sextant_values::cast::Context;
use sextant_values::{RowShape, SqlType, oids};

use super::inline_body::{body_as_query, has_inlinable_declaration};
use super::inline_scalar::REPEATED_NODES_MAX;
use super::routine::{INLINE_DEPTH_MAX, INLINED_CALLS_MAX};
use super::routine_code::{body_text, call_types, domain_in_call, set_polymorphic_domains};
use super::{Binder, BoundQuery, TypedExpr, may_mention_system_columns};

impl<'a> Binder<'a> {
    /// Returns the relation for the functions of one FROM item.
    pub(super) fn function_scan(&mut self, items: Vec<FunctionScanItem>, ordinality: bool) -> Rel {
        if let ([FunctionScanItem { source: RowsSource::Routine(call, shape), .. }], false) =
            (&items[..], ordinality)
            && let Some(rel) = self.inline_set_function(call, shape.as_ref())
        {
            return rel;
        }
        for item in &items {
            if let RowsSource::Routine(call, _) = &item.source {
                self.lock_tables_of_body(&call.callee);
            }
        }
        Rel::Functions(items, ordinality)
    }

    #[inline(never)]
    fn inline_set_function(&mut self, call: &RoutineCall, shape: Option<&Arc<RowShape>>) -> Option<Rel> {
        let routine = &call.callee.routine;
        if !routine.gives_rows
            || !has_inlinable_declaration(routine)
            || !self.may_inline(routine)
            || self.open_routines.contains(&routine.oid)
            || self.direct >= INLINE_DEPTH_MAX
            || self.inlined_calls > INLINED_CALLS_MAX
            || call.args.iter().any(|arg| arg.is_volatile() || arg.has_subquery())
            || may_have_relative_time(body_text(routine))
        {
            return None;
        }
        let query = body_as_query(routine, self.ctx)?;
        // Costly arguments are computed once, as the outer references of a lateral join.
        let is_costly =
            call.args.iter().any(|arg| arg.can_wait() || arg.has_more_nodes_than(REPEATED_NODES_MAX));
        let args =
            if is_costly { (0..call.args.len()).map(Expr::Outer).collect() } else { call.args.clone() };
        let mut inner = self.binder_for_body(&call.callee, args)?;
        inner.uses_system_columns = may_mention_system_columns(&query.to_string());
        // The body's subqueries are numbered after the caller's.
        let earlier = self.subqueries.len();
        inner.subqueries = std::mem::take(&mut self.subqueries);
        let bound = inner.nested(|binder| binder.bind_query(&query)).ok();
        let rel = bound.and_then(|bound| inner.convert_result(bound, &call.callee, shape));
        (self.subqueries, self.inlined_calls) = (std::mem::take(&mut inner.subqueries), inner.inlined_calls);
        let mut depth = self.tree_depth;
        let is_usable = inner.param_types.is_empty()
            && inner.table_locks.iter().all(|(_, lock)| *lock == TableLock::AccessShare)
            && inner.check_privileges().is_ok()
            && depth.include_relation(inner.tree_depth.total()).is_ok();
        let Some(rel) = rel.filter(|_| is_usable) else {
            self.subqueries.truncate(earlier);
            return None;
        };
        self.tree_depth = depth;
        self.use_row_types_of(&inner);
        self.function_table_locks.extend(inner.table_locks.into_iter().chain(inner.function_table_locks));
        if !is_costly {
            return Some(rel);
        }
        let (left, right) = (Box::new(Rel::SingleRow), Box::new(rel));
        Some(Rel::Apply { kind: JoinKind::Inner, left, right, args: call.args.clone(), on: None })
    }

    /// Returns a binder in which a function's parameters stand for `args`.
    fn binder_for_body(&self, callee: &Callee, args: Vec<Expr>) -> Option<Binder<'a>> {
        let (routine, types) = (&callee.routine, call_types(callee, None, &self.catalog_snapshot).arguments);
        let mut variables = Variables::from_arguments(routine, &types, &self.name_resolver());
        set_polymorphic_domains(&mut variables, routine, callee.polymorphic_domains);
        Some(Binder {
            // The positions of errors are not needed.
            source: Some(""),
            variables: Some(Arc::new(variables)),
            inlined_arguments: Some(args),
            inlines_functions: true,
            parameter_values: if self.source.is_some() { self.parameter_values } else { &[] },
            open_routines: [&self.open_routines[..], &[routine.oid]].concat(),
            direct: self.direct + 1,
            inlined_calls: self.inlined_calls,
            depth: self.depth,
            within_expressions: self.within_expressions,
            ..Binder::new(self.db?, self.ctx, self.catalog_snapshot.clone(), &[]).ok()?
        })
    }

    /// Converts the columns of a body to the types and domains of the function's result. Returns `None` if
    /// they do not correspond one by one.
    fn convert_result(
        &mut self,
        body: BoundQuery,
        callee: &Callee,
        shape: Option<&Arc<RowShape>>,
    ) -> Option<Rel> {
        let types: Vec<SqlType> = match shape {
            Some(shape) => shape.fields.iter().map(|field| field.ty).collect(),
            None => vec![callee.result_type],
        };
        if types.len() != body.columns.len() {
            return None;
        }
        let (declared, mut columns) = (self.declared_result_types(callee), Vec::with_capacity(types.len()));
        for (n, (given, ty)) in body.columns.iter().zip(types).enumerate() {
            if matches!(ty.oid, oids::RECORD | oids::VOID) || given.ty.is_row() && given.ty.oid != ty.oid {
                return None;
            }
            let value =
                self.coerce(TypedExpr::new(Expr::Column(n), given.ty), ty, Context::Assignment).ok()?;
            // A value of the same domain is not checked again, because it may be NULL after an outer join.
            let oid = declared.get(n).filter(|oid| body.domain(n) != ValueDomain::Of(**oid));
            let info = oid.and_then(|oid| self.catalog_snapshot.type_info(*oid)).cloned();
            columns.push(self.coerce_to_domain(value, info.as_deref()).ok()?.expr);
        }
        let is_unchanged = columns.iter().all(|value| matches!(value, Expr::Column(_)));
        Some(if is_unchanged { body.rel } else { Rel::Project(Box::new(body.rel), columns) })
    }

    /// Returns for each result column the OID of its declared type or of that type's elements.
    fn declared_result_types(&self, callee: &Callee) -> Vec<u32> {
        let oid =
            |of: DeclaredType| domain_in_call(of.ty, callee.polymorphic_domains).unwrap_or(of.defining_oid());
        if callee.result_shape.is_some() {
            callee.routine.outputs().map(|output| oid(output.of)).collect()
        } else if callee.result_type.is_composite() {
            let fields = self.composite_fields(callee.result_type);
            fields.iter().map(|field| field.declared.as_ref().map_or(field.ty.oid, |info| info.oid)).collect()
        } else {
            vec![oid(callee.routine.result)]
        }
    }
}
