//! The encoding of accumulators for temporary files and for other workers. It never outlives a statement.

use sextant_expr::aggregates::Moments;
use sextant_expr::row_codec::{decode_row, encode_row};
use sextant_values::Datum;

use super::decimal::Decimal;

/// A value that can be written as bytes and read back.
pub(super) trait Codec: Sized {
    fn write(&self, out: &mut Vec<u8>);

    /// Reads a value and advances `input`. Returns `None` if the bytes are damaged.
    fn read(input: &mut &[u8]) -> Option<Self>;
}

macro_rules! numbers {
    ($($ty:ty)*) => {$(
        impl Codec for $ty {
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }

            fn read(input: &mut &[u8]) -> Option<$ty> {
                let (bytes, rest) = input.split_first_chunk()?;
                *input = rest;
                Some(<$ty>::from_le_bytes(*bytes))
            }
        }
    )*};
}

numbers!(u8 u16 u32 i64 i128 f64);

impl<A: Codec, B: Codec> Codec for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }

    fn read(input: &mut &[u8]) -> Option<(A, B)> {
        Some((A::read(input)?, B::read(input)?))
    }
}

impl<T: Codec> Codec for Option<T> {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(self.is_some().into());
        self.iter().for_each(|value| value.write(out));
    }

    fn read(input: &mut &[u8]) -> Option<Option<T>> {
        if u8::read(input)? == 0 { Some(None) } else { T::read(input).map(Some) }
    }
}

impl Codec for Vec<u8> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u32).write(out);
        out.extend_from_slice(self);
    }

    fn read(input: &mut &[u8]) -> Option<Vec<u8>> {
        let len = u32::read(input)? as usize;
        input.split_off(..len).map(<[u8]>::to_vec)
    }
}

impl Codec for Datum {
    fn write(&self, out: &mut Vec<u8>) {
        let mut bytes = Vec::new();
        encode_row(std::slice::from_ref(self), &mut bytes);
        bytes.write(out);
    }

    fn read(input: &mut &[u8]) -> Option<Datum> {
        decode_row(&Vec::read(input)?).ok()?.pop()
    }
}

impl Codec for Decimal {
    fn write(&self, out: &mut Vec<u8>) {
        (self.value, (self.scale, self.display_scale)).write(out);
    }

    fn read(input: &mut &[u8]) -> Option<Decimal> {
        Codec::read(input).map(|(value, (scale, display_scale))| Decimal { value, scale, display_scale })
    }
}

impl Codec for Moments {
    fn write(&self, out: &mut Vec<u8>) {
        (self.count, (self.sum, self.squares)).write(out);
    }

    fn read(input: &mut &[u8]) -> Option<Moments> {
        Codec::read(input).map(|(count, (sum, squares))| Moments { count, sum, squares })
    }
}
