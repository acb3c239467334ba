//! Process logging to stderr, filtered by level and module, as text or JSON.
//!
//! Invariant: a filter that is set at run time never hides audit lines, so the change itself is always logged.

mod output;
mod queue;

use std::str::FromStr;
use std::time::Duration;

pub use output::{print_error_line, print_line, write_in_background};
use serde::Deserialize;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::combinator::Or;
use tracing_subscriber::filter::{FilterExt, LevelFilter, Targets};
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, reload};

use crate::live;
use crate::printable::Escaping;

/// An operation that delays a statement for at least this long is logged as slow, in every process.
pub const SLOW_OPERATION_THRESHOLD: Duration = Duration::from_millis(250);

/// The log filter used when none is configured.
const DEFAULT_FILTER: &str = "info";
/// The Raft library's log target, which shows only errors unless the filter names it. The library logs every protocol step and
/// warns twenty times a second while a member is down. The metadata group logs the important events itself.
const RAFT: &str = "openraft";

/// The log target of audit lines.
const AUDIT: &str = "audit";

/// The configured filter, and the targets that are logged whatever it says.
type LogFilter = Or<EnvFilter, Targets, Registry>;

/// The format of log lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Format {
    /// Plain text with time, level, module, message and fields.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

impl Format {
    /// Returns the format's name in flags and configuration files.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Format::Text => "text",
            Format::Json => "json",
        }
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(text: &str) -> Result<Format, String> {
        match text {
            "text" => Ok(Format::Text),
            "json" => Ok(Format::Json),
            _ => Err(format!("\"{text}\" is not a log format; use \"text\" or \"json\"")),
        }
    }
}

impl TryFrom<String> for Format {
    type Error = String;

    fn try_from(text: String) -> Result<Format, String> {
        text.parse()
    }
}

/// Starts logging to stderr as text. See [`init_with_format`].
pub fn init(filter: Option<&str>) {
    init_with_format(filter, Format::Text);
}

/// Starts logging to stderr. `RUST_LOG` overrides `filter`. If neither is set, level `info` and above is
/// shown. A filter that cannot be parsed is reported and replaced by the default. A second call changes
/// nothing.
pub fn init_with_format(filter: Option<&str>, format: Format) {
    let wanted = std::env::var("RUST_LOG")
        .ok()
        .filter(|text| !text.is_empty())
        .or_else(|| filter.map(str::to_owned))
        .unwrap_or_else(|| DEFAULT_FILTER.to_owned());
    let (parsed, complaint) = match EnvFilter::try_new(without_raft(&wanted)) {
        Ok(parsed) => (parsed, None),
        Err(error) => (EnvFilter::new(without_raft(DEFAULT_FILTER)), Some(error)),
    };
    let lines = tracing_subscriber::fmt::layer().with_writer(output::LogOutput(queue::Class::Ordinary));
    let lines = match format {
        Format::Text => lines.fmt_fields(EscapedFields).boxed(),
        Format::Json => lines.json().flatten_event(true).boxed(),
    };
    let (filter, handle) = reload::Layer::<LogFilter, Registry>::new(parsed.or(Targets::new()));
    if tracing_subscriber::registry().with(lines.with_filter(filter)).try_init().is_err() {
        return;
    }
    live::register_setting("log", move |text| {
        handle.reload(run_time_filter(text)?).map_err(|error| error.to_string())?;
        Ok(text.into())
    });
    if let Some(error) = complaint {
        tracing::warn!(filter = %wanted, %error, "the log filter is not valid; using \"{DEFAULT_FILTER}\"");
    }
}

/// Formats the message and the fields of a text line with their control characters escaped, so that an event is always one line.
struct EscapedFields;

impl<'w> FormatFields<'w> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, writer: Writer<'w>, fields: R) -> std::fmt::Result {
        DefaultFields::new().format_fields(Writer::new(&mut Escaping(writer)), fields)
    }
}

/// Parses a filter that is set at run time, and adds the audit lines to what it shows.
fn run_time_filter(text: &str) -> Result<LogFilter, String> {
    let filter = EnvFilter::try_new(without_raft(text))
        .map_err(|error| format!("\"{text}\" is not a valid log filter: {error}"))?;
    let hides_audit = |(target, level): (&str, &str)| {
        target.trim() == AUDIT
            && level.trim().parse::<LevelFilter>().is_ok_and(|level| level < LevelFilter::INFO)
    };
    if text.split(',').filter_map(|directive| directive.split_once('=')).any(hides_audit) {
        return Err("audit lines cannot be turned off at run time: set log in the configuration file and start the process again".to_owned());
    }
    Ok(filter.or(Targets::new().with_target(AUDIT, LevelFilter::INFO)))
}

/// Limits the Raft library to errors, unless the filter names it.
fn without_raft(filter: &str) -> String {
    if filter.contains(RAFT) { filter.to_owned() } else { format!("{filter},{RAFT}=error") }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `SLOW_OPERATION_THRESHOLD`")]
pub use self::SLOW_OPERATION_THRESHOLD as LONG;
#[deprecated(since = "0.3.0", note = "renamed to `init_with_format`")]
pub use self::init_with_format as init_as;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_cannot_forge_a_line() {
        let mut file = tempfile::NamedTempFile::new().expect("a file");
        let lines =
            tracing_subscriber::fmt().fmt_fields(EscapedFields).with_writer(file.reopen().expect("opened"));
        tracing::subscriber::with_default(lines.finish(), || {
            tracing::warn!(user = %"a\nb", "{}", "first\n2026 ERROR second");
        });
        let text = std::io::read_to_string(file.as_file_mut()).expect("read");
        assert!(text.ends_with("first\\n2026 ERROR second user=a\\nb\n"), "{text}");
    }

    #[test]
    fn no_run_time_filter_hides_audit_lines() {
        for text in ["off", "warn", "aud=off", "audit[{class}]=off"] {
            let mut file = tempfile::NamedTempFile::new().expect("a file");
            let lines = tracing_subscriber::fmt::layer().with_writer(file.reopen().expect("opened"));
            let lines = lines.with_filter(run_time_filter(text).expect("valid"));
            tracing::subscriber::with_default(tracing_subscriber::registry().with(lines), || {
                tracing::info!(target: "audit", class = "role", "kept");
                tracing::info!("hidden");
            });
            let logged = std::io::read_to_string(file.as_file_mut()).expect("read");
            assert!(logged.contains("kept") && !logged.contains("hidden"), "{text}: {logged}");
        }
        assert!(run_time_filter("info,audit=off").is_err_and(|why| why.contains("cannot be turned off")));
    }

    #[test]
    fn the_raft_library_is_heard_when_it_is_named() {
        assert_eq!(without_raft("debug"), "debug,openraft=error");
        assert_eq!(without_raft("info,openraft=warn"), "info,openraft=warn");
        assert!(EnvFilter::try_new(without_raft(DEFAULT_FILTER)).is_ok());
    }
}
