//! A simulated storage node: the real server code (log writer, spare files, background work, reads, gossip, scrubbing and repair)
//! on a simulated host and disk. Only the environment is simulated: task scheduling, disk completions, peer responses and process
//! death.

pub(crate) mod agenda;
pub(crate) mod peers;
pub(crate) mod sabotage;
pub(crate) mod witness;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use sextant_node::conditions::Conditions;
use sextant_redo::wire::{Reply, Request, SegmentError, SegmentState};
use sextant_redo::{FeatureLevel, Lsn, NodeId, PAGE_SIZE, Page, PageId, SegmentId};
use sextant_segment_store::NodeError;
use sextant_segment_store::core::{Entry, ReplyAddress, Store};
use sextant_segment_store::disk::{Disk, FlushMethod};
use sextant_segment_store::health::{self, HealthOptions};
use sextant_segment_store::history::{self, ArchiverSetup};
use sextant_segment_store::host::Host;
use sextant_segment_store::log::LogIdentity;
use sextant_segment_store::node::{Node, NodeOptions};
use sextant_segment_store::pages::PageStoreEvent;
use sextant_segment_store::server::ReplySink;

use crate::archive::{NodeClock, ProcessArchive, SimArchive, WallClock};
use crate::disk::{CrashKind, DiskSnapshot, SimDisk};
use crate::meta::CLUSTER;
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::rng::Rng;
use crate::schedule::Time;
use agenda::{Agenda, SimHost};
use peers::{Call, SimPeers};
use witness::SimWitness;

/// An action that a node requests from the simulator's event loop, or a change of the node's state.
pub(crate) enum NodeOut {
    /// Send a reply.
    Reply(ReplyAddress, Reply),
    /// Send a request to another node. The response goes to [`StorageNode::on_answer`].
    Call(Call),
    /// Call [`StorageNode::on_event`] after the given delay.
    Event { number: u64, after: Time },
    /// The node has recovered and is serving.
    Started(Lost),
    /// The node failed to start; see [`StorageNode::refuses`].
    Refused,
    /// The node exited by itself. The reason is `None` if a disk write had failed.
    Ended(Option<String>),
}

/// A description of the durable state that a restarted node has lost, or `None`.
pub(crate) type Lost = Option<String>;

/// The maximum number of bytes queued for the log.
const QUEUE_BYTES: u64 = 8 << 20;
/// The limit on retained unarchived log, larger than any run produces.
const HOLD_BYTES: u64 = 1 << 40;

type Replies = Rc<RefCell<Vec<(ReplyAddress, Reply)>>>;
type Opened = Rc<RefCell<Option<Result<Rc<Node>, NodeError>>>>;

/// A connection from a writer or another node. As on a buffered socket, replies are sent only when the
/// connection is flushed.
struct Connection {
    id: u64,
    waiting: RefCell<Vec<(ReplyAddress, Reply)>>,
    sent: Replies,
}

impl ReplySink for Connection {
    fn push(&self, request: u64, reply: &Reply) {
        self.waiting.borrow_mut().push((ReplyAddress { connection: self.id, request }, reply.clone()));
    }

    fn flush(&self) {
        self.sent.borrow_mut().append(&mut self.waiting.borrow_mut());
    }
}

