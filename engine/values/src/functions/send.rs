//! The body of the `*send` functions, which return a value's binary form as bytea. Applications use them in SQL functions
//! that build IDs from a timestamp and random bytes.

use bytes::BytesMut;

use super::CallContext;
use crate::{Datum, SqlResult, encode_binary_declared};

/// Returns the binary form of the only argument.
pub fn send(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (mut out, ty) = (BytesMut::new(), cx.types[0]);
    encode_binary_declared(&a[0], (ty, ty.oid), cx.catalog, &mut out);
    Ok(Datum::Bytea(out[..].into()))
}
