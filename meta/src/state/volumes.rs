//! State changes for volumes: creation, growth, epochs and writer grants.

use std::collections::BTreeSet;

use sextant_redo::{
    AzId, Feature, Geometry, GeometryEpoch, MembershipEpoch, NodeId, PgId, SegmentLayout, VolumeEpoch,
    VolumeId,
};

use super::nodes::check_name;
use super::placement::LivenessRequirement;
use super::{Applied, MetaState, PgMember, PgRecord, VolumeRecord, check_epoch, pg_index};
use crate::managed::is_endpoint_engine;
use crate::packed::PackedGroups;
use crate::region::RegionState;
use crate::{Member, MetaError, PgInfo, Result, VolumeInfo, WriterInfo};

impl VolumeRecord {
    /// Returns the protection groups in order, with each run of identical groups collapsed into one group and a count.
    pub(crate) fn identical_group_runs(&self) -> impl Iterator<Item = (&PgRecord, usize)> {
        let is_plain = |group: &PgRecord| {
            group.replacements.is_empty() && group.former.is_empty() && group.left.is_empty()
        };
        let is_alike = move |a: &PgRecord, b: &PgRecord| {
            a.members == b.members && a.membership == b.membership && is_plain(a) && is_plain(b)
        };
        self.pgs.chunk_by(is_alike).map(|run| (&run[0], run.len()))
    }
}

impl MetaState {
    pub(super) fn create_volume(
        &mut self,
        id: VolumeId,
        name: &str,
        (geometry, segments): (Geometry, SegmentLayout),
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        self.cluster()?;
        check_name("a volume's name", name)?;
        if let Some(known) = self.volume_id_by_name(name) {
            return self.volume_info(known).map(Applied::Volume);
        }
        if geometry.pages_per_pg == 0 {
            return Err(MetaError::refused("a protection group must hold at least one page"));
        }
        let members = self.place((id, segments), alive, LivenessRequirement::AllAlive, &self.node_load())?;
        let volume = VolumeRecord {
            name: name.to_owned(),
            geometry,
            segments,
            geometry_epoch: GeometryEpoch(1),
            epoch: VolumeEpoch(0),
            writer: None,
            paused: None,
            pgs: vec![PgRecord::new(members)],
            origin: None,
            exchange: None,
            region: RegionState::default(),
        };
        self.volumes.insert(id, volume);
        self.volume_info(id).map(Applied::Volume)
    }

    /// Grants the next epoch if `expected` is still current. Fails with [`MetaError::Fenced`] if another grant came first.
    pub(super) fn acquire(
        &mut self,
        id: VolumeId,
        expected: VolumeEpoch,
        writer: &WriterInfo,
    ) -> Result<Applied> {
        for (what, name) in
            [("instance", &writer.instance), ("advertise", &writer.advertise), ("http", &writer.http)]
        {
            check_name(what, name)?;
        }
        let volume = self.volume_mut(id)?;
        check_epoch(volume, expected)?;
        let next = expected
            .0
            .checked_add(1)
            .map(VolumeEpoch)
            .ok_or_else(|| MetaError::refused("the volume has reached the maximum epoch"))?;
        volume.epoch = next;
        volume.writer = Some(WriterInfo { epoch: next, ..writer.clone() });
        volume.paused = None;
        self.volume_info(id).map(Applied::Volume)
    }

    pub(super) fn release(&mut self, id: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<Applied> {
        let volume = self.volume_mut(id)?;
        check_epoch(volume, epoch)?;
        match &volume.writer {
            Some(writer) if writer.instance != instance => Err(MetaError::Fenced { current: volume.epoch }),
            _ => {
                volume.writer = None;
                Ok(Applied::Done)
            }
        }
    }

    /// Records that the volume's last writer has auto-paused. Fails once another engine was granted the volume, since clients must
    /// go to that engine. The engines of an endpoint are stopped instead.
    pub(super) fn volume_paused(&mut self, index: u64, id: VolumeId, writer: &WriterInfo) -> Result<Applied> {
        let volume = self.volume(id)?;
        check_epoch(volume, writer.epoch)?;
        if volume.writer.is_some() {
            return Err(MetaError::refused("a volume can be paused only after its lease is released"));
        }
        if is_endpoint_engine(&writer.instance) && self.managed.by_name.contains_key(&volume.name) {
            return self.stop_endpoint(index, id, Some(&writer.instance)).map(|()| Applied::Done);
        }
        self.volume_mut(id)?.paused = Some(writer.clone());
        self.members_level = self.members_level.max(Feature::PausedVolumes.level());
        Ok(Applied::Done)
    }

    /// Adds one protection group on each given set of nodes, numbered from `pg`. Groups that already exist
    /// are skipped.
    pub(super) fn add_groups<'a>(
        &mut self,
        id: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        offers: impl IntoIterator<Item = &'a BTreeSet<NodeId>>,
    ) -> Result<Applied> {
        let volume = self.volume(id)?;
        check_epoch(volume, epoch)?;
        let have = volume.pgs.len();
        if pg_index(pg) > have {
            return Err(MetaError::refused(format!(
                "protection groups are added in order: the volume has {have}, so {pg} cannot be the next"
            )));
        }
        let (mut load, mut added) = (self.node_load(), Vec::new());
        for alive in offers.into_iter().skip(have - pg_index(pg)) {
            let members =
                self.place((id, volume.segments), alive, LivenessRequirement::WriteQuorumAlive, &load)?;
            load.add(&members, 1);
            added.push(PgRecord::new(members));
        }
        let volume = self.volume_mut(id)?;
        volume.geometry_epoch.0 += added.len() as u64;
        volume.pgs.append(&mut added);
        Ok(Applied::Done)
    }

