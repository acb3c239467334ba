//! In-memory sort for small inputs. Rows with equal keys are returned in the order that PostgreSQL's quicksort and top-N heapsort
//! produce, because applications rely on it even though ORDER BY does not guarantee it.

use std::cmp::Ordering;

use sextant_catalog::RowBatch;
use sextant_values::Datum;

use super::spill::row_size;

/// An input with more rows than this uses the general sorter instead.
const ROWS: usize = 4096;
/// An input with more bytes than this uses the general sorter instead.
const BYTES: usize = 1 << 20;

/// An encoded sort key and its row, in the heap of a top-N sort.
type Entry = (Vec<u8>, Vec<Datum>);

/// A sorter for small inputs that orders ties as PostgreSQL does.
pub(super) struct SmallSorter {
    /// The rows in the order of their arrival, until there is a heap.
    rows: RowBatch,
    /// Their encoded keys.
    keys: Vec<u8>,
    places: Vec<Place>,
    /// A max-heap of `keep` entries, once the input has many more rows than that.
    entries: Vec<Entry>,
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
            entries: Vec::new(),
            keep,
            bytes: 0,
            bytes_most: memory.min(BYTES),
        }
    }

    /// Takes row `n` of a batch. Returns false if the input has become too large, in which case the caller must move
    /// [`SmallSorter::unsorted`] to the general sorter.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], batch: &mut RowBatch, n: usize) -> bool {
        let Some((greatest, row)) = self.entries.first() else { return self.append(key, batch, n) };
        if key < greatest.as_slice() {
            self.bytes = self.bytes + row_size(batch.row(n)) - row_size(row);
            self.replace_top((key.to_vec(), batch.take_row(n)));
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
        let (mut prefix, len) = ([0; size_of::<u128>()], key.len().min(size_of::<u128>()));
        prefix[..len].copy_from_slice(&key[..len]);
        self.places.push(Place {
            prefix: u128::from_be_bytes(prefix),
            start: self.keys.len(),
            len: key.len() as u32,
            row: self.rows.len() as u32,
        });
        self.keys.extend_from_slice(key);
        self.bytes += row_size(batch.row(n));
        batch.move_row(n, &mut self.rows);
        if self.keep > 0 && self.places.len() > self.keep.saturating_mul(2) {
            self.become_heap();
        }
        self.places.len() <= ROWS && self.bytes <= self.bytes_most
    }

    /// Returns the greatest retained row, once the sorter has switched to a top-N heap.
    pub(super) fn last_kept(&self) -> Option<&[Datum]> {
        self.entries.first().map(|(_, row)| row.as_slice())
    }

    /// Returns the number of rows that the sorter holds.
    pub(super) fn count(&self) -> usize {
        self.places.len() + self.entries.len()
    }

    /// Returns the key and the values of one of those rows.
    pub(super) fn unsorted(&self, n: usize) -> (&[u8], &[Datum]) {
        match self.entries.get(n) {
            Some((key, row)) => (key.as_slice(), row.as_slice()),
            None => (self.places[n].key(&self.keys), self.rows.row(n)),
        }
    }

    /// Returns the rows in key order.
    pub(super) fn sorted(mut self) -> SortedRows {
        let Some(width) = self.last_kept().map(<[Datum]>::len) else {
            sort(&mut self.places, &|a: &Place, b: &Place| a.compare(b, &self.keys));
            let order: Vec<u32> = self.places.iter().take(self.keep).map(|place| place.row).collect();
            return SortedRows { rows: self.rows, order: order.into_iter() };
        };
        let mut rows = RowBatch::new(width);
        rows.reserve(self.entries.len());
        while let Some(last) = self.entries.pop() {
            rows.push(if self.entries.is_empty() { last.1 } else { self.replace_top(last).1 });
        }
        let order: Vec<u32> = (0..rows.len() as u32).rev().collect();
        SortedRows { rows, order: order.into_iter() }
    }

    fn become_heap(&mut self) {
        let (keys, rows) = (std::mem::take(&mut self.keys), std::mem::take(&mut self.rows));
        for (place, row) in std::mem::take(&mut self.places).iter().zip(rows.into_rows()) {
            let entry = (place.key(&keys).to_vec(), row);
            if self.entries.len() < self.keep {
                self.insert(entry);
            } else if entry.0 < self.entries[0].0 {
                self.replace_top(entry);
            }
        }
        self.bytes = self.entries.iter().map(|(_, row)| row_size(row)).sum();
    }

    fn insert(&mut self, entry: Entry) {
        let mut at = self.entries.len();
        self.entries.push(entry);
        while at > 0 {
            let parent = (at - 1) / 2;
            if self.entries[parent].0 >= self.entries[at].0 {
                break;
            }
            self.entries.swap(parent, at);
            at = parent;
        }
    }

    /// Replaces the greatest entry of the heap and returns it.
    fn replace_top(&mut self, entry: Entry) -> Entry {
        let before = std::mem::replace(&mut self.entries[0], entry);
        let (mut at, count) = (0, self.entries.len());
        loop {
            let mut child = 2 * at + 1;
            if child >= count {
                break;
            }
            if child + 1 < count && self.entries[child + 1].0 > self.entries[child].0 {
                child += 1;
            }
            if self.entries[child].0 <= self.entries[at].0 {
                break;
            }
            self.entries.swap(at, child);
            at = child;
        }
        before
    }
}

