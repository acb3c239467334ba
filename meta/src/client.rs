//! [`MetaClient`], the client of the metadata service. It finds the Raft leader, follows leader changes, and gives up at a
//! deadline.
//!
//! Every call is idempotent, so the client retries a call whose outcome is unknown (a broken connection,
//! [`MetaError::Unavailable`]) until [`CALL_DEADLINE`]. Errors that the caller must handle, such as [`MetaError::LeaseHeld`],
//! [`MetaError::NotEnoughNodes`] and [`MetaError::Fenced`], are returned immediately.
//!
//! Calls run concurrently: each takes an idle connection to the leader or opens a new one, so a heartbeat never waits for a slow
//! request.

mod audit;
mod branches;
mod clock;
mod disk_usage;
mod folders;
mod growth;
mod limits;
mod managed;
mod members;
mod node_admin;
mod pool;
mod promotion;
mod regions;
mod registry;
mod topology;
mod vitals;
mod witness;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use pool::{Attempt, Encode, Pool, Registered, TimedOutAttempts};
use sextant_node::BoxFuture;
use sextant_redo::{
    AzId, ClusterId, Feature, FeatureLevel, Geometry, MembershipEpoch, NodeId, PgId, SegmentLayout,
    VolumeEpoch, VolumeId,
};
use tokio::time::Instant;

use crate::api::{MemberStatus, Reply, Request, StateSnapshot};
use crate::process::process_id;
use crate::{ClusterView, Event, LeaseGrant, LeaseRenewal, MetaError, Result, VolumeInfo};

/// How long a call is retried before it fails with [`MetaError::Unavailable`]. This is long enough for several leader elections.
pub const CALL_DEADLINE: Duration = Duration::from_secs(10);
/// The default timeout for one attempt at one member.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// The initial and the maximum backoff between attempts.
const PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(250));

/// A client of the metadata group. Cheap to clone; clones share connections and the known leader.
#[derive(Clone, Debug)]
pub struct MetaClient {
    pool: Arc<Pool>,
    deadline: Duration,
    attempt: Duration,
    /// The operator name that the audit trail records for this client's changes.
    operator: Option<Arc<str>>,
}

impl MetaClient {
    /// Creates a client for the group with these member addresses. One reachable address is enough, but
    /// listing all members tolerates failures. The client connects on first use.
    #[must_use]
    pub fn new(addrs: Vec<SocketAddr>) -> MetaClient {
        MetaClient {
            pool: Arc::new(Pool::new(addrs)),
            deadline: CALL_DEADLINE,
            attempt: ATTEMPT_TIMEOUT,
            operator: None,
        }
    }

    /// Returns a client of the same metadata group with a separate connection pool. Use it on a thread that
    /// must not depend on other threads, because a connection makes progress only on the Tokio runtime that
    /// opened it.
    #[must_use]
    pub fn with_own_connections(&self) -> MetaClient {
        MetaClient { pool: Arc::new(self.pool.detached()), ..self.clone() }
    }

    /// Returns a clone of this client whose calls time out after `deadline`, including retries.
    #[must_use]
    pub fn with_call_timeout(&self, deadline: Duration) -> MetaClient {
        MetaClient { deadline, ..self.clone() }
    }

    /// Returns a clone of this client that waits `attempt` for each member before trying another one.
    #[must_use]
    pub fn with_attempt_timeout(&self, attempt: Duration) -> MetaClient {
        MetaClient { attempt, ..self.clone() }
    }

