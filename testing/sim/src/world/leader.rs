//! The metadata leader's own work in self-healing runs: it hears heartbeats, replaces silent nodes, and
//! records the generations of folders.

use std::time::Duration;

use sextant_meta::VolumeInfo;
use sextant_meta::replacement::{NodeLiveness, plan_replacements};
use sextant_meta::state::Command;
use sextant_redo::VolumeEpoch;

use super::World;
use crate::invariants::CheckResult;
use crate::mutant::Mutant;
use crate::node::witness::Question;

/// How long a heartbeat counts.
const FRESH: Duration = Duration::from_millis(300);
/// The silence after which a node is replaced. Many passing faults last longer.
const REPLACE_AFTER: Duration = Duration::from_secs(1);

impl World {
    pub(super) fn is_meta_reachable(&self) -> bool {
        !(self.meta_away || self.network.meta_cut.from || self.network.meta_cut.to)
    }

    /// Whether the node's process runs and is connected.
    pub(super) fn answers(&self, node: usize) -> bool {
        self.nodes[node].up
            && self.nodes[node].resume_at <= self.schedule.now()
            && !self.network.is_cut(node)
            && !self.stage.apart.contains(&node)
    }

    pub(super) fn volumes(&self) -> Vec<VolumeInfo> {
        self.lines.keys().filter_map(|volume| self.meta.info_of(*volume)).collect()
    }

    /// Performs the leader's periodic work.
    pub(super) fn lead(&mut self) -> CheckResult {
        if !self.profile.self_healing {
            return Ok(());
        }
        let now = Duration::from_micros(self.schedule.now());
        for node in 0..self.nodes.len() {
            if self.answers(node) && !self.nodes[node].is_disk_hung() {
                self.heartbeats.insert(node, now);
            }
            if self.answers(node) && self.is_meta_reachable() {
                self.answer_questions(node);
            }
        }
        if !self.is_meta_reachable() {
            return Ok(());
        }
        let beats =
            self.meta.nodes.iter().enumerate().map(|(node, id)| (*id, self.heartbeats.get(&node).copied()));
        let heard = NodeLiveness::from_heartbeats(beats, Duration::ZERO, now, FRESH);
        self.rebalance(&heard.alive, now)?;
        for step in plan_replacements(self.meta.state(), &heard, REPLACE_AFTER) {
            self.note(|_| format!("LEADER {step:?}"));
            if self.meta.apply(step).is_ok() {
                self.stats.record_fault("automatic replacement step");
            }
            self.memberships_are_sound()?;
        }
        Ok(())
    }

    fn answer_questions(&mut self, index: usize) {
        let (node, Some(witness)) = (self.meta.nodes[index], self.nodes[index].witness.clone()) else {
            return;
        };
        // Sending fails if the node has stopped waiting.
        for question in witness.questions.take() {
            match question {
                Question::Volumes(tell) => {
                    let mut volumes = self.volumes();
                    if self.mutant == Some(Mutant::NoEpochFloor) {
                        volumes.iter_mut().for_each(|volume| volume.epoch = VolumeEpoch(0));
                    }
                    let _ = tell.send(volumes);
                }
                Question::Report(report, tell) => {
                    self.meta.apply(Command::Folder { node, report }).expect("the node is registered");
                    let mut record = self.meta.state().folder(node);
                    if self.mutant == Some(Mutant::TrustOldFolders) {
                        record.generation = report.generation;
                    }
                    let _ = tell.send(record);
                }
            }
        }
    }
}
