//! Chooses the timeline to which a segment's log belongs ([`sextant_history::timeline`]).
//!
//! Invariant: a segment archives nothing, and counts no log as archived, until its newest opening has been
//! compared with the archive. A volume changes its timeline only while no other of its groups has a turn.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_history::archive::Archive;
use sextant_history::references::GRACE_S;
use sextant_history::retention::expire_timelines;
use sextant_history::run::MICROS_PER_SECOND;
use sextant_history::timeline::{Lineage, Timeline, archived_end, lineage_of, record_opening};
use sextant_node::conditions::{self, Kind};
use sextant_redo::{Lsn, PgId, SegmentId, TruncationRange, VolumeId};
use tokio::sync::Mutex;

use super::Archiver;
use super::archive_schedule::ArchiveStep;
use super::archive_writer::{ArchiveWriter, CLEAN_AGAIN_S, HistoryError};

/// An admitted opening is compared again after this time, in case the archive has lost its record.
const RECHECK: Duration = Duration::from_secs(60);
/// The same for an opening that was not admitted.
const RETRY: Duration = Duration::from_secs(1);
/// How long `sextant health` mentions a new timeline.
const MENTIONED_FOR: Duration = Duration::from_secs(24 * 3600);
const NEEDS_UPGRADE: &str = "it went back in time, and a new timeline first needs `sextant finish-upgrade`";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    /// The archive has recorded the opening.
    Recorded,
    /// The log may be archived, but the cluster may still have nodes that record no openings.
    Unrecorded,
    /// The log must not be archived now.
    Refused,
    /// The volume must first move to another timeline.
    MustMove,
    Failed,
}

#[derive(Debug, Clone, Copy)]
struct Check {
    verdict: Verdict,
    at: Duration,
    was_recorded: bool,
}

/// The last checks of one volume's openings. A node's segments learn of a new opening one by one.
#[derive(Debug, Default)]
pub(super) struct OpeningChecks {
    last: BTreeMap<TruncationRange, Check>,
    /// Held during a check, so that the volume's groups share its verdict.
    checking: Rc<Mutex<()>>,
    /// Whether the verdicts were withdrawn after the last check began.
    is_expired: bool,
}

impl OpeningChecks {
    /// Withdraws every verdict, so that the openings are compared with the archive again.
    pub(super) fn expire(&mut self) {
        self.is_expired = true;
        self.last.values_mut().for_each(|check| check.verdict = Verdict::Refused);
    }
}

/// Tells `sextant health` why a volume is not archived.
fn refuse(volume: VolumeId, why: &str) -> Verdict {
    let what = format!("volume {volume} is not archived, because {why}");
    conditions::raise_for(Kind::Diverged, &volume.to_string(), what, RECHECK);
    Verdict::Refused
}

impl Archiver {
    fn openings_of<T>(&self, id: SegmentId, read: impl FnOnce(&[TruncationRange]) -> T) -> T {
        read(self.node.store().segments().get(&id).map_or(&[][..], |slot| slot.segment.truncation_ranges()))
    }

    /// Returns a segment's newest opening.
    pub(super) fn opening_of(&self, id: SegmentId) -> Option<TruncationRange> {
        self.openings_of(id, |all| all.last().copied())
    }

    /// Whether a segment's log may be archived. The answer holds while its newest opening stays the same.
    pub(super) async fn is_on_timeline(&self, id: SegmentId) -> bool {
        if self.node.store().trust().is_stale(id) {
            return false;
        }
        let checking = self.openings.borrow_mut().entry(id.volume).or_default().checking.clone();
        let _checking = checking.lock().await;
        let Some(opening) = self.opening_of(id) else { return true };
        let last =
            self.openings.borrow().get(&id.volume).and_then(|checks| checks.last.get(&opening).copied());
        let lasts = |verdict| match verdict {
            Verdict::Recorded => RECHECK,
            // The cluster may just have reached the feature level.
            Verdict::Unrecorded if self.node.log.hold.is_wanted(id) => RETRY / 5,
            Verdict::Unrecorded => 10 * RETRY,
            _ => RETRY,
        };
        let is_moving = self.turns.borrow().moving.contains(&id.volume);
        let mut verdict = match last.filter(|last| self.now() < last.at + lasts(last.verdict)) {
            _ if is_moving => Verdict::MustMove,
            Some(last) => last.verdict,
            None => self.check_opening(id, opening, last, false).await,
        };
        if verdict == Verdict::MustMove {
            self.turns.borrow_mut().moving.insert(id.volume);
            if self.turns.borrow().running_of(id.volume) == 1 {
                verdict = self.check_opening(id, opening, last, true).await;
                self.turns.borrow_mut().moving.remove(&id.volume);
            }
        }
        matches!(verdict, Verdict::Recorded | Verdict::Unrecorded) && self.opening_of(id) == Some(opening)
    }

