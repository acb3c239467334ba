//! The jsonpath item methods that convert an item to another type, such as `.integer()` and `.date()`.

use super::eval::{Outcome, PathEvaluation, Scope, Value};
use super::method::DateTimeItem;
use crate::datetime::{cast_datetime, round_to_precision};
use crate::json::Json;
use crate::{
    Datum, FormatContext, Numeric, SqlError, SqlResult, SqlType, TimeTz, decode_text, oids, sqlstate, to_text,
};

const NON_NUMERIC_ITEM: &str = "22036";
const INVALID_DATETIME_ARGUMENT: &str = "22031";

/// A method, by its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Conversion(&'static str);

impl Conversion {
    pub(super) fn named(name: &str) -> Option<Conversion> {
        const NAMES: &str =
            "bigint boolean date decimal integer number string time time_tz timestamp timestamp_tz";
        NAMES.split(' ').find(|own| own.eq_ignore_ascii_case(name)).map(Conversion)
    }

    pub(super) fn name(self) -> &'static str {
        self.0
    }

    pub(super) fn most_arguments(self) -> usize {
        if self.0 == "decimal" { 2 } else { usize::from(self.0.starts_with("time")) }
    }

    pub(super) fn datetime_type(self) -> Option<SqlType> {
        Some(match self.0 {
            "date" => SqlType::DATE,
            "time" => SqlType::TIME,
            "time_tz" => SqlType::TIMETZ,
            "timestamp" => SqlType::TIMESTAMP,
            "timestamp_tz" => SqlType::TIMESTAMPTZ,
            _ => return None,
        })
    }
}

