//! Stores and allocates sequence values. They are not transactional: a value is never reused, even if its transaction rolls back.
//! Values are reserved on the volume in blocks, so a crash skips at most the rest of a block.
//!
//! One tree holds all sequences of a database: key = pg_class.relfilenode (u32 BE), value = the next unreserved value (i64 LE), or
//! empty if the sequence is exhausted.

use std::collections::{HashMap, HashSet};
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{BufferPool, StepInterruption, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::Mutex;
use sextant_tables::txn::TxnError;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::model::SequenceInfo;

/// The number of values reserved at a time, which is as many as PostgreSQL logs in advance.
const BLOCK: i64 = 32;

/// The in-memory state of a sequence.
#[derive(Debug, Clone, Copy)]
struct Position {
    /// The next value, or `None` if the sequence is exhausted.
    next: Option<i64>,
    /// The number of reserved values that remain, starting with `next`.
    left: i64,
    /// The last value returned by `nextval` or set by `setval`.
    last: Option<i64>,
    /// The LSN at which the block's reservation was logged.
    logged: Lsn,
}

/// The current values of all sequences in a database.
pub struct Sequences {
    pool: Arc<BufferPool>,
    tree: Tree,
    positions: Mutex<HashMap<u32, Position>>,
}

impl Sequences {
    /// Opens the sequence values rooted at page `own`, or those of the volume's only database if `own` is `None`.
    pub async fn open(pool: Arc<BufferPool>, own: Option<PageId>) -> SqlResult<Sequences> {
        if let Some(root) = own {
            return Ok(Sequences { tree: Tree { root }, pool, positions: Mutex::default() });
        }
        let root = pool.run(|| RootSlots::get(&pool, RootSlots::SEQUENCES)).await.map_err(TxnError::from)?;
        if root != 0 {
            return Ok(Sequences { tree: Tree { root: PageId(root) }, pool, positions: Mutex::default() });
        }
        let (tree, _) = pool
            .write(|mtr| {
                let tree = Tree::create(mtr)?;
                RootSlots::set(mtr, RootSlots::SEQUENCES, tree.root.0)?;
                Ok(tree)
            })
            .await
            .map_err(TxnError::from)?;
        Ok(Sequences { pool, tree, positions: Mutex::default() })
    }

    /// Returns the sequence values of a catalog that has no sequences, and so never reads them.
    pub(crate) fn none(pool: Arc<BufferPool>) -> Sequences {
        Sequences { pool, tree: Tree { root: PageId(0) }, positions: Mutex::default() }
    }

    /// Returns the encoded next value of the sequence with this key, if it is cached. Unlike the stored value, it does not skip
    /// reserved but unused values.
    pub(crate) fn cached_next_value(&self, key: &[u8]) -> Option<Vec<u8>> {
        let file = u32::from_be_bytes(key.try_into().ok()?);
        self.positions.lock().get(&file).map(|position| encode(position.next))
    }

    /// Returns the B-tree that stores the values.
    pub fn tree(&self) -> Tree {
        self.tree
    }

    /// Discards the cached positions, so that they are read again. A replica needs this, because the writer advances the
    /// sequences.
    pub fn clear_cache(&self) {
        self.positions.lock().clear();
    }

    /// Reserves a block of values for [`Sequences::take_next_value`]. Fails with 2200H if a sequence without CYCLE is exhausted.
    pub async fn reserve_values(&self, sequence: &SequenceInfo) -> SqlResult<()> {
        let mut block = self.reserve(sequence).await?;
        let mut positions = self.positions.lock();
        let ours = positions.entry(sequence.file).or_insert(block);
        if ours.left == 0 {
            // If two sessions reserve blocks concurrently, the later block is discarded unless the earlier one is already used up.
            block.last = ours.last;
            *ours = block;
        }
        Ok(())
    }

    /// Returns the next reserved value, if any, and the LSN that must be durable before the value is relied on. This implements
    /// `nextval`.
    pub fn take_next_value(&self, sequence: &SequenceInfo) -> Option<(i64, Lsn)> {
        let mut positions = self.positions.lock();
        let position = positions.get_mut(&sequence.file).filter(|position| position.left > 0)?;
        let value = position.next?;
        position.left -= 1;
        position.last = Some(value);
        position.next = following(sequence, value);
        Some((value, position.logged))
    }

    /// Takes back the `count` values up to `last`, which the caller has drawn in a row and not used, and returns
    /// the value before them. Returns `None` and changes nothing if the sequence has moved on.
    pub fn return_values(&self, sequence: &SequenceInfo, last: i64, count: i64) -> Option<i64> {
        let kept = last.checked_sub(count.checked_mul(sequence.increment)?)?;
        let mut positions = self.positions.lock();
        let position = positions.get_mut(&sequence.file)?;
        if position.last != Some(last) || position.next != following(sequence, last) {
            return None;
        }
        (position.last, position.next) = (Some(kept), following(sequence, kept));
        position.left += count;
        Some(kept)
    }

    async fn reserve(&self, sequence: &SequenceInfo) -> SqlResult<Position> {
        let key = sequence.file.to_be_bytes();
        let step = |mtr: &mut MiniTxn<'_>| {
            self.tree.edit(mtr, &key, |found, _| {
                let start = match found {
                    None => Some(sequence.start),
                    Some(value) => decode(value)?,
                };
                let Some(start) = start.or(sequence.cycle.then(|| first_of_cycle(sequence))) else {
                    return Ok((Edit::Keep, None));
                };
                let (count, next) = block_from(sequence, start);
                Ok((Edit::Put(encode(next)), Some((start, count))))
            })
        };
        let (block, logged) = self.pool.write(step).await.map_err(TxnError::from)?;
        let (start, left) = block.ok_or_else(|| {
            let (end, bound) =
                if sequence.increment > 0 { ("maximum", sequence.max) } else { ("minimum", sequence.min) };
            SqlError::new(
                sqlstate::SEQUENCE_LIMIT,
                format!("nextval: reached {end} value of sequence \"{}\" ({bound})", sequence.name),
            )
        })?;
        Ok(Position { next: Some(start), left, last: None, logged })
    }

    /// Returns the sequence's `last_value` and `is_called`. Returns `None` if they must first be loaded with
    /// [`Sequences::load_position`].
    pub fn position(&self, sequence: &SequenceInfo) -> Option<(i64, bool)> {
        let position = *self.positions.lock().get(&sequence.file)?;
        Some(match (position.last, position.next) {
            (Some(last), _) => (last, true),
            (None, Some(next)) => (next, false),
            (None, None) => (end_of(sequence), true),
        })
    }

    /// Loads a sequence's position from its tree. Values reserved before the engine last started count as used.
    pub async fn load_position(&self, sequence: &SequenceInfo) -> SqlResult<()> {
        let key = sequence.file.to_be_bytes();
        let step = || self.tree.lookup(&self.pool, &key, |found| found.map(decode).transpose())?;
        let found = self.pool.run(step).await.map_err(TxnError::from)?;
        let next = found.unwrap_or(Some(sequence.start));
        let before = next.filter(|next| *next != sequence.start);
        let last = before.and_then(|next| next.checked_sub(sequence.increment));
        let last = last.filter(|last| (sequence.min..=sequence.max).contains(last));
        let position = Position { next, left: 0, last, logged: Lsn::ZERO };
        self.positions.lock().entry(sequence.file).or_insert(position);
        Ok(())
    }

    /// Implements `setval`. The next value follows `value` if `is_called` is set, and otherwise is `value` itself.
    pub async fn set_value(&self, sequence: &SequenceInfo, value: i64, is_called: bool) -> SqlResult<Lsn> {
        let next = if is_called { following(sequence, value) } else { Some(value) };
        self.put(sequence, next, is_called.then_some(value)).await
    }

    /// Resets a sequence to the never-called state, with `next` as its next value.
    pub async fn restart_at(&self, sequence: &SequenceInfo, next: Option<i64>) -> SqlResult<()> {
        self.put(sequence, next, None).await.map(|_| ())
    }

    /// Returns the keys of all stored counters.
    pub(crate) async fn files(&self) -> SqlResult<HashSet<u32>> {
        let (mut files, mut resume) = (HashSet::new(), Resume::Continue(Bound::Unbounded));
        while let Resume::Continue(from) = resume {
            let step = || {
                let from = from.as_ref().map(Vec::as_slice);
                self.tree.scan_leaf(&self.pool, from, Direction::Forward, &mut |key, _| {
                    files.extend(key.try_into().ok().map(u32::from_be_bytes));
                    ControlFlow::Continue(())
                })
            };
            resume = self.pool.run(step).await.map_err(TxnError::from)?;
        }
        Ok(files)
    }

    /// Removes a counter that no sequence uses.
    pub(crate) async fn remove(&self, file: u32) -> SqlResult<()> {
        let step =
            |mtr: &mut MiniTxn<'_>| self.tree.edit(mtr, &file.to_be_bytes(), |_, _| Ok((Edit::Remove, ())));
        self.pool.write(step).await.map_err(TxnError::from)?;
        self.positions.lock().remove(&file);
        Ok(())
    }

    async fn put(&self, sequence: &SequenceInfo, next: Option<i64>, last: Option<i64>) -> SqlResult<Lsn> {
        let key = sequence.file.to_be_bytes();
        let (_, logged) = self
            .pool
            .write(|mtr| self.tree.edit(mtr, &key, |_, _| Ok((Edit::Put(encode(next)), ()))))
            .await
            .map_err(TxnError::from)?;
        self.positions.lock().insert(sequence.file, Position { next, left: 0, last, logged });
        Ok(logged)
    }
}

