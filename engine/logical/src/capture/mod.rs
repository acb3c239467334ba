//! Records the changes that statements make, for the slots of their database.
//!
//! Invariant: a transaction has its ID before it asks whether a change is recorded. A new slot waits for all transactions of its
//! database with an ID, so it gets either all changes of a transaction or none.

mod table;

use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicU8, AtomicU64};

use sextant_catalog::{Catalog, TableInfo, stored};
use sextant_redo::Lsn;
use sextant_resources::sync::RwLock;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Isolation, PreparedTransaction, Transaction};
use sextant_values::{Datum, SqlError, SqlResult};
use table::CapturedTable;

use crate::ChangeLog;
use crate::log::{PendingChanges, Scope, saved_pieces};
use crate::record::{self, Message, RowAction, Value};

/// The number of cached tables above which the cache is emptied.
const CACHED_TABLES_MAX: usize = 10_000;

/// The state with which one database records its changes.
pub struct ChangeCapture {
    pub log: Arc<ChangeLog>,
    database: u32,
    scope: Arc<AtomicU8>,
    /// A version of the catalog that has no publication.
    unpublished_version: AtomicU64,
    tables: RwLock<TableCache>,
}

/// The tables by catalog version and OID. A table that cannot be replicated has `None`.
type TableCache = foldhash::HashMap<(u64, u32), Option<Arc<CapturedTable>>>;

/// The interface through which statements report their changes.
#[derive(Clone, Copy)]
pub struct Capture<'a> {
    state: &'a ChangeCapture,
    catalog: &'a Catalog,
}

impl ChangeCapture {
    pub fn new(log: Arc<ChangeLog>, catalog: &Catalog) -> ChangeCapture {
        let database = catalog.view(None).current_database_oid();
        ChangeCapture {
            scope: log.scope_of(database),
            log,
            database,
            unpublished_version: AtomicU64::new(u64::MAX),
            tables: RwLock::default(),
        }
    }

    pub fn with<'a>(&'a self, catalog: &'a Catalog) -> Capture<'a> {
        Capture { state: self, catalog }
    }

    pub fn database_oid(&self) -> u32 {
        self.database
    }

    /// Writes the changes of a transaction that is being prepared, and returns the bytes to store with it.
    pub async fn state_for_prepare(&self, txn: &mut Transaction) -> SqlResult<Vec<u8>> {
        match txn.id().zip(txn.attached_mut::<PendingChanges>()) {
            Some((id, pending)) => Ok(pending.save(id).await?),
            None => Ok(Vec::new()),
        }
    }

    /// Gives a prepared transaction of an earlier writer its changes back.
    pub fn restore_prepared(&self, prepared: &mut PreparedTransaction) -> SqlResult<()> {
        let (id, pieces) = (prepared.info.id, saved_pieces(&prepared.state)?);
        if !pieces.is_empty() {
            PendingChanges::of(prepared.transaction(), &self.log, self.database).restore(id, pieces);
        }
        Ok(())
    }

    /// Returns the text that identifies this database of this volume. A copy of either has another one.
    pub fn home(&self) -> String {
        format!("{}/{}", self.log.identity(), self.database)
    }
}

