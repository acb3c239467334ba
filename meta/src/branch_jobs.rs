//! Jobs that fill a new branch through SQL, or read a hidden clone, and the recipes by which a reset repeats them.
//!
//! Invariants: a job is recorded before its volume exists, and ends only when the branch is finished or its record is removed. Until
//! then, the volume's engines admit nobody but the job. A job whose heartbeat stops is abandoned, and its volumes are deleted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The user name with which a job logs in. As a database name, it stands for any database of the volume.
pub const JOB_USER: &str = "sextant_job";

/// A running job. All volumes of one job have the same ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Job {
    pub id: u64,
    /// The SCRAM verifier of the job's password.
    pub verifier: String,
    /// The number of heartbeats so far.
    pub beats: u64,
    /// What the job was doing at the last one.
    pub progress: String,
}

impl Job {
    #[must_use]
    pub fn new(id: u64, verifier: String) -> Job {
        Job { id, verifier, beats: 0, progress: String::new() }
    }
}

/// How a masked or schema-only branch is made from its parent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Recipe {
    /// Whether it gets masked rows instead of none.
    pub is_masked: bool,
    pub keeps_unlabelled: bool,
    /// Whether the user has given the key of the pseudonyms, which is not stored.
    pub has_key: bool,
    pub keeps_passwords: bool,
    pub keeps_user_mappings: bool,
    /// The verifier of the password that its superusers were given.
    pub password_verifier: Option<String>,
}

/// What is recorded about a managed volume that a job has made or is using.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct JobRecord {
    /// The ID of the managed volume's record.
    pub record: u64,
    /// The job, until the branch is finished.
    pub job: Option<Job>,
    /// `None` for a clone that the job only reads.
    pub recipe: Option<Recipe>,
}

/// The records by volume name.
pub type JobRecords = BTreeMap<String, JobRecord>;

/// A change to the records. Each can be repeated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum JobChange {
    /// Gives a name that was just reserved to a job.
    Begin { name: String, record: u64, job: Job, recipe: Option<Recipe> },
    /// Shows that a job is alive.
    Beat { job: u64, progress: String },
    /// Begins to delete the volumes of a job, unless it has had another heartbeat.
    Abandon { job: u64, beats: u64 },
    /// Replaces the recipe of a branch.
    SetRecipe { name: String, record: u64, recipe: Recipe },
}
