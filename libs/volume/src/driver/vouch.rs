//! Learns which nodes may run on a recent snapshot of their folder, makes an opening wait for better
//! witnesses, and vouches for the nodes once they have caught up (protocol.md, "Recent snapshots").

use std::time::Duration;

use sextant_redo::wire::Request;
use sextant_redo::{FeatureLevel, Lsn};

use super::Driver;
use super::state::{Core, Node};
use crate::recovery::{Event, Recovery, SegmentIndex};

/// How long an opening without a read quorum of vouched copies waits for the silent ones. By default,
/// routers hold their clients for longer than this.
const WITNESS_WAIT: Duration = Duration::from_secs(8);

/// The interval between looks at the progress of an unvouched node.
const POLL: Duration = Duration::from_millis(50);

impl Node {
    /// Whether the node has all log that it has acknowledged. Older builds are taken at their word.
    fn is_vouched(&self) -> bool {
        self.link.as_ref().is_some_and(|link| {
            link.is_vouched || (link.ready && link.level < FeatureLevel::DISASTER_RECOVERY)
        })
    }
}

impl Core {
    /// Tells the recovery if an event is the state of an unvouched copy.
    pub(super) fn weigh_witness(&self, recovery: &mut Recovery, event: &Event) {
        if let Event::State(at, _) = event
            && !self.nodes[self.node_of(*at)].is_vouched()
        {
            recovery.mark_unvouched(*at);
        }
    }

    /// Returns the groups that have a copy on `node`, each with its last record.
    fn log_ends_on(&self, node: usize) -> Vec<(usize, Lsn)> {
        let end = |at: SegmentIndex| (at.group, self.groups[at.group].last);
        self.places_on(node).into_iter().map(end).collect()
    }

    /// Whether `node` has a copy of the group that has not reported `end` over the current connection.
    fn lacks_log(&self, node: usize, (group, end): (usize, Lsn)) -> bool {
        let group = &self.groups[group];
        group.member_on(node).is_some_and(|at| !group.members[at].live || group.members[at].scl < end)
    }
}

impl Driver {
    /// Asks a newly connected node whether it is vouched for, and otherwise vouches once it has all log that
    /// it can have acknowledged. This must not outlive the connection, which identifies the node's process.
    pub(super) async fn vouch_for(&self, node: usize) {
        let (volume, is_vouched) = (self.setup.volume, || self.core.borrow().nodes[node].is_vouched());
        if is_vouched() {
            return;
        }
        // The connection records the replies. Without one, the node stays unvouched.
        let _ = self.call(node, &Request::IsVouched { volume }).await;
        let mut ends = Vec::new();
        while !is_vouched() {
            if ends.is_empty() && self.is_serving() {
                ends = self.core.borrow().log_ends_on(node);
            }
            let is_member = !ends.is_empty();
            ends.retain(|end| self.core.borrow().lacks_log(node, *end));
            if is_member && ends.is_empty() {
                let _ = self.call(node, &Request::Vouch { volume }).await;
            }
            self.host.sleep(POLL).await;
        }
    }

    /// Returns whether an opening is waiting for better witnesses, and ends that wait when it is due.
    pub(super) fn awaits_witnesses(&self, recovery: &mut Recovery) -> bool {
        let is_in_doubt = recovery.is_in_doubt();
        if is_in_doubt && self.since(*self.doubted_since.get_or_init(|| self.host.now())) >= WITNESS_WAIT {
            tracing::warn!(
                "opening the volume without the storage nodes that do not answer, although others have \
                 restarted; this loses no commit unless their folders were restored from snapshots"
            );
            recovery.dismiss_doubt();
        }
        is_in_doubt
    }
}
