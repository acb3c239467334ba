//! Connects to both databases for the duration of one step.

use std::pin::Pin;

use crate::error::Result;
use crate::options::{Progress, Urls};
use crate::server::Server;

/// A running step. It is boxed, so that it is compiled in this crate and not in the caller's.
pub type Step<'a, T> = Pin<Box<dyn Future<Output = Result<T>> + 'a>>;

/// The two databases of a migration.
pub(crate) struct Migration<'a> {
    pub(crate) source: Server,
    pub(crate) target: Server,
    pub(crate) progress: &'a mut dyn Progress,
}

impl<'a> Migration<'a> {
    /// Opens the connections, runs `step`, and closes them whatever its outcome.
    pub(crate) fn run<T: 'a>(
        urls: Urls<'a>,
        progress: &'a mut dyn Progress,
        step: impl AsyncFnOnce(&mut Migration<'a>) -> Result<T> + 'a,
    ) -> Step<'a, T> {
        Box::pin(async move {
            let source = Server::open_locked("--from", urls.source).await?;
            let target = Server::open_locked("--to", urls.target).await?;
            let mut migration = Migration { source, target, progress };
            let outcome = async {
                migration.find_rehashed_tables().await?;
                step(&mut migration).await
            }
            .await;
            migration.source.close().await;
            migration.target.close().await;
            outcome
        })
    }

    /// Returns the name of the source's publication and slot, and of the target's subscription.
    pub(crate) fn name(&self) -> String {
        self.source.replication_name()
    }
}
