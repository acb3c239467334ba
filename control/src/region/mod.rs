//! Cross-region replication, in which a volume follows a volume of another cluster.
//!
//! | module | purpose |
//! | --- | --- |
//! | `follow` | starts following, as a new copy or from existing data |
//! | `promote` | makes a follower the primary, by lossless switchover or by force |
//! | here | limits the possible data loss, and forgets a lost follower |
//! | `dropped_source` | keeps the archive of a dropped or replaced volume for its follower |
//! | `status` | returns replication state and lag |
//!
//! Invariants: the engines carry out the work. An interrupted command either completes by itself or can be run again. Only a drop
//! deletes data.

mod dropped_source;
mod follow;
mod promote;
mod status;

use std::time::Duration;

use serde_json::Value;
use sextant_history::archive::LocalFuture;
use sextant_meta::region::{RegionChange, Upstream};
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_node::http_get;

use crate::branch::BranchError;
pub use dropped_source::drop_keeping_archive;
pub(crate) use dropped_source::keep_archive_of_replaced;
pub use follow::{FollowRequest, Follows, Source, follow};
pub use promote::{Promoted, SwitchoverRequest, promote, switchover};
pub use status::{ReplicationState, status};

/// Timeout for an engine's `/health` response.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Polling interval while waiting for a step to complete.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A failure of an operation on regions. Volumes are unchanged unless the message states otherwise.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RegionError {
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error("request to the other region failed: {0}")]
    Other(MetaError),
    #[error("the other region's archive: {0}")]
    Archive(#[from] BranchError),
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
}

/// Makes a volume's commits wait while every follower lags by more than `rpo_ms`. `None` removes the bound.
pub fn set_bound<'a>(
    client: &'a MetaClient,
    volume: &'a str,
    rpo_ms: Option<u64>,
    is_dry_run: bool,
) -> LocalFuture<'a, Result<(), RegionError>> {
    Box::pin(async move {
        let info = client.volume(volume).await?;
        if !is_dry_run {
            client.change_region_state(info.id, RegionChange::Bound { rpo_ms }).await?;
        }
        Ok(())
    })
}

/// Ends health's report that no region follows a volume any more. Its bound on loss stays.
pub fn forget_follower<'a>(
    client: &'a MetaClient,
    volume: &'a str,
    is_dry_run: bool,
) -> LocalFuture<'a, Result<(), RegionError>> {
    Box::pin(async move {
        let info = client.volume(volume).await?;
        if followers_of(&engine_of(&info).await).next().is_some() {
            let what = format!("a region still follows volume \"{volume}\": stop its engines first");
            return Err(RegionError::NotReady { what });
        }
        if !is_dry_run {
            client.forget_follower(info.id).await?;
        }
        Ok(())
    })
}

/// Returns the connected regions in a writer's `/health` details.
fn followers_of(engine: &Value) -> impl Iterator<Item = &Value> {
    engine["replicas"].as_array().into_iter().flatten().filter(|known| known["region"] == true)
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
