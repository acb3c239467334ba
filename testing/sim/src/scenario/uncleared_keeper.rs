//! Log reaches only the archiving node, which is asked to archive. That node loses power, and a recovery truncates the log. After
//! its restart the node receives requests from the new writer, but for a while not the truncation list. The truncated log must
//! never reach the archive. Detects the mutants `archive-above-vdl` and `past-from-uncleared-copy`.

use sextant_redo::VolumeEpoch;
use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

fn reaches_only<const KEEPER: usize>(node: usize, request: &Request) -> bool {
    node != KEEPER && matches!(request, Request::Append(_))
}

/// Request filters that let appends reach only one node, indexed by that node.
const LOG_FOR_ONE: [fn(usize, &Request) -> bool; 6] = [
    reaches_only::<0>,
    reaches_only::<1>,
    reaches_only::<2>,
    reaches_only::<3>,
    reaches_only::<4>,
    reaches_only::<5>,
];

pub(super) const SCENARIO: Scenario = Scenario {
    name: "uncleared-keeper",
    shows: "a node archives only durable log, even while it lacks the newest truncation list",
    catches: &[Mutant::ArchiveAboveVdl, Mutant::PastFromUnclearedCopy],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        // With this many pages, many are unchanged from one archive run to the next.
        profile.pages_per_pg = 24;
        profile.commit_gap = 50 * MS;
        // Disable gossip, or the nodes would send each other the log and the truncation ranges.
        profile.peers_silent = true;
    },
    steps: || {
        vec![
            Step::new(
                "log reaches only the archiving node",
                |w| w.acked_count() > 40 && w.keeper().is_some(),
                |w| {
                    w.lose_requests(w.keeper().map(|keeper| LOG_FOR_ONE[keeper]));
                    w.remember_now();
                },
            ),
            Step::new(
                "the node was asked to archive; it loses power, and the writer dies",
                |w| w.since_remembered() > 2 * SECOND && w.are_ahead(w.keeper().as_slice()),
                |w| {
                    w.power_off(w.keeper().as_slice());
                    w.kill_writer();
                    w.lose_requests(None);
                },
            ),
            Step::new(
                "the next writer has committed; the archiving node restarts but gets no truncation list",
                |w| w.openings() == 2 && w.acked_by_newest() > 0,
                |w| {
                    w.lose_requests(Some(|_, request| matches!(request, Request::Truncate { .. })));
                    w.stop_work();
                    w.power_on();
                    w.remember_now();
                },
            ),
            Step::new(
                "the node was asked to archive without the truncation list",
                |w| {
                    let lacks_list = |keeper| !w.knows_range_of(keeper, VolumeEpoch(2));
                    w.since_remembered() > SECOND && w.keeper().is_some_and(lacks_list)
                },
                |w| {
                    w.lose_requests(None);
                    w.remember_now();
                },
            ),
            Step::new(
                "the node has the truncation list and archives",
                |w| w.since_remembered() > 2 * SECOND,
                |_| (),
            ),
        ]
    },
};
