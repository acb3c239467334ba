//! A transaction, from its start to its commit or rollback.

use std::any::Any;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use sextant_pages::btree::Tree;
use sextant_redo::Lsn;
use sextant_resources::sync::LocalArc;
use sextant_values::large::Compression;
use sextant_volume_interface::OpenTransaction;

use super::active::{ActiveTxn, CommitLogStatus};
use super::in_flight;
use super::inner::Membership;
use super::lock::{HeldLocks, Mode};
use super::savepoint::Savepoint;
use super::snapshot::Pin;
use super::undo::UndoWriter;
use super::{
    Isolation, KeyRange, LockKey, LockOwner, LockWait, METRICS, OwnTxIds, Receipt, SessionLocks, Snapshot,
    SsiHandle, TableLock, TransactionAttachment, TransactionSystem, TxId, TxnError,
};
use crate::table::UnchangedKeys;

/// A transaction of one session. Dropping it rolls it back.
///
/// An operation is cancelled by dropping its future. After a cancellation or any error, the caller must roll back, either
/// completely or to a savepoint set before that operation.
pub struct Transaction {
    pub(super) system: LocalArc<TransactionSystem>,
    pub(super) owner: LockOwner,
    isolation: Isolation,
    pub(super) session: Option<Arc<SessionLocks>>,
    pub(super) receipt: Option<Arc<Receipt>>,
    /// A guard that registers this transaction with the log store as open, meaning that a commit record may
    /// follow. The first write takes it, so that readers write no shared counter.
    pub(super) open: OpenTransaction,
    pub(super) active: Option<Arc<ActiveTxn>>,
    pub(super) own_ids: OwnTxIds,
    pub(super) savepoints: Vec<Savepoint>,
    pub(super) command: u32,
    /// The command number at which the outermost statement began. Changes since then count as that statement's own.
    statement: u32,
    pub(super) pin: Option<Arc<Pin>>,
    /// The LSN up to which the snapshot sees commits, if higher than the registered snapshot LSN in `pin`.
    /// See [`Transaction::take_snapshot`].
    pub(super) visible_lsn: Lsn,
    /// The snapshots that this transaction has exported.
    pub(super) exported: Vec<Arc<Pin>>,
    /// Whether the transaction has acquired a lock that an earlier holder may have released at commit. This transaction's
    /// snapshots must then see that commit, even if it is not durable yet.
    pub(super) has_locked: bool,
    /// See [`Transaction::take_last_locked_relation`].
    last_locked_relation: Option<u32>,
    /// Whether the statements so far can do without catalog changes that are not durable. `None` before the first.
    accepts_durable_catalog: Option<bool>,
    read_only: bool,
    /// Whether the transaction waits for a safe snapshot (DEFERRABLE).
    deferrable: bool,
    pub(super) tracked: Option<Arc<SsiHandle>>,
    pub(super) locks: HeldLocks,
    /// The session, if this is an inner transaction.
    pub(super) membership: Option<Arc<Membership>>,
    pub(super) undo: UndoWriter,
    /// The LSN of the newest commit that this transaction depends on or whose data it returned. That commit
    /// may not be durable yet.
    observed: Lsn,
    /// A lock timeout that replaces the session's.
    pub(super) lock_timeout: Option<Option<Duration>>,
    pub(super) yields_in_deadlocks: bool,
    pub(super) is_exempt_from_snapshot_waits: bool,
    /// The most recently inserted range of rows, all in one table.
    pub(super) fresh: Option<(Tree, Range<u64>)>,
    pub(crate) unchanged_keys: UnchangedKeys,
    /// The attached state in attachment order, with at most one value of each type.
    pub(super) attached: Vec<Box<dyn TransactionAttachment>>,
    /// The number of large values written so far.
    values: u32,
    default_compression: Compression,
    /// The number of transactions that the current statement ended before this one, for example by COMMIT in
    /// a procedure.
    successions: u32,
}

