//! Turns a panic in a session into an error for its client. The panic hook has already logged it.

use std::panic::{AssertUnwindSafe, catch_unwind};

use sextant_values::{SqlError, sqlstate};

/// Runs `work`, and returns the error to report if it panics.
#[inline]
pub(crate) fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, SqlError> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
        let cause =
            payload.downcast_ref::<String>().map(String::as_str).or_else(|| payload.downcast_ref().copied());
        SqlError::new(
            sqlstate::INTERNAL,
            format!("the statement failed because of a fault in Sextant: {}", cause.unwrap_or("unknown")),
        )
        .detail("The transaction was rolled back with all its savepoints, unless it had begun to commit.")
        .hint("Report this error with the statement and the engine's log.")
    })
}
