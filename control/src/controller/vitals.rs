//! Tells the metadata leader whether this controller can run engines, for `sextant health`.

use std::pin::pin;
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_meta::vitals::{ControllerHost, VitalsRequest};
use sextant_node::conditions::{self, Kind};
use sextant_node::tick;
use tokio::time::timeout;

const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// A pass of the runner that takes this long counts as hung.
const HUNG_AFTER: Duration = Duration::from_secs(15);
/// A failure is reported once it has lasted this many seconds, because the next pass often succeeds.
const REPORTED_AFTER_S: u64 = 5;

/// Runs one pass of the runner, and records whether it fails or hangs.
pub(super) async fn watch(pass: impl Future<Output = Result<(), String>>) -> Result<(), String> {
    let mut pass = pin!(pass);
    let outcome = match timeout(HUNG_AFTER, &mut pass).await {
        Ok(outcome) => outcome,
        Err(_) => {
            conditions::raise(
                Kind::RunnerFailing,
                "",
                "its runner does not finish starting or stopping engines",
            );
            pass.await
        }
    };
    let what = outcome.as_ref().err().map(|error| format!("it cannot start or stop engines: {error:.1000}"));
    conditions::set(Kind::RunnerFailing, "", what);
    outcome
}

/// Reports the process's conditions until it is dropped.
pub(super) async fn report(client: &MetaClient, name: String, host: ControllerHost) {
    loop {
        tick::next(REPORT_INTERVAL).await;
        let mut conditions = conditions::current();
        conditions.retain(|one| one.kind != Kind::RunnerFailing || one.for_s >= REPORTED_AFTER_S);
        // The controller's main loop logs an unreachable metadata group.
        let _ =
            client.vitals(VitalsRequest::Report { name: name.clone(), conditions, host: Some(host) }).await;
    }
}
