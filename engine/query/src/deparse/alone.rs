//! Expressions that stand alone: defaults, conditions of tables, domains and policies, keys of indexes.

use std::sync::Arc;

use sextant_catalog::{CatalogView, ColumnInfo, PolicyCondition, TableInfo, stored_expr};
use sextant_parser::ast;
use sextant_values::{Datum, SqlResult, SqlType};

use super::constant::Label;
use super::relations::Entry;
use super::term::{Kind, Term};
use super::{Deparser, Style};
use crate::bind::{Binder, Notes, Scope};
use crate::expr::EvalCx;

/// What an expression is over.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Over<'a> {
    /// The columns of a relation, which has this OID and name.
    Columns(u32, &'a str, &'a [ColumnInfo]),
    /// The value of a domain over this type.
    Value(SqlType),
}

impl<'a> Over<'a> {
    pub(crate) fn table(table: &'a TableInfo) -> Over<'a> {
        Over::Columns(table.oid, &table.name, &table.columns)
    }

    fn scope(self) -> Scope {
        match self {
            Over::Columns(oid, name, columns) => Scope::of_columns(columns, name, oid),
            Over::Value(ty) => Scope::of_value(ty),
        }
    }
}

/// A binder for what is written back. What looks at nothing but its row needs no database.
fn binder<'a>(cx: &EvalCx<'a>, state: &Arc<CatalogView>) -> SqlResult<Binder<'a>> {
    match cx.db {
        Some(db) => Binder::new(db, cx.ctx, state.clone(), &[]),
        None => Ok(Binder::detached(cx.ctx, state.clone())),
    }
}

/// An expression that the catalog keeps.
pub(crate) fn expression(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    over: Over<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<String> {
    Ok(written(cx, state, over, text, pretty)?.0)
}

/// An expression among the columns of an index: in parentheses, unless it is written like a call.
pub(crate) fn key(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    over: Over<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<String> {
    let (text, is_call) = written(cx, state, over, text, pretty)?;
    Ok(if is_call { text } else { format!("({text})") })
}

/// The condition of a policy.
pub(crate) fn policy(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    table: &Arc<TableInfo>,
    condition: &PolicyCondition,
    pretty: bool,
) -> SqlResult<String> {
    let (expr, name) = condition.definition.condition()?;
    // Read again for its places.
    let expr = stored_expr::expression(&expr.to_string())?;
    let (notes, columns) = binder(cx, state)?.notes_of_policy(table, condition, &expr)?;
    let row = Entry::row(name, table.oid, columns);
    Ok(over_row(cx, state, notes, (row, &expr), pretty).0)
}

/// A value with its type, where that is not clear.
pub(crate) fn constant(cx: &EvalCx<'_>, state: &Arc<CatalogView>, value: &Datum, ty: SqlType) -> String {
    let mut deparser = Deparser::new(cx, state, Notes::default(), Style { pretty: false, wrap: 0 });
    deparser.constant_of(value, ty, Label::Needed);
    deparser.text
}

fn written(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    over: Over<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<(String, bool)> {
    let expr = stored_expr::expression(text)?;
    let notes = binder(cx, state)?.notes_of_expression(&expr, &over.scope())?;
    if let Over::Columns(oid, name, columns) = over {
        let row = Entry::table_row(name, oid, columns);
        return Ok(over_row(cx, state, notes, (row, &expr), pretty));
    }
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty, wrap: 0 });
    deparser.is_of_domain = true;
    Ok(deparser.alone(&expr))
}

fn over_row(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogView>,
    notes: Notes,
    (row, expr): (Entry, &ast::Expr),
    pretty: bool,
) -> (String, bool) {
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty, wrap: 0 });
    deparser.open(&[], vec![row]);
    deparser.levels[0].visible.push(0);
    deparser.is_qualified = false;
    deparser.alone(expr)
}

impl Deparser<'_> {
    /// The text of an expression, and whether it is written like a call.
    fn alone(mut self, expr: &ast::Expr) -> (String, bool) {
        let term = self.term(expr);
        self.write(&term, false);
        (self.text, is_call(&term))
    }
}

fn is_call(term: &Term<'_>) -> bool {
    matches!(term.kind, Kind::Call(_) | Kind::Spelled(..) | Kind::List(..) | Kind::Word(_))
}
