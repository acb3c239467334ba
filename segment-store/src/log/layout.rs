//! Byte-exact layout of the hot log's files; also in `docs/formats/hot-log.md`.
//!
//! A file starts with one block of 4096 bytes; groups follow, each at a multiple of 4096, until one does not fit.
//!
//! ```text
//! file header                              group header
//! 0..4    magic "SXL1"                     0..4    magic "SXG1"
//! 4..8    version 1, u32                   4..8    bytes of entries after the header, u32
//! 8..24   cluster id, u128                 8..16   sequence number, u64, from 1
//! 24..32  node id, u64                     16..24  node id, u64
//! 32..36  file number, u32, from 1         24..28  file number, u32
//! 36..40  reserved, zero                   28..32  number of entries, u32
//! 40..48  sequence of its first group      32..36  CRC32C of bytes 0..32 and of the entries
//! 48..52  CRC32C of bytes 0..48            36..40  reserved, zero
//! 52..4096 zero                            40..    entries, then zeros up to a multiple of 4096
//! ```

use sextant_redo::codec::{DecodeError, Reader};
use sextant_redo::{ClusterId, NodeId};

use crate::disk::{ALIGN, align_up};

const FILE_MAGIC: [u8; 4] = *b"SXL1";
const GROUP_MAGIC: [u8; 4] = *b"SXG1";
const VERSION: u32 = 1;
const FILE_CRC_AT: usize = 48;
const GROUP_CRC_AT: usize = 32;

/// The size of a log file's header block, which precedes the first write group.
pub(crate) const FILE_HEADER: usize = ALIGN;
/// The size of a write group's header, which precedes its entries.
pub(crate) const GROUP_HEADER: usize = 40;

/// The cluster and node that a log belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogIdentity {
    pub cluster: ClusterId,
    pub node: NodeId,
}

/// Why a log file header or group header is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LayoutError {
    /// The data does not start with the header's magic number.
    #[error("no log header at this offset")]
    Magic,
    /// The header or its group is truncated.
    #[error("malformed: {0}")]
    Malformed(#[from] DecodeError),
    /// The checksum does not match: the data is damaged or was never completely written.
    #[error("checksum is {stored:#010x} but the computed checksum is {computed:#010x}")]
    Checksum {
        /// The checksum stored in the header.
        stored: u32,
        /// The checksum computed from the data.
        computed: u32,
    },
    /// The file was written by a newer version of the program.
    #[error("log format version {found} is not supported by this build")]
    Version {
        /// The format version in the header.
        found: u32,
    },
    /// The header is intact, but belongs to another node, file or sequence position.
    #[error("the log header belongs to another {what}")]
    Foreign {
        /// The field that does not match.
        what: &'static str,
    },
}

/// The header in the first block of a log file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileHeader {
    /// The cluster and node that wrote the file.
    pub identity: LogIdentity,
    /// The log file number.
    pub number: u32,
    /// The sequence number of the file's first group.
    pub first_sequence: u64,
}

fn crc_matches(stored: u32, computed: u32) -> Result<(), LayoutError> {
    if stored == computed { Ok(()) } else { Err(LayoutError::Checksum { stored, computed }) }
}

impl FileHeader {
    /// Writes the header into the first block.
    pub fn encode(&self, block: &mut [u8]) {
        block[..ALIGN].fill(0);
        block[0..4].copy_from_slice(&FILE_MAGIC);
        block[4..8].copy_from_slice(&VERSION.to_le_bytes());
        block[8..24].copy_from_slice(&self.identity.cluster.0.to_le_bytes());
        block[24..32].copy_from_slice(&self.identity.node.0.to_le_bytes());
        block[32..36].copy_from_slice(&self.number.to_le_bytes());
        block[40..48].copy_from_slice(&self.first_sequence.to_le_bytes());
        let crc = crc32c::crc32c(&block[..FILE_CRC_AT]);
        block[FILE_CRC_AT..FILE_CRC_AT + 4].copy_from_slice(&crc.to_le_bytes());
    }

