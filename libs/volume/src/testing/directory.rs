//! An in-memory metadata service for tests, with a single volume.

use std::hash::{DefaultHasher, Hasher};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_meta::limits::{VolumeLimits, VolumeSummary};
use sextant_meta::{
    LeaseGrant, LeaseRenewal, Member, MetaError, PgInfo, Replacement, VolumeInfo, WriterInfo,
};
use sextant_redo::{
    AzId, ClusterId, Geometry, GeometryEpoch, MembershipEpoch, NodeId, PgId, SegmentKind, SegmentLayout,
    VolumeEpoch, VolumeId,
};

use super::node::{CLUSTER, VOLUME};
use crate::directory::{Instance, MetaFuture, MetadataService};

const LEASE: Duration = Duration::from_millis(300);

struct Inner {
    addrs: Vec<SocketAddr>,
    volume: Option<VolumeInfo>,
    lease_until: Option<Instant>,
    away: bool,
    /// Whether lease renewals fail while all other requests succeed.
    renews_nothing: bool,
    dropped: bool,
    limits: VolumeLimits,
    /// How often the summary, and the whole volume, were fetched.
    fetched: (u64, u64),
    /// The instance to which the writer is told to hand over.
    successor: Option<String>,
    /// The instance to which the writer handed its lease.
    handed_to: Option<String>,
}

pub(crate) struct FakeDirectory(Mutex<Inner>);

impl FakeDirectory {
    pub(crate) fn new(addrs: Vec<SocketAddr>) -> FakeDirectory {
        FakeDirectory(Mutex::new(Inner {
            addrs,
            volume: None,
            lease_until: None,
            away: false,
            renews_nothing: false,
            dropped: false,
            limits: VolumeLimits::default(),
            fetched: (0, 0),
            successor: None,
            handed_to: None,
        }))
    }

    /// Makes the writer's next renewal request a handover to `successor`.
    pub(crate) fn switch_over(&self, successor: &str) {
        self.0.lock().successor = Some(successor.to_owned());
    }

    /// Returns the instance to which the lease was handed.
    pub(crate) fn handed_to(&self) -> Option<String> {
        self.0.lock().handed_to.clone()
    }

    /// Sets whether the service is unavailable, which makes every call fail.
    pub(crate) fn set_away(&self, away: bool) {
        self.0.lock().away = away;
    }

    /// Makes all further lease renewals fail.
    pub(crate) fn renew_nothing(&self) {
        self.0.lock().renews_nothing = true;
    }

    pub(crate) fn set_limits(&self, limits: VolumeLimits) {
        self.0.lock().limits = limits;
    }

    pub(crate) fn fetched(&self) -> (u64, u64) {
        self.0.lock().fetched
    }

    pub(crate) fn info(&self) -> VolumeInfo {
        self.0.lock().volume.clone().expect("created")
    }

    /// Simulates dropping the volume and creating another, unused one with the same name.
    pub(crate) fn drop_volume(&self) {
        let mut inner = self.0.lock();
        inner.dropped = true;
        inner.volume.as_mut().expect("created").id = VolumeId(VOLUME.0 + 1);
    }

    /// Changes a node's address.
    pub(crate) fn moved(&self, node: u64, addr: SocketAddr) {
        let mut inner = self.0.lock();
        let volume = inner.volume.as_mut().expect("created");
        let members = volume.pgs.iter_mut().flat_map(|pg| &mut pg.members);
        members.filter(|m| m.node == NodeId(node)).for_each(|m| m.addr = addr);
    }

    /// Starts replacing member `old` of group 0 with the spare node `new`.
    pub(crate) fn begin(&self, old: u64, new: u64) {
        let mut inner = self.0.lock();
        let successor = inner.member(new as usize - 1);
        let group = &mut inner.volume.as_mut().expect("created").pgs[0];
        group.members.push(successor);
        let (old, new) = (NodeId(old), NodeId(new));
        group.replacements.push(Replacement { old, new, hydrated: false, automatic: false });
        group.membership.0 += 1;
    }

