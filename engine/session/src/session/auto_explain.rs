//! The `auto_explain.*` settings, which log the plans of slow statements.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::parse::explain::{ExplainOptions, Format};

/// Which plans a session logs, and how.
#[derive(Debug, Clone, Copy)]
pub struct AutoExplain {
    pub min_duration: Duration,
    pub options: ExplainOptions,
    /// Whether statements inside routines are logged too.
    pub includes_nested: bool,
    /// Whether plans are sent to the client as notices instead of being logged.
    pub is_notice: bool,
}

impl AutoExplain {
    /// Returns `None` if no plans are logged.
    pub(super) fn from_settings(settings: &BTreeMap<String, String>) -> Option<AutoExplain> {
        let value = |name: &str| settings.get(name).map(String::as_str);
        let options = ExplainOptions {
            analyze: value("auto_explain.log_analyze") == Some("on"),
            timing: value("auto_explain.log_timing") != Some("off"),
            summary: false,
            costs: true,
            buffers: value("auto_explain.log_buffers") == Some("on"),
            format: match value("auto_explain.log_format") {
                Some("json") => Some(Format::Json),
                Some("xml") => Some(Format::Xml),
                Some("yaml") => Some(Format::Yaml),
                _ => None,
            },
        };
        Some(AutoExplain {
            min_duration: duration(value("auto_explain.log_min_duration")?)?,
            options,
            includes_nested: value("auto_explain.log_nested_statements") == Some("on"),
            is_notice: matches!(value("auto_explain.log_level"), Some("info" | "notice" | "warning")),
        })
    }
}

/// Parses a duration as SHOW prints it. Returns `None` for -1.
fn duration(text: &str) -> Option<Duration> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let millis = match unit {
        "s" => 1000,
        "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => 1,
    };
    Some(Duration::from_millis(number.parse::<u64>().ok()?.saturating_mul(millis)))
}
