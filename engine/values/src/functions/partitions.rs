//! The functions `pg_partition_tree`, `pg_partition_ancestors` and `satisfies_hash_partition`.

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::{Datum, SqlError, SqlResult, SqlType, function, sqlstate};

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

fn satisfies_hash_partition(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let [Datum::Oid(table), Datum::Int4(modulus), Datum::Int4(remainder), key @ ..] = a else {
        return Ok(Datum::Bool(false));
    };
    let message = if *modulus <= 0 {
        "modulus for hash partition must be an integer value greater than zero"
    } else if *remainder < 0 {
        "remainder for hash partition must be an integer value greater than or equal to zero"
    } else if remainder >= modulus {
        "remainder for hash partition must be less than modulus"
    } else {
        let hash = cx.catalog.partition_key_hash(*table, key, cx.types.get(3..).unwrap_or_default())?;
        return Ok(Datum::Bool(hash % *modulus as u64 == *remainder as u64));
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!(stable "satisfies_hash_partition", variadic [OID, INT4, INT4, ANY] -> BOOL, satisfies_hash_partition),
];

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