/// Returns the value after `value`, or `None` at the sequence's limit, even for a sequence with CYCLE.
fn following(sequence: &SequenceInfo, value: i64) -> Option<i64> {
    let next = value.checked_add(sequence.increment);
    next.filter(|next| (sequence.min..=sequence.max).contains(next))
}

fn end_of(sequence: &SequenceInfo) -> i64 {
    if sequence.increment > 0 { sequence.max } else { sequence.min }
}

fn first_of_cycle(sequence: &SequenceInfo) -> i64 {
    if sequence.increment > 0 { sequence.min } else { sequence.max }
}

/// Returns how many values from `start` are within bounds, up to one block, and the value after them.
fn block_from(sequence: &SequenceInfo, start: i64) -> (i64, Option<i64>) {
    let within = |n: i64| (sequence.min..=sequence.max).contains(&n);
    let mut next = Some(start);
    let mut count = 0;
    while let Some(value) = next
        && count < BLOCK
        && within(value)
    {
        count += 1;
        next = value.checked_add(sequence.increment);
    }
    (count, next.filter(|n| within(*n)))
}

fn encode(next: Option<i64>) -> Vec<u8> {
    next.map_or(Vec::new(), |n| n.to_le_bytes().to_vec())
}

fn decode(value: &[u8]) -> Result<Option<i64>, StepInterruption> {
    if value.is_empty() {
        return Ok(None);
    }
    let raw: [u8; 8] = value.try_into().map_err(|_| {
        StepInterruption::Failed(StorageError::Corrupt {
            page: PageId(0),
            what: "a stored sequence value is not eight bytes long",
        })
    })?;
    Ok(Some(i64::from_le_bytes(raw)))
}

#[cfg(test)]
mod tests {
    use sextant_values::SqlType;

    use super::*;

    #[test]
    fn blocks_end_at_the_bounds() {
        let sequence = SequenceInfo {
            oid: 1,
            file: 1,
            namespace: 1,
            name: "s".into(),
            ty: SqlType::INT4,
            start: 1,
            increment: 1,
            min: 1,
            max: 40,
            cycle: false,
            cache: 1,
            owner: None,
        };
        assert_eq!(block_from(&sequence, 1), (32, Some(33)));
        assert_eq!(block_from(&sequence, 33), (8, None));
        let edge = SequenceInfo { max: i64::MAX, ..sequence };
        assert_eq!(block_from(&edge, i64::MAX), (1, None));
    }
}
