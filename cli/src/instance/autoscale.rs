//! `sextant instance autoscale`: adjusts the number of read replicas to their load.
//!
//! In a `sextant dev` cluster the supervisor does the scaling, and this command only changes the policy.

use std::fmt;
use std::fmt::{Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::autoscale::{AutoscalePolicy, Command, PolicyFileError, Scaler, Step};
use sextant_node::shutdown;

use super::InstanceError;
use crate::cluster_file::ClusterFile;
use crate::dev;
use crate::dev::layout::REPLICAS_MAX;
use crate::target::{Change, Output, TargetError};

/// Scale a volume's read replicas with their load: up quickly, down after a delay. A replica finishes its running work before it
/// stops, and a router moves its clients elsewhere.
///
/// In a `sextant dev` cluster (--data) the supervisor does the scaling; this command sets the policy, or shows it if no option is
/// given. In other clusters (--meta) it runs until stopped, and needs --start-command and --stop-command
#[derive(Debug, Args)]
pub(crate) struct Autoscale {
    /// Minimum number of replicas. Default: the current setting, or 0
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(0..=i64::from(REPLICAS_MAX)))]
    min: Option<u16>,
    /// Maximum number of replicas, up to 15, including those started by other means
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=i64::from(REPLICAS_MAX)))]
    max: Option<u16>,
    /// Target average CPU use per replica, in percent. Default: the current setting, or 60
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(1..=100))]
    load: Option<u8>,
    /// How long the load must exceed the target before replicas are started. Default: the current setting, or 3s
    #[arg(long, value_name = "TIME", value_parser = crate::target::parse_seconds)]
    up_after: Option<u32>,
    /// How long fewer replicas must suffice before one is stopped. Default: the current setting, or 5m
    #[arg(long, value_name = "TIME", value_parser = crate::target::parse_seconds)]
    down_after: Option<u32>,
    /// Timeout for a new replica to serve reads, and for a start or stop command. Default: the current setting, or 2m
    #[arg(long, value_name = "TIME", value_parser = crate::target::parse_seconds)]
    start_within: Option<u32>,
    /// Turn off autoscaling in a development cluster, leaving the current replicas running
    #[arg(long, conflicts_with_all = ["meta", "min", "max", "load", "up_after", "down_after", "start_within"])]
    off: bool,
    #[command(flatten)]
    elsewhere: Elsewhere,
    #[command(flatten)]
    change: Change,
}

/// Options for clusters without a `sextant dev` supervisor.
#[derive(Debug, Args)]
struct Elsewhere {
    /// The volume
    #[arg(long, value_name = "NAME", default_value = "main")]
    volume: String,
    /// Names of the replicas that may be started and stopped, in order of preference, separated by commas. Default: autoscaled-1
    /// and so on
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "meta")]
    instances: Vec<String>,
    /// Program and arguments that start a replica. No shell is used unless you invoke one, as in 'sh -c "ssh $SEXTANT_INSTANCE
    /// systemctl start sextant-engine"'. Its environment has SEXTANT_INSTANCE (the name that the replica must use), SEXTANT_NUMBER
    /// (its position among the names), SEXTANT_VOLUME and SEXTANT_META (the metadata addresses)
    #[arg(long, value_name = "COMMAND", requires = "meta", requires = "stop_command")]
    start_command: Option<Command>,
    /// Program and arguments that stop a replica, run like --start-command. It must send SIGTERM, as systemctl stop does, for a
    /// graceful shutdown
    #[arg(long, value_name = "COMMAND", requires = "meta", requires = "start_command")]
    stop_command: Option<Command>,
}

/// An invalid autoscaling request, or a failure to access the policy file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum AutoscaleError {
    #[error("specify the maximum number of replicas with --max N")]
    NoMaximum,
    #[error("the minimum, {min}, is above the maximum, {max}")]
    MinimumAboveMaximum { min: u16, max: u16 },
    #[error(
        "--meta names a cluster that is not a local `sextant dev` cluster: specify how its replicas are started and stopped, with --start-command and \
         --stop-command"
    )]
    NoCommands,
    #[error(
        "a development cluster can autoscale only volume \"main\"; for \"{volume}\" give --meta, --start-command and --stop-command"
    )]
    OtherVolume { volume: String },
    #[error("--instances: {why}")]
    Names { why: String },
    #[error("`sextant serve` runs no replicas. Grow it to several hosts first")]
    OneHost,
    #[error(transparent)]
    Wish(#[from] PolicyFileError),
}

