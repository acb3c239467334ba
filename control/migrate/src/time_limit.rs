//! Time limits on the waits of a step.

use std::time::Duration;

use crate::error::{Result, refused};

pub(crate) fn too_late<T>(what: &str, limit: Duration) -> Result<T> {
    refused(format!("{what} within {} s", limit.as_secs()))
}

/// Abandons `work` after `limit`. Its connections must then be replaced.
pub(crate) async fn within<T>(
    limit: Duration,
    late: &str,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    tokio::time::timeout(limit, work).await.unwrap_or_else(|_| too_late(late, limit))
}
