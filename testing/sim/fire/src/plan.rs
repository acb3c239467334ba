//! Chooses the next fault from a seed, within the limits that the cluster must tolerate.
//!
//! Invariants ([`ImpairedProcesses::can_inject`]): at most two of six storage nodes are impaired while commits must continue, or three when
//! only durability is checked. At most one of three metadata members is impaired, and the engine has one fault at a time. A node
//! counts as impaired from the start of the fault until it has caught up with its peers. All processes may be killed at once only
//! when nothing is impaired.
//!
//! The plan is deterministic, but the actual timing depends on the machine. A seed therefore repeats the kinds of faults, not the
//! exact run.

use std::fmt;
use std::time::Duration;

use sextant_sim::rng::Rng;

use crate::cluster::{META_MEMBER_COUNT, SMALL_DISK_NODE, STORAGE_NODE_COUNT};
use crate::proxy::{BlockedDirection, Fault};

/// The maximum number of storage nodes that may be impaired while commits must continue.
pub const IMPAIRED_NODES_MAX: usize = 2;

/// A fault to inject, with its targets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InjectedFault {
    /// Kills these storage nodes together with SIGKILL, and restarts them when the fault ends.
    KillNodes(Vec<usize>),
    /// Pauses a storage node with SIGSTOP, and sends SIGCONT when the fault ends.
    PauseNode(usize),
    /// A fault of the link to a storage node.
    NodeLink(usize, Fault),
    /// Fills the disk of [`SMALL_DISK_NODE`] until the node rejects log writes, then frees the space.
    FullDisk,
    /// SIGKILL of a metadata member.
    KillMeta(usize),
    /// SIGSTOP of a metadata member.
    PauseMeta(usize),
    /// A fault of the link to a metadata member.
    MetaLink(usize, Fault),
    /// SIGKILL of the engine.
    KillEngine,
    /// Pauses the engine with SIGSTOP until another engine has taken over, then sends SIGCONT. The old engine must exit as fenced.
    ReplaceEngine,
    /// SIGKILL of every process at once.
    KillEverything,
}

/// A randomly chosen fault and its duration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedFault {
    /// The fault to inject.
    pub strike: InjectedFault,
    /// The minimum duration of the fault.
    pub lasts: Duration,
}

/// The processes that are currently affected by a fault or still recovering from one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ImpairedProcesses {
    /// Whether each storage node is impaired.
    pub nodes: [bool; STORAGE_NODE_COUNT],
    /// Whether each metadata member is impaired.
    pub meta: [bool; META_MEMBER_COUNT],
    /// Whether the engine is impaired.
    pub engine: bool,
}

impl ImpairedProcesses {
    /// Returns the number of impaired storage nodes.
    #[must_use]
    pub fn impaired_node_count(&self) -> usize {
        self.nodes.iter().filter(|impaired| **impaired).count()
    }

    /// Whether no process is impaired.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        *self == ImpairedProcesses::default()
    }

    /// Whether `strike` can be injected now without exceeding the tolerated faults.
    #[must_use]
    pub fn can_inject(&self, strike: &InjectedFault) -> bool {
        let nodes = |more: usize| self.impaired_node_count() + more <= IMPAIRED_NODES_MAX;
        let member = |member: usize| {
            let others = self.meta.iter().enumerate().any(|(other, down)| *down && other != member);
            !others && !self.meta[member]
        };
        match strike {
            // Losing a zone and one more node blocks commits but loses no data. It is allowed only in a healthy cluster.
            InjectedFault::KillNodes(victims) if victims.len() == 3 => self.is_healthy(),
            InjectedFault::KillNodes(victims) => {
                nodes(victims.len()) && victims.iter().all(|victim| !self.nodes[*victim])
            }
            InjectedFault::PauseNode(victim) | InjectedFault::NodeLink(victim, _) => {
                nodes(1) && !self.nodes[*victim]
            }
            InjectedFault::FullDisk => self.impaired_node_count() == 0 && !self.engine,
            InjectedFault::KillMeta(victim)
            | InjectedFault::PauseMeta(victim)
            | InjectedFault::MetaLink(victim, _) => member(*victim),
            InjectedFault::KillEngine | InjectedFault::ReplaceEngine => !self.engine,
            InjectedFault::KillEverything => self.is_healthy(),
        }
    }
}

/// A seeded generator of faults.
#[derive(Debug)]
pub struct FaultGenerator {
    rng: Rng,
    full_disk: bool,
}

impl FaultGenerator {
    /// Creates the plan for `seed`. `full_disk` specifies whether the small disk is available.
    #[must_use]
    pub fn new(seed: u64, full_disk: bool) -> FaultGenerator {
        FaultGenerator { rng: Rng::new(seed), full_disk }
    }

    /// Returns a random delay before the next fault.
    pub fn next_delay(&mut self) -> Duration {
        Duration::from_millis(self.rng.between(200, 1500))
    }

