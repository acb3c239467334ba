//! The planner statistics that ANALYZE collects: a table's row count and the distribution of each column's values.
//!
//! They are stored as one text in `pg_table_statistic`, and are parsed when the planner first needs them. For a
//! temporary table, that text has only the counts, and the sampled values stay in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::BytesMut;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::Transaction;
use sextant_values::row::decode_value;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text, encode_text};

use super::joint_statistics::JointStatistics;
use crate::Catalog;
use crate::model::{CatalogSnapshot, Relation, TableInfo};
use crate::object_tables::TABLE_STATISTICS;
use crate::rows::CatalogRow;

/// The statistics that ANALYZE collected for a table.
#[derive(Debug, Clone, PartialEq)]
pub struct TableStatistics {
    /// The number of rows.
    pub rows: f64,
    /// The number of row ids allocated at the time of ANALYZE. Rows inserted since have higher ids.
    pub ids: u64,
    /// The time of ANALYZE, in microseconds since 2000-01-01 UTC.
    pub at: i64,
    /// Whether the statistics come from an automatic ANALYZE.
    pub by_itself: bool,
    /// The columns that have statistics.
    pub columns: Vec<ColumnStatistics>,
}

/// The distribution of a column's values.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnStatistics {
    /// The zero-based column position.
    pub column: usize,
    /// The column's type at the time of ANALYZE.
    pub ty: SqlType,
    /// The fraction of rows that are NULL.
    pub nulls: f64,
    /// The average width of a value in bytes.
    pub width: f64,
    /// The number of distinct values or, if negative, their fraction of the rows (`n_distinct`).
    pub distinct: f64,
    /// The correlation between value order and physical row order, from -1 to 1.
    pub correlation: f64,
    /// The most common values and their frequencies, most frequent first.
    pub common: Vec<(Datum, f64)>,
    /// The sorted bounds of an equal-frequency histogram, which excludes the most common values. For shapes, a sample of
    /// their outlines.
    pub histogram: Vec<Datum>,
    /// For arrays, `jsonb` and `tsvector`, the distribution of the values' parts.
    pub elements: Option<ElementStatistics>,
}

/// The frequencies of the elements, members or lexemes in a column, each identified by its GIN key. A frequency is the fraction of
/// all rows that have the key.
#[derive(Debug, Clone, PartialEq)]
pub struct ElementStatistics {
    /// The most common keys and their frequencies, sorted by key.
    pub common: Vec<(u64, f64)>,
    /// The average frequency of the other keys.
    pub rare: f64,
    /// The average frequency of all keys.
    pub average: f64,
}

impl ElementStatistics {
    #[must_use]
    pub fn frequency(&self, key: u64) -> f64 {
        self.common.binary_search_by_key(&key, |(own, _)| *own).map_or(self.rare, |n| self.common[n].1)
    }

    fn to_stored(&self, of: &ColumnStatistics) -> StoredColumnStatistics {
        let (keys, shares) =
            self.common.iter().map(|(key, share)| (format!("{key:x}"), *share as f32)).unzip();
        let (average, position) = (self.average as f32, ELEMENTS_POSITION + of.column);
        (position, of.ty.oid, 0.0, average, self.rare, 0.0, keys, shares, Vec::new())
    }

    fn from_stored(of: &StoredColumnStatistics) -> Option<ElementStatistics> {
        let (_, _, _, average, rare, _, keys, shares, _) = of;
        let common = keys
            .iter()
            .zip(shares)
            .map(|(key, share)| Some((u64::from_str_radix(key, 16).ok()?, f64::from(*share))));
        Some(ElementStatistics {
            common: common.collect::<Option<_>>()?,
            rare: *rare,
            average: f64::from(*average),
        })
    }
}

impl TableStatistics {
    /// Returns the number of blocks over which the rows' values of `ctid` are spread, which is `pg_class.relpages`.
    #[must_use]
    pub fn block_count(&self) -> i32 {
        let blocks = if self.rows > 0.0 { sextant_values::tid::block_count(self.ids) } else { 0 };
        i32::try_from(blocks).unwrap_or(i32::MAX)
    }

