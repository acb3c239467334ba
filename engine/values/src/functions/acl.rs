//! `aclexplode`, which expands an ACL into one row per privilege.

use super::{CallContext, Function, Rows, SetReturningFunction, one_column};
use crate::{Datum, SqlResult, SqlType, function};

fn explode(cx: &CallContext<'_>, acl: &Datum) -> SqlResult<Rows> {
    let items = acl.as_array().map(|array| &array.items[..]).unwrap_or_default();
    let mut rows = Vec::new();
    for item in items {
        for given in cx.catalog.rights_given(item.as_str().unwrap_or_default())? {
            let (by, to) = (Datum::Oid(given.by), Datum::Oid(given.to));
            rows.push(Ok(vec![by, to, Datum::text(given.right), Datum::Bool(given.option)]));
        }
    }
    Ok(Box::new(rows.into_iter()))
}

pub(super) static ROWS: &[SetReturningFunction] = &[SetReturningFunction {
    columns: &[
        ("grantor", SqlType::OID),
        ("grantee", SqlType::OID),
        ("privilege_type", SqlType::TEXT),
        ("is_grantable", SqlType::BOOL),
    ],
    ..one_column(Function {
        args: &[SqlType::from_oid_unchecked(1009)],
        ..function!(stable "aclexplode", [TEXT] -> RECORD, |cx, a| explode(cx, &a[0]))
    })
}];
