//! The commit table, comparable to PostgreSQL's `pg_xact`. It maps each transaction id to the LSN of its commit record, and each
//! subtransaction id to its top-level transaction. Unwritten slots are 0.
//!
//! A page holds 1,020 ids, with a type marker at offset 24 and 8-byte slots from offset 32. The directory, a tree in root slot
//! [`RootSlots::COMMIT_TABLE`], maps a block number (u64 BE) to its page (u64 LE). A commit record is a mini-transaction with one
//! `stamp` patch, which writes the record's own LSN into the slot. A subtransaction's slot gets [`LINK`] and the id of its
//! transaction, in the same mini-transaction or, if there are many, in earlier ones. A link to a transaction that never commits
//! has no effect. The commit record also stamps the slot of the session's [receipt](super::Receipt), if it has one.
//!
//! Invariants: a block's page exists before any of its ids is assigned. [`RootSlots::TXID_HIGH_WATER`] is above every assigned id, so
//! ids restart above it after a crash and are never reused. A transaction that is neither running nor prepared, and whose slot is 0,
//! has aborted.
//!
//! The pages below a watermark are freed (`truncate`), and `settled` answers for their ids. The watermark rises
//! first, so a reader checks it again after it has read a page.

mod settled;
mod status;
pub(super) mod truncate;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use foldhash::HashSet;
use roaring::RoaringTreemap;
use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, Step, StepInterruption, StorageError, using_reserve};
use sextant_pages::mtr::{MiniTxn, PageHandle};
use sextant_pages::space::{PAGE_TYPE, RootSlots, page_type};
use sextant_redo::{Lsn, PAGE_SIZE, PageId};
use sextant_resources::sync::{Mutex, RwLock};

use self::settled::Settled;
use self::truncate::Truncation;
use super::active::{ActiveSet, ActiveTxn};
use super::lookaside::Lookaside;
use super::states::RecentOutcomes;
use super::{LockOwner, Outcome, SystemTree, TxId};

/// The marker of a commit table page. Its first byte is the page type.
const MARK: [u8; 8] = [page_type::FIRST_TXN, 0, 0, 0, b'C', b'M', b'T', b'B'];
/// The flag of a slot that holds a top-level transaction's id instead of an LSN.
const LINK: u64 = 1 << 63;
/// The maximum number of subtransaction slots that one mini-transaction links to their top-level transaction. The limit also
/// applies to the commit record.
const LINKS_AT_ONCE: usize = 64;
const SLOTS_AT: usize = 32;
const IDS_PER_PAGE: u64 = ((PAGE_SIZE - SLOTS_AT) / 8) as u64;
/// The number of id blocks (commit table pages) by which the logged high-water mark of transaction ids
/// advances at a time. That is 65,280 ids.
const BLOCKS_AHEAD: u64 = 64;
/// The number of recent transactions whose outcome is cached in memory, at 8 bytes each.
const RECENT: usize = 1 << 20;
/// The number of blocks whose page number is cached in memory.
const CACHED_BLOCKS_MAX: usize = 1 << 14;

/// Assigns transaction ids and records their outcomes.
pub(crate) struct CommitTable {
    directory: SystemTree,
    settled: Settled,
    truncation: tokio::sync::Mutex<Truncation>,
    /// The LSN up to which the change log, if the volume has one, needs no commit LSNs.
    order_released: AtomicU64,
    recent: RecentOutcomes,
    old: Lookaside,
    pub(crate) active: ActiveSet,
    /// The pages of the newest blocks of transaction ids, cached from the commit table's directory tree.
    blocks: Mutex<BTreeMap<u64, PageId>>,
    next: AtomicU64,
    /// Held in shared mode while an id is assigned and added to `recent`.
    handing_out: RwLock<()>,
    /// Ids below this limit may be assigned, because their block's page exists.
    limit: AtomicU64,
    /// The logged high-water mark of ids. The mutex also serializes the preparation of blocks.
    high_water: tokio::sync::Mutex<u64>,
    /// The newest high-water mark, and the LSN of the record that set it.
    last_raise: Mutex<(u64, Lsn)>,
    /// A high-water mark that is known to be durable.
    durable_high_water: AtomicU64,
    /// The ids of the receipts that sessions hold.
    reserved: Mutex<HashSet<TxId>>,
    /// The outcome of a transaction that has no commit record and is not running on this engine: aborted on the writer, in
    /// progress on a replica.
    unwritten: Outcome,
}

