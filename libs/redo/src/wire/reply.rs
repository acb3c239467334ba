//! The replies of a storage node.

use bytes::Bytes;

use super::message::{
    RANGE_BYTES, epochs, lsn, put_epochs, put_ranges, put_segment, put_u64, ranges, segment,
};
use super::{Epochs, SegmentError, packed_status};
use crate::codec::{DecodeError, Reader, put_byte_string, put_varint};
use crate::{
    ClusterId, Lsn, NodeId, PAGE_SIZE, PageId, RecordLinks, SegmentId, TruncationRange, VolumeEpoch,
};

/// The state of one segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentState {
    pub segment: SegmentId,
    /// The epochs that the segment has recorded durably.
    pub epochs: Epochs,
    /// Segment complete LSN.
    pub scl: Lsn,
    /// Highest LSN received; above the SCL when there is a hole.
    pub highest: Lsn,
    /// The highest VDL that the segment has seen in a batch, which is a lower bound on the volume's VDL.
    pub vdl: Lsn,
    /// The LSN after which the segment still has its log. [`super::Request::ReadChain`] and
    /// [`super::Request::ReadLog`] can return only later records.
    pub log_start: Lsn,
    /// The segment's truncation ranges.
    pub truncations: Vec<TruncationRange>,
}

/// A storage node's reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// The node accepts the connection and identifies itself.
    Hello { cluster: ClusterId, node: NodeId },
    /// Everything up to the SCL is durable on this segment.
    Appended {
        segment: SegmentId,
        /// Segment complete LSN.
        scl: Lsn,
    },
    /// A page image with an up-to-date checksum.
    Page {
        /// The image, [`PAGE_SIZE`] bytes long.
        image: Bytes,
    },
    /// The result for each page of a [`super::Request::ReadPages`], in request order.
    PageResults(Vec<PageResult>),
    /// The result for each page of a read with a selection: its filtered form ([`crate::excerpt`]), or `None` if the page must be
    /// read whole.
    Excerpts(Vec<Option<Bytes>>),
    /// The LSN of each requested page, which is zero if the segment has no record of it. The list is empty
    /// while the cluster is below [`crate::FeatureLevel::LARGE_VOLUMES`].
    PageLsns(Vec<Lsn>),
    /// The state of the requested segment.
    State(SegmentState),
    /// Record links in chain order.
    Chain {
        links: Vec<RecordLinks>,
        /// Whether this reply reaches the end of the segment's chain.
        complete: bool,
    },
    /// Complete log batches, concatenated.
    Log {
        /// The encoded batches.
        batches: Bytes,
        /// The LSN of the last record returned, or the request's `after` if there is none.
        last: Lsn,
    },
    /// State of every segment on the node.
    Status(Vec<SegmentState>),
    /// Page images for copying a segment.
    Pages(PagesReply),
    /// Changed pages for copying a segment.
    Changes {
        part: PagesReply,
        /// The deallocated pages of this part with their LSNs, in page order. They have no image in `part`.
        deallocated: Vec<(PageId, Lsn)>,
    },
    /// The epochs, in order, of the truncation ranges that no longer apply to any record in the segment's
    /// log.
    ObsoleteRanges(Vec<VolumeEpoch>),
    /// The space that the node has left for new pages, or `u64::MAX` if it is ample. This answers no request: a
    /// node sends it to engines of [`crate::FeatureLevel::DISASTER_RECOVERY`] and later whenever it changes.
    Room { bytes: u64 },
    /// Whether the node is known to have all log of a volume that it acknowledged before it started.
    Vouched(bool),
    /// The request was refused or failed.
    Error(SegmentError),
}

/// The result for one page of a multi-page read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PageResult {
    /// The page image, [`PAGE_SIZE`] bytes with its own checksum. The frame's checksum does not cover it.
    Image(Bytes),
    /// The page was never written and is all zeros.
    Zero,
    /// This copy cannot return the page promptly, and the node has logged the reason. The caller should
    /// request the page individually.
    Failed,
}

