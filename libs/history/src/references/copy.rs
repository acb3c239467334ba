//! Decides when the backups of a restored, rewound or fully copied volume no longer need its origin.
//!
//! A branch's first record for a page has the page's contents in the origin. So a point before the end of the copy can be restored
//! without the origin, from the branch's log between that point and the end. The object `copied-LSN` records that end, and says that
//! no retained point needs the origin.

use bytes::Bytes;
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, PageId, VolumeId};

use super::expiry::Retention;
use super::{Registry, objects_of};
use crate::archive::{Archive, ObjectInfo, create_uniquely_named};
use crate::list::{NewestVersion, RunList, VolumeDescription};
use crate::name::{Group, ObjectName, volume_folder};
use crate::run::{Run, RunId};
use crate::timeline::numbers_in;
use crate::volume::{VolumeHistory, VolumeHistoryError};

const COPIED: &str = "copied-";
/// The most by which commit times are assumed to be ahead of the object store's clock, in seconds.
const CLOCK_MARGIN_S: u64 = 24 * 3600;

pub(super) fn recorded_copy_end(objects: &[ObjectInfo]) -> Option<Lsn> {
    objects.iter().filter_map(|object| numbers_in::<1>(object, COPIED)).map(|[lsn]| Lsn(lsn)).min()
}

/// Returns an LSN that the volume's copy does not exceed: zero if it copies nothing, and the maximum if the end is unknown.
/// `objects` is the listing of its folder, and `list` is that of its `first` group.
pub(super) async fn copy_end(
    archive: &dyn Archive,
    (first, list): (Group, &RunList),
    about: &NewestVersion<VolumeDescription>,
    objects: &[ObjectInfo],
) -> Lsn {
    match (about.document.origin.as_ref().map(|origin| origin.copying), recorded_copy_end(objects)) {
        (None | Some(BranchCopyMode::OnWrite), _) => Lsn::ZERO,
        (_, Some(end)) => end,
        (Some(BranchCopyMode::All), None) => Lsn::MAX,
        // Builds before format 29 recorded no end, but it precedes the description that calls the copy done.
        (Some(BranchCopyMode::Done), None) => {
            let name = Some(ObjectName::About { number: about.number });
            match objects.iter().find(|object| ObjectName::parse(&object.name) == name) {
                Some(object) => first_lsn_after(archive, first, list, object.modified + CLOCK_MARGIN_S).await,
                None => Lsn::MAX,
            }
        }
    }
}

/// Returns the first retained LSN that is dated after `second`, or the maximum if there is none.
async fn first_lsn_after(archive: &dyn Archive, group: Group, list: &RunList, second: u64) -> Lsn {
    let is_later = |other: u32| u64::from(other) > second;
    let Some(info) = list.runs.iter().find(|run| run.seconds.is_some_and(|[_, last]| is_later(last))) else {
        return Lsn::MAX;
    };
    let id = RunId { group, from: info.from, to: info.to };
    // The audit reports a run that cannot be read.
    let Ok(run) = Run::open(archive, &group.object(&info.object), id, info.bytes).await else {
        return info.to;
    };
    run.time_table().iter().find(|at| is_later(at.second)).map_or(info.to, |at| at.cpl)
}

/// Whether any group lacks log between two LSNs.
pub(super) fn has_gap(history: &VolumeHistory<'_>, start: Lsn, end: Lsn) -> bool {
    history.groups.loaded().any(|group| group.list().gaps().any(|[from, to]| to > start && from < end))
}

/// Whether the archive has the first record of each page that a branch has logged up to `end`.
async fn has_whole_copy(
    history: &VolumeHistory<'_>,
    start: Lsn,
    end: Lsn,
) -> Result<bool, VolumeHistoryError> {
    if history.check_restorable(end).is_err() || has_gap(history, start, end) {
        return Ok(false);
    }
    // The oldest builds logged a page without its contents in the origin. The control page is the first that a writer logs.
    Ok(history.own_copy_of_origin_page(PageId(0), start).await?.is_some())
}

impl Registry<'_> {
    /// Returns the end of a volume's copy, if the archive records that this timeline no longer needs its origin.
    pub async fn recorded_copy_end(
        &self,
        key: (ClusterId, VolumeId),
    ) -> Result<Option<Lsn>, VolumeHistoryError> {
        Ok(recorded_copy_end(&objects_of(self.archive, key).await?))
    }

    /// Records the end of a volume's copy, if no retained point needs the origin any more. The volume had copied all its pages
    /// before it reached `archived`, and is archived up to there. [`Registry::update`] then ends its reference.
    pub async fn record_copy(
        &self,
        key: (ClusterId, VolumeId),
        archived: Lsn,
    ) -> Result<(), VolumeHistoryError> {
        let history = VolumeHistory::open(self.archive, key).await?;
        let Some(origin) = &history.description().origin else { return Ok(()) };
        let end = if has_whole_copy(&history, origin.lsn, archived).await? {
            archived
        } else {
            let first = history.first();
            let Some(retention) =
                Retention::read(self.archive, first.group(), first.list(), self.now).await?
            else {
                return Ok(());
            };
            let end = retention.copy_end.min(archived);
            if retention.policy.points.iter().chain([&retention.policy.floor]).any(|point| *point < end) {
                return Ok(());
            }
            end
        };
        let object = format!("{}/{COPIED}{:016x}", volume_folder(key.0, key.1), end.0);
        Ok(create_uniquely_named(self.archive, &object, Bytes::new()).await?)
    }
}
