//! All page images on node 0 are corrupted, and no client reads from that node. Scrubbing must find them and replace them with its
//! peers' images. Detects the mutant `scrub-sees-nothing`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "rotten-pages",
    shows: "scrubbing finds corrupt page images and replaces them with images from a peer",
    catches: &[Mutant::ScrubBlind],
    profile: |profile| {
        profile.log_budget_files = 2;
        profile.pending_records_max = 100;
        profile.pages_per_pg = 8;
    },
    steps: || {
        vec![
            Step::new("the workload stops", |w| w.acked_count() > 300, |w| w.stop_work()),
            Step::new(
                "a bit flips in every page image of node 0",
                |w| w.is_idle() && w.page_images(0) > 0,
                |w| {
                    w.lose_requests(Some(|node, request| {
                        node == 0 && matches!(request, Request::ReadPage { .. } | Request::ReadPages { .. })
                    }));
                    w.rot_pages(0);
                    assert!(!w.has_good_pages(0), "the corruption has missed the images in use");
                    w.remember_now();
                },
            ),
            Step::new(
                "node 0 has good pages again",
                |w| w.since_remembered() > 5 * SECOND && w.has_good_pages(0),
                |w| w.lose_requests(None),
            ),
        ]
    },
};
