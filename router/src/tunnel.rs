//! Relays encrypted connections and replication connections, whose sessions cannot move. The router forwards the client's first packet
//! to an engine and then copies bytes in both directions. The session ends when its engine does.

use std::sync::Arc;

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;
use tokio::time::{Duration, timeout};

use crate::backend::connect;
use crate::conn::Conn;
use crate::engines::{Advice, Engine};
use crate::packet::RouterError;
use crate::run::{Router, RouterPort};

/// Timeout for an engine to answer the first packet.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Forwards the client's encryption request. If encryption is declined, returns the client, which may continue unencrypted.
/// Otherwise relays the connection until it ends.
pub(crate) async fn relay_encrypted(
    router: &Router,
    side: RouterPort,
    client: Conn,
    packet: Bytes,
) -> Option<Conn> {
    if !client.input.is_empty() {
        // Reject a client that sent more data without waiting for the answer to its encryption request.
        return None;
    }
    let Some((engine, stream, answer)) = forward(router, side, &client, &packet).await else {
        // Decline encryption. If the client continues unencrypted, its session waits for an engine in the
        // usual way, and gets an error message if none becomes available.
        return said(client, b'N').await;
    };
    if answer != b'S' && answer != b'G' {
        return said(client, b'N').await;
    }
    relay(router, &engine, said(client, answer).await?.stream, stream).await;
    None
}

/// Relays a replication connection. Its consumer reconnects by itself after a failover, and finds its slot on the new writer.
pub(crate) async fn relay_replication(router: &Router, side: RouterPort, mut client: Conn, startup: &Bytes) {
    let packet = [&startup[..], &client.input.split()].concat();
    let Some((engine, stream, answer)) = forward(router, side, &client, &packet).await else {
        let error = RouterError {
            code: "57P03",
            message: "no engine is available".to_owned(),
            hint: "Connect again in a moment.",
        };
        client.send(error.response("FATAL"));
        // The client may be gone already.
        let _ = client.flush().await;
        return;
    };
    if let Some(client) = said(client, answer).await {
        relay(router, &engine, client.stream, stream).await;
    }
}

/// Sends a client's first packet to an engine, waiting for one if necessary. Returns the first byte of its answer too.
async fn forward(
    router: &Router,
    side: RouterPort,
    client: &Conn,
    packet: &[u8],
) -> Option<(Arc<Engine>, TcpStream, u8)> {
    let mut first = router.proxy_header(client, false);
    first.extend_from_slice(packet);
    let mut engines = router.engines.watch();
    let found = timeout(router.config.hold, async {
        loop {
            let engine = side.engine(&engines.borrow_and_update(), &router.config, &[]);
            if let Some(engine) = engine
                && let Ok(Some(mut stream)) = connect(&engine.address).await
                && stream.write_all(&first).await.is_ok()
                && let Ok(Ok(answer)) = timeout(TIMEOUT, stream.read_u8()).await
            {
                return (engine, stream, answer);
            }
            let _waits = router.engines.register_waiter();
            // Retry even if the engines have not changed, because the failure may have been transient.
            let _ = timeout(Duration::from_millis(20), engines.changed()).await;
        }
    });
    found.await.ok()
}

async fn relay(router: &Router, engine: &Arc<Engine>, mut client: TcpStream, mut stream: TcpStream) {
    let mut engines = router.engines.watch();
    // The engine may have been replaced since it was chosen.
    engines.mark_changed();
    let _place = engine.register_session();
    let superseded = async {
        while engines.changed().await.is_ok() {
            if engines.borrow().advice(engine) == Advice::Leave {
                return;
            }
        }
    };
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut stream) => {}
        () = superseded => {}
    }
}

/// Sends one byte, such as the answer to an encryption request. Returns `None` if the client has disconnected.
async fn said(mut client: Conn, answer: u8) -> Option<Conn> {
    client.send(Bytes::copy_from_slice(&[answer]));
    client.flush().await.ok().map(|()| client)
}
