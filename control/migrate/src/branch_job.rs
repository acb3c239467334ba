//! The requests that `sextant-control` makes for branches. That crate must not depend on this one, so both requests and reports are JSON.

use serde::Deserialize;
use serde_json::Value;

use crate::diff::{DiffRequest, diff};
use crate::error::MigrateError;
use crate::mask::{CopyRequest, copy, open_with_version};
use crate::migration::Step;
use crate::options::Progress;

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Request {
    Copy(CopyRequest),
    Diff(DiffRequest),
    /// Gives an empty volume its version of PostgreSQL.
    Version {
        url: String,
        version: u32,
    },
}

/// Runs a request, and returns a [`crate::CopyReport`], a [`crate::SchemaDiff`] or null.
pub fn run_branch_job<'a>(request: &'a str, progress: &'a mut dyn Progress) -> Step<'a, Value> {
    let invalid = |error| MigrateError::Refused(format!("the job's request is not valid: {error}"));
    Box::pin(async move {
        match serde_json::from_str(request).map_err(invalid)? {
            Request::Copy(request) => serde_json::to_value(copy(&request, progress).await?),
            Request::Diff(request) => serde_json::to_value(diff(&request).await?),
            Request::Version { url, version } => {
                open_with_version(&url, version).await?.close().await;
                Ok(Value::Null)
            }
        }
        .map_err(invalid)
    })
}
