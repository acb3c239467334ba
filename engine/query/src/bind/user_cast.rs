//! Applies user-defined casts (CREATE CAST).

use std::sync::Arc;

use sextant_catalog::{RoutineInfo, stored_expr};
use sextant_expr::{Expr, InputCollation, RoutineCall};
use sextant_parser::ast::ExprKind;
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlResult, SqlType, TypeCategory, oids};

use super::operands::NodeKey;
use super::{Binder, TypedExpr};

/// A conversion in a stored definition that a user-defined cast performs or would perform.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenCast {
    /// The converted operand, or `None` if it is not written out, like a column of `*`.
    pub(super) operand: Option<NodeKey>,
    pub(super) from: SqlType,
    pub(super) to: SqlType,
    pub(super) context: Context,
    /// Whether the operand is an array, whose elements are converted from `from` to `to`.
    pub(super) of_elements: bool,
}

/// Returns the prefix of the reference name, such as `cast from 23 to 25`, under which a definition records
/// the cast that it uses.
fn reference_kind(context: Context) -> &'static str {
    if context == Context::Explicit { "cast" } else { "coercion" }
}

impl Binder<'_> {
    /// Returns the OID that the current definition has recorded for a conversion: that of a cast or its function, or 0 for none.
    fn recorded_cast(&self, from: SqlType, to: SqlType, context: Context) -> Option<u32> {
        let types = |written: &str| {
            let pair = written.strip_prefix(reference_kind(context))?.strip_prefix(" from ")?;
            let (from, to) = pair.split_once(" to ")?;
            from.parse::<u32>().ok().zip(to.parse::<u32>().ok())
        };
        let found =
            self.recorded_references()?.iter().find(|one| types(&one.written) == Some((from.oid, to.oid)));
        found.map(|one| one.oid)
    }

    /// Records a conversion whose meaning CREATE CAST or DROP CAST would change, because the definition does
    /// not store which cast it uses.
    pub(super) fn note_cast(&self, typed: &TypedExpr, to: SqlType, context: Context) {
        self.note_in(|notes| {
            let operand = typed.node.filter(|(_, ty)| *ty == typed.ty.oid).map(|(node, _)| node);
            let elements = self.converted_elements(typed.ty, to).map(|(from, to)| (from, to, true));
            for (from, to, of_elements) in [(typed.ty, to, false)].into_iter().chain(elements) {
                match self.recorded_cast(from, to, context) {
                    None => notes.open_casts.push(OpenCast { operand, from, to, context, of_elements }),
                    Some(0) => {}
                    Some(_) => break,
                }
            }
        });
    }

    /// Returns the element types of two arrays if a user-defined cast may convert between them. Such casts
    /// are never used in index expressions and partition keys (bound without a database), so that existing
    /// keys stay valid.
    fn converted_elements(&self, from: SqlType, to: SqlType) -> Option<(SqlType, SqlType)> {
        from.element().zip(to.element()).filter(|(from, to)| self.db.is_some() && from.oid != to.oid)
    }

    /// Returns the user-defined cast that applies, or its function. A view, policy or function body records the outcome, so that
    /// casts that are created or dropped later do not change it.
    fn resolve_user_cast(&self, from: SqlType, to: SqlType, context: Context) -> Option<Arc<RoutineInfo>> {
        if let Some(recorded) = self.recorded_cast(from, to, context) {
            return self.catalog_snapshot.routine(recorded).cloned();
        }
        let is_allowed =
            |routine: &&Arc<RoutineInfo>| routine.cast().is_some_and(|of| of.coercion_context() <= context);
        let current = self.catalog_snapshot.cast(from.oid, to.oid).filter(is_allowed);
        let is_builtin =
            || current.is_none() && [from, to].iter().all(|ty| SqlType::from_oid(ty.oid).is_some());
        if self.recorder.is_some() && from.oid != oids::UNKNOWN && !is_builtin() {
            let written = format!("{} from {} to {}", reference_kind(context), from.oid, to.oid);
            self.note(written, current.map_or(0, |cast| self.plain_cast_function(cast).unwrap_or(cast.oid)));
        }
        current.cloned()
    }

    /// Returns the user-defined function of a cast, if it takes only the value and has exactly the cast's types.
    fn plain_cast_function(&self, cast: &RoutineInfo) -> Option<u32> {
        let call = stored_expr::parse_stored_expression(cast.cast()?.call.as_deref()?).ok()?;
        let ExprKind::Call(call) = &call.kind else { return None };
        let function = self.catalog_snapshot.routine(stored_expr::routine_oid_in_name(&call.name)?)?;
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
        if let Some(routine) = self.resolve_user_cast(typed.ty, to, context) {
            return self.convert_by(&routine, typed, to, None).map(Some);
        }
        let Some(elements) = self.converted_elements(typed.ty, to) else { return Ok(None) };
        let routine = self.resolve_user_cast(elements.0, elements.1, context);
        routine.map(|routine| self.convert_by(&routine, typed, to, Some(elements))).transpose()
    }

    /// Converts a value with a user-defined cast or its function. If the value is an array whose elements are converted, `elements`
    /// has their old and new type.
    fn convert_by(
        &mut self,
        routine: &Arc<RoutineInfo>,
        typed: &TypedExpr,
        to: SqlType,
        elements: Option<(SqlType, SqlType)>,
    ) -> SqlResult<TypedExpr> {
        let (source, target) = elements.unwrap_or((typed.ty, to));
        let target = target.without_modifier();
        let (mut types, mut args) = (vec![source], vec![typed.expr.clone()]);
        match routine.cast() {
            // The cast has been dropped, but the stored definition still calls its function.
            None => {}
            Some(of) if of.call.is_some() => {
                types.push(target);
                args.push(Expr::Const(Datum::Null));
            }
            Some(_) if source.is_string() => return self.convert_with_enum(typed.clone(), to, true),
            Some(_) => {
                let text = elements.and(SqlType::TEXT.array()).unwrap_or(SqlType::TEXT);
                let text = self.convert_with_enum(typed.clone(), text, true)?;
                return self.convert_with_enum(text, to, true);
            }
        }
        let collation = if source.is_collatable() {
            self.input_collation(source.collation)
        } else {
            InputCollation(None)
        };
        let mut callee = self.bind_callee(routine, (types, collation), target)?;
        Arc::make_mut(&mut callee).for_each_element = elements.is_some();
        let call = Expr::Routine(Box::new(RoutineCall { callee, args }));
        Ok(TypedExpr { expr: call, ty: to.without_modifier(), ..typed.clone() })
    }

    /// Converts an operand of `||` to text. As in PostgreSQL, even a stored definition uses the user-defined
    /// cast that exists when it runs. Index and partition keys must not change, so their stored text contains
    /// the cast explicitly.
    pub(super) fn concatenation_operand(&mut self, operand: TypedExpr) -> SqlResult<TypedExpr> {
        if self.db.is_none() || operand.ty.is_string() || operand.ty.oid == oids::UNKNOWN {
            return self.coerce(operand, SqlType::TEXT, Context::Assignment);
        }
        let Some(cast) = self.catalog_snapshot.cast(operand.ty.oid, oids::TEXT).cloned() else {
            return self.convert_with_enum(operand, SqlType::TEXT, false);
        };
        self.note_in(|notes| notes.cast_operands.extend(operand.node.map(|(node, _)| node)));
        self.convert_by(&cast, &operand, SqlType::TEXT, None)
    }

    /// Coerces one operand of a comparison to the other's type, if an implicit user-defined cast exists.
    pub(super) fn unify_by_user_cast(
        &mut self,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<(TypedExpr, TypedExpr)> {
        if left.ty.oid == right.ty.oid
            || self.catalog_snapshot.routines_named(sextant_catalog::CAST_ROUTINE_NAME).is_empty()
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
            && let Some(converted) = self.apply_user_cast(&left, right.ty, Context::Implicit)?
        {
            self.note_cast(&left, right.ty, Context::Implicit);
            return Ok((converted, right));
        }
        if !is_of_any(left.ty)
            && let Some(converted) = self.apply_user_cast(&right, left.ty, Context::Implicit)?
        {
            self.note_cast(&right, left.ty, Context::Implicit);
            return Ok((left, converted));
        }
        Ok((left, right))
    }
}
