//! Describes the volumes of a cluster as a tree of branches.

use serde::Serialize;
use sextant_history::archive::{Archive, LocalFuture};
use sextant_history::list::DocumentError;
use sextant_history::survey::{list_volume_groups, summarize_group};
use sextant_history::volume::VolumeHistory;
use sextant_meta::branch_jobs::JobRecords;
use sextant_meta::managed::{EndpointSettings, ManagedVolume, Phase};
use sextant_meta::{ClusterView, MetaError, VolumeInfo};
use sextant_redo::{ClusterId, VolumeId};

use super::{ManageError, Manager, url};
use crate::moment::{self, now_ms};

/// The silence after which a writer no longer counts as running.
const WRITER_SILENCE_MS: u64 = 3000;

/// One volume. Times are in UTC.
#[derive(Debug, Serialize)]
pub struct BranchInfo {
    pub name: String,
    pub id: Option<VolumeId>,
    pub parent: Option<String>,
    /// The number of ancestors.
    pub depth: usize,
    pub state: &'static str,
    pub is_branch: bool,
    pub protected: bool,
    pub schema_only: bool,
    pub created: Option<String>,
    pub age_s: Option<u64>,
    pub expires: Option<String>,
    /// The size of the volume's own log and pages in the archive.
    pub own_bytes: Option<u64>,
    /// The times that can be restored from the volume's own log.
    pub restorable_from: Option<String>,
    pub restorable_to: Option<String>,
    pub endpoint: Option<EndpointSettings>,
    pub url: Option<String>,
}

/// A volume, with what was added after [`BranchInfo`] was released as an exhaustive struct.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct BranchDetails {
    #[serde(flatten)]
    pub info: BranchInfo,
    /// Whether the volume has masked rows of its parent.
    pub masked: bool,
    /// What the job that fills it is doing.
    pub progress: Option<String>,
}

impl BranchDetails {
    fn new(info: BranchInfo, jobs: &JobRecords) -> BranchDetails {
        let found = jobs.get(&info.name);
        let progress = found.and_then(|found| found.job.as_ref()).map(|job| job.progress.clone());
        BranchDetails {
            masked: is_masked(&info.name, jobs),
            progress: progress.filter(|text| !text.is_empty()),
            info,
        }
    }
}

fn is_masked(name: &str, jobs: &JobRecords) -> bool {
    jobs.get(name).and_then(|found| found.recipe.as_ref()).is_some_and(|recipe| recipe.is_masked)
}

fn state(view: &ClusterView, volume: Option<&VolumeInfo>, record: Option<&ManagedVolume>) -> &'static str {
    let is_open = volume
        .and_then(|volume| view.writers_silent_ms.get(&volume.id))
        .is_some_and(|ms| *ms < WRITER_SILENCE_MS);
    match (record.map(|record| record.phase), record.and_then(|record| record.endpoint)) {
        (Some(Phase::Creating), _) => "creating",
        (Some(Phase::Deleting), _) => "deleting",
        _ if is_open => "running",
        _ if volume.is_some_and(|volume| volume.paused.is_some()) => "paused",
        (_, Some(endpoint)) if endpoint.run.is_some() => "starting",
        (_, Some(_)) => "idle",
        (_, None) => "no engine",
    }
}

async fn archived_bytes(archive: &dyn Archive, volume: (ClusterId, VolumeId)) -> Result<u64, DocumentError> {
    let mut bytes = 0;
    for group in list_volume_groups(archive, volume).await? {
        bytes += summarize_group(archive, group).await?.map_or(0, |summary| summary.bytes);
    }
    Ok(bytes)
}

/// Puts each volume after its parent and its elder siblings' descendants.
fn in_tree_order(mut rest: Vec<BranchInfo>) -> Vec<BranchInfo> {
    let (mut ordered, mut stack) = (Vec::with_capacity(rest.len()), Vec::new());
    while !rest.is_empty() {
        // Names that were used again can form a cycle, which has no root.
        stack.push(rest.remove(rest.iter().position(|one| one.parent.is_none()).unwrap_or(0)));
        while let Some(next) = stack.pop() {
            let children: Vec<_> =
                rest.extract_if(.., |one| one.parent.as_ref() == Some(&next.name)).collect();
            stack.extend(
                children.into_iter().rev().map(|child| BranchInfo { depth: next.depth + 1, ..child }),
            );
            ordered.push(next);
        }
    }
    ordered
}