/// One chunk of the pages of a segment that is being copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PagesReply {
    /// The copy point, which is the LSN of one of the group's records. Every image includes all records of its page up to this
    /// LSN, and the receiver needs only the log after it.
    pub point: Lsn,
    /// Highest VDL seen by the sender.
    pub vdl: Lsn,
    /// The sender's PGMRPL. No reader has a lower read point, and no image holds a record above it.
    pub pgmrpl: Lsn,
    /// The first page of the next chunk, or `None` after the last page.
    pub next: Option<PageId>,
    /// The concatenated images in page order, [`PAGE_SIZE`] bytes each, with checksums.
    pub images: Bytes,
}

const HELLO: u8 = 128;
const APPENDED: u8 = 129;
const PAGE: u8 = 130;
const STATE: u8 = 131;
const CHAIN: u8 = 132;
const LOG: u8 = 133;
const STATUS: u8 = 134;
const ERROR: u8 = 135;
const PAGES: u8 = 136;
const OBSOLETE_RANGES: u8 = 137;
const PAGE_RESULTS: u8 = 138;
const EXCERPTS: u8 = 139;
const PAGE_LSNS: u8 = 158;
const PACKED_STATUS: u8 = 140;
const ROOM: u8 = 141;
const VOUCHED: u8 = 142;
const CHANGES: u8 = 143;

/// The wire tags of the [`PageResult`] variants.
const IMAGE: u8 = 0;
const ZERO: u8 = 1;
const FAILED: u8 = 2;

/// The minimum encoded size of a [`SegmentState`]. It limits the allocation that an untrusted length field
/// can cause.
const MIN_STATE: usize = 64;

impl Reply {
    /// Returns the frame kind.
    #[must_use]
    pub fn kind(&self) -> u8 {
        match self {
            Reply::Hello { .. } => HELLO,
            Reply::Appended { .. } => APPENDED,
            Reply::Page { .. } => PAGE,
            Reply::PageLsns(_) => PAGE_LSNS,
            Reply::State(_) => STATE,
            Reply::Chain { .. } => CHAIN,
            Reply::Log { .. } => LOG,
            Reply::Status(states) if exceeds_frame(states) => PACKED_STATUS,
            Reply::Status(_) => STATUS,
            Reply::Pages(_) => PAGES,
            Reply::Changes { .. } => CHANGES,
            Reply::ObsoleteRanges(_) => OBSOLETE_RANGES,
            Reply::Room { .. } => ROOM,
            Reply::Vouched(_) => VOUCHED,
            Reply::Error(_) => ERROR,
            Reply::PageResults(_) => PAGE_RESULTS,
            Reply::Excerpts(_) => EXCERPTS,
        }
    }