/// A guard for a newly assigned id. If it is dropped, the id is marked as aborted.
struct Started<'a> {
    id: TxId,
    recent: &'a RecentOutcomes,
}

impl Drop for Started<'_> {
    fn drop(&mut self) {
        self.recent.finish(self.id, Outcome::Aborted);
    }
}

fn slot_offset(id: TxId) -> usize {
    SLOTS_AT + 8 * (id.0 % IDS_PER_PAGE) as usize
}

/// Reads the slot of `id` from its page.
fn slot_in(bytes: &[u8; PAGE_SIZE], page: PageId, id: TxId) -> Step<u64> {
    if bytes[PAGE_TYPE..SLOTS_AT] != MARK {
        let what = "not a page of the commit table";
        return Err(StepInterruption::Failed(StorageError::Corrupt { page, what }));
    }
    let (at, mut raw) = (slot_offset(id), [0; 8]);
    raw.copy_from_slice(&bytes[at..at + 8]);
    let slot = u64::from_le_bytes(raw);
    // A link must point to a lower id. This check keeps a damaged page from causing an endless loop.
    if slot & LINK != 0 && slot & !LINK >= id.0 {
        let what = "a subtransaction is linked to a newer transaction id";
        return Err(StepInterruption::Failed(StorageError::Corrupt { page, what }));
    }
    Ok(slot)
}

fn new_tree(mtr: &mut MiniTxn<'_>, root: usize) -> Step<Tree> {
    let tree = Tree::create(mtr)?;
    RootSlots::set(mtr, root, tree.root.0)?;
    Ok(tree)
}

/// Returns the tree whose root page is stored in a root slot, and creates it on first use.
pub(crate) async fn rooted_tree(pool: &BufferPool, slot: usize) -> Result<Tree, StorageError> {
    let root = pool.run(|| RootSlots::get(pool, slot)).await?;
    if root != 0 {
        return Ok(Tree { root: PageId(root) });
    }
    Ok(pool.write(|mtr| new_tree(mtr, slot)).await?.0)
}

impl CommitTable {
    /// Opens the commit table on a replica, where a transaction without a commit record may still commit.
    pub(crate) async fn open_on_replica(pool: &BufferPool) -> Result<CommitTable, StorageError> {
        let table = CommitTable::open(pool).await?;
        // A replica assigns no ids, so it has no recent outcomes to cache.
        let recent = RecentOutcomes::new(1, TxId(u64::MAX));
        Ok(CommitTable { recent, unwritten: Outcome::InProgress, ..table })
    }

    /// Opens the commit table. New ids start above every id that an earlier engine may have assigned.
    pub(crate) async fn open(pool: &BufferPool) -> Result<CommitTable, StorageError> {
        let directory = SystemTree::new(RootSlots::COMMIT_TABLE);
        directory.find_or_create(pool).await?;
        let settled = Settled::open(pool).await?;
        let high_water = pool.run(|| RootSlots::get(pool, RootSlots::TXID_HIGH_WATER)).await?;
        let first = high_water.max(1);
        Ok(CommitTable {
            directory,
            settled,
            truncation: tokio::sync::Mutex::default(),
            order_released: AtomicU64::new(0),
            recent: RecentOutcomes::new(RECENT, TxId(first)),
            old: Lookaside::new(),
            active: ActiveSet::default(),
            blocks: Mutex::default(),
            next: AtomicU64::new(first),
            handing_out: RwLock::default(),
            limit: AtomicU64::new(high_water),
            high_water: tokio::sync::Mutex::new(high_water),
            last_raise: Mutex::new((high_water, Lsn::ZERO)),
            durable_high_water: AtomicU64::new(high_water),
            reserved: Mutex::default(),
            unwritten: Outcome::Aborted,
        })
    }