    /// Decodes a file header without checking which node it belongs to.
    pub fn decode(block: &[u8]) -> Result<FileHeader, LayoutError> {
        let mut r = Reader::new(block);
        if r.bytes(4)? != FILE_MAGIC {
            return Err(LayoutError::Magic);
        }
        let version = r.u32()?;
        let identity = LogIdentity { cluster: ClusterId(r.u128()?), node: NodeId(r.u64()?) };
        let number = r.u32()?;
        r.u32()?;
        let first_sequence = r.u64()?;
        crc_matches(r.u32()?, crc32c::crc32c(&block[..FILE_CRC_AT]))?;
        if version != VERSION {
            return Err(LayoutError::Version { found: version });
        }
        Ok(FileHeader { identity, number, first_sequence })
    }
}

/// The header that precedes a write group's entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupHeader {
    /// The total size of the entries in bytes.
    pub payload: u32,
    /// The group's sequence number in the log.
    pub sequence: u64,
    /// The node that wrote the group.
    pub node: NodeId,
    /// The number of the log file that contains the group.
    pub file: u32,
    /// The number of entries.
    pub entries: u32,
}

impl GroupHeader {
    /// Returns the number of bytes that the group occupies in its file.
    #[must_use]
    pub fn size_on_disk(&self) -> usize {
        align_up(GROUP_HEADER + self.payload as usize)
    }

    /// Writes the header at the start of `group`, which must already contain the entries.
    pub fn encode(&self, group: &mut [u8]) {
        let end = GROUP_HEADER + self.payload as usize;
        group[..GROUP_HEADER].fill(0);
        group[0..4].copy_from_slice(&GROUP_MAGIC);
        group[4..8].copy_from_slice(&self.payload.to_le_bytes());
        group[8..16].copy_from_slice(&self.sequence.to_le_bytes());
        group[16..24].copy_from_slice(&self.node.0.to_le_bytes());
        group[24..28].copy_from_slice(&self.file.to_le_bytes());
        group[28..32].copy_from_slice(&self.entries.to_le_bytes());
        let crc = group_crc(&group[..end]);
        group[GROUP_CRC_AT..GROUP_CRC_AT + 4].copy_from_slice(&crc.to_le_bytes());
    }

    /// Decodes the header of the group at the start of `bytes`, and verifies the checksum of the whole group.
    pub fn decode(bytes: &[u8]) -> Result<GroupHeader, LayoutError> {
        let mut r = Reader::new(bytes);
        if r.bytes(4)? != GROUP_MAGIC {
            return Err(LayoutError::Magic);
        }
        let header = GroupHeader {
            payload: r.u32()?,
            sequence: r.u64()?,
            node: NodeId(r.u64()?),
            file: r.u32()?,
            entries: r.u32()?,
        };
        let stored = r.u32()?;
        let end = GROUP_HEADER + header.payload as usize;
        let group = bytes.get(..end).ok_or(DecodeError::Truncated)?;
        crc_matches(stored, group_crc(group))?;
        Ok(header)
    }

    /// Whether `bytes` start with the group magic and this sequence number, as a partly written group would.
    #[must_use]
    pub fn has_group_prefix(bytes: &[u8], sequence: u64) -> bool {
        bytes.starts_with(&GROUP_MAGIC) && bytes.get(8..16) == Some(&sequence.to_le_bytes()[..])
    }
}

fn group_crc(group: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&group[..GROUP_CRC_AT]), &group[GROUP_HEADER..])
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDENTITY: LogIdentity = LogIdentity { cluster: ClusterId(9), node: NodeId(3) };

    #[test]
    fn headers_round_trip_and_every_flipped_bit_is_found() {
        let header = FileHeader { identity: IDENTITY, number: 7, first_sequence: 99 };
        let mut block = vec![1; ALIGN];
        header.encode(&mut block);
        assert_eq!(FileHeader::decode(&block), Ok(header));
        for at in 0..FILE_CRC_AT + 4 {
            let mut bad = block.clone();
            bad[at] ^= 0x20;
            assert!(FileHeader::decode(&bad).is_err(), "byte {at}");
        }
        let group = GroupHeader { payload: 10, sequence: 5, node: NodeId(3), file: 7, entries: 1 };
        let mut bytes = vec![8; GROUP_HEADER + 10];
        group.encode(&mut bytes);
        assert_eq!(GroupHeader::decode(&bytes), Ok(group));
        for at in (0..GROUP_CRC_AT + 4).chain(GROUP_HEADER..bytes.len()) {
            let mut bad = bytes.clone();
            bad[at] ^= 0x20;
            assert!(GroupHeader::decode(&bad).is_err(), "byte {at}");
        }
        assert_eq!(group.size_on_disk(), ALIGN);
    }
}
