//! A randomized model test: two archivers (keepers) archive one group's log, merge runs and delete objects, while archive
//! operations fail at random and time passes. Every page must remain correctly reconstructible at every retained LSN.

mod keeper;
mod lifetimes;
mod weeks;
mod world;

use proptest::prelude::*;

use world::World;

proptest! {
    // PROPTEST_CASES=10000 runs 2,500 random scenarios.
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases / 4))]

    #[test]
    fn the_past_is_what_it_was(seed: u64) {
        World::run(seed, 160);
    }
}
