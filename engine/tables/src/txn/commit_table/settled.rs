//! The outcomes of the transactions below the watermark, which need no page of the commit table.
//!
//! Every snapshot sees such a transaction, unless it is in the **aborted set**. That is a tree which maps a block
//! number (u64 BE) to a bitmap. The set omits the ids below a second limit, because nothing refers to the aborted
//! ones among them any more.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_pages::buffer::{BufferPool, Step, StorageError};
use sextant_pages::space::RootSlots;
use sextant_redo::Lsn;

use super::IDS_PER_PAGE;
use crate::txn::{Outcome, SystemTree, TxId};

/// The outcome of a committed transaction whose commit LSN is no longer known. Every snapshot is above this LSN.
const COMMITTED: Outcome = Outcome::Committed(Lsn(1));
const BITMAP_BYTES: usize = IDS_PER_PAGE.div_ceil(8) as usize;

/// The number of ids in the low bits of a word of the cache. It divides a block. The other bits hold a tag.
const IDS_PER_WORD: u64 = 30;
/// The cache has room for 31 million consecutive ids. Its parts of 32 KiB are allocated on first use.
const CACHE_PARTS: u64 = 256;
const PART_WORDS: u64 = 4096;

/// The aborted ids of one block, by their position in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AbortedIds([u8; BITMAP_BYTES]);

impl AbortedIds {
    pub(super) const NONE: AbortedIds = AbortedIds([0; BITMAP_BYTES]);
    /// A block that a restart has skipped.
    pub(super) const ALL: AbortedIds = AbortedIds([u8::MAX; BITMAP_BYTES]);

    fn position(id: TxId) -> (usize, u8) {
        let n = (id.0 % IDS_PER_PAGE) as usize;
        (n / 8, 1 << (n % 8))
    }

    pub(super) fn set(&mut self, id: TxId, is_aborted: bool) {
        let (byte, bit) = AbortedIds::position(id);
        self.0[byte] = if is_aborted { self.0[byte] | bit } else { self.0[byte] & !bit };
    }

    pub(super) fn outcome(&self, id: TxId) -> Outcome {
        let (byte, bit) = AbortedIds::position(id);
        if self.0[byte] & bit == 0 { COMMITTED } else { Outcome::Aborted }
    }

    fn encode(&self) -> Option<&[u8]> {
        let length = if *self == AbortedIds::ALL { 0 } else { BITMAP_BYTES };
        (*self != AbortedIds::NONE).then(|| &self.0[..length])
    }

    fn decode(value: &[u8]) -> Option<AbortedIds> {
        if value.is_empty() { Some(AbortedIds::ALL) } else { value.try_into().ok().map(AbortedIds) }
    }
}

/// A direct-mapped cache of the aborted set. Each word identifies itself, so readers need no lock.
struct Cache(Vec<OnceLock<Box<[AtomicU64]>>>);

impl Cache {
    fn new() -> Cache {
        Cache((0..CACHE_PARTS).map(|_| OnceLock::new()).collect())
    }

    /// Returns the part, the word in it and the tag for an id. No tag is 0.
    fn place(id: u64) -> (usize, usize, u64) {
        let word = id / IDS_PER_WORD;
        let part = word / PART_WORDS;
        ((part % CACHE_PARTS) as usize, (word % PART_WORDS) as usize, part / CACHE_PARTS + 1)
    }

    fn get(&self, id: TxId) -> Option<Outcome> {
        let (part, word, tag) = Cache::place(id.0);
        let word = self.0[part].get()?[word].load(Ordering::Relaxed);
        let is_aborted = (word >> (id.0 % IDS_PER_WORD)) & 1 == 1;
        (word >> IDS_PER_WORD == tag).then_some(if is_aborted { Outcome::Aborted } else { COMMITTED })
    }

