//! A client for tools that inspect a storage node. It uses one connection and sends one request at a time, each with a timeout. It
//! does not modify the node's data.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, WriteHalf};
use sextant_node::net::{FrameReader, NetError};
use sextant_redo::wire::{Epochs, PeerKind, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{ClusterId, DecodeError, Lsn, NodeId, PageId, RecordLinks, SegmentId, frame};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

/// Why an admin request failed. The node's state is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AdminError {
    /// The connection failed or timed out.
    #[error(transparent)]
    Net(#[from] NetError),
    /// The reply could not be decoded.
    #[error("malformed answer: {0}")]
    Malformed(#[from] DecodeError),
    /// The node rejected the request.
    #[error(transparent)]
    Refused(SegmentError),
    /// The reply's type does not match the request.
    #[error("unexpected answer of kind {kind}")]
    Unexpected {
        /// The frame kind of the reply.
        kind: u8,
    },
}

/// A connection to one storage node. After any error other than `Refused`, the caller must reconnect.
#[derive(Debug)]
pub struct AdminClient {
    read: FrameReader<ReadHalf>,
    write: WriteHalf,
    max_wait: Duration,
    requests: u64,
}

impl AdminClient {
    /// Connects to `addr` and verifies that the peer is `node` of `cluster`. `max_wait` is the timeout for connecting and for each
    /// request.
    pub async fn connect(
        addr: SocketAddr,
        cluster: ClusterId,
        node: NodeId,
        max_wait: Duration,
    ) -> Result<AdminClient, AdminError> {
        let (read, write) = cluster_transport::connect_within(addr, max_wait).await?.into_split();
        let mut client = AdminClient { read: FrameReader::new(read), write, max_wait, requests: 0 };
        match client.call(&Request::Hello { cluster, node, peer: PeerKind::Admin }).await? {
            Reply::Hello { .. } => Ok(client),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the state of every segment on the node.
    pub async fn status(&mut self) -> Result<Vec<SegmentState>, AdminError> {
        match self.call(&Request::Status).await? {
            Reply::Status(states) => Ok(states),
            other => Err(unexpected(&other)),
        }
    }

    /// Reads `page` as of `read_point`. Returns [`PAGE_SIZE`](sextant_redo::PAGE_SIZE) bytes whose checksum is set but has not
    /// been verified. The node rejects the request unless the segment is complete up to `required_scl`.
    pub async fn read_page(
        &mut self,
        segment: SegmentId,
        epochs: Epochs,
        page: PageId,
        read_point: Lsn,
        required_scl: Lsn,
    ) -> Result<Bytes, AdminError> {
        match self.call(&Request::ReadPage { segment, epochs, page, read_point, required_scl }).await? {
            Reply::Page { image } => Ok(image),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the chain links of up to `max_records` records that follow `after` in the segment's gap-free log.
    pub async fn read_chain(
        &mut self,
        segment: SegmentId,
        epochs: Epochs,
        after: Lsn,
        max_records: u32,
    ) -> Result<Vec<RecordLinks>, AdminError> {
        match self.call(&Request::ReadChain { segment, epochs, after, max_records }).await? {
            Reply::Chain { links, .. } => Ok(links),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the concatenated batches that hold records in `(after, up_to]`, stopping once they reach `max_bytes`, and the LSN
    /// of their last record.
    pub async fn read_log(
        &mut self,
        segment: SegmentId,
        epochs: Epochs,
        (after, up_to): (Lsn, Lsn),
        max_bytes: u32,
    ) -> Result<(Bytes, Lsn), AdminError> {
        match self.call(&Request::ReadLog { segment, epochs, after, up_to, max_bytes }).await? {
            Reply::Log { batches, last } => Ok((batches, last)),
            other => Err(unexpected(&other)),
        }
    }

    /// Makes the segment archive its log now, if it is its protection group's archiver. See [`Request::Archive`].
    pub async fn archive(&mut self, segment: SegmentId) -> Result<SegmentState, AdminError> {
        match self.call(&Request::Archive { segment }).await? {
            Reply::State(state) => Ok(state),
            other => Err(unexpected(&other)),
        }
    }

    async fn call(&mut self, request: &Request) -> Result<Reply, AdminError> {
        self.requests += 1;
        let mut out = Vec::new();
        frame::encode(&mut out, request.kind(), self.requests, &request.payload());
        let max_wait = self.max_wait;
        let exchange = async {
            self.write.write_all(&out).await.map_err(NetError::from)?;
            self.read.expect_next().await
        };
        let answer =
            timeout(max_wait, exchange).await.map_err(|_| NetError::TimedOut { after: max_wait })??;
        match Reply::decode(answer.kind, &answer.payload)? {
            Reply::Error(error) => Err(AdminError::Refused(error)),
            reply => Ok(reply),
        }
    }
}

fn unexpected(reply: &Reply) -> AdminError {
    AdminError::Unexpected { kind: reply.kind() }
}
