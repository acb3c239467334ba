//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::SystemTime;

use axum::http::HeaderMap;
use sextant_redo::frame::Frame;
use tokio::io::AsyncRead;
use tokio::net::TcpStream;

use crate::access::{AccessPolicy, Refusal};
use crate::cluster_transport::Stream;
use crate::encryption::{BlockCipher, DataKey, FileTweak};
use crate::http_port::Caller;
use crate::net::{Acceptor, FrameReader, NetError};
use crate::pem::TlsError;
use crate::proxy::ProxiedClient;
use crate::tries::AttemptBackoff;

#[rustfmt::skip]
impl Acceptor {
    #[deprecated(since = "0.3.0", note = "renamed to `with_pending`")]
    pub fn behind(self, came: impl IntoIterator<Item = (TcpStream, SocketAddr)>) -> Acceptor { self.with_pending(came) }
}

#[rustfmt::skip]
impl AccessPolicy {
    #[deprecated(since = "0.3.0", note = "renamed to `check_cluster_peer`")]
    pub fn check_process(&self, caller: Caller, headers: &HeaderMap) -> Result<(), Refusal> { self.check_cluster_peer(caller, headers) }
}

#[rustfmt::skip]
impl AttemptBackoff {
    #[deprecated(since = "0.3.0", note = "renamed to `record_attempt`")]
    pub fn learn(&mut self, succeeded: bool) { self.record_attempt(succeeded) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_opportunity`")]
    pub fn pass(&mut self) { self.record_opportunity() }
}

#[rustfmt::skip]
impl DataKey {
    #[deprecated(since = "0.3.0", note = "renamed to `block_cipher`")]
    pub fn blocks(&self) -> io::Result<BlockCipher> { self.block_cipher() }
    #[deprecated(since = "0.3.0", note = "renamed to `exists_in`")]
    pub fn is_in(dir: &Path) -> bool { Self::exists_in(dir) }
}

#[rustfmt::skip]
impl FileTweak {
    #[deprecated(since = "0.3.0", note = "renamed to `from_file_name`")]
    pub fn of(name: &str) -> FileTweak { Self::from_file_name(name) }
}

#[rustfmt::skip]
impl<R: AsyncRead + Unpin> FrameReader<R> {
    #[deprecated(since = "0.3.0", note = "renamed to `next_buffered`")]
    pub fn buffered(&mut self) -> Result<Option<Frame>, NetError> { self.next_buffered() }
}

#[rustfmt::skip]
impl ProxiedClient {
    #[deprecated(since = "0.3.0", note = "renamed to `encode_header`")]
    pub fn header(&self, server: SocketAddr) -> Vec<u8> { self.encode_header(server) }
    #[deprecated(since = "0.3.0", note = "renamed to `read_header`")]
    pub async fn read(stream: &mut TcpStream) -> io::Result<Option<ProxiedClient>> { Self::read_header(stream).await }
}

#[rustfmt::skip]
impl Stream {
    #[deprecated(since = "0.3.0", note = "renamed to `has_peer_certificate`")]
    pub fn is_certified(&self) -> bool { self.has_peer_certificate() }
    #[deprecated(since = "0.3.0", note = "renamed to `peer_certificate_expiry`")]
    pub fn peer_ends(&self) -> Option<SystemTime> { self.peer_certificate_expiry() }
}

#[rustfmt::skip]
impl TlsError {
    #[deprecated(since = "0.3.0", note = "renamed to `invalid_content`")]
    pub fn content(path: &Path, cause: impl ToString) -> TlsError { Self::invalid_content(path, cause) }
}
