//! Handles client requests at the leader. Reads used for fencing wait for ReadIndex, and changes go through the Raft log.

use sextant_redo::{Feature, FeatureLevel, VolumeEpoch, VolumeId};

use super::{Caller, Member};
use crate::api::{Reply, Request};
use crate::metrics::METRICS;
use crate::promotion::EndedLease;
use crate::raft::{Group, Leadership};
use crate::state::{Applied, Command, MetaState, NodeRecord, VolumeRecord};
use crate::{LeaseGrant, MetaError, Result, VolumeInfo, WriterInfo};

/// How many times a request retries after losing a race against a concurrent grant.
const GRANT_RACES_MAX: usize = 4;

/// Returns a packed [`Reply::Volume`]. Every engine polls it, so the protection groups are never expanded here.
fn packed_volume(state: &MetaState, id: VolumeId) -> Result<Reply> {
    let (volume, groups) = state.packed_volume_info(id)?;
    Ok(Reply::Packed { reply: Box::new(Reply::Volume(volume)), groups: vec![groups] })
}

impl Member {
    /// Handles one request, and records it in the audit trail if it is an administrative action.
    pub(super) async fn handle_request(&self, request: Request, caller: Caller) -> Result<Reply> {
        let (who, request) = match request {
            Request::By { who, request } => (Some(who), *request),
            request => (None, request),
        };
        let verb = self.audited_action(&request);
        let managed_version = || self.store.read(|state| state.managed.version);
        let before = managed_version();
        let answer = self.dispatch_request(request, caller).await;
        if managed_version() != before {
            self.managed_changed.notify_waiters();
        }
        if let Some(verb) = verb {
            self.record_admin_action(verb, (who, caller), &answer).await;
        }
        answer
    }

    /// Fails with the leader's address unless this member leads. Unlike a read barrier, this does not contact the other members.
    pub(super) fn require_leader(&self, leadership: &Leadership) -> Result<()> {
        if leadership.leads {
            return Ok(());
        }
        let leader = leadership.leader.filter(|id| *id != self.config.id);
        Err(MetaError::NotLeader { leader: leader.and_then(|id| self.peers().get(&id).copied()) })
    }

