//! The frames that carry all batches of a round for one node, and their acknowledgements. They require
//! [`crate::FeatureLevel::LARGE_VOLUMES`].
//!
//! They are only a shorter encoding. A node treats each batch as a [`super::Request::Append`], and refuses it
//! with an ordinary reply.
//!
//! ```text
//! round:            volume u64, volume epoch u64, and for each batch the varints group, membership epoch
//!                   and length * 2 + is_compressed, followed by the bytes
//! acknowledgements: volume u64, and for each batch the varints group and SCL
//! ```

use bytes::Bytes;

use super::message::put_u64;
use super::{Append, Epochs, Reply};
use crate::codec::{DecodeError, Reader, put_varints};
use crate::compression::decompress;
use crate::frame::{self, FRAME_HEADER_SIZE, Frame, MAX_PAYLOAD};
use crate::statement::BATCH_REQUEST_FLAG;
use crate::{Lsn, MembershipEpoch, PgId, SegmentId, VolumeEpoch, VolumeId};

/// The frame kind of a round.
pub const KIND_ROUND: u8 = 64;
/// The frame kind of acknowledgements.
pub const KIND_ACKS: u8 = 192;

/// A frame takes no batch that would bring its log above this size, so that the node can write the start of a
/// large round while the rest arrives.
const LOG_BYTES_MAX: usize = 256 * 1024;
/// The maximum number of batches or acknowledgements in a frame.
const ENTRIES_MAX: usize = 16 * 1024;
/// A batch up to this size is copied into the frame, which costs less than a slice of a vectored write.
const COPIED_BYTES_MAX: usize = 2048;
/// The low bits of a batch's request ID, which hold a sequence number.
const SEQUENCE_BITS: u32 = 31;

/// Returns the request ID of a batch in a writer's regular stream.
#[must_use]
pub fn batch_request(pg: PgId, sequence: u64) -> u64 {
    BATCH_REQUEST_FLAG | (u64::from(pg.0) << SEQUENCE_BITS) | (sequence & ((1 << SEQUENCE_BITS) - 1))
}

/// Returns the group of a request ID that [`batch_request`] made.
#[must_use]
pub fn batch_group(request: u64) -> Option<PgId> {
    (request & BATCH_REQUEST_FLAG != 0).then_some(PgId((request >> SEQUENCE_BITS) as u32))
}

/// A round's frame under construction.
#[derive(Debug)]
pub struct RoundBuilder {
    /// The frame so far: copied bytes, each followed by a shared batch.
    parts: Vec<(Vec<u8>, Bytes)>,
    /// The copied bytes after the last of `parts`.
    tail: Vec<u8>,
    batches: usize,
    log_bytes: usize,
}

impl RoundBuilder {
    /// Starts a frame of the writer that has `epoch`.
    #[must_use]
    pub fn new(volume: VolumeId, epoch: VolumeEpoch) -> RoundBuilder {
        let mut tail = Vec::with_capacity(COPIED_BYTES_MAX);
        tail.resize(FRAME_HEADER_SIZE, 0);
        put_u64(&mut tail, volume.0);
        put_u64(&mut tail, epoch.0);
        RoundBuilder { parts: Vec::new(), tail, batches: 0, log_bytes: 0 }
    }

    /// Whether `batch` may be added. The first batch always may.
    #[must_use]
    pub fn has_room_for(&self, batch: &[u8]) -> bool {
        self.batches == 0 || (self.batches < ENTRIES_MAX && self.log_bytes + batch.len() <= LOG_BYTES_MAX)
    }

    /// Adds a batch, in its `compressed` form if that is given.
    pub fn push(&mut self, pg: PgId, membership: MembershipEpoch, batch: &Bytes, compressed: Option<&Bytes>) {
        let bytes = compressed.unwrap_or(batch);
        let length = bytes.len() as u64 * 2 + u64::from(compressed.is_some());
        put_varints(&mut self.tail, [u64::from(pg.0), membership.0, length]);
        if bytes.len() <= COPIED_BYTES_MAX {
            self.tail.extend_from_slice(bytes);
        } else {
            self.parts.push((std::mem::take(&mut self.tail), bytes.clone()));
        }
        self.batches += 1;
        self.log_bytes += batch.len();
    }

    /// Returns the parts whose concatenation is the frame.
    #[must_use]
    pub fn finish(self, sequence: u64) -> Vec<(Vec<u8>, Bytes)> {
        let RoundBuilder { mut parts, tail, .. } = self;
        if !tail.is_empty() {
            parts.push((tail, Bytes::new()));
        }
        let mut payload: Vec<&[u8]> = parts.iter().flat_map(|part| [&part.0[..], &part.1[..]]).collect();
        payload[0] = &parts[0].0[FRAME_HEADER_SIZE..];
        let header = frame::header(KIND_ROUND, batch_request(PgId(0), sequence), &payload);
        parts[0].0[..FRAME_HEADER_SIZE].copy_from_slice(&header);
        parts
    }
}

fn group(reader: &mut Reader<'_>) -> Result<PgId, DecodeError> {
    Ok(PgId(reader.varint_at_most(u32::MAX as usize, "protection group")? as u32))
}

/// Returns the appends of a round, each with the request ID for its reply. After decompression, their batches
/// together have at most [`MAX_PAYLOAD`] bytes.
pub fn decode_round(frame: &Frame) -> Result<Vec<(u64, Append)>, DecodeError> {
    let mut reader = Reader::new(&frame.payload);
    let (volume, epoch) = (VolumeId(reader.u64()?), VolumeEpoch(reader.u64()?));
    let (mut appends, mut room) = (Vec::new(), MAX_PAYLOAD);
    while !reader.is_empty() && appends.len() < ENTRIES_MAX {
        let segment = SegmentId { volume, pg: group(&mut reader)? };
        let epochs = Epochs { volume: epoch, membership: MembershipEpoch(reader.varint()?) };
        let length = reader.varint_at_most(room * 2 + 1, "batch length")?;
        let bytes = reader.bytes(length / 2)?;
        let batch = if length % 2 == 1 { decompress(bytes, room)? } else { frame.payload.slice_ref(bytes) };
        room -= batch.len();
        appends.push((batch_request(segment.pg, frame.request), Append { segment, epochs, batch }));
    }
    reader.finish()?;
    Ok(appends)
}

