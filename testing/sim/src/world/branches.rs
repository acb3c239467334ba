//! A simulated operator that creates volumes from the archive, following the steps of `sextant clone`, `rewind`, `region follow`
//! and `restore`. The run continues on the new volume, and the old volume's writer keeps running as long as it can.

use sextant_history::retention::create_retention_mark;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::region::{RegionChange, Upstream};
use sextant_redo::{BranchCopyMode, Lsn, PgId, SegmentId, VolumeId};

use super::phases::Phase;
use super::volume_record::{BranchBase, VolumeRecord};
use super::{Failure, RunResult, World};
use crate::archive::expect_ready;
use crate::invariants::{CheckResult, Violation};
use crate::meta::{CLUSTER, MetaReply, MetaRequest, NAME};
use crate::mutant::Mutant;
use crate::rng::Rng;
use crate::stats::Stats;

/// The maximum number of volumes in a seeded run.
const VOLUMES_MAX: usize = 3;
/// The probability, in percent, that the operator acts on a tick of a seeded run.
const ACTS: u64 = 15;

/// The point at which to branch the volume under test.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BranchPoint {
    /// The current VDL. The operator waits until it is archived.
    Now,
    /// A past time, given as a percentage of the archived time span and rounded to the end of a second.
    Past(u32),
}

/// An operation that the simulated operator wants to perform.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BranchRequest {
    Clone(BranchPoint, BranchCopyMode),
    Rewind(BranchPoint),
    /// Create a follower volume. It shares the storage nodes, which are unaware of regions.
    Follow(BranchPoint),
}

pub(super) fn unreadable(error: &VolumeHistoryError) -> Violation {
    Violation { invariant: "I14", what: error.to_string() }
}

impl World {
    /// Requests an operation, which the operator performs as soon as the archive allows.
    pub(crate) fn request_branch(&mut self, wish: BranchRequest) {
        self.wish = Some((wish, self.tested_volume().vdl));
    }

    /// Whether the requested branch operation has completed.
    pub(crate) fn branch_is_done(&self) -> bool {
        self.wish.is_none()
    }

    /// Performs the operator's pending work. Called several times a second.
    pub(super) fn tend_branches(&mut self) -> CheckResult {
        let Some(archive) = self.archive.clone() else { return Ok(()) };
        if self.phase != Phase::Faults || self.meta_away || archive.is_away.get() {
            return Ok(());
        }
        if self.profile.branches && self.archivist.chance_percent(ACTS) {
            self.draw_wish();
        }
        let Some((wish, goal)) = self.wish else { return Ok(()) };
        let (at, copying) = match wish {
            BranchRequest::Clone(at, copying) => (at, copying),
            BranchRequest::Rewind(at) | BranchRequest::Follow(at) => (at, BranchCopyMode::All),
        };
        let history = match expect_ready(VolumeHistory::open(&archive.objects, (CLUSTER, self.meta.volume))) {
            Err(VolumeHistoryError::Unknown { .. }) => return Ok(()),
            history => history.map_err(|error| unreadable(&error))?,
        };
        let point = match (at, history.time_range_seconds()) {
            (BranchPoint::Now, _) => {
                expect_ready(history.newest_point()).map(|point| (point >= goal).then_some(point))
            }
            (BranchPoint::Past(share), Some([first, last])) => {
                expect_ready(history.lsn_at_second(first + (last - first) * share / 100)).map(Some)
            }
            (BranchPoint::Past(_), None) => Ok(None),
        };
        let point = match point {
            // The archive may have no such time after a clock jump.
            Err(VolumeHistoryError::NoSuchTime { .. }) => None,
            point => point.map_err(|error| unreadable(&error))?,
        };
        let Some(point) = point.filter(|point| *point > Lsn::ZERO) else { return Ok(()) };
        let Some(ground) = self.branch_base_at(&history, point, copying)? else { return Ok(()) };
        if self.mutant != Some(Mutant::OriginNotKept) {
            let mark = create_retention_mark(
                &archive.objects,
                (CLUSTER, self.meta.volume),
                point,
                self.archivist.next_u64(),
                "a branch",
            );
            expect_ready(mark).map_err(|error| unreadable(&error.into()))?;
        }
        self.make(wish, ground);
        Ok(())
    }

