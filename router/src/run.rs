//! The router process: the two SQL listeners, the HTTP endpoint and shutdown.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_node::http::{self, Health};
use sextant_node::net::{self, AcceptOutcome, Acceptor};
use sextant_node::proxy::ProxiedClient;
use sextant_node::{BoxFuture, shutdown};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};

use crate::conn::Conn;
use crate::engines::{Engine, Engines, State};
use crate::keys::CancelKeys;
use crate::login::Recipient;
use crate::packet::{self, InitialPacket, RouterError};
use crate::session::Session;
use crate::{metrics, tunnel};

/// Timeout for a new connection to send its startup packet.
const STARTUP: Duration = Duration::from_secs(10);
/// How long running statements may continue after the router is asked to stop.
const DRAIN: Duration = Duration::from_secs(5);
/// Timeout for sending the error to a rejected client.
const REFUSAL: Duration = Duration::from_millis(100);

/// The configuration of `sextant router`.
#[derive(Debug, Clone)]
pub struct RouterConfig {
    /// The address for read-write clients.
    pub listen: SocketAddr,
    /// The address for read-only clients.
    pub listen_reader: SocketAddr,
    /// The address that serves `/metrics` and `/health`.
    pub http: SocketAddr,
    /// The addresses of the metadata group's members.
    pub meta: Vec<SocketAddr>,
    /// The volume to whose engines clients are routed.
    pub volume: String,
    /// How long a new connection or statement waits while no engine is available.
    pub hold: Duration,
    /// Replicas that lag by more than this get no new readers.
    pub lag_max: Duration,
    /// The maximum number of concurrent clients.
    pub connections_max: usize,
    /// Whether client addresses are passed to engines with the PROXY protocol.
    pub proxy_protocol: bool,
}

impl RouterConfig {
    /// The default of `hold`. It outlasts a failover even if the metadata leader is lost at the same time.
    pub const DEFAULT_HOLD: Duration = Duration::from_secs(10);
    /// The default of `lag_max`.
    pub const DEFAULT_LAG_MAX: Duration = Duration::from_millis(100);
    /// The default of `connections_max`.
    pub const DEFAULT_CONNECTIONS_MAX: usize = 5000;
}

/// The router port that a client connected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RouterPort {
    Writer,
    Reader,
}

impl RouterPort {
    pub(crate) fn name(self) -> &'static str {
        match self {
            RouterPort::Writer => "writer",
            RouterPort::Reader => "reader",
        }
    }

    /// Chooses the engine for a client of this port.
    pub(crate) fn engine(
        self,
        engines: &State,
        config: &RouterConfig,
        tried: &[String],
    ) -> Option<Arc<Engine>> {
        match self {
            RouterPort::Writer => engines.writer.clone(),
            RouterPort::Reader => engines.reader(config.lag_max, tried),
        }
    }
}

/// The state shared by all sessions.
pub(crate) struct Router {
    pub(crate) config: RouterConfig,
    pub(crate) engines: Arc<Engines>,
    pub(crate) keys: Arc<CancelKeys>,
    /// The key pair to which engines encrypt the SCRAM client keys used to move sessions.
    pub(crate) recipient: Recipient,
    /// The LSN of the newest commit acknowledged to any client of this router.
    acknowledged: AtomicU64,
    stop: watch::Sender<bool>,
}

