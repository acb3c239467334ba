//! Resolves addresses that are configured as host names, such as `db1.internal:5451`.
//!
//! A process identifies a peer by the address that its name first resolved to, or by a placeholder if it did not resolve. The real
//! address can change, for example when a container moves. So callers use [`current_address`] before they connect.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The minimum interval between lookups of a name.
const MIN_LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

static NAMES: Mutex<BTreeMap<SocketAddr, Named>> = Mutex::new(BTreeMap::new());

/// The cached resolution of a host name.
#[derive(Debug, Clone)]
struct Named {
    /// The name, as `HOST:PORT`.
    name: String,
    /// The address that the name last resolved to.
    at: Option<SocketAddr>,
    looked_up: Instant,
}

/// Resolves `HOST:PORT` and remembers the name. The first IPv4 address is preferred, so that processes given the same name listen
/// and connect on the same address. Blocks for as long as the system resolver takes.
///
/// # Errors
/// The name has no address.
pub fn resolve(name: &str) -> io::Result<SocketAddr> {
    if let Ok(addr) = name.parse() {
        return Ok(addr);
    }
    let addr = choose(name.to_socket_addrs()?, None).ok_or_else(|| none_found(name))?;
    names().insert(addr, Named { name: name.to_owned(), at: Some(addr), looked_up: Instant::now() });
    Ok(addr)
}

/// Like [`resolve`], but returns a placeholder address if the name does not resolve yet. [`current_address`] resolves the placeholder later.
#[must_use]
pub fn resolve_or_placeholder(name: &str) -> SocketAddr {
    resolve(name).unwrap_or_else(|error| {
        let addr = placeholder_address(name);
        tracing::warn!(name, stand_in = %addr, %error, "cannot resolve a host name; retrying at each connection");
        names().insert(addr, Named { name: name.to_owned(), at: None, looked_up: Instant::now() });
        addr
    })
}

/// Returns the address to connect to for `addr`: `addr` itself, or the current address of the name that it came from.
///
/// # Errors
/// `addr` is a placeholder for a name that still has no address.
pub async fn current_address(addr: SocketAddr) -> io::Result<SocketAddr> {
    let Some(Named { name, at, looked_up }) = names().get(&addr).cloned() else { return Ok(addr) };
    if let Some(at) = at.filter(|_| looked_up.elapsed() < MIN_LOOKUP_INTERVAL) {
        return Ok(at);
    }
    let found = match tokio::net::lookup_host(&name).await {
        Ok(found) => choose(found, at),
        Err(error) => {
            tracing::debug!(name, %error, "cannot resolve a host name");
            None
        }
    };
    if let Some(moved) = found.filter(|found| at.is_some_and(|at| at != *found)) {
        tracing::info!(name, now = %moved, "a host name resolves to a new address");
    }
    // Keep the last known address, so that a DNS outage does not take down the cluster.
    let at = found.or(at);
    if let Some(named) = names().get_mut(&addr) {
        (named.at, named.looked_up) = (at, Instant::now());
    }
    at.ok_or_else(|| none_found(&name))
}

fn choose(found: impl Iterator<Item = SocketAddr>, before: Option<SocketAddr>) -> Option<SocketAddr> {
    let found: Vec<SocketAddr> = found.collect();
    // Prefer the previous address, because the order of addresses can change with each lookup.
    let same = before.filter(|before| found.contains(before));
    same.or_else(|| found.iter().find(|addr| addr.is_ipv4()).copied()).or_else(|| found.first().copied())
}

fn none_found(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("\"{name}\" has no address"))
}

/// Returns a placeholder address from the reserved range 240.0.0.0/4.
fn placeholder_address(name: &str) -> SocketAddr {
    let (_, port) = name.rsplit_once(':').unwrap_or_default();
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    let number = hasher.finish() as u32 & 0x0fff_ffff;
    SocketAddr::new(IpAddr::V4(Ipv4Addr::from_bits(0xf000_0000 | number)), port.parse().unwrap_or_default())
}

fn names() -> MutexGuard<'static, BTreeMap<SocketAddr, Named>> {
    NAMES.lock().unwrap_or_else(PoisonError::into_inner)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `current_address`")]
pub use self::current_address as now;
#[deprecated(since = "0.3.0", note = "renamed to `resolve`")]
pub use self::resolve as find;
#[deprecated(since = "0.3.0", note = "renamed to `resolve_or_placeholder`")]
pub use self::resolve_or_placeholder as find_or_wait;

#[cfg(test)]
mod tests {
    use super::*;

    fn addr(text: &str) -> SocketAddr {
        text.parse().expect("an address")
    }

    #[tokio::test]
    async fn a_name_is_looked_up_anew() {
        let known = resolve("localhost:5451").expect("in every hosts file");
        assert_eq!(known, addr("127.0.0.1:5451"));
        assert_eq!(current_address(known).await.expect("the same"), known);
        // Pretend that the name had another address when the process started.
        let before = addr("192.0.2.1:5451");
        let looked_up = Instant::now().checked_sub(MIN_LOOKUP_INTERVAL).expect("the machine runs for longer");
        names().insert(before, Named { name: "localhost:5451".to_owned(), at: Some(before), looked_up });
        assert_eq!(current_address(before).await.expect("moved"), known);
        assert_eq!(current_address(addr("192.0.2.2:1")).await.expect("a plain address"), addr("192.0.2.2:1"));
    }

    #[tokio::test]
    async fn a_name_without_an_address_is_waited_for() {
        let name = "no-such-host.invalid:5451";
        assert!(resolve(name).is_err());
        let waits = resolve_or_placeholder(name);
        assert_eq!(waits.port(), 5451);
        assert!(current_address(waits).await.expect_err("still none").to_string().contains(name));
        assert_ne!(waits, resolve_or_placeholder("other.invalid:5451"));
    }

    #[test]
    fn an_address_that_is_still_among_several_stays() {
        let found = ["[::1]:1", "10.0.0.1:1", "10.0.0.2:1"].map(addr);
        assert_eq!(choose(found.into_iter(), None), Some(found[1]));
        assert_eq!(choose(found.into_iter(), Some(found[2])), Some(found[2]));
    }
}
