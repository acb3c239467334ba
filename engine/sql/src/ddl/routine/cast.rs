//! CREATE CAST and DROP CAST.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{
    CAST_ROUTINE_NAME, CacheSlot, CastInfo, DeclaredType, Language, ObjectAddress, PG_CATALOG, Parameter,
    ParameterMode, RoutineBody, RoutineInfo, quote_if_needed,
};
use sextant_parser::ast::{CreateCast, TypeName};
use sextant_session::Notice;
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult, TypeCategory, oids, sqlstate};

use super::definition::is_binary_coercible;
use crate::ddl::Ddl;
use crate::ddl::privileges::role::denied;

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

impl Ddl<'_> {
    pub(crate) async fn create_cast(&mut self, create: &CreateCast) -> SqlResult<()> {
        let (from, to) = (self.routine_type(&create.from)?, self.routine_type(&create.to)?);
        let (shown_from, shown_to) = (self.cast_side(from)?, self.cast_side(to)?);
        for name in [&create.from, &create.to] {
            let declared = self.binder()?.resolve_type_or_row_type(name)?;
            if declared.user_type.is_some_and(|user| self.is_untracked_domain_array(declared.ty, &user)) {
                return Err(SqlError::unsupported(
                    "a cast on an array of a domain from before catalog format 16",
                ));
            }
        }
        let mut is_ignored = false;
        for (side, which, shown) in [(from, "source", &shown_from), (to, "target", &shown_to)] {
            if side.ty.category() == TypeCategory::Pseudo {
                let message = format!("{which} data type {shown} is a pseudo-type");
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            if side.domain(&self.view()).is_some() {
                let kind = if side.oid == side.defining_oid() { "a domain" } else { "an array of a domain" };
                let message = format!("cast will be ignored because the {which} data type is {kind}");
                is_ignored = true;
                self.notices.push(Notice::warning(message));
            }
        }
        let owns = |ddl: &mut Self, of: DeclaredType| ddl.must_own(ObjectAddress::Type(of.oid)).is_ok();
        if !owns(self, from) && !owns(self, to) {
            return Err(denied(format!("must be owner of type {shown_from} or type {shown_to}")));
        }
        if from.oid == to.oid {
            return Err(invalid("source data type and target data type are the same".to_owned()));
        }
        if self.view().declared_cast(from.oid, to.oid).is_some() {
            let message = format!("cast from type {shown_from} to type {shown_to} already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let (mut call, mut volatility) = (None, Volatility::Immutable);
        if let Some(signature) = &create.function {
            let first = signature.input_types().and_then(|types| types.first().copied().cloned());
            let first = first.map(|first| self.routine_type(&first)).transpose()?.unwrap_or(from);
            if !is_binary_coercible(from.ty, first.ty) {
                let message =
                    "argument of cast function must match or be binary-coercible from source data type";
                return Err(invalid(message.to_owned()));
            }
            let argument = if first.ty.oid == from.ty.oid { first } else { from };
            let found = self.resolve_support_function(&signature.name, &[argument], false)?;
            if found.resolved_result.oid != to.ty.oid {
                let message =
                    "return data type of cast function must match or be binary-coercible to target data type";
                return Err(invalid(message.to_owned()));
            }
            (call, volatility) = (Some(found.text), found.volatility);
        }
        let is_same = create.function.is_none() && !create.inout;
        if is_same && self.view_unless_superuser().is_some() {
            return Err(denied("must be superuser to create a cast WITHOUT FUNCTION"));
        }
        if from.ty.is_enum() && to.oid == oids::JSON && call.is_some() && !is_ignored {
            let message =
                "to_json and related functions do not use this cast; cast their arguments explicitly";
            self.notices.push(Notice::warning(message));
        }
        let cast = CastInfo { call, is_same, context: create.context };
        if cast.call.is_some() && !is_ignored {
            self.pin_casts(vec![(from.ty.oid, to.ty.oid, cast.coercion_context())], &BTreeSet::new()).await?;
        }
        let side = |of| Parameter { name: None, way: ParameterMode::In, of, default: None };
        let new = RoutineInfo {
            oid: 0,
            namespace: PG_CATALOG,
            name: CAST_ROUTINE_NAME.to_owned(),
            is_procedure: false,
            language: Language::Sql,
            parameters: vec![side(from), side(to)],
            result: to,
            gives_rows: false,
            volatility,
            strict: false,
            definer: false,
            leakproof: false,
            parallel: "s".to_owned(),
            cost: 1.0,
            rows: 0.0,
            settings: Vec::new(),
            body: RoutineBody::Cast(Box::new(cast)),
            parsed_body: CacheSlot::default(),
        };
        self.define_routine(new, false).await.map(drop)
    }

    /// Returns the name of a cast's source or target type for messages.
    pub(crate) fn cast_side(&mut self, of: DeclaredType) -> SqlResult<String> {
        let Some(domain) = of.domain(&self.view()).cloned() else {
            return Ok(self.binder()?.type_display_name(of.ty));
        };
        Ok(format!("{}{}", quote_if_needed(&domain.name), if of.oid == domain.oid { "" } else { "[]" }))
    }

    /// Returns the user-defined cast between two types, or `None` if there is none.
    pub(crate) fn find_cast(
        &mut self,
        from: &TypeName,
        to: &TypeName,
    ) -> SqlResult<Option<Arc<RoutineInfo>>> {
        let (from, to) = (self.routine_type(from)?, self.routine_type(to)?);
        Ok(self.view().declared_cast(from.oid, to.oid).cloned())
    }
}
