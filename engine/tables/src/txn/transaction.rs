//! The life of one transaction.

use std::any::Any;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use sextant_pages::btree::Tree;
use sextant_redo::Lsn;
use sextant_volume::OpenTransaction;

use super::active::{Active, CommitSign};
use super::in_flight;
use super::lock::{Mode, Taken};
use super::savepoint::Savepoint;
use super::snapshot::Pin;
use super::undo::Slot;
use super::{
    Attached, Isolation, KeyRange, LockKey, LockWait, METRICS, Own, Owner, RowLock, SessionLocks, Snapshot,
    TableLock, Tracked, TransactionSystem, TxId, TxnError,
};

/// A transaction of one session. Dropping it rolls it back.
///
/// Work on it is cancelled by dropping the future that does it; after that, or after any error, roll it back, all of it
/// or to a savepoint set before that work began.
pub struct Transaction {
    pub(super) system: Arc<TransactionSystem>,
    pub(super) owner: Owner,
    isolation: Isolation,
    pub(super) session: Option<Arc<SessionLocks>>,
    /// While it may commit.
    open: OpenTransaction,
    active: Option<Arc<Active>>,
    /// Subtransactions that wrote and are not rolled back.
    pub(super) subs: Vec<Arc<Active>>,
    pub(super) own: Own,
    pub(super) savepoints: Vec<Savepoint>,
    command: u32,
    /// The command that the outermost statement began with: what was changed since is its own work.
    statement: u32,
    pub(super) pin: Option<Arc<Pin>>,
    /// What it sees beyond that, see [`Transaction::take_snapshot`].
    pub(super) behind: Lsn,
    /// Snapshots that others may take over.
    pub(super) exported: Vec<Arc<Pin>>,
    /// It has locks that others may have let go of, and so comes after what these logged.
    has_locked: bool,
    read_only: bool,
    /// It waits for a safe snapshot.
    deferrable: bool,
    tracked: Option<Arc<Tracked>>,
    /// Modes gained, in that order.
    pub(super) locks: Vec<Taken>,
    /// The table lock that was taken last, while it is held. Planning and execution ask for the same one in turn.
    pub(super) last_table: Option<(u32, TableLock)>,
    undo: Option<Slot>,
    /// Newest commit that this transaction built on or showed; it may not be durable yet.
    observed: Lsn,
    lock_timeout: Option<Duration>,
    /// Rows inserted lately, all in one table.
    pub(super) fresh: Option<(Tree, Range<u64>)>,
    /// At most one of each type, in the order in which they came.
    pub(super) attached: Vec<Box<dyn Attached>>,
    /// Large values written so far.
    values: u32,
    /// How many were before it in the statement that runs.
    successions: u32,
}

/// A statement that waits for others within it.
#[derive(Clone)]
pub struct Suspended {
    statement: u32,
    pin: Option<Arc<Pin>>,
    behind: Lsn,
    successions: u32,
}

impl Transaction {
    pub(super) fn new(system: Arc<TransactionSystem>, owner: Owner, isolation: Isolation) -> Transaction {
        let open = system.pool().store().open_transaction();
        Transaction {
            system,
            owner,
            isolation,
            session: None,
            open,
            active: None,
            subs: Vec::new(),
            own: Own::default(),
            savepoints: Vec::new(),
            command: 0,
            statement: 0,
            pin: None,
            behind: Lsn::ZERO,
            exported: Vec::new(),
            has_locked: false,
            read_only: false,
            deferrable: false,
            tracked: None,
            locks: Vec::new(),
            last_table: None,
            undo: None,
            observed: Lsn::ZERO,
            lock_timeout: None,
            fresh: None,
            attached: Vec::new(),
            values: 0,
            successions: 0,
        }
    }

    /// Another one of the same session, for what comes behind this one in the statement that runs.
    #[must_use]
    pub fn successor(&self, isolation: Isolation) -> Transaction {
        let mut next = Transaction::new(self.system.clone(), self.owner, isolation);
        next.session.clone_from(&self.session);
        (next.lock_timeout, next.successions) = (self.lock_timeout, self.successions + 1);
        next
    }

    /// Whether it is within a savepoint.
    #[must_use]
    pub fn has_savepoint(&self) -> bool {
        !self.savepoints.is_empty()
    }

