//! Client calls for the [registry of processes](crate::registry). They fail with
//! [`crate::MetaError::NotKnownYet`] while the leader runs an older build.

use super::pool::TimedOutAttempts;
use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{LaterRequest, Reply};
use crate::registry::{ProcessStatus, RegistryRequest, Report};

impl MetaClient {
    /// Returns the routers, engines and controllers that should run, each with its state.
    pub async fn processes(&self) -> Result<Vec<ProcessStatus>> {
        self.call_registry(RegistryRequest::List).await
    }

    /// Removes an entry from the registry. Removing it again succeeds. Fails with
    /// [`crate::MetaError::Refused`] if its process runs.
    pub async fn forget_process(&self, id: u64) -> Result<()> {
        let operator = self.operator.as_deref().map(str::to_owned);
        self.call_registry(RegistryRequest::Forget { id, operator }).await.map(drop)
    }

    pub(crate) async fn report_process(&self, report: Report) -> Result<()> {
        self.call_registry(RegistryRequest::Report(report)).await.map(drop)
    }

    async fn call_registry(&self, request: RegistryRequest) -> Result<Vec<ProcessStatus>> {
        let request = LaterRequest::Registry(request);
        match Box::pin(self.ask_leader(&request, &mut TimedOutAttempts::default())).await? {
            Reply::Processes(processes) => Ok(processes),
            Reply::Done => Ok(Vec::new()),
            other => Err(unexpected(&other)),
        }
    }
}
