//! Assembles a storage node from its parts. The parts share one thread and never hold a borrow across an await, so there are no
//! locks. The protocol rules are in [`crate::core`].
//!
//! | part | what it does |
//! | --- | --- |
//! | `admission` | handles requests: queues appends, serves reads, delays appends while the record index is full |
//! | `log_writer` | writes queued entries to the log, applies them, replies |
//! | `log_preallocator` | keeps an empty log file ready |
//! | `pages::materializer` | turns log into page images, writes checkpoints, frees old log |

use std::cell::{Cell, OnceCell, Ref, RefCell};
use std::rc::{Rc, Weak};

use sextant_node::disk_watch::{HUNG_AFTER, WriteTimer};
use sextant_redo::wire::{Reply, Request, SegmentError};
use sextant_redo::{FeatureLevel, Lsn, Page, PageId, SegmentId};
use tokio::sync::Notify;

use crate::NodeError;
use crate::admission::Admission;
use crate::append_queue::AppendQueue;
use crate::context::Context;
use crate::core::{LogAddress, ReplyAddress, Store};
use crate::disk::{Disk, FlushMethod};
use crate::health::RepairRequests;
use crate::host::Host;
use crate::log::{LogCache, LogIdentity, NodeLog};
use crate::log_preallocator::LogPreallocator;
use crate::log_writer::LogWriter;
use crate::pages::PageStoreEvent;
use crate::pages::checkpointer::Checkpointer;
use crate::pages::hot::HotPages;
use crate::pages::materializer::Materializer;
use crate::pages::node_pages::NodePages;
use crate::pages::read::PageReader;
use crate::pages::write_throttle::WritePressure;
use crate::pollable_task::PollableTask;
use crate::recovery::DataFolder;
use crate::server::{ReadServer, Replies, ReplySink};
use crate::witness::SharedBackup;
use crate::writer_reports::WriterProgress;

/// The segments of a node, as its tasks share them.
pub(crate) type Segments = Rc<RefCell<Store>>;

/// The size limits of a running node, derived from its configuration.
#[derive(Debug, Clone, Copy)]
pub struct NodeOptions {
    /// The size of one log file, in bytes.
    pub log_file_bytes: u64,
    /// The log size in bytes above which records are materialized into pages to free log files.
    pub log_budget_bytes: u64,
    /// The capacity of the log cache, in bytes.
    pub log_cache_bytes: u64,
    /// The maximum bytes of appends waiting to be written.
    pub queue_bytes: u64,
    /// The maximum number of cached page map blocks. Each takes 16 KiB and covers 5 MiB of pages.
    pub map_blocks_max: usize,
    /// The capacity of the in-memory record index, which has one entry per record that is not yet in a page image.
    pub pending_records_max: usize,
}

impl NodeOptions {
    /// Returns how many log files to keep on disk, including empty ones, unless the log itself needs more.
    /// This is the log budget plus 25% for log that arrives while old files are being freed, plus the active
    /// file and one spare.
    pub(crate) fn log_files_max(&self) -> usize {
        (self.log_budget_bytes / self.log_file_bytes) as usize * 5 / 4 + 2
    }

    /// Returns how many log files an idle node keeps, including the spare one.
    pub(crate) fn idle_log_files_max(&self) -> u32 {
        u32::try_from(self.log_budget_bytes / self.log_file_bytes).unwrap_or(u32::MAX).max(2)
    }
}

/// A storage node: its segments, hot log, page store and background tasks.
pub struct Node {
    /// The cluster and node that own the data.
    pub identity: LogIdentity,
    pub(crate) context: Rc<Context>,
    pub(crate) segments: Segments,
    pub(crate) log: Rc<NodeLog>,
    pub(crate) pages: Rc<NodePages>,
    pub(crate) replies: Rc<Replies>,
    pub(crate) admission: Rc<Admission>,
    pub(crate) preallocator: Rc<LogPreallocator>,
    pub(crate) log_writer: Rc<LogWriter>,
    pub(crate) materializer: Rc<Materializer>,
    pub(crate) writers: WriterProgress,
    pub(crate) metadata: SharedBackup,
    /// The timer of the writes that test an idle disk, if the disk is a real one.
    pub(crate) probes: OnceCell<WriteTimer>,
    /// The log writer's task, once it runs.
    log_task: RefCell<Weak<PollableTask>>,
}

