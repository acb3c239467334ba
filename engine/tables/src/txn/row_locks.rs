//! How a transaction locks rows. [`super::lock`] describes the three forms of a row lock.

use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use sextant_pages::btree::Tree;
use sextant_redo::PageId;

use super::lock::{AcquiredLock, Answer, Block, BlockRow, LockManager, Mode, Request};
use super::{
    FIRST_USER_OID, LockKey, LockOwner, LockWait, Outcome, RowLock, Transaction, TransactionSystem, TxId,
    TxnError,
};

/// A transaction that holds this many locks in queues keeps further row locks in bitmaps and versions.
const LISTED_LOCKS_MAX: usize = 128;
/// Larger row ids are hashes or tags, which no bitmap makes smaller.
const COMPACT_ROW_MAX: u64 = 1 << 48;

/// Returns the lock for which an uncommitted version stands. A version does not show that it changed a key.
fn lock_of_version(is_deletion: bool) -> Mode {
    Mode::from(if is_deletion { RowLock::Update } else { RowLock::NoKeyUpdate })
}

/// A guard that gives up a row's turn, also when a wait fails or is cancelled.
pub(crate) struct Turn<'a>(&'a LockManager, LockOwner, BlockRow);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.release(self.1, [self.2.turn()]);
    }
}

/// A transaction's permission to lock the rows of one block by deleting them.
#[derive(Clone, Copy)]
pub(crate) struct VersionLocks {
    owner: LockOwner,
    block: Block,
}

impl VersionLocks {
    /// Whether the row is in the block, and no other transaction has or wants it in the lock table. The answer holds as long as the
    /// caller has the exclusive latch of the row's leaf.
    pub(crate) fn is_free(&self, system: &TransactionSystem, row: u64) -> bool {
        let row = BlockRow::new(self.block.database, self.block.table, row);
        row.block == self.block && system.locks.shard_of_block(self.block).lock().is_free_for(self.owner, row)
    }
}

impl Transaction {
    fn has_compact_locks(&self, table: u32) -> bool {
        self.locks.keys().len() >= LISTED_LOCKS_MAX && table >= FIRST_USER_OID
    }

    /// Whether versions serve as locks. An older writer would not know that if it took over a prepared transaction.
    fn has_version_locks(&self, table: u32) -> bool {
        self.has_compact_locks(table) && self.system.pool().has_aging_format()
    }

    /// Locks a row id, whether or not the row exists.
    pub async fn lock_row_id(
        &mut self,
        table: u32,
        row: u64,
        lock: RowLock,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        self.has_locked = true;
        let is_compact = self.has_compact_locks(table) && row < COMPACT_ROW_MAX;
        let row = BlockRow::new(self.system.number.of_rows(table), table, row);
        let request = Request { owner: self.owner, key: row.key(), mode: lock.into(), wait, is_compact };
        let answer = self.system.locks.shard_of_block(row.block).lock().request_row(request, row);
        let answer = match answer {
            Some(answer) => answer,
            None => Box::pin(self.request_after_versions(request, row)).await?,
        };
        if let Answer::GrantedInBitmap(row) = answer {
            self.locks.push_row(row, request.mode.bit);
        } else if let Some(before) = self.system.locks.complete(request, answer, self.wait_limits()).await? {
            self.locks.push(AcquiredLock { key: request.key, before });
        }
        Ok(())
    }

    /// Waits until no row version stands against the request, and then makes it. The waiters for one version take turns, so that they
    /// reach the row's queue in their order of arrival.
    async fn request_after_versions(&self, request: Request, row: BlockRow) -> Result<Answer, TxnError> {
        let locks = &self.system.locks;
        let _turn = Turn(locks, self.owner, row);
        while let Some(writer) = self.conflicting_writer(row, request.mode).await? {
            if request.wait == LockWait::NoWait {
                return Ok(Answer::Refused);
            }
            let gained =
                locks.acquire(self.owner, row.turn(), request.mode, request.wait, self.wait_limits());
            if gained.await?.is_none() {
                self.wait_for(writer, request.wait).await?;
            }
        }
        let answer = locks.shard_of_block(row.block).lock().request_after_reading(request, row);
        Ok(answer)
    }