    async fn dispatch_request(&self, request: Request, caller: Caller) -> Result<Reply> {
        let level = caller.level;
        if let Request::Vitals(request) = request {
            return self.vitals(request).await;
        }
        if let Request::Hello { from } = request {
            self.warn_if_duplicate(from, caller.addr);
            return Ok(Reply::Hello(self.hello(from)));
        }
        if let Request::Clock = request {
            return Ok(Reply::Clock(self.read_clock()));
        }
        let group = self.group()?;
        self.check_trusted(group, &request).await?;
        match request {
            Request::Hello { .. } | Request::Vitals(_) | Request::Clock => Ok(Reply::Done),
            Request::State => self.store.copy_state().map(Reply::State),
            Request::Committed { cluster } => self.report_committed(cluster),
            Request::Witness(poll) => self.witness(group, poll).await,
            Request::Inventory { .. } => Err(MetaError::refused("the metadata group is not being rebuilt")),
            Request::Cluster => self.cluster_view(group).await,
            Request::Topology { known } => self.topology(group, known).await,
            Request::NodeHost { uuid, host } => self.record_host(group, uuid, host).await,
            Request::RegisterNode { uuid, az, addr, http, cluster, process } => {
                let node = NodeRecord { uuid, az, addr, http };
                self.register(group, node, cluster, (process, level)).await
            }
            Request::Heartbeat { node, process } => self.heartbeat(group, node, (process, level)).await,
            Request::CreateVolume { name, geometry, segments } => {
                // Every standby sends this request every few seconds, so answer it without a log entry if the volume exists.
                group.read_barrier().await?;
                if let Some(known) =
                    self.store.read(|state| state.volume_id_by_name(&name).map(|id| packed_volume(state, id)))
                {
                    return known;
                }
                let alive = self.best_nodes_for_new(false);
                volume(group.propose(Command::CreateVolume { name, geometry, segments, alive }).await?)
            }
            Request::Volume { name } => {
                group.read_barrier().await?;
                self.store.read(|state| match state.volume_id_by_name(&name) {
                    Some(id) => packed_volume(state, id),
                    None => Err(MetaError::UnknownVolume { name }),
                })
            }
            Request::Acquire { volume, instance, advertise, http } => {
                let writer = WriterInfo { instance, advertise, http, epoch: VolumeEpoch(0) };
                self.acquire(group, volume, writer, level).await.map(Reply::Grant)
            }
            Request::Renew { volume, instance, epoch } => {
                let renewed = self.renew(group, volume, &instance, (epoch, level)).await?;
                self.presence().record_writer(volume, epoch, level);
                Ok(renewed)
            }
            Request::WriterCommits { volume, epoch, age_ms } => {
                self.writer_commits(group, (volume, epoch), age_ms)
            }
            Request::Release { volume, instance, epoch, successor } => {
                self.release(group, volume, (epoch, instance), successor).await
            }
            Request::DropVolume { volume } => self.drop_volume(group, volume).await,
            Request::Dropped { cluster: theirs, volumes } => {
                group.read_barrier().await?;
                self.store.read(|state| match state.cluster()? {
                    ours if ours != theirs => Err(MetaError::WrongCluster { ours, theirs }),
                    _ => Ok(Reply::Dropped(
                        volumes.into_iter().filter(|volume| state.dropped.contains(volume)).collect(),
                    )),
                })
            }
            Request::CopyGone { volume, pg, membership, node } => {
                let command = Command::CopyGone { volume, pg, membership, node };
                group.propose(command).await.map(|_| Reply::Done)
            }
            Request::AddPg { volume, epoch, pg } => {
                group.propose(Command::AddPg { volume, epoch, pg, alive: self.best_nodes(volume) }).await?;
                self.store.read(|state| state.volume_info(volume)).map(Reply::Volume)
            }
            Request::AddGroup { volume, epoch, pg } => {
                group.propose(Command::AddPg { volume, epoch, pg, alive: self.best_nodes(volume) }).await?;
                self.store.read(|state| state.pg_info(pg, state.group((volume, pg))?)).map(Reply::Group)
            }
            Request::AddGroups { volume, epoch, first, count } => {
                let offers = self.best_nodes_for_groups(volume, count);
                group.propose(Command::AddGroups { volume, epoch, first, offers }).await?;
                self.store.read(|state| packed_volume(state, volume))
            }
            Request::MarkCopies { volume, epoch, node, groups } => {
                group.propose(Command::MarkCopies { volume, epoch, node, groups }).await.map(|_| Reply::Done)
            }
            Request::MarkCreated { volume, epoch, pg, membership, nodes } => {
                let membership = Some(membership);
                group.propose(Command::MarkCreated { volume, epoch, pg, membership, nodes }).await?;
                self.store.read(|state| state.volume_info(volume)).map(Reply::Volume)
            }
            Request::MarkCopy { volume, epoch, pg, membership, node } => {
                let (membership, nodes) = (Some(membership), vec![node]);
                group
                    .propose(Command::MarkCreated { volume, epoch, pg, membership, nodes })
                    .await
                    .map(|_| Reply::Done)
            }
            Request::Successor { volume, pg, old } => {
                group.read_barrier().await?;
                let alive = self.best_successor((volume, pg), old);
                let new =
                    self.store.read(|state| state.choose_replacement_node((volume, pg), old, &alive))?;
                Ok(Reply::Successor { new })
            }
            Request::BeginReplacement { volume: id, pg, membership, old } => {
                let alive = self.best_successor((id, pg), old);
                let command =
                    Command::BeginReplacement { volume: id, pg, membership, old, automatic: false, alive };
                group.propose(command).await?;
                let begun = self.store.read(|state| state.volume_info(id));
                self.pin_group(group, (id, pg), old).await?;
                begun.map(Reply::Volume)
            }
            Request::MarkHydrated { volume: id, epoch, pg, new } => {
                volume(group.propose(Command::MarkHydrated { volume: id, epoch, pg, new }).await?)
            }
            Request::FinishReplacement { volume: id, pg, membership, old, new } => {
                let command = Command::FinishReplacement { volume: id, pg, membership, old, new };
                volume(group.propose(command).await?)
            }
            Request::RevertReplacement { volume: id, pg, membership, old, new } => {
                let command = Command::RevertReplacement { volume: id, pg, membership, old, new };
                let reverted = group.propose(command).await?;
                self.pin_group(group, (id, pg), new).await?;
                volume(reverted)
            }
            Request::JoinMember { id, uuid } => {
                group.propose(Command::JoinMember { id, uuid }).await.map(|_| Reply::Done)
            }
            Request::MembersKnown { volume, epoch, pg, membership } => {
                group.read_barrier().await?;
                // The command only clears the group's list of former members (`left`). Skip the command if
                // that list is empty, because proposing it raises the feature level, which locks out older
                // builds.
                if self.store.read(|state| state.group((volume, pg)).map(|group| !group.left.is_empty()))? {
                    self.adopt(group, Feature::MembersKnown.level()).await?;
                    group.propose(Command::MembersKnown { volume, epoch, pg, membership }).await?;
                }
                self.store.read(|state| state.volume_info(volume)).map(Reply::Volume)
            }
            Request::NodeEncrypts { node } => {
                group.read_barrier().await?;
                if self.store.read(|state| !state.encryption.nodes.contains(&node)) {
                    self.adopt(group, Feature::EncryptedVolumes.level()).await?;
                    group.propose(Command::NodeEncrypts { node }).await?;
                }
                Ok(Reply::Done)
            }
            Request::CreateEncrypted { name, geometry, segments } => {
                group.read_barrier().await?;
                if let Some(known) = self.store.read(|state| state.encrypted_volume(&name))? {
                    return Ok(Reply::Volume(known));
                }
                self.adopt(group, Feature::EncryptedVolumes.level()).await?;
                let alive = self.best_nodes_for_new(true);
                volume(group.propose(Command::CreateEncrypted { name, geometry, segments, alive }).await?)
            }
            Request::EncryptVolume { volume: id } => {
                self.adopt(group, Feature::EncryptedVolumes.level()).await?;
                volume(group.propose(Command::EncryptVolume { volume: id }).await?)
            }
            Request::CreateBranch { name, geometry, segments, origin, encrypted } => {
                self.create_branch(group, name, (geometry, segments, encrypted), origin).await
            }
            Request::CreateFollower { name, geometry, segments, follows, encrypted } => {
                self.create_follower(group, name, (geometry, segments, encrypted), follows).await
            }
            Request::Followed { volume, is_followed } => self.set_followed(group, volume, is_followed).await,
            Request::Region { volume, change } => self.change_region(group, volume, change).await,
            Request::ForgetOrigin { volume, epoch } => self.forget_origin(group, (volume, epoch)).await,
            Request::ExchangeNames { a, b } => self.exchange_names(group, a, b).await,
            Request::DrainNode { node, drains } => {
                group.propose(Command::DrainNode { node, drains }).await.map(|_| Reply::Done)
            }
            Request::RemoveNode { node } => {
                group.propose(Command::RemoveNode { node }).await.map(|_| Reply::Done)
            }
            Request::Room { node, room } => {
                self.record_disk_usage(node, room);
                Ok(Reply::Done)
            }
            Request::Places => {
                group.read_barrier().await?;
                Ok(Reply::Places(self.ranked_nodes()))
            }
            Request::RequireZones { zones } => {
                group.propose(Command::RequireZones { zones }).await.map(|_| Reply::Done)
            }
            Request::VolumePaused { volume, writer } => {
                group.propose(Command::VolumePaused { volume, writer }).await.map(|_| Reply::Done)
            }
            Request::VolumeSummary { name } => self.volume_summary(group, &name).await,
            Request::LimitVolume { name, changes } => self.limit_volume(group, name, changes).await,
            Request::ManageVolume { name, change } => {
                group.propose(Command::ManageVolume { name, change }).await.map(|_| Reply::Done)
            }
            Request::ManagedVolumes { known, controller } => {
                self.managed_volumes(group, known, controller).await
            }
            Request::WakeEndpoint { name } => self.wake_endpoint(group, name).await,
            Request::Folder { cluster, node, addr, report } => {
                self.report_folder(group, (cluster, node, addr), report).await
            }
            Request::AcceptRollback { node, dry_run } => self.accept_rollback(group, node, dry_run).await,
            Request::Maintain { node, for_s } => self.maintain(group, node, for_s).await,
            Request::ChangeMembers { change, dry_run } => self.change_members(group, change, dry_run).await,
            Request::MemberMoved { id, uuid, addr } => {
                group.propose(Command::MemberMoved { id, uuid, addr }).await.map(|_| Reply::Done)
            }
            Request::Adopt { level } => self.adopt(group, level).await,
            Request::Attend(candidate) => self.long_poll_candidate(group, candidate, level).await,
            Request::SwitchOver { volume, to, force, dry_run } => {
                self.switch_over(group, volume, to, (force, dry_run)).await
            }
            Request::Engines { volume, known } => self.engines(group, &volume, known).await,
            Request::Events => {
                group.read_barrier().await?;
                Ok(Reply::Events(self.store.read(|state| state.history.events.iter().cloned().collect())))
            }
            Request::Audited { records } => self.store_audit_records(group, records).await,
            Request::AuditTrail => {
                group.read_barrier().await?;
                Ok(Reply::AuditTrail(self.store.read(|state| state.audit.records())))
            }
            Request::By { .. } => {
                Err(MetaError::refused("invalid request: it has more than one operator wrapper (`By`)"))
            }
        }
    }

