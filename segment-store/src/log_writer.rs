//! The log writer task: it makes the entries that are due durable as one group, applies the group and replies.
//!
//! A group is applied and acknowledged while the next one is being written, so the device never idles while entries are queued.
//!
//! Invariant: no other task runs between adding a group to the log ([`crate::log::HotLog::advance_past`]) and applying it, so
//! other tasks always see segment state that matches the log position.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::BatchName;
use sextant_redo::wire::{Reply, SegmentError};
use tokio::sync::Notify;
use tracing::field::display;

use crate::NodeError;
use crate::append_queue::AppendQueue;
use crate::context::Context;
use crate::core::{Entry, LogAddress, Store};
use crate::disk::{AlignedBuf, FlushMethod};
use crate::log::{self, LogFull, NodeLog, PreparedWrite, QueuedWrite, WriteGroup};
use crate::log_preallocator::LogPreallocator;
use crate::metrics::METRICS;
use crate::node::Segments;
use crate::pages::materializer;
use crate::pages::write_throttle::WritePressure;
use crate::server::Replies;

/// The state of the task that writes the hot log.
pub(crate) struct LogWriter {
    pub(crate) context: Rc<Context>,
    pub(crate) flush: FlushMethod,
    pub(crate) segments: Segments,
    pub(crate) log: Rc<NodeLog>,
    pub(crate) queue: Rc<AppendQueue>,
    pub(crate) replies: Rc<Replies>,
    pub(crate) preallocator: Rc<LogPreallocator>,
    pub(crate) pressure: Rc<WritePressure>,
    pub(crate) materializer_wake: Rc<Notify>,
    /// When the write in flight began, by the host's clock.
    pub(crate) writing_since: Cell<Option<Duration>>,
}

impl LogWriter {
    /// Writes the log until the node fails.
    pub(crate) async fn run(self: Rc<LogWriter>) {
        let mut durable = None;
        while !self.context.has_failed() {
            if durable.is_none() && self.queue.is_empty() {
                self.queue.filled().await;
                continue;
            }
            match self.write_next_group(durable.take()).await {
                Ok(group) => durable = group,
                Err(error) => self.context.fail(error),
            }
        }
    }

    /// Writes the queued entries as one group, and meanwhile applies and acknowledges the previous group, `durable`. The returned
    /// group is durable but not applied, so the caller must immediately pass it to the next call.
    pub(crate) async fn write_next_group(
        &self,
        durable: Option<WriteGroup>,
    ) -> Result<Option<WriteGroup>, NodeError> {
        self.extend_log(durable.as_ref());
        let next = self.queue.next_group(&mut self.log.hot.borrow_mut());
        match next {
            Some(Ok(PreparedWrite::Group(group))) => {
                let mut written = pin!(self.write_group(group, self.queue.since()));
                let mut durable = durable;
                // The first poll submits the write, so the previous group is applied while the disk works.
                poll_fn(|context| {
                    let polled = written.as_mut().poll(context);
                    self.apply_and_reply(durable.take());
                    polled
                })
                .await
                .map(Some)
            }
            Some(Ok(PreparedWrite::Replies(replies))) => {
                self.apply_and_reply(durable);
                self.send_replies(replies.iter());
                Ok(None)
            }
            Some(Err(LogFull)) => {
                self.apply_and_reply(durable);
                if !self.preallocator.file_ready().await {
                    self.refuse_queued();
                }
                Ok(None)
            }
            None => {
                self.apply_and_reply(durable);
                self.queue.rested().await;
                Ok(None)
            }
        }
    }

    /// Durably writes a group whose first entry has been waiting since `since`.
    async fn write_group(&self, mut group: WriteGroup, since: Duration) -> Result<WriteGroup, NodeError> {
        let Context { disk, host, .. } = &*self.context;
        let started = host.now();
        let len = group.buffer.len();
        let buffer = std::mem::replace(&mut group.buffer, AlignedBuf::zeroed(1));
        self.writing_since.set(Some(started));
        let (result, buffer) = disk.append(group.file, group.offset, buffer, self.flush).await;
        self.writing_since.set(None);
        self.context.space.count_written(len as u64);
        group.buffer = buffer;
        let place = || {
            format!("writing the hot log ({}, offset {})", log::file_name(group.start.file()), group.offset)
        };
        result.map_err(|source| NodeError::Disk { what: place(), source })?;
        let now = host.now();
        METRICS.write_seconds.observe((now - started).as_secs_f64());
        log_group_latency(&group, now - since, now - started);
        self.queue.charge(&group, now - started, |volume| self.pressure.pause_per_mib(volume));
        METRICS.groups.inc();
        METRICS.written_bytes.inc_by(len as u64);
        METRICS.group_bytes.observe(len as f64);
        METRICS.group_entries.observe(group.members.len() as f64);
        Ok(group)
    }

    /// Makes a durable group part of the log. [`LogWriter::apply_and_reply`] must follow before anything else runs.
    fn extend_log(&self, durable: Option<&WriteGroup>) {
        if let Some(group) = durable {
            self.log.hot.borrow_mut().advance_past(group);
        }
    }

    /// Applies the entries of a durable group, then replies to their senders.
    fn apply_and_reply(&self, durable: Option<WriteGroup>) {
        let Some(group) = durable else { return };
        self.apply(&group);
        let WriteGroup { start, buffer, members, .. } = group;
        if self.pressure.hot_pages.on_log_growth(buffer.len(), self.context.options.log_cache_bytes as usize)
        {
            self.materializer_wake.notify_one();
        }
        self.log.cache.borrow_mut().insert(start, bytes::Bytes::from_owner(buffer));
        self.send_replies(members.iter().map(|(queued, _)| queued));
        self.preallocator.keep_up();
        self.context.idle.record_write(self.context.host.now());
    }

