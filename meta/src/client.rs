//! [`MetaClient`]: what the other rooms call. Finds the leader, follows it when it moves, and gives up at a deadline.
//!
//! Every call may be repeated without harm, so the client repeats one whose outcome it does not know (a broken
//! connection, [`MetaError::Unavailable`]) until [`CALL_DEADLINE`]. Errors about which the caller must decide
//! ([`MetaError::LeaseHeld`], [`MetaError::NotEnoughNodes`], [`MetaError::Fenced`] ...) come back at once.
//!
//! Calls run side by side: each takes an idle connection to the leader or opens one, so a heartbeat never waits behind
//! a slow creation.

mod audit;
mod branches;
mod growth;
mod leaving;
mod members;
mod pool;
mod promotion;
mod regions;
mod room;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use sextant_node::BoxFuture;
use sextant_redo::{
    AzId, ClusterId, Feature, Geometry, Level, MembershipEpoch, NodeId, PgId, Segments, VolumeEpoch, VolumeId,
};
use tokio::time::Instant;

use crate::api::{Hello, Reply, Request, StateCopy};
use crate::process::process_id;
use crate::{ClusterView, Event, Grant, MetaError, Renewal, Result, VolumeInfo};
use pool::{Attempt, Overdue, Pool, Registered};

/// How long a call tries before it gives up with [`MetaError::Unavailable`]: several elections of a healthy group.
pub const CALL_DEADLINE: Duration = Duration::from_secs(10);
/// How long one attempt at one member may take, where nothing else is said.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// First and longest pause between attempts.
const PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(250));

/// A client of the metadata group. Cheap to clone; clones share connections and the known leader.
#[derive(Clone, Debug)]
pub struct MetaClient {
    pool: Arc<Pool>,
    deadline: Duration,
    attempt: Duration,
    /// For whom it speaks.
    operator: Option<Arc<str>>,
}

impl MetaClient {
    /// A client of the group with these members; one address is enough, all are better. Connects when first used.
    #[must_use]
    pub fn new(addrs: Vec<SocketAddr>) -> MetaClient {
        MetaClient {
            pool: Arc::new(Pool::new(addrs)),
            deadline: CALL_DEADLINE,
            attempt: ATTEMPT_TIMEOUT,
            operator: None,
        }
    }

    /// A client of the same group with connections of its own. A connection is served by the runtime that opened it, so a thread
    /// that must not wait for other threads needs one.
    #[must_use]
    pub fn detached(&self) -> MetaClient {
        MetaClient { pool: Arc::new(self.pool.detached()), ..self.clone() }
    }

    /// The same client with another limit for each call.
    #[must_use]
    pub fn with_deadline(&self, deadline: Duration) -> MetaClient {
        MetaClient { deadline, ..self.clone() }
    }

    /// The same client, which gives each member so long to answer before it asks another one.
    #[must_use]
    pub fn with_attempts_of(&self, attempt: Duration) -> MetaClient {
        MetaClient { attempt, ..self.clone() }
    }

