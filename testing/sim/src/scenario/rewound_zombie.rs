//! A volume is rewound while its writer is partitioned from the metadata service and keeps writing. None of those writes may
//! appear in the rewound volume. The rewind is then undone while that writer still runs: the old volume must have all of its
//! acknowledged commits, and must fence it.

use super::{Scenario, Step};
use crate::schedule::MS;
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "rewound-zombie",
    shows: "a writer that is unaware of a rewind changes nothing in the new volume, and loses nothing in the old one",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.commit_gap = 15 * MS;
        profile.calendar = 10;
    },
    steps: || {
        vec![
            Step::new(
                "the writer is cut off from the metadata service, and the volume rewound",
                |w| w.acked_count() > 80,
                |w| {
                    w.cut_writer_from_meta(true);
                    w.request_branch(BranchRequest::Rewind(BranchPoint::Past(50)));
                },
            ),
            Step::new(
                "both volumes were written; the rewind is undone",
                |w| w.branch_is_done() && w.acked_by_newest() > 50 && w.has_zombie(),
                |w| w.undo_rewind(),
            ),
            Step::new(
                "the original volume has a new writer; the rewind is redone",
                |w| w.openings() == 3 && w.acked_by_newest() > 20,
                |w| {
                    w.cut_writer_from_meta(false);
                    w.undo_rewind();
                },
            ),
            Step::new(
                "the rewound volume keeps committing",
                |w| w.openings() == 4 && w.acked_by_newest() > 20,
                |_| (),
            ),
        ]
    },
};
