//! Logs slow log writes, with the affected batches and the storage nodes that lagged.

use std::collections::BTreeSet;
use std::time::Duration;

use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::Lsn;

use super::state::Core;
use crate::rounds::Rounds;

impl Core {
    /// Logs how long the group commit round that ends at LSN `last` took to become durable. A slow round is
    /// logged as a warning.
    pub(super) fn log_round_duration(&self, last: Lsn, took: Duration, rounds: &Rounds) {
        let ms = took.as_millis() as u64;
        if took >= SLOW_OPERATION_THRESHOLD {
            tracing::warn!(
                batches = rounds.with(last).map(display),
                ms,
                last_from = self.name(self.acked_last),
                not_yet_on = self.lagging(),
                "slow log write: waiting for a write quorum took a long time"
            );
        } else {
            tracing::debug!(batches = rounds.with(last).map(display), ms, "log is durable");
        }
    }

    fn name(&self, node: usize) -> Option<String> {
        self.nodes.get(node).map(|node| format!("node {} at {}", node.id, node.addr))
    }

    /// Returns the names of the nodes that have not acknowledged all sent log.
    fn lagging(&self) -> Option<String> {
        let behind = self.groups.iter().flat_map(|group| {
            let members = group.membership.members().map(|member| &group.members[member]);
            members.filter(|member| member.scl < group.last).map(|member| member.node)
        });
        let names: Vec<String> =
            behind.collect::<BTreeSet<_>>().into_iter().filter_map(|node| self.name(node)).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }
}
