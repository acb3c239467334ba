//! Request admission: carries out the actions that the core ([`crate::core::Store`]) chooses for each request. It queues log
//! entries, dispatches reads, and delays appends while the in-memory record index is full.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::wire::{Append, Reply, Request, SegmentError};
use sextant_redo::{BatchHeader, BatchName, Lsn, SegmentId, VolumeId};
use tokio::sync::Notify;
use tracing::field::display;

use crate::append_backpressure::{HeldAppend, is_light};
use crate::append_queue::AppendQueue;
use crate::context::Context;
use crate::core::{Action, Entry, ReplyAddress};
use crate::log::NodeLog;
use crate::log_preallocator::LogPreallocator;
use crate::metrics::METRICS;
use crate::node::Segments;
use crate::server::{ReadServer, Replies};

/// Passes requests to the core and performs the resulting actions.
pub(crate) struct Admission {
    pub(crate) context: Rc<Context>,
    pub(crate) segments: Segments,
    pub(crate) log: Rc<NodeLog>,
    pub(crate) preallocator: Rc<LogPreallocator>,
    pub(crate) queue: Rc<AppendQueue>,
    pub(crate) replies: Rc<Replies>,
    pub(crate) reads: Rc<ReadServer>,
    pub(crate) materializer_wake: Rc<Notify>,
    /// A buffer that is reused between requests to avoid allocation.
    pub(crate) actions: RefCell<Vec<Action>>,
    /// The number of appends that passed a record index that another volume had filled.
    pub(crate) passed: Cell<u64>,
    /// When an append was last refused for lack of disk space.
    pub(crate) refused_at: Cell<Option<Duration>>,
}

impl Admission {
    /// Handles a request. Replies may be immediate or deferred and are not ordered. The caller flushes immediate replies
    /// ([`Replies::flush`]), because one socket read may deliver many requests. For an append whose batch is new and valid,
    /// returns the VDL in the batch's header.
    pub(crate) fn on_request(&self, ticket: ReplyAddress, request: Request) -> Option<Lsn> {
        let append = match &request {
            Request::Append(append) => Some(append.clone()),
            _ => None,
        };
        if let Some(append) = &append
            && !self.queue.accepts(
                append.segment.volume,
                append.batch.len() as u64,
                self.context.options.queue_bytes,
            )
        {
            self.replies.push(ticket, &Reply::Error(SegmentError::Overloaded));
            return None;
        }
        let (mut actions, mut vdl) = (self.decide(ticket, request), None);
        for action in actions.drain(..) {
            if let Action::Write(Some(Entry::Batch(batch)), _) = &action {
                vdl = Some(batch.header().vdl);
            }
            match (action, &append) {
                (Action::Write(Some(Entry::Batch(batch)), _), Some(append))
                    if !self.has_room(batch.header()) =>
                {
                    self.hold_back(ticket, append.clone(), *batch.header());
                    if self.refuses_log() {
                        self.refuse_held();
                    }
                }
                (action, _) => self.perform(action),
            }
        }
        self.actions.replace(actions);
        vdl
    }

    fn decide(&self, ticket: ReplyAddress, request: Request) -> Vec<Action> {
        let mut actions = self.actions.take();
        self.segments.borrow_mut().on_request(ticket, request, &mut actions);
        actions
    }

    /// Performs an action that the core returned.
    pub(crate) fn perform(&self, action: Action) {
        match action {
            Action::Reply(ticket, reply) => {
                if matches!(reply, Reply::Appended { .. }) {
                    METRICS.duplicates.inc();
                }
                self.replies.push(ticket, &reply);
            }
            Action::ReadPage(ticket, wanted, plan) => self.reads.serve_page(ticket, wanted, plan),
            Action::ReadPages(ticket, wanted) => self.reads.serve_pages(ticket, wanted),
            Action::ReadPageLsns(ticket, segment, plans) => self.reads.serve_lsns(ticket, segment, plans),
            Action::ReadLog(ticket, plan) => self.reads.serve_log(ticket, plan),
            Action::CopyPages(ticket, wanted) => self.reads.serve_copy(ticket, wanted, None),
            Action::CopyChanges(ticket, wanted, since) => self.reads.serve_copy(ticket, wanted, Some(since)),
            Action::Ready => {
                if self.is_holding() {
                    self.materializer_wake.notify_one();
                }
            }
            Action::Write(entry, answer) => self.queue.push(entry, answer),
        }
    }

