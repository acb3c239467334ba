//! The metadata service as the driver needs it, behind a seam: tests and the simulator stand in for it.

use std::sync::Arc;
use std::time::Duration;

use sextant_meta::{Attended, Candidate, Grant, MetaClient, MetaError, PgInfo, Renewal, VolumeInfo};
use sextant_redo::{ClusterId, Geometry, MembershipEpoch, NodeId, PgId, Segments, VolumeEpoch, VolumeId};

use crate::host::LocalFuture;
use crate::past::Past;
use crate::{Candidacy, VolumeError};

/// Members of the metadata group that a renewal can ask, one after the other, before the lease has ended.
const TRIES: u32 = 5;

/// An engine that asks for the right to write.
#[derive(Debug, Clone)]
pub struct Instance {
    /// Its name: the same after a restart, another one than any other engine's.
    pub name: String,
    /// `host:port` of its SQL front.
    pub advertise: String,
    /// `host:port` of its /metrics and /health.
    pub http: String,
    /// How it stands among others that want the volume.
    pub standing: Candidacy,
}

/// An answer of the metadata service. A request may be repeated without harm.
pub type Answer<'a, T> = LocalFuture<'a, Result<T, MetaError>>;

/// The seam. The methods are [`MetaClient`]'s, which tells their errors.
pub trait Directory {
    /// The cluster's id.
    fn cluster(&self) -> Answer<'_, ClusterId>;

    /// The volume of that name, created when there is none.
    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        geometry: Geometry,
        segments: Segments,
    ) -> Answer<'a, VolumeInfo>;

    /// The volume as it is now.
    fn volume<'a>(&'a self, name: &'a str) -> Answer<'a, VolumeInfo>;

    /// Asks for the right to write: the next volume epoch.
    fn acquire<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> Answer<'a, Grant>;

    /// Asks for it as one of several that want the volume, of which the metadata service chooses one, and waits for that for a
    /// while: [`MetaError::LeaseHeld`] after that.
    fn attend<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> Answer<'a, Grant> {
        self.acquire(volume, instance)
    }

    /// Renews the lease, which is of this length, and tells its new length. An answer is worth nothing once the lease would have
    /// ended: each try takes a part of it at most.
    fn renew<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        lease: Duration,
    ) -> Answer<'a, Renewal>;

    /// The same service for a thread that only renews the lease. `None` where there is only one thread: in the simulator.
    fn for_lease_thread(&self) -> Option<Box<dyn Directory + Send>> {
        None
    }

    /// Gives the lease back, to `successor` if one is named.
    fn release<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        successor: Option<&'a str>,
    ) -> Answer<'a, ()>;

    /// Adds a protection group, the next one.
    fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Answer<'_, VolumeInfo>;

    /// Records that the segment on `node`, made under that membership, exists.
    fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> Answer<'_, VolumeInfo>;

    /// Like [`Directory::add_pg`], but gives only that group.
    fn add_group(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Answer<'_, PgInfo> {
        Box::pin(async move { self.add_pg(volume, epoch, pg).await?.into_group(pg) })
    }

    /// Like [`Directory::mark_created`], but gives nothing.
    fn mark_copy(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> Answer<'_, ()> {
        Box::pin(async move { self.mark_created(volume, epoch, pg, node).await.map(drop) })
    }

    /// Records that successor `new` has everything that is durable.
    fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> Answer<'_, VolumeInfo>;

    /// Ends a replacement: the old member of `pair` leaves.
    fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        pair: (NodeId, NodeId),
    ) -> Answer<'_, VolumeInfo>;

    /// The pages that a branch may have from its origin alone; `None` if it has every page itself.
    fn past(&self, volume: &VolumeInfo) -> Option<Arc<Past>> {
        Past::of_branch(volume)
    }

    /// The writer says that its volume needs its origin no more.
    fn forget_origin(&self, volume: VolumeId, _: VolumeEpoch) -> Answer<'_, VolumeInfo> {
        Box::pin(std::future::ready(Err(MetaError::UnknownVolumeId { id: volume })))
    }

    /// Confirms that the writer knows the group's members under that membership: nodes that left may return while it writes.
    fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> Answer<'_, VolumeInfo>;
}

