//! An in-memory storage node on loopback. Acknowledged data survives [`FakeNode::kill`].

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use sextant_node::net::FrameReader;
use sextant_redo::frame;
use sextant_redo::wire::round::{AckBuilder, KIND_ROUND, decode_round};
use sextant_redo::wire::{PageResult, Reply, Request, SegmentError};
use sextant_redo::{ClusterId, FeatureLevel, Lsn, NodeId, PageId, PgId, SegmentId, VolumeId, page};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::segment::Segment;

/// The faults that a fake node simulates.
#[derive(Debug, Clone, Default)]
pub(crate) struct NodeBehavior {
    /// Whether the node accepts requests but never replies.
    pub(crate) mute: bool,
    /// Whether the node ignores requests to read its log.
    pub(crate) keep_log: bool,
    /// The delay before each reply to a page read.
    pub(crate) read_delay: Duration,
    /// The delay before each acknowledgement.
    pub(crate) append_delay: Duration,
    /// Whether the node flips a bit in every page that it serves.
    pub(crate) damage_pages: bool,
    /// A page that the node reports as unreadable.
    pub(crate) lacks: Option<PageId>,
    /// The feature level of an older version to simulate.
    pub(crate) level: Option<FeatureLevel>,
    /// An error with which the node rejects every batch.
    pub(crate) refuse_appends: Option<SegmentError>,
    /// Closes the connection at every Nth frame.
    pub(crate) hang_up_every: Option<u64>,
    /// Discards every Nth batch, but still replies.
    pub(crate) lose_every: Option<u64>,
}

#[derive(Default)]
struct Inner {
    segments: HashMap<SegmentId, Segment>,
    manner: NodeBehavior,
    connections: u64,
    frames: u64,
    appends: u64,
    /// The size of each frame with a round.
    round_sizes: Vec<usize>,
    /// The number of single-page reads.
    reads: u64,
    /// The number of requests for pages that the node has ignored.
    ignored_reads: u64,
    /// The page lists of all multi-page reads.
    asked_together: Vec<Vec<PageId>>,
}

pub(crate) struct FakeNode {
    id: NodeId,
    addr: SocketAddr,
    inner: Arc<Mutex<Inner>>,
    tasks: Option<JoinSet<()>>,
}

pub(crate) const CLUSTER: ClusterId = ClusterId(77);
pub(crate) const VOLUME: VolumeId = VolumeId(5);

impl FakeNode {
    pub(crate) async fn start(id: u64) -> FakeNode {
        let mut node = FakeNode {
            id: NodeId(id),
            addr: SocketAddr::from((own_address(), 0)),
            inner: Arc::default(),
            tasks: None,
        };
        node.revive().await;
        node
    }

    pub(crate) fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Closes the node's connections and its listener.
    pub(crate) async fn kill(&mut self) {
        if let Some(mut tasks) = self.tasks.take() {
            tasks.shutdown().await;
        }
    }

    /// Starts listening again at the same address, unless the node is already running.
    pub(crate) async fn revive(&mut self) {
        if self.tasks.is_some() {
            return;
        }
        let socket = tokio::net::TcpSocket::new_v4().expect("socket");
        socket.set_reuseaddr(true).expect("option");
        socket.bind(self.addr).expect("the port is ours");
        let listener = socket.listen(64).expect("listen");
        self.addr = listener.local_addr().expect("bound");
        let mut tasks = JoinSet::new();
        tasks.spawn(accept(listener, self.id, Arc::clone(&self.inner)));
        self.tasks = Some(tasks);
    }

    pub(crate) fn behave(&self, change: impl FnOnce(&mut NodeBehavior)) {
        change(&mut self.inner.lock().manner);
    }

    pub(crate) fn scl(&self, group: u32) -> Lsn {
        let inner = self.inner.lock();
        inner.segments.get(&segment(group)).map_or(Lsn::ZERO, Segment::scl)
    }

    pub(crate) fn pgmrpl(&self, group: u32) -> Lsn {
        let inner = self.inner.lock();
        inner.segments.get(&segment(group)).map_or(Lsn::ZERO, |s| s.pgmrpl)
    }

    /// Returns the number of connections accepted so far.
    pub(crate) fn connections(&self) -> u64 {
        self.inner.lock().connections
    }

    pub(crate) fn membership(&self, group: u32) -> u64 {
        let inner = self.inner.lock();
        inner.segments.get(&segment(group)).map_or(0, |s| s.state().epochs.membership.0)
    }

