//! The stored form of a partition bound: JSON in `pg_inherits.inhbound`, with each value's bytes in hexadecimal.
//!
//! Values of fixed-width types are stored in the separate list `fixed`, with an empty string as their placeholder. Releases up to
//! 0.2.0 wrote only the empty string, so those bounds are lost. The placeholder remains because those releases cannot open a
//! catalog that has anything else in its position.

use std::sync::Arc;

use serde_json::{Value, json};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, UserTypes, row, sqlstate};

use super::{PartitionBound, PartitionOf, RangeLimit};

/// A stored bound that could not be read.
#[derive(Debug, Clone, PartialEq)]
pub struct UnreadableBound {
    stored: String,
}

impl PartitionBound {
    /// Creates the placeholder for a stored bound that could not be read. It is written back unchanged.
    pub(crate) fn unreadable(stored: String) -> PartitionBound {
        PartitionBound::Unreadable(Arc::new(UnreadableBound { stored }))
    }
}

/// Encodes the bound of a partition.
pub(crate) fn encode(of: &PartitionOf) -> String {
    let mut fixed = Vec::new();
    let mut value = |value: &Datum, ty: SqlType| -> Value {
        if value.is_null() {
            return Value::Null;
        }
        let digits: String = row::encode_value(value, ty).iter().map(|byte| format!("{byte:02x}")).collect();
        if !ty.is_fixed_length() {
            return digits.into();
        }
        fixed.push(digits);
        "".into()
    };
    let mut json = match &of.bound {
        PartitionBound::Unreadable(bound) => return bound.stored.clone(),
        PartitionBound::Default => json!({}),
        PartitionBound::Hash { modulus, remainder } => json!({ "modulus": modulus, "remainder": remainder }),
        PartitionBound::In(values) => {
            json!({ "in": values.iter().map(|datum| value(datum, of.types[0])).collect::<Vec<_>>() })
        }
        PartitionBound::Range(from, to) => {
            let mut limits = |limits: &[RangeLimit]| -> Vec<Value> {
                let limit = |(limit, ty): (&RangeLimit, &SqlType)| match limit {
                    RangeLimit::Least => "min".into(),
                    RangeLimit::Greatest => "max".into(),
                    RangeLimit::At(datum) => value(datum, *ty),
                };
                limits.iter().zip(&of.types).map(limit).collect()
            };
            let from = limits(from);
            json!({ "from": from, "to": limits(to) })
        }
    };
    if !fixed.is_empty() {
        json["fixed"] = fixed.into();
    }
    json.to_string()
}

/// Decodes what [`encode`] wrote, for a partition key of these types.
pub(crate) fn decode(text: &str, types: &[SqlType], user_types: &UserTypes) -> SqlResult<PartitionBound> {
    let damaged = || SqlError::corrupt(format!("partition bound {text} cannot be decoded"));
    let lost = || SqlError::new(sqlstate::DATA_CORRUPTED, "an earlier release stored it without its values");
    let json: Value = serde_json::from_str(text).map_err(|_| damaged())?;
    let list = |name: &str| json.get(name).and_then(Value::as_array);
    let mut fixed = list("fixed").into_iter().flatten().filter_map(Value::as_str);
    let mut value = |json: &Value, ty: SqlType| {
        let digits = match json.as_str() {
            None => return Ok(Datum::Null),
            Some("") if ty.is_fixed_length() => fixed.next().ok_or_else(lost)?,
            Some(digits) => digits,
        };
        let byte = |n: usize| u8::from_str_radix(digits.get(n..n + 2)?, 16).ok();
        let bytes = (0..digits.len()).step_by(2).map(byte).collect::<Option<Vec<u8>>>();
        row::decode_value(&bytes.ok_or_else(damaged)?, ty, user_types)
    };
    if let Some(values) = list("in") {
        let ty = *types.first().ok_or_else(damaged)?;
        return Ok(PartitionBound::In(values.iter().map(|one| value(one, ty)).collect::<SqlResult<_>>()?));
    }
    if let Some(from) = list("from") {
        let mut limits = |all: &[Value]| -> SqlResult<Vec<RangeLimit>> {
            if all.len() != types.len() {
                return Err(damaged());
            }
            let limit = |(one, ty): (&Value, &SqlType)| match one.as_str() {
                Some("min") => Ok(RangeLimit::Least),
                Some("max") => Ok(RangeLimit::Greatest),
                _ => value(one, *ty).map(RangeLimit::At),
            };
            all.iter().zip(types).map(limit).collect()
        };
        return Ok(PartitionBound::Range(limits(from)?, limits(list("to").ok_or_else(damaged)?)?));
    }
    let number = |name: &str| json.get(name).and_then(Value::as_u64).map(|n| n as u32);
    Ok(match (number("modulus"), number("remainder")) {
        (Some(modulus), Some(remainder)) => PartitionBound::Hash { modulus, remainder },
        _ => PartitionBound::Default,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, types: &[SqlType]) -> SqlResult<PartitionBound> {
        decode(text, types, &UserTypes::default())
    }

    #[test]
    fn fixed_width_values_stand_where_earlier_releases_do_not_look() {
        let types = vec![SqlType::INT4, SqlType::TEXT];
        let from = vec![RangeLimit::At(Datum::Int4(-1)), RangeLimit::At(Datum::text(""))];
        let bound = PartitionBound::Range(from, vec![RangeLimit::At(Datum::Int4(200)), RangeLimit::Greatest]);
        let stored = encode(&PartitionOf { parent: 1, types: types.clone(), bound: bound.clone() });
        let expected = json!({"from": ["", ""], "to": ["", "max"], "fixed": ["ffffffff", "c8000000"]});
        assert_eq!(serde_json::from_str::<Value>(&stored).unwrap(), expected);
        assert_eq!(read(&stored, &types), Ok(bound));
    }

    #[test]
    fn bounds_of_earlier_releases_are_read_or_reported_as_lost() {
        let bigint = read(r#"{"in":["c800000000000000",null]}"#, &[SqlType::INT8]);
        assert_eq!(bigint, Ok(PartitionBound::In(vec![Datum::Int8(200), Datum::Null])));
        let date = read(r#"{"from":["min"],"to":[""]}"#, &[SqlType::DATE]);
        assert_eq!(date.unwrap_err().message, "an earlier release stored it without its values");
    }
}