impl Directory for MetaClient {
    fn cluster(&self) -> Answer<'_, ClusterId> {
        Box::pin(async { Ok(MetaClient::cluster(self).await?.cluster) })
    }

    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        geometry: Geometry,
        segments: Segments,
    ) -> Answer<'a, VolumeInfo> {
        Box::pin(self.create_volume(name, geometry, segments))
    }

    fn volume<'a>(&'a self, name: &'a str) -> Answer<'a, VolumeInfo> {
        Box::pin(self.volume(name))
    }

    fn acquire<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> Answer<'a, Grant> {
        Box::pin(self.acquire_writer(volume, &instance.name, &instance.advertise, &instance.http))
    }

    fn attend<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> Answer<'a, Grant> {
        Box::pin(async move {
            loop {
                let Instance { name, advertise, http, standing } = instance.clone();
                let standing = standing.standing();
                let candidate = Candidate { volume, instance: name, advertise, http, epoch: None, standing };
                match MetaClient::attend(self, &candidate).await {
                    Ok(Attended::Granted(grant)) => return Ok(grant),
                    Ok(Attended::TellAnew) => {}
                    Ok(Attended::Writer { writer, remaining_ms, .. }) => {
                        let holder =
                            writer.map_or_else(|| "another engine".to_owned(), |writer| writer.instance);
                        return Err(MetaError::LeaseHeld { holder, remaining_ms });
                    }
                    // The metadata leader's build is older.
                    Err(MetaError::NotKnownYet { .. }) => {
                        return Directory::acquire(self, volume, instance).await;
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
    ) -> Answer<'a, Renewal> {
        Box::pin(async move {
            let client = self.with_deadline(lease).with_attempts_of(lease / TRIES);
            client.renew(volume, &instance.name, epoch).await
        })
    }

    fn for_lease_thread(&self) -> Option<Box<dyn Directory + Send>> {
        Some(Box::new(self.detached()))
    }

    fn release<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        successor: Option<&'a str>,
    ) -> Answer<'a, ()> {
        match successor {
            Some(successor) => Box::pin(self.hand_over(volume, &instance.name, epoch, successor)),
            None => Box::pin(self.release(volume, &instance.name, epoch)),
        }
    }

    fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Answer<'_, VolumeInfo> {
        Box::pin(self.add_pg(volume, epoch, pg))
    }

    fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> Answer<'_, VolumeInfo> {
        Box::pin(async move { self.mark_created(volume, epoch, pg, &[node]).await })
    }

    fn add_group(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Answer<'_, PgInfo> {
        Box::pin(self.add_group(volume, epoch, pg))
    }

    fn mark_copy(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: (PgId, MembershipEpoch),
        node: NodeId,
    ) -> Answer<'_, ()> {
        Box::pin(self.mark_copy(volume, epoch, pg, node))
    }

    fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> Answer<'_, VolumeInfo> {
        Box::pin(self.mark_hydrated(volume, epoch, pg, new))
    }

    fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        pair: (NodeId, NodeId),
    ) -> Answer<'_, VolumeInfo> {
        Box::pin(self.finish_replacement(volume, pg, membership, pair))
    }

    fn forget_origin(&self, volume: VolumeId, epoch: VolumeEpoch) -> Answer<'_, VolumeInfo> {
        Box::pin(self.forget_origin(volume, epoch))
    }

    fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> Answer<'_, VolumeInfo> {
        Box::pin(self.members_known(volume, epoch, pg, membership))
    }
}

/// The metadata service's error as the driver's caller sees it.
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

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_renewal_ends_with_the_lease_and_asks_others_while_one_is_silent() {
        // The kernel takes connections, and nobody answers.
        let silent = [(); 3].map(|()| std::net::TcpListener::bind("127.0.0.1:0").expect("a port"));
        let client =
            MetaClient::new(silent.iter().map(|member| member.local_addr().expect("bound")).collect());
        let text = || "x".to_owned();
        let standing = Candidacy::waiting(1, 0);
        let instance = Instance { name: text(), advertise: text(), http: text(), standing };
        let (lease, began) = (Duration::from_millis(600), Instant::now());
        let answer = Directory::renew(&client, VolumeId(1), &instance, VolumeEpoch(1), lease).await;
        assert!(matches!(answer, Err(MetaError::Unavailable { .. })), "{answer:?}");
        assert!(began.elapsed() < lease * 3 / 2, "{:?}", began.elapsed());
        for member in silent {
            member.set_nonblocking(true).expect("set");
            let member = TcpListener::from_std(member).expect("registered");
            timeout(Duration::from_millis(100), member.accept()).await.expect("was asked").expect("accepted");
        }
    }
}
