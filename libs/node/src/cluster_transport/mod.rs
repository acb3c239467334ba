//! Connections between the processes of a cluster, either plain or with mutual TLS.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | [`enable_tls`] enables TLS; [`connect`] and [`accept`] open connections |
//! | `keys` | loads the certificate, key and CAs from a folder |
//! | `handshakes` | keeps incoming handshakes off the serving thread |
//! | `stream` | one type for both kinds of connection |
//! | `secured` | non-blocking TLS reads and writes |
//!
//! A process belongs to one cluster, so the configuration is process-wide. Invariants: without [`enable_tls`], a connection is a plain
//! socket. With [`Mode::Require`], no application data is exchanged until the peer has presented a cluster certificate. A
//! handshake times out after [`HANDSHAKE_TIMEOUT`].
//!
//! A certificate proves only cluster membership. It is issued for the name [`CERTIFICATE_DNS_NAME`] instead of a host, because processes change
//! addresses, and a process's permissions do not depend on its role.

mod handshakes;
mod keys;
mod secured;
mod stream;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime};

use keys::Keys;
pub use keys::{CA_FILE, CERTIFICATE_DNS_NAME, CERTIFICATE_FILE, PRIVATE_KEY_FILE};
use serde::Deserialize;
pub use stream::{ReadHalf, Stream, WriteHalf};
use tokio::net::{TcpStream, ToSocketAddrs};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use crate::certificate_expiry::{Purpose, record_loaded};
use crate::conditions::{self, Kind};
use crate::net::NetError;
use crate::pem::TlsError;
use crate::{names, pem};

/// The timeout for a complete TLS handshake.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between checks for changed certificate files.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long to use plain connections to a peer that did not support TLS, before trying TLS again.
const PLAIN_FOR: Duration = Duration::from_secs(5);
/// The first byte of a TLS connection. Neither Sextant's frames nor HTTP begin with it.
const HANDSHAKE_RECORD: u8 = 0x16;

static INSIDE: OnceLock<Arc<ClusterTls>> = OnceLock::new();

/// The policy for peers without a cluster certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(try_from = "String")]
pub enum Mode {
    /// Only peers with a cluster certificate are allowed.
    #[default]
    Require,
    /// Plain connections are allowed too, while a running cluster migrates to TLS.
    Accept,
}

impl Mode {
    /// Returns the mode's name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Mode::Require => "require",
            Mode::Accept => "accept",
        }
    }
}

impl FromStr for Mode {
    type Err = String;

    fn from_str(text: &str) -> Result<Mode, String> {
        let found = [Mode::Require, Mode::Accept].into_iter().find(|mode| mode.name() == text);
        found.ok_or_else(|| format!("\"{text}\" is neither \"require\" nor \"accept\""))
    }
}

impl TryFrom<String> for Mode {
    type Error = String;

    fn try_from(text: String) -> Result<Mode, String> {
        text.parse()
    }
}

/// Enables cluster TLS with the certificates in `dir`, and reloads them when they change. Only the first call has an effect.
///
/// # Errors
/// A file is missing or invalid. The message names it.
pub fn enable_tls(dir: &Path, mode: Mode) -> Result<(), TlsError> {
    if INSIDE.get().is_some() {
        return Ok(());
    }
    let inside = Arc::new(ClusterTls::load(dir, mode)?);
    if INSIDE.set(Arc::clone(&inside)).is_ok() {
        // Use a dedicated thread, because the kinds of Sextant process use different async runtimes, and a
        // hung file system must not stall any of them.
        let watch = move || {
            let mut seen = inside.stamps();
            loop {
                std::thread::sleep(crate::tick::until_next(POLL_INTERVAL));
                seen = inside.look(seen);
            }
        };
        let thread = std::thread::Builder::new().name("certificates".to_owned()).spawn(watch);
        thread.map_err(|source| TlsError::Read { path: dir.to_owned(), source })?;
    }
    Ok(())
}

/// Registers the certificate expiry metric, so that it is exported even without a certificate.
pub(crate) fn register_metric() {
    // The result is `None` only if the metric's name is already taken.
    let _ = keys::gauge();
}

/// Validates the certificate files in `dir` and returns the certificate's expiry time.
///
/// # Errors
/// Those of [`enable_tls`].
pub fn check_certificates(dir: &Path) -> Result<Option<SystemTime>, TlsError> {
    Keys::load(dir).map(|keys| keys.ends())
}

/// Whether connections without a certificate of the cluster are refused.
#[must_use]
pub fn is_tls_required() -> bool {
    INSIDE.get().is_some_and(|inside| inside.mode == Mode::Require)
}