    /// Estimates how many PostgreSQL-sized pages the rows would fill.
    #[must_use]
    pub fn estimated_page_count(&self) -> f64 {
        /// The usable bytes of a PostgreSQL page.
        const PAGE: f64 = 8168.0;
        /// The bytes of a row's header and line pointer.
        const ROW: f64 = 28.0;
        let width = self.columns.iter().map(|of| of.width * (1.0 - of.nulls)).sum::<f64>();
        (self.rows * (width + ROW) / PAGE).ceil()
    }
}

impl ColumnStatistics {
    /// Estimates the number of distinct values in a table of `rows` rows.
    #[must_use]
    pub fn estimated_distinct_count(&self, rows: f64) -> f64 {
        let count = if self.distinct < 0.0 { -self.distinct * rows } else { self.distinct };
        count.clamp(1.0, rows.max(1.0))
    }
}

/// The stored form: rows, ids, time, automatic flag, and each column as [position, type, NULL fraction, width, distinct,
/// correlation, common values, their frequencies, histogram].
type StoredTableStatistics = (f64, u64, i64, bool, Vec<StoredColumnStatistics>);

type StoredColumnStatistics = (usize, u32, f32, f32, f64, f32, Vec<String>, Vec<f32>, Vec<String>);

/// The last part is the number of changes that an engine has saved when it stopped.
type ParsedStatistics = (TableStatistics, Vec<JointStatistics>, u64);

/// The column position under which joint statistics are stored, as that column's only common value. Builds without joint
/// statistics skip it, because no table has such a column.
const JOINT_POSITION: usize = 1 << 20;
/// The element statistics of a column are stored under its position plus this number, which older builds skip likewise.
const ELEMENTS_POSITION: usize = 1 << 21;
/// The saved number of changes is stored as the distinct count of this position, which older builds skip likewise.
const CHANGES_POSITION: usize = 1 << 22;

/// The full texts of a temporary table's statistics, by the text that the catalog stores in their place.
pub(super) type LocalStatistics = Mutex<BTreeMap<String, String>>;

/// The stored text of a table's statistics, which is parsed on first use.
#[derive(Debug)]
pub struct StoredStatistics {
    text: Arc<str>,
    read: Arc<OnceLock<Option<ParsedStatistics>>>,
    /// See [`TableInfo::with_hidden_rows`].
    has_hidden_rows: bool,
}

impl StoredStatistics {
    pub fn new(text: Arc<str>) -> Arc<StoredStatistics> {
        Arc::new(StoredStatistics { text, read: Arc::default(), has_hidden_rows: false })
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }
}

fn catalog_row(table: u32, text: String) -> CatalogRow {
    let set = [("starelid", Datum::Oid(table)), ("stadata", Datum::text(text))];
    (&TABLE_STATISTICS, TABLE_STATISTICS.build_row(&set))
}

impl TableStatistics {
    /// Returns the row that stores these statistics for a table, to pass to [`crate::Catalog::put_object`].
    pub fn to_catalog_row(&self, table: u32) -> CatalogRow {
        self.to_catalog_row_with(table, &[])
    }

    /// Like [`TableStatistics::to_catalog_row`], with the statistics of the table's statistics objects.
    pub fn to_catalog_row_with(&self, table: u32, joint: &[JointStatistics]) -> CatalogRow {
        catalog_row(table, self.to_json_with(joint))
    }

    /// Serializes the statistics as JSON for storage.
    pub fn to_json(&self) -> String {
        self.to_json_with(&[])
    }

    fn to_json_with(&self, joint: &[JointStatistics]) -> String {
        let spelled = |value: &Datum, ty: SqlType| {
            // A label can be renamed.
            if let Datum::Enum(label) = value {
                return label.oid.to_string();
            }
            let mut out = BytesMut::new();
            encode_text(value, ty, &FormatContext::default(), &mut out);
            String::from_utf8_lossy(&out).into_owned()
        };
        let column = |of: &ColumnStatistics| {
            let values = of.common.iter().map(|(value, _)| spelled(value, of.ty)).collect();
            let shares = of.common.iter().map(|(_, share)| *share as f32).collect();
            let histogram = of.histogram.iter().map(|value| spelled(value, of.ty)).collect();
            let (nulls, width, correlation) = (of.nulls as f32, of.width as f32, of.correlation as f32);
            (of.column, of.ty.oid, nulls, width, of.distinct, correlation, values, shares, histogram)
        };
        let joint = joint
            .iter()
            .map(|of| (JOINT_POSITION, 0, 0.0, 0.0, 0.0, 0.0, vec![of.to_json()], Vec::new(), Vec::new()));
        let elements = self.columns.iter().filter_map(|of| Some(of.elements.as_ref()?.to_stored(of)));
        let columns = self.columns.iter().map(column).chain(joint).chain(elements).collect();
        let kept: StoredTableStatistics = (self.rows, self.ids, self.at, self.by_itself, columns);
        // Serializing numbers and strings cannot fail.
        serde_json::to_string(&kept).unwrap_or_default()
    }

