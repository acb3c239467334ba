//! In-memory sort for small inputs, and for the first few rows of large ones. Rows with equal keys keep their input order, as
//! they do in the general sorter.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use sextant_catalog::RowBatch;
use sextant_values::Datum;

use super::spill::row_size;

/// An input with more rows than this uses the general sorter instead.
const ROWS: usize = 4096;
/// An input with more bytes than this uses the general sorter instead.
const BYTES: usize = 1 << 20;

/// A row in the heap of a top-N sort. Entries are ordered by key, and then by arrival.
struct Entry {
    key: Vec<u8>,
    arrival: u64,
    row: Vec<Datum>,
}

impl Ord for Entry {
    fn cmp(&self, other: &Entry) -> Ordering {
        self.key.cmp(&other.key).then(self.arrival.cmp(&other.arrival))
    }
}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Entry) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Entry) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Entry {}

/// A stable sorter that moves rows instead of encoding them.
pub(super) struct SmallSorter {
    /// The rows in the order of their arrival, until there is a heap.
    rows: RowBatch,
    /// Their encoded keys.
    keys: Vec<u8>,
    places: Vec<Place>,
    /// The `keep` least rows, once the input has many more than that.
    heap: BinaryHeap<Entry>,
    /// The arrival number of the newest entry of the heap.
    arrivals: u64,
    /// The number of leading rows that the caller needs.
    keep: usize,
    bytes: usize,
    bytes_most: usize,
}

/// The place of a row and of its key.
struct Place {
    /// The first bytes of the key, padded with zeros. They decide most comparisons.
    prefix: u128,
    start: usize,
    len: u32,
    row: u32,
}

impl Place {
    /// Appends `key` to `keys`, and returns its place.
    #[inline]
    fn new(key: &[u8], keys: &mut Vec<u8>, row: usize) -> Place {
        let (mut prefix, len) = ([0; size_of::<u128>()], key.len().min(size_of::<u128>()));
        prefix[..len].copy_from_slice(&key[..len]);
        let start = keys.len();
        keys.extend_from_slice(key);
        Place { prefix: u128::from_be_bytes(prefix), start, len: key.len() as u32, row: row as u32 }
    }

    #[inline]
    fn key<'k>(&self, keys: &'k [u8]) -> &'k [u8] {
        &keys[self.start..][..self.len as usize]
    }

    #[inline]
    fn compare(&self, other: &Place, keys: &[u8]) -> Ordering {
        self.prefix.cmp(&other.prefix).then_with(|| {
            match self.len.min(other.len) as usize > size_of::<u128>() {
                true => self.key(keys).cmp(other.key(keys)),
                false => self.len.cmp(&other.len),
            }
        })
    }
}

/// The output of a [`SmallSorter`].
pub(super) struct SortedRows {
    rows: RowBatch,
    /// The positions of the remaining rows, in order.
    order: std::vec::IntoIter<u32>,
}

impl SortedRows {
    pub(super) fn is_empty(&self) -> bool {
        self.order.as_slice().is_empty()
    }

    /// Appends at most `most` of the next rows to `out`.
    pub(super) fn move_to(&mut self, out: &mut RowBatch, most: usize) {
        out.reserve(self.order.len().min(most));
        self.order.by_ref().take(most).for_each(|n| self.rows.move_row(n as usize, out));
    }
}

impl SmallSorter {
    /// Creates a sorter that returns the first `keep` rows and uses at most `memory` bytes.
    pub(super) fn new(keep: usize, memory: usize) -> SmallSorter {
        SmallSorter {
            rows: RowBatch::new(0),
            keys: Vec::new(),
            places: Vec::new(),
            heap: BinaryHeap::new(),
            arrivals: 0,
            keep,
            bytes: 0,
            bytes_most: memory.min(BYTES),
        }
    }

