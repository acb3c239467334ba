//! `sextant segment accept-rollback`: lets a storage node's stale copies count although too few intact copies
//! are left to repair them.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_redo::NodeId;

use super::ReplaceError;
use crate::target::Change;

#[derive(Debug, Args)]
pub(crate) struct AcceptRollback {
    /// The storage node whose folder was restored: its number in `sextant status`
    #[arg(long, value_name = "ID")]
    node: u64,
    /// Confirm that commits may be lost
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, Serialize)]
struct Accepted {
    node: NodeId,
    stale_copies: u64,
    changed: bool,
}

impl Display for Accepted {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "stale copies on storage node {}: {}", self.node, self.stale_copies)?;
        f.write_str(match self.changed {
            true => "they count as they are; commits that no running intact copy has may be lost",
            false => "they would count as they are; nothing was changed: --dry-run",
        })
    }
}

pub(super) async fn run(AcceptRollback { node, yes, change }: AcceptRollback) -> Result<(), ReplaceError> {
    let (node, changed) = (NodeId(node), yes && !change.dry_run);
    let stale_copies = change.client()?.accept_rollback(node, !changed).await?.stale_copies;
    if !yes && !change.dry_run {
        return Err(ReplaceError::UnconfirmedRollback { node });
    }
    Ok(change.ask.output.print(&Accepted { node, stale_copies, changed })?)
}
