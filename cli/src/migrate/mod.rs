//! `sextant migrate`: moves a database with logical replication.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`server`] | a connection to one of the two databases |
//! | [`schema`] | the statements that create the roles and the schema |
//! | [`check`] | finds what would stop a migration |
//! | [`start`] | creates the schema and the subscription, and follows the copy |
//! | [`verify`] | compares checksums at one position of the source's log |
//! | [`cutover`] | moves the writes, or cancels the migration |
//!
//! Invariants: all state is in the two databases, so every command can be interrupted and run again. At most one of the two databases
//! accepts writes by default.

mod check;
mod cutover;
mod schema;
mod server;
mod start;
mod verify;

use clap::{Args, Subcommand};
use server::Server;
use sextant_client::ClientError;

use crate::progress::Progress;
use crate::table::printable;
use crate::target::Output;

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List what would stop the migration, without changing anything. Exit code 0: nothing would; 1: something would
    Check(start::Start),
    /// Copy roles, schema and data to Sextant, and wait until it follows the source. Sextant goes on if this is interrupted
    Start(start::Start),
    /// Compare all tables by checksums while writes go on. Exit code 0: they are equal; 1: they differ
    Verify(Databases),
    /// Stop the writes at the source, wait for the target, set its sequences, and let it accept writes
    Cutover(cutover::Cutover),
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

/// Why a step did not finish. It can be run again.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MigrateError {
    #[error("{side}: {}", printable(&.error.to_string()))]
    Server { side: &'static str, error: ClientError },
    #[error("{}", printable(.0))]
    Refused(String),
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

type Result<T> = std::result::Result<T, MigrateError>;

fn refused<T>(why: impl Into<String>) -> Result<T> {
    Err(MigrateError::Refused(why.into()))
}

/// The two databases of a migration.
struct Migration {
    source: Server,
    target: Server,
    progress: Progress,
}

impl Migration {
    async fn open(databases: &Databases) -> Result<Migration> {
        let (source, target) =
            (Server::open("--from", &databases.from).await?, Server::open("--to", &databases.to).await?);
        Ok(Migration { source, target, progress: Progress::new(databases.quiet) })
    }

    /// Returns the name of the source's publication and slot, and of the target's subscription.
    fn name(&self) -> String {
        self.source.replication_name()
    }
}

/// Runs a step and prints its report. Returns false if that lists obstacles or differences.
pub(crate) async fn run(verb: Verb) -> Result<bool> {
    let databases = match &verb {
        Verb::Check(start) | Verb::Start(start) => &start.databases,
        Verb::Cutover(cutover) => &cutover.databases,
        Verb::Verify(databases) | Verb::Cancel(databases) => databases,
    };
    let (mut migration, output) = (Migration::open(databases).await?, databases.output);
    let outcome = match &verb {
        Verb::Check(start) => migration
            .check(start)
            .await
            .map(|(report, _)| (migration.print(output, &report), report.is_ready)),
        Verb::Start(start) => migration
            .start(start)
            .await
            .map(|report| (migration.print(output, &report), report.check.is_ready)),
        Verb::Verify(_) => {
            migration.verify().await.map(|report| (migration.print(output, &report), report.is_equal))
        }
        Verb::Cutover(cutover) => {
            migration.cut_over(cutover).await.map(|report| (migration.print(output, &report), true))
        }
        Verb::Cancel(_) => migration.cancel().await.map(|report| (migration.print(output, &report), true)),
    };
    migration.progress.finish();
    migration.source.close().await;
    migration.target.close().await;
    let (printed, is_good) = outcome?;
    Ok(printed.map(|()| is_good)?)
}

impl Migration {
    fn print(
        &self,
        output: Output,
        report: &(impl serde::Serialize + std::fmt::Display),
    ) -> std::io::Result<()> {
        self.progress.finish();
        output.print(report)
    }
}
