//! The seal times of a run: the time at which the writer sealed (finished building) each batch. Point-in-time
//! recovery uses them to map a time to an LSN.
//!
//! They follow the run in the same object. The size in the run list excludes them, so builds that do not know them never read
//! them.
//!
//! ```text
//! 0..4    magic "SXT1"
//! 4..8    bytes that follow the header, u32
//! 8..12   CRC32C of the run's identity and of these bytes, u32
//! 12..    varints: the LSN above which batches are covered; then for each batch, the deltas of its last LSN and of its time
//!         (zigzag) from those of the previous batch
//! ```

use sextant_redo::codec::{Reader, put_varint};
use sextant_redo::{DecodeError, Lsn};

use super::{ReadError, RunFault, RunId};
use crate::archive::{Archive, ArchiveError};

/// Microseconds in a second.
pub const MICROS_PER_SECOND: u64 = 1_000_000;
const MAGIC: [u8; 4] = *b"SXT1";
const HEADER: u64 = 12;
/// The first byte of the padding that follows the plaintext of an encrypted object.
const PADDING: u8 = 0x80;
/// The maximum size of the seal times that are read: about 50 million batches.
const BYTES_MAX: u64 = 256 << 20;

/// The time at which the writer sealed one batch of log records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SealTime {
    /// The batch's last consistency point that was not truncated. If the batch has none, this is the last consistency point that
    /// was durable when the batch was sealed.
    pub last_consistency_point: Lsn,
    /// Unix time in microseconds, by the writer's clock.
    pub sealed_at_micros: u64,
}

/// The seal times of all batches in one run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SealTimes {
    /// Only batches above this LSN have seal times. Earlier log was archived by an older build, which stored
    /// whole seconds for group 0 only.
    pub start_lsn: Lsn,
    /// The seal time of each batch, in log order.
    pub batch_times: Vec<SealTime>,
}

impl SealTimes {
    /// Creates an empty set of seal times that covers the log above `from`.
    #[must_use]
    pub fn starting_after(from: Lsn) -> SealTimes {
        SealTimes { start_lsn: from, batch_times: Vec::new() }
    }

    /// Returns the earliest and the latest seal time, in whole seconds.
    pub(super) fn seconds(&self) -> impl Iterator<Item = u32> {
        let all = || {
            self.batch_times
                .iter()
                .map(|batch| u32::try_from(batch.sealed_at_micros / MICROS_PER_SECOND).unwrap_or(u32::MAX))
        };
        all().min().into_iter().chain(all().max())
    }

    pub(super) fn encode(&self, id: &RunId) -> Vec<u8> {
        let mut body = Vec::new();
        put_varint(&mut body, self.start_lsn.0);
        let mut before = SealTime { last_consistency_point: self.start_lsn, sealed_at_micros: 0 };
        for batch in &self.batch_times {
            let step = batch.sealed_at_micros.wrapping_sub(before.sealed_at_micros) as i64;
            put_varint(
                &mut body,
                batch.last_consistency_point.0.wrapping_sub(before.last_consistency_point.0),
            );
            put_varint(&mut body, ((step << 1) ^ (step >> 63)) as u64);
            before = *batch;
        }
        let crc = crc32c::crc32c_append(id.checksum(), &body);
        [&MAGIC[..], &(body.len() as u32).to_le_bytes(), &crc.to_le_bytes(), &body].concat()
    }

    fn decode(body: &[u8]) -> Result<SealTimes, DecodeError> {
        let mut reader = Reader::new(body);
        let mut times = SealTimes::starting_after(Lsn(reader.varint()?));
        let mut batch = SealTime { last_consistency_point: times.start_lsn, sealed_at_micros: 0 };
        while !reader.is_empty() {
            batch.last_consistency_point = Lsn(batch.last_consistency_point.0.wrapping_add(reader.varint()?));
            let step = reader.varint()?;
            batch.sealed_at_micros =
                batch.sealed_at_micros.wrapping_add((step >> 1) ^ (step & 1).wrapping_neg());
            times.batch_times.push(batch);
        }
        Ok(times)
    }

    /// Reads the seal times that are stored after a run, at offset `size` (the run's size in the run list). The result is empty if
    /// the run has no seal times.
    pub async fn read(archive: &dyn Archive, object: &str, id: RunId, size: u64) -> Result<Self, ReadError> {
        let header = match archive.read(object, size..size + HEADER).await {
            Ok(header) if header.first() != Some(&PADDING) => header,
            Ok(_) | Err(ArchiveError::Short { .. }) => return Ok(SealTimes::starting_after(id.to)),
            Err(error) => return Err(error.into()),
        };
        let damaged = || ReadError::from(RunFault::damaged(size, "its timestamps are invalid").of(object));
        let mut reader = Reader::new(&header);
        let (Ok(magic), Ok(bytes), Ok(crc)) = (reader.bytes(4), reader.u32(), reader.u32()) else {
            return Err(damaged());
        };
        if magic != MAGIC || u64::from(bytes) > BYTES_MAX {
            return Err(damaged());
        }
        let body = archive.read(object, size + HEADER..size + HEADER + u64::from(bytes)).await?;
        if crc != crc32c::crc32c_append(id.checksum(), &body) {
            return Err(damaged());
        }
        SealTimes::decode(&body).map_err(|_| damaged())
    }
}