    /// Returns the state of the whole cluster. The read is linearizable.
    pub async fn cluster(&self) -> Result<ClusterView> {
        match self.call(&Request::Cluster).await? {
            Reply::Cluster(view) => {
                self.record_cluster_level(view.level);
                Ok(view)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the retained cluster events, oldest first. Fails with [`MetaError::NotKnownYet`] if the leader's build does not
    /// record events.
    pub async fn events(&self) -> Result<Vec<Event>> {
        match self.call(&Request::Events).await? {
            Reply::Events(events) => Ok(events),
            other => Err(unexpected(&other)),
        }
    }

    /// Like [`MetaClient::events`], but a leader whose build records no events has none.
    pub async fn events_if_recorded(&self) -> Result<Vec<Event>> {
        match self.events().await {
            Err(MetaError::NotKnownYet { .. }) => Ok(Vec::new()),
            events => events,
        }
    }

    /// Enables `feature` for the whole cluster, irreversibly. After success, any process may use the feature in stored data and
    /// messages, and builds without it are rejected. [`MetaError::NotKnownYet`] names a process that lacks the feature or is
    /// unresponsive; the caller must then continue without the feature.
    pub async fn enable_feature(&self, feature: Feature) -> Result<()> {
        if self.is_feature_enabled(feature) {
            return Ok(());
        }
        self.raise_cluster_level(feature.level()).await.map(drop)
    }

    /// Asks the metadata leader for the cluster's feature level, without raising it.
    pub async fn fetch_cluster_level(&self) -> Result<FeatureLevel> {
        self.raise_cluster_level(FeatureLevel::default()).await
    }

    /// Raises the cluster's feature level to at least `level`, irreversibly, and returns the level that the cluster then has. Fails
    /// like [`MetaClient::enable_feature`].
    pub async fn raise_cluster_level(&self, level: FeatureLevel) -> Result<FeatureLevel> {
        match self.call(&Request::Adopt { level }).await? {
            Reply::Level(level) => {
                self.record_cluster_level(level);
                Ok(level)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the cluster's feature level as last seen by [`MetaClient::enable_feature`] or [`MetaClient::cluster`]. It never decreases.
    #[must_use]
    pub fn cluster_level(&self) -> FeatureLevel {
        FeatureLevel(self.pool.cluster_level.load(Ordering::Relaxed))
    }

    /// Whether `feature` is known to be enabled in the cluster: see [`MetaClient::enable_feature`].
    #[must_use]
    pub fn is_feature_enabled(&self, feature: Feature) -> bool {
        self.cluster_level().supports(feature)
    }

    fn record_cluster_level(&self, level: FeatureLevel) {
        self.pool.cluster_level.fetch_max(level.0, Ordering::Relaxed);
    }

    /// Registers a storage node, or updates the addresses of a known one. The node is identified by `uuid`, so a repeated call
    /// returns the same ID. Fails with [`MetaError::WrongCluster`] if `cluster` is a different cluster, and with
    /// [`MetaError::Refused`] if a known node reports a different zone.
    pub async fn register_node(
        &self,
        uuid: &str,
        az: AzId,
        addr: SocketAddr,
        http: SocketAddr,
        cluster: Option<ClusterId>,
    ) -> Result<(ClusterId, NodeId)> {
        let process = Some(process_id());
        let request = Request::RegisterNode { uuid: uuid.to_owned(), az, addr, http, cluster, process };
        match self.call(&request).await? {
            Reply::Node { cluster, node } => {
                self.registered().insert(node, Registered { addr, rival: None });
                Ok((cluster, node))
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Reports that a storage node is alive; call it about twice a second. After [`MetaError::UnknownNode`], the node must
    /// register again. After [`MetaError::Refused`] it must stop: another process now serves as this node, or the build is too old
    /// for the cluster.
    pub async fn heartbeat(&self, node: NodeId) -> Result<()> {
        let process = self.registered().get(&node).map(|ours| (process_id(), ours.addr));
        match self.call(&Request::Heartbeat { node, process }).await? {
            Reply::Done => Ok(()),
            Reply::Heard { rival } => {
                self.note_rival(node, rival);
                self.report_disk_usage(node).await;
                Ok(())
            }
            other => Err(unexpected(&other)),
        }
    }

    fn note_rival(&self, node: NodeId, rival: Option<SocketAddr>) {
        let mut registered = self.registered();
        let Some(ours) = registered.get_mut(&node) else { return };
        if let Some(rival) = rival.filter(|rival| ours.rival != Some(*rival)) {
            tracing::warn!(%node, %rival, "another process has a copy of this storage node's data folder and tried to register as this node; it \
                was refused. Stop it, or give it an empty folder");
        }
        ours.rival = rival;
    }

    fn registered(&self) -> MutexGuard<'_, BTreeMap<NodeId, Registered>> {
        self.pool.registered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a volume with its first protection group on six live nodes, two in each zone. If a volume of that name exists,
    /// returns it, whatever its geometry and segments. Fails with [`MetaError::NotEnoughNodes`] until six nodes are alive.
    pub async fn create_volume(
        &self,
        name: &str,
        geometry: Geometry,
        segments: SegmentLayout,
    ) -> Result<VolumeInfo> {
        let request = Request::CreateVolume { name: name.to_owned(), geometry, segments };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// Like [`MetaClient::create_volume`], but places all present and future segments on storage nodes that encrypt their disks.
    /// Fails with [`MetaError::Refused`] if an unencrypted volume has that name, and with [`MetaError::NotKnownYet`] while the
    /// cluster contains an older build.
    pub async fn create_encrypted_volume(
        &self,
        name: &str,
        geometry: Geometry,
        segments: SegmentLayout,
    ) -> Result<VolumeInfo> {
        let request = Request::CreateEncrypted { name: name.to_owned(), geometry, segments };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// Restricts a volume to storage nodes that encrypt, from now on. [`MetaError::Refused`] names the nodes that hold segments of
    /// the volume and do not encrypt.
    pub async fn require_volume_encryption(&self, volume: VolumeId) -> Result<VolumeInfo> {
        expect_volume(self.call_as_operator(Request::EncryptVolume { volume }).await?)
    }

    /// Reports that a storage node encrypts everything that it writes. Fails with [`MetaError::NotKnownYet`] while the cluster
    /// contains an older build; the node then counts as unencrypted.
    pub async fn report_node_encrypted(&self, node: NodeId) -> Result<()> {
        self.call_expecting_done(&Request::NodeEncrypts { node }).await
    }

    /// Returns the current state of the named volume. The read is linearizable.
    pub async fn volume(&self, name: &str) -> Result<VolumeInfo> {
        let request = Request::Volume { name: name.to_owned() };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// Remembers the name under which a volume was looked up, so that `accept` can detect a later rename.
    fn named(&self, volume: VolumeInfo) -> VolumeInfo {
        self.pool.names().insert(volume.id, volume.name.clone());
        volume
    }

    /// Returns the lease grant, unless the volume was renamed after this client looked it up. The name then
    /// refers to another volume, so this releases the lease and fails.
    async fn accept(&self, instance: &str, grant: LeaseGrant) -> Result<LeaseGrant> {
        let (id, now) = (grant.volume.id, &grant.volume.name);
        let Some(name) = self.pool.names().get(&id).filter(|name| *name != now).cloned() else {
            return Ok(grant);
        };
        if let Err(error) = self.release_lease(id, instance, grant.epoch).await {
            tracing::debug!(volume = %id, %error, "could not release the lease of a renamed volume; it will expire");
        }
        Err(MetaError::refused(format!("the name \"{name}\" now refers to another volume; look it up again")))
    }

    /// Acquires the writer lease and the next volume epoch, which is durable before the reply. Fails with [`MetaError::LeaseHeld`]
    /// while another instance holds the lease. The current holder gets a new epoch immediately, so an engine that restarts under
    /// the same name does not wait, and a repeated call supersedes the first. Fails with [`MetaError::Refused`] if this client
    /// looked the volume up by a name that now belongs to another volume.
    pub async fn acquire_writer(
        &self,
        volume: VolumeId,
        instance: &str,
        advertise: &str,
        http: &str,
    ) -> Result<LeaseGrant> {
        let request = Request::Acquire {
            volume,
            instance: instance.to_owned(),
            advertise: advertise.to_owned(),
            http: http.to_owned(),
        };
        match self.call(&request).await? {
            Reply::Grant(grant) => self.accept(instance, grant).await,
            other => Err(unexpected(&other)),
        }
    }

    /// Renews the lease for its full duration. After [`MetaError::Fenced`] the epoch has been superseded, and the writer must
    /// stop.
    pub async fn renew_lease(
        &self,
        volume: VolumeId,
        instance: &str,
        epoch: VolumeEpoch,
    ) -> Result<LeaseRenewal> {
        let request = Request::Renew { volume, instance: instance.to_owned(), epoch };
        match self.call(&request).await? {
            Reply::Renewed { lease_ms, successor } => Ok(LeaseRenewal { lease_ms, successor }),
            other => Err(unexpected(&other)),
        }
    }

    /// Releases the lease, so that the next writer need not wait for it to expire. Fails with [`MetaError::Fenced`] if the epoch
    /// has been superseded.
    pub async fn release_lease(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<()> {
        let request = Request::Release { volume, instance: instance.to_owned(), epoch, successor: None };
        self.call_expecting_done(&request).await
    }

    /// Drops a volume permanently. No writer can open it afterwards, and each storage node frees its space when it next checks for
    /// dropped volumes. Dropping a volume again succeeds. Fails with [`MetaError::LeaseHeld`] while an instance holds the lease;
    /// stop that instance first.
    pub async fn drop_volume(&self, volume: VolumeId) -> Result<()> {
        match self.call_as_operator(Request::DropVolume { volume }).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns those of `volumes` that were dropped. A volume that is not returned either exists or is unknown. Fails with
    /// [`MetaError::WrongCluster`] if the metadata group belongs to a different cluster, since it would know nothing about these
    /// volumes.
    pub async fn dropped_volumes(&self, cluster: ClusterId, volumes: &[VolumeId]) -> Result<Vec<VolumeId>> {
        match self.call(&Request::Dropped { cluster, volumes: volumes.to_vec() }).await? {
            Reply::Dropped(volumes) => Ok(volumes),
            other => Err(unexpected(&other)),
        }
    }

    /// Reports that `node`, a former member of `pg`, has deleted its segment. The node may then rejoin `pg`
    /// after the next writer opens the volume. Fails with [`MetaError::StaleMembership`] if the group's
    /// membership epoch is no longer `membership`.
    pub async fn report_segment_deleted(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        node: NodeId,
    ) -> Result<()> {
        self.call_expecting_done(&Request::CopyGone { volume, pg, membership, node }).await
    }

    /// Adds protection group `pg`, which must be the next one, and raises the geometry epoch. If the group exists, returns the
    /// volume unchanged. Prefers live nodes; if a zone is down, other registered nodes are used too, provided that a write quorum
    /// (four) is alive. Fails with [`MetaError::Fenced`] if the epoch has been superseded.
    pub async fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Result<VolumeInfo> {
        self.volume_reply(&Request::AddPg { volume, epoch, pg }).await
    }

    /// Records that `nodes` created their segments of `pg` at membership epoch `membership`. Fails with
    /// [`MetaError::Fenced`] if the volume epoch has been superseded. Fails with
    /// [`MetaError::StaleMembership`] if one of the nodes has since left and rejoined the group, because it
    /// then needs a new segment.
    pub async fn mark_segments_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        (pg, membership): (PgId, MembershipEpoch),
        nodes: &[NodeId],
    ) -> Result<VolumeInfo> {
        let request = Request::MarkCreated { volume, epoch, pg, membership, nodes: nodes.to_vec() };
        self.volume_reply(&request).await
    }

    /// Confirms that the writer knows the members of `pg` at `membership`, so that former members may rejoin the group while this
    /// writer runs. Fails with [`MetaError::StaleMembership`] if the members have changed since, and with
    /// [`MetaError::NotKnownYet`] while the cluster contains an older build; former members can then rejoin only after the next
    /// writer has opened the volume.
    pub async fn confirm_membership(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::MembersKnown { volume, epoch, pg, membership }).await
    }

    /// Returns the node that would replace member `old` of `pg` if a replacement began now. Changes nothing.
    pub async fn preview_replacement(&self, volume: VolumeId, pg: PgId, old: NodeId) -> Result<NodeId> {
        match self.call(&Request::Successor { volume, pg, old }).await? {
            Reply::Successor { new } => Ok(new),
            other => Err(unexpected(&other)),
        }
    }

    /// Starts replacing member `old` of `pg` with a live node in the same zone. If that replacement is already in progress,
    /// returns the volume unchanged. After the reply, writes need both the old and the new quorum, and the writer creates the new
    /// segment and brings it up to date. Fails with [`MetaError::StaleMembership`] if the group is no longer at `membership`, and
    /// with [`MetaError::NotEnoughNodes`] if no node is eligible.
    pub async fn begin_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        old: NodeId,
    ) -> Result<VolumeInfo> {
        expect_volume(self.call_as_operator(Request::BeginReplacement { volume, pg, membership, old }).await?)
    }

    /// Records that the replacement `new` has all of its group's durable log. Only the writer may report this: fails with
    /// [`MetaError::Fenced`] if the epoch has been superseded.
    pub async fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::MarkHydrated { volume, epoch, pg, new }).await
    }

    /// Finishes a replacement whose new segment is hydrated, and removes `old` from the group. Fails with
    /// [`MetaError::StaleMembership`] if the group is no longer at `membership`.
    pub async fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::FinishReplacement { volume, pg, membership, old, new }).await
    }

    /// Cancels an unfinished replacement, and removes `new` from the group. Fails with [`MetaError::StaleMembership`] if the group
    /// is no longer at `membership`.
    pub async fn revert_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> Result<VolumeInfo> {
        expect_volume(
            self.call_as_operator(Request::RevertReplacement { volume, pg, membership, old, new }).await?,
        )
    }

    /// Records the UUID of a metadata member's data folder.
    pub(crate) async fn join_member(&self, id: u64, uuid: &str) -> Result<()> {
        let request = Request::JoinMember { id, uuid: uuid.to_owned() };
        self.call_expecting_done(&request).await
    }

    /// Returns the local view of the member at `addr`, which need not be the leader. Does not retry.
    pub async fn member_status(&self, addr: SocketAddr) -> Result<MemberStatus> {
        self.hello(addr, 0).await
    }

    /// Returns the local view of the member at `addr`, requested on behalf of member `from`. Does not retry.
    pub(crate) async fn hello(&self, addr: SocketAddr, from: u64) -> Result<MemberStatus> {
        match self.call_member(addr, &Request::Hello { from }).await? {
            Reply::Hello(hello) => Ok(hello),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the volume with which `volume` last swapped names. That volume may have been dropped since.
    pub async fn last_name_swap_partner(&self, volume: &VolumeInfo) -> Result<Option<VolumeId>> {
        let state = match self.call(&Request::State).await? {
            Reply::State(copy) => copy.state,
            other => return Err(unexpected(&other)),
        };
        // Any member answers this request, so its state may be stale. A name swap raises the volume epoch, so
        // comparing epochs shows whether the member has applied the latest swap.
        match state.volumes.get(&volume.id).filter(|record| record.epoch >= volume.epoch) {
            Some(record) => Ok(record.exchange.as_ref().map(|swap| swap.with)),
            None => Err(MetaError::unavailable(
                "the metadata member that answered has not yet applied the volume's latest changes",
            )),
        }
    }

    /// Returns a snapshot of the state of the member at `addr`. Does not retry.
    pub(crate) async fn state(&self, addr: SocketAddr) -> Result<StateSnapshot> {
        match self.call_member(addr, &Request::State).await? {
            Reply::State(copy) => Ok(copy),
            other => Err(unexpected(&other)),
        }
    }

    /// Sends a request once to the member at `addr`, which need not be the leader.
    async fn call_member(&self, addr: SocketAddr, request: &Request) -> Result<Reply> {
        match self
            .pool
            .attempt(addr, request, Instant::now() + ATTEMPT_TIMEOUT, &mut TimedOutAttempts::default())
            .await
        {
            Attempt::Answered(answer) => answer,
            Attempt::Failed(reason) => Err(MetaError::unavailable(format!("{addr}: {reason}"))),
        }
    }

    async fn call_expecting_done(&self, request: &Request) -> Result<()> {
        match self.call(request).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    async fn volume_reply(&self, request: &Request) -> Result<VolumeInfo> {
        expect_volume(self.call(request).await?)
    }

    /// Sends a request to the current leader, retrying until it answers or the deadline passes.
    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let mut overdue = TimedOutAttempts::default();
            let answer = self.ask_leader(request, &mut overdue).await;
            // A late renewal or heartbeat is harmless, so let it finish in the background. Other requests, such as an engine's request to
            // become the writer, must not outlive the call.
            if matches!(request, Request::Renew { .. } | Request::Heartbeat { .. }) {
                overdue.finish_later();
            }
            answer
        })
    }

    async fn ask_leader(&self, request: &dyn Encode, overdue: &mut TimedOutAttempts) -> Result<Reply> {
        let deadline = Instant::now() + self.deadline;
        let mut pause = PAUSE.0;
        let mut redirects = 0;
        loop {
            let addr = self.pool.target()?;
            let limit = deadline.min(Instant::now() + self.attempt);
            let reason = match self.pool.attempt(addr, request, limit, overdue).await {
                Attempt::Answered(Err(MetaError::NotLeader { leader })) => {
                    self.pool.record_leader_hint(addr, leader);
                    redirects += 1;
                    // Follow a leader hint immediately, but back off on every third redirect in case two members point at each
                    // other.
                    if leader.is_some() && redirects % 3 != 0 {
                        continue;
                    }
                    format!("{addr} is not the leader, and no leader is known")
                }
                Attempt::Answered(Err(MetaError::Unavailable { reason })) => {
                    self.pool.record_leader_hint(addr, None);
                    format!("{addr}: {reason}")
                }
                Attempt::Answered(answer) => return answer,
                Attempt::Failed(reason) => {
                    self.pool.record_leader_hint(addr, None);
                    format!("{addr}: {reason}")
                }
            };
            if Instant::now() + pause >= deadline {
                return Err(MetaError::unavailable(format!(
                    "no answer within {} ms; last attempt: {reason}",
                    self.deadline.as_millis()
                )));
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(PAUSE.1);
        }
    }
}

fn expect_volume(reply: Reply) -> Result<VolumeInfo> {
    match reply {
        Reply::Volume(volume) => Ok(volume),
        other => Err(unexpected(&other)),
    }
}

fn unexpected(reply: &Reply) -> MetaError {
    MetaError::refused(format!("unexpected reply from the metadata service: {reply:?}"))
}
