//! The requests to a storage node.

use std::sync::Arc;

use bytes::Bytes;

use super::message::{epochs, lsn, put_epochs, put_ranges, put_segment, put_u64, ranges, segment};
use crate::codec::{DecodeError, Reader};
use crate::excerpt::Selection;
use crate::{
    ClusterId, Lsn, MembershipEpoch, NodeId, PageId, SegmentId, SegmentKind, TruncationRange, VolumeEpoch,
    VolumeId,
};

/// The two epochs that every read, write and gossip message carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Epochs {
    /// Volume epoch of the sender.
    pub volume: VolumeEpoch,
    /// Membership epoch of the protection group as the sender knows it.
    pub membership: MembershipEpoch,
}

/// The kind of process that opened the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerKind {
    /// An engine (writer or reader).
    Engine,
    /// Another storage node.
    Storage,
    /// An administrator's tool.
    Admin,
}

/// One batch for one segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Append {
    /// The target segment.
    pub segment: SegmentId,
    /// The sender's epochs, which are checked against the segment's. The batch's header has the volume epoch
    /// under which its records were written. That epoch is lower than the sender's when a later writer copies
    /// old log to a lagging segment.
    pub epochs: Epochs,
    /// An encoded [`crate::Batch`], not validated yet.
    pub batch: Bytes,
}

impl Append {
    /// The size of the payload before the batch, in bytes.
    pub const PREFIX_SIZE: usize = 28;

    /// Encodes the part of the payload before the batch, for vectored writes: the payload is `[prefix, batch]`.
    #[must_use]
    pub fn encode_prefix(segment: SegmentId, epochs: Epochs) -> [u8; Self::PREFIX_SIZE] {
        let mut out = [0; Self::PREFIX_SIZE];
        out[0..8].copy_from_slice(&segment.volume.0.to_le_bytes());
        out[8..12].copy_from_slice(&segment.pg.0.to_le_bytes());
        out[12..20].copy_from_slice(&epochs.volume.0.to_le_bytes());
        out[20..28].copy_from_slice(&epochs.membership.0.to_le_bytes());
        out
    }
}

