//! Client calls for branches (volumes that start as a copy of another volume) and for swapping volume names.

use sextant_redo::{Geometry, SegmentLayout, VolumeEpoch, VolumeId};

use super::{MetaClient, expect_volume, unexpected};
use crate::api::{Reply, Request};
use crate::{Origin, Result, VolumeInfo};

impl MetaClient {
    /// Creates a volume that starts as a copy of `origin`. Repeating the call with the same name and origin returns the same
    /// volume; any other use of a taken name is rejected. An encrypted branch is placed on encrypting storage nodes from the
    /// start. Fails with [`crate::MetaError::NotKnownYet`] while the cluster contains an older build, whose engines would treat
    /// the branch as empty.
    pub async fn create_branch(
        &self,
        name: &str,
        (geometry, segments, encrypted): (Geometry, SegmentLayout, bool),
        origin: Origin,
    ) -> Result<VolumeInfo> {
        let request = Request::CreateBranch { name: name.to_owned(), geometry, segments, origin, encrypted };
        expect_volume(self.call_as_operator(request).await?).map(|volume| self.named(volume))
    }

    /// Records that the branch's writer has copied every page from the origin volume
    /// ([`sextant_redo::BranchCopyMode::Done`]). The origin is then needed only to read earlier points in
    /// time. Fails with [`crate::MetaError::Fenced`] if `epoch` has been superseded.
    pub async fn mark_branch_copied(&self, volume: VolumeId, epoch: VolumeEpoch) -> Result<VolumeInfo> {
        self.volume_reply(&Request::ForgetOrigin { volume, epoch }).await
    }

    /// Atomically swaps the names of two volumes. Fails with [`crate::MetaError::Fenced`] unless both epochs are current. Both
    /// writers are fenced: the volumes get the same new epoch, higher than either old one.
    ///
    /// The next writer of each volume waits for the previous lease to expire, unless it was released. An engine that looked a
    /// volume up by name is not granted it after the swap ([`MetaClient::acquire_writer`]). A process that follows a volume's log
    /// by name must check the volume's ID.
    pub async fn swap_volume_names(
        &self,
        a: (VolumeId, VolumeEpoch),
        b: (VolumeId, VolumeEpoch),
    ) -> Result<()> {
        match self.call_as_operator(Request::ExchangeNames { a, b }).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }
}