impl Node {
    /// Opens the node's data on `disk`: recovers the log, or creates the first log file. It blocks the thread while reading, so
    /// call it before serving.
    pub async fn open(
        disk: Rc<dyn Disk>,
        host: Rc<dyn Host>,
        flush: FlushMethod,
        identity: LogIdentity,
        options: NodeOptions,
    ) -> Result<Rc<Node>, NodeError> {
        let started = host.now();
        let data = DataFolder::open(&*disk, identity, &options).await?;
        tracing::info!(
            groups = data.groups,
            entries = data.entries,
            segments = data.segments.segments().len(),
            elapsed_ms = (host.now() - started).as_millis() as u64,
            "log recovered"
        );
        Ok(Node::assemble(Context::new(identity, options, disk, host), flush, data))
    }

    fn assemble(context: Rc<Context>, flush: FlushMethod, data: DataFolder) -> Rc<Node> {
        let options = context.options;
        let segments: Segments = Rc::new(RefCell::new(data.segments));
        let cache = LogCache::new(options.log_cache_bytes as usize);
        let log = NodeLog::new(context.disk.clone(), data.log, cache, data.empty_files);
        let pages = NodePages::new(context.clone(), segments.clone(), log.clone(), data.pages);
        let queue = Rc::new(AppendQueue::new(context.host.clone(), options.pending_records_max));
        let replies = Rc::new(Replies::default());
        let materializer_wake = Rc::new(Notify::new());
        let reader = PageReader::new(pages.clone(), Rc::new(RepairRequests::default()));
        let preallocator = LogPreallocator::new(context.clone(), log.clone(), materializer_wake.clone());
        let admission = Rc::new(Admission {
            log: log.clone(),
            preallocator: preallocator.clone(),
            context: context.clone(),
            segments: segments.clone(),
            queue: queue.clone(),
            replies: replies.clone(),
            reads: ReadServer::new(reader.clone(), replies.clone()),
            materializer_wake: materializer_wake.clone(),
            actions: RefCell::default(),
            refused_at: Cell::new(None),
            passed: Cell::new(0),
        });
        let pressure = Rc::new(WritePressure {
            options,
            segments: segments.clone(),
            log: log.clone(),
            queue: queue.clone(),
            pages: pages.clone(),
            hot_pages: Rc::new(HotPages::default()),
        });
        let log_writer = Rc::new(LogWriter {
            context: context.clone(),
            flush,
            segments: segments.clone(),
            log: log.clone(),
            queue,
            replies: replies.clone(),
            preallocator: preallocator.clone(),
            pressure: pressure.clone(),
            writing_since: Cell::default(),
            materializer_wake: materializer_wake.clone(),
        });
        let checkpointer = Checkpointer::new(pages.clone(), data.list, materializer_wake.clone());
        let materializer =
            Materializer::new(reader, admission.clone(), pressure, checkpointer, materializer_wake);
        Rc::new(Node {
            identity: context.identity,
            context,
            segments,
            log,
            pages,
            replies,
            admission,
            preallocator,
            log_writer,
            materializer,
            writers: WriterProgress::default(),
            metadata: SharedBackup::default(),
            probes: OnceCell::new(),
            log_task: RefCell::default(),
        })
    }

    /// Starts the node's tasks: log writer, log preallocator, materializer. They end when the node fails.
    pub fn start(self: &Rc<Node>) {
        let host = &self.context.host;
        let log_task = PollableTask::new(Box::pin(self.log_writer.clone().run()));
        self.log_task.replace(Rc::downgrade(&log_task));
        host.spawn(Box::pin(log_task.run()));
        host.spawn(Box::pin(self.preallocator.clone().run()));
        host.spawn(Box::pin(self.materializer.clone().run()));
    }

    /// Sends replies on connection `id` to `sink` from now on.
    pub fn connect(&self, id: u64, sink: Rc<dyn ReplySink>) {
        self.replies.open(id, sink);
    }

    /// Cleans up after connection `id` was closed.
    pub fn disconnect(&self, id: u64) {
        self.replies.close(id);
        self.admission.queue.backpressure.borrow_mut().forget_connection(id);
    }