    /// Returns the next transaction id, which is above all ids assigned by this engine and earlier ones.
    pub(crate) fn next_id(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    /// Returns the next transaction id, after waiting until the outcome of every lower id can be looked up.
    pub(crate) fn next_id_synchronized(&self) -> u64 {
        let _none_on_its_way = self.handing_out.write();
        self.next.load(Ordering::Acquire)
    }

    /// Assigns a new transaction id and registers it as in progress.
    pub(crate) async fn start(
        &self,
        pool: &BufferPool,
        owner: LockOwner,
    ) -> Result<Arc<ActiveTxn>, StorageError> {
        loop {
            let next = self.next.load(Ordering::Acquire);
            if next >= self.limit.load(Ordering::Acquire) {
                using_reserve(self.prepare_block(pool)).await?;
                continue;
            }
            let Some(started) = self.take(next) else { continue };
            // SQL shows the low 32 bits of an id, in which 0, 1 and 2 have special meanings. Such an id counts as aborted.
            if next > u64::from(u32::MAX) && (next as u32) < 3 {
                continue;
            }
            let active = self.register(pool, started.id, owner).await?;
            std::mem::forget(started);
            return Ok(active);
        }
    }

    /// Reserves a durable id for a receipt, unless that would have to wait. Returns it with its slot.
    pub(super) fn reserve(&self, pool: &BufferPool) -> Option<(TxId, (PageId, usize))> {
        loop {
            let id = TxId(self.next.load(Ordering::Acquire));
            if id.0 >= self.limit.load(Ordering::Acquire) || !self.is_durable(pool, id) {
                return None;
            }
            let page = *self.blocks.lock().get(&(id.0 / IDS_PER_PAGE))?;
            // Dropping the guard marks the id as ended for snapshots. Truncation must see the reservation by then.
            if let Some(_started) = self.take(id.0) {
                self.reserved.lock().insert(id);
                return Some((id, (page, slot_offset(id))));
            }
        }
    }

    /// Records that a receipt's slot will not change any more.
    pub(super) fn release(&self, id: TxId) {
        self.reserved.lock().remove(&id);
    }

    /// Whether a durable high-water mark is above the id.
    pub(super) fn is_durable(&self, pool: &BufferPool, id: TxId) -> bool {
        if id.0 >= self.durable_high_water.load(Ordering::Relaxed) {
            let (mark, lsn) = *self.last_raise.lock();
            if lsn <= pool.store().vdl() {
                self.durable_high_water.fetch_max(mark, Ordering::Relaxed);
            }
        }
        id.0 < self.durable_high_water.load(Ordering::Relaxed)
    }

    /// Makes the next id available, and waits until the high-water mark is durable.
    pub(super) async fn prepare_durable_ids(&self, pool: &BufferPool) -> Result<(), StorageError> {
        using_reserve(self.prepare_block(pool)).await?;
        let (_, lsn) = *self.last_raise.lock();
        Ok(pool.store().durable(lsn).await?)
    }

    /// Registers an assigned id as in progress.
    pub(super) async fn register(
        &self,
        pool: &BufferPool,
        id: TxId,
        owner: LockOwner,
    ) -> Result<Arc<ActiveTxn>, StorageError> {
        let page = pool.run(|| self.page_of(pool, id)).await?;
        let active = ActiveTxn::new(id, owner, (page, slot_offset(id)));
        self.active.insert(active.clone());
        Ok(active)
    }

    /// Claims the id `next`. Returns `None` if the claim fails and must be retried.
    fn take(&self, next: u64) -> Option<Started<'_>> {
        let _handing_out = self.handing_out.read();
        let taken = self.next.compare_exchange_weak(next, next + 1, Ordering::AcqRel, Ordering::Acquire);
        taken.ok()?;
        self.recent.start(TxId(next));
        Some(Started { id: TxId(next), recent: &self.recent })
    }

