//! Group 0 is archived while group 1, which is also written, has nothing in the archive yet. A clone requested meanwhile must
//! wait. Otherwise it would start at an archived LSN of group 0, with all-zero pages in group 1.

use sextant_redo::{BranchCopyMode, Lsn, PgId};

use super::{Scenario, Step};
use crate::schedule::{MS, SECOND};
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "late-group",
    shows: "a clone waits until every protection group is archived up to its branch point",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.commit_gap = 30 * MS;
        profile.calendar = 10;
    },
    steps: || {
        vec![
            Step::new("group 1 cannot be archived", |_| true, |w| w.set_group_away(Some(PgId(1)))),
            Step::new(
                "group 0 has archive runs; a clone is requested",
                |w| w.acked_count() > 20 && w.archived() > Lsn::ZERO,
                |w| {
                    w.request_branch(BranchRequest::Clone(BranchPoint::Now, BranchCopyMode::OnWrite));
                    w.remember_now();
                },
            ),
            Step::new(
                "group 1 can be archived",
                |w| w.since_remembered() > SECOND,
                |w| w.set_group_away(None),
            ),
            Step::new("the clone accepts writes", |w| w.branch_is_done() && w.acked_by_newest() > 10, |_| ()),
        ]
    },
};