    /// Grants the writer lease to an engine that does not long-poll, unless another engine holds it or a
    /// better candidate is waiting. The grant is a compare-and-set on the volume epoch, and is retried if a
    /// concurrent grant wins.
    async fn acquire(
        &self,
        group: &Group,
        id: VolumeId,
        writer: WriterInfo,
        level: FeatureLevel,
    ) -> Result<LeaseGrant> {
        for _ in 0..GRANT_RACES_MAX {
            let term = group.read_barrier().await?;
            self.admit(&format!("engine {}", writer.instance), level)?;
            let (expected, holder) =
                self.volume_state(id, |volume| (volume.epoch, volume.lease_holder().map(ToOwned::to_owned)))?;
            let free = match self.ask_for_turn(term, id, &writer.instance, (expected, holder.as_deref())) {
                Ok(free) => free,
                Err(held) => {
                    self.note_standby(id, &writer, None);
                    return Err(held);
                }
            };
            if let Some(grant) = self.propose_grant(group, (id, expected), &writer, free, level).await? {
                return Ok(grant);
            }
        }
        Err(MetaError::unavailable(
            "the request repeatedly conflicted with other instances acquiring the volume",
        ))
    }

    /// Checks that instance `name` is next in line for the volume. Returns the previous writer's ended lease, or `None` if `name`
    /// already holds the lease.
    fn ask_for_turn<'a>(
        &self,
        term: u64,
        id: VolumeId,
        name: &str,
        held: (VolumeEpoch, Option<&'a str>),
    ) -> Result<Option<EndedLease<'a>>> {
        let now = self.now();
        let mut leases = self.leases();
        leases.become_leader(term, now);
        let mut promotions = self.promotions();
        self.delay_failover_if_overloaded((&leases, &mut promotions), (id, held.0), now);
        promotions.on_acquire_request(&leases, (id, name), held, now).map_err(|remaining| {
            let better = || promotions.candidates(id, now).first().copied();
            let holder = held.1.or_else(better).unwrap_or("another engine").to_owned();
            let remaining_ms = u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX).max(1);
            MetaError::LeaseHeld { holder, remaining_ms }
        })
    }

    async fn release(
        &self,
        group: &Group,
        volume: VolumeId,
        (epoch, instance): (VolumeEpoch, String),
        successor: Option<String>,
    ) -> Result<Reply> {
        let holds = |writer: &WriterInfo| writer.epoch == epoch && writer.instance == instance;
        if self.volume_state(volume, |volume| volume.writer.as_ref().is_some_and(holds)).unwrap_or(false) {
            // Record the successor before the release commits, so that no candidate sees the volume as free without also seeing
            // the successor.
            self.promotions().record_release(volume, (epoch, &instance), successor.as_deref(), self.now());
        }
        let released = group.propose(Command::Release { volume, instance, epoch }).await;
        self.attending.notify_waiters();
        released.map(|_| Reply::Done)
    }

    /// Drops the volume unless a writer holds an unexpired lease. The command carries the expected epoch, so that a concurrent
    /// grant is detected.
    async fn drop_volume(&self, group: &Group, id: VolumeId) -> Result<Reply> {
        for _ in 0..GRANT_RACES_MAX {
            let term = group.read_barrier().await?;
            if self.store.read(|state| state.dropped.contains(&id)) {
                return Ok(Reply::Done);
            }
            let (expected, holder) = self.volume_state(id, |volume| {
                (volume.epoch, volume.writer.as_ref().map(|w| w.instance.clone()))
            })?;
            self.store.read(|state| state.check_unprotected(id))?;
            self.check_lease(term, id, expected, holder)?;
            match group.propose(Command::DropVolume { volume: id, expected }).await {
                Ok(_) => {
                    tracing::warn!(volume = %id, "a volume was dropped; storage nodes free its space");
                    return Ok(Reply::Done);
                }
                Err(MetaError::Fenced { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Err(MetaError::unavailable("the drop repeatedly conflicted with instances acquiring the volume"))
    }

    pub(super) fn check_lease(
        &self,
        term: u64,
        id: VolumeId,
        epoch: VolumeEpoch,
        holder: Option<String>,
    ) -> Result<()> {
        let now = self.now();
        let mut leases = self.leases();
        leases.become_leader(term, now);
        let remaining = leases.remaining(id, epoch, now);
        match holder {
            Some(holder) if !remaining.is_zero() => {
                let remaining_ms = u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX).max(1);
                Err(MetaError::LeaseHeld { holder, remaining_ms })
            }
            _ => Ok(()),
        }
    }

    pub(super) fn start_lease(&self, volume: VolumeInfo) -> LeaseGrant {
        let now = self.now();
        self.leases().record_renewal(volume.id, volume.epoch, now);
        METRICS.grants.inc();
        tracing::info!(volume = %volume.name, epoch = %volume.epoch,
            instance = volume.writer.as_ref().map_or("", |w| w.instance.as_str()), "volume epoch granted");
        LeaseGrant { epoch: volume.epoch, lease_ms: self.config.lease_ms, volume }
    }

    /// Renews a lease in memory only, after a read barrier. An expired lease is renewed too, unless another instance was granted
    /// the volume.
    async fn renew(
        &self,
        group: &Group,
        id: VolumeId,
        instance: &str,
        (epoch, level): (VolumeEpoch, FeatureLevel),
    ) -> Result<Reply> {
        self.renewal_arrives(group, id, instance, epoch);
        let term = group.read_barrier().await?;
        let current = self.volume_state(id, |volume| {
            let held =
                volume.epoch == epoch && volume.writer.as_ref().is_some_and(|w| w.instance == instance);
            if held { Ok(()) } else { Err(volume.epoch) }
        })?;
        if let Err(current) = current {
            METRICS.fenced.inc();
            return Err(MetaError::Fenced { current });
        }
        let successor = self.pending_successor(id, epoch, level)?;
        let now = self.now();
        let mut leases = self.leases();
        leases.become_leader(term, now);
        if leases.has_pending_grant(id, epoch) {
            return Err(MetaError::unavailable(
                "the lease was not renewed: a grant of the next epoch is pending",
            ));
        }
        leases.record_renewal(id, epoch, now);
        METRICS.renewals.inc();
        Ok(Reply::Renewed { lease_ms: self.config.lease_ms, successor })
    }

    pub(super) fn volume_state<T>(&self, id: VolumeId, read: impl FnOnce(&VolumeRecord) -> T) -> Result<T> {
        self.store.read(|state: &MetaState| state.volume(id).map(read))
    }
}

pub(super) fn volume(applied: Applied) -> Result<Reply> {
    match applied {
        Applied::Volume(volume) => Ok(Reply::Volume(volume)),
        other => Err(unexpected(&other)),
    }
}

pub(super) fn unexpected(applied: &Applied) -> MetaError {
    MetaError::refused(format!("unexpected result from the state machine: {applied:?}"))
}