    /// Allocates the page for the next block of ids.
    async fn prepare_block(&self, pool: &BufferPool) -> Result<(), StorageError> {
        let mut high_water = self.high_water.lock().await;
        let limit = self.limit.load(Ordering::Acquire);
        if self.next.load(Ordering::Acquire) < limit {
            return Ok(());
        }
        let block = limit / IDS_PER_PAGE;
        let end = (block + 1) * IDS_PER_PAGE;
        let new_high = if end > *high_water { (block + BLOCKS_AHEAD) * IDS_PER_PAGE } else { *high_water };
        let directory = self.directory.find_or_create(pool).await?;
        let raise = new_high != *high_water;
        let (page, lsn) = pool
            .write(|mtr| {
                let handle = mtr.allocate()?;
                mtr.set_image(handle, &MARK);
                let page = mtr.page(handle);
                directory.edit(mtr, &block.to_be_bytes(), |_, _| {
                    Ok((Edit::Put(page.0.to_le_bytes().to_vec()), ()))
                })?;
                if raise {
                    RootSlots::set(mtr, RootSlots::TXID_HIGH_WATER, new_high)?;
                }
                Ok(page)
            })
            .await?;
        *high_water = new_high;
        if raise {
            *self.last_raise.lock() = (new_high, lsn);
        }
        self.remember_page(block, page);
        self.limit.store(end, Ordering::Release);
        Ok(())
    }

    fn page_of(&self, pool: &BufferPool, id: TxId) -> Step<PageId> {
        let block = id.0 / IDS_PER_PAGE;
        if let Some(page) = self.blocks.lock().get(&block) {
            return Ok(*page);
        }
        let decode = |value: &[u8]| value.try_into().ok().map(u64::from_le_bytes).map(PageId);
        let Some(page) = self.directory.get(pool, &block.to_be_bytes(), decode)?.flatten() else {
            return Err(self
                .directory
                .damaged("a row references a transaction id that was never assigned")
                .into());
        };
        self.remember_page(block, page);
        Ok(page)
    }

    fn remember_page(&self, block: u64, page: PageId) {
        let mut blocks = self.blocks.lock();
        if blocks.len() >= CACHED_BLOCKS_MAX {
            blocks.pop_first();
        }
        blocks.insert(block, page);
    }

    /// Returns the outcome of a recent or settled transaction, if that takes neither a lock nor a page.
    pub(crate) fn recent_outcome(&self, id: TxId) -> Option<Outcome> {
        self.recent.get(id).or_else(|| self.settled.cached_outcome(id))
    }

    /// Returns the outcome of a transaction from memory, if it is recent or was looked up recently.
    pub(crate) fn cached_outcome(&self, id: TxId) -> Option<Outcome> {
        self.recent_outcome(id).or_else(|| self.old.get(id).filter(|_| id.0 >= self.settled.watermark()))
    }

    /// Returns the outcome of a transaction, reading the commit table if necessary.
    pub(crate) fn outcome(&self, pool: &BufferPool, id: TxId) -> Step<Outcome> {
        if let Some(outcome) = self.cached_outcome(id) {
            return Ok(outcome);
        }
        if id.0 < self.settled.watermark() {
            return self.settled.outcome(pool, id);
        }
        // Check the active set before the page: a transaction writes its slot before it leaves the set.
        if let Some(outcome) = self.active.outcome(id) {
            return Ok(outcome);
        }
        let outcome = self.stored_outcome(pool, id)?;
        if outcome != Outcome::InProgress {
            self.old.put(id, outcome);
        }
        Ok(outcome)
    }

    /// Returns the outcome that a transaction's slot shows, which is right unless the transaction is in the active set.
    pub(super) fn stored_outcome(&self, pool: &BufferPool, id: TxId) -> Step<Outcome> {
        let slot = self.slot(pool, id);
        if self.is_settled_now(pool, id)? {
            return self.settled.outcome(pool, id);
        }
        Ok(match slot? {
            0 => self.unwritten,
            link if link & LINK != 0 => self.outcome(pool, TxId(link & !LINK))?,
            lsn => Outcome::Committed(Lsn(lsn)),
        })
    }

