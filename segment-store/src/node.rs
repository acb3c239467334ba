//! A storage node, put together from its parts. They share the node's one thread: each borrows what it needs and never across
//! an await, so there are no locks. The protocol's rules are in [`crate::core`].
//!
//! | part | what it does |
//! | --- | --- |
//! | `admission` | takes requests: queues appends, serves reads, holds appends back while memory is short |
//! | `log_writer` | writes what is queued to the log, applies it, replies |
//! | `log_preallocator` | keeps an empty log file ready |
//! | `pages::materializer` | turns log into page images, writes checkpoints, frees old log |

use std::cell::{Ref, RefCell};
use std::rc::{Rc, Weak};

use sextant_redo::wire::{Request, SegmentError};
use sextant_redo::{Lsn, Page, PageId, SegmentId};
use tokio::sync::Notify;

use crate::NodeError;
use crate::admission::Admission;
use crate::append_queue::AppendQueue;
use crate::context::Context;
use crate::core::{LogAddress, Store, Ticket};
use crate::disk::{Disk, Flush};
use crate::health::RepairRequests;
use crate::host::Host;
use crate::log::{LogCache, LogIdentity, NodeLog};
use crate::log_preallocator::LogPreallocator;
use crate::log_writer::LogWriter;
use crate::pages::checkpointer::Checkpointer;
use crate::pages::hot::HotPages;
use crate::pages::materializer::Materializer;
use crate::pages::node_pages::NodePages;
use crate::pages::read::PageReader;
use crate::pages::write_throttle::WritePressure;
use crate::pollable_task::PollableTask;
use crate::recovery::DataFolder;
use crate::server::{ReadServer, Replies, ReplySink};
use crate::writer_reports::WriterProgress;

/// The segments of a node, as its tasks share them.
pub(crate) type Segments = Rc<RefCell<Store>>;

/// What of the configuration the node needs.
#[derive(Debug, Clone, Copy)]
pub struct NodeOptions {
    /// Bytes of one log file.
    pub log_file_bytes: u64,
    /// Bytes of log above which pages are made from it.
    pub log_budget_bytes: u64,
    /// Bytes of the newest log kept in memory.
    pub log_cache_bytes: u64,
    /// Bytes that may wait for the log.
    pub queue_bytes: u64,
    /// Blocks of the page map in memory, 8 KiB each for 5 MiB of pages.
    pub map_blocks_max: usize,
    /// Bound of the record index: records in no page image yet, of which memory holds an entry each.
    pub pending_records_max: usize,
}

impl NodeOptions {
    /// Log files kept on the device, empty ones included, unless the log itself needs more: the budget, a quarter of it by which
    /// log grows while the materializer frees as much, the file by which the log is found to be over its budget, and an empty one.
    pub(crate) fn log_files_max(&self) -> usize {
        (self.log_budget_bytes / self.log_file_bytes) as usize * 5 / 4 + 2
    }
}

/// See the module.
pub struct Node {
    /// Whose data this is.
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
    /// The log writer's task, once it runs.
    log_task: RefCell<Weak<PollableTask>>,
}

impl Node {
    /// Opens the node's data on `disk`: recovers the log, makes the first file when there is none. Blocks the thread while it
    /// reads; to be called before serving.
    pub async fn open(
        disk: Rc<dyn Disk>,
        host: Rc<dyn Host>,
        flush: Flush,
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

    fn assemble(context: Rc<Context>, flush: Flush, data: DataFolder) -> Rc<Node> {
        let options = context.options;
        let segments: Segments = Rc::new(RefCell::new(data.segments));
        let cache = LogCache::new(options.log_cache_bytes as usize);
        let log = NodeLog::new(context.disk.clone(), data.log, cache, data.empty_files);
        let pages = NodePages::new(context.clone(), segments.clone(), log.clone(), data.pages);
        let queue = Rc::new(AppendQueue::new(context.host.clone(), options.pending_records_max));
        let replies = Rc::new(Replies::default());
        let materializer_wake = Rc::new(Notify::new());
        let reader = PageReader::new(pages.clone(), Rc::new(RepairRequests::default()));
        let admission = Rc::new(Admission {
            context: context.clone(),
            segments: segments.clone(),
            queue: queue.clone(),
            replies: replies.clone(),
            reads: ReadServer::new(reader.clone(), replies.clone()),
            materializer_wake: materializer_wake.clone(),
            actions: RefCell::default(),
        });
        let pressure = Rc::new(WritePressure {
            options,
            segments: segments.clone(),
            log: log.clone(),
            queue: queue.clone(),
            pages: pages.clone(),
            hot_pages: Rc::new(HotPages::default()),
        });
        let preallocator = LogPreallocator::new(context.clone(), log.clone());
        let log_writer = Rc::new(LogWriter {
            context: context.clone(),
            flush,
            segments: segments.clone(),
            log: log.clone(),
            queue,
            replies: replies.clone(),
            preallocator: preallocator.clone(),
            pressure: pressure.clone(),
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

    /// Connection `id` was closed.
    pub fn disconnect(&self, id: u64) {
        self.replies.close(id);
        self.admission.queue.backpressure.borrow_mut().forget_connection(id);
    }

    /// Takes a request. The reply goes to the ticket's connection, at once or later, in no order. Replies that are ready at once
    /// are sent by the next [`Node::send`]: one read of a socket may bring many requests.
    pub fn on_request(&self, ticket: Ticket, request: Request) {
        if let Request::Archive { segment } = request {
            self.log.hold.ask(segment);
        }
        self.admission.on_request(ticket, request);
    }

    /// Sends the replies that are ready on a connection.
    pub fn send(&self, connection: u64) {
        self.replies.flush(connection);
    }

    /// Lets the log writer go on if the device has finished something. Called between requests, so that the next group is written
    /// as soon as the one before is durable, and not only when it is the writer's turn.
    pub(crate) fn poll_log_writer(&self) {
        if self.context.disk.reap()
            && let Some(task) = self.log_task.borrow().upgrade()
        {
            // The task reports its end itself.
            let _ = task.poll_now();
        }
    }

    /// What the node knows of its segments.
    #[must_use]
    pub fn store(&self) -> Ref<'_, Store> {
        self.segments.borrow()
    }

    /// The page as this copy has it at `at`, sealed, whatever epoch asks: for the comparison of copies. `at` lies between PGMRPL and
    /// SCL; an older page is gone.
    pub async fn page_at(&self, segment: SegmentId, page: PageId, at: Lsn) -> Result<Page, SegmentError> {
        let _pin = self.pages.pins.pin();
        let plan = {
            let segments = self.segments.borrow();
            let slot = segments.segments().get(&segment).ok_or(SegmentError::UnknownSegment { segment })?;
            slot.pages.plan(page, at)
        };
        self.materializer.reader.build_page(segment, plan).await.0.map(|page| page.to_page())
    }

    /// Bytes that the page store holds of the device, and those of them that nothing is in.
    #[must_use]
    pub fn page_store_bytes(&self) -> (u64, u64) {
        self.pages.store.borrow().bytes()
    }

    /// Entries and replies that are queued for the log.
    #[must_use]
    pub fn queue_len(&self) -> usize {
        self.admission.queue.len()
    }

    /// Resolves when the node has failed.
    pub async fn failed(&self) -> NodeError {
        self.context.failure().await
    }

    /// Where the log ends.
    #[must_use]
    pub fn log_position(&self) -> LogAddress {
        self.log.hot.borrow().position().address()
    }
}
