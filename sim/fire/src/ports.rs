//! Reserves blocks of ports for test clusters.

use std::fs::File;
use std::net::TcpListener;

/// The number of ports per cluster.
const BLOCK: u16 = 60;

/// A block of 60 ports reserved for one test.
#[derive(Debug)]
pub struct Ports {
    /// The first port of the block.
    pub base: u16,
    _reserved: File,
}

impl Ports {
    /// Reserves a free block between ports 10000 and 21000, which avoids both the ports of stored data directories and the
    /// kernel's ephemeral ports. A lock file excludes other tests.
    ///
    /// # Panics
    /// If all blocks are taken.
    #[must_use]
    pub fn reserve() -> Ports {
        let blocks = (21_000 - 10_000) / BLOCK;
        let first = (std::process::id() % u32::from(blocks)) as u16;
        for block in (0..blocks).map(|n| (first + n) % blocks) {
            let base = 10_000 + block * BLOCK;
            let Ok(file) = lock_file(base) else { continue };
            if file.try_lock().is_ok()
                && (base..base + BLOCK).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
            {
                return Ports { base, _reserved: file };
            }
        }
        panic!("no free block of {BLOCK} ports");
    }

    /// Reserves the block that starts at `base`, waiting until no other test process holds it.
    ///
    /// # Panics
    /// If the lock file cannot be created.
    #[must_use]
    pub fn reserve_at(base: u16) -> Ports {
        let file = lock_file(base).expect("lock file");
        file.lock().expect("lock");
        Ports { base, _reserved: file }
    }
}

fn lock_file(base: u16) -> std::io::Result<File> {
    File::create(std::env::temp_dir().join(format!("sextant-test-ports-{base}")))
}
