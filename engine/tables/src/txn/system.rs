//! Everything that the transactions of one engine share, and what those of one database have of their own.

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_pages::btree::Tree;
use sextant_pages::buffer::BufferPool;
use sextant_redo::{Lsn, PageId};
use tokio::sync::MutexGuard;

use super::ages::Ages;
use super::commit_table::CommitTable;
use super::drops::PendingDrops;
use super::exported::Exports;
use super::lock::LockManager;
use super::moves::Moves;
use super::running::Ended;
use super::runs::Runs;
use super::snapshot::{Pin, Snapshots};
use super::ssi::{Serializable, Tracked};
use super::undo::UndoSpace;
use super::{DatabaseNumber, Followers, Isolation, Owner, SessionLocks, Transaction, TxnError};
use crate::spill::Spill;
use crate::table::{Shared, Table};

/// Striped mutexes of unique checks.
const UNIQUE_GATES: usize = 256;

/// The transactions of one database. Rows are read and changed through a [`Table`], index entries through an [`Index`].
///
/// [`Index`]: crate::table::Index
pub struct TransactionSystem {
    common: Arc<Common>,
    /// What its locks go by.
    pub(crate) number: DatabaseNumber,
    /// Transactions of different databases never read what the others write.
    serializable: Arc<Serializable>,
    pub(super) exports: Exports,
}

/// What the databases of a volume have in common.
pub struct Common {
    pool: Arc<BufferPool>,
    pub(crate) commits: CommitTable,
    pub(crate) locks: LockManager,
    pub(crate) undo: UndoSpace,
    snapshots: Arc<Snapshots>,
    /// The databases that are open, by OID.
    pub(super) databases: Mutex<BTreeMap<DatabaseNumber, u32>>,
    pub(super) ages: Mutex<Ages>,
    pub(super) ended: Mutex<Ended>,
    unique_gates: Vec<tokio::sync::Mutex<()>>,
    pub(crate) runs: Runs,
    pub(crate) moves: Moves,
    hasher: RandomState,
    tables: Mutex<HashMap<PageId, Arc<Shared>>>,
    next_owner: AtomicU64,
    pub(crate) spill: Arc<Spill>,
    pub(super) drops: PendingDrops,
    /// One pass of the background work at a time; the horizon that the pass before found.
    pub(super) tidying: tokio::sync::Mutex<Lsn>,
    followers: Arc<Followers>,
    /// Snapshots below see nothing that can be relied on.
    void: AtomicU64,
    /// The newest commit whose locks are free again.
    unlocked: AtomicU64,
}

impl Deref for TransactionSystem {
    type Target = Common;

    fn deref(&self) -> &Common {
        &self.common
    }
}

impl Drop for TransactionSystem {
    fn drop(&mut self) {
        self.common.databases.lock().remove(&self.number);
    }
}

impl TransactionSystem {
    /// Opens the transaction system of a formatted volume ([`sextant_pages::space::format_if_new`]). Reads a few pages however
    /// much was written before: nothing is replayed, rolled back or scanned.
    pub async fn open(pool: Arc<BufferPool>) -> Result<Arc<TransactionSystem>, TxnError> {
        TransactionSystem::open_with(pool, Spill::new(std::env::temp_dir())).await
    }

    /// The same with a room for what does not fit in memory.
    pub async fn open_with(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let commits = CommitTable::open(&pool).await?;
        let system = TransactionSystem::with(pool, spill, commits).await?;
        super::background::spawn(&system);
        Ok(system)
    }

    /// That of a replica: it reads what another engine writes, and writes nothing, in the background neither.
    pub async fn follow(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let commits = CommitTable::follow(&pool).await?;
        TransactionSystem::with(pool, spill, commits).await
    }

    async fn with(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
        commits: CommitTable,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let ended = Mutex::new(Ended::before(commits.begun()));
        let undo = UndoSpace::open(&pool).await?;
        let drops = PendingDrops::open(&pool).await?;
        let common = Arc::new(Common {
            pool,
            commits,
            locks: LockManager::new(),
            undo,
            snapshots: Arc::default(),
            databases: Mutex::new(BTreeMap::from([(DatabaseNumber::FIRST, 0)])),
            ages: Mutex::default(),
            ended,
            unique_gates: (0..UNIQUE_GATES).map(|_| tokio::sync::Mutex::new(())).collect(),
            runs: Runs::default(),
            moves: Moves::default(),
            hasher: RandomState::new(),
            tables: Mutex::default(),
            next_owner: AtomicU64::new(1),
            spill,
            drops,
            tidying: tokio::sync::Mutex::new(Lsn::ZERO),
            followers: Arc::default(),
            void: AtomicU64::new(0),
            unlocked: AtomicU64::new(0),
        });
        Ok(Arc::new(TransactionSystem {
            common,
            number: DatabaseNumber::FIRST,
            serializable: Serializable::new(),
            exports: Exports::default(),
        }))
    }

    /// The transactions of another database of the same volume; `None` when more are open than there are numbers for.
    #[must_use]
    pub fn beside(&self, database: u32) -> Option<Arc<TransactionSystem>> {
        let mut databases = self.common.databases.lock();
        let number = DatabaseNumber::first_free(|number| databases.contains_key(&number))?;
        databases.insert(number, database);
        drop(databases);
        let (common, serializable) = (self.common.clone(), Serializable::new());
        let exports = Exports::default();
        Some(Arc::new(TransactionSystem { common, number, serializable, exports }))
    }

    /// Says which database this is.
    pub fn belongs_to(&self, database: u32) {
        self.common.databases.lock().insert(self.number, database);
    }

