//! How an engine becomes the writer, and how it hands the volume over.

use std::time::Duration;

use sextant_redo::{VolumeEpoch, VolumeId};

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{Attended, Candidate, Engines, Result, Switchover, WriterInfo};

/// A leader answers who attends after half of this at the latest.
const ATTENDED: Duration = Duration::from_secs(1);

impl MetaClient {
    /// Attends as one of those that want to write a volume. Returns when there is something to say, after half a second at the
    /// latest: to be called again and again. [`crate::MetaError::NotKnownYet`] from a leader of an older build: then
    /// [`MetaClient::acquire_writer`] is the way, whose other errors this one has, too.
    pub async fn attend(&self, candidate: &Candidate) -> Result<Attended> {
        let client = self.with_attempts_of(ATTENDED);
        match client.call(&Request::Attend(candidate.clone())).await? {
            Reply::Attended(Attended::Granted(grant)) => {
                self.accept(&candidate.instance, grant).await.map(Attended::Granted)
            }
            Reply::Attended(told) => Ok(told),
            other => Err(unexpected(&other)),
        }
    }

    /// The engines of a volume. Returns at once when the newest epoch is above `known`, after half a second at the latest: to be called
    /// again and again. [`crate::MetaError::NotKnownYet`] from a leader of an older build: [`MetaClient::cluster`] tells the same.
    pub async fn engines(&self, volume: &str, known: Option<VolumeEpoch>) -> Result<Engines> {
        let client = self.with_attempts_of(ATTENDED);
        match client.call(&Request::Engines { volume: volume.to_owned(), known }).await? {
            Reply::Engines(engines) => Ok(engines),
            other => Err(unexpected(&other)),
        }
    }

    /// A storage node reports that it saw the durable point of the writer of `epoch` rise `age` ago, so that the writer is not
    /// replaced while it commits. Returns how long the next report can wait.
    pub async fn writer_commits(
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

    /// Gives the lease back to `successor`, which is granted the volume at once if it attends; others only if it does not take it
    /// up. [`crate::MetaError::Fenced`] when the epoch is over.
    pub async fn hand_over(
        &self,
        volume: VolumeId,
        instance: &str,
        epoch: VolumeEpoch,
        successor: &str,
    ) -> Result<()> {
        let successor = Some(successor.to_owned());
        self.done(&Request::Release { volume, instance: instance.to_owned(), epoch, successor }).await
    }

    /// Says that an engine has given its volume back to rest until a client comes to it: whoever looks for the writer goes there.
    /// [`crate::MetaError::Fenced`] when another one has the volume by now, [`crate::MetaError::NotKnownYet`] while a metadata member
    /// runs an older build.
    pub async fn volume_paused(&self, volume: VolumeId, writer: WriterInfo) -> Result<()> {
        self.done(&Request::VolumePaused { volume, writer }).await
    }

    /// Has the writer of a volume hand it over to `to`, or to the best of those that attend; with `force` also if it does not
    /// answer. Returns what will be done, before it is; with `dry_run` nothing is. [`crate::MetaError::Refused`] when nobody can
    /// take the volume over.
    pub async fn switch_over(
        &self,
        volume: VolumeId,
        to: Option<&str>,
        force: bool,
        dry_run: bool,
    ) -> Result<Switchover> {
        let request = Request::SwitchOver { volume, to: to.map(ToOwned::to_owned), force, dry_run };
        match self.verb(request).await? {
            Reply::Switchover(planned) => Ok(planned),
            other => Err(unexpected(&other)),
        }
    }
}
