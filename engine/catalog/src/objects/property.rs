//! Properties of relations and columns for which the system tables of release 0.2.0 have no column.
//!
//! Each is stored in `pg_description` under its relation, with a negative `objsubid`. Release 0.2.0 only shows these entries in
//! `pg_description`, and removes them together with the relation's comments. A property that has its default value has no entry.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use super::comment::{ObjectAddress, ObjectKey};
use crate::model::CatalogSnapshot;
use crate::{Catalog, system_tables};

/// A kind of property. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Property {
    /// The `relpersistence` letter of an UNLOGGED table or sequence.
    Persistence = 0,
    /// The `relreplident` letter of a table, followed by the index's OID for USING INDEX.
    ReplicaIdentity = 1,
    /// The targets of a table's extended statistics objects, as a comma-separated list of `oid=target`.
    ExtendedStatisticsTargets = 2,
    /// The `attstattarget` of a column.
    StatisticsTarget = 3,
    /// The `attstorage` letter of a column.
    Storage = 4,
    /// The `attcompression` letter of a column.
    Compression = 5,
    /// The `attoptions` of a column, as a comma-separated list of `name=value`.
    Options = 6,
    /// The collations and operator classes of a table's partition key. See [`crate::IndexClauses`].
    PartitionKeyClauses = 7,
    /// The OID of the parent table's index to which a partition's index is attached, or 0 for none.
    ParentIndex = 8,
}

impl Property {
    /// Returns the `objsubid` of this property of a column, or of the whole relation for column 0.
    pub(super) fn subid(self, column: u16) -> i32 {
        -((i32::from(column) + 1) * 16 + self as i32)
    }
}

/// Whether a `pg_description` row stores a property rather than a comment.
pub fn is_property_entry((class, _, part): ObjectKey) -> bool {
    class == system_tables::PG_CLASS.oid && part < 0
}

impl CatalogSnapshot {
    /// Returns a property of the column with the attribute number `column`, or of the whole relation for 0.
    pub fn property(&self, relation: u32, column: usize, property: Property) -> Option<&str> {
        let address = ObjectAddress::Property(relation, u16::try_from(column).ok()?, property);
        self.comment(address.object_key()).map(|value| &**value)
    }

    /// Returns the entries of a property that is a list.
    pub fn property_list(&self, relation: u32, column: usize, property: Property) -> Vec<String> {
        self.property(relation, column, property)
            .into_iter()
            .flat_map(|list| list.split(','))
            .map(str::to_owned)
            .collect()
    }

    /// Returns the OID of the index that is a table's replica identity.
    pub fn replica_identity_index(&self, table: u32) -> Option<u32> {
        self.property(table, 0, Property::ReplicaIdentity)?.strip_prefix('i')?.parse().ok()
    }

    /// Returns the statistics target of an extended statistics object on `table`, or -1 for the default.
    pub fn extended_statistics_target(&self, table: u32, oid: u32) -> i32 {
        let (targets, prefix) =
            (self.property_list(table, 0, Property::ExtendedStatisticsTargets), format!("{oid}="));
        targets.iter().find_map(|entry| entry.strip_prefix(&prefix)?.parse().ok()).unwrap_or(-1)
    }
}

impl Catalog {
    /// Sets a property, or resets it if `value` is empty. The caller holds a lock on the relation that conflicts with itself.
    pub async fn set_property(
        &self,
        txn: &mut Transaction,
        (relation, column): (u32, usize),
        property: Property,
        value: &str,
    ) -> SqlResult<()> {
        let value = Some(value).filter(|value| !value.is_empty());
        if self.view(Some(txn)).property(relation, column, property) == value {
            return Ok(());
        }
        self.set_comment(txn, ObjectAddress::Property(relation, column as u16, property), value).await
    }
}
