//! The writer's side of replication. A replica upgrades an HTTP connection to [`PROTOCOL`] and then receives the log on it, so
//! replication needs no port or setting of its own. The log contains user data, so access is checked as for `/activity`: a local
//! connection, the token, or a cluster certificate. If the cluster requires certificates, only a certificate is accepted.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use axum::extract::{ConnectInfo, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::BytesMut;
use hyper_util::rt::TokioIo;
use serde::Serialize;
use sextant_meta::MetaClient;
use sextant_node::http::Caller;
use sextant_redo::{Feature, FeatureLevel, Lsn, frame};
use sextant_resources::sync::Mutex;
use sextant_sql::{FollowerState, ReceiverState, Replication};
use sextant_tables::txn::{ReplicaIdentity, ReplicaRegistration, ReplicaRegistry, TransactionSystem};
use sextant_values::{SqlError, SqlResult};
use sextant_volume::follow::{
    FetchReport, FollowRequest, FollowResponse, MemberListEncoding, ReplayProgress, ToReplica, ToWriter,
    WriterState,
};
use sextant_volume::{BoxFuture, Feed, FeedCursor, LogStore};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::timeout;

use super::compress::BatchCompressor;
use super::hold::SnapshotRetention;
use super::lease::{Claim, LeaseMessage};
use super::takeover::Takeover;
use super::writer::fetch_commit_lsn;
use super::{PROTOCOL, now_micros};
use crate::config::EngineConfig;
use crate::front::EngineStatus;
use crate::session::{NotificationHub, RelayMessage, Tap, codes};

/// The timeout after which a silent replica is disconnected.
const SILENCE: Duration = Duration::from_secs(10);
/// The heartbeat interval on an idle connection.
const ALIVE: Duration = Duration::from_millis(50);
/// How long row versions and log are retained after a connection broke, so that the replica can reconnect. It is therefore
/// also the length of a lease.
const GRACE: Duration = Duration::from_secs(10);
/// The same for a replica that went silent or fell behind. One that exits closes its connection instead.
const GRACE_AFTER_STALL: Duration = Duration::from_secs(60);
/// The feed retains up to this fraction of the page cache's size for a lagging replica, within these limits.
const FEED_CACHE_DIVISOR: usize = 8;
const FEED_BYTES_MIN: usize = 32 << 20;
const FEED_BYTES_MAX: usize = 2 << 30;
/// The retained log counts toward the engine's memory limit, and takes at most this fraction of it.
const FEED_MEMORY_DIVISOR: usize = 8;
/// A large round is encoded and written in pieces of this size.
const WRITE_BYTES: usize = 256 << 10;
/// The interval at which a connected follower is recorded again, in case the metadata has forgotten it.
const RECORD_AGAIN: Duration = Duration::from_secs(60);
/// The pause after a failure to record a follower.
const RECORD_RETRY: Duration = Duration::from_secs(5);

/// The writer's view of one replica.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct ReplicaStatus {
    /// The replica's instance name.
    pub(crate) instance: String,
    /// The replica's address.
    pub(crate) peer: SocketAddr,
    /// The bytes of log that the replica has not applied.
    pub(crate) lag_bytes: u64,
    /// The milliseconds from the writer's announcement of a durable LSN until the replica reported that LSN
    /// as visible.
    pub(crate) lag_ms: f64,
    /// The LSN that new snapshots on the replica see.
    pub(crate) visible: u64,
    /// The LSN of the oldest snapshot in use on the replica.
    pub(crate) floor: u64,
    /// Whether this is a cross-region follower, which stores the log in its own volume.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) region: bool,
    /// The LSN up to which the replica has applied the log.
    #[serde(skip)]
    applied: Lsn,
    /// When the replica connected.
    #[serde(skip)]
    since: Instant,
}

