//! Computes the state of a rebuilt group from the newest backup and from what the storage nodes hold.
//!
//! Invariants:
//! - Every reported segment belongs to a group of the new state, unless its volume was dropped.
//! - Epochs and IDs continue far above all known ones, because the lost group may have issued some that no
//!   source has seen.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{ClusterId, GeometryEpoch, NodeId, SegmentLayout, VolumeEpoch, VolumeId};

use super::groups::{Holders, Placement};
use super::{Evidence, VolumeOutline};
use crate::backup::MetadataBackup;
use crate::region::RegionState;
use crate::state::{MetaState, VolumeRecord};
use crate::witness::contradiction;
use crate::{MetaError, Result};

/// The number of volume and membership epochs that a rebuild skips.
pub(super) const EPOCH_GAP: u64 = 1000;
/// The least number of log indexes, and so of IDs, that a rebuild skips.
const INDEX_GAP: u64 = 1_000_000;

/// The state of a rebuilt group, and how it was found.
#[derive(Clone, Debug)]
pub struct Rebuilt {
    pub state: MetaState,
    /// The log index after which the group continues.
    pub index: u64,
    /// The lowest generation that is above all known ones.
    pub generation: u64,
    /// Where the backup came from, or `None` if there was none.
    pub source: Option<String>,
    /// What the storage nodes knew beyond that backup.
    pub corrections: Vec<String>,
    /// The registered storage nodes that did not report.
    pub silent: BTreeSet<NodeId>,
}

impl Evidence {
    fn node_backups(&self) -> impl Iterator<Item = &MetadataBackup> {
        self.nodes.iter().filter_map(|node| node.backup.as_ref())
    }

    fn backups(&self) -> impl Iterator<Item = &MetadataBackup> {
        self.node_backups().chain(&self.survivor).chain(&self.archived)
    }

    /// Returns the cluster that all sources belong to, or `None` if there is no source.
    pub fn cluster(&self) -> Result<Option<ClusterId>> {
        let of_backups = self.backups().filter_map(|backup| backup.state.cluster);
        let mut all: BTreeSet<_> = self.nodes.iter().map(|node| node.cluster).chain(of_backups).collect();
        match (all.pop_first(), all.pop_first()) {
            (Some(one), Some(other)) => Err(MetaError::refused(format!(
                "the data folder and the storage nodes belong to different clusters, {one} and {other}; \
                 nothing was changed. Use an empty folder, and stop the nodes of the other cluster"
            ))),
            (cluster, _) => Ok(cluster),
        }
    }

    /// Whether the storage nodes' own backups show that no node has yet to report.
    pub(super) fn is_complete(&self) -> bool {
        let newest = self.node_backups().max_by_key(|backup| order(backup));
        newest.is_some_and(|backup| self.silent_nodes(&backup.state).is_empty())
    }

    fn silent_nodes(&self, state: &MetaState) -> BTreeSet<NodeId> {
        let reported: BTreeSet<NodeId> = self.nodes.iter().map(|node| node.node).collect();
        state.nodes.keys().copied().filter(|id| !reported.contains(id)).collect()
    }

    /// Returns the volumes that have segments, but that no backup describes.
    #[must_use]
    pub fn unknown_volumes(&self) -> BTreeSet<VolumeId> {
        let segments = self.nodes.iter().flat_map(|node| &node.segments);
        let mut volumes: BTreeSet<VolumeId> = segments.map(|segment| segment.id.volume).collect();
        let base = self.base();
        volumes.retain(|id| base.is_none_or(|base| !base.state.dropped.contains(id)));
        volumes.retain(|id| self.backups().all(|backup| !backup.state.volumes.contains_key(id)));
        volumes
    }

    /// Returns the backup that descends from the most others. The position only breaks ties, because a
    /// restored group goes on writing log entries.
    fn base(&self) -> Option<&MetadataBackup> {
        // After all disks have returned to a snapshot, the archive describes data that no node has.
        let archived = self.archived.iter().filter(|_| self.node_backups().next().is_none());
        let mut all: Vec<_> = self.node_backups().chain(archived).chain(&self.survivor).collect();
        all.sort_by_key(|backup| order(backup));
        let alike: Vec<_> = all.chunk_by(|a, b| a == b).collect();
        alike.iter().map(|same| same[0]).max_by_key(|backup| {
            let ancestors = alike.iter().filter(|same| contradiction(backup, Some(same[0]), &[]).is_none());
            ancestors.map(|same| same.len()).sum::<usize>()
        })
    }

    fn source_of(&self, backup: &MetadataBackup) -> String {
        match self.nodes.iter().find(|node| node.backup.as_ref() == Some(backup)) {
            Some(node) => format!("the backup on storage node {}", node.node),
            None if self.survivor.as_ref() == Some(backup) => "this member's data folder".to_owned(),
            None => "the backup in the archive".to_owned(),
        }
    }

