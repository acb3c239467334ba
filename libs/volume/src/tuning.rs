//! The driver's timeouts and size limits, which only tests and the simulator change.

use std::time::Duration;

use crate::LAL_BYTES;

/// The driver's timeouts and size limits. Production always uses the defaults.
#[derive(Debug, Clone)]
pub struct Tuning {
    /// The highest LSN allocation limit of any writer of the volume. An opening truncates this much above the VDL.
    pub lal_max: u64,
    /// The timeout for connecting to a node and for each request.
    pub call_timeout: Duration,
    /// How long a page read is retried.
    pub read_deadline: Duration,
    /// How long a new protection group may take to become writable.
    pub grow_deadline: Duration,
    /// The number of seconds without an expected reply after which a connection is closed.
    pub stalled_ticks: u32,
    /// The amount of durable log retained for lagging segments, in bytes. Log that is not durable is always retained, and is
    /// bounded by the LSN allocation limit.
    pub retained_bytes: usize,
    /// A batch that exceeds this size is closed, and a new one is started. The value is well below the
    /// maximum batch size that a segment accepts.
    pub batch_bytes: usize,
    /// The amount of log per request when copying between segments, in bytes. It is well below the maximum frame size.
    pub copy_bytes: u32,
    /// The number of record links per request during an opening.
    pub chain_records: u32,
    /// Whenever the number of truncation ranges is a multiple of this, an opening asks all segments which ranges they no longer
    /// need. A few ranges cost nothing, whereas asking delays the opening.
    pub ranges_few: usize,
}

impl Default for Tuning {
    fn default() -> Tuning {
        Tuning {
            lal_max: LAL_BYTES,
            call_timeout: Duration::from_secs(5),
            read_deadline: Duration::from_secs(10),
            grow_deadline: Duration::from_secs(20),
            stalled_ticks: 5,
            retained_bytes: 32 * 1024 * 1024,
            batch_bytes: 256 * 1024,
            copy_bytes: 1024 * 1024,
            chain_records: 100_000,
            ranges_few: 16,
        }
    }
}
