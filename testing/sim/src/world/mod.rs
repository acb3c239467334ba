//! The simulated world of a run, which dispatches events, delivers messages and checks invariants.
//!
//! | module | purpose |
//! | --- | --- |
//! | `nodes` | starting, running and stopping storage nodes |
//! | `writers` | starting writers and delivering their messages |
//! | `network` | delay, loss, duplication and partitions |
//! | `links` | the writers' connections, which are ordered until they break |
//! | `replicas` | read replicas and their log streams |
//! | `faults` | the kinds of faults, their limits, and ending them |
//! | `disasters`, `leader` | permanent losses and rollbacks, and the metadata leader's response |
//! | `truth` | checking the health rules against what clients experience |
//! | `checks` | checking writer events against the model and invariants |
//! | `volume_record` | the record of each volume |
//! | `history` | driving the archive |
//! | `wall_clocks` | wrong wall clocks, and checking commit times |
//! | `past` | checking archived pages against the model |
//! | `branches` | the operator's restores, clones, rewinds and followers |
//! | `replace` | the operator's member replacements |
//! | `phases` | the phases of a run: faults, healing, convergence and final verification |
//! | `stage` | the conditions and actions available to scenarios |

mod branches;
mod checks;
mod disasters;
mod faults;
mod history;
mod leader;
mod links;
mod network;
mod nodes;
mod past;
mod phases;
mod replace;
mod replicas;
mod spread;
mod stage;
mod truth;
mod volume_record;
mod wall_clocks;
mod writers;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::time::Duration;

pub(crate) use branches::{BranchPoint, BranchRequest};
use disasters::Disasters;
use links::{Direction, Link};
use network::{MetaCut, Network, Requester};
use phases::Phase;
use replicas::Following;
use sextant_meta::MetaError;
use sextant_meta::state::COPIES_PER_AZ;
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Geometry, Lsn, NodeId, VolumeId};
use sextant_volume::follow::ToReplica;
use sextant_volume::progress::ProgressWatch;
use stage::ScriptState;
use truth::HealthWatch;
use volume_record::{BranchBase, VolumeRecord};

use crate::archive::SimArchive;
use crate::clock::Clock;
use crate::disk::DiskFaultRates;
use crate::invariants::i02_points::DurabilityPoints;
use crate::invariants::{CheckResult, Violation};
use crate::meta::{Meta, MetaCall, MetaReply};
use crate::mutant::Mutant;
use crate::node::{NodeOut, StorageNode};
use crate::profile::{ARCHIVES, DISASTERS, Profile, REPLICAS};
use crate::rng::Rng;
use crate::scenario::{Scenario, Step};
use crate::schedule::{EventQueue, MS, SECOND, Time};
use crate::stats::Stats;
use crate::writer::{Timer, Writer, WriterOutput};

/// An invariant violation and the time at which it was detected.
#[derive(Debug, Clone)]
pub struct Failure {
    /// The violated invariant.
    pub violation: Violation,
    /// The virtual time of the violation.
    pub at: Time,
}

/// The result of a seed or scenario.
#[derive(Debug, Clone)]
pub struct RunResult {
    /// The run's statistics.
    pub stats: Stats,
    /// A hash of all events, which is compared between runs to check determinism.
    pub hash: u64,
    /// The failure that ended the run, if any.
    pub failure: Option<Failure>,
    /// The last events, when traced.
    pub trace: Vec<String>,
}

#[expect(clippy::large_enum_variant, reason = "few events are queued at a time")]
enum Event {
    ToNode { asker: usize, node: usize, id: u64, request: Request },
    ToAsker { asker: usize, node: usize, id: u64, reply: Reply },
    Dial { writer: usize, link: u64, node: usize },
    Dialed { writer: usize, link: u64, accepted: bool },
    Arrive { link: u64, direction: Direction },
    ToMeta { writer: usize, id: u64, request: MetaCall },
    FromMeta { writer: usize, id: u64, reply: Result<MetaReply, MetaError> },
    Node { node: usize, life: u64, number: u64 },
    Start { node: usize },
    Alarm { writer: usize, timer: Timer },
    Follow { replica: usize },
    News { replica: usize, life: u64, news: ToReplica },
    Supervise,
    Fault,
    Replace,
    EndCut(u64),
    EndClog(usize),
    EndSlow(usize),
    EndFull(usize),
    EndPause,
    MetaBack,
    EndMetaCut,
    EndDeposed,
    EndStandstill(Clocked),
    Heal,
    Look,
}

/// Identifies a process whose clock can be manipulated.
#[derive(Debug, Clone, Copy)]
enum Clocked {
    Meta(usize),
    Writer(usize),
}