/// A simulated storage node, across all of its restarts.
pub(crate) struct StorageNode {
    pub(crate) identity: LogIdentity,
    pub(crate) disk: Rc<SimDisk>,
    /// Whether the node is serving, as opposed to down or recovering.
    pub(crate) up: bool,
    /// The incarnation number, raised at each start and crash. Events of earlier incarnations are ignored.
    pub(crate) life: u64,
    /// The time until which the node is paused.
    pub(crate) resume_at: Time,
    /// The factor by which the node's disk is slowed.
    pub(crate) slow: u64,
    /// The error that prevents the node from starting.
    pub(crate) refuses: Option<String>,
    /// The node's interface to other nodes.
    pub(crate) peers: Rc<SimPeers>,
    options: NodeOptions,
    health: HealthOptions,
    archive: Option<Rc<SimArchive>>,
    agenda: Rc<Agenda>,
    host: Rc<SimHost>,
    node: Option<Rc<Node>>,
    opened: Opened,
    failed: Rc<RefCell<Option<NodeError>>>,
    replies: Replies,
    /// While the node is down: its state before the crash, which recovery must restore.
    last: Store,
    /// The log entries that were being written at the crash. They were not acknowledged and may or may not be durable.
    unheard: Vec<Entry>,
    mutant: Option<Mutant>,
    /// The unanswered page reads, tracked only for injected bugs.
    page_reads: sabotage::Reads,
    /// The peak number of pending records (records not yet in a page image).
    pub(crate) most_pending: usize,
    /// The node's connection for checking its folder, if the run does that.
    pub(crate) witness: Option<Rc<SimWitness>>,
    /// While the disk hangs: the operations that would have completed.
    pub(crate) hung: Option<Vec<u64>>,
    /// Whether the machine is lost, so that nothing restarts it.
    pub(crate) is_lost: bool,
    /// Whether the folder went back to a snapshot and is not repaired yet.
    pub(crate) is_rolled_back: bool,
    /// What the process would tell `sextant health`.
    pub(crate) conditions: Conditions,
}

impl StorageNode {
    /// Creates a node on an empty disk and starts it.
    pub(crate) fn new(
        id: NodeId,
        profile: &Profile,
        rng: Rng,
        mutant: Option<Mutant>,
        archive: Option<Rc<SimArchive>>,
    ) -> StorageNode {
        let agenda = Rc::new(Agenda::default());
        let disk = SimDisk::new(profile.sector, profile.write_time, rng, mutant, agenda.clone());
        disk.set_fault_rates(profile.reliability);
        let host = Rc::new(SimHost::new(agenda.clone()));
        let mut node = StorageNode {
            identity: LogIdentity { cluster: CLUSTER, node: id },
            disk: Rc::new(disk),
            up: false,
            life: 0,
            resume_at: 0,
            slow: 1,
            refuses: None,
            options: NodeOptions {
                log_file_bytes: profile.log_file_bytes,
                log_budget_bytes: profile.log_file_bytes * profile.log_budget_files,
                log_cache_bytes: profile.log_cache_bytes as u64,
                queue_bytes: QUEUE_BYTES,
                map_blocks_max: profile.map_blocks_max,
                pending_records_max: match mutant {
                    Some(Mutant::TakeAllLog) => usize::MAX / 16,
                    _ => profile.pending_records_max,
                },
            },
            health: profile.health,
            archive,
            peers: Rc::new(SimPeers::new(host.clone(), mutant)),
            host,
            agenda,
            node: None,
            opened: Opened::default(),
            failed: Rc::default(),
            replies: Replies::default(),
            last: Store::default(),
            unheard: Vec::new(),
            mutant,
            page_reads: sabotage::Reads::default(),
            most_pending: 0,
            witness: profile.self_healing.then(Rc::default),
            hung: None,
            is_lost: false,
            is_rolled_back: false,
            conditions: Conditions::default(),
        };
        node.start();
        while !node.up {
            node.host.executor.run();
            node.disk.complete_one();
            node.look_at_opening(&mut Vec::new());
        }
        node
    }

    /// Crashes the process.
    pub(crate) fn crash(&mut self, crash: CrashKind) {
        if let Some(node) = self.node.take() {
            self.last = node.store().clone();
            let pending = self.disk.unacknowledged_appends();
            self.unheard = pending.iter().flat_map(|bytes| sabotage::entries(bytes)).collect();
        }
        self.host.kill();
        self.peers.kill();
        self.witness.iter().for_each(|witness| witness.questions.borrow_mut().clear());
        self.conditions = Conditions::default();
        self.opened = Opened::default();
        self.failed = Rc::default();
        self.replies = Replies::default();
        self.page_reads.clear();
        self.up = false;
        self.life += 1;
        self.disk.crash(crash);
    }

    /// Puts an old copy of the folder back. The node must be down.
    pub(crate) fn roll_back(&mut self, snapshot: DiskSnapshot) {
        self.disk.restore(snapshot);
        (self.last, self.is_rolled_back) = (Store::default(), true);
    }