/// The saved state of a statement while nested statements run.
#[derive(Clone)]
pub struct SuspendedStatement {
    statement: u32,
    pin: Option<Arc<Pin>>,
    behind: Lsn,
    successions: u32,
}

impl Transaction {
    pub(super) fn new(
        system: LocalArc<TransactionSystem>,
        owner: LockOwner,
        isolation: Isolation,
    ) -> Transaction {
        Transaction {
            system,
            owner,
            isolation,
            session: None,
            receipt: None,
            open: OpenTransaction::default(),
            active: None,
            own_ids: OwnTxIds::default(),
            savepoints: Vec::new(),
            command: 0,
            statement: 0,
            pin: None,
            visible_lsn: Lsn::ZERO,
            exported: Vec::new(),
            has_locked: false,
            last_locked_relation: None,
            accepts_durable_catalog: None,
            read_only: false,
            deferrable: false,
            tracked: None,
            locks: HeldLocks::default(),
            membership: None,
            undo: UndoWriter::default(),
            observed: Lsn::ZERO,
            lock_timeout: None,
            yields_in_deadlocks: false,
            is_exempt_from_snapshot_waits: false,
            fresh: None,
            unchanged_keys: UnchangedKeys::default(),
            attached: Vec::new(),
            values: 0,
            default_compression: Compression::default(),
            successions: 0,
        }
    }

    /// Creates the next transaction of the same session, for a statement that continues after ending this one.
    #[must_use]
    pub fn begin_next_in_session(&self, isolation: Isolation) -> Transaction {
        let mut next = Transaction::new(self.system.clone(), self.owner, isolation);
        next.session.clone_from(&self.session);
        next.membership.clone_from(&self.membership);
        next.receipt.clone_from(&self.receipt);
        (next.lock_timeout, next.successions) = (self.lock_timeout, self.successions + 1);
        next
    }

    /// Whether any savepoint is set.
    #[must_use]
    pub fn has_savepoint(&self) -> bool {
        !self.savepoints.is_empty()
    }

    /// Returns the transaction system of the transaction's database.
    #[inline]
    #[must_use]
    pub fn system(&self) -> &Arc<TransactionSystem> {
        &self.system
    }

    /// Returns the isolation level.
    #[must_use]
    pub fn isolation(&self) -> Isolation {
        self.isolation
    }

    /// Gives up the transaction's snapshot and its SERIALIZABLE checks. This is for long maintenance that is the transaction's
    /// only statement, and that must not keep old row versions.
    pub fn continue_as_read_committed(&mut self) {
        if let Some(tracked) = self.tracked.take() {
            tracked.rolled_back();
        }
        self.isolation = Isolation::ReadCommitted;
        self.end_statement();
    }

    /// Returns the top-level transaction id, or `None` before the first write.
    #[must_use]
    pub fn id(&self) -> Option<TxId> {
        self.active.as_ref().map(|a| a.id)
    }

    /// Sets the method for the large values that are written next to columns that specify none.
    #[inline]
    pub fn set_default_compression(&mut self, method: Compression) {
        self.default_compression = method;
    }

    #[must_use]
    pub fn default_compression(&self) -> Compression {
        self.default_compression
    }

    /// Declares the transaction read-only, which reduces conflicts under SERIALIZABLE. Call this before the
    /// first statement. This layer does not reject writes.
    pub fn declare_read_only(&mut self) {
        self.read_only = true;
    }

    /// Declares the transaction DEFERRABLE. Call this before the first statement. It affects only a serializable read-only
    /// transaction, which then waits for a safe snapshot, is not tracked and never fails with 40001.
    pub fn declare_deferrable(&mut self) {
        self.deferrable = true;
    }

    /// Starts a new command. The transaction's earlier writes become visible, and under READ COMMITTED so do other transactions'
    /// commits. Call this before each statement, and before any part of one that must see the previous part's changes.
    pub fn begin_statement(&mut self) {
        // The counter saturates after 4 billion commands. The transaction then stops seeing its own newest changes.
        self.command = self.command.saturating_add(1);
        self.statement = self.command;
        match self.isolation {
            Isolation::ReadCommitted => self.pin = Some(self.take_snapshot()),
            Isolation::RepeatableRead | Isolation::Serializable => _ = self.pinned(),
        }
    }

