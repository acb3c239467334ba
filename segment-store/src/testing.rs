//! Shared test helpers: a writer that builds batches and models the expected pages, and a node on an in-memory disk that is driven
//! step by step.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_node::encryption::DataKey;
use sextant_redo::patch::Patch;
use sextant_redo::wire::{Append, Epochs, PageResult, Request};
use sextant_redo::{
    Batch, BatchBuilder, ClusterId, Lsn, MembershipEpoch, Mtr, NodeId, Page, PageId, PgId, RecordLinks,
    SegmentId, SegmentKind, TruncationRange, VolumeEpoch, VolumeId, apply,
};

use crate::NodeError;
use crate::core::{LogAddress, PendingRecord, ReplyAddress};
use crate::disk::memory::{Image, MemoryDisk};
use crate::disk::{Disk, EncryptedDisk, FlushMethod, LocalFuture};
use crate::host::{Host, Job, TokioHost};
use crate::log::LogIdentity;
use crate::node::{Node, NodeOptions};
use crate::pages::read_many::PageOutcome;

pub(crate) const SEGMENT: SegmentId = SegmentId { volume: VolumeId(7), pg: PgId(2) };
pub(crate) const IDENTITY: LogIdentity = LogIdentity { cluster: ClusterId(0xc1), node: NodeId(5) };
pub(crate) const DUMMY_TICKET: ReplyAddress = ReplyAddress { connection: 0, request: 0 };

pub(crate) fn epochs(volume: u64) -> Epochs {
    Epochs { volume: VolumeEpoch(volume), membership: MembershipEpoch(1) }
}

pub(crate) fn options() -> NodeOptions {
    NodeOptions {
        log_file_bytes: 256 << 10,
        log_budget_bytes: 1 << 20,
        log_cache_bytes: 64 << 10,
        queue_bytes: 8 << 20,
        map_blocks_max: 4,
        pending_records_max: 8_000,
    }
}

/// Returns a pending record of `len` bytes at offset `at` of log file `file`.
pub(crate) fn record_at(file: u32, at: u32, len: u32) -> PendingRecord {
    let batch = LogAddress::new(file, at - 40);
    PendingRecord { lsn: Lsn(1), batch, batch_len: len + 40, offset: 40, len, crc: 0 }
}

/// A volume's writer, and a naive model of its pages.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    pub(crate) segment: SegmentId,
    pub(crate) epoch: u64,
    pub(crate) next: Lsn,
    pub(crate) last: Lsn,
    pub(crate) vdl: Lsn,
    pub(crate) pgmrpl: Lsn,
    /// Every version of every page, oldest first.
    pub(crate) pages: BTreeMap<PageId, Vec<Page>>,
}

impl Writer {
    pub(crate) fn new(epoch: u64) -> Writer {
        Writer::of(SEGMENT, epoch)
    }

    pub(crate) fn of(segment: SegmentId, epoch: u64) -> Writer {
        let (next, zero) = (Lsn(1), Lsn::ZERO);
        Writer { segment, epoch, next, last: zero, vdl: zero, pgmrpl: zero, pages: BTreeMap::new() }
    }

    /// Builds a batch with one record per change. Each change is a page number and a byte that identifies it.
    pub(crate) fn batch(&mut self, changes: &[(u64, u8)]) -> Bytes {
        self.batch_of_records(changes, true)
    }

    /// Like [`Writer::batch`]. Unless `is_cpl` is set, the records belong to a mini-transaction that a later batch ends.
    pub(crate) fn batch_of_records(&mut self, changes: &[(u64, u8)], is_cpl: bool) -> Bytes {
        let mut builder = BatchBuilder::new(self.segment, VolumeEpoch(self.epoch));
        let mut mtr = Mtr::new();
        let mut tails = BTreeMap::new();
        for (page, mark) in changes {
            let page = PageId(*page);
            mtr.clear();
            let known =
                self.pages.get(&page).and_then(|versions| versions.last()).map_or(Lsn::ZERO, Page::lsn);
            let before = tails.insert(page, self.next).unwrap_or(known);
            let at = mtr.add_page(page, before);
            let offset = 24 + usize::from(*mark) * 16;
            mtr.patch(at, Patch::Stamp { offset });
            mtr.patch(at, Patch::Set { offset: offset + 8, bytes: &[*mark; 8] });
            let links = RecordLinks { lsn: self.next, prev_volume: self.last, prev_pg: self.last, is_cpl };
            let len = builder.push(links, &mtr.changes()[0]);
            self.last = self.next;
            self.next = self.next.advance(len as u64);
        }
        let (_, bytes) = builder.seal(self.vdl, self.pgmrpl);
        for (_, record) in Batch::decode(&bytes).expect("valid").records().flatten() {
            let versions = self.pages.entry(record.page).or_default();
            let mut page = versions.last().cloned().unwrap_or_else(Page::zero);
            apply(&record, &mut page.0).expect("the model keeps the chain");
            versions.push(page);
        }
        bytes
    }

    /// Returns the expected page as of `lsn`, with its checksum set.
    pub(crate) fn page(&self, page: u64, lsn: Lsn) -> Page {
        let versions = self.pages.get(&PageId(page)).map_or(&[][..], |v| &v[..]);
        sealed(versions.iter().rev().find(|p| p.lsn() <= lsn).cloned().unwrap_or_else(Page::zero))
    }

    /// Simulates reopening the volume at `vdl`: drops later page versions from the model, and continues LSNs above the truncation
    /// range.
    pub(crate) fn reopen(&mut self, epoch: u64, vdl: Lsn, lal: u64) -> TruncationRange {
        let range = TruncationRange { epoch: VolumeEpoch(epoch), from: vdl, to: vdl.advance(lal) };
        for versions in self.pages.values_mut() {
            versions.retain(|page| page.lsn() <= vdl);
        }
        let last = self.pages.values().flatten().map(Page::lsn).max().unwrap_or(Lsn::ZERO);
        (self.epoch, self.last, self.next, self.vdl) = (epoch, last, range.to.advance(1), vdl);
        range
    }
}

