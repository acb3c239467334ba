//! A TCP proxy for one process, which injects network faults.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`fault`] | the kinds of faults |
//! | [`connection`] | one proxied connection |
//! | [`pump`] | one direction of a connection |
//! | [`frames`] | where a connection's page images are |
//!
//! Invariants: a connection's bytes arrive in order, complete and unchanged, or the connection ends. The only exception is
//! [`Fault::Corrupt`], and each connection that it corrupts outside a page image is counted until it closes
//! ([`Proxy::open_corrupted_connections`]). A fault that has ended does not affect later connections.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_sim::rng::Rng;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

mod connection;
mod fault;
mod frames;
mod pump;
#[cfg(test)]
mod tests;

pub use fault::{BlockedDirection, Fault};

/// A proxy's activity counters.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    /// Connections accepted.
    pub(crate) connections: AtomicU64,
    /// Connections that the proxy reset.
    pub(crate) resets: AtomicU64,
    /// Bits flipped.
    pub(crate) flips: AtomicU64,
    /// The number of open connections in which a bit was flipped outside a page image.
    pub(crate) tainted: AtomicU64,
}

/// A fault-injecting TCP proxy. Dropping it closes the listener and all connections.
#[derive(Debug)]
pub struct Proxy {
    fault: watch::Sender<Fault>,
    counters: Arc<Counters>,
    serving: JoinHandle<()>,
}

impl Proxy {
    /// Listens on `listen` and forwards to `target`, with randomness from `seed`. Must be called on a Tokio runtime.
    pub async fn start(listen: SocketAddr, target: SocketAddr, seed: u64) -> std::io::Result<Proxy> {
        let listener = TcpListener::bind(listen).await?;
        let (fault, rules) = watch::channel(Fault::None);
        let counters = Arc::new(Counters::default());
        let serving = tokio::spawn(serve(listener, target, rules, Arc::clone(&counters), Rng::new(seed)));
        Ok(Proxy { fault, counters, serving })
    }

    /// Sets the link's current fault.
    pub fn set_fault(&self, fault: Fault) {
        self.fault.send_replace(fault);
    }

    /// Returns the number of corrupted connections that the receiver must close and has not closed yet.
    #[must_use]
    pub fn open_corrupted_connections(&self) -> u64 {
        self.counters.tainted.load(Ordering::SeqCst)
    }

    /// Returns the number of bits flipped so far.
    #[must_use]
    pub fn flipped_bit_count(&self) -> u64 {
        self.counters.flips.load(Ordering::SeqCst)
    }

    /// Returns the numbers of connections that the proxy has accepted and reset.
    #[must_use]
    pub fn accepted_and_reset_counts(&self) -> (u64, u64) {
        (self.counters.connections.load(Ordering::SeqCst), self.counters.resets.load(Ordering::SeqCst))
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

async fn serve(
    listener: TcpListener,
    target: SocketAddr,
    rules: watch::Receiver<Fault>,
    counters: Arc<Counters>,
    mut rng: Rng,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((client, _)) => {
                    counters.connections.fetch_add(1, Ordering::SeqCst);
                    let (rules, counters, rng) = (rules.clone(), Arc::clone(&counters), rng.fork());
                    connections.spawn(connection::run(client, target, rules, counters, rng));
                }
                // The process is temporarily out of file descriptors.
                Err(_) => tokio::time::sleep(std::time::Duration::from_millis(50)).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Makes the connection close with RST, as a crashed machine would, discarding data in flight.
fn reset(stream: &TcpStream) {
    // If setting the option fails, the socket is closed normally when dropped.
    let _ = stream.set_zero_linger();
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BlockedDirection`")]
pub use self::BlockedDirection as Silence;
