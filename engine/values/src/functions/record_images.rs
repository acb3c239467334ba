//! The operators `*=`, `*<` and so on, which compare rows by the bytes of their fields in PostgreSQL. `1.0`
//! and `1.00` thus differ.

use std::cmp::Ordering;

use super::{Function, ScalarBody};
use crate::row::encode_value;
use crate::{Datum, SqlError, SqlResult, SqlType, dissimilar_fields, function, image, sqlstate};

/// Returns `None` for different values whose order is not known.
fn compare_fields(a: &Datum, b: &Datum, ty: SqlType) -> Option<Ordering> {
    if a.is_null() || b.is_null() {
        return Some(a.is_null().cmp(&b.is_null()));
    }
    let stored = |value: &Datum| encode_value(value, ty.without_modifier());
    image::compare(a, b, ty).or_else(|| (stored(a) == stored(b)).then_some(Ordering::Equal))
}

fn compare_images(args: &[Datum], test: fn(Ordering) -> bool) -> SqlResult<Datum> {
    let [Datum::Record(a), Datum::Record(b)] = args else {
        return Err(SqlError::internal("a row operator was called with an argument that is not a row"));
    };
    let fields = a.shape.fields.iter().zip(&b.shape.fields);
    for (n, ((own, other), (x, y))) in fields.zip(a.values.iter().zip(&b.values)).enumerate() {
        if own.ty.oid != other.ty.oid {
            return Err(dissimilar_fields(n, own.ty.name(), other.ty.name()));
        }
        let order = match compare_fields(x, y, own.ty) {
            Some(order) => order,
            None if test(Ordering::Less) == test(Ordering::Greater) => Ordering::Less,
            None => {
                let what = format!("ordering rows by the bytes of a field of type {}", own.ty.name());
                return Err(SqlError::unsupported(what).hint("Use <, or cast the field to text."));
            }
        };
        if order.is_ne() {
            return Ok(Datum::Bool(test(order)));
        }
    }
    if a.values.len() != b.values.len() {
        let message = "cannot compare record types with different numbers of columns";
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }
    Ok(Datum::Bool(test(Ordering::Equal)))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("*=", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_eq)),
    function!("*<>", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_ne)),
    function!("*<", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_lt)),
    function!("*<=", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_le)),
    function!("*>", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_gt)),
    function!("*>=", [RECORD, RECORD] -> BOOL, |_, a| compare_images(a, Ordering::is_ge)),
];