    /// Takes row `n` of a batch. Returns false if the input has become too large, in which case the caller must move
    /// [`SmallSorter::unsorted`] to the general sorter.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], batch: &mut RowBatch, n: usize) -> bool {
        if self.heap.is_empty() {
            return self.append(key, batch, n);
        }
        if let Some(mut greatest) = self.heap.peek_mut()
            && key < greatest.key.as_slice()
        {
            self.bytes = self.bytes + row_size(batch.row(n)) - row_size(&greatest.row);
            self.arrivals += 1;
            *greatest = Entry { key: key.to_vec(), arrival: self.arrivals, row: batch.take_row(n) };
        }
        self.bytes <= self.bytes_most
    }

    fn append(&mut self, key: &[u8], batch: &mut RowBatch, n: usize) -> bool {
        if self.places.is_empty() {
            let expected = (batch.len() - n).min(self.keep.saturating_mul(2).saturating_add(1));
            self.rows = RowBatch::new(batch.width());
            self.rows.reserve(expected);
            self.places.reserve(expected);
        }
        self.places.push(Place::new(key, &mut self.keys, self.rows.len()));
        self.bytes += row_size(batch.row(n));
        batch.move_row(n, &mut self.rows);
        if self.keep > 0 && self.places.len() > self.keep.saturating_mul(2) {
            self.become_heap();
        }
        self.places.len() <= ROWS && self.bytes <= self.bytes_most
    }

    /// Returns the greatest retained row, once the sorter has switched to a top-N heap.
    pub(super) fn last_kept(&self) -> Option<&[Datum]> {
        self.heap.peek().map(|entry| entry.row.as_slice())
    }

    /// Ends the input, and returns the keys and rows that the sorter holds. Those with equal keys are in input order.
    pub(super) fn unsorted(&mut self) -> impl Iterator<Item = (&[u8], &[Datum])> + Send {
        self.leave_heap();
        let (keys, rows) = (&self.keys, &self.rows);
        self.places.iter().map(move |place| (place.key(keys), rows.row(place.row as usize)))
    }

    /// Returns the rows in key order.
    pub(super) fn sorted(mut self) -> SortedRows {
        self.leave_heap();
        self.sort_places();
        let order: Vec<u32> = self.places.iter().map(|place| place.row).collect();
        SortedRows { rows: self.rows, order: order.into_iter() }
    }

    /// Sorts the places, and drops those after the first `keep`.
    fn sort_places(&mut self) {
        self.places.sort_by(|a, b| a.compare(b, &self.keys));
        self.places.truncate(self.keep);
    }

    fn become_heap(&mut self) {
        self.sort_places();
        let (keys, mut rows) = (std::mem::take(&mut self.keys), std::mem::take(&mut self.rows));
        self.arrivals = rows.len() as u64;
        let entry = |place: Place| Entry {
            key: place.key(&keys).to_vec(),
            arrival: place.row.into(),
            row: rows.take_row(place.row as usize),
        };
        self.heap = std::mem::take(&mut self.places).into_iter().map(entry).collect();
        self.bytes = self.heap.iter().map(|entry| row_size(&entry.row)).sum();
    }

    /// Moves the entries of the heap, if there is one, back to `rows`, in order.
    fn leave_heap(&mut self) {
        let Some(width) = self.last_kept().map(<[Datum]>::len) else { return };
        self.rows = RowBatch::new(width);
        self.rows.reserve(self.heap.len());
        for entry in std::mem::take(&mut self.heap).into_sorted_vec() {
            self.places.push(Place::new(&entry.key, &mut self.keys, self.rows.len()));
            self.rows.push(entry.row);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(n: i32) -> Vec<Datum> {
        vec![Datum::Int4(n)]
    }

    fn push(few: &mut SmallSorter, key: u8, n: u8) {
        assert!(few.push(&[key], &mut RowBatch::from_row(row(n.into())), 0));
    }

    fn shown(mut sorted: SortedRows) -> Vec<i64> {
        let mut out = RowBatch::new(1);
        sorted.move_to(&mut out, ROWS);
        out.rows().filter_map(|row| row[0].as_i64()).collect()
    }

    #[test]
    fn the_first_of_many_are_kept() {
        let mut few = SmallSorter::new(3, usize::MAX);
        for n in (0..50_u16).map(|n| (n * 7 % 50) as u8) {
            push(&mut few, n, n);
        }
        assert_eq!(few.last_kept(), Some(&row(2)[..]));
        assert_eq!(shown(few.sorted()), [0, 1, 2]);
    }

    fn with_ties(keep: usize) -> SmallSorter {
        let mut few = SmallSorter::new(keep, usize::MAX);
        (0..100_u8).for_each(|n| push(&mut few, 6 - n % 7, n));
        few
    }

    #[test]
    fn ties_keep_their_input_order_under_any_limit() {
        let mut all: Vec<i64> = (0..100).collect();
        all.sort_by_key(|n| 6 - n % 7);
        for keep in 0..=100 {
            assert_eq!(shown(with_ties(keep).sorted()), all[..keep]);
        }
    }

    #[test]
    fn a_heap_hands_ties_over_in_input_order() {
        let rows: Vec<_> = with_ties(5).unsorted().filter_map(|(_, row)| row[0].as_i64()).collect();
        assert_eq!(rows, [6, 13, 20, 27, 34]);
    }
}
