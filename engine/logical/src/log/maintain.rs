//! The background task of the change log. It starts new segments, saves the positions of slots, gives up slots that retain too much,
//! and frees the segments that no slot needs.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_pages::buffer::StorageError;
use sextant_redo::Lsn;
use sextant_volume_interface::tick;
use tokio::sync::Notify;

use super::ChangeLog;
use super::directory::Directory;
use super::segment::{Segment, StoredSegment};
use crate::metrics;

const INTERVAL: Duration = Duration::from_secs(1);

/// The most segments that one round frees, so that a long backlog does not delay the task's other work.
const FREED_AT_ONCE: usize = 16;

/// Runs until the log is dropped.
pub(super) async fn run(log: Weak<ChangeLog>, wanted: Arc<Notify>) {
    let mut has_published = false;
    loop {
        let _ = tokio::time::timeout(tick::until_next(INTERVAL), wanted.notified()).await;
        let Some(log) = log.upgrade() else { break };
        let directory = log.directory.lock().await;
        let Some(directory) = *directory else { continue };
        if let Err(error) = log.maintain(directory).await {
            tracing::warn!(%error, "cannot maintain the change log; no change is lost, and the next round tries again");
        }
        metrics::publish(&log.slots());
        has_published = true;
    }
    if has_published {
        metrics::publish(&[]);
    }
}

impl ChangeLog {
    async fn maintain(&self, directory: Directory) -> Result<(), StorageError> {
        self.rotate_if_due(directory).await?;
        self.give_up_slots(directory).await?;
        self.advance_restart_positions();
        self.save_positions(directory).await?;
        self.txns.release_commit_order(self.delivered_up_to());
        self.reclaim(directory).await
    }

    /// Returns an LSN at or below which no slot will be sent a commit, also after a crash.
    fn delivered_up_to(&self) -> Lsn {
        // A transaction sets `last_commit` before it stops counting as committing, and a later slot starts above.
        let settled = self.settled_below();
        let (state, last_commit) = (self.state.lock(), Lsn(self.last_commit.load(Relaxed)));
        let slots = state.slots.values().filter(|slot| !slot.stored.is_lost);
        let positions = slots.map(|slot| slot.saved.unwrap_or(slot.confirmed()));
        positions.filter(|position| *position < last_commit).fold(settled, Lsn::min)
    }

    async fn rotate_if_due(&self, directory: Directory) -> Result<(), StorageError> {
        let (start, stored) = {
            let mut state = self.state.lock();
            // A slot that has passed a large transaction retains its pieces until it is in a segment that began afterward.
            let keeps_ended_transaction = |StoredSegment { keep_from, scan_from, .. }| {
                keep_from < scan_from
                    && state.running.first().is_none_or(|(position, _)| position.0 > keep_from)
            };
            let is_due = |last: &&Arc<Segment>| {
                last.bytes.load(Relaxed) >= self.segment_bytes() || keeps_ended_transaction(last.stored)
            };
            let Some(full) = state.segments.last().filter(is_due) else { return Ok(()) };
            // Creating the segment writes log, so all later entries have positions at or above `start`.
            let (start, offset) = (Lsn(self.pool().store().last().0 + 1), full.end_offset());
            let scan_from = state.committing.first().map_or(start, |(position, _)| *position);
            let keep_from = state.running.first().map_or(scan_from, |(position, _)| scan_from.min(*position));
            state.is_rotating = true;
            (
                start,
                StoredSegment {
                    scan_from: scan_from.0,
                    keep_from: keep_from.0,
                    offset,
                    ..StoredSegment::default()
                },
            )
        };
        let created = directory.add_segment(self.pool(), start, stored).await;
        let mut state = self.state.lock();
        state.is_rotating = false;
        self.rotated.notify_waiters();
        created.map(|segment| state.segments.push(Arc::new(segment)))
    }

    async fn give_up_slots(&self, directory: Directory) -> Result<(), StorageError> {
        for slot in self.slots().into_iter().filter(|slot| slot.retained_bytes > slot.limit_bytes) {
            // The loss is logged before any change goes unrecorded, so a crash cannot leave a valid slot with a gap.
            let stored = self.state.lock().slots.get(&slot.name).and_then(|slot| slot.to_store());
            if let Some(mut stored) = stored {
                stored.is_lost = true;
                directory.set_slot(self.pool(), &slot.name, Some(&stored)).await?;
            }
            self.state.lock().change_slot(&slot.name, |slot| slot.stored.is_lost = true);
            tracing::warn!(
                slot = slot.name,
                retained_bytes = slot.retained_bytes,
                "a replication slot retained more than slot_bytes_max and is lost; the tables are not affected. Drop the slot, and let its consumer start again from a new copy"
            );
        }
        Ok(())
    }

    /// Saves each position that has passed a commit or a segment. Saving every position would keep an idle database writing, because
    /// each save moves the end of the log, which the consumer then confirms.
    async fn save_positions(&self, directory: Directory) -> Result<(), StorageError> {
        let due: Vec<String> = {
            let (state, last_commit) = (self.state.lock(), Lsn(self.last_commit.load(Relaxed)));
            let is_due = |saved: Lsn, now: Lsn| {
                saved < now && (saved < last_commit || state.segment_index(saved) != state.segment_index(now))
            };
            let slots = state
                .slots
                .iter()
                .filter(|(_, slot)| slot.saved.is_some_and(|saved| is_due(saved, slot.confirmed())));
            slots.map(|(name, _)| name.clone()).collect()
        };
        for name in due {
            self.save_slot(directory, &name).await?;
        }
        Ok(())
    }

    async fn reclaim(&self, directory: Directory) -> Result<(), StorageError> {
        {
            let state = &mut *self.state.lock();
            let positions = state
                .slots
                .values()
                .filter(|slot| !slot.stored.is_lost)
                .map(|slot| slot.saved.unwrap_or(slot.confirmed()));
            let needed = positions
                .min()
                .map_or(state.segments.len().saturating_sub(1), |oldest| state.first_needed(oldest));
            state.retired.extend(state.segments.drain(..needed));
        }
        for _ in 0..FREED_AT_ONCE {
            // Segments are freed oldest first, so that those that a crash leaves have no gap.
            let Some(segment) =
                self.state.lock().retired.first().filter(|segment| Arc::strong_count(segment) == 1).cloned()
            else {
                return Ok(());
            };
            directory.free_segment(self.pool(), &segment).await?;
            self.state.lock().retired.remove(0);
        }
        self.maintenance_wanted.notify_one();
        Ok(())
    }
}