    fn outline(&self, id: VolumeId) -> Result<VolumeOutline> {
        let known = self.backups().filter_map(|backup| Some((backup, backup.state.volumes.get(&id)?)));
        let newest = known.max_by_key(|(backup, _)| order(backup)).map(|(backup, volume)| VolumeOutline {
            name: volume.name.clone(),
            geometry: volume.geometry,
            origin: volume.origin.clone(),
            is_encrypted: backup.state.encryption.volumes.contains(&id),
        });
        newest.or_else(|| self.outlines.get(&id).cloned()).ok_or_else(|| {
            MetaError::refused(format!(
                "storage nodes hold volume {id}, which no backup describes; nothing was changed. Give \
                 --archive, or describe it with --volume {id}=NAME:PAGES_PER_PG (engines use {} by default)",
                sextant_redo::Geometry::DEFAULT.pages_per_pg
            ))
        })
    }
}

fn order(backup: &MetadataBackup) -> (u64, u64) {
    (backup.position.generation(), backup.position.index)
}

/// Computes the state of the rebuilt group.
pub fn reconcile(evidence: &Evidence) -> Result<Rebuilt> {
    let cluster = evidence.cluster()?.ok_or_else(|| {
        MetaError::refused(
            "the data folder is empty and no storage node has reported; nothing was changed. Start the \
             storage nodes, with this member's address in their `meta`",
        )
    })?;
    let base = evidence.base();
    let mut state = base.map(MetadataBackup::to_state).unwrap_or_default();
    state.cluster = Some(cluster);
    state.level = evidence.backups().map(|backup| backup.state.level).max().unwrap_or_default();
    let mut corrections = Vec::new();
    let mut held = add_nodes(&mut state, evidence, &mut corrections);
    for (id, holders) in &held {
        if !state.volumes.contains_key(id) && !state.dropped.contains(id) {
            add_volume(&mut state, *id, evidence.outline(*id)?, holders);
            corrections.push(format!("volume {id} was added, without an endpoint or settings for regions"));
        }
    }
    // The archive is left out, because it is ahead of every folder after all disks returned to a snapshot.
    for backup in evidence.node_backups().chain(&evidence.survivor) {
        for (node, folder) in &backup.state.folders {
            if state.nodes.contains_key(node) && folder.generation > state.folder(*node).generation {
                state.folders.insert(*node, *folder);
            }
        }
    }
    let silent = evidence.silent_nodes(&state);
    for (id, mut volume) in std::mem::take(&mut state.volumes) {
        let holders = held.remove(&id).unwrap_or_default();
        let placement = Placement { state: &state, silent: &silent, knows_all_nodes: base.is_some() };
        let derived = placement.reconcile(id, &mut volume, &holders)?;
        if derived > 0 {
            corrections.push(format!("{derived} groups of volume {id} got their members from the nodes"));
        }
        let granted = evidence.backups().filter_map(|backup| Some(backup.state.volumes.get(&id)?.epoch));
        let recorded = holders.values().flatten().map(|(_, segment)| segment.epoch);
        let highest = granted.chain(recorded).max().unwrap_or_default();
        volume.epoch = VolumeEpoch(highest.0.saturating_add(EPOCH_GAP));
        volume.writer = None;
        state.volumes.insert(id, volume);
    }
    let volumes = state.volumes.keys().chain(&evidence.archived_volumes).map(|id| id.0);
    let ids = volumes.chain(state.nodes.keys().map(|id| id.0));
    let highest = ids.chain(evidence.backups().map(|backup| backup.position.index)).max().unwrap_or(0);
    let index = (highest / INDEX_GAP + 2).saturating_mul(INDEX_GAP);
    let generation = evidence.backups().map(|backup| backup.position.generation()).max().unwrap_or(0) + 1;
    let source = base.map(|base| evidence.source_of(base));
    Ok(Rebuilt { state, index, generation, source, corrections, silent })
}

/// Registers the nodes that have reported, and returns their segments by volume.
fn add_nodes(
    state: &mut MetaState,
    evidence: &Evidence,
    corrections: &mut Vec<String>,
) -> BTreeMap<VolumeId, Holders> {
    let mut held = BTreeMap::<VolumeId, Holders>::new();
    for inventory in &evidence.nodes {
        let node = inventory.node;
        if state.leaving.removed.contains_key(&node) {
            continue;
        }
        if state.nodes.insert(node, inventory.record.clone()).is_none() {
            corrections.push(format!("storage node {node} was added"));
        }
        if inventory.encrypts {
            state.encryption.nodes.insert(node);
        }
        for segment in &inventory.segments {
            let holders = held.entry(segment.id.volume).or_default();
            holders.entry(segment.id.pg.0 as usize).or_default().push((node, *segment));
        }
    }
    held
}

fn add_volume(state: &mut MetaState, id: VolumeId, outline: VolumeOutline, holders: &Holders) {
    let VolumeOutline { mut name, geometry, origin, is_encrypted } = outline;
    while state.volume_id_by_name(&name).is_some() {
        name = format!("{name}-{id}");
    }
    if is_encrypted {
        state.encryption.volumes.insert(id);
    }
    let has_tails = holders.values().flatten().any(|(_, segment)| !segment.kind.is_full());
    let volume = VolumeRecord {
        name,
        geometry,
        segments: if has_tails { SegmentLayout::FullTail } else { SegmentLayout::Full },
        geometry_epoch: GeometryEpoch(0),
        epoch: VolumeEpoch(0),
        writer: None,
        paused: None,
        pgs: Vec::new(),
        origin,
        exchange: None,
        region: RegionState::default(),
    };
    state.volumes.insert(id, volume);
}
