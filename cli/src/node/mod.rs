//! `sextant node`: administration of storage nodes. `list` is in [`crate::inventory`].
//!
//! | module | purpose |
//! | --- | --- |
//! | [`drain`] | moves all copies off a node |
//! | [`leave`] | resumes or removes a node |
//! | [`can_stop`] | checks whether nodes, or a zone, can be stopped |
//! | [`placement`] | shows where new copies go, and why |
//! | [`maintenance`] | suspends replacement while nodes are stopped |

use clap::{Args, Subcommand};
use sextant_meta::{ClusterView, MetaError, NodeInfo};
use sextant_redo::{AzId, NodeId};

pub(crate) use self::can_stop::can_stop_nodes;
use crate::inventory;
use crate::replace::ReplaceError;
use crate::status::StatusError;
use crate::target::{Ask, Change, TargetError};

pub(crate) mod can_stop;
mod drain;
mod leave;
pub(crate) mod maintenance;
mod placement;

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List storage nodes with their zone, copies, space and problems
    List(Ask),
    /// Show which storage nodes get new copies first, and why
    Placement(Ask),
    /// Check whether storage nodes, or a whole zone, can be stopped now. Exit code 0: yes; 1: no
    CanStop(can_stop::CanStop),
    /// Move all copies from a storage node to other nodes in its zone, one at a time, without interrupting clients
    Drain(Which),
    /// Suspend the replacement of copies while their storage nodes are temporarily stopped
    Maintenance {
        /// Storage nodes that are stopped together: their numbers in `sextant node list`
        #[arg(value_name = "ID", required = true)]
        nodes: Vec<u64>,
        #[command(flatten)]
        pause: maintenance::Pause,
    },
    /// Let a storage node get copies again after `sextant node drain`, or end its maintenance
    Resume(Which),
    /// Remove an empty storage node from the cluster. Its process exits, and its data folder can never rejoin
    Remove(Which),
}

/// Options of the commands that act on one storage node.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// The storage node: its number in `sextant node list`
    #[arg(value_name = "ID")]
    node: u64,
    #[command(flatten)]
    change: Change,
}

/// A failure of `sextant node` or `sextant az`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum NodeError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Look(#[from] StatusError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Move(#[from] ReplaceError),
    #[error("there is no storage node {0}; nothing was changed. `sextant node list` shows them")]
    Unknown(NodeId),
    #[error("there is no storage node in zone {0}; `sextant node list` shows them")]
    EmptyZone(AzId),
    #[error(
        "nothing was changed: stopping these nodes now would make commits wait. Fix the problems listed above, or pass --yes"
    )]
    CannotStop,
    #[error(
        "nothing was changed: with copies in fewer than three zones the loss of one zone stops writes, and may lose data. Pass --yes"
    )]
    FewZones,
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// Runs the subcommand. Returns false if the work is incomplete or `can-stop` answers no.
pub(crate) async fn run(verb: Verb) -> Result<bool, NodeError> {
    match verb {
        Verb::List(ask) => inventory::nodes(ask).await?,
        Verb::Placement(ask) => placement::run(ask).await?,
        Verb::CanStop(ask) => return can_stop::run(ask).await,
        Verb::Drain(which) => return drain::run(which).await,
        Verb::Maintenance { nodes, pause } => return maintenance::begin(&nodes, None, pause).await,
        Verb::Resume(which) => leave::resume(which).await?,
        Verb::Remove(which) => leave::remove(which).await?,
    }
    Ok(true)
}

fn find(view: &ClusterView, id: NodeId) -> Result<&NodeInfo, NodeError> {
    view.nodes.iter().find(|node| node.id == id).ok_or(NodeError::Unknown(id))
}
