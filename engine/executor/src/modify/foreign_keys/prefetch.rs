//! Prefetches the pages that a series of foreign key checks will read.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo, relation};
use sextant_query::bind::{ForeignKeyCache, ForeignKeyLink};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlResult};

use super::rows::in_order;
use super::tables::{lock_link, referenced_leaves, referencing_leaves};
use crate::ExecCx;

/// The number of referencing partitions in which one key is prefetched.
const PARTITIONS_MAX: usize = 64;

/// The lookup of a key by an upcoming check or action.
pub(crate) enum UpcomingLookup<'a> {
    Referenced(&'a Arc<ForeignKeyLink>, &'a [Datum]),
    Referencing(&'a Arc<ForeignKeyLink>, &'a [Datum]),
}

/// Locks the tables of the lookups, and prefetches their pages.
pub(crate) async fn prefetch_lookups(
    cache: &ForeignKeyCache,
    upcoming: Vec<UpcomingLookup<'_>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (mode, mut found) = (TableLock::RowShare, Vec::new());
    for lookup in upcoming {
        let (queued, key, table, is_referenced) = match lookup {
            UpcomingLookup::Referenced(link, key) => (link, key, link.referenced_table.oid, true),
            UpcomingLookup::Referencing(link, key) => (link, key, link.referencing_table.oid, false),
        };
        let link = lock_link(cache, queued, (table, mode), cx).await?;
        let Some(link) = link.filter(|link| link.has_same_key_types(queued) && !link.has_period()) else {
            continue;
        };
        let leaves = match is_referenced {
            true => referenced_leaves(cache, &link, key, cx).await?,
            false => referencing_leaves(cache, &link, key, mode, cx).await?,
        };
        found.extend(leaves.into_iter().take(PARTITIONS_MAX).map(|leaf| (leaf, key, is_referenced)));
    }
    let mut lookups = ForeignKeyPrefetch::default();
    for (link, key, is_referenced) in &found {
        if *is_referenced { lookups.add_referenced(link, key) } else { lookups.add_referencing(link, key) }
    }
    lookups.start().await
}

/// The index lookups of upcoming foreign key checks.
#[derive(Default)]
pub struct ForeignKeyPrefetch<'a> {
    by_index: BTreeMap<u32, Lookups<'a>>,
}

struct Lookups<'a> {
    table: &'a TableInfo,
    index: &'a IndexInfo,
    keys: Vec<Vec<u8>>,
}

impl<'a> ForeignKeyPrefetch<'a> {
    /// Adds the lookup of the row that `key` references.
    pub fn add_referenced(&mut self, link: &'a ForeignKeyLink, key: &[Datum]) {
        if let Some(link) = link.link_for_key(key) {
            self.add(&link.referenced_table, &link.referenced_index, &link.foreign_key.parent_columns, key);
        }
    }

    /// Adds the lookup of the rows that reference `key`.
    fn add_referencing(&mut self, link: &'a ForeignKeyLink, key: &[Datum]) {
        if let Some(index) = &link.referencing_index {
            self.add(&link.referencing_table, index, &link.foreign_key.columns, key);
        }
    }

    fn add(&mut self, table: &'a TableInfo, index: &'a IndexInfo, columns: &[usize], key: &[Datum]) {
        let lookups = self.by_index.entry(index.oid).or_insert(Lookups { table, index, keys: Vec::new() });
        lookups.keys.extend(in_order(index, columns, key).map(|values| relation::key_prefix(index, &values)));
    }

    /// Reads the index entries, and starts to read their rows.
    pub async fn start(self) -> SqlResult<()> {
        for Lookups { table, index, keys } in self.by_index.into_values() {
            Box::pin(table.store.prefetch_lookups(&index.store, &keys)).await?;
        }
        Ok(())
    }
}
