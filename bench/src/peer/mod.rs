//! Systems under test. Each listens on loopback, has its own folder, and is stopped and deleted on drop.

mod postgres;
mod sextant;
mod storage_nodes;
mod zoned;

pub use postgres::{Postgres, Replication};
pub use sextant::SextantCluster;
pub(crate) use sextant::{Engine, ExtraEngine, cache_hit_ratio, default_cache};
pub(crate) use storage_nodes::{STORAGE_ROLE, StorageNodes};
pub(crate) use zoned::ZonedCluster;

use std::process::Command;
use std::time::Instant;

use crate::command::{self, BenchError};
use crate::cpu::Process;
use crate::workload::ConnectionParams;

/// Counters of the log that a server has written since it started.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct LogWriteCounters {
    /// Bytes of log (redo, WAL), counted once however many copies there are.
    pub log_bytes: f64,
    /// Number of log write requests sent to each copy, if the system counts them.
    pub requests: Option<f64>,
}

impl LogWriteCounters {
    /// Returns the increase since `before`.
    #[must_use]
    pub fn since(&self, before: &LogWriteCounters) -> LogWriteCounters {
        let requests = self.requests.zip(before.requests).map(|(now, then)| now - then);
        LogWriteCounters { log_bytes: self.log_bytes - before.log_bytes, requests }
    }
}

/// A running database system under test.
pub trait SystemUnderTest {
    /// Returns the system's name in reports.
    fn name(&self) -> &'static str;
    /// Describes the system's configuration for the report.
    fn configuration(&self) -> String;
    /// Returns the connection parameters.
    fn target(&self) -> ConnectionParams;
    /// Returns the system's processes with their roles.
    fn processes(&self) -> Result<Vec<Process>, BenchError>;
    /// Returns the log counters so far.
    fn written(&self) -> Result<LogWriteCounters, BenchError>;
    /// Returns the number of pages of dropped tables freed so far, or `None` if the system does not free them in the background.
    fn freed_pages(&self) -> Result<Option<f64>, BenchError> {
        Ok(None)
    }
}

/// A database whose server can be killed under load.
pub trait Crashable: SystemUnderTest {
    /// Returns the PID of the server process that clients connect to.
    fn server(&self) -> Result<u32, BenchError>;
    /// Prepares the database for a crash round, for example with a checkpoint. The log written before the
    /// crash is counted from here.
    fn settle(&self) -> Result<(), BenchError>;
    /// Kills the server and returns the time of the kill. A restart is in progress when this returns.
    fn crash(&self) -> Result<Instant, BenchError>;
}

/// Sends a signal such as `-KILL` to all `pids` and returns the time of sending. Fails if one of the processes has already exited.
pub(crate) fn signal(name: &str, pids: &[u32]) -> Result<Instant, BenchError> {
    let at = Instant::now();
    let pids = pids.iter().map(u32::to_string);
    command::output(Command::new("kill").arg(name).args(pids)).map(|_| at)
}

/// Returns the first of `count` consecutive TCP ports that are currently free.
pub(crate) fn free_ports(count: u16) -> Result<u16, BenchError> {
    let free = |port: u16| std::net::TcpListener::bind(("127.0.0.1", port)).is_ok();
    let mut bases: Vec<u16> = (20_000..30_000 - count).step_by(usize::from(count.max(1))).collect();
    // Start at a PID-dependent offset, so that concurrent benchmarks pick different ports.
    let first = std::process::id() as usize % bases.len();
    bases.rotate_left(first);
    bases
        .into_iter()
        .find(|base| (*base..base + count).all(free))
        .ok_or_else(|| BenchError::Peer(format!("cannot find {count} consecutive free ports on 127.0.0.1")))
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `Crashable`")]
pub use self::Crashable as Crash;
#[deprecated(since = "0.3.0", note = "renamed to `LogWriteCounters`")]
pub use self::LogWriteCounters as Written;
#[deprecated(since = "0.3.0", note = "renamed to `SystemUnderTest`")]
pub use self::SystemUnderTest as Peer;
