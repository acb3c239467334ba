//! Compares the schema of a branch with that of another volume, or of a past time.

use serde_json::{Value, json};
use sextant_history::archive::LocalFuture;
use sextant_meta::VolumeInfo;

use super::job::{Job, JobControl};
use super::{ManageError, Manager};
use crate::moment::Moment;

/// What a branch is compared with.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct DiffOptions {
    /// The base. The default is the branch's parent, or with `at`, a volume without one itself.
    pub base: Option<String>,
    /// The point in time of the base.
    pub at: Option<Moment>,
    /// The only database to compare.
    pub database: Option<String>,
    pub control: JobControl,
}

impl Job<'_> {
    /// Returns one side of a comparison. A clone needs no password and takes no locks, but it needs an archive.
    async fn side(&self, volume: &VolumeInfo, at: Option<Moment>) -> Result<Value, ManageError> {
        let has_archive = self.manager.archive.is_some() || self.controller.archive.is_some();
        let clone = if has_archive { self.hidden_clone(volume, at).await? } else { None };
        Ok(match clone {
            Some(url) => json!({ "url": url, "is_clone": true }),
            None => json!({ "url": self.direct_url(volume, at).await?, "is_clone": false }),
        })
    }
}

impl Manager {
    /// Returns a `SchemaDiff` of `sextant-migrate`, to which the names `base` and `branch` are added.
    pub fn diff<'a>(
        &'a self,
        name: &'a str,
        options: &'a DiffOptions,
    ) -> LocalFuture<'a, Result<Value, ManageError>> {
        Box::pin(async move {
            let branch = self.ready_volume(name).await?;
            let parent = self.record(&branch.name).await?.and_then(|record| record.parent);
            let base = options
                .base
                .clone()
                .or(parent)
                .or_else(|| options.at.map(|_| branch.name.clone()))
                .ok_or_else(|| {
                    ManageError::Invalid(format!(
                        "volume \"{name}\" has no parent. Name the volume or the time to compare it with"
                    ))
                })?;
            let base = self.ready_volume(&base).await?;
            let compare = async |job: &Job<'_>| {
                // Neither is cancelled, because each must record what it has reserved.
                let (old, new) = tokio::join!(job.side(&base, options.at), job.side(&branch, None));
                let request =
                    json!({ "diff": { "base": old?, "branch": new?, "database": options.database } });
                job.work(&request)
                    .await
                    .map_err(|why| ManageError::Conflict(format!("cannot compare the schemas: {why}")))
            };
            let changes = self.with_job(&options.control, compare).await?["changes"].take();
            Ok(json!({ "base": base.name, "branch": branch.name, "changes": changes }))
        })
    }
}
