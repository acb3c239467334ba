//! What ANALYZE learned of a table: how many rows there are, and how the values of each column are spread. Plans are chosen by it.
//!
//! It is kept as one text with the table's extended statistics, under a number that no statistics object has, and read when a plan
//! first asks for it.

use std::sync::{Arc, OnceLock};

use bytes::BytesMut;
use sextant_values::{Datum, Formatting, SqlType, decode_text, encode_text};

use super::comment::{Commented, Place};
use crate::model::{CatalogView, Relation, TableInfo};

/// The number that it has instead of a statistics object's.
const PART: u32 = u32::MAX;

/// What was learned of a table.
#[derive(Debug, Clone, PartialEq)]
pub struct TableStatistics {
    /// Its rows.
    pub rows: f64,
    /// How many row ids had been given out: what was inserted since has later ones.
    pub ids: u64,
    /// When, in microseconds since 2000-01-01 UTC.
    pub at: i64,
    /// Nobody asked for it.
    pub by_itself: bool,
    /// Of its columns, those that something is known of.
    pub columns: Vec<ColumnStatistics>,
}

/// How the values of a column are spread.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnStatistics {
    /// The column, from 0.
    pub column: usize,
    /// The type that it had.
    pub ty: SqlType,
    /// The share of rows in which it is NULL.
    pub nulls: f64,
    /// Bytes of a value on average.
    pub width: f64,
    /// How many values there are; below 0, as a share of the rows.
    pub distinct: f64,
    /// How far the order of the values is the order of the rows: from -1 to 1.
    pub correlation: f64,
    /// The most common values with their shares of the rows, the most common first.
    pub common: Vec<(Datum, f64)>,
    /// Values with equally many others between them, in order; none of the common ones counts.
    pub histogram: Vec<Datum>,
}

impl TableStatistics {
    /// About how many pages of PostgreSQL's size its rows fill.
    #[must_use]
    pub fn pages(&self) -> f64 {
        /// Of a page, without its header, and of a row's header and pointer.
        const PAGE: f64 = 8168.0;
        const ROW: f64 = 28.0;
        let width = self.columns.iter().map(|of| of.width * (1.0 - of.nulls)).sum::<f64>();
        (self.rows * (width + ROW) / PAGE).ceil()
    }
}

impl ColumnStatistics {
    /// How many values there are among so many rows.
    #[must_use]
    pub fn values_among(&self, rows: f64) -> f64 {
        let count = if self.distinct < 0.0 { -self.distinct * rows } else { self.distinct };
        count.clamp(1.0, rows.max(1.0))
    }
}

/// As it is kept: rows, ids, when, by itself, and columns as [number, type, share of NULL, width, distinct, correlation, common values,
/// their shares, histogram].
type KeptTable = (f64, u64, i64, bool, Vec<KeptColumn>);

type KeptColumn = (usize, u32, f32, f32, f64, f32, Vec<String>, Vec<f32>, Vec<String>);

/// The text of a table's statistics, and what it says once somebody has read it.
#[derive(Debug)]
pub struct KeptStatistics {
    text: Arc<str>,
    read: OnceLock<Option<TableStatistics>>,
}

impl KeptStatistics {
    pub fn new(text: Arc<str>) -> Arc<KeptStatistics> {
        Arc::new(KeptStatistics { text, read: OnceLock::new() })
    }
}

/// Where a table's are kept.
pub fn place_of(table: u32) -> Commented {
    Commented::Statistics(table, PART)
}

/// The table whose statistics a place has, if it is one for these.
fn table_at(place: Place) -> Option<u32> {
    (place_of(place.1).place() == place).then_some(place.1)
}

impl TableStatistics {
    /// What is kept of it.
    pub fn text(&self) -> String {
        let spelled = |value: &Datum, ty: SqlType| {
            let mut out = BytesMut::new();
            encode_text(value, ty, &Formatting::default(), &mut out);
            String::from_utf8_lossy(&out).into_owned()
        };
        let column = |of: &ColumnStatistics| {
            let values = of.common.iter().map(|(value, _)| spelled(value, of.ty)).collect();
            let shares = of.common.iter().map(|(_, share)| *share as f32).collect();
            let histogram = of.histogram.iter().map(|value| spelled(value, of.ty)).collect();
            let (nulls, width, correlation) = (of.nulls as f32, of.width as f32, of.correlation as f32);
            (of.column, of.ty.oid, nulls, width, of.distinct, correlation, values, shares, histogram)
        };
        let columns = self.columns.iter().map(column).collect();
        let kept: KeptTable = (self.rows, self.ids, self.at, self.by_itself, columns);
        // Numbers and strings always have a text.
        serde_json::to_string(&kept).unwrap_or_default()
    }

    /// What a text says. A column that has another type by now is left out.
    fn read(text: &str, table: &TableInfo) -> Option<TableStatistics> {
        let (rows, ids, at, by_itself, columns): KeptTable = serde_json::from_str(text).ok()?;
        let column = |of: KeptColumn| {
            let (column, ty, nulls, width, distinct, correlation, values, shares, histogram) = of;
            let ty = table.columns.get(column).map(|column| column.ty).filter(|now| now.oid == ty)?;
            let value = |text: &String| decode_text(text, ty, &Formatting::default()).ok();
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
            })
        };
        let columns = columns.into_iter().filter_map(column).collect();
        Some(TableStatistics { rows, ids, at, by_itself, columns })
    }
}

impl TableInfo {
    /// What ANALYZE learned of it.
    #[must_use]
    pub fn analyzed(&self) -> Option<&TableStatistics> {
        let kept = self.statistics.as_ref()?;
        kept.read.get_or_init(|| TableStatistics::read(&kept.text, self)).as_ref()
    }

    /// What is known of a column.
    #[must_use]
    pub fn column_statistics(&self, column: usize) -> Option<&ColumnStatistics> {
        let ty = self.columns.get(column)?.ty;
        self.analyzed()?.columns.iter().find(|of| of.column == column && of.ty.oid == ty.oid)
    }

    /// About how many rows it has now.
    #[must_use]
    pub fn rows_about(&self) -> f64 {
        let ids = self.store.rows_known();
        match self.analyzed() {
            None => ids as f64,
            // Nothing was inserted since the engine started.
            Some(then) if ids == 0 => then.rows,
            Some(then) if ids >= then.ids => then.rows + (ids - then.ids) as f64,
            // It was emptied since.
            Some(then) => then.rows.min(ids as f64),
        }
    }
}

impl CatalogView {
    /// A table's statistics are these now.
    pub(crate) fn put_statistics(&mut self, place: Place, text: Option<&Arc<str>>) {
        let Some(oid) = table_at(place) else { return };
        if let Some(Relation::Table(table)) = self.relation_mut(oid) {
            Arc::make_mut(table).statistics = text.map(|text| KeptStatistics::new(text.clone()));
        }
    }
}
