//! Arrays in PostgreSQL's binary format.

use bytes::{BufMut, BytesMut};

use super::{Array, Dimension, check_dimensions};
use crate::binary::Reader;
use crate::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, TypeCatalog, decode_binary, encode_binary_declared,
    sqlstate,
};

/// Appends an array in binary format, like `array_send`.
pub(crate) fn encode(array: &Array, element_oid: u32, catalog: &dyn TypeCatalog, out: &mut BytesMut) {
    out.put_i32(array.dims.len() as i32);
    out.put_i32(i32::from(array.items.iter().any(Datum::is_null)));
    out.put_u32(element_oid);
    for dim in &array.dims {
        out.put_i32(dim.len);
        out.put_i32(dim.lower);
    }
    for item in &array.items {
        put_length_prefixed(item, (array.element, element_oid), catalog, out);
    }
}

/// Appends a 32-bit length followed by the value in binary format. NULL is the length -1 alone.
pub(crate) fn put_length_prefixed(
    datum: &Datum,
    ty: (SqlType, u32),
    catalog: &dyn TypeCatalog,
    out: &mut BytesMut,
) {
    let start = out.len();
    out.put_i32(-1);
    if !datum.is_null() {
        encode_binary_declared(datum, ty, catalog, out);
        let len = (out.len() - start - 4) as u32;
        out[start..start + 4].copy_from_slice(&len.to_be_bytes());
    }
}

/// Decodes an array with the given element type from binary format, like `array_recv`.
pub(crate) fn decode(bytes: &[u8], element: SqlType, f: &FormatContext<'_>) -> SqlResult<Array> {
    let array = element.array().unwrap_or(SqlType::ANYARRAY);
    let mut rest = Reader::new(bytes, array);
    let count = rest.count()?;
    check_dimensions(count)?;
    let (_has_nulls, sent) = (rest.int()?, rest.int()? as u32);
    if !element.accepts_binary_oid(sent) {
        let message = format!("wrong element type: {sent} instead of {}", element.oid);
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }
    let mut dims = Vec::with_capacity(count);
    for _ in 0..count {
        dims.push(Dimension { len: rest.int()?, lower: rest.int()? });
    }
    if dims.iter().any(|dim| dim.len < 0) {
        return Err(rest.bad());
    }
    let expected: usize = dims.iter().fold(1, |product, dim| dim.len as usize * product.min(1 << 31));
    let expected = if dims.is_empty() { 0 } else { expected };
    // Each element starts with its length, in four bytes.
    if expected > bytes.len() / 4 {
        return Err(rest.bad());
    }
    sextant_resources::reserve(expected * size_of::<Datum>());
    let mut items = Vec::with_capacity(expected);
    for _ in 0..expected {
        sextant_resources::checkpoint();
        items.push(match rest.field()? {
            None => Datum::Null,
            Some(bytes) => decode_binary(bytes, element, f)?,
        });
    }
    if !rest.is_empty() {
        return Err(rest.bad());
    }
    Array::with_dims(element, dims, items)
}
