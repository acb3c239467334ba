//! The interface through which the rest of the crate uses this member's Raft instance.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{
    ClientWriteError, ForwardToLeader, InitializeError, LinearizableReadError, RaftError,
};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use openraft::{BasicNode, Config, Instant as _, RaftMetrics, ReadPolicy, ServerState, SnapshotPolicy};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sextant_node::tick;
use sextant_redo::FeatureLevel;

use super::acknowledgements::Acknowledgements;
use super::directory::Directory;
use super::levels::PeerLevels;
use super::network::Network;
use super::rollback::RollbackGuard;
use super::wire::{APPEND, Envelope, PRE_VOTE, Refusal, SNAPSHOT, SnapshotEnd, TRANSFER, VOTE};
use super::{Proposal, Raft, Store, Types};
use crate::lease::MonotonicTime;
use crate::metrics::METRICS;
use crate::overload::{PROBE, SchedulingDelay};
use crate::state::{Applied, Command, MetaState};
use crate::{MetaError, Result};

/// The number of ticks of [`Group::run_timers`] between the leader's heartbeats, which gives one heartbeat every 100 ms.
const HEARTBEAT_PROBES: u32 = 2;
/// The only member of a group lets this many ticks pass at once.
const LONE_PROBES: u32 = 10;
/// The timeout for a heartbeat's reply, in milliseconds. openraft derives it from its heartbeat interval, so that interval is set
/// to this value and [`Group::run_timers`] sends more frequent heartbeats.
const HEARTBEAT_LIMIT_MS: u64 = 500;
/// The minimum election timeout: six heartbeats, so that a loaded machine does not cause spurious elections.
const ELECTION_MS_MIN: u64 = 600;
/// The maximum election timeout.
const ELECTION_MS_MAX: u64 = 1200;
/// The number of log entries between snapshots.
pub(super) const SNAPSHOT_EVERY: u64 = 1000;
/// The number of log entries retained before a snapshot, for members that lag slightly.
const KEEP_BEHIND: u64 = 200;
/// The maximum number of entries per AppendEntries. Given [`COMMAND_MAX`] and the limit on the number of storage nodes, such a
/// request fits in a frame.
const APPEND_MAX: u64 = 32;
/// The timeout for committing a command or confirming a read.
pub(super) const WAIT: Duration = Duration::from_millis(2500);
/// How long after its last contact with a quorum the leader still counts as confirmed. Only a confirmed
/// leader decides which processes are down.
const QUORUM_FRESH: Duration = Duration::from_millis(ELECTION_MS_MAX);

/// The maximum size in bytes of a client request, since most of a request may go into one log entry.
pub(crate) const COMMAND_MAX: usize = 64 << 10;

/// This member's view of who the Raft leader is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leadership {
    /// The leader's id, if known.
    pub(crate) leader: Option<u64>,
    /// Whether this member believes that it is the leader.
    pub(crate) leads: bool,
    /// Whether a quorum has recently confirmed this member's leadership.
    pub(crate) confirmed: bool,
    /// The current Raft term.
    pub(crate) term: u64,
    /// The index of the last log entry that this member has applied.
    pub(crate) applied: u64,
    /// This member's Raft role, such as "leader" or "follower".
    pub(crate) role: &'static str,
}

/// A handle to this member's running Raft instance. Clones share state.
#[derive(Clone)]
pub(crate) struct Group {
    pub(super) id: u64,
    pub(super) directory: Directory,
    pub(super) store: Store,
    pub(super) guard: Arc<RollbackGuard>,
    levels: PeerLevels,
    acknowledgements: Acknowledgements,
    scheduling: Arc<Mutex<SchedulingDelay>>,
    pub(super) raft: Raft,
}

impl Group {
    /// Starts Raft on an open store.
    pub(crate) async fn start(id: u64, peers: BTreeMap<u64, SocketAddr>, store: Store) -> Result<Group> {
        let directory = Directory { configured: Arc::new(peers), machine: store.machine.clone() };
        let config = config().validate().map_err(MetaError::fatal)?;
        let (levels, acknowledgements) = (PeerLevels::default(), Acknowledgements::default());
        let network = Network {
            id,
            directory: directory.clone(),
            levels: levels.clone(),
            acknowledgements: acknowledgements.clone(),
            idle: Arc::default(),
            disk: store.disk.health.clone(),
        };
        let raft = Raft::new(id, Arc::new(config), network, store.log.clone(), store.machine.clone())
            .await
            .map_err(MetaError::fatal)?;
        Ok(Group {
            id,
            directory,
            store,
            guard: Arc::default(),
            levels,
            acknowledgements,
            scheduling: Arc::default(),
            raft,
        })
    }

