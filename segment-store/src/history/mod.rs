//! Archiving for point-in-time recovery. One full segment of each protection group, the *keeper*, writes the group's log and page
//! images to the archive, and all full segments retain the log that is not archived yet. Data is archived in objects called
//! *runs*, and a numbered *list* names a group's runs.
//!
//! | module | purpose |
//! | --- | --- |
//! | `archive_schedule` | decides a segment's next step, without clock or I/O |
//! | `turns`, `dispatch` | which groups are worked on concurrently, and the loop that runs them |
//! | `next_run` | archives one run, within the memory that all runs share |
//! | `maintenance` | merges and expires runs, and starts sweeps |
//! | `small_drops` | finds the few freed pages that have waited too long for a sweep |
//! | `gather` | reads log and page images for a run in the background |
//! | `archive_writer`, `archive_worker` | build and store runs and lists on a separate thread |
//! | `retention_policy` | volume descriptions and the retention window |
//! | `volume_chain` | advances the LSN up to which a whole volume is archived |
//! | `audit` | finds and repairs missing or damaged objects |
//! | `rollback` | notices an archive that went back, without waiting for the audit |
//! | `timelines` | starts a new timeline when storage has gone back in time |
//! | `forks` | closes a timeline whose log differs from that of a segment |
//! | `gaps` | reports restorable times, and resumes after log was lost |
//! | `takeover` | hurries or replaces the keeper before this node frees unarchived log |
//! | `clock` | the agreed time, by which backups expire |
//! | `lost_pins` | restores the retention marks of clones |
//! | `metadata_backup` | copies the backup of the metadata to the archive |
//! | `identity` | the marker of the archive that this node writes to |
//! | `report` | the archive status for operators |
//! | `timed_archive` | counts requests, and measures how long they stay unanswered |
//! | `hold` | retains log for the archive |
//! | `patience` | how long a node that is short of space waits for the archive |
//!
//! Invariants:
//! - Runs contain only log that can never be voided: live records at or below a VDL reported to this segment.
//! - Log counts as archived only once the list that names its run has been published or read.
//! - An encrypted volume is never archived in plaintext. A node without the archive key leaves it to other nodes.
//! - No read waits for the archive. Appends do only if they outrun a working archive, or the disk is short of space.
//!
//! Segments learn the archived LSN from the archive itself and do not store it locally. After a restart, all log is retained until
//! the newest list has been read.

mod archive_schedule;
mod archive_worker;
mod archive_writer;
mod audit;
mod clock;
mod dispatch;
mod dropped_origins;
mod forks;
mod gaps;
mod gather;
mod hold;
mod identity;
mod lost_pins;
mod maintenance;
mod metadata_backup;
mod next_run;
mod patience;
mod report;
mod retention_policy;
mod rollback;
mod small_drops;
mod takeover;
#[cfg(test)]
mod tests;
mod timed_archive;
mod timelines;
mod turns;
mod volume_chain;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use archive_schedule::{ArchiveSchedule, ArchiveStep, Backlog, ListSummary, RUN_BYTES, SMALL_BACKLOG_BYTES};
use archive_worker::ArchiveWorker;
use archive_writer::{ArchiveWriter, HistoryError, Opener};
pub use clock::AgreedClock;
pub(crate) use hold::{ArchiveHold, HoldSpace, RECENT_FILES};
use identity::Identity;
pub(crate) use patience::PATIENCE;
use report::Report;
use sextant_history::archive;
use sextant_history::archive::{Archive, ArchiveError};
use sextant_history::list::VolumeDescription;
use sextant_meta::MetaClient;
use sextant_node::disk_space;
use sextant_redo::{Lsn, PgId, SegmentId, VolumeId};
use tokio::sync::Notify;
pub(crate) use turns::TURNS_AT_ONCE;

use crate::core::{Segment, StoredBatch};
use crate::metrics::METRICS;
use crate::node::Node;
use crate::outage::Outage;
use crate::peers::{Peers, TcpPeers};
use crate::{NodeError, SegmentConfig};

/// The interval between checks of all segments.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of archiving steps per segment in one poll: enough to read the run list, take over and
/// write a run.
const STEPS: usize = 4;
/// The interval between audits of the archive.
const AUDIT: Duration = Duration::from_secs(10);
/// The maximum number of groups per audit.
const AUDIT_GROUPS: usize = 16;
/// The maximum number of bytes of archived runs that one audit reads.
const AUDIT_BYTES: u64 = 16 << 20;
/// Log is retained for a stalled archive only while more than 1/`FREE_SHARE` of the disk is free.
const FREE_SHARE: u64 = 20;

