//! Detects the dangerous structure `T1 -> T2 -> T3` in which T3 commits first, and chooses the transaction to abort.
//!
//! Following Ports and Grittner, section 3, nothing is aborted unless T3 has committed (or prepared) before T1 and T2. If T1 is
//! read-only, T3 must also have committed before T1 took its snapshot. The victim follows section 5.4: none until T3 has
//! committed; then T2 if it can still be aborted, so that its retry does not conflict with T3 again; otherwise T1.

use super::entry::{Entry, Phase};
use super::{SerializationFailure, Ssi, Sxact};

impl Ssi {
    /// Records an rw-conflict from `reader` to `writer`, one of which is `me`. Fails instead if the edge completes a dangerous
    /// structure in which `me` must give way. The failed read or write has no effect, so `me` may go on from a savepoint.
    pub(super) fn conflict(
        &mut self,
        reader: Sxact,
        writer: Sxact,
        me: Sxact,
    ) -> Result<(), SerializationFailure> {
        let (Some(r), Some(w)) = (self.txns.get(&reader), self.txns.get(&writer)) else { return Ok(()) };
        // An edge to or from the summary entry is always rechecked. That entry stands for many old transactions, so the edge may
        // concern a different one this time.
        if r.conflicts_out.contains(&writer) && ![reader, writer].contains(&Sxact::SUMMARY) {
            return Ok(());
        }
        if self.writer_is_pivot(r, w) || self.reader_is_pivot(r, w) {
            if writer == me || w.prepared().is_some() {
                return Err(SerializationFailure);
            }
            self.doom(writer);
        }
        self.link(reader, writer);
        Ok(())
    }

    pub(super) fn link(&mut self, reader: Sxact, writer: Sxact) {
        if let Some(entry) = self.txns.get_mut(&reader) {
            entry.conflicts_out.insert(writer);
        }
        if let Some(entry) = self.txns.get_mut(&writer) {
            entry.conflicts_in.insert(reader);
        }
    }

    pub(super) fn doom(&mut self, victim: Sxact) {
        if let Some(entry) = self.txns.get_mut(&victim) {
            entry.phase = Phase::Doomed;
        }
    }

    /// Whether the new edge completes the dangerous structure `reader -> writer -> T3`.
    fn writer_is_pivot(&self, reader: &Entry, writer: &Entry) -> bool {
        let first = |order: u64| order <= reader.committed() && order <= writer.committed();
        // If the SSI state of T3 was discarded, the check for a read-only reader is unnecessary: such a T3
        // committed before every running reader took its snapshot.
        writer.earliest_discarded_conflict.is_some_and(first)
            || writer.conflicts_out.iter().filter_map(|id| self.txns.get(id)).any(|t3| {
                t3.prepared().is_some_and(first) && (!reader.read_only || t3.may_be_seen_at(reader.snapshot))
            })
    }

    /// Whether the new edge completes the dangerous structure `T1 -> reader -> writer`.
    fn reader_is_pivot(&self, reader: &Entry, writer: &Entry) -> bool {
        let Some(order) = writer.prepared() else { return false };
        let in_danger = |t1: &Entry| {
            !t1.is_doomed()
                && t1.committed() >= order
                && (!t1.read_only || writer.may_be_seen_at(t1.snapshot))
        };
        !reader.read_only && reader.conflicts_in.iter().filter_map(|id| self.txns.get(id)).any(in_danger)
    }

    /// Marks the pivot (T2) for abort in every dangerous structure in which `me`, which is about to commit, is T3. If a pivot has
    /// already passed its pre-commit check, `me` fails instead.
    pub(super) fn refuse_pivots(&mut self, me: Sxact) -> Result<(), SerializationFailure> {
        let Some(entry) = self.txns.get(&me) else { return Ok(()) };
        let mut pivots = Vec::new();
        for near in &entry.conflicts_in {
            let Some(t2) = self.txns.get(near) else { continue };
            if t2.is_committed() || t2.is_doomed() {
                continue;
            }
            let in_danger = |id: &Sxact| {
                // A read-only T1 cannot complete a dangerous structure here, because it took its snapshot
                // before this commit.
                let may = |t1: &Entry| !t1.is_committed() && !t1.read_only && !t1.is_doomed();
                *id == me || self.txns.get(id).is_some_and(may)
            };
            if t2.conflicts_in.iter().any(in_danger) {
                if t2.prepared().is_some() {
                    self.doom(me);
                    return Err(SerializationFailure);
                }
                pivots.push(*near);
            }
        }
        pivots.into_iter().for_each(|pivot| self.doom(pivot));
        Ok(())
    }
}
