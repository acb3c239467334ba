//! The workload for the disk fault tests, with a record of what was acknowledged. It covers appends,
//! recycling of log files, a volume opening with truncation, page materialization, page store growth,
//! checkpoints and relocated batches.

use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::{Request, SegmentError};
use sextant_redo::{FeatureLevel, Lsn, PageId, page};

use crate::NodeError;
use crate::disk::memory::MemoryDisk;
use crate::node::{Node, NodeOptions};
use crate::testing::{Clock, SEGMENT, Writer, append, create, epochs, open_with, submit};

/// Pages that are written repeatedly, except the last, which is never written.
pub(super) const PAGES: Range<u64> = 0..9;
/// Pages that are written once. They exceed the page store's initial size and fall in a second page map block.
pub(super) const ONCE: Range<u64> = 1000..1128;
/// The batches that write the `ONCE` pages.
const MANY_PAGES: Range<u64> = 5..7;
/// The batches written while a simulated reader pins an old read point. They cannot be materialized, so they
/// must be relocated when their log file is freed.
const HELD_BACK: Range<u64> = 12..22;
/// The batches during which no background work runs.
const LEFT_ALONE: Range<u64> = 29..41;
/// The time between two rounds of background work, long enough for failed work to be retried.
const PAUSE: Duration = Duration::from_secs(10);

thread_local! {
    /// The batch before which the cluster's feature level is raised.
    static UPGRADE_AT: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Runs a test with a workload that converts its page store to packed slots halfway.
pub(super) fn converting(test: fn()) {
    UPGRADE_AT.set(Some(HELD_BACK.end));
    test();
    UPGRADE_AT.set(None);
}

/// Returns tiny limits: log files of three write groups, a budget of two files, and one cached page map block.
fn options() -> NodeOptions {
    NodeOptions {
        log_file_bytes: 16 << 10,
        log_budget_bytes: 32 << 10,
        log_cache_bytes: 8 << 10,
        queue_bytes: 1 << 20,
        map_blocks_max: 1,
        pending_records_max: 200,
    }
}

/// The state that the node had acknowledged after `operations` modifying disk operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Acknowledged {
    pub(super) operations: usize,
    pub(super) scl: Lsn,
    pub(super) epoch: u64,
    pub(super) truncations: usize,
}

/// The acknowledged state at some moment, and the state that the request in flight would produce.
pub(super) type Moment = (Acknowledged, Option<Acknowledged>);

/// The test workload and its model of the expected state.
pub(super) struct Load {
    disk: Rc<MemoryDisk>,
    clock: Clock,
    pub(super) writer: Writer,
    /// The model's state just before the workload's truncation; `None` until that truncation.
    pub(super) before: Option<Writer>,
    /// The last LSN of each batch written so far.
    points: Vec<Lsn>,
    /// The acknowledged states in order, starting with the initial state.
    acknowledged: Vec<Acknowledged>,
    /// The state that the request in flight would produce.
    sent: Option<Acknowledged>,
    /// The number of page reads that returned an error.
    pub(super) refused_reads: usize,
}

/// Opens a node for the workload.
pub(super) async fn open(disk: &Rc<MemoryDisk>, clock: &Clock) -> Result<Rc<Node>, NodeError> {
    open_with(disk.clone(), clock, options()).await
}

/// Runs one round of background work, and writes the log entries that it queues.
pub(super) async fn background(node: &Rc<Node>, clock: &Clock) -> Result<(), NodeError> {
    clock.pass(PAUSE);
    let write_on = async {
        loop {
            tokio::task::yield_now().await;
            submit(node, Vec::new()).await?;
        }
    };
    tokio::select! {
        biased;
        worked = node.materializer.run_once(true) => worked,
        failed = write_on => failed,
    }
}

/// Reads a page and asserts that it matches the model. Returns false if the read reported damage.
pub(super) async fn read(node: &Rc<Node>, number: u64, point: Lsn, model: &Writer) -> bool {
    let _pin = node.pages.pins.pin();
    let (plan, point) = {
        let store = node.segments.borrow();
        let slot = &store.segments()[&model.segment];
        let point = point.min(slot.segment.scl());
        (slot.pages.plan(PageId(number), point), point)
    };
    match node.materializer.reader.build_page(model.segment, plan).await.0 {
        Ok(mut made) => {
            page::set_checksum(&mut made);
            assert!(
                made.to_page() == model.page(number, point),
                "page {number} at {point} differs from the model"
            );
            true
        }
        Err(SegmentError::Damaged { .. }) => false,
        Err(other) => panic!("page {number} at {point}: {other}"),
    }
}

