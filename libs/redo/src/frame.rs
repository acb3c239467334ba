//! The envelope of every message on a Sextant TCP connection.
//!
//! ```text
//! 0..4    magic "SXF1"
//! 4..8    payload bytes, u32
//! 8       kind, u8 (defined by the protocol on top)
//! 9..11   the sender's level, u16 (see crate::level); zero from builds that have none
//! 11      pages at the end of the payload that its checksum excludes, u8: each has its own checksum (see crate::page), which the
//!         receiver verifies; zero in all frames but those of `wire::Reply::PageResults`
//! 12..20  request id, u64: a reply carries the id of its request (see crate::statement)
//! 20..24  CRC32C of the payload, u32
//! 24..28  CRC32C of bytes 0..24, u32
//! 28..    payload
//! ```

use bytes::{Buf, Bytes, BytesMut};

use crate::codec::{DecodeError, Reader};
use crate::level::FeatureLevel;
use crate::page::PAGE_SIZE;

/// First bytes of every frame.
pub const FRAME_MAGIC: [u8; 4] = *b"SXF1";
/// The size of the frame header, in bytes.
pub const FRAME_HEADER_SIZE: usize = 28;
/// The largest accepted payload: a maximum-size batch plus its request fields.
pub const MAX_PAYLOAD: usize = crate::batch::MAX_BATCH_SIZE + 4096;

/// An error in decoding a frame. It is fatal for the connection, because the next frame cannot be found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// The peer does not speak this protocol.
    #[error("the peer does not speak the Sextant protocol: frame starts with {found:02x?}")]
    Magic {
        /// The first four bytes.
        found: [u8; 4],
    },
    /// The frame was corrupted in transit.
    #[error("frame {part} checksum is {stored:#010x} but the computed checksum is {computed:#010x}")]
    Checksum {
        /// "header" or "payload".
        part: &'static str,
        stored: u32,
        computed: u32,
    },
    /// The payload exceeds the size limit.
    #[error("frame of {len} bytes is over the limit of {MAX_PAYLOAD}")]
    TooLong {
        /// The payload size declared in the header.
        len: usize,
    },
    #[error("malformed frame header: {0}")]
    Malformed(#[from] DecodeError),
}

/// A frame as received.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame {
    /// The message type of the payload.
    pub kind: u8,
    /// The feature level of the sender's build.
    pub level: FeatureLevel,
    /// Pairs a reply with its request.
    pub request: u64,
    pub payload: Bytes,
}

/// Appends a whole frame to `out`.
pub fn encode(out: &mut Vec<u8>, kind: u8, request: u64, payload: &[u8]) {
    encode_with_level(FeatureLevel::CURRENT, out, kind, request, payload);
}

/// Appends a frame with the given feature level, for tests that simulate another build.
pub fn encode_with_level(level: FeatureLevel, out: &mut Vec<u8>, kind: u8, request: u64, payload: &[u8]) {
    out.extend_from_slice(&header_as(level, kind, request, &[payload]));
    out.extend_from_slice(payload);
}

/// Returns the header of a frame whose payload is the concatenation of `parts`, for vectored writes.
#[must_use]
pub fn header(kind: u8, request: u64, parts: &[&[u8]]) -> [u8; FRAME_HEADER_SIZE] {
    header_as(FeatureLevel::CURRENT, kind, request, parts)
}

/// Returns the header of a frame whose payload is `head` followed by `pages` pages. The pages have their own checksums and are
/// excluded from the frame's.
#[must_use]
pub fn header_for_pages(kind: u8, request: u64, head: &[u8], pages: u8) -> [u8; FRAME_HEADER_SIZE] {
    header_over(FeatureLevel::CURRENT, kind, request, &[head], pages)
}

fn header_as(level: FeatureLevel, kind: u8, request: u64, parts: &[&[u8]]) -> [u8; FRAME_HEADER_SIZE] {
    header_over(level, kind, request, parts, 0)
}

