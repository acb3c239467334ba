//! The state machine for all segments of one node: it takes requests and returns actions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use sextant_redo::excerpt::Selection;
use sextant_redo::wire::{Append, Epochs, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{Batch, Lsn, PageId, RecordLocation, SegmentId, SegmentKind, StatementId, VolumeId};

use super::totals::Totals;
use super::trust::Trust;
use super::{
    Admission, CopyPlan, CopyRequest, Entry, LogAddress, MapBlock, PageIndex, PagePlan, PendingRecord,
    Segment, SegmentCheckpoint, StoredBatch,
};

/// The address for a reply: a connection and the request's ID on that connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplyAddress {
    /// The server's number for the connection.
    pub connection: u64,
    pub request: u64,
}

impl ReplyAddress {
    /// Returns the ID of the SQL statement that caused the request, if the engine supplied one.
    #[must_use]
    pub fn statement(self) -> Option<StatementId> {
        StatementId::from_request_id(self.request)
    }
}

/// The reply to send once everything admitted so far is durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeferredReply {
    /// Reply with `Appended` and the SCL at the time of the reply.
    Appended(SegmentId),
    /// Reply with the segment's `State` at the time of the reply.
    State(SegmentId),
    /// Reply with the segment's `ObsoleteRanges` at the time of the reply.
    ObsoleteRanges(SegmentId),
}

/// What a log read returns, and its size limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogReadLimit {
    /// At most this many record links.
    Links(u32),
    /// Whole batches, until this many bytes are reached.
    Batches(u32),
}

/// The batches that answer a `ReadChain` or `ReadLog`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogPlan {
    /// The exclusive lower bound of the records to return.
    pub after: Lsn,
    /// The inclusive upper bound, which is at most the SCL.
    pub up_to: Lsn,
    /// The segment's SCL.
    pub scl: Lsn,
    /// What to return: only the records' LSNs and backlinks (limited by count), or whole batches (limited by bytes).
    pub wanted: LogReadLimit,
    /// The batches to read, in chain order. They may cover only a prefix of the range, but enough to make progress.
    pub batches: Vec<StoredBatch>,
}

/// Work that the state machine hands to the node's I/O layer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Append the entry to the log after those of its volume. Once they are all durable, apply it and reply. Without an entry, the
    /// reply only waits for the earlier entries.
    Write(Option<Entry>, Option<(ReplyAddress, DeferredReply)>),
    /// Reply immediately.
    Reply(ReplyAddress, Reply),
    /// Build a page and reply with it.
    ReadPage(ReplyAddress, PageReadRequest, PagePlan),
    /// Build several pages and reply with all of them.
    ReadPages(ReplyAddress, MultiPageReadRequest),
    /// Reply with the LSNs that these pages would have if they were built.
    ReadPageLsns(ReplyAddress, SegmentId, Vec<PagePlan>),
    /// Read the planned batches from the log and reply with them or their links.
    ReadLog(ReplyAddress, LogPlan),
    /// More records can now be materialized into pages.
    Ready,
    /// Plan page images with [`Store::plan_copy`], build them and reply with them.
    CopyPages(ReplyAddress, CopyRequest),
    /// Like `CopyPages`, for the pages that have a record above the LSN.
    CopyChanges(ReplyAddress, CopyRequest, Lsn),
}

/// The parameters of a single page read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageReadRequest {
    pub segment: SegmentId,
    pub page: PageId,
    /// The LSN as of which the page is read.
    pub read_point: Lsn,
}

/// An admitted read of several pages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MultiPageReadRequest {
    pub segment: SegmentId,
    /// The plan for building each page.
    pub plans: Vec<PagePlan>,
    /// If set, the reply contains only the selected rows and columns of each page instead of its image.
    pub selection: Option<Arc<Selection>>,
}

/// A segment's state together with its page index.
#[derive(Debug, Clone)]
pub struct SegmentSlot {
    /// The segment's epochs and log chain.
    pub segment: Segment,
    pub pages: PageIndex,
    /// The log address of the segment's creation. A batch before it belongs to an earlier, dropped incarnation of the segment.
    pub born: LogAddress,
}

