//! The marker object by which storage nodes recognize their cluster's archive. An empty mount point has no marker, so nodes do not
//! write there.

use std::fmt;

use bytes::Bytes;
use sextant_redo::ClusterId;

use crate::archive::{Archive, ArchiveError};
use crate::name::parse_hex_u64;

const FRONT: &str = "sextant-archive-1";
/// The fixed size of a marker, which lets a single request read it.
const BYTES: u64 = FRONT.len() as u64 + 2 * 17 + 5 + 1;

/// The identity of a cluster's archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ArchiveMarker {
    /// The creation time, as Unix time in seconds.
    pub created_at_secs: u64,
    /// A random number that makes the marker unique.
    pub nonce: u64,
    /// Whether an operator created the marker to replace a lost archive.
    pub is_operator_created: bool,
}

impl fmt::Display for ArchiveMarker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let maker = if self.is_operator_created { "init" } else { "node" };
        write!(f, "{FRONT} {:016x} {:016x} {maker}", self.created_at_secs, self.nonce)
    }
}

fn object(cluster: ClusterId) -> String {
    format!("{cluster}/marker")
}

impl ArchiveMarker {
    /// Parses the text that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<ArchiveMarker> {
        let [FRONT, created, random, maker @ ("init" | "node")] =
            text.split_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        Some(ArchiveMarker {
            created_at_secs: parse_hex_u64(created)?,
            nonce: parse_hex_u64(random)?,
            is_operator_created: maker == "init",
        })
    }

    /// Reads a cluster's marker. Returns `None` if the archive has none.
    pub async fn read(
        archive: &dyn Archive,
        cluster: ClusterId,
    ) -> Result<Option<ArchiveMarker>, ArchiveError> {
        let object = object(cluster);
        let found = match archive.read(&object, 0..BYTES).await {
            Ok(bytes) => ArchiveMarker::parse(&String::from_utf8_lossy(&bytes)),
            Err(ArchiveError::Missing { .. }) => return Ok(None),
            Err(ArchiveError::Short { .. }) => None,
            Err(error) => return Err(error),
        };
        found.map(Some).ok_or(ArchiveError::Unidentified { why: "its marker is damaged" })
    }

    /// Writes this marker, replacing any existing marker.
    pub async fn replace(self, archive: &dyn Archive, cluster: ClusterId) -> Result<(), ArchiveError> {
        archive.delete(&object(cluster)).await?;
        self.create(archive, cluster).await
    }

    async fn create(self, archive: &dyn Archive, cluster: ClusterId) -> Result<(), ArchiveError> {
        archive.create(&object(cluster), Bytes::from(format!("{self}\n"))).await
    }

    /// Whether a node that expects this marker may write to an archive marked `found`. An older `found` is
    /// accepted, because the node may have created its own, newer marker in an empty mount point before the
    /// real archive was mounted.
    fn accepts(self, found: ArchiveMarker) -> bool {
        found == self || found.created_at_secs < self.created_at_secs || found.is_operator_created
    }
}

/// Checks the archive's marker against `known`, the marker that this node saw before, and returns the marker
/// to expect from now on. If `known` is `None`, adopts the archive's marker, or writes `fresh` if the archive
/// has none.
pub async fn verify_or_adopt_marker(
    archive: &dyn Archive,
    cluster: ClusterId,
    known: Option<ArchiveMarker>,
    fresh: ArchiveMarker,
) -> Result<ArchiveMarker, ArchiveError> {
    let mut found = ArchiveMarker::read(archive, cluster).await?;
    if found.is_none() && known.is_none() {
        match fresh.create(archive, cluster).await {
            Ok(()) | Err(ArchiveError::Exists { .. }) => {
                found = ArchiveMarker::read(archive, cluster).await?
            }
            Err(error) => return Err(error),
        }
    }
    match found {
        Some(found) if known.is_none_or(|known| known.accepts(found)) => Ok(found),
        Some(_) => Err(ArchiveError::Unidentified { why: "it has the marker of another archive" }),
        None => Err(ArchiveError::Unidentified { why: "its marker is missing" }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::MemoryArchive;
    use crate::testing::block_on;

    #[test]
    fn an_empty_mount_point_is_not_taken_for_the_archive() {
        let (cluster, archive, mount_point) = (ClusterId(3), MemoryArchive::new(), MemoryArchive::new());
        let [first, second, third] =
            [1, 2, 3].map(|n| ArchiveMarker { created_at_secs: n, nonce: n, is_operator_created: false });
        let check =
            |archive, known, fresh| block_on(verify_or_adopt_marker(archive, cluster, known, fresh)).ok();
        assert_eq!((check(&archive, None, first), check(&archive, None, second)), (Some(first), Some(first)));
        assert_eq!(check(&mount_point, Some(first), second), None);
        assert!(mount_point.names().is_empty());
        // A new node cannot tell that the archive is not mounted, and creates its own marker. Other nodes reject that marker, and
        // the new node later accepts the real archive.
        assert_eq!(check(&mount_point, None, second), Some(second));
        assert_eq!(
            (check(&mount_point, Some(first), third), check(&archive, Some(second), third)),
            (None, Some(first))
        );
        let anew = ArchiveMarker { is_operator_created: true, ..third };
        block_on(anew.replace(&mount_point, cluster)).expect("written");
        assert_eq!(check(&mount_point, Some(first), second), Some(anew));
    }
}