    /// The system that it belongs to.
    #[inline]
    #[must_use]
    pub fn system(&self) -> &Arc<TransactionSystem> {
        &self.system
    }

    /// Its level.
    #[must_use]
    pub fn isolation(&self) -> Isolation {
        self.isolation
    }

    /// Its id, which is not that of its subtransactions; `None` until it writes.
    #[must_use]
    pub fn id(&self) -> Option<TxId> {
        self.active.as_ref().map(|a| a.id)
    }

    /// How long it waits for a lock; `None`: for ever.
    pub fn set_lock_timeout(&mut self, timeout: Option<Duration>) {
        self.lock_timeout = timeout;
    }

    /// Says, before its first statement, that it will write nothing. Nothing holds it to that; a serializable transaction
    /// gets by with fewer conflicts then.
    pub fn declare_read_only(&mut self) {
        self.read_only = true;
    }

    /// Says, before its first statement, that it can wait until its snapshot is safe. That means something only if it is
    /// serializable and writes nothing: then it is never refused, and nothing of it is noted.
    pub fn declare_deferrable(&mut self) {
        self.deferrable = true;
    }

    /// Starts a statement: what the ones before wrote becomes visible, and under READ COMMITTED what others committed.
    /// To be called before each statement, and between parts of one that must see what the part before did.
    pub fn begin_statement(&mut self) {
        // 4 billion commands: a session that got there has other troubles; it stops seeing its own newest changes.
        self.command = self.command.saturating_add(1);
        self.statement = self.command;
        match self.isolation {
            Isolation::ReadCommitted => self.pin = Some(self.take_snapshot()),
            Isolation::RepeatableRead | Isolation::Serializable => _ = self.pinned(),
        }
    }

    /// Leaves the statement that runs, for others that are part of it: functions that it calls.
    #[must_use]
    pub fn suspend(&self) -> Suspended {
        Suspended {
            statement: self.statement,
            pin: self.pin.clone(),
            behind: self.behind,
            successions: self.successions,
        }
    }

    /// Goes on with a statement. What the others changed counts as its own work: it does not change that again.
    pub fn resume(&mut self, suspended: Suspended) {
        if suspended.successions != self.successions {
            // That statement was another transaction's, which is over.
            return;
        }
        self.statement = suspended.statement;
        self.pin = suspended.pin;
        self.behind = suspended.behind;
    }

    /// Says that no statement runs: under READ COMMITTED the snapshot is let go, so that an idle transaction holds
    /// nothing back.
    pub fn end_statement(&mut self) {
        if self.isolation == Isolation::ReadCommitted {
            self.pin = None;
        }
    }

    /// What the current statement sees.
    pub fn snapshot(&mut self) -> Snapshot {
        let own = self.own.clone();
        let command = self.command;
        let pin = self.pinned().clone();
        Snapshot { lsn: pin.lsn.max(self.behind), own, command, tracked: self.tracked.clone(), _pin: pin }
    }

    /// Everything that is committed and whatever this transaction did in commands before, at any level: what a constraint
    /// asks behind its locks. A lock ends when a commit is logged, so this sees commits that are not yet durable; whoever
    /// commits afterwards is behind them in the log. What is read so is not noted for SERIALIZABLE: the locks see to that.
    pub fn newest(&mut self) -> Snapshot {
        let snapshot = self.snapshot();
        Snapshot { lsn: Lsn(u64::MAX), tracked: None, ..snapshot }
    }

    /// Like [`Transaction::newest`], but later commits stay invisible: for validating a constraint while others write.
    pub fn latest(&mut self) -> Snapshot {
        let snapshot = self.snapshot();
        let lsn = self.system.unlocked().max(self.system.pool().store().vdl());
        Snapshot { lsn, tracked: None, ..snapshot }
    }

    /// Takes the snapshot of a level that keeps one for the whole transaction: before anything is waited for, so that what
    /// was waited for is not in it.
    pub async fn keep_snapshot(&mut self) -> Result<(), TxnError> {
        if self.pin.is_none()
            && self.deferrable
            && self.read_only
            && self.isolation == Isolation::Serializable
        {
            self.pin = Some(self.system.pin_safe().await?);
        }
        if self.isolation.keeps_snapshot() {
            self.pinned();
        }
        Ok(())
    }

    /// The LSN of its snapshot, if it has one now.
    #[must_use]
    pub fn sees(&self) -> Option<Lsn> {
        self.pin.as_ref().map(|pin| pin.lsn)
    }

