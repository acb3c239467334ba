//! The simulated [`MetadataService`], through which a writer's driver reaches the metadata service. Requests and responses are simulated
//! messages, which may be lost.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_history::archive::Archive;
use sextant_meta::limits::{VolumeLimits, VolumeSummary};
use sextant_meta::{LeaseGrant, LeaseRenewal, MetaError, VolumeInfo};
use sextant_redo::{
    BranchCopyMode, ClusterId, Geometry, Lsn, MembershipEpoch, NodeId, Origin, PgId, SegmentLayout,
    VolumeEpoch, VolumeId,
};
use sextant_volume::directory::{AgreedTime, Instance, MetaFuture, MetadataService};
use sextant_volume::host::{Host, LocalFuture, timeout};
use sextant_volume::past::{ArchiveResolver, PointInTimeReader};
use tokio::sync::oneshot;

use super::machine::{DriverHost, Machine, Sent};
use crate::archive::{ProcessArchive, SimArchive, WallClock};
use crate::meta::{CLUSTER, LEASE, MetaCall, MetaReply, MetaRequest};
use crate::mutant::Mutant;

/// The timeout for a metadata request.
const TIMEOUT: Duration = Duration::from_millis(400);

type Heard = Result<MetaReply, MetaError>;

/// One writer's client for the simulated metadata service.
pub(super) struct SimDirectory {
    machine: Rc<Machine>,
    mutant: Option<Mutant>,
    next: Cell<u64>,
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<Heard>>>,
    /// The last volume description that was fetched. Only an injected bug uses it.
    before: RefCell<Option<VolumeInfo>>,
    archive: Option<Rc<SimArchive>>,
    /// The volume's limit. Without one, the service acts like an older build, which has no summaries.
    pub(super) write_rate: Cell<Option<u64>>,
    /// The volume as it was last summarized, and the number of its changes, which serves as the digest.
    summarized: RefCell<(Option<VolumeInfo>, u64)>,
}

impl SimDirectory {
    pub(super) fn new(
        machine: Rc<Machine>,
        mutant: Option<Mutant>,
        archive: Option<Rc<SimArchive>>,
    ) -> SimDirectory {
        let (next, waiting, before) = (Cell::new(1), RefCell::default(), RefCell::default());
        SimDirectory {
            machine,
            mutant,
            next,
            waiting,
            before,
            archive,
            write_rate: Cell::default(),
            summarized: RefCell::default(),
        }
    }

    /// Delivers a response. It is dropped if no task is waiting for it.
    pub(super) fn answer(&self, id: u64, reply: Heard) {
        if let Some(waiting) = self.waiting.borrow_mut().remove(&id) {
            let _ = waiting.send(reply);
        }
    }

    /// Returns this process's access to the archives, if the run has one.
    pub(super) fn archives(&self) -> Option<ArchiveResolver> {
        let (archive, host) = (self.archive.clone()?, Rc::clone(&self.machine.host));
        Some(Rc::new(move |name: &str| -> Rc<dyn Archive> {
            Rc::new(ProcessArchive::new(archive.named(name), Rc::clone(&host), 0))
        }))
    }

    pub(super) async fn ask(&self, volume: VolumeId, request: MetaRequest) -> Heard {
        self.send(MetaCall::Of(volume, request)).await
    }

    async fn named(&self, name: &str) -> Result<VolumeInfo, MetaError> {
        volume_of(self.send(MetaCall::Named(name.to_owned())).await?)
    }

    async fn send(&self, request: MetaCall) -> Heard {
        let id = self.next.replace(self.next.get() + 1);
        let (tell, told) = oneshot::channel();
        self.waiting.borrow_mut().insert(id, tell);
        self.machine.send(Sent::ToMeta { id, request });
        let came = timeout(&DriverHost(Rc::clone(&self.machine)), TIMEOUT, told).await;
        self.waiting.borrow_mut().remove(&id);
        match came {
            Some(Ok(reply)) => reply,
            _ => Err(MetaError::Unavailable { reason: "no answer in time".to_owned() }),
        }
    }

    async fn ask_for_volume(&self, volume: VolumeId, request: MetaRequest) -> Result<VolumeInfo, MetaError> {
        volume_of(self.ask(volume, request).await?)
    }

    /// Requests a replacement step. Under the `RepeatStep` mutant, a rejection returns the stale membership, so that the writer
    /// does not refresh it.
    async fn ask_for_step(&self, volume: VolumeId, request: MetaRequest) -> Result<VolumeInfo, MetaError> {
        let answer = self.ask_for_volume(volume, request).await;
        let refused = matches!(answer, Err(MetaError::Refused { .. } | MetaError::StaleMembership { .. }));
        if !refused || self.mutant != Some(Mutant::RepeatStep) {
            return answer;
        }
        self.before.borrow().clone().map_or(answer, Ok)
    }
}

