//! Tests that each scenario passes without a mutant and detects the mutants that it lists.

use sextant_sim::invariants::Violation;
use sextant_sim::mutant::Mutant;
use sextant_sim::scenario::{ALL, find_by_name};
use sextant_sim::{Failure, run_scenario};
use sextant_testkit::by_tier;

#[test]
fn scenarios_are_clean() {
    for scenario in ALL.iter().step_by(by_tier(5, 1, 1)) {
        let found = run_scenario(scenario, None, false);
        assert!(found.failure.is_none(), "{}: {:?}", scenario.name, found.failure);
        assert!(
            found.stats.acked > 0 && found.stats.pages > 0,
            "{} did nothing: {}",
            scenario.name,
            found.stats
        );
    }
}

#[test]
#[ignore = "long tier"]
fn scenarios_catch_what_they_name() {
    for scenario in ALL {
        for mutant in scenario.catches {
            let found = run_scenario(scenario, Some(*mutant), false);
            assert!(
                found.violated_invariant().is_some(),
                "{} survives {}: {:?}",
                mutant.name(),
                scenario.name,
                found.failure
            );
        }
    }
}

#[test]
#[ignore = "ci tier"]
fn disasters_catch_what_they_name() {
    for name in [
        "lost-zone",
        "lost-zone-lives",
        "stale-folders",
        "recent-snapshots",
        "snapshots-and-old-writer",
        "old-metadata",
        "hung-disks",
        "archive-gap",
    ] {
        let scenario = find_by_name(name).expect("a scenario");
        let found = run_scenario(scenario, Some(scenario.catches[0]), false);
        assert!(found.violated_invariant().is_some(), "{name}: {:?}", found.failure);
    }
}

#[test]
fn a_panic_fails_a_run_but_catches_no_mutant() {
    let mut found = run_scenario(ALL[0], None, false);
    let mut fail = |invariant| {
        found.failure = Some(Failure { violation: Violation { invariant, what: String::new() }, at: 0 });
        found.violated_invariant()
    };
    assert_eq!((fail("panic"), fail("I14")), (None, Some("I14")));
}

#[test]
#[ignore = "long tier"]
fn a_scenario_is_one_run() {
    for scenario in ALL {
        let (a, b) = (run_scenario(scenario, None, false), run_scenario(scenario, None, true));
        assert_eq!((a.hash, a.stats), (b.hash, b.stats), "{}", scenario.name);
    }
}

/// Every mutant has a unique name.
#[test]
fn mutants_have_names() {
    for mutant in Mutant::ALL {
        assert_eq!(mutant.name().parse(), Ok(*mutant));
    }
}
