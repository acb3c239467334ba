//! Validates setting values and converts them to PostgreSQL's canonical form.

use sextant_sql::{CopyEncoding, FastPath, Rewrite, SKIP_FAST_PATHS_SETTING};
use sextant_values::{SqlError, SqlResult, TimeZone, sqlstate};

use super::number::{self, NumberError};
use super::table::{Kind, Setting, Unit, shown};

fn invalid(name: &str, value: &str) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_PARAMETER_VALUE,
        format!("invalid value for parameter \"{name}\": \"{value}\""),
    )
}

/// Whether this value has no effect in Sextant although it would change results in PostgreSQL. Earlier
/// releases accepted such values, so they cause a warning instead of an error.
pub(super) fn is_ignored(setting: &str, value: &str) -> bool {
    match setting {
        "array_nulls" | "backslash_quote" => value == "off",
        "exit_on_error" | "lo_compat_privileges" | "quote_all_identifiers" => value == "on",
        "lc_monetary" | "lc_numeric" | "lc_time" => {
            !matches!(value.split('.').next(), Some("" | "C" | "POSIX" | "en_US"))
        }
        "password_encryption" => value == "md5",
        "scram_iterations" => value != "4096",
        "timezone_abbreviations" => value != "Default",
        _ => false,
    }
}

/// The maximum length of a built-in setting's value. Some, such as `search_path`, are parsed again by many statements.
const VALUE_BYTES_MAX: usize = 256 << 10;

/// Returns the canonical form of `value`. `now` is the setting's current value, and `name` is its name as the client wrote it.
pub(super) fn canonical(setting: &Setting, name: &str, value: &str, now: &str) -> SqlResult<String> {
    if value.len() > VALUE_BYTES_MAX {
        let message = format!("the value of parameter \"{name}\" is longer than {VALUE_BYTES_MAX} bytes");
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    match &setting.kind {
        Kind::Bool => match boolean(value) {
            Some(on) => boolean_of(setting, on),
            None => Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                format!("parameter \"{name}\" requires a Boolean value"),
            )),
        },
        Kind::Int { min, max, unit } => {
            let number = read(name, value, *unit, true)?.round_ties_even();
            if !(f64::from(i32::MIN)..=f64::from(i32::MAX)).contains(&number) {
                return Err(invalid(name, value).hint("Value exceeds integer range."));
            }
            in_range(setting, name, number, (*min as f64, *max as f64), *unit)
        }
        Kind::Real { min, max, unit } => {
            in_range(setting, name, read(name, value, *unit, false)?, (*min, *max), *unit)
        }
        Kind::Word(words) => word(setting, name, value, words),
        Kind::Text => text(setting, value, now),
    }
}

fn read(name: &str, value: &str, unit: Unit, whole: bool) -> SqlResult<f64> {
    number::read(value, unit, whole).map_err(|why| match why {
        NumberError::Number => invalid(name, value),
        NumberError::Unit => invalid(name, value).hint(unit.hint()),
    })
}

fn in_range(
    setting: &Setting,
    name: &str,
    number: f64,
    (min, max): (f64, f64),
    unit: Unit,
) -> SqlResult<String> {
    if (min..=max).contains(&number) {
        return Ok(shown(setting.name, number, unit));
    }
    let [number, min, max] = [number, min, max].map(number::plain);
    let space = if unit == Unit::None { "" } else { " " };
    Err(SqlError::new(
        sqlstate::INVALID_PARAMETER_VALUE,
        format!(
            "{number}{space}{} is outside the valid range for parameter \"{name}\" ({min} .. {max})",
            unit.name()
        ),
    ))
}

pub(super) fn boolean(value: &str) -> Option<bool> {
    let value = value.trim().to_ascii_lowercase();
    match value.as_str() {
        "on" | "1" => Some(true),
        "off" | "of" | "0" => Some(false),
        "" => None,
        prefix if "true".starts_with(prefix) || "yes".starts_with(prefix) => Some(true),
        prefix if "false".starts_with(prefix) || "no".starts_with(prefix) => Some(false),
        _ => None,
    }
}

