//! Writes values as the fields of a row in the wire protocol: a length, which is -1 for NULL, and then the text or binary form.

use bytes::{BufMut, BytesMut};

use super::{Datum, FormatContext, SqlType, encode_binary_declared, encode_text, oids};
use crate::ascii_digits::DIGIT_PAIRS;

/// The size of a field's length.
const HEADER: usize = size_of::<u32>();
/// The largest scale that [`put_number`] takes.
const SCALE_MAX: u32 = 20;

/// Appends a value after its length. `declared` is the OID of the column's type, as for [`encode_binary_declared`].
pub fn encode_field(
    datum: &Datum,
    (ty, declared): (SqlType, u32),
    is_binary: bool,
    f: &FormatContext<'_>,
    out: &mut BytesMut,
) {
    sextant_resources::checkpoint();
    match datum {
        Datum::Null => out.put_i32(-1),
        Datum::Text(text) if !is_binary && ty.oid != oids::XML => {
            out.put_u32(text.len() as u32);
            out.put_slice(text.as_bytes());
        }
        Datum::Int2(n) if !is_binary => put_number(i64::from(*n), 0, out),
        Datum::Int4(n) if !is_binary => put_number(i64::from(*n), 0, out),
        Datum::Int8(n) if !is_binary && ty.oid == oids::INT8 => put_number(*n, 0, out),
        Datum::Numeric(n)
            if !is_binary && let Some((unscaled, scale @ ..=SCALE_MAX)) = n.to_unscaled_and_scale() =>
        {
            put_number(unscaled, scale as usize, out);
        }
        _ => {
            out.put_u32(0);
            let start = out.len();
            match is_binary {
                true => encode_binary_declared(datum, (ty, declared), f.catalog, out),
                false => encode_text(datum, ty, f, out),
            }
            let len = (out.len() - start) as u32;
            out[start - HEADER..start].copy_from_slice(&len.to_be_bytes());
        }
    }
}

/// Appends the field of the number `unscaled / 10^scale`. The digits are written in place, because copying a few bytes takes as long.
#[inline(always)]
fn put_number(unscaled: i64, scale: usize, out: &mut BytesMut) {
    let (mut rest, start, sign) = (unscaled.unsigned_abs(), out.len(), usize::from(unscaled < 0));
    let digits = (rest.checked_ilog10().unwrap_or(0) as usize).max(scale) + 1;
    let len = sign + digits + usize::from(scale > 0);
    // The first byte of the number keeps this value if it is the sign.
    out.extend_from_slice(&[b'-'; 32]);
    out.truncate(start + HEADER + len);
    let (header, text) = out[start..].split_at_mut(HEADER);
    header.copy_from_slice(&(len as u32).to_be_bytes());
    let mut whole = &mut text[sign..];
    if scale > 0 {
        let (front, fraction) = whole.split_at_mut(digits - scale);
        fraction[0] = b'.';
        rest = put_last_digits(rest, &mut fraction[1..]);
        whole = front;
    }
    put_last_digits(rest, whole);
}

/// Fills `text` with the last digits of `n`, and returns the number that the other digits form.
#[inline(always)]
fn put_last_digits(mut n: u64, text: &mut [u8]) -> u64 {
    let (first, pairs) = text.as_rchunks_mut::<2>();
    for pair in pairs.iter_mut().rev() {
        (*pair, n) = (DIGIT_PAIRS[(n % 100) as usize], n / 100);
    }
    if let [digit] = first {
        (*digit, n) = (b'0' + (n % 10) as u8, n / 10);
    }
    n
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Numeric;

    proptest! {
        #[test]
        fn a_number_is_written_as_it_is_displayed(n: i64, cut in 0..64u32, scale in 0..25u32) {
            for n in [n >> cut, i64::MIN] {
                let number = Numeric::from_parts(n.into(), scale);
                let (text, mut out) = (number.to_string(), BytesMut::from(&b"x"[..]));
                let ty = (SqlType::NUMERIC, oids::NUMERIC);
                encode_field(&Datum::numeric(number), ty, false, &FormatContext::default(), &mut out);
                let wanted = [&b"x"[..], &(text.len() as u32).to_be_bytes()[..], text.as_bytes()].concat();
                prop_assert_eq!(out.to_vec(), wanted);
            }
        }
    }
}
