//! `sextant history init`: declares a place to be the cluster's archive, after the one that was there is lost.

use std::hash::{BuildHasher, Hasher, RandomState};

use clap::Args;
use sextant_history::marker::Marker;

use super::HistoryError;
use crate::branch::source::now;
use crate::branch::{BranchError, How};

/// Begin a new archive where the cluster's is lost for good. Storage nodes write only where they find its marker
#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Yes, the archive is lost, and not just unmounted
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
        write!(f, "{} {gets} a new marker, with which storage nodes archive there again", self.archive)
    }
}

pub(super) async fn run(Init { yes, how }: &Init) -> Result<(), HistoryError> {
    let place = how.place().await?;
    let cluster = how.client()?.cluster().await.map_err(BranchError::from)?.cluster;
    let is_done = !how.change.dry_run;
    if is_done {
        if !yes {
            return Err(HistoryError::NotLost);
        }
        let random = RandomState::new().build_hasher().finish();
        Marker { created: now().into(), random, by_operator: true }.replace(&place.archive, cluster).await?;
    }
    Ok(how.change.ask.output.print(&Initialized { archive: place.address, is_done })?)
}