    /// The page cache that it works on.
    #[inline]
    #[must_use]
    pub fn pool(&self) -> &BufferPool {
        &self.pool
    }

    /// The page cache, to share.
    #[must_use]
    pub fn shared_pool(&self) -> Arc<BufferPool> {
        self.pool.clone()
    }

    /// Begins a transaction. It costs nothing until it reads or writes.
    #[must_use]
    pub fn begin(self: &Arc<Self>, isolation: Isolation) -> Transaction {
        let owner = Owner(self.next_owner.fetch_add(1, Ordering::Relaxed));
        Transaction::new(self.clone(), owner, isolation)
    }

    /// What a session is in the lock table: its transactions are begun with it.
    #[must_use]
    pub fn session(self: &Arc<Self>) -> Arc<SessionLocks> {
        let owner = Owner(self.next_owner.fetch_add(1, Ordering::Relaxed));
        Arc::new(SessionLocks::new(self.clone(), owner))
    }

    /// As [`TransactionSystem::begin`], for a session: its advisory locks are the transaction's, too.
    #[must_use]
    pub fn begin_in(self: &Arc<Self>, session: &Arc<SessionLocks>, isolation: Isolation) -> Transaction {
        let mut txn = Transaction::new(self.clone(), session.owner(), isolation);
        txn.session = Some(session.clone());
        txn
    }

    /// A table by its oid and tree. Cheap, and all handles of a tree share its row id counter and its garbage.
    #[must_use]
    pub fn table(self: &Arc<Self>, oid: u32, tree: Tree) -> Table {
        let shared = self.tables.lock().entry(tree.root).or_default().clone();
        Table { oid, tree, system: self.clone(), shared, frozen_as: None }
    }

    /// Forgets what the handles of a tree share: before its root is freed, for whoever has that page next has other row
    /// ids.
    pub(super) fn forget_table(&self, tree: Tree) {
        self.tables.lock().remove(&tree.root);
    }

    /// Makes sure that snapshots taken from now on miss nothing that a newer writer of the volume has acknowledged before.
    /// While this one's lease runs, that costs a look at the clock.
    pub async fn ensure_newest(&self) -> Result<(), TxnError> {
        let store = self.pool.store();
        if store.holds_lease() {
            return Ok(());
        }
        store.confirm_epoch().await.map_err(|error| TxnError::Storage(error.into()))
    }

    /// Whoever gets a lock now comes after the commits up to here, which may not be durable yet.
    pub(super) fn unlocked(&self) -> Lsn {
        Lsn(self.unlocked.load(Ordering::Acquire))
    }

    /// To be called before the locks of what was committed there are let go of.
    pub(super) fn unlock_behind(&self, commit: Lsn) {
        self.unlocked.fetch_max(commit.0, Ordering::Release);
    }

    pub(super) fn pin(&self) -> Arc<Pin> {
        self.snapshots.take(&**self.pool.store())
    }

    /// The snapshot of a serializable transaction.
    pub(super) fn pin_serializable(&self, read_only: bool) -> (Arc<Pin>, Option<Arc<Tracked>>) {
        self.serializable.begin(read_only, || {
            let pin = self.pin();
            (pin.lsn, pin)
        })
    }

    /// The snapshot of a serializable transaction that only reads and can wait: nothing of it has to be noted.
    pub(super) async fn pin_safe(&self) -> Result<Arc<Pin>, TxnError> {
        let store = self.pool.store();
        loop {
            let judged = self.serializable.judge(|| {
                let pin = self.pin();
                (pin.lsn, pin)
            });
            match judged.await {
                Ok(pin) => return Ok(pin),
                // The snapshot is let go of before anything is waited for.
                Err(until) => store.durable(until).await.map_err(|e| TxnError::Storage(e.into()))?,
            }
        }
    }

    /// To be called where an index is dropped, behind the lock that keeps everybody else out of its table.
    pub fn index_goes(&self, index: u32, table: u32) {
        self.serializable.index_goes(index, table);
    }

    /// What was committed at or below is seen by every snapshot in use, here and on replicas, and by every later one.
    #[must_use]
    pub fn horizon(&self) -> Lsn {
        self.followers.horizon(self.snapshots.horizon(&**self.pool.store()))
    }

    /// The replicas of this writer.
    #[must_use]
    pub fn followers(&self) -> &Arc<Followers> {
        &self.followers
    }

    /// On a replica: the writer no longer keeps what snapshots below `mark` need. To be said before that is applied.
    pub fn make_void(&self, mark: Lsn) {
        self.void.fetch_max(mark.0, Ordering::AcqRel);
    }

    /// Whether what a snapshot showed so far can be relied on; to be asked after it was read.
    #[must_use]
    pub fn is_void(&self, snapshot: Lsn) -> bool {
        snapshot.0 < self.void.load(Ordering::Acquire)
    }

    /// How many transactions wait for a lock, for another's end, or for a safe snapshot, now.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.locks.waiting(|id| self.commits.active.get(id).is_some()) + self.serializable.waiting()
    }

    /// The LSN of the oldest snapshot in use: what vacuum may not reach beyond. `None` when there is none.
    #[must_use]
    pub fn oldest_snapshot(&self) -> Option<Lsn> {
        self.snapshots.oldest()
    }

    pub(super) fn snapshot_numbers(&self) -> (Option<u64>, u64) {
        self.snapshots.numbers()
    }

    /// Serialises unique checks of one key of one index, for the time of the check only.
    pub(crate) async fn unique_gate(&self, index: u32, key: &[u8]) -> MutexGuard<'_, ()> {
        let hash = self.hasher.hash_one((index, key));
        self.unique_gates[(hash % UNIQUE_GATES as u64) as usize].lock().await
    }
}
