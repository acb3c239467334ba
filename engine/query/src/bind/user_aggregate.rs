//! Binds user-defined aggregates: finds the candidates for a call, and binds their support functions for its argument types.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{AggregateFunctions, ObjectAddress, PrivilegeSet, RoutineInfo, stored_expr};
use sextant_expr::rel::{AggregateSupportCall, UserAggregate, UserAggregateFunctions};
use sextant_expr::{Expr, InputCollation};
use sextant_parser::ast;
use sextant_parser::ast::FunctionCall;
use sextant_session::{VariableType, Variables};
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::routine::{params_to_columns, resolve_polymorphic};
use super::{Binder, Scope, TypedExpr};

/// Whether the top-level call of an expression is strict. All operators are.
fn is_strict(expr: &Expr) -> bool {
    match expr {
        Expr::Routine(call) => call.callee.routine.strict,
        Expr::Call(call) => call.function.strict,
        _ => true,
    }
}

impl Binder<'_> {
    /// Returns the user-defined aggregates that a call's name may refer to.
    pub(super) fn user_aggregate_candidates(&self, call: &FunctionCall) -> Vec<Arc<RoutineInfo>> {
        let mut found = self.routines_by_name(&call.name);
        found.retain(|routine| routine.aggregate().is_some());
        found
    }

    /// Binds the call of an aggregate's support function for the given argument types. Also returns its result type.
    pub fn bind_aggregate_support_call(
        &mut self,
        call: &ast::Expr,
        types: &[SqlType],
    ) -> SqlResult<(AggregateSupportCall, SqlType)> {
        let variables = Variables {
            types: types.iter().map(|ty| VariableType::Value(*ty)).collect(),
            argument_indexes: (0..types.len()).collect(),
            ..Variables::default()
        };
        let mut inner = Binder::detached(self.ctx, self.catalog_snapshot.clone());
        (inner.db, inner.is_aggregate_support) = (self.db, true);
        inner.variables = Some(Arc::new(variables));
        let TypedExpr { mut expr, ty, .. } = inner.expr(call, &Scope::default())?;
        params_to_columns(&mut expr, &inner.used_variables);
        Ok((AggregateSupportCall { is_strict: is_strict(&expr), expr }, ty))
    }

    /// Binds a user-defined aggregate for the given argument types.
    pub(super) fn user_aggregate(
        &mut self,
        routine: &RoutineInfo,
        types: &[SqlType],
    ) -> SqlResult<UserAggregate> {
        let of = routine
            .aggregate()
            .ok_or_else(|| SqlError::internal("the resolved routine is not an aggregate"))?;
        let direct = of.direct.map(|(count, _)| count);
        let mut bound = |steps: &AggregateFunctions| {
            self.user_aggregate_functions(steps, routine, (types, direct.unwrap_or(0)))
        };
        let plain = bound(&of.plain)?;
        let moving = of.moving.as_ref().map(bound).transpose()?;
        Ok(UserAggregate {
            oid: routine.oid,
            plain,
            with_moving_mode: moving,
            moves: false,
            direct_arg_count: direct,
        })
    }

    fn user_aggregate_functions(
        &mut self,
        steps: &AggregateFunctions,
        routine: &RoutineInfo,
        (types, direct): (&[SqlType], usize),
    ) -> SqlResult<UserAggregateFunctions> {
        let collation = types.iter().find(|ty| ty.is_collatable()).map(|ty| ty.collation);
        let state = InputCollation(collation).apply_to(resolve_polymorphic(steps.state.ty, routine, types));
        let all: Vec<SqlType> = std::iter::once(state).chain(types.iter().copied()).collect();
        let of_rows = [&all[..1], &all[1 + direct..]].concat();
        let mut bound = |text: &String, types: &[SqlType]| {
            let (step, _) =
                self.bind_aggregate_support_call(&stored_expr::parse_stored_expression(text)?, types)?;
            self.check_support_function(routine, &step.expr).map(|()| step)
        };
        let transition = bound(&steps.transition, &of_rows)?;
        let inverse = steps.inverse.as_ref().map(|text| bound(text, &of_rows)).transpose()?;
        let finish = steps.finish.as_ref().map(|text| bound(text, &all)).transpose()?;
        let initial = match &steps.initial {
            Some(text) => self.parse_aggregate_state(text, state)?,
            None => Datum::Null,
        };
        let first = match types.get(direct) {
            Some(ty) if transition.is_strict && initial.is_null() => {
                let arg = TypedExpr::new(Expr::Column(0), *ty);
                Some(self.coerce(arg, state, Context::Implicit)?.expr)
            }
            _ => None,
        };
        Ok(UserAggregateFunctions {
            initial_state: initial,
            transition,
            first_arg_as_state: first,
            inverse_transition: inverse,
            final_function: finish,
        })
    }

    /// Fails with 42501 if the owner of an aggregate may no longer execute a support function. The caller's privileges do not
    /// matter, except that only a superuser may run a past version of the function.
    fn check_support_function(&self, aggregate: &RoutineInfo, call: &Expr) -> SqlResult<()> {
        let view = &self.catalog_snapshot;
        let owner = view.effective_owner(ObjectAddress::Routine(aggregate.oid));
        let will_run = self.db.is_some() && !self.describe_only && self.recorder.is_none();
        let function = match call {
            Expr::Routine(call) => ObjectAddress::Routine(call.callee.routine.oid),
            Expr::Call(call) if will_run => return self.check_extension_function(owner, call),
            _ => return Ok(()),
        };
        let is_superseded = self.session.is_some() && view.is_superseded(function);
        if will_run && (is_superseded || !view.privileges_on(owner, function).contains(PrivilegeSet::EXECUTE))
        {
            return Err(view.permission_denied(function));
        }
        Ok(())
    }

    /// Parses `text` as a value of an aggregate's state type.
    pub fn parse_aggregate_state(&mut self, text: &str, ty: SqlType) -> SqlResult<Datum> {
        let literal = TypedExpr::new(Expr::Const(Datum::text(text)), SqlType::UNKNOWN);
        let typed = self.coerce(literal, ty, Context::Explicit)?;
        typed.expr.eval(&[], &self.eval_cx()).map(Cow::into_owned)
    }
}
