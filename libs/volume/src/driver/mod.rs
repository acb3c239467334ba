//! The storage driver: one thread that owns the tracker, one connection per storage node, and the log retained for lagging
//! segments. Other threads send it messages, or read what it publishes in [`Shared`].
//!
//! | module | purpose |
//! | --- | --- |
//! | `state` | groups, members, nodes and connections; never waits |
//! | `opening` | performs the actions that [`crate::recovery`] requests |
//! | `repair` | restores a write quorum from a read quorum during an opening |
//! | `vouch` | tracks which restarted nodes are known to have forgotten nothing |
//! | `send` | rounds of batches and vectored writes |
//! | `slow` | logs slow rounds |
//! | `link` | one connection: handshake, frames and reconnection |
//! | `segments` | creates, opens and truncates segments in batches, by node |
//! | `join` | prepares a segment to receive new batches |
//! | `members` | follows and completes membership changes |
//! | `routes` | tells the [read lanes](crate::reads) which copies they can use |
//! | `lease` | renews the writer's lease |
//! | `confirm` | confirms that this writer is the newest, for reads without a lease |
//! | `archive` | asks storage nodes to archive their log |
//! | `commit_times` | sets the clock that stamps the log |
//! | `growth` | adds protection groups |
//! | `liveness` | log gaps, silent nodes, VDL updates and status |
//!
//! No borrow is held across an await: each step borrows the state, changes it and releases it. The clock, tasks, connections and
//! metadata service are accessed through traits ([`crate::host`], [`crate::directory`]).

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod archive;
mod commit_times;
mod confirm;
mod growth;
mod join;
mod lease;
mod link;
mod liveness;
mod members;
mod opening;
mod repair;
mod room;
mod routes;
mod segments;
mod send;
mod slow;
mod state;
mod vouch;

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use parking_lot::Mutex;
use sextant_meta::{LeaseGrant, PgInfo};
use sextant_node::statement;
use sextant_redo::compression::COMPRESS_BYTES_MIN;
use sextant_redo::{AzId, ClusterId, Geometry, Lsn, PgId, SegmentId, StatementId, VolumeEpoch, VolumeId};
use sextant_volume_interface::Lease;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use crate::commit::CommitQueue;
use crate::commit_clock::CommitClock;
use crate::directory::{Instance, MetadataService, from_meta};
use crate::hand_over::HandOver;
use crate::host::{Host, Moment, timeout};
use crate::limits::Limits;
use crate::log::Log;
use crate::lost::LossSignal;
use crate::outages::Outages;
use crate::past::PointInTimeReader;
use crate::reads::{ReadSetup, Reads};
use crate::recovery::{Outcome, Recovery, SegmentIndex};
use crate::renewer::DriverHeartbeat;
use crate::rounds::Rounds;
use crate::status::{GroupStatus, NodeStatus};
use crate::tracker::Tracker;
use crate::{Feed, Tuning, Volume, VolumeError};
use confirm::Confirmations;
pub(crate) use opening::Attempt;
use state::Core;

/// The interval between periodic checks.
const TICK: Duration = Duration::from_millis(200);
/// The number of ticks per second.
const SECOND_TICKS: u32 = 5;

/// The driver's startup configuration.
pub(crate) struct Setup {
    pub(crate) cluster: ClusterId,
    pub(crate) volume: VolumeId,
    pub(crate) name: String,
    pub(crate) geometry: Geometry,
    pub(crate) instance: Instance,
    pub(crate) lal: u64,
    /// For a follower volume: the LSN up to which appends must be allowed after opening, because the source's
    /// LSNs can jump ahead.
    pub(crate) reach: Lsn,
    pub(crate) tuning: Tuning,
    /// The source of the pages that a branch has not written itself.
    pub(crate) origin: Option<Arc<PointInTimeReader>>,
}

impl Setup {
    /// Returns the LSN after which the volume's own log begins: the branch point, or zero if the volume is
    /// not a branch.
    pub(crate) fn begins(&self) -> Lsn {
        self.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.point())
    }
}

