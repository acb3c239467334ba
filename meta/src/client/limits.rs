//! Client calls for the [limits of volumes](crate::limits). They fail with [`crate::MetaError::NotKnownYet`]
//! while a process that must know them runs an older build.

use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{Reply, Request};
use crate::limits::{LimitChange, VolumeLimits, VolumeSummary};

impl MetaClient {
    /// Returns a volume's limits, and a digest of its other metadata.
    pub async fn volume_summary(&self, name: &str) -> Result<VolumeSummary> {
        match self.call(&Request::VolumeSummary { name: name.to_owned() }).await? {
            Reply::VolumeSummary(summary) => Ok(summary),
            other => Err(unexpected(&other)),
        }
    }

    /// Changes a volume's limits, and returns the result. The writer applies it within a few seconds.
    pub async fn limit_volume(&self, name: &str, changes: Vec<LimitChange>) -> Result<VolumeLimits> {
        match self.call_as_operator(Request::LimitVolume { name: name.to_owned(), changes }).await? {
            Reply::VolumeSummary(summary) => Ok(summary.limits),
            other => Err(unexpected(&other)),
        }
    }
}
