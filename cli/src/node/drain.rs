//! `sextant node drain`: moves all copies off a storage node, one at a time, as `sextant segment replace` does for a single copy.
//!
//! Invariants: the node receives no new copies meanwhile. A copy that cannot move does not block the others. Interrupting the
//! command is safe, and running it again resumes the drain.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_meta::{ClusterView, MetaClient, MetaError, NodeInfo, PgInfo, VolumeInfo};
use sextant_redo::{AzId, NodeId, PgId, VolumeId};

use super::{NodeError, Which, find};
use crate::replace::{self, ReplaceError, pending};
use crate::table::{Table, or_dash};
use crate::target::Output;

/// The JSON output: the copies to move and the result for each.
#[derive(Debug, Serialize)]
struct Plan {
    node: NodeId,
    az: AzId,
    state: State,
    copies: Vec<DrainedCopy>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// Only planned so far, as in a dry run. Nothing was changed.
    Planned,
    /// The node holds no copy any more.
    Drained,
    /// The node still holds copies that cannot move now.
    Incomplete,
}

/// One copy on the node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct DrainedCopy {
    volume: String,
    #[serde(skip)]
    id: VolumeId,
    pg: PgId,
    /// The node that received the copy. In a dry run, the node that would receive it if it were the first copy to move.
    to: Option<NodeId>,
    /// Why the copy cannot move.
    problem: Option<String>,
}

impl Display for Plan {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Plan { node, az, state, copies } = self;
        let stay = copies.iter().filter(|copy| copy.problem.is_some()).count();
        if !copies.is_empty() {
            let mut table = Table::new(["VOLUME", "GROUP", "TO NODE", "PROBLEM"]);
            for DrainedCopy { volume, pg, to, problem, .. } in copies {
                table.row([volume.clone(), pg.to_string(), or_dash(*to), or_dash(problem.as_ref())]);
            }
            writeln!(f, "{table}")?;
        }
        match (state, copies.len()) {
            (State::Planned, 0) => write!(f, "storage node {node} holds no copy: there is nothing to move"),
            (State::Planned, all) => write!(
                f,
                "{} of {all} copies on storage node {node} can move to other nodes in zone {az}; nothing was changed: --dry-run",
                all - stay
            ),
            (State::Drained, _) => write!(
                f,
                "storage node {node} holds no copy any more, and gets no new ones. `sextant node remove {node}` unregisters it, `sextant node \
                 resume {node}` lets it have copies again"
            ),
            (State::Incomplete, _) => write!(
                f,
                "copies that stay on storage node {node} for now: {stay}. Nothing is lost: fix the problems above, then run this command again, \
                 or keep the node with `sextant node resume {node}`"
            ),
        }
    }
}

/// Drains the node. Returns whether no copy is left.
pub(super) async fn run(which: Which) -> Result<bool, NodeError> {
    let Which { node, change } = which;
    let (client, node) = (change.client()?, NodeId(node));
    let output = change.ask.output;
    let view = client.cluster().await?;
    let NodeInfo { az, .. } = *find(&view, node)?;
    if change.dry_run {
        let mut copies = copies_on(&view, node);
        for copy in &mut copies {
            plan(&client, &view, copy, node).await?;
        }
        output.print(&Plan { node, az, state: State::Planned, copies })?;
        return Ok(true);
    }
    close(&client, node).await?;
    let copies = give_away(&client, node).await?;
    let is_empty = copies.iter().all(|copy| copy.problem.is_none());
    let state = if is_empty { State::Drained } else { State::Incomplete };
    let shown = match output {
        // Omit the moved copies, which the progress output has already listed.
        Output::Text => copies.into_iter().filter(|copy| copy.problem.is_some()).collect(),
        Output::Json => copies,
    };
    output.print(&Plan { node, az, state, copies: shown })?;
    Ok(is_empty)
}

/// Marks the node as draining, so that it receives no new copies.
async fn close(client: &MetaClient, node: NodeId) -> Result<(), NodeError> {
    match client.drain_node(node, true).await {
        Err(MetaError::NotKnownYet { who, .. }) => {
            eprintln!("storage node {node} may still receive new copies during the drain, because {who}");
            Ok(())
        }
        done => Ok(done?),
    }
}

fn copies_on(view: &ClusterView, node: NodeId) -> Vec<DrainedCopy> {
    let has = |pg: &&PgInfo| pg.members.iter().any(|member| member.node == node);
    let of = |volume: &VolumeInfo| {
        let copy = |pg: &PgInfo| DrainedCopy {
            volume: volume.name.clone(),
            id: volume.id,
            pg: pg.pg,
            to: None,
            problem: None,
        };
        volume.pgs.iter().filter(has).map(copy).collect::<Vec<_>>()
    };
    view.volumes.iter().flat_map(of).collect()
}

fn group_of<'a>(view: &'a ClusterView, copy: &DrainedCopy) -> Option<&'a PgInfo> {
    let volume = view.volumes.iter().find(|volume| volume.id == copy.id)?;
    volume.pgs.iter().find(|pg| pg.pg == copy.pg)
}

