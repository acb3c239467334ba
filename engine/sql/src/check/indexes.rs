//! Checks a row against the indexes of its table: a search must find each of its keys, and keys of unique indexes must be unique.
//!
//! An index entry without a row is not corruption. Entries are hints that readers verify, and vacuum removes stale ones later.

use std::ops::Bound;

use sextant_catalog::{IndexInfo, TableInfo, find_excluding_row, quote_if_needed, relation, stored};
use sextant_executor::ExecCx;
use sextant_expr::immutable::has_repeatable_keys;
use sextant_pages::btree::Direction;
use sextant_tables::table::{IndexScan, RowBatch, RowId};
use sextant_tables::txn::{Snapshot, TableLock};
use sextant_values::{Datum, SqlResult};

use super::rows::{CheckedTable, Row, RowAddress, violation};
use super::{Finding, describe};
use crate::prepare::lock_tables;

/// Reports the indexes of a table that were built with other rules.
pub(super) fn outdated(table: &TableInfo) -> Vec<Finding> {
    let finding = |index: &IndexInfo| {
        let name = format!("{}.{}", quote_if_needed(&table.schema), quote_if_needed(&index.name));
        let needed = index.missing_rule_versions().collect::<Vec<_>>().join(", ");
        let has_constraint = index.unique || index.exclusion.is_some();
        let risk = if has_constraint { " Its constraint may miss conflicts with older rows." } else { "" };
        Finding {
            kind: "outdated_index",
            object: format!("index {name}"),
            problem: format!(
                "was built with other rules than this version's ({needed}). Queries are correct, but do not use it.{risk}"
            ),
            repair: format!("REINDEX INDEX {name};"),
            ..Finding::default()
        }
    };
    let stored = table.indexes.iter().filter(|index| index.valid && table.partitioning.is_none());
    stored.filter(|index| index.is_outdated()).map(|index| finding(index)).collect()
}

pub(super) async fn check(
    of: &CheckedTable,
    row: Row<'_>,
    findings: &mut Vec<Finding>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let table = &of.table;
    let is_checked = |index: &IndexInfo| index.valid && !index.is_outdated() && has_repeatable_keys(index);
    for index in table.indexes.iter().filter(|index| is_checked(index)) {
        let name = || format!("{}.{}", quote_if_needed(&table.schema), quote_if_needed(&index.name));
        let mut key = Vec::new();
        let keys = index
            .encode_key(row.values, &mut key)
            .and_then(|has_null| Ok((has_null, index.method_keys(table, row.values)?)));
        // The body of a function fails with these classes only when it runs.
        let is_in_body =
            |sqlstate: &str| ["0A", "20", "21", "2F", "42"].iter().any(|class| sqlstate.starts_with(class));
        let keys = match keys {
            Err(error) if is_in_body(error.sqlstate) => {
                let problem =
                    format!("correct the function of index {} first, which fails: {}", name(), error.message);
                let repair = format!("REINDEX INDEX {};", name());
                findings.push(of.finding("missing_index_entry", row.at, problem, repair));
                continue;
            }
            keys => violation(keys)?,
        };
        let (has_null, mut keys) = match keys {
            Ok(keys) => keys,
            Err(error) => {
                let problem =
                    format!("the row's key for index {} cannot be computed: {}", name(), error.message);
                findings.push(of.bad_row("missing_index_entry", row.at, problem));
                continue;
            }
        };
        keys.extend(has_null.map(|_| key.clone()));
        let mut is_indexed = true;
        for key in keys {
            is_indexed = is_indexed && index.store.has_entry(&table.store, &key, row.at.id).await?;
        }
        // Of two conflicting rows that are both in the index, only the one with the higher row ID is reported. A conflict with a row
        // that another repair deletes or changes is not reported.
        let mut conflict = None;
        if index.unique && has_null == Some(false) {
            for other in rows_with_key(table, index, &key, cx.snapshot).await? {
                if (other < row.at.id || !is_indexed && other != row.at.id)
                    && of.is_kept(other, row, cx).await?
                {
                    let violation = describe(&relation::unique_violation(table, index, row.values));
                    let other = RowAddress::of(table, other, cx.snapshot).await?.ctid();
                    conflict = Some(("duplicate_key", format!("{violation} The other row is {other}.")));
                    break;
                }
            }
        }
        if let Some(other) =
            find_excluding_row((table, index), (row.at.id, row.values), is_indexed, cx.snapshot).await?
            && of.is_kept(other, row, cx).await?
        {
            let constraint = quote_if_needed(&index.name);
            let other = RowAddress::of(table, other, cx.snapshot).await?.ctid();
            let problem = format!("row conflicts with row {other} under exclusion constraint {constraint}");
            conflict = Some(("exclusion_violation", problem));
        }
        if let Some((kind, problem)) = conflict {
            findings.push(of.bad_row(kind, row.at, problem));
        } else if !is_indexed {
            let problem = format!("a search of index {} does not find this row", name());
            let repair = format!("REINDEX INDEX {};", name());
            let finding = of.finding("missing_index_entry", row.at, problem, repair);
            findings.push(Finding { only_indexes_row: true, ..finding });
        } else if let Some(covering) = table.covering_index(index)
            && table
                .store
                .is_wrongly_trusted(cx.snapshot, &covering, row.at.id, |value| {
                    table.reencode_included(index, value)
                })
                .await?
        {
            let problem = format!("an index-only scan of index {} may return old values of this row", name());
            let finding =
                of.finding("stale_index_entry", row.at, problem, format!("REINDEX INDEX {};", name()));
            findings.push(Finding { only_indexes_row: true, ..finding });
        }
    }
    Ok(())
}

