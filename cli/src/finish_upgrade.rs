//! `sextant finish-upgrade`: raises the cluster's feature level to that of this build, which ends a rolling upgrade.

use std::fmt::{self, Display, Formatter};
use std::time::{Duration, Instant};

use clap::Args;
use serde::Serialize;
use sextant_meta::{MetaClient, MetaError};
use sextant_redo::FeatureLevel;

use crate::target::{Change, TargetError};

/// How long the command waits for every process to report the new level. A storage node reports only once it has opened its data,
/// which may be after its volumes have opened, and a new metadata leader has no reports at first.
const REPORTS_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// End a rolling upgrade: let the cluster use the formats of this version, and reject older versions from now on
#[derive(Debug, Args)]
pub(crate) struct FinishUpgrade {
    /// Confirm that the cluster can no longer be downgraded
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    change: Change,
}

/// A failure of `sextant finish-upgrade`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum UpgradeError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(
        "the cluster cannot be downgraded afterwards; nothing was changed. Upgrade every process first, also in other regions, \
         and then confirm with --yes"
    )]
    Unconfirmed,
    #[error("cannot print the result: {0}")]
    Print(#[from] std::io::Error),
}

/// The JSON output of `sextant finish-upgrade`.
#[derive(Debug, Serialize)]
struct Finished {
    /// The cluster's feature level before the command.
    before: FeatureLevel,
    /// The feature level after the command. With `--dry-run`, the level that the cluster would get.
    level: FeatureLevel,
    changed: bool,
}

impl Display for Finished {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Finished { before, level, changed } = self;
        if before == level {
            write!(f, "the cluster already has feature level {level}; nothing was changed")
        } else if *changed {
            write!(
                f,
                "raised the feature level from {before} to {level}. Each volume's catalog is migrated when its next writer starts, \
                 for example after `sextant instance switchover`"
            )
        } else {
            write!(
                f,
                "the feature level would be raised from {before} to {level}; nothing was changed: --dry-run"
            )
        }
    }
}

pub(crate) async fn run(FinishUpgrade { yes, change }: FinishUpgrade) -> Result<(), UpgradeError> {
    let meta = change.client()?;
    let before = meta.fetch_cluster_level().await?;
    let level = before.max(FeatureLevel::CURRENT);
    let changed = before < level && !change.dry_run;
    if changed && !yes {
        return Err(UpgradeError::Unconfirmed);
    }
    if changed {
        raise_level_once_supported(&meta, level).await?;
    }
    Ok(change.ask.output.print(&Finished { before, level, changed })?)
}

async fn raise_level_once_supported(meta: &MetaClient, level: FeatureLevel) -> Result<(), MetaError> {
    let deadline = Instant::now() + REPORTS_TIMEOUT;
    let mut announced = String::new();
    loop {
        match meta.raise_cluster_level(level).await {
            Err(MetaError::NotKnownYet { who, .. }) if Instant::now() < deadline => {
                if who != announced {
                    eprintln!("waiting, because {who}");
                    announced = who;
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            raised => return raised.map(drop),
        }
    }
}
