//! Waits for conditions by polling.

use std::fmt::Display;
use std::path::Path;
use std::time::{Duration, Instant};

/// How long a test waits for anything. It only ends a hung test, and says nothing about speed.
pub const DEADLINE: Duration = Duration::from_secs(180);

/// Returns the pause before the next probe. A short wait ends promptly, while a long wait or an expensive
/// probe leaves the processors to the work that the test is waiting for.
fn pause(waited: Duration, probe_time: Duration) -> Duration {
    (waited / 10).clamp(Duration::from_millis(1), Duration::from_millis(50))
        + (probe_time * 2).min(Duration::from_millis(400))
}

/// Waits until `probe` succeeds. At the deadline, the test fails with the last error.
#[track_caller]
pub fn wait_for_ok<T, E: Display>(what: &str, mut probe: impl FnMut() -> Result<T, E>) -> T {
    let began = Instant::now();
    loop {
        let probed = Instant::now();
        match probe() {
            Ok(value) => return value,
            Err(last) => assert!(probed - began < DEADLINE, "timed out waiting for: {what}\n{last}"),
        }
        std::thread::sleep(pause(began.elapsed(), probed.elapsed()));
    }
}

/// Waits until `probe` returns a value.
#[track_caller]
pub fn wait_for<T>(what: &str, mut probe: impl FnMut() -> Option<T>) -> T {
    wait_for_ok(what, || probe().ok_or(""))
}

/// Waits until `is_done` returns true.
#[track_caller]
pub fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    wait_for(what, || is_done().then_some(()));
}

/// Waits until a log file contains `text`, and returns the log. A server writes its log in the background, so
/// a line can appear after a client has seen its effect.
#[track_caller]
pub fn wait_for_log(path: &Path, text: &str) -> String {
    wait_for(&format!("{text:?} in {}", path.display()), || {
        std::fs::read_to_string(path).ok().filter(|log| log.contains(text))
    })
}

/// Like [`wait_for_ok`], on Tokio's clock.
pub async fn eventually_ok<T, E: Display>(what: &str, mut probe: impl AsyncFnMut() -> Result<T, E>) -> T {
    let began = tokio::time::Instant::now();
    loop {
        let probed = tokio::time::Instant::now();
        match probe().await {
            Ok(value) => return value,
            Err(last) => assert!(probed - began < DEADLINE, "timed out waiting for: {what}\n{last}"),
        }
        tokio::time::sleep(pause(began.elapsed(), probed.elapsed())).await;
    }
}

/// Like [`wait_for`], on Tokio's clock.
pub async fn eventually<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    eventually_ok(what, async move || probe().await.ok_or("")).await
}
