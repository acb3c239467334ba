//! Traverses data-modifying statements, which can also appear in WITH.

use super::expr::{expression, expressions, optional, subscript};
use super::query::{from, from_item, query, targets, with};
use super::{Node, Visit};
use crate::ast::{
    Assignment, ColumnTarget, ConflictTarget, Delete, IndirectionStep, Insert, Merge, MergeAction,
    OnConflict, Statement, Update,
};

/// Visits all nodes in a query, INSERT, UPDATE, DELETE or MERGE.
pub(super) fn statement(statement: &mut Statement, visit: &mut Visit<'_>) {
    match statement {
        Statement::Query(inner) => query(inner, visit),
        Statement::Insert(inner) => insert(inner, visit),
        Statement::Update(inner) => update(inner, visit),
        Statement::Delete(inner) => delete(inner, visit),
        Statement::Merge(inner) => merge(inner, visit),
        _ => {}
    }
}

fn insert(insert: &mut Insert, visit: &mut Visit<'_>) {
    with(insert.with.as_mut(), visit);
    (visit.node)(Node::Relation(&mut insert.table));
    columns(&mut insert.columns, visit);
    if let Some(source) = &mut insert.source {
        query(source, visit);
    }
    if let Some(conflict) = &mut insert.on_conflict {
        on_conflict(conflict, visit);
    }
    targets(&mut insert.returning, visit);
}

fn on_conflict(conflict: &mut OnConflict, visit: &mut Visit<'_>) {
    if let Some(ConflictTarget::Columns(columns, filter)) = &mut conflict.target {
        columns.iter_mut().for_each(|column| expression(&mut column.value, visit));
        optional(filter.as_mut(), visit);
    }
    if let Some(update) = &mut conflict.update {
        assignments(&mut update.assignments, visit);
        optional(update.filter.as_mut(), visit);
    }
}

fn update(update: &mut Update, visit: &mut Visit<'_>) {
    with(update.with.as_mut(), visit);
    (visit.node)(Node::Relation(&mut update.table.name));
    assignments(&mut update.assignments, visit);
    from(&mut update.from, visit);
    optional(update.filter.as_mut(), visit);
    targets(&mut update.returning, visit);
}

fn delete(delete: &mut Delete, visit: &mut Visit<'_>) {
    with(delete.with.as_mut(), visit);
    (visit.node)(Node::Relation(&mut delete.table.name));
    from(&mut delete.using, visit);
    optional(delete.filter.as_mut(), visit);
    targets(&mut delete.returning, visit);
}

fn merge(merge: &mut Merge, visit: &mut Visit<'_>) {
    with(merge.with.as_mut(), visit);
    (visit.node)(Node::Relation(&mut merge.table.name));
    from_item(&mut merge.source, visit);
    expression(&mut merge.on, visit);
    for when in &mut merge.whens {
        optional(when.condition.as_mut(), visit);
        match &mut when.action {
            MergeAction::Insert { columns: named, values, .. } => {
                columns(named, visit);
                expressions(values.as_deref_mut().unwrap_or_default(), visit);
            }
            MergeAction::Update(list) => assignments(list, visit),
            MergeAction::Delete | MergeAction::Nothing => {}
        }
    }
    targets(&mut merge.returning, visit);
}

fn assignments(assignments: &mut [Assignment], visit: &mut Visit<'_>) {
    for assignment in assignments {
        match assignment {
            Assignment::Column(column, value) => {
                columns(std::slice::from_mut(column), visit);
                expression(value, visit);
            }
            Assignment::Columns(named, value) => {
                columns(named, visit);
                expression(value, visit);
            }
        }
    }
}

fn columns(columns: &mut [ColumnTarget], visit: &mut Visit<'_>) {
    for step in columns.iter_mut().flat_map(|column| &mut column.path) {
        if let IndirectionStep::Subscript(inner) = step {
            subscript(inner, visit);
        }
    }
}
