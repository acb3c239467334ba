//! Reads the environment variables that control a whole test run.

use std::env::{self, VarError};
use std::time::{Duration, Instant};

/// How much a run tests. Each tier includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    /// The README's test command.
    Quick,
    /// `.ci/run`.
    Ci,
    /// `.ci/long`.
    Long,
}

impl Tier {
    /// Returns the tier that `SEXTANT_TEST_TIER` names, or the quick tier if the variable is not set.
    pub fn current() -> Tier {
        match env::var("SEXTANT_TEST_TIER").as_deref() {
            Ok("quick") | Err(VarError::NotPresent) => Tier::Quick,
            Ok("ci") => Tier::Ci,
            Ok("long") => Tier::Long,
            other => panic!("SEXTANT_TEST_TIER must be quick, ci or long, but it is {other:?}"),
        }
    }
}

/// Chooses a size, a number of seeds or a sample for the current tier.
pub fn by_tier<T>(quick: T, ci: T, long: T) -> T {
    match Tier::current() {
        Tier::Quick => quick,
        Tier::Ci => ci,
        Tier::Long => long,
    }
}

/// Bounds the time since `started`. Only the long tier checks this, because it runs on an idle machine.
#[track_caller]
pub fn assert_within(started: Instant, limit: Duration) {
    let elapsed = started.elapsed();
    assert!(Tier::current() < Tier::Long || elapsed < limit, "took {elapsed:?}, but the limit is {limit:?}");
}

/// Whether `UPDATE_EXPECTED=1` asks tests to rewrite their files of expected results.
pub fn updating() -> bool {
    env::var_os("UPDATE_EXPECTED").is_some_and(|value| value == "1")
}
