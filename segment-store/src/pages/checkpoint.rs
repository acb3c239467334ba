//! The checkpoint file, from which recovery starts, so that older log can be freed. It is written to a temporary file, flushed,
//! and renamed over the old one. The format is also in `docs/formats/hot-log.md`.
//!
//! ```text
//! 0..4    magic "SXC1"
//! 4..8    version, u32: 6 if the page store is packed, else 5 if any segment is a tail, else 4
//! 8..24   cluster id, u128
//! 24..32  node id, u64
//! 32..36  number of the oldest log file kept, u32
//! 36..40  number of segments, u32
//! 40..48  sequence of the last group that the checkpoint covers, u64
//! 48..56  log address after that group, u64: control entries below it are in the checkpoint
//! 56..60  log is read from this file on, u32; earlier log is in the list of pending records
//! 60..64  count of log files that hold log, u32
//! 64..72  from this byte of the file on, u64
//! 72..80  sequence of the group there, u64
//! 80..88  bytes of the list of pending records, u64
//! 88..92  count of its pieces, u32
//! 92..    sequence of the first group of each log file, from the oldest on, u64 each;
//!         pieces of the list: slot u32, CRC32C u32 of each;
//!         segments, each:
//!           volume u64, pg u32, from version 5: 1 for a tail, else 0, u32; log address of its creation u64, volume epoch at creation u64, volume epoch u64, membership epoch u64,
//!           VDL u64, PGMRPL u64, log start u64,
//!           page copy in progress: 1 or 0 u32, its point u64, the first page that is missing u64,
//!           truncation ranges: count u32, then epoch u64, from u64, to u64 of each,
//!           covered ranges of the chain: count u32, then from u64, to u64 of each,
//!           blocks of the page map: count u32, then number u64, slot u32, CRC32C u32 of each
//! last 4  CRC32C of everything before
//! ```
//!
//! In version 6 a slot is a u64, and the slot of a block is followed by that of its delta.

use sextant_redo::codec::{DecodeError, Reader};
use sextant_redo::wire::Epochs;
use sextant_redo::{
    ClusterId, Lsn, MembershipEpoch, NodeId, PageId, PgId, SegmentId, SegmentKind, TruncationRange,
    Truncations, VolumeEpoch, VolumeId,
};

use crate::core::{Coverage, LogAddress, MapBlock, PageCopyState, PageIndex, SegmentCheckpoint, Slot, Store};
use crate::log::{LogIdentity, LogPosition};
use crate::recovery::{LogStart, RecoveryError};

use super::blocks::PendingListPiece;

/// The checkpoint's file name.
pub(crate) const CHECKPOINT_FILE: &str = "checkpoint.sxc";

const MAGIC: [u8; 4] = *b"SXC1";
/// The format version written when the node has only full segments and no log-only (tail) segments.
const VERSION: u32 = 4;
/// The format version written when the node has a log-only (tail) segment.
const VERSION_TAILS: u32 = 5;
/// The format version written when the page store has packed slots.
const VERSION_PACKED: u32 = 6;

/// The location of a checkpoint's list of pending records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PendingList {
    /// The list covers the log before this position. Later log must be replayed.
    pub(crate) from: LogPosition,
    /// The list's pieces in order. In a whole slot, the last is padded with zeros.
    pub(crate) pieces: Vec<PendingListPiece>,
    /// The list's length in bytes. Zero means that nothing was pending.
    pub(crate) bytes: u64,
}

/// The contents of a checkpoint, apart from its segments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CheckpointHead {
    pub(crate) identity: LogIdentity,
    pub(crate) start: LogStart,
    /// The sequence number of the first write group in each non-empty log file, starting with the oldest retained file.
    pub(crate) sequences: Vec<u64>,
    pub(crate) list: PendingList,
    /// Whether the page store may have packed slots.
    pub(crate) is_packed: bool,
}

impl CheckpointHead {
    /// Creates a checkpoint head without a list, so that recovery replays all retained log.
    pub(crate) fn without_list(identity: LogIdentity, start: LogStart) -> CheckpointHead {
        let list = PendingList { from: start.scan, pieces: Vec::new(), bytes: 0 };
        CheckpointHead { identity, start, sequences: Vec::new(), list, is_packed: false }
    }
}

fn put_u64s(out: &mut Vec<u8>, numbers: &[u64]) {
    numbers.iter().for_each(|number| out.extend_from_slice(&number.to_le_bytes()));
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend_from_slice(&(count as u32).to_le_bytes());
}

fn put_slot(out: &mut Vec<u8>, slot: Slot, is_packed: bool) {
    if is_packed { put_u64s(out, &[slot.0]) } else { put_count(out, slot.0 as usize) }
}

