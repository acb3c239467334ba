//! `sextant meta list`, `add`, `remove`, `replace` and `rebuild`: manage the members of the metadata group.
//!
//! Invariants: the plan is printed before anything changes. The metadata leader carries out the change, so interrupting this
//! command does not cancel it; `sextant meta remove` cancels a join in progress.

use std::fmt::{self, Display, Formatter};
use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use serde::Serialize;
use sextant_meta::{ClusterView, MemberChange, MemberChangePlan, MetaClient, MetaError};

use crate::address::LookupError;
use crate::roles::meta::Peer;
use crate::status::StatusError;
use crate::target::{Ask, Change, Output, TargetError};

mod list;
mod rebuild;

/// Polling interval while waiting for a membership change.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List the members of the metadata group: the leader, unresponsive members, and how many more can fail
    List(Ask),
    /// Add a member. Its process must already be running with an empty data folder, an ID never used before, and the members in
    /// `peer`
    Add {
        /// ID and address of the new member
        #[arg(value_name = "ID=HOST:PORT")]
        new: Peer,
        #[command(flatten)]
        how: How,
    },
    /// Remove a member, whether it is running, lost or still joining
    Remove {
        /// ID of the member
        #[arg(value_name = "ID")]
        id: u64,
        #[command(flatten)]
        how: How,
    },
    /// Add a member and, once it has caught up, remove an old one, whether running or lost
    Replace {
        /// ID of the member to remove
        #[arg(value_name = "OLD")]
        old: u64,
        /// ID and address of the new member, as for `add`
        #[arg(value_name = "ID=HOST:PORT")]
        new: Peer,
        #[command(flatten)]
        how: How,
    },
    /// Rebuild a group that has lost its majority or was restored from an old copy. Stop all members, and run
    /// this in the place of one of them, with its configuration. Its data folder may be empty
    Rebuild(Box<rebuild::RebuildFlags>),
}

/// Options shared by membership changes.
#[derive(Debug, Args)]
pub(crate) struct How {
    /// Proceed even if the group will tolerate fewer failures afterwards
    #[arg(long)]
    yes: bool,
    /// Return once the change has begun
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    change: Change,
}

/// A failed membership change.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum MembersError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Look(#[from] StatusError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Lookup(#[from] LookupError),
    #[error(transparent)]
    Rebuild(#[from] Box<rebuild::RebuildError>),
    #[error(
        "nothing was changed: the group tolerates {before} more member failures now, but would tolerate only {after} afterwards. Pass --yes, or add a member first"
    )]
    NotConfirmed { before: usize, after: usize },
    #[error("the membership change was reverted by another command: {now}")]
    TakenBack { now: String },
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// Only planned so far, as in a dry run. Nothing was changed.
    Planned,
    /// The leader is carrying out the change.
    Begun,
    /// The change is complete.
    Done,
}

/// The JSON output of a membership change.
#[derive(Debug, Serialize)]
struct Report {
    #[serde(flatten)]
    plan: MemberChangePlan,
    state: State,
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let MemberChangePlan { before, after, silent, may_fail_before, may_fail_after } = &self.plan;
        match self.state {
            State::Planned => {
                writeln!(f, "members now: {}; {may_fail_before} more may fail", ids(before))?;
                if !silent.is_empty() {
                    writeln!(f, "silent: {}", ids(silent))?;
                }
                write!(f, "afterwards:  {}; {may_fail_after} more may fail", ids(after))
            }
            State::Begun => write!(f, "the change has begun; `sextant meta list` shows the progress"),
            State::Done => write!(f, "the members are {}; {may_fail_after} more may fail", ids(after)),
        }
    }
}

fn ids(ids: &[u64]) -> String {
    ids.iter().map(u64::to_string).collect::<Vec<_>>().join(", ")
}

/// Runs the `sextant meta` subcommand.
pub(crate) async fn run(verb: Verb) -> Result<(), MembersError> {
    let add = |new: Peer, replaces| {
        let (id, addr) = (new.id, new.address.look_up()?);
        Ok::<_, LookupError>(MemberChange::Add { id, addr, replaces })
    };
    match verb {
        Verb::List(ask) => list::run(ask).await,
        Verb::Rebuild(flags) => Ok(rebuild::run(*flags).await.map_err(Box::new)?),
        Verb::Add { new, how } => change(add(new, None)?, how).await,
        Verb::Replace { old, new, how } => change(add(new, Some(old))?, how).await,
        Verb::Remove { id, how } => change(MemberChange::Remove { id }, how).await,
    }
}

async fn change(wanted: MemberChange, how: How) -> Result<(), MembersError> {
    let How { yes, no_wait, change } = how;
    let (client, output) = (change.client()?, change.ask.output);
    let plan = client.change_members(wanted.clone(), true).await?;
    let (before, after) = (plan.may_fail_before, plan.may_fail_after);
    let mut report = Report { plan, state: State::Planned };
    // Print the plan only in text mode, because JSON mode prints a single value at the end.
    if output == Output::Text {
        writeln!(std::io::stdout(), "{report}")?;
    }
    if change.dry_run {
        return end(&report, output);
    }
    if after < before && !yes {
        return Err(MembersError::NotConfirmed { before, after });
    }
    report.plan = client.change_members(wanted, false).await?;
    report.state = State::Begun;
    if !no_wait {
        follow(&client, &report.plan.after).await?;
        report.state = State::Done;
    }
    end(&report, output)
}

fn end(report: &Report, output: Output) -> Result<(), MembersError> {
    match (output, report.state) {
        (Output::Text, State::Planned) => Ok(writeln!(std::io::stdout(), "nothing was changed: --dry-run")?),
        _ => Ok(output.print(report)?),
    }
}

/// Waits until the membership change is complete. Progress goes to stderr.
async fn follow(client: &MetaClient, wanted: &[u64]) -> Result<(), MembersError> {
    let mut told = String::new();
    loop {
        let view = client.cluster().await?;
        if view.members.iter().all(|member| !member.joining && !member.leaving) {
            let now: Vec<u64> = view.members.iter().map(|member| member.id).collect();
            return match now == wanted {
                true => Ok(()),
                false => Err(MembersError::TakenBack { now: ids(&now) }),
            };
        }
        let now = progress(&view);
        if now != told {
            eprintln!("{now} ...");
            told = now;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn progress(view: &ClusterView) -> String {
    let joining = view.members.iter().find(|member| member.joining);
    match joining.map(|member| (member.id, member.lacks)) {
        Some((id, Some(0))) => format!("member {id} has caught up and is about to become a voter"),
        Some((id, Some(lacks))) => format!("member {id} is {lacks} Raft log entries behind"),
        Some((id, None)) => format!("member {id} is receiving the Raft log"),
        None => "the old member is leaving".to_owned(),
    }
}
