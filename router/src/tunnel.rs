//! Relays the connections whose sessions cannot move: those for replication, and encrypted ones if the router has no certificate. The
//! router forwards the client's first packet to an engine and then copies bytes in both directions. The session ends when its engine
//! does.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::{Duration, timeout};

use crate::conn::Conn;
use crate::engines::{Advice, Engine};
use crate::errors::RouterError;
use crate::opening::{OpenError, Opening};
use crate::run::Route;

/// Timeout for an engine to answer the first packet.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Forwards the client's encryption request, and relays the connection until it ends. Returns false if no engine accepts the request.
pub(crate) async fn relay_encrypted(route: &Route, client: &mut Conn, opening: &Opening) -> bool {
    // Without an engine, the client may continue unencrypted. Its session then waits for one in the usual way.
    match forward(route, opening).await {
        Ok((engine, conn)) if matches!(conn.input[..], [b'S' | b'G']) => {
            relay(route, &engine, client, conn).await
        }
        _ => return false,
    }
    true
}

/// Relays a connection whatever the engine answers. A replication consumer reconnects by itself after a failover, and finds its slot on
/// the new writer.
pub(crate) async fn relay_unchanged(
    route: &Route,
    client: &mut Conn,
    opening: &Opening,
) -> Result<(), RouterError> {
    let (engine, conn) = forward(route, opening).await?;
    relay(route, &engine, client, conn).await;
    Ok(())
}

/// Sends a client's first packet to an engine, waiting for one if necessary. The connection has the start of the answer in its input.
async fn forward(route: &Route, opening: &Opening) -> Result<(Arc<Engine>, Conn), RouterError> {
    let (config, mut engines) = (&route.router.config, route.volume.engines.watch());
    let found = timeout(config.hold, async {
        loop {
            let engine = route.side.engine(&engines.borrow_and_update(), config, &[]);
            if let Some(engine) = engine {
                match opening.open(&engine, false).await {
                    Ok(mut conn) => {
                        if let Ok(Ok(())) = timeout(TIMEOUT, conn.read()).await {
                            return Ok((engine, conn));
                        }
                    }
                    Err(OpenError::Insecure(error)) => return Err(error),
                    Err(OpenError::Unreachable(_)) => {}
                }
            }
            let _waits = route.volume.engines.register_waiter();
            // Retry even if the engines have not changed, because the failure may have been transient.
            let _ = timeout(Duration::from_millis(20), engines.changed()).await;
        }
    });
    let unavailable = |_| RouterError {
        code: "57P03",
        message: "no engine is available".to_owned(),
        hint: "Connect again in a moment.",
    };
    found.await.map_err(unavailable)?
}

async fn relay(route: &Route, engine: &Arc<Engine>, client: &mut Conn, mut conn: Conn) {
    let mut engines = route.volume.engines.watch();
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
        _ = copy_both_ways(client, &mut conn) => {}
        () = superseded => {}
    }
}

/// Copies until one side closes its connection. A side is read only when the other has taken all earlier bytes.
async fn copy_both_ways(one: &mut Conn, other: &mut Conn) -> io::Result<()> {
    fn take(from: &mut Conn) -> Bytes {
        from.input.split().freeze()
    }
    loop {
        other.send(take(one));
        one.send(take(other));
        one.try_flush()?;
        other.try_flush()?;
        let reads = [!other.has_pending_output(), !one.has_pending_output()];
        let (from, reads) = tokio::select! {
            ready = one.ready(reads[0]) => ready.map(|()| (&mut *one, reads[0]))?,
            ready = other.ready(reads[1]) => ready.map(|()| (&mut *other, reads[1]))?,
        };
        if reads && from.try_read()? == Some(0) {
            return Ok(());
        }
        // Waiting for a socket that is always ready would never let other tasks run.
        tokio::task::coop::consume_budget().await;
    }
}