fn read_slot(r: &mut Reader<'_>, is_packed: bool) -> Result<Slot, DecodeError> {
    Ok(Slot(if is_packed { r.u64()? } else { r.u32()?.into() }))
}

/// Encodes the checkpoint file. The log below the head's first file is treated as already freed.
pub(crate) fn encode(head: &CheckpointHead, store: &Store) -> Vec<u8> {
    let mut out = Vec::new();
    out.extend_from_slice(&MAGIC);
    let tails = store.segments().values().any(|slot| !slot.segment.kind().is_full());
    let mut blocks = store.segments().values().flat_map(|slot| slot.pages.map().blocks());
    let is_packed =
        head.is_packed || blocks.any(|block| block.slot.0 > u64::from(u32::MAX) || !block.delta.is_empty());
    let version = match (is_packed, tails) {
        (true, _) => VERSION_PACKED,
        (false, true) => VERSION_TAILS,
        (false, false) => VERSION,
    };
    put_count(&mut out, version as usize);
    out.extend_from_slice(&head.identity.cluster.0.to_le_bytes());
    put_u64s(&mut out, &[head.identity.node.0]);
    put_count(&mut out, head.start.file as usize);
    put_count(&mut out, store.segments().len());
    put_u64s(&mut out, &[head.start.reached, head.start.applied.0]);
    put_count(&mut out, head.list.from.file as usize);
    put_count(&mut out, head.sequences.len());
    put_u64s(&mut out, &[head.list.from.offset, head.list.from.sequence, head.list.bytes]);
    put_count(&mut out, head.list.pieces.len());
    put_u64s(&mut out, &head.sequences);
    for piece in &head.list.pieces {
        put_slot(&mut out, piece.slot, is_packed);
        put_count(&mut out, piece.crc as usize);
    }
    let floor = LogAddress::new(head.start.file, 0);
    for (id, slot) in store.segments() {
        put_segment(&mut out, (*id, slot.born), &slot.segment.to_checkpoint(floor), version >= VERSION_TAILS);
        put_count(&mut out, slot.pages.map().blocks().count());
        for block in slot.pages.map().blocks() {
            put_u64s(&mut out, &[block.number]);
            put_slot(&mut out, block.slot, is_packed);
            if is_packed {
                put_slot(&mut out, block.delta, is_packed);
            }
            put_count(&mut out, block.crc as usize);
        }
    }
    let crc = crc32c::crc32c(&out);
    out.extend_from_slice(&crc.to_le_bytes());
    out
}

fn put_segment(
    out: &mut Vec<u8>,
    (id, born): (SegmentId, LogAddress),
    parts: &SegmentCheckpoint,
    tails: bool,
) {
    put_u64s(out, &[id.volume.0]);
    out.extend_from_slice(&id.pg.0.to_le_bytes());
    if tails {
        put_count(out, usize::from(!parts.kind.is_full()));
    }
    put_u64s(out, &[born.0]);
    let Epochs { volume, membership } = parts.epochs;
    let lsns = [parts.vdl.0, parts.pgmrpl.0, parts.log_start.0];
    put_u64s(out, &[parts.created.0, volume.0, membership.0]);
    put_u64s(out, &lsns);
    put_count(out, usize::from(parts.copying.is_some()));
    let copying = parts.copying.map_or([0, 0], |copying| [copying.point.0, copying.next.0]);
    put_u64s(out, &copying);
    let ranges = parts.truncations.ranges();
    put_count(out, ranges.len());
    ranges.iter().for_each(|r| put_u64s(out, &[r.epoch.0, r.from.0, r.to.0]));
    put_count(out, parts.coverage.spans().count());
    parts.coverage.spans().for_each(|(from, to)| put_u64s(out, &[from.0, to.0]));
}

/// Reads a checkpoint into an empty store.
pub(crate) fn decode(
    bytes: &[u8],
    identity: LogIdentity,
    store: &mut Store,
) -> Result<CheckpointHead, RecoveryError> {
    let file = || CHECKPOINT_FILE.to_owned();
    let damaged = |what: String| RecoveryError::Damaged { file: file(), offset: 0, what };
    let (body, crc) = bytes.split_last_chunk::<4>().ok_or_else(|| damaged("the file is too short".into()))?;
    let (stored, computed) = (u32::from_le_bytes(*crc), crc32c::crc32c(body));
    if stored != computed {
        return Err(damaged(format!(
            "checksum is {stored:#010x} but the computed checksum is {computed:#010x}"
        )));
    }
    let head = match decode_body(body, store) {
        Err(DecodeError::UnknownTag { what: "checkpoint version", tag }) => {
            return Err(RecoveryError::Version { file: file(), found: tag, known: VERSION_PACKED });
        }
        decoded => decoded.map_err(|error| damaged(error.to_string()))?,
    };
    if head.identity != identity {
        let what = format!("node {} of cluster {}", head.identity.node, head.identity.cluster);
        return Err(RecoveryError::Foreign { file: file(), what });
    }
    Ok(head)
}