impl Capture<'_> {
    fn has_scope(self, scope: Scope) -> bool {
        self.state.scope.load(SeqCst) >= scope as u8
    }

    fn has_publications(self, txn: &Transaction) -> bool {
        if self.catalog.version(Some(txn)) == self.state.unpublished_version.load(Relaxed) {
            return false;
        }
        let view = self.catalog.snapshot_for(Some(txn));
        if !view.has_publications() {
            self.state.unpublished_version.store(view.version, Relaxed);
        }
        view.has_publications()
    }

    fn table(self, txn: &Transaction, oid: u32) -> SqlResult<Option<Arc<CapturedTable>>> {
        if let Some(known) = self.state.tables.read().get(&(self.catalog.version(Some(txn)), oid)) {
            return Ok(known.clone());
        }
        let view = self.catalog.snapshot_for(Some(txn));
        let table = view.table(oid).filter(|table| view.is_publishable(table));
        let table = table.map(|table| CapturedTable::new(&view, table).map(Arc::new)).transpose()?;
        let mut tables = self.state.tables.write();
        if tables.len() >= CACHED_TABLES_MAX {
            tables.clear();
        }
        tables.insert((view.version, oid), table.clone());
        Ok(table)
    }

    /// Returns a table if some slot needs its changes.
    fn recorded_table(self, txn: &Transaction, oid: u32) -> SqlResult<Option<Arc<CapturedTable>>> {
        if !self.has_scope(Scope::PublishedTables) {
            return Ok(None);
        }
        Ok(self.table(txn, oid)?.filter(|table| table.is_published() || self.has_scope(Scope::AllTables)))
    }

    /// Fails if a publication publishes `action` for the table, but a subscriber could not identify the rows.
    pub fn check_replica_identity(
        self,
        txn: &Transaction,
        table: &TableInfo,
        action: RowAction,
    ) -> SqlResult<()> {
        match self.has_publications(txn) {
            true => self.table(txn, table.oid)?.map_or(Ok(()), |table| table.check(action)),
            false => Ok(()),
        }
    }

    /// Whether [`Capture::inserted`] has anything to do.
    pub fn is_recording(self) -> bool {
        self.has_scope(Scope::PublishedTables)
    }

    /// Whether [`Capture::changing`] has anything to do. The transaction must have its ID.
    pub fn watches_changes(self, txn: &Transaction) -> bool {
        self.is_recording() || self.has_publications(txn)
    }

    /// Records rows that have just been inserted.
    pub async fn inserted<'r>(
        self,
        txn: &mut Transaction,
        table: &TableInfo,
        rows: impl Iterator<Item = &'r [Datum]>,
    ) -> SqlResult<()> {
        let Some(captured) = self.recorded_table(txn, table.oid)? else { return Ok(()) };
        for row in rows {
            let filters = captured.filter(RowAction::Insert, None, Some(row))?;
            self.record_row(txn, &captured, RowAction::Insert, &filters, [None, Some(row)]).await?;
        }
        Ok(())
    }

    /// Checks and records the change of a locked row before it is made. `update` has the old and the new row, or is `None` for a
    /// deletion.
    pub async fn changing(
        self,
        txn: &mut Transaction,
        table: &TableInfo,
        id: RowId,
        update: Option<(&[Datum], &[Datum])>,
    ) -> SqlResult<()> {
        let action = if update.is_some() { RowAction::Update } else { RowAction::Delete };
        self.check_replica_identity(txn, table, action)?;
        let Some(captured) = self.recorded_table(txn, table.oid)? else { return Ok(()) };
        let is_key = |n: usize| captured.key.contains(&n);
        let Some((old, new)) = update else {
            let old = read_row(table, id, is_key).await?;
            let filters = captured.filter(action, Some(&old), None)?;
            return self
                .record_row(
                    txn,
                    &captured,
                    action,
                    &filters,
                    [Some(&old[..]).filter(|_| !captured.key.is_empty()), None],
                )
                .await;
        };
        // Only an out-of-line value is recorded as unchanged.
        let mut decompressed = None;
        if old.iter().any(Datum::is_compressed_in_row) {
            let stored = read_row(table, id, |n| old.get(n).is_some_and(Datum::is_compressed_in_row)).await?;
            decompressed = Some((with_values_of(old, &stored), with_values_of(new, &stored)));
        }
        let (old, new) = decompressed.as_ref().map_or((old, new), |(old, new)| (&old[..], &new[..]));
        let has_large_key = captured.key.iter().any(|n| matches!(old[*n], Datum::Large(_)));
        let fetched = if has_large_key { Some(read_row(table, id, is_key).await?) } else { None };
        let old = fetched.as_deref().unwrap_or(old);
        let filters = captured.filter(
            action,
            Some(old),
            Some(fetched.as_ref().map(|old| with_values_of(new, old)).as_deref().unwrap_or(new)),
        )?;
        // A row that enters a filter is published as an INSERT, which needs all its values.
        let whole = match filters.contains(&record::NEW_ROW_PASSES) {
            true => Some(with_values_of(new, &read_row(table, id, |_| true).await?)),
            false => None,
        };
        let has_old =
            captured.has_full_identity() || has_large_key || captured.key.iter().any(|n| old[*n] != new[*n]);
        self.record_row(
            txn,
            &captured,
            action,
            &filters,
            [has_old.then_some(old), Some(whole.as_deref().unwrap_or(new))],
        )
        .await
    }

    async fn record_row(
        self,
        txn: &mut Transaction,
        table: &CapturedTable,
        action: RowAction,
        filters: &[u8],
        [old, new]: [Option<&[Datum]>; 2],
    ) -> SqlResult<()> {
        let id = txn.assign_id().await?;
        let view = self.catalog.snapshot_for(Some(txn));
        let pending = PendingChanges::of(txn, &self.state.log, self.state.database);
        let index = pending.table_index(&table.stored);
        record::put_row_header(
            &mut pending.records,
            self.state.log.next_change_lsn(),
            (action, old.is_some()),
            index,
            filters,
        );
        for (row, only_key) in [(old, true), (new, false)] {
            let Some(row) = row else { continue };
            for ((n, ty), column) in table.columns.iter().zip(&table.description.table().columns) {
                match &row[*n] {
                    _ if only_key && !column.is_key => record::put_value(&mut pending.records, Value::Null),
                    Datum::Null => record::put_value(&mut pending.records, Value::Null),
                    Datum::Large(_) => record::put_value(&mut pending.records, Value::Unchanged),
                    value => record::put_value(
                        &mut pending.records,
                        Value::Stored(&column.ty.store(value, *ty, &view)),
                    ),
                }
            }
        }
        Ok(pending.write_if_full(id).await?)
    }

    /// Records that tables have just been emptied by one statement.
    pub async fn truncated(
        self,
        txn: &mut Transaction,
        tables: &[Arc<TableInfo>],
        cascades: bool,
        restarts_identity: bool,
    ) -> SqlResult<()> {
        let id = txn.assign_id().await?;
        let recorded: Vec<_> = tables
            .iter()
            .filter_map(|table| self.recorded_table(txn, table.oid).transpose())
            .collect::<SqlResult<_>>()?;
        if recorded.is_empty() {
            return Ok(());
        }
        let pending = PendingChanges::of(txn, &self.state.log, self.state.database);
        let indexes: Vec<usize> = recorded.iter().map(|table| pending.table_index(&table.stored)).collect();
        record::put_truncation(
            &mut pending.records,
            self.state.log.next_change_lsn(),
            &indexes,
            cascades,
            restarts_identity,
        );
        Ok(pending.write_if_full(id).await?)
    }

    /// Records a message, and returns its LSN. One that is not transactional is committed at once, in a transaction of its own.
    pub async fn emit_message(
        self,
        txn: &mut Transaction,
        is_transactional: bool,
        prefix: &str,
        content: &[u8],
    ) -> SqlResult<Lsn> {
        self.state.log.refuse_replica()?;
        let mut own = (!is_transactional).then(|| txn.system().begin(Isolation::ReadCommitted));
        let txn = own.as_mut().unwrap_or(txn);
        let (id, lsn) = (txn.assign_id().await?, self.state.log.next_change_lsn());
        if self.is_recording() {
            let pending = PendingChanges::of(txn, &self.state.log, self.state.database);
            record::put_message(&mut pending.records, lsn, &Message { is_transactional, prefix, content });
            pending.write_if_full(id).await?;
        }
        match own {
            Some(own) => Ok(own.commit().await?),
            None => Ok(lsn),
        }
    }
}

/// Reads a locked row with the out-of-line values of the `wanted` columns.
async fn read_row(table: &TableInfo, id: RowId, wanted: impl Fn(usize) -> bool) -> SqlResult<Vec<Datum>> {
    let bytes = table
        .store
        .read_newest_version(id)
        .await?
        .ok_or_else(|| SqlError::internal("a locked row has disappeared"))?;
    stored::decode(table, id, &bytes, wanted).await
}

/// Returns `new` with each unchanged out-of-line value taken from `old`.
fn with_values_of(new: &[Datum], old: &[Datum]) -> Vec<Datum> {
    new.iter()
        .zip(old)
        .map(|(new, old)| if matches!(new, Datum::Large(_)) { old } else { new }.clone())
        .collect()
}
