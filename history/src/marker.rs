//! The marker by which storage nodes recognize their cluster's archive. An empty mount point has none, so nothing is written there.

use std::fmt;

use bytes::Bytes;
use sextant_redo::ClusterId;

use crate::archive::{Archive, ArchiveError};
use crate::name::hex;

const FRONT: &str = "sextant-archive-1";
/// Every marker has this length, so one request reads it.
const BYTES: u64 = FRONT.len() as u64 + 2 * 17 + 5 + 1;

/// The identity of a cluster's archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Marker {
    /// When it was made, as Unix time in seconds.
    pub created: u64,
    /// Random.
    pub random: u64,
    /// An operator made it, to replace an archive that is lost.
    pub by_operator: bool,
}

impl fmt::Display for Marker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let maker = if self.by_operator { "init" } else { "node" };
        write!(f, "{FRONT} {:016x} {:016x} {maker}", self.created, self.random)
    }
}

fn object(cluster: ClusterId) -> String {
    format!("{cluster}/marker")
}

impl Marker {
    /// Reads what `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Marker> {
        let [FRONT, created, random, maker @ ("init" | "node")] =
            text.split_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        Some(Marker { created: hex(created)?, random: hex(random)?, by_operator: maker == "init" })
    }

    /// Reads the marker of a cluster. `None` if the archive has none.
    pub async fn read(archive: &dyn Archive, cluster: ClusterId) -> Result<Option<Marker>, ArchiveError> {
        let object = object(cluster);
        let found = match archive.read(&object, 0..BYTES).await {
            Ok(bytes) => Marker::parse(&String::from_utf8_lossy(&bytes)),
            Err(ArchiveError::Missing { .. }) => return Ok(None),
            Err(ArchiveError::Short { .. }) => None,
            Err(error) => return Err(error),
        };
        found.map(Some).ok_or(ArchiveError::Unidentified { why: "its marker is damaged" })
    }

    /// Writes this marker in the place of any other one.
    pub async fn replace(self, archive: &dyn Archive, cluster: ClusterId) -> Result<(), ArchiveError> {
        archive.delete(&object(cluster)).await?;
        self.create(archive, cluster).await
    }

    async fn create(self, archive: &dyn Archive, cluster: ClusterId) -> Result<(), ArchiveError> {
        archive.create(&object(cluster), Bytes::from(format!("{self}\n"))).await
    }

    /// Whether a node that knows this marker may write to an archive that has `found`. An older marker counts, because a node that was
    /// first started over an empty mount point has made a marker of its own there.
    fn accepts(self, found: Marker) -> bool {
        found == self || found.created < self.created || found.by_operator
    }
}

/// Makes sure that the archive is the one whose marker a node knows, and returns the marker to remember. A node that knows none takes
/// the one that is there, or creates `fresh`.
pub async fn identify(
    archive: &dyn Archive,
    cluster: ClusterId,
    known: Option<Marker>,
    fresh: Marker,
) -> Result<Marker, ArchiveError> {
    let mut found = Marker::read(archive, cluster).await?;
    if found.is_none() && known.is_none() {
        match fresh.create(archive, cluster).await {
            Ok(()) | Err(ArchiveError::Exists { .. }) => found = Marker::read(archive, cluster).await?,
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
        let [first, second, third] = [1, 2, 3].map(|n| Marker { created: n, random: n, by_operator: false });
        let check = |archive, known, fresh| block_on(identify(archive, cluster, known, fresh)).ok();
        assert_eq!((check(&archive, None, first), check(&archive, None, second)), (Some(first), Some(first)));
        assert_eq!(check(&mount_point, Some(first), second), None);
        assert!(mount_point.names().is_empty());
        // A new node cannot know. The others do not follow it, and it finds its way back.
        assert_eq!(check(&mount_point, None, second), Some(second));
        assert_eq!(
            (check(&mount_point, Some(first), third), check(&archive, Some(second), third)),
            (None, Some(first))
        );
        let anew = Marker { by_operator: true, ..third };
        block_on(anew.replace(&mount_point, cluster)).expect("written");
        assert_eq!(check(&mount_point, Some(first), second), Some(anew));
    }
}