fn decode_body(body: &[u8], store: &mut Store) -> Result<CheckpointHead, DecodeError> {
    let mut r = Reader::new(body);
    let unknown = |what, tag| Err(DecodeError::UnknownTag { what, tag });
    if r.bytes(4)? != MAGIC {
        return unknown("checkpoint magic", 0);
    }
    let version = r.u32()?;
    if ![VERSION, VERSION_TAILS, VERSION_PACKED].contains(&version) {
        return unknown("checkpoint version", u64::from(version));
    }
    let is_packed = version == VERSION_PACKED;
    let identity = LogIdentity { cluster: ClusterId(r.u128()?), node: NodeId(r.u64()?) };
    let (file, segments) = (r.u32()?, r.u32()?);
    let (reached, applied) = (r.u64()?, LogAddress(r.u64()?));
    let (scan_file, files) = (r.u32()?, r.u32()?);
    let scan = LogPosition { file: scan_file, offset: r.u64()?, sequence: r.u64()? };
    let (bytes, pieces) = (r.u64()?, r.u32()?);
    let sequences = (0..files).map(|_| r.u64()).collect::<Result<_, _>>()?;
    let piece = |_| Ok(PendingListPiece { slot: read_slot(&mut r, is_packed)?, crc: r.u32()? });
    let pieces = (0..pieces).map(piece).collect::<Result<_, DecodeError>>()?;
    for _ in 0..segments {
        let id = SegmentId { volume: VolumeId(r.u64()?), pg: PgId(r.u32()?) };
        let kind = if version >= VERSION_TAILS { kind(&mut r)? } else { SegmentKind::Full };
        let born = LogAddress(r.u64()?);
        let parts = SegmentCheckpoint { kind, ..segment(&mut r)? };
        let pages = PageIndex::restore(blocks(&mut r, is_packed)?);
        store.restore(id, parts, pages, born);
        if scan.address() > LogAddress::new(file, 0)
            && let Some(slot) = store.segment_mut(id)
        {
            slot.segment.set_replay_start(scan.address());
        }
    }
    r.finish()?;
    if scan.file < file || scan.sequence == 0 {
        return Err(DecodeError::OutOfRange { what: "log position" });
    }
    let list = PendingList { from: scan, pieces, bytes };
    Ok(CheckpointHead {
        identity,
        start: LogStart { file, reached, applied, scan },
        sequences,
        list,
        is_packed,
    })
}

fn kind(r: &mut Reader<'_>) -> Result<SegmentKind, DecodeError> {
    match r.u32()? {
        0 => Ok(SegmentKind::Full),
        1 => Ok(SegmentKind::Tail),
        tag => Err(DecodeError::UnknownTag { what: "kind of segment", tag: u64::from(tag) }),
    }
}

fn segment(r: &mut Reader<'_>) -> Result<SegmentCheckpoint, DecodeError> {
    let created = VolumeEpoch(r.u64()?);
    let epochs = Epochs { volume: VolumeEpoch(r.u64()?), membership: MembershipEpoch(r.u64()?) };
    let (vdl, pgmrpl, log_start) = (Lsn(r.u64()?), Lsn(r.u64()?), Lsn(r.u64()?));
    let (under_way, point, next) = (r.u32()? != 0, Lsn(r.u64()?), PageId(r.u64()?));
    let copying = under_way.then_some(PageCopyState { point, next });
    let mut truncations = Truncations::default();
    for _ in 0..r.u32()? {
        let range = TruncationRange { epoch: VolumeEpoch(r.u64()?), from: Lsn(r.u64()?), to: Lsn(r.u64()?) };
        truncations.insert(range).map_err(|_| DecodeError::OutOfRange { what: "truncation range" })?;
    }
    let mut coverage = Coverage::default();
    for _ in 0..r.u32()? {
        coverage.insert(Lsn(r.u64()?), Lsn(r.u64()?));
    }
    let kind = SegmentKind::Full;
    Ok(SegmentCheckpoint { kind, created, epochs, truncations, vdl, pgmrpl, log_start, coverage, copying })
}

fn blocks(r: &mut Reader<'_>, is_packed: bool) -> Result<Vec<MapBlock>, DecodeError> {
    let mut blocks = Vec::new();
    for _ in 0..r.u32()? {
        let (number, slot) = (r.u64()?, read_slot(r, is_packed)?);
        let delta = if is_packed { read_slot(r, is_packed)? } else { Slot::EMPTY };
        blocks.push(MapBlock { number, slot, delta, crc: r.u32()? });
    }
    Ok(blocks)
}
