//! The names that a volume has had. A rewind gives a volume's name to another one, so a name alone does not say whose history is meant.

use serde::{Deserialize, Serialize};
use sextant_redo::{ClusterId, VolumeEpoch, VolumeId};

use super::document::{self, DocumentFault};
use super::{About, DocumentError, Numbered, newest, publish};
use crate::archive::Archive;
use crate::name::{ObjectName, volume_folder};

const NAMES_FORMAT: u32 = 1;

/// A name that a volume had until the next one began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Naming {
    /// The name.
    pub name: String,
    /// When the volume got it, as Unix time in microseconds. 0 if that is not known.
    pub since: u64,
    /// A time at which the volume certainly had it. `None` if the name comes from the description of an older build.
    pub seen: Option<u64>,
    /// The volume's epoch at that time. An exchange of names raises it, so it orders records without a clock.
    pub epoch: VolumeEpoch,
}

impl Naming {
    /// The name in a description that has no record of names beside it.
    #[must_use]
    pub fn undated(about: &About) -> Naming {
        Naming { name: about.name.clone(), since: 0, seen: None, epoch: VolumeEpoch(0) }
    }
}

/// The record of a volume's names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Names {
    format: u32,
    /// The oldest first.
    pub names: Vec<Naming>,
}

impl Numbered for Names {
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

    fn decode(bytes: &[u8]) -> Result<Names, DocumentFault> {
        document::decode(bytes, NAMES_FORMAT)
    }
}

/// When a volume was seen to be as described.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sighting {
    /// Unix time in microseconds.
    pub micros: u64,
    /// The volume's epoch.
    pub epoch: VolumeEpoch,
    /// The volume got its name at this very time.
    pub is_new_name: bool,
}

/// Records a volume's description and name, unless the archive has them or a newer name. A damaged description is replaced.
pub async fn describe(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    about: &About,
    Sighting { micros, epoch, is_new_name }: Sighting,
) -> Result<(), DocumentError> {
    let (number, described) = match newest::<About>(archive, &of).await {
        Ok(found) => found.map_or((0, None), |found| (found.number, Some(found.document))),
        Err(error) => (error.damaged_number().ok_or(error)?, None),
    };
    loop {
        let (number, mut names) = match newest::<Names>(archive, &of).await? {
            Some(found) => (found.number, found.document.names),
            None => (0, described.iter().filter(|old| old.name != about.name).map(Naming::undated).collect()),
        };
        match names.last() {
            Some(last) if last.name == about.name => break,
            Some(last) if last.epoch > epoch => return Ok(()),
            last => {
                let since = last.map_or(if is_new_name { micros } else { 0 }, |last| micros.max(last.since));
                names.push(Naming { name: about.name.clone(), since, seen: Some(micros), epoch });
            }
        }
        if publish(archive, &of, number + 1, &Names { format: NAMES_FORMAT, names }).await? {
            break;
        }
    }
    if described.as_ref() != Some(about) {
        // If another process is first, it says the same.
        publish(archive, &of, number + 1, about).await?;
    }
    Ok(())
}
