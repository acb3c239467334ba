//! Encodes batches once and resends them repeatedly, as fio rewrites one buffer, so that generating log takes no CPU time from the
//! storage node under test.
//!
//! Records contain only relative LSN offsets. Once the batches of one cycle equal those of the previous cycle byte for byte, they
//! can be reused with only a new header. Until then, every cycle is encoded afresh.

use sextant_redo::batch::BATCH_HEADER_SIZE;
use sextant_redo::{BatchHeader, Lsn, PageId};

/// Number of batches in a cycle.
const BATCHES: usize = 8;

/// An encoded batch that can be resent with a new header.
#[derive(Debug)]
pub(super) struct EncodedBatch {
    pub(super) header: BatchHeader,
    pub(super) bytes: Vec<u8>,
    /// The pages that the batch modifies, each with its record's LSN offset from the first record.
    pub(super) changes: Vec<(PageId, u64)>,
    /// Bytes of log that the batch covers: the LSN distance from its first record to the first record of the next batch.
    pub(super) log: u64,
}

impl EncodedBatch {
    /// Rewrites the header so that the batch follows the record `prev` and starts at LSN `first`.
    pub(super) fn move_to(&mut self, prev: Lsn, first: Lsn, vdl: Lsn) {
        let last = first.advance(self.header.last.bytes_since(self.header.first));
        self.header = BatchHeader { prev_pg: prev, first, last, vdl, pgmrpl: vdl, ..self.header };
        self.header.seal(&mut self.bytes);
    }
}

/// A ring of encoded batches that are reused once their contents repeat.
#[derive(Debug, Default)]
pub(super) struct Cycle {
    /// Maximum size of a batch in bytes.
    bytes: usize,
    batches: Vec<EncodedBatch>,
    next: usize,
    /// Number of consecutive batches that were identical to those of the previous cycle.
    same: usize,
}

impl Cycle {
    /// Sets the batch size. Changing it discards the cached batches.
    pub(super) fn set_bytes(&mut self, bytes: usize) {
        if self.bytes != bytes {
            *self = Cycle { bytes, ..Cycle::default() };
        }
    }

    /// Returns the next cached batch, or `None` if the caller must still encode it.
    pub(super) fn take(&mut self) -> Option<&mut EncodedBatch> {
        if self.same < BATCHES {
            return None;
        }
        let next = self.next;
        self.next = (next + 1) % BATCHES;
        self.batches.get_mut(next)
    }

    /// Whether the next batch is the first of a cycle.
    pub(super) fn begins(&self) -> bool {
        self.next == 0
    }

    /// Stores a newly encoded batch at the next position of the cycle.
    pub(super) fn put(&mut self, made: EncodedBatch) {
        let at = self.next;
        self.next = (at + 1) % BATCHES;
        let before = self.batches.get(at).map(|before| &before.bytes[BATCH_HEADER_SIZE..]);
        self.same = if before == Some(&made.bytes[BATCH_HEADER_SIZE..]) { self.same + 1 } else { 0 };
        if at == self.batches.len() {
            self.batches.push(made);
        } else {
            self.batches[at] = made;
        }
    }
}