fn boolean_of(setting: &Setting, on: bool) -> SqlResult<String> {
    match (setting.name, on) {
        ("default_with_oids", true) => {
            let message = "tables declared WITH OIDS are not supported";
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
        }
        _ => Ok(if on { "on" } else { "off" }.to_owned()),
    }
}

fn word(setting: &Setting, name: &str, value: &str, words: &[&str]) -> SqlResult<String> {
    let is_meant = |word: &&&str| match **word {
        "on" | "off" if boolean(value) == Some(**word == "on") => true,
        "debug2" if value.eq_ignore_ascii_case("debug") => true,
        word => word.eq_ignore_ascii_case(value),
    };
    if let Some(word) = words.iter().find(is_meant) {
        return Ok((*word).to_owned());
    }
    if setting.name == "client_min_messages" && value.eq_ignore_ascii_case("info") {
        return Ok("info".to_owned());
    }
    Err(invalid(name, value).hint(format!("Available values: {}.", words.join(", "))))
}

fn text(setting: &Setting, value: &str, now: &str) -> SqlResult<String> {
    let name = setting.name;
    match name {
        "client_encoding" => {
            let encoding = CopyEncoding::from_name(value).ok_or_else(|| invalid(name, value))?;
            // Drivers take SQL_ASCII as a request to pass text on as bytes.
            let is_ascii = value.replace(['_', '-'], "").eq_ignore_ascii_case("sqlascii");
            Ok(if is_ascii { "SQL_ASCII" } else { encoding.name() }.to_owned())
        }
        "application_name" => Ok(printable_ascii(value)),
        "createrole_self_grant"
            if !value.trim().is_empty()
                && !value
                    .split(',')
                    .all(|word| ["set", "inherit"].contains(&word.trim().to_ascii_lowercase().as_str())) =>
        {
            Err(invalid(name, value).hint("Available values: set, inherit."))
        }
        "DateStyle" => sextant_sql::date_style(value, now),
        "TimeZone" | "cron.timezone" | "log_timezone" => {
            TimeZone::parse(value.trim()).map(|zone| zone.name().to_owned()).map_err(|_| invalid(name, value))
        }
        "sextant.acknowledged" | "sextant.read_after"
            if !value.is_empty() && value.parse::<u64>().is_err() =>
        {
            Err(invalid(name, value).hint("Use a value returned by sextant_commit_lsn()."))
        }
        SKIP_FAST_PATHS_SETTING if !FastPath::is_valid_list(value) => {
            let names = FastPath::list_words().collect::<Vec<_>>().join(", ");
            Err(invalid(name, value).hint(format!("Available values: {names}.")))
        }
        "sextant.debug_skip_rewrites" if Rewrite::parse_list(value).is_none() => {
            let names = Rewrite::ALL.map(|(_, name)| name).join(", ");
            Err(invalid(name, value).hint(format!("Available values: {names}.")))
        }
        // A misspelled kind would leave the session unprotected.
        "restrict_nonsystem_relation_kind" if !value.trim().is_empty() => {
            let is_known =
                |kind: &&str| ["view", "foreign-table"].iter().any(|known| kind.eq_ignore_ascii_case(known));
            match value.split(',').map(|kind| kind.trim().trim_matches('"')).find(|kind| !is_known(kind)) {
                Some(kind) => Err(invalid(name, value).detail(format!("Unrecognized key word: \"{kind}\"."))),
                None => Ok(value.to_owned()),
            }
        }
        "default_tablespace" if !matches!(value, "" | "pg_default") => {
            Err(invalid(name, value).detail(format!("Tablespace \"{value}\" does not exist.")))
        }
        "default_table_access_method" if value != "heap" => {
            Err(invalid(name, value).detail(format!("Table access method \"{value}\" does not exist.")))
        }
        _ => Ok(value.to_owned()),
    }
}

/// Truncates a name to 63 bytes and replaces each byte that is not printable ASCII with a question mark, as PostgreSQL does.
pub(crate) fn printable_ascii(name: &str) -> String {
    let bytes = name[..name.floor_char_boundary(63)].bytes();
    bytes.map(|byte| if matches!(byte, b' '..=b'~') { char::from(byte) } else { '?' }).collect()
}
