//! Checks the archives of dropped volumes from which a clone still reads pages. No node archives such a volume any more, so the
//! node that archives the clone's first protection group checks it. Until that group is archived, each node that stores it does. A clone
//! that was never opened has no segments, and is checked together with the oldest volume that has some.

use std::collections::{BTreeMap, BTreeSet};

use sextant_history::archive::Archive;
use sextant_history::list::{self, RunList};
use sextant_history::name::Group;
use sextant_history::timeline::is_same_cluster;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_redo::{BranchCopyMode, Origin, PgId, SegmentId, VolumeEpoch, VolumeId};

use super::archive_writer::{ArchiveWriter, HistoryError};
use super::{AUDIT_BYTES, Archiver};

/// The number of protection groups of each origin whose runs are looked for in one audit.
const GROUPS_PER_AUDIT: u32 = 16;

/// A clone or an unfinished copy whose origin was dropped.
#[derive(Debug, Clone)]
pub(crate) struct OrphanedClone {
    id: VolumeId,
    name: String,
    origin: Origin,
    /// The number of the clone's protection groups, which is at least that of its origins.
    groups: u32,
    /// The volumes that still exist. Their own storage nodes audit them.
    live: BTreeSet<VolumeId>,
}

impl OrphanedClone {
    /// Returns the clones that are checked when `volume` is audited. Of the unopened clones of one origin, only the latest is
    /// included, because it needs every run that the others need.
    pub(super) fn audited_with(view: &ClusterView, volume: VolumeId) -> Vec<OrphanedClone> {
        let was_opened = |info: &&VolumeInfo| info.epoch > VolumeEpoch(0);
        let oldest = view.volumes.iter().filter(was_opened).map(|info| info.id).min();
        let unopened = view.volumes.iter().filter(|info| !was_opened(info) && oldest == Some(volume));
        let mut unopened: Vec<_> = unopened.filter_map(|info| OrphanedClone::of(view, info)).collect();
        unopened.sort_by_key(|clone| clone.origin.lsn);
        let latest: BTreeMap<_, _> = unopened.into_iter().map(|clone| (clone.origin.volume, clone)).collect();
        let own =
            view.volumes.iter().find(|info| info.id == volume).and_then(|info| OrphanedClone::of(view, info));
        own.into_iter().chain(latest.into_values()).collect()
    }

    /// Returns `None` unless `volume` reads pages from a dropped volume of its own cluster.
    fn of(view: &ClusterView, volume: &VolumeInfo) -> Option<OrphanedClone> {
        let live: BTreeSet<VolumeId> = view.volumes.iter().map(|volume| volume.id).collect();
        let origin = volume.origin.clone().filter(|origin| {
            origin.copying != BranchCopyMode::Done
                && is_same_cluster(origin.cluster, view.cluster)
                && !live.contains(&origin.volume)
        })?;
        Some(OrphanedClone {
            id: volume.id,
            name: volume.name.clone(),
            origin,
            groups: volume.pgs.len() as u32,
            live,
        })
    }
}

impl Archiver {
    /// Checks the dropped origins of one volume that has nothing archived yet. Each call takes the next such volume.
    pub(super) async fn audit_unarchived_clone(&self) {
        let unarchived: Vec<SegmentId> = {
            let (store, schedules) = (self.node.store(), self.schedules.borrow());
            // An empty segment has no schedule whose removal would clear its report.
            self.report().retain(|id| store.segments().contains_key(id));
            let has_list =
                |id: &SegmentId| schedules.get(id).is_some_and(|schedule| schedule.known().is_some());
            let first_groups = store
                .segments()
                .iter()
                .filter(|(id, slot)| id.pg == PgId(0) && slot.segment.kind().is_full());
            first_groups.map(|(id, _)| *id).filter(|id| !has_list(id)).collect()
        };
        let next = unarchived.iter().find(|id| Some(**id) > self.audited_clone.get()).or(unarchived.first());
        let Some(&id) = next else { return };
        self.audited_clone.set(Some(id));
        let loss = self.worker.run_job(move |writer| {
            Box::pin(async move { writer.audit_clones(&writer.orphaned_clones(id.volume).await?).await })
        });
        match loss.await {
            Ok(loss) => self.report().set_lost_origin(id, self.now(), loss),
            Err(HistoryError::Undescribed(_)) => {}
            Err(error) => self.warn(&error),
        }
    }
}

