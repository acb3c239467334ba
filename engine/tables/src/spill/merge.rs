//! The multi-way merge of a sort's runs.

use std::ops::Range;

use sextant_values::SqlResult;

use super::key_sort::prefix;
use super::records::split;
use super::{Budget, Run, RunReader, SpillFile};

/// A merge of sorted runs. Of records with equal keys, that of the earliest run comes first.
pub(super) struct Merge {
    inputs: Vec<Input>,
    /// A min-heap of the positions of the inputs that have a record.
    heap: Vec<usize>,
    /// Whether the record of the heap's first input has been returned.
    is_first_taken: bool,
    _budget: Budget,
}

/// A run and its current record.
struct Input {
    reader: RunReader,
    /// The place of the record in the reader's block.
    place: Range<usize>,
    /// The first bytes of the key, which decide most comparisons.
    prefix: u128,
}

impl Input {
    /// Moves to the next record, whose block must have been read. Returns false at the end of the run.
    #[inline]
    fn advance(&mut self) -> SqlResult<bool> {
        let Some(place) = self.reader.advance()? else { return Ok(false) };
        self.place = place;
        let (key, payload) = split(self.record())?;
        let start = self.place.end - payload.len() - key.len();
        self.prefix = prefix(&self.reader.block()[start..], key.len());
        Ok(true)
    }

    #[inline]
    fn record(&self) -> &[u8] {
        &self.reader.block()[self.place.clone()]
    }

    fn key(&self) -> &[u8] {
        split(self.record()).map_or(&[], |(key, _)| key)
    }
}

impl Merge {
    pub(super) async fn new(file: &SpillFile, runs: &[Run], budget: &Budget) -> SqlResult<Merge> {
        let mut budget = budget.empty_with_same_limit();
        budget.charge(runs.len() * budget.block_size());
        let mut inputs = Vec::with_capacity(runs.len());
        for run in runs {
            let mut input = Input { reader: file.reader(run.clone()), place: 0..0, prefix: 0 };
            input.reader.read().await?;
            if input.advance()? {
                inputs.push(input);
            }
        }
        let heap = (0..inputs.len()).collect();
        let mut merge = Merge { inputs, heap, is_first_taken: false, _budget: budget };
        (0..merge.heap.len() / 2).rev().for_each(|at| merge.sift_down(at));
        Ok(merge)
    }

    /// Returns the next record in key order, or `None` at the end.
    #[inline]
    pub(super) async fn next(&mut self) -> SqlResult<Option<&[u8]>> {
        if self.needs_read() {
            Box::pin(self.read()).await?;
        }
        self.next_buffered()
    }

    /// Whether the record that was returned last has used up its block.
    #[inline]
    pub(super) fn needs_read(&self) -> bool {
        self.is_first_taken && self.heap.first().is_some_and(|first| self.inputs[*first].reader.needs_read())
    }

    /// Reads the block that [`Merge::next_buffered`] needs.
    pub(super) async fn read(&mut self) -> SqlResult<()> {
        match self.heap.first() {
            Some(first) if self.is_first_taken => self.inputs[*first].reader.read().await,
            _ => Ok(()),
        }
    }

    /// Like [`Merge::next`], for a caller that has checked [`Merge::needs_read`].
    pub(super) fn next_buffered(&mut self) -> SqlResult<Option<&[u8]>> {
        if std::mem::replace(&mut self.is_first_taken, true)
            && let Some(first) = self.heap.first().copied()
        {
            if !self.inputs[first].advance()? {
                self.heap.swap_remove(0);
            }
            self.sift_down(0);
        }
        Ok(self.heap.first().map(|first| self.inputs[*first].record()))
    }

    /// Whether the record of the input at position `a` of the heap comes before that at `b`.
    #[inline]
    fn precedes(&self, a: usize, b: usize) -> bool {
        let (a, b) = (self.heap[a], self.heap[b]);
        let (one, other) = (&self.inputs[a], &self.inputs[b]);
        one.prefix.cmp(&other.prefix).then_with(|| (one.key(), a).cmp(&(other.key(), b))).is_lt()
    }

    fn sift_down(&mut self, mut at: usize) {
        while 2 * at + 1 < self.heap.len() {
            let left = 2 * at + 1;
            let least = left + usize::from(left + 1 < self.heap.len() && self.precedes(left + 1, left));
            if !self.precedes(least, at) {
                return;
            }
            self.heap.swap(at, least);
            at = least;
        }
    }
}
