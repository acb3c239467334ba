//! Applies user-defined casts (CREATE CAST).

use sextant_values::{Datum, SqlResult, SqlType, TypeCategory};

use super::{Binder, TypedExpr};
use crate::expr::cast::Context;
use crate::expr::{Expr, RoutineCall};

impl Binder<'_> {
    /// Applies a user-defined cast to `to`, if one exists and is allowed in `context`.
    pub(super) fn apply_user_cast(
        &mut self,
        typed: &TypedExpr,
        to: SqlType,
        context: Context,
    ) -> SqlResult<Option<TypedExpr>> {
        let Some(routine) = self.view.cast(typed.ty.oid, to.oid).cloned() else { return Ok(None) };
        let Some(of) = routine.cast().filter(|of| of.coercion_context() <= context) else { return Ok(None) };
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