    /// Handles a request. The reply goes to the ticket's connection, immediately or later, in no particular order. Immediate
    /// replies are sent by the next [`Node::flush_replies`], because one socket read may deliver many requests.
    pub fn on_request(&self, ticket: ReplyAddress, request: Request) {
        // The open files of a deleted folder still take writes, which must count in no quorum.
        let is_counted = matches!(request, Request::Append(_) | Request::OpenSegment { .. });
        if is_counted && self.probes.get().is_some_and(WriteTimer::is_hung) {
            return self.replies.push(ticket, &Reply::Error(SegmentError::Overloaded));
        }
        if let Request::Archive { segment } = request {
            self.log.hold.request_archiving(segment);
        }
        let (writer, advanced) = match &request {
            Request::Append(append) => (Some((append.segment.volume, append.epochs.volume)), None),
            Request::Advance { segment, epochs, vdl, .. } => {
                (Some((segment.volume, epochs.volume)), Some(*vdl))
            }
            _ => (None, None),
        };
        let appended = self.admission.on_request(ticket, request);
        if let (Some((volume, epoch)), Some(vdl)) = (writer, appended.or(advanced)) {
            self.writers.note(volume, (epoch, vdl), || self.context.host.now());
        }
    }

    /// Sends the replies that are ready on a connection.
    pub fn flush_replies(&self, connection: u64) {
        self.replies.flush(connection);
    }

    /// Polls the log writer if any disk I/O has completed. Called between requests, so that the next group is written as soon as
    /// the previous one is durable instead of when the writer is next scheduled.
    pub(crate) fn poll_log_writer(&self) {
        if self.context.disk.reap()
            && let Some(task) = self.log_task.borrow().upgrade()
        {
            // The result can be ignored, because `PollableTask::run` also detects that the task has completed.
            let _ = task.poll_now();
        }
    }

    /// Returns the in-memory state of the node's segments.
    #[must_use]
    pub fn store(&self) -> Ref<'_, Store> {
        self.segments.borrow()
    }

    /// Builds this segment's version of a page as of `at`, with its checksum set and without checking epochs. Used to compare
    /// copies. `at` must be between the PGMRPL and the SCL, because older versions are gone.
    pub async fn page_at(&self, segment: SegmentId, page: PageId, at: Lsn) -> Result<Page, SegmentError> {
        let _pin = self.pages.pins.pin();
        let plan = {
            let segments = self.segments.borrow();
            let slot = segments.segments().get(&segment).ok_or(SegmentError::UnknownSegment { segment })?;
            slot.pages.plan(page, at)
        };
        self.materializer.reader.build_page(segment, plan).await.0.map(|page| page.to_page())
    }

    /// Tells the node the feature level that its cluster has adopted. From [`FeatureLevel::LARGE_VOLUMES`] on,
    /// it converts its page store to a format that earlier builds cannot open.
    pub fn set_feature_level(&self, level: FeatureLevel) {
        if level >= FeatureLevel::LARGE_VOLUMES {
            self.pages.may_pack.set(true);
        }
    }

    /// Returns how often the page store has done something since the node started.
    #[must_use]
    pub fn page_store_events(&self, event: PageStoreEvent) -> u64 {
        self.pages.events.borrow().get(&event).copied().unwrap_or(0)
    }

    /// Returns the page store's allocated bytes, and how many of them are free.
    #[must_use]
    pub fn page_store_bytes(&self) -> (u64, u64) {
        self.pages.store.borrow().bytes()
    }

    /// Returns the number of entries and replies queued for the log writer.
    #[must_use]
    pub fn queue_len(&self) -> usize {
        self.admission.queue.len()
    }

    /// Returns how many appends were admitted although another volume had filled the record index.
    #[must_use]
    pub fn passed_append_count(&self) -> u64 {
        self.admission.passed.get()
    }

    /// Whether a write has been outstanding for so long that the node counts as failed. It must then send no
    /// heartbeats, so that its copies are replaced.
    #[must_use]
    pub fn is_disk_hung(&self) -> bool {
        self.log_writer.writing_since.get().is_some_and(|since| self.context.host.now() >= since + HUNG_AFTER)
            || self.probes.get().is_some_and(WriteTimer::is_hung)
    }

    /// Resolves when the node has failed.
    pub async fn wait_for_failure(&self) -> NodeError {
        self.context.failure().await
    }

    /// Returns the address of the end of the log.
    #[must_use]
    pub fn log_position(&self) -> LogAddress {
        self.log.hot.borrow().position().address()
    }
}
