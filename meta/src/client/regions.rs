//! Client calls for cross-region replication.

use sextant_redo::{Geometry, SegmentLayout, VolumeId};

use super::{MetaClient, expect_volume};
use crate::api::Request;
use crate::region::{RegionChange, Upstream};
use crate::{Result, VolumeInfo};

impl MetaClient {
    /// Creates a volume that replicates a volume in another region. Repeating the call returns the same volume; any other use of a
    /// taken name is rejected. An encrypted follower is placed on encrypting storage nodes from the start. Fails with
    /// [`crate::MetaError::NotKnownYet`] while the cluster contains an older build, whose engines would write to the replica.
    pub async fn create_follower(
        &self,
        name: &str,
        (geometry, segments, encrypted): (Geometry, SegmentLayout, bool),
        follows: Upstream,
    ) -> Result<VolumeInfo> {
        let request =
            Request::CreateFollower { name: name.to_owned(), geometry, segments, follows, encrypted };
        expect_volume(self.call_as_operator(request).await?).map(|volume| self.named(volume))
    }

    /// Records that another region follows a volume, so that health reports its absence from now on. Fails
    /// with [`crate::MetaError::NotKnownYet`] while the cluster's feature level is too low.
    pub async fn record_follower(&self, volume: VolumeId) -> Result<()> {
        self.call_expecting_done(&Request::Followed { volume, is_followed: true }).await
    }

    /// Undoes [`MetaClient::record_follower`].
    pub async fn forget_follower(&self, volume: VolumeId) -> Result<()> {
        self.call_as_operator(Request::Followed { volume, is_followed: false }).await.map(drop)
    }

    /// Changes a volume's cross-region replication state. Fails with [`crate::MetaError::Fenced`] if the change comes from an
    /// engine whose epoch has been superseded.
    pub async fn change_region_state(&self, volume: VolumeId, change: RegionChange) -> Result<VolumeInfo> {
        expect_volume(self.call_as_operator(Request::Region { volume, change }).await?)
    }
}
