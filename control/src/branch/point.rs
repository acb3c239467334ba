//! Pins a point in a volume's history, and creates a volume from it.

use std::hash::{BuildHasher, Hasher, RandomState};

use sextant_history::archive::{ArchiveError, LocalFuture};
use sextant_history::list::VolumeDescription;
use sextant_history::references::{Branch, EnterError, Registry};
use sextant_history::retention::{RetentionMark, create_retention_mark, delete_retention_mark};
use sextant_meta::{ClusterView, MetaClient, MetaError, VolumeInfo};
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
    #[deprecated(
        since = "0.5.0",
        note = "use `name_point`, which also notices that the point is being removed"
    )]
    pub fn keep<'a>(&'a self, why: &'a str) -> LocalFuture<'a, Result<RetentionMark, ArchiveError>> {
        Box::pin(create_retention_mark(&self.place.archive, self.source, self.point, random(), why))
    }

    /// Makes this point a named restore point.
    pub fn name_point<'a>(
        &'a self,
        client: &'a MetaClient,
        name: &'a str,
    ) -> LocalFuture<'a, Result<RetentionMark, BranchError>> {
        Box::pin(async move {
            let registry = self.registry(client).await;
            Ok(registry.enter((self.source, self.point), (random(), name), self.is_present).await?)
        })
    }

    async fn registry(&self, client: &MetaClient) -> Registry<'_> {
        Registry::new(&self.place.archive, client.cluster_time().await.now_ms() / 1000)
    }

    /// Creates the volume and returns it with an updated view of the cluster.
    pub(crate) async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: BranchCopyMode,
    ) -> Result<(VolumeInfo, ClusterView), BranchError> {
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let create = async |origin| client.create_branch(name, shape, origin).await;
        Ok((self.make_with(client, (name, copying), create).await?, client.cluster().await?))
    }

    /// Enters the reference of a new volume to this point, and lets `create` make that volume.
    pub(crate) async fn make_with(
        &self,
        client: &MetaClient,
        (name, copying): (&str, BranchCopyMode),
        create: impl AsyncFnOnce(Origin) -> Result<VolumeInfo, MetaError>,
    ) -> Result<VolumeInfo, BranchError> {
        let (own, registry) = (client.cluster().await?.cluster, self.registry(client).await);
        let mark = match registry
            .begin_branch((self.source, self.point), (own, name, random()), self.is_present)
            .await
        {
            // After a disaster, the only archive may be a snapshot or a locked bucket.
            Err(EnterError::Unwritable(error)) if copying == BranchCopyMode::All && !error.is_key_error() => {
                self.place.notices.send(&format!(
                    "cannot record in the archive that \"{name}\" reads from it, so nothing protects that point from expiry or \
                     deletion there. Keep the archive unchanged until the volume's engine logs that all pages are copied: {error}"
                ));
                None
            }
            mark => Some(mark?),
        };
        let (cluster, volume) = self.source;
        let origin =
            Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying };
        let made = create(origin.clone()).await;
        match (&made, &mark) {
            (Ok(made), Some(mark)) => {
                registry.finish_branch(mark, &Branch::new((own, made.id), name, &origin)).await
            }
            // After any other error, the volume may exist.
            (Err(error), Some(mark)) if !error.is_retryable() => {
                delete_retention_mark(&self.place.archive, mark).await?
            }
            _ => {}
        }
        Ok(made?)
    }
}

fn random() -> u64 {
    RandomState::new().build_hasher().finish()
}
