//! The volume description stored in the archive, which allows a restore after the volume's cluster is gone.

use serde::{Deserialize, Serialize};
use sextant_redo::{Geometry, Origin, SegmentLayout};

use super::document::{self, DocumentFault};

/// The format version of [`VolumeDescription`] that this build writes, and the only one that it reads.
pub const DESCRIPTION_FORMAT: u32 = 1;

/// The archived description of a volume: its name, layout, retention window and origin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VolumeDescription {
    /// The format version, [`DESCRIPTION_FORMAT`].
    pub format: u32,
    pub name: String,
    /// How the volume's pages are distributed over protection groups.
    pub geometry: Geometry,
    /// Whether all segments of a group are full segments, or some store only the log.
    #[serde(default, skip_serializing_if = "SegmentLayout::is_full")]
    pub segments: SegmentLayout,
    /// The point-in-time recovery window in hours, within which every second can be restored.
    pub window_h: u32,
    /// The volume and LSN that this volume was branched from, if it is a branch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
}

impl VolumeDescription {
    /// Serializes the description for storage in the archive.
    pub fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        document::encode(self)
    }

    /// Parses a stored description.
    pub fn decode(bytes: &[u8]) -> Result<VolumeDescription, DocumentFault> {
        document::decode(bytes, DESCRIPTION_FORMAT)
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{BranchCopyMode, ClusterId, Lsn, VolumeId};

    use super::*;

    #[test]
    fn a_description_is_read_as_written() {
        let origin = Origin {
            archive: "s3://bucket/path".to_owned(),
            cluster: ClusterId(0xfeed),
            volume: VolumeId(3),
            lsn: Lsn(u64::MAX - 1),
            copying: BranchCopyMode::All,
        };
        for origin in [None, Some(origin)] {
            let (name, geometry, segments) = ("main".to_owned(), Geometry::DEFAULT, SegmentLayout::FullTail);
            let about = VolumeDescription {
                format: DESCRIPTION_FORMAT,
                name,
                geometry,
                segments,
                window_h: 840,
                origin,
            };
            let bytes = about.encode().expect("it has fields");
            assert_eq!(VolumeDescription::decode(&bytes), Ok(about));
            for at in 0..bytes.len() {
                let mut bad = bytes.clone();
                bad[at] ^= 1;
                assert!(VolumeDescription::decode(&bad).is_err(), "byte {at}");
                assert!(VolumeDescription::decode(&bytes[..at]).is_err(), "length {at}");
            }
        }
    }

    #[test]
    fn a_later_format_is_named() {
        let later =
            document::encode(&serde_json::json!({ "format": 2, "new": true })).expect("it has fields");
        assert_eq!(VolumeDescription::decode(&later), Err(DocumentFault::Format { format: 2 }));
    }
}
