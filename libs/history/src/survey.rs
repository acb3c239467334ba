//! Inspects an archive without access to the cluster: which volumes and groups it holds, which LSNs can be restored, and whether
//! all of it is readable.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Serialize;
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, NodeId, Origin, PgId, SegmentId, VolumeId};

use crate::archive::{Archive, ArchiveError, LocalFuture, ObjectInfo};
use crate::groups::is_run;
use crate::list::{
    DocumentError, NewestVersion, RunList, StoredNames, VolumeDescription, read_newest, read_newest_in,
};
use crate::missing::MissingLog;
use crate::name::{Group, ObjectName, cluster_of, parse_hex_u64, volume_folder};
use crate::page::{GroupHistory, VolumeStart};
use crate::run::{Run, RunId, SealTimes};
use crate::timeline::is_same_cluster;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The number of chunks read per request: about 1 MiB.
const CHUNKS: usize = 16;
/// How long a group may lack its first list after the first run of the group or its volume, in seconds. Each group is archived
/// by itself, within a minute.
const FIRST_LIST_SECS: u64 = 120;
/// How often a node that lacks a volume's archive key rewrites the object that reports this, in seconds.
pub const MISSING_KEY_RENEWAL_SECS: u64 = 3600;
/// The maximum number of faults reported per group.
const FAULTS_MAX: usize = 20;

/// A summary of one protection group's archive, according to its newest run list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct GroupSummary {
    pub cluster: ClusterId,
    pub volume: VolumeId,
    pub pg: PgId,
    /// The number of the newest run list, or 0 if verification found none.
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

