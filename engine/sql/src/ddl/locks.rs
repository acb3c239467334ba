//! The locks of DDL, and running a statement again when other DDL has committed while it waited.
//!
//! A DDL statement reads the catalog, then locks what it found. If the catalog changes in between, what it read may be wrong: a table has
//! one more partition, a schema one more table. So the statement is rolled back, keeps its locks, and starts again. Each new attempt holds
//! more locks than the one before, so the attempts come to an end.
//!
//! At its end a statement locks every object that it has made something depend on, and every object that it has removed, in conflicting
//! modes. So of a CREATE and a DROP of something that it needs, the second one waits and then sees the first.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{
    CatalogView, Object, PartitionBound, TableInfo, concurrent_ddl, is_concurrent_ddl, system_tables,
};
use sextant_query::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::{LockWait, RowLock, TableLock, Transaction, TxnError};
use sextant_values::SqlResult;

use super::{Ddl, Given};

/// A role is locked as a row of `pg_authid`, whose locks all databases share, under a number that no real row has.
const ROLE_ROWS: u64 = 1 << 62;

/// The catalog when an attempt to run a statement began.
#[derive(Clone, Copy)]
pub(super) struct Attempt {
    /// The version of the committed state.
    version: u64,
    /// How many changes the transaction had made.
    changes: usize,
}

/// Runs a statement until an attempt does not lose a race with other DDL. Returns the command tag.
pub(super) async fn run_attempts(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    given: Given<'_>,
    notices: &mut Vec<Notice>,
) -> SqlResult<Cow<'static, str>> {
    let (savepoint, told) = (txn.set_savepoint(), notices.len());
    loop {
        let attempt =
            Attempt { version: db.catalog.committed_version(), changes: db.catalog.changes_made(txn) };
        let before = db.catalog.view(Some(txn));
        let Given { statement, source, params } = given;
        let mut ddl = Ddl { source, params, attempt: Some(attempt), ..Ddl::new(db, ctx, txn, notices) };
        let result = match Box::pin(ddl.run(statement)).await {
            Ok(tag) => ddl.lock_concerned(attempt, &before).await.map(|()| tag),
            failed => failed,
        };
        match result {
            Err(error) if is_concurrent_ddl(&error) && db.catalog.committed_version() != attempt.version => {
                txn.retry_from_savepoint(savepoint);
                txn.begin_statement();
                notices.truncate(told);
            }
            result => {
                txn.release_savepoint(savepoint);
                return result;
            }
        }
    }
}

impl Ddl<'_> {
    /// Whether other DDL has committed since this attempt began.
    fn is_overtaken(&self) -> bool {
        self.attempt.is_some_and(|attempt| attempt.version != self.db.catalog.committed_version())
    }

    /// Locks a relation, or another object of the database, until the transaction ends.
    pub(super) async fn lock_oid(&mut self, oid: u32, lock: TableLock) -> SqlResult<()> {
        let held = self.txn.locks_taken();
        let has_waited = match self.txn.lock_table(oid, lock, LockWait::NoWait).await {
            Err(TxnError::LockNotAvailable) => {
                self.txn.lock_table(oid, lock, LockWait::Block).await.map(|()| true)
            }
            taken => taken.map(|()| false),
        }?;
        // Work that is done is not thrown away for DDL that held no lock in its way.
        let is_unchanged =
            self.attempt.is_some_and(|at| at.changes == self.db.catalog.changes_made(self.txn));
        if self.txn.locks_taken() > held && (has_waited || is_unchanged) && self.is_overtaken() {
            return Err(concurrent_ddl());
        }
        self.txn.begin_statement();
        Ok(())
    }

    /// Locks a table with its partitions or heirs at every level. A statement that names one of these locks nothing above it.
    pub(super) async fn lock_tree(&mut self, table: u32, lock: TableLock) -> SqlResult<()> {
        self.lock_oid(table, lock).await?;
        let mut locked = vec![table];
        loop {
            let tree = self.view().with_descendants(table);
            if tree == locked {
                return Ok(());
            }
            for oid in &tree {
                self.lock_oid(*oid, lock).await?;
            }
            locked = tree;
        }
    }

    /// Locks a table with its partitions, which hold its rows, but not with its heirs.
    pub(super) async fn lock_with_partitions(&mut self, table: u32, lock: TableLock) -> SqlResult<()> {
        match self.view().is_divided(table) {
            true => self.lock_tree(table, lock).await,
            false => self.lock_oid(table, lock).await,
        }
    }

    /// Locks the default partition of a locked table and returns it. Its bound changes whenever another partition comes or goes.
    pub(super) async fn lock_default_partition(&mut self, table: u32) -> SqlResult<Option<Arc<TableInfo>>> {
        let is_default = |part: &Arc<TableInfo>| {
            part.partition_of.as_ref().is_some_and(|of| of.bound == PartitionBound::Default)
        };
        let Some(part) = self.view().parts_of(table).into_iter().find(is_default) else { return Ok(None) };
        self.lock_tree(part.oid, TableLock::AccessExclusive).await?;
        Ok(self.view().table(part.oid).cloned())
    }

    /// Locks an object to remove it, or to keep it from being removed.
    async fn lock_object(&mut self, object: Object, to_remove: bool) -> SqlResult<()> {
        match object {
            Object::Local(oid) if to_remove => self.lock_oid(oid, TableLock::AccessExclusive).await,
            Object::Local(oid) => self.lock_oid(oid, TableLock::AccessShare).await,
            Object::Role(oid) => {
                let lock = if to_remove { RowLock::Update } else { RowLock::KeyShare };
                let row = ROLE_ROWS | u64::from(oid);
                Ok(self.txn.lock_row_key(system_tables::PG_AUTHID.oid, row, lock, LockWait::Block).await?)
            }
        }
    }

    /// Locks an object that is about to be removed, before its dependents are looked for.
    pub(super) async fn lock_to_remove(&mut self, object: Object) -> SqlResult<()> {
        let held = self.txn.locks_taken();
        self.lock_object(object, true).await?;
        if self.txn.locks_taken() > held && self.is_overtaken() { Err(concurrent_ddl()) } else { Ok(()) }
    }

    /// Takes the locks that end an attempt.
    async fn lock_concerned(&mut self, attempt: Attempt, before: &CatalogView) -> SqlResult<()> {
        let concerned = self.db.catalog.concerned(self.txn, attempt.changes, before);
        let held = self.txn.locks_taken();
        for object in concerned.removed.iter().filter(|object| before.has(**object)) {
            self.lock_object(*object, true).await?;
        }
        let may_have_dependents = self.txn.locks_taken() > held;
        for object in &concerned.needed {
            self.lock_object(*object, false).await?;
        }
        let view = self.view();
        let lacks_needed = concerned.needed.iter().any(|object| !view.has(*object));
        if (may_have_dependents || lacks_needed) && self.is_overtaken() {
            Err(concurrent_ddl())
        } else {
            Ok(())
        }
    }
}
