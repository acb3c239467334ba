//! A short run of `sextant-fire`, which injects faults into real processes. `.ci/run` runs the program itself.

use std::time::Duration;

use sextant_fire::{FireConfig, StopCondition};

/// Long enough to inject all of the fixed initial faults, even on a busy machine.
const UNDER_FIRE: Duration = Duration::from_secs(25);

#[test]
#[ignore = "long tier"]
fn a_bank_under_fire_loses_nothing() {
    let request = FireConfig {
        sextant: sextant_testkit::program().into(),
        limit: StopCondition::Time(UNDER_FIRE),
        seed: 1,
    };
    let report = sextant_fire::run(&request).expect("a verdict");
    assert!(report.is_clean(), "{report}");
    assert!(report.verdicts[0].acked > 0 && report.kills + report.whole_kills > 0, "{report}");
    assert!(report.reads.snapshots > 0, "{report}");
}
