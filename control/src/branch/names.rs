//! Exchanges the names of two volumes, so that one takes the other's place.

use std::time::Duration;

use sextant_meta::region::RegionChange;
use sextant_meta::vitals::VitalsRequest;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};

use super::{ArchiveLocation, BranchError};
use crate::caretaker;
use crate::health::unless_older;
use crate::notices::Notices;
use crate::region::keep_archive_of_replaced;

/// How long storage may take to fence a writer.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The same for a volume without a quorum. Its opening cannot finish, but tells the survivors the new epoch.
const TIMEOUT_WITHOUT_QUORUM: Duration = Duration::from_secs(2);

/// Gives `name` to the volume `other`, fences the writer of the previous volume, and records both names in the archive.
pub(crate) async fn replace(
    client: &MetaClient,
    place: Option<&ArchiveLocation>,
    name: &str,
    other: &str,
    notices: &Notices,
) -> Result<(), BranchError> {
    replace_damaged(client, place, (name, other), true, notices).await
}

/// Like [`replace`], where the previous volume may have lost its read quorum.
pub(crate) async fn replace_damaged(
    client: &MetaClient,
    place: Option<&ArchiveLocation>,
    (name, other): (&str, &str),
    has_quorum: bool,
    notices: &Notices,
) -> Result<(), BranchError> {
    let followed = unless_older(client.vitals(VitalsRequest::Leader).await)?.followed;
    let is_followed = followed.contains(&client.volume(name).await?.id);
    let time = client.cluster_time().await;
    exchange(client, name, other).await?;
    let exchanged = time.now_micros();
    let volume = client.volume(name).await.ok();
    if let Some(ms) = volume.as_ref().and_then(|volume| volume.region.rpo_ms) {
        notices.send(&format!(
            "\"{name}\" keeps its bound of {ms} ms on loss between regions, so its commits wait until another \
             region follows the new volume. Run `sextant region follow --anew` there, or lift the bound with \
             `sextant region bound {name} none`"
));
    } else if is_followed {
        notices.send(&format!(
            "the region that followed \"{name}\" keeps the replaced data. Run `sextant region follow --anew` \
             there, so that it replicates the new volume"
        ));
    }
    let record = async {
        if let (Some(place), Ok(view)) = (place, client.cluster().await) {
            place.record_name(&view, name, exchanged).await;
            place.record_name(&view, other, exchanged).await;
            if is_followed && let Some(replaced) = view.volumes.iter().find(|volume| volume.name == other) {
                keep_archive_of_replaced(client, place, replaced, notices).await;
            }
        }
    };
    tokio::join!(record, fence(client, other, has_quorum, notices));
    Ok(())
}

/// Exchanges the names of two volumes, retrying if either is opened concurrently. The name `one` keeps
/// its settings.
pub(crate) async fn exchange(client: &MetaClient, one: &str, other: &str) -> Result<(), BranchError> {
    loop {
        let (one, other) = (client.volume(one).await?, client.volume(other).await?);
        copy_settings(client, &one, &other).await?;
        match client.swap_volume_names((one.id, one.epoch), (other.id, other.epoch)).await {
            Err(MetaError::Fenced { .. }) => {}
            answer => return Ok(answer?),
        }
    }
}

/// Gives a volume the settings of the one that it is about to replace, so that the name is never without
/// them. Endpoints, expiry times and protection belong to the name anyway.
async fn copy_settings(client: &MetaClient, from: &VolumeInfo, to: &VolumeInfo) -> Result<(), MetaError> {
    let encrypted = client.cluster().await?.encryption.volumes;
    if encrypted.contains(&from.id) && !encrypted.contains(&to.id) {
        client.require_volume_encryption(to.id).await?;
    }
    if from.region.rpo_ms != to.region.rpo_ms {
        client.change_region_state(to.id, RegionChange::Bound { rpo_ms: from.region.rpo_ms }).await?;
    }
    Ok(())
}

/// Fences the writer of the volume that a rewind replaced. A writer cut off from the metadata group would
/// otherwise keep writing.
async fn fence(client: &MetaClient, left: &str, has_quorum: bool, notices: &Notices) {
    let opening = caretaker::open(client, left, "sextant rewind", TIMEOUT);
    let limit = if has_quorum { Duration::MAX } else { TIMEOUT_WITHOUT_QUORUM };
    let Ok(opened) = tokio::time::timeout(limit, opening).await else {
        return notices.send(&format!(
            "\"{left}\" has too few copies to fence its writer. Stop that engine before lost nodes return"
        ));
    };
    match opened {
        Ok(volume) => volume.close().await,
        Err(error) => notices.send(&format!(
            "the volume names were swapped, but storage has not fenced the writer of \"{left}\": {error}. An engine that cannot reach \
             the metadata group may keep committing there; stop it"
        )),
    }
}
