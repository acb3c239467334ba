//! The failover fault: pauses the engine until another one has taken over. The old engine must then detect that it is fenced.

use std::io;
use std::time::{Duration, Instant};

use sextant_node::exit;
use tokio::time::sleep;

use crate::storm::FaultInjector;

/// How long a resumed engine may take to detect that it was replaced and exit.
const FENCED_LIMIT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Pauses the writer and starts the other engine. Once the new writer accepts connections, waits for `lasts` and resumes the old
/// writer.
pub(crate) async fn strike(storm: &mut FaultInjector<'_>, lasts: Duration) -> io::Result<()> {
    let old = storm.cluster.writer;
    storm.cluster.engines[old].pause();
    storm.cluster.writer = 1 - old;
    storm.cluster.engines[1 - old].start()?;
    storm.wait_for_sql().await?;
    sleep(lasts).await;
    let zombie = &mut storm.cluster.engines[old];
    zombie.resume();
    let deadline = Instant::now() + FENCED_LIMIT;
    while zombie.is_started() && Instant::now() < deadline {
        if let Some(status) = zombie.take_exit_status() {
            if status.code() == Some(i32::from(exit::FENCED)) {
                storm.report.event("replaced engine was fenced and exited");
            } else {
                let log = zombie.log_tail(5);
                storm
                    .report
                    .finding(format!("a replaced engine ended with {status}; its log ends with\n{log}"));
            }
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    if zombie.kill() {
        storm
            .report
            .finding(format!("a replaced engine was still running {FENCED_LIMIT:?} after it was resumed"));
    }
    Ok(())
}