/// The in-memory state of all segments of a node.
#[derive(Debug, Clone, Default)]
pub struct Store {
    segments: BTreeMap<SegmentId, SegmentSlot>,
    totals: Totals,
    /// The number of truncation lists and segment drops applied so far.
    truncation_generation: u64,
    /// Segments whose drop is not durable yet. They admit no more requests.
    leaving: BTreeSet<SegmentId>,
    /// The page indexes of dropped segments, kept until their slots are freed.
    dropped: Vec<PageIndex>,
    /// The round-robin position for evicting page map blocks.
    evict_from: Option<SegmentId>,
    trust: Trust,
    /// The segments that were changed or opened since [`Store::take_active`].
    active: BTreeSet<SegmentId>,
}

/// The maximum number of batches that one `ReadChain` or `ReadLog` reads.
const PLAN_BATCHES_MAX: usize = 512;
/// The maximum number of links in one reply.
const LINKS_MAX: u32 = 256 * 1024;
/// The cap on the size limit of a `Log` reply. The batch that reaches the limit is still sent whole.
const LOG_BYTES_MAX: u32 = 2 * 1024 * 1024;

impl Store {
    /// Restores a segment from a checkpoint.
    pub fn restore(&mut self, id: SegmentId, parts: SegmentCheckpoint, pages: PageIndex, born: LogAddress) {
        let segment = Segment::restore(id, parts);
        self.totals.will_change(id, &self.segments);
        self.segments.insert(id, SegmentSlot { segment, pages, born });
    }

    /// Starts dropping a segment, which admits no more requests. Returns the log entry that removes it once durable, or `None` if
    /// the segment does not exist or is already being dropped.
    pub fn drop_segment(&mut self, id: SegmentId) -> Option<Entry> {
        (self.segments.contains_key(&id) && self.leaving.insert(id)).then_some(Entry::Dropped(id))
    }

    /// Returns the segments that were changed or opened since the last call.
    pub(crate) fn take_active(&mut self) -> BTreeSet<SegmentId> {
        std::mem::take(&mut self.active)
    }

    /// The page indices of segments that were dropped since the last call.
    pub fn take_dropped(&mut self) -> Vec<PageIndex> {
        std::mem::take(&mut self.dropped)
    }

    /// Whether the log at `at` belongs to the segment's current incarnation rather than to an earlier, dropped one.
    #[must_use]
    pub fn is_current_incarnation(&self, id: SegmentId, at: LogAddress) -> bool {
        self.creation_address(id).is_some_and(|born| born < at)
    }

    /// Returns the log address of the segment's creation, which uniquely identifies its current incarnation. Returns `None` if the
    /// segment does not exist or is being dropped.
    #[must_use]
    pub fn creation_address(&self, id: SegmentId) -> Option<LogAddress> {
        self.segments.get(&id).filter(|_| !self.leaving.contains(&id)).map(|slot| slot.born)
    }

    /// Plans the reply to a `CopyPages` request from the current state. The inner error is the page map block to load first.
    pub fn plan_copy(&self, wanted: CopyRequest) -> Result<Result<CopyPlan, MapBlock>, SegmentError> {
        self.plan_changes(wanted, Lsn::ZERO)
    }

    /// Like [`Store::plan_copy`], for the pages that have a record above `since`.
    pub(crate) fn plan_changes(
        &self,
        wanted: CopyRequest,
        since: Lsn,
    ) -> Result<Result<CopyPlan, MapBlock>, SegmentError> {
        let unknown = SegmentError::UnknownSegment { segment: wanted.segment };
        let slot = self.segments.get(&wanted.segment).ok_or(unknown)?;
        let point = slot.segment.admit_copy(wanted.epochs, wanted.at)?;
        Ok(CopyPlan::of_changes(slot, (since, point), wanted.from, wanted.max_bytes))
    }

