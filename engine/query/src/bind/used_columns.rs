//! Finds the columns and fields on which a stored expression or a rule depends. Unlike a view, these record no references, so the
//! dependency graph binds them when it needs their edges.

use std::sync::Arc;

use sextant_catalog::query_layer::ExpressionScope;
use sextant_catalog::stored_expr::{parse_stored_expression, parse_stored_statement};
use sextant_catalog::{CatalogSnapshot, RuleInfo};
use sextant_values::SqlResult;

use super::view::DependencyRecorder;
use super::{Binder, Scope, rule_variables};
use crate::expr::immutable::DETACHED_SESSION;

/// Returns the columns that the callback `bind` uses. If binding fails, returns those found so far, so that a
/// broken definition can still be dropped.
fn used_columns(
    view: &Arc<CatalogSnapshot>,
    bind: impl FnOnce(&mut Binder<'_>) -> SqlResult<()>,
) -> Vec<(u32, usize)> {
    let mut binder = Binder::detached(&DETACHED_SESSION, view.clone());
    (binder.recorder, binder.describe_only) = (Some(DependencyRecorder::default()), true);
    _ = bind(&mut binder);
    binder.recorder.unwrap_or_default().into_columns()
}

/// Returns the fields that a stored expression selects.
pub(crate) fn selected_fields(
    text: &str,
    scope: ExpressionScope<'_>,
    view: &Arc<CatalogSnapshot>,
) -> Vec<(u32, usize)> {
    used_columns(view, |binder| {
        let scope = match scope {
            ExpressionScope::Empty => Scope::default(),
            ExpressionScope::Row(name, columns) => Scope::of_columns(columns, name, 0),
            ExpressionScope::OldAndNew(relation) => binder.trigger_scope(relation),
            ExpressionScope::Value(base) => Scope::for_domain_check(base),
        };
        binder.expr(&parse_stored_expression(text)?, &scope).map(drop)
    })
}

/// Returns the columns and fields that a rule uses.
pub(crate) fn rule_columns(rule: &RuleInfo, view: &Arc<CatalogSnapshot>) -> Vec<(u32, usize)> {
    let rows = rule_variables(rule, view);
    let of_condition = rule.condition.iter().flat_map(|text| {
        used_columns(view, |binder| {
            binder.variables = Some(rows.clone());
            binder.expr(&parse_stored_expression(text)?, &Scope::default()).map(drop)
        })
    });
    let of_actions = rule.actions.iter().flat_map(|text| {
        used_columns(view, |binder| {
            binder.variables = Some(rows.clone());
            binder.uses_system_columns = super::system_columns::may_mention_system_columns(text);
            binder.action(&parse_stored_statement(text)?)
        })
    });
    of_condition.chain(of_actions).collect()
}
