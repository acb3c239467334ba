//! The archive is unreachable for so long that the nodes run out of memory and free unarchived log.

use sextant_redo::{Lsn, SegmentLayout};

use super::lost_full_segments::small_log_with_tails;
use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "archive-gap",
    shows: "health reports times in the retention window that cannot be restored",
    catches: &[Mutant::HealthByReplies],
    profile: |profile| {
        small_log_with_tails(profile);
        (profile.segments, profile.archive) = (SegmentLayout::Full, true);
        (profile.pending_records_max, profile.mtr_pages, profile.commits_waiting) = (200, 1, 2);
        profile.scrub_seldom();
    },
    steps: || {
        vec![
            Step::new(
                "the archive becomes unreachable",
                |w| w.archived() > Lsn::ZERO && w.since_remembered() > SECOND,
                |w| w.set_archive_away(true),
            ),
            Step::new("the archive returns", |w| w.has_freed_unarchived_log(), |w| w.set_archive_away(false)),
        ]
    },
};
