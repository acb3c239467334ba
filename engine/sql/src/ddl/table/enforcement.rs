//! ALTER CONSTRAINT with ENFORCED, NOT ENFORCED, INHERIT or NO INHERIT.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, TableInfo};
use sextant_parser::ast::{AlterTableAction as Action, ConstraintChange, ObjectName};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::partition::name_of;
use crate::ddl::Ddl;

fn enforceable_constraints(table: &TableInfo) -> impl Iterator<Item = u32> {
    table.checks.iter().map(|check| check.oid).chain(table.foreign_keys.iter().map(|key| key.oid))
}

impl Ddl<'_> {
    pub(super) async fn change_constraint(
        &mut self,
        name: &ObjectName,
        change: ConstraintChange<'_>,
    ) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let not_null = self.view().not_null_named(&table, change.name);
        let key = table.foreign_keys.iter().find(|key| key.name == change.name);
        let constraint = format!("constraint \"{}\" of relation \"{}\"", change.name, table.name);
        let wrong_kind = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        if not_null.is_none() && !table.has_constraint(change.name) {
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("{constraint} does not exist")));
        }
        match (change.is_inherited, not_null) {
            (Some(_), None) => return wrong_kind(format!("{constraint} is not a not-null constraint")),
            (Some(is_inherited), Some(own)) => self.set_not_null_inherited(&table, own, is_inherited).await?,
            (None, _) => {}
        }
        match (change.is_enforced, key) {
            (Some(_), None) => return wrong_kind(format!("cannot alter enforceability of {constraint}")),
            (Some(_), Some(key)) if self.view().parent_foreign_key(table.oid, key.oid).is_some() => {
                let message =
                    format!("cannot alter {constraint}, which is derived from a constraint of its parent");
                return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
            }
            (Some(is_enforced), Some(key)) => self.set_key_enforced(&table, key.oid, is_enforced).await?,
            (None, _) => {}
        }
        let Some(timing) = change.timing else { return Ok(()) };
        self.alter_recursively(name, &Action::AlterConstraint { name: change.name.to_owned(), timing }, false)
            .await
    }

    /// Changes whether a foreign key and its copies in partitions are enforced. One that becomes enforced is validated.
    async fn set_key_enforced(&mut self, root: &TableInfo, oid: u32, is_enforced: bool) -> SqlResult<()> {
        let view = self.view();
        if view.is_enforced(oid) == is_enforced {
            return Ok(());
        }
        let mut pending = vec![(root.oid, oid)];
        while let Some((table, oid)) = pending.pop() {
            let Some(table) = view.table(table) else { continue };
            let table = self.lock(&name_of(table), TableLock::AccessExclusive).await?;
            let mut changed = (*table).clone();
            let Some(key) = changed.foreign_keys.iter_mut().find(|key| key.oid == oid) else { continue };
            for partition in view.direct_partitions(table.oid) {
                pending
                    .extend(partition.inherited_foreign_key(&table, key).map(|own| (partition.oid, own.oid)));
            }
            Arc::make_mut(key).valid = is_enforced;
            let key = key.clone();
            self.lock_with_partitions(key.parent, TableLock::ShareRowExclusive).await?;
            self.db.catalog.set_enforced(self.txn, oid, is_enforced).await?;
            let table = self.db.catalog.alter_table(self.txn, &table, changed).await?;
            if is_enforced {
                self.validate_foreign_key(&table, &key).await?;
            }
        }
        Ok(())
    }

    /// Removes the NOT ENFORCED property of each constraint that the table `oid` has lost since `before`.
    pub(super) async fn forget_enforcement(&mut self, before: &CatalogSnapshot, oid: u32) -> SqlResult<()> {
        let view = self.view();
        for constraint in before.table(oid).into_iter().flat_map(|table| enforceable_constraints(table)) {
            if !view.is_enforced(constraint) && view.constraint_owner(constraint).is_none() {
                self.db.catalog.set_enforced(self.txn, constraint, true).await?;
            }
        }
        Ok(())
    }
}
