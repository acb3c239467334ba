//! All reads from the disk of node 0 fail, and page requests reach only that node. It must report the pages as damaged instead of
//! returning wrong contents. Detects the mutant `serve-unchecked`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "unreadable-pages",
    shows: "a copy whose pages cannot be read serves none of them",
    catches: &[Mutant::ServeUnchecked],
    profile: |profile| {
        profile.log_budget_files = 2;
        profile.pending_records_max = 100;
        profile.log_cache_bytes = 0;
        profile.pages_per_pg = 8;
    },
    steps: || {
        vec![
            Step::new(
                "disk reads fail on node 0, and page requests reach no other node",
                |w| w.acked_count() > 300 && w.page_images(0) > 0,
                |w| {
                    w.fail_reads(0);
                    w.lose_requests(Some(|node, request| {
                        node > 0 && matches!(request, Request::ReadPage { .. } | Request::ReadPages { .. })
                    }));
                    w.remember_now();
                },
            ),
            Step::new(
                "page requests reach the other nodes again",
                |w| w.since_remembered() > 2 * SECOND,
                |w| w.lose_requests(None),
            ),
        ]
    },
};
