//! `sextant status`: shows the cluster on one screen. The crate `sextant-health` builds and formats the report.
//!
//! Invariants: the command is read-only. An unresponsive process is shown as such and delays the output by at most the timeout.

use clap::Args;
pub(crate) use sextant_health::report;
#[cfg(test)]
pub(crate) use sextant_health::samples;
use sextant_meta::MetaError;

use crate::target::{Ask, TargetError};

pub(crate) mod collect;

/// Show members, zones, epochs, the writer, VDL and quorum health of a cluster. Exit code 1: a volume cannot be written, or
/// the metadata group does not answer
#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    ask: Ask,
}

/// A failure to collect or print the status.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum StatusError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// Runs `sextant status`. Returns whether every volume is writable.
pub(crate) async fn run(status: Status) -> Result<bool, StatusError> {
    let report = collect::collect(status.ask.target.meta()?).await?;
    status.ask.output.print(&report)?;
    Ok(report.is_writable())
}
