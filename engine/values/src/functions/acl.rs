//! The functions that examine an ACL: `aclexplode` and containment.

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::{Datum, GrantedPrivilege, SqlResult, SqlType, function};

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

/// Whether one item of the ACL has the grantor, the grantee and all privileges and grant options of the item `a[1]`.
fn contains(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let granted = |item: &Datum| cx.catalog.rights_given(item.as_str().unwrap_or_default());
    let wanted = granted(&a[1])?;
    for item in a[0].as_array().map(|array| &array.items[..]).unwrap_or_default() {
        let given = granted(item)?;
        let is_given = |one: &GrantedPrivilege| {
            given.iter().any(|own| {
                (own.by, own.to, own.right) == (one.by, one.to, one.right) && own.option >= one.option
            })
        };
        if wanted.iter().all(is_given) {
            return Ok(Datum::Bool(true));
        }
    }
    Ok(Datum::Bool(false))
}

const ACL_AND_ITEM: &[SqlType] = &[SqlType::ACLITEM_ARRAY, SqlType::ACLITEM];

pub(super) static ALL: &[Function<ScalarBody>] = &[
    Function { args: ACL_AND_ITEM, ..function!(stable "@>", [] -> BOOL, contains) },
    Function { args: ACL_AND_ITEM, ..function!(stable "aclcontains", [] -> BOOL, contains) },
];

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
