//! Client calls with which an engine becomes a volume's writer and hands the volume over.

use std::time::Duration;

use sextant_redo::{VolumeEpoch, VolumeId};

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{Candidate, CandidateReply, Result, Switchover, VolumeEngines, WriterInfo};

/// The attempt timeout for long polls. The leader answers a long poll within half of this time.
const ATTENDED: Duration = Duration::from_secs(1);

impl MetaClient {
    /// Long-polls as a candidate to become a volume's writer. Returns when the leader has something to
    /// report, or after at most half a second, so call it in a loop. Fails with
    /// [`crate::MetaError::NotKnownYet`] if the leader runs an older build; use
    /// [`MetaClient::acquire_writer`] then. The other errors are the same as for that method.
    pub async fn poll_as_candidate(&self, candidate: &Candidate) -> Result<CandidateReply> {
        let client = self.with_attempt_timeout(ATTENDED);
        match client.call(&Request::Attend(candidate.clone())).await? {
            Reply::Attended(CandidateReply::Granted(grant)) => {
                self.accept(&candidate.instance, grant).await.map(CandidateReply::Granted)
            }
            Reply::Attended(told) => Ok(told),
            other => Err(unexpected(&other)),
        }
    }

    /// Long-polls for a volume's engines. Returns as soon as the volume epoch is above `known`, or after at most half a second, so
    /// call it in a loop. Fails with [`crate::MetaError::NotKnownYet`] if the leader runs an older build; [`MetaClient::cluster`]
    /// has the same information.
    pub async fn poll_engines(&self, volume: &str, known: Option<VolumeEpoch>) -> Result<VolumeEngines> {
        let client = self.with_attempt_timeout(ATTENDED);
        match client.call(&Request::Engines { volume: volume.to_owned(), known }).await? {
            Reply::Engines(engines) => Ok(engines),
            other => Err(unexpected(&other)),
        }
    }

    /// Reports that a storage node saw the writer of `epoch` advance its VDL; `age` is how long ago. This
    /// prevents a failover while the writer is still committing. Returns how long the node can wait before
    /// its next report.
    pub async fn report_writer_progress(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        age: Duration,
    ) -> Result<Duration> {
        let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        match self.call(&Request::WriterCommits { volume, epoch, age_ms }).await? {
            Reply::ReportAgain { after_ms } => Ok(Duration::from_millis(after_ms)),
            other => Err(unexpected(&other)),
        }
    }

    /// Releases the lease in favor of `successor`, which is granted the volume immediately if it is a waiting candidate. Other
    /// engines get the volume only if `successor` does not take it. Fails with [`crate::MetaError::Fenced`] if the epoch has been
    /// superseded.
    pub async fn hand_over_lease(
        &self,
        volume: VolumeId,
        instance: &str,
        epoch: VolumeEpoch,
        successor: &str,
    ) -> Result<()> {
        let successor = Some(successor.to_owned());
        self.call_expecting_done(&Request::Release {
            volume,
            instance: instance.to_owned(),
            epoch,
            successor,
        })
        .await
    }

    /// Records that an engine has released its volume and paused until a client connects, so that lookups of the writer still lead
    /// to that engine. Fails with [`crate::MetaError::Fenced`] if another engine has acquired the volume, and with
    /// [`crate::MetaError::NotKnownYet`] while a metadata member runs an older build.
    pub async fn mark_volume_paused(&self, volume: VolumeId, writer: WriterInfo) -> Result<()> {
        self.call_expecting_done(&Request::VolumePaused { volume, writer }).await
    }

    /// Requests a switchover to `to`, or to the best waiting candidate. With `force`, it proceeds even if the writer does not
    /// respond. Returns the plan before it is carried out; with `dry_run`, nothing is changed. Fails with
    /// [`crate::MetaError::Refused`] if no engine can take over.
    pub async fn switch_over(
        &self,
        volume: VolumeId,
        to: Option<&str>,
        force: bool,
        dry_run: bool,
    ) -> Result<Switchover> {
        let request = Request::SwitchOver { volume, to: to.map(ToOwned::to_owned), force, dry_run };
        match self.call_as_operator(request).await? {
            Reply::Switchover(planned) => Ok(planned),
            other => Err(unexpected(&other)),
        }
    }
}
