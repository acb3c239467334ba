//! Reports which times of a group can be restored, and resumes archiving after log was lost to the archive.

use std::time::Duration;

use sextant_history::list::{RunList, read_newest};
use sextant_history::marker::ArchiveMarker;
use sextant_history::name::Group;
use sextant_history::references::retention_policy;
use sextant_history::run::MICROS_PER_SECOND;
use sextant_history::timeline;
use sextant_node::conditions::{self, Kind};
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Lsn, PgId, SegmentId};

use super::archive_schedule::{ArchiveSchedule, ListSummary};
use super::archive_writer::{ArchiveWriter, HistoryError};
use super::{AUDIT, AUDIT_GROUPS, Archiver};
use crate::disk::join_all;
use crate::peers::Peers;

/// A gap is reported for this long after it was last seen, because the segment may leave the node.
const REPORTED_FOR: Duration = Duration::from_secs(120);

/// The limits that one group's archive puts on the volume's restorable times, as Unix time in seconds.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RestorableSpan {
    pub(super) from_s: Option<u32>,
    pub(super) to_s: Option<u32>,
}

impl RestorableSpan {
    fn of(pg: PgId, list: &RunList) -> RestorableSpan {
        let Some(from) = list.restorable_from_lsn() else { return RestorableSpan::default() };
        let later = || list.runs.iter().filter(|run| run.to >= from).filter_map(|run| run.seconds);
        let from_s = match later().next() {
            Some([_, last]) if from > Lsn::ZERO => Some(last),
            seconds => seconds.filter(|_| pg == PgId(0)).map(|[first, _]| first),
        };
        // Only group 0 knows how far all groups are archived.
        let mut complete = list.runs.iter().rev().filter(|run| run.to >= from && Some(run.to) <= list.whole);
        RestorableSpan { from_s, to_s: complete.find_map(|run| run.seconds).map(|[_, last]| last) }
    }
}

fn name_of(SegmentId { volume, pg }: SegmentId) -> String {
    format!("protection group {pg} of volume {volume}")
}

fn time_text(second: Option<u32>) -> String {
    let time = second.map(|second| sextant_node::utc::text(u64::from(second) * 1_000_000));
    time.map_or_else(|| "an unknown time".to_owned(), |time| format!("{time} UTC"))
}

/// Reports whether a group's present can be restored. `own` is its list, if this node archives it.
pub(super) fn report_present(id: SegmentId, own: Option<ListSummary>, log_start: Lsn) {
    let name = name_of(id);
    let what = match own {
        Some(own) if log_start > own.archived => {
            format!("the log of {name} after LSN {} was freed before it was archived", own.archived)
        }
        Some(own) if own.needs_sweep => {
            format!("the archive lacks log of {name}, and does not have new images of all its pages yet")
        }
        _ => return conditions::clear(Kind::ArchiveGap, &name),
    };
    conditions::raise_for(Kind::ArchiveGap, &name, what, REPORTED_FOR);
}

impl ArchiveWriter {
    /// Reads a group's restorable span from the archive, which may be full.
    async fn stored_span(&self, segment: SegmentId) -> Result<RestorableSpan, HistoryError> {
        let archive = self.archive_for_reading().await?;
        let (cluster, _) = timeline::current(&*archive, (self.cluster, segment.volume)).await?;
        let list = read_newest::<RunList>(&*archive, &Group { cluster, segment }).await?;
        Ok(list.map(|list| RestorableSpan::of(segment.pg, &list.document)).unwrap_or_default())
    }

    /// Whether the log before a group's first run was lost. It may instead have expired, or be older than
    /// the archive or the timeline.
    async fn is_start_lost(&self, id: SegmentId, list: &RunList) -> Result<bool, HistoryError> {
        let Some([Lsn::ZERO, start]) = list.gaps().next() else { return Ok(false) };
        // Expiry keeps the run inside which a sweep began.
        if list.sweeps.first().is_none_or(|sweep| sweep.from != start) {
            return Ok(false);
        }
        let (archive, first) = (self.opened_archive().await?, self.group(SegmentId { pg: PgId(0), ..id }));
        if id.pg != PgId(0) {
            let first = read_newest::<RunList>(&*archive, &first).await?;
            let ranges = first.map(|it| it.document.restorable_lsns(Lsn::ZERO)).unwrap_or_default();
            return Ok(ranges.first().is_some_and(|range| range.start < start));
        }
        let marker = ArchiveMarker::read(&*archive, self.cluster).await?;
        let times = marker.zip(list.runs.first().and_then(|run| run.seconds));
        Ok(first.cluster == self.cluster
            && times.is_some_and(|(marker, [second, _])| marker.created_at_secs < u64::from(second)))
    }

    /// Returns a group's restorable span, and describes the gaps inside the retention window.
    async fn coverage(
        &self,
        id: SegmentId,
    ) -> Result<Option<(RestorableSpan, Option<String>)>, HistoryError> {
        let Some(list) = self.own_list(id).map(|list| list.document) else { return Ok(None) };
        let span = RestorableSpan::of(id.pg, &list);
        let is_start_lost = self.is_start_lost(id, &list).await?;
        let gaps = || list.gaps().filter(|[from, _]| *from > Lsn::ZERO || is_start_lost);
        let (Some(resumed), Some(last)) = (list.restorable_from_lsn(), gaps().last()) else {
            return Ok(Some((span, None)));
        };
        let (archive, now) = (self.archive().await?, self.clock.agreed_micros().await / MICROS_PER_SECOND);
        let floor = retention_policy(&*archive, self.group(id), &list, now).await?;
        let floor = floor.map_or(Lsn::MAX, |needs| needs.floor);
        let [from, _] = gaps().find(|[_, to]| *to >= floor).unwrap_or(last);
        let before = list.runs.iter().rev().filter(|run| run.to <= from).find_map(|run| run.seconds);
        // Expiry leaves gaps too, after each restore point, but those end before the window begins.
        let what = (resumed > floor).then(|| {
            let (since, until) = (time_text(before.map(|[_, last]| last)), time_text(span.from_s));
            let times = match from {
                Lsn::ZERO => format!("before {until}"),
                _ => format!("between {since} and {until}"),
            };
            format!("the archive lacks log of {} for times {times}", name_of(id))
        });
        Ok(Some((span, what)))
    }
}

