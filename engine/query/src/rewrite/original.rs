//! Restricts the original statement to the rows that match no conditional INSTEAD rule.

use std::collections::BTreeSet;

use sextant_catalog::{RuleInfo, stored_expr};
use sextant_parser::ast::{ColumnTarget, ExprKind, Statement};
use sextant_parser::build::{NOWHERE, both, column, expr, item, null, select, target};
use sextant_parser::{Node, walk_expression};
use sextant_values::{SqlError, SqlResult};

use super::author::expression_by;
use super::rows::{RuleTargetStatement, named_in, old_new_column_name, old_new_value};
use crate::bind::RULE_ROWS_ALIAS;

impl RuleTargetStatement<'_> {
    pub(super) fn restricted_original(&self, conditions: &[(&RuleInfo, &str)]) -> SqlResult<Statement> {
        let mut own = self.statement.clone();
        if conditions.is_empty() {
            return Ok(own);
        }
        if self.through.is_some() {
            return Err(SqlError::unsupported(
                "a write through a view to a relation with a conditional INSTEAD rule",
            )
            .hint("Write to that relation directly."));
        }
        let is_insert = matches!(own, Statement::Insert(_));
        let (mut unmet, mut sides) = (None, BTreeSet::new());
        for (rule, text) in conditions {
            let mut condition = stored_expr::parse_stored_expression(text)?;
            sides.extend(named_in(rule, self.view, &condition));
            let mut failed = None;
            walk_expression(&mut condition, &mut |node| {
                if let Err(error) = self.over_own(rule, node, is_insert) {
                    failed = Some(error);
                }
            });
            if let Some(error) = failed {
                return Err(error);
            }
            let not = ExprKind::IsBool {
                arg: Box::new(expression_by(Some(rule.relation), condition)),
                value: Some(true),
                negated: true,
            };
            unmet = both(unmet, Some(expr(not)));
        }
        match &mut own {
            Statement::Update(update) => update.filter = both(update.filter.take(), unmet),
            Statement::Delete(delete) => delete.filter = both(delete.filter.take(), unmet),
            Statement::Insert(insert) => {
                let given: Vec<usize> = self.set.iter().map(|(n, _)| *n).collect();
                sides.extend(given.iter().map(|n| (true, *n)));
                let rows = self
                    .rows(&sides)?
                    .ok_or_else(|| SqlError::internal("an INSERT has neither VALUES nor a query"))?;
                let value =
                    |n: &usize| target(column(RULE_ROWS_ALIAS, &old_new_column_name((true, *n))), None);
                let values = given.iter().map(value).collect();
                let named = |n: &usize| ColumnTarget {
                    name: self.names[*n].0.clone(),
                    path: Vec::new(),
                    at: NOWHERE,
                };
                insert.columns = given.iter().map(named).collect();
                insert.source =
                    Some(Box::new(select(values, vec![item(rows, RULE_ROWS_ALIAS, Vec::new())], unmet)));
                insert.with = None;
            }
            _ => {}
        }
        Ok(own)
    }

    /// Replaces a column of `old` or `new` with an expression that is valid in the original statement.
    fn over_own(&self, rule: &RuleInfo, node: Node<'_>, is_insert: bool) -> SqlResult<()> {
        let Node::Expr(part) = node else { return Ok(()) };
        let mut result = Ok(());
        let mut of = |side| match is_insert {
            true => column(RULE_ROWS_ALIAS, &old_new_column_name(side)),
            false => {
                self.value(side).map(|value| expression_by(self.author, value)).unwrap_or_else(|error| {
                    result = Err(error);
                    null()
                })
            }
        };
        if let Some(value) = old_new_value(rule, self.view, part, &mut of) {
            *part = value;
        }
        result
    }
}
