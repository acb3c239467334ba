//! One segment of the change log. A value of any length is stored in parts, under keys that end with the part's number.

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use serde::{Deserialize, Serialize};
use sextant_pages::btree::{Direction, Resume, RunFilter, Tree, max_run_log_bytes, max_value};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::Mutex;
use sextant_tables::txn::TxId;

const DESCRIPTION: u8 = 0;
const ENTRY: u8 = 1;
const ENTRY_KEY_BYTES: usize = 18;
const PART_NUMBER_BYTES: usize = 4;
/// The length of a part. It is small enough for parts to fill their pages.
const PART_BYTES: usize = max_value(ENTRY_KEY_BYTES + PART_NUMBER_BYTES) / 4;
/// The number of parts whose keys are built at once.
const PARTS_AT_ONCE: usize = 64;

/// The number of leaves that are requested together when a read misses the cache.
const PREFETCH_LEAVES: usize = 64;

/// A segment's entry in the directory.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct StoredSegment {
    pub(super) root: u64,
    /// The lowest position of the last entry of any transaction that commits after the segment's start.
    pub(super) scan_from: u64,
    /// The lowest position of any entry of such a transaction.
    pub(super) keep_from: u64,
    /// The number of bytes in all earlier segments, including the freed ones.
    pub(super) offset: u64,
    /// Whether the segment is being freed.
    pub(super) is_retired: bool,
}

/// The entries from the position `start` to the start of the next segment, and the descriptions of their tables.
pub(super) struct Segment {
    pub(super) start: Lsn,
    pub(super) stored: StoredSegment,
    pub(super) bytes: AtomicU64,
    /// The descriptions that this engine has written to the segment.
    pub(super) described: Mutex<foldhash::HashSet<u64>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EntryKind {
    /// Changes that a running transaction had no room for in memory.
    Piece = 0,
    /// The list of a transaction's pieces, and its remaining changes.
    Last = 1,
}

/// The key of an entry, without the part's number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct EntryKey {
    pub(super) position: Lsn,
    pub(super) txn: TxId,
    pub(super) kind: EntryKind,
}

impl EntryKey {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        [&[ENTRY][..], &self.position.0.to_be_bytes(), &self.txn.0.to_be_bytes(), &[self.kind as u8]].concat()
    }

    pub(super) fn parse(key: &[u8]) -> Option<EntryKey> {
        let (position, rest) = key.strip_prefix(&[ENTRY])?.split_first_chunk()?;
        let (txn, rest) = rest.split_first_chunk()?;
        let kind = if *rest.first()? == EntryKind::Piece as u8 { EntryKind::Piece } else { EntryKind::Last };
        Some(EntryKey {
            position: Lsn(u64::from_be_bytes(*position)),
            txn: TxId(u64::from_be_bytes(*txn)),
            kind,
        })
    }
}

pub(super) fn description_key(id: u64) -> Vec<u8> {
    [&[DESCRIPTION][..], &id.to_be_bytes()].concat()
}

/// Calls `visit` with the entries of a tree from the key `from` on, until it breaks. A leaf that is not cached is read together with
/// those that follow it.
pub(super) async fn scan(
    pool: &Arc<BufferPool>,
    tree: Tree,
    from: Vec<u8>,
    mut visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()> + Send,
) -> Result<(), StorageError> {
    let mut from = Bound::Included(from);
    loop {
        let start = from.as_ref().map(Vec::as_slice);
        let mut step = || tree.scan_leaf(pool, start, Direction::Forward, &mut visit);
        let resume = match (step().ok(), start) {
            (Some(resume), _) => resume,
            (None, Bound::Included(key) | Bound::Excluded(key)) => {
                let upcoming = pool.run(|| tree.leaves_from(pool, (key, None), PREFETCH_LEAVES)).await?;
                pool.prefetch(&upcoming.pages, 0);
                pool.run(step).await?
            }
            (None, Bound::Unbounded) => pool.run(step).await?,
        };
        match resume {
            Resume::Continue(next) => from = next,
            Resume::Done | Resume::Stopped => return Ok(()),
        }
    }
}

impl Segment {
    pub(super) fn new(start: Lsn, stored: StoredSegment) -> Segment {
        Segment { start, stored, bytes: AtomicU64::new(0), described: Mutex::default() }
    }

    pub(super) fn tree(&self) -> Tree {
        Tree { root: PageId(self.stored.root) }
    }

    pub(super) fn end_offset(&self) -> u64 {
        self.stored.offset + self.bytes.load(Relaxed)
    }

    /// Writes a value. Parts that exist already are left as they are.
    pub(super) async fn write(
        &self,
        pool: &BufferPool,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), StorageError> {
        let (tree, mut numbers) = (self.tree(), 0u32..);
        for chunk in value.chunks(PART_BYTES * PARTS_AT_ONCE) {
            let keys: Vec<Vec<u8>> = chunk
                .chunks(PART_BYTES)
                .zip(&mut numbers)
                .map(|(_, n)| [key, &n.to_be_bytes()].concat())
                .collect();
            let parts: Vec<(&[u8], &[u8])> =
                keys.iter().map(Vec::as_slice).zip(chunk.chunks(PART_BYTES)).collect();
            let mut rest = &parts[..];
            while !rest.is_empty() {
                let written = pool.write_with_reservation(max_run_log_bytes(rest), |mtr| {
                    tree.insert_sorted(mtr, rest, &mut RunFilter::New)
                });
                rest = &rest[written.await?.0..];
            }
            self.bytes
                .fetch_add((chunk.len() + parts.len() * (key.len() + PART_NUMBER_BYTES)) as u64, Relaxed);
        }
        Ok(())
    }

    /// Reads a value, which is empty if the key does not exist.
    pub(super) async fn read(&self, pool: &Arc<BufferPool>, key: &[u8]) -> Result<Vec<u8>, StorageError> {
        let mut value = Vec::new();
        let collect = |found: &[u8], part: &[u8]| match found.starts_with(key) {
            true => {
                value.extend_from_slice(part);
                ControlFlow::Continue(())
            }
            false => ControlFlow::Break(()),
        };
        scan(pool, self.tree(), key.to_vec(), collect).await.map(|()| value)
    }
}
