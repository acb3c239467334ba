//! A writer is paused until another writer has committed. When it resumes, it can reach neither storage nor the metadata service,
//! so it cannot learn that it was replaced. Its lease has expired by its own clock, so it must not serve reads. Detects the mutant
//! `endless-lease`.

use sextant_redo::VolumeEpoch;
use sextant_redo::wire::{Append, Request};

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "stale-writer",
    shows: "a writer whose lease has ended serves no reads until storage confirms that its epoch is current",
    catches: &[Mutant::EndlessLease],
    profile: |profile| profile.commit_gap = 2 * MS,
    steps: || {
        vec![
            Step::new(
                "the writer, whose lease was renewed, is paused; a second writer starts",
                |w| w.acked_count() > 50 && w.since_remembered() > SECOND,
                |w| {
                    w.pause_writer(3 * SECOND);
                    w.start_other_writer();
                    w.remember_now();
                    w.remember_acked();
                },
            ),
            Step::new(
                "the second writer has committed; the first writer is partitioned",
                |w| w.openings() == 2 && w.acked_since() > 20,
                |w| {
                    w.cut_meta_off();
                    w.lose_requests(Some(|_, request| sender(request) == Some(VolumeEpoch(1))));
                },
            ),
            Step::new(
                "the first writer has run for half a second",
                |w| w.since_remembered() > 3 * SECOND + 500 * MS,
                |w| {
                    w.lose_requests(None);
                    w.end_meta_cut();
                    w.remember_acked();
                },
            ),
            Step::new("the second writer keeps committing", |w| w.acked_since() > 50, |_| ()),
        ]
    },
};

/// Returns the epoch of the writer that sent `request`.
pub(super) fn sender(request: &Request) -> Option<VolumeEpoch> {
    match request {
        Request::Append(Append { epochs, .. })
        | Request::ReadPage { epochs, .. }
        | Request::ReadPages { epochs, .. }
        | Request::OpenSegment { epochs, .. }
        | Request::Advance { epochs, .. } => Some(epochs.volume),
        _ => None,
    }
}
