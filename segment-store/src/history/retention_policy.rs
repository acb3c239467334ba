//! Archive retention and volume descriptions. The archive stores each volume's name and geometry, which a restore needs if the
//! cluster is gone.
//!
//! The node that archives group 0 writes the description. Every archiving node drops its group's expired
//! runs, based on data in the archive: the retention window in the description, the timestamps of group 0's
//! runs, and the marks of retained restore points.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_history::archive::{Archive, LocalFuture};
use sextant_history::list::{
    DESCRIPTION_FORMAT, DocumentError, NameSwap, RunList, VolumeDescription, read_newest,
};
use sextant_history::name::{Group, volume_folder};
use sextant_history::retention::{RetentionPolicy, marked_lsns};
use sextant_history::run::{Run, RunId};
use sextant_history::volume::VolumeHistory;
use sextant_meta::{MetaClient, MetaError, VolumeInfo, name_swaps_of};
use sextant_redo::{Feature, FeatureLevel, Lsn, NodeId, PgId, SegmentId, VolumeEpoch, VolumeId};

use super::dropped_origins::OrphanedClone;
use super::lost_pins::{DependentBranch, dependent_branches};

/// Restore points expire this many seconds after leaving the window, so that a client that just selected one has time to mark it
/// as retained.
pub(super) const GRACE_S: u64 = 3600;

/// A callback that looks up whether a volume is encrypted.
pub(crate) type IsEncrypted = Box<dyn Fn(VolumeId) -> LocalFuture<'static, Result<bool, MetaError>>>;

/// Returns an encryption lookup that queries the metadata service.
pub(crate) fn encryption_lookup(meta: MetaClient) -> IsEncrypted {
    Box::new(move |volume| {
        let meta = meta.clone();
        Box::pin(async move { Ok(meta.cluster().await?.encryption.volumes.contains(&volume)) })
    })
}

/// A volume's current description and epoch.
#[derive(Debug, Clone)]
pub(crate) struct Described {
    pub(crate) about: VolumeDescription,
    pub(crate) epoch: VolumeEpoch,
    /// The members of the volume's first group, whose longest retention window applies.
    pub(crate) nodes: Vec<NodeId>,
    /// Whether every storage node records openings in the archive.
    pub(crate) records_openings: bool,
    /// The volume's past renamings (such as by a rewind), as far as the cluster's event history still has
    /// them.
    pub(crate) swaps: Vec<NameSwap>,
    /// The branches, among this volume and its clones, that still read pages from their origin's archive.
    pub(crate) branches: Vec<DependentBranch>,
    /// The clones of dropped volumes that are audited together with this volume.
    pub(crate) orphaned: Vec<OrphanedClone>,
}

impl From<VolumeDescription> for Described {
    fn from(about: VolumeDescription) -> Described {
        Described {
            about,
            epoch: VolumeEpoch(0),
            nodes: Vec::new(),
            records_openings: true,
            swaps: Vec::new(),
            branches: Vec::new(),
            orphaned: Vec::new(),
        }
    }
}

/// A callback that returns a volume's description, or `None` if there is no such volume.
pub(crate) type Describer =
    Box<dyn Fn(VolumeId) -> LocalFuture<'static, Result<Option<Described>, MetaError>>>;

/// Returns a describer that queries the metadata service and reports a retention window of `window_h` hours.
pub(crate) fn describer(meta: MetaClient, window_h: u32) -> Describer {
    // A name swap raises the epoch, so the event history needs to be read only once for each epoch of a volume.
    let renamed = Rc::new(RefCell::new(BTreeMap::<VolumeId, (VolumeEpoch, Vec<NameSwap>)>::new()));
    Box::new(move |volume| {
        let (meta, renamed) = (meta.clone(), renamed.clone());
        Box::pin(async move {
            let view = meta.cluster().await?;
            let orphaned = OrphanedClone::audited_with(&view, volume);
            let (branches, volumes) = (dependent_branches(&view, volume), view.volumes);
            renamed.borrow_mut().retain(|id, _| volumes.iter().any(|info| info.id == *id));
            let Some(info) = volumes.into_iter().find(|info| info.id == volume) else { return Ok(None) };
            let nodes = info.pgs.iter().take(1).flat_map(|pg| &pg.members).map(|it| it.node).collect();
            let VolumeInfo { name, geometry, segments, origin, epoch, .. } = info;
            let known = renamed.borrow().get(&volume).cloned().filter(|(of, _)| *of == epoch);
            let swaps = match known {
                Some((_, swaps)) => swaps,
                None => name_swaps_of(&meta.events_if_recorded().await?, volume),
            };
            // Cache the renamings only if they end with the current name. Otherwise the event for the latest
            // one is not recorded yet.
            if swaps.last().is_none_or(|(last, ..)| *last == name) {
                renamed.borrow_mut().insert(volume, (epoch, swaps.clone()));
            }
            let about =
                VolumeDescription { format: DESCRIPTION_FORMAT, name, geometry, segments, window_h, origin };
            let records_openings = view.level >= FeatureLevel::DISASTER_RECOVERY;
            Ok(Some(Described { about, epoch, nodes, records_openings, swaps, branches, orphaned }))
        })
    })
}

/// Enables the branches feature for the cluster as soon as every process supports it. Enabling needs a reply
/// from each process, so if it were done on demand, the first clone or restore would fail while a zone is
/// down.
pub(crate) async fn adopt_branches(meta: MetaClient, encrypts: bool) {
    let feature = if encrypts { Feature::EncryptedBranches } else { Feature::Branches };
    let mut pause = Duration::from_millis(100);
    while meta.enable_feature(feature).await.is_err() {
        tokio::time::sleep(pause).await;
        pause = (pause * 3 / 2).min(Duration::from_secs(60));
    }
}