/// A request to a storage node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// The first request on every connection. It fails with [`super::SegmentError::WrongCluster`] or
    /// [`super::SegmentError::WrongNode`] if the caller expects a different cluster or node. Reply: `Hello`.
    Hello {
        /// The caller's cluster.
        cluster: ClusterId,
        /// The node that the caller expects to reach.
        node: NodeId,
        /// The kind of caller.
        peer: PeerKind,
    },
    /// Appends a batch. The reply, `Appended`, is sent once the batch is durable. It carries the SCL, which
    /// may acknowledge several appends at once.
    Append(Append),
    /// Reads a page as of `read_point`. Reply: `Page`.
    ReadPage {
        segment: SegmentId,
        /// Epochs of the reader.
        epochs: Epochs,
        page: PageId,
        /// The read point: the newest image at or below this LSN is returned.
        read_point: Lsn,
        /// The LSN up to which the segment must be complete: that of the protection group's last record at or below the read
        /// point. It is lower than the read point if the group was idle.
        required_scl: Lsn,
    },
    /// Reads up to [`Request::READ_PAGES_MAX`] pages, like `ReadPage`. Requires [`crate::Feature::ReadPages`]. Reply:
    /// `PageResults`, with one result per page. The caller requests failed pages individually.
    ReadPages {
        segment: SegmentId,
        /// Epochs of the reader.
        epochs: Epochs,
        /// The read point: the newest images at or below this LSN are returned.
        read_point: Lsn,
        /// The LSN up to which the segment must be complete, as for `ReadPage`.
        required_scl: Lsn,
        pages: Vec<PageId>,
        /// If set, the pages are table leaves to filter with this selection, and the reply is `Excerpts`. Requires
        /// [`crate::Feature::Excerpts`].
        selection: Option<Arc<Selection>>,
    },
    /// Asks for the LSNs of the newest records of up to [`Request::PAGE_LSNS_MAX`] pages, which the node knows
    /// without reading them. With no pages, it only checks that the segment could serve a read. Requires
    /// [`crate::FeatureLevel::LARGE_VOLUMES`]. Reply: `PageLsns`.
    ReadPageLsns {
        segment: SegmentId,
        /// Epochs of the reader.
        epochs: Epochs,
        /// The LSN up to which the segment must be complete, as for `ReadPage`.
        required_scl: Lsn,
        pages: Vec<PageId>,
    },
    /// Creates an empty segment, or does nothing if it exists. It is only for segments that the metadata service lists as not yet
    /// created, because a segment that lost its disk must never come back empty. Reply: `State`.
    CreateSegment {
        segment: SegmentId,
        /// The segment's initial epochs.
        epochs: Epochs,
        /// The kind of segment. `Full` is encoded by omission, for compatibility with builds that predate
        /// log-only (tail) segments.
        kind: SegmentKind,
    },
    /// Records a new volume epoch durably. Afterwards the segment refuses every request with a lower epoch.
    /// Reply: `State`.
    OpenSegment {
        segment: SegmentId,
        /// The epochs of the engine that is opening the volume.
        epochs: Epochs,
    },
    /// Reads the links of the records in the unbroken chain above `after`, in order. Reply: `Chain`.
    ReadChain {
        segment: SegmentId,
        /// The caller's epochs.
        epochs: Epochs,
        /// Only records with a higher LSN are returned.
        after: Lsn,
        /// The maximum number of links to return.
        max_records: u32,
    },
    /// Reads the batches of the unbroken chain that hold records in `(after, up_to]`, each truncated at `up_to`. Reply: `Log`.
    ReadLog {
        segment: SegmentId,
        /// The caller's epochs.
        epochs: Epochs,
        /// The exclusive lower bound.
        after: Lsn,
        /// The inclusive upper bound.
        up_to: Lsn,
        /// The reply ends after the batch that reaches this size.
        max_bytes: u32,
    },
    /// Durably replaces the segment's truncation ranges with `ranges`. Reply: `State`. A range that is missing from `ranges` was
    /// written by an opening that never completed, so it is not binding. The segment must forget that range, and may later receive
    /// records that the range had voided.
    Truncate {
        segment: SegmentId,
        /// The epochs of the engine that is opening the volume.
        epochs: Epochs,
        /// All ranges that the opening engine knows, with its own range last.
        ranges: Vec<TruncationRange>,
    },
    /// Asks for the state of every segment on the node. The request changes nothing, so it needs no epoch.
    /// Reply: `Status`.
    Status,
    /// One storage node asks a peer for the state of its copy. The sender has stored these epochs durably. A receiver with higher
    /// epochs refuses with [`super::SegmentError::Fenced`] or [`super::SegmentError::StaleMembership`], from which the sender
    /// learns them. A receiver with lower epochs first records the sender's. Reply: `State`.
    Gossip {
        segment: SegmentId,
        /// The sender's epochs.
        epochs: Epochs,
    },
    /// One storage node reads page images from a peer, in page order. Each image includes every record of its
    /// page at or below `at`, and possibly newer records, but none above any reader's read point. Both copies
    /// must have the same epochs and know the current opening's truncation range. Reply: `Pages`.
    CopyPages {
        segment: SegmentId,
        /// The sender's epochs.
        epochs: Epochs,
        /// The [`super::PagesReply::point`] of an earlier reply, or [`Lsn::ZERO`] to let the peer choose the LSN.
        at: Lsn,
        /// The first page to return.
        from: PageId,
        /// The reply ends after the page that reaches this size.
        max_bytes: u32,
    },
    /// Like `CopyPages`, but only for the pages that have a record above `since`. Requires
    /// [`crate::FeatureLevel::LARGE_VOLUMES`]. Reply: `Changes`.
    CopyChanges { segment: SegmentId, epochs: Epochs, since: Lsn, at: Lsn, from: PageId, max_bytes: u32 },
    /// The writer reports the VDL and the PGMRPL when no batch carries them, because the volume is idle or its next batch is
    /// delayed. The request makes nothing durable. Reply: `State`.
    Advance {
        segment: SegmentId,
        /// The writer's epochs.
        epochs: Epochs,
        vdl: Lsn,
        /// The PGMRPL, at most the VDL.
        pgmrpl: Lsn,
    },
    /// Asks which of the segment's truncation ranges no longer void any record in its log. An engine sends this while opening the
    /// volume. Requires [`crate::Feature::ObsoleteRanges`]. Reply: `ObsoleteRanges`.
    ObsoleteRanges {
        segment: SegmentId,
        /// The epochs of the engine that is opening the volume.
        epochs: Epochs,
    },
    /// Asks the segment to archive its log now, instead of waiting until there is enough for a full archive object. Only the
    /// segment that archives the group does so. The request changes nothing else and needs no epoch. Requires
    /// [`crate::Feature::Branches`]. Reply: `State`, immediately; progress must be read from the archive itself.
    Archive { segment: SegmentId },
    /// Asks whether the node is known to have all log of the volume that it acknowledged before it started.
    /// Requires [`crate::FeatureLevel::DISASTER_RECOVERY`], like `Vouch`. Reply: `Vouched`.
    IsVouched { volume: VolumeId },
    /// States that it has. The writer sends this once the node's copies have caught up over the same
    /// connection. Reply: `Vouched`.
    Vouch { volume: VolumeId },
}

