//! Every setting of PostgreSQL 15, 17 and 18 with its type, range and default, loaded from `settings.tsv`. Drivers and scripts query them by
//! name and parse the values. An empty column in that file means "not specified".

use std::cmp::Ordering;
use std::sync::LazyLock;

use super::number;

/// The value of `server_version`. Drivers parse the leading number; the rest is for people.
pub const SERVER_VERSION: &str = concat!("15.0 (Sextant ", env!("CARGO_PKG_VERSION"), ")");

/// The settings reported to clients with ParameterStatus, at startup and on every change.
const REPORTED: [&str; 13] = [
    "application_name",
    "client_encoding",
    "DateStyle",
    "default_transaction_read_only",
    "in_hot_standby",
    "integer_datetimes",
    "IntervalStyle",
    "is_superuser",
    "server_encoding",
    "server_version",
    "session_authorization",
    "standard_conforming_strings",
    "TimeZone",
];

/// Settings that SHOW ALL leaves out.
const UNLISTED: [&str; 5] = ["default_with_oids", "is_superuser", "role", "seed", "session_authorization"];

/// Settings that RESET ALL leaves alone.
const KEPT: [&str; 8] = [
    "sextant.as_of",
    "is_superuser",
    "role",
    "seed",
    "session_authorization",
    "transaction_deferrable",
    "transaction_isolation",
    "transaction_read_only",
];

/// The base unit of a numeric setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    None,
    Bytes,
    KiloBytes,
    /// Blocks of 8 kB.
    Blocks,
    MegaBytes,
    Millis,
    Seconds,
    Minutes,
}

/// The type and allowed values of a setting.
#[derive(Debug, Clone)]
pub(super) enum Kind {
    Bool,
    Int {
        min: i64,
        max: i64,
        unit: Unit,
    },
    Real {
        min: f64,
        max: f64,
        unit: Unit,
    },
    /// An enum setting with these case-insensitive values.
    Word(Vec<&'static str>),
    Text,
}

/// When a setting can be changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Context {
    /// Never: the setting is read-only.
    Internal,
    /// Only at server start.
    Postmaster,
    /// Only in the server's configuration.
    Sighup,
    /// Only when a client connects.
    Backend,
    /// Only when a superuser connects.
    SuperuserBackend,
    /// At any time, by a superuser.
    Superuser,
    /// At any time.
    User,
}

/// The definition of one built-in setting.
#[derive(Debug)]
pub(super) struct Setting {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    /// The default value, formatted as SHOW prints it.
    pub(super) default: String,
    pub(super) context: Context,
    pub(super) category: &'static str,
    pub(super) about: &'static str,
    /// The range of versions that list the setting, such as `17..`. SET and SHOW know it in all.
    pub(super) versions: &'static str,
    pub(super) reported: bool,
    pub(super) listed: bool,
    pub(super) reset_by_all: bool,
}

/// The built-in settings, sorted case-insensitively by name for binary search.
pub(super) static TABLE: LazyLock<Vec<Setting>> =
    LazyLock::new(|| include_str!("settings.tsv").lines().skip(1).map(setting).collect());

impl Setting {
    /// Whether ParameterStatus reports the setting in a version.
    pub(super) fn is_reported_in(&self, version: sextant_values::PostgresVersion) -> bool {
        self.reported || self.name == "search_path" && version >= sextant_values::PostgresVersion::V18
    }

    pub(super) fn is_superuser_only(&self) -> bool {
        matches!(self.context, Context::Superuser | Context::SuperuserBackend)
    }
}

fn setting(line: &'static str) -> Setting {
    let mut columns = line.split('\t');
    let mut next = || columns.next().unwrap_or_default();
    let (name, kind, unit, default) = (next(), next(), next(), next());
    let (min, max, words, context, category, about) = (next(), next(), next(), next(), next(), next());
    let unit = match unit {
        "B" => Unit::Bytes,
        "kB" => Unit::KiloBytes,
        "8kB" => Unit::Blocks,
        "MB" => Unit::MegaBytes,
        "ms" => Unit::Millis,
        "s" => Unit::Seconds,
        "min" => Unit::Minutes,
        _ => Unit::None,
    };
    let kind = match kind {
        "bool" => Kind::Bool,
        "integer" => {
            Kind::Int { min: min.parse().unwrap_or(i64::MIN), max: max.parse().unwrap_or(i64::MAX), unit }
        }
        "real" => {
            Kind::Real { min: min.parse().unwrap_or(f64::MIN), max: max.parse().unwrap_or(f64::MAX), unit }
        }
        "enum" => Kind::Word(words.split('|').collect()),
        _ => Kind::Text,
    };
    let default = match (&kind, name) {
        (Kind::Int { unit, .. } | Kind::Real { unit, .. }, _) => {
            shown(name, default.parse().unwrap_or_default(), *unit)
        }
        (_, "server_version") => SERVER_VERSION.to_owned(),
        _ => default.to_owned(),
    };
    let context = match context {
        "internal" => Context::Internal,
        "postmaster" => Context::Postmaster,
        "sighup" => Context::Sighup,
        "backend" => Context::Backend,
        "superuser-backend" => Context::SuperuserBackend,
        "superuser" => Context::Superuser,
        _ => Context::User,
    };
    Setting {
        name,
        kind,
        default,
        context,
        category,
        about,
        versions: next(),
        reported: REPORTED.contains(&name),
        listed: !UNLISTED.contains(&name),
        reset_by_all: !KEPT.contains(&name),
    }
}

/// Formats a number as SHOW prints it. The `tcp_` settings are printed without a unit.
pub(super) fn shown(name: &str, number: f64, unit: Unit) -> String {
    if name.starts_with("tcp_") { number::plain(number) } else { number::spell(number, unit) }
}

/// Returns the index of `name` in [`TABLE`].
pub(super) fn find(name: &str) -> Option<usize> {
    static BY_USUAL_SPELLING: LazyLock<foldhash::HashMap<String, usize>> = LazyLock::new(|| {
        let names = TABLE.iter().map(|row| row.name).enumerate();
        names.flat_map(|(at, name)| [(name.to_owned(), at), (name.to_ascii_lowercase(), at)]).collect()
    });
    let in_any_case = || TABLE.binary_search_by(|row| compare(row.name, name)).ok();
    BY_USUAL_SPELLING.get(name).copied().or_else(in_any_case)
}

fn compare(a: &str, b: &str) -> Ordering {
    let (a, b, mut at) = (a.as_bytes(), b.as_bytes(), 0);
    while at < a.len() && at < b.len() {
        if a[at] != b[at] && !a[at].eq_ignore_ascii_case(&b[at]) {
            return a[at].to_ascii_lowercase().cmp(&b[at].to_ascii_lowercase());
        }
        at += 1;
    }
    a.len().cmp(&b.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_sorted_and_found_in_any_case() {
        assert!(TABLE.windows(2).all(|w| compare(w[0].name, w[1].name).is_lt()));
        assert_eq!(find("datestyle"), find("DateStyle"));
        assert!(find("timezone").is_some());
        assert!(find("no_such_thing").is_none());
        assert_eq!(TABLE.iter().filter(|row| row.reported).count(), REPORTED.len());
    }

    #[test]
    fn every_default_is_a_value_that_its_setting_takes() {
        for row in TABLE.iter() {
            // Skip read-only settings, whose values need not be within their declared range.
            if row.context == Context::Internal {
                continue;
            }
            let spelled = super::super::value::canonical(row, row.name, &row.default, &row.default);
            assert_eq!(spelled.expect(row.name), row.default, "{}", row.name);
        }
    }
}
