//! Compares a segment's log with the archived one ([`sextant_history::fork`]), and closes the timeline if they
//! differ.
//!
//! Invariant: a segment neither continues nor counts as archived what another process has archived, until it
//! has compared the end of that log with its own.

use bytes::Bytes;
use sextant_history::{fork, timeline};
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Batch, Lsn, PageId, PgId, SegmentId, TruncationRange};

use super::archive_schedule::ArchiveSchedule;
use super::archive_writer::HistoryError;
use super::{Archiver, archivable, archivable_lsn};
use crate::core::StoredBatch;
use crate::disk::join_all;
use crate::peers::Peers;

impl Archiver {
    /// Records that the archive has this segment's own log up to `lsn`, which may then be freed.
    pub(super) fn set_compared(&self, id: SegmentId, lsn: Lsn) {
        self.compared.borrow_mut().insert(id, lsn);
        self.node.log.hold.archived(id, lsn);
    }

    pub(super) fn compared(&self, id: SegmentId) -> Lsn {
        self.compared.borrow().get(&id).copied().unwrap_or(Lsn::ZERO)
    }

    /// Whether the segment's log continues the newest list that it knows. A segment that has less log is
    /// compared too, because it may not be lagging but writing another history.
    pub(super) async fn continues_archive(&self, id: SegmentId) -> bool {
        let known = self.schedules.borrow().get(&id).and_then(ArchiveSchedule::known);
        let archived = known.map_or(Lsn::ZERO, |known| known.archived);
        if self.compared(id) >= archived {
            return true;
        }
        let opening = self.opening_of(id);
        let (lsn, compared) = match self.last_common(id, archived) {
            Some((lsn, batch)) if lsn > self.compared(id) => {
                (lsn, self.compare((id, opening), lsn, batch).await)
            }
            Some((lsn, _)) if self.is_on_no_copy(id, archived).await => {
                (lsn, self.compare_record((id, opening), archived, None).await)
            }
            _ => return false,
        };
        match compared {
            Ok(()) => {}
            Err(HistoryError::Forked) => return false,
            Err(error) => {
                self.warn(&error);
                self.report().set_failing(Some(id), self.now(), Some(error.to_string()));
                return false;
            }
        }
        self.set_compared(id, lsn);
        lsn == archived && self.opening_of(id) == opening
    }

    /// Whether the volume has passed `archived`, although no copy of a group that this node archives has
    /// reached it. This exposes abandoned log in a group that the new history does not write.
    async fn is_on_no_copy(&self, id: SegmentId, archived: Lsn) -> bool {
        let is_suspect = self.schedules.borrow().get(&id).is_some_and(ArchiveSchedule::is_keeper) && {
            let (store, of) = (self.node.store(), |pg| SegmentId { pg: PgId(pg), ..id });
            store.segments().get(&id).is_some_and(|slot| slot.segment.scl() < archived)
                && store.segments().range(of(0)..=of(u32::MAX)).any(|(_, it)| it.segment.vdl() >= archived)
        };
        let Some(peers) = self.peers.as_ref().filter(|_| is_suspect) else { return false };
        let Some(group) = peers.members(id) else { return false };
        let others = group.members.into_iter().filter(|node| *node != self.node.identity.node);
        let calls = others.map(|node| peers.call(node, Request::Archive { segment: id }));
        let replies = join_all(calls.collect()).await;
        replies.into_iter().all(|reply| matches!(reply, Ok(Reply::State(state)) if state.scl < archived))
    }

    /// Returns the highest LSN that both logs reach, and the batch that should have it unless that is freed.
    fn last_common(&self, id: SegmentId, archived: Lsn) -> Option<(Lsn, Option<StoredBatch>)> {
        let store = self.node.store();
        let segment = &store.segments().get(&id)?.segment;
        if !segment.has_current_truncations() || segment.copy_in_progress().is_some() {
            return None;
        }
        let (chain, end) = (segment.chain(), archivable_lsn(segment));
        let reaching = |lsn: Lsn| {
            let batch = chain.batches_after(Lsn(lsn.0.saturating_sub(1))).next();
            batch.copied().filter(|batch| chain.log_start().max(batch.prev) < lsn)
        };
        let lsn = match reaching(end) {
            _ if end >= archived => archived,
            Some(batch) if batch.last > end => batch.prev,
            _ => end,
        };
        Some((lsn, reaching(lsn)))
    }

