//! Discards and summarizes the SSI state of committed transactions.
//!
//! A committed transaction matters while any transaction that overlapped it is still running. If a long transaction causes too
//! many to be retained, the oldest are merged into one summary entry. A conflict with the summary is treated as the worst case
//! among them.

use sextant_redo::Lsn;

use super::entry::{Entry, Phase};
use super::ranges::KeyRange;
use super::{Ssi, Sxact};

impl Ssi {
    /// Discards the transactions that finished before every current and future snapshot, and summarizes the oldest if too many
    /// remain.
    pub(super) fn forget(&mut self) {
        let horizon = self.running.first().map_or(self.newest, |(snapshot, _)| *snapshot);
        while let Some((last, id)) = self.kept.first().copied()
            && last <= horizon
        {
            self.kept.remove(&(last, id));
            self.drop_entry(id);
        }
        if self.txns.get(&Sxact::SUMMARY).is_some_and(|summary| summary.is_over_at(horizon)) {
            self.drop_entry(Sxact::SUMMARY);
            self.summed_ids = Default::default();
        }
        while self.kept.len() > self.limits.kept
            && let Some((_, oldest)) = self.kept.pop_first()
        {
            self.sum_up(oldest);
        }
    }

    /// Removes a transaction and its edges. Transactions with an outgoing conflict to it retain its prepare order.
    pub(super) fn drop_entry(&mut self, id: Sxact) -> Option<Entry> {
        let entry = self.txns.remove(&id)?;
        self.ranges -= entry.reads.values().map(|set| set.len()).sum::<usize>();
        for (group, _) in &entry.ids {
            self.ids.remove(&(*group, id));
        }
        for other in &entry.conflicts_out {
            if let Some(other) = self.txns.get_mut(other) {
                other.conflicts_in.remove(&id);
            }
        }
        for other in &entry.conflicts_in {
            let Some(other) = self.txns.get_mut(other) else { continue };
            other.conflicts_out.remove(&id);
            if let Some(order) = entry.prepared() {
                other.note_missed_before(order);
            }
        }
        Some(entry)
    }

    fn sum_up(&mut self, id: Sxact) {
        let Some(one) = self.txns.get_mut(&id) else { return };
        let (missed, missed_by) =
            (std::mem::take(&mut one.conflicts_out), std::mem::take(&mut one.conflicts_in));
        for other in missed.iter().chain(&missed_by) {
            if let Some(other) = self.txns.get_mut(other) {
                other.conflicts_out.remove(&id);
                other.conflicts_in.remove(&id);
            }
        }
        let Some(one) = self.drop_entry(id) else { return };
        let Phase::Committed { prepared, order, first, last } = one.phase else { return };
        let summary = self.txns.entry(Sxact::SUMMARY).or_insert_with(|| {
            let nothing =
                Phase::Committed { prepared: u64::MAX, order: 0, first: Lsn(u64::MAX), last: Lsn::ZERO };
            Entry::new(Lsn::ZERO, true, nothing)
        });
        if let Phase::Committed { prepared: p, order: o, first: f, last: l } = &mut summary.phase {
            (*p, *o, *l) = (prepared.min(*p), order.max(*o), last.max(*l));
            if !one.read_only {
                *f = first.min(*f);
            }
        }
        let first_prepare = summary.prepared().unwrap_or(prepared);
        summary.snapshot = summary.snapshot.max(one.snapshot);
        summary.read_only &= one.read_only;
        if let Some(order) = one.earliest_discarded_conflict {
            summary.note_missed_before(order);
        }
        // An edge between summarized transactions can no longer be represented, so record it as a discarded conflict.
        if missed.contains(&Sxact::SUMMARY) || missed_by.contains(&Sxact::SUMMARY) {
            summary.note_missed_before(first_prepare);
        }
        for (relation, set) in &one.reads {
            summary.reads.entry(*relation).or_default().add_all(set, &mut self.ranges, self.limits);
        }
        for (group, mask) in one.ids {
            for written in (0..64).filter(|n| mask & 1 << n != 0).map(|n| group * 64 + n) {
                self.summed_ids.insert(&KeyRange::numbers(written..written + 1));
            }
        }
        if self.summed_ids.len() > self.limits.ranges_of_relation {
            self.summed_ids.coarsen();
        }
        for other in missed.into_iter().filter(|other| *other != Sxact::SUMMARY) {
            self.link(Sxact::SUMMARY, other);
        }
        for other in missed_by.into_iter().filter(|other| *other != Sxact::SUMMARY) {
            self.link(other, Sxact::SUMMARY);
        }
    }
}
