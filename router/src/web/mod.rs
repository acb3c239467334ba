//! SQL over HTTP and WebSocket, in the protocol of `@neondatabase/serverless`. Both transports are clients of an ordinary session,
//! so holding, pooling, waking a branch and failover work as for any other.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | the port: TLS, paths, and the origins of browsers |
//! | `sql` | serves one request to `/sql` |
//! | `target` | the connection string (pure) |
//! | `request`, `response` | translates JSON into messages, and back (pure) |
//! | `logins` | the remembered logins |
//! | `budget` | the memory of all requests |
//! | `socket` | a WebSocket at `/v2` |
//! | `failure` | errors, and their HTTP status |
//!
//! Invariants: no password crosses the network in plain text, unless a proxy is configured. No connection string is logged.

mod budget;
mod failure;
mod logins;
mod request;
mod response;
mod socket;
mod sql;
mod target;

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::server::conn::http1;
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use sextant_node::net::{AcceptOutcome, Acceptor};
use sextant_node::tick;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};

use self::budget::Budget;
use self::failure::Failure;
use self::logins::Logins;
pub use self::request::translate_request;
use crate::choice::choose_volume;
use crate::errors::RouterError;
use crate::metrics;
use crate::opening::{Opening, Origin};
use crate::run::{Route, Router, RouterPort};
use crate::startup::STARTUP;

/// How long a connection may take to send the headers of its next request.
const HEADERS_TIMEOUT: Duration = Duration::from_secs(30);
/// The limit on the headers of a request. It has room for the longest token.
const HEADERS_BYTES_MAX: usize = 80 << 10;
/// How long the body of a refused request is discarded. A client that is still sending would otherwise not read the refusal.
const LINGER: Duration = Duration::from_secs(2);
const TLS_HANDSHAKE: u8 = 0x16;

type Response = hyper::Response<UnsyncBoxBody<Bytes, Infallible>>;

/// The settings of the web port.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct WebOptions {
    pub listen: SocketAddr,
    /// The origins of the pages that may connect, or `*` for all.
    pub origins: Vec<String>,
    /// Whether only a proxy can reach the port. It terminates TLS, and names the client in `X-Forwarded-For`.
    pub is_behind_proxy: bool,
    /// The limit on the body of a request, and on the rows of a response.
    pub body_bytes_max: usize,
    /// The memory of all requests and responses together.
    pub memory_bytes: usize,
}

impl WebOptions {
    /// Returns the defaults.
    #[must_use]
    pub fn new(listen: SocketAddr) -> WebOptions {
        WebOptions {
            listen,
            origins: Vec::new(),
            is_behind_proxy: false,
            body_bytes_max: 10 << 20,
            memory_bytes: 256 << 20,
        }
    }

    /// Returns the least `memory_bytes` with which the largest request and response fit.
    #[must_use]
    pub fn memory_bytes_min(&self) -> usize {
        Budget::least_for(self.body_bytes_max)
    }
}

pub(crate) struct Web {
    router: Arc<Router>,
    options: WebOptions,
    logins: Logins,
    budget: Budget,
}

/// One connection to the port.
struct Peer {
    origin: Origin,
    /// Closes the connection, whose client does not read its response.
    stalled: Notify,
    /// Counts toward `connections_max`, also after an upgrade.
    place: Option<OwnedSemaphorePermit>,
}

fn respond(status: StatusCode, body: impl Into<Bytes>) -> Response {
    let mut response = Response::new(Full::new(body.into()).boxed_unsync());
    *response.status_mut() = status;
    response
}

fn as_json(mut response: Response) -> Response {
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn header_text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| std::str::from_utf8(value.as_bytes()).ok())
}

impl Web {
    pub(crate) fn new(router: &Arc<Router>, options: WebOptions) -> io::Result<Arc<Web>> {
        Ok(Arc::new(Web {
            router: Arc::clone(router),
            logins: Logins::new()?,
            budget: Budget::new(options.memory_bytes, options.body_bytes_max),
            options,
        }))
    }