    /// Chooses a random fault. Returns `None` if that fault is not allowed now.
    pub fn next_fault(&mut self, now: &ImpairedProcesses) -> Option<PlannedFault> {
        let drawn = self.random_fault();
        let there = self.full_disk || !drawn.strike.needs_small_disk();
        (there && now.can_inject(&drawn.strike)).then_some(drawn)
    }

    fn random_fault(&mut self) -> PlannedFault {
        let node = self.rng.index(STORAGE_NODE_COUNT);
        let member = self.rng.index(META_MEMBER_COUNT);
        let (strike, (shortest, longest)) = match self.rng.below(100) {
            0..22 => (InjectedFault::KillNodes(vec![node]), (0, 2_000)),
            22..29 => (InjectedFault::KillNodes(zone(node).to_vec()), (500, 4_000)),
            29..32 => (InjectedFault::KillNodes(zone_and_one_more(node, &mut self.rng)), (500, 2_000)),
            32..42 => (InjectedFault::PauseNode(node), (100, 8_000)),
            42..66 => (InjectedFault::NodeLink(node, self.link_fault()), (1_000, 6_000)),
            66..72 => (InjectedFault::KillMeta(member), (0, 3_000)),
            72..75 => (InjectedFault::PauseMeta(member), (100, 5_000)),
            75..81 => (InjectedFault::MetaLink(member, self.link_fault()), (1_000, 6_000)),
            81..90 => (InjectedFault::KillEngine, (0, 1_000)),
            90..94 => (InjectedFault::ReplaceEngine, (0, 2_000)),
            94..97 => (InjectedFault::FullDisk, (500, 2_000)),
            _ => (InjectedFault::KillEverything, (0, 500)),
        };
        PlannedFault { strike, lasts: Duration::from_millis(self.rng.between(shortest, longest)) }
    }

    fn link_fault(&mut self) -> Fault {
        let millis = Duration::from_millis;
        match self.rng.below(7) {
            0 => Fault::Delay { mean: millis(self.rng.between(1, 100)) },
            1 => Fault::Loss {
                percent: self.rng.between(1, 30) as u8,
                stall: millis(self.rng.between(200, 2_000)),
            },
            2 => Fault::HalfOpen(*pick(
                &mut self.rng,
                &[BlockedDirection::ToTarget, BlockedDirection::FromTarget],
            )),
            3 => Fault::HalfOpen(BlockedDirection::Both),
            4 => Fault::Slow { bytes_per_second: self.rng.between(5_000, 200_000) },
            5 => Fault::Reset,
            _ => Fault::Corrupt { every_bytes: self.rng.between(10_000, 200_000) },
        }
    }
}

/// Returns the fixed faults that start every run, so that even a short run covers each main kind.
#[must_use]
pub fn initial_faults() -> Vec<PlannedFault> {
    let drawn = |strike, millis| PlannedFault { strike, lasts: Duration::from_millis(millis) };
    vec![
        drawn(InjectedFault::KillNodes(vec![2]), 300),
        drawn(InjectedFault::NodeLink(0, Fault::Corrupt { every_bytes: 30_000 }), 1_500),
        drawn(InjectedFault::FullDisk, 500),
        drawn(InjectedFault::ReplaceEngine, 300),
        drawn(InjectedFault::KillEverything, 0),
        drawn(InjectedFault::KillMeta(0), 500),
    ]
}

fn zone(node: usize) -> [usize; 2] {
    [node / 2 * 2, node / 2 * 2 + 1]
}

pub(crate) fn zone_and_one_more(node: usize, rng: &mut Rng) -> Vec<usize> {
    let zone = zone(node);
    let others: Vec<usize> = (0..STORAGE_NODE_COUNT).filter(|other| !zone.contains(other)).collect();
    vec![zone[0], zone[1], *pick(rng, &others)]
}

fn pick<'a, T>(rng: &mut Rng, all: &'a [T]) -> &'a T {
    &all[rng.index(all.len())]
}

impl InjectedFault {
    /// Returns the label under which the report counts this fault.
    #[must_use]
    pub fn kind(&self) -> String {
        match self {
            InjectedFault::KillNodes(victims) if victims.len() == 1 => "node killed".to_owned(),
            InjectedFault::KillNodes(victims) if victims.len() == 2 => "zone killed".to_owned(),
            InjectedFault::KillNodes(_) => "zone and one node killed".to_owned(),
            InjectedFault::PauseNode(_) => "node paused".to_owned(),
            InjectedFault::NodeLink(_, fault) => format!("node link {}", fault.kind()),
            InjectedFault::FullDisk => "disk filled".to_owned(),
            InjectedFault::KillMeta(_) => "metadata member killed".to_owned(),
            InjectedFault::PauseMeta(_) => "metadata member paused".to_owned(),
            InjectedFault::MetaLink(_, fault) => format!("metadata link {}", fault.kind()),
            InjectedFault::KillEngine => "engine killed".to_owned(),
            InjectedFault::ReplaceEngine => "engine paused and replaced".to_owned(),
            InjectedFault::KillEverything => "everything killed".to_owned(),
        }
    }