    /// Locks and returns the measurements of how late this process's timers fire, which indicates overload.
    pub(crate) fn scheduling(&self) -> MutexGuard<'_, SchedulingDelay> {
        self.scheduling.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs forever: measures how late this process's timers fire, postpones elections while they are late, and sends heartbeats
    /// while this member is the leader.
    pub(crate) async fn run_timers(&self, now: impl Fn() -> MonotonicTime) {
        let mut probes = 0_u32;
        loop {
            // The only member sends no heartbeats, and need not wait for another member's election.
            let is_alone = self.read_metrics(|metrics| {
                let members = &metrics.membership_config;
                members.nodes().count() == 1 && members.voter_ids().eq([metrics.id])
            });
            let leadership = self.leadership();
            let last_index = self.read_metrics(|metrics| metrics.last_log_index);
            if is_alone && leadership.role == "follower" && self.is_electable(last_index) {
                // `stopped` reports it if Raft has shut down.
                let _ = self.raft.trigger().elect(false).await;
            }
            let pause =
                if is_alone && leadership.leads { tick::until_next(PROBE * LONE_PROBES) } else { PROBE };
            let due = now() + pause;
            tokio::time::sleep(pause).await;
            let may_stand = {
                let (mut scheduling, now) = (self.scheduling(), now());
                scheduling.record_probe(now.saturating_sub(due), now);
                scheduling.may_start_election()
            };
            let last_index = self.read_metrics(|metrics| metrics.last_log_index);
            self.raft.runtime_config().elect(may_stand && self.is_electable(last_index));
            probes = probes.wrapping_add(1);
            if !is_alone && probes.is_multiple_of(HEARTBEAT_PROBES) && self.leadership().leads {
                // Ignore the error: `stopped` reports it if Raft has shut down.
                let _ = self.raft.trigger().heartbeat().await;
            }
        }
    }

