//! Exit codes that a supervisor can act on. Any other non-zero code is a failure whose reason is in the log.

/// Invalid flags or configuration, so restarting without a change cannot help. The command-line parser uses this code too.
pub const USAGE: u8 = 2;

/// The process was fenced: another writer took over the volume with a higher epoch. No acknowledged commit is lost, and after a
/// restart the process waits for the lease like any other candidate.
pub const FENCED: u8 = 3;
