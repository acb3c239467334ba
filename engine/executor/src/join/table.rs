//! The in-memory hash table of a join. Rows with equal keys are returned in insertion order. Rows and keys share their buffers, so
//! adding a row allocates nothing.

use std::collections::VecDeque;

use sextant_catalog::RowBatch;
use sextant_tables::spill::Budget;
use sextant_values::Datum;

use crate::key_index::KeyIndex;
use crate::node::BATCH;
use crate::spill::heap_size;

/// The memory overhead per row, in bytes: a link to the next row and a match flag.
const ROW: usize = 16;

/// The link value that ends a key's chain of rows.
const END: usize = usize::MAX;

/// The indexes of the first and the last row with a given key.
#[derive(Clone, Copy)]
struct Chain {
    first: usize,
    last: usize,
}

/// A hash table from join keys to chains of rows.
pub(super) struct Table {
    /// The rows. Each batch but the last has [`BATCH`] of them.
    rows: Vec<RowBatch>,
    /// For each row, the index of the next row with the same key.
    next: Vec<usize>,
    keys: KeyIndex,
    /// The rows of each key, by its number.
    chains: Vec<Chain>,
    /// The memory that the rows and keys have charged to `budget`, in bytes.
    bytes: usize,
    pub(super) budget: Budget,
}

impl Table {
    pub(super) fn new(budget: Budget) -> Table {
        Table {
            rows: Vec::new(),
            next: Vec::new(),
            keys: KeyIndex::default(),
            chains: Vec::new(),
            bytes: 0,
            budget,
        }
    }

    /// Moves row `row` of `batch` into the table. A row without a key is stored, but no lookup finds it.
    pub(super) fn push(&mut self, key: Option<&[u8]>, batch: &mut RowBatch, row: usize) {
        let n = self.len();
        let mut bytes = size_of_val(batch.row(row)) + heap_size(batch.row(row)) + ROW;
        if let Some(key) = key {
            match self.keys.find(key) {
                Ok(known) => {
                    let last = std::mem::replace(&mut self.chains[known].last, n);
                    self.next[last] = n;
                }
                Err(missing) => {
                    bytes += KeyIndex::size_of(key) + size_of::<Chain>();
                    self.keys.add(key, missing);
                    self.chains.push(Chain { first: n, last: n });
                }
            }
        }
        self.bytes += bytes;
        self.budget.charge(bytes);
        if n.is_multiple_of(BATCH) {
            let mut rows = RowBatch::new(batch.width());
            // The first batch grows with its rows, because many tables are small.
            rows.reserve(n.min(BATCH));
            self.rows.push(rows);
        }
        batch.move_row(row, &mut self.rows[n / BATCH]);
        self.next.push(END);
    }

    pub(super) fn len(&self) -> usize {
        self.next.len()
    }

    pub(super) fn row(&self, n: usize) -> &[Datum] {
        self.rows[n / BATCH].row(n % BATCH)
    }

    /// Returns the index of the first row with this key.
    pub(super) fn first(&self, key: &[u8]) -> Option<usize> {
        self.keys.find(key).ok().map(|known| self.chains[known].first)
    }

    /// Returns the index of the next row with the same key as row `n`.
    pub(super) fn after(&self, n: usize) -> Option<usize> {
        Some(self.next[n]).filter(|next| *next != END)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.chains.len()).map(|n| self.keys.key(n))
    }

    /// Returns all rows in insertion order.
    pub(super) fn into_batches(self) -> VecDeque<RowBatch> {
        self.rows.into()
    }

    /// Empties the table, and returns its rows in insertion order with their keys. Their memory no longer counts toward the budget.
    pub(super) fn drain(&mut self) -> (Vec<RowBatch>, RowKeys) {
        let mut numbers = vec![END; self.len()];
        for (key, chain) in self.chains.iter().enumerate() {
            std::iter::successors(Some(chain.first), |n| self.after(*n)).for_each(|n| numbers[n] = key);
        }
        self.budget.release(std::mem::take(&mut self.bytes));
        (self.next, self.chains) = (Vec::new(), Vec::new());
        (std::mem::take(&mut self.rows), RowKeys { keys: std::mem::take(&mut self.keys), numbers })
    }
}

/// The keys of the rows that were removed from a hash table.
pub(super) struct RowKeys {
    keys: KeyIndex,
    /// For each row, the number of its key, or [`END`].
    numbers: Vec<usize>,
}

impl RowKeys {
    /// Returns the key of the row that had the index `n`. It is empty for a row without a key.
    pub(super) fn of(&self, n: usize) -> &[u8] {
        match self.numbers[n] {
            END => &[],
            number => self.keys.key(number),
        }
    }
}
