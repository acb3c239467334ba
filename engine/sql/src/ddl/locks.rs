//! Locking for DDL, and retrying a statement when other DDL commits while it waits.
//!
//! A DDL statement reads the catalog and then locks what it found. If the catalog changes in between, what it read may be stale: a
//! table may have gained a partition, or a schema a table. The statement is then rolled back, keeps its locks, and starts again.
//! Each attempt holds more locks than the previous one, so the retries terminate.
//!
//! Finally, a statement locks every object on which it created a dependency and every object that it removed, in modes that
//! conflict. So if a CREATE races with a DROP of an object that it needs, the later one waits and then sees the earlier one's
//! result.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, DependencyTarget, ObjectAddress, Relation, TableInfo, concurrent_ddl_error,
    dropped_role, is_concurrent_ddl,
};
use sextant_parser::ast::Statement;
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::{LockWait, RowLock, TableLock, Transaction, TxnError};
use sextant_values::SqlResult;

use super::index::whole_row::refuse_changed_row;
use super::{Ddl, DdlInput};

/// The state of the catalog at the start of one attempt to run a DDL statement.
#[derive(Clone, Copy)]
pub(super) struct DdlAttempt {
    /// The version of the committed catalog.
    version: u64,
    /// The number of catalog changes that the transaction had already made.
    changes: usize,
}

/// Runs a DDL statement, retrying whenever it loses a race with other DDL. Returns the command tag.
pub(super) async fn run_attempts(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    given: DdlInput<'_>,
    notices: &mut Vec<Notice>,
) -> SqlResult<Cow<'static, str>> {
    let (savepoint, told) = (txn.set_savepoint(), notices.len());
    loop {
        let attempt =
            DdlAttempt { version: db.catalog.committed_version(), changes: db.catalog.change_count(txn) };
        let (committed, before) = (db.catalog.view(None), db.catalog.view(Some(txn)));
        let DdlInput { statement, source, params } = given;
        let mut ddl = Ddl { source, params, attempt: Some(attempt), ..Ddl::new(db, ctx, txn, notices) };
        let result = match Box::pin(ddl.run(statement)).await {
            Ok(tag) => {
                Box::pin(ddl.finish_attempt(statement, attempt, &committed, &before)).await.map(|()| tag)
            }
            failed => failed,
        };
        match result {
            Err(error) if is_concurrent_ddl(&error) && db.catalog.committed_version() != attempt.version => {
                txn.retry_from_savepoint(savepoint);
                txn.begin_statement();
                notices.truncate(told);
            }
            result => {
                ddl.txn.release_savepoint(savepoint);
                let tag = result?;
                return Ok(Box::pin(ddl.fill_new_table()).await?.unwrap_or(tag));
            }
        }
    }
}

