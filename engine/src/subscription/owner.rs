//! Chooses the role as which a change is applied. A table's triggers, defaults and constraints are its owner's code, which must
//! not get a superuser's privileges. The change itself needs none of that role's privileges.

use sextant_sql::catalog::{CatalogSnapshot, ObjectAddress, PrivilegeSet, TableInfo, should_fire};
use sextant_values::{SqlError, SqlResult, sqlstate};

/// Whether a partition has a trigger or a constraint that `root` lacks, and that a change through `root` would run.
fn has_own_code(view: &CatalogSnapshot, root: &TableInfo, partition: u32) -> bool {
    let is_inherited = |name: &str| root.checks.iter().any(|check| check.name == name);
    view.triggers_on(partition)
        .iter()
        .any(|trigger| should_fire(view.trigger_state(trigger, partition), true))
        || view
            .table(partition)
            .is_some_and(|table| table.checks.iter().any(|check| !is_inherited(&check.name)))
}

/// Returns the table as whose owner a statement on `table` must run, if any.
///
/// # Errors
/// 42501 if one partition's code would run as the owner of another, who has not been allowed to write through `table`.
pub(super) fn untrusted_table(view: &CatalogSnapshot, table: &TableInfo) -> SqlResult<Option<u32>> {
    let owner = |oid: u32| view.owner_of(ObjectAddress::Relation(oid, 0));
    if !view.is_superuser(owner(table.oid)) {
        return Ok(Some(table.oid));
    }
    let mut partitions =
        if table.partitioning.is_some() { view.table_and_descendants(table.oid) } else { Vec::new() };
    partitions.retain(|oid| !view.is_superuser(owner(*oid)));
    let Some(&first) = partitions.first() else { return Ok(None) };
    partitions.retain(|oid| has_own_code(view, table, *oid));
    let chosen = partitions.first().copied().unwrap_or(first);
    if partitions.iter().all(|oid| owner(*oid) == owner(chosen)) {
        return Ok(Some(chosen));
    }
    if view.privileges_on(owner(first), ObjectAddress::Relation(table.oid, 0)).contains(PrivilegeSet::INSERT)
    {
        return Ok(Some(first));
    }
    let message = format!(
        "cannot apply changes to table \"{}.{}\", because partitions of several owners have their own triggers or constraints",
        table.schema, table.name
    );
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
        .detail("No row was changed. The code of one owner would run with the privileges of another.")
        .hint("Give these partitions one owner, or publish them without publish_via_partition_root."))
}
