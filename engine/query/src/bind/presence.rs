//! Distinguishes the null-extended row of an outer join from a real row whose columns are all NULL. Whole-row references such as
//! `to_json(t)` need this.
//!
//! A NOT NULL column is enough to distinguish them. A relation without one gets a hidden constant column, but only if its whole
//! row is referenced.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast::{ExprKind, FromItem, QueryBody};
use sextant_parser::{Node, ast, walk_query};
use sextant_values::{Datum, SqlType};

use super::{Binder, Scope, ScopeColumn};

/// The name of the hidden marker column.
const PRESENT: &str = "\0present";

fn has_outer_join(mut item: &FromItem) -> bool {
    while let FromItem::Join { kind, left, right, .. } = item {
        if *kind != ast::JoinKind::Inner || has_outer_join(right) {
            return true;
        }
        item = left;
    }
    false
}

impl Scope {
    /// Returns the hidden column that is NULL exactly when an outer join found no row of this relation.
    pub(super) fn presence_of(&self, table: &str) -> Option<usize> {
        self.columns.iter().rposition(|column| column.name == PRESENT && column.table_alias == table)
    }
}

impl Binder<'_> {
    /// Records the names that may be whole-row references in a query with outer joins. Must be called before the FROM clause is
    /// bound.
    pub(super) fn note_whole_rows(&mut self, query: &ast::Query) {
        if !matches!(&query.body, QueryBody::Select(select) if select.from.iter().any(has_outer_join)) {
            return;
        }
        let mut query = query.clone();
        if let QueryBody::Select(select) = &mut query.body {
            // In a select list, `t.*` expands to columns and is not a whole-row reference.
            select.targets.retain(|target| !matches!(target.value.kind, ExprKind::Star(_)));
        }
        walk_query(&mut query, &mut |node| match node {
            Node::Expr(ast::Expr { kind: ExprKind::Column(names), .. }) if names.len() == 1 => {
                self.whole_rows.extend(names.pop())
            }
            Node::Expr(ast::Expr { kind: ExprKind::Star(names), .. }) => self.whole_rows.extend(names.pop()),
            _ => {}
        });
    }

    /// Adds the hidden marker column to each relation on the nullable side of an outer join that needs one.
    pub(super) fn with_presence(&self, (rel, mut scope): (Rel, Scope)) -> (Rel, Scope) {
        // Only the table itself counts, because an outer join inside a subquery can make any column NULL.
        let is_never_null = |column: &ScopeColumn| {
            let stored =
                self.catalog_snapshot.table(column.item_oid).zip(usize::try_from(column.attnum - 1).ok());
            stored.is_some_and(|(table, n)| {
                n < table.columns.len() && self.catalog_snapshot.has_valid_not_null(table, n)
            })
        };
        let mut tables: Vec<String> = scope.columns.iter().map(|column| column.table_alias.clone()).collect();
        tables.dedup();
        tables.retain(|table| {
            self.whole_rows.contains(table)
                && !scope.nullable_tables.contains(table)
                && !scope.columns.iter().any(|column| column.table_alias == *table && is_never_null(column))
        });
        if tables.is_empty() {
            return (rel, scope);
        }
        let mut exprs: Vec<Expr> = (0..scope.columns.len()).map(Expr::Column).collect();
        for table in tables {
            exprs.push(Expr::Const(Datum::Bool(true)));
            scope.columns.push(ScopeColumn {
                table_alias: table,
                name: PRESENT.to_owned(),
                ..ScopeColumn::unnamed(SqlType::BOOL)
            });
        }
        (Rel::Project(Box::new(rel), exprs), scope)
    }
}