    /// Accepts connections, each of which takes a place in `room`. Never returns.
    pub(crate) async fn accept(self: Arc<Web>, listener: TcpListener, room: Arc<Semaphore>) {
        let mut acceptor = Acceptor::new(listener);
        let accept = async {
            loop {
                match acceptor.accept().await {
                    Ok(AcceptOutcome::Connection(stream, _)) => self.admit(stream, &room),
                    Ok(AcceptOutcome::TooMany(..)) => {
                        tracing::warn!(
                            "a web client was refused at the open file limit; raise the limit (ulimit -n)"
                        );
                    }
                    Err(error) => {
                        tracing::warn!("cannot accept a connection: {error}");
                        sleep(Duration::from_millis(100)).await;
                    }
                }
            }
        };
        let sweep = async {
            loop {
                tick::next(Duration::from_secs(1)).await;
                self.logins.sweep();
            }
        };
        tokio::select! {
            () = accept => {}
            () = sweep => {}
        }
    }

    pub(crate) fn admit(self: &Arc<Web>, stream: TcpStream, room: &Arc<Semaphore>) {
        let (web, place) = (Arc::clone(self), Arc::clone(room).try_acquire_owned().ok());
        tokio::spawn(async move {
            // A client without a place is only told so.
            let limit = if place.is_some() { Duration::MAX } else { LINGER };
            if let Ok(Err(error)) = timeout(limit, web.serve_connection(stream, place)).await {
                tracing::debug!("a web connection ended: {error}");
            }
        });
    }

