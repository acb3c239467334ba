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

    /// Changes a volume's cross-region replication state. Fails with [`crate::MetaError::Fenced`] if the change comes from an
    /// engine whose epoch has been superseded.
    pub async fn change_region_state(&self, volume: VolumeId, change: RegionChange) -> Result<VolumeInfo> {
        expect_volume(self.call_as_operator(Request::Region { volume, change }).await?)
    }
}