    /// Records a newer membership epoch, as if an unknown writer had done so.
    pub(crate) fn record_membership(&self, group: u32, membership: u64) {
        if let Some(segment) = self.inner.lock().segments.get_mut(&segment(group)) {
            let mut epochs = segment.state().epochs;
            epochs.membership.0 = membership;
            segment.open(epochs).expect("newer");
        }
    }

    pub(crate) fn appends(&self) -> u64 {
        self.inner.lock().appends
    }

    pub(crate) fn round_sizes(&self) -> Vec<usize> {
        self.inner.lock().round_sizes.clone()
    }

    pub(crate) fn reads(&self) -> u64 {
        self.inner.lock().reads
    }

    pub(crate) fn ignored_reads(&self) -> u64 {
        self.inner.lock().ignored_reads
    }

    /// Returns the page list of each multi-page read so far.
    pub(crate) fn asked_together(&self) -> Vec<Vec<PageId>> {
        self.inner.lock().asked_together.clone()
    }
}

/// Returns a unique loopback address, so that no other node or outgoing connection takes the node's port while it is down.
fn own_address() -> [u8; 4] {
    static NEXT: AtomicU16 = AtomicU16::new(1);
    let [high, low] = NEXT.fetch_add(1, SeqCst).to_be_bytes();
    [127, 1 + (std::process::id() % 200) as u8, high, low]
}

pub(crate) fn segment(group: u32) -> SegmentId {
    SegmentId { volume: VOLUME, pg: PgId(group) }
}

async fn accept(listener: TcpListener, id: NodeId, inner: Arc<Mutex<Inner>>) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        inner.lock().connections += 1;
        connections.spawn(serve(stream, id, Arc::clone(&inner)));
    }
}

async fn serve(stream: TcpStream, id: NodeId, inner: Arc<Mutex<Inner>>) {
    stream.set_nodelay(true).expect("option");
    let (read, mut write) = stream.into_split();
    let mut frames = FrameReader::new(read);
    while let Ok(Some(frame)) = frames.next().await {
        let (manner, hang_up) = {
            let mut inner = inner.lock();
            inner.frames += 1;
            let hang_up = inner.manner.hang_up_every.is_some_and(|n| inner.frames.is_multiple_of(n));
            (inner.manner.clone(), hang_up)
        };
        if hang_up {
            return;
        }
        let asked = Request::decode(frame.kind, &frame.payload);
        let asks_log = matches!(asked, Ok(Request::ReadLog { .. }));
        if manner.mute || manner.keep_log && asks_log {
            let asks_pages = matches!(asked, Ok(Request::ReadPage { .. } | Request::ReadPages { .. }));
            inner.lock().ignored_reads += u64::from(asks_pages);
            continue;
        }
        let (mut out, mut acks, mut pause) = (Vec::new(), AckBuilder::default(), Duration::ZERO);
        let level = manner.level.unwrap_or(FeatureLevel::CURRENT);
        let is_round = frame.kind == KIND_ROUND && level >= FeatureLevel::LARGE_VOLUMES;
        let requests = if is_round {
            inner.lock().round_sizes.push(frame.payload.len());
            let appends = decode_round(&frame).expect("a round").into_iter();
            appends.map(|(number, append)| (number, Request::Append(append))).collect()
        } else {
            vec![(frame.request, asked.expect("a request that this build knows"))]
        };
        for (number, request) in requests {
            let (reply, delay) = answer(request, id, &inner, &manner);
            pause = pause.max(delay);
            if !(is_round && acks.collect(&mut out, number, &reply)) {
                frame::encode_with_level(level, &mut out, reply.kind(), number, &reply.payload());
            }
        }
        acks.finish(&mut out);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        if write.write_all(&out).await.is_err() {
            return;
        }
    }
}

fn answer(request: Request, id: NodeId, inner: &Mutex<Inner>, manner: &NodeBehavior) -> (Reply, Duration) {
    let pause = match &request {
        Request::ReadPage { .. } | Request::ReadPages { .. } => manner.read_delay,
        Request::Append(_) => manner.append_delay,
        _ => Duration::ZERO,
    };
    let reply = perform(request, id, &mut inner.lock(), manner).unwrap_or_else(Reply::Error);
    (reply, pause)
}