    fn draw_wish(&mut self) {
        let at = if self.archivist.chance_percent(40) {
            BranchPoint::Now
        } else {
            BranchPoint::Past(self.archivist.below(100) as u32)
        };
        match self.archivist.below(10) {
            _ if self.tested_volume().source.is_some() => {
                if self.archivist.chance_percent(30) {
                    self.promote();
                }
            }
            0..3 if self.left.is_some() => self.undo_rewind(),
            3 | 4 if self.lines.len() > 1 => self.drop_others(),
            _ if self.lines.len() == VOLUMES_MAX => {}
            // Create a follower only if the volume under test is not a branch, because a branch cannot be
            // replicated.
            0..3 if self.tested_volume().ground.is_none() => self.request_branch(BranchRequest::Follow(at)),
            0..5 => self.request_branch(BranchRequest::Clone(at, BranchCopyMode::OnWrite)),
            5 => self.request_branch(BranchRequest::Clone(at, BranchCopyMode::All)),
            _ => self.request_branch(BranchRequest::Rewind(at)),
        }
    }

    /// Creates the volume. If too few storage nodes are alive, that fails and is retried later.
    fn make(&mut self, wish: BranchRequest, ground: BranchBase) {
        let Some(from) = self.meta.info() else { return };
        let (name, origin) = (format!("{NAME}-{}", self.lines.len()), ground.origin.clone());
        let (request, line) = if let BranchRequest::Follow(_) = wish {
            let follows = Upstream {
                cluster: CLUSTER,
                volume: from.id,
                name: from.name,
                meta: from.pgs.iter().take(1).map(|pg| pg.members[0].addr).collect(),
                archive: origin.archive,
                begins: Some(origin.lsn),
                ends: false,
            };
            let line = VolumeRecord { source: Some((from.id, origin.lsn)), ..VolumeRecord::default() };
            (MetaRequest::CreateFollower { name, follows }, line)
        } else {
            (MetaRequest::CreateBranch { name, origin }, VolumeRecord::for_branch(ground))
        };
        let Some(MetaReply::Volume(made)) = self.command(from.id, request) else { return };
        self.lines.insert(made.id, line);
        self.left = None;
        match wish {
            BranchRequest::Rewind(_) => return self.exchange(made.id),
            BranchRequest::Clone(..) => self.stats.cloned += 1,
            BranchRequest::Follow(_) => self.stats.followed += 1,
        }
        self.go_on_with(made.id);
    }

    /// Swaps names with volume `with`, which becomes the volume under test.
    fn exchange(&mut self, with: VolumeId) {
        if self.command(self.meta.volume, MetaRequest::ExchangeNames { with }).is_some() {
            self.stats.rewound += 1;
            self.left = Some(self.meta.volume);
            self.go_on_with(with);
        }
    }

    fn go_on_with(&mut self, volume: VolumeId) {
        (self.meta.volume, self.wish, self.again) = (volume, None, None);
        self.end_replicas();
        self.start_other_writer();
    }

    /// Undoes the last rewind by giving the name back to the previous volume.
    pub(crate) fn undo_rewind(&mut self) {
        if let Some(left) = self.left {
            self.exchange(left);
        }
    }

    /// Promotes the volume under test if it is a follower.
    pub(crate) fn promote(&mut self) {
        if self.tested_volume().source.is_some() {
            self.command(self.meta.volume, MetaRequest::Region(RegionChange::Promote));
        }
    }

    /// Stops the writers that were started for another volume name.
    pub(crate) fn stop_other_writers(&mut self) {
        let Some(info) = self.meta.info() else { return };
        self.writers.retain(|_, process| process.writer.name.is_empty() || process.writer.name == info.name);
    }

    /// Drops all volumes other than the one under test, except those with a valid lease.
    pub(crate) fn drop_others(&mut self) {
        self.stop_other_writers();
        for volume in self.others() {
            if !self.meta.dropped().contains(&volume)
                && self.command(volume, MetaRequest::DropVolume).is_some()
            {
                self.stats.record_fault("origin dropped");
                self.left = self.left.filter(|left| *left != volume);
            }
        }
    }

