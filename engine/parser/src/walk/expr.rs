//! Traverses expressions.

use super::query::{from_columns, query, sort_by};
use super::{Node, Visit};
use crate::ast::{
    Expr, ExprKind, FrameBound, FunctionCall, JsonBehavior, JsonCall, JsonFunction, JsonTableColumn,
    OverClause, QuantifiedOperand, Subscript, TypeName, Window, XmlFunction,
};

/// Visits an expression and then its children.
pub(super) fn expression(expr: &mut Expr, visit: &mut Visit<'_>) {
    (visit.node)(Node::Expr(expr));
    match &mut expr.kind {
        ExprKind::Column(_)
        | ExprKind::Star(_)
        | ExprKind::Literal(_)
        | ExprKind::Parameter(_)
        | ExprKind::Keyword(_)
        | ExprKind::Default
        | ExprKind::CurrentOf(_) => {}
        ExprKind::Cast { arg, ty } => {
            expression(arg, visit);
            type_name(ty, visit);
        }
        ExprKind::Unary { arg, .. }
        | ExprKind::Not(arg)
        | ExprKind::IsNull { arg, .. }
        | ExprKind::IsBool { arg, .. }
        | ExprKind::Field { arg, .. }
        | ExprKind::AllFields(arg)
        | ExprKind::Collate { arg, .. } => expression(arg, visit),
        ExprKind::Infix { first, rest } => {
            expression(first, visit);
            rest.iter_mut().for_each(|operation| expression(&mut operation.right, visit));
        }
        ExprKind::And(list)
        | ExprKind::Or(list)
        | ExprKind::Coalesce(list)
        | ExprKind::Greatest(list)
        | ExprKind::Least(list)
        | ExprKind::Grouping(list)
        | ExprKind::Array(list)
        | ExprKind::Row { fields: list, .. } => expressions(list, visit),
        ExprKind::IsDistinct { left, right, .. } | ExprKind::NullIf(left, right) => {
            expression(left, visit);
            expression(right, visit);
        }
        ExprKind::InList { arg, list, .. } => {
            expression(arg, visit);
            expressions(list, visit);
        }
        ExprKind::InQuery { arg, query: inner, .. } => {
            expression(arg, visit);
            query(inner, visit);
        }
        ExprKind::Quantified(comparison) => {
            expression(&mut comparison.left, visit);
            match &mut comparison.right {
                QuantifiedOperand::Array(array) => expression(array, visit),
                QuantifiedOperand::Query(inner) => query(inner, visit),
            }
        }
        ExprKind::ArrayQuery(inner) | ExprKind::Exists(inner) | ExprKind::Subquery(inner) => {
            query(inner, visit);
        }
        _ => rare(&mut expr.kind, visit),
    }
}

/// Visits the children of expression kinds that are rarely nested deeply. This is a separate function to keep the stack frame of
/// `expression` small.
fn rare(kind: &mut ExprKind, visit: &mut Visit<'_>) {
    match kind {
        ExprKind::Between { arg, low, high, .. } => {
            [arg, low, high].into_iter().for_each(|part| expression(part, visit));
        }
        ExprKind::Like { arg, pattern, escape, .. } => {
            [Some(arg), Some(pattern), escape.as_mut()]
                .into_iter()
                .flatten()
                .for_each(|part| expression(part, visit));
        }
        ExprKind::Case { operand, whens, otherwise } => {
            optional(operand.as_deref_mut(), visit);
            for (condition, value) in whens {
                expression(condition, visit);
                expression(value, visit);
            }
            optional(otherwise.as_deref_mut(), visit);
        }
        ExprKind::Subscript { arg, subscripts } => {
            expression(arg, visit);
            subscripts.iter_mut().for_each(|one| subscript(one, visit));
        }
        ExprKind::Call(inner) => call(inner, visit),
        ExprKind::Xml(function) => xml(function, visit),
        ExprKind::Json(call) => json(call, visit),
        _ => {}
    }
}

pub(super) fn expressions(list: &mut [Expr], visit: &mut Visit<'_>) {
    list.iter_mut().for_each(|expr| expression(expr, visit));
}

pub(super) fn optional(expr: Option<&mut Expr>, visit: &mut Visit<'_>) {
    if let Some(expr) = expr {
        expression(expr, visit);
    }
}

