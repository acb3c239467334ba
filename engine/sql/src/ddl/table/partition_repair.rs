//! Repair of a partition whose stored bound is unreadable: ATTACH PARTITION on such a partition replaces the bound.
//!
//! Rows may have been routed to the wrong partition while the bound was lost. They cannot be moved until the bound is known again,
//! so they cause a warning here instead of an error.

use std::sync::Arc;

use sextant_catalog::{PartitionBound, PartitionOf, Partitioning, TableInfo};
use sextant_parser::ast;
use sextant_session::Notice;
use sextant_values::{Datum, SqlResult};

use crate::ddl::Ddl;

/// Whether `table` is a partition of `parent` with an unreadable bound.
pub(crate) fn has_lost_bound(parent: &TableInfo, table: &TableInfo) -> bool {
    let is_lost =
        |of: &Arc<PartitionOf>| of.parent == parent.oid && matches!(of.bound, PartitionBound::Unreadable(_));
    table.partition_of.as_ref().is_some_and(is_lost)
}

impl Ddl<'_> {
    /// Replaces a partition's unreadable bound. Both tables must be locked.
    pub(crate) async fn replace_lost_bound(
        &mut self,
        (parent, by): (&TableInfo, &Partitioning),
        table: &Arc<TableInfo>,
        bound: &ast::PartitionBound,
    ) -> SqlResult<()> {
        let bound = self.bound(by, bound).await?;
        self.refuse_overlap(parent, by, &table.name, &bound)?;
        let mut is_misplaced = false;
        for part in self.view().direct_partitions(parent.oid) {
            let is_own = part.oid == table.oid;
            let is_wrong = |row: &[Datum]| Ok(bound.contains(&by.key_values(row)?, by) != is_own);
            is_misplaced = is_misplaced || self.find_leaf_with_row(parent, &part, &is_wrong).await?.is_some();
        }
        if is_misplaced {
            let mut warning =
                Notice::warning(format!("some rows of \"{}\" are in the wrong partition", parent.name));
            warning.fields = warning
                .fields
                .detail("Queries that filter on the partition key miss these rows.")
                .hint("Run \"sextant check\": it prints the statements that move them.");
            self.notices.push(warning);
        }
        let of = PartitionOf { parent: parent.oid, types: by.keys.iter().map(|key| key.ty).collect(), bound };
        let changed = TableInfo { partition_of: Some(Arc::new(of)), ..TableInfo::clone(table) };
        self.db.catalog.alter_table(self.txn, table, changed).await.map(drop)
    }
}
