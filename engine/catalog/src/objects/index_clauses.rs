//! The clauses that `pg_get_indexdef` must print, whether or not they affect the index entries: the storage
//! parameters, and the collation and operator class of each column.
//!
//! They are stored in the index's `reloptions`, where a column's clauses are prefixed with its number:
//! `{fillfactor=70,2.class=4217}`. Release 0.2.0 ignores the `reloptions` of indexes. The clauses of a
//! partition key are a [`Property`] in the same encoding.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::access_method::AccessMethod;
use super::index::{IndexColumn, IndexInfo};
use super::operator_class::OperatorClass;
use super::property::Property;
use crate::model::Change;
use crate::{Catalog, CatalogSnapshot, TableInfo, rows};

/// The clauses that were written after a column of an index or partition key.
#[derive(Debug, Clone, Default)]
pub struct KeyClauses {
    /// The OID of the collation, if it is not that of the column or expression.
    pub collation_oid: Option<u32>,
    /// The operator class, if it is not the default or has parameters.
    pub opclass: Option<&'static OperatorClass>,
    /// The parameters of the operator class, as `name=value`.
    pub opclass_options: Vec<String>,
}

impl KeyClauses {
    /// Returns the operator class to print after `column` in the index definition, if any.
    pub fn explicit_operator_class(&self, column: &IndexColumn) -> Option<&'static OperatorClass> {
        self.opclass.or_else(|| OperatorClass::by_name(AccessMethod::Gin, column.non_default_opclass()?))
    }

    /// Returns the OID of the collation to print after `column` in the index definition, if any.
    pub fn explicit_collation(&self, column: &IndexColumn) -> Option<u32> {
        let is_implied = self.opclass.is_some_and(OperatorClass::compares_bytes);
        self.collation_oid.or((column.recollated && !is_implied).then_some(column.ty.collation.oid))
    }
}

/// The storage parameters, collations and operator classes specified for an index or partition key.
#[derive(Debug, Clone, Default)]
pub struct IndexClauses {
    /// The storage parameters, such as `fillfactor=70`.
    pub storage_parameters: Vec<String>,
    /// The clauses of the key columns. Columns after the end of the list have none.
    pub key_clauses: Vec<KeyClauses>,
}

static NO_CLAUSES: IndexClauses = IndexClauses { storage_parameters: Vec::new(), key_clauses: Vec::new() };
static NO_KEY_CLAUSES: KeyClauses =
    KeyClauses { collation_oid: None, opclass: None, opclass_options: Vec::new() };

impl IndexClauses {
    /// Returns the clauses of the zero-based key column `n`.
    pub fn for_key_column(&self, n: usize) -> &KeyClauses {
        self.key_clauses.get(n).unwrap_or(&NO_KEY_CLAUSES)
    }

    /// Returns the value of a storage parameter that is a number.
    pub fn integer_parameter(&self, name: &str) -> Option<usize> {
        let value =
            self.storage_parameters.iter().find_map(|entry| entry.strip_prefix(name)?.strip_prefix('='))?;
        value.trim().parse::<f64>().ok().map(|number| number.round() as usize)
    }

    /// Returns the stored form: a list of `name=value` entries.
    pub fn to_stored(&self) -> Vec<String> {
        let mut stored = self.storage_parameters.clone();
        for (
            number,
            KeyClauses { collation_oid: collation, opclass: class, opclass_options: class_options },
        ) in (1..).zip(&self.key_clauses)
        {
            stored.extend(collation.map(|oid| format!("{number}.collation={oid}")));
            stored.extend(class.map(|class| format!("{number}.class={}", class.oid)));
            stored.extend(class_options.iter().map(|option| format!("{number}.{option}")));
        }
        stored
    }

