//! Constructors for the syntax tree nodes that the rewriter builds.

use sextant_catalog::ColumnInfo;
use sextant_parser::ast::{
    Alias, Expr, ExprKind, FromItem, Literal, Query, QueryBody, Select, SourcePosition, Target, TypeName,
};
use sextant_values::{SqlType, oids};

use crate::bind::ASSIGNMENT_CAST;

pub(super) const NOWHERE: SourcePosition = SourcePosition(0);

pub(super) fn expr(kind: ExprKind) -> Expr {
    Expr { kind, at: NOWHERE }
}

pub(super) fn column(table: &str, name: &str) -> Expr {
    expr(ExprKind::Column(vec![table.to_owned(), name.to_owned()]))
}

pub(super) fn null() -> Expr {
    expr(ExprKind::Literal(Literal::Null))
}

pub(super) fn target(value: Expr, alias: Option<String>) -> Target {
    Target { value, alias }
}

pub(super) fn query(body: QueryBody) -> Query {
    Query {
        with: None,
        body,
        order_by: Vec::new(),
        limit: None,
        offset: None,
        locking: Vec::new(),
        at: NOWHERE,
    }
}

pub(super) fn select(targets: Vec<Target>, from: Vec<FromItem>, filter: Option<Expr>) -> Query {
    query(QueryBody::Select(Box::new(Select { targets, from, filter, ..Select::default() })))
}

pub(super) fn item(query: Query, name: &str, columns: Vec<String>) -> FromItem {
    let alias = Some(Alias { name: name.to_owned(), columns });
    FromItem::Query { lateral: false, query: Box::new(query), alias, at: NOWHERE }
}

pub(super) fn lateral_item(query: Query, name: &str) -> FromItem {
    let alias = Some(Alias { name: name.to_owned(), columns: Vec::new() });
    FromItem::Query { lateral: true, query: Box::new(query), alias, at: NOWHERE }
}

pub(super) fn both(a: Option<Expr>, b: Option<Expr>) -> Option<Expr> {
    match (a, b) {
        (Some(a), Some(b)) => Some(expr(ExprKind::And(vec![a, b]))),
        (a, b) => a.or(b),
    }
}

/// Casts a value to a column's type, so that expressions that use it see that type.
pub(super) fn typed(value: Expr, column: &ColumnInfo) -> Expr {
    match type_of(column) {
        Some(ty) => expr(ExprKind::Cast { arg: Box::new(value), ty: Box::new(ty) }),
        None => value,
    }
}

/// Coerces a value as an assignment to the column would, except for the column's type modifier.
pub(super) fn assignment_cast(value: Expr, column: &ColumnInfo) -> Expr {
    let mut cast = typed(value, column);
    if let (ExprKind::Cast { ty, .. }, Some(_)) = (&mut cast.kind, &column.declared) {
        ty.name.parts.insert(0, ASSIGNMENT_CAST.to_owned());
    }
    cast
}

fn type_of(column: &ColumnInfo) -> Option<TypeName> {
    let text = match &column.declared {
        Some(info) if info.is_element_of(column.ty) => format!("pg_type.\"{}\"[]", info.oid),
        Some(info) => format!("pg_type.\"{}\"", info.oid),
        // Use the type names that imply no length: plain `character` would mean `character(1)`.
        None => match (column.ty.element().unwrap_or(column.ty).oid, column.ty.is_array()) {
            (oids::BPCHAR, false) => "bpchar".to_owned(),
            (oids::BPCHAR, true) => "bpchar[]".to_owned(),
            (oids::BIT, false) => "pg_catalog.\"bit\"".to_owned(),
            (oids::BIT, true) => "pg_catalog.\"bit\"[]".to_owned(),
            _ if SqlType::from_oid(column.ty.oid).is_some() => {
                column.ty.without_modifier().name_with_modifier()
            }
            _ => return None,
        },
    };
    sextant_parser::parse_types(&text).ok()?.into_iter().next()
}