    /// Initializes the Raft group with all configured members, unless this member already has Raft state.
    pub(crate) async fn initialize(&self) -> Result<()> {
        let members: BTreeMap<u64, BasicNode> =
            self.directory.configured.iter().map(|(id, addr)| (*id, BasicNode::new(addr))).collect();
        match self.raft.initialize(members).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(error) => Err(MetaError::fatal(error)),
        }
    }

    /// Proposes `command`, and returns its result once a quorum has stored it durably and this member has applied it.
    pub(crate) async fn propose(&self, command: impl Into<Proposal>) -> Result<Applied> {
        let command: Proposal = command.into();
        if let Err(behind) = self.check_known(&command) {
            // Only the leader knows every member's feature level, so a follower redirects the caller.
            let now = self.leadership();
            return Err(if now.leads { behind } else { self.led_by(now.leader, None) });
        }
        if let Proposal::Command(command) = &command {
            self.await_witnesses(command).await?;
        }
        let began = Instant::now();
        let (outcome, label) = match tokio::time::timeout(WAIT, self.raft.client_write(command)).await {
            Ok(Ok(written)) => {
                let label = if written.data.0.is_ok() { "applied" } else { "refused" };
                (written.data.0, label)
            }
            Ok(Err(error)) => (Err(self.write_error(error)), "failed"),
            Err(_) => {
                (Err(MetaError::unavailable("no quorum of the metadata group answered in time")), "failed")
            }
        };
        METRICS.proposals.with_label_values(&[label]).inc();
        if label != "failed" {
            METRICS.proposal_seconds.observe(began.elapsed().as_secs_f64());
        }
        outcome
    }

    /// Rejects a command that some member's build could not parse, so that it never enters the log.
    fn check_known(&self, proposal: &Proposal) -> Result<()> {
        let level = proposal.required_level();
        let (used, by_members) =
            self.store.read(|state| (state.level, state.required_member_feature_level()));
        let known = match proposal {
            _ if level <= used => Ok(()),
            // A new cluster places its first volume before it has a level.
            Proposal::Command(Command::RaiseLevel { .. } | Command::NodeHost { .. })
                if self.may_start_at(level) =>
            {
                Ok(())
            }
            // Only metadata members read this command, so only their feature levels matter.
            Proposal::Command(command) if command.is_metadata_internal() && level <= by_members => Ok(()),
            Proposal::Command(command)
                if command.is_metadata_internal() || matches!(command, Command::RaiseLevel { .. }) =>
            {
                self.others_know(level, command.level_exempt_member())
            }
            _ => Err(format!("the cluster is still at feature level {used}")),
        };
        known.map_err(|who| MetaError::NotKnownYet { level, who })
    }

    /// Whether the cluster is new, and no member is known to run a build below `level`.
    pub(crate) fn may_start_at(&self, level: FeatureLevel) -> bool {
        level <= FeatureLevel::CURRENT
            && !self.levels.has_older(level)
            && self.store.read(|state| state.is_new_cluster())
    }

    /// Checks that every member has recently reported support for `level`. The error names a member that has not, and why.
    pub(crate) fn check_members_support(&self, level: FeatureLevel) -> Result<(), String> {
        self.others_know(level, None)
    }

    /// Like `check_members_support`, but ignores the member `excused`. If that member returns with an older build, nothing is sent to it.
    fn others_know(&self, level: FeatureLevel, excused: Option<u64>) -> Result<(), String> {
        if FeatureLevel::CURRENT < level {
            return Err(format!(
                "metadata member {} runs a build that supports only feature level {}",
                self.id,
                FeatureLevel::CURRENT
            ));
        }
        let metrics = self.metrics();
        let others = metrics
            .membership_config
            .nodes()
            .map(|(id, _)| *id)
            .filter(|id| *id != self.id && Some(*id) != excused);
        let mut behind = others.filter_map(|id| Some((id, self.levels.unsupported_reason(id, level)?)));
        behind.next().map_or(Ok(()), |(id, why)| Err(format!("metadata member {id} {why}")))
    }

    /// Returns the time since `member` last acknowledged this member's log, or `Duration::MAX` if it never did.
    /// Every count of voters rests on this.
    pub(crate) fn silence(&self, member: u64) -> Duration {
        if member == self.id { Duration::ZERO } else { self.acknowledgements.silence(member) }
    }

    /// Performs a ReadIndex barrier and returns the term. On return, this member was the leader of that term at some moment after
    /// the call, and its state includes everything committed before the call.
    pub(crate) async fn read_barrier(&self) -> Result<u64> {
        let began = Instant::now();
        let barrier = async {
            let linearizer = self
                .raft
                .get_read_linearizer(ReadPolicy::ReadIndex)
                .await
                .map_err(|error| self.read_error(error))?;
            let term = linearizer.read_log_id().committed_leader_id().term;
            linearizer.await_ready(&self.raft).await.map_err(MetaError::unavailable)?;
            Ok(term)
        };
        let term = tokio::time::timeout(WAIT, barrier).await.map_err(|_| {
            MetaError::unavailable("no quorum of the metadata group confirmed the leader in time")
        })??;
        METRICS.read_index_seconds.observe(began.elapsed().as_secs_f64());
        Ok(term)
    }

    /// Returns this member's view of who the leader is.
    pub(crate) fn leadership(&self) -> Leadership {
        self.read_metrics(|metrics| leadership(self.id, metrics))
    }

    /// Waits until the leader or the term may have changed.
    pub(crate) async fn changed(&self) {
        let mut watch = self.raft.metrics();
        let before = self.leadership();
        let key = |now: &Leadership| (now.leader, now.leads, now.term);
        while watch.changed().await.is_ok() {
            if key(&self.leadership()) != key(&before) {
                return;
            }
        }
        // Raft has shut down; `stopped` reports the reason.
        std::future::pending().await
    }

    /// Waits until this member cannot continue, because its disk failed or Raft stopped, and returns the error.
    pub(crate) async fn stopped(&self) -> MetaError {
        let mut failed = self.store.disk.failed();
        let mut watch = self.raft.metrics();
        loop {
            if let Some(reason) = failed.borrow_and_update().clone() {
                return MetaError::fatal(format!(
                    "a write to the metadata file failed: {reason}. Committed changes are safe on the other members; \
                     check the disk, then start this member again"
                ));
            }
            if let Err(fatal) = self.read_metrics(|metrics| metrics.running_state.clone()) {
                return MetaError::fatal(format!("Raft stopped: {fatal}"));
            }
            tokio::select! {
                () = self.guard.superseded.notified() => return super::superseded(),
                changed = failed.changed() => if changed.is_err() { return MetaError::fatal("the disk I/O thread has exited") },
                changed = watch.changed() => if changed.is_err() { return MetaError::fatal("Raft stopped") },
            }
        }
    }

    pub(crate) async fn shutdown(&self) {
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "Raft did not shut down cleanly");
        }
    }

    /// Handles a Raft RPC from a peer at feature `level`, and returns the reply's payload. `bulk` holds the snapshot parts that
    /// preceded the RPC.
    pub(crate) async fn handle_rpc(
        &self,
        kind: u8,
        level: FeatureLevel,
        payload: &[u8],
        bulk: Vec<u8>,
    ) -> Vec<u8> {
        let used = self.store.read(MetaState::required_member_feature_level);
        if level < used {
            // Report this as `Malformed`, the only `Refusal` with a message text that older builds can also
            // parse and log.
            return reply::<()>(Err(Refusal::Malformed(too_old(level, used))));
        }
        match kind {
            APPEND => self.serve(payload, |rpc| self.append(rpc)).await,
            VOTE => self.serve(payload, |rpc| self.vote(rpc, false)).await,
            PRE_VOTE => self.serve(payload, |rpc| self.vote(rpc, true)).await,
            TRANSFER => self.serve(payload, |rpc| self.raft.handle_transfer_leader(rpc)).await,
            SNAPSHOT => self.serve(payload, |end| self.install(end, bulk)).await,
            other => reply::<()>(Err(Refusal::Malformed(format!("kind {other}")))),
        }
    }

    async fn serve<Q, A, E, F>(&self, payload: &[u8], answer: impl FnOnce(Q) -> F) -> Vec<u8>
    where
        Q: DeserializeOwned,
        A: Serialize,
        E: std::fmt::Display,
        F: Future<Output = Result<A, E>>,
    {
        let envelope: Envelope<Q> = match serde_json::from_slice(payload) {
            Ok(envelope) => envelope,
            Err(error) => return reply::<A>(Err(Refusal::Malformed(error.to_string()))),
        };
        if let Err(refusal) = self.check(&envelope) {
            return reply::<A>(Err(refusal));
        }
        reply(answer(envelope.body).await.map_err(|error| Refusal::Stopped(error.to_string())))
    }

    fn check<Q>(&self, envelope: &Envelope<Q>) -> Result<(), Refusal> {
        if envelope.to != self.id {
            return Err(Refusal::WrongMember { ours: self.id, meant: envelope.to });
        }
        match (self.store.read(|state| state.cluster), envelope.cluster) {
            (Some(ours), Some(theirs)) if ours != theirs => Err(Refusal::WrongCluster { ours, theirs }),
            _ => self.check_generation(envelope.generation),
        }
    }

    async fn append(
        &self,
        rpc: AppendEntriesRequest<Types>,
    ) -> Result<AppendEntriesResponse<Types>, RaftError<Types>> {
        let answer = self.raft.append_entries(rpc).await?;
        if !matches!(answer, AppendEntriesResponse::HigherVote(_)) {
            self.scheduling().leader_heard();
        }
        Ok(answer)
    }

    async fn install(
        &self,
        end: SnapshotEnd,
        bulk: Vec<u8>,
    ) -> Result<openraft::raft::SnapshotResponse<Types>, String> {
        if bulk.len() != end.bytes {
            return Err(format!("expected a snapshot of {} bytes, but received {}", end.bytes, bulk.len()));
        }
        // Validate the snapshot before Raft sees it, so that an unreadable snapshot never becomes this member's state.
        serde_json::from_slice::<crate::state::MetaState>(&bulk).map_err(|error| error.to_string())?;
        let snapshot =
            openraft::type_config::alias::SnapshotOf::<Types, Vec<u8>> { meta: end.meta, snapshot: bulk };
        self.raft.install_full_snapshot(end.vote, snapshot).await.map_err(|error| error.to_string())
    }

    pub(super) fn metrics(&self) -> RaftMetrics<Types> {
        self.read_metrics(RaftMetrics::clone)
    }

    /// Reads Raft's metrics without a copy. `read` must be short, because it blocks Raft.
    fn read_metrics<T>(&self, read: impl FnOnce(&RaftMetrics<Types>) -> T) -> T {
        let watch = self.raft.metrics();
        let metrics = watch.borrow_watched();
        read(&metrics)
    }

    pub(super) fn write_error(&self, error: RaftError<Types, ClientWriteError<Types>>) -> MetaError {
        match error {
            RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => self.not_leader(&forward),
            other => MetaError::unavailable(other),
        }
    }

    fn read_error(&self, error: RaftError<Types, LinearizableReadError<Types>>) -> MetaError {
        match error {
            RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)) => self.not_leader(&forward),
            other => MetaError::unavailable(other),
        }
    }

    fn not_leader(&self, forward: &ForwardToLeader<Types>) -> MetaError {
        self.led_by(forward.leader_id, forward.leader_node.as_ref().map(|node| node.addr.as_str()))
    }

    /// Returns the error that redirects a request to the leader.
    pub(super) fn led_by(&self, leader: Option<u64>, noted: Option<&str>) -> MetaError {
        let addresses = leader.map(|id| self.directory.addresses(id, noted));
        MetaError::NotLeader { leader: addresses.and_then(|addresses| addresses.first().copied()) }
    }
}