/// A writer process and the state that the checks track for it.
struct Process {
    writer: Writer,
    clock: Clock,
    points: DurabilityPoints,
    last_ack: Lsn,
    /// The volume's name at the time when this writer first acquired its lease.
    granted: String,
    /// The arrival times of statements that wait for confirmation that this writer is the newest.
    statements: BTreeMap<u64, Time>,
    progress: ProgressWatch,
}

impl Process {
    fn new(writer: Writer, clock: Clock) -> Process {
        let (points, statements) = (DurabilityPoints::default(), BTreeMap::new());
        Process {
            writer,
            clock,
            points,
            last_ack: Lsn::ZERO,
            granted: String::new(),
            statements,
            progress: ProgressWatch::default(),
        }
    }
}

pub(crate) struct World {
    schedule: EventQueue<Event>,
    rng: Rng,
    /// The random stream for member replacements.
    operator: Rng,
    /// The random stream for replica events.
    followers: Rng,
    following: Vec<Following>,
    /// The random stream for archive events and for choosing past points to verify.
    archivist: Rng,
    archive: Option<Rc<SimArchive>>,
    /// The record of every volume created in the run.
    lines: BTreeMap<VolumeId, VolumeRecord>,
    /// The operator's pending request, and the LSN that the archive must reach for it.
    wish: Option<(BranchRequest, Lsn)>,
    /// The volume that the last rewind replaced.
    left: Option<VolumeId>,
    /// A pending request to reopen a follower volume: the writer's instance, and the highest LSN that it must
    /// be able to append afterwards.
    again: Option<(usize, Lsn)>,
    script: Option<fn() -> Vec<Step>>,
    profile: Profile,
    mutant: Option<Mutant>,
    nodes: Vec<StorageNode>,
    meta: Meta,
    meta_away: bool,
    /// Whether the next grant is applied but its response lost.
    lose_grant: bool,
    /// The number of further responses after which the recovering writer is killed.
    opening_dies: Option<u64>,
    stage: ScriptState,
    disasters: Disasters,
    health: HealthWatch,
    /// The time of each node's last heartbeat.
    heartbeats: BTreeMap<usize, Duration>,
    /// The leader's rebalancer, once it has started.
    rebalancer: Option<sextant_meta::rebalance::Rebalancer>,
    /// Running writers by number; numbers are not reused.
    writers: BTreeMap<usize, Process>,
    next_writer: usize,
    /// The number of the writer that is expected to serve the volume under test.
    current: usize,
    network: Network,
    /// Connections of writers, by number.
    links: BTreeMap<u64, Link>,
    phase: Phase,
    /// The node whose disk may be faulty.
    faulty_node: usize,
    stats: Stats,
    hash: u64,
    last_ack: Time,
    /// The send time and target volume of each metadata request, by writer and request ID.
    asked: BTreeMap<(usize, u64), (Time, Option<VolumeId>)>,
    /// Events held back for paused processes.
    held: Vec<Event>,
    /// Whether a clock has jumped or stopped, after which leases prove nothing.
    clocks_differ: bool,
    /// The number of pages that the final verification has yet to read.
    pages_left: u64,
    tracing: bool,
    trace: Vec<String>,
    outs: Vec<WriterOutput>,
    node_outs: Vec<NodeOut>,
}

/// The maximum number of events per run. A run that exceeds it fails.
const EVENTS_MAX: u64 = 2_000_000;
/// The maximum number of trace lines retained.
const TRACE_LINES: usize = 4_000;

/// Runs a seed.
#[must_use]
pub fn run(seed: u64, mutant: Option<Mutant>, tracing: bool) -> RunResult {
    let mut rng = Rng::new(seed);
    let profile = Profile::of_seed(seed, &mut rng);
    run_with_restore(World::new(seed, rng, profile, mutant, tracing, None))
}

/// The name that is reported as the violated invariant when a run panics.
const PANIC: &str = "panic";

impl RunResult {
    /// Returns the invariant that detected the injected bug, if any. A panic does not count as detection,
    /// because it may come from the injection code.
    #[must_use]
    pub fn violated_invariant(&self) -> Option<&'static str> {
        self.failure
            .as_ref()
            .map(|failure| failure.violation.invariant)
            .filter(|invariant| *invariant != PANIC)
    }
}

/// Plays a scenario.
#[must_use]
pub fn run_scenario(scenario: &Scenario, mutant: Option<Mutant>, tracing: bool) -> RunResult {
    let mut profile = Profile::quiet();
    (scenario.profile)(&mut profile);
    let mut world = World::new(0, Rng::new(0), profile, mutant, tracing, None);
    world.stage.steps = (scenario.steps)().into();
    world.script = Some(scenario.steps);
    run_with_restore(world)
}