    async fn serve_connection(
        self: Arc<Web>,
        stream: TcpStream,
        place: Option<OwnedSemaphorePermit>,
    ) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut origin =
            Origin { client: stream.peer_addr()?, here: stream.local_addr()?, certificate: None };
        let mut first = [0];
        timeout(HEADERS_TIMEOUT, stream.peek(&mut first)).await??;
        let peer = |origin| Arc::new(Peer { origin, stalled: Notify::new(), place });
        match self.router.tls.as_ref().filter(|_| first == [TLS_HANDSHAKE]).map(|tls| tls.current()) {
            Some(tls) => {
                let stream = timeout(
                    STARTUP,
                    tokio_rustls::TlsAcceptor::from(Arc::clone(&tls.for_web)).accept(stream),
                )
                .await??;
                origin.certificate = Some(tls.certificate.clone());
                Box::pin(self.serve_http(stream, peer(origin))).await
            }
            None => Box::pin(self.serve_http(stream, peer(origin))).await,
        }
    }

    async fn serve_http(
        self: Arc<Web>,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        peer: Arc<Peer>,
    ) -> io::Result<()> {
        let mut stopping = self.router.stopping();
        let service = hyper::service::service_fn(|request| {
            let (web, peer) = (Arc::clone(&self), Arc::clone(&peer));
            Box::pin(async move { Ok::<_, Infallible>(web.handle(request, &peer).await) })
        });
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(HEADERS_TIMEOUT).max_buf_size(HEADERS_BYTES_MAX);
        let mut connection =
            std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service).with_upgrades());
        tokio::select! {
            biased;
            ended = &mut connection => return ended.map_err(io::Error::other),
            () = peer.stalled.notified() => return Err(io::ErrorKind::TimedOut.into()),
            _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
        }
        connection.as_mut().graceful_shutdown();
        connection.await.map_err(io::Error::other)
    }

    async fn handle(self: &Arc<Web>, request: Request<Incoming>, peer: &Arc<Peer>) -> Response {
        let (began, (mut head, body)) = (Instant::now(), request.into_parts());
        let (page, mut body) = (head.headers.get(header::ORIGIN).cloned(), Some(body));
        let is_allowed = page
            .as_ref()
            .is_none_or(|page| self.options.origins.iter().any(|one| one == "*" || page == one.as_str()));
        let served = async {
            if !is_allowed {
                return Err(Failure::http(
                    StatusCode::FORBIDDEN,
                    "pages of this origin may not connect; see the router's web_origins",
                ));
            }
            let origin = self.origin_of(&head.headers, peer)?;
            match (head.uri.path(), &head.method) {
                ("/sql", &Method::POST) => self.serve_sql(&head.headers, &mut body, origin, peer).await,
                ("/sql", &Method::OPTIONS) => Ok(preflight()),
                ("/sql", _) => {
                    Err(Failure::http(StatusCode::METHOD_NOT_ALLOWED, "send SQL with the method POST"))
                }
                // The driver's setting wsProxy makes it use /v1.
                ("/v1" | "/v2", _) => self.upgrade(&mut head, origin, peer),
                _ => Err(Failure::http(
                    StatusCode::NOT_FOUND,
                    "this port serves SQL at /sql, and WebSocket at /v2",
                )),
            }
        };
        let mut response = served.await.unwrap_or_else(Failure::into_response);
        if let Some(mut unread) = body.filter(|body| !hyper::body::Body::is_end_stream(body)) {
            tokio::spawn(timeout(LINGER, async move { while let Some(Ok(_)) = unread.frame().await {} }));
        }
        if let Some(page) = page.filter(|_| is_allowed) {
            response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, page);
            response.headers_mut().insert(header::VARY, HeaderValue::from_static("Origin"));
        }
        metrics::WEB_REQUESTS.with_label_values(&[response.status().as_str()]).inc();
        metrics::WEB_SECONDS.observe(began.elapsed().as_secs_f64());
        response
    }

    /// Returns the client as engines will know it, unless its connection may not carry a password.
    fn origin_of(&self, headers: &HeaderMap, peer: &Peer) -> Result<Origin, Failure> {
        let mut origin = peer.origin.clone();
        if peer.place.is_none() {
            return Err(Failure::http(StatusCode::SERVICE_UNAVAILABLE, "sorry, too many clients already"));
        }
        if !self.options.is_behind_proxy {
            return match origin.certificate.is_some() || origin.client.ip().to_canonical().is_loopback() {
                true => Ok(origin),
                false => Err(Failure::http(
                    StatusCode::FORBIDDEN,
                    "plain HTTP is accepted only on loopback; use HTTPS",
                )),
            };
        }
        // Only the last entry of each header is the proxy's own.
        let last =
            |name| Some(headers.get_all(name).iter().next_back()?.to_str().ok()?.rsplit(',').next()?.trim());
        let address = |text: &str| {
            text.parse::<IpAddr>()
                .ok()
                .or_else(|| text.parse::<SocketAddr>().ok().map(|with_port| with_port.ip()))
        };
        let client = last("x-forwarded-for").and_then(address);
        let client = client.ok_or_else(|| {
            Failure::http(StatusCode::FORBIDDEN, "the proxy must name the client in X-Forwarded-For")
        })?;
        let is_encrypted = last("x-forwarded-proto")
            .map_or(origin.certificate.is_some(), |scheme| matches!(scheme, "https" | "wss"));
        origin.client.set_ip(client);
        origin.certificate =
            self.router.tls.as_ref().filter(|_| is_encrypted).map(|tls| tls.current().certificate.clone());
        Ok(origin)
    }

    /// Finds the volume of a startup packet, for a client that has named `host`.
    async fn route(
        &self,
        startup: &Bytes,
        host: &str,
        origin: &Origin,
    ) -> Result<(Route, Opening), RouterError> {
        let router = &self.router;
        let find = async |host: &str| {
            let (name, startup) = choose_volume(startup, Some(host), &router.config.volume, &router.options)?;
            let volume = router.volumes.get(&name).await?;
            Ok((
                Route { router: Arc::clone(router), side: RouterPort::Writer, volume },
                origin.opening(router, startup),
            ))
        };
        let host = host.to_ascii_lowercase();
        let found: Result<_, RouterError> = find(&host).await;
        // @vercel/postgres insists on this suffix in the first label.
        match host.split_once("-pooler.").filter(|_| found.is_err()) {
            Some((volume, domain)) => find(&format!("{volume}.{domain}")).await,
            None => found,
        }
    }
}

/// Answers a browser that asks which requests it may send.
fn preflight() -> Response {
    let allowed = "Authorization, Content-Type, Neon-Connection-String, Neon-Raw-Text-Output, Neon-Array-Mode, \
        Neon-Batch-Isolation-Level, Neon-Batch-Read-Only, Neon-Batch-Deferrable";
    let mut response = respond(StatusCode::NO_CONTENT, "");
    for (name, value) in [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "POST"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, allowed),
        (header::ACCESS_CONTROL_MAX_AGE, "3600"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}
