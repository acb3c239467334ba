//! Truncates the commit table in the background. A pass has three parts, and a crash may end it anywhere:
//!
//! 1. It adds the oldest blocks to the aborted set and raises the watermark above them, once all their
//!    transactions have ended and no snapshot or replication slot needs their commit LSNs.
//! 2. It frees the pages below the watermark. A page stays while a session holds a receipt in it.
//! 3. It trims the aborted set.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use sextant_pages::btree::Edit;
use sextant_pages::buffer::{StorageError, using_reserve};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};
use sextant_volume_interface::tick;

use super::settled::AbortedIds;
use super::{IDS_PER_PAGE, LINK, slot_in};
use crate::txn::background::ends;
use crate::txn::{METRICS, Outcome, TransactionSystem, TxId};
use crate::yielding;

const INTERVAL: Duration = Duration::from_secs(1);
/// The most blocks by which one pass raises the watermark.
const BLOCKS_AT_ONCE: usize = 256;
/// The number of newest pages that always stay, so that a nearly idle volume does no work here.
const NEWEST_PAGES: usize = 4;
/// The number of ids below the watermark for which `pg_xact_status` has an answer. They take at most 2.5 MB.
const REMEMBERED_IDS: u64 = 1 << 24;
/// How long a router can ask about a released receipt that is older than the aborted set.
const RECEIPT_GRACE: Duration = Duration::from_secs(120);

/// What one pass leaves for the next.
#[derive(Default)]
pub(super) struct Truncation {
    planned_trim: Option<Trim>,
    /// For each page that is older than the aborted set, the time since which it has had no receipt.
    released: BTreeMap<u64, Instant>,
}

/// A trim of the aborted set, which waits for those who can still meet its ids.
#[derive(Clone, Copy)]
struct Trim {
    below: u64,
    /// The horizon must reach this LSN, because an older snapshot may have copied a row before its purge.
    horizon: Lsn,
    /// The watermark must reach this id, because a lower slot may link to an aborted transaction.
    watermark: u64,
}

fn ids_of(block: u64) -> impl Iterator<Item = TxId> {
    (block * IDS_PER_PAGE..(block + 1) * IDS_PER_PAGE).map(TxId)
}

/// Runs passes until the transaction system is dropped.
pub(in crate::txn) async fn run(system: Weak<TransactionSystem>) {
    let mut pause = INTERVAL;
    loop {
        tick::next(pause).await;
        let Some(system) = system.upgrade() else { return };
        let forgettable = system.commits.settled.watermark().saturating_sub(REMEMBERED_IDS);
        let pass = system.truncate_commit_table(system.purged_below().min(TxId(forgettable)));
        pause = match using_reserve(pass).await {
            Ok(BLOCKS_AT_ONCE) => INTERVAL / 20,
            Err(error) if ends(&error, "truncation of the commit table") => return,
            _ => INTERVAL,
        };
    }
}

impl TransactionSystem {
    /// Records that the change log no longer needs the order of the commits up to `lsn`.
    pub fn release_commit_order(&self, lsn: Lsn) {
        self.commits.order_released.fetch_max(lsn.0, Ordering::AcqRel);
    }

    /// Runs one pass, and returns the number of pages that the watermark has passed. The aborted transactions
    /// below `forgettable` must have been purged.
    pub async fn truncate_commit_table(&self, forgettable: TxId) -> Result<usize, StorageError> {
        let mut state = self.commits.truncation.lock().await;
        let mut passed = 0;
        if self.pool().has_aging_format() {
            // The previous pass may have failed just after it had raised a limit.
            self.pool().run(|| self.commits.settled.refresh(self.pool())).await?;
            passed = self.raise_watermark().await?;
            self.free_settled_pages(&mut state).await?;
            self.trim_aborted_set(&mut state, forgettable).await?;
        }
        let settled = &self.commits.settled;
        METRICS.commit_table_ids.set((self.next_id() - settled.watermark()).cast_signed());
        METRICS.aborted_set_ids.set((settled.watermark() - settled.forgotten_below()).cast_signed());
        Ok(passed)
    }

