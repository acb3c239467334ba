//! bit and varbit: strings of bits.

use std::fmt;

use crate::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

/// A bit string. The first bit is the most significant bit of the first byte, and the padding bits after the last are zero.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bits {
    // The fields are in this order so that the derived `Ord` matches the SQL ordering.
    bytes: Vec<u8>,
    len: u32,
}

impl Datum {
    #[must_use]
    pub fn bits(bits: Bits) -> Datum {
        Datum::Bits(std::sync::Arc::new(bits))
    }
}

impl Bits {
    /// Creates a string of `len` bits from packed bytes. Returns `None` if the number of bytes does not match `len`.
    #[must_use]
    pub fn new(len: u32, mut bytes: Vec<u8>) -> Option<Bits> {
        if bytes.len() != (len as usize).div_ceil(8) || i32::try_from(len).is_err() {
            return None;
        }
        if let (Some(last), 1..) = (bytes.last_mut(), len % 8) {
            *last &= 0xff << (8 - len % 8);
        }
        Some(Bits { bytes, len })
    }

    /// Replaces the value by a stored one. Returns `None` if the bytes are not in the form that rows have.
    pub(crate) fn read_stored(&mut self, stored: &[u8]) -> Option<()> {
        let (len, digits) = stored.split_first_chunk()?;
        let mut bytes = std::mem::take(&mut self.bytes);
        bytes.clear();
        bytes.extend_from_slice(digits);
        *self = Bits::new(u32::from_be_bytes(*len), bytes)?;
        Some(())
    }

    /// Collects booleans into a bit string.
    pub(crate) fn from_bools(bits: impl IntoIterator<Item = bool>) -> Bits {
        let bits = bits.into_iter();
        let (mut bytes, mut len, mut byte) = (Vec::with_capacity(bits.size_hint().0.div_ceil(8)), 0u32, 0u8);
        bits.for_each(|bit| {
            (byte, len) = (byte << 1 | u8::from(bit), len + 1);
            if len.is_multiple_of(8) {
                bytes.push(byte);
            }
        });
        if !len.is_multiple_of(8) {
            bytes.push(byte << (8 - len % 8));
        }
        Bits { bytes, len }
    }

    /// Creates a string of `len` bits from a function that returns each byte.
    pub(crate) fn from_fn(len: u32, byte: impl Fn(usize) -> u8) -> Bits {
        let mut bytes: Vec<u8> = (0..(len as usize).div_ceil(8)).map(byte).collect();
        if let (Some(last), 1..) = (bytes.last_mut(), len % 8) {
            *last &= 0xff << (8 - len % 8);
        }
        Bits { bytes, len }
    }

    /// Returns eight bits from position `start` on. Those outside the string are zero.
    #[inline]
    pub(crate) fn byte_at(&self, start: i64) -> u8 {
        let byte = |n: i64| usize::try_from(n).ok().and_then(|n| self.bytes.get(n)).copied().unwrap_or(0);
        let pair = u16::from_be_bytes([byte(start >> 3), byte((start >> 3) + 1)]);
        (pair >> (8 - (start & 7))) as u8
    }

    /// Returns `len` bits from position `start` on. Those outside the string are zero.
    pub(crate) fn window(&self, start: i64, len: u32) -> Bits {
        Bits::from_fn(len, |n| self.byte_at(start + 8 * n as i64))
    }

    /// Returns the concatenation.
    pub(crate) fn followed_by(&self, tail: &Bits) -> Bits {
        let byte = |n: usize| self.byte_at(8 * n as i64) | tail.byte_at(8 * n as i64 - i64::from(self.len));
        Bits::from_fn(self.len.saturating_add(tail.len), byte)
    }

    /// Parses a bit string in binary (`101`, `b101`) or hexadecimal (`x1F`) notation.
    pub fn parse(text: &str) -> SqlResult<Bits> {
        match text.as_bytes().first() {
            Some(b'x' | b'X') => Bits::from_hex(&text[1..]),
            Some(b'b' | b'B') => Bits::from_digits(&text[1..]),
            _ => Bits::from_digits(text),
        }
    }

    /// Parses binary digits, such as `101`.
    pub fn from_digits(text: &str) -> SqlResult<Bits> {
        let wrong = text.chars().find(|c| !matches!(c, '0' | '1'));
        match wrong {
            Some(c) => Err(not_a_digit(c, "binary")),
            None => Ok(Bits::from_bools(text.bytes().map(|b| b == b'1'))),
        }
    }