    /// Whether the node may lack something that it has acknowledged, through no fault of its own.
    pub(crate) fn may_have_lost_data(&self) -> bool {
        self.is_rolled_back || self.disk.is_damaged()
    }

    /// Whether [`StorageNode::start`] was called and recovery has neither succeeded nor failed yet.
    pub(crate) fn is_starting(&self) -> bool {
        self.disk.is_recovering()
    }

    /// Starts recovery from the disk. It ends with [`NodeOut::Started`] or [`NodeOut::Refused`].
    pub(crate) fn start(&mut self) {
        if self.mutant == Some(Mutant::IgnoreTornGroup) {
            sabotage::believe_torn_group(&self.disk);
        }
        self.life += 1;
        self.disk.set_recovering(true);
        let (disk, host): (Rc<dyn Disk>, Rc<dyn Host>) = (self.disk.clone(), self.host.clone());
        let (identity, options, opened) = (self.identity, self.options, self.opened.clone());
        self.host.executor.spawn(Box::pin(async move {
            let result = Node::open(disk, host, FlushMethod::DsyncWrite, identity, options).await;
            opened.replace(Some(result));
        }));
    }

    fn look_at_opening(&mut self, out: &mut Vec<NodeOut>) {
        let Some(result) = self.opened.take() else { return };
        self.disk.set_recovering(false);
        match result {
            Ok(node) => {
                let lost = lost_since(&self.last, &node.store(), &self.unheard);
                node.store().check_invariants();
                node.set_feature_level(self.page_store_level());
                node.start();
                match self.witness.clone() {
                    Some(witness) => {
                        drop(health::start_with_witness(&node, self.peers.clone(), self.health, witness))
                    }
                    None => health::start(&node, self.peers.clone(), self.health),
                }
                self.keep_history(&node);
                let (failing, failed) = (node.clone(), self.failed.clone());
                self.host.executor.spawn(Box::pin(async move {
                    let error = failing.wait_for_failure().await;
                    failed.replace(Some(error));
                }));
                (self.node, self.up, self.refuses) = (Some(node), true, None);
                out.push(NodeOut::Started(lost));
            }
            Err(error) => {
                // A full device is not corruption: there is just no space for the first log file.
                let full = matches!(&error, NodeError::Disk { source, .. } if source.kind() == std::io::ErrorKind::StorageFull);
                self.refuses = (!full).then(|| error.to_string());
                self.host.kill();
                out.push(NodeOut::Refused);
            }
        }
    }

    /// Mixes the formats of page stores: of every four node IDs, one keeps whole slots, one converts
    /// them at its first restart, and the others are packed from the start. Node 0 has ID 2.
    fn page_store_level(&self) -> FeatureLevel {
        match (self.identity.node.0 % 4, self.life) {
            (1, _) | (2, 1) => FeatureLevel::DISASTER_RECOVERY,
            _ => FeatureLevel::CURRENT,
        }
    }

    /// Returns how often the page store has done something since the last restart.
    pub(crate) fn page_store_events(&self, event: PageStoreEvent) -> u64 {
        self.node.as_ref().map_or(0, |node| node.page_store_events(event))
    }

    /// Starts archiving the node's protection groups, if the run has an archive.
    fn keep_history(&self, node: &Rc<Node>) {
        let Some(shared) = self.archive.clone() else { return };
        let (host, calendar, peers) = (self.host.clone(), shared.clone(), self.peers.clone());
        let clock = WallClock::Node(self.identity.node);
        let agreed = NodeClock { archive: shared.clone(), host: host.clone(), clock };
        let keeping = ArchiverSetup {
            archive: Rc::new(ProcessArchive::new(shared, host.clone(), self.life + self.identity.node.0)),
            clock: Box::new(move || calendar.clocks.own(clock, calendar.second(host.now())) / 1_000_000),
            random: self.life << 32 | self.identity.node.0,
            hold_bytes: if self.mutant == Some(Mutant::FreeUnarchivedLog) { 1 } else { HOLD_BYTES },
            describe: Box::new(move |volume| peers.about(volume)),
        };
        history::start_archiver_with_clock(node, keeping, Some(Box::new(agreed)));
    }

