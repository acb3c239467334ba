//! CREATE, ALTER and DROP of functions and procedures.

pub(crate) mod aggregate;
pub(crate) mod body;
pub(crate) mod cast;
pub(crate) mod definition;
pub(crate) mod operator;

use std::sync::Arc;

use body::check_sql_body;
use sextant_catalog::limits::ROUTINE_PARAMETERS_MAX;
use sextant_catalog::{
    CacheSlot, CatalogSnapshot, DeclaredType, Language, ObjectAddress, ObjectId, Parameter, ParameterMode,
    Property, RoutineBody, RoutineInfo, TypeInfo,
};
use sextant_parser::ast;
use sextant_parser::ast::{
    AlterFunction, CreateFunction, FunctionBody, FunctionOption, FunctionParameter, FunctionResult,
    FunctionSignature, ObjectKind, SetValue, TypeName,
};
use sextant_session::parse::setting_value;
use sextant_session::{Notice, SessionContext};
use sextant_values::functions::Volatility;
use sextant_values::functions::resolve::can_infer_type;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::Ddl;
use super::drop::DropTarget;
use crate::prepare::{check_language_usage, undefined_language};
use crate::routines::{apply_routine_search_path, check_body};

/// Returns an invalid-function-definition error (42P13).
pub(super) fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message)
}

pub(super) fn duplicate_function(name: &str) -> SqlError {
    let message = format!("function \"{name}\" already exists with same argument types");
    SqlError::new(sqlstate::DUPLICATE_FUNCTION, message)
}

fn extension_function_error() -> SqlError {
    SqlError::unsupported("changing a function that belongs to an extension")
        .hint("Create a function of your own that calls it.")
}

/// Rejects an aggregate in a statement that applies only to other routines.
fn refuse_aggregate(routine: &RoutineInfo) -> SqlResult<()> {
    match routine.aggregate() {
        Some(_) => {
            let message = format!("\"{}\" is an aggregate function", routine.name);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        None => Ok(()),
    }
}

/// The options of CREATE or ALTER FUNCTION. `None` means that an option was not specified.
#[derive(Default)]
struct FunctionOptions {
    language: Option<String>,
    source: Option<String>,
    volatility: Option<Volatility>,
    strict: Option<bool>,
    definer: Option<bool>,
    leakproof: Option<bool>,
    parallel: Option<String>,
    cost: Option<f32>,
    rows: Option<f32>,
    settings: Vec<(String, Option<String>)>,
    resets: bool,
}

/// Sets an option, and fails if it was already specified.
fn once<T>(place: &mut Option<T>, value: T) -> SqlResult<()> {
    match place.replace(value) {
        None => Ok(()),
        Some(_) => Err(SqlError::syntax("conflicting or redundant options")),
    }
}

fn number(text: &str, what: &str) -> SqlResult<f32> {
    let number = text.parse::<f32>().ok().filter(|number| *number > 0.0);
    let refused = || SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("{what} must be positive"));
    number.ok_or_else(refused)
}

