//! ALTER TABLE DROP COLUMN.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_catalog::{ObjectId, TableInfo};
use sextant_parser::ast::ObjectName;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::partition::{name_of, refuse_partition_key_column};
use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;

impl Ddl<'_> {
    pub(crate) async fn drop_column(
        &mut self,
        table: &ObjectName,
        name: &str,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let table = self.lock(table, TableLock::AccessExclusive).await?;
        let Some(n) = table.column_position(name) else {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
            return self.skip_or_fail(SqlError::new(sqlstate::UNDEFINED_COLUMN, message), if_exists);
        };
        refuse_partition_key_column(&table, n, "drop")?;
        let mut columns = vec![ObjectId::Column(table.oid, n)];
        if !self.only {
            columns.extend(self.inherited_copies(&table, name).await?);
        }
        self.drop_objects(&columns, DropBehavior::of(cascade)).await
    }

    /// Locks the partitions and child tables that inherit a column from `table` alone, and returns their
    /// copies of the column.
    async fn inherited_copies(&mut self, table: &Arc<TableInfo>, name: &str) -> SqlResult<Vec<ObjectId>> {
        let (mut losing, mut pending, mut columns) =
            (HashSet::from([table.oid]), vec![table.oid], Vec::new());
        while let Some(parent) = pending.pop() {
            for child in self.view().partitions_and_children(parent) {
                let child = self.lock(&name_of(&child), TableLock::AccessExclusive).await?;
                let Some(n) = child.column_position(name) else { continue };
                let is_local = child.columns[n].merged && child.partition_of.is_none();
                let still_gives = |other: &Arc<TableInfo>| {
                    !losing.contains(&other.oid) && other.column_position(name).is_some()
                };
                if !is_local
                    && !self.view().parents_of(&child).iter().any(still_gives)
                    && losing.insert(child.oid)
                {
                    refuse_partition_key_column(&child, n, "drop")?;
                    columns.push(ObjectId::Column(child.oid, n));
                    pending.push(child.oid);
                }
            }
        }
        Ok(columns)
    }
}
