//! The leader's recording of cluster events.
//!
//! Recording the first event makes it impossible to downgrade a member to a build without events. A new
//! metadata group starts recording immediately. An upgraded group waits until all members have run new builds
//! for [`SETTLED`], so that the upgrade can be rolled back until then.

use std::time::Duration;

use sextant_redo::Feature;

use super::{Member, observe};
use crate::facts;
use crate::lease::MonotonicTime;
use crate::raft::Group;
use crate::state::{ClusterStateChange, Command};

/// How long all members must have supported a feature before the leader starts to use it. Its first use makes
/// a downgrade impossible.
const SETTLED: Duration = Duration::from_secs(3600);

/// Decides when the leader may start using a feature that members of an older build cannot read.
#[derive(Debug, Default)]
pub(super) struct DowngradeWindow {
    /// Whether this member created the cluster, in which case it never contained an older build.
    is_new_cluster: bool,
    /// The time since which every member is known to support the feature.
    known_since: Option<MonotonicTime>,
}

impl DowngradeWindow {
    /// Records that this member is creating the cluster.
    pub(super) fn begin(&mut self) {
        self.is_new_cluster = true;
    }

    /// Whether `feature` may be used, because a downgrade to an older build is no longer expected.
    pub(super) fn may_use(&mut self, feature: Feature, group: &Group, now: MonotonicTime) -> bool {
        if group.check_members_support(feature.level()).is_err() {
            self.known_since = None;
            return false;
        }
        let since = *self.known_since.get_or_insert(now);
        self.is_new_cluster || now.saturating_sub(since) >= SETTLED
    }
}

/// Records changes of the cluster's state as events.
#[derive(Debug, Default)]
pub(super) struct EventRecorder {
    pub(super) settled: DowngradeWindow,
}

impl EventRecorder {
    /// Records an event for everything whose state differs from the last recorded one. `since` is when this leader started
    /// observing in `term`.
    pub(super) async fn record(&mut self, member: &Member, group: &Group, term: u64, since: MonotonicTime) {
        if member.store.read(|state| state.history.is_empty())
            && !self.settled.may_use(Feature::History, group, member.now())
        {
            return;
        }
        let liveness = observe::collect_observations(member, group, term, since);
        let (after, changes) = member.store.read(|state| {
            (state.history.count, state.history.unrecorded_changes(&facts::current_facts(state, &liveness)))
        });
        if changes.is_empty() {
            return;
        }
        // A restore may take the time of a rewind from its event.
        let at_ms = member.client.cluster_time().await.now_ms();
        match group.propose(Command::Record { after, at_ms, changes: changes.clone() }).await {
            Ok(_) => changes.iter().for_each(log_event),
            Err(error) => {
                tracing::debug!(%error, "could not record events; will retry")
            }
        }
    }
}

/// Logs an event on the leader.
fn log_event(ClusterStateChange { subject, now }: &ClusterStateChange) {
    match now.as_deref().unwrap_or("gone") {
        now if now.contains("silent") => tracing::warn!("{subject}: {now}"),
        now => tracing::info!("{subject}: {now}"),
    }
}