    /// Plans an already admitted page read again from the current state. Returns `None` if the stored images may now be newer than
    /// the read point.
    #[must_use]
    pub fn replan_read(&self, wanted: PageReadRequest) -> Option<PagePlan> {
        let slot = self.segments.get(&wanted.segment)?;
        let may = wanted.read_point >= slot.segment.pgmrpl() && slot.segment.copy_in_progress().is_none();
        may.then(|| slot.pages.plan(wanted.page, wanted.read_point))
    }

    #[must_use]
    pub fn segments(&self) -> &BTreeMap<SegmentId, SegmentSlot> {
        &self.segments
    }

    /// Returns which copies may count in quorums.
    #[must_use]
    pub fn trust(&self) -> &Trust {
        &self.trust
    }

    pub(crate) fn trust_mut(&mut self) -> &mut Trust {
        &mut self.trust
    }

    /// Returns the states of the copies for a `Status` reply. Stale copies are left out, so that no caller
    /// counts them.
    #[must_use]
    pub fn status(&self) -> Vec<SegmentState> {
        let intact = self.segments.iter().filter(|(id, _)| !self.trust.is_stale(**id));
        intact.map(|(_, slot)| slot.segment.state()).collect()
    }

    pub fn segment_mut(&mut self, id: SegmentId) -> Option<&mut SegmentSlot> {
        self.totals.will_change(id, &self.segments);
        self.segments.get_mut(&id)
    }

    fn slot(&mut self, id: SegmentId) -> Result<&mut SegmentSlot, SegmentError> {
        self.totals.will_change(id, &self.segments);
        let here = self.segments.get_mut(&id).filter(|_| !self.leaving.contains(&id));
        here.ok_or(SegmentError::UnknownSegment { segment: id })
    }

    /// Admits a request.
    pub fn on_request(&mut self, ticket: ReplyAddress, request: Request, out: &mut Vec<Action>) {
        if let Err(error) = self.admit(ticket, request, out) {
            out.push(Action::Reply(ticket, Reply::Error(error)));
        }
    }

    /// Logs a newer membership epoch ahead of the request that carried it.
    fn adopt_membership_epoch(&mut self, request: &Request, out: &mut Vec<Action>) {
        let (id, epochs) = match request {
            Request::Append(append) => (append.segment, append.epochs),
            Request::ReadPage { segment, epochs, .. }
            | Request::ReadPages { segment, epochs, .. }
            | Request::ReadPageLsns { segment, epochs, .. }
            | Request::ReadChain { segment, epochs, .. }
            | Request::ReadLog { segment, epochs, .. }
            | Request::Truncate { segment, epochs, .. }
            | Request::Advance { segment, epochs, .. }
            | Request::ObsoleteRanges { segment, epochs } => (*segment, *epochs),
            _ => return,
        };
        let slot = self.slot(id).ok();
        if let Some(epochs) = slot.and_then(|slot| slot.segment.adopt_membership_epoch(epochs)) {
            out.push(Action::Write(Some(Entry::Epochs(id, epochs)), None));
        }
    }

