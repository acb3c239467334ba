//! Fuzzes the frames, requests and replies that storage nodes and engines exchange.
//!
//! Invariants: no input causes a panic; a stream yields the same frames however it is split into chunks; a decoded message
//! survives a round trip through encoding and decoding.

use bytes::{Bytes, BytesMut};
use sextant_redo::excerpt::{Column, Predicate, Selection};
use sextant_redo::frame::{self, Frame, FrameError};
use sextant_redo::wire::{
    Append, Epochs, PageResult, PeerKind, Reply, Request, SegmentError, SegmentState, round,
};
use sextant_redo::{
    ClusterId, Lsn, MembershipEpoch, NodeId, PAGE_SIZE, PageId, PgId, RecordLinks, SegmentId, SegmentKind,
    TruncationRange, VolumeEpoch, VolumeId,
};

use crate::input::{Input, pseudo_random_bytes};

/// Checks that a byte stream, either raw or made of generated frames, decodes the same whole as in chunks.
pub fn fuzz_frames(data: &[u8]) {
    let mut input = Input::new(data);
    let piece = usize::from(input.u8()) + 1;
    let mut stream = Vec::new();
    let mut sent = 0;
    if input.u8() & 1 == 0 {
        stream.extend_from_slice(input.read_remaining());
    } else {
        while !input.is_empty() {
            let (kind, request, len) = (input.u8(), input.read_varint(), input.read_below(200));
            frame::encode(&mut stream, kind, request, input.read_bytes(len));
            sent += 1;
        }
    }
    let whole = take(&stream, stream.len().max(1));
    let (frames, error) = &whole;
    assert!(
        sent == 0 || (frames.len() == sent && error.is_none()),
        "every frame that was sent must be decoded without error"
    );
    assert_eq!(whole, take(&stream, piece));
}

/// Decodes a stream in chunks of `piece` bytes. Returns the frames and the kind of error that ended the stream, if any.
fn take(stream: &[u8], piece: usize) -> (Vec<Frame>, Option<&'static str>) {
    let mut buffer = BytesMut::new();
    let mut frames = Vec::new();
    for piece in stream.chunks(piece) {
        buffer.extend_from_slice(piece);
        loop {
            match frame::decode(&mut buffer) {
                Ok(Some(frame)) => frames.push(frame),
                Ok(None) => break,
                Err(error) => return (frames, Some(kind_of(&error))),
            }
        }
    }
    (frames, None)
}

/// Returns the kind of a frame error. Unlike the error text, the kind does not depend on how much of the frame has arrived.
fn kind_of(error: &FrameError) -> &'static str {
    match error {
        FrameError::Magic { .. } => "magic",
        FrameError::Checksum { part, .. } => part,
        FrameError::TooLong { .. } => "too long",
        _ => "malformed",
    }
}

/// Returns seeds for [`fuzz_frames`]: a valid stream, and inputs that generate valid streams.
#[must_use]
pub fn frame_seeds() -> Vec<Vec<u8>> {
    let mut stream = vec![3, 0];
    frame::encode(&mut stream, 3, 77, b"hello");
    frame::encode(&mut stream, 4, u64::MAX, b"");
    let mut seeds = vec![stream];
    seeds.extend((0..4).map(|n| [&[5, 1][..], &pseudo_random_bytes(n, 50 << n)].concat()));
    seeds
}

/// Decodes the input (a kind byte, then a payload) both as a request and as a reply, and checks the round trip.
pub fn fuzz_messages(data: &[u8]) {
    let Some((kind, payload)) = data.split_first() else { return };
    let payload = Bytes::copy_from_slice(payload);
    let level = sextant_redo::FeatureLevel::CURRENT;
    if let Ok(appends) =
        round::decode_round(&frame::Frame { kind: *kind, level, request: 0, payload: payload.clone() })
    {
        assert!(appends.iter().map(|(_, append)| append.batch.len()).sum::<usize>() <= frame::MAX_PAYLOAD);
    }
    let _ = round::decode_acks(&payload);
    if let Ok(request) = Request::decode(*kind, &payload) {
        let bytes = Bytes::from(request.payload());
        assert_eq!(Request::decode(request.kind(), &bytes), Ok(request));
    }
    if let Ok(reply) = Reply::decode(*kind, &payload) {
        // Decoding repairs invalid UTF-8, so the first encoding may differ from the input. Later round trips must not change the
        // bytes.
        let bytes = Bytes::from(reply.payload());
        let again = Reply::decode(reply.kind(), &bytes).expect("what we encode can be read");
        assert_eq!(again.payload(), bytes);
    }
}