    /// The registration that keeps older versions in place while this transaction works.
    pub(crate) fn pinned(&mut self) -> &Arc<Pin> {
        let pin = match (self.pin.take(), self.isolation) {
            (Some(pin), _) => pin,
            (None, Isolation::ReadCommitted | Isolation::RepeatableRead) => self.take_snapshot(),
            (None, Isolation::Serializable) => {
                let (pin, begun) = self.system.pin_serializable(self.read_only);
                self.tracked = begun;
                pin
            }
        };
        self.pin.insert(pin)
    }

    /// What is durable now. A transaction's locks end when its commit is logged; whoever has locks sees all that was committed
    /// before others let go of theirs, durable or not, and is behind it in the log.
    fn take_snapshot(&mut self) -> Arc<Pin> {
        let pin = self.system.pin();
        let has_locked = self.has_locked || self.session.as_ref().is_some_and(|session| session.has_locked());
        self.behind = if has_locked { self.system.unlocked() } else { Lsn::ZERO };
        self.observe(self.behind);
        pin
    }

    /// The LSN up to which its statement sees commits.
    pub(crate) fn seen(&mut self) -> Lsn {
        self.pinned().lsn.max(self.behind)
    }

    /// Whose versions are its own.
    pub(crate) fn own(&self) -> &Own {
        &self.own
    }

    pub(crate) fn owner(&self) -> Owner {
        self.owner
    }

    pub(crate) fn command(&self) -> u32 {
        self.command
    }

    /// The command that the statement began with which runs now.
    pub(crate) fn statement(&self) -> u32 {
        self.statement
    }

    /// How long a lock is waited for at most.
    #[must_use]
    pub fn lock_timeout(&self) -> Option<Duration> {
        self.lock_timeout
    }

    /// Whether its reads and writes matter to others (SERIALIZABLE).
    pub(crate) fn is_tracked(&self) -> bool {
        self.tracked.is_some()
    }

    /// After it has written in these keys of a table or an index.
    pub(crate) fn wrote(&self, relation: u32, range: impl FnOnce() -> KeyRange) -> Result<(), TxnError> {
        match &self.tracked {
            None => Ok(()),
            Some(tracked) => tracked.wrote(relation, &range()),
        }
    }

    /// After it has taken all that there was from a table and its indexes (DROP, TRUNCATE): whoever has read any of it
    /// missed that.
    pub fn emptied(&self, relations: impl IntoIterator<Item = u32>) -> Result<(), TxnError> {
        relations.into_iter().try_for_each(|relation| self.wrote(relation, KeyRange::all))
    }

    /// It showed its client what is logged up to here: it does not end before that is durable.
    pub fn observe(&mut self, commit: Lsn) {
        self.observed = self.observed.max(commit);
    }

    /// Its id, handed out now if it has none yet.
    pub async fn assign_id(&mut self) -> Result<TxId, TxnError> {
        let id = self.write_id().await?;
        Ok(self.id().unwrap_or(id))
    }

    /// The id to write under, handed out at the first call: the transaction's, or behind a savepoint a
    /// subtransaction's.
    pub async fn write_id(&mut self) -> Result<TxId, TxnError> {
        self.pinned();
        let current = match self.savepoints.last() {
            None => &self.active,
            Some(savepoint) => &savepoint.id,
        };
        match current {
            Some(active) => Ok(active.id),
            None => self.new_id().await,
        }
    }

    async fn new_id(&mut self) -> Result<TxId, TxnError> {
        let commits = &self.system.commits;
        if self.active.is_none() {
            let top = commits.start(self.system.pool(), self.owner).await?;
            self.own.begin(top.id);
            self.writes_as(top.id);
            self.active = Some(top.clone());
            if self.savepoints.is_empty() {
                return Ok(top.id);
            }
        }
        let sub = commits.start(self.system.pool(), self.owner).await?;
        self.own.push(sub.id);
        self.writes_as(sub.id);
        self.subs.push(sub.clone());
        let id = sub.id;
        if let Some(savepoint) = self.savepoints.last_mut() {
            savepoint.id = Some(sub);
        }
        Ok(id)
    }

    fn writes_as(&self, id: TxId) {
        if let Some(tracked) = &self.tracked {
            tracked.writes_as(id);
        }
    }

