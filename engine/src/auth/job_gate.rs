//! Keeps everyone but its [job](sextant_meta::branch_jobs) out of a volume that is being filled, or is a hidden clone.
//!
//! Invariant: the gate opens only when the metadata group says that the branch is finished. It stays closed while the group is
//! unavailable, and after the volume's record has been removed.

use std::fmt::{self, Debug, Formatter};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use sextant_meta::branch_jobs::JOB_USER;
use sextant_meta::{MetaClient, MetaError};
use sextant_sql::catalog::BOOTSTRAP_SUPERUSER_OID;
use sextant_sql::{Database, LoginInfo};
use sextant_values::{SqlError, SqlResult, sqlstate};

/// The settings of a job's sessions, in place of those of roles and databases. An error message can quote a value that is not masked.
const SETTINGS: [(&str, &str); 2] = [("event_triggers", "off"), ("log_min_messages", "panic")];

/// The state of a volume that belonged to a job when its engine started.
pub struct JobGate {
    meta: MetaClient,
    volume: String,
    /// The ID of the volume's record.
    record: u64,
    verifier: String,
    is_open: AtomicBool,
}

impl Debug for JobGate {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("JobGate").field("volume", &self.volume).finish_non_exhaustive()
    }
}

impl JobGate {
    /// Returns the gate of a volume, if it belongs to a job.
    ///
    /// # Errors
    /// The metadata group is unavailable.
    pub async fn of_volume(meta: MetaClient, volume: &str) -> Result<Option<JobGate>, MetaError> {
        let Some(found) = meta.branch_jobs().await?.remove(volume) else { return Ok(None) };
        Ok(found.job.map(|job| JobGate {
            meta,
            volume: volume.to_owned(),
            record: found.record,
            verifier: job.verifier,
            is_open: AtomicBool::new(false),
        }))
    }

    pub(crate) async fn is_closed(&self) -> bool {
        if !self.is_open.load(Relaxed) {
            let found = self.meta.branch_jobs().await.ok().and_then(|mut all| all.remove(&self.volume));
            let is_finished = found.is_some_and(|found| found.record == self.record && found.job.is_none());
            self.is_open.fetch_or(is_finished, Relaxed);
        }
        !self.is_open.load(Relaxed)
    }

    /// Returns what the job must prove and then is: the bootstrap superuser, with the job's password.
    pub(super) fn login(&self, user: &str, database: &Database) -> SqlResult<LoginInfo> {
        if user != JOB_USER {
            let message =
                format!("volume \"{}\" is being created, and accepts no connections yet", self.volume);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                .hint("`sextant branch list` shows the progress."));
        }
        let view = database.catalog.view(None);
        Ok(LoginInfo {
            role: BOOTSTRAP_SUPERUSER_OID,
            name: view
                .role(BOOTSTRAP_SUPERUSER_OID)
                .map_or_else(|| user.to_owned(), |role| role.name.clone()),
            is_role: true,
            superuser: true,
            can_login: true,
            connection_limit: None,
            password: Some(self.verifier.as_str().into()),
            valid_until: None,
            settings: SETTINGS.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        })
    }
}

/// Returns the database that a job gets if it names [`JOB_USER`], because it cannot know which ones exist.
pub(crate) fn database_of_job(named: &str, volume: &Database) -> String {
    let view = volume.catalog.view(None);
    if named != JOB_USER {
        return named.to_owned();
    }
    let listed = view.databases().filter(|one| one.allows_connections).min_by_key(|one| one.is_template);
    let only = || volume.name().map(|name| name.to_string());
    listed.map(|one| one.name.clone()).or_else(only).unwrap_or_else(|| "postgres".to_owned())
}
