//! Runs the leader's rebalancer, and observes how copies move between nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sextant_meta::rebalance::{RebalanceSettings, Rebalancer};
use sextant_meta::state::Command;
use sextant_redo::wire::Request;
use sextant_redo::{Lsn, NodeId};

use super::World;
use super::phases::Phase;
use crate::invariants::CheckResult;

/// The calm period, which is short enough to fit between two faults.
const CALM: Duration = Duration::from_millis(200);
const COPY_OUTRUN: &str = "part of a page copy outrun by the log";
const MOVE_CANCELLED: &str = "move cancelled";

impl World {
    /// Puts nodes 0 and 1 on one host, and starts the rebalancer.
    pub(crate) fn start_rebalancing(&mut self) {
        for node in 0..2 {
            let uuid = self.meta.state().nodes[&self.meta.nodes[node]].uuid.clone();
            self.meta.apply(Command::NodeHost { uuid, host: "shared".to_owned() }).expect("a valid label");
        }
        self.rebalancer = Some(Rebalancer::default());
    }

    /// Begins and cancels moves. Every seed with a disaster has them, but none begins after the faults.
    pub(super) fn rebalance(&mut self, alive: &BTreeSet<NodeId>, now: Duration) -> CheckResult {
        if self.rebalancer.is_none() && self.profile.disaster.is_some() {
            self.start_rebalancing();
        }
        let Some(rebalancer) = &mut self.rebalancer else { return Ok(()) };
        let settings =
            RebalanceSettings { moves: if self.phase == Phase::Faults { 2 } else { 0 }, after: CALM };
        let steps = rebalancer.plan(self.meta.state(), (alive, &BTreeMap::new()), settings, now);
        for step in steps {
            self.note(|_| format!("REBALANCER {step:?}"));
            let kind = if matches!(step, Command::BeginMove { .. }) { "move begun" } else { MOVE_CANCELLED };
            if self.meta.apply(step).is_ok() {
                self.stats.record_fault(kind);
            }
            self.memberships_are_sound()?;
        }
        Ok(())
    }

    /// Counts the kinds of page copies, by a request that `node` receives.
    pub(super) fn count_copy(&mut self, node: usize, request: &Request) {
        let kind = match *request {
            Request::CopyPages { at: Lsn::ZERO, .. } => "page copy from an older build",
            Request::CopyChanges { at: Lsn::ZERO, since: Lsn::ZERO, .. } => "copy of all pages",
            Request::CopyChanges { at: Lsn::ZERO, .. } => "copy of changed pages",
            Request::CopyChanges { segment, at, .. } if self.nodes[node].log_start(segment) > at => {
                COPY_OUTRUN
            }
            _ => return,
        };
        self.stats.record_fault(kind);
    }

    /// Whether a page copy has continued although its source had freed log above the copy point.
    pub(crate) fn was_copy_outrun(&self) -> bool {
        self.stats.faults.contains_key(COPY_OUTRUN)
    }

    pub(crate) fn was_move_cancelled(&self) -> bool {
        self.stats.faults.contains_key(MOVE_CANCELLED)
    }

    pub(crate) fn is_copying(&self, node: usize) -> bool {
        self.nodes[node].with_store(|store| {
            store.segments().values().any(|slot| slot.segment.copy_in_progress().is_some())
        })
    }

    /// Returns the number of groups in which `node` is a member or a successor.
    pub(crate) fn copies_on(&self, node: usize) -> usize {
        let groups = self.meta.state().volumes.values().flat_map(|volume| &volume.pgs);
        groups.flat_map(|group| &group.members).filter(|member| member.node == self.meta.nodes[node]).count()
    }

    /// Returns the number of nodes that are receiving a copy as a successor.
    pub(crate) fn receiving_nodes(&self) -> usize {
        let groups = self.meta.state().volumes.values().flat_map(|volume| &volume.pgs);
        groups.flat_map(|group| &group.replacements).map(|it| it.new).collect::<BTreeSet<_>>().len()
    }
}
