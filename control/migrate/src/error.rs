//! The error of all steps.

use sextant_client::ClientError;
use sextant_node::printable::printable;

/// Why a step did not finish. It can be run again.
#[derive(Debug, thiserror::Error)]
pub enum MigrateError {
    #[error("{side}: {}", printable(&.error.to_string()))]
    Server { side: &'static str, error: ClientError },
    #[error("{}", printable(.0))]
    Refused(String),
}

impl MigrateError {
    /// Returns whether a server answered with the error code `sqlstate`.
    pub(crate) fn has_code(&self, sqlstate: &str) -> bool {
        matches!(self, MigrateError::Server { error, .. } if error.has_code(sqlstate))
    }
}

pub(crate) type Result<T> = std::result::Result<T, MigrateError>;

pub(crate) fn refused<T>(why: impl Into<String>) -> Result<T> {
    Err(MigrateError::Refused(why.into()))
}