const HELLO: u8 = 1;
const APPEND: u8 = 2;
const READ_PAGE: u8 = 3;
const CREATE_SEGMENT: u8 = 4;
const OPEN_SEGMENT: u8 = 5;
const READ_CHAIN: u8 = 6;
const READ_LOG: u8 = 7;
const TRUNCATE: u8 = 8;
const STATUS: u8 = 9;
const GOSSIP: u8 = 10;
const COPY_PAGES: u8 = 11;
const ADVANCE: u8 = 12;
const OBSOLETE_RANGES: u8 = 13;
const ARCHIVE: u8 = 14;
const READ_PAGES: u8 = 15;
const READ_EXCERPTS: u8 = 16;
const READ_PAGE_LSNS: u8 = 30;
const IS_VOUCHED: u8 = 17;
const VOUCH: u8 = 18;
const COPY_CHANGES: u8 = 19;

/// The byte after the epochs in `CreateSegment` that requests a log-only (tail) segment.
const TAIL: u8 = 1;

impl Request {
    /// Frame kind of [`Request::Append`], for senders that write the payload in parts.
    pub const KIND_APPEND: u8 = APPEND;
    /// The maximum number of pages per read request. Their images take half a megabyte, an eighth of the largest frame, so
    /// acknowledgements on the same connection are not delayed for long.
    pub const READ_PAGES_MAX: usize = 64;
    /// The maximum number of pages in a [`Request::ReadPageLsns`].
    pub const PAGE_LSNS_MAX: usize = 1024;

    /// Returns the frame kind.
    #[must_use]
    pub fn kind(&self) -> u8 {
        match self {
            Request::Hello { .. } => HELLO,
            Request::Append(_) => APPEND,
            Request::ReadPage { .. } => READ_PAGE,
            Request::ReadPageLsns { .. } => READ_PAGE_LSNS,
            Request::CreateSegment { .. } => CREATE_SEGMENT,
            Request::OpenSegment { .. } => OPEN_SEGMENT,
            Request::ReadChain { .. } => READ_CHAIN,
            Request::ReadLog { .. } => READ_LOG,
            Request::Truncate { .. } => TRUNCATE,
            Request::Status => STATUS,
            Request::Gossip { .. } => GOSSIP,
            Request::CopyPages { .. } => COPY_PAGES,
            Request::CopyChanges { .. } => COPY_CHANGES,
            Request::Advance { .. } => ADVANCE,
            Request::ObsoleteRanges { .. } => OBSOLETE_RANGES,
            Request::Archive { .. } => ARCHIVE,
            Request::IsVouched { .. } => IS_VOUCHED,
            Request::Vouch { .. } => VOUCH,
            Request::ReadPages { selection: None, .. } => READ_PAGES,
            Request::ReadPages { selection: Some(_), .. } => READ_EXCERPTS,
        }
    }