    /// Reverts the replacement of `old` by `new`.
    pub(crate) fn revert(&self, old: u64, new: u64) {
        let mut inner = self.0.lock();
        let group = &mut inner.volume.as_mut().expect("created").pgs[0];
        group.replacements.retain(|r| (r.old, r.new) != (NodeId(old), NodeId(new)));
        group.members.retain(|m| m.node != NodeId(new));
        group.membership.0 += 1;
    }

    fn with<T: Send + 'static>(
        &self,
        act: impl FnOnce(&mut Inner) -> Result<T, MetaError>,
    ) -> MetaFuture<'_, T> {
        let mut inner = self.0.lock();
        let answer = if inner.away {
            Err(MetaError::Unavailable { reason: "away".to_owned() })
        } else {
            act(&mut inner)
        };
        Box::pin(std::future::ready(answer))
    }
}

impl Inner {
    fn group(&self, pg: u32) -> PgInfo {
        PgInfo {
            pg: PgId(pg),
            membership: MembershipEpoch(1),
            members: (0..6).map(|at| self.member(at)).collect(),
            replacements: Vec::new(),
            former: Vec::new(),
        }
    }

    fn member(&self, at: usize) -> Member {
        let (node, az) = (NodeId(at as u64 + 1), AzId(at as u16 / 2));
        Member { node, az, addr: self.addrs[at], created: false, kind: SegmentKind::Full }
    }

    fn current(&mut self, epoch: VolumeEpoch) -> Result<&mut VolumeInfo, MetaError> {
        if self.dropped {
            return Err(MetaError::VolumeDropped { id: VOLUME });
        }
        let volume = self.volume.as_mut().expect("created");
        if volume.epoch == epoch { Ok(volume) } else { Err(MetaError::Fenced { current: volume.epoch }) }
    }
}

