//! The leader's handling of maintenance windows. A storage node is not replaced during its window, even if it is silent.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_redo::NodeId;

use super::Member;
use crate::api::Reply;
use crate::raft::Group;
use crate::replacement::NodeLiveness;
use crate::state::Command;
use crate::{MetaError, Result};

/// The maximum length of a maintenance window. For a longer absence, the node should be drained.
const LONGEST: Duration = Duration::from_secs(7 * 24 * 3600);

/// Returns this host's wall-clock time as Unix time in milliseconds.
pub(super) fn clock_ms() -> u64 {
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(at.as_millis()).unwrap_or(u64::MAX)
}

impl Member {
    /// Starts a node's maintenance window, or ends it if `for_s` is `None`.
    pub(super) async fn maintain(&self, group: &Group, node: NodeId, for_s: Option<u64>) -> Result<Reply> {
        if for_s.is_some_and(|for_s| for_s > LONGEST.as_secs()) {
            return Err(MetaError::refused(format!(
                "maintenance can last {} days at most; nothing was changed. For a longer outage, move the node's copies: `sextant node drain \
                 {node}`",
                LONGEST.as_secs() / 86_400
            )));
        }
        let until_ms = for_s.map(|for_s| clock_ms().saturating_add(for_s * 1000));
        group.propose(Command::PauseNode { node, until_ms }).await.map(|_| Reply::Done)
    }

    /// Returns the remaining seconds of a maintenance window, or `None` if it has ended.
    pub(super) fn maintenance_left(until_ms: u64) -> Option<u64> {
        until_ms.checked_sub(clock_ms()).filter(|left| *left > 0).map(|left| left.div_ceil(1000))
    }

    /// Removes the nodes under maintenance from the silent nodes in `heard`, so that they are not replaced.
    pub(super) fn without_maintenance(&self, mut heard: NodeLiveness) -> NodeLiveness {
        self.store.read(|state| {
            let under =
                state.maintenance.iter().filter(|(_, until)| Member::maintenance_left(**until).is_some());
            under.for_each(|(node, _)| _ = heard.silent.remove(node));
        });
        heard
    }

    /// Ends the maintenance windows that have expired.
    pub(super) async fn end_maintenance(&self, group: &Group) {
        let over =
            |(node, until): (&NodeId, &u64)| Member::maintenance_left(*until).is_none().then_some(*node);
        let over: Vec<NodeId> = self.store.read(|state| state.maintenance.iter().filter_map(over).collect());
        for node in over {
            match group.propose(Command::PauseNode { node, until_ms: None }).await {
                Ok(_) => tracing::info!(%node, "a storage node's maintenance window has expired"),
                Err(error) => {
                    tracing::debug!(%node, %error, "could not end an expired maintenance window; retrying")
                }
            }
        }
    }
}
