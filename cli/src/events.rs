//! `sextant events`: shows the cluster events stored by the metadata group.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::moment::{time, truncate_to_seconds};
use sextant_meta::{Event, MetaClient};

use crate::status::StatusError;
use crate::table::Table;
use crate::target::Ask;

/// Show cluster events, newest last: processes that stopped responding or returned, writer changes and replaced copies
#[derive(Debug, Args)]
pub(crate) struct Events {
    #[command(flatten)]
    ask: Ask,
    /// Show the newest N events; the metadata group retains 1000
    #[arg(long, value_name = "N", default_value_t = 50)]
    last: usize,
}

/// An event with its formatted time.
#[derive(Debug, Serialize)]
struct Shown {
    /// The time of the event, in UTC.
    at: String,
    #[serde(flatten)]
    event: Event,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Shows(Vec<Shown>);

/// Runs `sextant events`.
pub(crate) async fn run(events: Events) -> Result<(), StatusError> {
    let Events { ask, last } = events;
    let mut known = MetaClient::new(ask.target.addresses()?).events().await?;
    let shown = known.split_off(known.len().saturating_sub(last));
    let shown = shown.into_iter().map(|event| Shown { at: time(event.at_ms), event });
    Ok(ask.output.print(&Shows(shown.collect()))?)
}

impl Display for Shows {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return writeln!(
                f,
                "nothing is recorded yet. After an upgrade, recording starts one hour after the last metadata member was upgraded"
            );
        }
        let mut table = Table::new(["TIME (UTC)", "WHAT", "NOW", "BEFORE"]);
        for Shown { at, event } in &self.0 {
            let now = event.now.clone().unwrap_or_else(|| "gone".to_owned());
            table.row([
                truncate_to_seconds(at),
                event.subject.clone(),
                now,
                event.was.clone().unwrap_or_default(),
            ]);
        }
        table.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_shown_with_their_time() {
        let event = Event {
            number: 7,
            at_ms: 1_766_204_429_123,
            subject: "storage node 5".to_owned(),
            was: Some("up".to_owned()),
            now: None,
        };
        let shows = Shows(vec![Shown { at: time(event.at_ms), event }]);
        let text = shows.to_string();
        assert!(text.contains("2025-12-20 04:20:29  storage node 5  gone  up"), "{text}");
        let json = serde_json::to_value(&shows).expect("JSON");
        assert_eq!(
            (json[0]["at"].as_str(), json[0]["number"].as_u64()),
            (Some("2025-12-20T04:20:29.123Z"), Some(7))
        );
        assert!(Shows(Vec::new()).to_string().starts_with("nothing is recorded yet"));
    }
}
