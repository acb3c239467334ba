//! Writes checkpoints: first the list of pending records if it is outdated, then the dirty page map blocks, then the small file
//! that refers to them all. The cost is proportional to the changes since the previous checkpoint.
//!
//! Invariants: everything that the file refers to is flushed before the file is replaced. No other task runs between the last
//! check for changes and the encoding of the file.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Notify;

use crate::NodeError;
use crate::context::Context;
use crate::core::{LogAddress, PendingListWriter, Slot};
use crate::host;
use crate::log::{LogPosition, NodeLog};
use crate::metrics::METRICS;
use crate::node::Segments;
use crate::recovery::LogStart;

use super::allocator::RUN_BYTES;
use super::blocks::PendingListPiece;
use super::checkpoint::{self, CHECKPOINT_FILE, CheckpointHead, PendingList};
use super::node_pages::{NodePages, RetiredSpace};

/// A checkpoint's list of pending records may omit the newest 1/`SCAN_SHARE` of the log budget. Startup
/// replays that log.
const SCAN_SHARE: u64 = 16;
/// The limit of that share, so that startup takes no longer on a large disk.
const SCAN_BYTES_MAX: u64 = 64 << 20;
/// The list of pending records is rewritten only when the log to replay exceeds this multiple of the list's
/// size. This avoids rewriting a long list for a little new log.
const SCAN_PER_LISTED: u64 = 4;
/// A generous bound on the bytes that the list takes for a record, a batch or a segment.
const LISTED_ENTRY_BYTES_MAX: u64 = 48;
/// The number of records to list before yielding to other tasks.
const RECORDS_A_STEP: usize = 8192;
/// The timeout for waiting for a requested checkpoint.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a waiter checks whether the node has failed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The newest list of pending records on the device.
#[derive(Debug, Clone)]
pub(crate) struct SavedList {
    pub(crate) list: PendingList,
    /// The value of [`crate::core::Store::truncation_generation`] when the list was built.
    pub(crate) cuts: u64,
}

/// Writes a node's checkpoints and tracks requests for them.
pub(crate) struct Checkpointer {
    context: Rc<Context>,
    segments: Segments,
    log: Rc<NodeLog>,
    pages: Rc<NodePages>,
    list: RefCell<Option<SavedList>>,
    materializer_wake: Rc<Notify>,
    /// The number of checkpoint requests since startup.
    requested: Cell<u64>,
    /// The number of checkpoint requests that have been satisfied.
    met: Cell<u64>,
    written: Notify,
}

impl Checkpointer {
    pub(crate) fn new(
        pages: Rc<NodePages>,
        list: Option<SavedList>,
        materializer_wake: Rc<Notify>,
    ) -> Rc<Checkpointer> {
        Rc::new(Checkpointer {
            context: pages.context.clone(),
            segments: pages.segments.clone(),
            log: pages.log.clone(),
            pages,
            list: RefCell::new(list),
            materializer_wake,
            requested: Cell::new(0),
            met: Cell::new(0),
            written: Notify::new(),
        })
    }

    /// Requests that the materializer write a checkpoint soon.
    pub(super) fn request(&self) {
        self.requested.set(self.requested.get() + 1);
        self.materializer_wake.notify_one();
    }

    /// Requests a checkpoint of the current state and waits for it. Returns false if there is no space for it or the node fails.
    pub(crate) async fn request_and_wait(&self) -> bool {
        let Context { host, .. } = &*self.context;
        self.request();
        let wanted = self.requested.get();
        let deadline = host.now() + REQUEST_TIMEOUT;
        while self.met.get() < wanted && !self.context.has_failed() && host.now() < deadline {
            host::timeout(&**host, POLL_INTERVAL, self.written.notified()).await;
        }
        self.met.get() >= wanted
    }

    /// Whether a checkpoint request is outstanding.
    pub(super) fn is_requested(&self) -> bool {
        self.requested.get() > self.met.get()
    }

    /// Writes a checkpoint that meets all requests made so far.
    pub(super) async fn write_requested(&self) -> Result<(), NodeError> {
        let requested = self.requested.get();
        let oldest = self.log.hot.borrow().first_file();
        if self.write(oldest).await? {
            self.met.set(requested);
            self.written.notify_waiters();
        }
        Ok(())
    }

    /// Whether a checkpoint would free much page store space or page map memory.
    pub(super) fn is_wanted(&self) -> bool {
        self.pages.store.borrow().space.wants_checkpoint(self.context.space.is_tight())
            || !self.pages.is_packed() && self.pages.has_many_dirty_blocks()
    }