impl FunctionOptions {
    fn of(
        options: &[FunctionOption],
        ctx: &SessionContext,
        view: &CatalogSnapshot,
    ) -> SqlResult<FunctionOptions> {
        // A hosted PostgreSQL answers in this way, and scripts fall back on other languages.
        for option in options {
            if let FunctionOption::Language(name) = option
                && matches!(name.as_str(), "c" | "internal")
                && !ctx.runs_extension_script
            {
                return Err(match view.is_superuser(ctx.role()) {
                    true => SqlError::unsupported(format!("LANGUAGE {name}")),
                    false => SqlError::new(
                        sqlstate::INSUFFICIENT_PRIVILEGE,
                        format!("permission denied for language {name}"),
                    ),
                });
            }
        }
        let mut said = FunctionOptions::default();
        for option in options {
            match option {
                FunctionOption::As(texts) => match &texts[..] {
                    [text] => once(&mut said.source, text.clone())?,
                    _ => return Err(invalid("only one AS item needed for language \"sql\"")),
                },
                FunctionOption::Language(name) => once(&mut said.language, name.clone())?,
                FunctionOption::Immutable => once(&mut said.volatility, Volatility::Immutable)?,
                FunctionOption::Stable => once(&mut said.volatility, Volatility::Stable)?,
                FunctionOption::Volatile => once(&mut said.volatility, Volatility::Volatile)?,
                FunctionOption::Strict(strict) => once(&mut said.strict, *strict)?,
                FunctionOption::SecurityDefiner(definer) => once(&mut said.definer, *definer)?,
                FunctionOption::Leakproof(true) if !view.is_superuser(ctx.role()) => {
                    let message = "only superuser can define a leakproof function";
                    return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
                }
                FunctionOption::Leakproof(leakproof) => once(&mut said.leakproof, *leakproof)?,
                FunctionOption::Cost(cost) => once(&mut said.cost, number(cost, "COST")?)?,
                FunctionOption::Rows(rows) => once(&mut said.rows, number(rows, "ROWS")?)?,
                FunctionOption::Parallel(word) => {
                    let letter = match word.as_str() {
                        "safe" => "s",
                        "restricted" => "r",
                        "unsafe" => "u",
                        _ => {
                            let message = "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE";
                            return Err(SqlError::syntax(message));
                        }
                    };
                    once(&mut said.parallel, letter.to_owned())?;
                }
                FunctionOption::Set(set) => {
                    let value = match &set.value {
                        SetValue::Current => {
                            ctx.check_show_privilege(view, &set.name)?;
                            ctx.setting(&set.name)
                        }
                        value => setting_value(&set.name, value)?,
                    };
                    ctx.check_routine_setting(view, &set.name, value.as_deref())?;
                    said.settings.push((set.name.clone(), value));
                }
                FunctionOption::ResetAll => said.resets = true,
                FunctionOption::Window => {
                    return Err(SqlError::unsupported("a user-defined window function"));
                }
                FunctionOption::Transform(_) => return Err(SqlError::unsupported("TRANSFORM")),
                FunctionOption::Support(_) => return Err(SqlError::unsupported("SUPPORT")),
            }
        }
        Ok(said)
    }

    /// Applies the SET and RESET clauses to the settings in `before`. Returns the `name=value` entries to store.
    fn settings(&self, before: &[String]) -> Vec<String> {
        let mut all = if self.resets { Vec::new() } else { before.to_vec() };
        for (name, value) in &self.settings {
            all.retain(|setting| setting.split_once('=').map(|(own, _)| own) != Some(name.as_str()));
            all.extend(value.iter().map(|value| format!("{name}={value}")));
        }
        all
    }
}

/// Fails with 42P13 if a procedure has an option that only functions accept.
fn refuse_for_procedure(is_procedure: bool, options: &[FunctionOption]) -> SqlResult<()> {
    use FunctionOption as O;
    let is_of_functions = |option: &FunctionOption| {
        matches!(
            option,
            O::Window
                | O::Immutable
                | O::Stable
                | O::Volatile
                | O::Strict(_)
                | O::Leakproof(_)
                | O::Cost(_)
                | O::Rows(_)
        )
    };
    match is_procedure && options.iter().any(is_of_functions) {
        true => Err(invalid("invalid attribute in procedure definition")),
        false => Ok(()),
    }
}

/// Lists the input types that can determine a polymorphic result type, for an error detail.
fn needed_for(ty: SqlType) -> &'static str {
    match ty.oid {
        oids::ANYRANGE | oids::ANYMULTIRANGE => "anyrange or anymultirange",
        oids::ANYCOMPATIBLERANGE | oids::ANYCOMPATIBLEMULTIRANGE => {
            "anycompatiblerange or anycompatiblemultirange"
        }
        oids::ANYCOMPATIBLE | oids::ANYCOMPATIBLEARRAY | oids::ANYCOMPATIBLENONARRAY => {
            "anycompatible, anycompatiblearray, anycompatiblenonarray, anycompatiblerange, or anycompatiblemultirange"
        }
        _ => "anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange",
    }
}

