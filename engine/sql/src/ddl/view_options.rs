//! View options: the WITH (...) list, WITH CHECK OPTION, and column defaults.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, NewColumn, ViewDefinition, ViewInfo};
use sextant_parser::ast::{CheckOption, DefinitionOption, Expr, ObjectName};
use sextant_query::bind::undefined_table;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;

const CHECK: &str = "check_option";

/// Validates `given` and merges it into the `name=value` entries in `before`. WITH CHECK OPTION is stored as one such entry.
pub(super) fn view_options(
    mut before: Vec<String>,
    given: &[DefinitionOption],
    check: Option<CheckOption>,
) -> SqlResult<Vec<String>> {
    let mut put = |name: &str, value: &str| {
        before.retain(|option| option.split('=').next() != Some(name));
        before.push(format!("{name}={value}"));
    };
    for option in given {
        let name = option.name.to_ascii_lowercase();
        let value = option.value.as_ref().map_or(Some("true"), |value| value.text()).unwrap_or_default();
        let known = match name.as_str() {
            CHECK => matches!(value, "local" | "cascaded"),
            "security_barrier" | "security_invoker" => {
                sextant_session::parse::boolean_option(option.value.as_ref()).is_some()
            }
            _ => {
                let message = format!("unrecognized parameter \"{name}\"");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        };
        if !known {
            let kind = if name == CHECK { "enum" } else { "boolean" };
            let message = format!("invalid value for {kind} option \"{name}\": {value}");
            let error = SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
            return Err(match name == CHECK {
                true => error.detail("Valid values are \"local\" and \"cascaded\"."),
                false => error,
            });
        }
        put(&name, value);
    }
    match check {
        Some(CheckOption::Local) => put(CHECK, "local"),
        Some(CheckOption::Cascaded) => put(CHECK, "cascaded"),
        None => {}
    }
    Ok(before)
}

/// Returns the value of `check_option`, if it is set.
pub(super) fn check_option(options: &[String]) -> Option<&str> {
    options.iter().find_map(|option| option.strip_prefix(CHECK)?.strip_prefix('='))
}

impl Ddl<'_> {
    /// Fails with 0A000 unless the view is automatically updatable, as WITH CHECK OPTION requires.
    pub(super) fn require_auto_updatable(
        &mut self,
        columns: &[ColumnInfo],
        definition: &ViewDefinition,
    ) -> SqlResult<()> {
        let view = ViewInfo {
            oid: u32::MAX,
            namespace: 0,
            schema: String::new(),
            name: String::new(),
            columns: columns.to_vec(),
            definition: Arc::new(definition.clone()),
            options: Vec::new(),
        };
        let Err(error) = self.binder()?.check_own_query_updatable(&Arc::new(view)) else { return Ok(()) };
        let message = "WITH CHECK OPTION is supported only on automatically updatable views";
        let refused = SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message);
        Err(error.detail.iter().fold(refused, |refused, why| refused.hint(why.clone())))
    }

    /// Executes ALTER VIEW ... ALTER COLUMN ... SET DEFAULT or DROP DEFAULT, which applies to INSERT through the view.
    pub(super) async fn set_view_default(
        &mut self,
        name: &ObjectName,
        column: &str,
        value: Option<&Expr>,
    ) -> SqlResult<()> {
        let view = self.lock_view(name).await?.ok_or_else(|| undefined_table(name))?;
        let mut changed = (*view).clone();
        let Some(own) = changed.columns.iter_mut().find(|own| own.name == column) else {
            let message = format!("column \"{column}\" of relation \"{}\" does not exist", view.name);
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        };
        let new = NewColumn {
            name: own.name.clone(),
            ty: own.ty,
            declared: own.declared.clone(),
            not_null: false,
            default: None,
            generated: false,
            identity: None,
        };
        own.default = value.map(|value| self.default_expression_text(&new, value)).transpose()?;
        // An old view does not record its domains, so the default must name one to remain visible.
        if own.default.as_deref() == Some("NULL") {
            let n = view.columns.iter().position(|one| one.name == column).unwrap_or_default();
            let domains = self.binder()?.view_column_domains(&view);
            if let Some(domain) = domains.get(n).and_then(|domain| domain.for_column(own.ty, &self.view()))
                && !domain.is_element_of(own.ty)
            {
                own.default =
                    Some(format!("NULL::{}", sextant_catalog::stored_expr::stored_type_name(domain.oid)));
            }
        }
        self.db.catalog.alter_view(self.txn, changed).await
    }

    /// Executes ALTER VIEW ... SET (...) and RESET (...).
    pub(super) async fn set_view_options(
        &mut self,
        name: &ObjectName,
        set: &[DefinitionOption],
        reset: &[String],
    ) -> SqlResult<()> {
        let view = self.lock_view(name).await?.ok_or_else(|| undefined_table(name))?;
        let mut options = view_options(view.options.clone(), set, None)?;
        options.retain(|option| !reset.iter().any(|name| option.split('=').next() == Some(name)));
        if check_option(&options).is_some() {
            self.require_auto_updatable(&view.columns, &view.definition)?;
        }
        self.db.catalog.alter_view(self.txn, ViewInfo { options, ..(*view).clone() }).await
    }
}
