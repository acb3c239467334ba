//! A replica's connection to the writer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use hyper::client::conn::http1;
use hyper::ext::ReasonPhrase;
use hyper::{Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, Stream, WriteHalf};
use sextant_redo::{FeatureLevel, frame};
use sextant_volume::follow::{FollowRequest, FollowResponse, ToReplica, ToWriter};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::PROTOCOL;
use super::lease::{Claim, Lease, LeaseMessage};
use crate::session::{RelayMessage, Upstream};

/// How long the replica waits for a message before it considers the connection broken. The writer sends a
/// heartbeat every 50 ms.
const SILENCE: Duration = Duration::from_secs(2);
/// The maximum size of the HTTP response header, in bytes.
const HEAD_MAX: usize = 16 * 1024;
const CLOSED: &str = "the writer closed the connection";

/// The receiving side of a replica's connection to the writer.
pub(crate) struct Link {
    read: ReadHalf,
    buffer: BytesMut,
    /// The writer's feature level.
    pub(super) level: FeatureLevel,
    /// The time from which the times of leases count.
    pub(super) opened: Instant,
    /// The end of the last lease that the writer has granted.
    pub(super) leased_until: Option<Instant>,
    sends_notifications: bool,
    upstream: Option<Arc<Upstream>>,
}

impl Link {
    /// Connects to the writer's HTTP port and performs the replication handshake.
    pub(crate) async fn open(
        address: &str,
        token: Option<&str>,
        follow: FollowRequest,
        lease: Option<Lease>,
    ) -> Result<(Link, WriteHalf, FollowResponse), String> {
        match timeout(SILENCE, Link::introduce(address, token, follow, lease)).await {
            Ok(opened) => opened,
            Err(_) => Err("the connection attempt timed out".to_owned()),
        }
    }

    async fn introduce(
        address: &str,
        token: Option<&str>,
        follow: FollowRequest,
        lease: Option<Lease>,
    ) -> Result<(Link, WriteHalf, FollowResponse), String> {
        let stream = cluster_transport::connect(address).await.map_err(|error| error.to_string())?;
        let (level, opened) = (FeatureLevel::default(), Instant::now());
        let (stream, buffer) = Box::pin(upgrade(stream, address, token)).await?;
        let (read, mut write) = stream.into_split();
        let mut link = Link {
            read,
            buffer,
            level,
            opened,
            leased_until: None,
            sends_notifications: false,
            upstream: None,
        };
        let mut out = Vec::new();
        LeaseMessage::Claim(Claim::at(Instant::now(), lease)).encode(&mut out);
        ToWriter::Follow(follow).encode(&mut out);
        write.write_all(&out).await.map_err(|error| error.to_string())?;
        match link.next().await? {
            ToReplica::Welcome(welcome) => Ok((link, write, welcome)),
            _ => Err("the handshake reply did not include the log's start position".to_owned()),
        }
    }

    /// Passes the writer's notifications to `upstream` from now on.
    pub(super) fn relay_to(&mut self, upstream: &Arc<Upstream>) {
        upstream.connected(self.sends_notifications);
        self.upstream = Some(Arc::clone(upstream));
    }

    async fn fill(&mut self) -> Result<(), String> {
        match timeout(SILENCE, self.read.read_buf(&mut self.buffer)).await {
            Ok(Ok(0)) => Err(CLOSED.to_owned()),
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err(format!("the writer sent nothing for {SILENCE:?}")),
        }
    }

    /// Reads the next message from the writer.
    pub(crate) async fn next(&mut self) -> Result<ToReplica, String> {
        loop {
            while let Some(frame) = frame::decode(&mut self.buffer).map_err(|error| error.to_string())? {
                self.level = frame.level;
                if let Some(message) = ToReplica::decode(&frame).map_err(|error| error.to_string())? {
                    return Ok(message);
                }
                if let Some(LeaseMessage::Grant(ms)) = LeaseMessage::decode(&frame) {
                    self.leased_until = self.opened.checked_add(Duration::from_millis(ms));
                }
                match (RelayMessage::decode(&frame), &self.upstream) {
                    (Some(RelayMessage::Available), _) => self.sends_notifications = true,
                    (Some(message), Some(upstream)) => upstream.receive(message),
                    _ => {}
                }
            }
            self.fill().await?;
        }
    }
}

