//! Checks rows against an exclusion constraint, and waits for the transactions on which the result depends.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};

use sextant_tables::table::{OvertakenRows, RowBatch, RowId, TableScan, UndecidedCheck};
use sextant_tables::txn::{LockWait, RowLock, Snapshot, Transaction, TxnError};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate, to_text};

use super::super::index::IndexInfo;
use super::Exclusion;
use super::search::{CheckedRow, Found, Versions};
use crate::model::TableInfo;
use crate::stored;

/// Returns a snapshot that sees all commits and all of the transaction's own changes.
fn newest_snapshot(txn: &mut Transaction) -> Snapshot {
    let mut snapshot = txn.unbounded_snapshot();
    snapshot.command = u32::MAX;
    snapshot
}

impl CheckedRow<'_> {
    /// Searches among the rows that exist or that running transactions may leave.
    async fn search_newest(&self, txn: &mut Transaction, is_stored: bool) -> SqlResult<Found> {
        // An older writer that takes over a prepared transaction knows of its rows only through these locks, which it takes exclusively.
        if !txn.system().pool().has_online_ddl_format() {
            let mut hasher = DefaultHasher::new();
            self.of.prefix(self.index, &self.values).hash(&mut hasher);
            txn.lock_row_id(self.index.oid, hasher.finish(), RowLock::KeyShare, LockWait::Block).await?;
        }
        let snapshot = newest_snapshot(txn);
        loop {
            // A neighbour that changes during the search may have hidden this row from the writer of one that the search missed.
            let start = self.trusts_neighbours().then(|| txn.system().pool().store().last());
            let found = self.search(&snapshot, Versions::Possible, is_stored).await?;
            if start.is_none_or(|start| found.commit <= start) {
                return Ok(found);
            }
        }
    }

    fn undecided<'f>(&self, found: &'f Found) -> UndecidedCheck<'f> {
        let (index, is_deferrable) = (self.index.oid, self.index.timing.is_deferrable());
        UndecidedCheck { index, is_deferrable, command: found.command, rows: &found.undecided }
    }

    /// Searches until the result depends on no running transaction.
    async fn decide(
        &self,
        txn: &mut Transaction,
        is_stored: bool,
        overtaken: &mut OvertakenRows,
    ) -> SqlResult<Found> {
        loop {
            let found = self.search_newest(txn, is_stored).await?;
            if !found.has_own
                || found.other.is_some()
                || self.table.store.overtake_or_wait(txn, self.undecided(&found), overtaken).await?
            {
                return Ok(found);
            }
        }
    }

    async fn refuse_conflict(&self, txn: &Transaction, found: Found) -> SqlResult<()> {
        // The checked row may have been updated or deleted since it was written.
        let Some((_, other)) = found.other.filter(|_| found.has_own) else { return Ok(()) };
        // The error tells the client that the other row exists, so a crash must not be able to lose that row.
        let store = txn.system().pool().store();
        if found.commit > store.vdl() {
            store.durable(found.commit).await.map_err(|error| TxnError::Storage(error.into()))?;
        }
        Err(conflict(self.table, self.index, self.of, &self.values, &other))
    }
}

/// Returns a conflicting row that the snapshot sees: one that was inserted earlier or, if this row is missing from the index, any.
/// Takes no locks.
pub async fn find_excluding_row(
    (table, index): (&TableInfo, &IndexInfo),
    (id, row): (RowId, &[Datum]),
    is_indexed: bool,
    snapshot: &Snapshot,
) -> SqlResult<Option<RowId>> {
    let Some(checked) = CheckedRow::new(table, index, row)? else { return Ok(None) };
    Ok(match checked.search(snapshot, Versions::Visible, is_indexed).await? {
        // Among equal rows, the search treats the first as the checked row.
        Found { own, other: Some((other, _)), .. } if other == id => own,
        Found { other: Some((other, _)), .. } if other < id || !is_indexed => Some(other),
        _ => None,
    })
}