    async fn commit_pages(
        &self,
        blocks: Range<u64>,
        most: usize,
    ) -> Result<Vec<(u64, PageId)>, StorageError> {
        let directory = &self.commits.directory;
        let (first, end) = (blocks.start.to_be_bytes(), blocks.end.to_be_bytes());
        let entries = directory.range(self.pool(), &first, &end, most).await?;
        let decode = |(key, value): (Vec<u8>, Vec<u8>)| {
            Some((
                u64::from_be_bytes(key.try_into().ok()?),
                PageId(u64::from_le_bytes(value.try_into().ok()?)),
            ))
        };
        let pages: Option<Vec<_>> = entries.into_iter().map(decode).collect();
        pages.ok_or_else(|| directory.damaged("the commit table's directory has an invalid entry"))
    }

    async fn commit_slots(&self, block: u64, page: PageId) -> Result<Vec<(TxId, u64)>, StorageError> {
        let step = || {
            let bytes = self.pool().read(page)?;
            ids_of(block).map(|id| slot_in(&bytes, page, id).map(|slot| (id, slot))).collect()
        };
        self.pool().run(step).await
    }

    /// Returns the LSN up to which no snapshot or slot needs to tell commit LSNs apart.
    async fn commit_order_horizon(&self) -> Result<Lsn, StorageError> {
        let (pool, horizon) = (self.pool(), self.horizon());
        Ok(match pool.run(|| RootSlots::get(pool, RootSlots::CHANGE_LOG)).await? {
            0 => horizon,
            _ => horizon.min(Lsn(self.commits.order_released.load(Ordering::Acquire))),
        })
    }

    async fn raise_watermark(&self) -> Result<usize, StorageError> {
        let (pool, settled) = (self.pool(), &self.commits.settled);
        let mut next = settled.watermark() / IDS_PER_PAGE;
        let mut pages = self.commit_pages(next..u64::MAX, BLOCKS_AT_ONCE + NEWEST_PAGES).await?;
        pages.truncate(pages.len().saturating_sub(NEWEST_PAGES));
        if pages.is_empty() {
            return Ok(0);
        }
        let (horizon, assigned) = (self.commit_order_horizon().await?, self.commits.next_id_synchronized());
        let running = self.commits.active.ids().into_iter().min().map_or(assigned, |id| id.0);
        let mut passed = 0;
        for (block, page) in pages {
            if block >= running / IDS_PER_PAGE {
                break;
            }
            let Some(aborted) = self.aborted_if_settled(block, page, horizon).await? else { break };
            for skipped in next..block {
                settled.write(pool, skipped, &AbortedIds::ALL).await?;
            }
            settled.write(pool, block, &aborted).await?;
            (next, passed) = (block + 1, passed + 1);
            yielding::yield_if_due().await;
        }
        if passed > 0 {
            self.raise_limit(RootSlots::COMMIT_WATERMARK, next * IDS_PER_PAGE).await?;
        }
        Ok(passed)
    }

    async fn raise_limit(&self, slot: usize, id: u64) -> Result<(), StorageError> {
        let pool = self.pool();
        pool.write(|mtr| RootSlots::set(mtr, slot, id)).await?;
        pool.run(|| self.commits.settled.refresh(pool)).await
    }

