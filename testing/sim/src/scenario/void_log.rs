//! A writer sends its replicas log that no storage node receives, and dies. The next writer recovers the volume without that log.
//! The replicas have all durable log and keep their caches, but must discard the rest. Detects the mutants
//! `replica-keeps-void-log` and `replica-told-early`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::MS;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "void-log",
    shows: "a replica drops log that a later recovery truncated, and keeps its cache",
    catches: &[Mutant::ReplicaKeepsVoidLog, Mutant::ReplicaToldEarly],
    profile: |profile| {
        profile.replicas = 2;
        // Do not kill replicas: the scenario's check cannot tell a restarted replica from one that kept its
        // cache.
        profile.replicas_die = false;
        profile.commit_gap = 2 * MS;
    },
    steps: || {
        vec![
            Step::new(
                "the writer keeps logging, but storage receives nothing",
                |w| w.acked_count() > 200,
                |w| {
                    w.lose_requests(Some(|_, request| matches!(request, Request::Append(_))));
                    w.remember_now();
                },
            ),
            Step::new(
                "the replicas have received that log; the writer dies",
                |w| w.since_remembered() > 100 * MS,
                |w| {
                    w.kill_writer();
                    w.lose_requests(None);
                    w.remember_acked();
                },
            ),
            Step::new(
                "the next writer commits, and the replicas keep their caches",
                |w| w.openings() == 2 && w.acked_since() > 100 && w.kept_their_caches(),
                |_| (),
            ),
        ]
    },
};