    /// Saves the current statement's state, so that nested statements, such as those of a function, can run.
    #[must_use]
    pub fn suspend(&self) -> SuspendedStatement {
        SuspendedStatement {
            statement: self.statement,
            pin: self.pin.clone(),
            behind: self.visible_lsn,
            successions: self.successions,
        }
    }

    /// Resumes a suspended statement. Changes by the nested statements count as its own, so it does not modify those rows again.
    pub fn resume(&mut self, suspended: SuspendedStatement) {
        if suspended.successions != self.successions {
            // There is nothing to restore: the statement was suspended in an earlier transaction, which has
            // ended.
            return;
        }
        self.statement = suspended.statement;
        self.pin = suspended.pin;
        self.visible_lsn = suspended.behind;
    }

    /// Ends the current statement. Under READ COMMITTED this releases the snapshot, so that an idle transaction does not delay
    /// cleanup.
    pub fn end_statement(&mut self) {
        if self.isolation == Isolation::ReadCommitted {
            self.pin = None;
        }
    }

    /// Returns the snapshot of the current statement.
    pub fn snapshot(&mut self) -> Snapshot {
        let own = self.own_ids.clone();
        let command = self.command;
        let pin = self.pinned().clone();
        Snapshot {
            lsn: pin.lsn.max(self.visible_lsn),
            own,
            command,
            tracked: self.tracked.clone(),
            _pin: pin,
        }
    }

    /// Returns a snapshot that sees all commits and this transaction's earlier commands, at any isolation level. Constraint checks
    /// use it after taking their locks. Locks are released when a commit is logged, so it also sees commits that are not yet
    /// durable; this transaction's commit follows them in the log. Its reads are not tracked for SERIALIZABLE, because the locks
    /// protect them.
    pub fn unbounded_snapshot(&mut self) -> Snapshot {
        let snapshot = self.snapshot();
        Snapshot { lsn: Lsn(u64::MAX), tracked: None, ..snapshot }
    }

    /// Like [`Transaction::unbounded_snapshot`], but later commits stay invisible. Used to validate a constraint while other transactions
    /// write.
    pub fn latest_snapshot(&mut self) -> Snapshot {
        let snapshot = self.snapshot();
        let lsn = self.system.last_unlocked_commit().max(self.system.pool().store().vdl());
        Snapshot { lsn, tracked: None, ..snapshot }
    }

    /// Takes the transaction's snapshot at REPEATABLE READ or above. Call this before any wait, so that the snapshot excludes the
    /// commits that were waited for.
    pub async fn ensure_transaction_snapshot(&mut self) -> Result<(), TxnError> {
        if self.pin.is_none()
            && self.deferrable
            && self.read_only
            && self.isolation == Isolation::Serializable
        {
            self.pin = Some(self.system.pin_safe(self.snapshot_holder(), self.session_owner()).await?);
        }
        if self.isolation.uses_transaction_snapshot() {
            self.pinned();
        }
        Ok(())
    }

    /// Returns the LSN of the transaction's current snapshot, if it has one.
    #[must_use]
    pub fn current_snapshot_lsn(&self) -> Option<Lsn> {
        self.pin.as_ref().map(|pin| pin.lsn)
    }

    /// Returns the snapshot registration that protects older row versions for this transaction, and takes one if necessary.
    pub(crate) fn pinned(&mut self) -> &Arc<Pin> {
        let pin = match (self.pin.take(), self.isolation) {
            (Some(pin), _) => pin,
            (None, Isolation::ReadCommitted | Isolation::RepeatableRead) => self.take_snapshot(),
            (None, Isolation::Serializable) => {
                let (pin, begun) = self.system.pin_serializable(
                    self.snapshot_holder(),
                    self.session_owner(),
                    self.read_only,
                );
                self.tracked = begun;
                pin
            }
        };
        self.pin.insert(pin)
    }

