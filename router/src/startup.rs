//! Handles a new connection up to its startup packet: encryption, cancel requests and the choice of a volume.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sextant_pgwire::packet::{self, InitialPacket};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::choice::choose_volume;
use crate::conn::Conn;
use crate::errors::RouterError;
use crate::keys::{CancelTarget, FIRST_PROCESS_ID};
use crate::opening::{Opening, Origin};
use crate::run::{Route, Router, RouterPort};
use crate::session::{Access, Session};
use crate::tls::Tls;
use crate::tunnel;

/// Timeout for a new connection to send its startup packet, and to read an error.
pub(crate) const STARTUP: Duration = Duration::from_secs(10);

/// A client that has no session yet.
struct Arrival {
    router: Arc<Router>,
    side: RouterPort,
    client: Conn,
    origin: Origin,
}

/// Serves a client until it disconnects.
pub(crate) async fn serve(router: Arc<Router>, side: RouterPort, stream: TcpStream) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!("cannot set TCP_NODELAY: {error}");
    }
    let (Ok(client), Ok(here)) = (stream.peer_addr(), stream.local_addr()) else { return };
    let origin = Origin { client, here, certificate: None };
    let mut arrival = Arrival { router, side, client: Conn::new(stream), origin };
    match Box::pin(arrival.read_startup_packet()).await {
        Ok(Some(startup)) => arrival.start_session(&startup).await,
        Ok(None) => {}
        Err(error) => tracing::debug!("a client left before its startup packet: {error}"),
    }
}

pub(crate) async fn next_packet(client: &mut Conn) -> io::Result<InitialPacket> {
    loop {
        match packet::take_initial_packet(&mut client.input).map_err(io::Error::other)? {
            Some(packet) => return Ok(packet),
            None => client.read().await?,
        }
    }
}

impl Arrival {
    /// Returns `None` if the connection has been dealt with in another way.
    async fn read_startup_packet(&mut self) -> io::Result<Option<Bytes>> {
        // A client can send at most a TLS request and a GSSAPI request before its startup packet.
        for _ in 0..3 {
            let request = match timeout(STARTUP, next_packet(&mut self.client)).await?? {
                InitialPacket::Session(startup) => return Ok(Some(startup)),
                InitialPacket::Cancel { process, secret } => {
                    cancel(&self.router, process, secret).await;
                    break;
                }
                _ if self.origin.certificate.is_some() => break,
                InitialPacket::DirectTls => {
                    let Some(tls) = &self.router.tls else {
                        let handshake = self.client.input.split().freeze();
                        let (route, opening) = (self.default_route(), self.opening(handshake));
                        let relayed = tunnel::relay_unchanged(&route, &mut self.client, &opening).await;
                        return relayed.map(|()| None).map_err(|error| io::Error::other(error.message));
                    };
                    self.accept_tls(tls.current()).await?;
                    // Without ALPN, the client could have been led here from another protocol.
                    if self.client.tls().and_then(|tls| tls.alpn_protocol()).is_none() {
                        break;
                    }
                    continue;
                }
                // Data that was sent without waiting for the answer would pass for encrypted.
                InitialPacket::Encryption(_) if !self.client.input.is_empty() => break,
                InitialPacket::Encryption(request) => request,
            };
            let tls = self
                .router
                .tls
                .as_ref()
                .filter(|_| request == packet::tls_request())
                .map(|tls| tls.current());
            // The clients of other volumes must not wait for a default volume that does not exist.
            let has_default =
                !self.router.options.serves_all_volumes || self.router.volumes.default.engines.epoch().0 > 0;
            if self.router.tls.is_none() && has_default {
                let (route, opening) = (self.default_route(), self.opening(request));
                if tunnel::relay_encrypted(&route, &mut self.client, &opening).await {
                    break;
                }
            }
            self.client.send(Bytes::from_static(if tls.is_some() { b"S" } else { b"N" }));
            self.client.flush().await?;
            if let Some(tls) = tls {
                self.accept_tls(tls).await?;
            }
        }
        Ok(None)
    }

    async fn accept_tls(&mut self, tls: Arc<Tls>) -> io::Result<()> {
        let handshake = timeout(STARTUP, self.client.start_tls(tls.accept_client()?)).await?;
        self.origin.certificate = Some(tls.certificate.clone());
        handshake.inspect_err(
            |error| tracing::info!(peer = %self.origin.client, "a TLS handshake failed: {error}"),
        )
    }

    fn default_route(&self) -> Route {
        Route {
            router: Arc::clone(&self.router),
            side: self.side,
            volume: Arc::clone(&self.router.volumes.default),
        }
    }

    fn opening(&self, packet: Bytes) -> Opening {
        self.origin.opening(&self.router, packet)
    }

    async fn route(&self, startup: &Bytes) -> Result<(Route, Opening), RouterError> {
        let server_name = match self.client.tls() {
            Some(rustls::Connection::Server(tls)) => tls.server_name(),
            _ => None,
        };
        let (name, startup) =
            choose_volume(startup, server_name, &self.router.config.volume, &self.router.options)?;
        let volume = self.router.volumes.get(&name).await?;
        Ok((Route { router: Arc::clone(&self.router), side: self.side, volume }, self.opening(startup)))
    }

    async fn start_session(mut self, startup: &Bytes) {
        let outcome = match Box::pin(self.route(startup)).await {
            Ok((route, opening)) if packet::is_replication(startup) => {
                Box::pin(tunnel::relay_unchanged(&route, &mut self.client, &opening)).await
            }
            Ok((route, opening)) => {
                return Session::new(route, self.client, opening, Access::Socket).serve().await;
            }
            Err(error) => Err(error),
        };
        if let Err(error) = outcome {
            self.client.send(error.response("FATAL"));
            // The client may be gone already.
            let _ = timeout(STARTUP, self.client.flush()).await;
        }
    }
}

/// Forwards a cancel request. One with an engine's key goes to all engines of the default volume, because the key may belong to a
/// relayed connection, which got it directly from its engine.
pub(crate) async fn cancel(router: &Router, process: i32, secret: i32) {
    if process >= FIRST_PROCESS_ID {
        if let Some(target) = router.keys.claim(process, secret) {
            target.cancel().await;
        }
        return;
    }
    let now = router.volumes.default.engines.current_state();
    for engine in now.writer.iter().chain(now.replicas.iter().map(|replica| &replica.engine)) {
        CancelTarget { address: engine.address.as_str().into(), key: (process, secret) }.cancel().await;
    }
}
