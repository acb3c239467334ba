//! Rewrites an UPDATE of `pg_settings` as a query that calls `set_config`, as PostgreSQL's rule on that view
//! does. So any role can run it, also on a replica.

use sextant_catalog::LocalName;
use sextant_parser::ast::{Assignment, FromItem, Query, Statement, Update};
use sextant_parser::build;

/// Returns the query for an UPDATE of `pg_settings.setting`, and any other statement unchanged.
pub(super) fn rewritten(tree: Statement) -> Statement {
    match &tree {
        Statement::Update(update) => as_query(update).unwrap_or(tree),
        _ => tree,
    }
}

fn as_query(update: &Update) -> Option<Statement> {
    // The query keeps the name as it is written, so the binder checks its database.
    let table = LocalName::ignoring_database(&update.table.name);
    let [Assignment::Column(column, value)] = &update.assignments[..] else { return None };
    let is_of_setting = matches!((table.schema(), table.name()), (None | Some("pg_catalog"), "pg_settings"))
        && column.name == "setting"
        && column.path.is_empty();
    if !is_of_setting || !update.returning.is_empty() {
        return None;
    }
    let alias = update.alias.as_ref().map_or(table.name(), |alias| alias.name.as_str());
    let text = build::cast(value.clone(), build::type_name(&["pg_catalog", "text"]));
    let call =
        build::builtin_call("set_config", vec![build::column(alias, "name"), text, build::boolean(false)]);
    let own = FromItem::Table { relation: update.table.clone(), alias: update.alias.clone(), sample: None };
    let from = std::iter::once(own).chain(update.from.iter().cloned()).collect();
    let query = build::select(vec![build::target(call, None)], from, update.filter.clone());
    Some(Statement::Query(Box::new(Query { with: update.with.clone(), ..query })))
}
