//! The check of memory limits for a value that grows in place.

use crate::SqlResult;

/// The size from which a value is checked against the limits.
pub(crate) const CHECKED_BYTES_MIN: usize = 1 << 20;

/// Checks that the session has the memory for a buffer that doubles its capacity when it is full.
#[inline]
pub(crate) fn check_growth(capacity_bytes: usize, needed_bytes: usize) -> SqlResult<()> {
    if needed_bytes > capacity_bytes.max(CHECKED_BYTES_MIN) {
        sextant_resources::check_memory(needed_bytes.max(2 * capacity_bytes))?;
    }
    Ok(())
}
