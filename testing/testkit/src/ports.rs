//! Reserves blocks of ports for test clusters.

use std::net::TcpListener;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::atomic::{AtomicU32, Ordering};

use crate::wait_for_ok;

/// The number of ports per cluster.
const BLOCK: u16 = 60;

/// A block of 60 ports reserved for one test.
#[derive(Debug)]
pub struct Ports {
    /// The first port of the block.
    pub base: u16,
    _reserved: UnixDatagram,
}

impl Ports {
    /// Reserves a free block between ports 10000 and 21000, which avoids both the ports of stored data
    /// directories and the kernel's ephemeral ports.
    ///
    /// # Panics
    /// If all blocks are taken.
    #[must_use]
    pub fn reserve() -> Ports {
        // Blocks are used in turn, because a shared cluster remembers the addresses of finished tests.
        static TURN: AtomicU32 = AtomicU32::new(0);
        let blocks = u32::from((21_000 - 10_000) / BLOCK);
        for _ in 0..blocks {
            let block = (std::process::id() + TURN.fetch_add(1, Ordering::Relaxed)) % blocks;
            let base = 10_000 + block as u16 * BLOCK;
            if let Ok(ports) = Ports::lock(base)
                && (base..base + BLOCK).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
            {
                return ports;
            }
        }
        panic!("no free block of {BLOCK} ports");
    }

    /// Reserves the block that starts at `base`, waiting until no other test process holds it.
    ///
    /// # Panics
    /// If the block stays reserved.
    #[must_use]
    pub fn reserve_at(base: u16) -> Ports {
        wait_for_ok(&format!("the ports from {base} are free"), || Ports::lock(base))
    }

    /// Excludes other tests by binding an abstract socket name, which leaves no file behind.
    fn lock(base: u16) -> std::io::Result<Ports> {
        let name = SocketAddr::from_abstract_name(format!("sextant-test-ports-{base}"))?;
        Ok(Ports { base, _reserved: UnixDatagram::bind_addr(&name)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_has_one_owner_until_it_is_dropped() {
        let ports = Ports::reserve();
        let base = ports.base;
        assert!(Ports::lock(base).is_err());
        drop(ports);
        assert_eq!(Ports::reserve_at(base).base, base);
    }
}
