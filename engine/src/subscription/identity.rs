//! Decides how the local row of an UPDATE or DELETE is found, and refuses a change that does not identify its row.

use std::sync::Arc;

use sextant_client::pgoutput::{Relation, RowChange, Value};
use sextant_sql::catalog::{CatalogSnapshot, IndexInfo, TableInfo};
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

/// The values by which the rows of one table are found.
pub(super) struct Identity {
    /// The remote columns that are compared.
    pub(super) columns: Vec<usize>,
    /// The unique index that these columns cover, if there is one.
    pub(super) index: Option<Arc<IndexInfo>>,
    /// Whether the columns are the whole row rather than a key. Identical rows cannot be told apart, and each has a change of its own.
    pub(super) is_whole_row: bool,
    /// A generated column of the local key that the publisher does not send, so that its key may have arrived only in part.
    unsent: Option<String>,
}

impl Identity {
    /// `positions` has the local position of each remote column.
    pub(super) fn new(
        view: &CatalogSnapshot,
        table: &TableInfo,
        remote: &Relation,
        positions: &[usize],
    ) -> Identity {
        let mut columns: Vec<usize> = (0..positions.len()).filter(|n| remote.columns[*n].is_key).collect();
        let index = view
            .replica_identity_key(table)
            .or(table.primary_key().filter(|index| !index.timing.is_deferrable()));
        let local_key: Vec<usize> = index.and_then(|index| index.plain_columns()).unwrap_or_default();
        let is_covered = !local_key.is_empty()
            && local_key.iter().all(|local| columns.iter().any(|n| positions[*n] == *local));
        let mut unsent = None;
        match (remote.has_full_identity, is_covered) {
            (true, true) => columns.retain(|n| local_key.contains(&positions[*n])),
            (true, false) => columns.retain(|n| !table.columns[positions[*n]].generated),
            (false, _) => {
                let found =
                    local_key.iter().copied().find(|n| table.columns[*n].generated && !positions.contains(n));
                unsent = found.map(|n| table.columns[n].name.clone());
            }
        }
        Identity {
            columns,
            index: index.filter(|_| is_covered).cloned(),
            is_whole_row: remote.has_full_identity && !is_covered,
            unsent,
        }
    }

    /// Fails unless `old`, which is the old row of `change` or else its new one, has all values of the identity.
    pub(super) fn check(&self, change: &RowChange<'_>, old: &[Value<'_>]) -> SqlResult<()> {
        // The columns of a key are NOT NULL, so NULL stands for a value that was left out.
        let is_absent =
            |n: &usize| old[*n] == Value::Unchanged || (old[*n] == Value::Null && !self.is_whole_row);
        let message = if let Some(name) = &self.unsent {
            format!("the publisher did not send the generated column \"{name}\", which is part of the key")
        } else if self.columns.is_empty() && !self.is_whole_row {
            "the publisher sent no replica identity by which the row could be found".to_owned()
        } else if self.columns.iter().any(is_absent) || (self.is_whole_row && change.old.is_none()) {
            "the publisher sent only a part of the row's replica identity".to_owned()
        } else {
            return Ok(());
        };
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message).detail(
            "No row was changed. On the publisher, the table and its partitions need one replica identity: \
             FULL, or a key whose columns are all published.",
        ))
    }

    /// Returns the condition that the column with the quoted `name` has the value of parameter `number`.
    pub(super) fn comparison(&self, name: &str, ty: SqlType, number: usize) -> String {
        let has_equality = ty.is_comparable() && !ty.element().unwrap_or(ty).is_row();
        let cast = if has_equality || self.index.is_some() { "" } else { "::text" };
        let equal = format!("{name}{cast} OPERATOR(pg_catalog.=) ${number}{cast}");
        if !self.is_whole_row {
            return equal;
        }
        // Equality can use an index, but also holds for 1.0 and 1.00. Unlike a cast, `concat` prints a value exactly.
        format!("{equal} AND pg_catalog.concat({name}) COLLATE \"C\" = pg_catalog.concat(${number})")
    }
}
