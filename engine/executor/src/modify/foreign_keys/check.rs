//! Foreign key checks: that a referenced key exists, and that a removed key is no longer referenced.

use sextant_catalog::{ForeignAction, TableInfo, stored};
use sextant_expr::rel::RowLocking;
use sextant_query::bind::ForeignKeyLink;
use sextant_tables::table::RowId;
use sextant_tables::txn::{LockWait, RowLock, Snapshot, TxnError};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate, to_text};

use super::rows::{child_rows, parent_rows, same_key};
use crate::ExecCx;
use crate::lock::lock_row;

type Rows = Vec<(RowId, Vec<Datum>)>;

/// Returns the key that a referencing row requires in the referenced table, or `None` if the key contains a NULL. Under MATCH
/// FULL, a partly NULL key is an error.
pub fn referenced_key(link: &ForeignKeyLink, row: &[Datum]) -> SqlResult<Option<Vec<Datum>>> {
    let key = link.key_from_referencing_row(row)?;
    if is_exempt(link, &key) {
        return Ok(None);
    }
    reject_partly_null(link, &key)?;
    Ok(Some(key))
}

/// Whether the NULLs in a referencing key exempt it from the constraint.
pub(super) fn is_exempt(link: &ForeignKeyLink, key: &[Datum]) -> bool {
    if link.foreign_key.full { key.iter().all(Datum::is_null) } else { key.iter().any(Datum::is_null) }
}

/// Fails with `23503` if a key that is not exempt contains a NULL.
fn reject_partly_null(link: &ForeignKeyLink, key: &[Datum]) -> SqlResult<()> {
    if key.iter().any(Datum::is_null) {
        let mixed = "MATCH FULL does not allow mixing of null and nonnull key values.";
        return Err(refers_to_nothing(link).detail(mixed));
    }
    Ok(())
}

/// Fails with `23503` if the snapshot sees no referenced row with this key. Takes no locks.
pub async fn check_key_visible(link: &ForeignKeyLink, key: &[Datum], snapshot: &Snapshot) -> SqlResult<()> {
    match find_parent(link, key, snapshot).await? {
        Some(_) => Ok(()),
        None => Err(not_there(link, key)),
    }
}

/// Finds the referenced row with this key, and the foreign key link to the table that holds it. Other partitions are searched only
/// if the expected one lacks the key.
async fn find_parent<'l>(
    link: &'l ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
) -> SqlResult<Option<(&'l ForeignKeyLink, Rows)>> {
    let expected = link.link_for_key(key);
    let others =
        link.partition_links().filter(move |other| !expected.is_some_and(|own| std::ptr::eq(own, *other)));
    for holder in expected.into_iter().chain(others) {
        let rows = parent_rows(holder, key, snapshot).await?;
        if !rows.is_empty() {
            return Ok(Some((holder, rows)));
        }
    }
    Ok(None)
}

/// Locks the referenced row with this key FOR KEY SHARE. Fails with `23503` if there is no such row.
pub(super) async fn lock_referenced_row(
    of: &ForeignKeyLink,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    reject_partly_null(of, key)?;
    // As in PostgreSQL, a transaction at REPEATABLE READ or above can reference only rows that its snapshot sees.
    let snapshot = if cx.txn.isolation().uses_transaction_snapshot() {
        cx.txn.snapshot()
    } else {
        cx.txn.unbounded_snapshot()
    };
    let Some((link, found)) = find_parent(of, key, &snapshot).await? else { return Err(not_there(of, key)) };
    let parent = &link.referenced_table;
    let locking = RowLocking {
        lock: RowLock::KeyShare,
        wait_policy: LockWait::Block,
        skip_locked: false,
        skip_updated: false,
    };
    let mut bytes = Vec::new();
    // An old snapshot may see both a row that has since been deleted and the transaction's own row with the same key. Locking the
    // deleted one raises the serialization failure.
    let mut is_present = false;
    for (id, _) in found {
        if lock_row(cx, parent, locking, id, &mut bytes).await?.is_some() {
            let wanted = |n| link.foreign_key.parent_columns.contains(&n);
            let row = stored::decode(parent, id, &bytes, wanted).await?;
            is_present |= same_key(link, &link.key_from_referenced_row(&row), key);
        }
    }
    if is_present { Ok(()) } else { Err(not_there(of, key)) }
}

/// The deferred form of [`lock_referenced_row`], for a key that an earlier statement inserted. The check passes if the referencing
/// rows have since been deleted. If the referencing columns have an index, those rows are looked up first, which avoids a lock
/// wait. Otherwise they are looked up only if the referenced key is missing.
pub(crate) async fn lock_referenced_row_if_used(
    link: &ForeignKeyLink,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    if link.referencing_index.is_some() && !is_referenced(link, key, cx).await? {
        return Ok(());
    }
    lock_referenced_row_or_check_unused(link, key, cx).await
}

