//! `sextant segment replace` and `revert`: move one copy of a protection group to another node in its zone, while reads and writes
//! continue.
//!
//! Invariants: the plan is printed before anything changes. The metadata group chooses the new node and the writer does the work,
//! so interrupting this command does not affect the replacement.

use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use sextant_meta::{ClusterView, MetaClient, MetaError, NodeInfo, PgInfo, Replacement, VolumeInfo};
use sextant_redo::{NodeId, PgId};

use crate::target::{Change, Output, TargetError};
use plan::{Plan, State};

mod plan;
mod rollback;

/// Polling interval while waiting for a replacement.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Move a copy of a protection group from a node, lost or not, to another one in its zone
    Replace(Replace),
    /// Undo a replacement that is not finished: the old node stays a member
    Revert(Which),
    /// Let a node's folder that was restored from an old copy count as it is; commits may be lost
    AcceptRollback(rollback::AcceptRollback),
}

#[derive(Debug, Args)]
pub(crate) struct Replace {
    #[command(flatten)]
    which: Which,
    /// Return once the replacement has begun, without waiting for it to finish
    #[arg(long)]
    no_wait: bool,
}

/// Options that identify one copy of a protection group.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// The volume's name
    #[arg(long, value_name = "NAME")]
    volume: String,
    /// The protection group, a number from 0
    #[arg(long, value_name = "N")]
    pg: u32,
    /// The storage node that holds the copy now: its number in `sextant status`
    #[arg(long, value_name = "ID")]
    node: u64,
    #[command(flatten)]
    change: Change,
}

/// Why a copy was not moved.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ReplaceError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(
        "volume \"{volume}\" has no protection group {pg}; nothing was changed. `sextant status` shows them"
    )]
    NoGroup { volume: String, pg: u32 },
    #[error(
        "no replacement of node {node} is under way in protection group {pg}; nothing was changed. `sextant status` lists \
         the replacements in progress"
    )]
    NotUnderWay { node: NodeId, pg: PgId },
    #[error(
        "the replacement of node {old} by node {new} was reverted by another command; the old node stays a member"
    )]
    Reverted { old: NodeId, new: NodeId },
    #[error(
        "commits since the folder of storage node {node} was copied may be lost; nothing was changed. \
         First start every node with an intact folder: three intact copies repair the others by \
         themselves. If there are fewer, confirm with --yes"
    )]
    UnconfirmedRollback { node: NodeId },
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// Runs `sextant segment replace` or `revert`.
pub(crate) async fn run(verb: Verb) -> Result<(), ReplaceError> {
    match verb {
        Verb::Replace(Replace { which, no_wait }) => replace(which, no_wait).await,
        Verb::Revert(which) => revert(which).await,
        Verb::AcceptRollback(accept) => rollback::run(accept).await,
    }
}

async fn replace(which: Which, no_wait: bool) -> Result<(), ReplaceError> {
    let asked = ReplaceRequest::look(which).await?;
    let ReplaceRequest { client, volume, group, old, .. } = &asked;
    let new = match pending(group, *old) {
        Some(replacement) => replacement.new,
        None => client.preview_replacement(volume.id, group.pg, *old).await?,
    };
    let mut plan = asked.plan(State::Planned, new);
    asked.show_plan(&plan)?;
    if asked.dry_run {
        return asked.show_end(&plan);
    }
    let begun = client.begin_replacement(volume.id, group.pg, group.membership, *old).await?;
    plan.follow(&begun, State::Begun);
    if !no_wait {
        asked.wait(&mut plan).await?;
    }
    asked.show_end(&plan)
}

async fn revert(which: Which) -> Result<(), ReplaceError> {
    let asked = ReplaceRequest::look(which).await?;
    let ReplaceRequest { client, volume, group, old, .. } = &asked;
    let Some(Replacement { new, .. }) = pending(group, *old) else {
        return Err(ReplaceError::NotUnderWay { node: *old, pg: group.pg });
    };
    let mut plan = asked.plan(State::ToRevert, new);
    asked.show_plan(&plan)?;
    if !asked.dry_run {
        let reverted = client.revert_replacement(volume.id, group.pg, group.membership, (*old, new)).await?;
        plan.follow(&reverted, State::Reverted);
    }
    asked.show_end(&plan)
}

