//! A blocking connection to a storage node, for load generators.

use std::io::{ErrorKind, IoSlice, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::BytesMut;
use sextant_redo::frame::{self, Frame};
use sextant_redo::wire::{PeerKind, Reply, Request};
use sextant_redo::{ClusterId, NodeId};

use crate::BenchError;

/// Timeout for a reply from the node.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Client {
    stream: TcpStream,
    try_receive: BytesMut,
    chunk: Vec<u8>,
    /// Encoded requests that have not been sent yet.
    queued: Vec<u8>,
    next: u64,
}

impl Client {
    /// Connects and performs the `Hello` handshake.
    pub(super) fn connect(addr: SocketAddr, cluster: ClusterId, node: NodeId) -> Result<Client, BenchError> {
        let what = || format!("cannot connect to the storage node at {addr}");
        let stream = TcpStream::connect(addr).map_err(BenchError::io(what()))?;
        stream.set_nodelay(true).map_err(BenchError::io(what()))?;
        stream.set_read_timeout(Some(ANSWER_LIMIT)).map_err(BenchError::io(what()))?;
        let mut client = Client {
            stream,
            try_receive: BytesMut::new(),
            chunk: vec![0; 256 << 10],
            queued: Vec::new(),
            next: 0,
        };
        client.call(&Request::Hello { cluster, node, peer: PeerKind::Admin })?;
        Ok(client)
    }

    /// Queues a request for the next [`Client::flush`] and returns its request number.
    pub(super) fn queue(&mut self, request: &Request) -> u64 {
        self.next += 1;
        frame::encode(&mut self.queued, request.kind(), self.next, &request.payload());
        self.next
    }

    /// Sends the queued requests, in one system call if the socket has room.
    pub(super) fn flush(&mut self) -> Result<(), BenchError> {
        if !self.queued.is_empty() {
            let sent = self.stream.write_all(&self.queued);
            sent.map_err(BenchError::io("cannot send to the storage node"))?;
            self.queued.clear();
        }
        Ok(())
    }

    /// Sends a request whose payload is the concatenation of `parts`, without copying them. Returns the request number.
    pub(super) fn send_parts(&mut self, kind: u8, parts: [&[u8]; 2]) -> Result<u64, BenchError> {
        self.flush()?;
        self.next += 1;
        let header = frame::header(kind, self.next, &parts);
        let mut slices = [&header, parts[0], parts[1]].map(IoSlice::new);
        let mut left = &mut slices[..];
        while !left.is_empty() {
            match self.stream.write_vectored(left) {
                Ok(0) => {
                    return Err(BenchError::Peer("the storage node's socket accepts no more data".into()));
                }
                Ok(sent) => IoSlice::advance_slices(&mut left, sent),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(BenchError::io("cannot send to the storage node")(error)),
            }
        }
        Ok(self.next)
    }

    /// Sends a request and returns its request number.
    pub(super) fn send(&mut self, request: &Request) -> Result<u64, BenchError> {
        let number = self.queue(request);
        self.flush()?;
        Ok(number)
    }

    /// Returns the next buffered reply with its request number, without blocking.
    pub(super) fn try_receive(&mut self) -> Result<Option<(u64, Reply)>, BenchError> {
        let bad = |what: String| BenchError::Peer(format!("invalid reply from the storage node: {what}"));
        let frame = frame::decode(&mut self.try_receive).map_err(|e| bad(e.to_string()))?;
        let Some(Frame { kind, request, payload, .. }) = frame else { return Ok(None) };
        match Reply::decode(kind, &payload).map_err(|e| bad(e.to_string()))? {
            Reply::Error(error) => {
                Err(BenchError::Peer(format!("the storage node rejected a request: {error}")))
            }
            reply => Ok(Some((request, reply))),
        }
    }

    /// Waits for the next reply to any request. An error reply ends the benchmark.
    pub(super) fn receive(&mut self) -> Result<(u64, Reply), BenchError> {
        loop {
            if let Some(answer) = self.try_receive()? {
                return Ok(answer);
            }
            let read = self.stream.read(&mut self.chunk);
            match read.map_err(BenchError::io("cannot read from the storage node"))? {
                0 => return Err(BenchError::Peer("the storage node closed the connection".into())),
                n => self.try_receive.extend_from_slice(&self.chunk[..n]),
            }
        }
    }

    /// Sends a request and waits for its reply. No other request may be in flight.
    pub(super) fn call(&mut self, request: &Request) -> Result<Reply, BenchError> {
        self.send(request)?;
        Ok(self.receive()?.1)
    }
}