/// Fails with 23P01 if a row that was just written conflicts with another. `is_alone` means that no other transaction can write to
/// the table.
pub async fn check_exclusion(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
    is_alone: bool,
) -> SqlResult<()> {
    let Some(checked) = CheckedRow::new(table, index, row)? else { return Ok(()) };
    let mut overtaken = OvertakenRows::default();
    let found = match is_alone {
        true => checked.search(&newest_snapshot(txn), Versions::Visible, true).await?,
        false => checked.decide(txn, true, &mut overtaken).await?,
    };
    checked.refuse_conflict(txn, found).await?;
    let mut bytes = Vec::new();
    while let Some((oid, id)) = overtaken.pop() {
        let Some(index) = table.indexes.iter().find(|index| index.oid == oid) else { continue };
        if !table.store.get(&newest_snapshot(txn), id, &mut bytes).await? {
            continue;
        }
        let row = stored::decode(table, id, &bytes, |n| index.store.reads.contains(&n)).await?;
        if let Some(checked) = CheckedRow::new(table, index, &row)? {
            let found = checked.decide(txn, true, &mut overtaken).await?;
            checked.refuse_conflict(txn, found).await?;
        }
    }
    Ok(())
}

/// Whether a row that was just written passes its check without a wait, so that it needs no later one.
pub async fn passes_exclusion_at_once(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
) -> SqlResult<bool> {
    let Some(checked) = CheckedRow::new(table, index, row)? else { return Ok(true) };
    // A neighbour may be deleted before its deferred check.
    if checked.trusts_neighbours() && index.timing.is_deferrable() {
        return Ok(false);
    }
    let found = checked.search_newest(txn, true).await?;
    Ok(found.other.is_none() && table.store.try_overtake(txn, checked.undecided(&found)))
}

/// Returns a row that conflicts with one about to be written.
pub(crate) async fn find_exclusion_conflict(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
    row: &[Datum],
) -> SqlResult<Option<RowId>> {
    let Some(checked) = CheckedRow::new(table, index, row)? else { return Ok(None) };
    let found = checked.decide(txn, false, &mut OvertakenRows::default()).await?;
    txn.record_read_dependency(found.commit);
    Ok(found.other.map(|(id, _)| id))
}

/// Validates an exclusion constraint for all rows of a table. No other transaction may write to the table meanwhile.
pub async fn validate_exclusion(
    txn: &mut Transaction,
    table: &TableInfo,
    index: &IndexInfo,
) -> SqlResult<()> {
    let mut scan = TableScan::new(txn.unbounded_snapshot());
    let mut batch = RowBatch::new();
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            let row = stored::decode(table, id, bytes, |n| index.store.reads.contains(&n)).await?;
            let asked = check_exclusion(txn, table, index, &row, true).await;
            asked.map_err(|error| match error.withheld_detail() {
                Some(detail) if error.sqlstate == sqlstate::EXCLUSION_VIOLATION => {
                    let message = format!("could not create exclusion constraint \"{}\"", index.name);
                    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
                        .row_detail(table.oid, detail.replace("existing key", "key"))
                        .schema(table.schema.clone())
                        .table(table.name.clone())
                        .constraint(index.name.clone())
                }
                _ => error,
            })?;
        }
    }
    Ok(())
}

fn conflict(
    table: &TableInfo,
    index: &IndexInfo,
    of: &Exclusion,
    new: &[Datum],
    there: &[Datum],
) -> SqlError {
    let plain = FormatContext::default();
    let names: Vec<String> =
        of.written.iter().map(|n| index.columns[*n].display_text(&table.columns)).collect();
    let names = names.join(", ");
    let shown = |values: &[Datum]| {
        let all = of.written.iter().map(|n| to_text(&values[*n], index.columns[*n].ty, &plain));
        all.collect::<Vec<String>>().join(", ")
    };
    let message = format!("conflicting key value violates exclusion constraint \"{}\"", index.name);
    let detail =
        format!("Key ({names})=({}) conflicts with existing key ({names})=({}).", shown(new), shown(there));
    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
        .detail("Key conflicts with existing key.")
        .row_detail(table.oid, detail)
        .schema(table.schema.clone())
        .table(table.name.clone())
        .constraint(index.name.clone())
}
