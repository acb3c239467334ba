//! Expands `new.*` and `old.*` in a rule action to the columns that the relation has when the rule is created.

use sextant_parser::ast::{Expr, ExprKind, QueryBody, Statement, Target};
use sextant_parser::build::{column, target};
use sextant_parser::{Clause, Node, Walk};

use super::rows::side;

fn columns(expr: &Expr, known: &[String]) -> Option<Vec<Expr>> {
    let ExprKind::Star(names) = &expr.kind else { return None };
    side(names)?;
    Some(known.iter().filter(|name| !name.is_empty()).map(|name| column(&names[0], name)).collect())
}

fn in_list(list: &mut Vec<Expr>, known: &[String]) {
    let spelled = std::mem::take(list).into_iter();
    *list = spelled.flat_map(|one| columns(&one, known).unwrap_or_else(|| vec![one])).collect();
}

fn in_targets(targets: &mut Vec<Target>, known: &[String]) {
    let spelled = std::mem::take(targets).into_iter();
    let one = |one: Target| match columns(&one.value, known) {
        Some(all) => all.into_iter().map(|value| target(value, None)).collect(),
        None => vec![one],
    };
    *targets = spelled.flat_map(one).collect();
}

/// Returns `action` with `new.*` and `old.*` expanded. `known` holds the relation's column names.
pub fn expand_rule_stars(action: &Statement, known: &[String]) -> Statement {
    let mut action = action.clone();
    match &mut action {
        Statement::Insert(insert) => in_targets(&mut insert.returning, known),
        Statement::Update(update) => in_targets(&mut update.returning, known),
        Statement::Delete(delete) => in_targets(&mut delete.returning, known),
        _ => {}
    }
    let mut in_row = |node: Node<'_>| {
        if let Node::Expr(Expr { kind: ExprKind::Row { fields, .. }, .. }) = node {
            in_list(fields, known);
        }
    };
    action.walk(&mut in_row, &mut |clause| {
        let Clause::Query(query) = clause else { return };
        match &mut query.body {
            QueryBody::Select(select) => in_targets(&mut select.targets, known),
            QueryBody::Values(rows) => rows.iter_mut().for_each(|row| in_list(row, known)),
            QueryBody::SetOperations { .. } => {}
        }
    });
    action
}