    /// Takes a snapshot at the VDL. Locks are released when a commit is logged, so a transaction that holds locks must also see
    /// every commit that has released its locks, durable or not. Its own commit follows those in the log.
    fn take_snapshot(&mut self) -> Arc<Pin> {
        let current = self.pin.take().filter(|pin| pin.lsn == self.system.pool().store().vdl());
        let pin = current.unwrap_or_else(|| self.system.pin_in(self.snapshot_holder()));
        self.visible_lsn =
            if self.sees_logged_commits() { self.system.last_unlocked_commit() } else { Lsn::ZERO };
        self.record_read_dependency(self.visible_lsn);
        pin
    }

    fn sees_logged_commits(&self) -> bool {
        self.has_locked || self.session.as_ref().is_some_and(|session| session.has_locked())
    }

    /// States whether a statement can do without the catalog changes that are not durable yet. After one that
    /// cannot, the transaction always sees the newest catalog.
    pub fn accept_durable_catalog(&mut self, accepts: bool) {
        *self.accepts_durable_catalog.get_or_insert(true) &= accepts;
    }

    /// Whether the transaction sees only the durable catalog changes, as it sees only the durable rows. That ends
    /// when it writes, or takes a lock that orders it after a commit.
    #[inline]
    #[must_use]
    pub fn reads_durable_catalog(&self) -> bool {
        self.accepts_durable_catalog == Some(true) && self.active.is_none() && !self.sees_logged_commits()
    }

    /// Returns the LSN up to which the current statement sees commits.
    pub fn snapshot_lsn(&mut self) -> Lsn {
        self.pinned().lsn.max(self.visible_lsn)
    }

    /// Returns the ids of this transaction and its live subtransactions.
    pub(crate) fn own_ids(&self) -> &OwnTxIds {
        &self.own_ids
    }

    /// Returns the number of the latest command, which may be that of a nested statement.
    #[must_use]
    pub fn command_id(&self) -> u32 {
        self.command
    }

    /// Returns the command number at which the current statement began.
    pub(crate) fn statement(&self) -> u32 {
        self.statement
    }

    /// Whether the transaction's reads and writes are tracked for SERIALIZABLE.
    pub(crate) fn is_tracked(&self) -> bool {
        self.tracked.is_some()
    }

    /// Reports a write to a key range of a table or index to SSI. Call this after writing.
    pub(crate) fn record_write(
        &self,
        relation: u32,
        range: impl FnOnce() -> KeyRange,
    ) -> Result<(), TxnError> {
        match &self.tracked {
            None => Ok(()),
            Some(tracked) => tracked.wrote(relation, &range()),
        }
    }

    /// Reports to SSI that DROP or TRUNCATE removed all contents of these relations, which conflicts with every concurrent reader
    /// of them.
    pub fn record_truncation(&self, relations: impl IntoIterator<Item = u32>) -> Result<(), TxnError> {
        relations.into_iter().try_for_each(|relation| self.record_write(relation, KeyRange::all))
    }

    /// Records that the transaction has seen the log up to `commit`. It will not finish committing until that LSN is durable.
    pub fn record_read_dependency(&mut self, commit: Lsn) {
        self.observed = self.observed.max(commit);
    }

    /// Waits until the commits that the transaction has seen are durable.
    pub(crate) async fn wait_for_read_dependencies(&mut self) -> Result<(), TxnError> {
        let store = self.system.pool().store();
        if self.observed > store.vdl() {
            store.durable(self.observed).await.map_err(|e| TxnError::Storage(e.into()))?;
        }
        Ok(())
    }

    /// Returns the top-level transaction id, and assigns one if necessary.
    pub async fn assign_id(&mut self) -> Result<TxId, TxnError> {
        let id = self.id_for_write().await?;
        Ok(self.id().unwrap_or(id))
    }

