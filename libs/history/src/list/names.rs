//! The past and present names of a volume. A rewind transfers a volume's name to another volume, so a name alone does not identify
//! a volume in the archive.

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, VolumeEpoch, VolumeId};

use super::document::{self, DocumentFault};
use super::{
    DocumentError, NewestVersion, VersionedDocument, VolumeDescription, publish, read_newest, read_newest_in,
};
use crate::archive::{Archive, ObjectInfo};
use crate::name::{ObjectName, volume_folder};

const NAMES_FORMAT: u32 = 1;

/// One name of a volume, valid from `named_at_micros` until the volume's next name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VolumeNameRecord {
    pub name: String,
    /// When the volume received the name, as Unix time in microseconds, or 0 if unknown.
    #[serde(rename = "since")]
    pub named_at_micros: u64,
    /// A time at which the volume is known to have had the name. `None` if the name comes from a description written by an older
    /// build.
    #[serde(rename = "seen")]
    pub observed_at_micros: Option<u64>,
    /// The volume epoch at time `observed_at_micros`. Swapping names raises the epoch, so the epoch orders these records without relying on
    /// clocks.
    #[serde(rename = "epoch")]
    pub observed_epoch: VolumeEpoch,
}

impl VolumeNameRecord {
    /// Returns the name record for a volume that has a description but no name history.
    #[must_use]
    pub fn from_description(about: &VolumeDescription) -> VolumeNameRecord {
        VolumeNameRecord {
            name: about.name.clone(),
            named_at_micros: 0,
            observed_at_micros: None,
            observed_epoch: VolumeEpoch(0),
        }
    }
}

/// The archive document that lists a volume's past and present names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VolumeNameHistory {
    format: u32,
    /// The names, oldest first.
    pub names: Vec<VolumeNameRecord>,
}

impl VersionedDocument for VolumeNameHistory {
    type Of = (ClusterId, VolumeId);

    fn folder((cluster, volume): &Self::Of) -> String {
        volume_folder(*cluster, *volume)
    }

    fn name(number: u64) -> ObjectName {
        ObjectName::Names { number }
    }

    fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        document::encode(self)
    }

    fn decode(bytes: &[u8]) -> Result<VolumeNameHistory, DocumentFault> {
        document::decode(bytes, NAMES_FORMAT)
    }
}

/// The time and volume epoch at which a volume's description was observed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DescriptionTimestamp {
    /// Unix time in microseconds.
    pub unix_micros: u64,
    pub epoch: VolumeEpoch,
    /// Whether the volume received its name at exactly this time.
    pub is_new_name: bool,
}

/// A renaming caused by two volumes swapping names, as in a rewind: the new name, the volume epoch, and the
/// Unix time in microseconds.
pub type NameSwap = (String, VolumeEpoch, u64);

/// Inserts the swaps that `names` lacks, because the archive was unavailable when they happened. Both lists are oldest first.
pub fn add_name_swaps(names: &mut Vec<VolumeNameRecord>, swaps: &[NameSwap]) {
    for (index, (name, epoch, micros)) in swaps.iter().enumerate() {
        // An existing record of this swap may carry any epoch from the swap's own up to that of the next
        // swap.
        let epochs = *epoch..swaps.get(index + 1).map_or(VolumeEpoch(u64::MAX), |(_, next, _)| *next);
        if !names.iter().any(|known| known.name == *name && epochs.contains(&known.observed_epoch)) {
            let at = names.partition_point(|known| known.observed_epoch < *epoch);
            let since = names[..at].last().map_or(*micros, |previous| previous.named_at_micros.max(*micros));
            names.insert(
                at,
                VolumeNameRecord {
                    name: name.clone(),
                    named_at_micros: since,
                    observed_at_micros: Some(*micros),
                    observed_epoch: *epoch,
                },
            );
        }
    }
}

/// A volume's name history (`names-N.json`) as read from the archive.
#[derive(Default)]
pub(crate) struct StoredNames {
    /// The highest version number, or 0 if there is no version.
    number: u64,
    /// The names in the newest intact version.
    pub(crate) names: Vec<VolumeNameRecord>,
    /// The error for the highest version, if that is damaged.
    pub(crate) damage: Option<DocumentError>,
}

impl StoredNames {
    /// Reads the names, given the listing of the volume's folder. Damaged versions are skipped, so that one volume's damage does
    /// not prevent the restore of any volume.
    pub(crate) async fn read(
        archive: &dyn Archive,
        of: (ClusterId, VolumeId),
        mut folder: Vec<ObjectInfo>,
    ) -> Result<StoredNames, DocumentError> {
        let mut stored = StoredNames::default();
        loop {
            match read_newest_in::<VolumeNameHistory>(archive, &of, &folder).await {
                Ok(None) => return Ok(stored),
                Ok(Some(NewestVersion { number, document })) => {
                    return Ok(StoredNames {
                        number: stored.number.max(number),
                        names: document.names,
                        ..stored
                    });
                }
                Err(error) => {
                    let (listed, damaged) = (folder.len(), error.corrupt_version().unwrap_or(0));
                    folder.retain(|object| {
                        ObjectName::parse(&object.name) != Some(VolumeNameHistory::name(damaged))
                    });
                    if folder.len() == listed {
                        return Err(error);
                    }
                    stored.number = stored.number.max(damaged);
                    stored.damage.get_or_insert(error);
                }
            }
        }
    }
}

/// Stores a volume's description, its name and its earlier renamings (`swaps`), unless the archive already
/// has them or has a newer name. Replaces damaged documents.
pub async fn publish_description(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    about: &VolumeDescription,
    DescriptionTimestamp { unix_micros: micros, epoch, is_new_name }: DescriptionTimestamp,
    swaps: &[NameSwap],
) -> Result<(), DocumentError> {
    let (number, described) = match read_newest::<VolumeDescription>(archive, &of).await {
        Ok(found) => found.map_or((0, None), |found| (found.number, Some(found.document))),
        Err(error) => (error.corrupt_version().ok_or(error)?, None),
    };
    loop {
        let stored =
            StoredNames::read(archive, of, archive.list(&volume_folder(of.0, of.1)).await?.objects).await?;
        let mut names = stored.names.clone();
        if names.is_empty() {
            let was_renamed = |old: &&VolumeDescription| old.name != about.name || swaps.len() > 1;
            names.extend(described.iter().filter(was_renamed).map(VolumeNameRecord::from_description));
        }
        add_name_swaps(&mut names, swaps);
        match names.last() {
            Some(last) if last.name == about.name => {}
            Some(last) if last.observed_epoch > epoch => return Ok(()),
            last => {
                let since = last
                    .map_or(if is_new_name { micros } else { 0 }, |last| micros.max(last.named_at_micros));
                names.push(VolumeNameRecord {
                    name: about.name.clone(),
                    named_at_micros: since,
                    observed_at_micros: Some(micros),
                    observed_epoch: epoch,
                });
            }
        }
        let is_current = names == stored.names && stored.damage.is_none();
        if is_current
            || publish(archive, &of, stored.number + 1, &VolumeNameHistory { format: NAMES_FORMAT, names })
                .await?
        {
            break;
        }
    }
    if described.as_ref() != Some(about) {
        // Losing the race is harmless: the other process writes the same description.
        publish(archive, &of, number + 1, about).await?;
    }
    Ok(())
}
