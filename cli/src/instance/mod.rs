//! `sextant instance`: `switchover` and `promote`, which change a volume's writer. `list` is in [`crate::inventory`], and scaling
//! in [`autoscale`].
//!
//! Invariants: the metadata group decides, and the writer releases its lease itself, so interrupting this command has no effect on
//! the switchover. No acknowledged commit is lost.

use std::fmt::{self, Display, Formatter};
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use serde::Serialize;
use sextant_meta::{MetaClient, MetaError, WriterInfo};
use sextant_node::http_get;
use sextant_redo::VolumeEpoch;

use crate::inventory;
use crate::status::StatusError;
use crate::target::{Ask, Change, TargetError};
use autoscale::{Autoscale, AutoscaleError};

pub(crate) mod autoscale;

/// Timeout for the new writer to take over. In a forced promotion the old writer gets four seconds, and then its lease must
/// expire.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Polling interval while waiting for the new writer.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List engines: writers, replicas and standbys
    List(Ask),
    /// Hand a volume over from its writer to a standby. Open transactions get one second to finish, then clients reconnect to the
    /// new writer; no acknowledged commit is lost
    Switchover {
        /// The engine that becomes the writer. Default: the one that a failover would choose
        #[arg(long, value_name = "NAME")]
        to: Option<String>,
        #[command(flatten)]
        autoscale_args: Wish,
    },
    /// Make the engine NAME the volume's writer, even if the current writer does not respond
    Promote {
        /// The engine that becomes the writer
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        autoscale_args: Wish,
    },
    Autoscale(Autoscale),
}

/// Options shared by `switchover` and `promote`.
#[derive(Debug, Args)]
pub(crate) struct Wish {
    /// The volume
    #[arg(long, value_name = "NAME", default_value = "main")]
    volume: String,
    #[command(flatten)]
    change: Change,
}

/// A failure of `sextant instance`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum InstanceError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Look(#[from] StatusError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Autoscale(#[from] AutoscaleError),
    #[error(
        "{to} has not become the writer of volume \"{volume}\" after {seconds} s; the writer is {now}. Nothing that was acknowledged is lost. See the logs \
         of both engines, then try again"
    )]
    NotDone { volume: String, to: String, now: String, seconds: u64 },
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

impl InstanceError {
    /// Whether this is a usage error, which retrying cannot fix.
    pub(crate) fn is_usage_error(&self) -> bool {
        matches!(self, InstanceError::Autoscale(error) if error.is_usage_error())
    }
}

/// The progress of a switchover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// Only planned so far, as in a dry run. Nothing was changed.
    Planned,
    /// The new writer has taken over.
    Done,
}

/// The JSON output of `switchover` and `promote`.
#[derive(Debug, Serialize)]
struct Done {
    volume: String,
    /// The previous writer; null if there was none.
    from: Option<String>,
    to: String,
    /// The writer's volume epoch.
    epoch: VolumeEpoch,
    state: State,
    /// Milliseconds from the request until the new writer served SQL.
    took_ms: u64,
}

impl Display for Done {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Done { volume, from, to, epoch, state, took_ms } = self;
        let from = from.as_deref().unwrap_or("nobody");
        match state {
            State::Planned => {
                writeln!(
                    f,
                    "{to} would replace {from} as the writer of volume \"{volume}\", now at epoch {epoch}"
                )?;
                write!(f, "nothing was changed: --dry-run")
            }
            State::Done => {
                write!(
                    f,
                    "{to} is now the writer of volume \"{volume}\" at epoch {epoch}; the handover from {from} took {took_ms} ms"
                )
            }
        }
    }
}

/// Runs `sextant instance`.
pub(crate) async fn run(verb: Verb) -> Result<(), InstanceError> {
    let (to, force, autoscale_args) = match verb {
        Verb::List(ask) => return Ok(inventory::instances(ask).await?),
        Verb::Switchover { to, autoscale_args } => (to, false, autoscale_args),
        Verb::Promote { name, autoscale_args } => (Some(name), true, autoscale_args),
        Verb::Autoscale(asked) => return autoscale::run(asked).await,
    };
    let client = autoscale_args.change.client()?;
    let volume = client.volume(&autoscale_args.volume).await?;
    let began = Instant::now();
    let planned = client.switch_over(volume.id, to.as_deref(), force, autoscale_args.change.dry_run).await?;
    let mut done = Done {
        volume: autoscale_args.volume,
        from: planned.from,
        to: planned.to,
        epoch: planned.epoch,
        state: State::Planned,
        took_ms: 0,
    };
    if !autoscale_args.change.dry_run {
        done.epoch = wait(&client, &done.volume, &done.to, began).await?;
        done.state = State::Done;
        done.took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    }
    Ok(autoscale_args.change.ask.output.print(&done)?)
}

/// Hands a volume over to the standby `to`, and waits until that serves it.
pub(crate) async fn switch_over(client: &MetaClient, volume: &str, to: &str) -> Result<(), InstanceError> {
    let began = Instant::now();
    client.switch_over(client.volume(volume).await?.id, Some(to), false, false).await?;
    wait(client, volume, to, began).await.map(drop)
}

/// Waits until the new writer serves the volume, and returns its epoch.
async fn wait(
    client: &MetaClient,
    volume: &str,
    to: &str,
    began: Instant,
) -> Result<VolumeEpoch, InstanceError> {
    loop {
        let writer = client.volume(volume).await?.writer;
        if let Some(WriterInfo { epoch, http, .. }) = writer.as_ref().filter(|writer| writer.instance == to)
            && serves(http).await
        {
            return Ok(*epoch);
        }
        if began.elapsed() >= TIMEOUT {
            return Err(InstanceError::NotDone {
                volume: volume.to_owned(),
                to: to.to_owned(),
                now: writer.map_or_else(|| "nobody".to_owned(), |writer| writer.instance),
                seconds: TIMEOUT.as_secs(),
            });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether the engine reports that it is the writer. An engine that this host cannot reach is assumed to be the writer.
async fn serves(http: &str) -> bool {
    match http_get::health(http, Duration::from_secs(1)).await {
        Ok(health) => health["detail"]["role"] == "writer",
        Err(_) => true,
    }
}
