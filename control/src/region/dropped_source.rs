//! Keeps the archive of a dropped or replaced volume for the region that follows it.
//!
//! A follower that lags reads the rest of the log from that archive. The metadata forgets the follower with
//! the volume, so a restore point carries the need on. Nothing deletes an archive that has one.

use sextant_history::archive::LocalFuture;
use sextant_history::list::{RunList, read_newest};
use sextant_history::name::Group;
use sextant_history::references::Registry;
use sextant_history::retention::{
    RetentionMark, create_retention_mark, delete_retention_mark, retention_marks,
};
use sextant_history::timeline;
use sextant_meta::vitals::VitalsRequest;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_redo::{PgId, SegmentId};

use crate::branch::{ArchiveLocation, BranchError};
use crate::health::unless_older;
use crate::notices::Notices;

/// Drops a volume. If another region follows it, first creates a restore point in the archive that `open`
/// opens. An archive that is unknown or unavailable does not prevent the drop, but causes a notice.
pub fn drop_keeping_archive<'a>(
    client: &'a MetaClient,
    volume: &'a VolumeInfo,
    open: LocalFuture<'a, Result<ArchiveLocation, BranchError>>,
    notices: &'a Notices,
) -> LocalFuture<'a, Result<(), MetaError>> {
    Box::pin(async move {
        if !unless_older(client.vitals(VitalsRequest::Leader).await)?.followed.contains(&volume.id) {
            return client.drop_volume(volume.id).await;
        }
        let kept = async {
            let place = open.await?;
            keep_end(client, &place, volume).await.map(|mark| (place, mark))
        }
        .await;
        let dropped = client.drop_volume(volume.id).await;
        match (&dropped, kept) {
            (Ok(()), kept) => announce(volume, kept.map(|(_, mark)| mark), notices),
            // After any other error, the volume may have been dropped. A mark that stays is reused.
            (Err(MetaError::LeaseHeld { .. }), Ok((place, mark))) => {
                let _ = delete_retention_mark(&place.archive, &mark).await;
            }
            (Err(_), _) => {}
        }
        dropped
    })
}

/// Creates the restore point for a volume that has lost its name, and with it the record of its follower.
pub(crate) async fn keep_archive_of_replaced(
    client: &MetaClient,
    place: &ArchiveLocation,
    volume: &VolumeInfo,
    notices: &Notices,
) {
    announce(volume, keep_end(client, place, volume).await, notices);
}

fn announce(volume: &VolumeInfo, kept: Result<RetentionMark, BranchError>, notices: &Notices) {
    notices.send(&match kept {
        Ok(mark) => format!(
            "another region follows \"{}\", so its archive is kept. When that region no longer needs it, \
             run `sextant history release '{}'`",
            volume.name, mark.why
        ),
        Err(error) => format!(
            "another region follows \"{}\". Promote or drop it before you delete this volume's archive, \
             which could not be marked as needed: {error}",
            volume.name
        ),
    });
}

/// Creates the restore point at the end of the volume's archived log, unless it exists.
async fn keep_end(
    client: &MetaClient,
    ArchiveLocation { archive, .. }: &ArchiveLocation,
    volume: &VolumeInfo,
) -> Result<RetentionMark, BranchError> {
    let key = timeline::current(archive, (client.cluster().await?.cluster, volume.id)).await?;
    let (tag, name) = Registry::follower_mark(volume.id, &volume.name);
    if let Some(mark) = retention_marks(archive, key).await?.into_iter().find(|mark| mark.why == name) {
        return Ok(mark);
    }
    let first = Group { cluster: key.0, segment: SegmentId { volume: volume.id, pg: PgId(0) } };
    let end = read_newest::<RunList>(archive, &first).await?.and_then(|list| list.document.whole);
    Ok(create_retention_mark(archive, key, end.unwrap_or_default(), tag, &name).await?)
}
