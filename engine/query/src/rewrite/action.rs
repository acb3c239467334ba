//! Turns the action of a rule into a standalone statement.

use std::collections::BTreeSet;

use sextant_catalog::{CatalogSnapshot, RuleInfo, stored_expr};
use sextant_parser::ast::{Expr, ExprKind, FromItem, Insert, Query, QueryBody, Statement, Target};
use sextant_parser::build::{self, column, expr, item, lateral_item, select, target};
use sextant_parser::{Clause, Node, Walk, walk_expression, walk_query};
use sextant_session::parse::implied_column_name;
use sextant_values::{SqlError, SqlResult};

use super::rows::{
    OldNewColumn, RuleTargetStatement, named_by, named_in, old_new_column_name, old_new_value, side,
};
use super::tree::assignment_cast;
use crate::bind::{RULE_RETURNING_ALIAS, RULE_ROWS_ALIAS};

/// Replaces a reference to `old` or `new` with the corresponding columns of [`RULE_ROWS_ALIAS`].
fn substitute(rule: &RuleInfo, view: &CatalogSnapshot, node: Node<'_>) {
    let Node::Expr(expr) = node else { return };
    let mut of = |side| column(RULE_ROWS_ALIAS, &old_new_column_name(side));
    if let Some(value) = old_new_value(rule, view, expr, &mut of) {
        expr.kind = value.kind;
    }
}

/// Gives an alias to each column of `old` or `new` in a select list, so that it keeps its name when it is substituted.
fn keep_output_name(clause: Clause<'_>) {
    let Clause::Query(Query { body: QueryBody::Select(select), .. }) = clause else { return };
    for target in select.targets.iter_mut().filter(|target| target.alias.is_none()) {
        let mut value = &target.value;
        while let ExprKind::Cast { arg, .. } = &value.kind {
            value = arg;
        }
        if matches!(&value.kind, ExprKind::Column(names) if side(names).is_some()) {
            target.alias = implied_column_name(&target.value);
        }
    }
}

