//! The spellings of the setting DateStyle.

use sextant_values::{DateOrder, DateStyle, FormatSettings, SqlError, SqlResult, sqlstate};

/// Parses a DateStyle value: an output format and a field order. A part that is not given keeps its current value.
pub fn date_style(value: &str, now: &str) -> SqlResult<String> {
    let wrong = |detail: String| {
        let message = format!("invalid value for parameter \"DateStyle\": \"{value}\"");
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).detail(detail))
    };
    let (mut form, mut order) = (None, None);
    let (mut form_before, mut order_before) = now.split_once(", ").unwrap_or(("ISO", "MDY"));
    for word in value.split(',').map(str::trim).filter(|word| !word.is_empty()) {
        let lower = word.to_ascii_lowercase();
        let (part, meant) = match lower.as_str() {
            "iso" => (&mut form, "ISO"),
            "sql" => (&mut form, "SQL"),
            "german" => (&mut form, "German"),
            "ymd" => (&mut order, "YMD"),
            "mdy" | "us" => (&mut order, "MDY"),
            "dmy" => (&mut order, "DMY"),
            "default" => {
                (form_before, order_before) = ("ISO", "MDY");
                continue;
            }
            lower if lower.starts_with("postgres") => (&mut form, "Postgres"),
            lower if lower.starts_with("euro") => (&mut order, "DMY"),
            lower if lower.starts_with("noneuro") => (&mut order, "MDY"),
            _ => return wrong(format!("Unrecognized key word: \"{word}\".")),
        };
        if part.replace(meant).is_some_and(|before| before != meant) {
            return wrong("Conflicting \"datestyle\" specifications.".to_owned());
        }
    }
    if form == Some("German") {
        order_before = "DMY";
    }
    Ok(format!("{}, {}", form.unwrap_or(form_before), order.unwrap_or(order_before)))
}

/// Returns the value of DateStyle that gives these settings.
pub(super) fn shown_date_style(styles: &FormatSettings) -> String {
    let form = match styles.date_style {
        DateStyle::Iso => "ISO",
        DateStyle::Sql => "SQL",
        DateStyle::Postgres => "Postgres",
        DateStyle::German => "German",
    };
    let order = match styles.date_order {
        DateOrder::Dmy => "DMY",
        DateOrder::Ymd => "YMD",
        DateOrder::Mdy => "MDY",
    };
    format!("{form}, {order}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_style_keeps_what_is_not_named() {
        let style =
            |value, now| date_style(value, now).map_err(|error| error.detail.clone().unwrap_or_default());
        for (value, now, then) in [
            ("German", "ISO, MDY", "German, DMY"),
            ("YMD", "ISO, DMY", "ISO, YMD"),
            ("postgres, european", "ISO, YMD", "Postgres, DMY"),
            ("sql", "ISO, DMY", "SQL, DMY"),
            ("default", "SQL, DMY", "ISO, MDY"),
            ("german, ymd", "ISO, MDY", "German, YMD"),
            ("", "SQL, DMY", "SQL, DMY"),
        ] {
            assert_eq!(style(value, now).as_deref(), Ok(then), "{value}");
        }
        assert_eq!(style("sql,iso", "ISO, MDY").unwrap_err(), "Conflicting \"datestyle\" specifications.");
        assert_eq!(style("x", "ISO, MDY").unwrap_err(), "Unrecognized key word: \"x\".");
    }
}