    /// Encodes the frame's payload.
    #[must_use]
    pub fn payload(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Reply::Hello { cluster, node } => {
                out.extend_from_slice(&cluster.0.to_le_bytes());
                put_u64(&mut out, node.0);
            }
            Reply::Appended { segment, scl } => {
                put_segment(&mut out, *segment);
                put_u64(&mut out, scl.0);
            }
            Reply::Page { image } => out.extend_from_slice(image),
            Reply::PageResults(results) => {
                out = PageResult::encode_header(results);
                PageResult::images(results).for_each(|image| out.extend_from_slice(image));
            }
            Reply::Excerpts(all) => {
                all.iter().for_each(|one| put_byte_string(&mut out, one.as_deref().unwrap_or_default()));
            }
            Reply::PageLsns(lsns) => lsns.iter().for_each(|lsn| put_u64(&mut out, lsn.0)),
            Reply::State(state) => put_state(&mut out, state),
            Reply::Chain { links, complete } => put_chain(&mut out, links, *complete),
            Reply::Log { batches, last } => {
                put_u64(&mut out, last.0);
                out.extend_from_slice(batches);
            }
            Reply::Status(states) if exceeds_frame(states) => packed_status::encode(&mut out, states),
            Reply::Status(states) => {
                out.extend_from_slice(&(states.len() as u32).to_le_bytes());
                states.iter().for_each(|state| put_state(&mut out, state));
            }
            Reply::Pages(pages) => put_pages(&mut out, pages),
            Reply::Changes { part, deallocated } => {
                out.extend_from_slice(&(deallocated.len() as u32).to_le_bytes());
                for (page, lsn) in deallocated {
                    put_u64(&mut out, page.0);
                    put_u64(&mut out, lsn.0);
                }
                put_pages(&mut out, part);
            }
            Reply::ObsoleteRanges(epochs) => epochs.iter().for_each(|epoch| put_u64(&mut out, epoch.0)),
            Reply::Room { bytes } => put_u64(&mut out, *bytes),
            Reply::Vouched(is_vouched) => out.push(u8::from(*is_vouched)),
            Reply::Error(error) => error.encode(&mut out),
        }
        out
    }

    /// Reads the payload of a frame of `kind`.
    pub fn decode(kind: u8, payload: &Bytes) -> Result<Reply, DecodeError> {
        let mut reader = Reader::new(payload);
        let r = &mut reader;
        let reply = match kind {
            HELLO => Reply::Hello { cluster: ClusterId(r.u128()?), node: NodeId(r.u64()?) },
            APPENDED => Reply::Appended { segment: segment(r)?, scl: lsn(r)? },
            PAGE if payload.len() == PAGE_SIZE => {
                return Ok(Reply::Page { image: payload.clone() });
            }
            PAGE => {
                return Err(DecodeError::OutOfRange { what: "page image length" });
            }
            PAGE_RESULTS => return page_results(r, payload),
            EXCERPTS => excerpts(r, payload)?,
            PAGE_LSNS => Reply::PageLsns((0..r.remaining() / 8).map(|_| lsn(r)).collect::<Result<_, _>>()?),
            STATE => Reply::State(state(r)?),
            CHAIN => chain(r)?,
            LOG => {
                return Ok(Reply::Log { last: lsn(r)?, batches: payload.slice(8..) });
            }
            STATUS => {
                let count = r.u32()? as usize;
                if count > r.remaining() / MIN_STATE {
                    return Err(DecodeError::OutOfRange { what: "number of segments" });
                }
                Reply::Status((0..count).map(|_| state(r)).collect::<Result<_, _>>()?)
            }
            PACKED_STATUS => Reply::Status(packed_status::decode(r)?),
            PAGES => return pages(r, payload).map(Reply::Pages),
            CHANGES => return changes(r, payload),
            OBSOLETE_RANGES => {
                let count = r.remaining().div_ceil(8);
                let epochs = (0..count).map(|_| r.u64().map(VolumeEpoch));
                Reply::ObsoleteRanges(epochs.collect::<Result<_, _>>()?)
            }
            ROOM => Reply::Room { bytes: r.u64()? },
            VOUCHED => Reply::Vouched(r.u8()? != 0),
            ERROR => Reply::Error(SegmentError::decode(r)?),
            tag => {
                return Err(DecodeError::UnknownTag { what: "reply", tag: u64::from(tag) });
            }
        };
        reader.finish()?;
        Ok(reply)
    }
}

impl PageResult {
    /// Encodes the part of the payload before the images: the number of results and a tag byte for each.
    #[must_use]
    pub fn encode_header(results: &[PageResult]) -> Vec<u8> {
        debug_assert!(results.len() <= super::Request::READ_PAGES_MAX);
        let kinds = results.iter().map(|result| match result {
            PageResult::Image(_) => IMAGE,
            PageResult::Zero => ZERO,
            PageResult::Failed => FAILED,
        });
        std::iter::once(results.len() as u8).chain(kinds).collect()
    }

    /// Iterates over the images that follow the header in the payload.
    pub fn images(results: &[PageResult]) -> impl Iterator<Item = &Bytes> + Clone {
        results.iter().filter_map(|result| match result {
            PageResult::Image(image) => Some(image),
            PageResult::Zero | PageResult::Failed => None,
        })
    }
}

fn page_results(r: &mut Reader<'_>, payload: &Bytes) -> Result<Reply, DecodeError> {
    let count = usize::from(r.u8()?);
    let kinds = r.bytes(count)?;
    let mut images = payload.slice(payload.len() - r.remaining()..);
    let result = |kind: &u8| match *kind {
        IMAGE if images.len() >= PAGE_SIZE => Ok(PageResult::Image(images.split_to(PAGE_SIZE))),
        IMAGE => Err(DecodeError::OutOfRange { what: "length of page images" }),
        ZERO => Ok(PageResult::Zero),
        FAILED => Ok(PageResult::Failed),
        tag => Err(DecodeError::UnknownTag { what: "page result", tag: u64::from(tag) }),
    };
    let results = kinds.iter().map(result).collect::<Result<_, _>>()?;
    if !images.is_empty() {
        return Err(DecodeError::OutOfRange { what: "length of page images" });
    }
    Ok(Reply::PageResults(results))
}

