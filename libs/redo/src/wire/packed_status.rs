//! The compact encoding of [`super::Reply::Status`], for a node with so many segments that the plain encoding exceeds a frame.
//!
//! Consecutive segments that have the same volume, epochs and truncation ranges form a run, which stores these once. Older builds
//! cannot read this encoding, but they reject the oversized plain frame too.

use super::SegmentState;
use super::message::{epochs, put_epochs, put_ranges, put_u64, ranges};
use crate::codec::{DecodeError, Reader, put_varint};
use crate::{Lsn, PgId, SegmentId, VolumeId};

/// The maximum number of truncation ranges in all decoded states together, which bounds the memory that one frame can claim.
const RANGES_MAX: usize = 1 << 24;

pub(super) fn encode(out: &mut Vec<u8>, states: &[SegmentState]) {
    let is_alike = |a: &SegmentState, b: &SegmentState| {
        a.segment.volume == b.segment.volume && a.epochs == b.epochs && a.truncations == b.truncations
    };
    for run in states.chunk_by(is_alike) {
        put_u64(out, run[0].segment.volume.0);
        put_epochs(out, run[0].epochs);
        put_ranges(out, &run[0].truncations);
        out.extend_from_slice(&(run.len() as u32).to_le_bytes());
        for SegmentState { segment, scl, highest, vdl, log_start, .. } in run {
            for number in [segment.pg.0.into(), scl.0, highest.0.wrapping_sub(scl.0), vdl.0, log_start.0] {
                put_varint(out, number);
            }
        }
    }
}

pub(super) fn decode(r: &mut Reader<'_>) -> Result<Vec<SegmentState>, DecodeError> {
    let (mut states, mut room) = (Vec::new(), RANGES_MAX);
    while !r.is_empty() {
        let (volume, epochs, truncations, count) = (VolumeId(r.u64()?), epochs(r)?, ranges(r)?, r.u32()?);
        room = room
            .checked_sub(truncations.len().saturating_mul(count as usize))
            .ok_or(DecodeError::OutOfRange { what: "number of truncation ranges" })?;
        for _ in 0..count {
            let pg = u32::try_from(r.varint()?)
                .map_err(|_| DecodeError::OutOfRange { what: "protection group" })?;
            let scl = Lsn(r.varint()?);
            states.push(SegmentState {
                segment: SegmentId { volume, pg: PgId(pg) },
                epochs,
                scl,
                highest: Lsn(scl.0.wrapping_add(r.varint()?)),
                vdl: Lsn(r.varint()?),
                log_start: Lsn(r.varint()?),
                truncations: truncations.clone(),
            });
        }
    }
    Ok(states)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::MAX_PAYLOAD;
    use crate::wire::{Epochs, Reply};
    use crate::{TruncationRange, VolumeEpoch};

    fn state(n: u32) -> SegmentState {
        let range =
            |epoch| TruncationRange { epoch: VolumeEpoch(epoch), from: Lsn(epoch), to: Lsn(epoch + 1) };
        let scl = Lsn((1 << 47) + u64::from(n));
        SegmentState {
            segment: SegmentId { volume: VolumeId((n / 13_000).into()), pg: PgId(n % 13_000) },
            epochs: Epochs { volume: VolumeEpoch(u64::from(n != 20_000)), ..Epochs::default() },
            scl,
            highest: scl.advance((n % 3).into()),
            vdl: scl.advance(9),
            log_start: Lsn(n.into()),
            truncations: (0..if n == 30_000 { 3 } else { 20 }).map(range).collect(),
        }
    }

    #[test]
    fn the_status_of_several_large_volumes_fits_a_frame_after_many_failovers() {
        for (count, is_plain) in [(7_717, true), (7_718, false), (52_000, false)] {
            let reply = Reply::Status((0..count).map(state).collect());
            let payload = reply.payload();
            assert!(payload.len() <= MAX_PAYLOAD);
            assert_eq!(reply.kind() == Reply::Status(Vec::new()).kind(), is_plain);
            assert!(Reply::decode(reply.kind(), &payload.into()) == Ok(reply));
        }
    }

    #[test]
    fn a_truncated_run_is_refused() {
        let mut out = Vec::new();
        encode(&mut out, &[state(1), state(2)]);
        assert!((1..out.len()).all(|end| decode(&mut Reader::new(&out[..end])).is_err()));
    }
}
