//! Extended statistics objects (CREATE STATISTICS). `joint_statistics` describes what ANALYZE collects for them.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::model::{CatalogSnapshot, TableInfo};
use crate::object_tables::STATISTICS_OBJECTS;
use crate::rows::CatalogRow;
use crate::snapshot::{LinkKind, Lookup};
use crate::system_tables::json_text;
use crate::{Catalog, ObjectAddress};

/// The OID of pg_statistic_ext.
pub const PG_STATISTIC_EXT: u32 = 3381;

/// The definition of an extended statistics object.
#[derive(Debug, Clone)]
pub struct ExtendedStatistics {
    pub oid: u32,
    pub table: Arc<TableInfo>,
    pub namespace_oid: u32,
    pub name: String,
    /// The `stxkind` letters: any of `d`, `f`, `m` and `e`.
    pub kind_letters: String,
    /// The attribute numbers of the columns, starting at 1.
    pub attnums: Vec<i16>,
    /// The expressions, in the catalog's stored form.
    pub expressions: Vec<String>,
}

impl ExtendedStatistics {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = STATISTICS_OBJECTS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("stxrelid", Datum::Oid(self.table.oid)),
            ("stxnamespace", Datum::Oid(self.namespace_oid)),
            ("stxname", Datum::text(self.name.as_str())),
            ("stxkind", Datum::text(self.kind_letters.as_str())),
            ("stxkeys", json_text(self.attnums.clone())),
            ("stxexprs", json_text(self.expressions.clone())),
        ]);
        (&STATISTICS_OBJECTS, row)
    }

    /// Whether all its columns still exist. Dropping a column implicitly drops the statistics object.
    fn is_whole(&self) -> bool {
        let is_there = |n: &i16| {
            let place = usize::try_from(*n - 1).ok();
            place.and_then(|n| self.table.columns.get(n)).is_some_and(|column| !column.dropped)
        };
        self.attnums.iter().all(is_there)
    }
}

/// The stored form of a statistics object: its schema, name, kinds, columns and expressions.
type StoredStatisticsObject = (u32, String, String, Vec<i16>, Vec<String>);

impl CatalogSnapshot {
    /// Returns the stored definition of a statistics object, even if its table is not loaded yet.
    pub(crate) fn stored_statistics_object(&self, table: u32, oid: u32) -> Option<StoredStatisticsObject> {
        let row = self.object_row(&STATISTICS_OBJECTS, &[table, oid])?;
        let columns = serde_json::from_str(&row.text("stxkeys")).ok()?;
        Some((
            row.oid("stxnamespace"),
            row.text("stxname"),
            row.text("stxkind"),
            columns,
            row.texts("stxexprs"),
        ))
    }

    /// Returns all extended statistics objects, oldest first.
    pub fn extended_statistics(&self) -> Vec<ExtendedStatistics> {
        self.links.all(LinkKind::StatisticsTable).filter_map(|(oid, _)| self.statistics_object(oid)).collect()
    }

    /// Returns the extended statistics objects of one table, oldest first.
    pub fn extended_statistics_on(&self, table: u32) -> Vec<ExtendedStatistics> {
        Lookup::Relation(table).record();
        let rows = self.object_rows_from(&STATISTICS_OBJECTS, &[table]);
        rows.filter_map(|row| self.statistics_object(row.oid("oid"))).collect()
    }

    /// Returns the statistics objects that ANALYZE computes for a table: its own, and those of the partitioned tables above it, with
    /// this table's column numbers.
    pub fn statistics_objects_to_analyze(&self, table: &Arc<TableInfo>) -> Vec<ExtendedStatistics> {
        let above = self.partition_ancestors(table.oid).into_iter().skip(1);
        let inherited = above.flat_map(|parent| self.extended_statistics_on(parent)).filter_map(|of| {
            let own =
                |n: &i16| Some(table.column_position(&of.table.columns[*n as usize - 1].name)? as i16 + 1);
            let mut attnums: Vec<i16> = of.attnums.iter().map(own).collect::<Option<_>>()?;
            attnums.sort_unstable();
            Some(ExtendedStatistics { table: table.clone(), attnums, ..of })
        });
        self.extended_statistics_on(table.oid).into_iter().chain(inherited).collect()
    }

    /// Looks up an extended statistics object by OID.
    pub fn statistics_object(&self, oid: u32) -> Option<ExtendedStatistics> {
        let table = self.table(self.linked(LinkKind::StatisticsTable, oid).next()?)?;
        let (namespace, name, kinds, columns, expressions) = self.stored_statistics_object(table.oid, oid)?;
        let found = ExtendedStatistics {
            oid,
            table: table.clone(),
            namespace_oid: namespace,
            name,
            kind_letters: kinds,
            attnums: columns,
            expressions,
        };
        found.is_whole().then_some(found)
    }
}

impl Catalog {
    /// Drops the extended statistics object `oid` of a table.
    pub async fn drop_statistics_object(&self, txn: &mut Transaction, table: u32, oid: u32) -> SqlResult<()> {
        let analyzed = self.view(Some(txn)).table(table).cloned();
        if let Some(table) =
            analyzed.filter(|table| table.joint_statistics().iter().any(|of| of.object == oid))
            && let Some(statistics) = table.table_statistics()
        {
            let others: Vec<_> =
                table.joint_statistics().iter().filter(|of| of.object != oid).cloned().collect();
            self.put_object(txn, statistics.to_catalog_row_with(table.oid, &others)).await?;
        }
        self.drop_comments_and_privileges(txn, ObjectAddress::Statistics(oid)).await?;
        self.remove_object_rows(txn, &STATISTICS_OBJECTS, &[table, oid]).await
    }
}