    fn apply(&self, group: &WriteGroup) {
        let mut segments = self.segments.borrow_mut();
        let before = segments.pending_record_count();
        for (queued, at) in &group.members {
            let Some(entry) = &queued.entry else {
                continue;
            };
            if let Entry::Batch(batch) = entry {
                METRICS.batches.inc();
                METRICS.records.inc_by(u64::from(batch.header().records));
                METRICS.append_bytes.inc_by(batch.bytes().len() as u64);
            }
            self.apply_entry(&mut segments, entry, *at);
        }
        let low_mark = materializer::record_index_low_mark(&self.context.options);
        if (before + 1..=segments.pending_record_count()).contains(&low_mark) {
            self.materializer_wake.notify_one();
        }
        self.queue.on_done(group.members.iter().filter_map(|(queued, _)| queued.entry.as_ref()));
    }

    fn apply_entry(&self, segments: &mut Store, entry: &Entry, at: LogAddress) {
        let mut on_chain = |segment, page, pending| {
            if self.pressure.hot_pages.on_chain_growth(segment, page, pending) {
                self.materializer_wake.notify_one();
            }
        };
        if let Err(error) = segments.on_durable(entry, at, &mut on_chain) {
            // The entry was admitted, but an earlier log entry invalidated it. Ignoring it is safe, because
            // recovery ignores it too.
            tracing::warn!(segment = ?entry.segment(), %error, "ignoring a log entry that cannot be applied");
        }
    }

    /// Replies to the senders of durable entries, with one write for each connection.
    fn send_replies<'a>(&self, members: impl Iterator<Item = &'a QueuedWrite>) {
        let mut connections = Vec::new();
        let segments = self.segments.borrow();
        for queued in members {
            if let Some((ticket, answer)) = queued.answer {
                self.replies.push(ticket, &segments.build_reply(answer));
                if !connections.contains(&ticket.connection) {
                    connections.push(ticket.connection);
                }
            }
        }
        drop(segments);
        connections.into_iter().for_each(|connection| self.replies.flush(connection));
    }

    /// Rejects everything that is queued, because the device has no space for more log.
    fn refuse_queued(&self) {
        let refused = self.queue.take_all();
        self.segments.borrow_mut().discard_unwritten();
        self.queue.on_done(refused.iter().filter_map(|queued| queued.entry.as_ref()));
        for (ticket, _) in refused.into_iter().filter_map(|queued| queued.answer) {
            self.replies.push(ticket, &Reply::Error(SegmentError::DeviceFull));
            self.replies.flush(ticket.connection);
        }
    }
}

/// Logs a durable group, as a warning if it was slow. The batches are named as in the engine's log, for correlation.
fn log_group_latency(group: &WriteGroup, time: Duration, write: Duration) {
    let headers =
        || group.members.iter().filter_map(|(queued, _)| queued.entry.as_ref().and_then(Entry::batch_header));
    let batches = || display(BatchName::format_list(headers().map(BatchName::from)));
    let (ms, write_ms) = (time.as_millis() as u64, write.as_millis() as u64);
    if time >= SLOW_OPERATION_THRESHOLD {
        tracing::warn!(batches = batches(), ms, write_ms, "slow log write");
    } else {
        tracing::debug!(batches = batches(), ms, write_ms, "log write completed");
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use sextant_redo::Lsn;

    use super::*;
    use crate::disk::memory::{Image, MemoryDisk};
    use crate::server::ReplySink;
    use crate::testing::{DUMMY_TICKET, SEGMENT, Writer, append, block_on, create, open, submit};

    /// A test reply sink that records how many write groups had been submitted to the disk when each reply arrived.
    struct Answers {
        disk: Rc<MemoryDisk>,
        groups: RefCell<Vec<usize>>,
    }

    fn groups(disk: &MemoryDisk) -> usize {
        disk.operation_names().iter().filter(|name| **name == "append").count()
    }

    impl ReplySink for Answers {
        fn push(&self, _: u64, reply: &Reply) {
            assert!(matches!(reply, Reply::Appended { .. }), "{reply:?}");
            self.groups.borrow_mut().push(groups(&self.disk));
        }

        fn flush(&self) {}
    }

    #[test]
    fn a_group_is_applied_and_answered_while_the_next_one_is_on_its_way() {
        block_on(async {
            let (node, disk) = open(Image::new()).await.expect("new");
            submit(&node, vec![create(1)]).await.expect("created");
            let answers = Rc::new(Answers { disk: disk.clone(), groups: RefCell::default() });
            node.connect(DUMMY_TICKET.connection, answers.clone());
            let scl = || node.segments.borrow().segments()[&SEGMENT].segment.scl();
            let (mut writer, before) = (Writer::new(1), groups(&disk));
            node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(1, 1)])));
            let start = node.log_position();
            let first = node.log_writer.write_next_group(None).await.expect("written");
            assert_eq!((scl(), node.log_position()), (Lsn::ZERO, start), "log and store are in step");
            let last = writer.last;
            node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(2, 2)])));
            let second = node.log_writer.write_next_group(first).await.expect("written");
            assert_eq!(scl(), last);
            assert!(node.log_position() > start);
            assert!(node.log_writer.write_next_group(second).await.expect("settled").is_none());
            assert_eq!(scl(), writer.last);
            assert_eq!(*answers.groups.borrow(), [before + 2, before + 2]);
        });
    }
}
