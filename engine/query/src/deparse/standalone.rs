//! Deparses standalone expressions: defaults, table and domain constraints, policy conditions and index keys.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, PolicyCondition, Relation, TableInfo, stored_expr};
use sextant_expr::EvalCx;
use sextant_functions::{DeparseScope, Style};
use sextant_parser::ast;
use sextant_session::is_polymorphic;
use sextant_values::{Datum, SqlResult, SqlType};

use super::Deparser;
use super::constant::LiteralCast;
use super::relations::RangeEntry;
use super::term::{Kind, Term};
use crate::bind::{Binder, DeparseNotes, Scope};

fn scope_of(over: DeparseScope<'_>) -> Scope {
    match over {
        DeparseScope::Columns(oid, name, columns) => Scope::of_columns(columns, name, oid),
        DeparseScope::Value(ty) => Scope::for_domain_check(ty),
    }
}

/// Creates a binder for deparsing. An expression that refers only to its own row needs no database.
fn binder<'a>(cx: &EvalCx<'a>, state: &Arc<CatalogSnapshot>) -> SqlResult<Binder<'a>> {
    match cx.db {
        Some(db) => Binder::new(db, cx.ctx, state.clone(), &[]),
        None => Ok(Binder::detached(cx.ctx, state.clone())),
    }
}

/// Deparses an expression that is stored in the catalog.
pub(crate) fn expression(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    over: DeparseScope<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<String> {
    Ok(deparse_standalone(cx, state, over, text, pretty)?.0)
}

/// Deparses an index key expression. It is parenthesized unless it looks like a function call.
pub(crate) fn index_key(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    over: DeparseScope<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<String> {
    let (text, is_call) = deparse_standalone(cx, state, over, text, pretty)?;
    Ok(if is_call { text } else { format!("({text})") })
}

/// Deparses the default of a domain or parameter of type `ty`.
pub(crate) fn value(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    text: &str,
    ty: SqlType,
) -> SqlResult<String> {
    let expr = stored_expr::parse_stored_expression(&sextant_functions::with_literal_type(state, text, ty))?;
    let notes = binder(cx, state)?.notes_of_expression(&expr, &Scope::default())?;
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty: false, wrap: 0 });
    deparser.open(&[], Vec::new());
    let mut term = deparser.term(&expr);
    // No cast can name these types: a polymorphic NULL takes its type from each call, and the type of a nested
    // array does not show its domain.
    if let Kind::Constant(value, true) = &term.kind
        && (value.is_null() && is_polymorphic(ty) || ty.is_nested_array())
    {
        term.ty = SqlType::UNKNOWN;
    }
    deparser.write(&term, false);
    Ok(deparser.text)
}

/// Deparses the WHEN condition of a trigger on `relation`.
pub(crate) fn trigger_condition(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    relation: &Relation,
    text: &str,
    pretty: bool,
) -> SqlResult<String> {
    let (expr, columns) = (stored_expr::parse_stored_expression(text)?, relation.columns());
    let mut binder = binder(cx, state)?;
    let notes = binder.notes_of_expression(&expr, &binder.trigger_scope(relation.oid()))?;
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty, wrap: 0 });
    deparser
        .open(&[], ["old", "new"].map(|name| RangeEntry::table_row(name, relation.oid(), columns)).into());
    deparser.levels[0].visible.extend([0, 1]);
    Ok(deparser.alone(&expr).0)
}

/// Deparses the condition of a row security policy.
pub(crate) fn policy(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    table: &Arc<TableInfo>,
    condition: &PolicyCondition,
    pretty: bool,
) -> SqlResult<String> {
    let (expr, name) = condition.definition.policy_condition()?;
    // Parse the expression again to obtain source positions.
    let expr = stored_expr::parse_stored_expression(&expr.to_string())?;
    let (notes, columns) = binder(cx, state)?.notes_of_policy(table, condition, &expr)?;
    let row = RangeEntry { name: Some(table.name.clone()), ..RangeEntry::row(name, table.oid, columns) };
    Ok(over_row(cx, state, notes, (row, &expr), pretty).0)
}

/// Deparses a constant, with a cast if its type would otherwise be ambiguous.
pub(crate) fn constant(cx: &EvalCx<'_>, state: &Arc<CatalogSnapshot>, value: &Datum, ty: SqlType) -> String {
    let mut deparser = Deparser::new(cx, state, DeparseNotes::default(), Style { pretty: false, wrap: 0 });
    deparser.constant_with_typmod(value, ty, LiteralCast::Needed);
    deparser.text
}

fn deparse_standalone(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    over: DeparseScope<'_>,
    text: &str,
    pretty: bool,
) -> SqlResult<(String, bool)> {
    let expr = stored_expr::parse_stored_expression(text)?;
    let notes = binder(cx, state)?.notes_of_expression(&expr, &scope_of(over))?;
    if let DeparseScope::Columns(oid, name, columns) = over {
        let row = RangeEntry::table_row(name, oid, columns);
        return Ok(over_row(cx, state, notes, (row, &expr), pretty));
    }
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty, wrap: 0 });
    deparser.is_of_domain = true;
    Ok(deparser.alone(&expr))
}

fn over_row(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    notes: DeparseNotes,
    (row, expr): (RangeEntry, &ast::Expr),
    pretty: bool,
) -> (String, bool) {
    let mut deparser = Deparser::new(cx, state, notes, Style { pretty, wrap: 0 });
    deparser.open(&[], vec![row]);
    deparser.levels[0].visible.push(0);
    deparser.is_qualified = false;
    deparser.alone(expr)
}

impl Deparser<'_> {
    /// Returns the text of an expression, and whether it looks like a function call.
    fn alone(mut self, expr: &ast::Expr) -> (String, bool) {
        let term = self.term(expr);
        self.write(&term, false);
        (self.text, is_call(&term))
    }
}

fn is_call(term: &Term<'_>) -> bool {
    matches!(term.kind, Kind::Call(_) | Kind::SpecialSyntax(..) | Kind::List(..) | Kind::Word(_))
}
