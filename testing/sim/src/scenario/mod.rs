//! Scripted runs, which inject specific faults at specific points of the protocol into an otherwise fault-free world. They cover
//! cases that random seeds rarely reach, and every bug that was found.
//!
//! A scenario is a profile and a sequence of steps. Each step waits for its condition and then acts. After the last step the run
//! continues like a seeded one: all faults end, commits resume, and the copies converge and are verified. A script that does not
//! finish proves nothing, so that is a failure too.

mod allocation_limit;
mod archive_away;
mod archive_gap;
mod archived_openings;
mod bounded_memory;
mod clones;
mod compaction;
mod dropped_volume;
mod dying_openings;
mod failing_peer;
mod flooded_nodes;
mod folded_history;
mod forgotten_ranges;
mod gone_backwards;
mod holes;
mod hung_disks;
mod kept_origin;
mod lagging_copies;
mod late_group;
mod late_zombie;
mod lost_cache;
mod lost_full_segments;
mod lost_grant;
mod lost_keeper;
mod lost_zone;
mod merged_ranges;
mod missed_log;
mod moving_copies;
mod other_region;
mod past_window;
mod restored_volume;
mod rewound_standby;
mod rewound_zombie;
mod rotten_pages;
mod split_mtr;
mod stale_list;
mod stale_writer;
mod stranded_copy;
mod stranded_tail;
mod torn_groups;
mod two_leaders;
mod two_of_six;
mod unaligned_copies;
mod uncleared_keeper;
mod unheard_revert;
mod unreadable_pages;
mod vdl_of_a_lost_batch;
mod void_log;
mod wrong_clocks;

use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::world::World;

/// A scripted run.
pub struct Scenario {
    /// The scenario's command-line name.
    pub name: &'static str,
    /// The property that the scenario demonstrates.
    pub shows: &'static str,
    /// The deliberately injected bugs (mutants) that the scenario must detect.
    pub catches: &'static [Mutant],
    /// Adjusts the fault-free base profile.
    pub(crate) profile: fn(&mut Profile),
    /// Returns the script's steps, in order.
    pub(crate) steps: fn() -> Vec<Step>,
}

/// One step of a scenario: a condition and an action.
pub(crate) struct Step {
    /// The step's description in the trace.
    pub(crate) what: &'static str,
    /// The condition that triggers the step.
    pub(crate) when: fn(&World) -> bool,
    /// The action to perform when the condition holds.
    pub(crate) act: fn(&mut World),
}

impl Step {
    pub(crate) fn new(what: &'static str, when: fn(&World) -> bool, act: fn(&mut World)) -> Step {
        Step { what, when, act }
    }
}

/// All scenarios.
pub const ALL: &[&Scenario] = &[
    &allocation_limit::SCENARIO,
    &archive_away::SCENARIO,
    &archive_gap::SCENARIO,
    &archived_openings::SCENARIO,
    &bounded_memory::SCENARIO,
    &flooded_nodes::SCENARIO,
    &clones::SCENARIO,
    &compaction::SCENARIO,
    &dropped_volume::SCENARIO,
    &dying_openings::SCENARIO,
    &failing_peer::SCENARIO,
    &folded_history::SCENARIO,
    &forgotten_ranges::SCENARIO,
    &gone_backwards::METADATA,
    &gone_backwards::OLD_WRITER,
    &gone_backwards::RECENT_SNAPSHOTS,
    &gone_backwards::RESTART_WITHOUT_ZONE,
    &gone_backwards::THREE_FOLDERS,
    &gone_backwards::TWO_FOLDERS,
    &holes::SCENARIO,
    &hung_disks::SCENARIO,
    &kept_origin::SCENARIO,
    &lagging_copies::SCENARIO,
    &late_group::SCENARIO,
    &late_zombie::SCENARIO,
    &lost_cache::SCENARIO,
    &lost_full_segments::SCENARIO,
    &lost_grant::SCENARIO,
    &lost_keeper::SCENARIO,
    &lost_zone::REVERTED_REPAIR,
    &lost_zone::WITH_FORMER_MEMBER,
    &lost_zone::WITH_OLD_WRITER,
    &lost_zone::WITH_STRANDED_TAIL,
    &lost_zone::WITH_WRITER,
    &lost_zone::WITHOUT_WRITER,
    &merged_ranges::SCENARIO,
    &moving_copies::NEW_NODES,
    &moving_copies::OUTRUN,
    &moving_copies::SHARED_REBUILD,
    &other_region::SCENARIO,
    &past_window::SCENARIO,
    &restored_volume::SCENARIO,
    &rewound_standby::SCENARIO,
    &rewound_zombie::SCENARIO,
    &rotten_pages::SCENARIO,
    &split_mtr::SCENARIO,
    &stale_list::SCENARIO,
    &stale_writer::SCENARIO,
    &stranded_copy::SCENARIO,
    &stranded_tail::SCENARIO,
    &torn_groups::SCENARIO,
    &two_leaders::SCENARIO,
    &two_of_six::SCENARIO,
    &unaligned_copies::SCENARIO,
    &uncleared_keeper::SCENARIO,
    &unheard_revert::SCENARIO,
    &unreadable_pages::SCENARIO,
    &vdl_of_a_lost_batch::SCENARIO,
    &void_log::SCENARIO,
    &missed_log::SCENARIO,
    &wrong_clocks::SCENARIO,
];

/// Returns the scenario called `name`.
#[must_use]
pub fn find_by_name(name: &str) -> Option<&'static Scenario> {
    ALL.iter().find(|scenario| scenario.name == name).copied()
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `find_by_name`")]
pub use self::find_by_name as named;
