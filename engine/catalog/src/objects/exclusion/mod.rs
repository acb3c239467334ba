//! Exclusion constraints, which forbid two rows for which all of the given operators return true.
//!
//! Invariant: a row and its index entry are written before the row is checked, and a check also examines uncommitted rows. Of two
//! transactions that write conflicting rows, at least one therefore finds the other's row, and waits for its outcome.

mod check;
mod search;

use std::sync::Arc;

use serde_json::json;
use sextant_values::{Datum, SqlError, SqlResult, key};

pub(crate) use self::check::find_exclusion_conflict;
pub use self::check::{check_exclusion, find_excluding_row, passes_exclusion_at_once, validate_exclusion};
use super::access_method::AccessMethod;
use super::index::{IndexColumn, IndexInfo};
use crate::model::CatalogSnapshot;
use crate::query_layer::RowExpr;

/// The definition of an exclusion constraint, apart from its columns.
#[derive(Debug)]
pub struct Exclusion {
    /// The access method named in the USING clause.
    pub method: AccessMethod,
    /// The operator of each column of the index.
    pub operators: Vec<String>,
    /// The index column position of each element, in the order in which the constraint was written.
    pub written: Vec<usize>,
    /// The bound operators. Each compares a value with the corresponding value of another row.
    tests: Vec<Box<dyn RowExpr>>,
    temporal_key: Option<TemporalKey>,
}

/// A key WITHOUT OVERLAPS. It is stored as an exclusion constraint that compares its last column with `&&`, and the others with `=`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum TemporalKey {
    Primary,
    Unique,
}

impl IndexInfo {
    /// Returns the kind of key, if the index is that of a key WITHOUT OVERLAPS.
    #[must_use]
    pub fn temporal_key(&self) -> Option<TemporalKey> {
        self.exclusion.as_ref()?.temporal_key
    }

    /// Returns the table's columns in a key WITHOUT OVERLAPS, of which the last is the period.
    #[must_use]
    pub fn temporal_key_columns(&self) -> Option<Vec<usize>> {
        self.temporal_key()?;
        self.declared_column_order().into_iter().map(|n| self.columns[n].column()).collect()
    }
}

impl crate::TableInfo {
    /// Returns the index of the PRIMARY KEY constraint. Unlike [`Self::primary_key`], it may be one WITHOUT OVERLAPS.
    #[must_use]
    pub fn primary_constraint(&self) -> Option<&Arc<IndexInfo>> {
        self.indexes.iter().find(|index| index.primary || index.temporal_key() == Some(TemporalKey::Primary))
    }
}

impl Exclusion {
    /// Binds the constraint's operators for an index with these columns.
    pub fn new(
        method: AccessMethod,
        operators: Vec<String>,
        written: Vec<usize>,
        columns: &[IndexColumn],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Exclusion> {
        let tests = operators.iter().zip(columns);
        let tests = tests
            .map(|(symbol, part)| view.query_layer()?.bind_operator(symbol, part.ty, view))
            .collect::<SqlResult<_>>()?;
        Ok(Exclusion { method, operators, written, tests, temporal_key: None })
    }

    /// Makes the constraint a key WITHOUT OVERLAPS, or an ordinary one.
    #[must_use]
    pub fn with_temporal_key(self, temporal_key: Option<TemporalKey>) -> Exclusion {
        Exclusion { temporal_key, ..self }
    }

    /// Serializes the definition as JSON for pg_constraint.
    pub fn to_json(&self) -> String {
        let (method, operators, written) = (self.method.name(), &self.operators, &self.written);
        match self.temporal_key {
            None => json!([method, operators, written]).to_string(),
            Some(key) => json!([method, operators, written, key == TemporalKey::Primary]).to_string(),
        }
    }

    pub fn from_json(
        text: &str,
        columns: &[IndexColumn],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Exclusion> {
        let damaged = || SqlError::corrupt(format!("the exclusion constraint {text} cannot be read"));
        let ordinary = || {
            serde_json::from_str(text).map(|(method, operators, written)| (method, operators, written, None))
        };
        let (method, operators, written, is_primary): (String, Vec<String>, Vec<usize>, Option<bool>) =
            serde_json::from_str(text).or_else(|_| ordinary()).map_err(|_| damaged())?;
        if operators.len() != columns.len() || written.iter().any(|n| *n >= columns.len()) {
            return Err(damaged());
        }
        let key =
            is_primary.map(|is_primary| if is_primary { TemporalKey::Primary } else { TemporalKey::Unique });
        Ok(Exclusion::new(AccessMethod::from_name(&method)?, operators, written, columns, view)?
            .with_temporal_key(key))
    }

    /// Returns the number of leading columns that are compared with `=`.
    fn equal(&self) -> usize {
        self.operators.iter().take_while(|symbol| *symbol == "=").count()
    }

    /// Returns the index key prefix formed by the columns that are compared with `=`.
    fn prefix(&self, index: &IndexInfo, values: &[Datum]) -> Vec<u8> {
        let mut prefix = Vec::new();
        for (part, value) in index.columns.iter().zip(values).take(self.equal()) {
            key::encode(value, part.ty, part.order, &mut prefix);
        }
        prefix
    }

    /// Whether two rows conflict. NULL conflicts with nothing.
    fn excludes(&self, one: &[Datum], other: &[Datum]) -> SqlResult<bool> {
        for (test, (one, other)) in self.tests.iter().zip(one.iter().zip(other)) {
            if !test.value(&[one.clone(), other.clone()])?.is_true() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Fails with 23514 if a row has an empty period in a key WITHOUT OVERLAPS, because that would overlap nothing.
fn refuse_empty_period(table: &crate::TableInfo, index: &IndexInfo, row: &[Datum]) -> SqlResult<()> {
    match index.temporal_key_columns().and_then(|mut columns| columns.pop()) {
        Some(n) if !row[n].is_null() && row[n].range_parts().is_empty() => {
            let (column, name) = (&table.columns[n].name, &table.name);
            let message =
                format!("empty WITHOUT OVERLAPS value found in column \"{column}\" in relation \"{name}\"");
            Err(SqlError::new(sextant_values::sqlstate::CHECK_VIOLATION, message))
        }
        _ => Ok(()),
    }
}

/// Returns a row's index values. Returns `None` if the row fails the index predicate or has a NULL, and so cannot conflict.
fn values_of(index: &IndexInfo, row: &[Datum]) -> SqlResult<Option<Vec<Datum>>> {
    if let Some(predicate) = &index.predicate
        && !predicate.eval(row)?.is_true()
    {
        return Ok(None);
    }
    let values = index.columns.iter().map(|part| part.value(row)).collect::<SqlResult<Vec<Datum>>>()?;
    Ok((!values.iter().any(Datum::is_null)).then_some(values))
}
