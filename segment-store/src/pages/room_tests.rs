//! Back-pressure tests: when materialization lags, appends are delayed but other requests are not.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::{Reply, Request, SegmentError};
use sextant_redo::{Lsn, PageId};

use super::log_reclaim;
use crate::core::ReplyAddress;
use crate::disk::memory::{Image, MemoryDisk};
use crate::node::{Node, NodeOptions};
use crate::server::ReplySink;
use crate::testing::{
    Clock, SEGMENT, Writer, append, block_on, create, epochs, open_with, options, read, submit,
};

const ROOM: usize = 100;
/// The number of records per batch in these tests.
const BATCH: usize = 30;
const CONNECTION: u64 = 1;

#[derive(Debug, Default)]
struct Replies(RefCell<Vec<(u64, Reply)>>);

impl ReplySink for Replies {
    fn push(&self, request: u64, reply: &Reply) {
        self.0.borrow_mut().push((request, reply.clone()));
    }

    fn flush(&self) {}
}

/// A node with a small record index, and a client connected to it.
struct ConnectedNode {
    node: Rc<Node>,
    disk: Rc<MemoryDisk>,
    clock: Clock,
    replies: Rc<Replies>,
    writer: Writer,
    /// The peak number of pending records so far.
    most: usize,
    asked: u64,
}

impl ConnectedNode {
    async fn on(image: Image, writer: Writer) -> ConnectedNode {
        let disk = Rc::new(MemoryDisk::from_image(image));
        let options = NodeOptions { pending_records_max: ROOM, ..options() };
        let clock = Clock::default();
        let node = open_with(disk.clone(), &clock, options).await.expect("opens");
        let replies = Rc::new(Replies::default());
        node.connect(CONNECTION, replies.clone());
        ConnectedNode { node, disk, clock, replies, writer, most: 0, asked: 0 }
    }

    async fn new() -> ConnectedNode {
        let connected = ConnectedNode::on(Image::new(), Writer::new(1)).await;
        submit(&connected.node, vec![create(1)]).await.expect("created");
        connected
    }

    /// Builds a batch that advances the VDL past all earlier batches, and the PGMRPL too if `old` is set.
    fn batch(&mut self, n: u64, old: bool) -> Request {
        self.writer.vdl = self.writer.last;
        if old {
            self.writer.pgmrpl = self.writer.last;
        }
        self.more(n)
    }

    /// Builds a batch that does not advance the VDL.
    fn more(&mut self, n: u64) -> Request {
        let changes: Vec<(u64, u8)> =
            (0..BATCH as u64).map(|c| ((n * 7 + c) % 40, ((n + c) % 200) as u8)).collect();
        append(1, self.writer.batch(&changes))
    }

    /// Sends a request, lets the log be written, and returns the request's ID.
    async fn ask(&mut self, request: Request) -> u64 {
        self.asked += 1;
        self.node.on_request(ReplyAddress { connection: CONNECTION, request: self.asked }, request);
        self.write().await;
        self.asked
    }

    /// Sends one batch for each of `numbers`, like [`Talk::ask`].
    async fn ask_batches(&mut self, numbers: Range<u64>, old: bool) -> Vec<u64> {
        let mut asked = Vec::new();
        for n in numbers {
            let batch = self.batch(n, old);
            asked.push(self.ask(batch).await);
        }
        asked
    }

    async fn write(&mut self) {
        submit(&self.node, Vec::new()).await.expect("written");
        self.most = self.most.max(self.node.segments.borrow().pending_record_count());
    }

    /// Runs one round of the materializer while writing the log.
    async fn round(&mut self) {
        let node = self.node.clone();
        let work = node.materializer.run_once(true);
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done.expect("works"),
                () = tokio::task::yield_now() => self.write().await,
            }
        }
    }

    async fn rounds(&mut self, count: usize) {
        for _ in 0..count {
            self.round().await;
            self.write().await;
        }
    }

    /// Returns the reply to a request, if it has arrived.
    fn answer(&self, request: u64) -> Option<Reply> {
        let replies = self.replies.0.borrow();
        replies.iter().find(|(of, _)| *of == request).map(|(_, reply)| reply.clone())
    }

    /// Returns those of `requests` that were acknowledged, in reply order.
    fn taken(&self, requests: &[u64]) -> Vec<u64> {
        let replies = self.replies.0.borrow();
        let taken =
            |(of, reply): &&(u64, Reply)| requests.contains(of) && matches!(reply, Reply::Appended { .. });
        replies.iter().filter(taken).map(|(of, _)| *of).collect()
    }

    fn scl(&self) -> Lsn {
        self.node.segments.borrow().segments()[&SEGMENT].segment.scl()
    }

    fn waits(&self) -> bool {
        self.node.admission.is_holding()
    }

    async fn check_pages(&self) {
        for page in 0..42 {
            let at = self.writer.last;
            assert_eq!(read(&self.node, page, at).await, self.writer.page(page, at), "page {page}");
        }
    }
}

