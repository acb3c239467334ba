//! The set-returning functions `pg_partition_tree` and `pg_partition_ancestors`.

use super::{CallContext, Rows, SetReturningFunction, one_column};
use crate::{Datum, SqlType, function};

fn oid(datum: &Datum) -> u32 {
    datum.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

fn ancestors(cx: &CallContext<'_>, a: &[Datum]) -> Rows {
    let line = cx.catalog.partition_line(oid(&a[0]));
    Box::new(line.into_iter().map(|oid| Ok(vec![Datum::Oid(oid)])))
}

fn tree(cx: &CallContext<'_>, a: &[Datum]) -> Rows {
    let members = cx.catalog.partition_tree(oid(&a[0]));
    Box::new(members.into_iter().map(|member| {
        Ok(vec![
            Datum::Oid(member.oid),
            member.parent.map_or(Datum::Null, Datum::Oid),
            Datum::Bool(member.is_leaf),
            Datum::Int4(member.level),
        ])
    }))
}

pub(super) static ROWS: &[SetReturningFunction] = &[
    SetReturningFunction {
        columns: &[("relid", SqlType::REGCLASS)],
        ..one_column(
            function!(stable "pg_partition_ancestors", [REGCLASS] -> REGCLASS, |cx, a| Ok(ancestors(cx, a))),
        )
    },
    SetReturningFunction {
        columns: &[
            ("relid", SqlType::REGCLASS),
            ("parentrelid", SqlType::REGCLASS),
            ("isleaf", SqlType::BOOL),
            ("level", SqlType::INT4),
        ],
        ..one_column(function!(stable "pg_partition_tree", [REGCLASS] -> RECORD, |cx, a| Ok(tree(cx, a))))
    },
];
