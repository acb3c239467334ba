//! Storage nodes have memory for only a few pending records, and a reader sometimes holds an old read point, which prevents
//! writing page images. The nodes must then delay appends instead of using more memory, and resume when the reader finishes. The
//! writer must report the new minimum read point separately, because no batch that could carry it is accepted. Detects the mutants
//! `take-all-log` and `tell-nothing`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::MS;

/// A node's limit on pending records.
const ROOM: usize = 60;
/// The most pending records that a node may reach: its limit, plus at most one batch for each of two groups.
const BOUND: usize = 3 * ROOM;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "bounded-memory",
    shows: "a node that is out of memory delays appends until it can materialize pages",
    catches: &[Mutant::TakeAllLog, Mutant::TellNothing],
    profile: |profile| {
        profile.pending_records_max = ROOM;
        profile.snapshots = true;
        profile.commit_gap = MS;
        // This limit keeps batches small.
        profile.commits_waiting = 20;
    },
    steps: || {
        vec![
            Step::new("the nodes have been short of memory", |w| w.acked_count() > 800, |_| ()),
            Step::new(
                "the nodes never exceeded their pending record limit",
                |w| w.most_pending() <= BOUND,
                |_| (),
            ),
        ]
    },
};