fn volume_of(reply: MetaReply) -> Result<VolumeInfo, MetaError> {
    match reply {
        MetaReply::Volume(info) => Ok(info),
        other => Err(unexpected(&other)),
    }
}

fn unexpected(reply: &MetaReply) -> MetaError {
    MetaError::Refused { reason: format!("unexpected reply for this request: {reply:?}") }
}

impl MetadataService for SimDirectory {
    fn agreed_micros(&self) -> LocalFuture<'_, AgreedTime> {
        Box::pin(async {
            let Some(archive) = &self.archive else { return AgreedTime::default() };
            let now = DriverHost(Rc::clone(&self.machine)).now();
            let micros = archive.clocks.agreed(WallClock::Writer, archive.second(now));
            AgreedTime { micros, ..AgreedTime::default() }
        })
    }

    fn cluster(&self) -> MetaFuture<'_, ClusterId> {
        Box::pin(std::future::ready(Ok(CLUSTER)))
    }

    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        _: Geometry,
        _: SegmentLayout,
    ) -> MetaFuture<'a, VolumeInfo> {
        Box::pin(self.named(name))
    }

    fn volume<'a>(&'a self, name: &'a str) -> MetaFuture<'a, VolumeInfo> {
        Box::pin(async move {
            let info = self.named(name).await?;
            self.before.replace(Some(info.clone()));
            Ok(info)
        })
    }

    fn volume_summary<'a>(&'a self, name: &'a str) -> MetaFuture<'a, VolumeSummary> {
        Box::pin(async move {
            let unknown = || MetaError::Refused { reason: "unknown request".to_owned() };
            let rate = self.write_rate.get().ok_or_else(unknown)?;
            let info = self.named(name).await?;
            let (id, (known, changes)) = (info.id, self.summarized.take());
            let digest = changes + u64::from(known.as_ref() != Some(&info));
            self.summarized.replace((Some(info), digest));
            Ok(VolumeSummary {
                id,
                limits: VolumeLimits { size_bytes: None, write_bytes_per_s: Some(rate) },
                digest,
            })
        })
    }

    fn acquire<'a>(&'a self, volume: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant> {
        Box::pin(async move {
            match self.ask(volume, MetaRequest::Acquire { instance: instance.name.clone() }).await? {
                MetaReply::Granted(grant) => Ok(grant),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn renew<'a>(
        &'a self,
        volume: VolumeId,
        instance: &'a Instance,
        epoch: VolumeEpoch,
        _: Duration,
    ) -> MetaFuture<'a, LeaseRenewal> {
        let renewal =
            |length: Duration| LeaseRenewal { lease_ms: length.as_millis() as u64, successor: None };
        Box::pin(async move {
            match self.ask(volume, MetaRequest::Renew { instance: instance.name.clone(), epoch }).await? {
                MetaReply::Renewed(_) if self.mutant == Some(Mutant::EndlessLease) => {
                    Ok(renewal(100 * LEASE))
                }
                MetaReply::Renewed(_) => Ok(renewal(LEASE)),
                other => Err(unexpected(&other)),
            }
        })
    }

    /// Does nothing, because simulated writers exit without releasing their lease.
    fn release<'a>(
        &'a self,
        _: VolumeId,
        _: &'a Instance,
        _: VolumeEpoch,
        _: Option<&'a str>,
    ) -> MetaFuture<'a, ()> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_volume(volume, MetaRequest::AddPg { epoch, pg }))
    }

    fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        (pg, membership): (PgId, MembershipEpoch),
        node: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_volume(volume, MetaRequest::MarkCreated { epoch, pg, membership, node }))
    }

    fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_step(volume, MetaRequest::MarkHydrated { epoch, pg, new }))
    }

    fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_step(volume, MetaRequest::FinishReplacement { pg, membership, old, new }))
    }

    fn past(&self, volume: &VolumeInfo) -> Option<Arc<PointInTimeReader>> {
        let origin = volume.origin.clone().filter(|origin| origin.copying != BranchCopyMode::Done)?;
        let lsn = match self.mutant {
            Some(Mutant::BranchBeginsTooLow) => Lsn(origin.lsn.0 / 2),
            _ => origin.lsn,
        };
        let host: Rc<dyn Host> = Rc::new(DriverHost(Rc::clone(&self.machine)));
        Some(PointInTimeReader::on_host(Origin { lsn, ..origin }, volume.geometry, &host, &self.archives()?))
    }

    fn forget_origin(&self, volume: VolumeId, epoch: VolumeEpoch) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_volume(volume, MetaRequest::ForgetOrigin { epoch }))
    }

    fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> MetaFuture<'_, VolumeInfo> {
        Box::pin(self.ask_for_volume(volume, MetaRequest::MembersKnown { epoch, pg, membership }))
    }
}
