//! Objects that a catalog snapshot keeps as raw system table rows, such as collations, extensions and
//! statistics.
//!
//! One mechanism writes, loads and drops all of these kinds. A kind only needs a table in [`KINDS`], and
//! functions that build and read its rows.

use std::sync::Arc;

use imbl::OrdMap;
use sextant_tables::txn::Transaction;
use sextant_values::types::FIRST_USER_RANGE_OID;
use sextant_values::{Datum, SqlError, SqlResult};

use super::collation::PG_COLLATION;
use super::event_trigger::PG_EVENT_TRIGGER;
use super::foreign_data::{FOREIGN_TABLES, SERVERS, USER_MAPPINGS, WRAPPERS};
use super::text_search::{CONFIGURATIONS, DICTIONARIES};
use crate::model::Change;
use crate::object_tables::{
    COLLATIONS, DATABASE_LOCALES, EVENT_TRIGGERS, EXTENSIONS, FOREIGN_KEY_STATES, PROPERTIES,
    STATISTICS_OBJECTS, TABLE_STATISTICS, TRIGGER_STATES,
};
use crate::packages::PACKAGES;
use crate::packages::installed::{INSTALLED, MEMBERS};
use crate::replication_tables::{
    PUBLICATIONS, PUBLISHED_SCHEMAS, PUBLISHED_TABLES, SUBSCRIBED_TABLES, SUBSCRIPTIONS,
};
use crate::rows::CatalogRow;
use crate::snapshot::Lookup;
use crate::system_tables::{PG_CLASS, PG_CONSTRAINT, PG_DATABASE, PG_TRIGGER, SystemRow, SystemTable};
use crate::{Catalog, CatalogSnapshot, PG_EXTENSION};

/// The system tables whose rows a snapshot holds, each with the class of the object that owns a row. A row's
/// key starts with that object's OID, and the row is dropped with the object.
pub(crate) static KINDS: [(&SystemTable, u32); 23] = [
    (&COLLATIONS, PG_COLLATION),
    (&EXTENSIONS, PG_EXTENSION),
    (&EVENT_TRIGGERS, PG_EVENT_TRIGGER),
    (&DATABASE_LOCALES, PG_DATABASE.oid),
    (&STATISTICS_OBJECTS, PG_CLASS.oid),
    (&TABLE_STATISTICS, PG_CLASS.oid),
    (&PROPERTIES, PG_CLASS.oid),
    (&FOREIGN_KEY_STATES, PG_CONSTRAINT.oid),
    (&TRIGGER_STATES, PG_TRIGGER.oid),
    (&PUBLICATIONS, PUBLICATIONS.oid),
    (&PUBLISHED_TABLES, PG_CLASS.oid),
    (&PUBLISHED_SCHEMAS, PUBLISHED_SCHEMAS.oid),
    (&SUBSCRIPTIONS, SUBSCRIPTIONS.oid),
    (&SUBSCRIBED_TABLES, PG_CLASS.oid),
    (&DICTIONARIES, DICTIONARIES.oid),
    (&CONFIGURATIONS, CONFIGURATIONS.oid),
    (&WRAPPERS, WRAPPERS.oid),
    (&SERVERS, SERVERS.oid),
    (&USER_MAPPINGS, USER_MAPPINGS.oid),
    (&FOREIGN_TABLES, PG_CLASS.oid),
    (&PACKAGES, PACKAGES.oid),
    (&INSTALLED, PG_EXTENSION),
    (&MEMBERS, MEMBERS.oid),
];

/// The identity of a row: the OID of its table, and the columns of the table's first index, padded with zeros.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RowKey {
    pub(crate) table: u32,
    pub(crate) ids: [u32; 3],
}

pub(crate) type ObjectRows = OrdMap<RowKey, Arc<[Datum]>>;

impl RowKey {
    fn padded(table: &SystemTable, ids: &[u32], padding: u32) -> RowKey {
        RowKey { table: table.oid, ids: std::array::from_fn(|n| ids.get(n).copied().unwrap_or(padding)) }
    }

    /// Returns the key of a row, or `None` if its table is not in [`KINDS`].
    pub(crate) fn of(row: &SystemRow<'_>) -> Option<RowKey> {
        KINDS.iter().find(|(table, _)| table.oid == row.table.oid)?;
        let columns = row.table.indexes[0].column_names;
        let ids = std::array::from_fn(|n| columns.get(n).map_or(0, |column| row.number(column) as u32));
        Some(RowKey { table: row.table.oid, ids })
    }

    /// Returns the class of the object that the row belongs to.
    pub(crate) fn class(self) -> u32 {
        KINDS.iter().find(|(table, _)| table.oid == self.table).map_or(0, |(_, class)| *class)
    }
}

