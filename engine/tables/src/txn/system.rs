//! The transaction system: the state shared by all transactions of an engine, and the state of each database.

use std::any::Any;
use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use foldhash::quality::RandomState;
use sextant_pages::btree::Tree;
use sextant_pages::buffer::BufferPool;
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::{LocalArc, Mutex};
use tokio::sync::MutexGuard;

use super::bulk_inserts::BulkInserts;
use super::commit_table::CommitTable;
use super::drops::{PendingDrops, Visitors};
use super::exported::Exports;
use super::horizons::{Readers, SnapshotHolder, TreeOwner};
use super::lock::LockManager;
use super::moves::Moves;
use super::prepared::PreparedTransactions;
use super::redefined::RedefinedRelations;
use super::running::XminHistory;
use super::shortcuts::Shortcuts;
use super::snapshot::{Pin, Snapshots};
use super::ssi::{SsiHandle, SsiManager};
use super::stalls::Stalls;
use super::undo::{Backlog, UndoSpace};
use super::{DatabaseNumber, Isolation, LockOwner, ReplicaRegistry, SessionLocks, Transaction, TxnError};
use crate::spill::{PageFile, Spill};
use crate::stats::DatabaseStats;
use crate::table::{Purge, Shared, Table, VolumeVisibility};

/// The number of striped mutexes that serialize unique checks.
const UNIQUE_CHECK_STRIPES: usize = 256;

/// The transaction manager of one database. Rows are read and changed through a [`Table`], and index entries through an [`Index`].
///
/// [`Index`]: crate::table::Index
pub struct TransactionSystem {
    common: Arc<SharedTxnState>,
    /// The number that identifies this database in lock keys.
    pub(crate) number: DatabaseNumber,
    /// The SSI state. It is per database, because transactions in different databases never read each other's writes.
    pub(super) serializable: Arc<SsiManager>,
    pub(super) exports: Exports,
    stats: Arc<DatabaseStats>,
    pub(crate) spill: Arc<Spill>,
    /// The database's catalog, whose type belongs to a higher layer.
    catalog: Mutex<Option<std::sync::Weak<dyn Any + Send + Sync>>>,
}

/// The transaction state shared by all databases of a volume.
pub struct SharedTxnState {
    pool: Arc<BufferPool>,
    /// Whether another engine writes the volume, so that tables grow without this process allocating their row ids.
    pub(crate) is_replica: bool,
    pub(crate) commits: CommitTable,
    pub(crate) locks: LockManager,
    pub(crate) undo: UndoSpace,
    pub(super) shortcuts: Shortcuts,
    pub(crate) backlog: Backlog,
    pub(crate) purge: Purge,
    pub(crate) visitors: Visitors,
    pub(super) snapshots: Snapshots,
    /// The highest horizon of the whole volume so far. No later horizon of any table is below it.
    pub(super) known_horizon: AtomicU64,
    /// Maps the number of each open database to its OID.
    pub(super) databases: Mutex<BTreeMap<DatabaseNumber, u32>>,
    /// The statistics of each open database.
    all_stats: Mutex<BTreeMap<DatabaseNumber, Arc<DatabaseStats>>>,
    pub(super) prepared: PreparedTransactions,
    pub(super) stalls: Mutex<Stalls>,
    pub(super) ended: Mutex<XminHistory>,
    unique_gates: Vec<tokio::sync::Mutex<()>>,
    pub(crate) runs: BulkInserts,
    pub(crate) moves: Moves,
    hasher: RandomState,
    tables: Mutex<HashMap<PageId, Arc<Shared>>>,
    next_owner: AtomicU64,
    /// The temporary storage of all databases.
    all_spill: Arc<Spill>,
    pub(super) drops: PendingDrops,
    /// Serializes background passes.
    pub(super) tidying: tokio::sync::Mutex<()>,
    followers: Arc<ReplicaRegistry>,
    /// On a replica, snapshots below this LSN are invalid, because the writer may have reclaimed their data.
    void: AtomicU64,
    /// The LSN of the newest commit whose locks have been released.
    unlocked: AtomicU64,
    pub(super) redefined: RedefinedRelations,
    pub(crate) visibility: VolumeVisibility,
}

impl Deref for TransactionSystem {
    type Target = SharedTxnState;

    fn deref(&self) -> &SharedTxnState {
        &self.common
    }
}

impl Drop for TransactionSystem {
    fn drop(&mut self) {
        self.common.all_stats.lock().remove(&self.number);
        self.common.databases.lock().remove(&self.number);
    }
}

