//! Client calls with which a writer adds protection groups, at a cost that is independent of the volume's size.

use sextant_redo::{MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{PgInfo, Result};

impl MetaClient {
    /// Like [`MetaClient::add_pg`], but returns only that group.
    pub async fn add_group(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Result<PgInfo> {
        match self.call(&Request::AddGroup { volume, epoch, pg }).await? {
            Reply::Group(group) => Ok(group),
            // A leader of an older build answers with the whole volume.
            Reply::Volume(volume) => volume.into_group(pg),
            other => Err(unexpected(&other)),
        }
    }

    /// Like [`MetaClient::mark_segments_created`] for one node, but returns nothing.
    pub async fn mark_segment_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        (pg, membership): (PgId, MembershipEpoch),
        node: NodeId,
    ) -> Result<()> {
        match self.call(&Request::MarkCopy { volume, epoch, pg, membership, node }).await? {
            Reply::Done | Reply::Volume(_) => Ok(()),
            other => Err(unexpected(&other)),
        }
    }
}