fn perform(
    request: Request,
    id: NodeId,
    inner: &mut Inner,
    manner: &NodeBehavior,
) -> Result<Reply, SegmentError> {
    let unknown = |segment| SegmentError::UnknownSegment { segment };
    Ok(match request {
        Request::Hello { cluster, node, .. } if cluster == CLUSTER && node == id => {
            Reply::Hello { cluster, node }
        }
        Request::Hello { .. } => return Err(SegmentError::WrongNode { ours: id }),
        Request::Append(append) => {
            inner.appends += 1;
            if let Some(error) = &manner.refuse_appends {
                return Err(error.clone());
            }
            let lose = manner.lose_every.is_some_and(|n| inner.appends.is_multiple_of(n));
            let segment = inner.segments.get_mut(&append.segment).ok_or(unknown(append.segment))?;
            let scl = if lose { segment.scl() } else { segment.append(&append)? };
            Reply::Appended { segment: append.segment, scl }
        }
        Request::ReadPage { segment, epochs, page, read_point, required_scl } => {
            inner.reads += 1;
            let from = inner.segments.get(&segment).ok_or(unknown(segment))?;
            let image = from.read_page(epochs, page, read_point, required_scl)?;
            if manner.lacks == Some(page) {
                return Err(SegmentError::Damaged { what: "a page".into() });
            }
            Reply::Page { image: if manner.damage_pages { damaged(&image) } else { image } }
        }
        Request::ReadPages { segment, epochs, read_point, required_scl, pages, selection } => {
            inner.asked_together.push(pages.clone());
            if selection.is_some() {
                return Ok(Reply::Excerpts(vec![None; pages.len()]));
            }
            let from = inner.segments.get(&segment).ok_or(unknown(segment))?;
            let result = |page| match from.read_page(epochs, page, read_point, required_scl) {
                _ if manner.lacks == Some(page) => Ok(PageResult::Failed),
                Ok(image) if manner.damage_pages => Ok(PageResult::Image(damaged(&image))),
                Ok(image) if page::lsn(image.first_chunk().expect("a page")) == Lsn::ZERO => {
                    Ok(PageResult::Zero)
                }
                image => image.map(PageResult::Image),
            };
            Reply::PageResults(pages.into_iter().map(result).collect::<Result<_, _>>()?)
        }
        Request::ReadPageLsns { segment, epochs, required_scl, pages } => {
            let from = inner.segments.get(&segment).ok_or(unknown(segment))?;
            let images = pages.into_iter().map(|page| from.read_page(epochs, page, Lsn::MAX, required_scl));
            let lsns = images.map(|read| read.map(|image| page::lsn(image.first_chunk().expect("a page"))));
            Reply::PageLsns(lsns.collect::<Result<_, _>>()?)
        }
        Request::CreateSegment { segment, epochs, .. } => Reply::State(
            inner.segments.entry(segment).or_insert_with(|| Segment::new(segment, epochs)).state(),
        ),
        Request::Archive { segment } => {
            Reply::State(inner.segments.get(&segment).ok_or(unknown(segment))?.state())
        }
        Request::OpenSegment { segment, epochs } => {
            Reply::State(inner.segments.get_mut(&segment).ok_or(unknown(segment))?.open(epochs)?)
        }
        Request::Truncate { segment, epochs, ranges } => {
            Reply::State(inner.segments.get_mut(&segment).ok_or(unknown(segment))?.truncate(epochs, ranges)?)
        }
        Request::ReadChain { segment, epochs, after, max_records } => {
            let from = inner.segments.get(&segment).ok_or(unknown(segment))?;
            let (links, complete) = from.read_chain(epochs, after, max_records as usize)?;
            Reply::Chain { links, complete }
        }
        Request::ReadLog { segment, epochs, after, up_to, max_bytes } => {
            let from = inner.segments.get(&segment).ok_or(unknown(segment))?;
            let (batches, last) = from.read_log(epochs, after, up_to, max_bytes as usize)?;
            Reply::Log { batches, last }
        }
        Request::Gossip { .. } | Request::CopyPages { .. } | Request::CopyChanges { .. } => {
            return Err(SegmentError::BadRequest { what: "these nodes do not gossip".into() });
        }
        // Fake nodes do not build pages in the background.
        Request::Advance { segment, .. } => {
            Reply::State(inner.segments.get(&segment).ok_or(unknown(segment))?.state())
        }
        Request::ObsoleteRanges { segment, epochs } => {
            let of = inner.segments.get(&segment).ok_or(unknown(segment))?;
            Reply::ObsoleteRanges(of.obsolete_ranges(epochs)?)
        }
        Request::IsVouched { .. } | Request::Vouch { .. } => Reply::Vouched(true),
        Request::Status => Reply::Status(inner.segments.values().map(Segment::state).collect()),
    })
}

fn damaged(image: &Bytes) -> Bytes {
    let mut bytes = image.to_vec();
    bytes[5000] ^= 1;
    Bytes::from(bytes)
}