    async fn check_opening(
        &self,
        id: SegmentId,
        opening: TruncationRange,
        last: Option<Check>,
        may_move: bool,
    ) -> Verdict {
        self.openings.borrow_mut().entry(id.volume).or_default().is_expired = false;
        let (all, uptime) = (self.openings_of(id, <[_]>::to_vec), self.now());
        let was_recorded = last.is_some_and(|last| last.was_recorded);
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move {
                let before = writer.key(id.volume);
                let verdict = writer.place_opening(id.volume, &all, was_recorded, uptime, may_move).await;
                Ok((verdict, writer.key(id.volume) != before))
            })
        });
        let (verdict, has_moved) = job.await.unwrap_or_else(|error| (Err(error), false));
        if has_moved {
            self.archive_anew(id.volume);
        }
        if verdict.is_ok() && last.is_some_and(|last| last.verdict == Verdict::Failed) {
            self.report().set_failing(Some(id), self.now(), None);
        }
        let verdict = verdict.unwrap_or_else(|error| {
            // The metadata has said that this opening needs no record, and its outage must not stop backups.
            let was_unrecorded = last.is_some_and(|last| last.verdict == Verdict::Unrecorded);
            if was_unrecorded && matches!(error, HistoryError::Undescribed(_)) {
                return Verdict::Unrecorded;
            }
            self.conclude(id, ArchiveStep::ReadList, Err(error));
            Verdict::Failed
        });
        let (at, mut openings) = (self.now(), self.openings.borrow_mut());
        let OpeningChecks { last: checks, is_expired, .. } = openings.entry(id.volume).or_default();
        // Another group may have closed the timeline during this check.
        let verdict = if *is_expired { Verdict::Refused } else { verdict };
        checks.retain(|other, check| *other > opening || at < check.at + RECHECK);
        checks.insert(
            opening,
            Check { verdict, at, was_recorded: was_recorded || verdict == Verdict::Recorded },
        );
        verdict
    }

    /// Deletes some of a volume's expired timelines, if that is due. A failure does not concern its backups.
    pub(super) async fn expire_abandoned(&self, volume: VolumeId) {
        let job =
            self.worker.run_job(move |writer| Box::pin(async move { writer.expire_abandoned(volume).await }));
        if let Err(error) = job.await {
            tracing::warn!(%volume, %error, "cannot delete expired timelines; the next attempt is in an hour");
        }
    }

    /// Forgets what the previous timeline had archived of a volume.
    fn archive_anew(&self, volume: VolumeId) {
        self.openings.borrow_mut().remove(&volume);
        self.unbypassed.borrow_mut().remove(&volume);
        self.schedules.borrow_mut().retain(|id, _| id.volume != volume);
        self.report().retain(|id| id.volume != volume);
        self.compared.borrow_mut().retain(|id, _| id.volume != volume);
        conditions::clear(Kind::Diverged, &volume.to_string());
        let (store, id) = (self.node.store(), |pg| SegmentId { volume, pg: PgId(pg) });
        for (id, _) in store.segments().range(id(0)..=id(u32::MAX)) {
            self.node.log.hold.archived(*id, Lsn::ZERO);
            self.node.log.hold.request_archiving(*id);
        }
    }
}

impl ArchiveWriter {
    async fn expire_abandoned(&self, volume: VolumeId) -> Result<(), HistoryError> {
        let (first, last) = ((self.cluster, volume), self.timelines_expired.borrow().get(&volume).copied());
        if self.key(volume) == first || !self.clock.has_passed(last, CLEAN_AGAIN_S) {
            return Ok(());
        }
        let Some(now) = self.clock.expiry_second().await else { return Ok(()) };
        self.timelines_expired.borrow_mut().insert(volume, self.now());
        let Some(described) = self.described(volume).await? else { return Ok(()) };
        self.restore_lost_pins(&described.branches).await?;
        let archive = self.archive().await?;
        if !expire_timelines(&*archive, first, &[], now.saturating_sub(GRACE_S)).await? {
            self.timelines_expired.borrow_mut().remove(&volume);
        }
        Ok(())
    }

