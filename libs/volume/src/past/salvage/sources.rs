//! What is left of one protection group, and how far it reaches. This module does no I/O.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, PgId, TruncationRange};

/// A copy that still answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Survivor {
    pub(super) node: NodeId,
    /// The copy has the group's live log in `(log_start, end]`.
    pub(super) log_start: Lsn,
    pub(super) end: Lsn,
    /// The LSN as of which it serves all pages, if it does.
    pub(super) pages_at: Option<Lsn>,
    /// Whether it is known to have missed log or an opening.
    pub(super) has_lagged: bool,
}

impl Survivor {
    /// Describes a copy, without the log that the volume's later `openings` have voided.
    pub(super) fn new(node: NodeId, state: &SegmentState, openings: &[TruncationRange]) -> Survivor {
        let known = state.truncations.last().map(|range| range.epoch);
        let missed = || openings.iter().filter(|range| Some(range.epoch) > known);
        Survivor {
            node,
            log_start: state.log_start,
            end: missed().map(|range| range.from).fold(state.scl, Lsn::min),
            pages_at: None,
            has_lagged: state.highest > state.scl || missed().next().is_some(),
        }
    }
}

/// The pages to which the survivors' later log is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Base {
    Copy {
        node: NodeId,
        at: Lsn,
    },
    /// The archive, which has the pages as of every point up to `to`.
    Archive {
        to: Lsn,
    },
    /// No pages, as before the group's first record.
    Empty,
}

impl Base {
    pub(super) fn lsn(self) -> Lsn {
        match self {
            Base::Copy { at: lsn, .. } | Base::Archive { to: lsn } => lsn,
            Base::Empty => Lsn::ZERO,
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct GroupSources {
    pub(super) pg: PgId,
    pub(super) survivors: Vec<Survivor>,
    /// The exclusive start and the end of the archive's unbroken log, if its pages can be restored.
    pub(super) archived: Option<[Lsn; 2]>,
    /// Whether the survivors are a read quorum, or the group never had a copy.
    pub(super) has_quorum: bool,
}

impl GroupSources {
    /// Iterates over the survivors that have the log directly after `lsn`.
    pub(super) fn with_log_after(&self, lsn: Lsn) -> impl Iterator<Item = &Survivor> {
        self.survivors.iter().filter(move |copy| copy.log_start <= lsn && lsn < copy.end)
    }

    /// Returns how far the survivors' log continues a base.
    pub(super) fn reach(&self, base: Base) -> Lsn {
        let mut reached = base.lsn();
        while let Some(end) = self.with_log_after(reached).map(|copy| copy.end).max() {
            reached = end;
        }
        reached
    }

    /// Returns the bases, beginning with the cheapest to read.
    pub(super) fn bases(&self) -> Vec<Base> {
        let of_copy = |copy: &Survivor| Some(Base::Copy { node: copy.node, at: copy.pages_at? });
        let mut bases: Vec<Base> = self.survivors.iter().filter_map(of_copy).collect();
        bases.sort_by_key(|base| std::cmp::Reverse(base.lsn()));
        bases.extend(self.archived.filter(|[_, to]| *to > Lsn::ZERO).map(|[_, to]| Base::Archive { to }));
        bases.push(Base::Empty);
        bases
    }

    /// Returns the LSN up to which the group can be rebuilt.
    pub(super) fn end(&self) -> Lsn {
        self.bases().into_iter().map(|base| self.reach(base)).max().unwrap_or(Lsn::ZERO)
    }

    /// Returns the LSN after which every record up to [`GroupSources::end`] can still be read.
    pub(super) fn log_start(&self) -> Lsn {
        let spans = || self.survivors.iter().map(|copy| [copy.log_start, copy.end]).chain(self.archived);
        let mut start = self.end();
        while let Some([from, _]) = spans().find(|[from, to]| *from < start && start <= *to) {
            start = from;
        }
        start
    }

    fn has_unusable_log(&self) -> bool {
        self.survivors.iter().any(|copy| copy.end > self.end())
    }

    /// Returns the LSN up to which the group certainly lacks no record. The whole volume is archived up to
    /// `archived`, and was durable up to `durable`.
    pub(super) fn complete_to(&self, archived: Lsn, durable: Lsn) -> Lsn {
        let by_quorum = (self.has_quorum && !self.has_unusable_log()).then_some(durable);
        by_quorum.into_iter().chain(self.archived.map(|_| archived)).fold(self.end(), Lsn::max)
    }

    /// Whether nothing suggests that the group was written after its end.
    pub(super) fn seems_idle(&self) -> bool {
        !self.has_unusable_log()
            && self.survivors.iter().any(|copy| !copy.has_lagged && copy.end == self.end())
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::wire::Epochs;
    use sextant_redo::{SegmentId, VolumeEpoch, VolumeId};

    use super::*;

    fn copy(log_start: u64, end: u64, pages_at: Option<u64>) -> Survivor {
        let (log_start, end, pages_at) = (Lsn(log_start), Lsn(end), pages_at.map(Lsn));
        Survivor { node: NodeId(1), log_start, end, pages_at, has_lagged: false }
    }

    fn group(survivors: &[Survivor], archived_to: Option<u64>) -> GroupSources {
        let archived = archived_to.map(|to| [Lsn::ZERO, Lsn(to)]);
        GroupSources { pg: PgId(0), survivors: survivors.to_vec(), archived, has_quorum: false }
    }

    #[test]
    fn a_tail_counts_only_where_its_log_continues_pages() {
        let (full, tail) = (copy(20, 50, Some(40)), copy(50, 90, None));
        let span = |group: GroupSources| (group.log_start().0, group.end().0, group.seems_idle());
        assert_eq!(span(group(&[full, tail], None)), (20, 90, true));
        assert_eq!(span(group(&[tail], Some(50))), (0, 90, true));
        assert_eq!(span(group(&[tail], Some(49))), (0, 49, false));
        assert_eq!(span(group(&[tail], None)), (0, 0, false));
    }

    #[test]
    fn only_the_archive_or_a_quorum_proves_that_a_group_was_idle() {
        let (idle, complete) =
            ([copy(0, 10, Some(10))], |group: GroupSources| group.complete_to(Lsn(70), Lsn(90)));
        assert_eq!(complete(group(&idle, None)), Lsn(10));
        assert_eq!(complete(group(&[], Some(10))), Lsn(70));
        assert_eq!(complete(GroupSources { has_quorum: true, ..group(&idle, None) }), Lsn(90));
    }

    #[test]
    fn log_that_a_missed_opening_has_voided_does_not_count() {
        let range =
            |epoch, from, to| TruncationRange { epoch: VolumeEpoch(epoch), from: Lsn(from), to: Lsn(to) };
        let openings = [range(1, 0, 10), range(2, 40, 100)];
        let state = SegmentState {
            segment: SegmentId { volume: VolumeId(1), pg: PgId(0) },
            epochs: Epochs::default(),
            scl: Lsn(50),
            highest: Lsn(50),
            vdl: Lsn(30),
            log_start: Lsn::ZERO,
            truncations: openings[..1].to_vec(),
        };
        assert_eq!(Survivor::new(NodeId(1), &state, &openings[..1]), copy(0, 50, None));
        assert_eq!(
            Survivor::new(NodeId(1), &state, &openings),
            Survivor { has_lagged: true, ..copy(0, 40, None) }
        );
    }
}
