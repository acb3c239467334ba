//! Rebuilds past page versions from the archive alone and compares them with the model, at the end of a run and at each branch
//! point.

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_history::page::{GroupHistory, PageHistoryError, PastPage, VolumeStart};
use sextant_history::volume::VolumeHistory;
use sextant_redo::{BranchCopyMode, Lsn, Origin, Page, PageId, PgId, VolumeId};

use super::World;
use super::history::{WINDOW_H, group, list_of};
use super::volume_record::{BranchBase, VolumeRecord};
use crate::archive::{SimArchive, expect_ready};
use crate::invariants::{CheckResult, Violation, i14_history, i15_branches};
use crate::meta::CLUSTER;
use crate::model::NEWEST_EPOCH;

/// How many LSNs of each kind are checked in a group's archive: random commits, random LSNs, and the ends of
/// the newest page image sweeps. The first and last archived LSN are always checked.
const POINTS: usize = 6;

impl World {
    /// Checks every volume's archived pages at random retained LSNs, and that all branch points are still archived.
    pub(super) fn check_archive(&mut self) -> CheckResult {
        let Some(archive) = self.archive.clone() else { return Ok(()) };
        for volume in self.lines.keys().copied().collect::<Vec<_>>() {
            (0..self.profile.groups)
                .try_for_each(|pg| self.check_archived_group(&archive, volume, PgId(pg)))?;
            if let Some(BranchBase { origin, .. }) = &self.lines[&volume].ground {
                let archive = archive.named(&origin.archive);
                let history =
                    expect_ready(VolumeHistory::open(&archive.objects, (origin.cluster, origin.volume)));
                let kept = history.and_then(|history| history.check_restorable(origin.lsn));
                i15_branches::check_branch_point_retained(
                    origin.lsn,
                    kept.err().map(|error| error.to_string()),
                )?;
            }
        }
        Ok(())
    }

    /// Returns the lowest LSN that the archive must have, which is the start of the retention window.
    pub(super) fn floor(&self, archive: &SimArchive, line: &VolumeRecord) -> Lsn {
        let now = archive.second(Duration::from_micros(self.schedule.now()));
        let begin = now.saturating_sub(u64::from(WINDOW_H) * 3600);
        let first = line.moments.iter().find(|(second, _)| *second >= begin);
        first.filter(|_| line.moments.first() != first).map_or(line.begins(), |(_, vdl)| *vdl)
    }

    fn check_archived_group(&mut self, archive: &SimArchive, volume: VolumeId, pg: PgId) -> CheckResult {
        let Some(list) = list_of(archive, volume, pg)? else { return Ok(()) };
        self.check_commit_times(archive, &list)?;
        let is_inside = |from: Lsn| list.runs.iter().any(|run| run.to == from.advance(1));
        self.stats.paid_sweeps += list.sweeps.iter().filter(|sweep| is_inside(sweep.from)).count() as u64;
        let line = &self.lines[&volume];
        let floor = self.floor(archive, line);
        // Skip a former volume under test whose archive is incomplete. Its archiver may never have learned
        // that the last records were durable.
        if volume != self.meta.volume && line.model.last_record_lsn(pg, floor, NEWEST_EPOCH) > list.archived {
            return Ok(());
        }
        let archived = list.archived.max(floor);
        let mut commits = line.model.consistency_points();
        commits.retain(|point| (floor..=archived).contains(point));
        let mut points = vec![floor, archived];
        // The oldest commit in the window is the first that early expiry would lose.
        points.extend(commits.first());
        for _ in 0..POINTS {
            points.push(Lsn(floor.0 + self.archivist.below(archived.bytes_since(floor) + 1)));
            points.extend(commits.get(self.archivist.index(commits.len())));
        }
        // Also check the LSN at the end of each sweep (a pass that archives an image of every page). Random
        // LSNs may never read those images, because newer ones soon supersede them.
        let swept = list.sweeps.iter().rev().map(|sweep| sweep.to.max(sweep.highest));
        points.extend(swept.filter(|point| (floor..=archived).contains(point)).take(POINTS));
        let beginning =
            if line.ground.is_some() { VolumeStart::Branch(line.begins()) } else { VolumeStart::Empty };
        let history = GroupHistory::new(&archive.objects, group(volume, pg), list, beginning);
        let first = u64::from(pg.0) * self.profile.pages_per_pg;
        for point in points {
            let last = line.model.last_record_lsn(pg, point, NEWEST_EPOCH);
            for page in (first..first + self.profile.pages_per_pg).map(PageId) {
                self.stats.past_pages += 1;
                let found = expect_ready(history.reconstruct_page(page, point, last));
                let is_gap = matches!(
                    found,
                    Err(PageHistoryError::Gap { .. } | PageHistoryError::BeforeHistory { .. })
                );
                if is_gap && self.profile.can_have_archive_gaps() {
                    continue;
                }
                if matches!(&found, Ok(PastPage::OnOrigin(chain)) if chain.is_empty()) {
                    let told = expect_ready(history.own_copy_of_origin_page(page, point));
                    let told =
                        told.map_err(|error| Violation { invariant: "I15", what: error.to_string() })?;
                    told.map_or(Ok(()), |told| {
                        i15_branches::check_logged_image_matches_origin(page, &told, line.origin_page(page))
                    })?;
                }
                verify_archived_page(line, page, point, found)?;
            }
        }
        Ok(())
    }

    /// Returns the origin and initial pages for a branch of the volume under test at `point`. Returns `None`
    /// if the archive has a gap there and the profile allows gaps.
    pub(super) fn branch_base_at(
        &self,
        history: &VolumeHistory<'_>,
        point: Lsn,
        copying: BranchCopyMode,
    ) -> Result<Option<BranchBase>, Violation> {
        let (line, Some(archive)) = (self.tested_volume(), &self.archive) else { return Ok(None) };
        i15_branches::check_branch_point_consistent(&line.model, point)?;
        match history.check_restorable(point) {
            Ok(()) => {}
            Err(_) if self.profile.can_have_archive_gaps() => return Ok(None),
            Err(error) => i14_history::check_archived_point_readable(PageId(0), point, Some(&error))?,
        }
        let mut pages = BTreeMap::new();
        for page in (0..self.profile.pages()).map(PageId) {
            let found =
                verify_archived_page(line, page, point, expect_ready(history.reconstruct_page(page, point)))?;
            if found.lsn() > Lsn::ZERO {
                pages.insert(page, found);
            }
        }
        let (archive, volume) = (archive.name.clone(), self.meta.volume);
        Ok(Some(BranchBase {
            origin: Origin { archive, cluster: CLUSTER, volume, lsn: point, copying },
            pages,
        }))
    }
}

/// Verifies a page from the archive against the model and returns it.
fn verify_archived_page(
    line: &VolumeRecord,
    page: PageId,
    point: Lsn,
    found: Result<PastPage, PageHistoryError>,
) -> Result<Page, Violation> {
    let origin = line.origin_page(page);
    let ground = || origin.cloned().unwrap_or_else(Page::zero);
    let made = match found {
        Ok(PastPage::Whole(found)) => Ok(found),
        Ok(PastPage::OnOrigin(chain)) if chain.is_empty() => Ok(ground()),
        Ok(PastPage::OnOrigin(chain)) => chain.build(ground()).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    let made = made.or_else(|why| {
        i14_history::check_archived_point_readable(page, point, Some(&why)).map(|()| Page::zero())
    })?;
    i14_history::check_archived_page_matches_log(&line.model, NEWEST_EPOCH, page, point, &made, origin)?;
    Ok(made)
}