    /// Encodes the frame's payload.
    #[must_use]
    pub fn payload(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Request::Hello { cluster, node, peer } => {
                out.extend_from_slice(&cluster.0.to_le_bytes());
                put_u64(&mut out, node.0);
                out.push(match peer {
                    PeerKind::Engine => 0,
                    PeerKind::Storage => 1,
                    PeerKind::Admin => 2,
                });
            }
            Request::Append(append) => {
                out.extend_from_slice(&Append::encode_prefix(append.segment, append.epochs));
                out.extend_from_slice(&append.batch);
            }
            Request::ReadPage { segment, epochs, page, read_point, required_scl } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, page.0);
                put_u64(&mut out, read_point.0);
                put_u64(&mut out, required_scl.0);
            }
            Request::ReadPages { segment, epochs, read_point, required_scl, pages, selection } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, read_point.0);
                put_u64(&mut out, required_scl.0);
                out.extend(selection.is_some().then_some(pages.len() as u8));
                pages.iter().for_each(|page| put_u64(&mut out, page.0));
                selection.iter().for_each(|selection| selection.encode(&mut out));
            }
            Request::ReadPageLsns { segment, epochs, required_scl, pages } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, required_scl.0);
                pages.iter().for_each(|page| put_u64(&mut out, page.0));
            }
            Request::CreateSegment { segment, epochs, kind } => {
                put_target(&mut out, *segment, *epochs);
                if *kind == SegmentKind::Tail {
                    out.push(TAIL);
                }
            }
            Request::OpenSegment { segment, epochs }
            | Request::Gossip { segment, epochs }
            | Request::ObsoleteRanges { segment, epochs } => {
                put_target(&mut out, *segment, *epochs);
            }
            Request::ReadChain { segment, epochs, after, max_records } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, after.0);
                out.extend_from_slice(&max_records.to_le_bytes());
            }
            Request::ReadLog { segment, epochs, after, up_to, max_bytes } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, after.0);
                put_u64(&mut out, up_to.0);
                out.extend_from_slice(&max_bytes.to_le_bytes());
            }
            Request::Truncate { segment, epochs, ranges } => {
                put_target(&mut out, *segment, *epochs);
                put_ranges(&mut out, ranges);
            }
            Request::Status => {}
            Request::Archive { segment } => put_segment(&mut out, *segment),
            Request::IsVouched { volume } | Request::Vouch { volume } => put_u64(&mut out, volume.0),
            Request::CopyPages { segment, epochs, at, from, max_bytes } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, at.0);
                put_u64(&mut out, from.0);
                out.extend_from_slice(&max_bytes.to_le_bytes());
            }
            Request::CopyChanges { segment, epochs, since, at, from, max_bytes } => {
                put_target(&mut out, *segment, *epochs);
                [since.0, at.0, from.0].into_iter().for_each(|number| put_u64(&mut out, number));
                out.extend_from_slice(&max_bytes.to_le_bytes());
            }
            Request::Advance { segment, epochs, vdl, pgmrpl } => {
                put_target(&mut out, *segment, *epochs);
                put_u64(&mut out, vdl.0);
                put_u64(&mut out, pgmrpl.0);
            }
        }
        out
    }

    /// Reads the payload of a frame of `kind`.
    pub fn decode(kind: u8, payload: &Bytes) -> Result<Request, DecodeError> {
        let mut reader = Reader::new(payload);
        let r = &mut reader;
        let request = match kind {
            HELLO => {
                Request::Hello { cluster: ClusterId(r.u128()?), node: NodeId(r.u64()?), peer: peer_kind(r)? }
            }
            APPEND => {
                let (segment, epochs) = (segment(r)?, epochs(r)?);
                return Ok(Request::Append(Append {
                    segment,
                    epochs,
                    batch: payload.slice(Append::PREFIX_SIZE..),
                }));
            }
            READ_PAGE => Request::ReadPage {
                segment: segment(r)?,
                epochs: epochs(r)?,
                page: PageId(r.u64()?),
                read_point: lsn(r)?,
                required_scl: lsn(r)?,
            },
            READ_PAGES => Request::ReadPages {
                segment: segment(r)?,
                epochs: epochs(r)?,
                read_point: lsn(r)?,
                required_scl: lsn(r)?,
                pages: pages(r.remaining().div_ceil(8), r)?,
                selection: None,
            },
            READ_EXCERPTS => Request::ReadPages {
                segment: segment(r)?,
                epochs: epochs(r)?,
                read_point: lsn(r)?,
                required_scl: lsn(r)?,
                pages: pages(r.u8()?.into(), r)?,
                selection: Some(Arc::new(Selection::decode(r)?)),
            },
            READ_PAGE_LSNS => Request::ReadPageLsns {
                segment: segment(r)?,
                epochs: epochs(r)?,
                required_scl: lsn(r)?,
                pages: (0..Request::PAGE_LSNS_MAX.min(r.remaining() / 8))
                    .map(|_| r.u64().map(PageId))
                    .collect::<Result<_, _>>()?,
            },
            CREATE_SEGMENT => {
                Request::CreateSegment { segment: segment(r)?, epochs: epochs(r)?, kind: kind_of_segment(r)? }
            }
            OPEN_SEGMENT => Request::OpenSegment { segment: segment(r)?, epochs: epochs(r)? },
            READ_CHAIN => Request::ReadChain {
                segment: segment(r)?,
                epochs: epochs(r)?,
                after: lsn(r)?,
                max_records: r.u32()?,
            },
            READ_LOG => Request::ReadLog {
                segment: segment(r)?,
                epochs: epochs(r)?,
                after: lsn(r)?,
                up_to: lsn(r)?,
                max_bytes: r.u32()?,
            },
            TRUNCATE => Request::Truncate { segment: segment(r)?, epochs: epochs(r)?, ranges: ranges(r)? },
            STATUS => Request::Status,
            GOSSIP => Request::Gossip { segment: segment(r)?, epochs: epochs(r)? },
            COPY_PAGES => Request::CopyPages {
                segment: segment(r)?,
                epochs: epochs(r)?,
                at: lsn(r)?,
                from: PageId(r.u64()?),
                max_bytes: r.u32()?,
            },
            COPY_CHANGES => Request::CopyChanges {
                segment: segment(r)?,
                epochs: epochs(r)?,
                since: lsn(r)?,
                at: lsn(r)?,
                from: PageId(r.u64()?),
                max_bytes: r.u32()?,
            },
            ADVANCE => {
                Request::Advance { segment: segment(r)?, epochs: epochs(r)?, vdl: lsn(r)?, pgmrpl: lsn(r)? }
            }
            OBSOLETE_RANGES => Request::ObsoleteRanges { segment: segment(r)?, epochs: epochs(r)? },
            ARCHIVE => Request::Archive { segment: segment(r)? },
            IS_VOUCHED => Request::IsVouched { volume: VolumeId(r.u64()?) },
            VOUCH => Request::Vouch { volume: VolumeId(r.u64()?) },
            tag => {
                return Err(DecodeError::UnknownTag { what: "request", tag: u64::from(tag) });
            }
        };
        reader.finish()?;
        Ok(request)
    }
}

