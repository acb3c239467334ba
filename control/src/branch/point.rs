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
            let registry = self.place.registry(client).await;
            Ok(registry.enter((self.source, self.point), (random(), name), self.is_present).await?)
        })
    }

    /// Creates the volume and returns it with an updated view of the cluster.
    pub(crate) async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: BranchCopyMode,
    ) -> Result<(VolumeInfo, ClusterView), BranchError> {
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let origin = self.origin(copying);
        let create = client.create_branch(name, shape, origin.clone());
        Ok((
            self.place.make_branch(client, (name, &origin), self.is_present, create).await?,
            client.cluster().await?,
        ))
    }

    pub(crate) fn origin(&self, copying: BranchCopyMode) -> Origin {
        let (cluster, volume) = self.source;
        Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying }
    }
}

impl ArchiveLocation {
    pub(crate) async fn registry(&self, client: &MetaClient) -> Registry<'_> {
        Registry::new(&self.archive, client.cluster_time().await.now_ms() / 1000)
    }

    /// Enters the reference of a new volume to its origin in this archive, and then lets `create` make that volume. If `is_protected`,
    /// nothing can be removing the origin's point.
    pub(crate) async fn make_branch(
        &self,
        client: &MetaClient,
        (name, origin): (&str, &Origin),
        is_protected: bool,
        create: impl Future<Output = Result<VolumeInfo, MetaError>>,
    ) -> Result<VolumeInfo, BranchError> {
        let (own, registry) = (client.cluster().await?.cluster, self.registry(client).await);
        let point = ((origin.cluster, origin.volume), origin.lsn);
        let mark = match registry.begin_branch(point, (own, name, random()), is_protected).await {
            // After a disaster, the only archive may be a snapshot or a locked bucket.
            Err(EnterError::Unwritable(error))
                if origin.copying == BranchCopyMode::All && !error.is_key_error() =>
            {
                self.notices.send(&format!(
                    "cannot record in the archive that \"{name}\" reads from it, so nothing protects that point from expiry or \
                     deletion there. Keep the archive unchanged until the volume's engine logs that all pages are copied: {error}"
                ));
                None
            }
            mark => Some(mark?),
        };
        let made = create.await;
        match (&made, &mark) {
            (Ok(made), Some(mark)) => {
                registry.finish_branch(mark, &Branch::new((own, made.id), name, origin)).await
            }
            // After any other error, the volume may exist.
            (Err(error), Some(mark)) if !error.is_retryable() => {
                delete_retention_mark(&self.archive, mark).await?
            }
            _ => {}
        }
        Ok(made?)
    }
}

fn random() -> u64 {
    RandomState::new().build_hasher().finish()
}