/// Whether this process has a cluster certificate.
#[must_use]
pub fn is_tls_enabled() -> bool {
    INSIDE.get().is_some()
}

/// Logs a warning if a cluster port accepts unauthenticated remote connections.
pub fn warn_if_unauthenticated(listen: SocketAddr) {
    if !is_tls_required() && !listen.ip().is_loopback() {
        tracing::warn!(
            "cluster connections are not authenticated: anyone who can reach {listen} can read, change and delete everything. Keep it on a private network, or give all processes a \
             certificate (tls_dir)"
        );
    }
}

/// Connects to another cluster process, with Nagle's algorithm disabled because every message is latency-sensitive. The caller
/// applies the timeout.
///
/// # Errors
/// The peer is unreachable or is not a cluster member.
pub async fn connect(addr: impl ToSocketAddrs) -> io::Result<Stream> {
    secure(open(addr).await?).await
}

async fn secure(stream: TcpStream) -> io::Result<Stream> {
    match INSIDE.get() {
        None => Ok(Stream::Plain(stream)),
        Some(inside) => inside.secure(stream).await,
    }
}

/// Like [`connect`], but with the timeout `time`.
///
/// # Errors
/// Those of [`connect`], or a timeout.
pub async fn connect_within(addr: SocketAddr, time: Duration) -> Result<Stream, NetError> {
    let connected = timeout(time, async { connect(names::current_address(addr).await?).await }).await;
    Ok(connected.map_err(|_| NetError::TimedOut { after: time })??)
}

/// Like [`connect_within`], but `time` limits only the TCP connection, which the peer's kernel accepts. A peer
/// that is reachable but slow has [`HANDSHAKE_TIMEOUT`] more, because a second attempt would only add to its work.
///
/// # Errors
/// Those of [`connect_within`].
pub async fn connect_patiently(addr: SocketAddr, time: Duration) -> Result<Stream, NetError> {
    let opened = timeout(time, async { open(names::current_address(addr).await?).await }).await;
    let stream = opened.map_err(|_| NetError::TimedOut { after: time })??;
    let secured = timeout(HANDSHAKE_TIMEOUT, secure(stream)).await;
    Ok(secured.map_err(|_| NetError::TimedOut { after: HANDSHAKE_TIMEOUT })??)
}

/// Returns how much longer to wait for a reply before replacing a connection that took `opening` to open. The
/// slower handshakes get, the fewer are therefore started.
#[must_use]
pub fn extra_patience(opening: Duration) -> Duration {
    (opening * 4).min(HANDSHAKE_TIMEOUT)
}

/// Authenticates an incoming connection.
///
/// # Errors
/// [`NetError::Stranger`] if the peer is not a cluster member.
pub async fn accept(stream: TcpStream) -> Result<Stream, NetError> {
    match INSIDE.get() {
        None => Ok(Stream::Plain(stream)),
        Some(inside) => inside.accept(stream, &inside.keys().members, inside.mode == Mode::Accept).await,
    }
}

/// Like [`accept`], but also admits clients without a certificate. [`Stream::has_peer_certificate`] distinguishes them.
pub(crate) async fn accept_public(stream: TcpStream) -> Result<Stream, NetError> {
    match INSIDE.get() {
        None => Ok(Stream::Plain(stream)),
        Some(inside) => inside.accept(stream, &inside.keys().anybody, true).await,
    }
}

