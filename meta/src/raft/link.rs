//! A persistent connection to another member, which survives cancelled calls.
//!
//! A call may be cancelled at any point. Its unsent bytes are sent before the next call, and its late reply is skipped. A slow
//! peer therefore causes no reconnection and no TLS handshake.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::{Buf, Bytes};
use sextant_node::cluster_transport::{self, ReadHalf, WriteHalf};
use sextant_node::net::FrameReader;
use sextant_redo::frame;
use sextant_redo::frame::Frame;
use tokio::io::AsyncWriteExt;
use tokio::time::Instant;

use super::wire::{SNAPSHOT_PART, SNAPSHOT_PART_BYTES};

/// A connection is replaced once a reply has been outstanding for this long, because its packets may be getting lost.
const STALLED: Duration = Duration::from_secs(3);

/// A connection to another member on which calls can be cancelled safely.
pub(super) struct Link {
    pub(super) addr: SocketAddr,
    reader: FrameReader<ReadHalf>,
    writer: WriteHalf,
    unsent: Bytes,
    /// The ID of the last request.
    requests: u64,
    /// When the link began to wait for a reply without receiving anything; `None` if no reply is outstanding.
    waits_since: Option<Instant>,
    /// [`STALLED`], or more if the connection was slow to open.
    patience: Duration,
}

impl Link {
    pub(super) async fn open(addr: SocketAddr) -> Result<Link, String> {
        let began = Instant::now();
        let stream = cluster_transport::connect_patiently(addr, STALLED).await;
        let (reader, writer) = stream.map_err(|error| error.to_string())?.into_split();
        Ok(Link {
            addr,
            reader: FrameReader::new(reader),
            writer,
            unsent: Bytes::new(),
            requests: 0,
            waits_since: None,
            patience: STALLED + cluster_transport::extra_patience(began.elapsed()),
        })
    }

    /// Whether a reply has been outstanding for too long.
    pub(super) fn is_stalled(&self) -> bool {
        self.waits_since.is_some_and(|since| since.elapsed() >= self.patience)
    }

    /// Sends the snapshot data `bulk` in parts, then the request, and returns the reply. Cancel-safe. After an error, the
    /// connection is unusable.
    pub(super) async fn exchange(&mut self, kind: u8, payload: &[u8], bulk: &[u8]) -> Result<Frame, String> {
        self.waits_since.get_or_insert_with(Instant::now);
        self.send().await?;
        self.requests += 1;
        let mut out = Vec::with_capacity(bulk.len() + frame::FRAME_HEADER_SIZE + payload.len());
        for part in bulk.chunks(SNAPSHOT_PART_BYTES) {
            frame::encode(&mut out, SNAPSHOT_PART, self.requests, part);
        }
        frame::encode(&mut out, kind, self.requests, payload);
        self.unsent = out.into();
        self.send().await?;
        loop {
            let reply = self.reader.expect_next().await.map_err(|error| error.to_string())?;
            if reply.request > self.requests {
                return Err(format!("received a reply to request {}, which was never sent", reply.request));
            }
            self.waits_since = (reply.request < self.requests).then(Instant::now);
            if self.waits_since.is_none() {
                return Ok(reply);
            }
        }
    }

    async fn send(&mut self) -> Result<(), String> {
        while !self.unsent.is_empty() {
            match self.writer.write(&self.unsent).await.map_err(|error| error.to_string())? {
                0 => return Err("the peer no longer accepts data on this connection".to_owned()),
                written => self.unsent.advance(written),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_cancelled_call_leaves_the_connection_usable() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("bound");
        let mut link = Link::open(addr).await.expect("connected");
        let (read, mut write) = listener.accept().await.expect("accepted").0.into_split();
        // The peer is not reading yet, so the second call is cancelled in the middle of sending.
        for bulk in [Vec::new(), vec![7; 32 << 20]] {
            assert!(timeout(Duration::from_millis(20), link.exchange(1, b"late", &bulk)).await.is_err());
        }
        tokio::spawn(async move {
            let mut reader = FrameReader::new(read);
            while let Some(request) = reader.next().await.expect("whole frames") {
                if request.kind == 1 {
                    let mut out = Vec::new();
                    frame::encode(&mut out, 2, request.request, &request.payload);
                    write.write_all(&out).await.expect("sent");
                }
            }
        });
        let reply = link.exchange(1, b"next", &[]).await.expect("answered");
        assert_eq!(&reply.payload[..], b"next");
        assert!(link.waits_since.is_none());
    }
}
