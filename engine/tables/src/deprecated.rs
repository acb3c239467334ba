//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::sync::Arc;

use sextant_pages::btree::{PositionHint, Tree};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::Lsn;
use sextant_redo::excerpt::Selection;
use sextant_values::SqlResult;
use sextant_values::large::LargeRef;

use crate::spill::{Budget, Payload, Run, Sorter, Spill, SpillFile};
use crate::table::{Index, KeyBuffer, LockOutcome, PostingCursor, RowBytes, RowId, Table, TableScan};
use crate::txn::version::Header;
use crate::txn::{
    Isolation, LockEntry, LockOwner, LockWait, Outcome, ReplicaRegistration, ReplicaRegistry, RowLock,
    RunningTransactions, SessionLocks, Snapshot, TableLock, Transaction, TransactionSystem, TxId, TxnError,
};
use crate::yielding::YieldCheck;

#[rustfmt::skip]
impl Header {
    #[deprecated(since = "0.3.0", note = "renamed to `encode_with_row`")]
    pub fn join(&self, row: &[u8]) -> Vec<u8> { self.encode_with_row(row) }
    #[deprecated(since = "0.3.0", note = "renamed to `encode`")]
    pub fn put(&self, out: &mut Vec<u8>) { self.encode(out) }
}

#[rustfmt::skip]
impl Index {
    #[deprecated(since = "0.3.0", note = "renamed to `check_unique`")]
    pub async fn ask(&self, txn: &mut Transaction, table: &Table, key: &[u8], row: RowId) -> Result<(), TxnError> { self.check_unique(txn, table, key, row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `validate_uniqueness`")]
    pub async fn ask_all(&self, txn: &mut Transaction, table: &Table) -> Result<(), TxnError> { self.validate_uniqueness(txn, table).await }
    #[deprecated(since = "0.3.0", note = "renamed to `build_concurrently`")]
    pub async fn enter_all(&self, txn: &mut Transaction, table: &Table) -> Result<(), TxnError> { self.build_concurrently(txn, table).await }
    #[deprecated(since = "0.3.0", note = "renamed to `insert_speculative`")]
    pub async fn insert_if_free(&self, txn: &mut Transaction, table: &Table, key: &[u8], row: RowId) -> Result<bool, TxnError> { self.insert_speculative(txn, table, key, row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `insert_keys`")]
    pub async fn insert_several(&self, txn: &mut Transaction, table: &Table, keys: impl IntoIterator<Item = (RowId, Vec<u8>)>) -> Result<(), TxnError> { self.insert_keys(txn, table, keys).await }
    #[deprecated(since = "0.3.0", note = "renamed to `insert_with_deferred_check`")]
    pub async fn insert_unasked(&self, txn: &mut Transaction, table: &Table, key: &[u8], row: RowId) -> Result<bool, TxnError> { self.insert_with_deferred_check(txn, table, key, row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_entry_obsolete`")]
    pub async fn leave(&self, txn: &mut Transaction, table: &Table, row: RowId) -> Result<(), TxnError> { self.mark_entry_obsolete(txn, table, row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_keys_obsolete`")]
    pub async fn leave_several(&self, txn: &mut Transaction, table: &Table, row: RowId, keys: Vec<Vec<u8>>) -> Result<(), TxnError> { self.mark_keys_obsolete(txn, table, row, keys).await }
    #[deprecated(since = "0.3.0", note = "renamed to `find_live_row`")]
    pub async fn row_with(&self, txn: &mut Transaction, table: &Table, key: &[u8]) -> Result<Option<RowId>, TxnError> { self.find_live_row(txn, table, key).await }
}

#[rustfmt::skip]
impl Isolation {
    #[deprecated(since = "0.3.0", note = "renamed to `uses_transaction_snapshot`")]
    pub fn keeps_snapshot(self) -> bool { self.uses_transaction_snapshot() }
}

#[rustfmt::skip]
impl KeyBuffer {
    #[deprecated(since = "0.3.0", note = "renamed to `memory_bytes`")]
    pub fn held(&self) -> usize { self.memory_bytes() }
}

#[rustfmt::skip]
impl PostingCursor {
    #[deprecated(since = "0.3.0", note = "renamed to `estimate_row_count`")]
    pub fn about(&self, ids: u64) -> u64 { self.estimate_row_count(ids) }
    #[deprecated(since = "0.3.0", note = "renamed to `needs_read`")]
    pub fn is_wanted(&self) -> bool { self.needs_read() }
}

#[rustfmt::skip]
impl ReplicaRegistration {
    #[deprecated(since = "0.3.0", note = "renamed to `update_lsns`")]
    pub fn report(&self, floor: Lsn, reads: Lsn) { self.update_lsns(floor, reads) }
}

#[rustfmt::skip]
impl ReplicaRegistry {
    #[deprecated(since = "0.3.0", note = "renamed to `register`")]
    pub fn join(self: &Arc<Self>, floor: Lsn) -> (ReplicaRegistration, Lsn) { self.register(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `min_read_point`")]
    pub fn read_floor(&self, own: Lsn) -> Lsn { self.min_read_point(own) }
}

#[rustfmt::skip]
impl Run {
    #[deprecated(since = "0.3.0", note = "renamed to `record_count`")]
    pub fn records(&self) -> u64 { self.record_count() }
}

#[rustfmt::skip]
impl SessionLocks {
    #[deprecated(since = "0.3.0", note = "renamed to `has_session_locks`")]
    pub fn holds_some(&self) -> bool { self.has_session_locks() }
    #[deprecated(since = "0.4.0", note = "does nothing, because a row is evaluated only once")]
    pub fn row_done(&self) {}
    #[deprecated(since = "0.4.0", note = "does nothing, because a row is evaluated only once")]
    pub fn finish_row_evaluation(&self) {}
}

#[rustfmt::skip]
impl<P: Payload> Sorter<P> {
    #[deprecated(since = "0.3.0", note = "renamed to `top_n_cutoff`")]
    pub fn last_kept(&self) -> Option<&P> { self.top_n_cutoff() }
    #[deprecated(since = "0.3.0", note = "renamed to `prune_or_spill`")]
    pub async fn make_room(&mut self) -> SqlResult<()> { self.prune_or_spill().await }
}

#[rustfmt::skip]
impl Table {
    #[deprecated(since = "0.3.0", note = "renamed to `get_with_hint`")]
    pub async fn get_near(&self, snapshot: &Snapshot, row: RowId, near: &mut PositionHint, out: &mut Vec<u8>) -> Result<bool, TxnError> { self.get_with_hint(snapshot, row, near, out).await }
    #[deprecated(since = "0.3.0", note = "renamed to `insert_with_id`")]
    pub async fn insert_as(&self, txn: &mut Transaction, arg2: RowId, row: RowBytes<'_>) -> Result<(), TxnError> { self.insert_with_id(txn, arg2, row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `lock_row_key_share`")]
    pub async fn lock_keys(&self, txn: &mut Transaction, row: RowId, keys: &[&Index], wait: LockWait, out: &mut Vec<u8>) -> Result<LockOutcome, TxnError> { self.lock_row_key_share(txn, row, keys, wait, out).await }
    #[deprecated(since = "0.3.0", note = "renamed to `read_newest_version`")]
    pub async fn newest_bytes(&self, row: RowId) -> Result<Option<Vec<u8>>, TxnError> { self.read_newest_version(row).await }
    #[deprecated(since = "0.3.0", note = "renamed to `write_large_value`")]
    pub async fn put_value(&self, txn: &mut Transaction, row: RowId, value: &[u8]) -> Result<LargeRef, TxnError> { self.write_large_value(txn, row, value).await }
    #[deprecated(since = "0.3.0", note = "renamed to `allocate_row_ids`")]
    pub async fn row_ids(&self, count: u64) -> Result<RowId, TxnError> { self.allocate_row_ids(count).await }
    #[deprecated(since = "0.3.0", note = "renamed to `row_count_upper_bound`")]
    pub async fn rows_at_most(&self) -> Result<u64, TxnError> { self.row_count_upper_bound().await }
    #[deprecated(since = "0.3.0", note = "renamed to `allocated_row_id_count`")]
    pub fn rows_known(&self) -> u64 { self.allocated_row_id_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `inline_large_values`")]
    pub async fn with_values(&self, row: RowId, bytes: &[u8], wanted: impl Fn(usize) -> bool) -> Result<Vec<u8>, TxnError> { self.inline_large_values(row, bytes, wanted).await }
    #[deprecated(since = "0.3.0", note = "renamed to `version_writer`")]
    pub async fn writer(&self, txn: &Transaction, snapshot: &Snapshot, row: RowId) -> Result<Option<(TxId, u32)>, TxnError> { self.version_writer(txn, snapshot, row).await }
}

#[rustfmt::skip]
impl TableScan {
    #[deprecated(since = "0.3.0", note = "renamed to `set_range`")]
    pub fn go_to(&mut self, from: RowId, end: RowId) { self.set_range(from, end) }
    #[deprecated(since = "0.3.0", note = "renamed to `for_range`")]
    pub fn part(snapshot: Snapshot, from: RowId, end: RowId) -> TableScan { Self::for_range(snapshot, from, end) }
    #[deprecated(since = "0.3.0", note = "renamed to `offer_pushdown`")]
    pub fn select(&mut self, wanted: impl FnOnce() -> Option<Arc<Selection>>) { self.offer_pushdown(wanted) }
}

#[rustfmt::skip]
impl Transaction {
    #[deprecated(since = "0.3.0", note = "renamed to `begin_next_in_session`")]
    pub fn successor(&self, isolation: Isolation) -> Transaction { self.begin_next_in_session(isolation) }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_table_lockers`")]
    pub async fn wait_for_table(&mut self, oid: u32, lock: TableLock) -> Result<(), TxnError> { self.wait_for_table_lockers(oid, lock).await }
    #[deprecated(since = "0.3.0", note = "renamed to `lock_row_id`")]
    pub async fn lock_row_key(&mut self, table: u32, row: u64, lock: RowLock, wait: LockWait) -> Result<(), TxnError> { self.lock_row_id(table, row, lock, wait).await }
    #[deprecated(since = "0.3.0", note = "renamed to `record_truncation`")]
    pub fn emptied(&self, relations: impl IntoIterator<Item = u32>) -> Result<(), TxnError> { self.record_truncation(relations) }
    #[deprecated(since = "0.3.0", note = "renamed to `try_commit_read_only`")]
    pub fn end_unwritten(self) -> Option<Transaction> { self.try_commit_read_only() }
    #[deprecated(since = "0.3.0", note = "renamed to `ensure_transaction_snapshot`")]
    pub async fn keep_snapshot(&mut self) -> Result<(), TxnError> { self.ensure_transaction_snapshot().await }
    #[deprecated(since = "0.3.0", note = "renamed to `lock_mark`")]
    pub fn locks_taken(&self) -> usize { self.lock_mark() }
    #[deprecated(since = "0.3.0", note = "renamed to `unbounded_snapshot`")]
    pub fn newest(&mut self) -> Snapshot { self.unbounded_snapshot() }
    #[deprecated(since = "0.3.0", note = "renamed to `record_read_dependency`")]
    pub fn observe(&mut self, commit: Lsn) { self.record_read_dependency(commit) }
    #[deprecated(since = "0.3.0", note = "renamed to `current_snapshot_lsn`")]
    pub fn sees(&self) -> Option<Lsn> { self.current_snapshot_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `release_locks_since`")]
    pub fn unlock_to(&mut self, mark: usize) { self.release_locks_since(mark) }
    #[deprecated(since = "0.3.0", note = "renamed to `id_for_write`")]
    pub async fn write_id(&mut self) -> Result<TxId, TxnError> { self.id_for_write().await }
}

#[rustfmt::skip]
impl TransactionSystem {
    #[deprecated(since = "0.3.0", note = "renamed to `recent_transaction_outcome`")]
    pub fn outcome_of(&self, number: u64) -> Option<Outcome> { self.recent_transaction_outcome(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `free_dropped_trees`")]
    pub async fn free_dropped(&self) -> Result<(), StorageError> { self.free_dropped_trees().await }
    #[deprecated(since = "0.3.0", note = "renamed to `open_with_spill`")]
    pub async fn open_with(pool: Arc<BufferPool>, spill: Arc<Spill>) -> Result<Arc<TransactionSystem>, TxnError> { Self::open_with_spill(pool, spill).await }
    #[deprecated(since = "0.3.0", note = "renamed to `begin_in_session`")]
    pub fn begin_in(self: &Arc<Self>, session: &Arc<SessionLocks>, isolation: Isolation) -> Transaction { self.begin_in_session(session, isolation) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_database_oid`")]
    pub fn belongs_to(&self, database: u32) { self.set_database_oid(database) }
    #[deprecated(since = "0.3.0", note = "renamed to `for_database`")]
    pub fn beside(&self, database: u32) -> Option<Arc<TransactionSystem>> { self.for_database(database) }
    #[deprecated(since = "0.3.0", note = "renamed to `blocking_owners`")]
    pub fn blocking(&self, owner: LockOwner) -> Vec<LockOwner> { self.blocking_owners(owner) }
    #[deprecated(since = "0.3.0", note = "renamed to `tree_size_bytes`")]
    pub async fn bytes_of(&self, tree: Tree) -> Result<u64, TxnError> { self.tree_size_bytes(tree).await }
    #[deprecated(since = "0.3.0", note = "renamed to `ensure_current_writer`")]
    pub async fn ensure_newest(&self) -> Result<(), TxnError> { self.ensure_current_writer().await }
    #[deprecated(since = "0.3.0", note = "renamed to `open_replica`")]
    pub async fn follow(pool: Arc<BufferPool>, spill: Arc<Spill>) -> Result<Arc<TransactionSystem>, TxnError> { Self::open_replica(pool, spill).await }
    #[deprecated(since = "0.3.0", note = "renamed to `replica_registry`")]
    pub fn followers(&self) -> &Arc<ReplicaRegistry> { self.replica_registry() }
    #[deprecated(since = "0.3.0", note = "renamed to `on_index_drop`")]
    pub fn index_goes(&self, index: u32, table: u32) { self.on_index_drop(index, table) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_snapshot_invalidated`")]
    pub fn is_void(&self, snapshot: Lsn) -> bool { self.is_snapshot_invalidated(snapshot) }
    #[deprecated(since = "0.3.0", note = "renamed to `lock_entries`")]
    pub fn locks_now(&self) -> Vec<LockEntry> { self.lock_entries() }
    #[deprecated(since = "0.3.0", note = "renamed to `invalidate_snapshots_below`")]
    pub fn make_void(&self, mark: Lsn) { self.invalidate_snapshots_below(mark) }
    #[deprecated(since = "0.3.0", note = "renamed to `running_transactions`")]
    pub async fn running(&self, snapshot: &Snapshot) -> Result<RunningTransactions, TxnError> { self.running_transactions(snapshot).await }
    #[deprecated(since = "0.3.0", note = "renamed to `new_session_locks`")]
    pub fn session(self: &Arc<Self>) -> Arc<SessionLocks> { self.new_session_locks() }
    #[deprecated(since = "0.3.0", note = "renamed to `waiter_count`")]
    pub fn waiting(&self) -> usize { self.waiter_count() }
}

#[rustfmt::skip]
impl YieldCheck {
    #[deprecated(since = "0.3.0", note = "renamed to `should_yield`")]
    pub fn is_over(&mut self) -> bool { self.should_yield() }
}

#[rustfmt::skip]
impl Spill {
    #[deprecated(since = "0.3.0", note = "renamed to `child_with_own_counters`")]
    pub fn part(self: &Arc<Spill>) -> Arc<Spill> { self.child_with_own_counters() }
    #[deprecated(since = "0.3.0", note = "renamed to `peak_memory_bytes`")]
    pub fn peak(&self) -> usize { self.peak_memory_bytes() }
    #[deprecated(since = "0.3.0", note = "renamed to `bytes_written`")]
    pub fn bytes(&self) -> usize { self.bytes_written() }
    #[deprecated(since = "0.3.0", note = "renamed to `current_files_and_bytes`")]
    pub fn now(&self) -> (usize, usize) { self.current_files_and_bytes() }
}

#[rustfmt::skip]
impl Budget {
    #[deprecated(since = "0.3.0", note = "renamed to `divided_by`")]
    pub fn part(&self, of: usize) -> Budget { self.divided_by(of) }
    #[deprecated(since = "0.3.0", note = "renamed to `empty_with_same_limit`")]
    pub fn another(&self) -> Budget { self.empty_with_same_limit() }
    #[deprecated(since = "0.3.0", note = "renamed to `release`")]
    pub fn give(&mut self, bytes: usize) { self.release(bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `charge`")]
    pub fn take(&mut self, bytes: usize) { self.charge(bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `block_size`")]
    pub fn block(&self) -> usize { self.block_size() }
    #[deprecated(since = "0.3.0", note = "renamed to `create_file`")]
    pub fn file(&self) -> SqlResult<SpillFile> { self.create_file() }
    #[deprecated(since = "0.3.0", note = "renamed to `create_file_with_block_size`")]
    pub fn file_of(&self, block: usize) -> SqlResult<SpillFile> { self.create_file_with_block_size(block) }
}
