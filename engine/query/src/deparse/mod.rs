//! Deparses stored definitions (view queries, rule actions, policy conditions) into the SQL text that PostgreSQL would print.
//!
//! The stored text is bound again while the binder records what its names and values resolve to ([`DeparseNotes`]). The output expands
//! `*`, qualifies each column with its table, shows implicit casts and uses the current names of objects.
//!
//! | module | job |
//! | --- | --- |
//! | `relations` | the range table of a query, and name resolution in it |
//! | `names` | unambiguous names for tables and columns |
//! | `term`, `condition`, `call` | converting expressions to PostgreSQL's analyzed form |
//! | `expression` | writing expressions |
//! | `constant` | literals |
//! | `standalone` | standalone expressions |
//! | `query`, `from`, `change` | writing queries, FROM clauses and data-modifying statements |
//! | `routine` | function bodies |
//! | `layout` | line breaks and indentation |
//!
//! Invariant: the output has the same meaning when it is parsed again with the session's search path.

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
mod standalone;
mod term;

use std::sync::Arc;

use relations::{QueryLevel, RangeEntry};
use routine::Arguments;
pub(crate) use routine::body;
use sextant_catalog::{CatalogSnapshot, Relation, RuleInfo, ViewInfo, quote_if_needed, stored_expr};
use sextant_expr::EvalCx;
use sextant_functions::Style;
use sextant_values::{SqlResult, SqlType, TypeCatalog};
pub(crate) use standalone::{constant, expression, index_key, policy, trigger_condition, value};

use crate::bind::{Binder, DeparseNotes, rule_variables};

/// The state for deparsing one definition.
pub(crate) struct Deparser<'a> {
    notes: DeparseNotes,
    view: &'a Arc<CatalogSnapshot>,
    cx: &'a EvalCx<'a>,
    style: Style,
    text: String,
    indent: i32,
    /// The name scopes of the enclosing queries, innermost last.
    levels: Vec<QueryLevel>,
    /// Whether column references are qualified with their table names.
    is_qualified: bool,
    /// The names of the outputs of a query without qualifiers, each with the column that it is. They hide columns in ORDER BY.
    unqualified_outputs: Vec<(String, Option<relations::ResolvedName>)>,
    /// Whether untyped literals in the next select list keep the type `unknown`.
    leaves_open: bool,
    /// Whether nothing uses the column names of the current query, so that a column without a name needs no alias.
    hides_names: bool,
    /// Whether the whole text is written on one line.
    is_flat: bool,
    /// The function's argument names, when deparsing a function body.
    arguments: Option<Arguments>,
    /// Whether the expression is a domain constraint, which refers to `VALUE`.
    is_of_domain: bool,
}

impl<'a> Deparser<'a> {
    fn new(
        cx: &'a EvalCx<'a>,
        view: &'a Arc<CatalogSnapshot>,
        notes: DeparseNotes,
        style: Style,
    ) -> Deparser<'a> {
        Deparser {
            notes,
            view,
            cx,
            style,
            text: String::new(),
            indent: 0,
            levels: Vec::new(),
            is_qualified: true,
            unqualified_outputs: Vec::new(),
            leaves_open: false,
            hides_names: false,
            is_flat: false,
            arguments: None,
            is_of_domain: false,
        }
    }
}

/// Returns the query of a view or materialized view, with a trailing semicolon. Returns `None` for other relations.
pub(crate) fn view_query(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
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
    // Parse the query again to obtain source positions.
    let query = stored_expr::parse_stored_query(view.definition.text())?;
    let mut binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
    let notes = binder.notes_of_view(&view, &query)?;
    let columns: Vec<String> = view.columns.iter().filter(|c| !c.dropped).map(|c| c.name.clone()).collect();
    let mut deparser = Deparser::new(cx, state, notes, style);
    let rows = ["old", "new"].map(|name| RangeEntry::row(name, view.oid, Vec::new()));
    // From version 16 on, the query of a view has no such entries.
    let rows = if state.follows(sextant_values::PostgresVersion::V17) { Vec::new() } else { rows.into() };
    deparser.query(&query, Some(&columns), rows);
    Ok(Some(deparser.text + ";"))
}

/// Returns the CREATE RULE statement of a rule, with a trailing semicolon.
pub(crate) fn rule(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    of: &RuleInfo,
    name: &str,
    pretty: bool,
) -> SqlResult<String> {
    let style = Style { pretty, wrap: 0 };
    let mut text = String::new();
    if let Some(condition) = &of.condition {
        let condition = stored_expr::parse_stored_expression(condition)?;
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
        let action = stored_expr::parse_stored_statement(action)?;
        let binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
        let notes = binder.notes_of_action(&action, rule_variables(of, state));
        let mut deparser = Deparser::new(cx, state, notes, style);
        deparser.action(&action, rule_rows(of, state));
        actions.push(deparser.text);
    }
    let shown = match (pretty, state.relation(of.relation)) {
        (false, Some(relation)) => {
            let schema = state.namespace_name(relation.name().0).unwrap_or_default();
            format!("{}.{}", quote_if_needed(schema), quote_if_needed(relation.name().1))
        }
        _ => cx.name_resolver.object_name(SqlType::REGCLASS, of.relation).unwrap_or_default(),
    };
    let mut whole =
        format!("CREATE RULE {} AS\n    ON {} TO {shown}", quote_if_needed(name), of.event.name());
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

/// Returns the OLD and NEW rows that a rule's actions can refer to.
fn rule_rows(rule: &RuleInfo, state: &CatalogSnapshot) -> Vec<RangeEntry> {
    // The columns are indexed by number. Dropped columns keep an empty name.
    let mut columns = vec![(String::new(), SqlType::TEXT); rule.known.len()];
    rule.referenceable_columns(state).into_iter().for_each(|(name, n, ty)| columns[n] = (name, ty));
    ["old", "new"].map(|name| RangeEntry::row(name, rule.relation, columns.clone())).into()
}