    /// Returns the bytes of log after `from`.
    pub(super) fn log_bytes_since(&self, from: LogPosition) -> u64 {
        let now = self.log.hot.borrow().position();
        let files = u64::from(now.file - from.file);
        (files * self.context.options.log_file_bytes + now.offset).saturating_sub(from.offset)
    }

    /// Returns how many bytes of the newest log are left out of the list and always replayed at startup.
    /// Listing that log would be wasteful: nearly all its records are still pending, but will soon be in page
    /// images.
    fn unlisted_log_bytes(&self) -> u64 {
        let options = &self.context.options;
        (options.log_budget_bytes / SCAN_SHARE).min(SCAN_BYTES_MAX).max(options.log_cache_bytes)
    }

    /// Whether a new list of pending records is due, because startup would have to replay too much log.
    pub(super) fn is_list_due(&self) -> bool {
        let (from, listed) = {
            let list = self.list.borrow();
            let list = list.as_ref().map(|saved| &saved.list);
            list.map_or((LogStart::BEGINNING.scan, 0), |list| (list.from, list.bytes))
        };
        // A list covers only whole log files, so allow for one extra file of replay.
        let begun = self.unlisted_log_bytes() + self.context.options.log_file_bytes;
        self.log_bytes_since(from) > begun + begun.max(listed * SCAN_PER_LISTED)
    }

    /// Returns the latest position at which startup replay may begin: the start of a file at or after `first`.
    fn newest_scan_start(&self, first: u32) -> LogPosition {
        let log = self.log.hot.borrow();
        let begins =
            |file| log.first_sequence(file).map(|sequence| LogPosition { file, offset: 0, sequence });
        let now = log.position();
        let mut files = (first..=now.file).rev().filter_map(begins);
        let far_enough = files.find(|from| self.log_bytes_since(*from) >= self.unlisted_log_bytes());
        far_enough.or_else(|| begins(first)).unwrap_or(now)
    }

    /// Whether a checkpoint that frees the log below file `first` needs a new list of pending records.
    fn is_list_stale(&self, first: u32) -> bool {
        match &*self.list.borrow() {
            None => true,
            Some(saved) => {
                saved.list.from.file < first || saved.cuts != self.segments.borrow().truncation_generation()
            }
        }
    }

    /// Writes a new list of pending records for a checkpoint that frees the log below file `first`. Returns false if the device is
    /// full.
    async fn write_list(&self, first: u32) -> Result<bool, NodeError> {
        loop {
            let from = self.newest_scan_start(first);
            let mut writer = PendingListWriter::new(&self.segments.borrow(), from.address());
            while !writer.step(&self.segments.borrow(), RECORDS_A_STEP) {
                tokio::task::yield_now().await;
            }
            let cuts = self.segments.borrow().truncation_generation();
            let Some(bytes) = writer.finish(&self.segments.borrow()) else {
                continue;
            };
            let Some(pieces) = self.pages.write_list(&bytes).await? else {
                return Ok(false);
            };
            let list = PendingList { from, pieces, bytes: bytes.len() as u64 };
            self.replace_list(Some(SavedList { list, cuts }));
            return Ok(true);
        }
    }

    /// Supersedes the saved list. Without a list, the next checkpoint writes one.
    fn replace_list(&self, list: Option<SavedList>) {
        let pieces = self.list.replace(list).into_iter().flat_map(|saved| saved.list.pieces);
        self.pages.store.borrow_mut().space.supersede(pieces.map(|piece: PendingListPiece| piece.slot));
    }

    /// Has the next checkpoint write a new list, if most of what the saved one describes has been materialized.
    pub(super) fn expire_long_list(&self) {
        let entries = self.segments.borrow().pending_record_count() + self.segments.borrow().batch_count();
        let listed = self.list.borrow().as_ref().map_or(0, |saved| saved.list.bytes);
        if listed > (entries + self.segments.borrow().segments().len()) as u64 * LISTED_ENTRY_BYTES_MAX {
            self.replace_list(None);
        }
    }

