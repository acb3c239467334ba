//! The driver's interface to the metadata service. It is a trait so that tests and the simulator can replace the service.

use std::sync::Arc;
use std::time::Duration;

use sextant_meta::limits::VolumeSummary;
use sextant_meta::{
    Candidate, CandidateReply, LeaseGrant, LeaseRenewal, MetaClient, MetaError, PgInfo, VolumeInfo,
};
use sextant_redo::{
    ClusterId, Geometry, MembershipEpoch, NodeId, PgId, SegmentLayout, VolumeEpoch, VolumeId,
};

use crate::host::LocalFuture;
use crate::past::PointInTimeReader;
use crate::{Candidacy, VolumeError};

/// The number of metadata members that a renewal can try in turn before the lease expires.
const TRIES: u32 = 5;

/// An engine that requests the right to write a volume.
#[derive(Debug, Clone)]
pub struct Instance {
    /// The instance name, which is stable across restarts and unique among engines.
    pub name: String,
    /// The `host:port` of the engine's SQL listener.
    pub advertise: String,
    /// The `host:port` of the engine's `/metrics` and `/health`.
    pub http: String,
    /// The status by which the engine is ranked as a failover candidate.
    pub standing: Candidacy,
}

/// What the metadata members say of the time, as Unix time in microseconds.
#[derive(Debug, Clone, Copy, Default)]
pub struct AgreedTime {
    /// The time on which they agree, if they do.
    pub micros: Option<u64>,
    /// See [`sextant_meta::clock::ClusterTime::rival_micros`].
    pub rival_micros: Option<u64>,
    /// See [`sextant_meta::clock::ClusterTime::passed_micros`].
    pub passed_micros: u64,
}

/// A future for a metadata response. Every request is safe to retry.
pub type MetaFuture<'a, T> = LocalFuture<'a, Result<T, MetaError>>;

/// The metadata operations that the driver needs. See the corresponding methods of [`MetaClient`] for their errors.
pub trait MetadataService {
    /// Returns the cluster's ID.
    fn cluster(&self) -> MetaFuture<'_, ClusterId>;