    /// Returns the id with which to write, and assigns it on first use. Inside a savepoint, this is a subtransaction's id.
    pub async fn id_for_write(&mut self) -> Result<TxId, TxnError> {
        self.pinned();
        match self.savepoints.last().map_or(self.id(), |savepoint| savepoint.id) {
            Some(id) => Ok(id),
            None => Box::pin(self.new_id()).await,
        }
    }

    async fn new_id(&mut self) -> Result<TxId, TxnError> {
        let commits = &self.system.commits;
        if self.active.is_none() {
            let top = commits.start(self.system.pool(), self.owner).await?;
            _ = top.database.set(self.system.number);
            self.own_ids.begin(top.id);
            self.writes_as(top.id);
            self.active = Some(top.clone());
            self.open = self.system.pool().store().open_transaction();
            if self.savepoints.is_empty() {
                return Ok(top.id);
            }
        }
        let sub = commits.start(self.system.pool(), self.owner).await?;
        self.own_ids.push(sub.id);
        self.writes_as(sub.id);
        self.active.iter().for_each(|top| commits.active.adopt(top, sub.id));
        let id = sub.id;
        if let Some(savepoint) = self.savepoints.last_mut() {
            savepoint.id = Some(id);
        }
        Ok(id)
    }

    fn writes_as(&self, id: TxId) {
        if let Some(tracked) = &self.tracked {
            tracked.writes_as(id);
        }
    }

    /// Locks a table until the end of the transaction.
    pub async fn lock_table(&mut self, oid: u32, lock: TableLock, wait: LockWait) -> Result<(), TxnError> {
        let unlocked = self.system.last_unlocked_commit();
        if !self.try_lock_table(oid, lock) {
            let (key, session) = (LockKey::table(self.system.number, oid), self.session_owner());
            let locks = &self.system.locks;
            Box::pin(locks.acquire_table(session, key, Mode::from(lock), wait, self.wait_limits())).await?;
            self.record_table_lock(key, lock, unlocked);
        }
        Ok(())
    }

    /// Locks a table if that needs no queue, and returns whether the lock is now held. Otherwise it has no effect.
    pub fn try_lock_table(&mut self, oid: u32, lock: TableLock) -> bool {
        self.last_locked_relation = Some(oid);
        let key = LockKey::table(self.system.number, oid);
        if self.holds_table(key, lock) {
            return true;
        }
        let unlocked = self.system.last_unlocked_commit();
        let is_granted = self.system.locks.try_fast_path(self.session_owner(), key, Mode::from(lock));
        if is_granted {
            self.record_table_lock(key, lock, unlocked);
        }
        is_granted
    }

    /// Returns the last relation whose lock was requested since the previous call, even if a rollback to a savepoint has released it.
    pub fn take_last_locked_relation(&mut self) -> Option<u32> {
        self.last_locked_relation.take()
    }

    /// Records a granted lock. `unlocked` is the newest commit that had released its locks before the request.
    fn record_table_lock(&mut self, key: LockKey, lock: TableLock, unlocked: Lsn) {
        self.locks.push_table(key, Mode::from(lock).bit);
        self.has_locked |= lock != TableLock::AccessShare
            || self.system.last_unlocked_commit() != unlocked
            || self.system.redefined.contains(key, self.system.pool().store().vdl());
    }

    /// Whether the transaction has locked all these tables.
    #[must_use]
    pub fn has_recently_locked(&self, tables: &[(u32, TableLock)]) -> bool {
        tables.iter().all(|(oid, lock)| self.holds_table(LockKey::table(self.system.number, *oid), *lock))
    }

    fn holds_table(&self, key: LockKey, lock: TableLock) -> bool {
        self.locks.table_modes(key) & (Mode::from(lock).bit | Mode::from(TableLock::AccessExclusive).bit) != 0
    }

    /// Returns the number of lock acquisitions so far. As a mark, it is good only for releasing the next acquisition.
    #[must_use]
    pub fn lock_count(&self) -> usize {
        self.locks.count()
    }

