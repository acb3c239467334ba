//! Prefetches the pages that a series of foreign key checks will read.

use std::collections::BTreeMap;

use sextant_catalog::{IndexInfo, TableInfo, relation};
use sextant_query::bind::ForeignKeyLink;
use sextant_values::{Datum, SqlResult};

use super::rows::in_order;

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
    pub(crate) fn add_referencing(&mut self, link: &'a ForeignKeyLink, key: &[Datum]) {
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
