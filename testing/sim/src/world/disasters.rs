//! Disasters: nodes that are lost for good, folders and metadata that go backwards, and disks that hang or
//! fill up together. The other faults continue meanwhile.

use sextant_meta::backup::MetadataBackup;
use sextant_meta::rebuild::{Evidence, NodeInventory, reconcile};
use sextant_meta::witness::{Witnesses, contradiction};
use sextant_segment_store::witness::held_segments;

use super::phases::Phase;
use super::{Event, World};
use crate::disk::{CrashKind, DiskSnapshot};
use crate::invariants::{CheckResult, i11_liveness};
use crate::meta::{CLUSTER, node_at};
use crate::mutant::Mutant;
use crate::node::StorageNode;
use crate::profile::Disaster;
use crate::rng::Rng;
use crate::schedule::{MS, SECOND, Time};

/// The progress of a seed's disaster, with the time of its next step.
#[derive(Clone, Copy)]
enum Course {
    Begins(Time),
    Ends(Time),
    LostNodesReturn(Time),
    Over,
}

/// The state of a run's disaster.
pub(super) struct Disasters {
    rng: Rng,
    course: Course,
    victims: Vec<usize>,
    /// Copies of folders, each with its node and the highest generation that it can have.
    snapshots: Vec<(usize, u64, DiskSnapshot)>,
    metadata: Option<MetadataBackup>,
}

impl Disasters {
    pub(super) fn new(mut rng: Rng) -> Disasters {
        let course = Course::Begins(rng.between(SECOND, 2 * SECOND));
        Disasters { rng, course, victims: Vec::new(), snapshots: Vec::new(), metadata: None }
    }
}

impl World {
    /// Takes the next step of the seed's disaster when it is due.
    pub(super) fn tend_disaster(&mut self) {
        let volume = self.meta.volume;
        for node in self.nodes.iter_mut().filter(|node| node.is_rolled_back && node.up) {
            node.is_rolled_back = node
                .with_store(|store| !store.trust().is_vouched(volume) || store.trust().stale_copies() > 0);
        }
        let (now, Some((kind, lasts))) = (self.schedule.now(), self.profile.disaster) else { return };
        let may_strike = self.phase == Phase::Faults;
        self.disasters.course = match self.disasters.course {
            Course::Begins(at) if now >= at && may_strike => {
                self.begin_disaster(kind);
                Course::Ends(now + lasts)
            }
            Course::Ends(at) if now >= at && (may_strike || kind == Disaster::Loss) => {
                self.end_disaster(kind)
            }
            Course::LostNodesReturn(at) if now >= at && may_strike => {
                self.return_lost_nodes();
                Course::Over
            }
            unchanged => unchanged,
        };
    }

    fn begin_disaster(&mut self, kind: Disaster) {
        let rng = &mut self.disasters.rng;
        let zone = rng.below(3) as u16;
        let (mut victims, others): (Vec<usize>, Vec<usize>) =
            (0..self.nodes.len()).partition(|node| self.meta.az_of(*node).0 == zone);
        victims.push(others[rng.index(others.len())]);
        let some = rng.index(victims.len());
        self.note(|_| format!("DISASTER {kind:?} of {victims:?}"));
        match kind {
            Disaster::Loss => self.lose_nodes(&victims),
            Disaster::StaleFolders => self.copy_folders(&victims[some..]),
            Disaster::HungDisks => self.hang_disks(&victims),
            Disaster::FullDisks => {
                victims.iter().for_each(|node| self.nodes[*node].disk.set_full(true));
                self.stats.record_fault("full disks in a zone and a node");
            }
            Disaster::OldMetadata => self.copy_metadata(),
        }
        self.disasters.victims = victims;
    }

    fn end_disaster(&mut self, kind: Disaster) -> Course {
        self.note(|_| format!("DISASTER {kind:?}, second step"));
        let victims = std::mem::take(&mut self.disasters.victims);
        match kind {
            Disaster::Loss => self.add_nodes_beside(&victims),
            Disaster::StaleFolders => self.restore_folders(),
            Disaster::HungDisks => self.resume_disks(),
            Disaster::FullDisks => victims.iter().for_each(|node| self.nodes[*node].disk.set_full(false)),
            Disaster::OldMetadata => self.restore_metadata(),
        }
        if kind == Disaster::Loss && self.disasters.rng.chance_percent(35) {
            return Course::LostNodesReturn(self.schedule.now() + self.disasters.rng.below(4 * SECOND));
        }
        Course::Over
    }

    /// Stops `nodes` for good. Not even the end of the faults restarts them.
    pub(crate) fn lose_nodes(&mut self, nodes: &[usize]) {
        self.power_off(nodes);
        nodes.iter().for_each(|node| self.nodes[*node].is_lost = true);
        self.stats.record_faults("node lost for good", nodes.len() as u64);
    }

