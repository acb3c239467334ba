//! Copies the node's backup of the metadata to the archive, to which metadata members have no access.

use std::time::Duration;

use sextant_history::archive::{Archive, ArchiveError};
use sextant_history::metadata::{METADATA, store_backup};
use sextant_meta::backup::MetadataBackup;
use sextant_node::conditions::{self, Kind};
use sextant_redo::ClusterId;

use super::Archiver;
use crate::witness::ConfirmedBackup;

/// A node that has not heard from the metadata leader for this long may have an outdated backup.
const FRESH: Duration = Duration::from_secs(5);
/// The interval at which an unchanged backup is verified.
const RECHECK: Duration = Duration::from_secs(300);

impl Archiver {
    pub(super) async fn back_up_metadata(&self) {
        let (shared, now, cluster) = (&self.node.metadata, self.now(), self.node.identity.cluster);
        let Some(backup) = shared.newest.borrow().clone() else { return };
        let version = backup.version;
        let is_done = shared.archived.get().is_some_and(|(done, at)| done == version && now < at + RECHECK);
        if is_done || !backup.has_volumes || now > shared.confirmed_at.get() + FRESH {
            return;
        }
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move { Ok(store(&*writer.archive().await?, cluster, backup).await?) })
        });
        let failure = job.await.err().map(|error| format!("the metadata cannot be archived: {error}"));
        shared.archived.set(failure.is_none().then_some((version, now)));
        conditions::set(Kind::MetadataBackup, "archive", failure);
    }
}

async fn store(
    archive: &dyn Archive,
    cluster: ClusterId,
    backup: ConfirmedBackup,
) -> Result<(), ArchiveError> {
    let stored = async {
        if backup.has_encrypted_volumes {
            archive.protect((cluster, METADATA)).await?;
        }
        let is_intact = |bytes: &[u8]| MetadataBackup::decode(bytes).is_ok();
        store_backup(archive, cluster, (backup.version, backup.bytes), is_intact).await
    };
    match stored.await {
        // The nodes of the encrypted volumes have the key, or else report that they cannot archive.
        Err(ArchiveError::NoKey { .. }) => Ok(()),
        stored => stored,
    }
}
