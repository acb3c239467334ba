//! One proxied connection, with a forwarder (`Pump`) for each direction. Both directions end together.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sextant_sim::rng::Rng;
use tokio::net::TcpStream;
use tokio::sync::watch;

use super::fault::{Fault, LinkDirection};
use super::pump::{self, Pump};
use super::{Counters, reset};

/// The timeout for connecting to the target. On loopback a connection succeeds or is refused immediately.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);

/// A guard that counts its connection as corrupted from the first bit flip outside a page image until it is
/// dropped.
pub(super) struct Taint {
    set: AtomicBool,
    counters: Arc<Counters>,
}

impl Taint {
    /// Records that a bit was flipped.
    pub(super) fn flip(&self, in_page_image: bool) {
        self.counters.flips.fetch_add(1, Ordering::SeqCst);
        if !in_page_image && !self.set.swap(true, Ordering::SeqCst) {
            self.counters.tainted.fetch_add(1, Ordering::SeqCst);
        }
    }
}

impl Drop for Taint {
    fn drop(&mut self) {
        if self.set.load(Ordering::SeqCst) {
            self.counters.tainted.fetch_sub(1, Ordering::SeqCst);
        }
    }
}

/// Proxies a connection until either side closes it or a fault resets it.
pub(super) async fn run(
    mut client: TcpStream,
    target: SocketAddr,
    rules: watch::Receiver<Fault>,
    counters: Arc<Counters>,
    mut rng: Rng,
) {
    let connected = tokio::time::timeout(CONNECT_LIMIT, TcpStream::connect(target)).await;
    let Ok(Ok(mut target)) = connected else {
        // The target is not listening. Reset the client, since a direct connection would have been refused.
        reset(&client);
        return;
    };
    let _ = (client.set_nodelay(true), target.set_nodelay(true));
    let taint = Taint { set: AtomicBool::new(false), counters: Arc::clone(&counters) };
    let broke = {
        let (from_client, to_client) = client.split();
        let (from_target, to_target) = target.split();
        let forth =
            Pump { way: LinkDirection::ToTarget, rules: rules.clone(), rng: rng.fork(), taint: &taint };
        let back = Pump { way: LinkDirection::FromTarget, rules: rules.clone(), rng, taint: &taint };
        let both =
            async { tokio::try_join!(forth.run(from_client, to_target), back.run(from_target, to_client)) };
        tokio::select! {
            ended = both => ended.is_err(),
            () = pump::wait_for(rules, |fault| fault == Fault::Reset) => true,
        }
    };
    if broke {
        counters.resets.fetch_add(1, Ordering::SeqCst);
        reset(&client);
        reset(&target);
    }
}
