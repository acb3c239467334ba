//! `sextant region switchover` and `promote`: turn a follower into the primary.

use std::fmt::{self, Formatter};

use clap::Args;
use sextant_control::region::{self, Promoted, SwitchoverRequest};

use super::CommandError;
use crate::progress::notices;
use crate::target::{Change, Render, operator};

/// Make this region the volume's primary and the other region its follower. Clients wait a few seconds; no data is lost
#[derive(Debug, Args)]
pub(crate) struct Switchover {
    /// The follower volume in this cluster
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// This cluster's archive, which the other region's engines need from then on. Default: the archive of `sextant dev`
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    change: Change,
}

/// Make this region the volume's primary even if the other region is down. Commits not yet replicated are lost
#[derive(Debug, Args)]
pub(crate) struct Promote {
    /// The follower volume in this cluster
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Confirm the loss of commits that the other region acknowledged but has not replicated here
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    change: Change,
}

impl Render for Promoted {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Promoted { volume, loss, is_done, took_ms, .. } = self;
        match is_done {
            true => write!(
                f,
                "volume \"{volume}\" is now writable in this region; promotion took {took_ms} ms. {loss}"
            ),
            false => {
                write!(
                    f,
                    "volume \"{volume}\" would become writable in this region. {loss}\nnothing was changed: --dry-run"
                )
            }
        }
    }
}

pub(super) async fn promote(options: Promote) -> Result<(), CommandError> {
    let Promote { volume, yes, change } = options;
    let promoted = region::promote(&change.client()?, volume, change.consent(yes)).await?;
    Ok(change.ask.output.render(&promoted)?)
}

pub(super) async fn switchover(options: Switchover) -> Result<(), CommandError> {
    let Switchover { volume, archive, change } = options;
    let client = change.client()?;
    let archive = archive.or_else(|| change.ask.target.archive());
    let request = SwitchoverRequest {
        volume,
        archive: archive.ok_or(CommandError::NoArchive { whose: "this region" })?,
        meta: change.ask.target.addresses()?,
        operator: operator(),
        is_dry_run: change.dry_run,
    };
    Ok(change.ask.output.render(&region::switchover(&client, request, &notices()).await?)?)
}