    /// Parses stored statistics, skipping columns whose type has changed since.
    fn read(text: &str, table: &TableInfo) -> Option<ParsedStatistics> {
        let (rows, ids, at, by_itself, columns): StoredTableStatistics = serde_json::from_str(text).ok()?;
        let (elements, columns): (Vec<_>, Vec<_>) =
            columns.into_iter().partition(|of| of.0 >= ELEMENTS_POSITION);
        let column = |of: StoredColumnStatistics| {
            let (column, ty, nulls, width, distinct, correlation, values, shares, histogram) = of;
            let ty = table.columns.get(column).map(|column| column.ty).filter(|now| now.oid == ty)?;
            let value = |text: &String| match ty.is_enum() {
                true => {
                    decode_value(&text.parse::<u32>().ok()?.to_le_bytes(), ty, table.layout.user_types()).ok()
                }
                // The outline of a shape may have another type than the modifier demands.
                false if ty.named_modifiers().is_some() => {
                    decode_text(text, ty.without_modifier(), &FormatContext::default()).ok()
                }
                false => decode_text(text, ty, &FormatContext::default()).ok(),
            };
            let values: Option<Vec<Datum>> = values.iter().map(value).collect();
            let shares = shares.into_iter().map(f64::from);
            Some(ColumnStatistics {
                column,
                ty,
                nulls: nulls.into(),
                width: width.into(),
                distinct,
                correlation: correlation.into(),
                common: values?.into_iter().zip(shares).collect(),
                histogram: histogram.iter().map(value).collect::<Option<_>>()?,
                elements: elements
                    .iter()
                    .find(|of| of.0 == ELEMENTS_POSITION + column)
                    .and_then(ElementStatistics::from_stored),
            })
        };
        let joint = columns.iter().filter(|of| of.0 == JOINT_POSITION);
        let joint = joint.filter_map(|of| JointStatistics::from_json(of.6.first()?, table)).collect();
        let columns = columns.into_iter().filter_map(column).collect();
        let changes = elements.iter().find(|of| of.0 == CHANGES_POSITION).map_or(0, |of| of.4 as u64);
        Some((TableStatistics { rows, ids, at, by_itself, columns }, joint, changes))
    }
}

impl TableInfo {
    /// Returns the table's statistics, if it has been analyzed.
    #[must_use]
    pub fn table_statistics(&self) -> Option<&TableStatistics> {
        self.parsed_statistics().map(|(statistics, ..)| statistics)
    }

    /// Returns what the last ANALYZE collected for the table's statistics objects.
    #[must_use]
    pub fn joint_statistics(&self) -> &[JointStatistics] {
        self.parsed_statistics().map_or(&[], |(_, joint, _)| joint)
    }

    /// Returns the number of updated and deleted rows that earlier engines have saved since the last ANALYZE.
    #[must_use]
    pub fn saved_change_count(&self) -> u64 {
        self.parsed_statistics().map_or(0, |(.., changes)| *changes)
    }

    /// Returns the number of rows that were inserted, updated or deleted since the last ANALYZE. The inserts of earlier engines
    /// count once this one has read the table's row id counter.
    #[must_use]
    pub fn changes_since_analyze(&self) -> u64 {
        let analyzed = self.table_statistics().map_or(0, |then| then.ids);
        let inserted = self.store.allocated_row_id_count().saturating_sub(analyzed);
        inserted + self.saved_change_count() + self.activity.change_count()
    }

    fn parsed_statistics(&self) -> Option<&ParsedStatistics> {
        let kept = self.statistics.as_ref()?;
        let read = || {
            let local = self.activity.local_statistics.lock();
            TableStatistics::read(local.get(kept.text()).map_or(kept.text(), String::as_str), self)
        };
        kept.read.get_or_init(read).as_ref()
    }