    fn admit(
        &mut self,
        ticket: ReplyAddress,
        request: Request,
        out: &mut Vec<Action>,
    ) -> Result<(), SegmentError> {
        self.trust.admit(&request, |id| Some(self.segments.get(&id)?.segment.admission_epochs().volume))?;
        self.adopt_membership_epoch(&request, out);
        if let Request::OpenSegment { segment, .. } = &request {
            self.active.insert(*segment);
        }
        match request {
            Request::Hello { .. } => Err(SegmentError::BadRequest {
                what: "Hello is allowed only as the first request on a connection".into(),
            }),
            Request::Append(append) => self.admit_append(ticket, &append, out),
            Request::ReadPage { segment, epochs, page, read_point, required_scl } => {
                let slot = self.slot(segment)?;
                slot.segment.admit_read(epochs, read_point, required_scl)?;
                let read_point = read_point.min(slot.segment.scl());
                let plan = slot.pages.plan(page, read_point);
                out.push(Action::ReadPage(ticket, PageReadRequest { segment, page, read_point }, plan));
                Ok(())
            }
            Request::ReadPages { segment, epochs, read_point, required_scl, pages, selection } => {
                let slot = self.slot(segment)?;
                slot.segment.admit_read(epochs, read_point, required_scl)?;
                let read_point = read_point.min(slot.segment.scl());
                let plans = pages.iter().map(|page| slot.pages.plan(*page, read_point)).collect();
                out.push(Action::ReadPages(ticket, MultiPageReadRequest { segment, plans, selection }));
                Ok(())
            }
            Request::ReadPageLsns { segment, epochs, required_scl, pages } => {
                let slot = self.slot(segment)?;
                slot.segment.admit_read(epochs, Lsn::MAX, required_scl)?;
                let plans = pages.iter().map(|page| slot.pages.plan(*page, slot.segment.scl())).collect();
                out.push(Action::ReadPageLsns(ticket, segment, plans));
                Ok(())
            }
            Request::CreateSegment { segment, epochs, kind } => {
                self.admit_create(ticket, segment, (epochs, kind), out)
            }
            Request::OpenSegment { segment, epochs } | Request::Gossip { segment, epochs } => {
                let write = self.slot(segment)?.segment.admit_open(epochs)?;
                let entry = write.then_some(Entry::Epochs(segment, epochs));
                out.push(Action::Write(entry, Some((ticket, DeferredReply::State(segment)))));
                Ok(())
            }
            Request::ReadChain { segment, epochs, after, max_records } => {
                let wanted = LogReadLimit::Links(max_records.clamp(1, LINKS_MAX));
                self.plan_log(ticket, segment, epochs, (after, Lsn::MAX), wanted, out)
            }
            Request::ReadLog { segment, epochs, after, up_to, max_bytes } => {
                let wanted = LogReadLimit::Batches(max_bytes.clamp(1, LOG_BYTES_MAX));
                self.plan_log(ticket, segment, epochs, (after, up_to), wanted, out)
            }
            Request::Truncate { segment, epochs, ranges } => {
                let write = self.slot(segment)?.segment.admit_truncate(epochs, &ranges)?;
                let entry = write.then_some(Entry::Truncations(segment, ranges));
                out.push(Action::Write(entry, Some((ticket, DeferredReply::State(segment)))));
                Ok(())
            }
            Request::CopyPages { segment, epochs, at, from, max_bytes } => {
                self.slot(segment)?.segment.admit_copy(epochs, at)?;
                let wanted = CopyRequest { segment, epochs, at, from, max_bytes };
                out.push(Action::CopyPages(ticket, wanted));
                Ok(())
            }
            Request::CopyChanges { segment, epochs, since, at, from, max_bytes } => {
                self.slot(segment)?.segment.admit_copy(epochs, at)?;
                let wanted = CopyRequest { segment, epochs, at, from, max_bytes };
                out.push(Action::CopyChanges(ticket, wanted, since));
                Ok(())
            }
            Request::Advance { segment, epochs, vdl, pgmrpl } => {
                let slot = self.slot(segment)?;
                if slot.segment.accept_vdl_and_pgmrpl(epochs, vdl, pgmrpl)? {
                    out.push(Action::Ready);
                }
                out.push(Action::Reply(ticket, Reply::State(slot.segment.state())));
                Ok(())
            }
            Request::ObsoleteRanges { segment, epochs } => {
                self.slot(segment)?.segment.check_current_writer(epochs)?;
                out.push(Action::Write(None, Some((ticket, DeferredReply::ObsoleteRanges(segment)))));
                Ok(())
            }
            // `Node::on_request` has already passed this request to the archiver, so only the reply remains.
            Request::Archive { segment } => {
                let state = self.slot(segment)?.segment.state();
                out.push(Action::Reply(ticket, Reply::State(state)));
                Ok(())
            }
            Request::IsVouched { volume } => {
                out.push(Action::Reply(ticket, Reply::Vouched(self.trust.is_vouched(volume))));
                Ok(())
            }
            Request::Vouch { volume } => {
                self.trust.unvouched.remove(&volume);
                out.push(Action::Reply(ticket, Reply::Vouched(self.trust.is_vouched(volume))));
                Ok(())
            }
            Request::Status => {
                out.push(Action::Reply(ticket, Reply::Status(self.status())));
                Ok(())
            }
        }
    }