    fn is_replica(&self) -> bool {
        self.unwritten == Outcome::InProgress
    }

    /// Whether an id is below the watermark. If it is not, every earlier read of its page was valid.
    fn is_settled_now(&self, pool: &BufferPool, id: TxId) -> Step<bool> {
        if self.is_replica() {
            self.settled.refresh(pool)?;
        }
        Ok(id.0 < self.settled.watermark())
    }

    fn slot(&self, pool: &BufferPool, id: TxId) -> Step<u64> {
        let page = self.page_of(pool, id)?;
        let bytes = pool.read(page)?;
        slot_in(&bytes, page, id)
    }

    /// Appends the commit record, which also commits the subtransactions. As soon as it has its LSN, every snapshot at or
    /// above that LSN sees the transaction.
    pub(crate) async fn commit(
        &self,
        pool: &BufferPool,
        active: &ActiveTxn,
        receipt: Option<(PageId, usize)>,
        changes_catalog: bool,
    ) -> Result<Lsn, StorageError> {
        // The ids are ascending, so commit table pages are latched in the same order as everywhere else,
        // which prevents deadlocks.
        let (subs, mut slots) = (active.subs(), Vec::new());
        if !subs.is_empty() {
            slots = Box::pin(self.link_all_but_last(pool, active.id, &subs)).await?;
        }
        let (page, offset) = active.slot;
        let step = |mtr: &mut MiniTxn<'_>| {
            // A receipt is nearly always older than its transaction, so its page comes first.
            if let Some((page, offset)) = receipt {
                let handle = mtr.latch(page)?;
                mtr.stamp_lsn(handle, offset);
            }
            let handle = mtr.latch(page)?;
            link(mtr, active.id, &slots, Some((page, handle)))?;
            mtr.stamp_lsn(handle, offset);
            Ok(())
        };
        let publish = |lsn| {
            if changes_catalog {
                pool.store().catalog_changes_at(lsn);
            }
            active.committed_at(lsn);
            for id in subs.iter().rev().take(RECENT).map(TxId).chain([active.id]) {
                self.recent.finish(id, Outcome::Committed(lsn));
            }
        };
        Ok(pool.write_with_lsn_callback(step, publish).await?.1)
    }

    /// Links subtransactions to `top`, and returns the slots of the last few, which the commit record links.
    async fn link_all_but_last(
        &self,
        pool: &BufferPool,
        top: TxId,
        subs: &RoaringTreemap,
    ) -> Result<Vec<(PageId, usize)>, StorageError> {
        let mut slots = Vec::new();
        for sub in subs {
            if slots.len() == LINKS_AT_ONCE {
                pool.write(|mtr| link(mtr, top, &slots, None)).await?;
                slots.clear();
            }
            slots.push((pool.run(|| self.page_of(pool, TxId(sub))).await?, slot_offset(TxId(sub))));
        }
        Ok(slots)
    }

    /// Marks the subtransactions of `top` from `first` on as aborted.
    pub(super) fn abort_subs(&self, top: &ActiveTxn, first: TxId) {
        top.remove_subs(first, RECENT, |sub| self.recent.finish(sub, Outcome::Aborted));
    }

    /// Ends a transaction, and marks it as aborted unless it has a commit record.
    pub(crate) fn end(&self, active: &ActiveTxn) {
        if active.commit_lsn().is_none() {
            self.abort_subs(active, active.id);
            self.recent.finish(active.id, Outcome::Aborted);
        }
        self.active.end(active);
    }
}

/// Writes the links from subtransactions to `top`. `latched` is a page that the caller has already latched.
fn link(
    mtr: &mut MiniTxn<'_>,
    top: TxId,
    slots: &[(PageId, usize)],
    mut latched: Option<(PageId, PageHandle)>,
) -> Step<()> {
    for &(page, offset) in slots {
        let handle = match latched {
            Some((same, handle)) if same == page => handle,
            _ => mtr.latch(page)?,
        };
        latched = Some((page, handle));
        mtr.set(handle, offset, &(LINK | top.0).to_le_bytes());
    }
    Ok(())
}
