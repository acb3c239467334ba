//! Index expressions and partition keys that compute values of a row type. Their results change with the fields of that type.

use std::collections::BTreeSet;

use sextant_catalog::{CatalogSnapshot, IndexColumn, IndexExpr, NameResolver};
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

/// Returns the type of the rows that `expr` itself may create. [`super::holders::is_in_key`] covers the rows in columns.
fn computed_type(view: &CatalogSnapshot, expr: &Expr) -> Option<SqlType> {
    match expr {
        Expr::Const(Datum::Record(row)) => Some(row.shape.ty),
        Expr::Const(Datum::Array(array)) => Some(array.element),
        Expr::Row(shape, _) => Some(shape.ty),
        Expr::Cast(cast) => Some(cast.target_type),
        Expr::Call(call) => Some(call.result_type),
        Expr::Routine(call) => Some(call.callee.result_type),
        Expr::Field(of, n) => {
            let ty = computed_type(view, of).filter(|ty| ty.is_composite())?;
            let shape = NameResolver::new(Some(view), &[]).row_shape(ty.oid)?;
            shape.fields.get(*n).map(|field| field.ty)
        }
        _ => None,
    }
}

/// Whether `expr` computes a row of the composite type or relation `owner`, other than to select one field of it.
fn uses_whole_row(view: &CatalogSnapshot, expr: &Expr, owner: u32) -> bool {
    view.row_types_in(computed_type(view, expr)).contains(&owner) || operands_use_whole_row(view, expr, owner)
}

fn operands_use_whole_row(view: &CatalogSnapshot, expr: &Expr, owner: u32) -> bool {
    let mut is_found = match expr {
        Expr::Field(of, _) if computed_type(view, expr).is_some() => {
            return operands_use_whole_row(view, of, owner);
        }
        Expr::Routine(call) => {
            call.callee.inlined_body.as_ref().is_some_and(|body| operands_use_whole_row(view, body, owner))
        }
        _ => false,
    };
    expr.for_each_child(&mut |operand| is_found = is_found || uses_whole_row(view, operand, owner));
    is_found
}

/// Fails with 0A000 if a key of a table among `users` would change with the fields of the composite type or relation `owner`.
pub(crate) fn refuse_computed_keys(
    view: &CatalogSnapshot,
    owner: u32,
    name: &str,
    users: &BTreeSet<u32>,
) -> SqlResult<()> {
    let would_change = |key: &IndexExpr| uses_whole_row(view, index_expr_tree(key), owner);
    let refused = |user: String| {
        let message =
            format!("cannot change the fields of type \"{name}\" because {user} uses its whole value");
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
    };
    for table in users.iter().filter_map(|oid| view.table(*oid)) {
        let keys = table.partitioning.iter().flat_map(|by| &by.keys);
        if keys.filter_map(IndexColumn::expression).any(|key| would_change(key)) {
            return Err(refused(format!("the partition key of table \"{}\"", table.name))
                .hint("Replace that table with one that has another partition key first."));
        }
        for index in &table.indexes {
            let keys = index.columns.iter().filter_map(IndexColumn::expression);
            if keys.chain(&index.predicate).any(|key| would_change(key)) {
                return Err(refused(format!("index \"{}\"", index.name))
                    .hint("Drop the index first, and create it again afterwards."));
            }
        }
    }
    Ok(())
}
