//! Tests of the time limits of an online swap. The library has no test target, so they include its file.

#[path = "../../src/ddl/table/online/patience.rs"]
mod patience;

use std::time::Duration;

use self::patience::Patience;

/// Returns the limits in milliseconds of up to seven attempts that all fail.
fn limits(lock_timeout_ms: Option<u64>) -> Vec<u128> {
    let (mut patience, mut limits) = (Patience::new(lock_timeout_ms.map(Duration::from_millis)), Vec::new());
    while !patience.is_exhausted() && limits.len() < 7 {
        limits.push(patience.lock_wait().as_millis());
        patience.record_failed_attempt();
    }
    limits
}

#[test]
fn attempts_grow_up_to_the_lock_timeout_and_end_there() {
    assert_eq!(limits(None), [50, 200, 400, 400, 400, 400, 400]);
    assert_eq!(limits(Some(2000)), [50, 200, 800, 2000, 2000, 2000]);
    assert_eq!(limits(Some(20)), [20, 20, 20]);
}

#[test]
fn the_waits_between_two_attempts_share_the_lock_timeout() {
    let second = Duration::from_secs(1);
    let mut patience = Patience::new(Some(2 * second));
    patience.record_failed_wait(second);
    patience.record_failed_attempt();
    patience.record_failed_wait(second);
    assert_eq!(patience.remaining_wait(), Some(second));
    patience.record_failed_wait(second);
    assert!(patience.is_exhausted());
}
