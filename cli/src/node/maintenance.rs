//! `sextant node maintenance` and `sextant az maintenance`: suspend the replacement of copies while storage nodes are temporarily
//! stopped.
//!
//! Invariants: without `--yes`, maintenance begins only if the nodes can be stopped safely. It expires automatically.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_node::units::Since;
use sextant_redo::{AzId, NodeId};

use super::{NodeError, can_stop};
use crate::target::Change;

/// Options of the maintenance commands.
#[derive(Debug, Args)]
pub(crate) struct Pause {
    /// Maximum duration: 90s, 30m, 2h or 1d. A node that stays down longer is replaced as usual
    #[arg(long = "for", value_name = "TIME", default_value = "1h", value_parser = time)]
    time: u32,
    /// Proceed even if commits would block while the nodes are stopped
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: Change,
}

fn time(text: &str) -> Result<u32, String> {
    Some(crate::target::parse_seconds(text)?)
        .filter(|time| *time > 0)
        .ok_or_else(|| "the time must be above zero, such as 30m".to_owned())
}

/// The JSON output of the maintenance commands.
#[derive(Debug, Serialize)]
struct Outcome {
    nodes: Vec<NodeId>,
    /// Whether the nodes can be stopped without blocking commits.
    can_stop: bool,
    for_s: u32,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// Only planned so far, as in a dry run. Nothing was changed.
    Planned,
    /// Maintenance has begun.
    Begun,
}

impl Display for Outcome {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Outcome { nodes, for_s, state, .. } = self;
        let nodes: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
        let (nodes, time) = (nodes.join(", "), Since(Some(u64::from(*for_s))));
        match state {
            State::Planned => {
                write!(
                    f,
                    "copies on storage nodes {nodes} would stay there{time}; nothing was changed: --dry-run"
                )
            }
            State::Begun => write!(
                f,
                "storage nodes {nodes} can be stopped now; their copies stay there{time}. `sextant node resume` \
                 or `az resume` ends the maintenance once they are back"
            ),
        }
    }
}

/// Begins maintenance of the nodes or the zone. Returns whether it began or, in a dry run, could begin.
pub(crate) async fn begin(nodes: &[u64], az: Option<AzId>, pause: Pause) -> Result<bool, NodeError> {
    let Pause { time, yes, change } = pause;
    let answer = can_stop::evaluate_stop(&change.ask, nodes, az).await?;
    if !answer.can_stop {
        eprintln!("{answer}");
        if !yes && !change.dry_run {
            return Err(NodeError::CannotStop);
        }
    }
    let can_stop = answer.can_stop;
    let mut outcome = Outcome { nodes: answer.nodes, can_stop, for_s: time, state: State::Planned };
    if !change.dry_run {
        let client = change.client()?;
        for node in &outcome.nodes {
            client.set_maintenance_window(*node, Some(time.into())).await?;
        }
        outcome.state = State::Begun;
    }
    change.ask.output.print(&outcome)?;
    Ok(outcome.can_stop || outcome.state == State::Begun)
}

/// Ends maintenance and draining for all nodes of a zone.
pub(crate) async fn end(az: AzId, change: Change) -> Result<(), NodeError> {
    let client = change.client()?;
    let view = client.cluster().await?;
    let nodes: BTreeSet<NodeId> =
        view.nodes.iter().filter(|node| node.az == az).map(|node| node.id).collect();
    if nodes.is_empty() {
        return Err(NodeError::EmptyZone(az));
    }
    for node in nodes {
        super::leave::resume(super::Which { node: node.0, change: change.clone() }).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_units() {
        assert_eq!((time("2h"), time("90s")), (Ok(7200), Ok(90)));
        for bad in ["", "2", "0h", "soon"] {
            assert!(time(bad).is_err_and(|error| error.contains("30m")), "{bad}");
        }
    }

    #[test]
    fn the_end_says_how_to_end_it() {
        let outcome = Outcome { nodes: vec![NodeId(5)], can_stop: true, for_s: 7200, state: State::Begun };
        let text = outcome.to_string();
        assert!(text.contains("for 2 h") && text.contains("sextant node resume"), "{text}");
    }
}