impl Ddl<'_> {
    /// Resolves a type name in a routine's signature.
    pub(super) fn routine_type(&mut self, name: &TypeName) -> SqlResult<DeclaredType> {
        let binder = self.binder()?;
        if name.of_column {
            let of = sextant_parser::plpgsql::DataType::Of(name.name.parts.clone());
            let mut binder = binder;
            let (ty, rules) = binder.variable_type(&of)?;
            let domain = rules.map(|rules| match &rules.element_constraints {
                Some(elements) if rules.oid == 0 => elements.oid,
                _ => rules.oid,
            });
            let user = domain.and_then(|oid| binder.catalog_snapshot.type_info(oid).cloned());
            let declared = self.signature_type(ty, user.as_deref());
            return self.check_declared_type_usage(declared).map(|()| declared);
        }
        let plain = TypeName { set_of: false, ..name.clone() };
        let declared = binder.resolve_type_or_row_type(&plain)?;
        self.check_type_usage(declared.user_type.as_ref())?;
        Ok(self.signature_type(declared.ty, declared.user_type.as_deref()))
    }

    /// Returns the type that a signature stores for values of type `ty` that are declared with `user` or its array type.
    fn signature_type(&mut self, ty: SqlType, user: Option<&TypeInfo>) -> DeclaredType {
        match user.filter(|user| !self.is_untracked_domain_array(ty, user)) {
            Some(user) => DeclaredType::new(ty, user),
            None => DeclaredType { ty: SqlType { typmod: -1, ..ty }, oid: ty.oid },
        }
    }

    /// Whether `ty` is an array of a domain from before [`Property::ArraysInSignatures`].
    fn is_untracked_domain_array(&mut self, ty: SqlType, user: &TypeInfo) -> bool {
        user.domain().is_some()
            && user.is_element_of(ty)
            && !ty.is_nested_array()
            && self.view().property(user.oid, 0, Property::ArraysInSignatures).is_none()
    }

    pub(super) fn routine_parameters(&mut self, given: &[FunctionParameter]) -> SqlResult<Vec<Parameter>> {
        if given.len() > ROUTINE_PARAMETERS_MAX {
            let message = format!("functions cannot have more than {ROUTINE_PARAMETERS_MAX} parameters");
            return Err(SqlError::new(sqlstate::TOO_MANY_ARGUMENTS, message));
        }
        let (mut all, mut has_default) = (Vec::<Parameter>::with_capacity(given.len()), false);
        for one in given {
            let of = self.routine_type(&one.ty)?;
            let way = match one.mode {
                ast::ParameterMode::In => ParameterMode::In,
                ast::ParameterMode::Out => ParameterMode::Out,
                ast::ParameterMode::InOut => ParameterMode::Both,
                ast::ParameterMode::Variadic => ParameterMode::Variadic,
            };
            if way == ParameterMode::Variadic
                && !of.ty.is_array()
                && !matches!(of.ty.oid, oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY | oids::ANY)
            {
                return Err(invalid("VARIADIC parameter must be an array"));
            }
            if all.iter().any(|other| other.way == ParameterMode::Variadic && way.is_input()) {
                return Err(invalid("VARIADIC parameter must be the last input parameter"));
            }
            let is_taken = |other: &Parameter| {
                other.name == one.name
                    && (other.way.is_input() == way.is_input() || other.way.is_output() == way.is_output())
            };
            if one.name.is_some() && all.iter().any(is_taken) {
                let name = one.name.as_deref().unwrap_or_default();
                return Err(invalid(format!("parameter name \"{name}\" used more than once")));
            }
            let default = match &one.default {
                Some(_) if !way.is_input() => {
                    return Err(invalid("only input parameters can have default values"));
                }
                Some(value) => Some(self.parameter_default(value, of.ty)?),
                None if has_default && way.is_input() => {
                    let message = "input parameters after one with a default value must also have defaults";
                    return Err(invalid(message));
                }
                None => None,
            };
            has_default |= default.is_some();
            all.push(Parameter { name: one.name.clone(), way, of, default });
        }
        Ok(all)
    }

    fn parameter_default(&mut self, value: &ast::Expr, ty: SqlType) -> SqlResult<String> {
        let mut binder = self.binder()?;
        binder.check_parameter_default(value, ty)?;
        binder.stored_expr_text(value)
    }

    /// Returns the result type and whether the routine returns a set. Appends the columns of RETURNS TABLE to `parameters`.
    fn routine_result(
        &mut self,
        create: &CreateFunction,
        parameters: &mut Vec<Parameter>,
    ) -> SqlResult<(DeclaredType, bool)> {
        let plain = |ty: SqlType| DeclaredType { ty, oid: ty.oid };
        let outputs: Vec<DeclaredType> =
            parameters.iter().filter(|one| one.way.is_output()).map(|one| one.of).collect();
        let of_outputs = match &outputs[..] {
            [] => None,
            [one] if !create.procedure => Some(*one),
            _ => Some(plain(SqlType::RECORD)),
        };
        match &create.returns {
            None if create.procedure => Ok((of_outputs.unwrap_or(plain(SqlType::VOID)), false)),
            None => match of_outputs {
                Some(result) => Ok((result, false)),
                None => Err(invalid("function result type must be specified")),
            },
            Some(FunctionResult::Type(ty)) => {
                let result = self.routine_type(ty)?;
                if let Some(wanted) = of_outputs.filter(|wanted| wanted.oid != result.oid) {
                    let shown = self.binder()?.type_display_name(wanted.ty);
                    let message = format!("function result type must be {shown} because of OUT parameters");
                    return Err(invalid(message));
                }
                Ok((result, ty.set_of))
            }
            Some(FunctionResult::Table(columns)) => {
                for column in columns {
                    let of = self.routine_type(&column.ty)?;
                    // PL/pgSQL would have two variables of this name.
                    let is_sql = create.body.is_some()
                        || create.options.iter().any(
                            |option| matches!(option, ast::FunctionOption::Language(name) if name == "sql"),
                        );
                    let conflicts = |other: &Parameter| {
                        other.name.as_ref() == Some(&column.name) && (other.way.is_output() || !is_sql)
                    };
                    if parameters.iter().any(conflicts) {
                        let message = format!("parameter name \"{}\" used more than once", column.name);
                        return Err(invalid(message));
                    }
                    let name = Some(column.name.clone());
                    parameters.push(Parameter { name, way: ParameterMode::Table, of, default: None });
                }
                let result = match &parameters[parameters.len() - columns.len()..] {
                    [one] => one.of,
                    _ => plain(SqlType::RECORD),
                };
                Ok((result, true))
            }
        }
    }

    fn routine_body(
        &mut self,
        create: &CreateFunction,
        said: &FunctionOptions,
    ) -> SqlResult<(Language, RoutineBody)> {
        let language = match (&said.language, &create.body) {
            (Some(name), _) if name == "internal" && self.ctx.runs_extension_script => Language::Internal,
            (Some(name), _) => Language::from_name(name).ok_or_else(|| undefined_language(name))?,
            (None, Some(_)) => Language::Sql,
            (None, None) => return Err(invalid("no language specified")),
        };
        let body = match (&create.body, &said.source) {
            (Some(_), Some(_)) => return Err(invalid("duplicate function body specified")),
            (Some(_), None) if language != Language::Sql => {
                return Err(invalid("inline SQL function body only valid for language SQL"));
            }
            // The statements are bound once the routine's parameters are known.
            (Some(body), None) => {
                RoutineBody::Statements(Vec::new(), matches!(body, FunctionBody::Return(_)))
            }
            (None, Some(text)) => RoutineBody::Text(text.clone()),
            (None, None) => return Err(invalid("no function body specified")),
        };
        Ok((language, body))
    }

    pub(crate) async fn create_function(&mut self, create: &CreateFunction) -> SqlResult<()> {
        let (namespace, name) = self.object_namespace(&create.name).await?;
        refuse_for_procedure(create.procedure, &create.options)?;
        let said = FunctionOptions::of(&create.options, self.ctx, &self.view())?;
        self.check_set_clauses(&said.settings)?;
        let mut parameters = self.routine_parameters(&create.parameters)?;
        let (result, gives_rows) = self.routine_result(create, &mut parameters)?;
        let declared: Vec<SqlType> =
            parameters.iter().filter(|one| one.way.is_input()).map(|one| one.of.ty).collect();
        let outputs = parameters.iter().filter(|one| one.way.is_output()).map(|one| one.of.ty);
        if let Some(open) = outputs.chain([result.ty]).find(|ty| !can_infer_type(*ty, &declared)) {
            let (shown, needed) = (open.name(), needed_for(open));
            return Err(invalid("cannot determine result data type")
                .detail(format!("A result of type {shown} requires at least one input of type {needed}.")));
        }
        let (language, body) = self.routine_body(create, &said)?;
        if language != Language::Internal {
            check_language_usage(&self.view(), self.ctx, language)?;
        }
        if result.oid == oids::TRIGGER && !parameters.is_empty() {
            return Err(invalid("trigger functions cannot have declared arguments")
                .hint("The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead."));
        }
        if result.oid == oids::EVENT_TRIGGER {
            if !parameters.is_empty() {
                return Err(invalid("event trigger functions cannot have declared arguments"));
            }
            // Upgrade the volume's format version, as large objects do. Older builds do not know the type `event_trigger` and
            // could not read the catalog.
            self.db.catalog.enable_large_objects().await?;
        }
        if matches!(result.oid, oids::TRIGGER | oids::EVENT_TRIGGER) && language == Language::Sql {
            let message = format!("SQL functions cannot return type {}", result.ty.name());
            return Err(invalid(&message));
        }
        let mut outputs = parameters.iter().filter(|one| one.way.is_output()).map(|one| one.of.oid);
        if result.oid == oids::ANY || outputs.any(|oid| oid == oids::ANY) {
            return Err(match language {
                Language::Sql => invalid("SQL functions cannot return type \"any\""),
                _ => SqlError::new(
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    "PL/pgSQL functions cannot return type \"any\"",
                ),
            });
        }
        if said.rows.is_some() && !gives_rows {
            let message = "ROWS is not applicable when function does not return a set";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let new = RoutineInfo {
            oid: 0,
            namespace,
            name,
            is_procedure: create.procedure,
            language,
            parameters,
            result,
            gives_rows,
            volatility: said.volatility.unwrap_or(Volatility::Volatile),
            strict: said.strict.unwrap_or(false),
            definer: said.definer.unwrap_or(false),
            leakproof: said.leakproof.unwrap_or(false),
            parallel: said.parallel.clone().unwrap_or_else(|| "u".to_owned()),
            cost: said.cost.unwrap_or(100.0),
            rows: said.rows.unwrap_or(if gives_rows { 1000.0 } else { 0.0 }),
            settings: said.settings(&[]),
            body,
            parsed_body: CacheSlot::default(),
        };
        let checks = self.ctx.settings().and_then(|all| all.show("check_function_bodies").ok());
        let checks_bodies = checks.as_deref() != Some("off");
        let new = match &create.body {
            Some(body) => self.with_standard_body(new, body, checks_bodies)?,
            None => new,
        };
        let oid = self.define_routine(new, create.or_replace).await?;
        self.warn_about_domain_arrays(create)?;
        if checks_bodies {
            self.check_routine(oid).await?;
        }
        Ok(())
    }

    /// Warns about the arrays of domains in a signature for which the catalog stores another type.
    fn warn_about_domain_arrays(&mut self, create: &CreateFunction) -> SqlResult<()> {
        let mut types: Vec<&TypeName> = create.parameters.iter().map(|one| &one.ty).collect();
        match &create.returns {
            Some(FunctionResult::Type(ty)) => types.push(ty),
            Some(FunctionResult::Table(columns)) => types.extend(columns.iter().map(|column| &column.ty)),
            None => {}
        }
        for name in types.into_iter().filter(|name| !name.of_column) {
            let declared =
                self.binder()?.resolve_type_or_row_type(&TypeName { set_of: false, ..name.clone() })?;
            let Some(domain) = declared.user_type else { continue };
            if !name.array_bounds.is_empty() && declared.ty.oid == domain.value_type().oid {
                let message =
                    format!("an array of domain \"{}\" is treated as the domain itself", domain.name);
                self.notices.push(Notice::warning(message));
            } else if self.is_untracked_domain_array(declared.ty, &domain) {
                let message = format!(
                    "domain \"{}\" is not enforced in an array parameter or result; cast the value in the routine's body to check it",
                    domain.name
                );
                self.notices.push(Notice::warning(message));
            }
        }
        Ok(())
    }

    /// Creates a routine, or replaces the one with the same argument types. Returns its OID.
    pub(super) async fn define_routine(&mut self, new: RoutineInfo, or_replace: bool) -> SqlResult<u32> {
        let mut types = new.parameters.iter().map(|parameter| parameter.of.ty).chain([new.result.ty]);
        if let Some(ty) = types.find(|ty| ty.is_for_type_functions()) {
            return Err(SqlError::unsupported(format!("a parameter or result of type {}", ty.name()))
                .hint("Use text."));
        }
        let view = self.view();
        let types = new.input_oids();
        let same =
            |other: &&Arc<RoutineInfo>| other.namespace == new.namespace && other.input_oids() == types;
        match view.routines_named(&new.name).iter().find(same) {
            None if self.has_extension_function(new.namespace, &new.name, &types) => {
                Err(if or_replace { extension_function_error() } else { duplicate_function(&new.name) })
            }
            None => self.db.catalog.create_routine(self.txn, new).await,
            Some(_) if !or_replace => Err(duplicate_function(&new.name)),
            Some(old) => {
                self.must_own(ObjectAddress::Routine(old.oid))?;
                self.check_replaced(old, &new)?;
                self.db.catalog.alter_routine(self.txn, RoutineInfo { oid: old.oid, ..new }).await?;
                Ok(old.oid)
            }
        }
    }

    /// Checks that CREATE OR REPLACE keeps what callers rely on: the kind, result type, parameter names and defaults.
    fn check_replaced(&mut self, old: &RoutineInfo, new: &RoutineInfo) -> SqlResult<()> {
        let shown = self.binder()?.routine_signature(old);
        if old.prokind() != new.prokind() {
            let kind = match old.prokind() {
                "a" => "an aggregate function",
                "p" => "a procedure",
                _ => "a function",
            };
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot change routine kind")
                .detail(format!("\"{}\" is {kind}.", old.name)));
        }
        let hint = format!("Use DROP {} {shown} first.", old.kind_name().to_uppercase());
        if (old.result.oid, old.gives_rows) != (new.result.oid, new.gives_rows) {
            return Err(invalid("cannot change return type of existing function").hint(hint));
        }
        let outputs = |of: &RoutineInfo| -> Vec<(Option<String>, u32)> {
            of.outputs().map(|one| (one.name.clone(), one.of.oid)).collect()
        };
        // A single OUT parameter is the result itself, so its name does not matter.
        if outputs(old) != outputs(new) && outputs(old).len().max(outputs(new).len()) > 1 {
            return Err(invalid("cannot change return type of existing function")
                .detail("Row type defined by OUT parameters is different.")
                .hint(hint));
        }
        // Stored calls keep their arguments as written, so they would pass other values.
        if old.is_variadic() != new.is_variadic()
            && !self.view().dependents(sextant_catalog::ObjectId::Routine(old.oid)).is_empty()
        {
            let message = format!("cannot add or remove VARIADIC because other objects depend on {shown}");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("Drop those objects first, and create them again afterwards."));
        }
        for (old, new) in old.inputs().zip(new.inputs()) {
            if let Some(name) = old.name.as_ref().filter(|name| new.name.as_ref() != Some(name)) {
                let message = format!("cannot change name of input parameter \"{name}\"");
                return Err(invalid(message).hint(hint));
            }
            if old.default.is_some() && new.default.is_none() {
                return Err(invalid("cannot remove parameter defaults from existing function").hint(hint));
            }
        }
        Ok(())
    }

    /// Validates a routine's body: parses PL/pgSQL, and parses and binds SQL.
    async fn check_routine(&mut self, oid: u32) -> SqlResult<()> {
        let view = self.view();
        let Some(routine) = view.routine(oid).cloned() else { return Ok(()) };
        match (&routine.body, routine.language) {
            (
                RoutineBody::Aggregate(_)
                | RoutineBody::Operator(_)
                | RoutineBody::Cast(_)
                | RoutineBody::Rule(_),
                _,
            ) => Ok(()),
            (_, Language::Internal) => Ok(()),
            (_, Language::PlPgSql) => {
                let mut ctx = self.ctx.clone();
                apply_routine_search_path(&mut ctx, &routine);
                let binder = sextant_query::bind::Binder::new(self.db, &ctx, view, &[])?;
                self.notices.extend(check_body(&binder, &routine, self.source)?);
                Ok(())
            }
            (_, Language::Sql) => {
                let checked = check_sql_body(self.db, self.ctx, self.txn, &routine).await;
                checked.map_err(|error| {
                    error.without_position().with_context_line(format!("SQL function \"{}\"", routine.name))
                })
            }
        }
    }

    /// Returns the routine that a signature refers to, if it exists.
    pub(super) fn find_routine(
        &mut self,
        kind: ObjectKind,
        signature: &FunctionSignature,
    ) -> SqlResult<Option<Arc<RoutineInfo>>> {
        self.binder()?.check_schema_of_routine(&signature.name)?;
        let found = self.binder()?.routines_by_name(&signature.name);
        let fits = |routine: &&Arc<RoutineInfo>| match kind {
            ObjectKind::Function => !routine.is_procedure,
            ObjectKind::Procedure => routine.is_procedure,
            ObjectKind::Aggregate => routine.aggregate().is_some(),
            _ => true,
        };
        let word = match kind {
            ObjectKind::Procedure => "procedure",
            ObjectKind::Aggregate => "aggregate",
            ObjectKind::Routine => "routine",
            _ => "function",
        };
        let routine = match &signature.parameters {
            None => {
                let all: Vec<_> = found.iter().filter(fits).collect();
                match all[..] {
                    [] => None,
                    [one] => Some(one.clone()),
                    _ => {
                        let name = sextant_catalog::identifiers::display_name(&signature.name);
                        let message = format!("{word} name \"{name}\" is not unique");
                        return Err(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message)
                            .hint(format!("Specify the argument list to select the {word} unambiguously.")));
                    }
                }
            }
            Some(parameters) => {
                let mut inputs = Vec::new();
                let mut all = Vec::new();
                for parameter in parameters {
                    let oid = self.routine_type(&parameter.ty)?.oid;
                    all.push(oid);
                    if parameter.mode != ast::ParameterMode::Out {
                        inputs.push(oid);
                    }
                }
                let every = |routine: &RoutineInfo| -> Vec<u32> {
                    routine.parameters.iter().map(|parameter| parameter.of.oid).collect()
                };
                let by_inputs = found.iter().find(|routine| routine.input_oids() == inputs);
                by_inputs.or_else(|| found.iter().find(|r| r.is_procedure && every(r) == all)).cloned()
            }
        };
        if let Some(other) = routine.as_ref().filter(|routine| !fits(routine)) {
            let binder = self.binder()?;
            let types: Vec<String> =
                other.inputs().map(|input| binder.type_display_name(input.of.ty)).collect();
            let shown = format!("{}({})", signature.name, types.join(", "));
            let message = match kind {
                ObjectKind::Aggregate => format!("function {shown} is not an aggregate"),
                _ => format!("{shown} is not a {word}"),
            };
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        Ok(routine)
    }

    /// Resolves a routine that must exist and that the current role must own.
    pub(super) fn require_owned_routine(
        &mut self,
        kind: ObjectKind,
        signature: &FunctionSignature,
    ) -> SqlResult<Arc<RoutineInfo>> {
        match self.find_routine(kind, signature)? {
            Some(routine) => self.require_routine_owner(routine),
            None if self.extension_of_signature(signature).is_some() => Err(extension_function_error()),
            None => Err(self.missing_function(kind, signature)?),
        }
    }

    pub(super) async fn alter_function(&mut self, alter: &AlterFunction) -> SqlResult<&'static str> {
        let old = self.require_owned_routine(alter.kind, &alter.function)?;
        refuse_aggregate(&old)?;
        let said = FunctionOptions::of(&alter.options, self.ctx, &self.view())?;
        self.check_set_clauses(&said.settings)?;
        if said.rows.is_some() && !old.gives_rows {
            let message = "ROWS is not applicable when function does not return a set";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let mut new = RoutineInfo::clone(&old);
        new.settings = said.settings(&old.settings);
        new.volatility = said.volatility.unwrap_or(old.volatility);
        new.strict = said.strict.unwrap_or(old.strict);
        new.definer = said.definer.unwrap_or(old.definer);
        new.leakproof = said.leakproof.unwrap_or(old.leakproof);
        new.parallel = said.parallel.unwrap_or_else(|| old.parallel.clone());
        new.cost = said.cost.unwrap_or(old.cost);
        new.rows = said.rows.unwrap_or(old.rows);
        self.db.catalog.alter_routine(self.txn, new).await?;
        Ok(match alter.kind {
            ObjectKind::Procedure => "ALTER PROCEDURE",
            ObjectKind::Routine => "ALTER ROUTINE",
            _ => "ALTER FUNCTION",
        })
    }

    /// Renames a routine or moves it to another schema.
    pub(super) async fn move_routine(
        &mut self,
        old: &RoutineInfo,
        namespace: u32,
        name: &str,
    ) -> SqlResult<()> {
        let types = old.input_oids();
        let view = self.view();
        let is_taken = |other: &Arc<RoutineInfo>| {
            other.oid != old.oid && other.namespace == namespace && other.input_oids() == types
        };
        if view.routines_named(name).iter().any(is_taken)
            || self.has_extension_function(namespace, name, &types)
        {
            let shown = self.binder()?.routine_signature(&RoutineInfo {
                oid: 0,
                name: name.to_owned(),
                ..old.clone()
            });
            let schema = view.namespace_name(namespace).unwrap_or_default();
            let message = format!("function {shown} already exists in schema \"{schema}\"");
            return Err(SqlError::new(sqlstate::DUPLICATE_FUNCTION, message));
        }
        let new = RoutineInfo { namespace, name: name.to_owned(), ..old.clone() };
        self.db.catalog.alter_routine(self.txn, new).await
    }

    /// Resolves a name in DROP FUNCTION, PROCEDURE, AGGREGATE or ROUTINE.
    pub(super) fn routine_to_drop(
        &mut self,
        kind: ObjectKind,
        signature: &FunctionSignature,
    ) -> SqlResult<DropTarget> {
        let Some(routine) = self.find_routine(kind, signature)? else {
            if let Some(extension) = self.extension_of_signature(signature) {
                let (name, extension) = (signature.name.name(), extension.name);
                let types =
                    signature.input_types().unwrap_or_default().into_iter().map(|ty| self.type_shown(ty));
                let types = types.collect::<SqlResult<Vec<_>>>()?.join(",");
                let message =
                    format!("cannot drop function {name}({types}) because extension {extension} requires it");
                return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
                    .hint(format!("You can drop extension {extension} instead.")));
            }
            return self.missing_function(kind, signature).map(Err);
        };
        if kind == ObjectKind::Function {
            refuse_aggregate(&routine)
                .map_err(|error| error.hint("Use DROP AGGREGATE to drop aggregate functions."))?;
        }
        self.may_drop_routine(&routine, &signature.name)?;
        Ok(Ok(ObjectId::Routine(routine.oid)))
    }
}