impl AutoscaleError {
    pub(super) fn is_usage_error(&self) -> bool {
        !matches!(self, AutoscaleError::Wish(_))
    }
}

/// The JSON output for a development cluster.
#[derive(Debug, Serialize)]
struct Kept {
    /// The policy; null if autoscaling is off.
    autoscale: Option<AutoscalePolicy>,
    state: State,
    /// Whether the supervisor is running.
    running: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// The policy is unchanged.
    Kept,
    /// The policy would change; this is a dry run.
    Planned,
    /// The policy was changed.
    Changed,
}

impl Display for Kept {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.autoscale {
            Some(autoscale_args) => write!(f, "{autoscale_args}")?,
            None => write!(f, "replica autoscaling is off")?,
        }
        if self.autoscale.is_some() && !self.running {
            write!(f, ". The cluster is not running: this takes effect at its next start")?;
        }
        if self.state == State::Planned {
            write!(f, "\nnothing was changed: --dry-run")?;
        }
        Ok(())
    }
}

impl Autoscale {
    /// Merges the options into the previous policy, `before`.
    fn autoscale_args(&self, before: Option<AutoscalePolicy>) -> Result<AutoscalePolicy, AutoscaleError> {
        if before.is_none() && self.max.is_none() {
            return Err(AutoscaleError::NoMaximum);
        }
        let before = before.unwrap_or_default();
        let autoscale_args = AutoscalePolicy {
            min: self.min.unwrap_or(before.min),
            max: self.max.unwrap_or(before.max),
            load_percent: self.load.unwrap_or(before.load_percent),
            up_after_s: self.up_after.unwrap_or(before.up_after_s),
            down_after_s: self.down_after.unwrap_or(before.down_after_s),
            start_within_s: self.start_within.unwrap_or(before.start_within_s),
        };
        match autoscale_args {
            AutoscalePolicy { min, max, .. } if min > max => {
                Err(AutoscaleError::MinimumAboveMaximum { min, max })
            }
            autoscale_args => Ok(autoscale_args),
        }
    }

    fn changes_nothing(&self) -> bool {
        let Autoscale { min, max, load, up_after, down_after, start_within, off, .. } = self;
        let times = [up_after, down_after, start_within];
        !off && min.is_none() && max.is_none() && load.is_none() && times.iter().all(|time| time.is_none())
    }
}

/// Runs `sextant instance autoscale`.
pub(super) async fn run(asked: Autoscale) -> Result<(), InstanceError> {
    let Some(dir) = asked.change.ask.target.folder() else { return elsewhere(&asked).await };
    if asked.elsewhere.volume != "main" {
        return Err(AutoscaleError::OtherVolume { volume: asked.elsewhere.volume }.into());
    }
    let file = ClusterFile::read(dir).map_err(TargetError::from)?;
    let file = file.ok_or_else(|| TargetError::NoCluster { dir: dir.to_owned() })?;
    if file.is_server {
        return Err(AutoscaleError::OneHost.into());
    }
    let before = AutoscalePolicy::read(dir);
    let (autoscale, mut state) = if asked.changes_nothing() {
        (before.map_err(AutoscaleError::from)?, State::Kept)
    } else if asked.off {
        (None, State::Changed)
    } else {
        // An unreadable policy file is replaced.
        (Some(asked.autoscale_args(before.ok().flatten())?), State::Changed)
    };
    match (&autoscale, state) {
        (_, State::Changed) if asked.change.dry_run => state = State::Planned,
        (Some(autoscale_args), State::Changed) => autoscale_args.write(dir).map_err(AutoscaleError::from)?,
        (None, State::Changed) => _ = AutoscalePolicy::remove(dir).map_err(AutoscaleError::from)?,
        _ => {}
    }
    let running = file.supervisor_pid.is_some() && dev::is_running(dir);
    Ok(asked.change.ask.output.print(&Kept { autoscale, state, running })?)
}