    /// Parses hexadecimal digits, such as `1F`.
    pub fn from_hex(text: &str) -> SqlResult<Bits> {
        let mut bits = Vec::with_capacity(4 * text.len());
        for c in text.chars() {
            let digit = c.to_digit(16).ok_or_else(|| not_a_digit(c, "hexadecimal"))?;
            bits.extend((0..4).map(|n| digit & (8 >> n) != 0));
        }
        Ok(Bits::from_bools(bits))
    }

    /// The number of bits.
    #[must_use]
    #[allow(clippy::len_without_is_empty, reason = "a length in bits")]
    pub fn len(&self) -> u32 {
        self.len
    }

    /// Returns the bits packed into bytes.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns bit `n`, counted from 0, or false if `n` is past the end.
    pub(crate) fn get(&self, n: u32) -> bool {
        n < self.len && self.bytes[n as usize / 8] & (0x80 >> (n % 8)) != 0
    }

    /// Appends the binary digits.
    pub(crate) fn write(&self, out: &mut String) {
        const NIBBLES: &str = "0000000100100011010001010110011110001001101010111100110111101111";
        let end = out.len() + self.len as usize;
        out.reserve(8 * self.bytes.len());
        for byte in &self.bytes {
            for at in [4 * usize::from(byte >> 4), 4 * usize::from(byte & 15)] {
                out.push_str(&NIBBLES[at..at + 4]);
            }
        }
        out.truncate(end);
    }

    /// Coerces the value to the declared length of `ty`, and returns `None` if no change is needed. `bit(n)` requires exactly n
    /// bits and `varbit(n)` at most n. An explicit cast truncates or pads with zeros instead of failing.
    pub(crate) fn coerce_to_length(&self, ty: SqlType, explicit: bool) -> SqlResult<Option<Bits>> {
        let Some(wanted) = ty.bit_length() else { return Ok(None) };
        let exact = ty.oid == oids::BIT;
        if self.len == wanted || (!exact && self.len < wanted) {
            return Ok(None);
        }
        if explicit {
            return Ok(Some(self.window(0, wanted)));
        }
        Err(match exact {
            true => {
                let message = format!("bit string length {} does not match type bit({wanted})", self.len);
                SqlError::new("22026", message)
            }
            false => {
                let message = format!("bit string too long for type bit varying({wanted})");
                SqlError::new(sqlstate::STRING_TOO_LONG, message)
            }
        })
    }

    /// Returns the lowest `len` bits of an integer.
    pub(crate) fn from_integer(n: i64, len: u32) -> Bits {
        Bits::from_bools((0..len).rev().map(|bit| n >> bit.min(63) & 1 != 0))
    }

    /// Converts the bits to an integer. Returns `None` if there are more than `width` bits.
    pub(crate) fn to_integer(&self, width: u32) -> Option<i64> {
        let padded = self.bytes.iter().fold(0u64, |n, byte| n << 8 | u64::from(*byte));
        (self.len <= width).then_some((padded >> (self.len.wrapping_neg() % 8)).cast_signed())
    }
}

fn not_a_digit(c: char, kind: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_TEXT, format!("\"{c}\" is not a valid {kind} digit"))
}

impl fmt::Display for Bits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut digits = String::new();
        self.write(&mut digits);
        f.write_str(&digits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_lengths() {
        assert_eq!(Bits::parse("x1Fa").unwrap().to_string(), "000111111010");
        assert_eq!(Bits::parse("b101").unwrap().bytes(), [0b1010_0000]);
        assert_eq!(Bits::parse("102").unwrap_err().message, "\"2\" is not a valid binary digit");
        let three = Bits::parse("101").unwrap();
        let bit = |typmod| SqlType { typmod, ..SqlType::BIT };
        assert_eq!(three.coerce_to_length(bit(5), true).unwrap().unwrap().to_string(), "10100");
        assert_eq!(three.coerce_to_length(bit(5), false).unwrap_err().sqlstate, "22026");
        assert_eq!(three.coerce_to_length(SqlType { typmod: 5, ..SqlType::VARBIT }, false), Ok(None));
        assert_eq!(Bits::from_integer(-2, 40).to_string(), format!("{}0", "1".repeat(39)));
        for (text, n) in [("", 0), ("101", 5), ("100000001", 257)] {
            assert_eq!(Bits::parse(text).unwrap().to_integer(64), Some(n));
        }
        let wide = Bits::from_integer(0x0123_4567_89ab_cdef, 64);
        assert_eq!(
            (wide.to_string(), wide.to_integer(32)),
            (format!("{:064b}", 0x0123_4567_89ab_cdef_u64), None)
        );
        assert_eq!(Bits::from_integer(-2, 64).to_integer(64), Some(-2));
        assert_eq!(Bits::new(3, vec![0xff]).unwrap().to_string(), "111");
        assert_eq!(Bits::new(9, vec![0xff]), None);
    }
}