/// Like [`lock_referenced_row`], but accepts a missing key that no row references any longer.
pub(super) async fn lock_referenced_row_or_check_unused(
    link: &ForeignKeyLink,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let Err(error) = lock_referenced_row(link, key, cx).await else { return Ok(()) };
    if error.sqlstate != sqlstate::FOREIGN_KEY_VIOLATION || is_referenced(link, key, cx).await? {
        return Err(error);
    }
    Ok(())
}

async fn is_referenced(link: &ForeignKeyLink, key: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    let newest = cx.txn.unbounded_snapshot();
    Ok(!child_rows(link, key, &newest, 1).await?.is_empty())
}

/// Fails with `23503` if a row still references a key that was deleted or updated.
pub async fn check_not_referenced(
    link: &ForeignKeyLink,
    key: &[Datum],
    action: ForeignAction,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let newest = cx.txn.unbounded_snapshot();
    if action == ForeignAction::NoAction && !parent_rows(link, key, &newest).await?.is_empty() {
        return Ok(());
    }
    let child = &link.referencing_table;
    let mut bytes = Vec::new();
    loop {
        let newest = cx.txn.unbounded_snapshot();
        let Some((id, _)) = child_rows(link, key, &newest, 1).await?.pop() else { return Ok(()) };
        // Wait for any transaction that is deleting the referencing row.
        let mark = cx.txn.lock_count();
        cx.txn.lock_row_id(child.oid, id.0, RowLock::KeyShare, LockWait::Block).await?;
        let refers = child.store.get(&newest, id, &mut bytes).await? && {
            let wanted = |n| link.foreign_key.columns.contains(&n);
            let row = stored::decode(child, id, &bytes, wanted).await?;
            same_key(link, &link.key_from_referencing_row(&row)?, key)
        };
        if refers {
            return Err(still_needed(link, key));
        }
        cx.txn.release_locks_since(mark);
        if cx.txn.isolation().uses_transaction_snapshot() {
            return Err(TxnError::Serialization.into());
        }
    }
}

/// Formats a key as `(a, b)=(1, 2)`, using the column names of `table`.
fn shown(link: &ForeignKeyLink, table: &TableInfo, key: &[Datum]) -> String {
    let own = std::ptr::eq(table, &*link.referencing_table);
    let columns = if own { &link.foreign_key.columns } else { &link.foreign_key.parent_columns };
    let names: Vec<&str> = columns.iter().map(|n| table.columns[*n].name.as_str()).collect();
    let plain = FormatContext::default();
    let text = |(value, n): (&Datum, &usize)| to_text(value, table.columns[*n].ty, &plain);
    let values: Vec<String> = key.iter().zip(columns).map(text).collect();
    format!("({})=({})", names.join(", "), values.join(", "))
}

fn refers_to_nothing(link: &ForeignKeyLink) -> SqlError {
    let (table, name) = (&link.referencing_table.name, &link.foreign_key.name);
    of_child(
        link,
        format!("insert or update on table \"{table}\" violates foreign key constraint \"{name}\""),
    )
}

fn not_there(link: &ForeignKeyLink, key: &[Datum]) -> SqlError {
    let (key, parent) = (shown(link, &link.referencing_table, key), &link.referenced_table.name);
    refers_to_nothing(link)
        .detail(format!("Key is not present in table \"{parent}\"."))
        .row_detail(link.referencing_table.oid, format!("Key {key} is not present in table \"{parent}\"."))
}

fn still_needed(link: &ForeignKeyLink, key: &[Datum]) -> SqlError {
    let (parent, child, name) =
        (&link.referenced_table.name, &link.referencing_table.name, &link.foreign_key.name);
    let message = format!(
        "update or delete on table \"{parent}\" violates foreign key constraint \"{name}\" on table \"{child}\""
    );
    let key = shown(link, &link.referenced_table, key);
    of_child(link, message).detail(format!("Key is still referenced from table \"{child}\".")).row_detail(
        link.referenced_table.oid,
        format!("Key {key} is still referenced from table \"{child}\"."),
    )
}

fn of_child(link: &ForeignKeyLink, message: String) -> SqlError {
    SqlError::new(sqlstate::FOREIGN_KEY_VIOLATION, message)
        .schema(link.referencing_table.schema.clone())
        .table(link.referencing_table.name.clone())
        .constraint(link.foreign_key.name.clone())
}
