//! `sextant region forget`: accepts that no region follows a volume any more.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::region::forget_follower;

use super::CommandError;
use crate::target::Change;

/// Stop reporting a follower that is gone for good. A bound on loss stays
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The primary volume
    #[arg(value_name = "VOLUME")]
    volume: String,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, Serialize)]
struct Forgotten {
    volume: String,
    is_forgotten: bool,
}

impl Display for Forgotten {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verb = if self.is_forgotten { "expects" } else { "would expect" };
        write!(f, "volume \"{}\" {verb} no follower until one connects", self.volume)
    }
}

pub(super) async fn run(Options { volume, change }: Options) -> Result<(), CommandError> {
    forget_follower(&change.client()?, &volume, change.dry_run).await?;
    Ok(change.ask.output.print(&Forgotten { volume, is_forgotten: !change.dry_run })?)
}