    async fn conflicting_writer(&self, row: BlockRow, mode: Mode) -> Result<Option<TxId>, TxnError> {
        let _undo_stays = self.system.pin();
        let owners = self.system.locks.shard_of_block(row.block).lock().version_owners(self.owner, row.block);
        for (owner, root) in owners {
            if let Some((writer, held)) = self.system.version_lock(owner, root, row.id()).await?
                && held.bit & mode.conflicts != 0
            {
                return Ok(Some(writer));
            }
        }
        Ok(None)
    }

    /// Lets the version that this transaction has just written take over the row's lock.
    pub(crate) fn leave_lock_to_version(&mut self, table: u32, tree: &Tree, row: u64, is_deletion: bool) {
        if self.has_version_locks(table) {
            let row = BlockRow::new(self.system.number, table, row);
            let implied = (lock_of_version(is_deletion).bit << 1) - 1;
            self.locks.leave_to_version((&self.system.locks, self.owner), (tree.root, row), implied);
        }
    }

    /// Declares that this transaction's versions in the block of `row` serve as locks, if it is large enough for that.
    pub(crate) fn lock_by_versions(&mut self, table: u32, tree: &Tree, row: u64) -> Option<VersionLocks> {
        if !self.has_version_locks(table) {
            return None;
        }
        self.has_locked = true;
        let block = BlockRow::new(self.system.number, table, row).block;
        let is_new =
            self.system.locks.shard_of_block(block).lock().declare_versions(self.owner, block, tree.root)?;
        if is_new {
            self.locks.push_block(block).versions = Some(tree.root);
        }
        Some(VersionLocks { owner: self.owner, block })
    }

    /// Whether the transaction holds a lock on a row that it has not changed.
    pub(crate) fn has_row_lock(&self, table: u32, row: u64) -> bool {
        self.system.locks.modes_of(self.owner, LockKey::row(self.system.number, table, row)) != 0
    }
}

impl TransactionSystem {
    /// Returns the id of the running transaction that has the subtransaction `id`, or else `id`.
    pub(crate) fn top_level_id(&self, id: TxId) -> TxId {
        self.commits.active.get(id).map_or(id, |active| active.id)
    }

    /// Queues a transaction behind the others that wait for the writers of a unique key, so that each commit wakes only one.
    pub(crate) async fn take_turn_for_key(
        &self,
        txn: &Transaction,
        index: u32,
        key: &[u8],
    ) -> Result<Turn<'_>, TxnError> {
        let place = BlockRow::new(self.number, index, FixedState::default().hash_one(key));
        self.locks
            .acquire(txn.owner, place.turn(), RowLock::Update.into(), LockWait::Block, txn.wait_limits())
            .await?;
        Ok(Turn(&self.locks, txn.owner, place))
    }

    /// Returns the owner of a transaction or subtransaction that has not released its locks.
    pub(crate) fn owner_of(&self, id: TxId) -> Option<LockOwner> {
        self.commits.active.get(id).map(|active| active.owner)
    }

    /// Returns the writer of a row's newest version and the lock for which it stands, if `owner` holds that lock.
    async fn version_lock(
        &self,
        owner: LockOwner,
        root: PageId,
        row: u64,
    ) -> Result<Option<(TxId, Mode)>, TxnError> {
        let (tree, mut walk) = (Tree { root }, None);
        let mut newest = || {
            let value = tree.lookup(self.pool(), &row.to_be_bytes(), |found| found.map(<[u8]>::to_vec))?;
            let Some(value) = value else { return Ok(None) };
            Ok(self.current(&tree, row, &value, &mut walk)?.map(|current| (current.header, current.outcome)))
        };
        loop {
            let Some((header, outcome)) = self.pool().run(&mut newest).await? else { return Ok(None) };
            match self.owner_of(header.txid) {
                Some(writer) if writer == owner => {
                    return Ok(Some((header.txid, lock_of_version(header.deleted))));
                }
                // A subtransaction may just have rolled back, and uncovered an earlier version of its transaction.
                None if outcome == Outcome::InProgress => tokio::task::yield_now().await,
                _ => return Ok(None),
            }
        }
    }
}