/// Asks the writer to switch to the replication protocol. Returns the stream, and the bytes that were read after the HTTP response.
async fn upgrade(stream: Stream, address: &str, token: Option<&str>) -> Result<(Stream, BytesMut), String> {
    let mut request = Request::get("/follow")
        .header(header::HOST, address)
        .header(header::CONNECTION, "upgrade")
        .header(header::UPGRADE, PROTOCOL);
    if let Some(token) = token {
        request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
    }
    let request = request
        .body(String::new())
        .map_err(|error| format!("the writer's address or the http_token is invalid in HTTP: {error}"))?;
    let handshake = http1::Builder::new().max_buf_size(HEAD_MAX).handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await.map_err(describe)?;
    let ask = async {
        let response = sender.send_request(request).await.map_err(describe)?;
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            return Err(refusal(&response));
        }
        hyper::upgrade::on(response).await.map_err(describe)
    };
    // The connection has no task of its own, so a timeout closes it. Its errors also fail the request.
    let drive = async {
        drop(connection.with_upgrades().await);
        std::future::pending().await
    };
    let upgraded = tokio::select! {
        biased;
        upgraded = ask => upgraded?,
        never = drive => never,
    };
    let parts = upgraded
        .downcast::<TokioIo<Stream>>()
        .map_err(|_| "the HTTP client did not return the connection")?;
    Ok((parts.io.into_inner(), parts.read_buf.into()))
}

/// Explains a response that does not accept the upgrade.
fn refusal<B>(response: &Response<B>) -> String {
    match response.status() {
        StatusCode::NOT_FOUND => "the writer's version does not support replication".to_owned(),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
            "authentication failed: this engine needs the same http_token, or a certificate of the cluster (tls_dir)"
                .to_owned()
        }
        status => {
            // hyper keeps the reason only if it is not the usual one.
            let reason = match response.extensions().get::<ReasonPhrase>() {
                Some(own) => String::from_utf8_lossy(own.as_bytes()),
                None => status.canonical_reason().unwrap_or_default().into(),
            };
            format!("unexpected HTTP response \"{:?} {} {reason}\"", response.version(), status.as_str())
        }
    }
}

/// Explains why there is no response.
fn describe(error: hyper::Error) -> String {
    if error.is_parse() {
        return "the response is not valid HTTP".to_owned();
    }
    if error.is_incomplete_message() || error.is_canceled() || error.is_closed() {
        return CLOSED.to_owned();
    }
    // The message of an I/O error is in the cause.
    std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// Requests the upgrade from a server that sends `response` and closes the connection. Returns the lines of the request, and all
    /// bytes after the response's header.
    async fn exchange(response: &str) -> (Vec<String>, Result<Vec<u8>, String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let serve = async {
            let mut lines = BufReader::new(listener.accept().await.expect("a client").0).lines();
            let mut request = Vec::new();
            while let Some(line) = lines.next_line().await.expect("a request").filter(|line| !line.is_empty())
            {
                request.push(line);
            }
            lines.get_mut().write_all(response.as_bytes()).await.expect("sent");
            request
        };
        let ask = async {
            let stream = cluster_transport::connect(address).await.expect("connects");
            let (mut stream, buffer) = upgrade(stream, "writer:1", Some("secret")).await?;
            let mut bytes = buffer.to_vec();
            stream.read_to_end(&mut bytes).await.expect("read");
            Ok(bytes)
        };
        tokio::join!(serve, ask)
    }

    #[tokio::test]
    async fn the_bytes_after_the_response_are_kept() {
        let (request, bytes) =
            exchange("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\n\r\nfirst frame").await;
        let protocol = format!("upgrade: {PROTOCOL}");
        let headers = ["host: writer:1", "connection: upgrade", &protocol, "authorization: Bearer secret"];
        assert_eq!(request[0], "GET /follow HTTP/1.1");
        assert_eq!(request[1..], headers);
        assert_eq!(bytes, Ok(b"first frame".to_vec()));
    }

    #[tokio::test]
    async fn a_refusal_is_explained() {
        for (response, why) in [
            ("HTTP/1.1 404 Not Found\r\n\r\n", "the writer's version does not support replication"),
            ("HTTP/1.1 401 Unauthorized\r\n\r\n", "authentication failed"),
            (
                "HTTP/1.1 503 Service Unavailable\r\n\r\n",
                "unexpected HTTP response \"HTTP/1.1 503 Service Unavailable\"",
            ),
            ("HTTP/1.0 200 Fine\r\n\r\n", "unexpected HTTP response \"HTTP/1.0 200 Fine\""),
            ("hello\r\n\r\n", "the response is not valid HTTP"),
            ("", CLOSED),
        ] {
            let error = exchange(response).await.1.expect_err(response);
            assert!(error.starts_with(why), "{response}: {error}");
        }
    }
}
