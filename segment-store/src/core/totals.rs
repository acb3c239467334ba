//! Totals over all segments of a node, maintained incrementally so that the cost of an append does not grow with the number of
//! segments.

use std::collections::BTreeMap;

use sextant_redo::{SegmentId, VolumeId};

use super::SegmentSlot;

type Slots = BTreeMap<SegmentId, SegmentSlot>;

/// Counts of the records, batches and page map blocks tracked in memory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) pending_records: usize,
    pub(super) batches: usize,
    pub(super) cached_blocks: usize,
    pub(super) dirty_blocks: usize,
}

impl Counts {
    fn of(slot: &SegmentSlot) -> Counts {
        Counts {
            pending_records: slot.pages.pending_record_count(),
            batches: slot.segment.chain().batch_count(),
            cached_blocks: slot.pages.map().cached_block_count(),
            dirty_blocks: slot.pages.map().dirty_block_count(),
        }
    }

    fn combine(self, other: Counts, by: fn(usize, usize) -> usize) -> Counts {
        Counts {
            pending_records: by(self.pending_records, other.pending_records),
            batches: by(self.batches, other.batches),
            cached_blocks: by(self.cached_blocks, other.cached_blocks),
            dirty_blocks: by(self.dirty_blocks, other.dirty_blocks),
        }
    }
}

/// Running totals over all segments. The segment that is currently being modified is left out of `others`, and its counts are
/// added whenever the totals are read.
#[derive(Debug, Clone, Default)]
pub(super) struct Totals {
    others: Counts,
    /// The pending records in `others`, for each volume that has some.
    by_volume: BTreeMap<VolumeId, usize>,
    changing: Option<SegmentId>,
}

fn add_pending(by_volume: &mut BTreeMap<VolumeId, usize>, id: SegmentId, slots: &Slots) {
    let records = slots.get(&id).map_or(0, |slot| slot.pages.pending_record_count());
    if records > 0 {
        *by_volume.entry(id.volume).or_default() += records;
    }
}

impl Totals {
    /// Computes the totals over all segments.
    pub(super) fn of(slots: &Slots) -> Totals {
        let add = |sum: Counts, slot| sum.combine(Counts::of(slot), usize::saturating_add);
        let mut by_volume = BTreeMap::new();
        slots.keys().for_each(|id| add_pending(&mut by_volume, *id, slots));
        Totals { others: slots.values().fold(Counts::default(), add), by_volume, changing: None }
    }

    /// Must be called before a segment is changed, added or removed.
    pub(super) fn will_change(&mut self, id: SegmentId, slots: &Slots) {
        if self.changing != Some(id) {
            let its = slots.get(&id).map(Counts::of).unwrap_or_default();
            self.others = self.get(slots).combine(its, usize::saturating_sub);
            if let Some(before) = self.changing.replace(id) {
                add_pending(&mut self.by_volume, before, slots);
            }
            match self.by_volume.get_mut(&id.volume) {
                Some(records) if *records > its.pending_records => *records -= its.pending_records,
                _ => {
                    self.by_volume.remove(&id.volume);
                }
            }
        }
    }

    pub(super) fn pending_by_volume(&self, slots: &Slots) -> BTreeMap<VolumeId, usize> {
        let mut all = self.by_volume.clone();
        self.changing.into_iter().for_each(|id| add_pending(&mut all, id, slots));
        all
    }

    pub(super) fn get(&self, slots: &Slots) -> Counts {
        let changing = self.changing.and_then(|id| slots.get(&id)).map(Counts::of);
        self.others.combine(changing.unwrap_or_default(), usize::saturating_add)
    }
}
