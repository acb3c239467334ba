//! A follower replicates a volume that was opened three times. Reopening a volume makes its LSNs jump past the new truncation
//! range, and the follower starts before those jumps. Before the first jump, only one node receives the follower's log and the
//! follower's writer dies. The next recovery must truncate that log, and the same LSNs are logged again. The follower then
//! catches up, streams new log, and is promoted. Detects the mutant `follow-over-a-jump`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "other-region",
    shows: "a follower has its source's pages under the same LSNs, across LSN jumps and its own recoveries",
    catches: &[Mutant::FollowOverAJump],
    profile: |profile| {
        profile.archive = true;
        profile.commit_gap = 20 * MS;
        profile.calendar = 10;
        // Disable gossip, or the nodes would copy the log to each other.
        profile.peers_silent = true;
        profile.fault_time = 30 * SECOND;
    },
    steps: || {
        vec![
            Step::new("the writer dies", |w| w.acked_count() > 35, |w| w.kill_writer()),
            Step::new(
                "the second writer dies",
                |w| w.openings() == 2 && w.acked_by_newest() > 15,
                |w| w.kill_writer(),
            ),
            Step::new(
                "a follower volume starts from an early point",
                |w| w.openings() == 3 && w.acked_by_newest() > 15,
                |w| w.request_branch(BranchRequest::Follow(BranchPoint::Past(10))),
            ),
            Step::new(
                "the follower has all pages; log reaches only node 0",
                |w| w.leaps_followed() == Some(0),
                |w| {
                    w.lose_requests(Some(|node, request| node > 0 && matches!(request, Request::Append(_))));
                    w.remember_now();
                },
            ),
            Step::new(
                "the follower's writer dies",
                |w| w.since_remembered() > 3 * SECOND,
                |w| {
                    w.kill_writer();
                    w.lose_requests(None);
                },
            ),
            Step::new(
                "the follower has passed both LSN jumps and caught up; the archive becomes unavailable",
                |w| w.leaps_followed() == Some(2) && w.follows_closely(),
                |w| {
                    w.set_archive_away(true);
                    w.remember_now();
                },
            ),
            Step::new(
                "the follower has log from the source's writer and is promoted",
                |w| w.since_remembered() > SECOND && w.follows_closely(),
                |w| w.promote(),
            ),
            Step::new("the volume accepts commits", |w| w.is_promoted() && w.acked_by_newest() > 20, |_| ()),
        ]
    },
};
