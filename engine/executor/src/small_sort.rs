//! In-memory sort for small inputs. Rows with equal keys are returned in the order that PostgreSQL's quicksort and top-N heapsort
//! produce, because applications rely on it even though ORDER BY does not guarantee it.

use std::cmp::Ordering;

use sextant_values::Datum;

use super::spill::row_size;

/// An input with more rows than this uses the general sorter instead.
const ROWS: usize = 4096;
/// An input with more bytes than this uses the general sorter instead.
const BYTES: usize = 1 << 20;

/// An encoded sort key and its row.
pub(super) type Entry = (Vec<u8>, Vec<Datum>);

/// A sorter for small inputs that orders ties as PostgreSQL does.
pub(super) struct SmallSorter {
    entries: Vec<Entry>,
    /// The number of leading rows that the caller needs.
    keep: usize,
    /// Whether `entries` is a max-heap of at most `keep` entries.
    is_heap: bool,
    bytes: usize,
    bytes_most: usize,
}

impl SmallSorter {
    /// Creates a sorter that returns the first `keep` rows and uses at most `memory` bytes.
    pub(super) fn new(keep: usize, memory: usize) -> SmallSorter {
        SmallSorter { entries: Vec::new(), keep, is_heap: false, bytes: 0, bytes_most: memory.min(BYTES) }
    }

    /// Adds a row. Returns false if the input has become too large, in which case the caller must move [`SmallSorter::into_unsorted`] to the general
    /// sorter.
    pub(super) fn push(&mut self, key: Vec<u8>, row: Vec<Datum>) -> bool {
        if self.is_heap {
            if key < self.entries[0].0 {
                self.bytes += row_size(&row);
                self.bytes -= row_size(&self.entries[0].1);
                self.replace_top((key, row));
            }
            return self.bytes <= self.bytes_most;
        }
        self.bytes += row_size(&row);
        self.entries.push((key, row));
        if self.keep > 0 && self.entries.len() / 2 >= self.keep && self.entries.len() > self.keep * 2 {
            self.become_heap();
        }
        self.entries.len() <= ROWS && self.bytes <= self.bytes_most
    }

    /// Whether a row with this key cannot be among the first rows.
    pub(super) fn discards(&self, key: &[u8]) -> bool {
        self.is_heap && key >= self.entries[0].0.as_slice()
    }

    /// Returns the greatest retained row, once the sorter has switched to a top-N heap.
    pub(super) fn last_kept(&self) -> Option<&[Datum]> {
        self.entries.first().filter(|_| self.is_heap).map(|(_, row)| row.as_slice())
    }

    /// Returns all entries, unsorted.
    pub(super) fn into_unsorted(self) -> Vec<Entry> {
        self.entries
    }

    /// Returns the entries in key order.
    pub(super) fn sorted(mut self) -> Vec<Entry> {
        if !self.is_heap {
            sort(&mut self.entries, &|a, b| a.0.cmp(&b.0));
            self.entries.truncate(self.keep);
            return self.entries;
        }
        let mut sorted = Vec::with_capacity(self.entries.len());
        while let Some(last) = self.entries.pop() {
            if self.entries.is_empty() {
                sorted.push(last);
            } else {
                sorted.push(self.replace_top(last));
            }
        }
        sorted.reverse();
        sorted
    }

    fn become_heap(&mut self) {
        self.is_heap = true;
        let entries = std::mem::take(&mut self.entries);
        for entry in entries {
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

    fn shown(entries: Vec<Entry>) -> Vec<i64> {
        entries.into_iter().filter_map(|(_, row)| row[0].as_i64()).collect()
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
            assert!(few.push(vec![n], row(i32::from(n))));
        }
        assert_eq!(few.last_kept(), Some(&row(2)[..]));
        assert_eq!(shown(few.sorted()), [0, 1, 2]);
    }

    /// Compares with PostgreSQL's result for `SELECT n FROM generate_series(0, 9) n ORDER BY n % 4`, with and without LIMIT 3.
    #[test]
    fn equal_rows_are_where_postgresql_has_them() {
        let sorted = |keep| {
            let mut few = SmallSorter::new(keep, usize::MAX);
            (0..10_u8).for_each(|n| assert!(few.push(vec![n % 4], row(i32::from(n)))));
            shown(few.sorted())
        };
        assert_eq!(sorted(usize::MAX), [8, 4, 0, 9, 1, 5, 6, 2, 7, 3]);
        assert_eq!(sorted(3), [0, 4, 8]);
    }
}
