//! An archiver's list upload is delayed for minutes. Another copy takes over, writes a list with the same number, and deletes it
//! an hour later. The delayed upload then succeeds, but the first archiver must not continue from that list. Detects the mutant
//! `count-old-list-number`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "stale-list",
    shows: "a delayed archive run list is not treated as the newest just because its number is unused again",
    catches: &[Mutant::CountOldListNumber],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = SECOND;
        // A wall-clock hour takes 12 simulated seconds.
        profile.calendar = 300;
        profile.scrub_seldom();
        profile.fault_time = 600 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "the next run list upload is delayed",
                |w| w.archived() > sextant_redo::Lsn::ZERO,
                |w| w.delay_list(true),
            ),
            Step::new(
                "another node restarts, which makes it read the newest run list",
                |w| w.is_list_delayed(),
                |w| {
                    w.power_off(w.keeper().map(|keeper| (keeper + 1) % 6).as_slice());
                    w.power_on();
                },
            ),
            Step::new(
                "the delayed list's number is unused again; the list arrives",
                |w| w.delayed_number_is_free(),
                |w| {
                    w.delay_list(false);
                    w.remember_now();
                },
            ),
            Step::new(
                "the first archiver was asked to archive more log",
                |w| w.since_remembered() > 5 * SECOND,
                |_| (),
            ),
        ]
    },
};
