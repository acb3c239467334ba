//! Locates a page's records in memory: in the log cache, in a materializer batch, or in buffers read for this page. Each buffer is
//! referenced once, not once per record.

use bytes::Bytes;

use crate::core::{LogAddress, PendingRecord};
use crate::log::LogCache;

use super::record_readback::PageRecords;

/// The bytes of a page's records, in apply order. Some may be missing. Records read from disk are not verified yet, while those
/// from the log cache were verified on arrival.
#[derive(Debug)]
pub(super) struct Records {
    held: Vec<Bytes>,
    places: Vec<Option<Place>>,
}

/// The prefetch distance in records, chosen to cover memory latency.
const AHEAD: usize = 6;
/// The CPU cache line size in bytes.
const LINE: usize = 64;
/// The number of cache lines to prefetch per record. The hardware prefetcher handles the rest.
const LINES: usize = 4;

/// Prefetches `bytes` into the CPU cache. A page's records are scattered in the log, so each would otherwise be a cache miss.
fn prefetch(bytes: &[u8]) {
    #[cfg(target_arch = "x86_64")]
    for line in bytes.chunks(LINE).take(LINES) {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: a prefetch does not dereference its pointer, so any address is valid.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(line.as_ptr().cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = (bytes, LINE, LINES);
}

/// The location of one record: the index of its buffer and its offset.
#[derive(Debug, Clone, Copy)]
struct Place {
    held: u32,
    start: u32,
    /// Whether the record has stayed in memory since its checksum was verified.
    checked: bool,
}

/// A write group from the log cache that `Records` holds a reference to.
struct Group {
    held: u32,
    start: LogAddress,
    len: u64,
}

impl Group {
    fn place(&self, record: &PendingRecord) -> Option<Place> {
        let start = record.address().0.checked_sub(self.start.0)?;
        (start + u64::from(record.len) <= self.len).then_some(Place {
            held: self.held,
            start: start as u32,
            checked: true,
        })
    }
}

impl Records {
    /// Collects the records of `wanted` that are already in memory.
    pub(super) fn in_memory(
        wanted: &[PendingRecord],
        read_back: Option<&PageRecords>,
        cache: &LogCache,
    ) -> Records {
        let mut records = Records { held: Vec::new(), places: Vec::with_capacity(wanted.len()) };
        let mut read_back =
            read_back.map(|read_back| (records.hold(read_back.bytes().clone()), read_back, 0));
        let mut group: Option<Group> = None;
        for record in wanted {
            let found = read_back.as_mut().and_then(|(held, read_back, next)| {
                let start = read_back.find(record, next)?;
                Some(Place { held: *held, start, checked: false })
            });
            let found = found.or_else(|| group.as_ref().and_then(|group| group.place(record)));
            let found = found.or_else(|| {
                let (start, bytes) = cache.group(record.address())?;
                let next = Group { held: records.hold(bytes.clone()), start, len: bytes.len() as u64 };
                group.insert(next).place(record)
            });
            records.places.push(found);
        }
        records
    }

    fn hold(&mut self, bytes: Bytes) -> u32 {
        self.held.push(bytes);
        self.held.len() as u32 - 1
    }

    /// Returns the indexes of the records that are not in memory.
    pub(super) fn missing(&self) -> Vec<usize> {
        (0..self.places.len()).filter(|n| self.places[*n].is_none()).collect()
    }

    /// Adds records that were read from disk. `bytes` must start at the first of them.
    pub(super) fn put<'a>(
        &mut self,
        some: impl IntoIterator<Item = (usize, &'a PendingRecord)>,
        bytes: Bytes,
    ) {
        let held = self.hold(bytes);
        let mut first = None;
        for (n, record) in some {
            let start = (record.address().0 - first.get_or_insert(record.address()).0) as u32;
            self.places[n] = Some(Place { held, start, checked: false });
        }
    }

    fn bytes(&self, n: usize, record: &PendingRecord) -> Option<(&[u8], bool)> {
        let place = (*self.places.get(n)?)?;
        let start = place.start as usize;
        let bytes = self.held[place.held as usize].get(start..start + record.len as usize)?;
        Some((bytes, place.checked))
    }

    /// Returns the bytes of `wanted[n]` if they are present and verified. Also prefetches a later record, for in-order access.
    pub(super) fn checked(&self, n: usize, wanted: &[PendingRecord]) -> Option<&[u8]> {
        if let Some(later) = wanted.get(n + AHEAD) {
            prefetch(self.bytes(n + AHEAD, later).unwrap_or_default().0);
        }
        let record = wanted.get(n)?;
        let (bytes, checked) = self.bytes(n, record)?;
        (checked || crc32c::crc32c(bytes) == record.crc).then_some(bytes)
    }

    /// Returns the indexes of the records that are missing or fail their checksum.
    pub(super) fn wrong(&self, wanted: &[PendingRecord]) -> Vec<usize> {
        (0..wanted.len()).filter(|n| self.checked(*n, wanted).is_none()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pages::record_readback::PageRecordsBuilder;
    use crate::testing::record_at;

    fn record(file: u32, at: u32, bytes: &str) -> PendingRecord {
        PendingRecord { crc: crc32c::crc32c(bytes.as_bytes()), ..record_at(file, at, bytes.len() as u32) }
    }

    #[test]
    fn records_are_found_wherever_they_are_and_not_trusted_once_they_left_memory() {
        let wanted = [
            record(1, 100, "brought"),
            record(1, 5000, "on disk"),
            record(1, 5100, "behind it"),
            record(2, 101, "cached"),
            record(2, 107, "too"),
            record(2, 110, "over the end"),
            record(3, 50, "next group"),
            record(4, 90, "damaged"),
        ];
        let mut gathering = PageRecordsBuilder::with_capacity(1, 7);
        gathering.push(wanted[0].address(), b"brought");
        let read_back = gathering.finish();
        let mut cache = LogCache::new(100);
        cache.insert(LogAddress::new(2, 100), Bytes::from_static(b"-cachedtooover"));
        cache.insert(LogAddress::new(3, 50), Bytes::from_static(b"next group"));
        let mut records = Records::in_memory(&wanted, Some(&read_back), &cache);
        assert_eq!(records.missing(), [1, 2, 5, 7]);
        assert_eq!(records.held.len(), 3 + 2, "a group again where one looks behind its end");
        let mut read = vec![0; 109];
        read[..7].copy_from_slice(b"on disk");
        read[100..].copy_from_slice(b"behind it");
        records.put([(1, &wanted[1]), (2, &wanted[2])], Bytes::from(read));
        records.put([(7, &wanted[7])], Bytes::from_static(b"damageD"));
        assert_eq!(records.missing(), [5]);
        assert_eq!(records.wrong(&wanted), [5, 7]);
        let bytes =
            |n: usize| records.checked(n, &wanted).map(|bytes| std::str::from_utf8(bytes).expect("text"));
        assert_eq!(
            [0, 1, 2, 3, 4, 6].map(bytes),
            ["brought", "on disk", "behind it", "cached", "too", "next group"].map(Some)
        );
        records.put([(7, &wanted[7])], Bytes::from_static(b"damaged"));
        assert_eq!(records.wrong(&wanted), [5]);
    }
}
