//! `sextant migrate`: the flags and the output of [`sextant_migrate`].

mod reports;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use sextant_migrate::{CutoverOptions, DetachOptions, MigrateError, StartOptions, Urls};
use sextant_node::shutdown;

use crate::progress::Progress;
use crate::target::{Output, Render};

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List what would stop the migration, without changing anything. Exit code 0: nothing would; 1: something would
    Check(Start),
    /// Copy roles, schema and data to Sextant, and wait until it follows the source. Sextant goes on if this is interrupted
    Start(Start),
    /// Compare all tables by checksums while writes go on. Exit code 0: they are equal; 1: they differ
    Verify(Databases),
    /// Compare the schemas, fence the source, complete the target, and let it accept writes. If this is killed, run it again
    Cutover(Cutover),
    /// Stop replicating, and leave the source as it was before the migration. The target keeps its data
    Cancel(Databases),
    /// Lift the fence of one database and remove all that the migration has left in it, without contacting the other
    Detach(Detach),
}

/// The options of all steps.
#[derive(Debug, Args)]
pub(crate) struct Databases {
    /// The database that has the writes, as a URL or connection string for an administrator. A password can come from ~/.pgpass
    #[arg(long, value_name = "URL")]
    from: String,
    /// The database that receives them, in the same form
    #[arg(long, value_name = "URL")]
    to: String,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
    /// Print no progress on stderr
    #[arg(long)]
    quiet: bool,
}

#[derive(Debug, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another subcommand.
#[group(skip)]
pub(crate) struct Start {
    #[command(flatten)]
    databases: Databases,
    /// The URL with which Sextant's engines reach the source, if it differs from --from
    #[arg(long, value_name = "URL")]
    source_url: Option<String>,
    /// Set REPLICA IDENTITY FULL on the source's tables that have no primary key
    #[arg(long)]
    replica_identity_full: bool,
    /// Leave out the objects that Sextant lacks, except tables, and the data that is not replicated
    #[arg(long)]
    skip_unsupported: bool,
    /// The pg_dump program, which must be at least as new as the source
    #[arg(long, value_name = "FILE", default_value = "pg_dump")]
    pg_dump: PathBuf,
}

#[derive(Debug, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another subcommand.
#[group(skip)]
pub(crate) struct Cutover {
    #[command(flatten)]
    databases: Databases,
    /// Replicate in the other direction afterward, so that a cutover with --from and --to exchanged moves the writes back
    #[arg(long)]
    way_back: bool,
    /// The URL with which the source's server reaches the target, if it differs from --to
    #[arg(long, value_name = "URL", requires = "way_back")]
    target_url: Option<String>,
    /// Give up, and let the source accept writes again, if the pause or a wait before it takes longer than this many seconds
    #[arg(long, value_name = "S", default_value_t = 30)]
    timeout_s: u64,
}

#[derive(Debug, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another subcommand.
#[group(skip)]
pub(crate) struct Detach {
    /// The database, as a URL or connection string. What is written to it afterward does not reach the other
    #[arg(long, value_name = "URL")]
    database: String,
    /// Give up a migration that has not ended, because the other database is lost
    #[arg(long)]
    force: bool,
    /// Run the scheduled jobs that the migration has stopped here. They must no longer run in the other database
    #[arg(long)]
    resume_jobs: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// A failure of `sextant migrate`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Migrate(#[from] MigrateError),
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl Databases {
    /// Runs a step, clears its progress line and prints its report.
    async fn run<R: Render>(
        &self,
        step: impl AsyncFnOnce(Urls<'_>, &mut Progress) -> Result<R, MigrateError>,
    ) -> Result<R, CommandError> {
        let mut progress = Progress::new(self.quiet);
        let outcome = step(Urls { source: &self.from, target: &self.to }, &mut progress).await;
        progress.finish();
        let report = outcome?;
        self.output.render(&report)?;
        Ok(report)
    }
}

impl Start {
    fn options(&self) -> StartOptions {
        StartOptions {
            source_url: self.source_url.clone(),
            replica_identity_full: self.replica_identity_full,
            skip_unsupported: self.skip_unsupported,
            pg_dump: self.pg_dump.clone(),
        }
    }
}

impl Cutover {
    fn options(&self) -> CutoverOptions {
        CutoverOptions {
            way_back: self.way_back,
            target_url: self.target_url.clone(),
            timeout: Duration::from_secs(self.timeout_s),
        }
    }
}

impl sextant_migrate::Progress for Progress {
    fn report(&mut self, activity: &str) {
        self.show(|| activity.to_owned());
    }
}

/// Runs a step and prints its report. Returns false if that lists obstacles, differences or late writes.
pub(crate) async fn run(verb: Verb) -> Result<bool, CommandError> {
    use sextant_migrate::{cancel, check, cut_over, detach, start, verify};
    match &verb {
        Verb::Check(flags) => {
            let step =
                flags.databases.run(async |urls, progress| check(urls, &flags.options(), progress).await);
            step.await.map(|report| report.is_ready)
        }
        Verb::Start(flags) => {
            let step =
                flags.databases.run(async |urls, progress| start(urls, &flags.options(), progress).await);
            step.await.map(|report| report.check.is_ready)
        }
        Verb::Verify(databases) => {
            let step = databases.run(async |urls, progress| verify(urls, progress).await);
            step.await.map(|report| report.is_equal)
        }
        Verb::Cutover(flags) => {
            // A closed terminal must not leave the writes paused.
            shutdown::ignore_hangups();
            let step = flags.databases.run(async |urls, progress| {
                cut_over(urls, &flags.options(), Box::pin(shutdown::wait_for_signal()), progress).await
            });
            step.await.map(|report| report.late_writes.is_empty())
        }
        Verb::Cancel(databases) => {
            databases.run(async |urls, progress| cancel(urls, progress).await).await.map(|_| true)
        }
        Verb::Detach(flags) => {
            let options = DetachOptions { force: flags.force, resume_jobs: flags.resume_jobs };
            flags.output.render(&detach(&flags.database, &options).await?)?;
            Ok(true)
        }
    }
}