/// The writer's replication state: the log feed and the connected replicas.
pub(crate) struct ReplicationSource {
    feed: Arc<Feed>,
    followers: Arc<ReplicaRegistry>,
    newest: Newest,
    meta: MetaClient,
    replicas: Mutex<BTreeMap<u64, ReplicaStatus>>,
    /// When a follower in another region last disconnected, or else when this engine began to serve.
    region_left: Mutex<Instant>,
    /// The LSN below which snapshots are invalid, because the upstream region's writer is about to reclaim their row versions.
    void: AtomicU64,
    /// This engine's cache size, CPU allowance and idle time, as reported to replicas.
    state: Mutex<WriterState>,
    /// How long row versions are retained for a replica's snapshot.
    snapshot_age_max: Duration,
    compressor: BatchCompressor,
    takeover: Option<Takeover>,
    /// The writer's notifications. An engine that relays another region's log has none.
    notifications: OnceLock<Arc<NotificationHub>>,
}

/// Where to get the LSN of the latest commit.
enum Newest {
    /// This engine's own transaction system.
    Here(Arc<TransactionSystem>),
    /// The writer in another region, at this HTTP address.
    At(Arc<Mutex<String>>),
}

impl ReplicationSource {
    /// Creates the writer's log source. Returns `None` if the store does not support replication.
    pub(crate) fn new(
        store: &dyn LogStore,
        txns: &Arc<TransactionSystem>,
        config: &EngineConfig,
        takeover: Option<Takeover>,
    ) -> Option<Arc<ReplicationSource>> {
        let feed = store.feed()?;
        let (followers, newest) = (Arc::clone(txns.replica_registry()), Newest::Here(Arc::clone(txns)));
        Some(ReplicationSource::with(feed, followers, newest, config, takeover))
    }

    /// Creates the log source of an engine that relays another region's log. `writer` is the HTTP address of that region's writer.
    pub(crate) fn relaying(
        feed: Arc<Feed>,
        writer: &Arc<Mutex<String>>,
        config: &EngineConfig,
    ) -> Arc<ReplicationSource> {
        ReplicationSource::with(feed, Arc::default(), Newest::At(Arc::clone(writer)), config, None)
    }

    fn with(
        feed: Arc<Feed>,
        followers: Arc<ReplicaRegistry>,
        newest: Newest,
        config: &EngineConfig,
        takeover: Option<Takeover>,
    ) -> Arc<ReplicationSource> {
        let wanted = (config.cache_bytes / FEED_CACHE_DIVISOR).clamp(FEED_BYTES_MIN, FEED_BYTES_MAX);
        feed.set_bytes_max(wanted.min(sextant_resources::engine_limit() / FEED_MEMORY_DIVISOR));
        Arc::new(ReplicationSource {
            feed,
            followers,
            newest,
            meta: MetaClient::new(config.meta.clone()),
            replicas: Mutex::default(),
            region_left: Mutex::new(Instant::now()),
            void: AtomicU64::new(0),
            state: Mutex::default(),
            snapshot_age_max: Duration::from_secs(config.replica_snapshot_age_s),
            compressor: BatchCompressor::default(),
            takeover,
            notifications: OnceLock::new(),
        })
    }

    /// Offers the writer's notifications to the replicas that connect from now on.
    pub(crate) fn relay_notifications(&self, hub: &Arc<NotificationHub>) {
        self.notifications.get_or_init(|| Arc::clone(hub));
    }

    /// Sets the cache size, CPU allowance and idle time that are reported to replicas.
    pub(crate) fn set_writer_state(&self, state: WriterState) {
        *self.state.lock() = state;
    }

    /// Returns the tracker of the replicas' oldest snapshots and read points.
    pub(crate) fn follower_horizons(&self) -> &ReplicaRegistry {
        &self.followers
    }

    /// Invalidates replica snapshots below `mark`. Must be called before later log is relayed.
    pub(crate) fn invalidate_snapshots_below(&self, mark: Lsn) {
        self.void.fetch_max(mark.0, SeqCst);
    }

    fn void(&self) -> Lsn {
        Lsn(self.void.load(SeqCst))
    }

    /// Returns the seconds since a follower in another region last disconnected, or else since this engine
    /// began to serve.
    pub(crate) fn region_left_s(&self) -> u64 {
        self.region_left.lock().elapsed().as_secs()
    }