/// Collects a connection's consecutive acknowledgements into one frame.
#[derive(Debug, Default)]
pub struct AckBuilder {
    payload: Vec<u8>,
    count: usize,
}

impl AckBuilder {
    /// Takes `reply` if it acknowledges a batch of the regular stream. Otherwise appends the collected frame
    /// to `out`, so that replies keep their order, and returns false.
    pub fn collect(&mut self, out: &mut Vec<u8>, request: u64, reply: &Reply) -> bool {
        let (Reply::Appended { segment, scl }, Some(_)) = (reply, batch_group(request)) else {
            self.finish(out);
            return false;
        };
        if self.count == ENTRIES_MAX || !self.payload.starts_with(&segment.volume.0.to_le_bytes()) {
            self.finish(out);
            put_u64(&mut self.payload, segment.volume.0);
        }
        put_varints(&mut self.payload, [u64::from(segment.pg.0), scl.0]);
        self.count += 1;
        true
    }

    /// Appends the collected frame to `out`, if there is one.
    pub fn finish(&mut self, out: &mut Vec<u8>) {
        if std::mem::take(&mut self.count) > 0 {
            frame::encode(out, KIND_ACKS, BATCH_REQUEST_FLAG, &self.payload);
            self.payload.clear();
        }
    }
}

/// Returns the segments that a frame of acknowledgements names, each with its SCL.
pub fn decode_acks(payload: &[u8]) -> Result<Vec<(SegmentId, Lsn)>, DecodeError> {
    let mut reader = Reader::new(payload);
    let (volume, mut acks) = (VolumeId(reader.u64()?), Vec::new());
    while !reader.is_empty() && acks.len() < ENTRIES_MAX {
        acks.push((SegmentId { volume, pg: group(&mut reader)? }, Lsn(reader.varint()?)));
    }
    reader.finish()?;
    Ok(acks)
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use proptest::prelude::*;

    use super::*;
    use crate::FeatureLevel;
    use crate::compression::compress;

    fn frames(bytes: &[u8]) -> Vec<Frame> {
        let mut buffer = BytesMut::from(bytes);
        std::iter::from_fn(|| frame::decode(&mut buffer).expect("valid")).collect()
    }

    fn frame_of(round: RoundBuilder) -> Frame {
        let parts = round.finish(7).into_iter();
        frames(&parts.flat_map(|(head, body)| head.into_iter().chain(body)).collect::<Vec<u8>>()).remove(0)
    }

    #[test]
    fn copied_shared_and_compressed_batches_arrive_as_appends() {
        let epochs = Epochs { volume: VolumeEpoch(3), membership: MembershipEpoch(300) };
        let (mut round, mut sent) = (RoundBuilder::new(VolumeId(9), epochs.volume), Vec::new());
        for (pg, len) in [(0, 100), (u32::MAX, 5000), (2, 50_000), (2, 90), (4, 3000)] {
            let (pg, batch) = (PgId(pg), Bytes::from(vec![len as u8; len]));
            round.push(pg, epochs.membership, &batch, compress(&batch).filter(|_| len > 5000).as_ref());
            let segment = SegmentId { volume: VolumeId(9), pg };
            sent.push((batch_request(pg, 7), Append { segment, epochs, batch }));
            assert_eq!(batch_group(batch_request(pg, u64::MAX)), Some(pg));
        }
        let frame = frame_of(round);
        assert!(frame.payload.len() < 9000);
        assert_eq!(decode_round(&frame), Ok(sent));
    }

    #[test]
    fn a_round_cannot_expand_beyond_the_largest_frame() {
        let batch = Bytes::from(vec![0; MAX_PAYLOAD / 2 + 1]);
        let mut round = RoundBuilder::new(VolumeId(1), VolumeEpoch(1));
        for is_first in [true, false] {
            assert_eq!(round.has_room_for(&batch), is_first);
            round.push(PgId(0), MembershipEpoch(1), &batch, compress(&batch).as_ref());
        }
        assert!(decode_round(&frame_of(round)).is_err());
    }

    #[test]
    fn acknowledgements_share_a_frame_until_another_volume_or_a_call() {
        let ack = |volume, pg| (SegmentId { volume: VolumeId(volume), pg: PgId(pg) }, Lsn(1 << 40));
        let (mut acks, mut out) = (AckBuilder::default(), Vec::new());
        for (segment, scl) in [ack(1, 0), ack(1, 900), ack(2, 0)] {
            assert!(acks.collect(&mut out, batch_request(segment.pg, 1), &Reply::Appended { segment, scl }));
        }
        assert!(!acks.collect(&mut out, 5, &Reply::Appended { segment: ack(2, 0).0, scl: Lsn(1) }));
        let decoded: Vec<_> = frames(&out).iter().map(|frame| decode_acks(&frame.payload)).collect();
        assert_eq!(decoded, [Ok(vec![ack(1, 0), ack(1, 900)]), Ok(vec![ack(2, 0)])]);
    }

    proptest! {
        #[test]
        fn any_bytes_decode_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode_acks(&bytes);
            let level = FeatureLevel::CURRENT;
            let _ = decode_round(&Frame { kind: KIND_ROUND, level, request: 0, payload: bytes.into() });
        }
    }
}