/// The task that archives the groups of which this node has a full segment.
pub(crate) struct Archiver {
    node: Rc<Node>,
    worker: ArchiveWorker,
    schedules: RefCell<BTreeMap<SegmentId, ArchiveSchedule>>,
    /// The current archiving outage: the archive is unusable, or local data cannot be read.
    outage: Outage,
    /// Tells which nodes are down. If `None`, this node takes over archiving from another only when archiving
    /// stalls.
    peers: Option<Rc<TcpPeers>>,
    /// When the next audit is due, or `None` if audits are disabled.
    audit_due: Cell<Option<Duration>>,
    /// The last group that was audited.
    audited: Cell<Option<SegmentId>>,
    /// The first group of the last unarchived volume whose origins were audited.
    audited_clone: Cell<Option<SegmentId>>,
    openings: RefCell<BTreeMap<VolumeId, timelines::OpeningChecks>>,
    /// The LSN up to which each segment's log is known to be the archived one.
    compared: RefCell<BTreeMap<SegmentId, Lsn>>,
    rollback: RefCell<rollback::RollbackWatch>,
    /// For each volume, the LSNs whose records the archive is known to have a place for.
    unbypassed: RefCell<BTreeMap<VolumeId, RangeInclusive<Lsn>>>,
    turns: RefCell<turns::Turns>,
    turn_ended: Notify,
    limits: next_run::RunLimits,
    idle: maintenance::IdleGroups,
}

/// A node's archiving options.
struct Options {
    /// The maximum bytes of log to retain only for the archive.
    hold_bytes: u64,
    /// Whether the device has space to spare.
    has_room: Box<dyn Fn() -> bool>,
    peers: Option<Rc<TcpPeers>>,
    /// Whether to audit and repair the archive. The simulator disables this, because it would hide the injected faults.
    audits: bool,
    /// Whether this node used the archive before its restart.
    resumes: bool,
}

impl Options {
    fn holding(hold_bytes: u64) -> Options {
        Options { hold_bytes, has_room: Box::new(|| true), peers: None, audits: false, resumes: false }
    }
}

/// The archiving setup for a node that has no configuration file, as in a simulator.
pub struct ArchiverSetup {
    /// The archive to write to.
    pub archive: Rc<dyn Archive>,
    /// Returns the current Unix time in seconds.
    pub clock: Box<dyn Fn() -> u64>,
    /// A random seed, which must differ at each startup.
    pub random: u64,
    /// The maximum bytes of log to retain only for the archive.
    pub hold_bytes: u64,
    /// Returns a volume's description, including its retention window.
    pub describe: Box<dyn Fn(VolumeId) -> Option<VolumeDescription>>,
}

/// Starts archiving a node's groups, using only tasks on the node's own host.
pub fn start_archiver(node: &Rc<Node>, setup: ArchiverSetup) {
    start_archiver_with_clock(node, setup, None);
}

/// Like [`start_archiver`], but backups expire by the `agreed` time, if given, and not by the setup's clock.
pub fn start_archiver_with_clock(
    node: &Rc<Node>,
    setup: ArchiverSetup,
    agreed: Option<Box<dyn AgreedClock>>,
) {
    let ArchiverSetup { archive, clock, random, hold_bytes, describe } = setup;
    let of = (node.identity.cluster, node.identity.node);
    let writer = ArchiveWriter::new(of, Box::new(move || Ok(archive.clone())), clock, random)
        .with_agreed_clock(agreed);
    let describe = move |volume| describe(volume).map(retention_policy::Described::from);
    let writer =
        writer.with_describer(Box::new(move |volume| Box::pin(std::future::ready(Ok(describe(volume))))));
    let worker = ArchiveWorker::start_on_node_thread(&*node.context.host, Rc::new(writer));
    Archiver::start(node, worker, Options::holding(hold_bytes));
}