impl Archiver {
    /// Reports the restorable times of a few groups that no keeper reports, because it is gone or because
    /// the archive has refused writes since this node started. Their lists do not change meanwhile.
    pub(super) async fn report_unkept_coverage(&self) {
        let is_due = |(id, schedule): &(&SegmentId, &ArchiveSchedule)| {
            let is_blocked = schedule.known().is_none() && schedule.is_failing();
            (is_blocked || self.is_keeper_gone(**id, schedule))
                && !self.report().has_restorable(**id)
                && self.backlog(**id, schedule).is_some()
        };
        let due: Vec<SegmentId> =
            self.schedules.borrow().iter().filter(is_due).map(|(id, _)| *id).take(AUDIT_GROUPS).collect();
        for id in due {
            let job =
                self.worker.run_job(move |writer| Box::pin(async move { writer.stored_span(id).await }));
            let Ok(span) = job.await else { return };
            self.report().set_restorable(id, Some(span));
        }
    }

    /// Updates what operators are told about the restorable times of a group.
    pub(super) async fn report_coverage(&self, id: SegmentId) {
        let job = self.worker.run_job(move |writer| Box::pin(async move { writer.coverage(id).await }));
        // The audit reports an archive that cannot be read. After a failed write the list is unknown, but the
        // times that were reported can still be restored.
        let Ok(Some((span, gap))) = job.await else { return };
        self.report().set_restorable(id, Some(span));
        let audit_round = AUDIT * (self.schedules.borrow().len() / AUDIT_GROUPS) as u32;
        match gap {
            Some(what) => {
                conditions::raise_for(
                    Kind::PastArchiveGap,
                    &name_of(id),
                    what,
                    REPORTED_FOR + 2 * audit_round,
                );
            }
            None => conditions::clear(Kind::PastArchiveGap, &name_of(id)),
        }
    }

    /// Returns the start of this node's log if it archives the group, and every copy has freed the log that the
    /// archive needs next. Waiting for another copy to take over would then only widen the gap.
    pub(super) async fn end_of_certain_gap(&self, id: SegmentId) -> Option<Lsn> {
        let (known, is_failing) = self.schedules.borrow().get(&id).map(|it| (it.known(), it.is_failing()))?;
        let known = known.filter(|known| known.keeper == self.node.identity.node && !is_failing)?;
        let log_start = self.node.store().segments().get(&id)?.segment.chain().log_start();
        let peers = self.peers.as_ref().filter(|_| log_start > known.archived)?;
        let others = peers.members(id)?.full.into_iter().filter(|node| *node != known.keeper);
        let calls = others.map(|node| peers.call(node, Request::Archive { segment: id }));
        let replies = join_all(calls.collect()).await;
        let is_freed = |reply| matches!(reply, Ok(Reply::State(state)) if state.log_start > known.archived);
        replies.into_iter().all(is_freed).then_some(log_start)
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use sextant_history::archive::{Archive, MemoryArchive};
    use sextant_history::list::{RunInfo, Sweep, publish};
    use sextant_history::name::ObjectName;

    use super::*;
    use crate::testing::{IDENTITY, SEGMENT, block_on};

    /// Returns a list with one run of 100 LSNs, and a sweep that began `inside` it.
    fn list(from: u64, inside: u64, second: u32) -> RunList {
        let (from, to) = (Lsn(from), Lsn(from + 100));
        let mut list = RunList::empty(IDENTITY.node, from);
        let object = ObjectName::Run { number: 1, from, to, random: 0 }.to_string();
        list.push(RunInfo { object, from, to, seconds: Some([second; 2]), bytes: 999, folds: 0 });
        list.sweeps.push(Sweep { from: from.advance(inside), to, highest: to });
        list
    }

    #[test]
    fn log_before_the_first_run_is_lost_unless_it_expired_or_predates_the_archive() {
        block_on(async {
            let archive: Rc<dyn Archive> = Rc::new(MemoryArchive::new());
            let (opened, of) = (archive.clone(), (IDENTITY.cluster, IDENTITY.node));
            let writer = ArchiveWriter::new(of, Box::new(move || Ok(opened.clone())), Box::new(|| 0), 1);
            let marker = ArchiveMarker { created_at_secs: 50, nonce: 1, is_operator_created: false };
            marker.replace(&*archive, IDENTITY.cluster).await.expect("written");
            let segment = |pg| SegmentId { pg: PgId(pg), ..SEGMENT };
            assert_eq!(publish(&*archive, &writer.group(segment(0)), 1, &list(300, 0, 40)).await, Ok(true));
            for (pg, list, is_lost) in [
                (0, list(0, 0, 60), false),
                (0, list(300, 0, 40), false),
                (0, list(300, 0, 60), true),
                (0, list(300, 99, 60), false),
                (1, list(350, 0, 40), false),
                (1, list(500, 0, 60), true),
                (1, list(500, 99, 60), false),
            ] {
                let found = writer.is_start_lost(segment(pg), &list).await.expect("readable");
                assert_eq!(found, is_lost, "group {pg}: {list:?}");
            }
        });
    }
}
