//! The record of copies that the metadata no longer lists, but whose log the members have not shown.
//!
//! A quarantined copy stays in the store unchanged, so it returns by being listed again. Its age counts the
//! node's polls and reads no clock. Losing the record only makes the quarantine longer.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sextant_node::conditions::{self, Kind};
use sextant_redo::SegmentId;

use crate::disk::Disk;

const FILE: &str = "quarantine.json";
/// The length of a quarantine, in polls. Two polls are at least a second apart.
const TERM: u64 = 7 * 24 * 3600;
/// The age from which a copy is recorded and reported. Most are freed sooner.
const NOTABLE: u64 = 5;
const SAVE_EVERY: u64 = 600;
/// The maximum number of polls between two inquiries about a copy.
const INQUIRE_EVERY: u64 = 30;

/// The number of polls for which a copy waits for a write quorum to answer.
const QUORUM_WAIT: u64 = 10;

#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
struct Stay {
    age: u64,
    /// The age at which the members are asked again.
    #[serde(skip)]
    inquiry: u64,
}

#[derive(Debug, Default)]
pub(super) struct Quarantine {
    stays: BTreeMap<SegmentId, Stay>,
    polls: u64,
    is_dirty: bool,
}

impl Quarantine {
    pub(super) fn load(disk: &dyn Disk) -> Quarantine {
        let read = || -> std::io::Result<Vec<(SegmentId, Stay)>> {
            let Some(bytes) = disk.load(FILE)? else { return Ok(Vec::new()) };
            Ok(serde_json::from_slice(&bytes)?)
        };
        let stays = read().inspect_err(|error| tracing::warn!(%error, "cannot read {FILE}; it starts anew"));
        Quarantine { stays: stays.unwrap_or_default().into_iter().collect(), ..Quarantine::default() }
    }

    /// Puts a copy into quarantine unless it is there. Returns whether it is time to ask the members.
    pub(super) fn admit(&mut self, segment: SegmentId) -> bool {
        let stay = self.stays.entry(segment).or_default();
        let is_due = stay.age >= stay.inquiry;
        if is_due {
            stay.inquiry = stay.age + (stay.age / 16).clamp(1, INQUIRE_EVERY);
        }
        is_due
    }

    pub(super) fn has_waited_for_quorum(&self, segment: SegmentId) -> bool {
        self.stays.get(&segment).is_some_and(|stay| stay.age >= QUORUM_WAIT)
    }

    pub(super) fn has_expired(&self, segment: SegmentId) -> bool {
        self.stays.get(&segment).is_some_and(|stay| stay.age >= TERM)
    }

    /// Counts one poll, and releases the copies that do not stay.
    pub(super) fn tick(&mut self, stays: impl Fn(SegmentId) -> bool) {
        self.polls += 1;
        self.stays.retain(|segment, stay| {
            if !stays(*segment) {
                self.is_dirty |= stay.age >= NOTABLE;
                return false;
            }
            stay.age = stay.age.saturating_add(1);
            if stay.age == NOTABLE {
                tracing::warn!(?segment, "a removed copy is in quarantine until the members show its log");
            }
            self.is_dirty |= stay.age == NOTABLE || self.polls.is_multiple_of(SAVE_EVERY);
            true
        });
    }

    /// Reports the quarantine to the operator, and saves it if it has changed.
    pub(super) async fn publish(&mut self, disk: &dyn Disk) {
        let notable: Vec<_> = self.stays.iter().filter(|(_, stay)| stay.age >= NOTABLE).collect();
        let what = notable.first().map(|(first, _)| {
            let (count, pg, volume) = (notable.len(), first.pg, first.volume);
            format!("{count} removed copies are in quarantine, such as group {pg} of volume {volume}")
        });
        conditions::set(Kind::Quarantine, "", what);
        if self.is_dirty
            && let Ok(bytes) = serde_json::to_vec(&notable)
        {
            self.is_dirty = disk.replace(FILE, bytes).await.is_err();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::memory::MemoryDisk;
    use crate::testing::{SEGMENT, block_on};

    #[test]
    fn the_term_spans_restarts_and_begins_anew_after_a_return() {
        block_on(async {
            let disk = MemoryDisk::default();
            let mut quarantine = Quarantine::load(&disk);
            assert!(quarantine.admit(SEGMENT));
            (1..TERM).for_each(|_| quarantine.tick(|_| true));
            quarantine.publish(&disk).await;

            let mut quarantine = Quarantine::load(&disk);
            assert!(!quarantine.has_expired(SEGMENT));
            quarantine.tick(|_| true);
            assert!(quarantine.has_expired(SEGMENT));

            quarantine.tick(|_| false);
            quarantine.publish(&disk).await;
            assert!(!Quarantine::load(&disk).has_expired(SEGMENT));
        });
    }
}