    /// Keeps it on record that another region follows the volume, so that a later writer misses it too.
    async fn record_follower(&self) -> Infallible {
        loop {
            let recorded = self.meta.record_follower(self.feed.identity().1).await;
            if let Err(error) = &recorded {
                tracing::debug!(%error, "cannot record the follower in the metadata yet");
            }
            tokio::time::sleep(if recorded.is_ok() { RECORD_AGAIN } else { RECORD_RETRY }).await;
        }
    }

    /// Returns the connected replicas.
    pub(crate) fn replicas(&self) -> Vec<ReplicaStatus> {
        self.replicas.lock().values().cloned().collect()
    }
}

impl std::fmt::Debug for ReplicationSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Source").field("replicas", &self.replicas).finish_non_exhaustive()
    }
}

impl ReplicationSource {
    /// Enables `feature` for the cluster before this engine writes data that needs it. Fails unless every process supports it.
    async fn adopt(&self, feature: Feature, what: &str) -> SqlResult<()> {
        self.meta.enable_feature(feature).await.map_err(|error| not_adopted(what, &error))
    }
}

fn not_adopted(what: &str, error: &sextant_meta::MetaError) -> SqlError {
    SqlError::new(codes::NOT_IN_PREREQUISITE_STATE, format!("this cluster cannot {what} yet: {error}"))
        .hint("Make sure that every process is running a version that supports this feature, then try again.")
}

impl Replication for ReplicationSource {
    fn followers(&self) -> Vec<FollowerState> {
        let state = |known: ReplicaStatus| FollowerState {
            instance: known.instance,
            peer: known.peer,
            applied: known.applied,
            visible: Lsn(known.visible),
            lag_ms: known.lag_ms,
            since_s: known.since.elapsed().as_secs_f64(),
        };
        self.replicas().into_iter().map(state).collect()
    }

    fn receiver(&self) -> Option<ReceiverState> {
        None
    }

    fn end(&self) -> Lsn {
        self.feed.vdl()
    }

    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>> {
        Box::pin(async {
            match &self.newest {
                Newest::Here(txns) => {
                    // Confirm that this engine is still the writer, because a newer one may have acknowledged later commits.
                    txns.ensure_current_writer().await?;
                    Ok(self.feed.vdl())
                }
                Newest::At(writer) => {
                    let address = writer.lock().clone();
                    let asked = fetch_commit_lsn(&address).await;
                    asked.map_err(|why| {
                        let message =
                            format!("could not get the latest commit position from the other region: {why}");
                        SqlError::new(codes::CONNECTION_FAILURE, message)
                    })
                }
            }
        })
    }

    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(self.adopt(Feature::Databases, "have several databases"))
    }

    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(self.adopt(Feature::Collations, "use language-specific collations"))
    }

    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(self.adopt(Feature::LargeObjects, "have large objects"))
    }

    fn adopt_level(&self, level: FeatureLevel, what: &'static str) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move {
            self.meta.raise_cluster_level(level).await.map(drop).map_err(|error| not_adopted(what, &error))
        })
    }
}

/// Handles `/follow`.
pub(crate) async fn serve_follower(
    State(probe): State<EngineStatus>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    mut request: Request,
) -> Response {
    let (peer, connected) = (caller.addr, Instant::now());
    let asked = request.headers().get(header::UPGRADE).is_some_and(|wanted| wanted == PROTOCOL);
    if !asked {
        return (StatusCode::UPGRADE_REQUIRED, "this endpoint accepts only replication connections")
            .into_response();
    }
    let Some(source) = probe.source() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "this engine is not the volume's writer").into_response();
    };
    let upgraded = hyper::upgrade::on(&mut request);
    tokio::spawn(async move {
        match upgraded.await {
            Ok(connection) => feed_one(TokioIo::new(connection), (peer, connected), source).await,
            Err(error) => tracing::warn!(%peer, %error, "could not upgrade a replica's HTTP connection"),
        }
    });
    (StatusCode::SWITCHING_PROTOCOLS, [(header::UPGRADE, PROTOCOL), (header::CONNECTION, "upgrade")])
        .into_response()
}