    /// Moves the pieces of the list out of the runs that are being compacted. A damaged list is written anew.
    pub(super) async fn move_list(&self) -> Result<(), NodeError> {
        let pieces = self.list.borrow().as_ref().map_or_else(Vec::new, |saved| saved.list.pieces.clone());
        for (n, piece) in
            pieces.into_iter().enumerate().filter(|(_, piece)| self.pages.is_in_victim(piece.slot))
        {
            let read = self.pages.read_pair([piece.slot, Slot::EMPTY]).await;
            // The padding of a last piece in a whole slot also fails this check.
            let Some([bytes, _]) = read.ok().filter(|[bytes, _]| crc32c::crc32c(bytes) == piece.crc) else {
                self.replace_list(None);
                break;
            };
            let Some(slot) = self.pages.write_part(&bytes).await? else { break };
            if let Some(saved) = &mut *self.list.borrow_mut() {
                saved.list.pieces[n].slot = slot;
                self.pages.store.borrow_mut().space.supersede([piece.slot]);
            }
        }
        Ok(())
    }

    /// Writes a checkpoint, after which the log files below `first` and the superseded slots are free.
    /// Returns false if the device is full.
    pub(super) async fn write(&self, first: u32) -> Result<bool, NodeError> {
        let renew_list = self.is_list_due();
        self.write_with(first, renew_list, false).await
    }

    /// Like `write`, but reuses the current list if it is still valid, because a new list takes longer to write than everything
    /// else.
    pub(super) async fn write_keeping_list(&self, first: u32) -> Result<bool, NodeError> {
        self.write_with(first, false, false).await
    }

    async fn write_with(
        &self,
        first: u32,
        mut renew_list: bool,
        is_disk_full: bool,
    ) -> Result<bool, NodeError> {
        if self.log.hot.borrow().first_sequence(first).is_none() {
            return Ok(false);
        }
        let (bytes, superseded) = loop {
            if renew_list || self.is_list_stale(first) {
                renew_list = false;
                if !self.write_list(first).await? {
                    return self.postpone();
                }
            }
            if !self.pages.write_changed_blocks().await? {
                return self.postpone();
            }
            if self.is_list_stale(first) {
                continue;
            }
            let Some(head) = self.head(first) else {
                return Ok(false);
            };
            let superseded = self.pages.store.borrow_mut().space.take_superseded();
            break (checkpoint::encode(&head, &self.segments.borrow()), superseded);
        };
        self.pages.flush().await?;
        let len = bytes.len() as u64;
        match self.replace_file(bytes, is_disk_full).await {
            Ok(()) => METRICS.checkpoint_written.inc_by(len),
            Err(error) if crate::disk::is_out_of_space(&error) => {
                self.pages.store.borrow_mut().space.await_checkpoint(superseded);
                return match is_disk_full {
                    true => self.postpone(),
                    false => Box::pin(self.write_with(first, false, true)).await,
                };
            }
            Err(error) => return Err(NodeError::disk("writing the checkpoint")(error)),
        }
        METRICS.checkpoints.inc();
        self.pages.no_space_for_checkpoint.end();
        let floor = LogAddress::new(first, 0);
        self.segments.borrow_mut().discard_below(floor);
        let log_files = self.log.hot.borrow_mut().free_below(first);
        self.pages.pins.retire(RetiredSpace { slots: superseded, log_files });
        Ok(true)
    }

    /// Replaces the checkpoint file. On a full disk it takes the space from the page store's free runs,
    /// because nothing can be freed without a checkpoint.
    async fn replace_file(&self, bytes: Vec<u8>, is_disk_full: bool) -> std::io::Result<()> {
        let disk = &self.context.disk;
        if !is_disk_full {
            return disk.replace(CHECKPOINT_FILE, bytes).await;
        }
        // The lock keeps the store from taking the space back.
        let _turn = self.pages.allocating.lock().await;
        for _ in 0..=bytes.len() as u64 / RUN_BYTES {
            let Some(run) = self.pages.store.borrow_mut().space.make_holes(1) else { break };
            self.pages.punch(run).await?;
        }
        disk.replace(CHECKPOINT_FILE, bytes).await
    }

    fn postpone(&self) -> Result<bool, NodeError> {
        self.pages.on_device_full(&self.pages.no_space_for_checkpoint, "a checkpoint");
        Ok(false)
    }

    /// Builds the checkpoint's head. No other task may run between this and the encoding.
    fn head(&self, first: u32) -> Option<CheckpointHead> {
        let log = self.log.hot.borrow();
        let position = log.position();
        let applied = position.address();
        let list = self.list.borrow().as_ref()?.list.clone();
        let start = LogStart { file: first, reached: position.sequence - 1, applied, scan: list.from };
        let sequences = (first..=position.file).map_while(|number| log.first_sequence(number)).collect();
        Some(CheckpointHead {
            identity: self.context.identity,
            start,
            sequences,
            list,
            is_packed: self.pages.is_packed(),
        })
    }
}
