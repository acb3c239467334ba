//! Extended statistics objects (CREATE STATISTICS). They are stored and displayed, but the planner does not use them.
//!
//! The definitions are stored in `pg_description`, with the class OID of pg_statistic_ext and the OID of their table.

use std::sync::Arc;

use serde_json::{from_str, json};

use super::comment::ObjectAddress;
use crate::model::{CatalogSnapshot, TableInfo};
use crate::snapshot::LinkKind;

/// The OID of pg_statistic_ext.
pub const PG_STATISTIC_EXT: u32 = 3381;

/// The definition of an extended statistics object.
#[derive(Debug, Clone)]
pub struct ExtendedStatistics {
    pub oid: u32,
    pub table: Arc<TableInfo>,
    pub namespace: u32,
    pub name: String,
    /// The `stxkind` letters: any of `d`, `f`, `m` and `e`.
    pub kinds: String,
    /// The attribute numbers of the columns, starting at 1.
    pub columns: Vec<i16>,
    /// The expressions, in the catalog's stored form.
    pub expressions: Vec<String>,
}

impl ExtendedStatistics {
    /// Returns the address under which the definition is stored.
    pub fn storage_address(&self) -> ObjectAddress {
        ObjectAddress::Statistics(self.table.oid, self.oid)
    }

    /// Serializes the definition as JSON for storage.
    pub fn to_json(&self) -> String {
        json!([self.namespace, self.name, self.kinds, self.columns, self.expressions]).to_string()
    }

    fn read(table: &Arc<TableInfo>, oid: u32, text: &str) -> Option<ExtendedStatistics> {
        let (namespace, name, kinds, columns, expressions): StoredStatisticsObject = from_str(text).ok()?;
        Some(ExtendedStatistics { oid, table: table.clone(), namespace, name, kinds, columns, expressions })
    }

    /// Whether all its columns still exist. Dropping a column implicitly drops the statistics object.
    fn is_whole(&self) -> bool {
        let is_there = |n: &i16| {
            let place = usize::try_from(*n - 1).ok();
            place.and_then(|n| self.table.columns.get(n)).is_some_and(|column| !column.dropped)
        };
        self.columns.iter().all(is_there)
    }
}

/// The stored form of a statistics object: its schema, name, kinds, columns and expressions.
type StoredStatisticsObject = (u32, String, String, Vec<i16>, Vec<String>);

impl CatalogSnapshot {
    /// Returns the stored definition of a statistics object, even if its table is not loaded yet.
    pub(crate) fn stored_statistics_object(&self, table: u32, oid: u32) -> Option<StoredStatisticsObject> {
        from_str(self.comment(ObjectAddress::Statistics(table, oid).object_key())?).ok()
    }

    /// Returns all extended statistics objects, oldest first.
    pub fn extended_statistics(&self) -> Vec<ExtendedStatistics> {
        self.links.all(LinkKind::StatisticsTable).filter_map(|(oid, _)| self.statistics_object(oid)).collect()
    }

    /// Returns the extended statistics objects of one table, oldest first.
    pub fn extended_statistics_on(&self, table: u32) -> Vec<ExtendedStatistics> {
        let oids = self.commented_subids(PG_STATISTIC_EXT, table);
        oids.into_iter().filter_map(|oid| self.statistics_object(oid.cast_unsigned())).collect()
    }

    /// Looks up an extended statistics object by OID.
    pub fn statistics_object(&self, oid: u32) -> Option<ExtendedStatistics> {
        let table = self.table(self.linked(LinkKind::StatisticsTable, oid).next()?)?;
        let text = self.comment(ObjectAddress::Statistics(table.oid, oid).object_key())?;
        ExtendedStatistics::read(table, oid, text).filter(ExtendedStatistics::is_whole)
    }
}