impl GroupSummary {
    fn new(group: Group, newest: &NewestVersion<RunList>) -> GroupSummary {
        let list = &newest.document;
        let gaps = list.gaps().filter(|[from, _]| *from > Lsn::ZERO);
        let seconds = || list.runs.iter().filter_map(|run| run.seconds).flatten();
        GroupSummary {
            cluster: group.cluster,
            volume: group.segment.volume,
            pg: group.segment.pg,
            list: newest.number,
            keeper: list.keeper,
            from: list.restorable_from_lsn(),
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
pub struct VerifyReport {
    /// The summary of the group's archive.
    #[serde(flatten)]
    pub survey: GroupSummary,
    /// The number of pages that were reconstructed as of the last archived LSN.
    pub pages: u64,
    /// The faults found (at most 20), each with the object's name.
    pub faults: Vec<String>,
}

/// Returns the volumes that have a folder in the archive, sorted. Ignores folders with other names.
pub async fn list_volumes(archive: &dyn Archive) -> Result<Vec<(ClusterId, VolumeId)>, ArchiveError> {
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
pub async fn list_volume_groups(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
) -> Result<Vec<Group>, ArchiveError> {
    let folders = archive.list(&volume_folder(cluster, volume)).await?.folders;
    let pgs = folders.iter().filter_map(|pg| u32::try_from(parse_hex_u64(pg)?).ok());
    Ok(pgs.map(|pg| Group { cluster, segment: SegmentId { volume, pg: PgId(pg) } }).collect())
}

/// Returns the protection groups of all volumes, sorted.
pub async fn list_groups(archive: &dyn Archive) -> Result<Vec<Group>, ArchiveError> {
    let mut groups = Vec::new();
    for volume in list_volumes(archive).await? {
        groups.extend(list_volume_groups(archive, volume).await?);
    }
    Ok(groups)
}

/// Writes a marker stating that `node` cannot archive an encrypted volume because it lacks the key. The node must renew the marker
/// every [`MISSING_KEY_RENEWAL_SECS`] seconds.
pub async fn mark_key_missing(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    node: NodeId,
) -> Result<(), ArchiveError> {
    clear_key_missing(archive, (cluster, volume), node).await?;
    archive.create(&refusal((cluster, volume), node), Bytes::new()).await
}

/// Deletes the marker that [`mark_key_missing`] wrote, once the node can archive the volume.
pub async fn clear_key_missing(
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
pub async fn nodes_missing_key(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
    now: u64,
) -> Result<Vec<NodeId>, ArchiveError> {
    let objects = archive.list(&volume_folder(cluster, volume)).await?.objects;
    let refused = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::Refused { node }) if object.modified + 2 * MISSING_KEY_RENEWAL_SECS > now => {
            Some(node)
        }
        _ => None,
    };
    Ok(objects.iter().filter_map(refused).collect())
}

/// Summarizes a group's archive. Returns `None` if the group has no run list.
pub async fn summarize_group(
    archive: &dyn Archive,
    group: Group,
) -> Result<Option<GroupSummary>, DocumentError> {
    Ok(read_newest::<RunList>(archive, &group).await?.map(|newest| GroupSummary::new(group, &newest)))
}

/// Verifies a group's archive: reads every run completely, then reconstructs all pages as of the last archived LSN, comparing each
/// image with the result of the records before it. Returns `None` if the group has no run list.
pub async fn verify(archive: &dyn Archive, group: Group) -> Result<Option<VerifyReport>, DocumentError> {
    let Some(newest) = read_newest::<RunList>(archive, &group).await? else { return Ok(None) };
    let mut verified =
        VerifyReport { survey: GroupSummary::new(group, &newest), pages: 0, faults: Vec::new() };
    for run in &newest.document.runs {
        let id = RunId { group, from: run.from, to: run.to };
        if let Err(fault) = read_run(archive, &group.object(&run.object), id, run.bytes).await {
            verified.fault(fault);
        }
    }
    let point = newest.document.archived;
    // Skip page reconstruction if runs are damaged, since it would report the same faults again.
    if verified.survey.from.is_some_and(|from| from <= point) && verified.faults.is_empty() {
        let history = GroupHistory::new(archive, group, newest.document, VolumeStart::Empty);
        if let Err(fault) = make_pages(&history, point, &mut verified.pages).await {
            verified.fault(fault);
        }
    }
    Ok(Some(verified))
}

/// Verifies every group of a volume as [`verify`] does, and checks that no group, description or origin is missing. A lost group
/// gets a report too. Faults that belong to no known group are reported with group 0.
pub fn verify_volume(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
) -> LocalFuture<'_, Result<Vec<VerifyReport>, DocumentError>> {
    verify_live_volume(archive, of, u64::MAX)
}

/// Like [`verify_volume`], for a volume that may be archived meanwhile. A group whose first list is not yet due at the Unix time
/// `now` is not lost, unless the archive has recorded log of it.
pub fn verify_live_volume(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    now: u64,
) -> LocalFuture<'_, Result<Vec<VerifyReport>, DocumentError>> {
    Box::pin(async move {
        let mut reports = BTreeMap::new();
        for group in list_volume_groups(archive, of).await? {
            reports.extend(verify(archive, group).await?.map(|report| (group.segment.pg, report)));
        }
        let is_intact = reports.values().all(|report| report.faults.is_empty());
        let mut faults = match VolumeHistory::open(archive, of).await {
            Ok(history) => {
                let mut faults = Vec::new();
                for (pg, fault) in missing_groups(&history, is_intact).await {
                    let is_certain = reports.contains_key(&pg) || history.has_lost_recorded_log(pg);
                    if is_certain || is_first_list_due(archive, history.groups.name(pg), now).await? {
                        faults.push((pg, fault));
                    }
                }
                faults
            }
            Err(VolumeHistoryError::Archive(error)) => return Err(error.into()),
            Err(VolumeHistoryError::Document(error)) => return Err(error),
            // The volume has no description or no log yet.
            Err(_) => Vec::new(),
        };
        faults.extend(missing_description_or_origin(archive, of).await?.map(|fault| (PgId(0), fault)));
        for (pg, fault) in faults {
            let unlisted = || {
                let group = Group { cluster: of.0, segment: SegmentId { volume: of.1, pg } };
                let none = NewestVersion { number: 0, document: RunList::empty(NodeId(0), Lsn::ZERO) };
                let survey = GroupSummary { from: None, ..GroupSummary::new(group, &none) };
                VerifyReport { survey, pages: 0, faults: Vec::new() }
            };
            reports.entry(pg).or_insert_with(unlisted).fault(fault);
        }
        Ok(reports.into_values().collect())
    })
}

/// Whether a group should have a list by now, judged by its oldest run, or else by that of its volume.
async fn is_first_list_due(archive: &dyn Archive, group: Group, now: u64) -> Result<bool, DocumentError> {
    let oldest_run = async |group: Group| -> Result<Option<u64>, DocumentError> {
        let objects = archive.list(&group.folder()).await?.objects;
        Ok(objects.iter().filter(|object| is_run(object)).map(|run| run.modified).min())
    };
    let mut oldest = oldest_run(group).await?;
    if oldest.is_none() {
        for other in list_volume_groups(archive, (group.cluster, group.segment.volume)).await? {
            oldest = oldest.into_iter().chain(oldest_run(other).await?).min();
        }
    }
    Ok(oldest.is_none_or(|oldest| oldest.saturating_add(FIRST_LIST_SECS) <= now))
}

/// Returns a fault for each lost group. If none is known and all runs are intact, searches the whole record chain for a break.
async fn missing_groups(history: &VolumeHistory<'_>, is_intact: bool) -> Vec<(PgId, String)> {
    let (groups, first) = (&history.groups, history.first().list());
    let lost = |pg| Some((pg, history.loss_of(pg, |_| true)?.to_string()));
    let mut faults: Vec<_> = groups.ids().filter_map(lost).collect();
    if faults.is_empty() && is_intact {
        // Every volume's log begins in group 0, so group 0 must have a run list if any group has runs. A
        // missing list is represented by an empty one with the default keeper ID.
        let fault = if first.archived == Lsn::ZERO
            && first.keeper == NodeId::default()
            && groups.loaded().any(|group| !group.list().runs.is_empty())
        {
            Some(MissingLog::Group { group: groups.name(PgId(0)), after: Lsn::ZERO }.to_string())
        } else {
            match history.chain_break(Lsn::ZERO, first.whole.unwrap_or(Lsn::ZERO), u64::MAX).await {
                Ok(found) => found.map(|missing| missing.to_string()),
                Err(error) => Some(error.to_string()),
            }
        };
        faults.extend(fault.map(|fault| (PgId(0), fault)));
    }
    faults
}

/// Returns a fault if the volume has lost its description or its names, or is a copy-on-write clone whose origin in the same
/// cluster is gone.
async fn missing_description_or_origin(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
) -> Result<Option<String>, DocumentError> {
    let folder = volume_folder(of.0, of.1);
    let objects = archive.list(&folder).await?.objects;
    let Some(about) = read_newest_in::<VolumeDescription>(archive, &of, &objects).await? else {
        // `groups-N.json` is written only after the description, so if it exists, the description was lost.
        let is_record =
            |object: &ObjectInfo| matches!(ObjectName::parse(&object.name), Some(ObjectName::Groups { .. }));
        return Ok(objects.iter().any(is_record).then(|| {
            format!(
                "{folder}/about-*.json is missing, so the volume cannot be restored. Copy it back, or let the volume's storage \
                 nodes write it again"
            )
        }));
    };
    if let Some(error) = StoredNames::read(archive, of, objects).await?.damage {
        return Ok(Some(format!(
            "{error}. The volume's last change of name may be unknown, so restore it by ID. Its storage nodes write the names again"
        )));
    }
    let is_needed =
        |origin: &Origin| is_same_cluster(origin.cluster, of.0) && origin.copying == BranchCopyMode::OnWrite;
    let Some(origin) = about.document.origin.filter(is_needed) else { return Ok(None) };
    let folder = volume_folder(origin.cluster, origin.volume);
    Ok(archive.list(&folder).await?.objects.is_empty().then(|| {
        format!(
            "the folder {folder} of the origin, volume {}, is missing, so the pages that this clone has not changed cannot be \
             read from this archive. Copy the folder back from another copy of the archive",
            origin.volume
        )
    }))
}

impl VerifyReport {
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
    for start in (0..run.chunk_count()).step_by(CHUNKS) {
        run.read_entries(archive, start..(start + CHUNKS).min(run.chunk_count())).await?;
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

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `GroupSummary`")]
pub use self::GroupSummary as GroupSurvey;
#[deprecated(since = "0.3.0", note = "renamed to `MISSING_KEY_RENEWAL_SECS`")]
pub use self::MISSING_KEY_RENEWAL_SECS as REFUSED_S;
#[deprecated(since = "0.3.0", note = "renamed to `VerifyReport`")]
pub use self::VerifyReport as Verified;
#[deprecated(since = "0.3.0", note = "renamed to `clear_key_missing`")]
pub use self::clear_key_missing as withdraw_refusal;
#[deprecated(since = "0.3.0", note = "renamed to `list_groups`")]
pub use self::list_groups as groups;
#[deprecated(since = "0.3.0", note = "renamed to `list_volume_groups`")]
pub use self::list_volume_groups as groups_of;
#[deprecated(since = "0.3.0", note = "renamed to `list_volumes`")]
pub use self::list_volumes as volumes;
#[deprecated(since = "0.3.0", note = "renamed to `mark_key_missing`")]
pub use self::mark_key_missing as refuse;
#[deprecated(since = "0.3.0", note = "renamed to `nodes_missing_key`")]
pub use self::nodes_missing_key as refused_by;
#[deprecated(since = "0.3.0", note = "renamed to `summarize_group`")]
pub use self::summarize_group as survey;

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
            assert_eq!(list_groups(&archive).await, Ok(vec![group()]));
            let found = summarize_group(&archive, group()).await.expect("readable").expect("it has a list");
            assert_eq!((found.list, found.runs, found.from), (3, 3, Some(Lsn::ZERO)));
            assert_eq!((found.archived, &found.gaps[..]), (volume.last(Lsn::MAX), &[][..]));
            let verified = verify(&archive, group()).await.expect("readable").expect("it has a list");
            assert_eq!((verified.pages, &verified.faults[..]), (7, &[][..]));
            let run = archive.names().into_iter().find(|name| name.ends_with(".sxh")).expect("a run");
            archive.corrupt(&run, |bytes| bytes[100] ^= 1);
            let verified = verify(&archive, group()).await.expect("readable").expect("it has a list");
            assert!(verified.faults.len() == 1 && verified.faults[0].contains(&run), "{verified:?}");
        });
    }

    #[test]
    fn a_node_that_refuses_is_named_until_it_does_not() {
        let (archive, of) = (MemoryArchive::new(), (ClusterId(1), VolumeId(2)));
        block_on(async {
            for (now, node) in [(1000, 4), (2000, 5), (MISSING_KEY_RENEWAL_SECS + 1500, 4)] {
                archive.set_now(now);
                mark_key_missing(&archive, of, NodeId(node)).await.expect("said");
            }
            assert_eq!(list_volumes(&archive).await, Ok(vec![of]), "nothing of it is archived");
            let refused = async |now| nodes_missing_key(&archive, of, now).await.expect("listed");
            assert_eq!(refused(5000).await, [NodeId(4), NodeId(5)]);
            assert_eq!(
                refused(2 * MISSING_KEY_RENEWAL_SECS + 2001).await,
                [NodeId(4)],
                "the other one is gone, it seems"
            );
            clear_key_missing(&archive, of, NodeId(4)).await.expect("deleted");
            assert_eq!(refused(5000).await, [NodeId(5)]);
        });
    }
}
