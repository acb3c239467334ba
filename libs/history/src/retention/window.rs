//! The retention window that each storage node is configured with. A volume gets the longest one of its
//! nodes, so that one wrong setting deletes no backups.

use bytes::Bytes;
use sextant_redo::{ClusterId, NodeId};

use crate::archive::{Archive, ArchiveError, create_uniquely_named};
use crate::timeline::numbers_in;

const PREFIX: &str = "window-";

async fn declared(archive: &dyn Archive, cluster: ClusterId) -> Result<Vec<(NodeId, u32)>, ArchiveError> {
    let objects = archive.list(&cluster.to_string()).await?.objects;
    let all = objects.iter().filter_map(|object| numbers_in::<2>(object, PREFIX));
    Ok(all.filter_map(|[node, hours]| Some((NodeId(node), u32::try_from(hours).ok()?))).collect())
}

/// Records a node's window in place of its previous one.
pub async fn declare_window(
    archive: &dyn Archive,
    (cluster, node): (ClusterId, NodeId),
    hours: u32,
) -> Result<(), ArchiveError> {
    let object = |hours: u32| format!("{cluster}/{PREFIX}{:016x}-{hours:016x}", node.0);
    create_uniquely_named(archive, &object(hours), Bytes::new()).await?;
    for (other, old) in declared(archive, cluster).await? {
        if other == node && old != hours {
            archive.delete(&object(old)).await?;
        }
    }
    Ok(())
}

/// Returns the longest window that any of `nodes` has declared, in hours, or 0.
pub async fn longest_window(
    archive: &dyn Archive,
    cluster: ClusterId,
    nodes: &[NodeId],
) -> Result<u32, ArchiveError> {
    if nodes.is_empty() {
        return Ok(0);
    }
    let all = declared(archive, cluster).await?.into_iter();
    Ok(all.filter(|(node, _)| nodes.contains(node)).map(|(_, hours)| hours).max().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::MemoryArchive;
    use crate::testing::block_on;

    #[test]
    fn the_window_shrinks_only_when_all_its_nodes_agree() {
        block_on(async {
            let (archive, cluster) = (MemoryArchive::new(), ClusterId(1));
            for (node, hours, longest) in [(3, 840, 0), (1, 168, 168), (2, 24, 168), (1, 24, 24)] {
                declare_window(&archive, (cluster, NodeId(node)), hours).await.expect("declared");
                assert_eq!(longest_window(&archive, cluster, &[NodeId(1), NodeId(2)]).await, Ok(longest));
            }
        });
    }
}
