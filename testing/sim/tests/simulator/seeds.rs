//! Short simulator runs, which test that some seeds pass, that runs are deterministic, and that mutants are detected. Regression
//! tests are scenarios instead, because a seed's run changes whenever the use of randomness changes.

use sextant_sim::mutant::Mutant;
use sextant_sim::run;
use sextant_testkit::by_tier;

#[test]
fn a_seed_is_one_run() {
    for seed in [3, 7, 11].into_iter().take(by_tier(1, 3, 3)) {
        let (a, b) = (run(seed, None, false), run(seed, None, true));
        assert!(a.failure.is_none(), "seed {seed}: {:?}", a.failure);
        assert_eq!(a.hash, b.hash, "seed {seed}");
        assert_eq!(a.stats, b.stats, "seed {seed}");
        assert!(!b.trace.is_empty());
    }
    assert_ne!(run(3, None, false).hash, run(4, None, false).hash);
}

/// Seeded runs pass, and exercise the storage nodes' background work and branches.
#[test]
#[ignore = "long tier"]
fn seeds_are_clean_and_reach_background_work() {
    let mut total = sextant_sim::stats::Stats::default();
    for seed in 0..20 {
        let found = run(seed, None, false);
        assert!(found.failure.is_none(), "seed {seed}: {:?}", found.failure);
        assert!(found.stats.acked > 0 && found.stats.pages > 0, "seed {seed} did nothing: {}", found.stats);
        total.add(&found.stats);
    }
    let driver = &total.driver;
    assert!(driver.shared_frames > 0 && driver.compressed_frames > 0 && driver.throttled > 0, "{total}");
    assert!(total.images > 1_000 && total.checkpoints > 200 && total.log_files_freed > 200, "{total}");
    // Few seeds compact after their last restart. The scenario `compaction` requires it.
    total.page_store.remove(&sextant_segment_store::pages::PageStoreEvent::Moved);
    assert!(total.page_store.values().all(|count| *count > 0), "{total}");
    assert!(total.cloned + total.rewound + total.followed > 0, "{total}");
}

fn assert_caught(mutant: Mutant, seeds: std::ops::Range<u64>) {
    let caught = seeds.clone().any(|seed| run(seed, Some(mutant), false).violated_invariant().is_some());
    assert!(caught, "{} survives seeds {seeds:?}", mutant.name());
}

/// Covers the injected bugs (mutants) that at least one seed in four detects. Rarer ones have scenarios.
#[test]
#[ignore = "ci tier"]
fn bugs_put_back_are_caught() {
    use Mutant::*;
    let common = [
        AckAtThree,
        AckAtPgcl,
        ReplyBeforeFlush,
        ShortRange,
        PageUnchecked,
        PagesMixedUp,
        ReadAnywhere,
        FloorIgnoresSnapshots,
        EpochNotDurable,
        ReplicaLatchesSingly,
    ];
    common.into_iter().for_each(|mutant| assert_caught(mutant, 0..20));
}
