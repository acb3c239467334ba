//! The cluster's agreed time, which no single wrong clock can change.
//!
//! Every metadata member reports its clock on request, and the caller compares the answers. No leader
//! and no log entry is involved.
//!
//! | module | contents |
//! | --- | --- |
//! | `vote` | finds the time on which clocks agree: a pure decision |
//! | `steady` | a clock that ignores a short jump back: a pure core |
//! | `bounded` | a clock that follows a jump only slowly, for decisions to delete: a pure core |

mod bounded;
mod steady;
mod vote;

use std::net::SocketAddr;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

pub use bounded::BoundedClock;
use serde::{Deserialize, Serialize};
pub(crate) use steady::SteadyClock;
pub(crate) use vote::earlier_rival;
pub use vote::{Vote, majority_time, median_time};

/// One member's clocks. Times are Unix time in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockReading {
    /// The member's Raft ID.
    pub id: u64,
    pub wall_micros: u64,
    /// The reading of the member's [`BoundedClock`].
    pub bounded_micros: u64,
    /// The latest time that the member's clock had reached before a restart or a jump back, or 0.
    #[serde(default)]
    pub passed_micros: u64,
    /// The addresses of all members.
    pub members: Vec<SocketAddr>,
}

/// The agreed time, which runs on by this process's monotonic clock.
#[derive(Clone, Copy, Debug)]
pub struct ClusterTime {
    pub(crate) at: Instant,
    pub(crate) micros: u64,
    pub(crate) is_agreed: bool,
    /// An earlier reading that no majority of the members has outvoted.
    pub(crate) rival_micros: Option<u64>,
    pub(crate) passed_micros: u64,
}

impl ClusterTime {
    /// Returns the time of this host's clock, which no member has confirmed.
    #[must_use]
    pub fn local() -> ClusterTime {
        ClusterTime {
            micros: wall_micros(),
            at: Instant::now(),
            is_agreed: false,
            rival_micros: None,
            passed_micros: 0,
        }
    }

    /// Returns the current Unix time in microseconds.
    #[must_use]
    pub fn now_micros(&self) -> u64 {
        self.micros.saturating_add(self.at.elapsed().as_micros() as u64)
    }

    /// Returns the current Unix time in milliseconds.
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        self.now_micros() / 1000
    }

    /// Returns an earlier time that may be the true one. Without a majority of the members, this host's clock
    /// breaks the tie, although it may be the same wrong clock as a member's.
    #[must_use]
    pub fn rival_micros(&self) -> Option<u64> {
        self.rival_micros.map(|micros| micros.saturating_add(self.at.elapsed().as_micros() as u64))
    }

    /// Returns a time that most members' clocks have shown, or 0. It is in the future if they went back.
    #[must_use]
    pub fn passed_micros(&self) -> u64 {
        self.passed_micros
    }

    /// Whether enough members answered. Otherwise this is the time of this host's clock.
    #[must_use]
    pub fn is_agreed(&self) -> bool {
        self.is_agreed
    }
}

pub(crate) fn wall_micros() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as u64)
}
