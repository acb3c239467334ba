//! The clock by which leases expire.

use std::time::Duration;

/// A point in time, measured from an arbitrary origin that is fixed for the host's lifetime.
pub type Moment = Duration;

/// The host's clock, usable from every thread of the process.
pub trait Clock: Send + Sync {
    /// Returns the current time. It never goes back, and it advances while the machine is suspended, as leases require.
    fn now(&self) -> Moment;
}