pub(crate) fn append(epoch: u64, batch: Bytes) -> Request {
    Request::Append(Append { segment: SEGMENT, epochs: epochs(epoch), batch })
}

pub(crate) fn create(epoch: u64) -> Request {
    Request::CreateSegment { segment: SEGMENT, epochs: epochs(epoch), kind: SegmentKind::Full }
}

/// Admits the requests, then writes the log until the queue is empty.
pub(crate) async fn submit(node: &Rc<Node>, requests: Vec<Request>) -> Result<(), NodeError> {
    let mut actions = Vec::new();
    for request in requests {
        node.segments.borrow_mut().on_request(DUMMY_TICKET, request, &mut actions);
        actions.drain(..).for_each(|action| node.admission.perform(action));
    }
    let mut durable = None;
    while durable.is_some() || !node.admission.queue.is_empty() {
        if node.log.hot.borrow().spare_file_count() == 0 {
            let number = node.log.hot.borrow().next_file_number();
            let making = node.preallocator.take_or_create_file(number);
            let (made, ()) = tokio::join!(making, async { node.preallocator.all_is_due() });
            let made = made.map_err(NodeError::disk(format!("making {}", crate::log::file_name(number))))?;
            node.log.hot.borrow_mut().add_spare(number, made);
        }
        durable = node.log_writer.write_next_group(durable).await?;
    }
    node.segments.borrow().check_invariants();
    Ok(())
}

thread_local! {
    static KEY: RefCell<Option<DataKey>> = const { RefCell::new(None) };
}

/// Runs a test with encryption enabled on its in-memory disks.
pub(crate) fn encrypted(test: fn()) {
    KEY.set(Some(DataKey::random()));
    test();
    KEY.set(None);
}

/// Wraps the disk in encryption if the current test has enabled it.
fn seam(disk: Rc<MemoryDisk>) -> Rc<dyn Disk> {
    KEY.with_borrow(|key| -> Rc<dyn Disk> {
        match key {
            Some(key) => EncryptedDisk::new(disk, key).expect("a cipher"),
            None => disk,
        }
    })
}

/// Opens a node on an in-memory disk with the contents `image`.
pub(crate) async fn open(image: Image) -> Result<(Rc<Node>, Rc<MemoryDisk>), NodeError> {
    let disk = Rc::new(MemoryDisk::from_image(image));
    let node = open_on(disk.clone()).await?;
    Ok((node, disk))
}

pub(crate) async fn open_on(disk: Rc<MemoryDisk>) -> Result<Rc<Node>, NodeError> {
    Node::open(seam(disk), Rc::new(TokioHost::new()), FlushMethod::DsyncWrite, IDENTITY, options()).await
}

/// Opens a node that runs on the virtual clock `clock`.
pub(crate) async fn open_with(
    disk: Rc<MemoryDisk>,
    clock: &Clock,
    options: NodeOptions,
) -> Result<Rc<Node>, NodeError> {
    Node::open(seam(disk), Rc::new(clock.clone()), FlushMethod::DsyncWrite, IDENTITY, options).await
}

/// A deterministic host with a virtual clock, which a sleep advances immediately.
#[derive(Debug, Clone, Default)]
pub(crate) struct Clock(Rc<Cell<Duration>>);

impl Clock {
    pub(crate) fn pass(&self, time: Duration) {
        self.0.set(self.0.get() + time);
    }
}

impl Host for Clock {
    fn now(&self) -> Duration {
        self.0.get()
    }

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        let clock = self.clone();
        Box::pin(async move {
            clock.pass(time);
            tokio::task::yield_now().await;
        })
    }

    fn spawn(&self, task: LocalFuture<'static, ()>) {
        tokio::task::spawn_local(task);
    }

    fn work(&self, job: Job) {
        job()();
    }
}

/// Runs a test's future to its end on one thread with local tasks.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    tokio::task::LocalSet::new().block_on(&runtime, future)
}

/// Sets the page's checksum, which is otherwise updated only when a page is stored or sent.
fn sealed(mut page: Page) -> Page {
    sextant_redo::page::set_checksum(&mut page.0);
    page
}

/// Reads a page from the node, with its checksum set.
pub(crate) async fn read(node: &Rc<Node>, page: u64, read_point: Lsn) -> Page {
    let _pin = node.pages.pins.pin();
    let plan = {
        let store = node.segments.borrow();
        let slot = &store.segments()[&SEGMENT];
        slot.pages.plan(PageId(page), read_point.min(slot.segment.scl()))
    };
    sealed(node.materializer.reader.build_page(SEGMENT, plan).await.0.expect("a good page").to_page())
}

/// Reads several pages in one request. A page that fails is `None`.
pub(crate) async fn read_several(node: &Rc<Node>, pages: &[u64], read_point: Lsn) -> Vec<Option<Page>> {
    let _pin = node.pages.pins.pin();
    let plans = {
        let store = node.segments.borrow();
        let slot = &store.segments()[&SEGMENT];
        let at = read_point.min(slot.segment.scl());
        pages.iter().map(|page| slot.pages.plan(PageId(*page), at)).collect()
    };
    let page = |(built, _): PageOutcome| match built.ok()? {
        PageResult::Image(image) => Some(Page::from_bytes(image.first_chunk().expect("a page"))),
        PageResult::Zero => Some(sealed(Page::zero())),
        PageResult::Failed => None,
    };
    node.materializer.reader.build_pages(SEGMENT, plans).await.into_iter().map(page).collect()
}
