//! Follows membership changes (P18 section 4.1). The driver polls the metadata service periodically, and immediately when a
//! segment reports a newer membership. [`crate::membership`] decides which quorums apply during a change.
//!
//! The driver uses a newer membership epoch in all requests at once. A segment that hears it first from a page read or a peer
//! refuses the batches that were under way, and gets them again. Each live segment is also asked to record the epoch. A replacement copy joins like any other
//! segment: it is created, receives the truncation ranges, and catches up from a peer. Once it has all durable data, the driver
//! records that and the old member leaves.
//!
//! When the membership is stable, the driver tells the metadata service that it knows the current members.
//! Only then may a former member rejoin before the next opening. Otherwise a driver that missed the node's
//! departure would assume that the node's new, empty segment still has the old segment's log.

use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join_all;
use sextant_meta::{MetaError, PgInfo, VolumeInfo};
use sextant_redo::{MembershipEpoch, NodeId, PgId};

use super::Driver;
use super::state::Core;
use crate::VolumeError;
use crate::directory::from_meta;
use crate::host::{Moment, timeout};
use crate::recovery::SegmentIndex;

/// The metadata polling interval while the membership is stable.
const REFRESH: Duration = Duration::from_secs(2);
/// The metadata polling interval during a membership change.
const CHANGING: Duration = Duration::from_millis(250);

/// The volume's groups are fetched at least this often, even if their digest stays the same. A change that is undone
/// between two polls leaves no trace in the digest, but may have been fetched.
const FULL_REFRESH: Duration = Duration::from_secs(60);
/// How long the driver waits for the volume's limits. Until they arrive, the known ones stay in force.
const LIMITS_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of concurrent metadata requests. The client keeps this many connections open.
const STEPS_AT_ONCE: usize = 8;

/// The next metadata request that a replacement needs.
#[derive(Clone, Copy)]
pub(super) enum Step {
    MarkHydrated { pg: PgId, new: NodeId },
    Finish { pg: PgId, membership: MembershipEpoch, pair: (NodeId, NodeId) },
    Confirm { group: usize, pg: PgId, membership: MembershipEpoch },
}

impl Driver {
    /// Tracks node address and membership changes, and completes replacements whose new copy has caught up.
    pub(crate) async fn follow_volume(self: Rc<Self>) {
        let mut changing_until = self.host.now();
        // The digest of the metadata that was last adopted in full, and when that was.
        let mut adopted: Option<(u64, Moment)> = None;
        loop {
            // The leader replaces a lost node's copies a few at a time, so one change often follows another.
            if self.core.borrow().is_changing() {
                changing_until = self.host.now() + REFRESH;
            }
            let pause = if self.host.now() < changing_until { CHANGING } else { REFRESH };
            tokio::select! {
                biased;
                () = self.host.tick(pause) => {}
                () = self.ask_members.notified() => adopted = None,
            }
            let digest = self.refresh_limits().await;
            let steps = self.core.borrow().next_steps();
            adopted = adopted.filter(|(known, at)| {
                steps.is_empty() && digest == Some(*known) && self.since(*at) < FULL_REFRESH
            });
            if adopted.is_some() {
                continue;
            }
            let asked = match self.take_steps(&steps).await {
                Some(Ok(_)) if steps.len() > 1 => self.directory.volume(&self.setup.name).await,
                // Refresh the membership before the next step, because a rejected step may be based on
                // members that an operator has since changed. A step that the metadata leader's build does
                // not support yet is retried.
                None
                | Some(Err(
                    MetaError::Refused { .. }
                    | MetaError::StaleMembership { .. }
                    | MetaError::NotKnownYet { .. },
                )) => self.directory.volume(&self.setup.name).await,
                Some(answer) => answer,
            };
            match asked {
                Ok(info) if info.id == self.setup.volume => {
                    self.adopt_volume(&info);
                    let is_complete = steps.is_empty() && self.core.borrow().has_adopted(&info);
                    adopted = digest.filter(|_| is_complete).map(|digest| (digest, self.host.now()));
                }
                // This volume was dropped, unless members with empty folders have formed another cluster.
                Ok(_) | Err(MetaError::UnknownVolume { .. }) => {
                    if self.directory.cluster().await.is_ok_and(|cluster| cluster == self.setup.cluster) {
                        return self.lose_dropped();
                    }
                }
                Err(error @ (MetaError::Fenced { .. } | MetaError::VolumeDropped { .. })) => {
                    return self.lose(from_meta(&error, self.epoch.get()));
                }
                // The service is unavailable. The next iteration retries.
                Err(error) => tracing::debug!(%error, "cannot refresh the volume's membership"),
            }
        }
    }