#[test]
fn log_waits_while_pages_lag_and_the_bound_is_never_passed() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let asked = connected.ask_batches(0..20, true).await;
        assert_eq!(
            connected.taken(&asked),
            asked[..3],
            "only three batches fit before pages are materialized"
        );
        assert!(
            connected.waits() && connected.replies.0.borrow().len() == 3,
            "the other batches are neither acknowledged nor rejected"
        );
        // Other requests are not delayed.
        let (scl, epochs) = (connected.scl(), epochs(1));
        let (segment, page, read_point) = (SEGMENT, PageId(3), connected.writer.last);
        let page = Request::ReadPage { segment, epochs, page, read_point, required_scl: scl };
        for request in [page, Request::Gossip { segment: SEGMENT, epochs }, Request::Status] {
            let kind = request.kind();
            let asked = connected.ask(request).await;
            for _ in 0..20 {
                tokio::task::yield_now().await;
            }
            let good = connected.answer(asked).is_some_and(|reply| !matches!(reply, Reply::Error(_)));
            assert!(good, "a request of kind {kind} is blocked by delayed appends");
        }
        connected.rounds(60).await;
        assert_eq!(connected.taken(&asked), asked, "all batches are acknowledged in arrival order");
        assert!(!connected.waits() && connected.scl() == connected.writer.last);
        assert!(connected.most <= ROOM, "{} records were pending at the same time", connected.most);
        connected.check_pages().await;
        let again = ConnectedNode::on(connected.disk.image(), connected.writer.clone()).await;
        assert_eq!(again.scl(), again.writer.last, "acknowledged batches are durable");
        again.check_pages().await;
    });
}

#[test]
fn log_that_nobody_may_make_pages_of_yet_waits_until_the_writer_tells_that_they_may_be_made() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let asked = connected.ask_batches(0..6, false).await;
        connected.rounds(20).await;
        assert_eq!(connected.taken(&asked), asked[..3], "an old read point blocks materialization");
        let told = connected.writer.last;
        let advance = Request::Advance { segment: SEGMENT, epochs: epochs(1), vdl: told, pgmrpl: told };
        let answered = connected.ask(advance).await;
        assert!(matches!(connected.answer(answered), Some(Reply::State(state)) if state.vdl == told));
        connected.rounds(20).await;
        assert_eq!(connected.taken(&asked), asked);
        assert!(connected.most <= ROOM, "{} records were pending at the same time", connected.most);
        connected.check_pages().await;
    });
}

#[test]
fn log_that_fills_a_hole_is_taken_when_everything_behind_it_fills_the_room() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let missing = connected.batch(0, true);
        let mut asked = connected.ask_batches(1..6, true).await;
        connected.rounds(5).await;
        assert_eq!((connected.taken(&asked).len(), connected.scl()), (3, Lsn::ZERO));
        asked.push(connected.ask(missing).await);
        connected.rounds(20).await;
        let mut taken = connected.taken(&asked);
        taken.sort_unstable();
        assert_eq!((taken, connected.scl()), (asked, connected.writer.last));
        assert!(connected.most <= ROOM + BATCH, "{} records were pending at the same time", connected.most);
        connected.check_pages().await;
    });
}

#[test]
fn what_the_vdl_waits_for_is_taken_little_by_little() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let mut asked = Vec::new();
        for n in 0..6 {
            let batch = connected.more(n);
            asked.push(connected.ask(batch).await);
        }
        for taken in 4..=6 {
            connected.rounds(10).await;
            assert_eq!(
                connected.taken(&asked),
                asked[..taken],
                "one batch is admitted, then the node waits for the writer to report a VDL"
            );
            connected.clock.pass(Duration::from_millis(500));
        }
        assert_eq!(connected.scl(), connected.writer.last);
        connected.check_pages().await;
    });
}

