//! `sextant region`: cross-region replication, in which a volume follows a volume of another cluster.
//!
//! | module | purpose |
//! | --- | --- |
//! | `follow` | starts following, as a new copy or from existing data |
//! | `promote` | makes a follower the primary, by lossless switchover or by force |
//! | `bound` | limits the possible data loss |
//! | `status` | shows replication state and lag |
//!
//! Invariants: the engines carry out the work. An interrupted command either completes by itself or can be run again. Nothing is
//! deleted.

mod bound;
mod follow;
mod promote;
mod status;

use std::time::Duration;

use clap::Subcommand;
use serde_json::Value;
use sextant_meta::region::Upstream;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_node::http_get;

use crate::address::LookupError;
use crate::branch::BranchError;
use crate::target::{Ask, TargetError};
pub(crate) use follow::begin;

/// Timeout for an engine's `/health` response.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Polling interval while waiting for a step to complete.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    Follow(follow::Options),
    /// Show follower and primary volumes with their replication lag
    Status(Ask),
    Switchover(promote::Switchover),
    Promote(promote::Promote),
    Bound(bound::Options),
}

/// A failure of `sextant region`. Volumes are unchanged unless the message states otherwise.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum RegionError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error("request to the other region failed: {0}")]
    Other(MetaError),
    #[error("--from: {0}")]
    From(#[from] LookupError),
    #[error("the other region's archive: {0}")]
    Archive(#[from] BranchError),
    #[error("specify the other region with --from (its metadata addresses) or --from-data (its data folder)")]
    NoSource,
    #[error(
        "specify the archive of {whose} with --archive; only a `sextant dev` cluster has a default location"
    )]
    NoArchive { whose: &'static str },
    #[error(
        "the source and the target are the same cluster: a volume can only follow a volume of another cluster"
    )]
    Itself,
    #[error(
        "there is a volume \"{name}\" here with data of its own, and it was left as it is. Pass --anew to rename it and let a \
         new copy take its place; the engine that writes it is stopped and starts again as a follower"
    )]
    Exists { name: String },
    #[error("volume \"{name}\" does not follow another volume")]
    FollowsNone { name: String },
    #[error("{what}. Nothing was changed")]
    NotReady { what: String },
    #[error(
        "nothing was changed: pass --yes to promote volume \"{name}\". {loss}. With both regions up, `sextant region switchover` loses \
         nothing"
    )]
    NotConfirmed { name: String, loss: String },
    #[error("{what} after {seconds} s. {now}")]
    NotDone { what: String, seconds: u64, now: String },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

/// Runs `sextant region`.
pub(crate) async fn run(verb: Verb) -> Result<(), RegionError> {
    match verb {
        Verb::Follow(options) => follow::run(options).await,
        Verb::Status(ask) => status::run(ask).await,
        Verb::Switchover(options) => promote::switchover(options).await,
        Verb::Promote(options) => promote::promote(options).await,
        Verb::Bound(options) => bound::run(options).await,
    }
}

/// Returns the `/health` details of the volume's writer; null if there is none or it does not respond.
async fn engine_of(volume: &VolumeInfo) -> Value {
    let Some(writer) = &volume.writer else { return Value::Null };
    http_get::health(&writer.http, TIMEOUT).await.map(|health| health["detail"].clone()).unwrap_or_default()
}

/// Returns the named volume and the upstream volume that it follows.
async fn follower(client: &MetaClient, name: &str) -> Result<(VolumeInfo, Upstream), RegionError> {
    let volume = client.volume(name).await?;
    match volume.region.follows.clone() {
        Some(follows) => Ok((volume, follows)),
        None => Err(RegionError::FollowsNone { name: name.to_owned() }),
    }
}