fn put_target(out: &mut Vec<u8>, segment: SegmentId, epochs: Epochs) {
    put_segment(out, segment);
    put_epochs(out, epochs);
}

fn pages(count: usize, r: &mut Reader<'_>) -> Result<Vec<PageId>, DecodeError> {
    if !(1..=Request::READ_PAGES_MAX).contains(&count) {
        return Err(DecodeError::OutOfRange { what: "number of pages" });
    }
    (0..count).map(|_| r.u64().map(PageId)).collect()
}

fn kind_of_segment(r: &mut Reader<'_>) -> Result<SegmentKind, DecodeError> {
    match r.is_empty() {
        true => Ok(SegmentKind::Full),
        false => match r.u8()? {
            TAIL => Ok(SegmentKind::Tail),
            tag => Err(DecodeError::UnknownTag { what: "kind of segment", tag: u64::from(tag) }),
        },
    }
}

fn peer_kind(reader: &mut Reader<'_>) -> Result<PeerKind, DecodeError> {
    match reader.u8()? {
        0 => Ok(PeerKind::Engine),
        1 => Ok(PeerKind::Storage),
        2 => Ok(PeerKind::Admin),
        tag => Err(DecodeError::UnknownTag { what: "peer kind", tag: u64::from(tag) }),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::PgId;
    use crate::excerpt::Column;

    fn round_trip(request: Request) {
        let payload = Bytes::from(request.payload());
        assert_eq!(Request::decode(request.kind(), &payload), Ok(request));
    }

    #[test]
    fn every_request_round_trips() {
        let segment = SegmentId { volume: VolumeId(4), pg: PgId(5) };
        let epochs = Epochs { volume: VolumeEpoch(6), membership: MembershipEpoch(7) };
        round_trip(Request::Hello { cluster: ClusterId(9), node: NodeId(3), peer: PeerKind::Admin });
        round_trip(Request::Append(Append { segment, epochs, batch: Bytes::from_static(b"bytes") }));
        let (page, read_point, required_scl) = (PageId(1), Lsn(2), Lsn(3));
        round_trip(Request::ReadPage { segment, epochs, page, read_point, required_scl });
        let most = (0..Request::READ_PAGES_MAX as u64).map(PageId).collect();
        let selection = Selection::new(vec![Column { size: 4, is_wanted: true }]).map(Arc::new);
        for (pages, selection) in [(vec![page], None), (most, None), (vec![page, page], selection)] {
            round_trip(Request::ReadPages { segment, epochs, read_point, required_scl, pages, selection });
        }
        round_trip(Request::CreateSegment { segment, epochs, kind: SegmentKind::Full });
        round_trip(Request::CreateSegment { segment, epochs, kind: SegmentKind::Tail });
        round_trip(Request::OpenSegment { segment, epochs });
        round_trip(Request::ReadChain { segment, epochs, after: Lsn(8), max_records: 9 });
        round_trip(Request::ReadLog { segment, epochs, after: Lsn(8), up_to: Lsn(10), max_bytes: 9 });
        let range = TruncationRange { epoch: VolumeEpoch(6), from: Lsn(1), to: Lsn(2) };
        round_trip(Request::Truncate { segment, epochs, ranges: vec![range] });
        round_trip(Request::Status);
        round_trip(Request::Gossip { segment, epochs });
        round_trip(Request::CopyPages { segment, epochs, at: Lsn(8), from: PageId(9), max_bytes: 10 });
        round_trip(Request::Advance { segment, epochs, vdl: Lsn(9), pgmrpl: Lsn(8) });
        round_trip(Request::ObsoleteRanges { segment, epochs });
        round_trip(Request::Archive { segment });
        let (since, at, from) = (Lsn(7), Lsn(8), PageId(9));
        round_trip(Request::CopyChanges { segment, epochs, since, at, from, max_bytes: 10 });
        round_trip(Request::IsVouched { volume: segment.volume });
        round_trip(Request::Vouch { volume: segment.volume });
        for pages in [Vec::new(), vec![PageId(7); Request::PAGE_LSNS_MAX]] {
            round_trip(Request::ReadPageLsns { segment, epochs, required_scl: Lsn(5), pages });
        }
    }

    #[test]
    fn no_pages_or_too_many_are_refused() {
        let segment = SegmentId { volume: VolumeId(4), pg: PgId(5) };
        for count in [0, Request::READ_PAGES_MAX + 1] {
            let (epochs, pages) = (Epochs::default(), vec![PageId(1); count]);
            let (read_point, required_scl) = (Lsn(2), Lsn(3));
            let request =
                Request::ReadPages { segment, epochs, read_point, required_scl, pages, selection: None };
            let decoded = Request::decode(request.kind(), &Bytes::from(request.payload()));
            assert_eq!(decoded, Err(DecodeError::OutOfRange { what: "number of pages" }));
        }
    }

    proptest! {
        #[test]
        fn any_bytes_decode_without_panic(kind in 0u8..18, bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
            let _ = Request::decode(kind, &Bytes::from(bytes));
        }
    }
}