pub(super) fn type_name(ty: &mut TypeName, visit: &mut Visit<'_>) {
    (visit.node)(Node::Type(ty));
    expressions(&mut ty.modifiers, visit);
}

pub(super) fn subscript(subscript: &mut Subscript, visit: &mut Visit<'_>) {
    match subscript {
        Subscript::Index(index) => expression(index, visit),
        Subscript::Slice(lower, upper) => {
            optional(lower.as_mut(), visit);
            optional(upper.as_mut(), visit);
        }
    }
}

pub(super) fn call(call: &mut FunctionCall, visit: &mut Visit<'_>) {
    call.args.iter_mut().for_each(|argument| expression(&mut argument.value, visit));
    sort_by(&mut call.order_by, visit);
    sort_by(&mut call.within_group, visit);
    optional(call.filter.as_mut(), visit);
    if let Some(OverClause::Window(inner)) = &mut call.over {
        window(inner, visit);
    }
}

pub(super) fn window(window: &mut Window, visit: &mut Visit<'_>) {
    expressions(&mut window.partition_by, visit);
    sort_by(&mut window.order_by, visit);
    for bound in window.frame.iter_mut().flat_map(|frame| [&mut frame.start, &mut frame.end]) {
        if let FrameBound::Preceding(distance) | FrameBound::Following(distance) = bound {
            expression(distance, visit);
        }
    }
}

fn json(call: &mut JsonCall, visit: &mut Visit<'_>) {
    expressions(&mut call.args, visit);
    call.passing.iter_mut().for_each(|(value, _)| expression(value, visit));
    if let Some(ty) = &mut call.returning {
        type_name(ty, visit);
    }
    for behavior in [&mut call.on_empty, &mut call.on_error] {
        if let Some(JsonBehavior::Default(value)) = behavior {
            expression(value, visit);
        }
    }
    if let JsonFunction::Table(path) = &mut call.function {
        json_columns(&mut path.columns, visit);
    }
}

fn json_columns(columns: &mut [JsonTableColumn], visit: &mut Visit<'_>) {
    for column in columns {
        match column {
            JsonTableColumn::Ordinality(_) => {}
            JsonTableColumn::Value(_, _, call) => json(call, visit),
            JsonTableColumn::Nested(path) => json_columns(&mut path.columns, visit),
        }
    }
}

fn xml(function: &mut XmlFunction, visit: &mut Visit<'_>) {
    match function {
        XmlFunction::Concat(values) => expressions(values, visit),
        XmlFunction::Element { attributes, content, .. } => {
            attributes.iter_mut().for_each(|attribute| expression(&mut attribute.value, visit));
            expressions(content, visit);
        }
        XmlFunction::Forest(attributes) => {
            attributes.iter_mut().for_each(|attribute| expression(&mut attribute.value, visit));
        }
        XmlFunction::Parse { text, .. } => expression(text, visit),
        XmlFunction::ProcessingInstruction { content, .. } => optional(content.as_mut(), visit),
        XmlFunction::Root { value, version, .. } => {
            expression(value, visit);
            optional(version.as_mut(), visit);
        }
        XmlFunction::Serialize { value, ty, .. } => {
            expression(value, visit);
            type_name(ty, visit);
        }
    }
}

/// Visits the expressions and types in an XMLTABLE.
pub(super) fn xml_table(table: &mut crate::ast::XmlTable, visit: &mut Visit<'_>) {
    table.namespaces.iter_mut().for_each(|(uri, _)| expression(uri, visit));
    expression(&mut table.rows, visit);
    expression(&mut table.document, visit);
    for column in &mut table.columns {
        if let Some(ty) = &mut column.ty {
            type_name(ty, visit);
        }
        optional(column.path.as_mut(), visit);
        optional(column.default.as_mut(), visit);
    }
}

/// Visits the functions of a FROM item and their column definitions.
pub(super) fn from_functions(
    functions: &mut [(Expr, Vec<crate::ast::ColumnDeclaration>)],
    visit: &mut Visit<'_>,
) {
    for (function, columns) in functions {
        expression(function, visit);
        from_columns(columns, visit);
    }
}
