//! `sextant verify`: checks the invariants of a live cluster from outside.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`snapshot`] | snapshots of the metadata view and every copy's state |
//! | [`states`] | checks on those snapshots |
//! | [`pages`] | compares pages from several copies at the same read point |
//! | [`report`] | counts of checks, and violations |
//!
//! The checks are the simulator's (`sextant_invariants`). The command is read-only, and each check allows for concurrent writes
//! between two responses. Anything unreachable is reported as unchecked, not as a violation.

use std::time::Duration;

use clap::Args;
use report::Report;
use sextant_meta::MetaClient;
use snapshot::Scope;

use crate::status::StatusError;
use crate::target::Ask;

mod pages;
mod report;
mod snapshot;
mod states;

/// How long any one process may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for the metadata group, long enough for an election.
const META_TIMEOUT: Duration = Duration::from_secs(10);

/// Check the invariants of a running cluster: durability, fencing, convergence, page checksums, equal pages on all copies.
/// Exit code 1 when one is violated
#[derive(Debug, Args)]
// Skip clap's implicit argument group, whose name would clash with that of a subcommand.
#[group(skip)]
pub(crate) struct Verify {
    #[command(flatten)]
    ask: Ask,
    /// Pages to compare per protection group: recently changed pages, then the group's first pages. Default 1000, which takes a
    /// few seconds
    #[arg(long, value_name = "PAGES", default_value_t = 1000)]
    pages: usize,
    /// Seconds allowed for each copy to catch up with the most complete copy's initial position. Default 60, the convergence
    /// deadline that the simulator enforces
    #[arg(long = "patience", value_name = "SECONDS", default_value_t = 60)]
    max_wait: u64,
}

/// Verifies all volumes, or one, and prints the report. Returns whether no invariant is violated.
pub(crate) async fn run(verify: Verify, volume: Option<String>) -> Result<bool, StatusError> {
    let meta = MetaClient::new(verify.ask.target.meta()?).with_call_timeout(META_TIMEOUT);
    let scope = Scope { meta, volume };
    let mut report = Report::default();
    let last = states::check(&scope, Duration::from_secs(verify.max_wait), &mut report).await?;
    pages::check(&last, verify.pages, &mut report).await;
    let report = report.finished(last.view.cluster);
    verify.ask.output.print(&report)?;
    Ok(report.ok)
}
