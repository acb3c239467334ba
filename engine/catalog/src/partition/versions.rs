//! Decides whether the rows of a partitioned table are in the partitions that this build would choose.
//!
//! Like an index, the table records the [versions](sextant_values::rule_versions) of the rules that its key
//! depends on. While they are not this build's, any partition may hold any key.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use crate::objects::index_version::{are_outdated, current, depend_on_rules};
use crate::{Catalog, CatalogSnapshot, Property, TableInfo};

impl CatalogSnapshot {
    /// Whether a table is partitioned, and other rules than this build's have placed its rows.
    pub fn has_outdated_placement(&self, table: &TableInfo) -> bool {
        let recorded = || self.property(table.oid, 0, Property::PLACEMENT_VERSIONS).unwrap_or_default();
        table
            .partitioning
            .as_ref()
            .is_some_and(|by| depend_on_rules(&by.keys) && are_outdated(&by.keys, recorded()))
    }
}

impl Catalog {
    /// Records that all rows of a partitioned table are where this build would place them. The caller must
    /// hold a self-conflicting lock on the table.
    pub async fn record_placement(&self, txn: &mut Transaction, table: &TableInfo) -> SqlResult<()> {
        let versions = table.partitioning.as_ref().and_then(|by| current(&by.keys, None)).unwrap_or_default();
        self.set_property(txn, (table.oid, 0), Property::PLACEMENT_VERSIONS, &versions).await
    }
}