    /// Moves to the timeline of the last of `openings`, which is a new one if the history has diverged.
    async fn place_opening(
        &self,
        volume: VolumeId,
        openings: &[TruncationRange],
        was_recorded: bool,
        uptime: Duration,
        may_move: bool,
    ) -> Result<Verdict, HistoryError> {
        let Some(own) = openings.last() else { return Ok(Verdict::Unrecorded) };
        let archive = self.archive().await?;
        let mut timeline = Timeline::at(&*archive, (self.cluster, volume), None).await?;
        loop {
            if timeline.key != self.key(volume) && !may_move {
                return Ok(Verdict::MustMove);
            }
            self.enter(timeline).await?;
            match lineage_of(&*archive, timeline.key, openings).await? {
                Lineage::Recorded => return Ok(Verdict::Recorded),
                Lineage::Closed if self.needs_upgrade(volume).await? => {
                    return Ok(refuse(volume, NEEDS_UPGRADE));
                }
                Lineage::Closed => {
                    let why =
                        "its log contradicts the archive, as after a return to a snapshot of running hosts";
                    return Ok(refuse(volume, why));
                }
                // The first record must be of the newest opening, because earlier log was archived unrecorded.
                Lineage::Unknown if timeline.number == 1 => match self.described(volume).await? {
                    Some(now) if now.records_openings && own.epoch >= now.epoch => break,
                    _ => return Ok(Verdict::Unrecorded),
                },
                Lineage::Unknown | Lineage::Continues => break,
                Lineage::Earlier
                    if self.described(volume).await?.is_none_or(|now| now.epoch != own.epoch) =>
                {
                    return Ok(Verdict::Refused);
                }
                Lineage::Earlier | Lineage::Diverged => {}
            }
            // Two running clusters would otherwise start timelines in turn, without end.
            if was_recorded {
                return Ok(refuse(volume, "the archive has a newer timeline than its writer knows"));
            }
            if self.needs_upgrade(volume).await? {
                return Ok(refuse(volume, NEEDS_UPGRADE));
            }
            let since_micros = self.end_of(&*archive, timeline, uptime).await?;
            timeline = timeline.start_next(&*archive, since_micros).await?;
            tracing::warn!(
                %volume, timeline = timeline.number, opening = ?own,
                "storage went back to an earlier state than the archive has; backups continue on a new timeline, \
                 and the abandoned history stays in the archive"
            );
        }
        record_opening(&*archive, timeline.key, own).await?;
        Ok(Verdict::Recorded)
    }

    async fn needs_upgrade(&self, volume: VolumeId) -> Result<bool, HistoryError> {
        Ok(self.described(volume).await?.is_some_and(|now| !now.records_openings))
    }

    /// Returns a Unix time in microseconds between an abandoned history and the one that replaces it.
    async fn end_of(
        &self,
        archive: &dyn Archive,
        abandoned: Timeline,
        uptime: Duration,
    ) -> Result<u64, HistoryError> {
        let now = self.clock.agreed_micros().await;
        let last_archived = u64::from(archived_end(archive, abandoned.key).await?.1) * MICROS_PER_SECOND;
        // The disks went back before this process started, unless the snapshot included its memory.
        let started = now.saturating_sub(uptime.as_micros() as u64);
        Ok(if (started..now).contains(&last_archived) {
            now.min(last_archived + MICROS_PER_SECOND)
        } else {
            started
        })
    }

    async fn enter(&self, Timeline { key, number, since_micros }: Timeline) -> Result<(), HistoryError> {
        let volume = key.1;
        if self.key(volume) != key {
            self.set_key(key);
            let age = Duration::from_micros(self.clock.agreed_micros().await.saturating_sub(since_micros));
            if let Some(left) = MENTIONED_FOR.checked_sub(age) {
                let what =
                    format!("volume {volume} went back to an earlier state, and is on timeline {number}");
                conditions::raise_for(Kind::NewTimeline, &volume.to_string(), what, left);
            }
        }
        self.ensure_encryption(volume).await
    }
}
