//! The positions of the records in a batch under construction. A writer places its records under a lock, and encodes them later.

use crate::Lsn;
use crate::batch::BATCH_HEADER_SIZE;
use crate::mtr::PageChange;
use crate::record::{RecordHead, RecordLinks};

/// The size and the LSNs of a batch, without its bytes.
#[derive(Debug, Clone, Copy)]
pub struct BatchLayout {
    /// The size in bytes, including the header.
    pub(crate) bytes: usize,
    pub(crate) records: u32,
    pub(crate) prev_pg: Lsn,
    pub(crate) first: Lsn,
    pub(crate) last: Lsn,
    /// The offset of the last record.
    pub(crate) last_at: usize,
}

impl Default for BatchLayout {
    fn default() -> BatchLayout {
        let zero = Lsn::ZERO;
        BatchLayout {
            bytes: BATCH_HEADER_SIZE,
            records: 0,
            prev_pg: zero,
            first: zero,
            last: zero,
            last_at: 0,
        }
    }
}

impl BatchLayout {
    /// Returns the size in bytes, including the header.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Places the record for `change` at the end of the batch.
    #[inline]
    pub fn place(&mut self, links: RecordLinks, change: &PageChange) -> RecordSlot {
        if self.records == 0 {
            (self.first, self.prev_pg, self.last) = (links.lsn, links.prev_pg, links.lsn);
        }
        let slot = RecordSlot { head: RecordHead::new(links, self.last, change), at: self.bytes };
        (self.last, self.last_at) = (links.lsn, self.bytes);
        self.bytes += slot.bytes();
        self.records += 1;
        slot
    }
}

/// The place of one record in its batch.
#[derive(Debug, Clone, Copy)]
pub struct RecordSlot {
    head: RecordHead,
    pub(crate) at: usize,
}

impl RecordSlot {
    /// Returns the record's encoded length. The next record's LSN must be at least that much higher.
    #[inline]
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.head.record_len()
    }

    /// Appends the encoded record to `out`. `change` must be the change that was placed.
    #[inline]
    pub fn encode(&self, out: &mut Vec<u8>, change: &PageChange) {
        self.head.encode(out, change);
    }
}
