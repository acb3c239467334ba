//! Keeps the columns of a table fixed while an index passes its whole row to a function. Readers compute a
//! row's key again, so a key that changed with the columns would hide the row.

use sextant_catalog::{CatalogSnapshot, IndexColumn, IndexInfo, TableInfo};
use sextant_expr::immutable::index_expr_tree;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

fn fields(table: &TableInfo) -> Vec<(usize, &str, SqlType)> {
    table.live_columns().map(|(n, column)| (n, column.name.as_str(), column.ty)).collect()
}

fn uses_whole_row(index: &IndexInfo, view: &CatalogSnapshot) -> bool {
    let mut keys = index.columns.iter().filter_map(IndexColumn::expression).chain(&index.predicate);
    keys.any(|key| index_expr_tree(key).relations_of_rows(view).contains(&index.table))
}

/// Fails with 0A000 if `oid` is a table with such an index, and a statement has changed its columns.
pub(crate) fn refuse_changed_row(
    oid: u32,
    before: &CatalogSnapshot,
    after: &CatalogSnapshot,
) -> SqlResult<()> {
    if let (Some(old), Some(new)) = (before.table(oid), after.table(oid))
        && let Some(index) = old.indexes.iter().find(|index| uses_whole_row(index, before))
        && fields(old) != fields(new)
    {
        let message = format!(
            "cannot change the columns of table \"{}\" because index \"{}\" uses its whole row",
            old.name, index.name
        );
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Drop the index, and create it again afterwards."));
    }
    Ok(())
}
