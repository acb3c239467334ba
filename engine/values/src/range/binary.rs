//! PostgreSQL's binary format for ranges and multiranges. A range is a flags byte followed by each finite bound with a length
//! prefix. A multirange is a count followed by each range with a length prefix.

use bytes::{BufMut, BytesMut};

use super::{Bound, Multirange, Range, subtype};
use crate::array::put_length_prefixed;
use crate::binary::Reader;
use crate::{Datum, FormatContext, NoCatalog, SqlResult, SqlType, decode_binary};

const EMPTY: u8 = 1;
const LOWER_INCLUSIVE: u8 = 2;
const UPPER_INCLUSIVE: u8 = 4;
const LOWER_INFINITE: u8 = 8;
const UPPER_INFINITE: u8 = 16;

/// Appends a range in binary format.
pub(crate) fn encode(range: &Range, out: &mut BytesMut) {
    let Some((lower, upper)) = &range.bounds else { return out.put_u8(EMPTY) };
    let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
    out.put_u8(
        flag(lower.inclusive, LOWER_INCLUSIVE)
            | flag(upper.inclusive, UPPER_INCLUSIVE)
            | flag(lower.value.is_none(), LOWER_INFINITE)
            | flag(upper.value.is_none(), UPPER_INFINITE),
    );
    [lower, upper]
        .into_iter()
        .flat_map(|bound| &bound.value)
        .for_each(|value| put_length_prefixed(value, (range.element, range.element.oid), &NoCatalog, out));
}

/// Decodes a range of type `ty` from binary format.
pub(crate) fn decode(bytes: &[u8], ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Range> {
    let element = subtype(ty)?;
    let mut rest = Reader::new(bytes.get(1..).unwrap_or_default(), ty);
    let Some(flags) = bytes.first() else { return Err(rest.bad()) };
    if flags & EMPTY != 0 {
        return if rest.is_empty() { Ok(Range::empty(element)) } else { Err(rest.bad()) };
    }
    let mut value = |infinite: u8| match flags & infinite {
        0 => {
            let field = rest.field()?;
            decode_binary(field.ok_or_else(|| rest.bad())?, element, f)
        }
        _ => Ok(Datum::Null),
    };
    let (lower, upper) = (value(LOWER_INFINITE)?, value(UPPER_INFINITE)?);
    if !rest.is_empty() {
        return Err(rest.bad());
    }
    let lower = Bound::lower(lower, flags & LOWER_INCLUSIVE != 0);
    Range::of_type(ty, lower, Bound::upper(upper, flags & UPPER_INCLUSIVE != 0))
}

impl Multirange {
    /// Appends the multirange in binary format.
    pub(crate) fn encode(&self, out: &mut BytesMut) {
        out.put_i32(self.ranges().len() as i32);
        for range in self.ranges() {
            let mut bytes = BytesMut::new();
            encode(range, &mut bytes);
            out.put_i32(bytes.len() as i32);
            out.put_slice(&bytes);
        }
    }

    /// Decodes a multirange of type `ty` from binary format.
    pub(crate) fn decode(bytes: &[u8], ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Multirange> {
        let mut rest = Reader::new(bytes, ty);
        let mut ranges = Vec::new();
        for _ in 0..rest.count()? {
            let range = rest.field()?.ok_or_else(|| rest.bad())?;
            ranges.push(decode(range, ty, f)?);
        }
        if rest.is_empty() { Ok(Multirange::new(subtype(ty)?, ranges)) } else { Err(rest.bad()) }
    }
}