impl ArchiveWriter {
    /// Checks the dropped origins of `clones`, and describes the first loss.
    pub(super) async fn audit_clones(
        &self,
        clones: &[OrphanedClone],
    ) -> Result<Option<String>, HistoryError> {
        for clone in clones {
            if let Some(loss) = self.audit_dropped_origins(clone).await? {
                return Ok(Some(loss));
            }
        }
        Ok(None)
    }

    /// Checks some groups of a clone's dropped origins, and describes the first loss. Each call continues with the next groups,
    /// unless the last one found a loss.
    async fn audit_dropped_origins(&self, clone: &OrphanedClone) -> Result<Option<String>, HistoryError> {
        let first = self
            .origin_audits
            .borrow()
            .get(&clone.id)
            .copied()
            .filter(|next| *next < clone.groups)
            .unwrap_or(0);
        let groups = first..(first + GROUPS_PER_AUDIT).min(clone.groups.max(1));
        let (archive, mut seen, mut next) =
            (self.archive().await?, clone.live.clone(), Some(clone.origin.clone()));
        while let Some(origin) = next.filter(|origin| is_same_cluster(origin.cluster, clone.origin.cluster))
            && seen.insert(origin.volume)
        {
            next = match self.check_origin(&*archive, &origin, groups.clone()).await? {
                // The description of a dropped copy may not say that it had finished.
                Ok(earlier) => earlier.filter(|origin| origin.copying == BranchCopyMode::OnWrite),
                Err(why) => return self.describe_loss(clone, &origin, &why).await,
            };
        }
        self.origin_audits.borrow_mut().insert(clone.id, groups.end);
        Ok(None)
    }

    async fn describe_loss(
        &self,
        clone: &OrphanedClone,
        origin: &Origin,
        why: &str,
    ) -> Result<Option<String>, HistoryError> {
        // Objects also look missing when the archive is unmounted, so check that it is still available.
        self.archive().await?;
        Ok(Some(format!(
            "volume \"{}\" reads pages from the dropped volume {}, but {why}",
            clone.name, origin.volume
        )))
    }

    /// Checks that `groups` of an origin have all their runs, and verifies some of them. Returns the origin's own origin, or else
    /// what is lost.
    async fn check_origin(
        &self,
        archive: &dyn Archive,
        origin: &Origin,
        groups: std::ops::Range<u32>,
    ) -> Result<Result<Option<Origin>, String>, HistoryError> {
        let opened = VolumeHistory::open_for_pages(archive, (origin.cluster, origin.volume)).await;
        let history = match opened.and_then(|history| history.check_restorable(origin.lsn).map(|_| history)) {
            Ok(history) => history,
            Err(VolumeHistoryError::Unknown { .. }) => return Ok(Err("its folder is missing".to_owned())),
            Err(VolumeHistoryError::Archive(error)) => return Err(error.into()),
            Err(error) => return Ok(Err(error.to_string())),
        };
        let mut budget = AUDIT_BYTES;
        for pg in groups.map(PgId) {
            let group = Group { cluster: origin.cluster, segment: SegmentId { volume: origin.volume, pg } };
            let folder = archive.list(&group.folder()).await?.objects;
            let Some(newest) = list::read_newest_in::<RunList>(archive, &group, &folder).await? else {
                continue;
            };
            let mut needed = newest.document.runs;
            needed.retain(|run| run.from < origin.lsn);
            let (lost, read) = self.check_runs(archive, group, (&needed, &folder), budget).await?;
            if let Some((_, why)) = lost.into_iter().next() {
                return Ok(Err(why));
            }
            budget = budget.saturating_sub(read);
        }
        Ok(Ok(history.description().origin.clone()))
    }
}