async fn feed_one(
    stream: impl AsyncRead + AsyncWrite + Send + 'static,
    (peer, connected): (SocketAddr, Instant),
    source: Arc<ReplicationSource>,
) {
    let (mut read, write) = tokio::io::split(stream);
    let (mut buffer, mut claim) = (BytesMut::new(), None);
    let note_claim = |frame: &frame::Frame| {
        if let Some(LeaseMessage::Claim(made)) = LeaseMessage::decode(frame) {
            claim = Some((made, connected));
        }
    };
    let (follow, handshake) = match timeout(SILENCE, next(&mut read, &mut buffer, note_claim)).await {
        Ok(Ok((ToWriter::Follow(follow), frame))) => (follow, frame),
        Ok(Err(why)) => return tracing::warn!(%peer, why, "invalid handshake from a replica"),
        _ => return tracing::warn!(%peer, "a replica did not send its handshake"),
    };
    let (welcome, mut follower) = source.feed.add_follower(follow.has);
    let (connection, welcome) = match Connection::begin(&source, (&follow, &handshake), claim, welcome, peer)
    {
        Ok(begun) => begun,
        Err(why) => return tracing::info!(replica = follow.instance, %peer, why, "a replica was refused"),
    };
    let (why, grace) = tokio::select! {
        ended = connection.run((read, buffer), write, (welcome, &mut follower)) => ended,
        never = source.record_follower(), if follow.region => match never {},
    };
    tracing::info!(replica = follow.instance, %peer, why, "a replica disconnected");
    if !follow.region {
        // The registration and the cursor retain row versions and log until they are dropped.
        let (_joined, weak) = (Arc::clone(&connection.joined), Arc::downgrade(&source));
        drop(connection);
        drop(source);
        let _ = timeout(grace, wait_for_return(weak, &follow.instance)).await;
    }
}

/// Waits until the replica has connected again, or this engine has stopped being the writer.
async fn wait_for_return(source: Weak<ReplicationSource>, instance: &str) {
    let is_absent =
        |source: Arc<ReplicationSource>| source.replicas().iter().all(|known| known.instance != instance);
    while source.upgrade().is_some_and(is_absent) {
        tokio::time::sleep(ALIVE).await;
    }
}

/// The writer's connection to one replica.
struct Connection<'a> {
    source: &'a ReplicationSource,
    joined: Arc<ReplicaRegistration>,
    number: u64,
    encoding: MemberListEncoding,
    /// The replica's feature level.
    level: FeatureLevel,
    /// Whether the replica raises its reported snapshot when told that it is invalid.
    confirms_void: bool,
    tap: Option<Arc<Tap>>,
}

impl Drop for Connection<'_> {
    fn drop(&mut self) {
        let left = self.source.replicas.lock().remove(&self.number);
        if left.is_some_and(|replica| replica.region) {
            *self.source.region_left.lock() = Instant::now();
        }
    }
}

impl<'a> Connection<'a> {
    fn begin(
        source: &'a ReplicationSource,
        (follow, handshake): (&FollowRequest, &frame::Frame),
        claim: Option<(Claim, Instant)>,
        welcome: FollowResponse,
        peer: SocketAddr,
    ) -> Result<(Connection<'a>, FollowResponse), String> {
        let (cluster, volume) = source.feed.identity();
        if follow.volume != volume || !sextant_volume::past::is_same_cluster(follow.cluster, cluster) {
            return Err("the replica belongs to another cluster or requested another volume".to_owned());
        }
        // A replica that has missed log fetches it from storage, and keeps its snapshots.
        let has_snapshots = welcome.goes_on || (follow.has.is_some() && !follow.region);
        let floor = if has_snapshots { follow.floor } else { welcome.begins };
        let was_retained = match (source.takeover, follow.has, claim) {
            (Some(takeover), Some(has), Some((claim, connected))) => {
                takeover.was_retained(has, claim, connected)
            }
            _ => false,
        };
        let identity = match follow.region {
            true => ReplicaIdentity::Region,
            false => ReplicaIdentity::Instance(follow.instance.as_str().into()),
        };
        let (joined, void) = source.followers.register_as(identity, floor, was_retained);
        let void = void.max(source.void());
        if follow.region && !welcome.goes_on {
            source.feed.request_archive();
        }
        let known = ReplicaStatus {
            instance: follow.instance.clone(),
            peer,
            lag_bytes: 0,
            lag_ms: 0.0,
            visible: 0,
            floor: floor.0,
            region: follow.region,
            applied: floor,
            since: Instant::now(),
        };
        let mut replicas = source.replicas.lock();
        let number = replicas.last_key_value().map_or(0, |(last, _)| last + 1);
        replicas.insert(number, known);
        drop(replicas);
        tracing::info!(replica = follow.instance, %peer, resumed = welcome.goes_on, "a replica connected");
        let (joined, encoding) = (Arc::new(joined), MemberListEncoding::requested_by(handshake));
        let (level, confirms_void) = (handshake.level, claim.is_some());
        let tap = source.notifications.get().filter(|_| !follow.region).map(|hub| hub.new_tap());
        let connection = Connection { source, joined, number, encoding, level, confirms_void, tap };
        Ok((connection, FollowResponse { void, ..welcome }))
    }