    /// Returns the cluster's agreed time.
    fn agreed_micros(&self) -> LocalFuture<'_, AgreedTime> {
        Box::pin(std::future::ready(AgreedTime::default()))
    }

    /// Returns the volume called `name`, creating it if it does not exist.
    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        geometry: Geometry,
        segments: SegmentLayout,
    ) -> MetaFuture<'a, VolumeInfo>;

    /// Returns the current metadata of the volume called `name`.
    fn volume<'a>(&'a self, name: &'a str) -> MetaFuture<'a, VolumeInfo>;

    /// Returns the limits of the volume called `name`, and a digest of its other metadata.
    fn volume_summary<'a>(&'a self, _name: &'a str) -> MetaFuture<'a, VolumeSummary> {
        Box::pin(std::future::ready(Err(MetaError::Refused {
            reason: "this service stores no limits".to_owned(),
        })))
    }

    /// Requests the right to write, which comes with the next volume epoch.
    fn acquire<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant>;

    /// Requests the right to write as one of several candidates, among which the metadata service chooses. If
    /// this engine is not chosen, the request waits for a while and then fails with [`MetaError::LeaseHeld`].
    fn attend<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant> {
        self.acquire(volume, instance)
    }

    /// Renews the lease, whose current length is `lease`, and returns its new length. A response after the lease has expired is
    /// useless, so each attempt gets only a fraction of that time.
    fn renew<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        lease: Duration,
    ) -> MetaFuture<'a, LeaseRenewal>;

    /// Returns a separate client for the lease renewal thread, or `None` in the single-threaded simulator.
    fn for_lease_thread(&self) -> Option<Box<dyn MetadataService + Send>> {
        None
    }

    /// Releases the lease, handing it to `successor` if one is given.
    fn release<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        successor: Option<&'a str>,
    ) -> MetaFuture<'a, ()>;

    /// Adds the volume's next protection group.
    fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> MetaFuture<'_, VolumeInfo>;

    /// Records that the segment on `node` was created under the given membership epoch.
    fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> MetaFuture<'_, VolumeInfo>;

    /// Adds at least one and at most the given number of protection groups, starting with `first`, and returns them.
    fn add_groups(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        first: PgId,
        _count: u32,
    ) -> MetaFuture<'_, Vec<PgInfo>> {
        Box::pin(async move { Ok(vec![self.add_pg(volume, epoch, first).await?.into_group(first)?]) })
    }

    /// Like [`MetadataService::mark_created`] for the node's segments of several groups.
    fn mark_copies<'a>(
        &'a self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        groups: &'a [(PgId, MembershipEpoch)],
        node: NodeId,
    ) -> MetaFuture<'a, ()> {
        Box::pin(async move {
            for group in groups {
                self.mark_created(volume, epoch, *group, node).await?;
            }
            Ok(())
        })
    }

    /// Records that the replacement copy on `new` has all durable data.
    fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> MetaFuture<'_, VolumeInfo>;

    /// Completes a replacement by removing the old member of `pair`.
    fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        pair: (NodeId, NodeId),
    ) -> MetaFuture<'_, VolumeInfo>;

    /// Returns a reader for the pages that a branch has only in its origin, or `None` if the volume has all its pages.
    fn past(&self, volume: &VolumeInfo) -> Option<Arc<PointInTimeReader>> {
        PointInTimeReader::for_branch(volume)
    }

    /// Records that the volume no longer needs its origin.
    fn forget_origin(&self, volume: VolumeId, _: VolumeEpoch) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(std::future::ready(Err(MetaError::UnknownVolumeId { id: volume })))
    }

    /// Confirms that the writer knows the group's members under `membership`, so that former members may
    /// rejoin the group without waiting for the next writer.
    fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> MetaFuture<'_, VolumeInfo>;
}

impl MetadataService for MetaClient {
    fn agreed_micros(&self) -> LocalFuture<'_, AgreedTime> {
        Box::pin(async {
            let time = self.cluster_time().await;
            let micros = time.is_agreed().then(|| time.now_micros());
            AgreedTime { micros, rival_micros: time.rival_micros(), passed_micros: time.passed_micros() }
        })
    }

    fn cluster(&self) -> MetaFuture<'_, ClusterId> {
        Box::pin(async { Ok(MetaClient::cluster(self).await?.cluster) })
    }

    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        geometry: Geometry,
        segments: SegmentLayout,
    ) -> MetaFuture<'a, VolumeInfo> {
        Box::pin(self.create_volume(name, geometry, segments))
    }

    fn volume<'a>(&'a self, name: &'a str) -> MetaFuture<'a, VolumeInfo> {
        Box::pin(self.volume(name))
    }

    fn volume_summary<'a>(&'a self, name: &'a str) -> MetaFuture<'a, VolumeSummary> {
        Box::pin(self.volume_summary(name))
    }

    fn acquire<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant> {
        Box::pin(self.acquire_writer(volume, &instance.name, &instance.advertise, &instance.http))
    }

    fn attend<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant> {
        Box::pin(async move {
            loop {
                let Instance { name, advertise, http, standing } = instance.clone();
                let standing = standing.status();
                let candidate = Candidate { volume, instance: name, advertise, http, epoch: None, standing };
                match MetaClient::poll_as_candidate(self, &candidate).await {
                    Ok(CandidateReply::Granted(grant)) => return Ok(grant),
                    Ok(CandidateReply::TellAnew) => {}
                    Ok(CandidateReply::Writer { writer, remaining_ms, .. }) => {
                        let holder =
                            writer.map_or_else(|| "another engine".to_owned(), |writer| writer.instance);
                        return Err(MetaError::LeaseHeld { holder, remaining_ms });
                    }
                    // The metadata leader runs an older version that lacks this request.
                    Err(MetaError::NotKnownYet { .. }) => {
                        return MetadataService::acquire(self, volume, instance).await;
                    }
                    Err(error) => return Err(error),
                }
            }
        })
    }

    fn renew<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        lease: Duration,
    ) -> MetaFuture<'a, LeaseRenewal> {
        Box::pin(async move {
            let client = self.with_call_timeout(lease).with_attempt_timeout(lease / TRIES);
            client.renew_lease(volume, &instance.name, epoch).await
        })
    }

    fn for_lease_thread(&self) -> Option<Box<dyn MetadataService + Send>> {
        Some(Box::new(self.with_own_connections()))
    }

    fn release<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        successor: Option<&'a str>,
    ) -> MetaFuture<'a, ()> {
        match successor {
            Some(successor) => Box::pin(self.hand_over_lease(volume, &instance.name, epoch, successor)),
            None => Box::pin(self.release_lease(volume, &instance.name, epoch)),
        }
    }

    fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.add_pg(volume, epoch, pg))
    }

    fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(async move { self.mark_segments_created(volume, epoch, pg, &[node]).await })
    }

    fn add_groups(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        first: PgId,
        count: u32,
    ) -> MetaFuture<'_, Vec<PgInfo>> {
        Box::pin(self.add_groups(volume, epoch, first, count))
    }

    fn mark_copies<'a>(
        &'a self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        groups: &'a [(PgId, MembershipEpoch)],
        node: NodeId,
    ) -> MetaFuture<'a, ()> {
        Box::pin(self.mark_node_segments_created(volume, epoch, groups, node))
    }

    fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.mark_hydrated(volume, epoch, pg, new))
    }

    fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        pair: (NodeId, NodeId),
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.finish_replacement(volume, pg, membership, pair))
    }

    fn forget_origin(&self, volume: VolumeId, epoch: VolumeEpoch) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.mark_branch_copied(volume, epoch))
    }

    fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.confirm_membership(volume, epoch, pg, membership))
    }
}