impl MetadataService for Arc<FakeDirectory> {
    fn cluster(&self) -> MetaFuture<'_, ClusterId> {
        self.with(|_| Ok(CLUSTER))
    }

    fn create_volume<'a>(
        &'a self,
        name: &'a str,
        geometry: Geometry,
        segments: SegmentLayout,
    ) -> MetaFuture<'a, VolumeInfo> {
        self.with(|inner| {
            let first = inner.group(0);
            let volume = inner.volume.get_or_insert_with(|| VolumeInfo {
                id: VOLUME,
                name: name.to_owned(),
                geometry,
                segments,
                geometry_epoch: GeometryEpoch(1),
                epoch: VolumeEpoch(0),
                writer: None,
                paused: None,
                pgs: vec![first],
                origin: None,
                region: Default::default(),
            });
            Ok(volume.clone())
        })
    }

    fn volume_summary<'a>(&'a self, _: &'a str) -> MetaFuture<'a, VolumeSummary> {
        self.with(|inner| {
            inner.fetched.0 += 1;
            let (volume, mut hasher) = (inner.volume.as_ref().expect("created"), DefaultHasher::new());
            hasher.write(&serde_json::to_vec(volume).expect("JSON"));
            Ok(VolumeSummary { id: volume.id, limits: inner.limits, digest: hasher.finish() })
        })
    }

    fn volume<'a>(&'a self, _: &'a str) -> MetaFuture<'a, VolumeInfo> {
        self.0.lock().fetched.1 += 1;
        self.with(|inner| Ok(inner.volume.clone().expect("created")))
    }

    fn acquire<'a>(&'a self, _: VolumeId, instance: &'a Instance) -> MetaFuture<'a, LeaseGrant> {
        self.with(|inner| {
            let volume = inner.volume.as_mut().expect("created");
            let left =
                inner.lease_until.map_or(Duration::ZERO, |t| t.saturating_duration_since(Instant::now()));
            if let Some(writer) = &volume.writer
                && writer.instance != instance.name
                && !left.is_zero()
            {
                let remaining_ms = left.as_millis() as u64;
                return Err(MetaError::LeaseHeld { holder: writer.instance.clone(), remaining_ms });
            }
            volume.epoch = VolumeEpoch(volume.epoch.0 + 1);
            volume.writer = Some(WriterInfo {
                instance: instance.name.clone(),
                advertise: instance.advertise.clone(),
                http: instance.http.clone(),
                epoch: volume.epoch,
            });
            inner.lease_until = Some(Instant::now() + LEASE);
            Ok(LeaseGrant { epoch: volume.epoch, lease_ms: LEASE.as_millis() as u64, volume: volume.clone() })
        })
    }

    fn renew<'a>(
        &'a self,
        _: VolumeId,
        _: &'a Instance,
        epoch: VolumeEpoch,
        _: Duration,
    ) -> MetaFuture<'a, LeaseRenewal> {
        self.with(|inner| {
            if inner.renews_nothing {
                return Err(MetaError::Unavailable { reason: "renews nothing".to_owned() });
            }
            inner.current(epoch)?;
            inner.lease_until = Some(Instant::now() + LEASE);
            Ok(LeaseRenewal { lease_ms: LEASE.as_millis() as u64, successor: inner.successor.clone() })
        })
    }

    fn release<'a>(
        &'a self,
        _: VolumeId,
        _: &'a Instance,
        epoch: VolumeEpoch,
        successor: Option<&'a str>,
    ) -> MetaFuture<'a, ()> {
        self.with(|inner| {
            inner.handed_to = successor.map(ToOwned::to_owned);
            inner.current(epoch)?.writer = None;
            inner.lease_until = None;
            Ok(())
        })
    }

    fn add_pg(&self, _: VolumeId, epoch: VolumeEpoch, pg: PgId) -> MetaFuture<'_, VolumeInfo> {
        self.with(|inner| {
            let group = inner.group(pg.0);
            let volume = inner.current(epoch)?;
            if volume.pgs.len() == pg.0 as usize {
                volume.pgs.push(group);
                volume.geometry_epoch = GeometryEpoch(volume.geometry_epoch.0 + 1);
            }
            Ok(volume.clone())
        })
    }

    fn mark_created(
        &self,
        _: VolumeId,
        epoch: VolumeEpoch,
        (pg, _): (PgId, MembershipEpoch),
        node: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        self.with(|inner| {
            let volume = inner.current(epoch)?;
            let members = volume.pgs[pg.0 as usize].members.iter_mut();
            members.filter(|m| m.node == node).for_each(|m| m.created = true);
            Ok(volume.clone())
        })
    }

    fn mark_hydrated(
        &self,
        _: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> MetaFuture<'_, VolumeInfo> {
        self.with(|inner| {
            let volume = inner.current(epoch)?;
            let pending = volume.pgs[pg.0 as usize].replacements.iter_mut();
            pending.filter(|r| r.new == new).for_each(|r| r.hydrated = true);
            Ok(volume.clone())
        })
    }

    fn finish_replacement(
        &self,
        _: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> MetaFuture<'_, VolumeInfo> {
        self.with(|inner| {
            let volume = inner.volume.as_mut().expect("created");
            let group = &mut volume.pgs[pg.0 as usize];
            if group.membership != membership {
                return Err(MetaError::StaleMembership { current: group.membership });
            }
            let pending = group.replacements.iter().find(|r| (r.old, r.new) == (old, new));
            assert!(
                pending.is_some_and(|r| r.hydrated),
                "a replacement was finished although the new member lacks log"
            );
            group.replacements.retain(|r| r.old != old);
            group.members.retain(|m| m.node != old);
            group.membership.0 += 1;
            Ok(volume.clone())
        })
    }

    fn members_known(
        &self,
        _: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> MetaFuture<'_, VolumeInfo> {
        self.with(|inner| {
            let volume = inner.current(epoch)?;
            let current = volume.pgs[pg.0 as usize].membership;
            if current == membership {
                Ok(volume.clone())
            } else {
                Err(MetaError::StaleMembership { current })
            }
        })
    }
}
