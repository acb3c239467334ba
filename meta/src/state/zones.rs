//! Placement in clusters with fewer than three zones, which an operator must allow. The six segments are placed on six nodes,
//! spread over the available zones.
//!
//! Invariant: if three zones have two nodes each, a new group uses all three, even if fewer are allowed.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{AzId, Feature, MembershipEpoch, NodeId, SegmentKind, VolumeId};

use super::placement::{AZ_COUNT, COPIES_PER_AZ, LivenessRequirement, NodeLoad};
use super::{Applied, MetaState, PgMember};
use crate::{MetaError, Result};

impl MetaState {
    /// Allows new protection groups to span as few as `zones` zones.
    pub(super) fn require_zones(&mut self, zones: u8) -> Result<Applied> {
        if !(1..=AZ_COUNT).contains(&usize::from(zones)) {
            return Err(MetaError::refused(format!(
                "a cluster has 1 to {AZ_COUNT} zones, not {zones}; nothing was changed"
            )));
        }
        self.zones = (usize::from(zones) < AZ_COUNT).then_some(zones);
        self.members_level = self.members_level.max(Feature::FewZones.level());
        Ok(Applied::Done)
    }

    /// Chooses six members spread over all available zones, if that is allowed and there are enough zones. Ties go to the lower
    /// id.
    pub(super) fn place_in_few_zones(
        &self,
        volume: VolumeId,
        alive: &BTreeSet<NodeId>,
        need: LivenessRequirement,
        load: &NodeLoad,
    ) -> Option<Vec<PgMember>> {
        let required = usize::from(self.zones?);
        let usable = |id: &NodeId| {
            self.may_hold(volume, *id)
                && (alive.contains(id) || need == LivenessRequirement::WriteQuorumAlive)
        };
        let mut left: Vec<(AzId, NodeId)> =
            self.nodes.iter().filter(|(id, _)| usable(id)).map(|(id, node)| (node.az, *id)).collect();
        let mut in_zone: BTreeMap<AzId, usize> = BTreeMap::new();
        let mut members: Vec<(AzId, NodeId)> = Vec::new();
        while members.len() < AZ_COUNT * COPIES_PER_AZ {
            let order = |(az, id): &(AzId, NodeId)| {
                let (is_dead, drains) = (!alive.contains(id), self.leaving.draining.contains(id));
                let on_host = self.neighbours(*id, members.iter().map(|(_, node)| *node));
                (in_zone.get(az).copied().unwrap_or(0), is_dead, drains, on_host, load.segments_on(*id), *id)
            };
            let at = left.iter().enumerate().min_by_key(|(_, node)| order(node)).map(|(at, _)| at)?;
            let (az, node) = left.swap_remove(at);
            *in_zone.entry(az).or_default() += 1;
            members.push((az, node));
        }
        members.sort_unstable();
        let member = |(_, node): &(AzId, NodeId)| PgMember {
            node: *node,
            created: false,
            since: MembershipEpoch(1),
            kind: SegmentKind::Full,
        };
        (in_zone.len() >= required).then(|| members.iter().map(member).collect())
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{ClusterId, Geometry, SegmentLayout};

    use super::*;
    use crate::state::{Command, NodeRecord};

    /// Builds a state with the given number of nodes in each zone.
    fn state(zones: &[u64]) -> MetaState {
        let mut state = MetaState::default();
        state.apply(1, &Command::InitCluster { cluster: ClusterId(7) }).0.expect("named");
        for (az, nodes) in zones.iter().enumerate() {
            for n in 0..*nodes {
                let index = 10 * (az as u64 + 1) + n;
                let addr = ([127, 0, 0, 1], index as u16).into();
                let node =
                    NodeRecord { uuid: format!("disk-{index}"), az: AzId(az as u16), addr, http: addr };
                state.apply(index, &Command::RegisterNode { node, cluster: None }).0.expect("registered");
            }
        }
        state
    }

    /// Creates a volume and returns its number of segments in each zone.
    fn place(state: &mut MetaState, segments: SegmentLayout) -> Result<Vec<usize>> {
        let alive = state.nodes.keys().copied().collect();
        let geometry = Geometry { pages_per_pg: 16 };
        state.apply(100, &Command::CreateVolume { name: "v".to_owned(), geometry, segments, alive }).0?;
        let mut zones: BTreeMap<AzId, usize> = BTreeMap::new();
        for member in &state.volumes[&VolumeId(100)].pgs[0].members {
            *zones.entry(state.nodes[&member.node].az).or_default() += 1;
        }
        Ok(zones.into_values().collect())
    }

    #[test]
    fn fewer_zones_are_used_only_where_that_is_allowed() {
        let mut one = state(&[7]);
        assert!(matches!(place(&mut one, SegmentLayout::Full), Err(MetaError::NotEnoughNodes { .. })));
        one.apply(50, &Command::RequireZones { zones: 1 }).0.expect("allowed");
        assert!(
            place(&mut one, SegmentLayout::FullTail).is_err(),
            "a tail has its full copy in the same zone"
        );
        assert_eq!(place(&mut one, SegmentLayout::Full).expect("six nodes"), [6]);

        let mut two = state(&[2, 6]);
        two.apply(50, &Command::RequireZones { zones: 2 }).0.expect("allowed");
        assert_eq!(place(&mut two, SegmentLayout::Full).expect("eight nodes"), [2, 4]);
        let mut alone = state(&[8]);
        alone.apply(50, &Command::RequireZones { zones: 2 }).0.expect("allowed");
        assert!(place(&mut alone, SegmentLayout::Full).is_err());
    }

    #[test]
    fn three_zones_are_used_whatever_is_allowed() {
        let mut state = state(&[5, 2, 2]);
        state.apply(50, &Command::RequireZones { zones: 1 }).0.expect("allowed");
        assert_eq!(place(&mut state, SegmentLayout::Full).expect("placed"), [2, 2, 2]);
        assert!(state.apply(51, &Command::RequireZones { zones: 0 }).0.is_err());
        state.apply(52, &Command::RequireZones { zones: 3 }).0.expect("as before");
        assert_eq!(state.zones, None);
    }
}