impl TransactionSystem {
    /// Opens the transaction system of a formatted volume ([`sextant_pages::space::format_if_new`]). It reads only a few pages,
    /// however much was written before, because nothing is replayed, rolled back or scanned but the list of prepared transactions.
    pub async fn open(pool: Arc<BufferPool>) -> Result<Arc<TransactionSystem>, TxnError> {
        TransactionSystem::open_with_spill(pool, Spill::new(std::env::temp_dir())).await
    }

    /// Like [`TransactionSystem::open`], but uses `spill` for temporary files.
    pub async fn open_with_spill(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let system = TransactionSystem::open_without_background_tasks(pool, spill).await?;
        super::background::spawn(&system);
        Ok(system)
    }

    pub(crate) async fn open_without_background_tasks(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let commits = CommitTable::open(&pool).await?;
        let system = TransactionSystem::with(pool, spill, commits, false).await?;
        system.pool.attach_local_page_file(Box::new(PageFile::new(&system.spill))).await?;
        Purge::open(&system).await?;
        Ok(system)
    }

    /// Opens the transaction system of a replica, which reads another engine's writes. It never writes and starts no background
    /// tasks.
    pub async fn open_replica(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let commits = CommitTable::open_on_replica(&pool).await?;
        TransactionSystem::with(pool, spill, commits, true).await
    }

    async fn with(
        pool: Arc<BufferPool>,
        spill: Arc<Spill>,
        commits: CommitTable,
        is_replica: bool,
    ) -> Result<Arc<TransactionSystem>, TxnError> {
        let next_owner = AtomicU64::new(1);
        let prepared = match is_replica {
            true => PreparedTransactions::default(),
            false => {
                let new_owner = || LockOwner(next_owner.fetch_add(1, Ordering::Relaxed));
                PreparedTransactions::load(&pool, &commits, new_owner).await?
            }
        };
        let oldest = commits.active.ids().into_iter().min().map_or(commits.next_id(), |id| id.0);
        let (ended, stats) =
            (Mutex::new(XminHistory::before(oldest, pool.store().vdl())), DatabaseStats::new());
        let undo = UndoSpace::open(&pool).await?;
        let drops = PendingDrops::open(&pool).await?;
        let common = Arc::new(SharedTxnState {
            pool,
            is_replica,
            commits,
            locks: LockManager::new(),
            undo,
            shortcuts: Shortcuts::default(),
            backlog: Backlog::default(),
            purge: Purge::default(),
            visitors: Visitors::default(),
            snapshots: Snapshots::default(),
            known_horizon: AtomicU64::new(0),
            databases: Mutex::new(BTreeMap::from([(DatabaseNumber::FIRST, 0)])),
            all_stats: Mutex::new(BTreeMap::from([(DatabaseNumber::FIRST, stats.clone())])),
            prepared,
            stalls: Mutex::default(),
            ended,
            unique_gates: (0..UNIQUE_CHECK_STRIPES).map(|_| tokio::sync::Mutex::new(())).collect(),
            runs: BulkInserts::default(),
            moves: Moves::default(),
            hasher: RandomState::default(),
            tables: Mutex::default(),
            next_owner,
            all_spill: spill.clone(),
            drops,
            tidying: tokio::sync::Mutex::new(()),
            followers: Arc::default(),
            void: AtomicU64::new(0),
            unlocked: AtomicU64::new(0),
            redefined: RedefinedRelations::default(),
            visibility: VolumeVisibility::default(),
        });
        Ok(Arc::new(TransactionSystem {
            common,
            number: DatabaseNumber::FIRST,
            serializable: SsiManager::new(),
            exports: Exports::default(),
            catalog: Mutex::default(),
            spill: spill.for_database(&stats),
            stats,
        }))
    }

    /// Creates the transaction system for another database of the same volume. Returns `None` if too many databases are open.
    #[must_use]
    pub fn for_database(&self, database: u32) -> Option<Arc<TransactionSystem>> {
        let mut databases = self.common.databases.lock();
        let number = DatabaseNumber::first_free(|number| databases.contains_key(&number))?;
        databases.insert(number, database);
        drop(databases);
        let (common, serializable) = (self.common.clone(), SsiManager::new());
        let (exports, stats) = (Exports::default(), DatabaseStats::new());
        self.all_stats.lock().insert(number, stats.clone());
        let spill = self.all_spill.for_database(&stats);
        Some(Arc::new(TransactionSystem {
            common,
            number,
            serializable,
            exports,
            catalog: Mutex::default(),
            stats,
            spill,
        }))
    }

    /// Returns the temporary storage of this database.
    #[must_use]
    pub fn spill(&self) -> &Arc<Spill> {
        &self.spill
    }