/// The state of an open volume that the driver's thread shares with other threads.
pub(crate) struct Shared {
    pub(crate) log: Log,
    pub(crate) commits: CommitQueue,
    pub(crate) lost: Arc<LossSignal>,
    pub(crate) lease: Arc<Lease>,
    pub(crate) hand_over: Arc<HandOver>,
    pub(crate) members: Mutex<(Vec<GroupStatus>, Vec<NodeStatus>)>,
    /// The groups that were not at rest at the last tick.
    pub(crate) active: Mutex<Vec<usize>>,
    pub(crate) limits: Limits,
    pub(crate) feed: Arc<Feed>,
    pub(crate) rounds: Rounds,
    /// The page of the last read that failed.
    pub(crate) unreadable: Mutex<Option<sextant_redo::PageId>>,
    pub(crate) room: room::Room,
    vcl: AtomicU64,
    read_floor: AtomicU64,
    /// The Unix time in seconds at the last tick, or 0 while batches must not carry timestamps.
    second: AtomicU32,
    /// Whether batch timestamps are disabled; see [`Volume::set_batch_timestamps`].
    pub(crate) untimed: AtomicBool,
    /// The bound on loss between regions with which the volume was granted, until it is enforced.
    pub(crate) granted_rpo_ms: Mutex<Option<u64>>,
}

impl Shared {
    pub(crate) fn vcl(&self) -> Lsn {
        Lsn(self.vcl.load(SeqCst))
    }

    /// Returns the current Unix time in seconds, accurate to a few tenths, or 0 while timestamps are disabled.
    pub(crate) fn second(&self) -> u32 {
        if self.untimed.load(SeqCst) { 0 } else { self.second.load(SeqCst) }
    }

    pub(crate) fn read_floor(&self) -> Lsn {
        Lsn(self.read_floor.load(SeqCst))
    }

    pub(crate) fn set_read_floor(&self, lsn: Lsn) {
        self.read_floor.fetch_max(lsn.0, SeqCst);
    }
}

/// A request to the driver's thread.
pub(crate) enum Command {
    Grow {
        /// The statement that needs the space, if any.
        statement: Option<StatementId>,
        pg: PgId,
        reply: oneshot::Sender<Result<(), VolumeError>>,
    },
    /// Asks storage to confirm that no newer writer has opened the volume.
    Confirm { reply: oneshot::Sender<Result<(), VolumeError>> },
    /// Stops reading from the volume's origin, because the volume's own segments now have every page.
    ForgetOrigin { reply: oneshot::Sender<Result<(), VolumeError>> },
    /// Sets the engine's zone, within which log is not compressed.
    PreferZone(Option<AzId>),
    /// Stops immediately and releases the lease.
    Close { reply: oneshot::Sender<()> },
}

pub(crate) struct Driver {
    pub(crate) host: Rc<dyn Host>,
    pub(crate) directory: Rc<dyn MetadataService>,
    pub(crate) setup: Setup,
    /// The most recently granted epoch.
    pub(crate) epoch: Cell<VolumeEpoch>,
    pub(crate) core: RefCell<Core>,
    reads: Reads,
    /// Notified when a connection or a member changes.
    pub(crate) changed: Notify,
    pub(crate) lost: Arc<LossSignal>,
    pub(crate) lease: Arc<Lease>,
    pub(crate) hand_over: Arc<HandOver>,
    /// The heartbeat channel to the lease renewal thread.
    pulse: watch::Sender<DriverHeartbeat>,
    pub(crate) confirmations: RefCell<Confirmations>,
    /// The state shared with other threads. It is set once the volume is open.
    pub(crate) shared: OnceCell<Arc<Shared>>,
    pub(crate) growing: tokio::sync::Mutex<()>,
    /// The protection groups as listed in the latest lease grant. They are passed on to this writer's
    /// replicas.
    pub(crate) granted: RefCell<Vec<PgInfo>>,
    /// Whether a segment has reported a newer membership than the one in this opening's lease grant.
    pub(crate) outdated: Cell<bool>,
    /// The groups for which the metadata service lists a newer membership than this opening's lease grant.
    changed_groups: RefCell<Vec<usize>>,
    /// When an attempt to open the volume first had a quorum that it could not rely on.
    doubted_since: OnceCell<Moment>,
    /// Triggers an immediate membership refresh from the metadata service.
    pub(crate) ask_members: Notify,
    /// The copies that are not accepting log, and since when.
    pub(crate) outages: RefCell<Outages>,
    commit_clock: RefCell<CommitClock>,
}

