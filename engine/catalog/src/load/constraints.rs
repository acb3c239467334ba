//! Loads CHECK and FOREIGN KEY constraints from pg_constraint.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_values::{SqlError, SqlResult};

use super::Loader;
use crate::long_names::ShortNames;
use crate::model::{CheckInfo, ConstraintTiming, ForeignAction, ForeignKeyInfo};
use crate::stored_expr::from_stored;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// Returns the CHECK constraints by table OID.
pub(super) fn checks(loader: &Loader<'_>, names: &ShortNames) -> HashMap<u32, Vec<CheckInfo>> {
    let mut by_table: HashMap<u32, Vec<CheckInfo>> = HashMap::new();
    for row in loader
        .rows(&system_tables::PG_CONSTRAINT)
        .filter(|row| row.text("contype") == "c" && row.oid("conrelid") != 0)
    {
        let check = CheckInfo {
            oid: row.oid("oid"),
            name: names.short(row.oid("conrelid"), row.text("conname")),
            condition: from_stored(&row.text("conbin")),
            valid: row.flag("convalidated"),
            alone: row.flag("connoinherit"),
            merged: row.number("coninhcount") > 0,
        };
        by_table.entry(row.oid("conrelid")).or_default().push(check);
    }
    by_table.values_mut().for_each(|checks| checks.sort_by(|a, b| a.name.cmp(&b.name)));
    by_table
}

/// Returns the foreign keys by table OID, oldest first.
pub(super) fn foreign_keys(
    loader: &Loader<'_>,
    names: &ShortNames,
) -> SqlResult<HashMap<u32, Vec<Arc<ForeignKeyInfo>>>> {
    let mut by_table: HashMap<u32, Vec<Arc<ForeignKeyInfo>>> = HashMap::new();
    for row in loader.rows(&system_tables::PG_CONSTRAINT).filter(|row| row.text("contype") == "f") {
        let name = names.short(row.oid("conrelid"), row.text("conname"));
        let action = |column| {
            ForeignAction::from_letter(&row.text(column)).ok_or_else(|| {
                SqlError::corrupt(format!("foreign key \"{name}\" has an unknown referential action"))
            })
        };
        let columns = |column| row.numbers(column).iter().map(|n| (*n - 1).max(0) as usize).collect();
        let key = ForeignKeyInfo {
            oid: row.oid("oid"),
            columns: columns("conkey"),
            parent: row.oid("confrelid"),
            parent_columns: columns("confkey"),
            index: row.oid("conindid"),
            on_delete: action("confdeltype")?,
            set_on_delete: columns("conbin"),
            on_update: action("confupdtype")?,
            full: row.text("confmatchtype") == "f",
            timing: timing(&row),
            valid: row.flag("convalidated"),
            name,
        };
        by_table.entry(row.oid("conrelid")).or_default().push(Arc::new(key));
    }
    by_table.values_mut().for_each(|keys| keys.sort_by_key(|key| key.oid));
    Ok(by_table)
}

pub(super) fn timing(constraint: &SystemRow<'_>) -> ConstraintTiming {
    ConstraintTiming::from_flags(constraint.flag("condeferrable"), constraint.flag("condeferred"))
}