    /// Serves the replica until the connection ends. Returns the reason, and how long to wait for its return.
    async fn run(
        &self,
        (mut read, mut buffer): (impl AsyncRead + Unpin, BytesMut),
        write: impl AsyncWrite + Unpin,
        (welcome, follower): (FollowResponse, &mut FeedCursor),
    ) -> (String, Duration) {
        let (void, voids) = watch::channel(Lsn::ZERO);
        let (lease, leases) = watch::channel(0);
        let hear_other = |frame: &frame::Frame| {
            let Newest::Here(txns) = &self.source.newest else { return };
            if let Some(FetchReport(report)) = FetchReport::decode(frame) {
                txns.add_fetch_report(report);
            } else if let Some(LeaseMessage::Request(ms)) = LeaseMessage::decode(frame) {
                lease.send_replace(ms.saturating_add(GRACE.as_millis() as u64));
            } else if let (Some(RelayMessage::Subscribe), Some(tap)) =
                (RelayMessage::decode(frame), &self.tap)
            {
                tap.subscribe(|| txns.pool().store().vdl());
            }
        };
        let hear = async {
            let mut hold = SnapshotRetention::new(self.source.snapshot_age_max);
            loop {
                let progress = match timeout(SILENCE, next(&mut read, &mut buffer, hear_other)).await {
                    Ok(Ok((ToWriter::Progress(progress), _))) => progress,
                    Ok(Ok(_)) => break ("the replica sent its handshake twice".to_owned(), GRACE),
                    Ok(Err(why)) => break (why, GRACE),
                    Err(_) => break (format!("the replica sent nothing for {SILENCE:?}"), GRACE_AFTER_STALL),
                };
                self.joined.update_lsns(progress.floor, progress.reads);
                self.source.note(self.number, &progress);
                let old = hold.observe(Instant::now(), self.source.feed.vdl());
                if let Some(mark) = old.filter(|mark| progress.floor < *mark) {
                    void.send_replace(mark);
                }
            }
        };
        tokio::select! {
            ended = hear => ended,
            ended = self.tell(write, welcome, follower, (voids, leases)) => ended,
        }
    }

    /// Writes what is in `out`, and then `messages`.
    async fn send(
        &self,
        write: &mut (impl AsyncWrite + Unpin),
        out: &mut Vec<u8>,
        messages: Vec<ToReplica>,
    ) -> std::io::Result<()> {
        for message in messages {
            if let ToReplica::Batch(batch) = &message
                && self.level >= FeatureLevel::LARGE_VOLUMES
                && let Some(compressed) = self.source.compressor.compress(batch)
            {
                ToReplica::encode_compressed_batch(&compressed, out);
                tokio::task::yield_now().await;
            } else {
                message.encode_with(self.encoding, out);
            }
            if out.len() >= WRITE_BYTES {
                write.write_all(out).await?;
                out.clear();
            }
        }
        write.write_all(out).await?;
        out.clear();
        Ok(())
    }

