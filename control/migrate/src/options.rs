//! What the caller gives to the steps.

use std::path::PathBuf;
use std::time::Duration;

/// The two databases, each as a URL or a connection string.
#[derive(Clone, Copy)]
pub struct Urls<'a> {
    /// The database that has the writes.
    pub source: &'a str,
    /// The database that receives them.
    pub target: &'a str,
}

/// The options for checking and starting a migration.
pub struct StartOptions {
    /// The URL with which the target reaches the source, if it differs from the caller's.
    pub source_url: Option<String>,
    /// Whether the source's tables without a primary key get REPLICA IDENTITY FULL.
    pub replica_identity_full: bool,
    /// Whether unsupported objects other than tables, and data that is not replicated, are left out.
    pub skip_unsupported: bool,
    /// The `pg_dump` program.
    pub pg_dump: PathBuf,
}

/// The options for a cutover.
pub struct CutoverOptions {
    /// Whether the source follows the target afterward.
    pub way_back: bool,
    /// The URL with which the source reaches the target, if it differs from the caller's.
    pub target_url: Option<String>,
    /// The limit of the whole pause, and of each wait before it.
    pub timeout: Duration,
}

/// The options for taking one database out of a migration.
pub struct DetachOptions {
    /// Whether a migration that has not ended is given up.
    pub force: bool,
    /// Whether the scheduled jobs that the migration has stopped run again.
    pub resume_jobs: bool,
}

/// The receiver of a step's progress.
pub trait Progress {
    /// Receives what the step is doing now. Calls can be frequent, and names in the text are not escaped.
    fn report(&mut self, activity: &str);
}
