//! Definitions that the catalog keeps, as PostgreSQL writes them back: queries of views, actions of rules, conditions of policies.
//!
//! The kept text is bound once more, while the binder notes what its names and values are ([`Notes`]). What is written then has all
//! columns spelled out, each with its table, conversions that happen by themselves, and the names that things have now.
//!
//! | module | job |
//! | --- | --- |
//! | `relations` | what a query reads, and what the names in it mean |
//! | `names` | the names that tables and columns get, so that each means one thing |
//! | `term`, `condition`, `call` | expressions as PostgreSQL understands them |
//! | `expression` | writing these |
//! | `constant` | literals |
//! | `alone` | expressions that stand alone |
//! | `query`, `from`, `change` | writing queries, FROM, INSERT and its kin |
//! | `routine` | bodies of functions |
//! | `layout` | lines and blanks |
//!
//! What must hold: the text means the same wherever it is read again with the session's search path.

mod alone;
mod call;
mod change;
mod condition;
mod constant;
mod expression;
mod from;
mod layout;
mod names;
mod query;
mod relations;
mod routine;
mod term;

use std::sync::Arc;

pub(crate) use alone::{Over, constant, expression, key, policy};
use relations::{Entry, Level};
use routine::Arguments;
pub(crate) use routine::body;
use sextant_catalog::{CatalogView, Relation, RuleInfo, ViewInfo, quoted, stored_expr};
use sextant_values::{SqlResult, SqlType, TypeCatalog};

use crate::bind::{Binder, Notes, rule_variables};
use crate::expr::EvalCx;

/// How a definition is laid out.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Style {
    /// Without the parentheses that a reader does not need.
    pub(crate) pretty: bool,
    /// A list goes on in a new line once its line is longer.
    pub(crate) wrap: usize,
}

/// Writes one definition.
pub(crate) struct Deparser<'a> {
    notes: Notes,
    view: &'a Arc<CatalogView>,
    cx: &'a EvalCx<'a>,
    style: Style,
    text: String,
    indent: i32,
    /// The queries around what is written now, the innermost last.
    levels: Vec<Level>,
    /// Whether columns are written with their tables.
    is_qualified: bool,
    /// The next SELECT has literals without a type of their own.
    leaves_open: bool,
    /// The next SELECT's columns have names that nobody asks for.
    hides_names: bool,
    /// Of a function's body.
    arguments: Option<Arguments>,
    /// It is a condition of a domain, over VALUE.
    is_of_domain: bool,
}

impl<'a> Deparser<'a> {
    fn new(cx: &'a EvalCx<'a>, view: &'a Arc<CatalogView>, notes: Notes, style: Style) -> Deparser<'a> {
        Deparser {
            notes,
            view,
            cx,
            style,
            text: String::new(),
            indent: 0,
            levels: Vec::new(),
            is_qualified: true,
            leaves_open: false,
            hides_names: false,
            arguments: None,
            is_of_domain: false,
        }
    }
}

/// The query of a view, materialized or not, with its semicolon; `None` for other relations.
pub(crate) fn view_query(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    relation: &Relation,
    style: Style,
) -> SqlResult<Option<String>> {
    let view = match relation {
        Relation::View(view) => view.clone(),
        Relation::Table(table) => match &table.materialized {
            Some(of) => Arc::new(ViewInfo {
                oid: table.oid,
                namespace: table.namespace,
                schema: table.schema.clone(),
                name: table.name.clone(),
                columns: table.columns.clone(),
                definition: of.definition.clone(),
                options: Vec::new(),
            }),
            None => return Ok(None),
        },
        _ => return Ok(None),
    };
    // Read again for its places.
    let query = stored_expr::query(view.definition.text())?;
    let mut binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
    let notes = binder.notes_of_view(&view, &query)?;
    let columns: Vec<String> = view.columns.iter().filter(|c| !c.dropped).map(|c| c.name.clone()).collect();
    let mut deparser = Deparser::new(cx, state, notes, style);
    let rows = ["old", "new"].map(|name| Entry::row(name, view.oid, Vec::new()));
    deparser.query(&query, Some(&columns), rows.into());
    Ok(Some(deparser.text + ";"))
}

/// CREATE RULE, with its semicolon.
pub(crate) fn rule(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    of: &RuleInfo,
    name: &str,
    pretty: bool,
) -> SqlResult<String> {
    let style = Style { pretty, wrap: 0 };
    let mut text = String::new();
    if let Some(condition) = &of.condition {
        let condition = stored_expr::expression(condition)?;
        let binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
        let notes = binder.notes_of_condition(&condition, rule_variables(of, state));
        let mut deparser = Deparser::new(cx, state, notes, style);
        deparser.open(&[], rule_rows(of, state));
        let term = deparser.term(&condition);
        deparser.write(&term, false);
        text = deparser.text;
    }
    let mut actions = Vec::with_capacity(of.actions.len());
    for action in &of.actions {
        let action = stored_expr::statement(action)?;
        let binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
        let notes = binder.notes_of_action(&action, rule_variables(of, state));
        let mut deparser = Deparser::new(cx, state, notes, style);
        deparser.action(&action, rule_rows(of, state));
        actions.push(deparser.text);
    }
    let shown = match (pretty, state.relation(of.relation)) {
        (false, Some(relation)) => {
            let schema = state.namespace_name(relation.name().0).unwrap_or_default();
            format!("{}.{}", quoted(schema), quoted(relation.name().1))
        }
        _ => cx.names.object_name(SqlType::REGCLASS, of.relation).unwrap_or_default(),
    };
    let mut whole = format!("CREATE RULE {} AS\n    ON {} TO {shown}", quoted(name), of.event.name());
    if !text.is_empty() {
        whole.push_str(&format!("\n   WHERE {text}"));
    }
    whole.push_str(if of.instead { " DO INSTEAD " } else { " DO " });
    match &actions[..] {
        [] => whole.push_str("NOTHING;"),
        [one] => whole.push_str(&format!("{one};")),
        several => {
            whole.push('(');
            several.iter().for_each(|one| whole.push_str(&format!("{one};\n")));
            whole.push_str(");");
        }
    }
    Ok(whole)
}

/// The rows that its actions may name.
fn rule_rows(rule: &RuleInfo, state: &CatalogView) -> Vec<Entry> {
    // By number, without those that are gone.
    let mut columns = vec![(String::new(), SqlType::TEXT); rule.known.len()];
    rule.columns(state).into_iter().for_each(|(name, n, ty)| columns[n] = (name, ty));
    ["old", "new"].map(|name| Entry::row(name, rule.relation, columns.clone())).into()
}