    async fn tell(
        &self,
        mut write: impl AsyncWrite + Unpin,
        welcome: FollowResponse,
        follower: &mut FeedCursor,
        (mut voids, mut leases): (watch::Receiver<Lsn>, watch::Receiver<u64>),
    ) -> (String, Duration) {
        let mut out = Vec::new();
        let mut void = welcome.void;
        let (mut told, mut sent) = (None, Instant::now());
        self.tap.iter().for_each(|_| RelayMessage::Available.encode(&mut out));
        ToReplica::Welcome(welcome).encode_with(self.encoding, &mut out);
        loop {
            let state =
                WriterState { can_commit: self.source.feed.can_commit(), ..*self.source.state.lock() };
            if told.replace(state) != Some(state) {
                ToReplica::Writer(state).encode(&mut out);
            }
            if voids.has_changed().unwrap_or(false) {
                // Tell the replica that its snapshots are invalid before allowing their row versions to be reclaimed, so that the
                // message precedes the log that reclaims them. A replica with a lease must have read it too.
                let mark = *voids.borrow_and_update();
                ToReplica::Void(mark).encode(&mut out);
                if !self.confirms_void {
                    self.joined.update_lsns(mark, Lsn::ZERO);
                }
            }
            if leases.has_changed().unwrap_or(false) {
                LeaseMessage::Grant(*leases.borrow_and_update()).encode(&mut out);
            }
            self.tap.iter().for_each(|tap| tap.write(&mut out));
            let (news, more) = match follower.take_messages(now_micros()) {
                Ok(news) => news,
                Err(behind) => return (behind.to_string(), GRACE_AFTER_STALL),
            };
            // Check for invalidated snapshots after `take_messages`, because the log that it returned may reclaim their row
            // versions.
            if self.source.void() > void {
                void = self.source.void();
                ToReplica::Void(void).encode(&mut out);
            }
            let has_news = !news.is_empty();
            if let Err(error) = self.send(&mut write, &mut out, news).await {
                return (error.to_string(), GRACE);
            }
            if has_news {
                sent = Instant::now();
            }
            if follower.is_finished() {
                return ("this engine is no longer the volume's writer".to_owned(), Duration::ZERO);
            }
            let news = async {
                let Some(tap) = &self.tap else { return follower.wait_for_messages().await };
                tokio::select! {
                    () = follower.wait_for_messages() => {}
                    () = tap.wait() => {}
                }
            };
            // Notifications alone must not keep the heartbeat from being sent.
            let is_due = async move {
                !more
                    && (sent.elapsed() >= ALIVE
                        || timeout(ALIVE.saturating_sub(sent.elapsed()), news).await.is_err())
            };
            if is_due.await {
                sent = Instant::now();
                follower.heartbeat(now_micros()).encode(&mut out);
            }
        }
    }
}

impl ReplicationSource {
    fn note(&self, number: u64, progress: &ReplayProgress) {
        let vdl = self.feed.vdl();
        if let Some(known) = self.replicas.lock().get_mut(&number) {
            known.lag_bytes = vdl.0.saturating_sub(progress.applied.0);
            let behind = if progress.visible < vdl { now_micros() - progress.at } else { 0 };
            known.lag_ms = behind.max(0) as f64 / 1000.0;
            (known.visible, known.floor) = (progress.visible.0, progress.floor.0);
            known.applied = progress.applied;
            if known.region {
                self.feed.record_remote_durable(progress.applied);
            }
        }
    }
}

/// Reads the next message from a replica, and returns it with its frame. Frames of other kinds go to `other`.
async fn next(
    read: &mut (impl AsyncRead + Unpin),
    buffer: &mut BytesMut,
    mut other: impl FnMut(&frame::Frame),
) -> Result<(ToWriter, frame::Frame), String> {
    loop {
        while let Some(frame) = frame::decode(buffer).map_err(|error| error.to_string())? {
            if let Some(message) = ToWriter::decode(&frame).map_err(|error| error.to_string())? {
                return Ok((message, frame));
            }
            other(&frame);
        }
        match read.read_buf(buffer).await {
            Ok(0) => return Err("the replica closed the connection".to_owned()),
            Ok(_) => {}
            Err(error) => return Err(error.to_string()),
        }
    }
}
