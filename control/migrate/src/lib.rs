//! Moves a database from PostgreSQL to Sextant, or back, with logical replication. Each step returns a report
//! and prints nothing. The jobs of branches are here too, because they also dump, copy and compare as a client.
//!
//! | module | purpose |
//! | --- | --- |
//! | `error`, `options` | the error and the arguments of the steps |
//! | `server` | a connection to one of the two databases |
//! | `journal` | the schema `sextant_migrate`, and the durable notes in it |
//! | `locks` | admits one command at a time, and runs DDL without holding up the application |
//! | `migration` | connects to both databases for one step |
//! | `roles` | moves and compares the roles, and the privileges and settings of the database |
//! | `schema` | dumps the schema, rehearses its restore, and restores it |
//! | `catalog` | compares the catalogs of both databases |
//! | `check` | finds what would stop a migration |
//! | `publication` | publishes the tables, and keeps their replica identities |
//! | `slot`, `subscription` | the two ends of the stream of changes |
//! | `start` | creates the schema and the subscription, and follows the copy |
//! | `checksum` | the checksums of tables |
//! | `carry` | carries large objects, unlogged tables, sequences and materialized views |
//! | `jobs` | moves the jobs of pg_cron |
//! | `verify` | compares both databases at one position of the source's log |
//! | `cutover` | moves the writes, or cancels the migration |
//! | `branch_job` | the requests that `sextant-control` makes for branches |
//! | `mask` | fills a masked or schema-only branch |
//! | `diff` | compares the schemas of two branches |
//!
//! Invariants of a migration: all state is in the two databases, so every command can be interrupted and run again. At most one of the two databases
//! accepts writes by default.

mod branch_job;
mod carry;
mod catalog;
mod check;
mod checksum;
mod cutover;
mod diff;
mod error;
mod jobs;
mod journal;
mod locks;
mod mask;
mod migration;
mod options;
mod postgis;
mod publication;
mod roles;
mod schema;
mod server;
mod slot;
mod start;
mod subscription;
mod time_limit;
mod verify;

pub use branch_job::run_branch_job;
pub use catalog::Difference;
pub use check::{CheckReport, Finding};
pub use checksum::Contents;
pub use cutover::{Cancelled, CutoverReport, Detached, Interrupt};
pub use diff::{AttributeChange, Change, SchemaDiff};
pub use error::MigrateError;
pub use mask::{ColumnFate, CopyReport};
use migration::Migration;
pub use migration::Step;
pub use options::{CutoverOptions, DetachOptions, Progress, StartOptions, Urls};
pub use start::StartReport;
pub use verify::{Comparison, VerifyReport};

/// Lists what would stop the migration, without changing anything.
pub fn check<'a>(
    urls: Urls<'a>,
    options: &'a StartOptions,
    progress: &'a mut dyn Progress,
) -> Step<'a, CheckReport> {
    Migration::run(urls, progress, async move |migration| {
        migration.require_no_cutover().await?;
        Ok(migration.check(options).await?.0)
    })
}

/// Copies the roles, the schema and the data, and waits until the target follows the source.
pub fn start<'a>(
    urls: Urls<'a>,
    options: &'a StartOptions,
    progress: &'a mut dyn Progress,
) -> Step<'a, StartReport> {
    Migration::run(urls, progress, async move |migration| migration.start(options).await)
}

/// Compares all tables by checksums while writes go on.
pub fn verify<'a>(urls: Urls<'a>, progress: &'a mut dyn Progress) -> Step<'a, VerifyReport> {
    Migration::run(urls, progress, async move |migration| migration.verify().await)
}

/// Stops the writes at the source, waits for the target, and lets the target accept writes.
pub fn cut_over<'a>(
    urls: Urls<'a>,
    options: &'a CutoverOptions,
    interrupt: Interrupt<'a>,
    progress: &'a mut dyn Progress,
) -> Step<'a, CutoverReport> {
    cutover::run_after_recovery(urls, progress, async move |migration| {
        migration.cut_over(options, interrupt).await
    })
}

/// Stops replicating, and lets the source accept writes. The target keeps its data.
pub fn cancel<'a>(urls: Urls<'a>, progress: &'a mut dyn Progress) -> Step<'a, Cancelled> {
    cutover::run_after_recovery(urls, progress, async move |migration| migration.cancel().await)
}

/// Lets one database accept writes, and removes all that a migration has left in it. The other is not contacted.
pub fn detach<'a>(url: &'a str, options: &'a DetachOptions) -> Step<'a, Detached> {
    Box::pin(cutover::detach(url, options))
}
