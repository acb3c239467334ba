//! The routing of hash-partitioned tables. A table from before format 26 keeps the hash functions that placed its rows.
//!
//! A hash key has no sort order, so the `order` of its columns says which functions apply. The choice thus reaches all code that
//! has a [`Partitioning`], whose fields are released.

use sextant_values::hash::{legacy_partition_hash, partition_hash};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{Partitioning, Strategy};
use crate::{CatalogSnapshot, IndexColumn};

/// Marks a key column that is hashed as in PostgreSQL.
const POSTGRES_HASH: KeyOrder = KeyOrder { descending: false, nulls_first: true };
/// The stored `partstrat` of a table with such columns.
const POSTGRES_HASH_LETTER: &str = "H";

impl Partitioning {
    /// Makes a new hash key use PostgreSQL's hash functions for all types. Storing it needs format 26.
    #[must_use]
    pub fn with_postgres_hash(mut self) -> Partitioning {
        if self.strategy == Strategy::Hash {
            self.keys.iter_mut().for_each(|column| column.order = POSTGRES_HASH);
        }
        self
    }

    fn has_postgres_hash(&self) -> bool {
        self.strategy == Strategy::Hash && self.keys.iter().all(|column| column.order == POSTGRES_HASH)
    }

    /// Returns the combined hash of a row's partition key values, ignoring NULLs.
    pub fn hash_of(&self, key: &[Datum]) -> u64 {
        let hash = if self.has_postgres_hash() { partition_hash } else { legacy_partition_hash };
        let known = key.iter().zip(&self.keys).filter(|(value, _)| !value.is_null());
        known.fold(0, |sum, (value, column)| combine(sum, hash(value, column.ty)))
    }

    pub(crate) fn stored_letter(&self) -> &'static str {
        if self.has_postgres_hash() { POSTGRES_HASH_LETTER } else { self.strategy.letter() }
    }

    pub(crate) fn from_stored(letter: &str, keys: Vec<IndexColumn>) -> Option<Partitioning> {
        Some(match letter {
            POSTGRES_HASH_LETTER => Partitioning { strategy: Strategy::Hash, keys }.with_postgres_hash(),
            _ => Partitioning { strategy: Strategy::from_letter(letter)?, keys },
        })
    }
}

/// Combines two hashes like PostgreSQL's hash_combine64().
fn combine(a: u64, b: u64) -> u64 {
    a ^ b.wrapping_add(0x49a0_f4dd_15e5_a8e3).wrapping_add(a << 54).wrapping_add(a >> 7)
}

impl CatalogSnapshot {
    /// Checks the arguments of `satisfies_hash_partition` against a table's key, and returns their hash.
    pub(crate) fn partition_key_hash(&self, table: u32, key: &[Datum], types: &[SqlType]) -> SqlResult<u64> {
        let invalid = |message: String| Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        let Some(relation) = self.relation(table) else {
            return Err(SqlError::internal(format!("could not open relation with OID {table}")));
        };
        let by = self.table(table).and_then(|table| table.partitioning.as_ref());
        let Some(by) = by.filter(|by| by.strategy == Strategy::Hash) else {
            return invalid(format!("\"{}\" is not a hash partitioned table", relation.name().1));
        };
        if by.keys.len() != key.len() {
            return invalid(format!(
                "number of partitioning columns ({}) does not match number of partition keys provided ({})",
                by.keys.len(),
                key.len()
            ));
        }
        for (n, (column, given)) in (1..).zip(by.keys.iter().zip(types)) {
            let is_coercible = matches!(
                (given.oid, column.ty.oid),
                (oids::TEXT | oids::VARCHAR, oids::TEXT | oids::VARCHAR | oids::BPCHAR)
                    | (oids::CIDR, oids::INET)
                    | (oids::INT4, oids::OID)
            );
            if given.oid != column.ty.oid && !is_coercible {
                let (wanted, given) = (column.ty.name(), given.name());
                return invalid(format!(
                    "column {n} of the partition key has type {wanted}, but supplied value is of type {given}"
                ));
            }
        }
        Ok(by.hash_of(key))
    }
}