    /// Handles a request.
    pub(crate) fn on_request(
        &mut self,
        now: Time,
        ticket: ReplyAddress,
        mut request: Request,
        out: &mut Vec<NodeOut>,
    ) {
        let Some(node) = self.node.clone() else { return };
        if let Request::Hello { cluster, node: wanted, .. } = request {
            // Answer `Hello` here, because the real server handles it in the connection layer, which is not
            // simulated.
            let LogIdentity { cluster: our_cluster, node: ours } = self.identity;
            let reply = match (cluster == our_cluster, wanted == ours) {
                (true, true) => Reply::Hello { cluster, node: ours },
                (true, false) => Reply::Error(SegmentError::WrongNode { ours }),
                (false, _) => Reply::Error(SegmentError::WrongCluster { ours: our_cluster }),
            };
            return out.push(NodeOut::Reply(ticket, reply));
        }
        if let Some(mutant) = self.mutant {
            self.archive.iter().for_each(|archive| archive.sabotage.observe_request(&request));
            sabotage::request(mutant, &node.store(), &mut request);
            if sabotage::reads_page(&request) {
                self.page_reads.insert(ticket);
            }
        }
        let (id, sent) = (ticket.connection, self.replies.clone());
        node.connect(id, Rc::new(Connection { id, waiting: RefCell::default(), sent }));
        self.host.set_now(now);
        if let Some(forged) = self.mutant.and_then(|mutant| sabotage::before(mutant, &node.store(), &request))
        {
            node.on_request(ticket, forged);
        }
        node.on_request(ticket, request);
        node.flush_replies(id);
        self.run(out);
    }

    /// Notifies the node that a connection has closed.
    pub(crate) fn disconnect(&self, connection: u64) {
        if let Some(node) = &self.node {
            node.disconnect(connection);
        }
    }

    /// Delivers a response from another node.
    pub(crate) fn on_answer(&mut self, now: Time, id: u64, reply: Reply, out: &mut Vec<NodeOut>) {
        self.host.set_now(now);
        self.peers.answer(id, reply);
        self.run(out);
    }

    /// Handles an expired timer or a completed disk operation.
    pub(crate) fn on_event(&mut self, now: Time, number: u64, out: &mut Vec<NodeOut>) {
        self.host.set_now(now);
        if !self.host.fire(number) {
            match &mut self.hung {
                Some(hung) => hung.push(number),
                None => self.disk.complete(number),
            }
        }
        self.run(out);
    }

    /// Runs the node's tasks until all are waiting, and collects their output.
    pub(crate) fn run(&mut self, out: &mut Vec<NodeOut>) {
        self.conditions.enter(self.host.now(), || self.host.executor.run());
        if self.opened.borrow().is_some() {
            self.look_at_opening(out);
            self.conditions.enter(self.host.now(), || self.host.executor.run());
        }
        for (ticket, mut reply) in self.replies.take() {
            if let (Some(mutant), Some(node)) = (self.mutant, &self.node) {
                let reads_page = self.page_reads.remove(&ticket);
                sabotage::reply(mutant, &node.store(), reads_page, &mut reply);
            }
            out.push(NodeOut::Reply(ticket, reply));
        }
        self.most_pending = self.most_pending.max(self.with_store(Store::pending_record_count));
        out.extend(self.peers.take().into_iter().map(NodeOut::Call));
        for due in self.agenda.take() {
            let after = if due.by_disk { due.after * self.slow } else { due.after };
            out.push(NodeOut::Event { number: due.number, after });
        }
        if let Some(error) = self.failed.take() {
            let by_disk = self.disk.has_failed();
            out.push(NodeOut::Ended((!by_disk).then(|| error.to_string())));
        }
    }

    /// Whether the node has noticed that its disk hangs. It then sends no heartbeats.
    pub(crate) fn is_disk_hung(&self) -> bool {
        self.node.as_ref().is_some_and(|node| node.is_disk_hung())
    }

    pub(crate) fn passed_append_count(&self) -> u64 {
        self.node.as_ref().map_or(0, |node| node.passed_append_count())
    }