/// Records the node that the copy would move to, or the reason that it cannot move.
async fn plan(
    client: &MetaClient,
    view: &ClusterView,
    copy: &mut DrainedCopy,
    node: NodeId,
) -> Result<(), NodeError> {
    let Some(group) = group_of(view, copy) else { return Ok(()) };
    if let Some(replacement) = pending(group, node) {
        copy.to = Some(replacement.new);
        return Ok(());
    }
    if group.replacements.iter().any(|replacement| replacement.new == node) {
        return Ok(());
    }
    match client.preview_replacement(copy.id, copy.pg, node).await {
        Ok(new) => copy.to = Some(new),
        Err(error) => copy.problem = Some(stays(error)?),
    }
    Ok(())
}

/// Returns the reason that a copy cannot move, or passes on an error that should abort the command.
fn stays(error: MetaError) -> Result<String, NodeError> {
    match error {
        MetaError::NotEnoughNodes { needed, have } => Ok(format!("it needs {needed}; {have}")),
        MetaError::Refused { reason } => Ok(reason),
        other => Err(other.into()),
    }
}

/// Moves copies one at a time, including any that arrive meanwhile, until none can move.
async fn give_away(client: &MetaClient, node: NodeId) -> Result<Vec<DrainedCopy>, NodeError> {
    let mut done: BTreeMap<(VolumeId, PgId), DrainedCopy> = BTreeMap::new();
    let mut stuck = BTreeSet::new();
    loop {
        let view = client.cluster().await?;
        let left = copies_on(&view, node);
        stuck.retain(|at| left.iter().any(|copy| (copy.id, copy.pg) == *at));
        let next: Vec<DrainedCopy> =
            left.into_iter().filter(|copy| !stuck.contains(&(copy.id, copy.pg))).collect();
        if next.is_empty() {
            return Ok(done.into_values().collect());
        }
        let all = next.len();
        for (n, mut copy) in next.into_iter().enumerate() {
            eprintln!("{} of {all}: protection group {} of volume \"{}\" ...", n + 1, copy.pg, copy.volume);
            match give_one(client, &copy, node).await? {
                Ok(to) => copy.to = to,
                Err(why) => copy.problem = Some(why),
            }
            if let Some(why) = &copy.problem {
                eprintln!("the copy was not moved: {why}");
                stuck.insert((copy.id, copy.pg));
            }
            done.insert((copy.id, copy.pg), copy);
        }
    }
}

/// Moves a copy and waits for completion. Returns the destination, or `None` if the copy had already moved. The inner error is the
/// reason that it cannot move.
async fn give_one(
    client: &MetaClient,
    copy: &DrainedCopy,
    node: NodeId,
) -> Result<Result<Option<NodeId>, String>, NodeError> {
    loop {
        let volume = client.volume(&copy.volume).await?;
        let Some(group) = volume.pgs.iter().find(|pg| pg.pg == copy.pg) else { return Ok(Ok(None)) };
        if volume.id != copy.id || group.members.iter().all(|member| member.node != node) {
            return Ok(Ok(None));
        }
        if let Some(coming) = group.replacements.iter().find(|replacement| replacement.new == node) {
            // The copy is still being moved onto this node. Wait until that move has finished, then move the
            // copy off the node.
            replace::wait_for_replacement(client, &copy.volume, copy.pg, (coming.old, node))
                .await
                .map(drop)
                .or_else(is_reverted)?;
            continue;
        }
        let begun = match pending(group, node) {
            Some(replacement) => replacement,
            None => match client.begin_replacement(volume.id, copy.pg, group.membership, node).await {
                Ok(begun) => {
                    match begun.pgs.iter().find(|pg| pg.pg == copy.pg).and_then(|pg| pending(pg, node)) {
                        Some(replacement) => replacement,
                        None => continue,
                    }
                }
                Err(MetaError::StaleMembership { .. }) => continue,
                Err(error) => return stays(error).map(Err),
            },
        };
        return match replace::wait_for_replacement(client, &copy.volume, copy.pg, (node, begun.new)).await {
            Ok(_) => Ok(Ok(Some(begun.new))),
            Err(error @ ReplaceError::Reverted { .. }) => Ok(Err(error.to_string())),
            Err(error) => Err(error.into()),
        };
    }
}

fn is_reverted(error: ReplaceError) -> Result<(), ReplaceError> {
    match error {
        ReplaceError::Reverted { .. } => Ok(()),
        other => Err(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(pg: u32, problem: Option<&str>) -> DrainedCopy {
        let (volume, id, to) = ("main".to_owned(), VolumeId(20), problem.is_none().then_some(NodeId(7)));
        DrainedCopy { volume, id, pg: PgId(pg), to, problem: problem.map(str::to_owned) }
    }

    #[test]
    fn the_plan_says_where_each_copy_goes_or_why_it_stays() {
        let copies = vec![held(0, None), held(1, Some("no node is free"))];
        let plan = Plan { node: NodeId(9), az: AzId(2), state: State::Planned, copies };
        let text = plan.to_string();
        assert!(
            text.contains("main    0      7        -\nmain    1      -        no node is free\n"),
            "{text}"
        );
        assert!(text.contains("1 of 2 copies") && text.contains("--dry-run"), "{text}");
        let json = serde_json::to_value(&plan).expect("JSON");
        assert_eq!((json["copies"][0]["to"].as_u64(), json["state"].as_str()), (Some(7), Some("planned")));
        let rest = Plan { state: State::Incomplete, copies: vec![held(1, Some("no node is free"))], ..plan };
        assert!(rest.to_string().contains("stay on storage node 9 for now: 1"), "{rest}");
    }
}
