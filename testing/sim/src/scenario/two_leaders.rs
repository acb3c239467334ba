//! The metadata group has a new leader that the old one has not noticed, and for a while requests reach both. Only the leader with
//! a quorum may respond, or a replaced writer would be told that it still holds the volume. Detects the mutant
//! `meta-without-quorum`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "two-leaders",
    shows: "a metadata leader that lost its quorum answers no request",
    catches: &[Mutant::MetaWithoutQuorum],
    profile: |_| (),
    steps: || {
        vec![
            Step::new(
                "the metadata leader is replaced and does not notice; the writer is paused",
                |w| w.acked_count() > 50,
                |w| {
                    w.depose_meta_leader(6 * SECOND);
                    w.pause_writer(3 * SECOND);
                    w.start_other_writer();
                    w.remember_acked();
                },
            ),
            Step::new("all writers ask the old leader", |w| w.openings() == 2, |w| w.all_ask_the_deposed()),
            Step::new("the second writer keeps committing", |w| w.acked_since() > 500, |_| ()),
        ]
    },
};
