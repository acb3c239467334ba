//! Archive retention and volume descriptions. The archive stores each volume's name and geometry, which a restore needs if the
//! cluster is gone.
//!
//! The node that archives group 0 writes the description. Every archiving node drops its group's expired
//! runs, as [`sextant_history::references`] decides.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_history::archive::{Archive, LocalFuture};
use sextant_history::list::{DESCRIPTION_FORMAT, DocumentError, NameSwap, RunList, VolumeDescription};
use sextant_history::name::Group;
use sextant_history::references::retention_policy;
use sextant_history::retention::RetentionPolicy;
use sextant_history::volume::VolumeHistory;
use sextant_meta::{MetaClient, MetaError, VolumeInfo, name_swaps_of};
use sextant_redo::{Feature, FeatureLevel, Lsn, NodeId, VolumeEpoch, VolumeId};

use super::dropped_origins::OrphanedClone;
use super::lost_pins::{DependentBranch, dependent_branches};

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
    /// The branches, among this volume and its clones, whose origin is a live volume of this cluster.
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
    let Some(RetentionPolicy { floor, mut points }) = retention_policy(archive, group, list, now).await?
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