    fn admit_append(
        &mut self,
        ticket: ReplyAddress,
        append: &Append,
        out: &mut Vec<Action>,
    ) -> Result<(), SegmentError> {
        let slot = self.slot(append.segment)?;
        let batch =
            Batch::decode(&append.batch).map_err(|e| SegmentError::BadRequest { what: e.to_string() })?;
        if batch.header().segment != append.segment || batch.bytes().len() != append.batch.len() {
            return Err(SegmentError::BadRequest {
                what: "the batch belongs to another segment, or has trailing bytes".into(),
            });
        }
        let admission = slot.segment.admit_append(append.epochs, batch.header())?;
        out.push(match admission {
            Admission::Known => Action::Reply(ticket, slot.appended()),
            Admission::Write => Action::Write(
                Some(Entry::Batch(batch)),
                Some((ticket, DeferredReply::Appended(append.segment))),
            ),
        });
        Ok(())
    }

    fn admit_create(
        &mut self,
        ticket: ReplyAddress,
        id: SegmentId,
        (epochs, kind): (Epochs, SegmentKind),
        out: &mut Vec<Action>,
    ) -> Result<(), SegmentError> {
        // If the segment already exists, open it, so that it has the sender's epochs just as a new one would.
        let entry = match self.slot(id).ok() {
            Some(slot) if slot.segment.kind() != kind => {
                let what = format!("the segment already exists as a {} segment", slot.segment.kind());
                return Err(SegmentError::BadRequest { what });
            }
            Some(slot) => slot.segment.admit_open(epochs)?.then_some(Entry::Epochs(id, epochs)),
            None => Some(Entry::Created(id, epochs, kind)),
        };
        out.push(Action::Write(entry, Some((ticket, DeferredReply::State(id)))));
        Ok(())
    }

    fn plan_log(
        &mut self,
        ticket: ReplyAddress,
        id: SegmentId,
        epochs: Epochs,
        (after, up_to): (Lsn, Lsn),
        wanted: LogReadLimit,
        out: &mut Vec<Action>,
    ) -> Result<(), SegmentError> {
        let segment = &self.slot(id)?.segment;
        segment.admit_log_read(epochs, after)?;
        let scl = segment.scl();
        let up_to = up_to.min(scl);
        let mut batches = Vec::new();
        let mut bytes = 0u32;
        for batch in segment.chain().batches_after(after).take_while(|batch| batch.first <= up_to) {
            batches.push(*batch);
            bytes = bytes.saturating_add(batch.len);
            let enough = match wanted {
                LogReadLimit::Links(_) => bytes >= LOG_BYTES_MAX,
                LogReadLimit::Batches(max) => bytes >= max,
            };
            if enough || batches.len() == PLAN_BATCHES_MAX {
                break;
            }
        }
        let plan = LogPlan { after, up_to, scl, wanted, batches };
        out.push(Action::ReadLog(ticket, plan));
        Ok(())
    }

