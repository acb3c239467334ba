//! The writer retains only its newest round, so its replicas miss log again and again. They fetch it from
//! storage and keep their caches. The log includes deallocations of pages that the writer has not cached.

use super::{Scenario, Step};
use crate::schedule::MS;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "missed-log",
    shows: "a replica fetches from storage the log that the writer no longer has",
    catches: &[],
    profile: |profile| {
        profile.replicas = 2;
        profile.replicas_die = false;
        profile.commit_gap = 2 * MS;
    },
    steps: || {
        vec![
            Step::new("the feed shrinks", |w| w.acked_count() > 100, |w| w.limit_feed(0)),
            Step::new(
                "the replicas have fetched log, and pages were deallocated",
                |w| w.times_reached("missed log fetched") >= 5 && w.times_reached("page deallocated") > 0,
                |w| w.limit_feed(usize::MAX),
            ),
            Step::new("the replicas have kept their caches", |w| w.kept_their_caches(), |_| ()),
        ]
    },
};