/// Returns one seed for each kind of message.
#[must_use]
pub fn message_seeds() -> Vec<Vec<u8>> {
    let segment = SegmentId { volume: VolumeId(4), pg: PgId(5) };
    let epochs = Epochs { volume: VolumeEpoch(6), membership: MembershipEpoch(7) };
    let range = TruncationRange { epoch: VolumeEpoch(6), from: Lsn(1), to: Lsn(2) };
    let requests = [
        Request::Hello { cluster: ClusterId(9), node: NodeId(3), peer: PeerKind::Storage },
        Request::Append(Append { segment, epochs, batch: Bytes::from_static(b"bytes") }),
        Request::ReadPage { segment, epochs, page: PageId(1), read_point: Lsn(2), required_scl: Lsn(3) },
        Request::ReadPages {
            segment,
            epochs,
            read_point: Lsn(2),
            required_scl: Lsn(3),
            pages: vec![PageId(1), PageId(9)],
            selection: None,
        },
        Request::ReadPages {
            segment,
            epochs,
            read_point: Lsn(2),
            required_scl: Lsn(3),
            pages: vec![PageId(1)],
            selection: Selection::new(vec![Column { size: 4, is_wanted: true }]).map(|mut selection| {
                selection.add_predicate(0, Predicate::Within(vec![1..=2]));
                selection.into()
            }),
        },
        Request::CreateSegment { segment, epochs, kind: SegmentKind::Full },
        Request::CreateSegment { segment, epochs, kind: SegmentKind::Tail },
        Request::OpenSegment { segment, epochs },
        Request::ReadChain { segment, epochs, after: Lsn(8), max_records: 9 },
        Request::ReadLog { segment, epochs, after: Lsn(8), up_to: Lsn(10), max_bytes: 9 },
        Request::Truncate { segment, epochs, ranges: vec![range, range] },
        Request::Status,
        Request::ObsoleteRanges { segment, epochs },
        Request::Archive { segment },
        Request::CopyChanges { segment, epochs, since: Lsn(7), at: Lsn(8), from: PageId(9), max_bytes: 10 },
        Request::IsVouched { volume: segment.volume },
        Request::Vouch { volume: segment.volume },
        Request::ReadPageLsns { segment, epochs, required_scl: Lsn(5), pages: vec![PageId(7)] },
    ];
    let state = SegmentState {
        segment,
        epochs,
        scl: Lsn(10),
        highest: Lsn(11),
        vdl: Lsn(9),
        log_start: Lsn(2),
        truncations: vec![range],
    };
    let links = (1..5)
        .map(|n| RecordLinks {
            lsn: Lsn(n * 10),
            prev_volume: Lsn(n * 10 - 3),
            prev_pg: Lsn(n * 10 - 10),
            is_cpl: true,
        })
        .collect();
    let mut replies = vec![
        Reply::Hello { cluster: ClusterId(9), node: NodeId(3) },
        Reply::Appended { segment, scl: Lsn(4) },
        Reply::Page { image: Bytes::from(vec![0; PAGE_SIZE]) },
        Reply::PageResults(vec![
            PageResult::Zero,
            PageResult::Image(Bytes::from(vec![0; PAGE_SIZE])),
            PageResult::Failed,
        ]),
        Reply::Excerpts(vec![None, Some(Bytes::from_static(b"excerpt"))]),
        Reply::State(state.clone()),
        Reply::Chain { links, complete: true },
        Reply::Log { batches: Bytes::from_static(b"batches"), last: Lsn(8) },
        Reply::Status(vec![state.clone(), state]),
        Reply::ObsoleteRanges(vec![VolumeEpoch(2), VolumeEpoch(5)]),
        Reply::Vouched(true),
        Reply::PageLsns(vec![Lsn(9)]),
    ];
    let what = || "an error".to_owned();
    replies.extend(
        [
            SegmentError::Fenced { current: VolumeEpoch(3) },
            SegmentError::UnknownSegment { segment },
            SegmentError::Damaged { what: what() },
            SegmentError::WrongCluster { ours: ClusterId(1) },
            SegmentError::Stopping { what: what() },
        ]
        .map(Reply::Error),
    );
    let message = |kind: u8, payload: Vec<u8>| [&[kind][..], &payload].concat();
    let requests = requests.iter().map(|request| message(request.kind(), request.payload()));
    requests.chain(replies.iter().map(|reply| message(reply.kind(), reply.payload()))).collect()
}