    /// Returns the OID of the database that this system serves.
    #[must_use]
    pub fn database_oid(&self) -> u32 {
        self.databases.lock().get(&self.number).copied().unwrap_or_default()
    }

    /// Returns the statistics of this database.
    #[inline]
    #[must_use]
    pub fn stats(&self) -> &Arc<DatabaseStats> {
        &self.stats
    }

    /// Returns the statistics of any open database of the volume.
    #[must_use]
    pub fn stats_of_database(&self, oid: u32) -> Option<Arc<DatabaseStats>> {
        let number = self.databases.lock().iter().find(|(_, own)| **own == oid).map(|(number, _)| *number)?;
        self.all_stats.lock().get(&number).cloned()
    }

    pub(super) fn new_owner(&self) -> LockOwner {
        LockOwner(self.next_owner.fetch_add(1, Ordering::Relaxed))
    }

    /// Makes the database's catalog available to code that has only a transaction, unless another is still open.
    pub fn set_catalog<T: Any + Send + Sync>(&self, catalog: std::sync::Weak<T>) {
        let mut current = self.catalog.lock();
        if current.as_ref().is_none_or(|open| open.strong_count() == 0) {
            *current = Some(catalog);
        }
    }

    #[must_use]
    pub fn catalog<T: Any + Send + Sync>(&self) -> Option<Arc<T>> {
        self.catalog.lock().as_ref()?.upgrade()?.downcast().ok()
    }

    /// Sets the OID of the database that this system serves.
    pub fn set_database_oid(&self, database: u32) {
        self.common.databases.lock().insert(self.number, database);
    }

    /// Returns the page cache.
    #[inline]
    #[must_use]
    pub fn pool(&self) -> &BufferPool {
        &self.pool
    }

    /// Returns a shared handle to the page cache.
    #[must_use]
    pub fn shared_pool(&self) -> Arc<BufferPool> {
        self.pool.clone()
    }

    /// Begins a transaction. It gets no snapshot or id until it reads or writes.
    #[must_use]
    pub fn begin(self: &Arc<Self>, isolation: Isolation) -> Transaction {
        Transaction::new(LocalArc::of(self), self.new_owner(), isolation)
    }

    /// Creates a session's identity in the lock table, with which its transactions are begun.
    #[must_use]
    pub fn new_session_locks(self: &Arc<Self>) -> Arc<SessionLocks> {
        Arc::new(SessionLocks::new(LocalArc::of(self), self.new_owner()))
    }

    /// Like [`TransactionSystem::begin`], but the transaction shares the session's lock identity and advisory locks.
    #[must_use]
    pub fn begin_in_session(
        self: &Arc<Self>,
        session: &Arc<SessionLocks>,
        isolation: Isolation,
    ) -> Transaction {
        let is_own = Arc::ptr_eq(&session.system, self);
        let system = if is_own { session.system.clone() } else { LocalArc::of(self) };
        let mut txn = Transaction::new(system, session.owner(), isolation);
        txn.session = Some(session.clone());
        txn
    }

    /// Returns a handle to a table. This is cheap, and all handles of a tree share its row id counter.
    #[must_use]
    pub fn table(self: &Arc<Self>, oid: u32, tree: Tree) -> Table {
        let shared = self.tables.lock().entry(tree.root).or_default().clone();
        shared.owner.lock().set(self.number, oid);
        let stats = self.stats.table(oid);
        Table { oid, tree, system: self.clone(), shared, stats, frozen_as: None, reports_ctids: false }
    }

    /// Returns the state that the handles of the table with this root share, if it has had any.
    pub(crate) fn shared_state_of(&self, root: PageId) -> Option<Arc<Shared>> {
        self.tables.lock().get(&root).cloned()
    }

    pub(crate) fn tree_owner(&self, root: PageId) -> Option<TreeOwner> {
        self.tables.lock().get(&root).map(|shared| *shared.owner.lock())
    }

    /// Returns the roots of all tables that have had a handle and are not freed.
    pub(crate) fn table_roots(&self) -> Vec<PageId> {
        self.tables.lock().keys().copied().collect()
    }

    /// Discards the shared state of a tree's handles. Call this before freeing its root, because a new tree on that page needs its
    /// own row ids.
    pub(super) fn forget_table(&self, tree: Tree) {
        if self.tables.lock().remove(&tree.root).is_some() {
            self.shortcuts.forget(tree.root);
        }
        self.backlog.forget(tree.root);
    }