/// Returns the rows of `table` that have a unique key of `row`, each with the name of the index.
pub(super) async fn duplicates<'t>(
    table: &'t TableInfo,
    row: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<(&'t str, RowId)>> {
    lock_tables(cx.txn, &[(table.oid, TableLock::AccessShare)]).await?;
    cx.db.catalog.wait_for_rebuilt_indexes(cx.txn).await;
    let (now, mut found) = (cx.db.catalog.view(Some(cx.txn)), Vec::new());
    for index in table.indexes.iter().filter(|index| index.unique && index.supports_key_lookup()) {
        // Skip the index if DDL replaced it before the lock was granted.
        let is_current = |now: &IndexInfo| now.store.tree.root == index.store.tree.root;
        let is_current =
            now.table(table.oid).is_some_and(|now| now.indexes.iter().any(|one| is_current(one)));
        let mut key = Vec::new();
        if is_current && index.encode_key(row, &mut key) == Ok(Some(false)) {
            let rows = rows_with_key(table, index, &key, cx.snapshot).await?;
            found.extend(rows.into_iter().map(|id| (index.name.as_str(), id)));
        }
    }
    Ok(found)
}

/// Returns the row IDs of all index entries with this key.
async fn entries(
    table: &TableInfo,
    index: &IndexInfo,
    key: Vec<u8>,
    snapshot: &Snapshot,
) -> SqlResult<Vec<RowId>> {
    let (from, to) = (Bound::Included(key.clone()), Bound::Included(key));
    let mut scan =
        IndexScan::new(snapshot, &index.store, from, to, Direction::Forward).with_complete_bounds(true);
    let (mut batch, mut rows) = (RowBatch::new(), Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        rows.extend(batch.iter().map(|(id, _)| id));
    }
    Ok(rows)
}

/// Returns the rows visible to `snapshot` that have exactly this key.
async fn rows_with_key(
    table: &TableInfo,
    index: &IndexInfo,
    key: &[u8],
    snapshot: &Snapshot,
) -> SqlResult<Vec<RowId>> {
    let (mut found, mut bytes) = (Vec::new(), Vec::new());
    for id in entries(table, index, key.to_vec(), snapshot).await? {
        if table.store.get(snapshot, id, &mut bytes).await? {
            let row = stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?;
            let mut own = Vec::new();
            if index.encode_key(&row, &mut own).is_ok_and(|has_null| has_null.is_some()) && own == key {
                found.push(id);
            }
        }
    }
    Ok(found)
}
