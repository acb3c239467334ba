//! A writer is paused with batches in flight to every copy, and another writer opens the volume and commits. The first writer then
//! resumes, and only its batches get through. Every copy must reject them. Detects the mutant `no-epoch-check`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "late-zombie",
    shows: "batches of a writer that was replaced while it was paused are refused by every copy",
    catches: &[Mutant::NoEpochCheck],
    profile: |profile| profile.commit_gap = 2 * MS,
    steps: || {
        vec![
            Step::new(
                "the writer is paused, and a second writer starts",
                |w| w.acked_count() > 50,
                |w| {
                    w.pause_writer(3 * SECOND);
                    w.start_other_writer();
                    w.remember_now();
                    w.remember_acked();
                },
            ),
            Step::new(
                "the second writer has committed",
                |w| w.openings() == 2 && w.acked_since() > 20,
                |w| {
                    w.cut_meta_off();
                    w.lose_requests(Some(|_, request| !matches!(request, Request::Append(_))));
                },
            ),
            Step::new(
                "the first writer has resumed",
                |w| w.since_remembered() > 3 * SECOND + 50 * MS,
                |w| {
                    w.lose_requests(None);
                    w.remember_acked();
                },
            ),
            Step::new("the second writer keeps committing", |w| w.acked_since() > 50, |_| ()),
        ]
    },
};
