//! Constructors for syntax trees. Generated statements are built with these, so that no name or value needs
//! quoting.

use crate::ast::{
    Alias, Argument, Expr, ExprKind, FromItem, FunctionCall, InfixOperation, Literal, ObjectName, Operator,
    QuantifiedComparison, QuantifiedOperand, Query, QueryBody, Select, SourcePosition, Statement, Target,
    TypeName,
};

/// The position of a node that has no source text.
pub const NOWHERE: SourcePosition = SourcePosition(0);

/// Returns an expression without a position.
pub fn expr(kind: ExprKind) -> Expr {
    Expr { kind, at: NOWHERE }
}

/// Returns `table.name`.
pub fn column(table: &str, name: &str) -> Expr {
    expr(ExprKind::Column(vec![table.to_owned(), name.to_owned()]))
}

/// Returns `NULL`.
pub fn null() -> Expr {
    expr(ExprKind::Literal(Literal::Null))
}

/// Returns an item of a select list.
pub fn target(value: Expr, alias: Option<String>) -> Target {
    Target { value, alias }
}

/// Returns a query without further clauses.
pub fn query(body: QueryBody) -> Query {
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

/// Returns `SELECT targets FROM from WHERE filter`.
pub fn select(targets: Vec<Target>, from: Vec<FromItem>, filter: Option<Expr>) -> Query {
    query(QueryBody::Select(Box::new(Select { targets, from, filter, ..Select::default() })))
}

/// Returns the FROM item `(query) AS name(columns)`.
pub fn item(query: Query, name: &str, columns: Vec<String>) -> FromItem {
    let alias = Some(Alias { name: name.to_owned(), columns });
    FromItem::Query { lateral: false, query: Box::new(query), alias, at: NOWHERE }
}

/// Returns the FROM item `LATERAL (query) AS name`.
pub fn lateral_item(query: Query, name: &str) -> FromItem {
    let alias = Some(Alias { name: name.to_owned(), columns: Vec::new() });
    FromItem::Query { lateral: true, query: Box::new(query), alias, at: NOWHERE }
}

/// Combines two optional conditions with AND.
pub fn both(a: Option<Expr>, b: Option<Expr>) -> Option<Expr> {
    match (a, b) {
        (Some(a), Some(b)) => Some(expr(ExprKind::And(vec![a, b]))),
        (a, b) => a.or(b),
    }
}

/// Returns the statement `SELECT value`.
pub fn select_value(value: Expr) -> Statement {
    let at = value.at;
    Statement::Query(Box::new(Query { at, ..select(vec![target(value, None)], Vec::new(), None) }))
}

/// Returns a string literal.
pub fn string(text: &str) -> Expr {
    expr(ExprKind::Literal(Literal::String(text.to_owned())))
}

/// Returns an integer literal.
pub fn integer(value: i32) -> Expr {
    expr(ExprKind::Literal(Literal::Integer(value)))
}

/// Returns `TRUE` or `FALSE`.
pub fn boolean(value: bool) -> Expr {
    expr(ExprKind::Literal(Literal::Bool(value)))
}

/// Returns `$number`.
pub fn parameter(number: u32) -> Expr {
    expr(ExprKind::Parameter(number))
}

/// Returns `ROW(fields)`.
pub fn row(fields: Vec<Expr>) -> Expr {
    expr(ExprKind::Row { fields, explicit: true })
}

/// Returns a name with these parts, outermost first.
pub fn name(parts: &[&str]) -> ObjectName {
    ObjectName { parts: parts.iter().map(|part| (*part).to_owned()).collect(), at: NOWHERE }
}

/// Returns the name of a type without modifiers.
pub fn type_name(parts: &[&str]) -> TypeName {
    TypeName {
        name: name(parts),
        modifiers: Vec::new(),
        interval: None,
        array_bounds: Vec::new(),
        set_of: false,
        of_column: false,
    }
}

/// Returns `value::ty`.
pub fn cast(value: Expr, ty: TypeName) -> Expr {
    expr(ExprKind::Cast { arg: Box::new(value), ty: Box::new(ty) })
}

/// Returns a call of a function in `pg_catalog`, whose meaning does not depend on the search path.
pub fn builtin_call(function: &str, args: Vec<Expr>) -> Expr {
    expr(ExprKind::Call(Box::new(FunctionCall {
        name: name(&["pg_catalog", function]),
        args: args.into_iter().map(|value| Argument { name: None, value, at: NOWHERE }).collect(),
        star: false,
        variadic: false,
        distinct: false,
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter: None,
        over: None,
        spelled: None,
    })))
}

fn operator(symbol: &str) -> Operator {
    Operator { qualifier: Vec::new(), symbol: symbol.to_owned().into() }
}

/// Returns `left symbol right`.
pub fn infix(left: Expr, symbol: &str, right: Expr) -> Expr {
    let operation = InfixOperation { op: operator(symbol), at: NOWHERE, right };
    expr(ExprKind::Infix { first: Box::new(left), rest: vec![operation] })
}

/// Returns `left = ANY (array)`.
pub fn equals_any(left: Expr, array: Expr) -> Expr {
    let right = QuantifiedOperand::Array(Box::new(array));
    expr(ExprKind::Quantified(Box::new(QuantifiedComparison { left, op: operator("="), all: false, right })))
}