    /// Parses the stored form, without the clauses that no longer apply to the types of `columns`.
    pub(crate) fn from_stored(mut stored: Vec<String>, columns: &[IndexColumn]) -> IndexClauses {
        let mut keys = vec![KeyClauses::default(); columns.len()];
        for (number, (key, column)) in (1..).zip(keys.iter_mut().zip(columns)) {
            let prefix = format!("{number}.");
            stored.retain(|entry| {
                let Some(clause) = entry.strip_prefix(&prefix) else { return true };
                match clause.split_once('=') {
                    Some(("collation", oid)) => key.collation_oid = oid.parse().ok(),
                    Some(("class", oid)) => key.opclass = oid.parse().ok().and_then(OperatorClass::by_oid),
                    _ => key.opclass_options.push(clause.to_owned()),
                }
                false
            });
            if key.opclass.is_some_and(|class| !class.accepts_type(column.ty)) {
                (key.opclass, key.opclass_options) = (None, Vec::new());
            }
            if !column.ty.is_collatable() {
                key.collation_oid = None;
            }
        }
        IndexClauses { storage_parameters: stored, key_clauses: keys }
    }
}

impl IndexInfo {
    /// Returns the positions of the key columns in the order in which they were written. An exclusion constraint stores them in
    /// another order.
    pub fn declared_column_order(&self) -> Vec<usize> {
        match &self.exclusion {
            Some(exclusion) => exclusion.written.clone(),
            None => (0..self.columns.len()).collect(),
        }
    }

    /// Returns the key columns in the order in which they were written.
    pub fn columns_in_declared_order(&self) -> Vec<&IndexColumn> {
        self.declared_column_order().into_iter().map(|n| &self.columns[n]).collect()
    }
}

impl CatalogSnapshot {
    /// Returns the clauses of the index with this OID.
    pub fn index_definition_clauses(&self, index: u32) -> &IndexClauses {
        self.index_clauses.get(&index).map_or(&NO_CLAUSES, |clauses| clauses)
    }

    /// Returns the clauses of a table's partition key.
    pub fn partition_key_clauses(&self, table: &TableInfo) -> IndexClauses {
        let keys = table.partitioning.as_ref().map_or(&[][..], |by| &by.keys);
        IndexClauses::from_stored(self.property_list(table.oid, 0, Property::PartitionKeyClauses), keys)
    }

    pub(crate) fn put_index_clauses(&mut self, index: u32, clauses: &Arc<IndexClauses>) {
        match clauses.to_stored().is_empty() {
            true => self.index_clauses.remove(&index),
            false => self.index_clauses.insert(index, clauses.clone()),
        };
    }
}

impl Catalog {
    /// Replaces the clauses of an index. The caller must have created or locked the index.
    pub async fn set_index_clauses(
        &self,
        txn: &mut Transaction,
        index: &IndexInfo,
        clauses: IndexClauses,
    ) -> SqlResult<()> {
        self.edit_index_clauses(txn, index, &|own: &mut IndexClauses| own.clone_from(&clauses)).await
    }

    /// Applies `edit` to the current clauses of an index, which is locked only if that changes them.
    pub async fn edit_index_clauses(
        &self,
        txn: &mut Transaction,
        index: &IndexInfo,
        edit: &(dyn Fn(&mut IndexClauses) + Sync),
    ) -> SqlResult<()> {
        let edited = |view: Arc<CatalogSnapshot>| {
            let current = view.index_definition_clauses(index.oid);
            let mut clauses = current.clone();
            edit(&mut clauses);
            (clauses.to_stored() != current.to_stored()).then_some(clauses)
        };
        if edited(self.view(Some(txn))).is_none() {
            return Ok(());
        }
        let index = self.lock_index(txn, index).await?;
        let Some(clauses) = edited(self.view(Some(txn))) else { return Ok(()) };
        txn.begin_statement();
        self.replace(txn, 0, &[Datum::Oid(index.oid)], rows::index_pg_class_row(&index, &clauses)).await?;
        self.change(txn, Change::IndexClauses(index.oid, Arc::new(clauses)));
        txn.begin_statement();
        Ok(())
    }
}