/// Returns what must be retained of the volume that `group` belongs to, or `None` while the archive does not specify a retention
/// window. `list` is the group's newest list, and `now` is Unix time in seconds.
pub(crate) async fn retention_needs(
    archive: &dyn Archive,
    group: Group,
    list: &RunList,
    now: u64,
) -> Result<Option<RetentionPolicy>, DocumentError> {
    let Group { cluster, segment: SegmentId { volume, pg } } = group;
    let Some(about) = read_newest::<VolumeDescription>(archive, &(cluster, volume)).await? else {
        return Ok(None);
    };
    let oldest = now.saturating_sub(u64::from(about.document.window_h) * 3600 + GRACE_S);
    let first = Group { cluster, segment: SegmentId { volume, pg: PgId(0) } };
    let stored;
    let first_list = if pg == PgId(0) {
        list
    } else {
        let Some(newest) = read_newest::<RunList>(archive, &first).await? else { return Ok(None) };
        stored = newest.document;
        &stored
    };
    let floor = exact_floor(archive, first, first_list, oldest).await;
    // The last log before an idle period may be in this group, above all records of group 0.
    let timed = list.runs.iter().filter_map(|run| Some((u64::from(run.seconds?[1]), run.to)));
    let own = timed.take_while(|(last, _)| *last < oldest).last().map_or(Lsn::ZERO, |(_, to)| to);
    // The newest point at which all groups are archived never expires.
    let floor = first_list.whole.map_or(floor, |whole| floor.max(own).min(whole));
    let folder = archive.list(&volume_folder(cluster, volume)).await?.objects;
    Ok(Some(RetentionPolicy { floor, points: marked_lsns(&folder) }))
}

/// Returns the highest LSN up to which a group is known to have had no new records since `list`, its newest list. It is called
/// when the group's log up to `lost` is gone, to find where the gap in the archive really starts.
///
/// A rarely written group was last archived long ago, and that state is valid for every restore point since. A gap that started
/// there would invalidate all those points, including those of branches.
pub(crate) async fn idle_until(
    archive: &dyn Archive,
    group: Group,
    (list, lost): (&RunList, Lsn),
    now: u64,
) -> Result<Option<Lsn>, DocumentError> {
    let Some(RetentionPolicy { floor, mut points }) = retention_needs(archive, group, list, now).await?
    else {
        return Ok(None);
    };
    // A retention mark proves that all groups were archived up to its LSN. Following the volume's record
    // links may prove the same for a later LSN.
    let history = VolumeHistory::open(archive, (group.cluster, group.segment.volume)).await;
    // The group was not idle if the archive once had more of its log.
    if history.as_ref().is_ok_and(|history| history.has_lost_recorded_log(group.segment.pg)) {
        return Ok(None);
    }
    let followed = async {
        let history = history?;
        let is_unbroken = history.contiguous_from() <= floor.max(list.archived);
        if is_unbroken { history.newest_point().await.map(Some) } else { Ok(None) }
    };
    match followed.await {
        // The volume was once archived beyond the missing log, so this group's archive folder must have been
        // lost since.
        Ok(Some(newest)) if list.archived == Lsn::ZERO && newest >= lost => return Ok(None),
        Ok(newest) => points.extend(newest),
        // A problem with another group must not stop this group from being archived.
        Err(error) => {
            tracing::warn!(%group, %error, "cannot determine the LSN up to which the whole volume is archived")
        }
    }
    Ok(points.into_iter().filter(|point| list.archived < *point && *point < lost).max())
}

/// Returns the lowest LSN that a restore to Unix time `oldest` or later can need. If nothing was written since, this is the
/// archived LSN.
fn floor(first_group: &RunList, oldest: u64) -> Lsn {
    let is_of_window = |seconds: [u32; 2]| u64::from(seconds[1]) >= oldest;
    let run = first_group.runs.iter().find(|run| run.seconds.is_some_and(is_of_window));
    run.map_or(first_group.archived, |run| run.from)
}

/// Like [`floor`], but looks into the run in which the window begins. A merged run may span weeks.
async fn exact_floor(archive: &dyn Archive, group: Group, list: &RunList, oldest: u64) -> Lsn {
    let from = floor(list, oldest);
    let Some(info) = list.runs.iter().find(|run| run.to > from).filter(|run| run.folds > 0) else {
        return from;
    };
    let id = RunId { group, from: info.from, to: info.to };
    // The audit reports a run that cannot be read.
    let Ok(run) = Run::open(archive, &group.object(&info.object), id, info.bytes).await else { return from };
    run.time_table().iter().take_while(|at| u64::from(at.second) < oldest).last().map_or(from, |at| at.cpl)
}

#[cfg(test)]
mod tests {
    use sextant_history::list::RunInfo;

    use super::*;

    #[test]
    fn the_floor_is_where_the_window_begins() {
        let mut list = RunList::empty(NodeId(1), Lsn::ZERO);
        for (from, seconds) in [(0, [100, 160]), (10, [160, 220]), (20, [230, 290])] {
            let (from, to) = (Lsn(from), Lsn(from + 10));
            list.push(RunInfo {
                object: String::new(),
                from,
                to,
                seconds: Some(seconds),
                bytes: 1,
                folds: 0,
            });
        }
        let floors = [50, 160, 161, 221, 290, 291].map(|oldest| floor(&list, oldest).0);
        assert_eq!(floors, [0, 0, 10, 20, 20, 30]);
    }
}