impl Manager {
    /// Returns all volumes, each followed by its branches.
    pub fn list(&self) -> LocalFuture<'_, Result<Vec<BranchInfo>, ManageError>> {
        Box::pin(async move { Ok(self.list_with_details().await?.into_iter().map(|one| one.info).collect()) })
    }

    pub fn list_with_details(&self) -> LocalFuture<'_, Result<Vec<BranchDetails>, ManageError>> {
        Box::pin(async move {
            let (all, jobs) = self.describe_all(None).await?;
            Ok(in_tree_order(all).into_iter().map(|info| BranchDetails::new(info, &jobs)).collect())
        })
    }

    pub fn describe<'a>(&'a self, name: &'a str) -> LocalFuture<'a, Result<BranchInfo, ManageError>> {
        Box::pin(async move { Ok(self.describe_with_details(name).await?.info) })
    }

    pub fn describe_with_details<'a>(
        &'a self,
        name: &'a str,
    ) -> LocalFuture<'a, Result<BranchDetails, ManageError>> {
        Box::pin(async move {
            let (mut found, jobs) = self.describe_all(Some(name)).await?;
            let info = found.pop().ok_or_else(|| MetaError::UnknownVolume { name: name.to_owned() })?;
            Ok(BranchDetails::new(info, &jobs))
        })
    }

    /// Leaves out the clones that jobs read.
    async fn describe_all(&self, only: Option<&str>) -> Result<(Vec<BranchInfo>, JobRecords), ManageError> {
        let (view, (managed, controller)) = (self.client.cluster().await?, self.read().await?);
        let jobs = self.client.branch_jobs().await?;
        let is_hidden = |name: &str| jobs.get(name).is_some_and(|found| found.recipe.is_none());
        let place = self.open_archive(controller.as_ref()).await.ok();
        let reserved =
            managed.by_name.keys().filter(|name| view.volumes.iter().all(|volume| volume.name != **name));
        let named = view
            .volumes
            .iter()
            .map(|volume| (&volume.name, Some(volume)))
            .chain(reserved.map(|name| (name, None)));
        let mut all = Vec::new();
        for (name, volume) in
            named.filter(|(name, _)| only.is_none_or(|only| only == *name) && !is_hidden(name))
        {
            let record = managed.by_name.get(name);
            let (mut own_bytes, mut times) = (None, None);
            if let Some((place, volume)) = place.as_ref().zip(volume) {
                let first = (view.cluster, volume.id);
                let key = sextant_history::timeline::current(&place.archive, first).await.unwrap_or(first);
                own_bytes = archived_bytes(&place.archive, key).await.ok();
                let range =
                    async { VolumeHistory::open(&place.archive, key).await?.restorable_time_range().await };
                times = range.await.ok().flatten();
            }
            let created_ms = record.filter(|record| record.is_branch).map(|record| record.created_ms);
            let second = |ms: u64| moment::text(ms / 1000 * 1_000_000);
            all.push(BranchInfo {
                name: name.clone(),
                id: volume.map(|volume| volume.id),
                parent: record.and_then(|record| record.parent.clone()),
                depth: 0,
                state: state(&view, volume, record),
                is_branch: record.is_some_and(|record| record.is_branch),
                protected: record.is_some_and(|record| record.is_protected),
                schema_only: record.is_some_and(|record| record.is_schema_only) && !is_masked(name, &jobs),
                created: created_ms.map(second),
                age_s: created_ms.map(|created| now_ms().saturating_sub(created) / 1000),
                expires: record.and_then(|record| record.expires_ms).map(second),
                own_bytes,
                restorable_from: times.map(|[first, _]| moment::text(first)),
                restorable_to: times.map(|[_, last]| moment::text(last)),
                endpoint: record.and_then(|record| record.endpoint).map(|endpoint| endpoint.settings),
                url: controller
                    .as_ref()
                    .filter(|_| {
                        !managed.is_unused() && record.is_none_or(|record| record.phase == Phase::Ready)
                    })
                    .map(|controller| url::of_volume(&controller.url, name)),
            });
        }
        Ok((all, jobs))
    }
}
