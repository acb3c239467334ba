//! Matches the arguments of a call with the parameters of a user-defined routine: their order, types, defaults and collation.

use sextant_catalog::{Parameter, RoutineBody, RoutineInfo, stored_expr};
use sextant_expr::{Expr, InputCollation};
use sextant_session::is_polymorphic;
use sextant_values::cast::Context;
use sextant_values::{Collation, Datum, SqlResult, SqlType, oids};

use super::collation::DerivedCollation;
use super::routine::{Candidate, resolve_polymorphic};
use super::{Binder, Scope, TypedExpr};

/// The arguments of a call, one for each input parameter.
pub(super) struct PlacedArguments {
    pub(super) args: Vec<Expr>,
    /// The types that the parameters have inside the routine.
    pub(super) types: Vec<SqlType>,
    pub(super) input_collation: InputCollation,
    pub(super) result_collation: DerivedCollation,
    has_collatable_argument: bool,
}

impl PlacedArguments {
    /// Returns the routine's result type in this call. A domain keeps its own collation only if no argument has one.
    pub(super) fn result_type(&self, declared: SqlType) -> SqlType {
        match self.has_collatable_argument {
            true => self.result_collation.apply_to(declared.with_collation(Collation::NONE)),
            false => declared,
        }
    }
}

impl Binder<'_> {
    /// Coerces the arguments to `types`, puts them in parameter order and fills in defaults.
    pub(super) fn placed_arguments(
        &mut self,
        candidate: &Candidate,
        types: &[SqlType],
        args: Vec<TypedExpr>,
    ) -> SqlResult<PlacedArguments> {
        let routine = &candidate.routine;
        let inputs: Vec<_> = routine.inputs().collect();
        let mut placed: Vec<Option<TypedExpr>> = vec![None; inputs.len()];
        let (mut elements, mut element, mut sources) = (Vec::new(), None, Vec::new());
        for ((arg, ty), place) in args.into_iter().zip(types).zip(&candidate.places) {
            let mut source = TypedExpr { expr: Expr::Column(0), column_aliases: None, ..arg };
            let mut arg = self.coerce(arg, *ty, Context::Implicit)?;
            if candidate.spreads && place + 1 == inputs.len() {
                element = Some(*ty);
                source.ty = coerced_type(&source, &arg);
                elements.push(arg);
            } else {
                arg = self.coerce_to_parameter(arg, inputs[*place])?;
                source.ty = coerced_type(&source, &arg);
                placed[*place] = Some(arg);
            }
            sources.extend(source.ty.is_collatable().then_some((source, *place)));
        }
        if let (Some(element), Some(last)) = (element, placed.last_mut()) {
            let array = match inputs[inputs.len() - 1].of.ty {
                nested if nested.is_nested_array() => self.nested_array(elements, nested)?,
                _ => self.array_of(elements, Some(element))?,
            };
            *last = Some(self.coerce_to_parameter(array, inputs[inputs.len() - 1])?);
        }
        let (mut args, mut types) = (Vec::with_capacity(inputs.len()), Vec::with_capacity(inputs.len()));
        let known: Vec<SqlType> =
            placed.iter().map(|arg| arg.as_ref().map_or(SqlType::UNKNOWN, |arg| arg.ty)).collect();
        for (input, given) in inputs.iter().zip(placed) {
            let typed = match given {
                Some(given) => given,
                None => self.default_argument(input, resolve_polymorphic(input.of.ty, routine, &known))?,
            };
            types.push(typed.ty);
            args.push(typed.expr);
        }
        let mut placed = PlacedArguments {
            args,
            types,
            input_collation: InputCollation(None),
            result_collation: DerivedCollation::default(),
            has_collatable_argument: false,
        };
        // Index expressions and partition keys, which are bound without a database, use only the collations in their stored text,
        // so that the keys written by release 0.2.0 do not change.
        if self.db.is_some() {
            self.derive_collations(&mut placed, routine, &sources)?;
        }
        Ok(placed)
    }

    /// Derives the call's collation from its collatable arguments, each with the position of its parameter. Defaults do not count.
    fn derive_collations(
        &self,
        placed: &mut PlacedArguments,
        routine: &RoutineInfo,
        sources: &[(TypedExpr, usize)],
    ) -> SqlResult<()> {
        placed.result_collation = self.common_collation(sources.iter().map(|(source, _)| source))?;
        placed.has_collatable_argument = !sources.is_empty();
        if routine.is_builtin() {
            return Ok(());
        }
        // PostgreSQL resolves a RETURN or BEGIN ATOMIC body once, when the function is created.
        if placed.has_collatable_argument && !matches!(routine.body, RoutineBody::Statements(..)) {
            placed.input_collation = self.input_collation(placed.result_collation.collation);
        }
        for (ty, input) in placed.types.iter_mut().zip(routine.inputs()) {
            *ty = placed.input_collation.apply_to(ty.with_collation(input.of.ty.collation));
        }
        self.note_in(|notes| {
            for (source, place) in sources {
                let (given, inside) = (source.ty.collation, placed.types[*place].collation);
                if let Some((node, own_type)) = source.node
                    && given.oid != inside.oid
                    && !(given.is_default() && inside.is_default())
                {
                    let cast =
                        (own_type == oids::UNKNOWN && source.ty.oid != oids::TEXT).then_some(source.ty);
                    notes.collated_arguments.push((node, cast, inside));
                }
            }
        });
        Ok(())
    }

    /// Returns the input collation of a call whose collatable arguments have `common` in common.
    pub(super) fn input_collation(&self, common: Collation) -> InputCollation {
        InputCollation(match common {
            Collation::INDETERMINATE => None,
            _ if common.is_default() => Some(self.catalog_snapshot.default_collation()),
            _ => Some(common),
        })
    }

    /// Binds the default of a parameter, for which the call's other arguments imply the type `implied`.
    fn default_argument(&mut self, input: &Parameter, implied: SqlType) -> SqlResult<TypedExpr> {
        let tree = stored_expr::parse_stored_expression(input.default.as_deref().unwrap_or("NULL"))?;
        let null = TypedExpr::new(Expr::Const(Datum::Null), input.of.ty);
        let typed = self.bind_stored_or(null, |binder| {
            let typed = binder.expr(&tree, &Scope::default())?;
            match is_polymorphic(input.of.ty) {
                true if typed.ty.oid == oids::UNKNOWN && matches!(typed.expr, Expr::Const(Datum::Null)) => {
                    Ok(TypedExpr::new(typed.expr, implied))
                }
                true => binder.unknown_to_text(typed),
                false => binder.coerce(typed, input.of.ty, Context::Assignment),
            }
        })?;
        self.coerce_to_parameter(typed, input)
    }

    /// Applies the domain of a parameter, if it has one.
    fn coerce_to_parameter(&mut self, typed: TypedExpr, input: &Parameter) -> SqlResult<TypedExpr> {
        let info = self.catalog_snapshot.type_info(input.of.defining_oid()).cloned();
        let typed = match info.as_ref().and_then(|info| info.domain()) {
            Some(_) => self.coerce(typed, input.of.ty, Context::Assignment)?,
            None => typed,
        };
        self.coerce_to_domain(typed, info.as_deref())
    }
}

/// Returns the type of a coerced argument. A domain's collation replaces the argument's own, unless that is explicit.
fn coerced_type(source: &TypedExpr, coerced: &TypedExpr) -> SqlType {
    if source.explicit.is_some() { coerced.ty.with_collation(source.ty.collation) } else { coerced.ty }
}