    /// Whether a log write is in flight.
    pub(crate) fn is_writing(&self) -> bool {
        !self.disk.unacknowledged_appends().is_empty()
    }

    /// Returns the number of queued requests.
    pub(crate) fn queued(&self) -> usize {
        self.node.as_ref().map_or(0, |node| node.queue_len())
    }

    /// Panics if an invariant of the node's store is violated.
    pub(crate) fn check_invariants(&self) {
        if let Some(node) = &self.node {
            node.store().check_invariants();
        }
    }

    pub(crate) fn with_store<T>(&self, look: impl FnOnce(&Store) -> T) -> T {
        match &self.node {
            Some(node) => look(&node.store()),
            None => look(&self.last),
        }
    }

    /// Returns the state and PGMRPL of this node's copy of a segment.
    pub(crate) fn copy(&self, segment: SegmentId) -> Option<(SegmentState, Lsn)> {
        self.with_store(|store| {
            let slot = store.segments().get(&segment)?;
            Some((slot.segment.state(), slot.segment.pgmrpl()))
        })
    }

    /// Returns the SCL of this node's copy of a segment, or zero if it has none.
    pub(crate) fn scl(&self, segment: SegmentId) -> Lsn {
        self.with_store(|store| store.segments().get(&segment).map_or(Lsn::ZERO, |slot| slot.segment.scl()))
    }

    /// Whether the node has no segments and its page store holds only the checkpoint's list of pending records.
    pub(crate) fn is_empty(&self) -> bool {
        let free = |node: &std::rc::Rc<Node>| {
            let (held, free) = node.page_store_bytes();
            held - free <= PAGE_SIZE as u64
        };
        self.with_store(|store| store.segments().is_empty()) && self.node.as_ref().is_some_and(free)
    }

    /// Returns the LSN above which this node retains the segment's log.
    pub(crate) fn log_start(&self, segment: SegmentId) -> Lsn {
        self.copy(segment).map_or(Lsn::ZERO, |(state, _)| state.log_start)
    }

    /// Reads this copy's version of a page at LSN `at` without an epoch check, for comparing copies.
    pub(crate) fn page_at(&self, segment: SegmentId, page: PageId, at: Lsn) -> Result<Page, SegmentError> {
        let down =
            || SegmentError::Damaged { what: "the page cannot be read because the node is down".into() };
        let node = self.node.clone().ok_or_else(down)?;
        let made = Rc::new(Cell::new(None));
        let tell = made.clone();
        self.host.executor.spawn(Box::pin(async move {
            tell.set(Some(node.page_at(segment, page, at).await));
        }));
        loop {
            self.host.executor.run();
            if let Some(made) = made.take() {
                return made;
            }
            if !self.disk.complete_one() {
                return Err(SegmentError::Damaged {
                    what: "the read is stuck although no disk operation is in flight".into(),
                });
            }
        }
    }
}

impl Drop for StorageNode {
    fn drop(&mut self) {
        // Break the reference cycle: tasks own the node, and the node owns the host that owns the tasks.
        self.node = None;
        self.host.kill();
    }
}

/// Describes any durable state that the node lost in a restart. `unheard` holds the log entries in flight at
/// the crash; a truncation or drop among them does not count as a loss.
fn lost_since(before: &Store, after: &Store, unheard: &[Entry]) -> Lost {
    for (id, slot) in before.segments() {
        let dropped = unheard.iter().any(|e| matches!(e, Entry::Dropped(segment) if segment == id));
        let Some(now) = after.segments().get(id) else {
            if dropped {
                continue;
            }
            return Some(format!("segment {id:?} is gone"));
        };
        let (was, is) = (slot.segment.state(), now.segment.state());
        let truncated = unheard.iter().any(|e| matches!(e, Entry::Truncations(segment, _) if segment == id));
        if is.epochs.volume < was.epochs.volume {
            return Some(format!("{id:?} regressed from {:?} to {:?}", was.epochs, is.epochs));
        }
        if !truncated && (is.scl < was.scl || is.highest < was.highest || is.truncations != was.truncations) {
            return Some(format!("{id:?} changed in the restart from {was:?} to {is:?}"));
        }
    }
    None
}