/// Starts archiving this node's groups, if an archive is configured. An unreachable archive is retried, but an invalid address is
/// an error.
pub(crate) fn start(node: &Rc<Node>, config: &SegmentConfig, peers: Rc<TcpPeers>) -> Result<(), NodeError> {
    let Some(address) = config.archive.clone() else { return Ok(()) };
    if address.contains("://") && !address.starts_with("file:") {
        let wrong = |error: ArchiveError| NodeError::Config { what: format!("`archive`: {error}") };
        open(&address).map_err(wrong)?;
    }
    tracing::info!(archive = address, "archiving is enabled for this node's protection groups");
    let of = (node.identity.cluster, node.identity.node);
    let random = RandomState::new().build_hasher().finish();
    let (meta, hours) = (MetaClient::new(config.meta.clone()), config.history_hours);
    let may_be_encrypted = node.context.disk.is_encrypted();
    let identity = Identity::load(&config.data, &address).map_err(NodeError::Runtime)?;
    let resumes = identity.is_known();
    node.context.host.spawn(Box::pin(retention_policy::adopt_branches(meta.clone(), may_be_encrypted)));
    // The archive thread has its own runtime, so it needs its own connections.
    let meta = MetaClient::new(config.meta.clone());
    let timer = node.log.hold.report.borrow().requests.clone();
    timer.export_to(METRICS.archive_requests.clone(), METRICS.archive_uploaded.clone());
    let writer = move || {
        let writer = ArchiveWriter::new(of, opener(address, timer), Box::new(unix_time), random)
            .with_identity(identity);
        let writer =
            writer.with_describer(retention_policy::describer(meta.clone(), hours)).with_window(hours);
        let writer = writer.with_agreed_clock(Some(Box::new(clock::MembersClock::new(meta.clone()))));
        if may_be_encrypted {
            writer.with_encryption_lookup(retention_policy::encryption_lookup(meta))
        } else {
            writer
        }
    };
    let worker = ArchiveWorker::start(writer).map_err(NodeError::Runtime)?;
    let data = config.data.clone();
    let has_room = move || {
        let space = disk_space::measure(&data);
        space.is_ok_and(|space| space.free_bytes > space.total_bytes / FREE_SHARE)
    };
    let (hold_bytes, has_room) = (config.archive_hold_bytes, Box::new(has_room));
    Archiver::start(
        node,
        worker,
        Options { hold_bytes, has_room, peers: Some(peers), audits: true, resumes },
    );
    Ok(())
}

fn open(address: &str) -> Result<Rc<dyn Archive>, ArchiveError> {
    Ok(Rc::new(archive::open(address)?))
}

fn opener(address: String, timer: timed_archive::RequestTimer) -> Opener {
    Box::new(move || Ok(timer.wrap(open(&address)?)))
}

fn unix_time() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

impl Archiver {
    /// Starts the tasks, which end when the node fails.
    fn start(
        node: &Rc<Node>,
        worker: ArchiveWorker,
        Options { hold_bytes, has_room, peers, audits, resumes }: Options,
    ) {
        node.log.hold.begin(hold_bytes);
        let host = &node.context.host;
        let mut schedules = BTreeMap::new();
        for (id, slot) in node.store().segments() {
            if resumes && slot.segment.scl() > Lsn::ZERO {
                schedules.insert(*id, ArchiveSchedule::resumed(node.identity.node));
            }
        }
        let (schedules, outage) = (RefCell::new(schedules), Outage::default());
        let (audit_due, audited) = (Cell::new(audits.then(|| host.now())), Cell::default());
        let keeper = Rc::new(Archiver {
            node: node.clone(),
            worker,
            schedules,
            outage,
            peers,
            audit_due,
            audited,
            audited_clone: Cell::default(),
            openings: RefCell::default(),
            compared: RefCell::default(),
            rollback: RefCell::default(),
            unbypassed: RefCell::default(),
            turns: RefCell::default(),
            turn_ended: Notify::new(),
            limits: next_run::RunLimits::default(),
            idle: maintenance::IdleGroups::default(),
        });
        host.spawn(Box::pin(keeper.run()));
        host.spawn(Box::pin(watch_space(node.clone(), has_room)));
    }

    fn now(&self) -> Duration {
        self.node.context.host.now()
    }