/// Returns the rows of a table whose keys start with `prefix`.
fn range<'a>(
    rows: &'a ObjectRows,
    table: &SystemTable,
    prefix: &[u32],
) -> impl Iterator<Item = (&'a RowKey, &'a Arc<[Datum]>)> + use<'a> {
    rows.range(RowKey::padded(table, prefix, 0)..=RowKey::padded(table, prefix, u32::MAX))
}

impl CatalogSnapshot {
    /// Looks up a row by its whole key.
    pub(crate) fn object_row(&self, table: &'static SystemTable, key: &[u32]) -> Option<SystemRow<'_>> {
        let key = RowKey::padded(table, key, 0);
        Lookup::Relation(key.ids[0]).record();
        self.object_rows.get(&key).map(|row| SystemRow { table, row })
    }

    /// Returns the rows of a table whose keys start with `prefix`, in key order.
    pub(crate) fn object_rows_from<'a>(
        &'a self,
        table: &'static SystemTable,
        prefix: &[u32],
    ) -> impl Iterator<Item = SystemRow<'a>> + use<'a> {
        range(&self.object_rows, table, prefix).map(move |(_, row)| SystemRow { table, row })
    }

    /// Returns a map with only the rows of one table.
    pub(crate) fn object_rows_of_table(&self, table: &SystemTable) -> ObjectRows {
        range(&self.object_rows, table, &[]).map(|(key, row)| (*key, row.clone())).collect()
    }

    /// Returns the rows of the extensions whose members exist only while they are installed.
    pub(crate) fn rows_of_installable_extensions(&self) -> ObjectRows {
        let installable = crate::EXTENSIONS.iter().filter(|extension| extension.definition().is_some());
        installable
            .flat_map(|extension| range(&self.object_rows, &EXTENSIONS, &[extension.oid]))
            .map(|(key, row)| (*key, row.clone()))
            .collect()
    }

    /// Replaces the rows of one table with those in another snapshot.
    pub(crate) fn copy_object_rows_from(&mut self, other: &CatalogSnapshot, table: &SystemTable) {
        for key in self.object_rows_of_table(table).keys() {
            self.object_rows.remove(key);
        }
        self.object_rows.extend(other.object_rows_of_table(table));
    }

    /// Returns the highest allocated OID in any row's key. Earlier builds leave orphaned rows on DROP, so new
    /// objects must not reuse these OIDs.
    pub(crate) fn max_oid_in_object_rows(&self) -> u32 {
        self.object_rows
            .keys()
            .flat_map(|key| key.ids)
            .chain(self.stored_filenodes())
            .filter(|oid| *oid < FIRST_USER_RANGE_OID)
            .max()
            .unwrap_or(0)
    }
}

impl Catalog {
    /// Creates the object that a row describes, or replaces the one with the same key. The row comes from the object's `to_catalog_row`.
    pub async fn put_object(&self, txn: &mut Transaction, (table, values): CatalogRow) -> SqlResult<()> {
        let key = RowKey::of(&SystemRow { table, row: &values });
        let key = key.ok_or_else(|| {
            SqlError::internal(format!("put_object does not support system table {}", table.name))
        })?;
        if let Some(old) = self.view(Some(txn)).object_rows.get(&key) {
            self.delete_row(txn, (table, old.to_vec())).await?;
        }
        let row = Arc::from(&values[..]);
        self.add_again(txn, (table, values)).await?;
        self.change(txn, Change::ObjectRow(key, Some(row)));
        txn.begin_statement();
        Ok(())
    }

    /// Removes the rows of a table whose keys start with `prefix`.
    pub(crate) async fn remove_object_rows(
        &self,
        txn: &mut Transaction,
        table: &'static SystemTable,
        prefix: &[u32],
    ) -> SqlResult<()> {
        let found: Vec<(RowKey, Vec<Datum>)> = {
            let view = self.view(Some(txn));
            range(&view.object_rows, table, prefix).map(|(key, row)| (*key, row.to_vec())).collect()
        };
        for (key, row) in found {
            self.delete_row(txn, (table, row)).await?;
            self.change(txn, Change::ObjectRow(key, None));
            txn.begin_statement();
        }
        Ok(())
    }

    /// Removes the rows of all kinds that belong to a dropped object.
    pub(crate) async fn drop_object_rows(
        &self,
        txn: &mut Transaction,
        class: u32,
        oid: u32,
    ) -> SqlResult<()> {
        for (table, own) in KINDS {
            if own == class {
                self.remove_object_rows(txn, table, &[oid]).await?;
            }
        }
        Ok(())
    }
}
