//! Applies OPTIONS clauses, has the wrapper's validator check them, and resolves a wrapper's functions.

use sextant_catalog::{
    CatalogSnapshot, ForeignDefinition, ForeignKind, ForeignObject, ForeignOptions, identifiers,
};
use sextant_parser::ast::{self, ForeignOptionChange, ObjectName, WrapperFunction};
use sextant_parser::build;
use sextant_values::{FormatContext, SqlError, SqlResult, SqlType, oids, sqlstate, to_text};

use crate::ddl::Ddl;
use crate::foreign::options::{is_own_function, validate};

/// Returns the options of a CREATE statement as changes.
pub(super) fn additions(options: &[(String, String)]) -> Vec<ForeignOptionChange> {
    options.iter().map(|(name, value)| ForeignOptionChange::Add(name.clone(), value.clone())).collect()
}

fn applied(old: &ForeignOptions, changes: &[ForeignOptionChange]) -> SqlResult<ForeignOptions> {
    use ForeignOptionChange as C;
    let mut options = old.0.clone();
    for change in changes {
        let (C::Add(name, _) | C::Set(name, _) | C::Drop(name)) = change;
        let refused = |code, problem: &str| Err(SqlError::new(code, format!("option \"{name}\" {problem}")));
        match (change, options.iter().position(|(own, _)| own == name)) {
            (C::Add(..), Some(_)) => return refused(sqlstate::DUPLICATE_OBJECT, "provided more than once"),
            (C::Add(..), None) if name.contains('=') => {
                let message = format!("invalid option name \"{name}\": must not contain \"=\"");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
            (C::Add(_, value), None) => options.push((name.clone(), value.clone())),
            (_, None) => return refused(sqlstate::UNDEFINED_OBJECT, "not found"),
            (C::Set(_, value), Some(n)) => options[n].1.clone_from(value),
            (C::Drop(_), Some(n)) => _ = options.remove(n),
        }
    }
    Ok(ForeignOptions(options))
}

/// Returns the OID of the validator of the wrapper that an object is or belongs to, or 0.
fn validator_of(view: &CatalogSnapshot, object: &ForeignObject) -> u32 {
    let parent = match object.definition {
        ForeignDefinition::Wrapper { validator, .. } => return validator,
        ForeignDefinition::Server { .. } => view.wrapper_of(object),
        ForeignDefinition::UserMapping { server, .. } => view.foreign_object(ForeignKind::Server, server),
    };
    parent.map_or(0, |parent| validator_of(view, &parent))
}

impl Ddl<'_> {
    /// Returns options after `changes`. The validator of the wrapper of `object` checks them for the catalog `class`.
    pub(super) async fn changed_options(
        &mut self,
        old: &ForeignOptions,
        changes: &[ForeignOptionChange],
        (object, class): (&ForeignObject, u32),
    ) -> SqlResult<ForeignOptions> {
        let (options, view) = (applied(old, changes)?, self.view());
        let Some(validator) = view.routine(validator_of(&view, object)) else { return Ok(options) };
        // The role needs no privileges on this function, or on its schema.
        if is_own_function(validator, "postgres_fdw_validator") {
            return validate(&options.0, class, self.is_superuser()).map(|()| options);
        }
        let list = to_text(&options.to_array(), SqlType::TEXT_ARRAY, &FormatContext::default());
        let typed =
            |text: &str, ty: &str| build::cast(build::string(text), build::type_name(&["pg_catalog", ty]));
        let mut call = build::builtin_call("", vec![typed(&list, "_text"), typed(&class.to_string(), "oid")]);
        if let ast::ExprKind::Call(call) = &mut call.kind {
            call.name =
                build::name(&[view.namespace_name(validator.namespace).unwrap_or_default(), &validator.name]);
        }
        let (statement, ctx) =
            (sextant_session::parse::from_tree(build::select_value(call))?, self.ctx.for_nested_call()?);
        self.run_nested(&ctx, &statement).await.map(|()| options)
    }

    /// Applies the HANDLER and VALIDATOR clauses of a statement.
    pub(super) fn set_wrapper_functions(
        &mut self,
        wrapper: &mut ForeignObject,
        functions: &[WrapperFunction],
    ) -> SqlResult<()> {
        let ForeignDefinition::Wrapper { handler, validator } = &mut wrapper.definition else {
            return Ok(());
        };
        for (n, function) in functions.iter().enumerate() {
            if functions[..n]
                .iter()
                .any(|earlier| std::mem::discriminant(earlier) == std::mem::discriminant(function))
            {
                return Err(SqlError::syntax("conflicting or redundant options"));
            }
            match function {
                WrapperFunction::Handler(name) => *handler = self.wrapper_function(name.as_ref(), true)?,
                WrapperFunction::Validator(name) => {
                    *validator = self.wrapper_function(name.as_ref(), false)?
                }
            }
        }
        Ok(())
    }

    /// Returns the OID of a handler or a validator, or 0 for none.
    fn wrapper_function(&mut self, name: Option<&ObjectName>, is_handler: bool) -> SqlResult<u32> {
        let Some(name) = name else { return Ok(0) };
        let (types, list) = if is_handler {
            (Vec::new(), "")
        } else {
            (vec![SqlType::TEXT_ARRAY.oid, oids::OID], "text[], oid")
        };
        let (found, shown) = (self.binder()?.routines_by_name(name), identifiers::display_name(name));
        let missing = || {
            SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {shown}({list}) does not exist"))
        };
        let routine = found.iter().find(|routine| routine.input_oids() == types).ok_or_else(missing)?;
        if is_handler && routine.result.oid != oids::FDW_HANDLER {
            return Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                format!("function {shown} must return type fdw_handler"),
            ));
        }
        Ok(routine.oid)
    }
}