fn header_over(
    level: FeatureLevel,
    kind: u8,
    request: u64,
    parts: &[&[u8]],
    pages: u8,
) -> [u8; FRAME_HEADER_SIZE] {
    let len = parts.iter().map(|p| p.len()).sum::<usize>() + usize::from(pages) * PAGE_SIZE;
    debug_assert!(len <= MAX_PAYLOAD);
    let crc = parts.iter().fold(0, |crc, part| crc32c::crc32c_append(crc, part));
    let mut out = [0; FRAME_HEADER_SIZE];
    out[0..4].copy_from_slice(&FRAME_MAGIC);
    out[4..8].copy_from_slice(&(len as u32).to_le_bytes());
    out[8] = kind;
    out[9..11].copy_from_slice(&level.0.to_le_bytes());
    out[11] = pages;
    out[12..20].copy_from_slice(&request.to_le_bytes());
    out[20..24].copy_from_slice(&crc.to_le_bytes());
    let header_crc = crc32c::crc32c(&out[..24]);
    out[24..28].copy_from_slice(&header_crc.to_le_bytes());
    out
}

/// Splits the next complete frame off `buffer`, or returns `None` if more bytes are needed.
pub fn decode(buffer: &mut BytesMut) -> Result<Option<Frame>, FrameError> {
    if buffer.len() < FRAME_HEADER_SIZE {
        let known = buffer.len().min(4);
        return if buffer[..known] == FRAME_MAGIC[..known] { Ok(None) } else { Err(bad_magic(buffer)) };
    }
    let mut reader = Reader::new(&buffer[..FRAME_HEADER_SIZE]);
    if reader.bytes(4)? != FRAME_MAGIC {
        return Err(bad_magic(buffer));
    }
    let len = reader.u32()? as usize;
    let kind = reader.u8()?;
    let level = FeatureLevel(reader.u16()?);
    let pages = usize::from(reader.u8()?) * PAGE_SIZE;
    let request = reader.u64()?;
    let stored = reader.u32()?;
    check("header", reader.u32()?, crc32c::crc32c(&buffer[..24]))?;
    if len > MAX_PAYLOAD {
        return Err(FrameError::TooLong { len });
    }
    let Some(checked) = len.checked_sub(pages) else {
        return Err(DecodeError::OutOfRange { what: "number of pages in a frame" }.into());
    };
    if buffer.len() < FRAME_HEADER_SIZE + len {
        buffer.reserve(FRAME_HEADER_SIZE + len - buffer.len());
        return Ok(None);
    }
    buffer.advance(FRAME_HEADER_SIZE);
    let payload = buffer.split_to(len).freeze();
    check("payload", stored, crc32c::crc32c(&payload[..checked]))?;
    Ok(Some(Frame { kind, level, request, payload }))
}

fn bad_magic(buffer: &[u8]) -> FrameError {
    let mut found = [0; 4];
    let known = buffer.len().min(4);
    found[..known].copy_from_slice(&buffer[..known]);
    FrameError::Magic { found }
}