    fn put(&self, block: u64, aborted: &AbortedIds) {
        for first in (block * IDS_PER_PAGE..(block + 1) * IDS_PER_PAGE).step_by(IDS_PER_WORD as usize) {
            let (part, word, tag) = Cache::place(first);
            let bit = |n: u64| u64::from(aborted.outcome(TxId(first + n)) == Outcome::Aborted) << n;
            let bits: u64 = if *aborted == AbortedIds::NONE { 0 } else { (0..IDS_PER_WORD).map(bit).sum() };
            let part = self.0[part].get_or_init(|| (0..PART_WORDS).map(|_| AtomicU64::new(0)).collect());
            part[word].store((tag << IDS_PER_WORD) | bits, Ordering::Relaxed);
        }
    }
}

/// The watermark and the aborted set. On a replica, both limits may lag until [`Settled::refresh`].
pub(super) struct Settled {
    watermark: AtomicU64,
    forgotten_below: AtomicU64,
    pub(super) aborted: SystemTree,
    cache: Cache,
}

impl Settled {
    pub(super) async fn open(pool: &BufferPool) -> Result<Settled, StorageError> {
        let settled = Settled {
            watermark: AtomicU64::new(0),
            forgotten_below: AtomicU64::new(0),
            aborted: SystemTree::new(RootSlots::ABORTED_SET),
            cache: Cache::new(),
        };
        // Later lookups must not need the control page, because their mini-transaction may have latched it.
        pool.run(|| settled.refresh(pool).and_then(|()| settled.aborted.find(pool))).await?;
        Ok(settled)
    }

    /// Reads both limits from the control page.
    pub(super) fn refresh(&self, pool: &BufferPool) -> Step<()> {
        for (known, slot) in [
            (&self.watermark, RootSlots::COMMIT_WATERMARK),
            (&self.forgotten_below, RootSlots::ABORTED_SET_START),
        ] {
            let stored = RootSlots::get(pool, slot)?;
            if stored > known.load(Ordering::Acquire) {
                known.fetch_max(stored, Ordering::AcqRel);
            }
        }
        Ok(())
    }

    pub(super) fn watermark(&self) -> u64 {
        self.watermark.load(Ordering::Acquire)
    }

    pub(super) fn forgotten_below(&self) -> u64 {
        self.forgotten_below.load(Ordering::Acquire)
    }

    /// Returns the outcome for the rows of a transaction, if it is below the watermark and known in memory.
    #[inline]
    pub(super) fn cached_outcome(&self, id: TxId) -> Option<Outcome> {
        if id.0 < self.forgotten_below() { Some(COMMITTED) } else { self.cache.get(id) }
    }

    /// Reads and caches the outcome for the rows of a transaction below the watermark.
    pub(super) fn outcome(&self, pool: &BufferPool, id: TxId) -> Step<Outcome> {
        let block = id.0 / IDS_PER_PAGE;
        let aborted = self.read(pool, block)?;
        self.cache.put(block, &aborted);
        Ok(aborted.outcome(id))
    }

    pub(super) fn read(&self, pool: &BufferPool, block: u64) -> Step<AbortedIds> {
        let found = self.aborted.get(pool, &block.to_be_bytes(), AbortedIds::decode)?;
        let damaged = || self.aborted.damaged("the set of aborted transactions has an invalid entry");
        Ok(found.unwrap_or(Some(AbortedIds::NONE)).ok_or_else(damaged)?)
    }

    pub(super) async fn write(
        &self,
        pool: &BufferPool,
        block: u64,
        ids: &AbortedIds,
    ) -> Result<(), StorageError> {
        self.aborted.set(pool, &block.to_be_bytes(), ids.encode()).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_never_answers_for_another_id() {
        let (cache, mut aborted) = (Cache::new(), AbortedIds::NONE);
        let ids = (7 * IDS_PER_PAGE..8 * IDS_PER_PAGE).map(TxId);
        ids.clone().step_by(7).for_each(|id| aborted.set(id, true));
        cache.put(7, &aborted);
        for (n, id) in ids.enumerate() {
            assert_eq!(cache.get(id), Some(if n % 7 == 0 { Outcome::Aborted } else { COMMITTED }));
            assert_eq!(cache.get(TxId(id.0 + IDS_PER_PAGE)), None);
            assert_eq!(cache.get(TxId(id.0 + CACHE_PARTS * PART_WORDS * IDS_PER_WORD)), None);
        }
    }
}