    /// Applies a durable log entry. Entries must be applied in log order. `at` is the entry's address; for a batch, it is the
    /// address of the batch after the entry header. `on_chain` is called with the number of pending records of each affected page.
    pub fn on_durable(
        &mut self,
        entry: &Entry,
        at: LogAddress,
        on_chain: &mut dyn FnMut(SegmentId, PageId, usize),
    ) -> Result<(), SegmentError> {
        let id = entry.segment();
        self.active.insert(id);
        self.totals.will_change(id, &self.segments);
        if let Entry::Created(_, epochs, kind) = entry {
            let segment = || Segment::create(id, *epochs, *kind);
            let new = || SegmentSlot { segment: segment(), pages: PageIndex::default(), born: at };
            self.segments.entry(id).or_insert_with(new);
            return Ok(());
        }
        if let Entry::Dropped(_) = entry {
            self.leaving.remove(&id);
            self.dropped.extend(self.segments.remove(&id).map(|slot| slot.pages));
            self.truncation_generation += 1;
            return Ok(());
        }
        let slot = self.segments.get_mut(&id).ok_or(SegmentError::UnknownSegment { segment: id })?;
        match entry {
            Entry::Batch(_) if at < slot.born => {}
            Entry::Batch(batch) => {
                let (live, counts) = slot.segment.apply_batch(batch, at);
                if !slot.segment.kind().is_full() {
                    // A log-only (tail) segment builds no pages, so its records are not added to the page
                    // index.
                    return Ok(());
                }
                let batch_len = batch.bytes().len() as u32;
                let pending = |record: &RecordLocation| {
                    let RecordLocation { lsn, page, start, len, crc } = *record;
                    (page, PendingRecord { lsn, batch: at, batch_len, offset: start, len, crc })
                };
                let grew = |page, pending| on_chain(id, page, pending);
                slot.pages.insert(live.iter().map(pending), at.file(), counts, grew);
                for record in live.iter() {
                    let bytes = &batch.bytes()[record.start as usize..][..record.len as usize];
                    slot.pages.note_deallocation(bytes, record.lsn);
                }
            }
            Entry::Epochs(_, epochs) => slot.segment.apply_epochs(*epochs),
            Entry::Truncations(_, ranges) => {
                let cuts = slot.segment.apply_truncations(ranges)?;
                slot.pages.truncate(&cuts);
                self.truncation_generation += 1;
            }
            Entry::Copied(_, copied) => slot.segment.apply_copy_progress(copied),
            Entry::Created(..) | Entry::Dropped(_) => {}
        }
        Ok(())
    }

    /// Builds a deferred reply, once all earlier entries are durable.
    #[must_use]
    pub fn build_reply(&self, answer: DeferredReply) -> Reply {
        let (DeferredReply::Appended(segment)
        | DeferredReply::State(segment)
        | DeferredReply::ObsoleteRanges(segment)) = answer;
        let Some(slot) = self.segments.get(&segment) else {
            return Reply::Error(SegmentError::UnknownSegment { segment });
        };
        match answer {
            DeferredReply::Appended(_) => slot.appended(),
            DeferredReply::State(_) => Reply::State(slot.segment.state()),
            DeferredReply::ObsoleteRanges(_) => Reply::ObsoleteRanges(slot.segment.obsolete_ranges()),
        }
    }

    /// Discards admitted changes that could not be written because the disk is full.
    pub fn discard_unwritten(&mut self) {
        self.leaving.clear();
        self.segments.values_mut().for_each(|slot| slot.segment.discard_unwritten());
    }

    /// Returns a counter that changes with every truncation list and segment drop. A checkpoint's list of batches and records is
    /// invalid once it has changed.
    #[must_use]
    pub fn truncation_generation(&self) -> u64 {
        self.truncation_generation
    }

    /// Returns the number of cached page map blocks, and how many of them are dirty.
    #[must_use]
    pub fn map_block_counts(&self) -> (usize, usize) {
        let counts = self.totals.get(&self.segments);
        (counts.cached_blocks, counts.dirty_blocks)
    }

    /// Evicts page map blocks, round-robin across segments, until at most `max` are cached or only dirty ones remain.
    pub fn evict_map_blocks(&mut self, max: usize) {
        let (mut cached, _) = self.map_block_counts();
        let mut fruitless = 0;
        while cached > max && fruitless <= self.segments.len() {
            let from = self.evict_from.map_or(Bound::Unbounded, Bound::Excluded);
            let Some(id) = self.segments.range((from, Bound::Unbounded)).next().map(|(id, _)| *id) else {
                self.evict_from = None;
                fruitless += 1;
                continue;
            };
            self.evict_from = Some(id);
            if self.segment_mut(id).is_some_and(|slot| slot.pages.map_mut().evict_one()) {
                cached -= 1;
                fruitless = 0;
            } else {
                fruitless += 1;
            }
        }
    }

    /// Returns the number of batches that all segments together track in memory.
    #[must_use]
    pub fn batch_count(&self) -> usize {
        self.totals.get(&self.segments).batches
    }