/// Returns the page changes of batch `n`.
fn changes(n: u64) -> Vec<(u64, u8)> {
    if MANY_PAGES.contains(&n) {
        let share = (ONCE.end - ONCE.start) / (MANY_PAGES.end - MANY_PAGES.start);
        let first = ONCE.start + (n - MANY_PAGES.start) * share;
        return (first..first + share).map(|page| (page, (page % 200) as u8)).collect();
    }
    (0..14).map(|c| ((n * 5 + c) % (PAGES.end - 1), ((n * 3 + c) % 200) as u8)).collect()
}

impl Load {
    pub(super) fn new(disk: &Rc<MemoryDisk>) -> Load {
        let nothing = Acknowledged { operations: 0, scl: Lsn::ZERO, epoch: 0, truncations: 0 };
        Load {
            disk: disk.clone(),
            clock: Clock::default(),
            writer: Writer::new(1),
            before: None,
            points: Vec::new(),
            acknowledged: vec![nothing],
            sent: None,
            refused_reads: 0,
        }
    }

    /// Runs the whole workload on a new node, stopping at the first error.
    pub(super) async fn run(&mut self) -> Result<(), NodeError> {
        let clock = self.clock.clone();
        let node = open(&self.disk, &clock).await?;
        self.ask(&node, create(1), self.then(Lsn::ZERO)).await?;
        for n in 0..48 {
            if UPGRADE_AT.get() == Some(n) {
                node.set_feature_level(FeatureLevel::LARGE_VOLUMES);
            }
            self.append(&node, n).await?;
            if n == 25 {
                self.truncate(&node).await?;
            }
            if n % 3 == 2 && !LEFT_ALONE.contains(&n) {
                background(&node, &clock).await?;
            }
            if n == LEFT_ALONE.end {
                // Run background work until the node has deleted its surplus log files.
                for _ in 0..5 {
                    background(&node, &clock).await?;
                }
            }
            if n % 8 == 7 {
                self.read_some(&node, n).await;
            }
        }
        background(&node, &clock).await
    }

    fn last(&self) -> Acknowledged {
        self.acknowledged[self.acknowledged.len() - 1]
    }

    /// Returns a copy of the last acknowledged state, with its SCL set to `scl` and its epoch set to the
    /// writer's.
    fn then(&self, scl: Lsn) -> Acknowledged {
        Acknowledged { scl, epoch: self.writer.epoch, ..self.last() }
    }

    async fn ask(&mut self, node: &Rc<Node>, request: Request, then: Acknowledged) -> Result<(), NodeError> {
        self.sent = Some(then);
        submit(node, vec![request]).await?;
        let scl = node.segments.borrow().segments()[&SEGMENT].segment.scl();
        assert_eq!(scl, then.scl, "unexpected acknowledged SCL");
        self.acknowledged.push(Acknowledged { operations: self.disk.trace_len(), ..then });
        self.sent = None;
        Ok(())
    }

    async fn append(&mut self, node: &Rc<Node>, n: u64) -> Result<(), NodeError> {
        self.writer.vdl = self.writer.last;
        if !HELD_BACK.contains(&n) {
            let old = self.points.len().saturating_sub(3);
            self.writer.pgmrpl = self.points.get(old).copied().unwrap_or(Lsn::ZERO).min(self.writer.vdl);
        }
        let batch = self.writer.batch(&changes(n));
        let (epoch, last) = (self.writer.epoch, self.writer.last);
        self.ask(node, append(epoch, batch), self.then(last)).await?;
        self.points.push(last);
        Ok(())
    }

    /// Reopens the volume with a truncation range that voids the last batch.
    async fn truncate(&mut self, node: &Rc<Node>) -> Result<(), NodeError> {
        self.before = Some(self.writer.clone());
        let scl = self.writer.last;
        let kept = self.writer.vdl;
        let range = self.writer.reopen(2, kept, 1 << 20);
        self.points.retain(|point| *point <= kept);
        let open = Request::OpenSegment { segment: SEGMENT, epochs: epochs(2) };
        self.ask(node, open, self.then(scl)).await?;
        let truncate = Request::Truncate { segment: SEGMENT, epochs: epochs(2), ranges: vec![range] };
        let then = Acknowledged { truncations: 1, ..self.then(kept) };
        self.ask(node, truncate, then).await
    }

    async fn read_some(&mut self, node: &Rc<Node>, n: u64) {
        for number in PAGES.chain([ONCE.start + n]) {
            let served = read(node, number, Lsn::MAX, &self.writer).await;
            self.refused_reads += usize::from(!served);
        }
    }

    /// Returns the acknowledged and in-flight states after `operations` disk changes.
    pub(super) fn at(&self, operations: usize) -> Moment {
        let next = self.acknowledged.iter().position(|then| then.operations > operations);
        match next {
            Some(next) => (self.acknowledged[next - 1], Some(self.acknowledged[next])),
            None => (self.last(), self.sent),
        }
    }
}
