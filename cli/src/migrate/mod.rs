//! `sextant migrate`: the flags and the output of [`sextant_migrate`].

mod reports;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use sextant_migrate::{CutoverOptions, MigrateError, StartOptions, Urls};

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
    /// Stop the writes at the source, wait for the target, set its sequences, and let it accept writes
    Cutover(Cutover),
    /// Stop replicating, drop the slot and the publication, and let the source accept writes. The target keeps its data
    Cancel(Databases),
}

/// The options of all steps.
#[derive(Debug, Args)]
pub(crate) struct Databases {
    /// The database that has the writes, as a URL or connection string for a superuser. A password can come from ~/.pgpass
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
    /// Give up, and let the source accept writes again, if the target has not caught up within this many seconds
    #[arg(long, value_name = "S", default_value_t = 30)]
    timeout_s: u64,
}

/// A failure of `sextant migrate`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Migrate(#[from] MigrateError),
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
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

/// Runs a step and prints its report. Returns false if that lists obstacles or differences.
pub(crate) async fn run(verb: Verb) -> Result<bool, CommandError> {
    let databases = match &verb {
        Verb::Check(start) | Verb::Start(start) => &start.databases,
        Verb::Cutover(cutover) => &cutover.databases,
        Verb::Verify(databases) | Verb::Cancel(databases) => databases,
    };
    let urls = Urls { source: &databases.from, target: &databases.to };
    let (progress, output) = (&mut Progress::new(databases.quiet), databases.output);
    match &verb {
        Verb::Check(start) => {
            let outcome = sextant_migrate::check(urls, &start.options(), progress).await;
            print(outcome, progress, output).map(|report| report.is_ready)
        }
        Verb::Start(start) => {
            let outcome = sextant_migrate::start(urls, &start.options(), progress).await;
            print(outcome, progress, output).map(|report| report.check.is_ready)
        }
        Verb::Verify(_) => {
            let outcome = sextant_migrate::verify(urls, progress).await;
            print(outcome, progress, output).map(|report| report.is_equal)
        }
        Verb::Cutover(cutover) => {
            let outcome = sextant_migrate::cut_over(urls, &cutover.options(), progress).await;
            print(outcome, progress, output).map(|_| true)
        }
        Verb::Cancel(_) => {
            let outcome = sextant_migrate::cancel(urls, progress).await;
            print(outcome, progress, output).map(|_| true)
        }
    }
}

/// Clears the progress line, and prints the report of a step that has finished.
fn print<R: Render>(
    outcome: Result<R, MigrateError>,
    progress: &Progress,
    output: Output,
) -> Result<R, CommandError> {
    progress.finish();
    let report = outcome?;
    output.render(&report)?;
    Ok(report)
}