    /// The undo page to append to.
    pub(crate) async fn undo_slot(&mut self) -> Result<&Slot, TxnError> {
        if self.undo.is_none() {
            self.undo = Some(self.system.undo.take(self.system.pool()).await?);
        }
        Ok(self.undo.as_ref().expect("it was just put there"))
    }

    /// The undo page is full.
    pub(crate) fn seal_undo(&mut self) {
        if let Some(slot) = self.undo.take() {
            self.system.undo.seal(slot);
        }
    }

    async fn lock(&mut self, key: LockKey, mode: Mode, wait: LockWait) -> Result<(), TxnError> {
        let gained = self.system.locks.acquire(self.owner, key, mode, wait, self.lock_timeout).await?;
        if let Some(before) = gained {
            self.locks.push(Taken { key, before });
        }
        Ok(())
    }

    /// Locks a table until the end of the transaction.
    pub async fn lock_table(&mut self, oid: u32, lock: TableLock, wait: LockWait) -> Result<(), TxnError> {
        if self.last_table == Some((oid, lock)) {
            return Ok(());
        }
        let unlocked = self.system.unlocked();
        self.lock(LockKey::table(self.system.number, oid), lock.into(), wait).await?;
        self.has_locked |= lock != TableLock::AccessShare || self.system.unlocked() != unlocked;
        self.last_table = Some((oid, lock));
        Ok(())
    }

    /// Waits until all who hold now what this lock conflicts with have ended; others may take it meanwhile.
    pub async fn wait_for_table(&mut self, oid: u32, lock: TableLock) -> Result<(), TxnError> {
        let key = LockKey::table(self.system.number, oid);
        self.system.locks.wait_for_holders(self.owner, key, lock.into(), self.lock_timeout).await
    }

    /// Locks a row by its number, whether it is there or not.
    pub async fn lock_row_key(
        &mut self,
        table: u32,
        row: u64,
        lock: RowLock,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        self.has_locked = true;
        self.lock(LockKey::row(self.system.number, table, row), lock.into(), wait).await
    }

    /// Waits until another transaction has ended.
    pub(crate) async fn wait_for(&self, id: TxId, wait: LockWait) -> Result<(), TxnError> {
        let Some(active) = self.system.commits.active.get(id) else {
            return Ok(());
        };
        if wait == LockWait::NoWait {
            return Err(TxnError::LockNotAvailable);
        }
        let other = (active.owner, active.id);
        self.system.locks.wait_for_end(self.owner, other, active.ended(), self.lock_timeout).await
    }

    /// Whether it has locked a row.
    pub(crate) fn has_row(&self, table: u32, row: u64) -> bool {
        let key = LockKey::row(self.system.number, table, row);
        self.locks.iter().rev().any(|taken| taken.key == key)
    }

    /// How many locks it has gained.
    #[must_use]
    pub fn locks_taken(&self) -> usize {
        self.locks.len()
    }

    /// Gives back what it has gained since it had `mark` locks.
    pub fn unlock_to(&mut self, mark: usize) {
        self.last_table = None;
        let since = self.locks.split_off(mark);
        self.system.locks.retract(self.owner, &since);
    }

    /// Remembers rows that this transaction has just inserted.
    pub(crate) fn inserted(&mut self, tree: &Tree, rows: Range<u64>) {
        match &mut self.fresh {
            Some((fresh, before)) if fresh == tree && before.end == rows.start => before.end = rows.end,
            fresh => *fresh = Some((*tree, rows)),
        }
    }

    /// A number for a large value that no other of this transaction's has.
    pub(crate) fn next_value(&mut self) -> u32 {
        self.values += 1;
        self.values
    }

    /// Forgets them when one of them is changed again.
    pub(crate) fn changed(&mut self, tree: &Tree, row: u64) {
        if self.is_fresh(tree, row) {
            self.fresh = None;
        }
    }

    /// Whether the row is one of them: nobody has made anything of it obsolete.
    pub(crate) fn is_fresh(&self, tree: &Tree, row: u64) -> bool {
        matches!(&self.fresh, Some((fresh, rows)) if fresh == tree && rows.contains(&row))
    }

    /// Keeps something with the transaction until it ends.
    pub fn attach(&mut self, attached: Box<dyn Attached>) {
        self.attached.push(attached);
    }