    /// Whether the log files are full but for a quarter of one, and another may not come. That quarter is kept for
    /// opening volumes, and for the log that has to be moved or repaired before a file can be freed.
    pub(crate) fn is_short_of_log(&self) -> bool {
        let Context { space, options, .. } = &*self.context;
        (space.is_tight() || space.lacks_log_file.get())
            && self.queue.admitted_bytes() + options.log_file_bytes / 4 > self.log.hot.borrow().capacity()
    }

    /// Whether appends are refused, because the disk has no space for another log file.
    pub(crate) fn refuses_log(&self) -> bool {
        self.preallocator.no_space.is_on() && self.is_short_of_log()
    }

    /// Whether the log files and the in-memory index of pending records have room for a batch. A log-only (tail)
    /// segment indexes no records. Always true for the previous writer's log if it is needed to finish opening
    /// the volume.
    fn has_room(&self, header: &BatchHeader) -> bool {
        let segments = self.segments.borrow();
        let Some(slot) = segments.segments().get(&header.segment) else { return true };
        let (backpressure, records) = (self.queue.backpressure.borrow(), header.records as usize);
        let fits_index =
            !slot.segment.kind().is_full() || backpressure.admits(segments.pending_record_count(), records);
        let passes = || {
            let passes =
                backpressure.lets_pass(segments.pending_records_by_volume(), header.segment.volume, records);
            self.passed.set(self.passed.get() + u64::from(passes));
            METRICS.appends_passed.inc_by(passes.into());
            passes
        };
        !self.is_short_of_log() && (fits_index || passes()) || slot.segment.is_needed_for_recovery(header)
    }

    /// Whether an append to this segment would be admitted immediately. Checked before fetching log from a peer.
    pub(crate) fn can_admit_append(&self, segment: SegmentId) -> bool {
        let segments = self.segments.borrow();
        let tail = segments.segments().get(&segment).is_some_and(|slot| !slot.segment.kind().is_full());
        let backpressure = self.queue.backpressure.borrow();
        (tail
            || backpressure.admits(segments.pending_record_count(), 1)
            || backpressure.lets_pass(segments.pending_records_by_volume(), segment.volume, 1))
            && !self.is_short_of_log()
    }

    /// Returns the volumes that fill the record index or wait for it. The others keep appending, so the
    /// materialization of their pages does not show that these make progress.
    pub(crate) fn congested_volumes(&self) -> Vec<VolumeId> {
        let pending = self.segments.borrow().pending_records_by_volume();
        let heavy = pending.keys().copied().filter(|volume| !is_light(&pending, *volume));
        heavy.chain(self.queue.backpressure.borrow().held_volumes()).collect()
    }

    /// Whether any append is being delayed by back-pressure.
    pub(crate) fn is_holding(&self) -> bool {
        self.queue.backpressure.borrow().is_holding()
    }

    /// Delays an append. The VDL and PGMRPL in its header take effect immediately, because they may allow
    /// more records to be applied to page images, which frees index space.
    fn hold_back(&self, ticket: ReplyAddress, append: Append, header: BatchHeader) {
        if let Some(slot) = self.segments.borrow_mut().segment_mut(header.segment) {
            slot.segment.raise_vdl_and_pgmrpl_from_header(&header);
        }
        let since = self.context.host.now();
        self.queue.backpressure.borrow_mut().hold_back(HeldAppend {
            tickets: vec![ticket],
            append,
            header,
            since,
        });
        self.materializer_wake.notify_one();
        self.queue.publish_held_bytes();
    }

