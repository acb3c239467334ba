//! One page's records, read back from the log for materialization. They are scattered in the log, and are stored here contiguously
//! in apply order for cache locality.

use bytes::Bytes;

use crate::core::{LogAddress, PendingRecord};

/// One page's records in a contiguous buffer, indexed by log address.
#[derive(Debug, Default)]
pub(crate) struct PageRecords {
    bytes: Bytes,
    /// Each record's log address, in ascending order, and its offset in `bytes`.
    places: Vec<(LogAddress, u32)>,
}

impl PageRecords {
    /// Returns the buffer that holds all the records.
    pub(super) fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Returns the record's offset in the buffer, if present. `next` is a search hint, and is set to the index after the match.
    pub(super) fn find(&self, record: &PendingRecord, next: &mut usize) -> Option<u32> {
        let at = record.address();
        let found = match self.places.get(*next) {
            Some(place) if place.0 == at => *next,
            _ => self.places.binary_search_by_key(&at, |place| place.0).ok()?,
        };
        *next = found + 1;
        Some(self.places[found].1)
    }
}

/// A builder for `PageRecords`.
#[derive(Debug, Default)]
pub(super) struct PageRecordsBuilder {
    bytes: Vec<u8>,
    places: Vec<(LogAddress, u32)>,
}

impl PageRecordsBuilder {
    /// Creates a builder with capacity for `records` records and `bytes` bytes.
    pub(super) fn with_capacity(records: usize, bytes: usize) -> PageRecordsBuilder {
        PageRecordsBuilder { bytes: Vec::with_capacity(bytes), places: Vec::with_capacity(records) }
    }

    /// Adds a record. Any order works, but log order is fastest.
    pub(super) fn push(&mut self, at: LogAddress, record: &[u8]) {
        self.places.push((at, self.bytes.len() as u32));
        self.bytes.extend_from_slice(record);
    }

    pub(super) fn finish(mut self) -> PageRecords {
        // The input consists of a few sorted runs, which the stable sort merges.
        self.places.sort_by_key(|place| place.0);
        PageRecords { bytes: Bytes::from(self.bytes), places: self.places }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::record_at as record;

    #[test]
    fn each_is_found_whatever_was_asked_for_before() {
        let records = [record(1, 100, 3), record(1, 700, 0), record(2, 50, 2), record(3, 60, 4)];
        let mut gathering = PageRecordsBuilder::with_capacity(4, 9);
        for n in [2, 3, 0, 1] {
            gathering.push(records[n].address(), ["abc", "", "de", "fghi"][n].as_bytes());
        }
        let page = gathering.finish();
        for order in [[0, 1, 2, 3], [3, 2, 1, 0], [1, 1, 3, 0]] {
            let mut next = 0;
            let found = order.map(|n| page.find(&records[n], &mut next).expect("it is here"));
            assert_eq!(found, order.map(|n| [6, 9, 0, 2][n]));
        }
        let mut next = 4;
        assert_eq!(page.find(&record(1, 101, 1), &mut next), None);
        assert_eq!(page.find(&records[2], &mut next), Some(0));
        assert_eq!(&page.bytes()[..], b"defghiabc");
    }
}