async fn elsewhere(asked: &Autoscale) -> Result<(), InstanceError> {
    let Elsewhere { volume, instances, start_command, stop_command } = &asked.elsewhere;
    let autoscale_args = asked.autoscale_args(None)?;
    let commands = match (start_command, stop_command) {
        (Some(start), Some(stop)) => [start.clone(), stop.clone()],
        _ => return Err(AutoscaleError::NoCommands.into()),
    };
    let names = match instances.is_empty() {
        true => (1..=autoscale_args.max).map(|n| format!("autoscaled-{n}")).collect(),
        false => instances.clone(),
    };
    check(&names)?;
    let meta = asked.change.client()?;
    // Fail now on an unknown volume, instead of logging the error forever.
    meta.volume(volume).await?;
    let scaler = Scaler {
        meta,
        volume: volume.clone(),
        autoscale_args,
        names,
        commands,
        cluster: asked.change.ask.target.meta_argument(),
    };
    sextant_node::logging::write_in_background();
    let output = asked.change.ask.output;
    match asked.change.dry_run {
        true => output.print(&Rehearsed { steps: scaler.dry_run().await? })?,
        false => scaler.run(&|step| print(output, step), Box::pin(shutdown::wait_for_signal())).await?,
    }
    Ok(())
}

/// Checks that the instance names are valid and unique.
fn check(names: &[String]) -> Result<(), AutoscaleError> {
    for (place, name) in names.iter().enumerate() {
        let why = match name {
            name if name.is_empty() || name.chars().any(char::is_control) => {
                format!("\"{}\" is not a valid name", name.escape_debug())
            }
            name if names[..place].contains(name) => format!("\"{name}\" is listed twice"),
            _ => continue,
        };
        return Err(AutoscaleError::Names { why });
    }
    Ok(())
}

/// The JSON output of a dry run.
#[derive(Debug, Serialize)]
struct Rehearsed {
    steps: Vec<Step>,
}

impl Display for Rehearsed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            writeln!(f, "{}", step.why)?;
        }
        if self.steps.is_empty() {
            writeln!(f, "the number of replicas already matches the load")?;
        }
        write!(f, "nothing was changed: --dry-run")
    }
}

/// Prints a step as one line of text or JSON.
fn print(output: Output, step: &Step) -> std::io::Result<()> {
    let line = match output {
        Output::Text => step.why.clone(),
        Output::Json => serde_json::to_string(step)?,
    };
    sextant_node::logging::print_line(&line);
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        asked: Autoscale,
    }

    fn asked(line: &str) -> Result<Autoscale, clap::Error> {
        let words = shlex::split(&format!("autoscale {line}")).expect("words");
        Line::try_parse_from(words).map(|line| line.asked)
    }

    #[test]
    fn what_is_not_said_stays_as_it_was() {
        let autoscale_args = |line, before| {
            asked(line).expect("valid").autoscale_args(before).map_err(|error| error.to_string())
        };
        let first = autoscale_args("--min 1 --max 4 --load 70 --down-after 10m", None).expect("complete");
        assert_eq!(
            first,
            AutoscalePolicy {
                min: 1,
                max: 4,
                load_percent: 70,
                down_after_s: 600,
                ..AutoscalePolicy::default()
            }
        );
        let next = autoscale_args("--max 2 --up-after 10s", Some(first.clone())).expect("complete");
        assert_eq!(next, AutoscalePolicy { max: 2, up_after_s: 10, ..first.clone() });
        assert!(autoscale_args("--min 1", None).expect_err("no maximum").contains("--max"));
        assert!(autoscale_args("--min 5", Some(first)).expect_err("too many").contains("above the maximum"));
        assert!(
            asked("").expect("valid").changes_nothing() && !asked("--off").expect("valid").changes_nothing()
        );
    }

    #[test]
    fn what_cannot_work_is_refused() {
        for bad in [
            "--max 16",
            "--max 0",
            "--load 0",
            "--load 101",
            "--up-after soon",
            "--off --max 2",
            "--off --meta 127.0.0.1:1",
            "--start-command a --stop-command b",
            "--meta 127.0.0.1:1 --start-command a",
            "--meta 127.0.0.1:1 --start-command 'a \"' --stop-command b",
        ] {
            assert!(asked(bad).is_err(), "{bad}");
        }
        assert!(asked("--meta 127.0.0.1:1 --max 2 --start-command 'a b' --stop-command c").is_ok());
        let names = |names: &[&str]| check(&names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
        assert!(names(&["a", "b"]).is_ok() && names(&["a", "a"]).is_err() && names(&["a", ""]).is_err());
    }
}