impl<'a> PathEvaluation<'a> {
    pub(super) fn convert(
        &self,
        conversion: Conversion,
        arguments: &[i32],
        value: &Value<'a>,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Value<'a>> {
        let name = conversion.name();
        let inapplicable = |code, kinds: &str| {
            scope.raise_or_suppress(code, || {
                format!("jsonpath item method .{name}() can only be applied to {kinds}")
            })
        };
        if let Some(to) = conversion.datetime_type() {
            let Some(Json::String(text)) = value.json() else {
                return Err(inapplicable(INVALID_DATETIME_ARGUMENT, "a string"));
            };
            let item = self
                .iso_item(text)
                .map(|item| self.convert_datetime(&item, to, arguments.first().copied()))
                .transpose()?;
            let unrecognized = || format!("{name} format is not recognized: \"{text}\"");
            let item = item
                .flatten()
                .ok_or_else(|| scope.raise_or_suppress(INVALID_DATETIME_ARGUMENT, unrecognized))?;
            return Ok(Value::Time(Box::new(item)));
        }
        let text = match (value, value.json(), name) {
            (_, Some(Json::String(text)), _) => text.to_owned(),
            (_, Some(Json::Number(number)), _) => number.numeric().to_string(),
            (_, Some(Json::Bool(truth)), "boolean" | "string") => truth.to_string(),
            (Value::Time(item), _, "string") => item.text.clone(),
            (.., "string") => {
                return Err(inapplicable(NON_NUMERIC_ITEM, "a boolean, string, numeric, or datetime value"));
            }
            (.., "boolean") => {
                return Err(inapplicable(NON_NUMERIC_ITEM, "a boolean, string, or numeric value"));
            }
            _ => return Err(inapplicable(NON_NUMERIC_ITEM, "a string or numeric value")),
        };
        let invalid = |ty: &str| {
            scope.raise_or_suppress(NON_NUMERIC_ITEM, || {
                format!("argument \"{text}\" of jsonpath item method .{name}() is invalid for type {ty}")
            })
        };
        let is_number = matches!(value.json(), Some(Json::Number(_)));
        let read = |text: &str, ty| decode_text(text, ty, &FormatContext::default()).ok();
        Ok(match name {
            "string" => Value::string(&text)?,
            "boolean" => {
                let truth = match is_number {
                    true => read(&text, SqlType::INT4).map(|number| number.as_i64() != Some(0)),
                    false => read(&text, SqlType::BOOL).map(|truth| truth.is_true()),
                };
                Value::Part(Json::Bool(truth.ok_or_else(|| invalid(name))?))
            }
            "bigint" | "integer" => {
                let digits =
                    if is_number { Numeric::parse(&text)?.round(0).to_string() } else { text.clone() };
                let number = read(&digits, if name == "bigint" { SqlType::INT8 } else { SqlType::INT4 });
                Value::number(number.and_then(|number| number.as_i64()).ok_or_else(|| invalid(name))?.into())?
            }
            _ => {
                let number = Numeric::parse(&text).map_err(|_| invalid("numeric"))?;
                if !number.is_finite() {
                    let message =
                        || format!("NaN or Infinity is not allowed for jsonpath item method .{name}()");
                    return Err(scope.raise_or_suppress(NON_NUMERIC_ITEM, message));
                }
                Value::number(match precision_and_scale(arguments).map_err(|error| scope.failed(error))? {
                    Some((precision, scale)) => {
                        number.apply_typmod(precision, scale).map_err(|_| invalid("numeric"))?
                    }
                    None => number,
                })?
            }
        })
    }

    /// Converts a datetime item and rounds it. Returns `None` if it lacks a part that the type needs.
    fn convert_datetime(
        &self,
        item: &DateTimeItem,
        to: SqlType,
        digits: Option<i32>,
    ) -> SqlResult<Option<DateTimeItem>> {
        let (from, zone) = (item.ty, self.formatting.timezone());
        let is_time = |ty: SqlType| matches!(ty.oid, oids::TIME | oids::TIMETZ);
        let has_zone = |ty: SqlType| matches!(ty.oid, oids::TIMETZ | oids::TIMESTAMPTZ);
        if is_time(from) && !is_time(to)
            || matches!(
                (from.oid, to.oid),
                (oids::DATE, oids::TIME | oids::TIMETZ) | (oids::TIMESTAMP, oids::TIMETZ)
            )
        {
            return Ok(None);
        }
        if has_zone(from) != has_zone(to) {
            self.require_zone(from, to)?;
        }
        let round =
            |micros| round_to_precision(micros, digits.map_or(6, |digits| digits.min(6).cast_unsigned()));
        let datum = match cast_datetime(&item.datum, to, zone)? {
            Datum::Time(time) => Datum::Time(round(time)),
            Datum::TimeTz(time) => Datum::TimeTz(TimeTz { time: round(time.time), ..time }),
            Datum::Timestamp(us) => Datum::Timestamp(round(us)),
            Datum::TimestampTz(us) => Datum::TimestampTz(round(us)),
            date => date,
        };
        let shown = |datum: Datum, ty| to_text(&datum, ty, &FormatContext::default()).replace(' ', "T");
        let text = match datum {
            Datum::TimeTz(time) => shown(Datum::Time(time.time), SqlType::TIME) + &offset_text(-time.west),
            Datum::TimestampTz(us) => {
                // An item keeps the offset with which it was written.
                let east = if from.oid == to.oid { written_offset(&item.text) } else { zone.offset_at(us) };
                shown(Datum::Timestamp(us + i64::from(east) * 1_000_000), SqlType::TIMESTAMP)
                    + &offset_text(east)
            }
            _ => shown(datum.clone(), to),
        };
        Ok(Some(DateTimeItem { datum, ty: to, text }))
    }
}

/// Returns the seconds east of UTC of a text that ends in `+hh:mm`.
fn written_offset(text: &str) -> i32 {
    let number = |from_end: usize| text[text.len() - from_end..][..2].parse::<i32>().unwrap_or(0);
    (number(5) * 3600 + number(2) * 60) * if text[text.len() - 6..].starts_with('-') { -1 } else { 1 }
}

pub(super) fn offset_text(east: i32) -> String {
    format!("{}{:02}:{:02}", if east < 0 { '-' } else { '+' }, east.abs() / 3600, east.abs() / 60 % 60)
}

fn precision_and_scale(arguments: &[i32]) -> SqlResult<Option<(u16, i16)>> {
    let Some(precision) = arguments.first() else { return Ok(None) };
    let message = match (*precision, arguments.get(1).copied().unwrap_or(0)) {
        (1..=1000, scale @ -1000..=1000) => return Ok(Some((*precision as u16, scale as i16))),
        (1..=1000, scale) => format!("NUMERIC scale {scale} must be between -1000 and 1000"),
        _ => format!("NUMERIC precision {precision} must be between 1 and 1000"),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}
