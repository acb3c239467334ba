//! Starts replicating a volume from another cluster.

use std::net::SocketAddr;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::Serialize;
use sextant_history::archive::LocalFuture;
use sextant_history::timeline::{self, is_same_cluster};
use sextant_meta::region::{RegionChange, Upstream};
use sextant_meta::{MetaClient, MetaError};
use sextant_redo::{BranchCopyMode, Lsn};

use super::RegionError;
use crate::archive_key::ArchiveKeys;
use crate::branch::{ArchiveLocation, BranchError, exchange};
use crate::moment::time;
use crate::notices::Notices;

/// `--anew` renames the replaced volume to its old name, followed by this text and a timestamp.
const LEFT: &str = ".before-follow-";

/// The cluster in the other region, from which the volume is replicated.
pub struct Source {
    pub meta: Vec<SocketAddr>,
    pub archive: String,
}

/// The follower volume that is wanted.
#[derive(Debug)]
pub struct FollowRequest<'a> {
    /// The name of the volume in this cluster.
    pub volume: &'a str,
    /// The name of the volume in the other cluster.
    pub of: &'a str,
    /// Whether an existing local volume is renamed, so that a new copy takes its place.
    pub starts_anew: bool,
    /// Whether a new copy is encrypted even if its source is not.
    pub is_encrypted: bool,
    pub is_dry_run: bool,
}

/// The result of [`follow()`].
#[derive(Debug, Serialize)]
pub struct Follows {
    pub volume: String,
    pub of: String,
    pub of_cluster: String,
    /// Starting LSN of a new copy; `None` if the volume continues from its existing data.
    pub from_lsn: Option<Lsn>,
    /// The new name of the local volume that `--anew` replaced.
    pub left: Option<String>,
    pub is_done: bool,
}

/// Makes a volume of the client's cluster follow a volume of `source`, whose archive `keys` decrypt.
pub fn follow<'a>(
    client: &'a MetaClient,
    source: &'a Source,
    keys: &'a ArchiveKeys,
    request: &'a FollowRequest<'a>,
    notices: &'a Notices,
) -> LocalFuture<'a, Result<Follows, RegionError>> {
    Box::pin(async move {
        let FollowRequest { volume: name, of, starts_anew, is_encrypted, is_dry_run } = *request;
        keys.start_for(&source.archive).await.map_err(BranchError::from)?;
        let other = MetaClient::new(source.meta.clone());
        let there = other.cluster().await.map_err(RegionError::Other)?;
        let unknown = || RegionError::Other(MetaError::UnknownVolume { name: of.to_owned() });
        let wanted = there.volumes.iter().find(|volume| volume.name == of).ok_or_else(unknown)?;
        let here = client.cluster().await?;
        if here.cluster == there.cluster {
            return Err(RegionError::Itself);
        }
        let place = ArchiveLocation::open(&source.archive, notices).map_err(BranchError::from)?;
        // A follower copies one timeline, which the cluster ID names.
        let upstream = |cluster, begins| Upstream {
            cluster,
            volume: wanted.id,
            name: of.to_owned(),
            meta: source.meta.clone(),
            archive: place.address.clone(),
            begins,
            ends: false,
        };
        let mut done = Follows {
            volume: name.to_owned(),
            of: of.to_owned(),
            of_cluster: there.cluster.to_string(),
            from_lsn: None,
            left: None,
            is_done: !is_dry_run,
        };
        let known = here.volumes.iter().find(|volume| volume.name == name);
        if let Some(known) = known.filter(|_| !starts_anew) {
            let follows = known.region.follows.as_ref();
            let key = timeline::current(&place.archive, (there.cluster, wanted.id))
                .await
                .map_err(BranchError::from)?;
            let follows_it = follows.is_some_and(|it| (it.cluster, it.volume) == key);
            // Check whether the source volume used to follow the local volume, which makes the local one its
            // former primary.
            let left = wanted.region.left.as_ref();
            let was_followed = left
                .is_some_and(|left| is_same_cluster(left.cluster, here.cluster) && left.volume == known.id);
            if !follows_it && !was_followed {
                return Err(RegionError::Exists { name: name.to_owned() });
            }
            if !is_dry_run {
                client.change_region_state(known.id, RegionChange::Follow(upstream(key.0, None))).await?;
            }
            return Ok(done);
        }
        let begin = place.of_present(&there, wanted).await?;
        if begin.source.1 != wanted.id {
            return Err(RegionError::NotReady {
                what: format!("no engine has written to volume \"{of}\" yet"),
            });
        }
        done.from_lsn = Some(begin.point);
        let new = known.map(|_| format!("{name}{LEFT}{}", now()));
        done.left.clone_from(&new);
        if !is_dry_run {
            let made = new.as_deref().unwrap_or(name);
            let encrypted = is_encrypted || there.encryption.volumes.contains(&wanted.id);
            let shape = (wanted.geometry, wanted.segments, encrypted);
            let upstream = upstream(begin.source.0, Some(begin.point));
            let (origin, create) =
                (begin.origin(BranchCopyMode::All), client.create_follower(made, shape, upstream));
            // The mark has the name that the follower is about to get.
            begin.place.make_branch(client, (name, &origin), begin.is_present, create).await?;
            // The copy needs the source's archive long before it connects to the source's writer.
            if let Err(error) = other.record_follower(wanted.id).await {
                notices.send(&format!(
                    "the other cluster has not recorded this follower: {error}. Do not delete the archive of \
                     \"{of}\" before the copy has finished"
                ));
            }
            if new.is_some() {
                exchange(client, name, made).await?;
            }
        }
        Ok(done)
    })
}

fn now() -> String {
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    time(at.as_secs() * 1000).replace(".000", "")
}
