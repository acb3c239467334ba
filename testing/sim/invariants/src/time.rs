//! The time type of the checks: simulated time, or the checker's own clock on a live cluster.

/// Microseconds since the start.
pub type Time = u64;
/// One millisecond.
pub const MS: Time = 1000;
/// One second.
pub const SECOND: Time = 1000 * MS;
