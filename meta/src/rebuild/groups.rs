//! Derives the members of protection groups that were added or changed after the newest backup.
//!
//! Each seat goes to the segment of its zone and kind that has the most log. That segment has at least the
//! log of the true member, so whatever was on a write quorum of the true members is on one of the new ones.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{AzId, Lsn, MembershipEpoch, NodeId, SegmentKind, SegmentLayout, VolumeId};

use super::reconcile::EPOCH_GAP;
use crate::backup::GROUPS_MAX;
use crate::state::{AZ_COUNT, COPIES_PER_AZ, MetaState, PgMember, PgRecord, VolumeRecord};
use crate::witness::{HeldSegment, READ_QUORUM};
use crate::{MetaError, Result};

const COPIES: usize = AZ_COUNT * COPIES_PER_AZ;

/// The reported segments of a volume, by the number of their group.
pub(super) type Holders = BTreeMap<usize, Vec<(NodeId, HeldSegment)>>;

/// The storage nodes among which members are chosen.
pub(super) struct Placement<'a> {
    pub(super) state: &'a MetaState,
    pub(super) silent: &'a BTreeSet<NodeId>,
    /// Whether a backup lists the nodes. Otherwise there may be silent ones that `silent` lacks.
    pub(super) knows_all_nodes: bool,
}

impl Placement<'_> {
    /// Brings a volume's groups in line with its segments. Returns how many got their members from those.
    pub(super) fn reconcile(
        &self,
        id: VolumeId,
        volume: &mut VolumeRecord,
        holders: &Holders,
    ) -> Result<usize> {
        let recorded = std::mem::take(&mut volume.pgs);
        let count = holders.last_key_value().map_or(0, |(pg, _)| pg + 1).min(GROUPS_MAX).max(recorded.len());
        volume.geometry_epoch.0 += (count - recorded.len()) as u64;
        let mut derived = 0;
        for pg in 0..count {
            let held = holders.get(&pg).map_or(&[][..], Vec::as_slice);
            let seen = held.iter().map(|(_, segment)| segment.membership).max().unwrap_or_default();
            let mut group = match recorded.get(pg) {
                Some(group) if group.membership >= seen => group.clone(),
                before => {
                    derived += 1;
                    self.derive((id, volume.segments), before, held).ok_or_else(|| {
                        MetaError::refused(format!(
                            "too few storage nodes have reported to tell the members of protection group \
                             {pg} of volume {id}; nothing was changed. Start the other storage nodes"
                        ))
                    })?
                }
            };
            group.membership = MembershipEpoch(group.membership.max(seen).0.saturating_add(EPOCH_GAP));
            for (node, segment) in held {
                match group.members.iter_mut().find(|member| member.node == *node) {
                    Some(member) => member.created |= member.kind == segment.kind,
                    None => _ = group.former.insert(*node),
                }
            }
            volume.pgs.push(group);
        }
        Ok(derived)
    }

    fn derive(
        &self,
        (volume, layout): (VolumeId, SegmentLayout),
        before: Option<&PgRecord>,
        held: &[(NodeId, HeldSegment)],
    ) -> Option<PgRecord> {
        if held.len() < READ_QUORUM && !self.knows_all_nodes {
            return None;
        }
        let mut seats = Seats { state: self.state, layout, taken: Vec::new() };
        let mut ranked = held.to_vec();
        ranked.sort_by_key(|(node, segment)| (Reverse((segment.scl, segment.membership)), *node));
        for (node, segment) in &ranked {
            seats.offer(*node, segment.kind, true);
        }
        // A seat that may have had log counts as created, so that no writer takes it for an empty segment.
        let has_log = held.iter().any(|(_, segment)| segment.scl > Lsn::ZERO);
        let lacks_log = has_log && held.len() < READ_QUORUM;
        let kind_before =
            |node: NodeId| Some(before?.members.iter().find(|member| member.node == node)?.kind);
        let mut others: Vec<NodeId> = self.state.nodes.keys().copied().collect();
        others
            .retain(|node| self.state.may_hold(volume, *node) && held.iter().all(|(other, _)| other != node));
        others.sort_by_key(|node| (!self.silent.contains(node), kind_before(*node).is_none()));
        for node in others {
            for kind in kind_before(node).into_iter().chain([SegmentKind::Full, SegmentKind::Tail]) {
                seats.offer(node, kind, lacks_log || self.silent.contains(&node));
            }
        }
        seats.taken.sort_by_key(|(az, member)| (*az, member.node));
        (seats.taken.len() == COPIES).then(|| PgRecord {
            membership: MembershipEpoch(1),
            members: seats.taken.iter().map(|(_, member)| *member).collect(),
            replacements: Vec::new(),
            former: BTreeSet::new(),
            left: BTreeMap::new(),
        })
    }
}

/// The six seats of a group, as far as they are taken.
struct Seats<'a> {
    state: &'a MetaState,
    layout: SegmentLayout,
    taken: Vec<(AzId, PgMember)>,
}

impl Seats<'_> {
    /// Seats a node if its zone has a free seat of that kind.
    fn offer(&mut self, node: NodeId, kind: SegmentKind, created: bool) {
        let Some(az) = self.state.nodes.get(&node).map(|record| record.az) else { return };
        let seats = match (self.layout, kind) {
            (SegmentLayout::FullTail, _) => 1,
            (SegmentLayout::Full, SegmentKind::Tail) => 0,
            (SegmentLayout::Full, SegmentKind::Full) if self.state.zones.is_some() => COPIES,
            (SegmentLayout::Full, SegmentKind::Full) => COPIES_PER_AZ,
        };
        let alike = self.taken.iter().filter(|(zone, member)| (*zone, member.kind) == (az, kind)).count();
        let is_seated = self.taken.iter().any(|(_, member)| member.node == node);
        if alike < seats && self.taken.len() < COPIES && !is_seated {
            self.taken.push((az, PgMember { node, created, since: MembershipEpoch(1), kind }));
        }
    }
}