#[test]
fn log_that_comes_from_two_sides_is_answered_to_both() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let peer = Rc::new(Replies::default());
        connected.node.connect(2, peer.clone());
        let batches: Vec<Request> = (0..6).map(|n| connected.more(n)).collect();
        let mut asked = Vec::new();
        for batch in &batches {
            asked.push(connected.ask(batch.clone()).await);
        }
        connected.node.on_request(ReplyAddress { connection: 2, request: 7 }, batches[3].clone());
        connected.rounds(5).await;
        assert_eq!(
            connected.taken(&asked),
            asked[..4],
            "the batch that the writer is waiting for is admitted"
        );
        assert!(matches!(peer.0.borrow()[..], [(7, Reply::Appended { .. })]));
        // Append the next batch directly, bypassing back-pressure.
        submit(&connected.node, vec![batches[4].clone()]).await.expect("written");
        connected.rounds(5).await;
        assert_eq!(
            connected.taken(&asked),
            asked[..5],
            "a duplicate batch needs no room in the record index"
        );
        assert!(connected.waits());
    });
}

#[test]
fn a_node_opens_with_more_log_than_it_would_take_and_takes_more_once_there_is_room() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        for n in 0..10 {
            let batch = connected.batch(n, true);
            // Bypass back-pressure, so that all batches are written.
            submit(&connected.node, vec![batch]).await.expect("written");
        }
        let mut again = ConnectedNode::on(connected.disk.image(), connected.writer.clone()).await;
        assert_eq!(again.node.segments.borrow().pending_record_count(), 10 * BATCH);
        let batch = again.batch(10, true);
        let asked = again.ask(batch).await;
        assert!(again.answer(asked).is_none() && again.waits());
        again.rounds(20).await;
        assert_eq!(again.taken(&[asked]), [asked]);
        assert!(again.node.segments.borrow().pending_record_count() <= ROOM);
        again.check_pages().await;
    });
}

#[test]
fn an_opener_passes_log_that_waits_which_is_refused_then() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let asked = connected.ask_batches(0..5, true).await;
        let opened = connected.ask(Request::OpenSegment { segment: SEGMENT, epochs: epochs(2) }).await;
        assert!(matches!(connected.answer(opened), Some(Reply::State(state)) if state.epochs == epochs(2)));
        let scl = connected.scl();
        connected.rounds(20).await;
        assert_eq!(connected.scl(), scl, "the SCL does not change after it was reported to a new writer");
        for waited in &asked[3..] {
            assert!(matches!(connected.answer(*waited), Some(Reply::Error(SegmentError::Fenced { .. }))));
        }
    });
}

#[test]
fn log_that_waits_is_refused_while_the_device_is_full_and_taken_once_there_is_space() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        let batches: Vec<Request> = (0..6).map(|n| connected.batch(n, true)).collect();
        let mut asked = Vec::new();
        for batch in &batches[..5] {
            asked.push(connected.ask(batch.clone()).await);
        }
        assert!(connected.waits() && connected.answer(asked[3]).is_none());
        connected.disk.set_full(true);
        connected.round().await;
        let full = |reply: Option<Reply>| matches!(reply, Some(Reply::Error(SegmentError::DeviceFull)));
        assert!(
            full(connected.answer(asked[3])) && full(connected.answer(asked[4])),
            "delayed appends are rejected because the device is full"
        );
        assert!(!connected.waits());
        let scl = connected.scl();
        for page in 0..42 {
            assert_eq!(
                read(&connected.node, page, scl).await,
                connected.writer.page(page, scl),
                "reads continue"
            );
        }
        let again = connected.ask(batches[3].clone()).await;
        connected.round().await;
        assert!(full(connected.answer(again)) && connected.scl() == scl, "an early retry is rejected too");
        connected.disk.set_full(false);
        // The node does not check for space again until this delay has passed.
        connected.clock.pass(log_reclaim::PINNED_RETRY);
        let mut asked = Vec::new();
        for batch in &batches[3..] {
            asked.push(connected.ask(batch.clone()).await);
        }
        connected.rounds(20).await;
        assert_eq!((connected.taken(&asked), connected.scl()), (asked, connected.writer.last));
        assert!(connected.most <= ROOM, "{} records were pending at the same time", connected.most);
        connected.check_pages().await;
        let again = ConnectedNode::on(connected.disk.image(), connected.writer.clone()).await;
        again.check_pages().await;
    });
}

#[test]
fn who_has_gone_leaves_nothing_that_waits() {
    block_on(async {
        let mut connected = ConnectedNode::new().await;
        connected.ask_batches(0..5, true).await;
        assert!(connected.waits());
        connected.node.disconnect(CONNECTION);
        assert!(!connected.waits());
    });
}
