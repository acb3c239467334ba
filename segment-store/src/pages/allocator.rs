//! Accounts for the page store's space in *runs* of 1 MiB. It does no I/O.
//!
//! A run holds either whole slots, which are reused one by one, or packed slots, which are appended to it. A
//! run of packed slots is reused only when all are gone, so a torn write never touches a block in use.
//!
//! A slot is *current* while the page map refers to it. It is then *superseded*, and stays *live* until no
//! durable checkpoint and no reader needs it. The counts are not stored: startup derives them from the map.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use sextant_redo::PAGE_SIZE;

use crate::core::Slot;

const SLOTS_PER_RUN: u64 = u128::BITS as u64;
pub(super) const RUN_BYTES: u64 = SLOTS_PER_RUN * PAGE_SIZE as u64;
/// Files begin at multiples of this many runs, and one hole is punched for at most as many.
pub(super) const RUNS_PER_GROUP: u64 = 64;
/// Thorough compaction leaves less than one part in this many of a run unused.
pub(super) const SLACK_SHARE: u64 = 16;

/// Returns the number of the run that holds a slot.
pub(super) fn run_of(slot: Slot) -> u64 {
    slot.offset() / RUN_BYTES
}

fn bit_of(whole: Slot) -> u128 {
    1 << (whole.0 % SLOTS_PER_RUN)
}

fn subtract(count: &mut u32, slot: Slot) {
    *count = count.checked_sub(slot.len() as u32).expect("a slot is freed only once");
}

/// The byte counts of one run.
#[derive(Debug, Clone, Copy, Default)]
struct Run {
    /// The part that exists in a file. A run that is cut short by the end of its file is not allocated from.
    size: u32,
    live: u32,
    current: u32,
    /// The bytes of pages that were deallocated or dropped, as opposed to rewritten.
    deleted: u32,
}

/// The allocation state of the page store.
#[derive(Debug, Default)]
pub(super) struct Allocator {
    runs: Vec<Run>,
    /// The bitmap of live slots of each run of whole slots.
    whole: BTreeMap<u64, u128>,
    with_free_slots: BTreeSet<u64>,
    /// The runs to which packed slots are being appended.
    open: BTreeSet<u64>,
    /// Empty runs that have disk space, so that writing to them never fails for lack of it.
    free: BTreeSet<u64>,
    /// Empty runs whose disk space must be reserved before use.
    holes: BTreeSet<u64>,
    /// The runs among which a hole may still have disk space from before the restart.
    unswept: Range<u64>,
    /// The runs that compaction is emptying. A run that becomes free leaves the set.
    pub(super) victims: BTreeSet<u64>,
    file_bytes: u64,
    live_bytes: u64,
    live_slots: u64,
    superseded: Vec<Slot>,
    pub(super) since_checkpoint: Changes,
}

/// Bytes by what happened to them.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Changes {
    pub(super) added: u64,
    pub(super) superseded: u64,
    /// The part of the superseded bytes that nothing replaced.
    pub(super) deleted: u64,
}

/// How much a pass of compaction takes on. Each level includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effort {
    /// Packed runs that are half unused, so that compaction writes no more than it frees, and runs of which a
    /// sixteenth was deleted.
    Cheap,
    /// Runs of whole slots.
    Compress,
    /// Packed runs of which a sixteenth is unused.
    Thorough,
}

impl Allocator {
    /// Adds a range of bytes by which a file has grown.
    pub(super) fn add_space(&mut self, bytes: Range<u64>) {
        let end = bytes.end.div_ceil(RUN_BYTES);
        self.runs.resize(self.runs.len().max(end as usize), Run::default());
        self.file_bytes += bytes.end - bytes.start;
        for number in bytes.start / RUN_BYTES..end {
            self.runs[number as usize].size = (bytes.end - number * RUN_BYTES).min(RUN_BYTES) as u32;
            self.offer(number);
        }
    }

