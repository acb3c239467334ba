//! `sextant history init`: initializes a new archive after the cluster's archive was lost.

use std::hash::{BuildHasher, Hasher, RandomState};

use clap::Args;
use sextant_control::branch::BranchError;
use sextant_control::moment::now;
use sextant_history::marker::ArchiveMarker;

use super::HistoryError;
use crate::recovery::How;

/// Initialize a new archive after the cluster's archive was permanently lost. Storage nodes write only to an archive that has the
/// cluster's marker
#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Confirm that the archive is lost, not just unmounted
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, serde::Serialize)]
struct Initialized {
    archive: String,
    is_done: bool,
}

impl std::fmt::Display for Initialized {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let gets = if self.is_done { "has" } else { "would get" };
        write!(f, "{} {gets} a new marker, which lets storage nodes archive there again", self.archive)
    }
}

pub(super) async fn run(Init { yes, how }: &Init) -> Result<(), HistoryError> {
    let place = how.place().await?;
    let cluster = how.change.client()?.cluster().await.map_err(BranchError::from)?.cluster;
    let is_done = !how.change.dry_run;
    if is_done {
        if !yes {
            return Err(HistoryError::NotLost);
        }
        let random = RandomState::new().build_hasher().finish();
        ArchiveMarker { created_at_secs: now().into(), nonce: random, is_operator_created: true }
            .replace(&place.archive, cluster)
            .await?;
    }
    Ok(how.change.ask.output.print(&Initialized { archive: place.address, is_done })?)
}
