//! Formats entries as PostgreSQL writes them to standard error.
//!
//! Invariant: every line that a user's text adds starts with a tab, so it cannot pass for an entry.

use std::net::SocketAddr;

use sextant_node::printable::printable;
use sextant_values::{Datum, FormatContext, SqlType, TimeZone, to_text};

/// The widest padding of an escape.
const WIDTH_MAX: usize = 256;
const MICROS_PER_S: i64 = 1_000_000;

/// The values of the escapes in `log_line_prefix`. Times are in microseconds since 2000-01-01 UTC.
pub(super) struct PrefixValues<'a> {
    pub(super) now: i64,
    pub(super) zone: &'a TimeZone,
    pub(super) pid: i32,
    pub(super) user: &'a str,
    pub(super) database: &'a str,
    pub(super) application: &'a str,
    pub(super) client: Option<SocketAddr>,
    pub(super) started: i64,
    pub(super) command: &'a str,
    pub(super) sqlstate: &'a str,
}

/// Returns the host of a client as PostgreSQL names it.
pub(super) fn host(client: Option<SocketAddr>) -> String {
    client.map_or_else(|| "[local]".to_owned(), |client| client.ip().to_canonical().to_string())
}

impl PrefixValues<'_> {
    /// Expands `log_line_prefix` for the session's line number `line`.
    pub(super) fn expand(&self, prefix: &str, line: u64) -> String {
        let (mut out, mut rest) = (String::new(), prefix);
        while let Some((plain, escape)) = rest.split_once('%') {
            out.push_str(plain);
            let at = escape.find(|c: char| c != '-' && !c.is_ascii_digit()).unwrap_or(escape.len());
            let (padding, mut after) = (&escape[..at], escape[at..].chars());
            let value = after.next().map(|letter| printable(&self.value(letter, line))).unwrap_or_default();
            let width = padding.trim_start_matches('-').parse::<usize>().unwrap_or(0).min(WIDTH_MAX);
            let is_left = padding.starts_with('-');
            out.push_str(&if is_left { format!("{value:<width$}") } else { format!("{value:>width$}") });
            rest = after.as_str();
        }
        out + rest
    }

    fn value(&self, letter: char, line: u64) -> String {
        let unix_seconds = |time: i64| time.div_euclid(MICROS_PER_S) + sextant_values::EPOCH_UNIX_SECONDS;
        let millis = format!(".{:03}", self.now.rem_euclid(MICROS_PER_S) / 1000);
        match letter {
            'a' if self.application.is_empty() => "[unknown]".to_owned(),
            'a' => self.application.to_owned(),
            'b' => "client backend".to_owned(),
            'c' => format!("{:x}.{:x}", unix_seconds(self.started), self.pid),
            'd' => self.database.to_owned(),
            'e' => self.sqlstate.to_owned(),
            'h' => host(self.client),
            'i' => self.command.to_owned(),
            'l' => line.to_string(),
            'm' => self.time(self.now, &millis),
            'n' => format!("{}{millis}", unix_seconds(self.now)),
            'p' => self.pid.to_string(),
            'r' => host(self.client) + &self.client.map(|of| format!("({})", of.port())).unwrap_or_default(),
            's' => self.time(self.started, ""),
            't' => self.time(self.now, ""),
            'u' => self.user.to_owned(),
            'x' | 'Q' => "0".to_owned(),
            '%' => "%".to_owned(),
            _ => String::new(),
        }
    }

    fn time(&self, utc: i64, fraction: &str) -> String {
        let second = Datum::Timestamp(self.zone.to_local(utc - utc.rem_euclid(MICROS_PER_S)));
        let second = to_text(&second, SqlType::TIMESTAMP, &FormatContext::default());
        format!("{second}{fraction} {}", self.zone.abbreviation_at(utc))
    }
}

/// Indents the further lines of `text`, and escapes its control characters other than tabs.
pub(super) fn indented(text: &str) -> String {
    let escaped = |line: &str| line.split('\t').map(printable).collect::<Vec<_>>().join("\t");
    text.lines().map(escaped).collect::<Vec<_>>().join("\n\t")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_expanded_and_padded() {
        let values = PrefixValues {
            now: 86_400_012_345,
            zone: &TimeZone::parse("Asia/Tokyo").unwrap(),
            pid: 26,
            user: "ann\nx",
            database: "app",
            application: "",
            client: Some(([127, 0, 0, 1], 5000).into()),
            started: 0,
            command: "idle",
            sqlstate: "00000",
        };
        for (prefix, wanted) in [
            ("%m [%p] ", "2000-01-02 09:00:00.012 JST [26] "),
            ("%t [%l] %q%u@%d,%a,%r", "2000-01-02 09:00:00 JST [3] ann\\nx@app,[unknown],127.0.0.1(5000)"),
            ("%n %c|%5p|%-5p|%%%é%", "946771200.012 386d4380.1a|   26|26   |%"),
        ] {
            assert_eq!(values.expand(prefix, 3), wanted);
        }
    }

    #[test]
    fn text_cannot_start_a_line() {
        assert_eq!(indented("a\r\n2026 LOG:\tb\rc\u{2028}\n"), "a\n\t2026 LOG:\tb\\rc\\u{2028}");
    }
}
