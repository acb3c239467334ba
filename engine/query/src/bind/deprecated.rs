//! What earlier releases exported for assignments in PL/pgSQL and for lookups by name.
#![allow(deprecated, reason = "these functions call each other")]

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, LocalName, Relation, TypeInfo};
use sextant_expr::Expr;
use sextant_parser::ast::{ColumnTarget, IndirectionStep};
use sextant_session::{SessionContext, VariableScope, find_variable};
use sextant_values::{SqlError, SqlResult};

use super::{Binder, TypedExpr};

#[deprecated(note = "`sextant_plpgsql::compile` resolves targets")]
pub fn unknown_variable_error(name: &str) -> SqlError {
    SqlError::syntax(format!("\"{name}\" is not a known variable"))
}

/// Returns the index of a target's variable, its name parts, and the remaining subscripts and fields.
#[deprecated(note = "`sextant_plpgsql::compile` resolves targets")]
pub fn resolve_assignment_target<'t>(
    scopes: &[VariableScope],
    target: &'t ColumnTarget,
) -> SqlResult<(usize, Vec<String>, &'t [IndirectionStep])> {
    let mut names = vec![target.name.clone()];
    if let Some((place, _)) = find_variable(scopes, &names, |_| true) {
        return Ok((place, names, &target.path));
    }
    if let Some(IndirectionStep::Field(second)) = target.path.first() {
        names.push(second.clone());
        if let Some((place, [])) = find_variable(scopes, &names, |_| true) {
            return Ok((place, names, &target.path[1..]));
        }
    }
    Err(unknown_variable_error(&target.name))
}

impl Binder<'_> {
    /// Builds the new value of a variable when one of its elements or fields is assigned.
    #[deprecated(note = "use `Binder::bind_step`")]
    pub fn assign_variable_path(
        &mut self,
        variable: &[String],
        path: &[IndirectionStep],
        value: TypedExpr,
    ) -> SqlResult<Expr> {
        let name = variable.last().cloned().unwrap_or_default();
        let base = self.variable(variable).unwrap_or_else(|| Err(unknown_variable_error(&name)))?;
        self.assign_at_path(base, path, value, &name, None)
    }
}

#[deprecated(since = "0.5.0", note = "use `lookup_relation`")]
pub fn find_relation(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    schema: Option<&str>,
    name: &str,
) -> SqlResult<Option<Relation>> {
    super::lookup_relation(view, ctx, LocalName::new(schema, name))
}

#[deprecated(since = "0.5.0", note = "use `lookup_type`")]
pub fn find_type(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    schema: Option<&str>,
    name: &str,
) -> SqlResult<Option<Arc<TypeInfo>>> {
    super::lookup_type(view, ctx, LocalName::new(schema, name))
}

impl Binder<'_> {
    #[deprecated(since = "0.5.0", note = "use `lookup_relation`")]
    pub fn find_relation_in_schema(&self, schema: Option<&str>, name: &str) -> SqlResult<Option<Relation>> {
        self.lookup_relation(LocalName::new(schema, name))
    }
}