    /// Whether the fault needs the small disk.
    #[must_use]
    pub fn needs_small_disk(&self) -> bool {
        *self == InjectedFault::FullDisk
    }

    /// Sets the fault's targets to `impaired` in `now`.
    pub fn set_targets_impaired(&self, now: &mut ImpairedProcesses, impaired: bool) {
        match self {
            InjectedFault::KillNodes(victims) => {
                victims.iter().for_each(|victim| now.nodes[*victim] = impaired)
            }
            InjectedFault::PauseNode(victim) | InjectedFault::NodeLink(victim, _) => {
                now.nodes[*victim] = impaired
            }
            InjectedFault::FullDisk => now.nodes[SMALL_DISK_NODE] = impaired,
            InjectedFault::KillMeta(victim)
            | InjectedFault::PauseMeta(victim)
            | InjectedFault::MetaLink(victim, _) => {
                now.meta[*victim] = impaired;
            }
            InjectedFault::KillEngine | InjectedFault::ReplaceEngine => now.engine = impaired,
            InjectedFault::KillEverything => {}
        }
    }
}

impl fmt::Display for InjectedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InjectedFault::KillNodes(victims) => {
                let names: Vec<String> = victims.iter().map(|victim| (victim + 1).to_string()).collect();
                write!(f, "{}: {}", self.kind(), names.join(", "))
            }
            InjectedFault::PauseNode(victim)
            | InjectedFault::KillMeta(victim)
            | InjectedFault::PauseMeta(victim) => {
                write!(f, "{}: {}", self.kind(), victim + 1)
            }
            InjectedFault::NodeLink(victim, fault) => write!(f, "link to node {}: {fault}", victim + 1),
            InjectedFault::MetaLink(victim, fault) => {
                write!(f, "link to metadata member {}: {fault}", victim + 1)
            }
            InjectedFault::KillEngine
            | InjectedFault::ReplaceEngine
            | InjectedFault::FullDisk
            | InjectedFault::KillEverything => f.write_str(&self.kind()),
        }
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FaultGenerator`")]
pub use self::FaultGenerator as Plan;
#[deprecated(since = "0.3.0", note = "renamed to `IMPAIRED_NODES_MAX`")]
pub use self::IMPAIRED_NODES_MAX as IMPAIRED_MAX;
#[deprecated(since = "0.3.0", note = "renamed to `ImpairedProcesses`")]
pub use self::ImpairedProcesses as Impaired;
#[deprecated(since = "0.3.0", note = "renamed to `InjectedFault`")]
pub use self::InjectedFault as Strike;
#[deprecated(since = "0.3.0", note = "renamed to `PlannedFault`")]
pub use self::PlannedFault as Drawn;
#[deprecated(since = "0.3.0", note = "renamed to `initial_faults`")]
pub use self::initial_faults as opening;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_seed_leaves_the_atlas() {
        let mut kinds = BTreeSet::new();
        for seed in 0..50 {
            let (mut plan, mut now, mut active) =
                (FaultGenerator::new(seed, true), ImpairedProcesses::default(), Vec::new());
            for _ in 0..400 {
                if let Some(drawn) = plan.next_fault(&now) {
                    kinds.insert(drawn.strike.kind());
                    drawn.strike.set_targets_impaired(&mut now, true);
                    active.push(drawn.strike);
                }
                let three = active.iter().any(|s| matches!(s, InjectedFault::KillNodes(v) if v.len() == 3));
                assert!(
                    now.impaired_node_count() <= if three { 3 } else { IMPAIRED_NODES_MAX },
                    "{active:?}"
                );
                assert!(now.meta.iter().filter(|down| **down).count() <= 1, "{active:?}");
                if plan.rng.chance_percent(40) && !active.is_empty() {
                    let over = plan.rng.index(active.len());
                    active.swap_remove(over).set_targets_impaired(&mut now, false);
                }
            }
        }
        assert!(kinds.len() >= 24, "every kind is drawn: {kinds:?}");
    }

    #[test]
    fn a_seed_draws_the_same_plan() {
        let draw = |seed| {
            let mut plan = FaultGenerator::new(seed, false);
            (0..50).map(|_| plan.next_fault(&ImpairedProcesses::default())).collect::<Vec<_>>()
        };
        assert_eq!(draw(7), draw(7));
        assert_ne!(draw(7), draw(8));
        assert!(!draw(7).iter().flatten().any(|drawn| drawn.strike == InjectedFault::FullDisk));
    }

    #[test]
    fn the_opening_is_within_the_atlas() {
        assert!(initial_faults().iter().all(|drawn| ImpairedProcesses::default().can_inject(&drawn.strike)));
    }
}
