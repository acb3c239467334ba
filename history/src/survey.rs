//! Inspects an archive without access to the cluster: which volumes and groups it holds, which LSNs can be restored, and whether
//! all of it is readable.

use bytes::Bytes;
use serde::Serialize;
use sextant_redo::{ClusterId, Lsn, NodeId, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError, ObjectInfo};
use crate::list::{DocumentError, List, Newest, newest};
use crate::name::{Group, ObjectName, cluster_of, parse_hex_u64, volume_folder};
use crate::page::{GroupHistory, LogOrigin};
use crate::run::{Run, RunId, SealTimes};

/// The number of chunks read per request: about 1 MiB.
const CHUNKS: usize = 16;
/// The interval in seconds at which a node renews its marker that it cannot archive a volume.
pub const REFUSED_S: u64 = 3600;
/// The maximum number of faults reported per group.
const FAULTS_MAX: usize = 20;

/// A summary of one protection group's archive, according to its newest run list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct GroupSurvey {
    pub cluster: ClusterId,
    pub volume: VolumeId,
    pub pg: PgId,
    /// The number of the newest run list.
    pub list: u64,
    /// The storage node that archives the group.
    pub keeper: NodeId,
    /// The lowest LSN from which all pages can be reconstructed at every later LSN; `None` if there is none yet.
    pub from: Option<Lsn>,
    /// The LSN of the last archived record.
    pub archived: Lsn,
    /// The earliest and the latest second in the archived log (Unix time).
    pub seconds: Option<[u32; 2]>,
    /// The LSN ranges that no run covers, each as an exclusive start and an inclusive end.
    pub gaps: Vec<[Lsn; 2]>,
    /// The number of runs.
    pub runs: usize,
    /// The total size of the runs.
    pub bytes: u64,
}

impl GroupSurvey {
    fn new(group: Group, newest: &Newest<List>) -> GroupSurvey {
        let list = &newest.document;
        let gaps = list.gaps().filter(|[from, _]| *from > Lsn::ZERO);
        let seconds = || list.runs.iter().filter_map(|run| run.seconds).flatten();
        GroupSurvey {
            cluster: group.cluster,
            volume: group.segment.volume,
            pg: group.segment.pg,
            list: newest.number,
            keeper: list.keeper,
            from: list.complete_from(),
            archived: list.archived,
            seconds: seconds().min().zip(seconds().max()).map(|(first, last)| [first, last]),
            gaps: gaps.collect(),
            runs: list.runs.len(),
            bytes: list.runs.iter().map(|run| run.bytes).sum(),
        }
    }
}

/// The result of verifying one protection group's archive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Verified {
    /// The summary of the group's archive.
    #[serde(flatten)]
    pub survey: GroupSurvey,
    /// The number of pages that were reconstructed as of the last archived LSN.
    pub pages: u64,
    /// The faults found (at most 20), each with the object's name.
    pub faults: Vec<String>,
}

/// Returns the volumes that have a folder in the archive, sorted. Ignores folders with other names.
pub async fn volumes(archive: &dyn Archive) -> Result<Vec<(ClusterId, VolumeId)>, ArchiveError> {
    let mut volumes = Vec::new();
    for cluster in archive.list("").await?.folders.iter().filter_map(|folder| cluster_of(folder)) {
        let folders = archive.list(&cluster.to_string()).await?.folders;
        volumes.extend(
            folders.iter().filter_map(|volume| parse_hex_u64(volume)).map(|id| (cluster, VolumeId(id))),
        );
    }
    Ok(volumes)
}

/// Returns the protection groups of a volume that have a folder, sorted.
pub async fn groups_of(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
) -> Result<Vec<Group>, ArchiveError> {
    let folders = archive.list(&volume_folder(cluster, volume)).await?.folders;
    let pgs = folders.iter().filter_map(|pg| u32::try_from(parse_hex_u64(pg)?).ok());
    Ok(pgs.map(|pg| Group { cluster, segment: SegmentId { volume, pg: PgId(pg) } }).collect())
}

/// Returns the protection groups of all volumes, sorted.
pub async fn groups(archive: &dyn Archive) -> Result<Vec<Group>, ArchiveError> {
    let mut groups = Vec::new();
    for volume in volumes(archive).await? {
        groups.extend(groups_of(archive, volume).await?);
    }
    Ok(groups)
}

/// Writes a marker stating that `node` cannot archive an encrypted volume because it lacks the key. The node must renew the marker
/// every [`REFUSED_S`] seconds.
pub async fn refuse(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    node: NodeId,
) -> Result<(), ArchiveError> {
    withdraw_refusal(archive, (cluster, volume), node).await?;
    archive.create(&refusal((cluster, volume), node), Bytes::new()).await
}

/// Deletes the marker that [`refuse`] wrote, once the node can archive the volume.
pub async fn withdraw_refusal(
    archive: &dyn Archive,
    volume: (ClusterId, VolumeId),
    node: NodeId,
) -> Result<(), ArchiveError> {
    archive.delete(&refusal(volume, node)).await
}

fn refusal((cluster, volume): (ClusterId, VolumeId), node: NodeId) -> String {
    format!("{}/{}", volume_folder(cluster, volume), ObjectName::Refused { node })
}

