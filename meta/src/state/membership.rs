//! Replaces a member of a protection group, with one membership epoch per step (protocol.md, "Membership change"; P18 section
//! 4.1). From the first step to the last, both the old member and its successor are members, and writes need a quorum of both the
//! old and the new member set. Each step can therefore be undone, and writes continue throughout.
//!
//! Invariants:
//! - A step names the membership epoch on which it is based, and increments it.
//! - A repeated step changes nothing and succeeds, since the first reply may have been lost.
//! - A successor is of the same kind as its predecessor, full or tail, so that every member set has three of each.
//! - A successor holds no earlier segment of the group (each node reports when its segment is deleted). It also did not leave the
//!   group under the current volume epoch, unless the writer has since confirmed that it knows the members.
//! - A replacement finishes only after the writer *of the current volume epoch* has reported that the successor has all durable
//!   log. A superseded writer cannot report this, so a writer and an engine that opens the volume always have a member set in
//!   common, and their quorums intersect (decision 11).
//! - At most two members are replaced at a time, so the other four alone satisfy every quorum.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

use super::{Applied, MetaState, PgMember, PgRecord, check_epoch};
use crate::{MetaError, Replacement, Result};

/// The maximum number of concurrent replacements in one protection group.
pub const REPLACEMENTS_MAX: usize = 2;

impl PgRecord {
    /// Creates a protection group at membership epoch 1.
    pub(super) fn new(members: Vec<PgMember>) -> PgRecord {
        let (replacements, former, left) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
        PgRecord { membership: MembershipEpoch(1), members, replacements, former, left }
    }

    fn has_member(&self, node: NodeId) -> bool {
        self.members.iter().any(|member| member.node == node)
    }

    /// Returns the replacement of `old` that is in progress, if any.
    #[must_use]
    pub fn replacement_of(&self, old: NodeId) -> Option<&Replacement> {
        self.replacements.iter().find(|replacement| replacement.old == old)
    }

    pub(crate) fn is_successor(&self, node: NodeId) -> bool {
        self.replacements.iter().any(|replacement| replacement.new == node)
    }

    pub(super) fn check_membership(&self, membership: MembershipEpoch) -> Result<()> {
        let current = self.membership;
        if membership == current { Ok(()) } else { Err(MetaError::StaleMembership { current }) }
    }

    fn raise_membership(&mut self) {
        self.membership.0 += 1;
    }

    /// Removes and returns the replacement of `old` by `new`.
    fn remove_replacement(&mut self, old: NodeId, new: NodeId) -> Option<Replacement> {
        let at = self.replacements.iter().position(|r| (r.old, r.new) == (old, new))?;
        Some(self.replacements.remove(at))
    }

    /// Records that a node has left the group. Its segment remains until the node deletes it.
    fn record_departure(&mut self, member: PgMember, epoch: VolumeEpoch) {
        // Remember the former member only if the writer could confuse its old segment with a future one: if
        // the segment was created, or if the group mixes full and tail segments, so that the node could
        // rejoin with the other kind.
        if member.created || self.members.iter().any(|other| other.kind != member.kind) {
            self.left.insert(member.node, epoch);
            self.former.insert(member.node);
        }
    }
}

impl MetaState {
    pub(super) fn begin_replacement(
        &mut self,
        at: (VolumeId, PgId),
        membership: MembershipEpoch,
        old: NodeId,
        automatic: bool,
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        let group = self.group(at)?;
        if group.replacement_of(old).is_none() {
            group.check_membership(membership)?;
            let new = self.choose_replacement_node(at, old, alive)?;
            let group = self.group_mut(at)?;
            group.raise_membership();
            let kind = group.members.iter().find(|member| member.node == old).map(|member| member.kind);
            let kind = kind.unwrap_or_default();
            group.members.push(PgMember { node: new, created: false, since: group.membership, kind });
            group.replacements.push(Replacement { old, new, hydrated: false, automatic });
        }
        Ok(Applied::Done)
    }

    /// Chooses the node that would replace `old`: a live node in the same zone that has no segment of the
    /// group and that the writer cannot still believe to be a member. Prefers a host without a copy, then the
    /// node with the fewest segments, then the lowest id.
    pub fn choose_replacement_node(
        &self,
        at: (VolumeId, PgId),
        old: NodeId,
        alive: &BTreeSet<NodeId>,
    ) -> Result<NodeId> {
        let load = if alive.len() > 1 { self.segments_per_node() } else { BTreeMap::new() };
        self.successor_with_load(&load, at, old, alive)
    }

    /// Like [`MetaState::choose_replacement_node`], with the number of segments per node precomputed in `load`, for callers that check many
    /// groups.
    pub(crate) fn successor_with_load(
        &self,
        load: &BTreeMap<NodeId, usize>,
        (volume, pg): (VolumeId, PgId),
        old: NodeId,
        alive: &BTreeSet<NodeId>,
    ) -> Result<NodeId> {
        let group = self.group((volume, pg))?;
        if !group.has_member(old) || group.is_successor(old) {
            return Err(MetaError::refused(format!(
                "node {old} is not one of the six members of protection group {pg}; to remove a successor, revert \
                 its replacement"
            )));
        }
        if group.replacement_of(old).is_some() || group.replacements.len() == REPLACEMENTS_MAX {
            return Err(MetaError::refused(format!(
                "{} of the members of protection group {pg} are being replaced; finish or revert a replacement first",
                group.replacements.len()
            )));
        }
        self.spare_for(load, (volume, pg), old, alive)
    }

