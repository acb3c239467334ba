//! The TRUNCATE statement.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{ObjectAddress, TableInfo, TriggerEventSet, TriggerFiringTime};
use sextant_executor::FireTriggers;
use sextant_parser::ast::Truncate;
use sextant_query::bind::{Binder, undefined_table};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::foreign_key::new_referencing_tables;
use crate::ddl::{Ddl, refuse_materialized};
use crate::routines::plain_cx;

impl Ddl<'_> {
    pub(crate) async fn truncate(&mut self, truncate: &Truncate) -> SqlResult<()> {
        let mut tables: Vec<Arc<TableInfo>> = Vec::new();
        for target in &truncate.tables {
            if self.find(&target.name)?.is_none() {
                return Err(undefined_table(&target.name));
            }
            let lock = TableLock::AccessExclusive;
            let table = self
                .lock_with_check(&target.name, lock, |ddl, table| ddl.check_truncate_privilege(table))
                .await?;
            refuse_materialized(&table)?;
            if target.only && table.partitioning.is_some() {
                let error =
                    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table");
                return Err(error.hint(
                    "Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.",
                ));
            }
            self.refuse_pending("TRUNCATE", &table).await?;
            let mut family = vec![table];
            if !target.only {
                self.add_descendants(&mut family).await?;
            }
            family.retain(|new| !tables.iter().any(|known| known.oid == new.oid));
            tables.extend(family);
        }
        let foreign: Vec<_> = tables.extract_if(.., |table| table.is_foreign).collect();
        if !foreign.is_empty() {
            Box::pin(self.truncate_foreign_tables(foreign, truncate)).await?;
        }
        if truncate.cascade {
            self.add_referrers(&mut tables).await?;
        }
        self.refuse_truncate(&tables.iter().map(|table| table.oid).collect::<Vec<_>>())?;
        self.fire_truncate(&tables, TriggerFiringTime::Before).await?;
        for table in &tables {
            self.db.catalog.truncate(self.txn, table).await?;
            self.db.catalog.renew_filenode(self.txn, table.oid).await?;
            for index in &table.indexes {
                self.db.catalog.renew_filenode(self.txn, index.oid).await?;
            }
        }
        self.db.capture().truncated(self.txn, &tables, truncate.cascade, truncate.restart_identity).await?;
        if truncate.restart_identity {
            for table in &tables {
                self.restart_sequences(table.oid).await?;
            }
        }
        self.fire_truncate(&tables, TriggerFiringTime::After).await
    }

    /// Locks and adds the partitions and child tables of `tables`, level by level.
    async fn add_descendants(&mut self, tables: &mut Vec<Arc<TableInfo>>) -> SqlResult<()> {
        let mut n = 0;
        while let Some(table) = tables.get(n) {
            for part in self.view().partitions_and_children(table.oid) {
                let is_hidden = self.ctx.is_others_temporary_schema(&self.view(), part.namespace)
                    || self.view().is_hidden_by_detach(part.oid);
                if !is_hidden && !tables.iter().any(|other| other.oid == part.oid) {
                    self.lock_oid(part.oid, TableLock::AccessExclusive).await?;
                    tables.extend(self.view().table(part.oid).cloned());
                }
            }
            n += 1;
        }
        Ok(())
    }

    async fn fire_truncate(&mut self, tables: &[Arc<TableInfo>], time: TriggerFiringTime) -> SqlResult<()> {
        for table in tables {
            let (view, caller) = (self.view(), self.ctx);
            // A subscription truncates the tables of several owners at once, and no owner's code may gain privileges.
            let is_untrusted = caller.applies_remote_change()
                && !view.is_superuser(view.owner_of(ObjectAddress::Relation(table.oid, 0)));
            let owner = is_untrusted.then(|| caller.restricted_to_owner_of(&view, table.oid)).transpose()?;
            let ctx = owner.as_deref().unwrap_or(caller);
            let Some(triggers) = Binder::new(self.db, ctx, view, &[])?.bind_triggers(table)? else {
                continue;
            };
            let snapshot = self.txn.snapshot();
            let mut cx = plain_cx(self.db, ctx, self.txn, &snapshot);
            triggers.fire_statement_triggers(time, TriggerEventSet::TRUNCATE, None, None, &mut cx).await?;
        }
        Ok(())
    }

    /// Adds the tables that reference `tables` through foreign keys, directly or indirectly, for TRUNCATE CASCADE.
    async fn add_referrers(&mut self, tables: &mut Vec<Arc<TableInfo>>) -> SqlResult<()> {
        let (mut n, mut seen) = (0, BTreeSet::new());
        while let Some(table) = tables.get(n) {
            for child in new_referencing_tables(&self.view(), table.oid, &mut seen) {
                if tables.iter().any(|other| other.oid == child.oid) {
                    continue;
                }
                self.notices.push(Notice::new(format!("truncate cascades to table \"{}\"", child.name)));
                self.check_truncate_privilege(&child)?;
                self.lock_oid(child.oid, TableLock::AccessExclusive).await?;
                // Look the table up again now that the lock is held.
                if let Some(child) = self.view().table(child.oid).cloned() {
                    self.refuse_pending("TRUNCATE", &child).await?;
                    tables.push(child);
                }
            }
            n += 1;
        }
        Ok(())
    }

    async fn restart_sequences(&mut self, table: u32) -> SqlResult<()> {
        let view = self.view();
        for sequence in view.owned_sequences(table) {
            self.must_own(ObjectAddress::Relation(sequence.oid, 0))?;
            let sequence = self.lock_owned_sequence(sequence.oid).await?;
            self.db.catalog.restart_sequence(self.txn, &sequence).await?;
        }
        Ok(())
    }
}