    fn report(&self) -> RefMut<'_, Report> {
        self.node.log.hold.report.borrow_mut()
    }

    fn forget_dropped(&self) {
        let (store, mut schedules) = (self.node.store(), self.schedules.borrow_mut());
        // Drop the schedules of deleted segments. Both maps are sorted, so one pass detects whether there are
        // any.
        let mut segments = store.segments().keys();
        if !schedules.keys().all(|id| segments.any(|segment| segment == id)) {
            let exists = |segment: &SegmentId| store.segments().contains_key(segment);
            schedules.retain(|segment, _| exists(segment));
            self.compared.borrow_mut().retain(|segment, _| exists(segment));
            self.report().retain(exists);
            let of = |volume, pg| SegmentId { volume, pg: PgId(pg) };
            let has_volume = |id| store.segments().range(of(id, 0)..=of(id, u32::MAX)).next().is_some();
            self.openings.borrow_mut().retain(|volume, _| has_volume(*volume));
            self.unbypassed.borrow_mut().retain(|volume, _| has_volume(*volume));
        }
    }

    /// Returns the segments that may have work due.
    fn unsettled(&self) -> Vec<SegmentId> {
        let (store, schedules, hold) = (self.node.store(), self.schedules.borrow(), &self.node.log.hold);
        let mut schedules = schedules.iter().peekable();
        let mut due = Vec::new();
        // Skip empty segments, to avoid an archive request for each. Most segments of a clone stay empty.
        let may_archive = |segment: &Segment| segment.kind().is_full() && segment.scl() > Lsn::ZERO;
        for (id, slot) in store.segments().iter().filter(|(_, slot)| may_archive(&slot.segment)) {
            while schedules.next_if(|(other, _)| *other < id).is_some() {}
            let schedule = schedules.next_if(|(other, _)| *other == id).map(|(_, schedule)| schedule);
            let is_settled = schedule.is_some_and(|schedule| {
                schedule.is_settled(slot.segment.chain().log_start(), archivable_lsn(&slot.segment))
                    && schedule.known().is_none_or(|known| known.archived <= self.compared(*id))
            });
            if !is_settled || hold.is_wanted(*id) {
                due.push(*id);
            }
        }
        due
    }

    /// Checks the archive's marker, then audits a few groups in round-robin order. A group is audited here if
    /// this node archives it or its archiving node is gone.
    async fn audit_some(&self) {
        let checked = self.worker.run_job(|writer| Box::pin(async move { writer.check_in().await })).await;
        self.report().set_failing(None, self.now(), checked.as_ref().err().map(ToString::to_string));
        if let Err(error) = checked {
            return self.warn(&error);
        }
        self.back_up_metadata().await;
        self.follow_idle_volumes().await;
        self.audit_unarchived_clone().await;
        let is_kept = |(id, schedule): &(&SegmentId, &ArchiveSchedule)| {
            (schedule.is_keeper() || self.is_keeper_gone(**id, schedule))
                && self.backlog(**id, schedule).is_some()
        };
        let mut kept: Vec<SegmentId> =
            self.schedules.borrow().iter().filter(is_kept).map(|(id, _)| *id).collect();
        let first = kept.partition_point(|id| Some(*id) <= self.audited.get());
        kept.rotate_left(first);
        let mut budget = AUDIT_BYTES;
        for id in kept.into_iter().take(AUDIT_GROUPS) {
            self.audited.set(Some(id));
            self.audit_group(id, &mut budget).await;
            if budget == 0 {
                break;
            }
        }
    }

    async fn audit_group(&self, id: SegmentId, budget: &mut u64) {
        let _turn = self.wait_for_turn(id).await;
        let can_repair = self.schedules.borrow().get(&id).is_some_and(|it| self.backlog(id, it).is_some());
        if !can_repair || !self.is_on_timeline(id).await || !self.continues_archive(id).await {
            return;
        }
        // For a group that another node archives, `audit` returns `None`. That makes the schedule reread
        // the group's list, which reveals whether the list is lost.
        let outcome = Box::pin(self.audit(id, budget)).await;
        self.conclude_audit(id, outcome);
        let job = self
            .worker
            .run_job(move |writer| Box::pin(async move { writer.look_for_sweep_request(id.volume).await }));
        // The audit reports an archive that cannot be read.
        let _ = job.await;
        self.report_coverage(id).await;
        if id.pg == PgId(0) {
            self.expire_abandoned(id.volume).await;
        }
    }

    fn conclude_audit(&self, id: SegmentId, outcome: Result<Option<ListSummary>, HistoryError>) {
        // A clean audit has only read the archive, so it does not prove that writes work.
        let step = if matches!(outcome, Ok(Some(_))) { ArchiveStep::ReadList } else { ArchiveStep::Run };
        self.conclude(id, step, outcome);
    }

    /// Performs the due steps for one segment. Returns true if more may be due immediately.
    async fn run_due_steps(&self, id: SegmentId) -> bool {
        for _ in 0..STEPS {
            let gap_end = self.end_of_certain_gap(id).await;
            let is_on_timeline = self.is_on_timeline(id).await && self.continues_archive(id).await;
            let Some((next, known, backlog)) = self.next(id).filter(|_| is_on_timeline) else { return false };
            let next = match (next, gap_end.zip(known)) {
                (ArchiveStep::Idle, Some((from, _))) => ArchiveStep::Claim { from },
                (ArchiveStep::Idle, None) => self.urge_keeper(id, backlog).await.unwrap_or(next),
                _ => next,
            };
            let seen = known.map_or(0, |known| known.number);
            let outcome = match next {
                ArchiveStep::Idle => {
                    let is_due = self.idle.due.borrow_mut().remove(&id)
                        && self.schedules.borrow().get(&id).is_some_and(|it| !it.is_failing());
                    if let Some(known) = known.filter(|_| is_due) {
                        Box::pin(self.maintain_idle(id, known)).await;
                    }
                    return false;
                }
                ArchiveStep::ReadList => {
                    self.worker.run_job(move |writer| Box::pin(async move { writer.newest(id).await })).await
                }
                ArchiveStep::Claim { from }
                    if self.schedules.borrow().get(&id).is_some_and(ArchiveSchedule::is_folder_lost) =>
                {
                    self.replace_lost_folder(id, from).await
                }
                ArchiveStep::Claim { from } => {
                    self.worker
                        .run_job(move |writer| Box::pin(async move { writer.claim(id, seen, from).await }))
                        .await
                }
                ArchiveStep::Run => Box::pin(self.archive(id, known)).await,
            };
            let is_done = matches!(outcome, Ok(Some(_)));
            // After a failure, such as an outage for the archive's restore, the audit has no list to compare.
            if let (Ok(Some(found)), Some(own)) = (&outcome, known)
                && [own.keeper, found.keeper] == [self.node.identity.node; 2]
                && found.number < own.number
                && found.archived < own.archived
                && self.audit_due.get().is_some()
            {
                self.report_rollback(id);
                self.suspect_others(id);
                self.node.log.hold.request_archiving(id);
            }
            self.conclude(id, next, outcome);
            // Yield to the other groups after each run.
            if next == ArchiveStep::Run {
                self.report_coverage(id).await;
                return is_done;
            }
        }
        false
    }

    /// Records the outcome of a step.
    fn conclude(&self, id: SegmentId, step: ArchiveStep, outcome: Result<Option<ListSummary>, HistoryError>) {
        let (now, mut schedules) = (self.now(), self.schedules.borrow_mut());
        self.report().set_active(now);
        let Some(schedule) = schedules.get_mut(&id) else { return };
        match outcome {
            Ok(None) if step != ArchiveStep::ReadList => schedule.on_lost_race(),
            Ok(newest) => {
                newest
                    .iter()
                    .for_each(|newest| self.set_compared(id, newest.archived.min(self.compared(id))));
                schedule.on_newest(now, newest);
                if step != ArchiveStep::ReadList {
                    self.report().set_failing(Some(id), now, None);
                    if self.outage.end() {
                        tracing::info!("archiving resumed");
                    }
                }
            }
            // The next check of the opening reports this; the archive itself works.
            Err(HistoryError::Forked) => schedule.on_failure(now),
            Err(error) => {
                if !matches!(error, HistoryError::Locked) {
                    self.warn(&error);
                }
                self.report().set_failing(Some(id), now, Some(error.to_string()));
                schedule.on_failure(now);
            }
        }
    }

    fn warn(&self, error: &HistoryError) {
        METRICS.error("archive");
        if self.outage.begin(self.now()) {
            tracing::warn!(%error, "archiving failed; unarchived log is retained, and reads and writes are not affected");
        }
    }

    /// Returns a segment's next step, the newest list that it knows and its backlog, or `None` if it cannot archive now.
    fn next(&self, id: SegmentId) -> Option<(ArchiveStep, Option<ListSummary>, Backlog)> {
        let now = self.now();
        let mut schedules = self.schedules.borrow_mut();
        let schedule = schedules.entry(id).or_insert_with(|| ArchiveSchedule::new(self.node.identity.node));
        let backlog = self.backlog(id, schedule)?;
        let next = schedule.next(now, &backlog);
        gaps::report_present(id, schedule.known().filter(|_| schedule.is_keeper()), backlog.log_start);
        if let Some(known) = schedule.known() {
            METRICS.archived(id, known.archived, schedule.lag(now));
        }
        // Report archive lag only if this node is responsible for the group. Other nodes rarely read the run
        // list, so they do not know the real backlog.
        let is_responsible = schedule.is_keeper() || schedule.known().is_none();
        self.report().set_unarchived(id, schedule.unarchived_since().filter(|_| is_responsible));
        if next == ArchiveStep::Idle && !schedule.is_failing() {
            self.report().set_failing(Some(id), now, None);
        }
        if !is_responsible {
            self.report().set_damaged(id, now, None);
            self.report().set_lost_origin(id, now, None);
            if !backlog.is_keeper_gone {
                self.report().set_restorable(id, None);
            }
            if backlog.bytes == 0 {
                self.node.log.hold.clear_request(id);
            } else if let Some(peers) = self.peers.as_ref().filter(|_| backlog.is_wanted) {
                peers.refresh();
            }
        }
        Some((next, schedule.known(), backlog))
    }

    /// Whether the node that archives the group is down or has left the group.
    fn is_keeper_gone(&self, id: SegmentId, schedule: &ArchiveSchedule) -> bool {
        let known = self.peers.as_ref().zip(schedule.known());
        known.is_some_and(|(peers, known)| peers.is_gone(id, known.keeper))
    }

    fn backlog(&self, id: SegmentId, schedule: &ArchiveSchedule) -> Option<Backlog> {
        let store = self.node.store();
        let segment = &store.segments().get(&id)?.segment;
        let log_start = segment.chain().log_start();
        let after = schedule.known().map_or(log_start, |known| known.archived);
        let is_whole = segment.has_current_truncations()
            && segment.copy_in_progress().is_none()
            && archivable_lsn(segment) >= after;
        if !segment.kind().is_full() || !is_whole {
            return None;
        }
        let (enough, mut bytes) = (if schedule.is_keeper() { RUN_BYTES } else { SMALL_BACKLOG_BYTES }, 0);
        for batch in archivable(segment, after) {
            bytes += u64::from(batch.len);
            if bytes >= enough {
                break;
            }
        }
        let first = self.node.log.hot.borrow().first_file();
        let is_pressed = self.node.log.hold.holds_much_log(first, &self.node.context.options);
        let released = self.node.log.hold.released();
        let is_held = released > first;
        let is_wanted = self.node.log.hold.is_wanted(id);
        let is_keeper_gone = self.is_keeper_gone(id, schedule);
        Some(Backlog {
            log_start,
            bytes,
            end: archivable_lsn(segment),
            is_keeper_gone,
            holds_much_log: is_pressed || is_held && self.node.log.damage.has_file_below(released),
            is_released: archivable(segment, after).next().is_some_and(|batch| batch.at.file() < released),
            needs_space: is_held && self.node.log.hold.is_short_of_space()
                || schedule.is_keeper() && bytes >= SMALL_BACKLOG_BYTES && self.node.context.space.is_tight(),
            is_wanted,
            can_sweep: self.limits.sweeps.available_permits() > 0,
        })
    }
}

