//! jsonpath item methods, such as `.size()` and `.datetime()`.

use std::cmp::Ordering;

use super::eval::{Flow, Outcome, PathEvaluation, Scope, Sink, Value};
use super::{Accessor, Method};
use crate::datetime::{cast_datetime, date_plus_time};
use crate::json::{Json, Node, Number};
use crate::patterns::parse_date_with_template;
use crate::{
    Datum, Numeric, SqlError, SqlResult, SqlType, TimeTz, compare, decode_text, oids, sqlstate, to_text,
};

/// The OIDs of `time` and `time with time zone`.
const TIMES: [u32; 2] = [1083, 1266];

/// A datetime item, as returned by `.datetime()`.
#[derive(Debug, Clone)]
pub(super) struct DateTimeItem {
    pub(super) datum: Datum,
    pub(super) ty: SqlType,
    /// The value in ISO 8601 format.
    pub(super) text: String,
}

impl DateTimeItem {
    /// Returns the text of the value under the session's settings.
    pub(super) fn sql_text(&self, formatting: &crate::FormatContext<'_>) -> String {
        crate::to_text(&self.datum, self.ty, formatting)
    }
}

impl<'a> PathEvaluation<'a> {
    /// Applies an item method that maps one item to one item.
    pub(super) fn method(
        &self,
        method: Method,
        value: &Value<'a>,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Value<'a>> {
        let json = value.json();
        Ok(match (method, json) {
            (Method::Type, None) => match value {
                Value::Time(moment) => Value::string(moment.ty.name())?,
                _ => Value::Part(Json::Null),
            },
            (Method::Type, Some(json)) => Value::string(json.type_name())?,
            (Method::Size, Some(Json::Array(items))) => {
                Value::Part(Json::Number(Number::Integer(items.len() as i64)))
            }
            (Method::Size, _) if self.is_lax() => Value::Part(Json::Number(Number::Integer(1))),
            (Method::Size, _) => {
                let message = "jsonpath item method .size() can only be applied to an array";
                return Err(scope.raise_or_suppress("22039", || message.to_owned()));
            }
            (Method::Double, _) => Value::number(double(json, scope)?)?,
            (_, Some(Json::Number(n))) => {
                let n = n.numeric();
                Value::number(match method {
                    Method::Abs => n.abs(),
                    Method::Floor => n.floor(),
                    _ => n.ceil(),
                })?
            }
            _ => {
                let name = method.name();
                return Err(scope.raise_or_suppress("22036", || {
                    format!("jsonpath item method .{name}() can only be applied to a numeric value")
                }));
            }
        })
    }

    /// Implements `.keyvalue()`, which yields one object per member.
    pub(super) fn key_values(
        &self,
        value: &Value<'a>,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Sink<'_, 'a>,
    ) -> Flow {
        let Value::Part(Json::Object(members)) = value else {
            let message = "jsonpath item method .keyvalue() can only be applied to an object";
            return Err(scope.raise_or_suppress("2203C", || message.to_owned()).into());
        };
        let id = members.offset_in(self.root);
        for (key, value) in members.iter() {
            let members = vec![
                ("id".into(), Node::Integer(id)),
                ("key".into(), Node::String(key.into())),
                ("value".into(), value.into()),
            ];
            self.next_in_computed(Node::Object(members).encode()?, rest, scope, out)?;
        }
        Ok(())
    }

    /// Implements `.datetime()`, with an optional template.
    pub(super) fn datetime(
        &self,
        template: Option<&str>,
        value: &Value<'a>,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Value<'a>> {
        let Some(Json::String(text)) = value.json() else {
            let message = "jsonpath item method .datetime() can only be applied to a string";
            return Err(scope.raise_or_suppress("22031", || message.to_owned()));
        };
        if let Some(template) = template {
            return match by_template(text, template) {
                Ok(moment) => Ok(Value::Time(Box::new(moment))),
                Err(error) => Err(scope.failed(error)),
            };
        }
        self.iso_item(text).map(|item| Value::Time(Box::new(item))).ok_or_else(|| {
            let error = SqlError::new("22031", format!("datetime format is not recognized: \"{text}\""));
            scope.failed(error.hint("Use a datetime template argument to specify the input data format."))
        })
    }

    pub(super) fn iso_item(&self, text: &str) -> Option<DateTimeItem> {
        let local = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let text = match &text[local.len()..] {
            "" => text.replace(" +", "+").replace(" -", "-"),
            // A zone's abbreviation, such as the `Z` with which JSON often writes UTC.
            name => {
                let zone = crate::TimeZone::abbreviated(name)?;
                let utc = match decode_text(local, SqlType::TIMESTAMP, &self.formatting) {
                    Ok(Datum::Timestamp(us)) => zone.to_utc(us),
                    _ => 0,
                };
                local.trim_end().to_owned() + &super::conversion::offset_text(zone.offset_at(utc))
            }
        };
        let (ty, written) = iso(&text)?;
        Some(DateTimeItem { datum: decode_text(&text, ty, &self.formatting).ok()?, ty, text: written })
    }

    /// Fails unless the function's name ends in `_tz`, which lets a conversion use the session's time zone.
    pub(super) fn require_zone(&self, from: SqlType, to: SqlType) -> SqlResult<()> {
        if self.zoned {
            return Ok(());
        }
        let (from, to) = (from.catalog_name(), to.catalog_name());
        let message = format!("cannot convert value from {from} to {to} without time zone usage");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Use *_tz() function for time zone support."))
    }

    /// Compares two datetime items. Returns `None` if they are not comparable, such as a date and a time of day.
    pub(super) fn compare_times(&self, a: &DateTimeItem, b: &DateTimeItem) -> SqlResult<Option<Ordering>> {
        if a.ty.oid == b.ty.oid {
            return Ok(compare(&a.datum, &b.datum, a.ty));
        }
        let is_time = |moment: &DateTimeItem| TIMES.contains(&moment.ty.oid);
        if is_time(a) != is_time(b) {
            return Ok(None);
        }
        // Of two comparable types, cast to the one that comes later in this list.
        let order = [oids::DATE, oids::TIMESTAMP, oids::TIMESTAMPTZ, TIMES[0], TIMES[1]];
        let rank = |ty: SqlType| order.iter().position(|oid| *oid == ty.oid);
        let (to, other) = if rank(a.ty) > rank(b.ty) { (a.ty, b.ty) } else { (b.ty, a.ty) };
        if matches!(to.oid, oids::TIMESTAMPTZ | 1266) {
            self.require_zone(other, to)?;
        }
        let converted = |moment: &DateTimeItem| match moment.ty.oid == to.oid {
            true => Ok(moment.datum.clone()),
            false => cast_datetime(&moment.datum, to, self.formatting.timezone()),
        };
        Ok(compare(&converted(a)?, &converted(b)?, to))
    }
}

/// Implements `.double()`.
fn double(json: Option<Json<'_>>, scope: Scope<'_, '_>) -> Outcome<Numeric> {
    let (text, complaint) = match json {
        Some(Json::Number(n)) => (
            n.numeric().to_string(),
            "numeric argument of jsonpath item method .double() is out of range for type double precision",
        ),
        Some(Json::String(text)) => (
            text.to_owned(),
            "string argument of jsonpath item method .double() is not a valid representation of a double precision number",
        ),
        _ => {
            let message = "jsonpath item method .double() can only be applied to a string or numeric value";
            return Err(scope.raise_or_suppress("22036", || message.to_owned()));
        }
    };
    match decode_text(&text, SqlType::FLOAT8, &crate::FormatContext::default()) {
        Ok(Datum::Float8(f)) if f.is_finite() => Ok(Numeric::from_f64(f)?),
        _ => Err(scope.raise_or_suppress("22036", || complaint.to_owned())),
    }
}

/// Parses a datetime with a `to_timestamp` template. The fields in the template determine the result type.
fn by_template(text: &str, template: &str) -> SqlResult<DateTimeItem> {
    let parsed = parse_date_with_template(text, template)?;
    // Double-quoted parts of the template are literal text, not fields.
    let fields: String = template.to_uppercase().split('"').step_by(2).collect();
    let has = |names: &[&str]| names.iter().any(|name| fields.contains(name));
    let has_zone = has(&["TZ", "OF"]);
    let has_time = has(&["HH", "MI", "SS", "MS", "US", "FF"]);
    let has_date = has(&["Y", "MM", "DD", "MON", "DAY", "J", "W", "Q", "CC"]);
    let plain = crate::FormatContext::default();
    let shown = |datum: &Datum, ty| to_text(datum, ty, &plain).replace(' ', "T");
    let offset = match parsed.offset {
        Some(offset) => offset,
        None if has_zone => {
            let message = "missing time zone in input string for type timestamptz";
            return Err(SqlError::new(sqlstate::INVALID_DATETIME, message));
        }
        None => 0,
    };
    let zone = format!(
        "{}{:02}:{:02}",
        if offset < 0 { '-' } else { '+' },
        offset.abs() / 3600,
        offset.abs() / 60 % 60
    );
    let local = Datum::Timestamp(date_plus_time(parsed.date, parsed.time)?);
    let time = Datum::Time(parsed.time);
    Ok(match (has_date, has_time || has_zone) {
        (true, false) => {
            let datum = Datum::Date(parsed.date);
            DateTimeItem { text: shown(&datum, SqlType::DATE), datum, ty: SqlType::DATE }
        }
        (true, true) if has_zone => {
            let us = date_plus_time(parsed.date, parsed.time)? - i64::from(offset) * 1_000_000;
            let text = shown(&local, SqlType::TIMESTAMP) + &zone;
            DateTimeItem { text, datum: Datum::TimestampTz(us), ty: SqlType::TIMESTAMPTZ }
        }
        (true, true) => {
            DateTimeItem { text: shown(&local, SqlType::TIMESTAMP), datum: local, ty: SqlType::TIMESTAMP }
        }
        (false, _) if has_zone => {
            let datum = Datum::TimeTz(TimeTz { time: parsed.time, west: -offset });
            DateTimeItem { text: shown(&time, SqlType::TIME) + &zone, datum, ty: SqlType::TIMETZ }
        }
        (false, _) => DateTimeItem { text: shown(&time, SqlType::TIME), datum: time, ty: SqlType::TIME },
    })
}

/// Recognizes an ISO 8601 date or time, and returns its type and PostgreSQL's JSON form of it. Returns `None` for other input.
fn iso(text: &str) -> Option<(SqlType, String)> {
    let is_like = |text: &str, shape: &str| {
        let fits = |(c, wanted): (char, char)| if wanted == '0' { c.is_ascii_digit() } else { c == wanted };
        text.len() == shape.len() && text.chars().zip(shape.chars()).all(fits)
    };
    if is_like(text, "0000-00-00") {
        return Some((SqlType::DATE, text.to_owned()));
    }
    let (date, time) = match text.get(..10).filter(|date| is_like(date, "0000-00-00")) {
        Some(date) => (Some(date), text[10..].strip_prefix([' ', 'T'])?),
        None => (None, text),
    };
    let clock = time.get(..8).filter(|clock| is_like(clock, "00:00:00"))?;
    let (fraction, zone) = time[8..].split_at(time[8..].find(['+', '-']).unwrap_or(time.len() - 8));
    let fraction = match fraction.strip_prefix('.') {
        None if fraction.is_empty() => String::new(),
        Some(digits) if (1..=6).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit()) => {
            format!(".{digits}").trim_end_matches(['0']).trim_end_matches('.').to_owned()
        }
        _ => return None,
    };
    let zone = match zone {
        "" => String::new(),
        zone if is_like(&zone[1..], "0") => format!("{}0{}:00", &zone[..1], &zone[1..]),
        zone if is_like(&zone[1..], "0:00") => format!("{}0{}", &zone[..1], &zone[1..]),
        zone if is_like(&zone[1..], "00") => format!("{zone}:00"),
        zone if is_like(&zone[1..], "00:00") => zone.to_owned(),
        _ => return None,
    };
    let ty = match (date.is_some(), zone.is_empty()) {
        (true, true) => SqlType::TIMESTAMP,
        (true, false) => SqlType::TIMESTAMPTZ,
        (false, is_plain) => SqlType::from_oid(TIMES[usize::from(!is_plain)])?,
    };
    let date = date.map(|date| format!("{date}T")).unwrap_or_default();
    Some((ty, format!("{date}{clock}{fraction}{zone}")))
}
