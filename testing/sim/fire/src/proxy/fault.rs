//! The network faults that a proxy can inject.

use std::fmt;
use std::time::Duration;

/// The current fault of a link, switchable at run time. It applies to both existing and new connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fault {
    /// No fault: data is forwarded immediately.
    #[default]
    None,
    /// Delays each chunk that the proxy reads by an exponentially distributed time, preserving order.
    Delay {
        /// The mean delay.
        mean: Duration,
    },
    /// Packet loss as it appears over TCP: the connection stalls for a while and is then reset.
    Loss {
        /// The probability, in percent, that a chunk (up to 16 KiB) triggers the loss.
        percent: u8,
        /// How long the connection stalls before it is reset.
        stall: Duration,
    },
    /// Connections are accepted and stay open, but data in the given directions is held until the fault ends.
    HalfOpen(BlockedDirection),
    /// Limits the bandwidth.
    Slow {
        /// Bytes per second, for each direction of each connection.
        bytes_per_second: u64,
    },
    /// Resets existing connections, and new ones as soon as they are accepted.
    Reset,
    /// Occasionally flips one bit. The receiver must close the connection, unless the bit is in a page image.
    Corrupt {
        /// The mean distance between two flipped bits, in bytes.
        every_bytes: u64,
    },
}

/// The directions that a half-open link blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockedDirection {
    /// Data sent to the proxied process.
    ToTarget,
    /// Data sent by the proxied process.
    FromTarget,
    /// Data in both directions.
    Both,
}

/// The direction of data through the proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkDirection {
    ToTarget,
    FromTarget,
}

impl Fault {
    /// Whether this fault blocks data in the direction `way`.
    pub(super) fn silences(self, way: LinkDirection) -> bool {
        match self {
            Fault::HalfOpen(BlockedDirection::Both) => true,
            Fault::HalfOpen(BlockedDirection::ToTarget) => way == LinkDirection::ToTarget,
            Fault::HalfOpen(BlockedDirection::FromTarget) => way == LinkDirection::FromTarget,
            _ => false,
        }
    }

    /// Returns the label under which the report counts this fault.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Fault::None => "none",
            Fault::Delay { .. } => "delay",
            Fault::Loss { .. } => "loss",
            Fault::HalfOpen(BlockedDirection::Both) => "silence",
            Fault::HalfOpen(_) => "half-open",
            Fault::Slow { .. } => "slow",
            Fault::Reset => "reset",
            Fault::Corrupt { .. } => "corruption",
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Delay { mean } => write!(f, "delay of {mean:?}"),
            Fault::Loss { percent, stall } => write!(f, "loss of {percent} %, stalling {stall:?}"),
            Fault::HalfOpen(BlockedDirection::ToTarget) => f.write_str("inbound traffic blocked"),
            Fault::HalfOpen(BlockedDirection::FromTarget) => f.write_str("outbound traffic blocked"),
            Fault::HalfOpen(BlockedDirection::Both) => f.write_str("all traffic blocked"),
            Fault::Slow { bytes_per_second } => write!(f, "{bytes_per_second} bytes per second"),
            Fault::Corrupt { every_bytes } => write!(f, "a flipped bit every {every_bytes} bytes"),
            Fault::None | Fault::Reset => f.write_str(self.kind()),
        }
    }
}