impl Driver {
    /// Creates a driver without an epoch or connections.
    pub(crate) fn new(
        host: Rc<dyn Host>,
        directory: Rc<dyn MetadataService>,
        setup: Setup,
    ) -> Result<Rc<Driver>, VolumeError> {
        let lease = Arc::new(Lease::new(host.clock()));
        let (lost, (refuse, refusals)) = (Arc::<LossSignal>::default(), mpsc::unbounded_channel());
        let read_setup = ReadSetup {
            cluster: setup.cluster,
            volume: setup.volume,
            geometry: setup.geometry,
            tuning: setup.tuning.clone(),
            origin: setup.origin.clone(),
            lost: Arc::clone(&lost),
            refusals: Some(refuse),
        };
        let reads = match host.read_threads() {
            0 => Reads::on_host(read_setup, &host),
            count => Reads::on_threads(read_setup, count)?,
        };
        // The threshold shrinks with the batches, so that the simulator's small ones reach it.
        let core = RefCell::new(Core::new(COMPRESS_BYTES_MIN.min(setup.tuning.batch_bytes / 16)));
        let driver = Rc::new(Driver {
            host,
            directory,
            setup,
            epoch: Cell::new(VolumeEpoch(0)),
            core,
            reads,
            changed: Notify::new(),
            lost,
            lease,
            hand_over: Arc::default(),
            pulse: watch::Sender::default(),
            confirmations: RefCell::default(),
            shared: OnceCell::new(),
            growing: tokio::sync::Mutex::new(()),
            granted: RefCell::default(),
            outdated: Cell::new(false),
            changed_groups: RefCell::default(),
            doubted_since: OnceCell::new(),
            ask_members: Notify::new(),
            outages: RefCell::default(),
            commit_clock: RefCell::default(),
        });
        driver.host.spawn(Box::pin(Rc::clone(&driver).follow_refusals(refusals)));
        Ok(driver)
    }

    /// Starts an attempt to open the volume with the epoch and members of `grant`, which was requested at
    /// time `asked`. Connections from an earlier attempt are kept.
    pub(crate) fn begin_epoch(self: &Rc<Self>, grant: &LeaseGrant, asked: Moment) {
        let lease = Duration::from_millis(grant.lease_ms);
        self.lease.renewed(asked, lease);
        let is_first = self.epoch.replace(grant.epoch) == VolumeEpoch(0);
        self.notify_renewer(false);
        self.outdated.set(false);
        self.changed_groups.borrow_mut().clear();
        self.granted.replace(grant.volume.pgs.clone());
        {
            let mut core = self.core.borrow_mut();
            core.epoch = grant.epoch;
            core.clear_groups();
            for pg in &grant.volume.pgs {
                core.add_group(SegmentId { volume: self.setup.volume, pg: pg.pg }, pg);
            }
            core.follow_addresses(&grant.volume);
        }
        self.connect_members();
        if is_first {
            self.host.spawn(Box::pin(Rc::clone(self).keep_lease(asked, lease)));
            self.host.spawn(Box::pin(Rc::clone(self).follow_volume()));
        }
    }

    /// Starts a connection task for every node that hosts a member and has none yet.
    pub(crate) fn connect_members(self: &Rc<Self>) {
        let unlinked = self.core.borrow_mut().unlinked();
        for node in unlinked {
            self.host.spawn(Box::pin(Rc::clone(self).run_link(node)));
        }
        self.publish_nodes();
    }