/// Runs the world to its end and then, if the profile has a restore, runs the restored volume to its end.
fn run_with_restore(world: World) -> RunResult {
    let (found, world) = to_end(world);
    if world.profile.restores && found.failure.is_none() { world.restored(found) } else { found }
}

fn to_end(mut world: World) -> (RunResult, World) {
    let result = catch_unwind(AssertUnwindSafe(|| world.run_to_end()));
    let violation = result.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Err(Violation { invariant: PANIC, what: text.unwrap_or_default() })
    });
    world.finish_stats();
    let at = world.schedule.now();
    let failure = violation.err().map(|violation| Failure { violation, at });
    let (stats, trace) = (world.stats.clone(), std::mem::take(&mut world.trace));
    (RunResult { stats, hash: world.hash, failure, trace }, world)
}

impl World {
    fn new(
        seed: u64,
        mut rng: Rng,
        profile: Profile,
        mutant: Option<Mutant>,
        tracing: bool,
        restored: Option<(BranchBase, Rc<SimArchive>)>,
    ) -> World {
        let geometry = Geometry { pages_per_pg: profile.pages_per_pg };
        let clocks = std::array::from_fn(|_| Clock::ahead(rng.below(SECOND)));
        let shape = (geometry, profile.segments);
        let (ground, before) = restored.unzip();
        let origin = ground.as_ref().map(|ground| ground.origin.clone());
        let meta = Meta::new(profile.nodes_per_az, shape, clocks, mutant, origin);
        let lines = BTreeMap::from([(
            meta.volume,
            ground.map_or_else(VolumeRecord::default, VolumeRecord::for_branch),
        )]);
        let archive = profile.archive.then(|| SimArchive::new(profile.calendar, mutant, before));
        let mut node = |id: &NodeId| StorageNode::new(*id, &profile, rng.fork(), mutant, archive.clone());
        let nodes: Vec<StorageNode> = meta.nodes.iter().map(&mut node).collect();
        let liar = rng.index(nodes.len());
        let mut world = World {
            schedule: EventQueue::default(),
            network: Network::new(&profile),
            links: BTreeMap::new(),
            rng,
            operator: Rng::new(!seed),
            followers: Rng::new(!seed ^ REPLICAS),
            following: Vec::new(),
            archivist: Rng::new(!seed ^ ARCHIVES),
            archive,
            lines,
            wish: None,
            left: None,
            again: None,
            script: None,
            mutant,
            nodes,
            meta,
            meta_away: false,
            lose_grant: false,
            opening_dies: None,
            stage: ScriptState::default(),
            disasters: Disasters::new(Rng::new(!seed ^ DISASTERS)),
            health: HealthWatch::default(),
            heartbeats: BTreeMap::new(),
            rebalancer: None,
            writers: BTreeMap::new(),
            next_writer: 0,
            current: 0,
            phase: Phase::Faults,
            faulty_node: liar,
            stats: Stats { seeds: 1, ..Stats::default() },
            hash: seed,
            last_ack: 0,
            asked: BTreeMap::new(),
            held: Vec::new(),
            clocks_differ: false,
            pages_left: 0,
            tracing,
            trace: Vec::new(),
            outs: Vec::new(),
            node_outs: Vec::new(),
            profile,
        };
        world.begin();
        world
    }

    fn begin(&mut self) {
        self.nodes[self.faulty_node].disk.set_fault_rates(DiskFaultRates {
            lost_writes_ppm: self.profile.lost_writes_ppm,
            misdirected_ppm: self.profile.misdirected_ppm,
            ..self.profile.reliability
        });
        for node in 0..self.nodes.len() {
            let mut out = std::mem::take(&mut self.node_outs);
            self.nodes[node].run(&mut out);
            self.node_outs = out;
            self.perform_node(node).expect("starting a node cannot violate an invariant");
        }
        self.note(|world| format!("{:?}", world.profile));
        self.start_writer(0);
        (0..self.profile.replicas).for_each(|_| self.start_replica());
        self.schedule.schedule_after(100 * MS, Event::Supervise);
        if !self.profile.faults.is_empty() {
            self.schedule.schedule_after(500 * MS, Event::Fault);
        }
        if self.profile.replacements && self.profile.nodes_per_az > COPIES_PER_AZ {
            self.schedule.schedule_after(700 * MS, Event::Replace);
        }
        self.schedule.schedule_after(self.profile.fault_time, Event::Heal);
    }