fn excerpts(r: &mut Reader<'_>, payload: &Bytes) -> Result<Reply, DecodeError> {
    let mut all = Vec::new();
    while !r.is_empty() && all.len() < super::Request::READ_PAGES_MAX {
        let bytes = r.byte_string(PAGE_SIZE, "filtered page length")?;
        all.push((!bytes.is_empty()).then(|| payload.slice_ref(bytes)));
    }
    Ok(Reply::Excerpts(all))
}

/// Whether the plain encoding of a status reply is too long for a frame.
fn exceeds_frame(states: &[SegmentState]) -> bool {
    let bytes = |state: &SegmentState| MIN_STATE + state.truncations.len() * RANGE_BYTES;
    size_of::<u32>() + states.iter().map(bytes).sum::<usize>() > crate::frame::MAX_PAYLOAD
}

fn put_state(out: &mut Vec<u8>, state: &SegmentState) {
    put_segment(out, state.segment);
    put_epochs(out, state.epochs);
    for lsn in [state.scl, state.highest, state.vdl, state.log_start] {
        put_u64(out, lsn.0);
    }
    put_ranges(out, &state.truncations);
}

fn state(r: &mut Reader<'_>) -> Result<SegmentState, DecodeError> {
    Ok(SegmentState {
        segment: segment(r)?,
        epochs: epochs(r)?,
        scl: lsn(r)?,
        highest: lsn(r)?,
        vdl: lsn(r)?,
        log_start: lsn(r)?,
        truncations: ranges(r)?,
    })
}

fn put_pages(out: &mut Vec<u8>, pages: &PagesReply) {
    for number in [pages.point.0, pages.vdl.0, pages.pgmrpl.0] {
        put_u64(out, number);
    }
    out.push(u8::from(pages.next.is_some()));
    put_u64(out, pages.next.map_or(0, |page| page.0));
    out.extend_from_slice(&pages.images);
}

fn changes(r: &mut Reader<'_>, payload: &Bytes) -> Result<Reply, DecodeError> {
    let mut deallocated = Vec::new();
    for _ in 0..r.u32()? {
        deallocated.push((PageId(r.u64()?), lsn(r)?));
    }
    Ok(Reply::Changes { part: pages(r, payload)?, deallocated })
}

fn pages(r: &mut Reader<'_>, payload: &Bytes) -> Result<PagesReply, DecodeError> {
    let (point, vdl, pgmrpl) = (lsn(r)?, lsn(r)?, lsn(r)?);
    let more = r.u8()? != 0;
    let next = PageId(r.u64()?);
    let images = payload.slice(payload.len() - r.remaining()..);
    if !images.len().is_multiple_of(PAGE_SIZE) {
        return Err(DecodeError::OutOfRange { what: "length of page images" });
    }
    Ok(PagesReply { point, vdl, pgmrpl, next: more.then_some(next), images })
}

fn put_chain(out: &mut Vec<u8>, links: &[RecordLinks], complete: bool) {
    out.push(u8::from(complete));
    let mut bytes = Vec::with_capacity(links.len() * 5);
    for link in links {
        put_varint(&mut bytes, link.lsn.0);
        put_varint(&mut bytes, link.lsn.bytes_since(link.prev_volume));
        put_varint(&mut bytes, link.lsn.bytes_since(link.prev_pg) << 1 | u64::from(link.is_cpl));
    }
    put_byte_string(out, &bytes);
}

