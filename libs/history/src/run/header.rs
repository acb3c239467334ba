//! The header of a run: its protection group, its LSN range, and the pages that it contributes to a sweep (a pass that archives an
//! image of every page).

use std::fmt;
use std::ops::Range;

use sextant_redo::codec::Reader;
use sextant_redo::{ClusterId, DecodeError, Lsn, PageId, PgId, SegmentId, VolumeId};

use super::{RUN_MAGIC, RUN_VERSION, RunFault};
use crate::name::Group;

/// The size of a run's header in bytes.
pub const RUN_HEADER_SIZE: usize = 72;
const CRC_AT: usize = 36;
const CRC_END: usize = 40;

/// The identity of a run: its protection group and LSN range. A reader takes it from the run list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RunId {
    /// The protection group whose records the run holds.
    pub group: Group,
    /// The exclusive lower bound of the run's LSN range.
    pub from: Lsn,
    /// The inclusive upper bound of the run's LSN range. Equal to `from` if the run has only images.
    pub to: Lsn,
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LSNs {} to {} of {}", self.from, self.to, self.group)
    }
}

/// The decoded header of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunHeader {
    pub id: RunId,
    /// The range of pages whose images the sweep put into this run (pages never written have none); empty if the run is not part
    /// of a sweep. A merged run has the range of its newest input that has one.
    pub sweep: Range<PageId>,
}

impl RunHeader {
    #[must_use]
    pub fn encode(&self) -> [u8; RUN_HEADER_SIZE] {
        let RunId { group, from, to } = self.id;
        let mut out = [0; RUN_HEADER_SIZE];
        out[0..4].copy_from_slice(&RUN_MAGIC);
        out[4..8].copy_from_slice(&RUN_VERSION.to_le_bytes());
        out[8..24].copy_from_slice(&group.cluster.0.to_le_bytes());
        out[24..32].copy_from_slice(&group.segment.volume.0.to_le_bytes());
        out[32..36].copy_from_slice(&group.segment.pg.0.to_le_bytes());
        for (slot, number) in
            out[CRC_END..].chunks_exact_mut(8).zip([from.0, to.0, self.sweep.start.0, self.sweep.end.0])
        {
            slot.copy_from_slice(&number.to_le_bytes());
        }
        let crc = checksum(&out);
        out[CRC_AT..CRC_END].copy_from_slice(&crc.to_le_bytes());
        out
    }

    /// Decodes the header at the start of `bytes`.
    pub fn decode(bytes: &[u8]) -> Result<RunHeader, RunFault> {
        let bytes: &[u8; RUN_HEADER_SIZE] =
            bytes.first_chunk().ok_or(RunFault::damaged(bytes.len() as u64, "its header is truncated"))?;
        let mut reader = Reader::new(bytes);
        let header = |reader: &mut Reader<'_>| -> Result<(RunHeader, u32), DecodeError> {
            let cluster = ClusterId(reader.u128()?);
            let segment = SegmentId { volume: VolumeId(reader.u64()?), pg: PgId(reader.u32()?) };
            let crc = reader.u32()?;
            let (from, to) = (Lsn(reader.u64()?), Lsn(reader.u64()?));
            let sweep = PageId(reader.u64()?)..PageId(reader.u64()?);
            Ok((RunHeader { id: RunId { group: Group { cluster, segment }, from, to }, sweep }, crc))
        };
        let cut = |_| RunFault::damaged(0, "its header ends too early");
        let (magic, version) = (reader.u32().map_err(cut)?.to_le_bytes(), reader.u32().map_err(cut)?);
        if magic != RUN_MAGIC {
            return Err(RunFault::Magic { at: 0, found: magic });
        }
        let (header, crc) = header(&mut reader).map_err(cut)?;
        if crc != checksum(bytes) {
            return Err(RunFault::damaged(0, "the header's checksum does not match its contents"));
        }
        if version != RUN_VERSION {
            return Err(RunFault::Version { version });
        }
        Ok(header)
    }
}

fn checksum(header: &[u8; RUN_HEADER_SIZE]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&header[..CRC_AT]), &header[CRC_END..])
}

impl RunId {
    /// Returns the CRC32C of this identity as encoded in the header. It seeds the checksum in the run's trailer.
    pub(super) fn checksum(&self) -> u32 {
        let header = RunHeader { id: *self, sweep: PageId(0)..PageId(0) }.encode();
        crc32c::crc32c_append(crc32c::crc32c(&header[8..CRC_AT]), &header[CRC_END..CRC_END + 16])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header() -> RunHeader {
        let segment = SegmentId { volume: VolumeId(7), pg: PgId(2) };
        let group = Group { cluster: ClusterId(u128::MAX - 5), segment };
        RunHeader { id: RunId { group, from: Lsn(10), to: Lsn(99) }, sweep: PageId(3)..PageId(8) }
    }

    #[test]
    fn a_header_is_read_as_written_and_no_flipped_bit_passes() {
        let bytes = header().encode();
        assert_eq!(RunHeader::decode(&bytes), Ok(header()));
        assert_eq!((bytes[4], bytes[40], bytes[48], bytes[64]), (1, 10, 99, 8));
        for at in 0..RUN_HEADER_SIZE {
            let mut bad = bytes;
            bad[at] ^= 0x20;
            assert!(RunHeader::decode(&bad).is_err(), "byte {at}");
            assert!(RunHeader::decode(&bytes[..at]).is_err(), "length {at}");
        }
    }

    #[test]
    fn a_later_version_is_named() {
        let mut bytes = header().encode();
        bytes[4] = 2;
        let crc = checksum(&bytes);
        bytes[CRC_AT..CRC_END].copy_from_slice(&crc.to_le_bytes());
        assert_eq!(RunHeader::decode(&bytes), Err(RunFault::Version { version: 2 }));
    }
}
