//! The in-memory hash table of a join. Rows with equal keys are returned in insertion order.

use std::collections::hash_map::{Entry, IntoIter};
use std::collections::{HashMap, VecDeque};

use foldhash::fast::RandomState;
use sextant_catalog::RowBatch;
use sextant_tables::spill::Budget;
use sextant_values::Datum;

use crate::node::BATCH;
use crate::spill::row_size;

/// The memory overhead per row, in bytes: a link to the next row and a match flag.
const ROW: usize = 16;
/// The memory overhead per key, in bytes: its entry in a hash table that may be half empty.
const KEY: usize = 80;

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
    rows: Vec<Vec<Datum>>,
    /// For each row, the index of the next row with the same key.
    next: Vec<usize>,
    chains: HashMap<Vec<u8>, Chain, RandomState>,
    pub(super) budget: Budget,
}

impl Table {
    pub(super) fn new(budget: Budget) -> Table {
        Table { rows: Vec::new(), next: Vec::new(), chains: HashMap::default(), budget }
    }

    /// Adds a row. A row without a key is stored, but no lookup finds it.
    pub(super) fn push(&mut self, key: Option<Vec<u8>>, row: Vec<Datum>) {
        let n = self.rows.len();
        let mut bytes = row_size(&row) + ROW;
        if let Some(key) = key {
            match self.chains.entry(key) {
                Entry::Occupied(mut chain) => {
                    self.next[chain.get().last] = n;
                    chain.get_mut().last = n;
                }
                Entry::Vacant(slot) => {
                    bytes += slot.key().len() + KEY;
                    slot.insert(Chain { first: n, last: n });
                }
            }
        }
        self.budget.charge(bytes);
        self.rows.push(row);
        self.next.push(END);
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn row(&self, n: usize) -> &[Datum] {
        &self.rows[n]
    }

    /// Returns the index of the first row with this key.
    pub(super) fn first(&self, key: &[u8]) -> Option<usize> {
        self.chains.get(key).map(|chain| chain.first)
    }

    /// Returns the index of the next row with the same key as row `n`.
    pub(super) fn after(&self, n: usize) -> Option<usize> {
        Some(self.next[n]).filter(|next| *next != END)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.chains.keys().map(Vec::as_slice)
    }

    /// Returns all rows, which have `width` columns, in insertion order.
    pub(super) fn into_batches(self, width: usize) -> VecDeque<RowBatch> {
        let mut batches = VecDeque::new();
        for (n, row) in self.rows.into_iter().enumerate() {
            if n.is_multiple_of(BATCH) {
                batches.push_back(RowBatch::new(width));
            }
            batches[n / BATCH].push(row);
        }
        batches
    }

    /// Empties the table and returns a reader of the rows that have keys.
    pub(super) fn drain(&mut self) -> Drain {
        Drain {
            chains: std::mem::take(&mut self.chains).into_iter(),
            rows: std::mem::take(&mut self.rows),
            next: std::mem::take(&mut self.next),
            key: Vec::new(),
            at: END,
        }
    }
}

/// The rows removed from a hash table, grouped by key.
pub(super) struct Drain {
    chains: IntoIter<Vec<u8>, Chain>,
    rows: Vec<Vec<Datum>>,
    next: Vec<usize>,
    key: Vec<u8>,
    at: usize,
}

impl Drain {
    /// Returns the next row with its key, and releases its memory from `budget`.
    pub(super) fn next(&mut self, budget: &mut Budget) -> Option<(&[u8], Vec<Datum>)> {
        if self.at == END {
            let (key, chain) = self.chains.next()?;
            budget.release(key.len() + KEY);
            (self.key, self.at) = (key, chain.first);
        }
        let row = std::mem::take(&mut self.rows[self.at]);
        budget.release(row_size(&row) + ROW);
        self.at = self.next[self.at];
        Some((&self.key, row))
    }
}
