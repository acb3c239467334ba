//! Catalog changes for FOREIGN KEY constraints.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::{Catalog, rows};
use crate::model::{ConstraintTiming, ForeignAction, ForeignKeyInfo, Relation, TableInfo};
use crate::{ObjectAddress, system_tables};

/// The definition of a new FOREIGN KEY constraint. The fields match those of [`ForeignKeyInfo`].
#[derive(Debug, Clone)]
pub struct NewForeignKey {
    pub name: String,
    /// The zero-based referencing columns.
    pub columns: Vec<usize>,
    /// The OID of the referenced table.
    pub parent: u32,
    /// The referenced columns.
    pub parent_columns: Vec<usize>,
    /// The OID of the unique index on the referenced columns.
    pub index: u32,
    pub on_delete: ForeignAction,
    /// The column list of ON DELETE SET NULL or SET DEFAULT. An empty list means all referencing columns.
    pub set_on_delete: Vec<usize>,
    pub on_update: ForeignAction,
    /// Whether the constraint is MATCH FULL.
    pub full: bool,
    /// Whether the constraint is deferrable, and when it is checked.
    pub timing: ConstraintTiming,
    /// Whether the existing rows are known to satisfy the constraint.
    pub valid: bool,
}

impl Catalog {
    /// Adds a foreign key as the table's last one and returns the changed table. The caller validates the existing rows.
    pub async fn add_foreign_key(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        new: NewForeignKey,
    ) -> SqlResult<Arc<TableInfo>> {
        let key = Arc::new(ForeignKeyInfo {
            oid: self.allocate_oid(),
            name: new.name,
            columns: new.columns,
            parent: new.parent,
            parent_columns: new.parent_columns,
            index: new.index,
            on_delete: new.on_delete,
            set_on_delete: new.set_on_delete,
            on_update: new.on_update,
            full: new.full,
            timing: new.timing,
            valid: new.valid,
        });
        self.add(txn, vec![rows::foreign_key_row(table, &key)]).await?;
        let mut changed = table.clone();
        changed.foreign_keys.push(key);
        let changed = Arc::new(changed);
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }

    /// Drops a foreign key and returns the changed table.
    pub async fn drop_foreign_key(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        key: &ForeignKeyInfo,
    ) -> SqlResult<Arc<TableInfo>> {
        self.delete_foreign_key(txn, key).await?;
        let mut changed = table.clone();
        changed.foreign_keys.retain(|other| other.oid != key.oid);
        let changed = Arc::new(changed);
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }

    pub(super) async fn delete_foreign_key(
        &self,
        txn: &mut Transaction,
        key: &ForeignKeyInfo,
    ) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Constraint(key.oid)).await?;
        self.delete(txn, &system_tables::PG_CONSTRAINT, 0, &[Datum::Oid(key.oid)]).await
    }
}