    /// Restarts the lost nodes after all, with the data that they had.
    pub(crate) fn return_lost_nodes(&mut self) {
        for node in 0..self.nodes.len() {
            if std::mem::take(&mut self.nodes[node].is_lost) {
                self.schedule.schedule_after(MS, Event::Start { node });
                self.stats.record_fault("lost node returns");
            }
        }
    }

    /// Starts an empty node in the zone of each of `nodes`.
    pub(crate) fn add_nodes_beside(&mut self, nodes: &[usize]) {
        for beside in nodes {
            let (new, rng) = (self.nodes.len(), self.disasters.rng.fork());
            self.meta.register(self.meta.az_of(*beside)).expect("an empty node can register");
            let mut node =
                StorageNode::new(self.meta.nodes[new], &self.profile, rng, self.mutant, self.archive.clone());
            if self.phase != Phase::Faults {
                node.disk.set_fault_rates(Default::default());
            }
            node.run(&mut self.node_outs);
            self.nodes.push(node);
            self.perform_node(new).expect("starting a node cannot violate an invariant");
        }
    }

    /// Takes a snapshot of the folder of each of `nodes`, while they run.
    pub(crate) fn copy_folders(&mut self, nodes: &[usize]) {
        let copy =
            |node: &usize| (*node, self.recorded_generation(*node) + 1, self.nodes[*node].disk.snapshot());
        self.disasters.snapshots = nodes.iter().map(copy).collect();
    }

    fn recorded_generation(&self, node: usize) -> u64 {
        self.meta.state().folder(self.meta.nodes[node]).generation
    }

    /// Whether a later generation is on record for each snapshot, so that its node will notice the rollback.
    pub(crate) fn are_snapshots_old(&self) -> bool {
        self.disasters
            .snapshots
            .iter()
            .all(|(node, generation, _)| self.recorded_generation(*node) > *generation)
    }

    /// Restarts the nodes on the snapshots of their folders.
    pub(crate) fn restore_folders(&mut self) {
        for (node, _, snapshot) in std::mem::take(&mut self.disasters.snapshots) {
            self.crash_node(node, CrashKind::Kill);
            self.nodes[node].roll_back(snapshot);
            self.schedule.schedule_after(MS, Event::Start { node });
            self.stats.record_fault("stale folder");
        }
    }

    pub(crate) fn hang_disks(&mut self, nodes: &[usize]) {
        nodes.iter().for_each(|node| self.nodes[*node].hung = Some(Vec::new()));
        self.stats.record_faults("hung disk", nodes.len() as u64);
    }

    pub(crate) fn resume_disks(&mut self) {
        for node in 0..self.nodes.len() {
            let life = self.nodes[node].life;
            for number in self.nodes[node].hung.take().unwrap_or_default() {
                self.schedule.schedule_after(MS, Event::Node { node, life, number });
            }
        }
    }

    pub(crate) fn copy_metadata(&mut self) {
        self.disasters.metadata = Some(self.meta.backup());
    }

    /// Restarts the metadata group with its old state. If a node objects, the operator rebuilds the group.
    pub(crate) fn restore_metadata(&mut self) {
        let Some(old) = self.disasters.metadata.take() else { return };
        let inventory = |node: &StorageNode| NodeInventory {
            cluster: CLUSTER,
            node: node.identity.node,
            record: self.meta.state().nodes[&node.identity.node].clone(),
            encrypts: false,
            backup: Some(self.meta.backup()),
            segments: node.with_store(held_segments),
        };
        let nodes: Vec<NodeInventory> = self.nodes.iter().map(inventory).collect();
        let mut witnesses = Witnesses::default();
        for node in &nodes {
            witnesses.record(node.node, contradiction(&old, node.backup.as_ref(), &node.segments));
        }
        let state = if witnesses.objection().is_none() || self.mutant == Some(Mutant::TrustOldMetadata) {
            old.to_state()
        } else {
            // The writer's lease ends while the group is down, but a simulated rebuild takes no time.
            self.clocks_differ = true;
            self.stats.record_fault("metadata rebuilt");
            let evidence = Evidence { nodes, survivor: Some(old), ..Evidence::default() };
            reconcile(&evidence).expect("every node has reported").state
        };
        self.meta.restart_with(&state, self.schedule.now());
        self.stats.record_fault("old metadata");
    }

    /// Checks that every group of a self-healing run has six copies that count, and nothing else.
    pub(crate) fn check_six_copies(&self) -> CheckResult {
        let Some(info) = self.meta.info().filter(|_| self.profile.self_healing) else { return Ok(()) };
        info.pgs.iter().try_for_each(|group| {
            let nodes = group.members.iter().map(|member| &self.nodes[node_at(member.addr)]);
            i11_liveness::check_six_copies(
                group,
                nodes.filter(|node| node.up && !node.is_rolled_back).count(),
            )
        })
    }
}
