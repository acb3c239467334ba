//! Names of objects in an archive.
//!
//! ```text
//! CLUSTER/marker                             the identity of the cluster's archive
//! CLUSTER/metadata-N-LEADER-CHANGE           a backup of the cluster's metadata
//! CLUSTER/metadata-key/key-N.json            the key of those backups, if they are encrypted
//! CLUSTER/VOLUME/about-N.json                the volume's description
//! CLUSTER/VOLUME/names-N.json                the volume's past and present names
//! CLUSTER/VOLUME/groups-N.json               which protection groups are archived, and how far
//! CLUSTER/VOLUME/hold-POINT-UNTIL            retains an LSN until a given time
//! CLUSTER/VOLUME/key-N.json                  the key of an encrypted volume, wrapped by the operator's key
//! CLUSTER/VOLUME/refused-NODE                the storage node cannot archive the volume because it lacks a key
//! CLUSTER/VOLUME/keep-POINT-X                retains an LSN while a restore reads it
//! CLUSTER/VOLUME/sweep-TIME                  asks for new images of the groups that changed until then
//! CLUSTER/VOLUME/PG/list-N.json              the run list of a protection group
//! CLUSTER/VOLUME/PG/run-N-FROM-TO-X.sxh      a run
//! ```
//!
//! N is the version number of a list or description, and X is random. Numbers have 16 hex digits (32 for the cluster), so names
//! sort numerically.

use std::fmt;

use sextant_redo::{ClusterId, Lsn, NodeId, SegmentId, VolumeId};

use crate::metadata::{METADATA, PREFIX};

/// Identifies a protection group in the archive by cluster, volume and group number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Group {
    /// The cluster that archived the group.
    pub cluster: ClusterId,
    /// The volume and the protection group number.
    pub segment: SegmentId,
}

impl Group {
    /// Returns the folder that holds the group's lists and runs.
    #[must_use]
    pub fn folder(&self) -> String {
        format!("{}/{:016x}", volume_folder(self.cluster, self.segment.volume), self.segment.pg.0)
    }

    /// Returns the full name of an object in the group's folder.
    #[must_use]
    pub fn object(&self, name: impl fmt::Display) -> String {
        format!("{}/{name}", self.folder())
    }
}

impl fmt::Display for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SegmentId { volume, pg } = self.segment;
        write!(f, "group {pg} of volume {volume} of cluster {}", self.cluster)
    }
}

/// Returns a volume's folder, which holds its descriptions, its marker objects and the folders of its groups.
#[must_use]
pub fn volume_folder(cluster: ClusterId, volume: VolumeId) -> String {
    if volume == METADATA {
        return format!("{cluster}/{PREFIX}key");
    }
    format!("{cluster}/{:016x}", volume.0)
}

/// Parses a folder name as a cluster ID. Returns `None` if it is not a cluster's folder.
pub(crate) fn cluster_of(folder: &str) -> Option<ClusterId> {
    let cluster = u128::from_str_radix(folder, 16).map(ClusterId).ok()?;
    (cluster.to_string() == folder).then_some(cluster)
}

/// Returns the volume whose folder contains this object or folder, if any.
pub(crate) fn volume_of(object: &str) -> Option<(ClusterId, VolumeId)> {
    let mut parts = object.split('/');
    let (cluster, name) = (cluster_of(parts.next()?)?, parts.next()?);
    Some((cluster, if name.starts_with(PREFIX) { METADATA } else { VolumeId(parse_hex_u64(name)?) }))
}

/// The parsed last component of an archive object's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectName {
    /// A volume description.
    About {
        /// The version number; the highest is current.
        number: u64,
    },
    /// A volume's past and present names.
    Names {
        /// The version number; the highest is current.
        number: u64,
    },
    /// The record of which protection groups of a volume are archived.
    Groups {
        /// The version number; the highest is current.
        number: u64,
    },
    /// A marker object that keeps an LSN restorable until a given time.
    Hold {
        /// The retained LSN.
        point: Lsn,
        /// The expiry time, as Unix time in seconds.
        until: u64,
    },
    /// The wrapped key of an encrypted volume.
    Key {
        /// The version number; the highest is current.
        number: u64,
    },
    /// A marker object reporting that a storage node cannot archive this encrypted volume because it lacks the key.
    Refused { node: NodeId },
    /// A marker object that keeps an LSN restorable for as long as the object exists.
    Keep {
        /// The retained LSN.
        point: Lsn,
        /// A random number that makes the name unique.
        random: u64,
    },
    /// The run list of a protection group.
    List {
        /// The version number; the highest is current.
        number: u64,
    },
    /// A run of archived log records and page images.
    Run {
        /// The number of the run list in which the run first appears.
        number: u64,
        /// The exclusive lower bound of the run's LSN range.
        from: Lsn,
        /// The inclusive upper bound of the run's LSN range.
        to: Lsn,
        /// A random number that makes the name unique.
        random: u64,
    },
}

impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ObjectName::About { number } => write!(f, "about-{number:016x}.json"),
            ObjectName::Names { number } => write!(f, "names-{number:016x}.json"),
            ObjectName::Groups { number } => write!(f, "groups-{number:016x}.json"),
            ObjectName::Hold { point, until } => write!(f, "hold-{:016x}-{until:016x}", point.0),
            ObjectName::Key { number } => write!(f, "key-{number:016x}.json"),
            ObjectName::Refused { node } => write!(f, "refused-{:016x}", node.0),
            ObjectName::Keep { point, random } => write!(f, "keep-{:016x}-{random:016x}", point.0),
            ObjectName::List { number } => write!(f, "list-{number:016x}.json"),
            ObjectName::Run { number, from, to, random } => {
                write!(f, "run-{number:016x}-{:016x}-{:016x}-{random:016x}.sxh", from.0, to.0)
            }
        }
    }
}

impl ObjectName {
    /// Parses an object name. Returns `None` if it matches none of the archive's name patterns.
    #[must_use]
    pub fn parse(name: &str) -> Option<ObjectName> {
        let (kind, rest) = name.split_once('-')?;
        let parsed = match kind {
            "about" => ObjectName::About { number: parse_hex_u64(rest.strip_suffix(".json")?)? },
            "names" => ObjectName::Names { number: parse_hex_u64(rest.strip_suffix(".json")?)? },
            "groups" => ObjectName::Groups { number: parse_hex_u64(rest.strip_suffix(".json")?)? },
            "hold" => {
                let (point, until) = rest.split_once('-')?;
                ObjectName::Hold { point: Lsn(parse_hex_u64(point)?), until: parse_hex_u64(until)? }
            }
            "key" => ObjectName::Key { number: parse_hex_u64(rest.strip_suffix(".json")?)? },
            "refused" => ObjectName::Refused { node: NodeId(parse_hex_u64(rest)?) },
            "list" => ObjectName::List { number: parse_hex_u64(rest.strip_suffix(".json")?)? },
            "keep" => {
                let (point, random) = rest.split_once('-')?;
                ObjectName::Keep { point: Lsn(parse_hex_u64(point)?), random: parse_hex_u64(random)? }
            }
            "run" => {
                let mut numbers = rest.strip_suffix(".sxh")?.split('-').map(parse_hex_u64);
                let mut next = || numbers.next().flatten();
                let run = ObjectName::Run {
                    number: next()?,
                    from: Lsn(next()?),
                    to: Lsn(next()?),
                    random: next()?,
                };
                numbers.next().is_none().then_some(run)?
            }
            _ => return None,
        };
        Some(parsed)
    }
}

/// Parses exactly 16 lower-case hex digits, the form used in object names.
pub(crate) fn parse_hex_u64(digits: &str) -> Option<u64> {
    let ours = digits.len() == 16 && digits.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
    ours.then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use sextant_redo::PgId;

    use super::*;

    #[test]
    fn names_are_what_the_design_says() {
        let segment = SegmentId { volume: VolumeId(7), pg: PgId(2) };
        let group = Group { cluster: ClusterId(0xab), segment };
        let run = ObjectName::Run { number: 3, from: Lsn(16), to: Lsn(255), random: 1 };
        assert_eq!(
            group.object(run),
            "000000000000000000000000000000ab/0000000000000007/0000000000000002/\
             run-0000000000000003-0000000000000010-00000000000000ff-0000000000000001.sxh"
        );
        assert_eq!(ObjectName::List { number: 10 }.to_string(), "list-000000000000000a.json");
    }

    #[test]
    fn an_object_belongs_to_the_volume_of_its_folder() {
        let (cluster, volume) = (ClusterId(0xab), VolumeId(7));
        let folder = volume_folder(cluster, volume);
        for object in [folder.clone(), format!("{folder}/about-1"), format!("{folder}/0/run-1")] {
            assert_eq!(volume_of(&object), Some((cluster, volume)), "{object}");
        }
        for object in ["probe-1", "", "ab/0000000000000007/x", "notes/mine"] {
            assert_eq!(volume_of(object), None, "{object}");
        }
    }

    #[test]
    fn names_that_are_not_ours_are_not_read() {
        for name in [
            "list-a.json",
            "list-000000000000000A.json",
            "list-+00000000000000a.json",
            "list-000000000000000a.json.tmp",
            "run-0000000000000003-0000000000000010-00000000000000ff.sxh",
            "run-0000000000000003-0000000000000010-00000000000000ff-0000000000000001-0000000000000001.sxh",
            "keep-0000000000000003",
            "",
            "é-",
        ] {
            assert_eq!(ObjectName::parse(name), None, "{name}");
        }
    }

    proptest! {
        #[test]
        fn names_are_read_as_written_and_sort_by_number(a: [u64; 4], b: u64) {
            let [number, from, to, random] = a;
            for name in [
                ObjectName::About { number },
                ObjectName::Keep { point: Lsn(from), random },
                ObjectName::List { number },
                ObjectName::Key { number },
                ObjectName::Groups { number },
                ObjectName::Refused { node: NodeId(number) },
                ObjectName::Run { number, from: Lsn(from), to: Lsn(to), random },
            ] {
                prop_assert_eq!(ObjectName::parse(&name.to_string()), Some(name));
            }
            let [one, other] = [number, b].map(|number| ObjectName::List { number }.to_string());
            prop_assert_eq!(number.cmp(&b), one.cmp(&other));
        }
    }
}
