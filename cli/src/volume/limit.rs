//! `sextant volume limit`: shows or changes the limits on a volume's size and write rate.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_meta::MetaError;
use sextant_meta::limits::{LimitChange, VolumeLimits};

use super::DropError;
use crate::managed::parse_bytes;
use crate::target::Change;

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The volume's name
    #[arg(value_name = "NAME")]
    name: String,
    /// Refuse inserts and updates once the pages in use reach this size, such as 500GiB. none removes the limit
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    size: Option<LimitChange>,
    /// Slow writers to this much log per second, such as 20MiB. none removes the limit
    #[arg(long, value_name = "SIZE", value_parser = parse_rate)]
    write_rate: Option<LimitChange>,
    #[command(flatten)]
    change: Change,
}

fn parse_limit(text: &str) -> Result<Option<u64>, String> {
    (text != "none").then(|| parse_bytes(text)).transpose()
}

fn parse_size(text: &str) -> Result<LimitChange, String> {
    parse_limit(text).map(LimitChange::Size)
}

fn parse_rate(text: &str) -> Result<LimitChange, String> {
    parse_limit(text.strip_suffix("/s").unwrap_or(text)).map(LimitChange::WriteRate)
}

#[derive(Debug, Serialize)]
struct Report {
    volume: String,
    #[serde(flatten)]
    limits: VolumeLimits,
    dry_run: bool,
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verb = if self.dry_run { "would have" } else { "has" };
        write!(f, "volume \"{}\" {verb} {}", self.volume, self.limits)
    }
}

pub(super) async fn run(options: Options) -> Result<(), DropError> {
    let Options { name, size, write_rate, change } = options;
    let (client, changes) = (change.client()?, size.into_iter().chain(write_rate).collect::<Vec<_>>());
    let limits = if changes.is_empty() || change.dry_run {
        let present = client.volume_summary(&name).await.map_err(DropError::Meta)?.limits;
        present.changed(&changes).map_err(|why| MetaError::Refused { reason: why.to_owned() })
    } else {
        client.limit_volume(&name, changes).await
    };
    let report = Report { volume: name, limits: limits.map_err(DropError::Meta)?, dry_run: change.dry_run };
    Ok(change.ask.output.print(&report)?)
}