    /// Returns the statistics of a zero-based column, if they match its current type.
    #[must_use]
    pub fn column_statistics(&self, column: usize) -> Option<&ColumnStatistics> {
        let ty = self.columns.get(column)?.ty;
        self.table_statistics()?.columns.iter().find(|of| of.column == column && of.ty.oid == ty.oid)
    }

    /// Returns the table for a scan that may not show all rows. Its estimates must not reveal their values.
    #[must_use]
    pub fn with_hidden_rows(self: &Arc<Self>) -> Arc<TableInfo> {
        let (text, read) = match &self.statistics {
            Some(stored) if !stored.has_hidden_rows => (stored.text.clone(), stored.read.clone()),
            // A partitioned table passes the mark on to its partitions, which may have statistics.
            None if self.partitioning.is_some() => (Arc::from(""), Arc::new(OnceLock::from(None))),
            _ => return self.clone(),
        };
        let hidden = StoredStatistics { text, read, has_hidden_rows: true };
        Arc::new(TableInfo { statistics: Some(Arc::new(hidden)), ..TableInfo::clone(self) })
    }

    /// Whether the statistics may hold values of rows that the statement's role cannot see.
    #[must_use]
    pub fn has_hidden_rows(&self) -> bool {
        self.statistics.as_ref().is_some_and(|stored| stored.has_hidden_rows)
    }

    /// Estimates the table's current number of rows.
    #[must_use]
    pub fn estimated_row_count(&self) -> f64 {
        let ids = self.store.allocated_row_id_count();
        match self.table_statistics() {
            None => ids as f64,
            // Nothing was inserted since the engine started.
            Some(then) if ids == 0 => then.rows,
            Some(then) if ids >= then.ids => then.rows + (ids - then.ids) as f64,
            // The table was emptied after ANALYZE.
            Some(then) => then.rows.min(ids as f64),
        }
    }
}

impl Catalog {
    /// Stores the number of a table's updated and deleted rows beside its statistics, if it has any. New statistics reset it.
    pub async fn put_change_count(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        changes: u64,
    ) -> SqlResult<()> {
        let stored = table.statistics.as_ref().map(|stored| serde_json::from_str(stored.text()));
        let Some(Ok::<StoredTableStatistics, _>(mut stored)) = stored else { return Ok(()) };
        stored.4.retain(|of| of.0 != CHANGES_POSITION);
        stored.4.push((
            CHANGES_POSITION,
            0,
            0.0,
            0.0,
            changes as f64,
            0.0,
            Vec::new(),
            Vec::new(),
            Vec::new(),
        ));
        // Serializing numbers and strings cannot fail.
        self.put_object(txn, catalog_row(table.oid, serde_json::to_string(&stored).unwrap_or_default())).await
    }

    /// Replaces the statistics of a table, given as `txn` sees it.
    pub async fn put_statistics(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        statistics: &TableStatistics,
        joint: &[JointStatistics],
    ) -> SqlResult<()> {
        if !table.store.tree.is_local() {
            return self.put_object(txn, statistics.to_catalog_row_with(table.oid, joint)).await;
        }
        let counts = TableStatistics { columns: Vec::new(), ..*statistics };
        // A rollback returns to one of these.
        let earlier = [self.view(None).stored_statistics(table.oid), table.statistics.clone()];
        {
            let mut local = table.activity.local_statistics.lock();
            local.retain(|text, _| earlier.iter().flatten().any(|stored| stored.text() == text));
            local.insert(counts.to_json(), statistics.to_json_with(joint));
        }
        self.put_object(txn, counts.to_catalog_row(table.oid)).await
    }
}

impl CatalogSnapshot {
    /// Returns the statistics in a table's row of `pg_table_statistic`.
    pub(crate) fn stored_statistics(&self, table: u32) -> Option<Arc<StoredStatistics>> {
        match self.object_row(&TABLE_STATISTICS, &[table])?.get("stadata") {
            Datum::Text(text) => Some(StoredStatistics::new(text.as_str().into())),
            _ => None,
        }
    }

    /// Updates the statistics that a table's definition holds, after their row has changed.
    pub(crate) fn refresh_statistics(&mut self, oid: u32) {
        let statistics = self.stored_statistics(oid);
        if let Some(Relation::Table(table)) = self.relation_mut(oid) {
            Arc::make_mut(table).statistics = statistics;
        }
    }
}