    /// Returns the number of lock acquisitions so far, as a mark for [`Transaction::release_locks_since`].
    #[must_use]
    pub fn lock_mark(&self) -> usize {
        self.locks.mark()
    }

    /// Releases the locks acquired since [`Transaction::lock_mark`] returned `mark`.
    pub fn release_locks_since(&mut self, mark: usize) {
        let owners = (self.owner, self.session_owner());
        self.locks.release_since(&self.system.locks, owners, mark);
    }

    /// Remembers rows that this transaction has just inserted.
    pub(crate) fn record_inserted_rows(&mut self, tree: &Tree, rows: Range<u64>) {
        match &mut self.fresh {
            Some((fresh, before)) if fresh == tree && before.end == rows.start => before.end = rows.end,
            fresh => *fresh = Some((*tree, rows)),
        }
    }

    /// Returns the ids of the `count` rows that this transaction has just inserted together into a table.
    #[must_use]
    pub fn just_inserted_rows(&self, tree: &Tree, count: usize) -> Range<u64> {
        match &self.fresh {
            Some((fresh, rows)) if fresh == tree && rows.end - rows.start >= count as u64 => {
                rows.end - count as u64..rows.end
            }
            _ => 0..0,
        }
    }

    /// Returns a number for a new large value that is unique within this transaction.
    pub(crate) fn next_large_value_number(&mut self) -> u32 {
        self.values = self.values.wrapping_add(1);
        self.values
    }

    /// Forgets the range of recently inserted rows if `row`, which is being modified, is in it.
    pub(crate) fn on_row_change(&mut self, tree: &Tree, row: u64) {
        if self.is_newly_inserted(tree, row) {
            self.fresh = None;
        }
    }

    /// Whether this transaction recently inserted the row and has not modified it, so that it has no obsolete index entries.
    pub(crate) fn is_newly_inserted(&self, tree: &Tree, row: u64) -> bool {
        matches!(&self.fresh, Some((fresh, rows)) if fresh == tree && rows.contains(&row))
    }

    /// Attaches state to the transaction until it ends.
    pub fn attach(&mut self, attached: Box<dyn TransactionAttachment>) {
        self.attached.push(attached);
    }

    /// Returns the attached state of type `T`, if any.
    #[must_use]
    pub fn attached<T: TransactionAttachment>(&self) -> Option<&T> {
        self.attached.iter().find_map(|one| {
            let any: &dyn Any = &**one;
            any.downcast_ref()
        })
    }

    /// Returns the attached state of type `T` for modification, if any.
    pub fn attached_mut<T: TransactionAttachment>(&mut self) -> Option<&mut T> {
        self.attached.iter_mut().find_map(|one| {
            let any: &mut dyn Any = &mut **one;
            any.downcast_mut()
        })
    }

    /// Returns a handle that later shows whether the commit record reached the log.
    #[deprecated(note = "use `poll_with_commit_lsn`, which also covers commits inside a statement")]
    #[must_use]
    pub fn commit_sign(&self) -> CommitLogStatus {
        CommitLogStatus(self.active.clone())
    }

    /// Commits and waits until the commit is durable. Returns the commit record's LSN, or `Lsn::ZERO` if nothing was written. Any
    /// statement that starts afterward, in any session, sees the commit.
    pub async fn commit(mut self) -> Result<Lsn, TxnError> {
        let system = self.system.clone();
        let store = system.pool().store();
        if let Some(tracked) = &self.tracked {
            tracked.prepare()?;
        }
        if self.active.is_none() {
            let observed = self.observed;
            if let Some(tracked) = self.tracked.take() {
                tracked.committed(None);
            }
            self.attached.iter_mut().for_each(|attached| attached.committed_without_writes());
            self.finish();
            // Wait until the commits whose data the client has seen are durable, so that a crash cannot undo
            // them.
            if observed > store.vdl() {
                let durable = store.durable(observed).await;
                durable.map_err(|e| TxnError::Storage(e.into()))?;
            }
            return Ok(Lsn::ZERO);
        }
        let lsn = self.log_commit().await?;
        self.wait_for_commit(lsn).await
    }

