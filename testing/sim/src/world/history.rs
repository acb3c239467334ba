//! Drives the archive during a run. It asks storage nodes to archive their log, as backup commands do, and occasionally makes the
//! archive unavailable.

use std::time::Duration;

use sextant_history::list::{DESCRIPTION_FORMAT, RunList, VolumeDescription, read_newest};
use sextant_history::name::{Group, ObjectName};
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::VolumeInfo;
use sextant_redo::wire::Request;
use sextant_redo::{Lsn, PgId, SegmentId, VolumeEpoch, VolumeId};

use super::World;
use super::branches::unreadable;
use super::network::Requester;
use super::phases::Phase;
use crate::archive::{Delay, SimArchive, expect_ready};
use crate::invariants::{CheckResult, Violation};
use crate::meta::{CLUSTER, node_at};
use crate::mutant::Mutant;

/// The ID for requests whose response is ignored.
const UNHEARD: u64 = u64::MAX >> 1;
/// The retention window, in hours.
pub(super) const WINDOW_H: u32 = 24;

/// Returns the archive's identifier of a protection group.
pub(super) fn group(volume: VolumeId, pg: PgId) -> Group {
    Group { cluster: CLUSTER, segment: SegmentId { volume, pg } }
}

/// Returns a group's newest list of archive runs.
pub(super) fn list_of(
    archive: &SimArchive,
    volume: VolumeId,
    pg: PgId,
) -> Result<Option<RunList>, Violation> {
    let found = expect_ready(read_newest::<RunList>(&archive.objects, &group(volume, pg)));
    let found = found.map_err(|error| Violation { invariant: "I14", what: error.to_string() })?;
    Ok(found.map(|found| found.document))
}

impl World {
    /// Checks and drives the archive. Called several times a second.
    pub(super) fn tend_archive(&mut self) -> CheckResult {
        let Some(archive) = self.archive.clone() else { return Ok(()) };
        archive.violation.take().map_or(Ok(()), Err)?;
        // Refresh the cached run list only in scenarios, because nothing else uses it.
        if self.script.is_some() && self.phase == Phase::Faults {
            self.line_mut(self.meta.volume).list = list_of(&archive, self.meta.volume, PgId(0))?;
        }
        let second = archive.second(Duration::from_micros(self.schedule.now()));
        self.lines.values_mut().for_each(|line| line.moments.push((second, line.vdl)));
        if self.phase == Phase::Faults && self.profile.archive_fails && self.archivist.chance_percent(3) {
            archive.is_away.set(!archive.is_away.get());
            self.stats.record_fault("archive outage or recovery");
        }
        if self.archivist.chance_percent(30) { self.archive_now() } else { Ok(()) }
    }

    /// Asks the storage nodes to archive their log now.
    pub(super) fn archive_now(&mut self) -> CheckResult {
        let infos: Vec<_> = self.lines.keys().filter_map(|volume| self.meta.info_of(*volume)).collect();
        for (volume, pg) in infos.iter().flat_map(|info| info.pgs.iter().map(|pg| (info.id, pg))) {
            let segment = SegmentId { volume, pg: pg.pg };
            for node in pg.members.iter().map(|member| node_at(member.addr)) {
                self.deliver(Requester::Node(node), node, UNHEARD, Request::Archive { segment })?;
            }
        }
        Ok(())
    }