    /// Whether `node` may become a successor in the group, apart from its zone and its liveness.
    pub(crate) fn may_join(&self, at: (VolumeId, PgId), node: NodeId) -> bool {
        let (Ok(volume), Ok(group)) = (self.volume(at.0), self.group(at)) else { return false };
        let left_long_ago = group.left.get(&node).is_none_or(|left| *left < volume.epoch);
        let is_fresh = !group.has_member(node) && !group.former.contains(&node) && left_long_ago;
        is_fresh && self.may_hold(at.0, node) && !self.leaving.draining.contains(&node)
    }

    /// Chooses a node that could replace `old`, regardless of the replacements that are under way.
    pub(crate) fn spare_for(
        &self,
        load: &BTreeMap<NodeId, usize>,
        (volume, pg): (VolumeId, PgId),
        old: NodeId,
        alive: &BTreeSet<NodeId>,
    ) -> Result<NodeId> {
        let group = self.group((volume, pg))?;
        let az = self.nodes.get(&old).ok_or(MetaError::UnknownNode { node: old })?.az;
        let in_zone = || self.nodes.iter().filter(|(_, node)| node.az == az).map(|(id, _)| *id);
        let able = in_zone().filter(|node| alive.contains(node) && self.may_join((volume, pg), *node));
        let order = |node: &NodeId| {
            (self.neighbours(*node, group.members_beside(old)), load.get(node).copied().unwrap_or(0), *node)
        };
        able.min_by_key(order).ok_or_else(|| {
            let living = in_zone().filter(|node| alive.contains(node)).count();
            MetaError::NotEnoughNodes {
                needed: format!(
                    "a live storage node in zone {az} that holds no copy of protection group {pg}, to replace node {old}"
                ),
                have: match self.encryption.volumes.contains(&volume) {
                    true => format!("of the {living} live nodes in that zone, none is both eligible and encrypted"),
                    false => format!("of the {living} live nodes in that zone, none is eligible"),
                },
            }
        })
    }

    pub(super) fn mark_hydrated(
        &mut self,
        at: (VolumeId, PgId),
        epoch: VolumeEpoch,
        new: NodeId,
    ) -> Result<Applied> {
        check_epoch(self.volume(at.0)?, epoch)?;
        let group = self.group_mut(at)?;
        let member = group.members.iter().find(|member| member.node == new).copied();
        match group.replacements.iter_mut().find(|replacement| replacement.new == new) {
            Some(replacement) if member.is_some_and(|member| member.created) => replacement.hydrated = true,
            Some(_) => {
                return Err(MetaError::refused(format!("the segment on node {new} was never created")));
            }
            // The replacement has already finished; this is a retry after a lost reply.
            None if member.is_some() => {}
            None => return Err(not_under_way(at.1)),
        }
        self.volume_info(at.0).map(Applied::Volume)
    }

    pub(super) fn finish_replacement(
        &mut self,
        at: (VolumeId, PgId),
        membership: MembershipEpoch,
        old: NodeId,
        new: NodeId,
    ) -> Result<Applied> {
        let epoch = self.volume(at.0)?.epoch;
        let group = self.group_mut(at)?;
        let pending = group.replacements.iter().find(|r| (r.old, r.new) == (old, new));
        match pending.map(|replacement| replacement.hydrated) {
            Some(true) => {
                group.check_membership(membership)?;
                group.remove_replacement(old, new);
                let successor = group.members.iter().position(|member| member.node == new);
                let successor = successor.map(|at| group.members.remove(at));
                let seat = group.members.iter_mut().find(|member| member.node == old);
                if let (Some(seat), Some(successor)) = (seat, successor) {
                    let left = std::mem::replace(seat, successor);
                    group.record_departure(left, epoch);
                }
                group.raise_membership();
            }
            Some(false) => {
                return Err(MetaError::refused(format!(
                    "the segment on node {new} is not hydrated: a writer must first bring it up to date"
                )));
            }
            None if group.has_member(new) && !group.has_member(old) && !group.is_successor(new) => {}
            None => return Err(not_under_way(at.1)),
        }
        self.volume_info(at.0).map(Applied::Volume)
    }

    pub(super) fn revert_replacement(
        &mut self,
        at: (VolumeId, PgId),
        membership: MembershipEpoch,
        old: NodeId,
        new: NodeId,
    ) -> Result<Applied> {
        let epoch = self.volume(at.0)?.epoch;
        let group = self.group_mut(at)?;
        if group.replacement_of(old).is_some_and(|replacement| replacement.new == new) {
            group.check_membership(membership)?;
            group.remove_replacement(old, new);
            if let Some(at) = group.members.iter().position(|member| member.node == new) {
                let member = group.members.remove(at);
                group.record_departure(member, epoch);
            }
            group.raise_membership();
        } else if !group.has_member(old) || group.has_member(new) {
            return Err(not_under_way(at.1));
        }
        self.volume_info(at.0).map(Applied::Volume)
    }
}

fn not_under_way(pg: PgId) -> MetaError {
    MetaError::refused(format!("no such replacement is under way in protection group {pg}"))
}
