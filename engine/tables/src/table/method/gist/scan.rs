//! Scans a GiST index from the top level down, entering the blocks whose summaries pass the test, nearest first.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use sextant_pages::btree::Direction;

use super::super::{Candidate, Candidates, IndexStorage, Pending};
use super::search::Search;
use super::{ENTRIES, TOP, split_entry};
use crate::txn::TxnError;

/// A block that is still to be read, or an entry that is still to be returned.
struct Item {
    distance: f64,
    target: Target,
}

enum Target {
    /// `first` is the number of the block's first key in [`Boundaries`]. The block ends at the next key there.
    Block {
        level: u8,
        first: usize,
    },
    Row(crate::table::RowId),
}

impl Item {
    /// Among equally near items, rows come first and then the lowest blocks, so that the queue stays short.
    fn level(&self) -> Option<u8> {
        if let Target::Block { level, .. } = self.target { Some(level) } else { None }
    }
}

/// The nearest item is the greatest.
impl Ord for Item {
    fn cmp(&self, other: &Item) -> Ordering {
        other.distance.total_cmp(&self.distance).then_with(|| other.level().cmp(&self.level()))
    }
}

impl PartialOrd for Item {
    fn partial_cmp(&self, other: &Item) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Item {
    fn eq(&self, other: &Item) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Item {}

/// The keys that delimit the queued blocks. They share a buffer, because a nearest-neighbour scan queues many blocks and reads few.
#[derive(Default)]
struct Boundaries {
    bytes: Vec<u8>,
    starts: Vec<usize>,
}

impl Boundaries {
    /// Appends a key, and returns the block that starts there.
    fn push(&mut self, level: u8, boundary: &[u8]) -> Target {
        self.starts.push(self.bytes.len());
        self.bytes.push(level);
        self.bytes.extend_from_slice(boundary);
        Target::Block { level, first: self.starts.len() - 1 }
    }

    fn key(&self, number: usize) -> &[u8] {
        &self.bytes[self.starts[number]..self.starts.get(number + 1).copied().unwrap_or(self.bytes.len())]
    }
}

pub(super) struct GistScan {
    search: Arc<Search>,
    /// The distance up to which the scan has claimed to have returned all candidates.
    reached: f64,
    queue: BinaryHeap<Item>,
    boundaries: Boundaries,
}

impl Drop for GistScan {
    fn drop(&mut self) {
        self.search.end_at(self.reached);
    }
}

impl GistScan {
    pub(super) fn new(search: Arc<Search>) -> GistScan {
        let mut boundaries = Boundaries::default();
        let top = Item { distance: f64::NEG_INFINITY, target: boundaries.push(TOP, &[]) };
        boundaries.push(TOP + 1, &[]);
        GistScan { search, reached: f64::NEG_INFINITY, queue: BinaryHeap::from([top]), boundaries }
    }

    /// Queues the keys of a block that pass the test.
    async fn read_block(&mut self, at: IndexStorage<'_>, first: usize) -> Result<(), TxnError> {
        let GistScan { search, queue, boundaries, .. } = self;
        let (first, end) = (boundaries.key(first).to_vec(), boundaries.key(first + 1).to_vec());
        let level = first[0];
        // Whether the last block passed, so that the next boundary is needed as its end.
        let mut is_open = false;
        at.visit(Bound::Included(first.as_slice()), Direction::Forward, |key, value| {
            if key >= end.as_slice() {
                return ControlFlow::Break(());
            }
            if level == ENTRIES {
                if let Some((bounds, row)) = split_entry(key)
                    && let Some(distance) = search.distance(bounds)
                {
                    queue.push(Item { distance, target: Target::Row(row) });
                }
            } else if let Some(distance) = search.distance(value) {
                queue.push(Item { distance, target: boundaries.push(level - 1, &key[1..]) });
                is_open = true;
            } else if std::mem::take(&mut is_open) {
                boundaries.push(level - 1, &key[1..]);
            }
            ControlFlow::Continue(())
        })
        .await?;
        if is_open {
            boundaries.push(end[0] - 1, &end[1..]);
        }
        Ok(())
    }
}

impl Candidates for GistScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            let earlier = out.len();
            while let Some(item) = self.queue.pop() {
                self.reached = self.reached.max(item.distance);
                match &item.target {
                    Target::Row(row) => out.push(Candidate { row: *row, distance: item.distance }),
                    Target::Block { first, .. } if out.len() == earlier => {
                        crate::yielding::yield_if_due_amortized().await;
                        self.read_block(at, *first).await?;
                    }
                    Target::Block { .. } => {
                        let distance = item.distance;
                        self.queue.push(item);
                        return Ok(Some(distance));
                    }
                }
            }
            self.reached = f64::INFINITY;
            Ok(None)
        })
    }
}
