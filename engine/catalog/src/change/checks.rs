//! Catalog changes for CHECK constraints.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::{Catalog, rows};
use crate::model::{CheckInfo, Relation, TableInfo};
use crate::system_tables;

impl Catalog {
    /// Adds a CHECK constraint and returns the changed table. If `valid` is set, the caller has validated the existing rows.
    pub async fn add_check(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        (name, condition): (String, String),
        (valid, alone): (bool, bool),
    ) -> SqlResult<Arc<TableInfo>> {
        let check = CheckInfo { oid: self.allocate_oid(), name, condition, valid, alone, merged: false };
        self.add(txn, vec![rows::check_constraint_row(table, &check)]).await?;
        let mut changed = table.clone();
        changed.checks.push(check);
        changed.checks.sort_by(|a, b| a.name.cmp(&b.name));
        self.put_checked(txn, changed).await
    }

    /// Drops a CHECK constraint and returns the changed table.
    pub async fn drop_check(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        name: &str,
    ) -> SqlResult<Arc<TableInfo>> {
        self.delete_check(txn, table, name).await?;
        let mut changed = table.clone();
        changed.checks.retain(|check| check.name != name);
        self.put_checked(txn, changed).await
    }

    pub(super) async fn delete_check(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        name: &str,
    ) -> SqlResult<()> {
        let key = [Datum::Oid(table.oid), Datum::Oid(0), Datum::text(name)];
        self.delete(txn, &system_tables::PG_CONSTRAINT, 1, &key).await
    }

    async fn put_checked(&self, txn: &mut Transaction, table: TableInfo) -> SqlResult<Arc<TableInfo>> {
        self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&table)).await?;
        let table = Arc::new(table);
        self.put(txn, Relation::Table(table.clone()));
        Ok(table)
    }
}
