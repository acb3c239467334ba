//! The operators `*=`, `*<` and so on, which compare rows by the stored form of their fields. `1.0` and `1.00` thus differ. As in
//! PostgreSQL, the order is consistent but has no meaning.

use std::cmp::Ordering;

use super::{Function, ScalarBody};
use crate::row::encode_value;
use crate::{Datum, SqlError, SqlResult, SqlType, dissimilar_fields, function, sqlstate};

fn compare_fields(a: &Datum, b: &Datum, ty: SqlType) -> Ordering {
    match (a, b) {
        (Datum::Null, _) | (_, Datum::Null) => a.is_null().cmp(&b.is_null()),
        // PostgreSQL compares integers as unsigned words.
        _ if let (Some(a), Some(b)) = (a.as_i64(), b.as_i64()) => a.cast_unsigned().cmp(&b.cast_unsigned()),
        _ => encode_value(a, ty.without_modifier()).cmp(&encode_value(b, ty.without_modifier())),
    }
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
        let order = compare_fields(x, y, own.ty);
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