    /// Appends the commit record of a transaction that has an id, and ends the transaction. If the record cannot be appended, the
    /// transaction stays in progress.
    pub(super) async fn log_commit(&mut self) -> Result<Lsn, TxnError> {
        let Some(active) = self.active.clone() else { return Ok(Lsn::ZERO) };
        let system = &self.system;
        for attached in &mut self.attached {
            if let Some(writes) = attached.before_commit(active.id) {
                writes.await?;
            }
        }
        let changes_catalog = self.attached.iter().any(|attached| attached.changes_catalog());
        let receipt = self.receipt.as_ref().and_then(|receipt| receipt.begin_use());
        let append = system.commits.commit(system.pool(), &active, receipt, changes_catalog);
        let appended = in_flight::noted(append, || active.commit_lsn()).await;
        if active.commit_lsn().is_none() {
            return Ok(appended?);
        }
        self.finish();
        appended.map_err(TxnError::CommitUnknown)
    }

    /// Waits until the record that decides the transaction's outcome is durable.
    pub(super) async fn wait_for_commit(&self, lsn: Lsn) -> Result<Lsn, TxnError> {
        let durable = in_flight::noted(self.system.pool().store().durable(lsn), || Some(lsn)).await;
        durable.map_err(|e| TxnError::CommitUnknown(e.into()))?;
        Ok(lsn)
    }

    /// Whether committing would write nothing and wait for nothing, so that dropping the transaction has the same effect.
    #[must_use]
    pub fn has_nothing_to_commit(&self) -> bool {
        let is_unwritten = self.active.is_none() && self.tracked.is_none() && self.attached.is_empty();
        // If the client has seen a commit that is not durable yet, a full commit is needed to wait for it.
        is_unwritten && self.observed <= self.system.pool().store().vdl()
    }

    /// Ends the transaction at once if it [has nothing to commit](Transaction::has_nothing_to_commit). Otherwise returns it, and the
    /// caller must call [`Transaction::commit`].
    #[must_use]
    pub fn try_commit_read_only(self) -> Option<Transaction> {
        (!self.has_nothing_to_commit()).then_some(self)
    }

    /// Rolls back the transaction. Its row versions become dead without any page being changed.
    pub fn rollback(mut self) {
        self.finish();
    }

    fn exclusive_table_locks(&self) -> Vec<LockKey> {
        self.locks.keys().filter(|key| self.holds_table(*key, TableLock::AccessExclusive)).collect()
    }

    /// Releases all of the transaction's resources, after its outcome has been decided. Calling it again has no effect.
    pub(super) fn finish(&mut self) {
        let system = &self.system;
        self.open = OpenTransaction::default();
        self.undo.give_back(&system.undo);
        let commit = self.active.as_ref().and_then(|a| a.commit_lsn());
        if let Some(lsn) = commit {
            system.note_unlocked_commit(lsn);
            if self.attached.iter().any(|attached| attached.changes_catalog()) {
                system.redefined.record(self.exclusive_table_locks(), lsn, system.pool().store().vdl());
            }
        }
        // Notify the attached state before waking the waiters, because the waiters must see the new catalog.
        for mut attached in self.attached.drain(..) {
            if let Some(lsn) = commit {
                attached.committed(lsn);
            }
        }
        if let Some(active) = self.active.take() {
            let counter = if commit.is_some() { &METRICS.commits } else { &METRICS.rollbacks };
            counter.inc();
            system.commits.end(&active);
        }
        // Report to SSI before releasing the snapshot, because SSI tracks which transactions can still conflict.
        match (self.tracked.take(), commit) {
            (Some(tracked), Some(lsn)) => tracked.committed(Some(lsn)),
            (Some(tracked), None) => tracked.rolled_back(),
            (None, _) => {}
        }
        self.pin = None;
        self.release_locks_since(0);
        if let Some(session) = self.session.take() {
            session.end_transaction();
        }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        self.finish();
    }
}