async fn open(addr: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(addr).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// The process-wide cluster TLS state.
struct ClusterTls {
    dir: PathBuf,
    mode: Mode,
    keys: RwLock<Arc<Keys>>,
    /// The peers that did not support TLS, and when that was detected.
    plain: Mutex<BTreeMap<SocketAddr, Instant>>,
}

/// Tells the metrics and `sextant health` when the certificates that were loaded from `dir` expire.
fn publish_expiry(keys: &Keys, dir: &Path) {
    keys.show_end();
    record_loaded(Purpose::Cluster, &dir.join(CERTIFICATE_FILE));
    record_loaded(Purpose::ClusterAuthority, &dir.join(CA_FILE));
}

impl ClusterTls {
    fn load(dir: &Path, mode: Mode) -> Result<ClusterTls, TlsError> {
        let keys = Keys::load(dir)?;
        publish_expiry(&keys, dir);
        Ok(ClusterTls {
            dir: dir.to_owned(),
            mode,
            keys: RwLock::new(Arc::new(keys)),
            plain: Mutex::default(),
        })
    }

    fn keys(&self) -> Arc<Keys> {
        Arc::clone(&self.keys.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn stamps(&self) -> Vec<pem::FileStamp> {
        let files = keys::FILES.map(|name| self.dir.join(name));
        pem::file_stamps(files.iter().map(PathBuf::as_path))
    }

    /// Reloads the files if their metadata differs from `seen`, and returns the current metadata. Invalid files are not applied.
    fn look(&self, seen: Vec<pem::FileStamp>) -> Vec<pem::FileStamp> {
        let now = self.stamps();
        if now == seen {
            return seen;
        }
        match Keys::load(&self.dir) {
            Ok(keys) => {
                publish_expiry(&keys, &self.dir);
                conditions::clear(Kind::Certificate, "cluster");
                *self.keys.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(keys);
                tracing::info!(dir = %self.dir.display(), "cluster certificate reloaded; it applies to new connections");
            }
            Err(error) => {
                tracing::error!(
                    "could not reload the cluster certificate; keeping the previous one: {error}"
                );
                let what = format!("its new cluster certificate cannot be loaded: {error}");
                conditions::raise(Kind::Certificate, "cluster", what);
            }
        }
        now
    }

    async fn secure(&self, stream: TcpStream) -> io::Result<Stream> {
        let peer = stream.peer_addr()?;
        if self.mode == Mode::Accept && self.is_plain(peer) {
            return Ok(Stream::Plain(stream));
        }
        let keys = self.keys();
        match keys.connector.connect(keys.name.clone(), stream).await {
            Ok(stream) => {
                let (socket, session) = stream.into_inner();
                Ok(Stream::secured(socket, session.into()))
            }
            Err(error) if self.mode == Mode::Accept => {
                tracing::debug!(%peer, %error, "the peer does not support TLS yet; using a plain connection");
                self.note_plain(peer);
                Ok(Stream::Plain(open(peer).await?))
            }
            Err(error) => Err(io::Error::new(error.kind(), format!("TLS to {peer} failed: {error}"))),
        }
    }

    fn note_plain(&self, peer: SocketAddr) {
        let mut plain = self.plain.lock().unwrap_or_else(PoisonError::into_inner);
        plain.retain(|_, seen| seen.elapsed() < PLAIN_FOR);
        plain.insert(peer, Instant::now());
    }

    fn is_plain(&self, peer: SocketAddr) -> bool {
        let plain = self.plain.lock().unwrap_or_else(PoisonError::into_inner);
        plain.get(&peer).is_some_and(|seen| seen.elapsed() < PLAIN_FOR)
    }

    async fn accept(
        &self,
        stream: TcpStream,
        acceptor: &TlsAcceptor,
        takes_plain: bool,
    ) -> Result<Stream, NetError> {
        let stranger = |why: String| NetError::Stranger { why };
        let learn = async {
            let mut first = [0];
            if stream.peek(&mut first).await? == 0 {
                return Err(NetError::Closed);
            }
            if first != [HANDSHAKE_RECORD] {
                return match takes_plain {
                    true => Ok(Stream::Plain(stream)),
                    false => Err(stranger("the peer does not speak TLS".to_owned())),
                };
            }
            handshakes::accept(acceptor.clone(), stream).await
        };
        match timeout(HANDSHAKE_TIMEOUT, learn).await {
            Ok(learned) => learned,
            Err(_) => Err(stranger(format!("the TLS handshake timed out after {HANDSHAKE_TIMEOUT:?}"))),
        }
    }
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CA_FILE`")]
pub use self::CA_FILE as AUTHORITY;
#[deprecated(since = "0.3.0", note = "renamed to `CERTIFICATE_DNS_NAME`")]
pub use self::CERTIFICATE_DNS_NAME as NAME;
#[deprecated(since = "0.3.0", note = "renamed to `CERTIFICATE_FILE`")]
pub use self::CERTIFICATE_FILE as CERTIFICATE;
#[deprecated(since = "0.3.0", note = "renamed to `HANDSHAKE_TIMEOUT`")]
pub use self::HANDSHAKE_TIMEOUT as HANDSHAKE;
#[deprecated(since = "0.3.0", note = "renamed to `PRIVATE_KEY_FILE`")]
pub use self::PRIVATE_KEY_FILE as KEY;
#[deprecated(since = "0.3.0", note = "renamed to `check_certificates`")]
pub use self::check_certificates as check;
#[deprecated(since = "0.3.0", note = "renamed to `enable_tls`")]
pub use self::enable_tls as start;
#[deprecated(since = "0.3.0", note = "renamed to `is_tls_enabled`")]
pub use self::is_tls_enabled as is_on;
#[deprecated(since = "0.3.0", note = "renamed to `is_tls_required`")]
pub use self::is_tls_required as is_required;
#[deprecated(since = "0.3.0", note = "renamed to `warn_if_unauthenticated`")]
pub use self::warn_if_unauthenticated as warn_if_open;