    /// Everything the group knows. Linearizable.
    pub async fn cluster(&self) -> Result<ClusterView> {
        match self.call(&Request::Cluster).await? {
            Reply::Cluster(view) => {
                self.note_level(view.level);
                Ok(view)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// What happened in the cluster, the oldest first, as far as the group remembers. [`MetaError::NotKnownYet`] from a leader
    /// whose build keeps no history.
    pub async fn events(&self) -> Result<Vec<Event>> {
        match self.call(&Request::Events).await? {
            Reply::Events(events) => Ok(events),
            other => Err(unexpected(&other)),
        }
    }

    /// Takes `feature` into use for the whole cluster: once this has succeeded, any process may store it and send it to any
    /// other, for good, and builds that do not know it are refused. [`MetaError::NotKnownYet`] names a process whose build does
    /// not know it or that is silent; until then, go on without.
    pub async fn adopt(&self, feature: Feature) -> Result<()> {
        if self.knows(feature) {
            return Ok(());
        }
        match self.call(&Request::Adopt { level: feature.level() }).await? {
            Reply::Level(level) => {
                self.note_level(level);
                Ok(())
            }
            other => Err(unexpected(&other)),
        }
    }

    /// The cluster's level, as [`MetaClient::adopt`] and [`MetaClient::cluster`] heard it last. It only grows.
    #[must_use]
    pub fn cluster_level(&self) -> Level {
        Level(self.pool.cluster_level.load(Ordering::Relaxed))
    }

    /// Whether `feature` is in use: see [`MetaClient::adopt`].
    #[must_use]
    pub fn knows(&self, feature: Feature) -> bool {
        self.cluster_level().knows(feature)
    }

    fn note_level(&self, level: Level) {
        self.pool.cluster_level.fetch_max(level.0, Ordering::Relaxed);
    }

    /// Registers a storage node, or updates the addresses of a known one. The uuid is the identity: asking again gives
    /// the same id. [`MetaError::WrongCluster`] when `cluster` names another one; [`MetaError::Refused`] when a known
    /// node says it has moved to another zone.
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

    /// Says that a storage node lives; to be sent about twice a second. [`MetaError::UnknownNode`]: register again.
    /// [`MetaError::Refused`]: another process serves as this node now, or the build is too old for the cluster; stop.
    pub async fn heartbeat(&self, node: NodeId) -> Result<()> {
        let process = self.registered().get(&node).map(|ours| (process_id(), ours.addr));
        match self.call(&Request::Heartbeat { node, process }).await? {
            Reply::Done => Ok(()),
            Reply::Heard { rival } => {
                self.note_rival(node, rival);
                self.tell_room(node).await;
                Ok(())
            }
            other => Err(unexpected(&other)),
        }
    }

    fn note_rival(&self, node: NodeId, rival: Option<SocketAddr>) {
        let mut registered = self.registered();
        let Some(ours) = registered.get_mut(&node) else { return };
        if let Some(rival) = rival.filter(|rival| ours.rival != Some(*rival)) {
            tracing::warn!(%node, %rival, "another process has a copy of this storage node's data folder and wanted its place; it \
                was refused. Stop it, or give it an empty folder");
        }
        ours.rival = rival;
    }

    fn registered(&self) -> MutexGuard<'_, BTreeMap<NodeId, Registered>> {
        self.pool.registered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a volume with its first protection group on six living nodes, two in each zone; the volume of that name
    /// when there is one already (whatever its geometry and segments). [`MetaError::NotEnoughNodes`] until six nodes live.
    pub async fn create_volume(
        &self,
        name: &str,
        geometry: Geometry,
        segments: Segments,
    ) -> Result<VolumeInfo> {
        let request = Request::CreateVolume { name: name.to_owned(), geometry, segments };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// The same on storage nodes that encrypt their disks, where all later copies will lie, too. [`MetaError::Refused`] when there is
    /// a volume of that name that is not encrypted; [`MetaError::NotKnownYet`] while an older build is part of the cluster.
    pub async fn create_encrypted_volume(
        &self,
        name: &str,
        geometry: Geometry,
        segments: Segments,
    ) -> Result<VolumeInfo> {
        let request = Request::CreateEncrypted { name: name.to_owned(), geometry, segments };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// Keeps a volume on storage nodes that encrypt from now on. [`MetaError::Refused`] names those that do not and have copies.
    pub async fn encrypt_volume(&self, volume: VolumeId) -> Result<VolumeInfo> {
        self.volume_reply(&Request::EncryptVolume { volume }).await
    }

    /// Says that a storage node encrypts all that it writes. [`MetaError::NotKnownYet`] while an older build is part of the cluster:
    /// then it counts as one that does not.
    pub async fn node_encrypts(&self, node: NodeId) -> Result<()> {
        self.done(&Request::NodeEncrypts { node }).await
    }

    /// The volume as it is now. Linearizable.
    pub async fn volume(&self, name: &str) -> Result<VolumeInfo> {
        let request = Request::Volume { name: name.to_owned() };
        self.volume_reply(&request).await.map(|volume| self.named(volume))
    }

    /// Notes by which name a volume was found.
    fn named(&self, volume: VolumeInfo) -> VolumeInfo {
        self.pool.names().insert(volume.id, volume.name.clone());
        volume
    }

    /// Takes a grant, unless the volume has exchanged names since it was found by its own: then another one is wanted.
    async fn accept(&self, instance: &str, grant: Grant) -> Result<Grant> {
        let (id, now) = (grant.volume.id, &grant.volume.name);
        let Some(name) = self.pool.names().get(&id).filter(|name| *name != now).cloned() else {
            return Ok(grant);
        };
        if let Err(error) = self.release(id, instance, grant.epoch).await {
            tracing::debug!(volume = %id, %error, "the lease of a volume that is not wanted lapses by itself");
        }
        Err(MetaError::refused(format!("the name \"{name}\" has gone to another volume; look it up again")))
    }

    /// Asks for the right to write: the next volume epoch, durable before the answer. [`MetaError::LeaseHeld`] while
    /// another instance's lease runs. The instance that holds the lease gets a newer epoch too, so an engine that was
    /// killed and restarted under its name waits for nothing, and a repeated call supersedes the first. [`MetaError::Refused`] when this
    /// client has found the volume by a name that is another volume's by now.
    pub async fn acquire_writer(
        &self,
        volume: VolumeId,
        instance: &str,
        advertise: &str,
        http: &str,
    ) -> Result<Grant> {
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

    /// Renews the lease to its full length. [`MetaError::Fenced`] when the epoch is over: the writer must stop.
    pub async fn renew(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<Renewal> {
        let request = Request::Renew { volume, instance: instance.to_owned(), epoch };
        match self.call(&request).await? {
            Reply::Renewed { lease_ms, successor } => Ok(Renewal { lease_ms, successor }),
            other => Err(unexpected(&other)),
        }
    }

    /// Gives the lease back, so that the next writer waits for nothing. [`MetaError::Fenced`] when the epoch is over.
    pub async fn release(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<()> {
        let request = Request::Release { volume, instance: instance.to_owned(), epoch, successor: None };
        self.done(&request).await
    }

    /// Drops a volume for good: no writer opens it any more, and the storage nodes free its space, each when it next asks. A
    /// volume that was dropped already is answered the same. [`MetaError::LeaseHeld`] while an instance's lease runs: stop
    /// that one first.
    pub async fn drop_volume(&self, volume: VolumeId) -> Result<()> {
        match self.verb(Request::DropVolume { volume }).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    /// Which of these volumes of the caller's cluster were dropped. One that is not among the answers may exist, or may be
    /// unknown. [`MetaError::WrongCluster`] when another cluster's group is asked, which would say nothing about them.
    pub async fn dropped(&self, cluster: ClusterId, volumes: &[VolumeId]) -> Result<Vec<VolumeId>> {
        match self.call(&Request::Dropped { cluster, volumes: volumes.to_vec() }).await? {
            Reply::Dropped(volumes) => Ok(volumes),
            other => Err(unexpected(&other)),
        }
    }

    /// Says that `node`, which left `pg`, has no copy of it any more, so that it can be chosen again under another writer.
    /// [`MetaError::StaleMembership`] when the group is no longer at `membership`.
    pub async fn copy_gone(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        node: NodeId,
    ) -> Result<()> {
        self.done(&Request::CopyGone { volume, pg, membership, node }).await
    }

    /// Adds protection group `pg`, the next one, and raises the geometry epoch; the volume as it is when the group is
    /// there already. Takes living nodes first; with a zone down, registered ones too, as long as a write quorum (four)
    /// lives. [`MetaError::Fenced`] when the epoch is over.
    pub async fn add_pg(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId) -> Result<VolumeInfo> {
        self.volume_reply(&Request::AddPg { volume, epoch, pg }).await
    }

    /// Records that the segments of `pg` on `nodes`, made under `membership`, exist. [`MetaError::Fenced`] when the epoch is
    /// over, [`MetaError::StaleMembership`] when a node became a member since, again: then it is another copy.
    pub async fn mark_created(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        (pg, membership): (PgId, MembershipEpoch),
        nodes: &[NodeId],
    ) -> Result<VolumeInfo> {
        let request = Request::MarkCreated { volume, epoch, pg, membership, nodes: nodes.to_vec() };
        self.volume_reply(&request).await
    }

    /// Confirms that the writer knows the members of `pg` under `membership`, so that nodes that left before may be chosen again
    /// while it writes. [`MetaError::StaleMembership`] when the group has others since, [`MetaError::NotKnownYet`] while an older
    /// build is part of the cluster: then they may return under the next writer.
    pub async fn members_known(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        membership: MembershipEpoch,
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::MembersKnown { volume, epoch, pg, membership }).await
    }

    /// Who would succeed member `old` of `pg`, were its replacement begun now. Changes nothing.
    pub async fn successor(&self, volume: VolumeId, pg: PgId, old: NodeId) -> Result<NodeId> {
        match self.call(&Request::Successor { volume, pg, old }).await? {
            Reply::Successor { new } => Ok(new),
            other => Err(unexpected(&other)),
        }
    }

    /// Begins to replace member `old` of `pg` by a living node of its zone; the volume as it is when that is under way
    /// already. From the answer on writes need both quorums; the writer creates the successor's segment and brings it up
    /// to date. [`MetaError::StaleMembership`] when the group is no longer at `membership`,
    /// [`MetaError::NotEnoughNodes`] when no node can succeed.
    pub async fn begin_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        old: NodeId,
    ) -> Result<VolumeInfo> {
        volume_in(self.verb(Request::BeginReplacement { volume, pg, membership, old }).await?)
    }

    /// Records that successor `new` has all log that its group made durable. The writer's to say:
    /// [`MetaError::Fenced`] when the epoch is over.
    pub async fn mark_hydrated(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        pg: PgId,
        new: NodeId,
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::MarkHydrated { volume, epoch, pg, new }).await
    }

    /// Finishes a replacement whose successor is hydrated: `old` is no member any more.
    /// [`MetaError::StaleMembership`] when the group is no longer at `membership`.
    pub async fn finish_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> Result<VolumeInfo> {
        self.volume_reply(&Request::FinishReplacement { volume, pg, membership, old, new }).await
    }

    /// Undoes a replacement that is not finished: `new` is no member any more.
    /// [`MetaError::StaleMembership`] when the group is no longer at `membership`.
    pub async fn revert_replacement(
        &self,
        volume: VolumeId,
        pg: PgId,
        membership: MembershipEpoch,
        (old, new): (NodeId, NodeId),
    ) -> Result<VolumeInfo> {
        volume_in(self.verb(Request::RevertReplacement { volume, pg, membership, old, new }).await?)
    }

    /// Puts a metadata member's data folder on record.
    pub(crate) async fn join_member(&self, id: u64, uuid: &str) -> Result<()> {
        let request = Request::JoinMember { id, uuid: uuid.to_owned() };
        self.done(&request).await
    }

    /// How the member at `addr` sees its group, whether it leads or not; one attempt.
    pub async fn member(&self, addr: SocketAddr) -> Result<Hello> {
        self.hello(addr, 0).await
    }

    /// What the member at `addr` knows about its group, asked by member `from`; one attempt.
    pub(crate) async fn hello(&self, addr: SocketAddr, from: u64) -> Result<Hello> {
        match self.ask(addr, &Request::Hello { from }).await? {
            Reply::Hello(hello) => Ok(hello),
            other => Err(unexpected(&other)),
        }
    }

    /// The state of the member at `addr`; one attempt.
    pub(crate) async fn state(&self, addr: SocketAddr) -> Result<StateCopy> {
        match self.ask(addr, &Request::State).await? {
            Reply::State(copy) => Ok(copy),
            other => Err(unexpected(&other)),
        }
    }

    /// One attempt at one member, whether it leads or not.
    async fn ask(&self, addr: SocketAddr, request: &Request) -> Result<Reply> {
        match self
            .pool
            .attempt(addr, request, Instant::now() + ATTEMPT_TIMEOUT, &mut Overdue::default())
            .await
        {
            Attempt::Answered(answer) => answer,
            Attempt::Failed(reason) => Err(MetaError::unavailable(format!("{addr}: {reason}"))),
        }
    }

    async fn done(&self, request: &Request) -> Result<()> {
        match self.call(request).await? {
            Reply::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    async fn volume_reply(&self, request: &Request) -> Result<VolumeInfo> {
        volume_in(self.call(request).await?)
    }

    /// Asks the leader, wherever it is, until it answers or the deadline passes.
    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let mut overdue = Overdue::default();
            let answer = self.ask_leader(request, &mut overdue).await;
            // A late renewal does no harm. Other requests, such as a candidate's, must end with their call.
            if matches!(request, Request::Renew { .. }) {
                overdue.finish_later();
            }
            answer
        })
    }

    async fn ask_leader(&self, request: &Request, overdue: &mut Overdue) -> Result<Reply> {
        let deadline = Instant::now() + self.deadline;
        let mut pause = PAUSE.0;
        let mut redirects = 0;
        loop {
            let addr = self.pool.target()?;
            let limit = deadline.min(Instant::now() + self.attempt);
            let reason = match self.pool.attempt(addr, request, limit, overdue).await {
                Attempt::Answered(Err(MetaError::NotLeader { leader })) => {
                    self.pool.follow(addr, leader);
                    redirects += 1;
                    // A fresh hint is worth an attempt at once; two members that point at each other are not.
                    if leader.is_some() && redirects % 3 != 0 {
                        continue;
                    }
                    format!("{addr} does not lead, and no leader is known")
                }
                Attempt::Answered(Err(MetaError::Unavailable { reason })) => {
                    self.pool.follow(addr, None);
                    format!("{addr}: {reason}")
                }
                Attempt::Answered(answer) => return answer,
                Attempt::Failed(reason) => {
                    self.pool.follow(addr, None);
                    format!("{addr}: {reason}")
                }
            };
            if Instant::now() + pause >= deadline {
                return Err(MetaError::unavailable(format!(
                    "no answer within {} ms, last from {reason}",
                    self.deadline.as_millis()
                )));
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(PAUSE.1);
        }
    }
}

fn volume_in(reply: Reply) -> Result<VolumeInfo> {
    match reply {
        Reply::Volume(volume) => Ok(volume),
        other => Err(unexpected(&other)),
    }
}

fn unexpected(reply: &Reply) -> MetaError {
    MetaError::refused(format!("the metadata service gave another answer than was asked for: {reply:?}"))
}