    /// Returns the number of tracked batches in log files below `file`.
    #[must_use]
    pub fn batch_count_below(&self, file: u32) -> usize {
        let batches = self.segments.values().flat_map(|slot| slot.segment.chain().batches());
        batches.filter(|batch| batch.at.file() < file).count()
    }

    /// Returns the number of records that are not in a page image yet.
    #[must_use]
    pub fn pending_record_count(&self) -> usize {
        self.totals.get(&self.segments).pending_records
    }

    /// Returns the number of pending records of each volume that has some.
    pub(crate) fn pending_records_by_volume(&self) -> BTreeMap<VolumeId, usize> {
        self.totals.pending_by_volume(&self.segments)
    }

    /// Returns the first log file, at or after `from`, that holds a pending record.
    #[must_use]
    pub fn first_file_with_pending_records(&self, from: u32) -> Option<u32> {
        self.segments.values().filter_map(|slot| slot.pages.first_file_needed(from)).min()
    }

    /// Returns the first log file that must be retained, because it holds a record that is not in a page
    /// image yet or log that a log-only (tail) segment needs.
    #[must_use]
    pub fn oldest_file_needed(&self) -> Option<u32> {
        let of_tails = self.segments.values().filter_map(SegmentSlot::oldest_file_of_tail);
        of_tails.chain(self.first_file_with_pending_records(0)).min()
    }

    /// Returns the bytes of log that log-only (tail) segments retain until they know that every full segment
    /// of their group has it.
    #[must_use]
    pub fn tail_bytes(&self) -> u64 {
        let tails = self.segments.values().filter(|slot| !slot.segment.kind().is_full());
        tails.flat_map(|slot| slot.segment.chain().batches()).map(|batch| u64::from(batch.len)).sum()
    }

    /// Returns the first log file that holds a batch of any segment, whether it is still needed or only retained for peers.
    #[must_use]
    pub fn oldest_file_held(&self) -> Option<u32> {
        let batches = |slot: &SegmentSlot| slot.segment.chain().batches().map(|batch| batch.at.file()).min();
        self.segments.values().filter_map(batches).min()
    }

    /// Returns the last log file that must be freed before the segments with too many truncation ranges can
    /// drop them.
    #[must_use]
    pub fn last_file_pinning_truncations(&self) -> Option<u32> {
        self.segments.values().filter_map(|slot| slot.segment.last_file_pinning_truncations()).max()
    }

    /// Forgets the log below `floor`, which is being freed.
    pub fn discard_below(&mut self, floor: LogAddress) {
        self.segments.values_mut().for_each(|slot| slot.segment.discard_below(floor));
        self.totals = Totals::of(&self.segments);
    }

    /// Panics if an invariant is violated.
    pub fn check_invariants(&self) {
        let counted = Totals::of(&self.segments);
        assert_eq!(self.totals.get(&self.segments), counted.get(&self.segments));
        assert_eq!(self.pending_records_by_volume(), counted.pending_by_volume(&self.segments));
        for (id, slot) in &self.segments {
            assert_eq!(slot.segment.state().segment, *id);
            slot.segment.check_invariants();
            slot.pages.check_invariants();
        }
    }
}

impl SegmentSlot {
    /// For a log-only (tail) segment, returns the first log file that holds one of its batches. Such a
    /// segment has no page images, so it needs all its batches.
    fn oldest_file_of_tail(&self) -> Option<u32> {
        match self.segment.kind() {
            SegmentKind::Full => None,
            SegmentKind::Tail => self.segment.chain().batches().map(|batch| batch.at.file()).min(),
        }
    }

    /// Returns the address and length of each batch in log files up to `file` that must be retained.
    #[must_use]
    pub fn batches_needed(&self, file: u32) -> BTreeMap<LogAddress, u32> {
        match self.segment.kind() {
            SegmentKind::Full => self.pages.batches_needed(file),
            SegmentKind::Tail => {
                let old = self.segment.chain().batches().filter(|batch| batch.at.file() <= file);
                old.map(|batch| (batch.at, batch.len)).collect()
            }
        }
    }

    fn appended(&self) -> Reply {
        let state = self.segment.state();
        Reply::Appended { segment: state.segment, scl: state.scl }
    }
}
