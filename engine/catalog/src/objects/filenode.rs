//! The file numbers of relations (`relfilenode`). A volume has no files, but tools watch this number to detect a rewrite.
//!
//! A relation's number is its OID until it gets a new tree. It then gets a new OID, which is stored in
//! `pg_relation_property`.

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::object_tables::PROPERTIES;
use crate::{Catalog, CatalogSnapshot, FIRST_USER_OID, Relation};

/// The `propkind` of a file number, which no [`crate::Property`] may use.
const KIND: u8 = 13;

impl CatalogSnapshot {
    /// Returns the file number of a relation, or `None` if it has no storage.
    pub fn filenode(&self, oid: u32) -> Option<u32> {
        match self.relation(oid)? {
            Relation::Sequence(sequence) => Some(sequence.file),
            Relation::Table(_) | Relation::Index(_) if !self.is_partitioned(oid) => {
                let stored = self.object_row(&PROPERTIES, &[oid, 0, KIND.into()]);
                Some(stored.and_then(|row| row.text("propvalue").parse().ok()).unwrap_or(oid))
            }
            _ => None,
        }
    }

    /// Returns the OIDs that serve as the file numbers of rewritten relations.
    pub(crate) fn stored_filenodes(&self) -> impl Iterator<Item = u32> {
        self.object_rows_from(&PROPERTIES, &[])
            .filter(|row| row.number("propkind") == i64::from(KIND))
            .filter_map(|row| row.text("propvalue").parse().ok())
    }
}

impl Catalog {
    /// Gives a new file number to a table or index whose tree the transaction has replaced.
    pub async fn renew_filenode(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        if oid < FIRST_USER_OID || !self.system.pool().has_aging_format() {
            return Ok(());
        }
        let row = PROPERTIES.build_row(&[
            ("proprelid", Datum::Oid(oid)),
            ("propattnum", Datum::Int2(0)),
            ("propkind", Datum::Int2(KIND.into())),
            ("propvalue", Datum::text(self.allocate_oid().to_string())),
        ]);
        self.put_object(txn, (&PROPERTIES, row)).await
    }

    /// Removes the file number of a dropped index.
    pub(crate) async fn drop_filenode(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.remove_object_rows(txn, &PROPERTIES, &[oid, 0, KIND.into()]).await
    }
}
