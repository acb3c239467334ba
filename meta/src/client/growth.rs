//! Client calls with which a writer adds protection groups and records their segments, singly or in batches.

use sextant_redo::{MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{MetaError, PgInfo, Result};

/// The maximum number of protection group ranges in one request. It keeps each command small, because Raft
/// sends many commands in one message.
const RANGES_MAX: usize = 256;

impl MetaClient {
    /// Adds at least one and at most `count` protection groups, starting with `first`, and returns them. A cluster below
    /// [`sextant_redo::FeatureLevel::GROUP_BATCHES`] adds only one.
    pub async fn add_groups(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        first: PgId,
        count: u32,
    ) -> Result<Vec<PgInfo>> {
        if count > 1 {
            match self.volume_reply(&Request::AddGroups { volume, epoch, first, count }).await {
                Err(MetaError::NotKnownYet { .. }) => {}
                grown => {
                    return Ok(grown?.pgs.into_iter().skip(first.0 as usize).take(count as usize).collect());
                }
            }
        }
        Ok(vec![self.add_group(volume, epoch, first).await?])
    }

    /// Records that one storage node has created its segments of several protection groups. This is the batch
    /// form of [`MetaClient::mark_segment_created`].
    pub async fn mark_node_segments_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        groups: &[(PgId, MembershipEpoch)],
        node: NodeId,
    ) -> Result<()> {
        let mark_ranges = async {
            let runs = groups.chunk_by(|a, b| a.0.0 + 1 == b.0.0 && a.1 == b.1);
            let ranges: Vec<_> = runs.map(|run| (run[0].0, run[run.len() - 1].0, run[0].1)).collect();
            for some in ranges.chunks(RANGES_MAX) {
                self.call_expecting_done(&Request::MarkCopies { volume, epoch, node, groups: some.to_vec() })
                    .await?;
            }
            Ok(())
        };
        if groups.len() > 1 {
            match mark_ranges.await {
                Err(MetaError::NotKnownYet { .. }) => {}
                marked => return marked,
            }
        }
        for group in groups {
            self.mark_segment_created(volume, epoch, *group, node).await?;
        }
        Ok(())
    }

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
