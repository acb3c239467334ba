//! The multi-way merge of a sort's runs.

use sextant_values::SqlResult;

use super::records::{Prefix, split};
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
    record: Vec<u8>,
    prefix: Prefix,
}

impl Input {
    /// Reads the next record. Returns false at the end of the run.
    async fn advance(&mut self) -> SqlResult<bool> {
        let Some(record) = self.reader.next().await? else { return Ok(false) };
        self.prefix = Prefix::of(split(record)?.0);
        self.record.clear();
        self.record.extend_from_slice(record);
        Ok(true)
    }

    fn key(&self) -> &[u8] {
        split(&self.record).map_or(&[], |(key, _)| key)
    }
}

impl Merge {
    pub(super) async fn new(file: &SpillFile, runs: &[Run], budget: &Budget) -> SqlResult<Merge> {
        let mut budget = budget.empty_with_same_limit();
        budget.charge(runs.len() * budget.block_size());
        let mut inputs = Vec::with_capacity(runs.len());
        for run in runs {
            let mut input =
                Input { reader: file.reader(run.clone()), record: Vec::new(), prefix: Prefix::default() };
            if input.advance().await? {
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
        if std::mem::replace(&mut self.is_first_taken, true)
            && let Some(first) = self.heap.first().copied()
        {
            if !self.inputs[first].advance().await? {
                self.heap.swap_remove(0);
            }
            self.sift_down(0);
        }
        Ok(self.heap.first().map(|first| self.inputs[*first].record.as_slice()))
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
