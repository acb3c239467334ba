//! A set of byte strings that is built once and then queried. It stays in memory if it fits, and otherwise goes to a file sorted
//! by hash. A lookup in the file reads one block, because each block's first hash is held in memory. Recently read blocks are
//! cached.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use sextant_resources::sync::Mutex;
use sextant_values::SqlResult;

use super::file::take_record;
use super::{Budget, Payload, Run, Sorter, SpillFile};

/// The memory overhead of an in-memory entry, in bytes.
const OVERHEAD: usize = 48;
/// The size in bytes of the in-memory index entry for one block of the file.
const PLACE: usize = size_of::<u64>() + 16;

/// A builder for a [`KeySet`].
pub struct KeySetBuilder {
    keys: HashSet<Vec<u8>>,
    budget: Budget,
    /// Holds all keys once they no longer fit in memory.
    sorter: Option<Sorter<()>>,
    /// The total size of the keys in `sorter`, in bytes.
    bytes: usize,
}

/// Whether an inserted key was already in the set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InsertOutcome {
    /// The key was not in the set.
    New,
    /// The key was already in the set.
    Known,
    /// The set has spilled to disk, so duplicates are not detected yet.
    Unknown,
}

/// A read-only set of byte strings, in memory or in a temporary file.
#[derive(Debug)]
pub struct KeySet(pub(super) Keys);

#[derive(Debug)]
pub(super) enum Keys {
    Memory { keys: HashSet<Vec<u8>>, _budget: Budget },
    File(StoredSet),
}

/// A set of keys in a temporary file, sorted by hash.
#[derive(Debug)]
pub(super) struct StoredSet {
    file: SpillFile,
    run: Run,
    /// The hash of each block's first key.
    firsts: Vec<u64>,
    cache: Mutex<Cache>,
    _budget: Budget,
}

/// A direct-mapped cache of file blocks. Each slot holds a block number and that block's bytes.
#[derive(Debug)]
struct Cache {
    slots: Vec<(usize, Vec<u8>)>,
    block: usize,
}

impl Payload for () {
    fn held(&self) -> usize {
        0
    }

    fn encode(&self, _: &mut Vec<u8>) {}

    fn decode(_: &[u8]) -> SqlResult<()> {
        Ok(())
    }
}

fn hash(key: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Returns the sort key for a key: its hash followed by the key itself.
fn hashed(key: &[u8]) -> Vec<u8> {
    let mut entry = Vec::with_capacity(8 + key.len());
    entry.extend_from_slice(&hash(key).to_be_bytes());
    entry.extend_from_slice(key);
    entry
}

impl KeySetBuilder {
    #[must_use]
    pub fn new(budget: Budget) -> KeySetBuilder {
        KeySetBuilder { keys: HashSet::new(), budget, sorter: None, bytes: 0 }
    }

    /// Adds a key, and reports whether it was already present.
    pub async fn insert(&mut self, key: Vec<u8>) -> SqlResult<InsertOutcome> {
        if self.sorter.is_some() {
            self.sort(&key).await?;
            return Ok(InsertOutcome::Unknown);
        }
        let bytes = key.len() + OVERHEAD;
        if !self.keys.insert(key) {
            return Ok(InsertOutcome::Known);
        }
        self.budget.charge(bytes);
        if self.budget.is_full() {
            self.sorter = Some(Sorter::new(self.budget.empty_with_same_limit(), usize::MAX));
            for key in std::mem::take(&mut self.keys) {
                self.budget.release(key.len() + OVERHEAD);
                self.sort(&key).await?;
            }
            return Ok(InsertOutcome::Unknown);
        }
        Ok(InsertOutcome::New)
    }

    async fn sort(&mut self, key: &[u8]) -> SqlResult<()> {
        let Some(sorter) = &mut self.sorter else { return Ok(()) };
        self.bytes += key.len();
        if sorter.push(hashed(key), ()) {
            sorter.prune_or_spill().await?;
        }
        Ok(())
    }

    /// Finishes the set. If it has spilled, sorts the keys and writes them to a file.
    pub async fn finish(mut self) -> SqlResult<KeySet> {
        let Some(sorter) = self.sorter.take() else {
            return Ok(KeySet(Keys::Memory { keys: self.keys, _budget: self.budget }));
        };
        let mut budget = self.budget.empty_with_same_limit();
        // Small blocks are faster to read, but need a larger in-memory index.
        let block = (4 * PLACE * self.bytes / budget.limit().max(1)).clamp(4 << 10, 64 << 10);
        let file = budget.create_file_with_block_size(block)?;
        let mut sorted = sorter.finish().await?;
        let (mut writer, mut firsts, mut begins) = (file.writer(), Vec::new(), true);
        let mut last = Vec::new();
        while let Some((entry, ())) = sorted.next().await? {
            let Some((hash, key)) = entry.split_first_chunk() else { continue };
            if entry == last {
                continue;
            }
            if begins {
                firsts.push(u64::from_be_bytes(*hash));
            }
            begins = writer.push(|out| out.extend_from_slice(key));
            if begins {
                writer.flush().await?;
            }
            last = entry;
        }
        drop(sorted);
        let run = writer.finish().await?;
        let slots = (budget.limit() / 2 / block).clamp(1, firsts.len().max(1));
        budget.charge(slots * block + firsts.len() * PLACE);
        let cache = Cache { slots: vec![(usize::MAX, Vec::new()); slots], block };
        Ok(KeySet(Keys::File(StoredSet { file, run, firsts, cache: Mutex::new(cache), _budget: budget })))
    }
}

impl KeySet {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        match &self.0 {
            Keys::Memory { keys, .. } => keys.is_empty(),
            // A set that spilled cannot be empty.
            Keys::File(_) => false,
        }
    }

    pub fn contains(&self, key: &[u8]) -> SqlResult<bool> {
        match &self.0 {
            Keys::Memory { keys, .. } => Ok(keys.contains(key)),
            Keys::File(stored) => stored.contains(key),
        }
    }
}

impl StoredSet {
    fn contains(&self, key: &[u8]) -> SqlResult<bool> {
        let hash = hash(key);
        // Start one block before the first block that begins with this hash, because that earlier block may end with such keys.
        let from = self.firsts.partition_point(|first| *first < hash).saturating_sub(1);
        let mut cache = self.cache.lock();
        for n in from..self.firsts.len() {
            if self.firsts[n] > hash {
                break;
            }
            if holds(cache.block(n, self)?, key)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn holds(block: &[u8], key: &[u8]) -> SqlResult<bool> {
    let mut at = 0;
    while at < block.len() {
        if take_record(block, &mut at)? == key {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Cache {
    fn block(&mut self, n: usize, of: &StoredSet) -> SqlResult<&[u8]> {
        let place = n % self.slots.len();
        let (which, bytes) = &mut self.slots[place];
        if *which != n {
            // Mark the slot as empty, in case the read fails.
            *which = usize::MAX;
            of.file.read_now(&of.run, n, bytes)?;
            *which = n;
            // Shrink the buffer, in case its previous block held a very large key.
            bytes.shrink_to(2 * self.block);
        }
        Ok(bytes)
    }
}