    /// Creates the tracker and the log. From here on the volume accepts appends.
    fn begin_service(self: &Rc<Self>, recovery: &Recovery, outcome: &Outcome) {
        let setup = &self.setup;
        let vdl = outcome.points.vdl;
        let base = outcome.truncation_end();
        let log = Log::new(self.epoch.get(), setup.geometry, vdl, base, setup.lal, setup.tuning.batch_bytes);
        let mut tracker = Tracker::new(vdl);
        let mut core = self.core.borrow_mut();
        for (group, last) in core.groups.iter_mut().zip(&outcome.points.last) {
            group.last = *last;
            tracker.add_group(group.membership.quorums().clone(), group.members.len(), *last);
            log.add_group(group.segment, *last);
        }
        core.tracker = Some(tracker);
        core.ranges.clone_from(&outcome.ranges);
        let shared = Arc::new(Shared {
            unreadable: Mutex::default(),
            log,
            commits: CommitQueue::new(vdl),
            lost: Arc::clone(&self.lost),
            lease: Arc::clone(&self.lease),
            hand_over: Arc::clone(&self.hand_over),
            members: Mutex::default(),
            active: Mutex::default(),
            limits: Limits::new(self.host.clock()),
            rounds: Rounds::default(),
            room: room::Room::ample(),
            feed: Feed::new(
                (setup.cluster, setup.volume),
                self.epoch.get(),
                vdl,
                outcome.points.last.clone(),
                self.host.clock(),
            ),
            vcl: AtomicU64::new(vdl.0),
            read_floor: AtomicU64::new(0),
            second: AtomicU32::new(0),
            untimed: AtomicBool::new(false),
            granted_rpo_ms: Mutex::default(),
        });
        shared.feed.set_members(&self.granted.borrow());
        let _ = self.shared.set(shared);
        let places: Vec<SegmentIndex> = (0..core.nodes.len()).flat_map(|node| core.places_on(node)).collect();
        let mut lagging = Vec::new();
        for at in places {
            let done = recovery.state(at).filter(|s| s.truncations == outcome.ranges);
            let connected = core.nodes[core.node_of(at)].is_ready();
            // A node that has reconnected since it was opened may run on another folder.
            let is_open =
                core.groups[at.group].members[at.member].opened_on == core.nodes[core.node_of(at)].generation;
            let live = connected && is_open && done.is_some_and(|state| core.go_live(at, state.scl));
            if connected && !live {
                lagging.push(at);
            }
        }
        drop(core);
        self.spawn_joins(lagging);
        self.host.spawn(Box::pin(Rc::clone(self).archive_on_demand()));
        self.tick(false);
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.shared.get().is_some()
    }

    /// Returns the engine's handle, which sends its requests to `commands`. The volume must be open.
    pub(crate) fn volume(&self, commands: mpsc::UnboundedSender<Command>) -> Volume {
        let shared = Arc::clone(self.shared.get().expect("the volume is open"));
        let Setup { volume, name, geometry, .. } = &self.setup;
        Volume {
            shared,
            commands,
            reads: self.reads.clone(),
            id: *volume,
            name: name.clone(),
            epoch: self.epoch.get(),
            geometry: *geometry,
            origin: self.setup.origin.clone(),
        }
    }

    /// Serves requests until the handle is dropped or closed, or the volume is lost.
    pub(crate) async fn serve(self: &Rc<Self>, commands: &mut mpsc::UnboundedReceiver<Command>) {
        let Some(shared) = self.shared.get().cloned() else { return };
        let mut lost = std::pin::pin!(self.lost.wait());
        let mut tick = self.host.tick(TICK);
        let mut ticks = 0u32;
        loop {
            let due = self.core.borrow().round_due;
            // Poll the log last: under load it is always ready and would starve the other `select!` branches.
            tokio::select! {
                biased;
                _ = &mut lost => return self.tick(false),
                () = &mut tick => {
                    tick = self.host.tick(TICK);
                    ticks = ticks.wrapping_add(1);
                    self.tick(ticks.is_multiple_of(SECOND_TICKS));
                }
                command = commands.recv() => match command {
                    Some(Command::Close { reply }) => return self.close(reply).await,
                    Some(command) => self.start(command),
                    None => return,
                },
                () = self.reached(due) => self.send_round(),
                () = shared.log.sender_woken() => self.send_round(),
            }
        }
    }