impl Ddl<'_> {
    /// Whether other DDL has committed since this attempt began.
    fn has_concurrent_ddl(&self) -> bool {
        self.attempt.is_some_and(|attempt| attempt.version != self.db.catalog.committed_version())
    }

    /// Locks a relation, or another object of the database, until the transaction ends.
    pub(super) async fn lock_oid(&mut self, oid: u32, lock: TableLock) -> SqlResult<()> {
        // A statement can name any number of tables.
        sextant_tables::yielding::yield_if_due().await;
        let held = self.txn.lock_mark();
        let has_waited = match self.txn.lock_table(oid, lock, LockWait::NoWait).await {
            Err(TxnError::LockNotAvailable) => {
                self.txn.lock_table(oid, lock, LockWait::Block).await.map(|()| true)
            }
            taken => taken.map(|()| false),
        }?;
        // After concurrent DDL, restart the statement only if it had to wait for this lock or has changed
        // nothing yet. Without a wait there was no lock conflict, so completed work is kept.
        let is_unchanged =
            self.attempt.is_some_and(|at| at.changes == self.db.catalog.change_count(self.txn));
        if self.txn.lock_mark() > held && (has_waited || is_unchanged) && self.has_concurrent_ddl() {
            return Err(concurrent_ddl_error());
        }
        self.txn.begin_statement();
        Ok(())
    }

    /// Locks a table and all its partitions and child tables, recursively. A statement that names one of those directly does not
    /// lock its ancestors.
    pub(super) async fn lock_tree(&mut self, table: u32, lock: TableLock) -> SqlResult<()> {
        self.lock_oid(table, lock).await?;
        let mut locked = vec![table];
        loop {
            let tree = self.view().table_and_descendants(table);
            if tree == locked {
                return Ok(());
            }
            for oid in &tree {
                self.lock_oid(*oid, lock).await?;
            }
            locked = tree;
        }
    }

    /// Locks a table and its partitions, which hold its rows, but not its inheritance children.
    pub(super) async fn lock_with_partitions(&mut self, table: u32, lock: TableLock) -> SqlResult<()> {
        match self.view().is_partitioned(table) {
            true => self.lock_tree(table, lock).await,
            false => self.lock_oid(table, lock).await,
        }
    }

    /// Locks the indexes of an already locked table.
    pub(super) async fn lock_indexes(&mut self, table: u32, lock: TableLock) -> SqlResult<()> {
        let view = self.view();
        let Some(table) = view.table(table) else { return Ok(()) };
        for index in &table.indexes {
            self.lock_oid(index.oid, lock).await?;
        }
        Ok(())
    }

    /// Locks and returns the default partition of an already locked table. Its bound changes whenever another partition is added
    /// or removed.
    pub(super) async fn lock_default_partition(&mut self, table: u32) -> SqlResult<Option<Arc<TableInfo>>> {
        let Some(oid) = self.view().default_partition_oid(table) else { return Ok(None) };
        self.lock_oid(oid, TableLock::AccessExclusive).await?;
        Ok(self.view().table(oid).cloned())
    }

    /// Locks an object exclusively to remove it, or in a shared mode to prevent its removal.
    async fn lock_object(&mut self, object: DependencyTarget, to_remove: bool) -> SqlResult<()> {
        match object {
            DependencyTarget::Local(oid) if to_remove => self.lock_oid(oid, TableLock::AccessExclusive).await,
            // ACCESS SHARE on a sequence is the lock of `nextval`, for which ALTER SEQUENCE waits.
            DependencyTarget::Local(oid)
                if matches!(self.view().relation(oid), Some(Relation::Sequence(_))) =>
            {
                self.db.catalog.pin_owner(self.txn, ObjectAddress::Relation(oid, 0)).await
            }
            DependencyTarget::Local(oid) => self.lock_oid(oid, TableLock::AccessShare).await,
            DependencyTarget::Role(oid) => {
                let lock = if to_remove { RowLock::Update } else { RowLock::KeyShare };
                self.db.catalog.lock_role(self.txn, oid, lock).await
            }
        }
    }

    /// Locks an object that is about to be removed. Call this before searching for its dependents.
    pub(super) async fn lock_to_remove(&mut self, object: DependencyTarget) -> SqlResult<()> {
        let held = self.txn.lock_mark();
        self.lock_object(object, true).await?;
        if self.txn.lock_mark() > held && self.has_concurrent_ddl() {
            Err(concurrent_ddl_error())
        } else {
            Ok(())
        }
    }

    /// Keeps the owners of the objects that the statement needed to own, and starts again if one has changed since `committed`.
    /// Otherwise a former owner could store a definition, such as a SECURITY DEFINER function, under the new owner.
    async fn pin_owners(&mut self, committed: &CatalogSnapshot) -> SqlResult<()> {
        let owned = std::mem::take(&mut self.owned);
        for on in &owned {
            self.db.catalog.pin_owner(self.txn, *on).await?;
        }
        let now = self.db.catalog.view(None);
        match owned.iter().any(|on| now.owner_of(*on) != committed.owner_of(*on)) {
            true => Err(concurrent_ddl_error()),
            false => Ok(()),
        }
    }

    /// Locks the objects that the attempt dropped or created dependencies on, and then loads the definitions that it wrote.
    /// `committed` is the catalog at the start of the attempt, and `before` is the same with the transaction's earlier changes.
    async fn finish_attempt(
        &mut self,
        statement: &Statement,
        attempt: DdlAttempt,
        committed: &CatalogSnapshot,
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        self.check_usage_of_named_types(before)?;
        self.pin_owners(committed).await?;
        let concerned = self.db.catalog.ddl_dependencies(self.txn, attempt.changes, before);
        let held = self.txn.lock_mark();
        for object in concerned.removed_objects.iter().filter(|object| before.contains_object(**object)) {
            self.lock_object(*object, true).await?;
        }
        let may_have_dependents = self.txn.lock_mark() > held;
        for object in &concerned.referenced_objects {
            // An earlier build, whose DROP waits only for this lock, may take over a prepared transaction.
            if let DependencyTarget::Local(oid) = object
                && !self.db.txns.pool().has_online_ddl_format()
            {
                self.lock_oid(*oid, TableLock::AccessShare).await?;
            }
            // GRANT has locked the privileges of its targets, for which DROP waits.
            if !matches!((statement, object), (Statement::Grant(_), DependencyTarget::Local(_))) {
                self.lock_object(*object, false).await?;
            }
        }
        self.lock_newly_stored_domains(attempt.changes, committed, before).await?;
        let view = self.view();
        let lacks_needed = concerned.referenced_objects.iter().any(|object| !view.contains_object(*object));
        if (may_have_dependents || lacks_needed) && self.has_concurrent_ddl() {
            return Err(concurrent_ddl_error());
        }
        if self.db.catalog.change_count(self.txn) > attempt.changes
            && !before.contains_object(DependencyTarget::Role(self.ctx.role()))
        {
            return Err(dropped_role(self.ctx.role()));
        }
        let changed = self.db.catalog.changed_oids(self.txn, attempt.changes, before);
        changed.iter().try_for_each(|oid| refuse_changed_row(*oid, before, &view))?;
        changed.iter().try_for_each(|oid| super::foreign::refuse_foreign_hierarchy(&view, *oid))?;
        view.check_nested_fields(changed.iter().copied())?;
        // A change of a row type must see every table that stores its values, also inside other types.
        for oid in changed {
            let held = before.row_types_in(before.field_types(oid));
            for nested in view.row_types_in(view.field_types(oid)) {
                if nested >= sextant_catalog::FIRST_USER_OID && !held.contains(&nested) {
                    self.lock_oid(nested, TableLock::AccessShare).await?;
                    let now = self.db.catalog.view(None);
                    let [then, now] = [committed, &*now].map(|view| {
                        (view.fields_of(nested).len(), view.field_types(nested).collect::<Vec<_>>())
                    });
                    if then != now {
                        return Err(concurrent_ddl_error());
                    }
                }
            }
        }
        self.db.catalog.reload_changed_objects(self.txn, attempt.changes).await?;
        Box::pin(self.follow_constraint_changes(attempt.changes, before)).await?;
        self.adopt_level_of_changes(attempt.changes, before).await?;
        self.warn_of_unportable_definitions(attempt.changes, before);
        Ok(())
    }
}