    /// Applies the limits of an open volume, and returns the digest of its other metadata. Returns `None` if the
    /// metadata leader does not answer, or runs an older build.
    pub(crate) async fn refresh_limits(&self) -> Option<u64> {
        let shared = self.shared.get()?;
        let answer =
            timeout(&*self.host, LIMITS_TIMEOUT, self.directory.volume_summary(&self.setup.name)).await;
        let summary = answer?.ok().filter(|summary| summary.id == self.setup.volume)?;
        shared.limits.set(summary.limits, shared.log.next_lsn());
        Some(summary.digest)
    }

    fn lose_dropped(&self) {
        self.lose(VolumeError::Dropped { volume: self.setup.volume });
    }

    /// Takes steps of different groups, several at a time, until one fails. Returns that failure or the last
    /// answer, which may lack the effect of the other steps.
    pub(super) async fn take_steps(&self, steps: &[Step]) -> Option<Result<VolumeInfo, MetaError>> {
        let mut last = None;
        for some in steps.chunks(STEPS_AT_ONCE) {
            for answer in join_all(some.iter().map(|step| self.take_step(*step))).await {
                if answer.is_err() {
                    return Some(answer);
                }
                last = Some(answer);
            }
        }
        last
    }

    async fn take_step(&self, step: Step) -> Result<VolumeInfo, MetaError> {
        let setup = &self.setup;
        match step {
            Step::MarkHydrated { pg, new } => {
                tracing::info!(%pg, node = %new, "a replacement copy has caught up");
                self.directory.mark_hydrated(setup.volume, self.epoch.get(), pg, new).await
            }
            Step::Finish { pg, membership, pair } => {
                tracing::info!(%pg, old = %pair.0, new = %pair.1, "protection group member replaced");
                self.directory.finish_replacement(setup.volume, pg, membership, pair).await
            }
            Step::Confirm { group, pg, membership } => {
                let known =
                    self.directory.members_known(setup.volume, self.epoch.get(), pg, membership).await;
                if known.is_ok() {
                    self.core.borrow_mut().groups[group].confirmed = membership;
                }
                known
            }
        }
    }

    fn adopt_volume(self: &Rc<Self>, info: &VolumeInfo) {
        self.core.borrow_mut().follow_addresses(info);
        if let Some(shared) = self.shared.get() {
            shared.feed.set_members(&info.pgs);
            shared.feed.lag_bound().set(info.region.rpo_ms);
            if info.region.follows.is_some() && !shared.feed.is_relayed() {
                // The volume has become a follower, so this writer must stop. The engine that opens the
                // volume next replicates the other region's log.
                self.hand_over.request(self.setup.instance.name.clone());
            }
        }
        // Adopt new members only once the volume is open. Recovery keeps using the members from its lease
        // grant.
        if self.is_serving() {
            info.pgs.iter().for_each(|pg| self.adopt_members(pg));
            self.connect_members();
            self.publish_points();
        } else {
            let granted = self.granted.borrow();
            let groups = info.pgs.iter().zip(granted.iter());
            let changed = groups.filter(|(now, then)| now.membership > then.membership);
            self.changed_groups.replace(changed.map(|(now, _)| now.pg.0 as usize).collect());
        }
    }

    fn adopt_members(self: &Rc<Self>, info: &PgInfo) {
        let group = info.pg.0 as usize;
        let Some(members) = self.core.borrow_mut().adopt_members(group, info) else {
            return;
        };
        tracing::info!(pg = %info.pg, membership = %info.membership, "a protection group's membership is changing");
        for member in members {
            let at = SegmentIndex { group, member };
            let (live, connected) = {
                let mut core = self.core.borrow_mut();
                let node = core.node_of(at);
                (core.member(at).live, core.nodes[node].is_ready())
            };
            if live {
                self.host.spawn(Box::pin(Rc::clone(self).record_members(at)));
            } else if connected {
                self.spawn_join(at);
            }
        }
    }

    /// Asks a live segment to record the latest membership epoch. If that fails, the segment rejoins and records it then.
    async fn record_members(self: Rc<Self>, at: SegmentIndex) {
        let node = self.core.borrow().node_of(at);
        match self.open_segment(at).await {
            Ok(_) => self.publish_points(),
            Err(error) => {
                let mut core = self.core.borrow_mut();
                if core.node_of(at) != node {
                    return;
                }
                tracing::warn!(group = at.group, member = at.member, %error, "a segment did not record the new membership; resynchronizing it");
                core.mark_not_live(at);
                drop(core);
                self.spawn_join(at);
            }
        }
    }
}

