//! Finds the columns, fields and extensions on which a stored expression or a rule depends. Unlike a view, these record no references, so the
//! dependency graph binds them when it needs their edges.

use std::sync::Arc;

use sextant_catalog::query_layer::{BoundUses, ExpressionScope};
use sextant_catalog::stored_expr::{parse_stored_expression, parse_stored_statement};
use sextant_catalog::{CatalogSnapshot, RuleInfo};
use sextant_expr::immutable::DETACHED_SESSION;
use sextant_values::SqlResult;

use super::view::DependencyRecorder;
use super::{Binder, Scope, rule_variables};

/// Returns the columns that the callback `bind` uses. If binding fails, returns those found so far, so that a
/// broken definition can still be dropped.
fn recorded_uses(
    view: &Arc<CatalogSnapshot>,
    bind: impl FnOnce(&mut Binder<'_>) -> SqlResult<()>,
) -> BoundUses {
    let mut binder = Binder::detached(&DETACHED_SESSION, view.clone());
    (binder.recorder, binder.describe_only) = (Some(DependencyRecorder::default()), true);
    _ = bind(&mut binder);
    binder.recorder.unwrap_or_default().into_uses()
}

/// Returns the fields and extensions that a stored expression uses.
pub(crate) fn expression_uses(
    text: &str,
    scope: ExpressionScope<'_>,
    view: &Arc<CatalogSnapshot>,
) -> BoundUses {
    recorded_uses(view, |binder| {
        let scope = match scope {
            ExpressionScope::Empty => Scope::default(),
            ExpressionScope::Row(name, columns) => Scope::of_columns(columns, name, 0),
            ExpressionScope::OldAndNew(relation) => binder.trigger_scope(relation),
            ExpressionScope::Value(base) => Scope::for_domain_check(base),
        };
        binder.expr(&parse_stored_expression(text)?, &scope).map(drop)
    })
}

/// Returns the columns, fields and extensions that a rule uses.
pub(crate) fn rule_uses(rule: &RuleInfo, view: &Arc<CatalogSnapshot>) -> BoundUses {
    let rows = rule_variables(rule, view);
    let of_condition = rule.condition.iter().map(|text| {
        recorded_uses(view, |binder| {
            binder.variables = Some(rows.clone());
            binder.expr(&parse_stored_expression(text)?, &Scope::default()).map(drop)
        })
    });
    let of_actions = rule.actions.iter().map(|text| {
        recorded_uses(view, |binder| {
            binder.variables = Some(rows.clone());
            binder.uses_system_columns = super::system_columns::may_mention_system_columns(text);
            binder.action(&parse_stored_statement(text)?)
        })
    });
    let mut all = BoundUses::default();
    for part in of_condition.chain(of_actions) {
        all.columns.extend(part.columns);
        all.extensions.extend(part.extensions);
    }
    all
}
