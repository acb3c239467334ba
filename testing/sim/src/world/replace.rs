//! A simulated operator that replaces group members during faults, in clusters with spare nodes. It uses a separate random stream,
//! so it does not change the seed's other choices.

use std::collections::BTreeSet;

use sextant_redo::{NodeId, VolumeId};

use super::phases::Phase;
use super::{Event, World};
use crate::invariants::CheckResult;
use crate::meta::{MetaCall, MetaReply, MetaRequest};
use crate::rng::Rng;
use crate::schedule::SECOND;

/// The percentage of steps that revert a replacement in progress.
const REVERTED: u64 = 25;

impl World {
    /// Performs a random replacement step and schedules the next one.
    pub(super) fn replace(&mut self) -> CheckResult {
        if self.phase != Phase::Faults {
            return Ok(());
        }
        let after = SECOND / 4 + self.operator.exponential(SECOND);
        self.schedule.schedule_after(after, Event::Replace);
        if let Some(step) = step(self.meta.info(), &mut self.operator).filter(|_| !self.meta_away) {
            self.operate(&step);
        }
        self.memberships_are_sound()
    }

    /// Submits an operator's step to the metadata service. A replacement is rejected if no node is eligible.
    pub(super) fn operate(&mut self, step: &MetaRequest) {
        if self.command(self.meta.volume, step.clone()).is_some() {
            self.stats.record_fault(if self.is_dropped() { "volume dropped" } else { "member replaced" });
        }
    }

    /// Sends an operator's request about a volume. Returns `None` if it is rejected.
    pub(super) fn command(&mut self, volume: VolumeId, request: MetaRequest) -> Option<MetaReply> {
        let up = (0..self.nodes.len()).filter(|node| self.nodes[*node].up);
        let alive: BTreeSet<NodeId> = up.map(|node| self.meta.nodes[node]).collect();
        let question = MetaCall::Of(volume, request);
        let reply = self.meta.handle_request(self.schedule.now(), &question, alive).ok()?;
        self.note(|_| format!("OPERATOR {question:?}"));
        Some(reply)
    }
}

fn step(info: Option<sextant_meta::VolumeInfo>, rng: &mut Rng) -> Option<MetaRequest> {
    let pgs = info?.pgs;
    // A volume that was never opened has no groups.
    let group = pgs.get(rng.index(pgs.len()))?;
    let (pg, membership) = (group.pg, group.membership);
    let old = group.members[rng.index(group.members.len())].node;
    Some(match group.replacements.first() {
        Some(under_way) if rng.chance_percent(REVERTED) => {
            MetaRequest::RevertReplacement { pg, membership, old: under_way.old, new: under_way.new }
        }
        _ => MetaRequest::BeginReplacement { pg, membership, old },
    })
}