/// Returns the nodes that currently cannot archive a volume because they lack the key. `now` is Unix time in seconds.
pub async fn refused_by(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    now: u64,
) -> Result<Vec<NodeId>, ArchiveError> {
    let objects = archive.list(&volume_folder(cluster, volume)).await?.objects;
    let refused = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::Refused { node }) if object.modified + 2 * REFUSED_S > now => Some(node),
        _ => None,
    };
    Ok(objects.iter().filter_map(refused).collect())
}

/// Summarizes a group's archive. Returns `None` if the group has no run list.
pub async fn survey(archive: &dyn Archive, group: Group) -> Result<Option<GroupSurvey>, DocumentError> {
    Ok(newest::<List>(archive, &group).await?.map(|newest| GroupSurvey::new(group, &newest)))
}

/// Verifies a group's archive: reads every run completely, then reconstructs all pages as of the last archived LSN, comparing each
/// image with the result of the records before it. Returns `None` if the group has no run list.
pub async fn verify(archive: &dyn Archive, group: Group) -> Result<Option<Verified>, DocumentError> {
    let Some(newest) = newest::<List>(archive, &group).await? else { return Ok(None) };
    let mut verified = Verified { survey: GroupSurvey::new(group, &newest), pages: 0, faults: Vec::new() };
    for run in &newest.document.runs {
        let id = RunId { group, from: run.from, to: run.to };
        if let Err(fault) = read_run(archive, &group.object(&run.object), id, run.bytes).await {
            verified.fault(fault);
        }
    }
    let point = newest.document.archived;
    // Skip page reconstruction if runs are damaged, since it would report the same faults again.
    if verified.survey.from.is_some_and(|from| from <= point) && verified.faults.is_empty() {
        let history = GroupHistory::new(archive, group, newest.document, LogOrigin::Empty);
        if let Err(fault) = make_pages(&history, point, &mut verified.pages).await {
            verified.fault(fault);
        }
    }
    Ok(Some(verified))
}

impl Verified {
    fn fault(&mut self, fault: impl ToString) {
        if self.faults.len() < FAULTS_MAX {
            self.faults.push(fault.to_string());
        }
    }
}

async fn read_run(
    archive: &dyn Archive,
    object: &str,
    id: RunId,
    bytes: u64,
) -> Result<(), crate::run::ReadError> {
    let run = Run::open(archive, object, id, bytes).await?;
    SealTimes::read(archive, object, id, bytes).await?;
    for start in (0..run.chunks()).step_by(CHUNKS) {
        run.entries(archive, start..(start + CHUNKS).min(run.chunks())).await?;
    }
    Ok(())
}

async fn make_pages(
    history: &GroupHistory<'_>,
    point: Lsn,
    pages: &mut u64,
) -> Result<(), crate::page::PageHistoryError> {
    let mut scan = history.scan(point, point).await?;
    while scan.next().await?.is_some() {
        *pages += 1;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::MemoryArchive;
    use crate::testing::{Volume, archive_runs, block_on, group};

    #[test]
    fn groups_are_found_and_read_whole_and_damage_is_named() {
        block_on(async {
            let (archive, mut volume) = (MemoryArchive::new(), Volume::new());
            archive_runs(&archive, &mut volume, 3).await;
            archive.create("notes/mine", Bytes::new()).await.expect("created");
            assert_eq!(groups(&archive).await, Ok(vec![group()]));
            let found = survey(&archive, group()).await.expect("readable").expect("it has a list");
            assert_eq!((found.list, found.runs, found.from), (3, 3, Some(Lsn::ZERO)));
            assert_eq!((found.archived, &found.gaps[..]), (volume.last(Lsn::MAX), &[][..]));
            let verified = verify(&archive, group()).await.expect("readable").expect("it has a list");
            assert_eq!((verified.pages, &verified.faults[..]), (7, &[][..]));
            let run = archive.names().into_iter().find(|name| name.ends_with(".sxh")).expect("a run");
            archive.spoil(&run, |bytes| bytes[100] ^= 1);
            let verified = verify(&archive, group()).await.expect("readable").expect("it has a list");
            assert!(verified.faults.len() == 1 && verified.faults[0].contains(&run), "{verified:?}");
        });
    }

    #[test]
    fn a_node_that_refuses_is_named_until_it_does_not() {
        let (archive, of) = (MemoryArchive::new(), (ClusterId(1), VolumeId(2)));
        block_on(async {
            for (now, node) in [(1000, 4), (2000, 5), (REFUSED_S + 1500, 4)] {
                archive.set_now(now);
                refuse(&archive, of, NodeId(node)).await.expect("said");
            }
            assert_eq!(volumes(&archive).await, Ok(vec![of]), "nothing of it is archived");
            let refused = async |now| refused_by(&archive, of, now).await.expect("listed");
            assert_eq!(refused(5000).await, [NodeId(4), NodeId(5)]);
            assert_eq!(refused(2 * REFUSED_S + 2001).await, [NodeId(4)], "the other one is gone, it seems");
            withdraw_refusal(&archive, of, NodeId(4)).await.expect("deleted");
            assert_eq!(refused(5000).await, [NodeId(5)]);
        });
    }
}
