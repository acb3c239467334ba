//! Tracks which storage nodes encrypt their disks, and which volumes are restricted to those nodes.
//!
//! Invariant: every member of an encrypted volume's groups, including successors, is a node that encrypts. A node never stops
//! encrypting: its data folder is encrypted from creation, and a different folder is a different node.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sextant_redo::{Geometry, NodeId, SegmentLayout, VolumeId};

use super::{Applied, MetaState};
use crate::{MetaError, Result, VolumeInfo};

/// The storage nodes that encrypt their disks, and the volumes restricted to them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EncryptionState {
    /// The storage nodes that encrypt their disks.
    pub nodes: BTreeSet<NodeId>,
    /// The volumes whose segments may be placed only on `nodes`.
    pub volumes: BTreeSet<VolumeId>,
}

impl EncryptionState {
    /// Whether both sets are empty, so that serialization can omit them.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.volumes.is_empty()
    }
}

impl MetaState {
    pub(super) fn node_encrypts(&mut self, node: NodeId) -> Result<Applied> {
        if !self.nodes.contains_key(&node) {
            return Err(MetaError::UnknownNode { node });
        }
        self.encryption.nodes.insert(node);
        Ok(Applied::Done)
    }

    /// Returns the encrypted volume with this name, or `None` if the name is free. Fails if the volume is not encrypted, because
    /// the caller relies on encryption.
    pub(crate) fn encrypted_volume(&self, name: &str) -> Result<Option<VolumeInfo>> {
        let Some(id) = self.volume_id_by_name(name) else { return Ok(None) };
        if self.encryption.volumes.contains(&id) {
            return self.volume_info(id).map(Some);
        }
        Err(MetaError::refused(format!(
            "volume \"{name}\" is not encrypted, and was left as it is. `sextant volume encrypt {name}` marks it as encrypted once its copies are \
             on storage nodes that encrypt"
        )))
    }

    /// Like [`MetaState::create_volume`], but on nodes that encrypt.
    pub(super) fn create_encrypted(
        &mut self,
        id: VolumeId,
        name: &str,
        shape: (Geometry, SegmentLayout),
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        if let Some(known) = self.encrypted_volume(name)? {
            return Ok(Applied::Volume(known));
        }
        self.create_with_encryption(id, name, (shape.0, shape.1, true), alive)
    }

    /// Like [`MetaState::create_volume`], but restricted to nodes that encrypt if `encrypted` is set.
    pub(super) fn create_with_encryption(
        &mut self,
        id: VolumeId,
        name: &str,
        (geometry, segments, encrypted): (Geometry, SegmentLayout, bool),
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        if encrypted {
            self.encryption.volumes.insert(id);
        }
        self.create_volume(id, name, (geometry, segments), alive).inspect_err(|_| {
            self.encryption.volumes.remove(&id);
        })
    }

    /// Restricts a volume to nodes that encrypt. Fails while any of its segments is on another node.
    pub(super) fn encrypt_volume(&mut self, id: VolumeId) -> Result<Applied> {
        let members = self.volume(id)?.pgs.iter().flat_map(|pg| &pg.members).map(|member| member.node);
        let plain: BTreeSet<NodeId> = members.filter(|node| !self.encryption.nodes.contains(node)).collect();
        if !plain.is_empty() {
            let plain: Vec<String> = plain.iter().map(NodeId::to_string).collect();
            return Err(MetaError::refused(format!(
                "copies of the volume are on storage nodes that do not encrypt: {}. Move them with `sextant segment replace` to nodes \
                 that do, then try again",
                plain.join(", ")
            )));
        }
        self.encryption.volumes.insert(id);
        self.volume_info(id).map(Applied::Volume)
    }

    /// Whether the volume's encryption requirement allows a segment on this node.
    pub(crate) fn may_hold(&self, volume: VolumeId, node: NodeId) -> bool {
        !self.encryption.volumes.contains(&volume) || self.encryption.nodes.contains(&node)
    }
}
