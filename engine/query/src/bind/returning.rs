//! Binds RETURNING, with the row versions OLD and NEW and `merge_action()`.

use sextant_expr::Expr;
use sextant_parser::ast::{self, ExprKind, RowVersionNames};
use sextant_parser::{Node, walk_expression};
use sextant_session::Column;
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::assign::DmlScope;
use super::from::scope_from_columns;
use super::select::result_columns;
use super::view::DmlTarget;
use super::{Binder, Scope, ScopeColumn, TypedExpr};

/// The qualified name of the hidden column that `merge_action()` reads.
const ACTION: [&str; 2] = ["merge_action()", "merge_action"];

/// A bound RETURNING list.
#[derive(Debug, Default)]
pub struct Returning {
    /// Expressions over the target row and any joined columns.
    pub exprs: Vec<Expr>,
    pub columns: Vec<Column>,
    /// Whether the old row, the new row and the action's name precede those columns. A missing row consists of NULLs.
    pub has_versions: bool,
}

impl Returning {
    /// Appends the columns of the target row and the joined columns that the list reads. The table has `width` columns.
    pub fn collect_input_columns(&self, width: usize, columns: &mut Vec<usize>) {
        let start = columns.len();
        self.exprs.iter().for_each(|expr| expr.collect_columns(columns));
        for n in columns[start..].iter_mut().filter(|_| self.has_versions) {
            *n = n.checked_sub(2 * width + 1).unwrap_or(*n % width.max(1));
        }
    }
}

/// Whether the list has a column reference whose names satisfy `is_wanted`.
fn mentions(items: &[ast::Target], is_wanted: impl Fn(&[String]) -> bool) -> bool {
    let starts = |expr: &ast::Expr| matches!(&expr.kind, ExprKind::Column(names) | ExprKind::Star(names) if is_wanted(names));
    items.iter().any(|item| match &item.value.kind {
        ExprKind::Column(_) | ExprKind::Star(_) => starts(&item.value),
        _ => {
            let mut found = false;
            walk_expression(&mut item.value.clone(), &mut |node| {
                found |= matches!(node, Node::Expr(expr) if starts(expr))
            });
            found
        }
    })
}

impl Binder<'_> {
    pub(super) fn returning(
        &mut self,
        (names, items): (&RowVersionNames, &[ast::Target]),
        target: &DmlTarget,
        dml_scope: &DmlScope,
        is_merge: bool,
    ) -> SqlResult<Returning> {
        if items.is_empty() {
            return Ok(Returning::default());
        }
        let width = target.table.columns.len();
        let (mut scope, action) = (dml_scope.scope.clone(), Expr::Column(2 * width));
        let mut added = Vec::new();
        for (first, (default, given, absent_in)) in
            [(0, ("old", &names.old, "INSERT")), (width, ("new", &names.new, "DELETE"))]
        {
            let Some(name) = self.row_version_name((default, given), items, &scope)? else { continue };
            let is_system = |column: &str| {
                super::system_columns::NAMES.contains(&column)
                    && target.scope.columns.iter().all(|own| own.name != column)
            };
            if mentions(
                items,
                |names| matches!(names, [table, column] if *table == name && is_system(column)),
            ) {
                return Err(SqlError::unsupported("a system column of OLD or NEW in RETURNING"));
            }
            scope.nullable_tables.push(name.clone());
            for (n, column) in target.scope.columns.iter().enumerate() {
                scope.columns.push(ScopeColumn {
                    table_alias: name.clone(),
                    is_qualified_only: true,
                    virtual_value: None,
                    ..column.clone()
                });
                let computed = column.virtual_value.as_ref().map(|value| value.at(n));
                let is_computed = target.is_view() || computed.is_some();
                let mut value = target.over_table(computed.unwrap_or(Expr::Column(n)));
                value.shift_columns(&|n| first + n);
                // The expression of a computed column need not be NULL for a row of NULLs.
                let is_there = Expr::Compare(
                    Comparison::Ne,
                    SqlType::TEXT,
                    Box::new((action.clone(), Expr::Const(Datum::text(absent_in)))),
                );
                added.push(if is_computed {
                    Expr::Case(vec![(is_there, value)], Box::new(Expr::Const(Datum::Null)))
                } else {
                    value
                });
            }
        }
        if !added.is_empty() && target.uses_system_columns() {
            return Err(SqlError::unsupported("OLD or NEW in RETURNING on a view that uses system columns"));
        }
        if is_merge {
            let hidden = scope_from_columns(&[Column::new(ACTION[1], SqlType::TEXT)], &[], ACTION[0]).columns;
            scope
                .columns
                .extend(hidden.into_iter().map(|column| ScopeColumn { is_qualified_only: true, ..column }));
            added.push(action);
        }
        let (outputs, has_versions) = (self.outputs(items, &scope)?, !added.is_empty());
        let columns = result_columns(&outputs, &scope);
        self.result_domains = outputs.iter().map(|output| output.typed.domain).collect();
        let inputs = (0..dml_scope.scope.columns.len()).map(|n| {
            let mut input = dml_scope.to_runtime_row(target, Expr::Column(n));
            input.shift_columns(&|n| if has_versions { n + 2 * width + 1 } else { n });
            input
        });
        let inputs: Vec<Expr> = inputs.chain(added).collect();
        let mut exprs: Vec<Expr> = outputs.into_iter().map(|output| output.typed.expr).collect();
        if has_versions || target.is_view() || !dml_scope.extra_columns.is_empty() {
            exprs.iter_mut().for_each(|expr| expr.substitute_columns(&inputs));
        }
        Ok(Returning { exprs, columns, has_versions })
    }

    /// Returns the name under which the list reads a version of the row, if it does. `old` and `new` keep any other meaning that
    /// they have, as in a trigger function or a rule.
    fn row_version_name(
        &mut self,
        (default, given): (&str, &Option<String>),
        items: &[ast::Target],
        scope: &Scope,
    ) -> SqlResult<Option<String>> {
        let name = given.as_deref().unwrap_or(default);
        let has_table = |scope: &Scope| scope.columns.iter().any(|column| column.table_alias == name);
        match given {
            Some(_) if has_table(scope) => Err(SqlError::new(
                sqlstate::DUPLICATE_ALIAS,
                format!("table name \"{name}\" specified more than once"),
            )),
            _ if !mentions(items, |names| names.first().is_some_and(|first| first == name)) => Ok(None),
            None if self.has_rule_text
                || has_table(scope)
                || self.around.iter().any(|level| has_table(&level.scope)) =>
            {
                Ok(None)
            }
            None if self.variable(&[name.to_owned()]).is_some() => Ok(None),
            _ => Ok(Some(name.to_owned())),
        }
    }

    /// Binds `merge_action()`.
    pub(super) fn merge_action_call(&mut self, scope: &Scope) -> SqlResult<TypedExpr> {
        self.column_of_rows(&ACTION.map(str::to_owned), scope).map_err(|_| {
            SqlError::syntax("MERGE_ACTION() can only be used in the RETURNING list of a MERGE command")
        })
    }
}
