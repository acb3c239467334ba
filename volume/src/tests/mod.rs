//! Tests of the driver against fake storage nodes on loopback.

mod faults;
mod keeping;
mod opening;
mod paths;
mod replacing;
mod together;

/// Bounds the time since `started`. Only the long tier checks this, because it runs on an idle machine.
#[track_caller]
fn assert_within(started: std::time::Instant, limit: std::time::Duration) {
    use sextant_testkit::Tier;
    assert!(Tier::current() < Tier::Long || started.elapsed() < limit, "{:?}", started.elapsed());
}
