//! The router process: the two SQL listeners, the HTTP endpoint and shutdown.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_meta::registry::{Process, Reporter};
use sextant_node::http::{self, Health};
use sextant_node::net::{self, AcceptOutcome, Acceptor};
use sextant_node::{BoxFuture, shutdown};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};

use crate::conn::Conn;
use crate::engines::{Engine, State};
use crate::errors::RouterError;
use crate::keys::CancelKeys;
use crate::login::Recipient;
use crate::pool::PoolLimits;
use crate::tls::{TlsFiles, WatchedTls};
use crate::volumes::{Volume, Volumes};
use crate::web::{Web, WebOptions};
use crate::{metrics, startup};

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
    /// The volume for clients that name none.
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

/// The optional features of `sextant router`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct RouterOptions {
    /// The files with which TLS is terminated. Without them, encrypted connections are relayed and cannot move.
    pub tls: Option<TlsFiles>,
    /// Whether clients may name any volume of the cluster.
    pub serves_all_volumes: bool,
    /// A domain in lower case, in which the TLS server name `NAME.domain` selects the volume NAME.
    pub domain: Option<String>,
    /// Turns transaction pooling on.
    pub pool: Option<PoolLimits>,
    /// Turns SQL over HTTP and WebSocket on.
    pub web: Option<WebOptions>,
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
    pub(crate) options: RouterOptions,
    pub(crate) tls: Option<Arc<WatchedTls>>,
    pub(crate) volumes: Volumes,
    pub(crate) keys: Arc<CancelKeys>,
    /// The key pair to which engines encrypt the SCRAM client keys used to move sessions.
    pub(crate) recipient: Recipient,
    stop: watch::Sender<bool>,
}

/// Determines the engines that can serve a client.
#[derive(Clone)]
pub(crate) struct Route {
    pub(crate) router: Arc<Router>,
    pub(crate) side: RouterPort,
    pub(crate) volume: Arc<Volume>,
}

impl Router {
    fn new(config: RouterConfig, options: RouterOptions) -> std::io::Result<Arc<Router>> {
        metrics::register();
        let tls = options
            .tls
            .clone()
            .map(WatchedTls::load)
            .transpose()
            .map_err(std::io::Error::other)?
            .map(Arc::new);
        Ok(Arc::new(Router {
            options,
            tls,
            volumes: Volumes::new(&config),
            keys: Arc::default(),
            recipient: Recipient::new()?,
            stop: watch::Sender::new(false),
            config,
        }))
    }

    /// Returns a receiver that becomes true when the router is shutting down.
    pub(crate) fn stopping(&self) -> watch::Receiver<bool> {
        self.stop.subscribe()
    }

    fn health(&self) -> Health {
        let now = self.volumes.default.engines.current_state();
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
            "volumes": self.volumes.all().iter().map(|volume| volume.name.as_str()).collect::<Vec<_>>(),
        });
        Health { ok: now.writer.is_some(), detail }
    }

    async fn accept(self: Arc<Router>, listener: TcpListener, side: RouterPort, room: Arc<Semaphore>) {
        let mut acceptor = Acceptor::new(listener);
        loop {
            match acceptor.accept().await {
                Ok(AcceptOutcome::Connection(stream, _)) => match Arc::clone(&room).try_acquire_owned() {
                    Ok(place) => {
                        let router = Arc::clone(&self);
                        tokio::spawn(async move {
                            startup::serve(router, side, stream).await;
                            drop(place);
                        });
                    }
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
    run_with_options(config, RouterOptions::default(), shutdown).await
}

/// Like [`run()`], with optional features.
///
/// # Errors
/// Fails if a port cannot be opened, or a TLS file cannot be loaded.
pub async fn run_with_options(
    config: RouterConfig,
    options: RouterOptions,
    shutdown: impl Future<Output = ()>,
) -> std::io::Result<()> {
    shutdown::run_with_shutdown(shutdown, |stop| start(config, options, stop)).await
}

/// This function is not generic, so that the router is compiled in this crate rather than in its caller's.
fn start(
    config: RouterConfig,
    options: RouterOptions,
    stop: BoxFuture<'static, ()>,
) -> BoxFuture<'static, std::io::Result<()>> {
    Box::pin(run_until(config, options, stop))
}

async fn run_until(
    config: RouterConfig,
    options: RouterOptions,
    stop: BoxFuture<'static, ()>,
) -> std::io::Result<()> {
    let writers = net::bind(config.listen, "SQL clients that write").await?;
    let readers = net::bind(config.listen_reader, "SQL clients that read").await?;
    let web = match &options.web {
        Some(web) => Some((net::bind(web.listen, "SQL over HTTP and WebSocket").await?, web.clone())),
        None => None,
    };
    let router = Router::new(config, options)?;
    let web =
        web.map(|(listener, options)| Web::new(&router, options).map(|web| (web, listener))).transpose()?;
    let probed = Arc::clone(&router);
    http::serve(router.config.http, move || probed.health()).await?;
    tracing::info!(writer = %router.config.listen, reader = %router.config.listen_reader, "router is accepting connections");
    let places = router.config.connections_max;
    let room = Arc::new(Semaphore::new(places));
    let reloading = router.tls.clone().map(|tls| tokio::spawn(tls.watch()));
    let volume = (!router.options.serves_all_volumes).then_some(router.config.volume.as_str());
    let process = Process::router(router.config.listen, volume);
    let reporter = Reporter::new(&MetaClient::new(router.config.meta.clone()), process);
    let accept_web = async {
        match web {
            Some((web, listener)) => web.accept(listener, Arc::clone(&room)).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        () = accept_web => {}
        never = reporter.run() => match never {},
        () = Arc::clone(&router).accept(writers, RouterPort::Writer, Arc::clone(&room)) => {}
        () = Arc::clone(&router).accept(readers, RouterPort::Reader, Arc::clone(&room)) => {}
        () = router.volumes.sweep() => {}
        () = stop => {}
    }
    router.stop.send_replace(true);
    let all = room.acquire_many(u32::try_from(places).unwrap_or(u32::MAX));
    let _ = tokio::join!(timeout(DRAIN, all), reporter.stop());
    reloading.iter().for_each(|task| task.abort());
    router.volumes.all().iter().for_each(|volume| volume.stop_following());
    Ok(())
}

/// Serves only SQL over HTTP and WebSocket, on `listener`, for all volumes of a development cluster. The cluster does not list this
/// as a router. Until the first client connects, it does nothing.
///
/// # Errors
/// Fails if a TLS file cannot be loaded.
pub async fn serve_web(
    listener: TcpListener,
    meta: Vec<SocketAddr>,
    tls: Option<TlsFiles>,
    origins: Vec<String>,
) -> std::io::Result<()> {
    let (first, _) = listener.accept().await?;
    let listen = listener.local_addr()?;
    let config = RouterConfig {
        listen,
        listen_reader: listen,
        http: listen,
        meta,
        volume: "main".to_owned(),
        hold: RouterConfig::DEFAULT_HOLD,
        lag_max: RouterConfig::DEFAULT_LAG_MAX,
        connections_max: RouterConfig::DEFAULT_CONNECTIONS_MAX,
        proxy_protocol: true,
    };
    let room = Arc::new(Semaphore::new(config.connections_max));
    let router =
        Router::new(config, RouterOptions { tls, serves_all_volumes: true, ..RouterOptions::default() })?;
    let web = Web::new(&router, WebOptions { origins, ..WebOptions::new(listen) })?;
    web.admit(first, &room);
    tokio::join!(web.accept(listener, room), router.volumes.sweep());
    Ok(())
}