/// Returns the error text for a member whose feature `level` is below the level `used` by the group.
pub(super) fn too_old(level: FeatureLevel, used: FeatureLevel) -> String {
    format!(
        "the metadata group uses feature level {used}, but that member's build supports only feature level {level}: start it with a newer build"
    )
}

/// Returns the reply to any RPC that arrives before this member has started Raft.
pub(crate) fn starting_reply() -> Vec<u8> {
    reply::<()>(Err(Refusal::Starting))
}

fn reply<A: Serialize>(answer: Result<A, Refusal>) -> Vec<u8> {
    // Serialization cannot fail for these plain types with string keys. At worst the reply is empty, which no peer accepts.
    serde_json::to_vec(&answer).unwrap_or_default()
}

fn leadership(id: u64, metrics: &RaftMetrics<Types>) -> Leadership {
    let leads = metrics.state == ServerState::Leader && metrics.current_leader == Some(id);
    // A sole voter is its own quorum, and never receives an acknowledgement from a peer.
    let alone = || metrics.membership_config.voter_ids().eq([id]);
    let heard = || metrics.last_quorum_acked.is_some_and(|at| at.elapsed() < QUORUM_FRESH);
    Leadership {
        leader: metrics.current_leader,
        leads,
        confirmed: leads && (heard() || alone()),
        term: metrics.current_term,
        applied: metrics.last_applied.map_or(0, |id| id.index),
        role: match metrics.state {
            ServerState::Learner => "learner",
            ServerState::Follower => "follower",
            ServerState::Candidate => "candidate",
            ServerState::Leader => "leader",
            ServerState::Shutdown => "stopped",
        },
    }
}

fn config() -> Config {
    Config {
        cluster_name: "sextant-meta".to_owned(),
        heartbeat_interval: HEARTBEAT_LIMIT_MS,
        election_timeout_min: ELECTION_MS_MIN,
        election_timeout_max: ELECTION_MS_MAX,
        install_snapshot_timeout: 20_000,
        max_payload_entries: APPEND_MAX,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(SNAPSHOT_EVERY),
        max_in_snapshot_log_to_keep: KEEP_BEHIND,
        replication_lag_threshold: 2 * SNAPSHOT_EVERY,
        // Retry often enough to reach a returning member within half a second.
        backoff: "50ms 100ms 200ms ...500ms".to_owned(),
        // Pre-vote keeps a partitioned member from deposing a healthy leader when it returns.
        enable_pre_vote: Some(true),
        // A restarted leader must be re-elected, because its recovered state may be older than what it told
        // clients before the restart.
        enable_leader_restore: Some(false),
        // A member that was restored from an old copy gets the entries again that it has lost.
        allow_log_reversion: Some(true),
        ..Config::default()
    }
}