fn check(part: &'static str, stored: u32, computed: u32) -> Result<(), FrameError> {
    if stored == computed { Ok(()) } else { Err(FrameError::Checksum { part, stored, computed }) }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FRAME_HEADER_SIZE`")]
pub use self::FRAME_HEADER_SIZE as FRAME_HEADER;
#[deprecated(since = "0.3.0", note = "renamed to `encode_with_level`")]
pub use self::encode_with_level as encode_as;
#[deprecated(since = "0.3.0", note = "renamed to `header_for_pages`")]
pub use self::header_for_pages as header_of_pages;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn frames_come_out_as_they_went_in_whatever_the_chunks() {
        let mut wire = Vec::new();
        encode(&mut wire, 3, 77, b"hello");
        encode(&mut wire, 4, 78, b"");
        let mut buffer = BytesMut::new();
        let mut frames = Vec::new();
        for byte in wire {
            buffer.extend_from_slice(&[byte]);
            while let Some(frame) = decode(&mut buffer).expect("valid") {
                frames.push(frame);
            }
        }
        assert_eq!(frames.len(), 2);
        assert_eq!((frames[0].kind, frames[0].request, &frames[0].payload[..]), (3, 77, &b"hello"[..]));
        assert!(buffer.is_empty());
    }

    #[test]
    fn garbage_is_refused_at_its_first_byte() {
        let mut buffer = BytesMut::from(&b"G"[..]);
        assert!(matches!(decode(&mut buffer), Err(FrameError::Magic { .. })));
    }

    #[test]
    fn every_flipped_bit_is_found() {
        let mut wire = Vec::new();
        encode(&mut wire, 3, 77, b"hello");
        for at in 0..wire.len() {
            let mut bad = BytesMut::from(&wire[..]);
            bad[at] ^= 4;
            assert!(decode(&mut bad).is_err(), "byte {at}");
        }
    }

    #[test]
    fn sealed_pages_at_the_end_are_left_to_their_own_checksums() {
        let mut wire = header_for_pages(5, 9, b"head", 2).to_vec();
        wire.extend_from_slice(b"head");
        wire.resize(wire.len() + 2 * PAGE_SIZE, 7);
        let whole = decode(&mut BytesMut::from(&wire[..])).expect("valid").expect("whole");
        assert_eq!((whole.kind, whole.request, whole.payload.len()), (5, 9, 4 + 2 * PAGE_SIZE));
        let damaged = |at: usize| {
            let mut bad = BytesMut::from(&wire[..]);
            bad[at] ^= 1;
            decode(&mut bad).is_err()
        };
        assert!(damaged(FRAME_HEADER_SIZE + 3), "the head has the frame's checksum");
        assert!(!damaged(FRAME_HEADER_SIZE + 4), "a page has its own");
        let mut short = header_for_pages(5, 9, b"", 2);
        short[4..8].copy_from_slice(&(PAGE_SIZE as u32).to_le_bytes());
        let header_crc = crc32c::crc32c(&short[..24]);
        short[24..].copy_from_slice(&header_crc.to_le_bytes());
        let refused = decode(&mut BytesMut::from(&short[..]));
        assert!(matches!(refused, Err(FrameError::Malformed(_))), "{refused:?}");
    }

    /// A frame as encoded by commit 3bb25bb, which predates feature levels: kind 1, request 7, payload `"Cluster"`.
    const OF_THE_FIRST_BUILD: [u8; 37] =
        *b"SXF1\x09\0\0\0\x01\0\0\0\x07\0\0\0\0\0\0\0\xc1\xd6\x36\x86\xbf\x3e\x86\x7a\"Cluster\"";

    #[test]
    fn a_build_without_levels_is_understood_and_understands() {
        let frame = decode(&mut BytesMut::from(&OF_THE_FIRST_BUILD[..])).expect("valid").expect("whole");
        assert_eq!(
            (frame.kind, frame.level, frame.request, &frame.payload[..]),
            (1, FeatureLevel(0), 7, &b"\"Cluster\""[..])
        );
        let mut ours = Vec::new();
        encode(&mut ours, 1, 7, b"\"Cluster\"");
        // The encodings differ only in bytes 9..12, which the old build ignores, and in the header checksum.
        let same = |range: std::ops::Range<usize>| ours[range.clone()] == OF_THE_FIRST_BUILD[range];
        assert!(same(0..9) && same(11..24) && same(28..37));
        assert_eq!(ours[24..28], crc32c::crc32c(&ours[..24]).to_le_bytes());
        let mut as_the_first = Vec::new();
        encode_with_level(FeatureLevel(0), &mut as_the_first, 1, 7, b"\"Cluster\"");
        assert_eq!(as_the_first, OF_THE_FIRST_BUILD);
    }

    proptest! {
        #[test]
        fn any_bytes_decode_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..100)) {
            let mut buffer = BytesMut::from(&b"SXF1"[..]);
            buffer.extend_from_slice(&bytes);
            let _ = decode(&mut buffer);
        }
    }
}