    fn others(&self) -> Vec<VolumeId> {
        self.lines.keys().copied().filter(|volume| *volume != self.meta.volume).collect()
    }

    /// Ends branch operations after the fault phase, so that only the volume under test is still written.
    pub(super) fn end_branching(&mut self) {
        self.stop_other_writers();
        self.promote();
    }

    /// Whether storage nodes have copies only of the volume under test.
    pub(crate) fn others_are_gone(&self) -> bool {
        let groups = |volume| (0..self.profile.groups).map(move |pg| SegmentId { volume, pg: PgId(pg) });
        let mut segments = self.others().into_iter().flat_map(groups);
        segments.all(|segment| self.nodes.iter().all(|node| node.copy(segment).is_none()))
    }

    /// Whether the writer from before a rewind still serves the old volume under that volume's former name.
    pub(crate) fn has_zombie(&self) -> bool {
        let mut others = self.writers.values().map(|process| &process.writer);
        let is_named = |name: &str| self.meta.info().is_some_and(|info| info.name == name);
        others
            .any(|writer| writer.is_serving() && writer.volume != self.meta.volume && is_named(&writer.name))
    }

    /// Returns the number of commits that the newest writer of the volume under test has acknowledged.
    pub(crate) fn acked_by_newest(&self) -> usize {
        let model = &self.tested_volume().model;
        let newest = model.openings.last().map(|opening| opening.epoch);
        let own = model.commits.values().rev().take_while(|commit| Some(commit.epoch) == newest);
        own.filter(|commit| commit.acked).count()
    }

    /// Returns how many LSN jumps the follower has replicated; each recovery of the source volume causes one.
    /// Returns `None` until the follower has all pages and some log.
    pub(crate) fn leaps_followed(&self) -> Option<usize> {
        let (line, (source, begins)) = (self.tested_volume(), self.tested_volume().source?);
        let openings = self.lines[&source].model.openings.iter();
        (line.vdl > begins)
            .then(|| openings.filter(|opening| (begins..line.vdl).contains(&opening.base)).count())
    }

    /// Whether the follower has all the log that its source had three ticks ago.
    pub(crate) fn follows_closely(&self) -> bool {
        let before = self
            .tested_volume()
            .source
            .and_then(|(source, _)| self.lines[&source].moments.iter().nth_back(2));
        before.is_some_and(|(_, vdl)| self.tested_volume().vdl >= *vdl)
    }

    /// Whether the volume under test has written log of its own, so that it is not a follower.
    pub(crate) fn is_promoted(&self) -> bool {
        self.tested_volume().source.is_none()
    }

    /// Restores the volume into a new cluster from the archive alone, and continues the run there.
    pub(super) fn restored(self, found: RunResult) -> RunResult {
        let (at, Some(archive)) = (self.schedule.now(), self.archive.clone()) else { return found };
        let points = self.tested_volume().model.consistency_points();
        let history = expect_ready(VolumeHistory::open(&archive.objects, (CLUSTER, self.meta.volume)));
        // Choose a restore point before the last commit, so that the restore must leave some commits out.
        let (Some(point), Ok(history)) = (points.get(points.len() * 2 / 3), history) else { return found };
        let ground = match self.branch_base_at(&history, *point, BranchCopyMode::All) {
            Ok(Some(ground)) => ground,
            Ok(None) => return found,
            Err(violation) => return RunResult { failure: Some(Failure { violation, at }), ..found },
        };
        let mut profile = self.profile.clone();
        (profile.restores, profile.branches, profile.replicas) = (false, false, 0);
        profile.make_room_for_images();
        let (rng, restored) = (Rng::new(found.hash), Some((ground, archive.clone())));
        let mut next = World::new(found.hash, rng, profile, self.mutant, self.tracing, restored);
        next.stage.steps = self.script.map(|script| script().into()).unwrap_or_default();
        next.script = self.script;
        let then = super::to_end(next).0;
        let mut stats = found.stats;
        stats.add(&Stats { seeds: 0, restored: 1, ..then.stats });
        let trace = [found.trace, vec!["RESTORED".to_owned()], then.trace].concat();
        RunResult { stats, hash: found.hash.rotate_left(7) ^ then.hash, failure: then.failure, trace }
    }
}
