//! A replica's connection to the writer.

use std::time::{Duration, Instant};

use bytes::BytesMut;
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, WriteHalf};
use sextant_redo::{FeatureLevel, frame};
use sextant_volume::follow::{FollowRequest, FollowResponse, ToReplica, ToWriter};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::PROTOCOL;
use super::lease::{Claim, Lease, LeaseMessage};

/// How long the replica waits for a message before it considers the connection broken. The writer sends a
/// heartbeat every 50 ms.
const SILENCE: Duration = Duration::from_secs(2);
/// The maximum size of the HTTP response header, in bytes.
const HEAD_MAX: usize = 16 * 1024;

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
        let (read, mut write) = stream.into_split();
        let token = token.map(|token| format!("Authorization: Bearer {token}\r\n")).unwrap_or_default();
        let request = format!(
            "GET /follow HTTP/1.1\r\nHost: {address}\r\nConnection: upgrade\r\nUpgrade: {PROTOCOL}\r\n{token}\r\n"
        );
        write.write_all(request.as_bytes()).await.map_err(|error| error.to_string())?;
        let (level, opened) = (FeatureLevel::default(), Instant::now());
        let mut link = Link { read, buffer: BytesMut::new(), level, opened, leased_until: None };
        link.accepted().await?;
        let mut out = Vec::new();
        LeaseMessage::Claim(Claim::at(Instant::now(), lease)).encode(&mut out);
        ToWriter::Follow(follow).encode(&mut out);
        write.write_all(&out).await.map_err(|error| error.to_string())?;
        match link.next().await? {
            ToReplica::Welcome(welcome) => Ok((link, write, welcome)),
            _ => Err("the handshake reply did not include the log's start position".to_owned()),
        }
    }

    /// Reads the HTTP response and checks that the upgrade was accepted.
    async fn accepted(&mut self) -> Result<(), String> {
        loop {
            if let Some(end) = self.buffer.windows(4).position(|bytes| bytes == b"\r\n\r\n") {
                let head = self.buffer.split_to(end + 4);
                if head.starts_with(b"HTTP/1.1 101 ") {
                    return Ok(());
                }
                let head = String::from_utf8_lossy(&head).into_owned();
                let status = head.lines().next().unwrap_or_default();
                return Err(match status.split(' ').nth(1) {
                    Some("404") => "the writer's version does not support replication".to_owned(),
                    Some("401" | "403") => {
                        "authentication failed: this engine needs the same http_token, or a certificate of the cluster (tls_dir)"
                            .to_owned()
                    }
                    _ => format!("unexpected HTTP response \"{status}\""),
                });
            }
            if self.buffer.len() > HEAD_MAX {
                return Err("the response is not valid HTTP".to_owned());
            }
            self.fill().await?;
        }
    }

    async fn fill(&mut self) -> Result<(), String> {
        match timeout(SILENCE, self.read.read_buf(&mut self.buffer)).await {
            Ok(Ok(0)) => Err("the writer closed the connection".to_owned()),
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
            }
            self.fill().await?;
        }
    }
}
