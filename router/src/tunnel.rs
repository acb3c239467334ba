//! Relays encrypted connections. The router forwards the encryption request to an engine and returns its answer. If the engine
//! agrees, the router copies bytes in both directions, and the session ends when its engine does.

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::time::{Duration, timeout};

use crate::backend::connect;
use crate::conn::Conn;
use crate::engines::Advice;
use crate::run::{Router, RouterPort};

/// Timeout for an engine to answer the encryption request.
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
    let mut first = router.proxy_header(&client, false);
    first.extend_from_slice(&packet);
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
    let Ok((engine, mut stream, answer)) = found.await else {
        // Decline encryption. If the client continues unencrypted, its session waits for an engine in the
        // usual way, and gets an error message if none becomes available.
        return said(client, b'N').await;
    };
    if answer != b'S' && answer != b'G' {
        return said(client, b'N').await;
    }
    let mut client = said(client, answer).await?.stream;
    let _place = engine.register_session();
    let superseded = async {
        while engines.changed().await.is_ok() {
            if engines.borrow().advice(&engine) == Advice::Leave {
                return;
            }
        }
    };
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut stream) => {}
        () = superseded => {}
    }
    None
}

/// Sends the one-byte answer to an encryption request. Returns `None` if the client has disconnected.
async fn said(mut client: Conn, answer: u8) -> Option<Conn> {
    client.send(Bytes::copy_from_slice(&[answer]));
    client.flush().await.ok().map(|()| client)
}
