//! The history of the groups that have a full copy here: one of the copies, the keeper, writes the group's log and images of its
//! pages to an archive, and all of them keep the log that the archive lacks.
//!
//! | module | idea |
//! | --- | --- |
//! | `duty` | what a copy does next, decided without a clock or a file |
//! | `gather` | log and page images for a run, read in the background |
//! | `desk`, `clerk` | runs and lists made, stored and folded, on a thread of their own |
//! | `past` | what a volume is, and how much of its past is kept |
//! | `hold` | log that is kept for the archive alone |
//!
//! What must hold:
//! - runs have only what nothing can void: log at or below a VDL that was told to this copy, as its truncation list left it;
//! - log counts as archived only once the list that names its run counts, or was read;
//! - of an encrypted volume nothing is archived plain: a node that has no key for the archive leaves it to others;
//! - no append and no read waits for any of this.
//!
//! Copies learn how far the archive is from the archive itself. Nothing of it is written to the node's own disk: after a start all
//! log is held until the newest list was read.

mod clerk;
mod desk;
mod duty;
mod gather;
mod hold;
mod past;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_history::archive::{self, Archive, ArchiveError};
use sextant_history::list::About;
use sextant_meta::MetaClient;
use sextant_node::disk_space;
use sextant_redo::{Lsn, PgId, SegmentId, VolumeId};

use crate::core::{Segment, StoredBatch};
use crate::metrics::METRICS;
use crate::node::Node;
use crate::outage::Outage;
use crate::{NodeError, SegmentConfig};

use clerk::Clerk;
use desk::{Desk, HistoryError, Opener};
use duty::{Backlog, Duty, Known, Next, RUN_BYTES};

pub(crate) use hold::ArchiveHold;

/// Between two looks at all copies.
const LOOK: Duration = Duration::from_secs(1);
/// Log is held for the archive only while so large a part of the device is free: one in so many bytes.
const FREE_SHARE: u64 = 20;

/// See the module.
pub(crate) struct Keeper {
    node: Rc<Node>,
    clerk: Clerk,
    duties: RefCell<BTreeMap<SegmentId, Duty>>,
    /// The archive cannot be used, or something here not be read for it.
    trouble: Outage,
}

/// What keeping a history takes besides a node, where the configuration does not say it: in a simulator.
pub struct Keeping {
    /// Where it is kept.
    pub archive: Rc<dyn Archive>,
    /// Unix time in seconds.
    pub clock: Box<dyn Fn() -> u64>,
    /// Another number at each start.
    pub random: u64,
    /// Bytes of log that may be held for the archive alone.
    pub hold_bytes: u64,
    /// Says what a volume is, and how much of its past is kept.
    pub describe: Box<dyn Fn(VolumeId) -> Option<About>>,
}

/// Keeps the history of a node's groups, by tasks of the node's own host.
pub fn keep(node: &Rc<Node>, keeping: Keeping) {
    let Keeping { archive, clock, random, hold_bytes, describe } = keeping;
    let of = (node.identity.cluster, node.identity.node);
    let desk = Desk::new(of, Box::new(move || Ok(archive.clone())), clock, random);
    let desk = desk.describing(Box::new(move |volume| Box::pin(std::future::ready(describe(volume)))));
    let clerk = Clerk::beside(&*node.context.host, Rc::new(desk));
    Keeper::start(node, clerk, hold_bytes, Box::new(|| true));
}

/// Keeps the history of this node's groups in the archive that the configuration names, if it names one. An archive that cannot be
/// reached now is tried again; one that never can is an error.
pub(crate) fn start(node: &Rc<Node>, config: &SegmentConfig) -> Result<(), NodeError> {
    let Some(address) = config.archive.clone() else { return Ok(()) };
    if address.contains("://") && !address.starts_with("file:") {
        let wrong = |error: ArchiveError| NodeError::Config { what: format!("`archive`: {error}") };
        open(&address).map_err(wrong)?;
    }
    tracing::info!(archive = address, "the history of this node's groups is kept there");
    let of = (node.identity.cluster, node.identity.node);
    let random = RandomState::new().build_hasher().finish();
    let (meta, hours) = (MetaClient::new(config.meta.clone()), config.history_hours);
    let may_be_encrypted = node.context.disk.is_encrypted();
    let desk = move || {
        let desk = Desk::new(of, opener(address), Box::new(unix_time), random);
        let desk = desk.describing(past::describer(meta.clone(), hours));
        if may_be_encrypted { desk.asking(past::asker(meta)) } else { desk }
    };
    let clerk = Clerk::start(desk).map_err(NodeError::Runtime)?;
    let data = config.data.clone();
    let has_room = move || {
        let space = disk_space::measure(&data);
        space.is_ok_and(|space| space.free_bytes > space.total_bytes / FREE_SHARE)
    };
    Keeper::start(node, clerk, config.archive_hold_bytes, Box::new(has_room));
    Ok(())
}

fn open(address: &str) -> Result<Rc<dyn Archive>, ArchiveError> {
    Ok(Rc::new(archive::open(address)?))
}

fn opener(address: String) -> Opener {
    Box::new(move || open(&address))
}

fn unix_time() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs())
}

impl Keeper {
    /// Starts the tasks, which end when the node fails. `has_room` says whether the device has space to spare.
    fn start(node: &Rc<Node>, clerk: Clerk, hold_bytes: u64, has_room: Box<dyn Fn() -> bool>) {
        node.log.hold.begin(hold_bytes);
        let host = &node.context.host;
        let (duties, trouble) = (RefCell::default(), Outage::default());
        let keeper = Rc::new(Keeper { node: node.clone(), clerk, duties, trouble });
        host.spawn(Box::pin(keeper.run()));
        host.spawn(Box::pin(watch_space(node.clone(), has_room)));
    }

