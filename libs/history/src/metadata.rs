//! Stores the backups of a cluster's metadata, whose contents this crate does not interpret.
//!
//! They are named `CLUSTER/metadata-N-LEADER-CHANGE`. The highest N is current. Old ones are deleted by
//! their number, so no clock can delete the last one.

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use crate::archive::{Archive, ArchiveError, create_uniquely_named};
use crate::name::parse_hex_u64;

/// The ID under which the backups are encrypted like a volume. No volume has it.
pub const METADATA: VolumeId = VolumeId(0);
/// The start of the names of the backups, and of the folder with their key.
pub(crate) const PREFIX: &str = "metadata-";
const BACKUPS_KEPT: usize = 16;

/// Identifies the state in a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupVersion {
    /// The process that supplied the state. Only its own versions can be compared with each other.
    pub leader: u64,
    pub change: u64,
}

/// A backup in the archive.
#[derive(Clone, Debug)]
pub struct StoredBackup {
    pub object: String,
    number: u64,
    version: BackupVersion,
    bytes: u64,
}

impl StoredBackup {
    /// Reads the backup. Returns `None` if it cannot be decrypted for damage, or was deleted meanwhile.
    pub async fn read(&self, archive: &dyn Archive) -> Result<Option<Bytes>, ArchiveError> {
        match archive.whole(&self.object, self.bytes).await {
            Err(ArchiveError::Damaged { .. } | ArchiveError::Missing { .. } | ArchiveError::Short { .. }) => {
                Ok(None)
            }
            read => read.map(Some),
        }
    }
}

/// Returns a cluster's backups, newest first.
pub async fn list_backups(
    archive: &dyn Archive,
    cluster: ClusterId,
) -> Result<Vec<StoredBackup>, ArchiveError> {
    let objects = archive.list(&cluster.to_string()).await?.objects;
    let backups = objects.into_iter().rev().filter_map(|found| {
        let numbers: Vec<_> = found.name.strip_prefix(PREFIX)?.split('-').map(parse_hex_u64).collect();
        let [Some(number), Some(leader), Some(change)] = numbers[..] else { return None };
        let (object, version) = (format!("{cluster}/{}", found.name), BackupVersion { leader, change });
        Some(StoredBackup { object, number, version, bytes: found.bytes })
    });
    Ok(backups.collect())
}

/// Stores a backup, unless the newest one is intact and at least as new.
pub async fn store_backup(
    archive: &dyn Archive,
    cluster: ClusterId,
    (BackupVersion { leader, change }, bytes): (BackupVersion, Bytes),
    is_intact: fn(&[u8]) -> bool,
) -> Result<(), ArchiveError> {
    let stored = list_backups(archive, cluster).await?;
    if let Some(newest) = stored.first()
        && newest.version.leader == leader
        && newest.version.change >= change
        && newest.read(archive).await?.is_some_and(|bytes| is_intact(&bytes))
    {
        return Ok(());
    }
    let number = stored.first().map_or(1, |newest| newest.number.saturating_add(1));
    let object = format!("{cluster}/{PREFIX}{number:016x}-{leader:016x}-{change:016x}");
    create_uniquely_named(archive, &object, bytes).await?;
    for old in stored.iter().skip(BACKUPS_KEPT - 1) {
        archive.delete(&old.object).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;
    use crate::archive::{ArchiveKey, EncryptedArchive, MemoryArchive};
    use crate::survey::list_volumes;
    use crate::testing::block_on;

    #[test]
    fn the_newest_backups_are_kept_encrypted_and_are_no_volume() {
        block_on(async {
            let (plain, cluster) = (Rc::new(MemoryArchive::new()), ClusterId(7));
            let archive = EncryptedArchive::new(plain.clone(), vec![ArchiveKey::new(&[1; 32])].into());
            archive.protect((cluster, METADATA)).await.unwrap();
            // A node that lags adds nothing, but another leader's lower number is news.
            for (leader, change) in (1..=20).map(|change| (1, change)).chain([(1, 19), (2, 3), (2, 3)]) {
                let backup = (BackupVersion { leader, change }, Bytes::from(change.to_string()));
                store_backup(&archive, cluster, backup, |_| true).await.unwrap();
            }
            let stored = list_backups(&archive, cluster).await.unwrap();
            assert_eq!((stored.len(), stored[0].number), (BACKUPS_KEPT, 21));
            assert_eq!(stored[0].read(&archive).await.unwrap(), Some(Bytes::from("3")));
            assert!(stored[0].read(&*plain).await.unwrap().unwrap().starts_with(b"SXA1"));
            assert!(list_volumes(&archive).await.unwrap().is_empty());
        });
    }
}