    fn start(self: &Rc<Self>, command: Command) {
        let driver = Rc::clone(self);
        self.host.spawn(Box::pin(async move {
            // `send` fails only if the caller has stopped waiting.
            match command {
                Command::Grow { statement, pg, reply } => {
                    drop(reply.send(statement::with_statement_id(statement, driver.grow(pg)).await));
                }
                Command::Confirm { reply } => driver.confirm_epoch(reply).await,
                Command::ForgetOrigin { reply } => drop(reply.send(driver.forget_origin().await)),
                Command::PreferZone(zone) => driver.core.borrow_mut().own_zone = zone,
                Command::Close { reply } => drop(reply.send(())),
            }
        }));
    }

    async fn forget_origin(&self) -> Result<(), VolumeError> {
        let epoch = self.epoch.get();
        let told = self.directory.forget_origin(self.setup.volume, epoch).await;
        told.map(drop).map_err(|error| from_meta(&error, epoch))
    }

    async fn close(&self, reply: oneshot::Sender<()>) {
        self.lose(VolumeError::Closed);
        let setup = &self.setup;
        let successor = self.hand_over.successor();
        let release = self.directory.release(setup.volume, &setup.instance, self.epoch.get(), successor);
        match timeout(&*self.host, setup.tuning.call_timeout, release).await {
            Some(Ok(())) => {}
            Some(Err(error)) => tracing::warn!(%error, "cannot release the lease; it will expire by itself"),
            None => tracing::warn!("releasing the lease timed out; it will expire by itself"),
        }
        let _ = reply.send(());
    }

    /// Publishes the VCL and VDL after acknowledgements, which wakes commits, and sends any accumulated log.
    pub(crate) fn publish_points(self: &Rc<Self>) {
        let Some(shared) = self.shared.get() else { return };
        let (vcl, vdl) = {
            let mut core = self.core.borrow_mut();
            let Some(tracker) = core.tracker.as_ref().filter(|_| !core.stopped) else { return };
            let (vcl, vdl) = (tracker.vcl(), tracker.vdl());
            if let Some(last) = core.round_in_flight.take_if(|last| *last <= vcl) {
                let took = core.commits.end(self.host.now(), shared.log.gathered().waiting);
                core.log_round_duration(last, took, &shared.rounds);
                shared.log.set_busy(false);
            }
            (vcl, vdl)
        };
        self.publish_routes();
        shared.vcl.fetch_max(vcl.0, SeqCst);
        if vdl > shared.commits.vdl() {
            shared.feed.advance_vdl(vdl);
            shared.commits.advance(vdl);
            shared.log.quota.advance(vdl);
        }
        self.send_round();
        if self.core.borrow().round_due.is_some() {
            // Wake `serve` so that it sets a timer for the next round. It set none before, because a round
            // was still in flight.
            shared.log.wake_sender();
        }
    }

    /// Marks the volume as lost or closed. Nothing more is sent, and all waiters get the error.
    pub(crate) fn lose(&self, error: VolumeError) {
        if self.lost.reason().is_some() {
            return;
        }
        if error != VolumeError::Closed {
            tracing::error!(%error, "this instance has lost access to the volume and must stop");
        }
        let mut core = self.core.borrow_mut();
        core.stopped = true;
        for link in core.nodes.iter_mut().filter_map(|n| n.link.as_mut()) {
            link.out.clear();
            link.broken = true;
            link.want_write.notify_one();
        }
        drop(core);
        if let Some(shared) = self.shared.get() {
            shared.log.quota.fail(&error);
            shared.commits.fail(&error);
        }
        self.lost.set(error);
        self.changed.notify_waiters();
    }

    fn since(&self, started: Moment) -> Duration {
        self.host.now().saturating_sub(started)
    }

    /// Resolves at time `at`, or never if it is `None`.
    async fn reached(&self, at: Option<Moment>) {
        match at {
            Some(at) => self.host.sleep(at.saturating_sub(self.host.now())).await,
            None => std::future::pending().await,
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        // After a panic or a host shutdown, callers must not wait forever.
        self.lost.set(VolumeError::Closed);
    }
}