    /// Returns the aborted ids of a block, if all its other transactions have committed at or below `horizon`.
    async fn aborted_if_settled(
        &self,
        block: u64,
        page: PageId,
        horizon: Lsn,
    ) -> Result<Option<AbortedIds>, StorageError> {
        // An id that has just been assigned is not in the active set yet.
        if ids_of(block).any(|id| self.commits.recent.get(id) == Some(Outcome::InProgress)) {
            return Ok(None);
        }
        let mut aborted = AbortedIds::NONE;
        for (id, slot) in self.commit_slots(block, page).await? {
            let outcome = match slot {
                0 => Outcome::Aborted,
                link if link & LINK != 0 => self.pool().run(|| self.outcome(TxId(link & !LINK))).await?,
                lsn => Outcome::Committed(Lsn(lsn)),
            };
            match outcome {
                Outcome::Aborted => aborted.set(id, true),
                Outcome::Committed(lsn) if lsn <= horizon => {}
                // A procedure can stamp its session's receipt again and again.
                _ if self.commits.reserved.lock().contains(&id) => {}
                _ => return Ok(None),
            }
        }
        Ok(Some(aborted))
    }

    async fn free_settled_pages(&self, state: &mut Truncation) -> Result<(), StorageError> {
        let commits = &self.commits;
        let pages = self.commit_pages(0..commits.settled.watermark() / IDS_PER_PAGE, usize::MAX).await?;
        let held: BTreeSet<u64> = commits.reserved.lock().iter().map(|id| id.0 / IDS_PER_PAGE).collect();
        let mut kept = 0;
        for (block, page) in pages {
            let is_needed = held.contains(&block)
                || commits.is_forgotten(TxId(block * IDS_PER_PAGE))
                    && state.released.entry(block).or_insert_with(Instant::now).elapsed() < RECEIPT_GRACE;
            if is_needed || !self.free_commit_page(block, page).await? {
                kept += 1;
            } else {
                state.released.remove(&block);
            }
        }
        METRICS.receipt_pages.set(kept);
        Ok(())
    }

    /// Takes the receipts that were used late out of the aborted set, and frees their page. Returns false if such
    /// a use is not durable yet, because the session that reports it must know its LSN.
    async fn free_commit_page(&self, block: u64, page: PageId) -> Result<bool, StorageError> {
        let (pool, commits) = (self.pool(), &self.commits);
        let (vdl, mut aborted) = (pool.store().vdl(), pool.run(|| commits.settled.read(pool, block)).await?);
        for (id, slot) in self.commit_slots(block, page).await? {
            if slot != 0 && slot & LINK == 0 {
                if Lsn(slot) > vdl {
                    return Ok(false);
                }
                aborted.set(id, false);
            }
        }
        commits.settled.write(pool, block, &aborted).await?;
        let directory = commits.directory.find_or_create(pool).await?;
        let step = |mtr: &mut MiniTxn<'_>| {
            directory.edit(mtr, &block.to_be_bytes(), |_, _| Ok((Edit::Remove, ())))?;
            mtr.free(page)
        };
        pool.write(step).await?;
        commits.blocks.lock().remove(&block);
        Ok(true)
    }

    async fn trim_aborted_set(&self, state: &mut Truncation, forgettable: TxId) -> Result<(), StorageError> {
        let (pool, settled) = (self.pool(), &self.commits.settled);
        let is_due =
            |trim: &mut Trim| settled.watermark() >= trim.watermark && self.horizon() >= trim.horizon;
        if let Some(trim) = state.planned_trim.take_if(is_due) {
            self.raise_limit(RootSlots::ABORTED_SET_START, trim.below).await?;
        }
        let start = settled.forgotten_below() / IDS_PER_PAGE;
        for (key, _) in settled.aborted.range(pool, &[], &start.to_be_bytes(), 4 * BLOCKS_AT_ONCE).await? {
            settled.aborted.set(pool, &key, None).await?;
        }
        let wanted = forgettable.min(TxId(settled.watermark()));
        if state.planned_trim.is_none() && wanted.0 / IDS_PER_PAGE > start {
            let block = self.first_aborted_in_drop_list(wanted).await?.0 / IDS_PER_PAGE;
            let (horizon, watermark) = (pool.store().last(), self.next_id());
            state.planned_trim =
                (block > start).then_some(Trim { below: block * IDS_PER_PAGE, horizon, watermark });
        }
        Ok(())
    }
}