impl RuleTargetStatement<'_> {
    /// Builds the statement for one rule action. Also returns whether it provides the original statement's RETURNING list.
    pub(super) fn action(
        &self,
        rule: &RuleInfo,
        action: &str,
        returning: &[Target],
    ) -> SqlResult<(Statement, bool)> {
        let mut action = stored_expr::parse_stored_statement(action)?;
        if let Statement::Notify(notify) = &action {
            let args =
                [notify.channel.as_str(), notify.payload.as_deref().unwrap_or_default()].map(build::string);
            return Ok((build::select_value(build::builtin_call("pg_notify", args.into())), false));
        }
        let condition = rule.condition.as_deref().map(stored_expr::parse_stored_expression).transpose()?;
        let mut sides = named_by(rule, self.view, &action);
        sides.extend(condition.iter().flat_map(|condition| named_in(rule, self.view, condition)));
        action.walk(&mut |node| substitute(rule, self.view, node), &mut keep_output_name);
        let rows = self.rows_for(rule, condition, &sides)?;
        let mut answers = false;
        let own = match &mut action {
            Statement::Insert(insert) => Some(&mut insert.returning),
            Statement::Update(update) => Some(&mut update.returning),
            Statement::Delete(delete) => Some(&mut delete.returning),
            _ => None,
        };
        if let Some(own) = own {
            answers = !own.is_empty() && !returning.is_empty();
            if answers && self.returns_joined_columns(returning) {
                return Err(SqlError::unsupported(
                    "RETURNING * beside FROM or USING, through an INSTEAD rule,",
                )
                .hint(format!("Write RETURNING {}.*.", self.alias)));
            }
            *own = if answers { self.answered(own, returning)? } else { Vec::new() };
        }
        if let Some(rows) = rows {
            if let Statement::Insert(insert) = &mut action {
                type_values(insert, self.view);
            }
            read_rows(&mut action, item(rows, RULE_ROWS_ALIAS, Vec::new()))?;
        }
        Ok((action, answers))
    }

    /// Whether the original RETURNING list includes the columns of other relations by `*`. The action cannot return those.
    fn returns_joined_columns(&self, returning: &[Target]) -> bool {
        let is_joined = match self.statement {
            Statement::Update(update) => !update.from.is_empty(),
            Statement::Delete(delete) => !delete.using.is_empty(),
            _ => false,
        };
        is_joined
            && returning
                .iter()
                .any(|target| matches!(&target.value.kind, ExprKind::Star(names) if names.is_empty()))
    }

    /// Builds the query for the affected rows that satisfy a rule's condition.
    fn rows_for(
        &self,
        rule: &RuleInfo,
        condition: Option<Expr>,
        sides: &BTreeSet<OldNewColumn>,
    ) -> SqlResult<Option<Query>> {
        let rows = self.rows(sides)?;
        let Some(mut condition) = condition else { return Ok(rows) };
        condition.walk(&mut |node| substitute(rule, self.view, node), &mut keep_output_name);
        let all = target(expr(ExprKind::Star(Vec::new())), None);
        let from = rows.map(|rows| item(rows, RULE_ROWS_ALIAS, Vec::new()));
        let all = if from.is_some() { all } else { target(condition.clone(), None) };
        Ok(Some(select(vec![all], from.into_iter().collect(), Some(condition))))
    }

    /// Rewrites the original RETURNING list over the action's RETURNING list `own`, which has one value per column of the
    /// relation.
    fn answered(&self, own: &[Target], returning: &[Target]) -> SqlResult<Vec<Target>> {
        let mut row: Vec<Target> = Vec::new();
        for (n, (name, _)) in self.names.iter().enumerate().filter(|(_, (_, is_usable))| *is_usable) {
            let Ok(base) = self.base_column(n) else {
                self.refuse_returning(name, returning)?;
                continue;
            };
            let position = self.columns[..base].iter().filter(|column| !column.dropped).count();
            row.extend(own.get(position).map(|own| target(own.value.clone(), Some(name.clone()))));
        }
        let mut answered = Vec::with_capacity(returning.len());
        for Target { value, alias } in returning {
            if let ExprKind::Star(names) = &value.kind
                && names.last().is_none_or(|name| *name == self.alias)
            {
                answered.extend(row.iter().cloned());
            } else if let ExprKind::AllFields(composite) = &value.kind {
                answered
                    .push(target(expr(ExprKind::AllFields(Box::new(self.over_row(composite, &row)))), None));
            } else {
                let name = alias.clone().or_else(|| implied_column_name(value));
                answered
                    .push(target(self.over_row(value, &row), name.or_else(|| Some("?column?".to_owned()))));
            }
        }
        Ok(answered)
    }

    /// Fails with 0A000 if a RETURNING list may use a column that the target view computes. The action does not return it.
    fn refuse_returning(&self, computed: &str, returning: &[Target]) -> SqlResult<()> {
        let mut is_used = false;
        for item in returning {
            walk_expression(&mut item.value.clone(), &mut |node| match node {
                Node::Expr(Expr { kind: ExprKind::Star(_), .. }) => is_used = true,
                Node::Expr(Expr { kind: ExprKind::Column(names), .. }) => {
                    is_used |= names.last().is_some_and(|name| name == computed || *name == self.alias);
                }
                _ => {}
            });
        }
        match is_used {
            true => Err(SqlError::unsupported(format!(
                "RETURNING the computed column \"{computed}\" of a view above an INSTEAD rule"
            ))
            .hint("List the other columns.")),
            false => Ok(()),
        }
    }

    /// Returns an expression of the original RETURNING list as a value that the action can return. `row` has the relation's columns.
    fn over_row(&self, value: &Expr, row: &[Target]) -> Expr {
        let name = match &value.kind {
            ExprKind::Column(names) if names.len() == 1 || names[names.len() - 2] == self.alias => {
                names.last()
            }
            _ => None,
        };
        if let Some(column) = row.iter().find(|column| column.alias.as_ref() == name) {
            return column.value.clone();
        }
        // Any other expression is bound in a subquery of its own, which sees only `row` and has the caller's privileges.
        let mut query = select(vec![target(value.clone(), Some("value".to_owned()))], Vec::new(), None);
        query.with = match self.statement {
            Statement::Insert(insert) => insert.with.clone(),
            Statement::Update(update) => update.with.clone(),
            Statement::Delete(delete) => delete.with.clone(),
            _ => None,
        };
        let caller = lateral_item(query, RULE_RETURNING_ALIAS);
        let row = item(select(row.to_vec(), Vec::new(), None), &self.alias, Vec::new());
        let result = target(column(RULE_RETURNING_ALIAS, "value"), None);
        expr(ExprKind::Subquery(Box::new(select(vec![result], vec![row, caller], None))))
    }
}

