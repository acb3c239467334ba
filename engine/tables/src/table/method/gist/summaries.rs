//! Maintains the summaries of a GiST index. A *position* is the key of an entry without its first byte.
//!
//! Summaries are widened under the shared structure lock, and recomputed under the exclusive one. Every prefix of the changes that
//! a function makes leaves the invariants intact, so a crash, a cancellation or a replica may stop anywhere.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit};
use sextant_values::gist::union_into;

use super::super::IndexStorage;
use super::super::storage::Entry;
use super::{ENTRIES, TOP, split_entry};
use crate::stats::progress;
use crate::table::BuildError;
use crate::table::build::LOADING;
use crate::txn::TxnError;

/// The number of keys above which a block is split.
const BLOCK_MAX: usize = 60;
/// The sizes that the first part of a split block may have.
const PART_SIZES: std::ops::RangeInclusive<usize> = 24..=44;
/// The number of summaries, or of entries beside writers, that a build writes at a time.
const WRITTEN_AT_ONCE: usize = 1024;

fn key_of(level: u8, boundary: &[u8]) -> Vec<u8> {
    [&[level], boundary].concat()
}

/// Returns the key and union of the summary above a position. A level without summaries has an implicit, empty one.
async fn summary_above(at: IndexStorage<'_>, level: u8, position: &[u8]) -> Result<Entry, TxnError> {
    let found = at.first(Bound::Included(&key_of(level, position)), Direction::Backward).await?;
    Ok(found.filter(|(key, _)| key.first() == Some(&level)).unwrap_or_else(|| (vec![level], Vec::new())))
}

/// Returns the first key of the block above a position, and the key at which the block ends.
async fn block_at(at: IndexStorage<'_>, level: u8, position: &[u8]) -> Result<[Vec<u8>; 2], TxnError> {
    let (key, _) = summary_above(at, level, position).await?;
    let next = at
        .first(Bound::Excluded(&key), Direction::Forward)
        .await?
        .filter(|(key, _)| key.first() == Some(&level));
    Ok([
        key_of(level - 1, &key[1..]),
        next.map_or_else(|| vec![level], |(next, _)| key_of(level - 1, &next[1..])),
    ])
}

fn widened(union: &[u8], bounds: &[u8]) -> Vec<u8> {
    let mut union = union.to_vec();
    union_into(&mut union, bounds);
    union
}

/// Widens the summaries above a new entry. All levels are checked, because an earlier call may have been interrupted.
pub(super) async fn cover(at: IndexStorage<'_>, position: &[u8], bounds: &[u8]) -> Result<(), TxnError> {
    let _shared = at.structure().read().await;
    for level in 1..=TOP {
        let (key, union) = summary_above(at, level, position).await?;
        if widened(&union, bounds) != union {
            at.edit(&key, |union| Edit::Put(widened(union.unwrap_or_default(), bounds))).await?;
        }
    }
    Ok(())
}

pub(super) async fn is_covered(
    at: IndexStorage<'_>,
    position: &[u8],
    bounds: &[u8],
) -> Result<bool, TxnError> {
    for level in 1..=TOP {
        let (_, union) = summary_above(at, level, position).await?;
        if widened(&union, bounds) != union {
            return Ok(false);
        }
    }
    Ok(true)
}

pub(super) async fn is_block_empty(at: IndexStorage<'_>, position: &[u8]) -> Result<bool, TxnError> {
    let [first, end] = block_at(at, 1, position).await?;
    Ok(at.first(Bound::Included(&first), Direction::Forward).await?.is_none_or(|(key, _)| key >= end))
}

/// Cuts a sequence of keys into blocks, and computes their summaries.
struct Cutter {
    /// The key of the summary of `open`.
    summary_key: Vec<u8>,
    /// The keys of the last block, with their bounds.
    open: Vec<Entry>,
    summaries: Vec<Entry>,
}

/// Returns the number of leading bits that two keys share.
fn shared_bits(a: &[u8], b: &[u8]) -> usize {
    let bytes = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    8 * bytes + a.get(bytes).zip(b.get(bytes)).map_or(0, |(a, b)| (a ^ b).leading_zeros() as usize)
}

impl Cutter {
    fn new(level: u8, boundary: &[u8]) -> Cutter {
        Cutter { summary_key: key_of(level, boundary), open: Vec::new(), summaries: Vec::new() }
    }

    fn push(&mut self, key: &[u8], value: &[u8]) {
        let is_entry = key.first() == Some(&ENTRIES);
        let bounds = if is_entry { split_entry(key).map_or(&[][..], |(bounds, _)| bounds) } else { value };
        self.open.push((key.to_vec(), bounds.to_vec()));
        if self.open.len() <= BLOCK_MAX {
            return;
        }
        // Cut where neighbouring keys differ most. In Z-order, that is the edge of the largest cell.
        let shared = |size: &usize| shared_bits(&self.open[size - 1].0, &self.open[*size].0);
        let size = PART_SIZES.rev().min_by_key(shared).unwrap_or(BLOCK_MAX / 2);
        let first = &self.open[size].0;
        let boundary = &first[1..if is_entry { first.len().min(shared(&size) / 8 + 1) } else { first.len() }];
        let next_key = key_of(self.summary_key[0], boundary);
        self.close(size, next_key);
    }