    fn note(&mut self, line: impl FnOnce(&World) -> String) {
        if self.tracing {
            let line = format!("{:>10} {}", self.schedule.now(), line(self));
            if self.trace.len() == TRACE_LINES {
                self.trace.drain(..TRACE_LINES / 2);
            }
            self.trace.push(line);
        }
    }

    fn mix(&mut self, value: u64) {
        self.hash = (self.hash ^ value).wrapping_mul(0x0000_0100_0000_01b3).rotate_left(23);
    }

    fn run_to_end(&mut self) -> CheckResult {
        while let Some(event) = self.schedule.pop() {
            self.stats.events += 1;
            if self.stats.events > EVENTS_MAX {
                let what = format!("the run did not finish within {EVENTS_MAX} events");
                return Err(Violation { invariant: "I11", what });
            }
            self.mix(self.schedule.now());
            self.dispatch(event)?;
            self.follow_script();
            if self.phase == Phase::Over {
                return Ok(());
            }
        }
        Err(Violation {
            invariant: "I11",
            what: "the event queue is empty before the run has finished".into(),
        })
    }

    /// Whether the event's target process is paused.
    fn is_held(&self, event: &Event) -> bool {
        let writer_resumes = |writer| self.writers.get(writer).map(|process| process.writer.resume_at);
        let resumes = match event {
            Event::ToNode { node, .. } | Event::Node { node, .. } | Event::ToAsker { asker: node, .. } => {
                Some(self.nodes[*node].resume_at)
            }
            Event::Dialed { writer, .. }
            | Event::FromMeta { writer, .. }
            | Event::Alarm { writer, .. }
            | Event::News { replica: writer, .. } => writer_resumes(writer),
            Event::Arrive { link, direction } => match (self.links.get(link), direction) {
                (Some(link), Direction::ToNode) => Some(self.nodes[link.node].resume_at),
                (Some(link), Direction::ToWriter) => writer_resumes(&link.writer),
                (None, _) => None,
            },
            _ => None,
        };
        resumes.is_some_and(|at| at > self.schedule.now())
    }

    fn dispatch(&mut self, event: Event) -> CheckResult {
        if self.is_held(&event) {
            self.held.push(event);
            return Ok(());
        }
        match event {
            Event::ToNode { asker, node, id, request } => {
                self.deliver(Requester::Node(asker), node, id, request)
            }
            Event::ToAsker { asker, node, id, reply } => self.answer(asker, node, id, reply),
            Event::Node { node, life, number } => self.node_event(node, life, number),
            Event::Dial { writer, link, node } => self.on_dial(writer, link, node),
            Event::Dialed { writer, link, accepted } => {
                self.with_writer(writer, |w, _, _, _| w.on_dialed(link, accepted))
            }
            Event::Arrive { link, direction } => self.on_arrival(link, direction),
            Event::ToMeta { writer, id, request } => self.ask_meta(writer, id, &request),
            Event::FromMeta { writer, id, reply } => {
                self.note(|_| format!("writer {writer} <- meta #{id} {:?}", reply.as_ref().err()));
                self.check_meta_reply(writer, id, &reply)?;
                self.with_writer(writer, |w, _, _, _| w.on_meta(id, reply))
            }
            Event::Alarm { writer, timer } => {
                self.with_writer(writer, |w, now, model, out| w.on_timer(now, timer, model, out))
            }
            Event::Follow { replica } => self.follow(replica),
            Event::News { replica, life, news } => self.on_news(replica, life, news),
            Event::Start { node } => self.start_node(node),
            Event::Supervise => self.supervise(),
            Event::Fault => self.fault(),
            Event::Replace => self.replace(),
            Event::EndCut(cut) => {
                self.network.end_cut(cut);
                Ok(())
            }
            Event::EndClog(node) => {
                self.network.clogged.remove(&node);
                Ok(())
            }
            Event::EndSlow(node) => {
                self.nodes[node].slow = 1;
                Ok(())
            }
            Event::EndFull(node) => {
                self.nodes[node].disk.set_full(false);
                Ok(())
            }
            Event::MetaBack => {
                self.meta_away = false;
                Ok(())
            }
            Event::EndMetaCut => {
                self.network.meta_cut = MetaCut::default();
                Ok(())
            }
            Event::EndDeposed => {
                self.meta.end_deposed();
                Ok(())
            }
            Event::EndStandstill(process) => {
                let now = self.schedule.now();
                if let Some(clock) = self.clock(process) {
                    clock.run(now);
                }
                Ok(())
            }
            Event::EndPause => {
                self.release();
                Ok(())
            }
            Event::Heal => self.heal(),
            Event::Look => self.check_convergence(),
        }
    }
}
