//! Adds what the archive knows to the sources from which the metadata group is rebuilt.

use sextant_history::archive::LocalFuture;
use sextant_history::list::{VolumeDescription, read_newest};
use sextant_history::marker::ArchiveMarker;
use sextant_history::metadata::list_backups;
use sextant_history::survey::list_volumes;
use sextant_history::timeline::{current, is_same_cluster};
use sextant_meta::MetaError;
use sextant_meta::backup::MetadataBackup;
use sextant_meta::rebuild::{Evidence, VolumeOutline};

use crate::branch::{ArchiveLocation, BranchError};
use crate::notices::Notices;

/// Reads the newest intact backup, the IDs of all volumes, and the descriptions of those that no backup has.
pub fn consult_archive<'a>(
    place: &'a ArchiveLocation,
    evidence: &'a mut Evidence,
    notices: &'a Notices,
) -> LocalFuture<'a, Result<(), BranchError>> {
    Box::pin(async move {
        let Some(cluster) = evidence.cluster()? else { return Ok(()) };
        let archive = &place.archive;
        let volumes = list_volumes(archive).await?.into_iter();
        evidence.archived_volumes =
            volumes.filter(|(of, _)| is_same_cluster(*of, cluster)).map(|(_, id)| id).collect();
        let backups = list_backups(archive, cluster).await?;
        // The archive of a new cluster has only its marker.
        if backups.is_empty()
            && evidence.archived_volumes.is_empty()
            && ArchiveMarker::read(archive, cluster).await?.is_none()
        {
            let reason = format!(
                "{} has nothing of cluster {cluster}; nothing was changed. Correct --archive, or omit it",
                place.address
            );
            return Err(MetaError::Refused { reason }.into());
        }
        for stored in backups {
            let bytes = stored.read(archive).await?;
            evidence.archived = bytes.and_then(|bytes| MetadataBackup::decode(&bytes).ok());
            if evidence.archived.is_some() {
                break;
            }
            notices.send(&format!("{} in the archive is unreadable, and was skipped", stored.object));
        }
        for id in evidence.unknown_volumes() {
            let key = current(archive, (cluster, id)).await?;
            if let Some(about) = read_newest::<VolumeDescription>(archive, &key).await? {
                let VolumeDescription { name, geometry, origin, .. } = about.document;
                let is_encrypted = archive.is_encrypted(key).await?;
                evidence.outlines.insert(id, VolumeOutline { name, geometry, origin, is_encrypted });
            }
        }
        Ok(())
    })
}