    /// Looks after one copy after the other until the node fails.
    async fn run(self: Rc<Self>) {
        while !self.node.context.has_failed() {
            tokio::select! {
                biased;
                () = self.node.log.hold.asked() => {}
                () = self.node.context.host.sleep(LOOK) => {}
            }
            let copies: Vec<SegmentId> = self.node.store().segments().keys().copied().collect();
            self.duties.borrow_mut().retain(|segment, _| copies.contains(segment));
            for segment in copies {
                self.look(segment).await;
            }
        }
    }

    /// Does what is due for one copy.
    async fn look(&self, id: SegmentId) {
        let host = &self.node.context.host;
        let Some((next, known)) = self.next(id) else { return };
        let seen = known.map_or(0, |known| known.number);
        let outcome = match next {
            Next::Rest => return,
            Next::Ask => self.clerk.ask(move |desk| Box::pin(async move { desk.newest(id).await })).await,
            Next::Claim { from } => {
                self.clerk.ask(move |desk| Box::pin(async move { desk.claim(id, seen, from).await })).await
            }
            Next::Run => self.archive(id, known).await,
        };
        let (now, mut duties) = (host.now(), self.duties.borrow_mut());
        let Some(duty) = duties.get_mut(&id) else { return };
        match outcome {
            Ok(None) if next != Next::Ask => duty.on_beaten(),
            Ok(newest) => {
                newest.iter().for_each(|newest| self.node.log.hold.archived(id, newest.archived));
                duty.on_newest(now, newest);
                if self.trouble.end() {
                    tracing::info!("the archive is written again");
                }
            }
            Err(HistoryError::Locked) => duty.on_failure(now),
            Err(error) => {
                METRICS.error("archive");
                if self.trouble.begin(now) {
                    tracing::warn!(segment = ?id, %error, "the archive is not written: log is held for it, and nothing else waits");
                }
                duty.on_failure(now);
            }
        }
    }

    /// What is due for a copy, and the newest list that it knows. `None` for one that cannot keep a history now.
    fn next(&self, id: SegmentId) -> Option<(Next, Option<Known>)> {
        let now = self.node.context.host.now();
        let mut duties = self.duties.borrow_mut();
        let duty = duties.entry(id).or_insert_with(|| Duty::new(self.node.identity.node));
        let backlog = self.backlog(id, duty)?;
        let next = duty.next(now, &backlog);
        if let Some(known) = duty.known() {
            METRICS.archived(id, known.archived, duty.lag(now));
        }
        Some((next, duty.known()))
    }

    fn backlog(&self, id: SegmentId, duty: &Duty) -> Option<Backlog> {
        let store = self.node.store();
        let segment = &store.segments().get(&id)?.segment;
        let log_start = segment.chain().log_start();
        let after = duty.known().map_or(log_start, |known| known.archived);
        let is_whole = segment.is_cleared() && segment.copying().is_none() && safe(segment) >= after;
        if !segment.kind().is_full() || !is_whole {
            return None;
        }
        let (enough, mut bytes) = (if duty.is_keeper() { RUN_BYTES } else { 1 }, 0);
        for batch in archivable(segment, after) {
            bytes += u64::from(batch.len);
            if bytes >= enough {
                break;
            }
        }
        let first = self.node.log.hot.borrow().first_file();
        let is_pressed = self.node.log.hold.is_pressed(first, &self.node.context.options);
        let is_wanted = self.node.log.hold.is_wanted(id);
        Some(Backlog { log_start, bytes, is_pressed, is_wanted })
    }

    /// Archives the next run. `None` if another node is the keeper by now.
    async fn archive(&self, id: SegmentId, known: Option<Known>) -> Result<Option<Known>, HistoryError> {
        let known = known.ok_or(HistoryError::Superseded)?;
        self.clerk.ask(move |desk| Box::pin(async move { desk.admit(id.volume).await })).await?;
        let log = self.read_log(id, known.archived).await?;
        let log_bytes = log.bytes();
        let busy = self.clerk.ask(move |desk| Box::pin(async move { desk.begin(id, &log) })).await?;
        self.add_images(id, &busy, false).await?;
        let swept = self.sweep(id, &known, log_bytes).await?;
        if log_bytes == 0 && swept.is_none() {
            return Err(HistoryError::Stuck);
        }
        let finish = self.clerk.ask(move |desk| Box::pin(async move { desk.finish(id, swept).await }));
        let (made, bytes) = finish.await?;
        METRICS.archive_written.inc_by(bytes);
        let Some(made) = made else { return Ok(None) };
        // Whatever becomes of the rest.
        self.node.log.hold.archived(id, made.archived);
        self.node.log.hold.served(id);
        if id.pg == PgId(0) {
            self.clerk.ask(move |desk| Box::pin(async move { desk.follow(id).await })).await?;
        }
        self.clerk.ask(move |desk| Box::pin(async move { desk.tend(id).await })).await
    }
}

/// Nothing at or below it can become void any more, and all of it is here.
fn safe(segment: &Segment) -> Lsn {
    segment.vdl().min(segment.scl())
}

/// The batches above `after` that may be archived, in order and without a hole.
fn archivable(segment: &Segment, after: Lsn) -> impl Iterator<Item = &StoredBatch> {
    let safe = safe(segment);
    segment.chain().above(after).take_while(move |batch| batch.last <= safe)
}

/// Ends the holding of log as long as the device is short of space.
async fn watch_space(node: Rc<Node>, has_room: Box<dyn Fn() -> bool>) {
    while !node.context.has_failed() {
        let is_full = node.preallocator.no_space.is_on() || node.pages.device_full_for().is_some();
        node.log.hold.set_no_space(is_full || !has_room());
        node.context.host.sleep(LOOK).await;
    }
}