    /// What is kept, if it is a `T`.
    #[must_use]
    pub fn attached<T: Attached>(&self) -> Option<&T> {
        self.attached.iter().find_map(|one| {
            let any: &dyn Any = &**one;
            any.downcast_ref()
        })
    }

    /// What is kept, to change it, if it is a `T`.
    pub fn attached_mut<T: Attached>(&mut self) -> Option<&mut T> {
        self.attached.iter_mut().find_map(|one| {
            let any: &mut dyn Any = &mut **one;
            any.downcast_mut()
        })
    }

    /// Tells later whether the commit got as far as the log.
    #[deprecated(note = "`poll_noting_commit` also covers commits inside a statement")]
    #[must_use]
    pub fn commit_sign(&self) -> CommitSign {
        CommitSign(self.active.clone())
    }

    /// Commits. Returns when the commit is durable, with the LSN of its record; `Lsn::ZERO` when nothing was written.
    /// Whoever begins a statement after that, in any session, sees it.
    pub async fn commit(mut self) -> Result<Lsn, TxnError> {
        let system = self.system.clone();
        let store = system.pool().store();
        if let Some(tracked) = &self.tracked {
            tracked.prepare()?;
        }
        let Some(active) = self.active.clone() else {
            let observed = self.observed;
            if let Some(tracked) = self.tracked.take() {
                tracked.committed(None);
            }
            self.finish();
            // What it showed to its client must not be taken back by a crash.
            if observed > store.vdl() {
                let durable = store.durable(observed).await;
                durable.map_err(|e| TxnError::Storage(e.into()))?;
            }
            return Ok(Lsn::ZERO);
        };
        let changes_catalog = self.attached.iter().any(|attached| attached.changes_catalog());
        let append = system.commits.commit(system.pool(), &active, &self.subs, changes_catalog);
        let appended = in_flight::noted(append, || active.commit_lsn()).await;
        self.finish();
        let lsn = match (appended, active.commit_lsn()) {
            (Ok(lsn), _) => lsn,
            (Err(error), Some(_)) => return Err(TxnError::CommitUnknown(error)),
            (Err(error), None) => return Err(TxnError::Storage(error)),
        };
        let durable = in_flight::noted(store.durable(lsn), || Some(lsn)).await;
        durable.map_err(|e| TxnError::CommitUnknown(e.into()))?;
        Ok(lsn)
    }

    /// Ends it at once where a commit has nothing to write and nothing to wait for; else gives it back, for
    /// [`Transaction::commit`].
    #[must_use]
    pub fn end_unwritten(mut self) -> Option<Transaction> {
        let is_unwritten = self.active.is_none() && self.tracked.is_none() && self.attached.is_empty();
        // What it showed to its client must not be taken back by a crash.
        if !is_unwritten || self.observed > self.system.pool().store().vdl() {
            return Some(self);
        }
        self.finish();
        None
    }

    /// Rolls back: its versions are void from now on. No page is touched.
    pub fn rollback(mut self) {
        self.finish();
    }

    /// Lets go of everything. Whether it is committed was decided before. Idempotent.
    fn finish(&mut self) {
        let system = &self.system;
        self.open = OpenTransaction::default();
        if let Some(slot) = self.undo.take() {
            system.undo.give_back(slot);
        }
        let commit = self.active.as_ref().and_then(|a| a.commit_lsn());
        if let Some(lsn) = commit {
            system.unlock_behind(lsn);
        }
        // Before the end is announced: a transaction that waited for it must find the new catalog.
        for mut attached in self.attached.drain(..) {
            if let Some(lsn) = commit {
                attached.committed(lsn);
            }
        }
        // The last first: whoever finds a transaction ended finds its subtransactions ended, too.
        for sub in self.subs.drain(..).rev() {
            system.commits.end(&sub);
        }
        if let Some(active) = self.active.take() {
            let counter = if commit.is_some() { &METRICS.commits } else { &METRICS.rollbacks };
            counter.inc();
            system.commits.end(&active);
        }
        // The snapshot is let go behind it: `ssi` knows who may still miss whose writes.
        match (self.tracked.take(), commit) {
            (Some(tracked), Some(lsn)) => tracked.committed(Some(lsn)),
            (Some(tracked), None) => tracked.rolled_back(),
            (None, _) => {}
        }
        self.pin = None;
        system.locks.release(self.owner, self.locks.drain(..).map(|taken| taken.key));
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
