//! Applies user-defined casts (CREATE CAST).

use std::sync::Arc;

use sextant_catalog::{RoutineInfo, stored_expr};
use sextant_parser::ast::{ExprKind, SourcePosition};
use sextant_values::{Datum, SqlResult, SqlType, TypeCategory, oids};

use super::{Binder, TypedExpr};
use crate::expr::cast::Context;
use crate::expr::{Expr, RoutineCall};

/// Returns the name under which a definition records the outcome of a cast.
fn cast_reference(from: SqlType, to: SqlType, context: Context) -> String {
    let kind = if context == Context::Explicit { "cast" } else { "coercion" };
    format!("{kind} from {} to {}", from.oid, to.oid)
}

impl Binder<'_> {
    /// Notes an explicit cast that CREATE CAST or DROP CAST would change, because the definition has not recorded its outcome.
    pub(super) fn note_cast(&self, at: SourcePosition, from: SqlType, to: SqlType) {
        self.note_in(|notes| {
            let written = cast_reference(from, to, Context::Explicit);
            if !self.recorded_references().is_some_and(|all| all.iter().any(|one| one.written == written)) {
                notes.open_casts.insert(at.0, (from.oid, to.oid));
            }
        });
    }

    /// Returns the user-defined cast that applies, or its function. A view, policy or function body records the outcome, so that
    /// casts that are created or dropped later do not change it.
    fn resolve_user_cast(&self, from: SqlType, to: SqlType, context: Context) -> Option<Arc<RoutineInfo>> {
        let is_allowed =
            |routine: &&Arc<RoutineInfo>| routine.cast().is_some_and(|of| of.coercion_context() <= context);
        let current = self.view.cast(from.oid, to.oid).filter(is_allowed);
        let references = self.recorded_references();
        if from.oid == oids::UNKNOWN || references.is_none() && self.recorder.is_none() {
            return current.cloned();
        }
        let written = cast_reference(from, to, context);
        if let Some(recorded) = references.and_then(|all| all.iter().find(|one| one.written == written)) {
            return self.view.routine(recorded.oid).cloned();
        }
        if current.is_none() && [from, to].iter().all(|ty| SqlType::from_oid(ty.oid).is_some()) {
            return None;
        }
        self.note(written, current.map_or(0, |cast| self.plain_cast_function(cast).unwrap_or(cast.oid)));
        current.cloned()
    }

    /// Returns the user-defined function of a cast, if it takes only the value and has exactly the cast's types.
    fn plain_cast_function(&self, cast: &RoutineInfo) -> Option<u32> {
        let call = stored_expr::parse_stored_expression(cast.cast()?.call.as_deref()?).ok()?;
        let ExprKind::Call(call) = &call.kind else { return None };
        let function = self.view.routine(stored_expr::routine_oid_in_name(&call.name)?)?;
        function
            .input_oids()
            .into_iter()
            .chain([function.result.oid])
            .eq(cast.input_oids())
            .then_some(function.oid)
    }

    /// Applies a user-defined cast to `to`, if one exists and is allowed in `context`.
    pub(super) fn apply_user_cast(
        &mut self,
        typed: &TypedExpr,
        to: SqlType,
        context: Context,
    ) -> SqlResult<Option<TypedExpr>> {
        let Some(routine) = self.resolve_user_cast(typed.ty, to, context) else { return Ok(None) };
        let Some(of) = routine.cast() else {
            // A definition still calls the function of a cast that has been dropped.
            let callee = self.bind_callee(&routine, vec![typed.ty], to.without_modifier())?;
            let call = Expr::Routine(Box::new(RoutineCall { callee, args: vec![typed.expr.clone()] }));
            return Ok(Some(TypedExpr { expr: call, ty: to.without_modifier(), ..typed.clone() }));
        };
        if of.call.is_some() {
            let callee =
                self.bind_callee(&routine, vec![typed.ty, to.without_modifier()], to.without_modifier())?;
            let args = vec![typed.expr.clone(), Expr::Const(Datum::Null)];
            let call = Expr::Routine(Box::new(RoutineCall { callee, args }));
            return Ok(Some(TypedExpr { expr: call, ty: to.without_modifier(), ..typed.clone() }));
        }
        let text = match typed.ty.is_string() {
            true => typed.clone(),
            false => self.convert_with_enum(typed.clone(), SqlType::TEXT, true)?,
        };
        self.convert_with_enum(text, to, true).map(Some)
    }

    /// Coerces one operand of a comparison to the other's type, if an implicit user-defined cast exists.
    pub(super) fn unify_by_user_cast(
        &mut self,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<(TypedExpr, TypedExpr)> {
        if left.ty.oid == right.ty.oid
            || self.view.routines_named(sextant_catalog::CAST_ROUTINE_NAME).is_empty()
                && self.recorded_references().is_none()
                && self.recorder.is_none()
        {
            return Ok((left, right));
        }
        // The operators of these types are polymorphic, so no implicit cast to them is considered.
        let is_of_any = |ty: SqlType| {
            ty.is_enum()
                || ty.is_array()
                || matches!(ty.category(), TypeCategory::Range | TypeCategory::Composite)
        };
        if !is_of_any(right.ty)
            && let Some(left) = self.apply_user_cast(&left, right.ty, Context::Implicit)?
        {
            return Ok((left, right));
        }
        match self.apply_user_cast(&right, left.ty, Context::Implicit)? {
            Some(right) if !is_of_any(left.ty) => Ok((left, right)),
            _ => Ok((left, right)),
        }
    }
}
