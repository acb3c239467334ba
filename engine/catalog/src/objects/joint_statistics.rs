//! The statistics about several columns that ANALYZE collects for an extended statistics object.

use serde_json::{Value, json};
use sextant_values::{Datum, FormatContext, SqlType, decode_text, to_text};

use crate::model::TableInfo;

/// The joint distribution of some columns of a table. A set of these columns is a bit mask of their positions in `columns`.
#[derive(Debug, Clone, PartialEq)]
pub struct JointStatistics {
    /// The OID of the statistics object.
    pub object: u32,
    /// The zero-based table columns, with their types at the time of ANALYZE.
    pub columns: Vec<(usize, SqlType)>,
    /// The number of distinct combinations for each set of at least two columns.
    pub distinct: Vec<(u8, f64)>,
    pub dependencies: Vec<FunctionalDependency>,
    /// The most common combinations of all columns, most frequent first.
    pub common: Vec<CommonCombination>,
}

/// A column whose value follows from those of other columns.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct FunctionalDependency {
    /// The set of determining columns.
    pub from: u8,
    /// The position of the dependent column.
    pub to: usize,
    /// The fraction of rows for which the dependency holds.
    pub degree: f64,
}

/// A frequent combination of values.
#[derive(Debug, Clone, PartialEq)]
pub struct CommonCombination {
    pub values: Vec<Datum>,
    pub frequency: f64,
    /// The frequency that the combination would have if the columns were independent.
    pub base_frequency: f64,
}

/// The stored form: the object, the columns with their type OIDs, and the three kinds of statistics.
type Stored = (u32, Vec<(usize, u32)>, Vec<(u8, f64)>, Vec<(u8, usize, f64)>, Vec<StoredCombination>);
type StoredCombination = (Vec<Option<String>>, f64, f64);

impl JointStatistics {
    /// The most columns that have joint statistics, as in PostgreSQL.
    pub const COLUMNS_MAX: usize = 8;

    /// Returns the position of a table column in `columns`.
    #[must_use]
    pub fn position_of(&self, column: usize) -> Option<usize> {
        self.columns.iter().position(|(own, _)| *own == column)
    }

    /// Returns the values of a combination as text.
    pub fn texts<'a>(&'a self, of: &'a CommonCombination) -> impl Iterator<Item = Option<String>> + 'a {
        let values = of.values.iter().zip(&self.columns);
        values.map(|(value, (_, ty))| {
            (!value.is_null()).then(|| to_text(value, *ty, &FormatContext::default()))
        })
    }

    pub(super) fn to_json(&self) -> String {
        let columns: Value = self.columns.iter().map(|(n, ty)| json!([n, ty.oid])).collect();
        let dependencies: Value =
            self.dependencies.iter().map(|of| json!([of.from, of.to, of.degree])).collect();
        let common = |of: &CommonCombination| {
            json!([self.texts(of).collect::<Value>(), of.frequency, of.base_frequency])
        };
        let common: Value = self.common.iter().map(common).collect();
        json!([self.object, columns, self.distinct, dependencies, common]).to_string()
    }

    /// Parses stored statistics. Returns `None` if a column has been dropped or has another type by now.
    pub(super) fn from_json(text: &str, table: &TableInfo) -> Option<JointStatistics> {
        let (object, columns, distinct, dependencies, common): Stored = serde_json::from_str(text).ok()?;
        let current = |(n, oid): (usize, u32)| {
            table
                .columns
                .get(n)
                .filter(|column| !column.dropped && column.ty.oid == oid)
                .map(|column| (n, column.ty))
        };
        let columns: Vec<_> = columns.into_iter().map(current).collect::<Option<_>>()?;
        let combination = |(texts, frequency, base_frequency): StoredCombination| {
            let values = texts.iter().zip(&columns).map(|(text, (_, ty))| match text {
                Some(text) => decode_text(text, *ty, &FormatContext::default()).ok(),
                None => Some(Datum::Null),
            });
            Some(CommonCombination { values: values.collect::<Option<_>>()?, frequency, base_frequency })
        };
        let common = common.into_iter().map(combination).collect::<Option<_>>()?;
        let dependencies = dependencies
            .into_iter()
            .map(|(from, to, degree)| FunctionalDependency { from, to, degree })
            .collect();
        Some(JointStatistics { object, columns, distinct, dependencies, common })
    }
}