    pub(super) fn mark_created(
        &mut self,
        id: VolumeId,
        epoch: VolumeEpoch,
        groups: impl Iterator<Item = (PgId, Option<MembershipEpoch>)> + Clone,
        nodes: &[NodeId],
    ) -> Result<Applied> {
        check_epoch(self.volume(id)?, epoch)?;
        for (pg, membership) in groups.clone() {
            let group = self.group((id, pg))?;
            let is_of_now = |member: &PgMember| membership.is_none_or(|told| told >= member.since);
            if group.members.iter().any(|member| nodes.contains(&member.node) && !is_of_now(member)) {
                return Err(MetaError::StaleMembership { current: group.membership });
            }
            let stranger = nodes.iter().find(|node| group.members.iter().all(|member| member.node != **node));
            if let Some(node) = stranger {
                return Err(MetaError::refused(format!(
                    "node {node} is not a member of protection group {pg}"
                )));
            }
        }
        for (pg, _) in groups {
            for member in &mut self.group_mut((id, pg))?.members {
                member.created |= nodes.contains(&member.node);
            }
        }
        Ok(Applied::Done)
    }

    /// Returns the client-facing description of a volume.
    pub fn volume_info(&self, id: VolumeId) -> Result<VolumeInfo> {
        let mut info = self.volume_info_without_groups(id)?;
        for (group, count) in self.group_runs(id)? {
            let first = group.pg.0;
            info.pgs.extend((first..first + count).map(|pg| PgInfo { pg: PgId(pg), ..group.clone() }));
        }
        Ok(info)
    }

    /// Like [`MetaState::volume_info`], but returns the groups separately and packed, which allocates nothing per group.
    pub(crate) fn packed_volume_info(&self, id: VolumeId) -> Result<(VolumeInfo, PackedGroups)> {
        Ok((self.volume_info_without_groups(id)?, PackedGroups::from_runs(self.group_runs(id)?)))
    }

    /// Returns the first group and the length of each run of identical groups.
    fn group_runs(&self, id: VolumeId) -> Result<Vec<(PgInfo, u32)>> {
        let (mut runs, mut first) = (Vec::new(), 0);
        for (record, count) in self.volume(id)?.identical_group_runs() {
            runs.push((self.pg_info(PgId(first), record)?, count as u32));
            first += count as u32;
        }
        Ok(runs)
    }

    fn volume_info_without_groups(&self, id: VolumeId) -> Result<VolumeInfo> {
        let volume = self.volume(id)?;
        Ok(VolumeInfo {
            id,
            name: volume.name.clone(),
            geometry: volume.geometry,
            segments: volume.segments,
            geometry_epoch: volume.geometry_epoch,
            epoch: volume.epoch,
            writer: volume.writer.clone(),
            paused: volume.paused.clone(),
            pgs: Vec::new(),
            origin: volume.origin.clone(),
            region: volume.region.clone(),
        })
    }

    pub(crate) fn pg_info(&self, pg: PgId, record: &PgRecord) -> Result<PgInfo> {
        let mut members = Vec::with_capacity(record.members.len());
        for member in &record.members {
            let node = self.nodes.get(&member.node).ok_or(MetaError::UnknownNode { node: member.node })?;
            members.push(Member {
                node: member.node,
                az: AzId(node.az.0),
                addr: node.addr,
                created: member.created,
                kind: member.kind,
            });
        }
        let replacements = record.replacements.clone();
        let former = record.former.iter().copied().collect();
        Ok(PgInfo { pg, membership: record.membership, members, replacements, former })
    }
}