    /// Ensures that later snapshots miss no commit that a newer writer of the volume has acknowledged. While this engine's lease
    /// is valid, that costs only a clock read.
    pub async fn ensure_current_writer(&self) -> Result<(), TxnError> {
        let store = self.pool.store();
        if store.holds_lease() {
            return Ok(());
        }
        store.confirm_epoch().await.map_err(|error| TxnError::Storage(error.into()))
    }

    /// Returns the LSN of the newest commit that has released its locks. A transaction that acquires a lock
    /// now is ordered after that commit, although the commit may not be durable yet.
    pub(super) fn last_unlocked_commit(&self) -> Lsn {
        Lsn(self.unlocked.load(Ordering::Acquire))
    }

    /// Records a commit's LSN. Call this before releasing that transaction's locks.
    pub(super) fn note_unlocked_commit(&self, commit: Lsn) {
        self.unlocked.fetch_max(commit.0, Ordering::Release);
    }

    pub(crate) fn pin(&self) -> Arc<Pin> {
        self.pin_in(SnapshotHolder::default())
    }

    pub(super) fn pin_in(&self, holder: SnapshotHolder) -> Arc<Pin> {
        self.snapshots.take(&**self.pool.store(), self.number, holder)
    }

    /// Takes the snapshot of a serializable transaction and registers the transaction with SSI.
    pub(super) fn pin_serializable(
        &self,
        holder: SnapshotHolder,
        owner: LockOwner,
        read_only: bool,
    ) -> (Arc<Pin>, Option<Arc<SsiHandle>>) {
        self.serializable.begin(owner, read_only, || {
            let pin = self.pin_in(holder);
            (pin.lsn, pin)
        })
    }

    /// Waits for a safe snapshot for a SERIALIZABLE READ ONLY DEFERRABLE transaction, which then needs no tracking.
    pub(super) async fn pin_safe(
        &self,
        holder: SnapshotHolder,
        owner: LockOwner,
    ) -> Result<Arc<Pin>, TxnError> {
        let store = self.pool.store();
        loop {
            let judged = self.serializable.wait_for_safe_snapshot(owner, || {
                let pin = self.pin_in(holder);
                (pin.lsn, pin)
            });
            match judged.await {
                Ok(pin) => return Ok(pin),
                // The snapshot was unsafe and has been released. Retry once the commit that made it unsafe is
                // durable.
                Err(until) => store.durable(until).await.map_err(|e| TxnError::Storage(e.into()))?,
            }
        }
    }

    /// Tells SSI that an index is being dropped, so that earlier reads of the index count as reads of the
    /// table. The caller must hold an exclusive lock on the table.
    pub fn on_index_drop(&self, index: u32, table: u32) {
        self.serializable.index_dropped(index, table);
    }

    /// Returns the LSN at or below which all commits are visible to every current and future snapshot, here and on replicas.
    #[must_use]
    pub fn horizon(&self) -> Lsn {
        self.horizon_for(Readers::Volume)
    }

    /// Returns the registry of this writer's replicas.
    #[must_use]
    pub fn replica_registry(&self) -> &Arc<ReplicaRegistry> {
        &self.followers
    }

    /// On a replica, invalidates snapshots below `mark`, whose data the writer no longer retains. Call this before applying the
    /// log that removes the data.
    pub fn invalidate_snapshots_below(&self, mark: Lsn) {
        self.void.fetch_max(mark.0, Ordering::AcqRel);
    }

    /// Whether a replica's snapshot has been invalidated, so that its results cannot be trusted. Check this after reading.
    #[must_use]
    pub fn is_snapshot_invalidated(&self, snapshot: Lsn) -> bool {
        snapshot.0 < self.void.load(Ordering::Acquire)
    }

    /// Returns the number of transactions waiting for a lock, for another transaction to end, or for a safe snapshot.
    #[must_use]
    pub fn waiter_count(&self) -> usize {
        self.locks.current_waits().len() + self.serializable.waiting()
    }

    /// Returns the LSN of the oldest snapshot in use, which limits vacuum, or `None` if there is none.
    #[must_use]
    pub fn oldest_snapshot(&self) -> Option<Lsn> {
        self.snapshots.oldest(&**self.pool.store())
    }

    /// Locks the mutex that serializes unique checks of one key in one index. It is held only during the check.
    pub(crate) async fn lock_unique_key(&self, index: u32, key: &[u8]) -> MutexGuard<'_, ()> {
        self.unique_key_gate(index, key).lock().await
    }

    pub(crate) fn unique_key_gate(&self, index: u32, key: &[u8]) -> &tokio::sync::Mutex<()> {
        let hash = self.hasher.hash_one((index, key));
        &self.unique_gates[(hash % UNIQUE_CHECK_STRIPES as u64) as usize]
    }
}
