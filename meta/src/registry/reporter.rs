//! Sends the reports with which a process enters the registry, stays in it and leaves it.

use std::convert::Infallible;
use std::time::Duration;

use sextant_node::tick;
use sextant_node::{BoxFuture, conditions, shutdown};

use super::watch::bounded;
use super::{Process, Report};
use crate::process::random_process_id;
use crate::{MetaClient, MetaError, Result};

const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// The longest delay of a shutdown. It outlasts an election.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Tells the metadata leader that one process runs.
#[derive(Debug)]
pub struct Reporter {
    client: MetaClient,
    process: Process,
    run: u64,
}

impl Reporter {
    /// The reporter has its own connection, so that it does not change which members `client` asks.
    #[must_use]
    pub fn new(client: &MetaClient, process: Process) -> Reporter {
        Reporter { client: client.with_own_connections(), process, run: random_process_id() }
    }

    async fn send(&self, client: &MetaClient, is_stopping: bool) -> Result<()> {
        let (process, conditions) = (self.process.clone(), bounded(conditions::current()));
        client.report_process(Report { process, run: self.run, is_stopping, conditions }).await
    }

    /// Reports the process and its conditions until the future is dropped.
    pub fn run(&self) -> BoxFuture<'_, Infallible> {
        Box::pin(async move {
            let mut was_refused = false;
            loop {
                match self.send(&self.client, false).await {
                    Ok(()) => was_refused = false,
                    Err(error @ MetaError::Refused { .. }) if !was_refused => {
                        tracing::warn!(%error, "`sextant health` would not notice the loss of this process");
                        was_refused = true;
                    }
                    // The process's own work logs an unreachable group, and an older leader has no registry.
                    Err(_) => {}
                }
                tick::next(REPORT_INTERVAL).await;
            }
        })
    }

    /// Reports that the process was asked to stop. A process that fails must not call this. One that
    /// [restarts](shutdown::is_restarting) reports nothing, so that it is missed if its next start fails.
    pub fn stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if shutdown::is_restarting() {
                return;
            }
            match self.send(&self.client.with_call_timeout(STOP_TIMEOUT), true).await {
                Ok(()) | Err(MetaError::NotKnownYet { .. }) => {}
                Err(error) => {
                    tracing::info!(%error, "could not record the shutdown; `sextant health` will miss this process");
                }
            }
        })
    }
}