    /// Makes the unused space of a run available, as far as its state allows.
    fn offer(&mut self, number: u64) {
        let run = &mut self.runs[number as usize];
        if run.live == 0 {
            run.deleted = 0;
            self.victims.remove(&number);
            self.whole.remove(&number);
            self.with_free_slots.remove(&number);
        }
        if u64::from(run.size) < RUN_BYTES || self.open.contains(&number) {
            return;
        }
        if run.live == 0 {
            self.free.insert(number);
        } else if run.live < run.size && self.whole.contains_key(&number) {
            self.with_free_slots.insert(number);
        }
    }

    /// Counts a slot that the checkpoint refers to, or says why it cannot be in use.
    pub(super) fn recover(&mut self, slot: Slot) -> Result<(), &'static str> {
        if slot.is_empty() {
            return Ok(());
        }
        let number = run_of(slot);
        let run = self.runs.get(number as usize).copied().unwrap_or_default();
        if slot.end() > number * RUN_BYTES + u64::from(run.size) {
            return Err("a slot is in use, but its file is missing or too short");
        }
        let is_taken =
            slot.is_whole() && self.whole.get(&number).is_some_and(|bits| bits & bit_of(slot) != 0);
        if is_taken || run.live + slot.len() as u32 > run.size {
            return Err("a slot is in use twice");
        }
        self.add(slot);
        Ok(())
    }

    /// Ends recovery. Empty runs may have been punched before the restart, so they count as holes.
    pub(super) fn finish_recovery(&mut self) {
        self.free.clear();
        self.unswept = 0..self.runs.len() as u64;
        self.unswept.clone().for_each(|number| self.offer(number));
        self.holes = std::mem::take(&mut self.free);
        self.since_checkpoint = Changes::default();
    }

    /// Counts a new slot.
    pub(super) fn add(&mut self, slot: Slot) {
        let run = &mut self.runs[run_of(slot) as usize];
        run.live += slot.len() as u32;
        run.current += slot.len() as u32;
        if slot.is_whole() {
            *self.whole.entry(run_of(slot)).or_default() |= bit_of(slot);
        }
        self.live_bytes += slot.len() as u64;
        self.live_slots += 1;
        self.since_checkpoint.added += slot.len() as u64;
    }

    fn run_with_free_slot(&self) -> Option<u64> {
        self.with_free_slots.iter().copied().find(|number| !self.victims.contains(number))
    }

    pub(super) fn whole_runs(&self) -> u64 {
        self.whole.len() as u64
    }

    /// Whether another whole slot would leave no more than `runs` runs of them.
    pub(super) fn fits_whole_slot(&self, runs: u64) -> bool {
        self.whole_runs() < runs || self.whole_runs() == runs && self.run_with_free_slot().is_some()
    }

    pub(super) fn take_whole_slot(&mut self) -> Option<Slot> {
        let number = self.run_with_free_slot().or_else(|| self.free.pop_first())?;
        self.with_free_slots.remove(&number);
        let position = self.whole.get(&number).map_or(0, |bits| bits.trailing_ones());
        let slot = Slot(number * SLOTS_PER_RUN + u64::from(position));
        self.add(slot);
        self.offer(number);
        Some(slot)
    }

    /// Takes a free run for packed slots.
    pub(super) fn open_run(&mut self) -> Option<u64> {
        let number = self.free.pop_first()?;
        self.open.insert(number);
        Some(number)
    }

    /// Ends appending to a run, after all its slots were written.
    pub(super) fn close_run(&mut self, number: u64) {
        self.open.remove(&number);
        self.offer(number);
    }

    /// Marks current slots as superseded.
    pub(super) fn supersede(&mut self, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots.into_iter().filter(|slot| !slot.is_empty()) {
            subtract(&mut self.runs[run_of(slot) as usize].current, slot);
            self.await_checkpoint([slot]);
        }
    }

    /// Supersedes slots that nothing replaces. Their space is returned sooner, because a user expects it.
    pub(super) fn delete(&mut self, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots.into_iter().filter(|slot| !slot.is_empty()) {
            let run = &mut self.runs[run_of(slot) as usize];
            run.deleted = run.deleted.saturating_add(slot.len() as u32);
            self.since_checkpoint.deleted += slot.len() as u64;
            self.supersede([slot]);
        }
    }

    /// Queues superseded slots for the next checkpoint.
    pub(super) fn await_checkpoint(&mut self, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots {
            self.since_checkpoint.superseded += slot.len() as u64;
            self.superseded.push(slot);
        }
    }

    /// Takes the superseded slots, which the checkpoint being written no longer refers to.
    pub(super) fn take_superseded(&mut self) -> Vec<Slot> {
        self.since_checkpoint = Changes::default();
        std::mem::take(&mut self.superseded)
    }

    /// Frees superseded slots that no checkpoint and no reader needs.
    pub(super) fn reclaim(&mut self, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots {
            let number = run_of(slot);
            subtract(&mut self.runs[number as usize].live, slot);
            if let Some(bits) = self.whole.get_mut(&number) {
                *bits &= !bit_of(slot);
            }
            self.live_bytes -= slot.len() as u64;
            self.live_slots -= 1;
            self.offer(number);
        }
    }

    /// Frees new slots to which the page map never referred.
    pub(super) fn release(&mut self, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots.into_iter().filter(|slot| !slot.is_empty()) {
            subtract(&mut self.runs[run_of(slot) as usize].current, slot);
            self.reclaim([slot]);
        }
    }

    /// Whether the superseded slots take so much disk space, or so much memory to list, that a checkpoint
    /// should free them. The limits grow with the store, as the size of a checkpoint does.
    pub(super) fn wants_checkpoint(&self, is_tight: bool) -> bool {
        let held = self.held_bytes();
        let share = if is_tight { 0 } else { (held / 4).min((held / 1024).max(512 << 20)) };
        self.since_checkpoint.superseded > share.max(2 * RUN_BYTES)
            || self.superseded.len() > self.runs.len().max(1 << 18)
    }

    /// Returns the bytes that have disk space.
    pub(super) fn held_bytes(&self) -> u64 {
        self.file_bytes - self.holes.len() as u64 * RUN_BYTES
    }

    pub(super) fn live_bytes(&self) -> u64 {
        self.live_bytes
    }

    pub(super) fn live_slots(&self) -> u64 {
        self.live_slots
    }

    pub(super) fn free_runs(&self) -> u64 {
        self.free.len() as u64
    }

    pub(super) fn has_current_slots(&self, number: u64) -> bool {
        self.runs[number as usize].current > 0
    }

    pub(super) fn first_hole(&self) -> Option<u64> {
        self.holes.first().copied()
    }

    /// Records that a hole has disk space again.
    pub(super) fn fill_hole(&mut self, number: u64) {
        if self.holes.remove(&number) {
            self.free.insert(number);
        }
    }

    /// Turns up to `limit` adjacent free runs into holes, which the caller must punch.
    pub(super) fn make_holes(&mut self, limit: u64) -> Option<Range<u64>> {
        let runs = adjacent_up_to(&self.free, *self.free.last().filter(|_| limit > 0)?, limit);
        for number in runs.clone() {
            self.free.remove(&number);
            self.holes.insert(number);
        }
        Some(runs)
    }

    /// Returns the next holes that may not have been punched before the restart.
    pub(super) fn next_unswept(&mut self) -> Option<Range<u64>> {
        let last = *self.holes.range(std::mem::take(&mut self.unswept)).next_back()?;
        let runs = adjacent_up_to(&self.holes, last, RUNS_PER_GROUP);
        self.unswept = 0..runs.start;
        Some(runs)
    }

    /// Chooses the runs to compact, emptiest first, until `budget` bytes would be moved.
    pub(super) fn choose_victims(
        &self,
        effort: Effort,
        budget: u64,
        skipped: &BTreeSet<u64>,
    ) -> BTreeSet<u64> {
        let (mut candidates, mut gain) = (Vec::new(), 0);
        let unused_min = RUN_BYTES / if effort == Effort::Thorough { SLACK_SHARE } else { 2 };
        for (number, run) in (0u64..).zip(&self.runs).filter(|(_, run)| run.current > 0) {
            let (unused, is_whole) = (u64::from(run.size - run.current), self.whole.contains_key(&number));
            let qualifies = u64::from(run.deleted) >= RUN_BYTES / SLACK_SHARE
                || if is_whole { effort >= Effort::Compress } else { unused >= unused_min };
            if qualifies && !self.open.contains(&number) && !skipped.contains(&number) {
                candidates.push((run.current, number));
                gain += if is_whole { RUN_BYTES } else { unused };
            }
        }
        // A pass reads the whole page map, about 8 bytes for each slot, so it must free at least as much.
        if gain < (8 * self.live_slots).max(RUN_BYTES) {
            return BTreeSet::new();
        }
        candidates.sort_unstable();
        let (mut victims, mut moved) = (BTreeSet::new(), 0);
        for (current, number) in candidates {
            moved += u64::from(current);
            if moved > budget.max(RUN_BYTES) {
                break;
            }
            victims.insert(number);
        }
        victims
    }
}

