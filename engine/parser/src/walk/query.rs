//! Traverses queries.

use super::expr::{call, expression, expressions, from_functions, optional, type_name, window, xml_table};
use super::write::statement;
use super::{Clause, Node, Visit};
use crate::ast::{
    ColumnDeclaration, Distinct, FromItem, GroupingItem, JoinCondition, Query, QueryBody, Select, SortBy,
    Target, With,
};

/// Visits all nodes in a query.
pub(super) fn query(query: &mut Query, visit: &mut Visit<'_>) {
    (visit.clause)(Clause::Query(query));
    with(query.with.as_mut(), visit);
    match &mut query.body {
        QueryBody::Select(inner) => select(inner, visit),
        QueryBody::Values(rows) => rows.iter_mut().for_each(|row| expressions(row, visit)),
        QueryBody::SetOperations { first, rest } => {
            self::query(first, visit);
            rest.iter_mut().for_each(|operation| self::query(&mut operation.right, visit));
        }
    }
    sort_by(&mut query.order_by, visit);
    optional(query.limit.as_mut().and_then(|limit| limit.count.as_mut()), visit);
    optional(query.offset.as_deref_mut(), visit);
}

pub(super) fn with(with: Option<&mut With>, visit: &mut Visit<'_>) {
    for table in with.into_iter().flat_map(|with| &mut with.queries) {
        statement(&mut table.statement, visit);
        if let Some((value, default)) = table.cycle.as_mut().and_then(|cycle| cycle.values.as_deref_mut()) {
            expression(value, visit);
            expression(default, visit);
        }
    }
}

fn select(select: &mut Select, visit: &mut Visit<'_>) {
    if let Some(Distinct::On(keys)) = &mut select.distinct {
        expressions(keys, visit);
    }
    targets(&mut select.targets, visit);
    from(&mut select.from, visit);
    optional(select.filter.as_mut(), visit);
    if let Some(group_by) = &mut select.group_by {
        grouping(&mut group_by.items, visit);
    }
    optional(select.having.as_mut(), visit);
    select.windows.iter_mut().for_each(|(_, inner)| window(inner, visit));
}

fn grouping(items: &mut [GroupingItem], visit: &mut Visit<'_>) {
    for item in items {
        match item {
            GroupingItem::Expr(expr) => expression(expr, visit),
            GroupingItem::Empty => {}
            GroupingItem::Rollup(list) | GroupingItem::Cube(list) => expressions(list, visit),
            GroupingItem::Sets(sets) => grouping(sets, visit),
        }
    }
}

pub(super) fn targets(targets: &mut [Target], visit: &mut Visit<'_>) {
    targets.iter_mut().for_each(|target| expression(&mut target.value, visit));
}

pub(super) fn sort_by(keys: &mut [SortBy], visit: &mut Visit<'_>) {
    keys.iter_mut().for_each(|key| expression(&mut key.value, visit));
}

pub(super) fn from_columns(columns: &mut [ColumnDeclaration], visit: &mut Visit<'_>) {
    columns.iter_mut().for_each(|column| type_name(&mut column.ty, visit));
}

pub(super) fn from(items: &mut [FromItem], visit: &mut Visit<'_>) {
    items.iter_mut().for_each(|item| from_item(item, visit));
}

pub(super) fn from_item(item: &mut FromItem, visit: &mut Visit<'_>) {
    (visit.clause)(Clause::FromItem(item));
    match item {
        FromItem::Table { relation, sample, .. } => {
            (visit.node)(Node::Relation(&mut relation.name));
            if let Some(sample) = sample {
                call(&mut sample.method, visit);
                optional(sample.seed.as_mut(), visit);
            }
        }
        FromItem::Function { functions, columns, .. } => {
            from_functions(functions, visit);
            from_columns(columns, visit);
        }
        FromItem::XmlTable(table) => xml_table(table, visit),
        FromItem::Query { query: inner, .. } => query(inner, visit),
        FromItem::Join { left, right, condition, .. } => {
            from_item(left, visit);
            from_item(right, visit);
            if let JoinCondition::On(condition) = condition {
                expression(condition, visit);
            }
        }
    }
}