/// Casts the values of an INSERT to their column types, because those types cannot be inferred once the
/// values move into a query.
fn type_values(insert: &mut Insert, view: &CatalogSnapshot) {
    let relation = stored_expr::relation_oid_in_name(&insert.table).and_then(|oid| view.relation(oid));
    let (Some(relation), Some(Query { body: QueryBody::Values(rows), .. })) =
        (relation, insert.source.as_deref_mut())
    else {
        return;
    };
    // In single-row VALUES, literals still take their column's type, so only row constructors need a cast.
    let is_single = rows.len() == 1;
    for (value, target) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(&insert.columns)) {
        if (!is_single || matches!(value.kind, ExprKind::Row { .. }))
            && !matches!(value.kind, ExprKind::Default)
            && let Some(column) =
                relation.columns().iter().find(|column| column.name == target.name && target.path.is_empty())
        {
            *value = assignment_cast(value.clone(), column);
        }
    }
}

/// Adds the query for the affected rows to an action's FROM clause.
fn read_rows(action: &mut Statement, rows: FromItem) -> SqlResult<()> {
    match action {
        Statement::Query(query) => **query = beside(&rows, query),
        Statement::Update(update) => prepend_rows(&mut update.from, rows),
        Statement::Delete(delete) => prepend_rows(&mut delete.using, rows),
        Statement::Insert(insert) => return insert_rows(insert, rows),
        _ => {}
    }
    Ok(())
}

/// Puts the affected rows first in a FROM list, and makes the subqueries that reference them LATERAL.
fn prepend_rows(from: &mut Vec<FromItem>, rows: FromItem) {
    for one in &mut *from {
        let FromItem::Query { lateral, query, .. } = one else { continue };
        walk_query(query, &mut |node| {
            if let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node {
                *lateral |= names.first().is_some_and(|name| name == RULE_ROWS_ALIAS);
            }
        });
    }
    from.insert(0, rows);
}

/// Joins `query` with the affected rows, so that it runs for each of them.
fn beside(rows: &FromItem, query: &Query) -> Query {
    if let QueryBody::Select(select) = &query.body {
        let is_star =
            |target: &Target| matches!(&target.value.kind, ExprKind::Star(names) if names.is_empty());
        if !select.targets.iter().any(is_star) {
            let mut query = query.clone();
            if let QueryBody::Select(select) = &mut query.body {
                prepend_rows(&mut select.from, rows.clone());
            }
            return query;
        }
    }
    let own = lateral_item(query.clone(), "*ACTION*");
    let all = target(expr(ExprKind::Star(vec!["*ACTION*".to_owned()])), None);
    select(vec![all], vec![rows.clone(), own], None)
}

fn insert_rows(insert: &mut Insert, rows: FromItem) -> SqlResult<()> {
    let Some(source) = &mut insert.source else {
        // DEFAULT VALUES inserts one row of defaults per affected row.
        insert.source = Some(Box::new(select(Vec::new(), vec![rows], None)));
        return Ok(());
    };
    let QueryBody::Values(values) = &source.body else {
        **source = beside(&rows, source);
        return Ok(());
    };
    let is_default = |value: &Expr| matches!(value.kind, ExprKind::Default);
    let given: Vec<usize> =
        (0..values[0].len()).filter(|n| !values.iter().all(|row| is_default(&row[*n]))).collect();
    if given.iter().any(|n| values.iter().any(|row| is_default(&row[*n]))) {
        return Err(SqlError::unsupported("DEFAULT in only some VALUES rows of a rule's INSERT"));
    }
    if given.len() < values[0].len() {
        if insert.columns.is_empty() {
            return Err(SqlError::unsupported("DEFAULT in a rule's INSERT that names no columns"));
        }
        let columns = std::mem::take(&mut insert.columns).into_iter().enumerate();
        insert.columns = columns.filter(|(n, _)| given.contains(n)).map(|(_, column)| column).collect();
    }
    let mut kept = values.iter().map(|row| given.iter().map(|n| row[*n].clone()).collect::<Vec<Expr>>());
    **source = match (values.len(), kept.next()) {
        (1, Some(row)) => {
            select(row.into_iter().map(|value| target(value, None)).collect(), vec![rows], None)
        }
        // Insert all VALUES rows for one affected row before those for the next.
        (_, first) => {
            let all = first.into_iter().chain(kept).collect();
            beside(&rows, &build::query(QueryBody::Values(all)))
        }
    };
    Ok(())
}