    fn close(&mut self, size: usize, next_key: Vec<u8>) {
        let mut union = Vec::new();
        self.open.drain(..size).for_each(|(_, bounds)| union_into(&mut union, &bounds));
        self.summaries.push((std::mem::replace(&mut self.summary_key, next_key), union));
    }

    fn finish(mut self) -> Vec<Entry> {
        self.close(self.open.len(), Vec::new());
        self.summaries
    }
}

/// Creates the summaries of an index that no other transaction uses yet.
pub(super) async fn build(at: IndexStorage<'_>) -> Result<(), TxnError> {
    for level in 1..=TOP {
        let (mut cutter, mut next) = (Cutter::new(level, &[]), Some(vec![level - 1]));
        while let Some(from) = next.take() {
            at.visit(Bound::Included(&from), Direction::Forward, |key, value| {
                if key.first() != Some(&(level - 1)) {
                    return ControlFlow::Break(());
                }
                if cutter.summaries.len() == WRITTEN_AT_ONCE {
                    next = Some(key.to_vec());
                    return ControlFlow::Break(());
                }
                cutter.push(key, value);
                ControlFlow::Continue(())
            })
            .await?;
            at.insert_sorted(&std::mem::take(&mut cutter.summaries)).await?;
        }
        at.insert_sorted(&cutter.finish()).await?;
    }
    Ok(())
}

/// Merges the sorted entries of all rows into an index that writers maintain, and returns their number. Each batch is summarized
/// at once, so that no writer meets a huge block.
pub(super) async fn load_beside_writers(at: IndexStorage<'_>, memory: usize) -> Result<u64, BuildError> {
    let mut sorted = at.index.sorted_entries(at.table, memory).await?;
    progress::enter_phase(LOADING);
    let (mut count, mut has_more) = (0, true);
    while has_more {
        let mut batch: Vec<Entry> = Vec::new();
        while batch.len() < WRITTEN_AT_ONCE
            && let Some((key, _)) = sorted.next().await?
        {
            batch.push((key, Vec::new()));
        }
        has_more = batch.len() == WRITTEN_AT_ONCE;
        batch.dedup();
        count += batch.len() as u64;
        at.table.system.check_size_limit(at.table.oid).await?;
        at.insert_sorted(&batch).await?;
        summarize(at, &batch).await?;
    }
    Ok(count)
}

/// Recomputes all summaries above some sorted entries.
async fn summarize(at: IndexStorage<'_>, entries: &[Entry]) -> Result<(), TxnError> {
    for level in 1..=TOP {
        let mut rest = entries;
        while let Some(((first, _), later)) = rest.split_first() {
            let _exclusive = at.structure().write().await;
            let [_, end] = block_at(at, level, &first[1..]).await?;
            recompute(at, level, &first[1..]).await?;
            rest = &later[later.partition_point(|(key, _)| key_of(level - 1, &key[1..]) < end)..];
        }
    }
    Ok(())
}

/// Recomputes the summary above a position, and splits its block if that is too large. Returns the number of changed summaries.
async fn recompute(at: IndexStorage<'_>, level: u8, position: &[u8]) -> Result<usize, TxnError> {
    let [first, end] = block_at(at, level, position).await?;
    let mut cutter = Cutter::new(level, &first[1..]);
    at.visit(Bound::Included(&first), Direction::Forward, |key, value| {
        if key >= &end[..] {
            return ControlFlow::Break(());
        }
        cutter.push(key, value);
        ControlFlow::Continue(())
    })
    .await?;
    // The old summary covers all parts until it is replaced, which therefore comes last.
    let mut changed = 0;
    for (key, union) in cutter.finish().iter().rev() {
        changed += usize::from(at.put(key, union).await?);
    }
    Ok(changed)
}

pub(super) async fn split_if_large(at: IndexStorage<'_>, position: &[u8]) -> Result<(), TxnError> {
    let _exclusive = at.structure().write().await;
    for level in 1..=TOP {
        if recompute(at, level, position).await? < 2 {
            break;
        }
    }
    Ok(())
}

/// Narrows the summaries above a removed entry, and removes those of empty blocks.
pub(super) async fn shrink(at: IndexStorage<'_>, position: &[u8]) -> Result<(), TxnError> {
    let _exclusive = at.structure().write().await;
    for level in 1..=TOP {
        if recompute(at, level, position).await? == 0 {
            break;
        }
    }
    for level in (1..=TOP).rev() {
        let (key, union) = summary_above(at, level, position).await?;
        if union.is_empty() && key.len() > 1 && at.get(&key_of(level + 1, &key[1..])).await?.is_none() {
            // The boundary is the first of its block on all lower levels, whose blocks are empty too.
            for lower in (1..=level).rev() {
                at.delete(&key_of(lower, &key[1..])).await?;
            }
        }
    }
    Ok(())
}
