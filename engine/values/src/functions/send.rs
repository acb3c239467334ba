//! The `*send` functions, which return a value's binary form as bytea. Applications use them in SQL functions that build IDs from
//! a timestamp and random bytes.

use bytes::BytesMut;

use super::{CallContext, Function, ScalarBody};
use crate::{Datum, SqlResult, encode_binary, function};

fn sent(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let mut out = BytesMut::new();
    encode_binary(&a[0], cx.types[0], &mut out);
    Ok(Datum::Bytea(out[..].into()))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("boolsend", [BOOL] -> BYTEA, sent),
    function!("int2send", [INT2] -> BYTEA, sent),
    function!("int4send", [INT4] -> BYTEA, sent),
    function!("int8send", [INT8] -> BYTEA, sent),
    function!("float4send", [FLOAT4] -> BYTEA, sent),
    function!("float8send", [FLOAT8] -> BYTEA, sent),
    function!("numeric_send", [NUMERIC] -> BYTEA, sent),
    function!("textsend", [TEXT] -> BYTEA, sent),
    function!("byteasend", [BYTEA] -> BYTEA, sent),
    function!("uuid_send", [UUID] -> BYTEA, sent),
    function!("date_send", [DATE] -> BYTEA, sent),
    function!("time_send", [TIME] -> BYTEA, sent),
    function!("timestamp_send", [TIMESTAMP] -> BYTEA, sent),
    function!("timestamptz_send", [TIMESTAMPTZ] -> BYTEA, sent),
    function!("interval_send", [INTERVAL] -> BYTEA, sent),
    function!("inet_send", [INET] -> BYTEA, sent),
    function!("jsonb_send", [JSONB] -> BYTEA, sent),
];
