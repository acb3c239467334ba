//! The past and present names of a volume. A rewind transfers a volume's name to another volume, so a name alone does not identify
//! a volume in the archive.

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, VolumeEpoch, VolumeId};

use super::document::{self, DocumentFault};
use super::{DocumentError, VersionedDocument, VolumeDescription, publish, read_newest};
use crate::archive::Archive;
use crate::name::{ObjectName, volume_folder};

const NAMES_FORMAT: u32 = 1;

/// One name of a volume, valid from `since` until the volume's next name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VolumeNameRecord {
    pub name: String,
    /// When the volume received the name, as Unix time in microseconds, or 0 if unknown.
    pub since: u64,
    /// A time at which the volume is known to have had the name. `None` if the name comes from a description written by an older
    /// build.
    pub seen: Option<u64>,
    /// The volume epoch at time `seen`. Swapping names raises the epoch, so the epoch orders these records without relying on
    /// clocks.
    pub epoch: VolumeEpoch,
}

impl VolumeNameRecord {
    /// Returns the name record for a volume that has a description but no name history.
    #[must_use]
    pub fn undated(about: &VolumeDescription) -> VolumeNameRecord {
        VolumeNameRecord { name: about.name.clone(), since: 0, seen: None, epoch: VolumeEpoch(0) }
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
    pub micros: u64,
    pub epoch: VolumeEpoch,
    /// Whether the volume received its name at exactly this time.
    pub is_new_name: bool,
}

/// Stores a volume's description and name, unless the archive already has them or has a newer name. Replaces a damaged
/// description.
pub async fn publish_description(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    about: &VolumeDescription,
    DescriptionTimestamp { micros, epoch, is_new_name }: DescriptionTimestamp,
) -> Result<(), DocumentError> {
    let (number, described) = match read_newest::<VolumeDescription>(archive, &of).await {
        Ok(found) => found.map_or((0, None), |found| (found.number, Some(found.document))),
        Err(error) => (error.corrupt_version().ok_or(error)?, None),
    };
    loop {
        let (number, mut names) = match read_newest::<VolumeNameHistory>(archive, &of).await? {
            Some(found) => (found.number, found.document.names),
            None => (
                0,
                described
                    .iter()
                    .filter(|old| old.name != about.name)
                    .map(VolumeNameRecord::undated)
                    .collect(),
            ),
        };
        match names.last() {
            Some(last) if last.name == about.name => break,
            Some(last) if last.epoch > epoch => return Ok(()),
            last => {
                let since = last.map_or(if is_new_name { micros } else { 0 }, |last| micros.max(last.since));
                names.push(VolumeNameRecord { name: about.name.clone(), since, seen: Some(micros), epoch });
            }
        }
        if publish(archive, &of, number + 1, &VolumeNameHistory { format: NAMES_FORMAT, names }).await? {
            break;
        }
    }
    if described.as_ref() != Some(about) {
        // Losing the race is harmless: the other process writes the same description.
        publish(archive, &of, number + 1, about).await?;
    }
    Ok(())
}