/// Returns up to `limit` adjacent members of `runs` that end with `last` and lie in one group.
fn adjacent_up_to(runs: &BTreeSet<u64>, last: u64, limit: u64) -> Range<u64> {
    let mut first = last;
    while last + 1 - first < limit && !first.is_multiple_of(RUNS_PER_GROUP) && runs.contains(&(first - 1)) {
        first -= 1;
    }
    first..last + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fills a run with 32 packed slots.
    fn fill(space: &mut Allocator) -> Vec<Slot> {
        let (run, len) = (space.open_run().expect("a free run"), RUN_BYTES / 32);
        let slots: Vec<Slot> = (0..32).flat_map(|n| Slot::packed(run * RUN_BYTES + n * len, len)).collect();
        slots.iter().for_each(|slot| space.add(*slot));
        space.close_run(run);
        slots
    }

    #[test]
    fn a_packed_run_is_reused_only_when_its_last_slot_is_reclaimed() {
        let mut space = Allocator::default();
        space.add_space(0..RUN_BYTES);
        let slots = fill(&mut space);
        space.supersede(slots);
        let mut superseded = space.take_superseded();
        let last = superseded.pop();
        space.reclaim(superseded);
        assert_eq!((space.open_run(), space.take_whole_slot(), space.make_holes(1)), (None, None, None));
        space.reclaim(last);
        assert_eq!((space.make_holes(9), space.held_bytes()), (Some(0..1), 0));
    }

    #[test]
    fn deleted_space_is_compacted_sooner_than_rewritten_space() {
        let mut space = Allocator::default();
        space.add_space(0..4 * RUN_BYTES);
        let [rewritten, deleted, sparse, _full] = [(); 4].map(|()| fill(&mut space));
        space.supersede(rewritten.into_iter().take(8));
        space.delete(deleted.into_iter().take(8));
        space.supersede(sparse.into_iter().take(30));
        let victims = |effort, budget| Vec::from_iter(space.choose_victims(effort, budget, &BTreeSet::new()));
        assert_eq!(victims(Effort::Cheap, u64::MAX), [1, 2]);
        assert_eq!(victims(Effort::Thorough, u64::MAX), [0, 1, 2]);
        assert_eq!(victims(Effort::Thorough, RUN_BYTES), [0, 2]);
    }

    #[test]
    fn recovery_finds_the_holes_of_a_large_file_that_ends_inside_a_run() {
        let (mut space, end) = (Allocator::default(), 64u64 << 30);
        space.add_space(0..end + 8192);
        let last = Slot(end / 8192);
        assert_eq!(space.recover(last), Ok(()));
        assert!(space.recover(last).is_err() && space.recover(Slot(last.0 + 1)).is_err());
        space.finish_recovery();
        assert_eq!((space.held_bytes(), space.take_whole_slot()), (8192, None));
        assert_eq!(std::iter::from_fn(|| space.next_unswept()).count(), 1024);
        space.add_space(end + 8192..end + RUN_BYTES);
        assert_eq!(space.take_whole_slot(), Some(Slot(last.0 + 1)));
    }
}