/// Sorts with PostgreSQL's variant of the Bentley-McIlroy quicksort, which leaves presorted input unchanged and uses insertion
/// sort for short slices.
fn sort<T>(mut all: &mut [T], compare: &impl Fn(&T, &T) -> Ordering) {
    loop {
        let count = all.len();
        if count < 7 {
            for n in 1..count {
                let mut at = n;
                while at > 0 && compare(&all[at - 1], &all[at]) == Ordering::Greater {
                    all.swap(at - 1, at);
                    at -= 1;
                }
            }
            return;
        }
        if all.windows(2).all(|pair| compare(&pair[0], &pair[1]) != Ordering::Greater) {
            return;
        }
        let (less, greater) = divide(all, compare);
        let (left, right) = std::mem::take(&mut all).split_at_mut(count - greater);
        let left = &mut left[..less];
        let (short, long) = if less <= greater { (left, right) } else { (right, left) };
        if short.len() > 1 {
            sort(short, compare);
        }
        if long.len() <= 1 {
            return;
        }
        all = long;
    }
}

/// Returns the index of the median of three entries.
fn median<T>(all: &[T], [a, b, c]: [usize; 3], compare: &impl Fn(&T, &T) -> Ordering) -> usize {
    let is = |a: usize, b: usize, wanted| compare(&all[a], &all[b]) == wanted;
    let (least, greatest) = (Ordering::Less, Ordering::Greater);
    if is(a, b, least) {
        return if is(b, c, least) {
            b
        } else if is(a, c, least) {
            c
        } else {
            a
        };
    }
    if is(b, c, greatest) {
        b
    } else if is(a, c, least) {
        a
    } else {
        c
    }
}

/// Partitions the slice around a pivot into lesser, equal and greater entries. Returns the counts of lesser and greater entries.
fn divide<T>(all: &mut [T], compare: &impl Fn(&T, &T) -> Ordering) -> (usize, usize) {
    let count = all.len();
    let mut pivot = count / 2;
    if count > 7 {
        let (mut first, mut last) = (0, count - 1);
        if count > 40 {
            let step = count / 8;
            first = median(all, [first, first + step, first + 2 * step], compare);
            pivot = median(all, [pivot - step, pivot, pivot + step], compare);
            last = median(all, [last - 2 * step, last - step, last], compare);
        }
        pivot = median(all, [first, pivot, last], compare);
    }
    all.swap(0, pivot);
    // Entries equal to the pivot collect at both ends: before `equal` and after `equal_from`.
    let (mut equal, mut at, mut until, mut equal_from) = (1, 1, count - 1, count - 1);
    loop {
        while at <= until {
            match compare(&all[at], &all[0]) {
                Ordering::Greater => break,
                Ordering::Equal => {
                    all.swap(equal, at);
                    equal += 1;
                }
                Ordering::Less => {}
            }
            at += 1;
        }
        while at <= until {
            match compare(&all[until], &all[0]) {
                Ordering::Less => break,
                Ordering::Equal => {
                    all.swap(until, equal_from);
                    equal_from -= 1;
                }
                Ordering::Greater => {}
            }
            until -= 1;
        }
        if at > until {
            break;
        }
        all.swap(at, until);
        at += 1;
        until -= 1;
    }
    let (less, greater) = (at - equal, equal_from - until);
    let moved = equal.min(less);
    (0..moved).for_each(|n| all.swap(n, at - moved + n));
    let moved = greater.min(count - 1 - equal_from);
    (0..moved).for_each(|n| all.swap(at + n, count - moved + n));
    (less, greater)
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
    fn entries_come_in_order() {
        for count in [0, 1, 6, 7, 8, 41, 500] {
            let mut all: Vec<u32> = (0..count).map(|n: u32| n.wrapping_mul(2_654_435_761) % 97).collect();
            let mut wanted = all.clone();
            wanted.sort_unstable();
            sort(&mut all, &u32::cmp);
            assert_eq!(all, wanted);
        }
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

    /// Compares with PostgreSQL's result for `SELECT n FROM generate_series(0, 9) n ORDER BY n % 4`, with and without LIMIT 3.
    #[test]
    fn equal_rows_are_where_postgresql_has_them() {
        let sorted = |keep| {
            let mut few = SmallSorter::new(keep, usize::MAX);
            (0..10_u8).for_each(|n| push(&mut few, n % 4, n));
            shown(few.sorted())
        };
        assert_eq!(sorted(usize::MAX), [8, 4, 0, 9, 1, 5, 6, 2, 7, 3]);
        assert_eq!(sorted(3), [0, 4, 8]);
    }
}