/// Returns the replacement of node `old` that is in progress, if any.
pub(crate) fn pending(group: &PgInfo, old: NodeId) -> Option<Replacement> {
    group.replacements.iter().find(|replacement| replacement.old == old).copied()
}

/// The request, with the cluster's state at the time it was made.
struct ReplaceRequest {
    client: MetaClient,
    view: ClusterView,
    volume: VolumeInfo,
    group: PgInfo,
    old: NodeId,
    dry_run: bool,
    output: Output,
}

impl ReplaceRequest {
    async fn look(which: Which) -> Result<ReplaceRequest, ReplaceError> {
        let Which { volume: name, pg, node, change } = which;
        let (client, dry_run, output) = (change.client()?, change.dry_run, change.ask.output);
        let view = client.cluster().await?;
        let Some(volume) = view.volumes.iter().find(|volume| volume.name == name).cloned() else {
            return Err(MetaError::UnknownVolume { name }.into());
        };
        let Some(group) = volume.pgs.iter().find(|group| group.pg == PgId(pg)).cloned() else {
            return Err(ReplaceError::NoGroup { volume: name, pg });
        };
        Ok(ReplaceRequest { client, view, volume, group, old: NodeId(node), dry_run, output })
    }

    fn plan(&self, state: State, new: NodeId) -> Plan {
        let node = |id: NodeId| self.view.nodes.iter().find(|node: &&NodeInfo| node.id == id).cloned();
        Plan {
            volume: self.volume.name.clone(),
            pg: self.group.pg,
            membership: self.group.membership,
            old: self.old,
            new,
            old_node: node(self.old),
            new_node: node(new),
            state,
        }
    }

    /// Prints the plan in text mode only: JSON mode prints a single value at the end.
    fn show_plan(&self, plan: &Plan) -> Result<(), ReplaceError> {
        if self.output == Output::Text {
            writeln!(std::io::stdout(), "{plan}")?;
        }
        Ok(())
    }

    fn show_end(&self, plan: &Plan) -> Result<(), ReplaceError> {
        let text = match self.output {
            Output::Text => plan.end().to_owned(),
            Output::Json => crate::target::json_text(plan).map_err(std::io::Error::from)?,
        };
        Ok(writeln!(std::io::stdout(), "{text}")?)
    }

    async fn wait(&self, plan: &mut Plan) -> Result<(), ReplaceError> {
        let volume =
            wait_for_replacement(&self.client, &self.volume.name, plan.pg, (plan.old, plan.new)).await?;
        plan.follow(&volume, State::Finished);
        Ok(())
    }
}

/// Waits until node `new` has replaced node `old` in the protection group. Progress goes to stderr.
pub(crate) async fn wait_for_replacement(
    client: &MetaClient,
    volume: &str,
    pg: PgId,
    (old, new): (NodeId, NodeId),
) -> Result<VolumeInfo, ReplaceError> {
    let mut told = None;
    loop {
        let volume = client.volume(volume).await?;
        let group = volume.pgs.iter().find(|group| group.pg == pg);
        let has = |node| group.is_some_and(|group| group.members.iter().any(|m| m.node == node));
        if !has(old) {
            return Ok(volume);
        }
        if !has(new) {
            return Err(ReplaceError::Reverted { old, new });
        }
        let created = group.is_some_and(|g| g.members.iter().any(|m| m.node == new && m.created));
        let hydrated = group.and_then(|g| pending(g, old)).is_some_and(|r| r.hydrated);
        let now = match (created, hydrated) {
            (false, _) => "waiting for the writer to create the new copy",
            (true, false) => "the new copy is being brought up to date",
            (true, true) => "the new copy has everything that is durable",
        };
        if told.replace(now) != Some(now) {
            eprintln!("{now} ...");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
