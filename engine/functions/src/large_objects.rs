//! The SQL functions for large objects. The operations themselves are in `sextant_executor::large_objects`.

use std::sync::Arc;

use sextant_catalog::Acl;
use sextant_expr::{EvalCx, LargeObjectOp, Step, wait};
use sextant_values::functions::Function;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, function, sqlstate};

use super::{SessionFunction, WaitingFunction, shown_acl};

fn int(datum: &Datum) -> i64 {
    datum.as_i64().unwrap_or_default()
}

fn oid(datum: &Datum) -> u32 {
    u32::try_from(int(datum)).unwrap_or_default()
}

fn bytes(datum: &Datum) -> Arc<[u8]> {
    match datum {
        Datum::Bytea(bytes) => bytes.to_vec().into(),
        _ => Arc::new([]),
    }
}

fn run_operation(request: LargeObjectOp) -> Step<Datum> {
    wait(move |host| host.large_object(request))
}

fn run_with_short_result(request: LargeObjectOp) -> Step<Datum> {
    wait(move |host| Box::pin(async move { short(&host.large_object(request).await?) }))
}

/// Narrows an offset to `integer` for the 32-bit functions. Fails if the offset is 2 GiB or more.
fn short(place: &Datum) -> SqlResult<Datum> {
    i32::try_from(int(place)).map(Datum::Int4).map_err(|_| {
        let message = format!("lo_lseek result out of range for large-object descriptor: {}", int(place));
        SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message)
    })
}

fn refuse_file<T>() -> SqlResult<T> {
    Err(SqlError::unsupported("access to files on the server")
        .hint("Use psql's \\lo_import and \\lo_export commands, which work with files on the client."))
}

/// Formats a large object's stored ACL with role names.
fn shown(cx: &EvalCx<'_>, acl: &Datum) -> SqlResult<Datum> {
    let acl = acl.as_str().and_then(Acl::from_stored);
    Ok(acl.map_or(Datum::Null, |acl| {
        cx.catalog_snapshot().map_or(Datum::Null, |view| shown_acl(cx, &view, &acl))
    }))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(volatile "lo_import", [TEXT] -> OID, |_, _| refuse_file()),
    function!(volatile "lo_import", [TEXT, OID] -> OID, |_, _| refuse_file()),
    function!(volatile "lo_export", [OID, TEXT] -> INT4, |_, _| refuse_file()),
    Function {
        result: SqlType::TEXT_ARRAY,
        ..function!(stable "_shown_acl", [TEXT] -> TEXT, |cx, a| shown(cx, &a[0]))
    },
];

pub(super) static WAITING: &[WaitingFunction] = &[
    function!(volatile "lo_creat", [INT4] -> OID, |_, _| run_operation(LargeObjectOp::Create(0))),
    function!(volatile "lo_create", [OID] -> OID, |_, a| run_operation(LargeObjectOp::Create(oid(&a[0])))),
    function!(volatile "lo_from_bytea", [OID, BYTEA] -> OID, |_, a| {
        run_operation(LargeObjectOp::FromBytea(oid(&a[0]), bytes(&a[1])))
    }),
    function!(volatile "lo_unlink", [OID] -> INT4, |_, a| run_operation(LargeObjectOp::Unlink(oid(&a[0])))),
    function!(volatile "lo_open", [OID, INT4] -> INT4, |_, a| {
        run_operation(LargeObjectOp::Open(oid(&a[0]), int(&a[1]) as i32))
    }),
    function!(volatile "lo_close", [INT4] -> INT4, |_, a| run_operation(LargeObjectOp::Close(int(&a[0]) as i32))),
    function!(volatile "loread", [INT4, INT4] -> BYTEA, |_, a| {
        run_operation(LargeObjectOp::Read(int(&a[0]) as i32, int(&a[1]) as i32))
    }),
    function!(volatile "lowrite", [INT4, BYTEA] -> INT4, |_, a| {
        run_operation(LargeObjectOp::Write(int(&a[0]) as i32, bytes(&a[1])))
    }),
    function!(volatile "lo_lseek", [INT4, INT4, INT4] -> INT4, |_, a| {
        run_with_short_result(LargeObjectOp::Seek(int(&a[0]) as i32, int(&a[1]), int(&a[2]) as i32))
    }),
    function!(volatile "lo_lseek64", [INT4, INT8, INT4] -> INT8, |_, a| {
        run_operation(LargeObjectOp::Seek(int(&a[0]) as i32, int(&a[1]), int(&a[2]) as i32))
    }),
    function!(volatile "lo_tell", [INT4] -> INT4, |_, a| run_with_short_result(LargeObjectOp::Tell(int(&a[0]) as i32))),
    function!(volatile "lo_tell64", [INT4] -> INT8, |_, a| run_operation(LargeObjectOp::Tell(int(&a[0]) as i32))),
    function!(volatile "lo_truncate", [INT4, INT4] -> INT4, |_, a| {
        run_operation(LargeObjectOp::Truncate(int(&a[0]) as i32, int(&a[1])))
    }),
    function!(volatile "lo_truncate64", [INT4, INT8] -> INT4, |_, a| {
        run_operation(LargeObjectOp::Truncate(int(&a[0]) as i32, int(&a[1])))
    }),
    function!(volatile "lo_get", [OID] -> BYTEA, |_, a| run_operation(LargeObjectOp::Get(oid(&a[0]), 0, -1))),
    function!(volatile "lo_get", [OID, INT8, INT4] -> BYTEA, |_, a| match int(&a[2]) {
        count if count < 0 => {
            let message = "requested length cannot be negative";
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).into())
        }
        count => run_operation(LargeObjectOp::Get(oid(&a[0]), int(&a[1]), count)),
    }),
    function!(volatile "lo_put", [OID, INT8, BYTEA] -> VOID, |_, a| {
        run_operation(LargeObjectOp::Put(oid(&a[0]), int(&a[1]), bytes(&a[2])))
    }),
];