/// Returns the LSN up to which the segment's log is complete and can no longer be voided.
fn archivable_lsn(segment: &Segment) -> Lsn {
    segment.vdl().min(segment.scl())
}

/// Iterates over the batches above `after` that may be archived, in order and without a hole.
fn archivable(segment: &Segment, after: Lsn) -> impl Iterator<Item = &StoredBatch> {
    let safe = archivable_lsn(segment);
    segment.chain().batches_after(after).take_while(move |batch| batch.last <= safe)
}

/// Tells the hold how much space the disk has, and keeps merges from delaying urgent log.
async fn watch_space(node: Rc<Node>, has_room: Box<dyn Fn() -> bool>) {
    while !node.context.has_failed() {
        let is_full = node.preallocator.no_space.is_on() || node.pages.device_full_for().is_some();
        let (space, hold, first) = (&node.context.space, &node.log.hold, node.log.hot.borrow().first_file());
        let is_recent = space.is_tight() && hold.files_held(first) <= RECENT_FILES;
        hold.set_space(if is_full || !is_recent && (space.is_full() || !has_room()) {
            HoldSpace::Exhausted
        } else if space.is_tight() {
            HoldSpace::Tight
        } else {
            HoldSpace::Ample
        });
        if hold.is_urgent(first, &node.context.options) {
            hold.postpone_merges();
        }
        node.context.host.tick(POLL_INTERVAL).await;
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ArchiverSetup`")]
pub use self::ArchiverSetup as Keeping;
#[deprecated(since = "0.3.0", note = "renamed to `start_archiver`")]
pub use self::start_archiver as keep;
