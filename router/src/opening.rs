//! Opens connections to engines on behalf of one client.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use rustls::pki_types::CertificateDer;
use sextant_node::proxy::ProxiedClient;
use sextant_node::router_protocol::RESUME;
use sextant_node::sql_startup::NO_BINDING_PARAMETER;
use sextant_pgwire::packet;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::conn::Conn;
use crate::engines::Engine;
use crate::errors::RouterError;
use crate::run::Router;
use crate::tls::WatchedTls;

/// Timeout for connecting, including the TLS handshake. It is needed because a paused engine's port still accepts connections.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Where a client has come from.
#[derive(Clone)]
pub(crate) struct Origin {
    pub(crate) client: SocketAddr,
    /// The address that the client has connected to.
    pub(crate) here: SocketAddr,
    /// The certificate that the client saw, if the router has terminated its TLS.
    pub(crate) certificate: Option<CertificateDer<'static>>,
}

impl Origin {
    /// Returns the opening for a client whose first packet is `packet`.
    pub(crate) fn opening(&self, router: &Router, packet: Bytes) -> Opening {
        let client = router.config.proxy_protocol.then_some(self.client);
        let header = |client| {
            ProxiedClient { client, encrypted: self.certificate.is_some() }.encode_router_header(self.here)
        };
        let tls = router.tls.clone().zip(self.certificate.clone());
        Opening { header: client.map(header).unwrap_or_default().into(), client, packet, tls }
    }
}

/// All that is sent to an engine before it answers a client.
#[derive(Clone)]
pub(crate) struct Opening {
    /// The PROXY header, or nothing.
    pub(crate) header: Bytes,
    /// The client's address, if engines are told addresses.
    pub(crate) client: Option<SocketAddr>,
    /// The client's first packet.
    pub(crate) packet: Bytes,
    /// If the router has terminated the client's TLS, its configuration and the certificate that the client saw.
    pub(crate) tls: Option<(Arc<WatchedTls>, CertificateDer<'static>)>,
}

pub(crate) enum OpenError {
    /// Another attempt or another engine may succeed.
    Unreachable(io::Error),
    /// The engine cannot be trusted with an encrypted session.
    Insecure(RouterError),
}

impl From<io::Error> for OpenError {
    fn from(error: io::Error) -> OpenError {
        OpenError::Unreachable(error)
    }
}

fn insecure(engine: &Engine, cause: &str, hint: &'static str) -> OpenError {
    let message = format!(
        "the router cannot encrypt its connection to {} at {}: {cause}",
        engine.instance, engine.address
    );
    tracing::warn!("{message}");
    OpenError::Insecure(RouterError { code: "08001", message, hint })
}

impl Opening {
    /// Connects to an engine, and sends it the client's first packet.
    pub(crate) async fn open(&self, engine: &Engine, offers_grant: bool) -> Result<Conn, OpenError> {
        let late = |_| io::Error::new(ErrorKind::TimedOut, "the engine timed out");
        timeout(TIMEOUT, self.connect(engine, offers_grant)).await.map_err(late)?
    }

    async fn connect(&self, engine: &Engine, offers_grant: bool) -> Result<Conn, OpenError> {
        let stream = TcpStream::connect(&engine.address).await?;
        stream.set_nodelay(true)?;
        let (mut conn, mut packet) = (Conn::new(stream), self.packet.clone());
        conn.send(self.header.clone());
        if let Some((tls, seen)) = &self.tls {
            encrypt(&mut conn, tls, engine).await?;
            // Channel binding covers the server's certificate, so it works only if the client saw the engine's.
            if conn.tls().and_then(|tls| tls.peer_certificates()?.first()) != Some(seen) {
                packet = packet::with_setting(&packet, NO_BINDING_PARAMETER, "on");
            }
        }
        if offers_grant {
            packet = packet::with_setting(&packet, RESUME, "on");
        }
        conn.send(packet);
        conn.flush().await?;
        Ok(conn)
    }
}

async fn encrypt(conn: &mut Conn, tls: &WatchedTls, engine: &Engine) -> Result<(), OpenError> {
    conn.send(packet::tls_request());
    conn.flush().await?;
    conn.read().await?;
    match conn.input.get_u8() {
        b'S' => {}
        b'N' => {
            return Err(insecure(
                engine,
                "the engine does not offer TLS",
                "Set ssl_cert_file and ssl_key_file on every engine.",
            ));
        }
        _ => {
            let code = packet::field(conn.input.get(packet::HEADER - 1..).unwrap_or_default(), b'C');
            // An engine that is starting or full answers with an error, which need not last.
            return Err(match matches!(code, "57P03" | "53300") {
                true => io::Error::other("the engine does not accept connections now").into(),
                false => insecure(
                    engine,
                    "the engine rejected the request",
                    "Add the router's address to the engine's proxy_protocol_networks.",
                ),
            });
        }
    }
    conn.start_tls(tls.current().connect_to_engine(&engine.address)?).await.map_err(|error| match error.kind() {
        ErrorKind::InvalidData => insecure(engine, &error.to_string(), "Give the engines the router's certificate, or name their authority in the router's ssl_engine_ca_file."),
        _ => error.into(),
    })
}
