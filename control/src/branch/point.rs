//! Pins a point in a volume's history, and creates a volume from it.

use std::hash::{BuildHasher, Hasher, RandomState};

use sextant_history::archive::{ArchiveError, LocalFuture};
use sextant_history::list::VolumeDescription;
use sextant_history::retention::{
    RetentionMark, create_retention_mark, delete_retention_mark, pin_branch_point, pin_text,
};
use sextant_meta::{ClusterView, MetaClient, VolumeInfo};
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Origin, VolumeId};

use super::{ArchiveLocation, BranchError};

/// The point in a source volume's history at which a new volume starts.
pub struct BranchPoint {
    /// The archive that contains the point.
    pub(crate) place: ArchiveLocation,
    /// The volume whose log contains the point.
    pub source: (ClusterId, VolumeId),
    /// The name under which the source volume was found.
    pub(crate) name: String,
    pub(crate) about: VolumeDescription,
    pub point: Lsn,
    /// A timestamp that corresponds to this point's LSN, if one is known.
    pub time: Option<u64>,
    /// Whether the point is the current state of a running volume.
    pub(crate) is_present: bool,
    /// Whether the new volume must be placed on encrypted storage nodes, like its source.
    pub(crate) is_encrypted: bool,
}

impl BranchPoint {
    /// Protects the point from expiry in the archive, recording `why` as the reason.
    pub fn keep<'a>(&'a self, why: &'a str) -> LocalFuture<'a, Result<RetentionMark, ArchiveError>> {
        Box::pin(async move {
            create_retention_mark(
                &self.place.archive,
                self.source,
                self.point,
                RandomState::new().build_hasher().finish(),
                why,
            )
            .await
        })
    }

    /// Creates the volume and returns it with an updated view of the cluster.
    pub(crate) async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: BranchCopyMode,
    ) -> Result<(VolumeInfo, ClusterView), BranchError> {
        // Keep the branch point from expiring with a temporary retention mark. The permanent mark (the pin)
        // needs the new volume's ID, which is not known yet.
        let kept = self.keep(&pin_text(name)).await?;
        let ((cluster, volume), archive) = (self.source, &self.place.archive);
        let origin =
            Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying };
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let made = client.create_branch(name, shape, origin.clone()).await;
        if made.as_ref().is_err_and(|error| !error.is_retryable()) {
            delete_retention_mark(archive, &kept).await?;
        }
        let (made, view) = (made?, client.cluster().await?);
        // If either step fails, the temporary mark remains and still protects the point.
        if pin_branch_point(archive, &origin, (view.cluster, made.id), name).await.is_ok() {
            let _ = delete_retention_mark(archive, &kept).await;
        }
        Ok((made, view))
    }
}
