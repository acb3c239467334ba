//! A seeded model of archive lifetimes. Two clusters create, clone, rewind, restore, name points, compact, expire, drop and delete
//! in any order, with interrupted commands and unfinished copies. An operator follows the advice of every refusal.
//!
//! Every live volume and every promised point must stay readable, and what nothing needs must leave the archive.

mod commands;
mod races;
mod volume;
mod world;

use proptest::prelude::ProptestConfig;

use crate::testing::block_on;
use world::{Fault, World};

const STEPS: usize = 120;

/// PROPTEST_CASES=10000 runs 1,250 seeds.
fn seeds() -> std::ops::Range<u64> {
    0..u64::from(ProptestConfig::default().cases / 8)
}

#[test]
fn what_is_needed_stays_and_the_rest_goes() {
    for seed in seeds() {
        if let Err(violation) = block_on(World::new(seed, None).run(STEPS)) {
            panic!("seed {seed}: {violation}");
        }
    }
}

#[test]
fn the_model_finds_the_faults_of_earlier_builds() {
    for (fault, symptom) in [
        (Fault::DeletesOrigin, "cannot be read"),
        (Fault::ExpiresCopyLog, "cannot be read"),
        (Fault::KeepsPin, "nothing needs"),
    ] {
        let finds =
            |seed| block_on(World::new(seed, Some(fault)).run(STEPS)).is_err_and(|it| it.contains(symptom));
        assert!((0..300).any(finds), "{fault:?} goes unnoticed");
    }
}