/// Converts a metadata error to the error that the driver's caller sees.
pub(crate) fn from_meta(error: &MetaError, ours: VolumeEpoch) -> VolumeError {
    match error {
        MetaError::Fenced { current } => VolumeError::Fenced { ours, current: *current },
        MetaError::VolumeDropped { id } => VolumeError::Dropped { volume: *id },
        MetaError::LeaseHeld { holder, remaining_ms } => {
            VolumeError::LeaseHeld { holder: holder.clone(), remaining_ms: *remaining_ms }
        }
        other => VolumeError::Meta(other.to_string()),
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MetaFuture`")]
pub use self::MetaFuture as Answer;
#[deprecated(since = "0.3.0", note = "renamed to `MetadataService`")]
pub use self::MetadataService as Directory;

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_renewal_ends_with_the_lease_and_asks_others_while_one_is_silent() {
        // The kernel accepts connections on these ports, but nothing responds.
        let silent = [(); 3].map(|()| std::net::TcpListener::bind("127.0.0.1:0").expect("a port"));
        let client =
            MetaClient::new(silent.iter().map(|member| member.local_addr().expect("bound")).collect());
        let text = || "x".to_owned();
        let standing = Candidacy::without_writer(1, 0);
        let instance = Instance { name: text(), advertise: text(), http: text(), standing };
        let (client, lease) = (client.with_call_timeout(Duration::from_secs(3600)), Duration::from_secs(2));
        let renewal = MetadataService::renew(&client, VolumeId(1), &instance, VolumeEpoch(1), lease);
        let answer = timeout(Duration::from_secs(60), renewal).await.expect("the lease limits the call");
        assert!(matches!(answer, Err(MetaError::Unavailable { .. })), "{answer:?}");
        for member in silent {
            member.set_nonblocking(true).expect("set");
            let member = TcpListener::from_std(member).expect("registered");
            timeout(Duration::from_millis(100), member.accept()).await.expect("was asked").expect("accepted");
        }
    }
}
