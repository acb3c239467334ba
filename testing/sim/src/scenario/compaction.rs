//! A restart makes node 0 convert its page store, and leaves node 2 with sparse runs to compact. Each loses
//! power as soon as it has moved a page, which is before the checkpoint, and must then do the work again.

use sextant_segment_store::pages::PageStoreEvent::{Converted, Moved};

use super::{Scenario, Step};
use crate::schedule::SECOND;
use crate::world::World;

fn restart(world: &mut World, node: usize) {
    world.power_off(&[node]);
    world.power_on();
    world.remember_now();
}

pub(super) const SCENARIO: Scenario = Scenario {
    name: "compaction",
    shows: "a power failure during the conversion or compaction of a page store loses no page",
    catches: &[],
    profile: |profile| {
        // This budget is too small for a staging area.
        profile.log_file_bytes = 96 << 10;
        profile.log_budget_files = 2;
        profile.pages_per_pg = 128;
    },
    steps: || {
        vec![
            Step::new("node 0 is upgraded", |w| w.acked_count() > 300, |w| restart(w, 0)),
            Step::new("node 0 fails while converting", |w| w.has_stored(0, Converted), |w| restart(w, 0)),
            Step::new("node 2 restarts", |w| w.has_stored(0, Converted), |w| restart(w, 2)),
            Step::new("node 2 fails while compacting", |w| w.has_stored(2, Moved), |w| restart(w, 2)),
            Step::new("the workload stops", |w| w.has_stored(2, Moved), |w| w.stop_work()),
            Step::new(
                "both have good pages",
                |w| w.since_remembered() > 3 * SECOND && w.has_good_pages(0) && w.has_good_pages(2),
                |_| {},
            ),
        ]
    },
};