    /// Admits as many delayed appends as the record index has room for.
    pub(crate) fn admit_held(&self) {
        let mut held = SlowAppends::default();
        while self.is_holding() && !self.is_short_of_log() {
            let next = {
                let (segments, mut backpressure) =
                    (self.segments.borrow(), self.queue.backpressure.borrow_mut());
                let in_turn = backpressure.next_admissible(segments.pending_record_count());
                in_turn.or_else(|| backpressure.next_light(segments.pending_records_by_volume()))
            };
            let Some(next) = next else { break };
            self.admit_again(next, &mut held);
        }
        held.log_warning();
        self.queue.publish_held_bytes();
    }

    /// Admits delayed appends despite a full record index if page materialization is blocked without them, or
    /// if their segment no longer exists. `vdl_stands_still` means that the writer has had time to report a
    /// higher VDL and has not.
    pub(crate) fn admit_required(&self, vdl_stands_still: bool) {
        let required = {
            let segments = self.segments.borrow();
            let is_required = |header: &BatchHeader| {
                let slot = segments.segments().get(&header.segment);
                slot.is_none_or(|slot| slot.segment.must_bypass_backpressure(header, vdl_stands_still))
            };
            self.queue.backpressure.borrow_mut().take_required(is_required)
        };
        let mut held = SlowAppends::default();
        required.into_iter().for_each(|append| self.admit_again(append, &mut held));
        held.log_warning();
        self.queue.publish_held_bytes();
    }

    /// Admits a delayed append. The core validates it again, because a new writer may have opened the volume meanwhile.
    fn admit_again(&self, held: HeldAppend, long: &mut SlowAppends) {
        let waited = self.context.host.now() - held.since;
        METRICS.append_wait_seconds.observe(waited.as_secs_f64());
        long.note(&held.header, waited);
        let Some((first, others)) = held.tickets.split_first() else { return };
        let mut actions = self.decide(*first, Request::Append(held.append));
        for action in actions.drain(..) {
            let same: Vec<Action> =
                others.iter().filter_map(|ticket| same_answer(&action, *ticket)).collect();
            self.perform(action);
            same.into_iter().for_each(|action| self.perform(action));
        }
        self.actions.replace(actions);
        held.tickets.iter().for_each(|ticket| self.replies.flush(ticket.connection));
    }

    /// Rejects all delayed appends with `DeviceFull`: the disk has no space for more log, or for page images.
    pub(crate) fn refuse_held(&self) {
        let refused = self.queue.backpressure.borrow_mut().take_all();
        if !refused.is_empty() {
            self.refused_at.set(Some(self.context.host.now()));
        }
        for ticket in refused.into_iter().flat_map(|held| held.tickets) {
            self.replies.push(ticket, &Reply::Error(SegmentError::DeviceFull));
            self.replies.flush(ticket.connection);
        }
        self.queue.publish_held_bytes();
    }
}

/// Collects appends that were delayed for a long time, so that one warning can report them all.
#[derive(Default)]
struct SlowAppends {
    batches: Vec<BatchName>,
    longest: Duration,
}

impl SlowAppends {
    fn note(&mut self, header: &BatchHeader, waited: Duration) {
        if waited >= SLOW_OPERATION_THRESHOLD {
            self.batches.push(header.into());
            self.longest = self.longest.max(waited);
        }
    }

    fn log_warning(self) {
        if !self.batches.is_empty() {
            let ms = self.longest.as_millis() as u64;
            let batches = display(BatchName::format_list(self.batches));
            tracing::warn!(
                batches,
                ms,
                "appends were delayed because the in-memory record index was full, or the log files were"
            );
        }
    }
}

/// Builds the reply action for a duplicate of an append request. If `action` replies immediately, so does the
/// result; otherwise the result replies once the append is durable.
fn same_answer(action: &Action, ticket: ReplyAddress) -> Option<Action> {
    match action {
        Action::Reply(_, reply) => Some(Action::Reply(ticket, reply.clone())),
        Action::Write(_, Some((_, answer))) => Some(Action::Write(None, Some((ticket, *answer)))),
        _ => None,
    }
}