fn chain(r: &mut Reader<'_>) -> Result<Reply, DecodeError> {
    let complete = r.u8()? != 0;
    let mut items = Reader::new(r.byte_string(crate::frame::MAX_PAYLOAD, "chain length")?);
    let mut links = Vec::new();
    while !items.is_empty() {
        let lsn = items.varint()?;
        let prev_volume = lsn.checked_sub(items.varint()?);
        let tagged = items.varint()?;
        let prev_pg = lsn.checked_sub(tagged >> 1);
        let (Some(prev_volume), Some(prev_pg)) = (prev_volume, prev_pg) else {
            return Err(DecodeError::OutOfRange { what: "back-link" });
        };
        let is_cpl = tagged & 1 == 1;
        links.push(RecordLinks {
            lsn: Lsn(lsn),
            prev_volume: Lsn(prev_volume),
            prev_pg: Lsn(prev_pg),
            is_cpl,
        });
    }
    Ok(Reply::Chain { links, complete })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{MembershipEpoch, PgId, VolumeEpoch, VolumeId};

    fn round_trip(reply: Reply) {
        let payload = Bytes::from(reply.payload());
        assert_eq!(Reply::decode(reply.kind(), &payload), Ok(reply));
    }

    #[test]
    fn every_reply_round_trips() {
        let segment = SegmentId { volume: VolumeId(4), pg: PgId(5) };
        let state = SegmentState {
            segment,
            epochs: Epochs { volume: VolumeEpoch(6), membership: MembershipEpoch(7) },
            scl: Lsn(1),
            highest: Lsn(2),
            vdl: Lsn(3),
            log_start: Lsn(4),
            truncations: vec![TruncationRange { epoch: VolumeEpoch(6), from: Lsn(1), to: Lsn(2) }],
        };
        round_trip(Reply::Hello { cluster: ClusterId(1), node: NodeId(2) });
        round_trip(Reply::Appended { segment, scl: Lsn(9) });
        round_trip(Reply::Page { image: Bytes::from(vec![1; PAGE_SIZE]) });
        let image = |byte| PageResult::Image(Bytes::from(vec![byte; PAGE_SIZE]));
        round_trip(Reply::PageResults(vec![image(1), PageResult::Failed, image(2), PageResult::Zero]));
        round_trip(Reply::PageResults(vec![PageResult::Zero]));
        round_trip(Reply::Excerpts(vec![None, Some(Bytes::from_static(b"excerpt")), None]));
        round_trip(Reply::State(state.clone()));
        let link = RecordLinks { lsn: Lsn(90), prev_volume: Lsn(80), prev_pg: Lsn(0), is_cpl: true };
        round_trip(Reply::Chain { links: vec![link], complete: true });
        round_trip(Reply::Log { batches: Bytes::from_static(b"batches"), last: Lsn(7) });
        round_trip(Reply::Status(vec![state.clone(), state]));
        let part = |next, images: &[u8]| PagesReply {
            point: Lsn(3),
            vdl: Lsn(4),
            pgmrpl: Lsn(5),
            next,
            images: Bytes::copy_from_slice(images),
        };
        round_trip(Reply::Pages(part(Some(PageId(0)), &[7; 2 * PAGE_SIZE])));
        round_trip(Reply::Pages(part(None, &[])));
        let deallocated = vec![(PageId(1), Lsn(2)), (PageId(8), Lsn(1))];
        round_trip(Reply::Changes { part: part(Some(PageId(9)), &[7; PAGE_SIZE]), deallocated });
        round_trip(Reply::Changes { part: part(None, &[]), deallocated: Vec::new() });
        round_trip(Reply::ObsoleteRanges(vec![VolumeEpoch(3), VolumeEpoch(9)]));
        round_trip(Reply::ObsoleteRanges(Vec::new()));
        round_trip(Reply::Room { bytes: 1 << 20 });
        round_trip(Reply::PageLsns(vec![Lsn::ZERO, Lsn(9)]));
        round_trip(Reply::Vouched(true));
        round_trip(Reply::Vouched(false));
        round_trip(Reply::Error(SegmentError::Fenced { current: VolumeEpoch(8) }));
    }

    #[test]
    fn images_must_be_as_many_as_the_results_say() {
        let results = [PageResult::Zero, PageResult::Image(Bytes::from(vec![1; PAGE_SIZE]))];
        let payload = Reply::PageResults(results.to_vec()).payload();
        for len in [1, 2, 3, payload.len() - 1, payload.len() + 1] {
            let mut other = payload.clone();
            other.resize(len, 0);
            assert!(Reply::decode(PAGE_RESULTS, &Bytes::from(other)).is_err(), "{len} bytes");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_decode_without_panic(kind in 127u8..141, bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
            let _ = Reply::decode(kind, &Bytes::from(bytes));
        }
    }
}
