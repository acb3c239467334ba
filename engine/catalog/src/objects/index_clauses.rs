//! The clauses of an index column that definitions must show, whether or not they affect the entries: its collation and its
//! operator class.
//!
//! They are stored in the index's `reloptions`, after the column's number: `{fillfactor=70,2.class=4217}`. Release 0.2.0 ignores
//! that column for indexes.

use super::access_method::AccessMethod;
use super::index::{IndexColumn, IndexInfo};
use super::operator_class::OperatorClass;

/// The clauses that were written after an index column.
#[derive(Debug, Clone, Default)]
pub struct KeyClauses {
    /// The OID of the collation, if it is not that of the column or expression.
    pub collation: Option<u32>,
    /// The operator class, if it is not the default or has parameters.
    pub class: Option<&'static OperatorClass>,
    /// The parameters of the operator class, as `name=value`.
    pub class_options: Vec<String>,
}

impl IndexColumn {
    /// Returns the operator class that the column's definition must name.
    pub fn explicit_operator_class(&self) -> Option<&'static OperatorClass> {
        self.clauses.class.or_else(|| OperatorClass::by_name(AccessMethod::Gin, self.non_default_opclass()?))
    }

    /// Returns the OID of the collation that the column's definition must name.
    pub fn explicit_collation(&self) -> Option<u32> {
        let is_implied = self.clauses.class.is_some_and(OperatorClass::compares_bytes);
        self.clauses.collation.or((self.recollated && !is_implied).then_some(self.ty.collation.oid))
    }

    /// Removes the clauses that do not apply to the column's type.
    pub(crate) fn retain_applicable_clauses(&mut self) {
        if self.clauses.class.is_some_and(|class| !class.accepts(self.ty)) {
            (self.clauses.class, self.clauses.class_options) = (None, Vec::new());
        }
        if !self.ty.is_collatable() {
            self.clauses.collation = None;
        }
    }
}

impl IndexInfo {
    /// Returns the key columns in the order in which they were written. An exclusion constraint stores them in another order.
    pub fn written_columns(&self) -> Vec<&IndexColumn> {
        match &self.exclusion {
            Some(exclusion) => exclusion.written.iter().map(|n| &self.columns[*n]).collect(),
            None => self.columns.iter().collect(),
        }
    }
}

/// Returns the entries of an index's `reloptions`.
pub(crate) fn to_stored(index: &IndexInfo) -> Vec<String> {
    let mut stored = index.options.clone();
    for (number, column) in (1..).zip(&index.columns) {
        let KeyClauses { collation, class, class_options } = &column.clauses;
        stored.extend(collation.map(|oid| format!("{number}.collation={oid}")));
        stored.extend(class.map(|class| format!("{number}.class={}", class.oid)));
        stored.extend(class_options.iter().map(|option| format!("{number}.{option}")));
    }
    stored
}

/// Sets the clauses of `columns` from the entries of `reloptions`, and returns the other entries, the storage parameters.
pub(crate) fn from_stored(mut stored: Vec<String>, columns: &mut [IndexColumn]) -> Vec<String> {
    for (number, column) in (1..).zip(columns) {
        let prefix = format!("{number}.");
        stored.retain(|entry| {
            let Some(clause) = entry.strip_prefix(&prefix) else { return true };
            match clause.split_once('=') {
                Some(("collation", oid)) => column.clauses.collation = oid.parse().ok(),
                Some(("class", oid)) => {
                    column.clauses.class = oid.parse().ok().and_then(OperatorClass::by_oid)
                }
                _ => column.clauses.class_options.push(clause.to_owned()),
            }
            false
        });
        // Release 0.2.0 can change the column's type without rewriting the row.
        column.retain_applicable_clauses();
    }
    stored
}