impl Router {
    pub(crate) fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Relaxed)
    }

    /// Records a commit that is about to be acknowledged to a client.
    pub(crate) fn saw_commit(&self, lsn: u64) {
        self.acknowledged.fetch_max(lsn, Relaxed);
    }

    /// Returns a receiver that becomes true when the router is shutting down.
    pub(crate) fn stopping(&self) -> watch::Receiver<bool> {
        self.stop.subscribe()
    }

    fn health(&self) -> Health {
        let now = self.engines.current_state();
        let engine = |engine: &Engine| serde_json::json!({ "instance": engine.instance, "address": engine.address, "sessions": engine.sessions() });
        let replica = |replica: &crate::engines::Replica| {
            let mut shown = engine(&replica.engine);
            shown["lag_ms"] = replica.lag_ms.into();
            shown
        };
        let detail = serde_json::json!({
            "role": "router",
            "epoch": now.epoch,
            "writer": now.writer.as_deref().map(engine),
            "replicas": now.replicas.iter().map(replica).collect::<Vec<_>>(),
            "sessions": metrics::sessions(),
        });
        Health { ok: now.writer.is_some(), detail }
    }

    async fn accept(self: Arc<Router>, listener: TcpListener, side: RouterPort, room: Arc<Semaphore>) {
        let mut acceptor = Acceptor::new(listener);
        loop {
            match acceptor.accept().await {
                Ok(AcceptOutcome::Connection(stream, _)) => match Arc::clone(&room).try_acquire_owned() {
                    Ok(place) => _ = tokio::spawn(Arc::clone(&self).serve(stream, side, place)),
                    Err(_) => refuse(stream, "sorry, too many clients already").await,
                },
                Ok(AcceptOutcome::TooMany(stream, _)) => {
                    refuse(stream, "the router has reached its open file limit; raise the limit (ulimit -n)")
                        .await;
                }
                Err(error) => {
                    tracing::warn!("cannot accept a connection: {error}");
                    sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    async fn serve(self: Arc<Router>, stream: TcpStream, side: RouterPort, _place: OwnedSemaphorePermit) {
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!("cannot set TCP_NODELAY: {error}");
        }
        let mut client = Conn::new(stream);
        // A client can send at most a TLS request and a GSSAPI request before its startup packet.
        for _ in 0..3 {
            let Ok(Ok(first)) = timeout(STARTUP, first(&mut client)).await else { return };
            match first {
                InitialPacket::Session(startup) if packet::is_replication(&startup) => {
                    return tunnel::relay_replication(&self, side, client, &startup).await;
                }
                InitialPacket::Session(startup) => return Session::serve(self, side, client, &startup).await,
                InitialPacket::Cancel { process, secret } => return self.cancel(process, secret).await,
                InitialPacket::Encryption(packet) => {
                    match tunnel::relay_encrypted(&self, side, client, packet).await {
                        Some(refused) => client = refused,
                        None => return,
                    }
                }
            }
        }
    }

    /// Returns the PROXY protocol header for `client`, or nothing if that protocol is disabled.
    pub(crate) fn proxy_header(&self, client: &Conn, encrypted: bool) -> Vec<u8> {
        match (client.stream.peer_addr(), client.stream.local_addr()) {
            (Ok(client), Ok(here)) if self.config.proxy_protocol => {
                ProxiedClient { client, encrypted }.encode_header(here)
            }
            _ => Vec::new(),
        }
    }

    /// Forwards a cancel request. A request with an unknown key goes to all engines, because the key may
    /// belong to an encrypted session, which got it directly from its engine.
    async fn cancel(&self, process: i32, secret: i32) {
        if let Some(target) = self.keys.find(process, secret) {
            return target.cancel().await;
        }
        let now = self.engines.current_state();
        for engine in now.writer.iter().chain(now.replicas.iter().map(|replica| &replica.engine)) {
            let target =
                crate::keys::CancelTarget { address: engine.address.clone(), key: (process, secret) };
            target.cancel().await;
        }
    }
}

async fn first(client: &mut Conn) -> std::io::Result<InitialPacket> {
    loop {
        match packet::take_initial_packet(&mut client.input) {
            Ok(Some(first)) => return Ok(first),
            Ok(None) => client.read().await?,
            Err(garbage) => return Err(std::io::Error::other(garbage)),
        }
    }
}

/// Sends a client the reason for its rejection. No other client is accepted on this port meanwhile.
async fn refuse(stream: TcpStream, why: &str) {
    let mut client = Conn::new(stream);
    let error = RouterError { code: "53300", message: why.to_owned(), hint: "" };
    let told = async {
        // Read first, because closing a socket with unread input makes the kernel discard the error message.
        let _ = client.read().await;
        client.send(error.response("FATAL"));
        client.flush().await
    };
    let _ = timeout(REFUSAL, told).await;
}

/// Serves clients until `shutdown` resolves.
///
/// # Errors
/// Fails if a port cannot be opened.
pub async fn run(config: RouterConfig, shutdown: impl Future<Output = ()>) -> std::io::Result<()> {
    shutdown::run_with_shutdown(shutdown, |stop| start(config, stop)).await
}

/// This function is not generic, so that the router is compiled in this crate rather than in its caller's.
fn start(config: RouterConfig, stop: BoxFuture<'static, ()>) -> BoxFuture<'static, std::io::Result<()>> {
    Box::pin(run_until(config, stop))
}

async fn run_until(config: RouterConfig, stop: BoxFuture<'static, ()>) -> std::io::Result<()> {
    metrics::register();
    let writers = net::bind(config.listen, "SQL clients that write").await?;
    let readers = net::bind(config.listen_reader, "SQL clients that read").await?;
    let engines = Engines::new(MetaClient::new(config.meta.clone()), config.volume.clone(), config.lag_max);
    let router = Arc::new(Router {
        engines: Arc::clone(&engines),
        keys: Arc::default(),
        recipient: Recipient::new()?,
        acknowledged: AtomicU64::new(0),
        stop: watch::Sender::new(false),
        config,
    });
    let probed = Arc::clone(&router);
    http::serve(router.config.http, move || probed.health()).await?;
    tracing::info!(writer = %router.config.listen, reader = %router.config.listen_reader, "router is accepting connections");
    let places = router.config.connections_max;
    let room = Arc::new(Semaphore::new(places));
    let following = tokio::spawn(async move { engines.follow().await });
    tokio::select! {
        () = Arc::clone(&router).accept(writers, RouterPort::Writer, Arc::clone(&room)) => {}
        () = Arc::clone(&router).accept(readers, RouterPort::Reader, Arc::clone(&room)) => {}
        () = stop => {}
    }
    router.stop.send_replace(true);
    let all = room.acquire_many(u32::try_from(places).unwrap_or(u32::MAX));
    let _ = timeout(DRAIN, all).await;
    following.abort();
    Ok(())
}