    /// Returns the volume description that archivers store in the archive.
    pub(super) fn about(&self, info: &VolumeInfo) -> VolumeDescription {
        VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name: info.name.clone(),
            geometry: info.geometry,
            segments: info.segments,
            window_h: if self.mutant == Some(Mutant::DeleteBeforeFloor) { 0 } else { WINDOW_H },
            origin: info.origin.clone(),
        }
    }

    /// Whether the archive has all log up to `vdl`.
    pub(super) fn has_archived(&self, epoch: VolumeEpoch, vdl: Lsn) -> Result<bool, Violation> {
        let Some(archive) = &self.archive else { return Ok(true) };
        for pg in self.meta.info().iter().flat_map(|info| &info.pgs) {
            let last = self.tested_volume().model.last_record_lsn(pg.pg, vdl, epoch);
            let archived = list_of(archive, self.meta.volume, pg.pg)?.map_or(Lsn::ZERO, |list| list.archived);
            if archived < last {
                return Ok(false);
            }
        }
        // Also check that a reader of the archive reaches `vdl` when it follows the record chain through all groups.
        let newest = async {
            VolumeHistory::open(&archive.objects, (CLUSTER, self.meta.volume)).await?.newest_point().await
        };
        match expect_ready(newest) {
            Ok(point) => Ok(point >= vdl),
            Err(VolumeHistoryError::Unknown { .. }) => Ok(true),
            Err(error) => Err(unreadable(&error)),
        }
    }

    /// Whether group 0 has an archive run that no run list refers to yet.
    pub(crate) fn has_unlisted_run(&self) -> bool {
        let Some(archive) = &self.archive else { return false };
        let Ok(Some(list)) = list_of(archive, self.meta.volume, PgId(0)) else { return false };
        let (names, group) = (archive.objects.names(), format!("{:016x}/{:016x}/", self.meta.volume.0, 0));
        let runs =
            names.iter().filter(|name| name.contains(&group)).filter_map(|name| name.rsplit('/').next());
        let is_run = |name: &&str| matches!(ObjectName::parse(name), Some(ObjectName::Run { .. }));
        runs.filter(is_run).any(|run| list.runs.iter().all(|known| known.object != run))
    }

    /// Returns the node that archives group 0.
    pub(crate) fn keeper(&self) -> Option<usize> {
        let keeper = self.tested_volume().list.as_ref()?.keeper;
        self.meta.nodes.iter().position(|node| *node == keeper)
    }

    /// Returns the number of merged archive runs of group 0.
    pub(crate) fn folded_runs(&self) -> usize {
        self.tested_volume().list.iter().flat_map(|list| &list.runs).filter(|run| run.folds > 0).count()
    }

    /// Returns how many sweeps (passes that archive an image of every page) group 0 has begun since its last
    /// merged archive run.
    pub(crate) fn sweeps_since_fold(&self) -> usize {
        let Some(list) = &self.tested_volume().list else { return 0 };
        let folded = list.runs.iter().rfind(|run| run.folds > 0).map_or(Lsn::ZERO, |run| run.to);
        list.sweeps.iter().filter(|sweep| sweep.from >= folded).count()
    }

    /// Returns the start LSN of the oldest retained archive run of group 0.
    pub(crate) fn first_run(&self) -> Lsn {
        self.tested_volume()
            .list
            .as_ref()
            .and_then(|list| list.runs.first())
            .map_or(Lsn::ZERO, |run| run.from)
    }

    /// Returns the last archived LSN of group 0.
    pub(crate) fn archived(&self) -> Lsn {
        self.tested_volume().list.as_ref().map_or(Lsn::ZERO, |list| list.archived)
    }

    /// Whether every node has freed log of group 0 that the archive lacks.
    pub(crate) fn has_freed_unarchived_log(&self) -> bool {
        let segment = SegmentId { volume: self.meta.volume, pg: PgId(0) };
        self.nodes.iter().all(|node| node.log_start(segment) > self.archived())
    }

    /// Delays the next upload of an archive run list, or lets it proceed if `delays` is false.
    pub(crate) fn delay_list(&mut self, delays: bool) {
        let delay = if delays { Delay::Next } else { Delay::None };
        self.archive.iter().for_each(|archive| archive.delay.set(delay));
    }

    /// Whether the upload of an archive run list is being delayed.
    pub(crate) fn is_list_delayed(&self) -> bool {
        self.archive.as_ref().is_some_and(|archive| matches!(archive.delay.get(), Delay::List(_)))
    }

    /// Whether the delayed run list's number is unused again, because another archiver wrote a list with that
    /// number and later deleted it.
    pub(crate) fn delayed_number_is_free(&self) -> bool {
        let Some(archive) = &self.archive else { return false };
        let Delay::List(number) = archive.delay.get() else { return false };
        // Scenarios call this at every event, and listing is slow, so check only occasionally.
        self.stats.events.is_multiple_of(256)
            && archive.lists(&group(self.meta.volume, PgId(0)).folder()).iter().all(|other| *other > number)
    }

    /// Makes one group's archive folder unreachable, or all folders reachable if `pg` is `None`.
    pub(crate) fn set_group_away(&mut self, pg: Option<PgId>) {
        let folder = pg.map(|pg| group(self.meta.volume, pg).folder());
        self.archive.iter().for_each(|archive| archive.away_folder.borrow_mut().clone_from(&folder));
    }

    /// Sets whether the whole archive is unreachable.
    pub(crate) fn set_archive_away(&mut self, is_away: bool) {
        self.archive.iter().for_each(|archive| archive.is_away.set(is_away));
    }
}
