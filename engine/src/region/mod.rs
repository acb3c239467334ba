//! Cross-region replication: this engine receives the log of a volume in another region and appends it to its own volume, record
//! by record and with the same LSNs. Reads are served by the engine's built-in replica, which follows this engine like any other
//! writer.
//!
//! | file | purpose |
//! | --- | --- |
//! | `append` | appends the log, with backpressure from storage |
//! | `replicate` | copies pages, then archived log, then streamed log, until promotion |
//! | `status` | the status for `/health` and `/metrics` |
//!
//! Invariants: only log that is durable in the other region is appended, so appended log never has to be
//! undone. Only whole mini-transactions are appended, so the volume is consistent at every visible point.

mod append;
mod replicate;
mod status;

use std::sync::Arc;

use sextant_meta::MetaClient;
use sextant_redo::Lsn;
use sextant_volume::{LogStore, OpenReport, Volume, VolumeError};
pub(crate) use status::RegionStatus;

use crate::config::EngineConfig;
use crate::front::EngineStatus;

/// The next action for an opened volume.
pub(crate) enum Next {
    /// Serve the volume as its writer, because it follows no other region.
    Serve,
    /// Reopen the volume so that it accepts LSNs up to `reach`.
    Open {
        /// The highest LSN that the reopened volume must accept; see [`sextant_volume::OpenOptions::reach`].
        reach: Lsn,
    },
}

/// The reason why replication stopped.
enum Stop {
    /// This LSN is beyond the allocation limit, so the volume must be reopened.
    Reach(Lsn),
    /// The volume is to be promoted: it stops following the other region and becomes writable.
    Ends,
    /// The upstream configuration has changed.
    Changed,
    Volume(VolumeError),
}

impl From<VolumeError> for Stop {
    fn from(error: VolumeError) -> Stop {
        Stop::Volume(error)
    }
}

/// Replicates from the other region for as long as the volume follows it.
///
/// # Errors
/// This engine has lost the volume.
pub(crate) async fn follow(
    config: &EngineConfig,
    meta: &MetaClient,
    probe: &EngineStatus,
    volume: &Arc<Volume>,
    opened: &OpenReport,
) -> Result<Next, VolumeError> {
    tokio::select! {
        biased;
        next = replicate::run(config, meta, probe, volume, opened) => next,
        // Another engine in this region is taking over the replication.
        () = volume.asked_to_hand_over() => Ok(Next::Open { reach: Lsn::ZERO }),
        error = volume.lost() => Err(error),
    }
}