    async fn compare(
        &self,
        (id, opening): (SegmentId, Option<TruncationRange>),
        lsn: Lsn,
        stored: Option<StoredBatch>,
    ) -> Result<(), HistoryError> {
        // A damaged log file is repaired only once it counts as archived, so it must not fail the comparison.
        let Some(batch) = self.read_intact(stored).await else { return Ok(()) };
        self.compare_record((id, opening), lsn, fork::record_at(&batch, lsn)).await
    }

    async fn compare_record(
        &self,
        (id, opening): (SegmentId, Option<TruncationRange>),
        lsn: Lsn,
        own: Option<(PageId, Bytes)>,
    ) -> Result<(), HistoryError> {
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move {
                let archive = writer.archive().await?;
                Ok(fork::differs_at(&*archive, writer.group(id), lsn, own).await?)
            })
        });
        if job.await? { self.close_timeline(id, opening, lsn).await } else { Ok(()) }
    }

    async fn read_intact(&self, stored: Option<StoredBatch>) -> Option<Batch> {
        let (stored, _pin) = (stored?, self.node.pages.pins.pin());
        Batch::decode(&self.node.log.read_batch(stored.at, stored.len).await.ok()?).ok()
    }

    /// Fails if the timeline has no place for the segment's log after `archived`.
    pub(super) async fn check_next_run(
        &self,
        (id, opening): (SegmentId, Option<TruncationRange>),
        archived: Lsn,
    ) -> Result<(), HistoryError> {
        let next = self
            .node
            .store()
            .segments()
            .get(&id)
            .and_then(|slot| archivable(&slot.segment, archived).next().map(|batch| batch.last));
        let is_checked =
            |lsn: &Lsn| self.unbypassed.borrow().get(&id.volume).is_some_and(|it| it.contains(lsn));
        let Some(lsn) = next.filter(|lsn| !is_checked(lsn)) else { return Ok(()) };
        // The answer also holds for the records of other groups that are durable by now.
        let of = |pg| SegmentId { pg: PgId(pg), ..id };
        let durable =
            self.node.store().segments().range(of(0)..=of(u32::MAX)).map(|(_, it)| it.segment.vdl()).max();
        let job = self.worker.run_job(move |writer| {
            Box::pin(async move {
                let (archive, group) = (writer.archive().await?, writer.group(id));
                let whole = fork::whole_lsn(&*archive, group).await?;
                Ok((whole, whole >= lsn && fork::bypasses(&*archive, group, lsn).await?))
            })
        });
        let (whole, is_bypassed) = job.await?;
        self.unbypassed.borrow_mut().insert(id.volume, whole.advance(1)..=durable.unwrap_or(lsn));
        if is_bypassed { self.close_timeline(id, opening, lsn).await } else { Ok(()) }
    }

    /// Closes the timeline, and fails with the reason why nothing is archived.
    async fn close_timeline(
        &self,
        id: SegmentId,
        opening: Option<TruncationRange>,
        lsn: Lsn,
    ) -> Result<(), HistoryError> {
        if let Some(opening) = opening {
            let job = self.worker.run_job(move |writer| {
                Box::pin(async move {
                    let archive = writer.archive().await?;
                    Ok(timeline::close(&*archive, writer.key(id.volume), &opening).await?)
                })
            });
            job.await?;
            tracing::error!(segment = ?id, %lsn, "{}", HistoryError::Forked);
            self.openings.borrow_mut().entry(id.volume).or_default().expire();
        }
        Err(HistoryError::Forked)
    }
}