impl Core {
    fn is_changing(&self) -> bool {
        let changes = |group: &super::state::Group| {
            !group.membership.is_settled() || !group.membership.replacements().is_empty()
        };
        self.tracker.is_some() && self.active.iter().any(|index| changes(&self.groups[*index]))
    }

    /// Whether every group has the membership that `info` lists.
    fn has_adopted(&self, info: &VolumeInfo) -> bool {
        self.groups.iter().map(|group| group.membership.epoch()).eq(info.pgs.iter().map(|pg| pg.membership))
    }

    fn next_steps(&self) -> Vec<Step> {
        self.active.iter().filter_map(|index| self.next_step(*index)).collect()
    }

    /// Returns the next step of a group's replacement: report that the new copy has all durable data, then
    /// finish the replacement, then confirm the resulting membership. The first two need no write quorum of
    /// the old members, which may be lost for good.
    fn next_step(&self, index: usize) -> Option<Step> {
        let (tracker, group) = (self.tracker.as_ref()?, &self.groups[index]);
        let (pg, membership) = (group.segment.pg, group.membership.epoch());
        if group.membership.replacements().is_empty() {
            let is_due = group.membership.is_settled() && membership > group.confirmed;
            return is_due.then_some(Step::Confirm { group: index, pg, membership });
        }
        let durable = tracker.pgcl(index).max(tracker.required_scl(index));
        let complete = |new| {
            let member = group.membership.index_of(new).map(|member| &group.members[member]);
            member.is_some_and(|member| member.live && member.scl >= durable)
        };
        let ready = group
            .membership
            .finishable_by(group.membership.members_with_epoch())
            .find(|r| complete(r.new))?;
        Some(match ready.hydrated {
            false => Step::MarkHydrated { pg, new: ready.new },
            true => Step::Finish { pg, membership, pair: (ready.old, ready.new) },
        })
    }

    /// Updates the addresses of storage nodes that have moved.
    pub(super) fn follow_addresses(&mut self, info: &VolumeInfo) {
        for member in info.pgs.chunk_by(|a, b| a.members == b.members).flat_map(|run| &run[0].members) {
            if let Some(node) = self.nodes.iter_mut().find(|n| n.id == member.node && n.addr != member.addr) {
                tracing::info!(node = %node.id, from = %node.addr, to = %member.addr, "a storage node's address changed");
                node.addr = member.addr;
            }
        }
    }

    /// Adopts a newer membership and returns the indices of all its members.
    fn adopt_members(&mut self, index: usize, info: &PgInfo) -> Option<Vec<usize>> {
        let group = self.groups.get_mut(index)?;
        let is_hydrated_since = group.membership.replacements() != info.replacements;
        let change = group.membership.update(info, |member| group.members[member].joining);
        if is_hydrated_since {
            self.activate(index);
        }
        let change = change?;
        for member in change.left {
            self.mark_not_live(SegmentIndex { group: index, member });
        }
        for member in change.joined {
            let told =
                info.members.iter().find(|m| self.groups[index].membership.index_of(m.node) == Some(member));
            let Some(told) = told else { continue };
            let new = self.new_member(told);
            let members = &mut self.groups[index].members;
            match (members.get_mut(member), &mut self.tracker) {
                (Some(slot), Some(tracker)) => {
                    *slot = new;
                    tracker.reset_member(index, member);
                }
                _ => members.push(new),
            }
        }
        self.count_by_members(index);
        Some(self.groups[index].membership.members().collect())
    }

    /// Notes that the segment on `node` has durably recorded a membership epoch.
    pub(super) fn on_recorded(&mut self, at: SegmentIndex, node: usize, epoch: MembershipEpoch) {
        // The member index may have been reused for another node since the request was sent.
        if self.node_of(at) == node && self.groups[at.group].membership.mark_epoch_recorded(at.member, epoch)
        {
            self.count_by_members(at.group);
        }
    }

    fn count_by_members(&mut self, index: usize) {
        self.activate(index);
        let membership = &self.groups[index].membership;
        if let Some(tracker) = &mut self.tracker {
            tracker.set_quorums(index, membership.quorums().clone(), membership.index_count());
        }
    }
}
