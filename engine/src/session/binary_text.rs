//! Finds the text inside values in PostgreSQL's binary format, and converts it between two encodings.
//!
//! Malformed input is copied unchanged from the first invalid part on, and the type's own decoder reports the error.

use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog, oids, sqlstate};

/// A function that appends text converted to the target encoding.
pub(super) type Recode<'r> = &'r dyn Fn(&[u8], &mut Vec<u8>) -> SqlResult<()>;

/// The maximum nesting depth of arrays and rows. A limit is needed because the client chooses the types inside a value.
const DEPTH_MAX: usize = 200;
/// The type byte of an operand in a binary tsquery.
const QUERY_OPERAND: u8 = 1;
/// The code of the phrase operator, the only tsquery operator that is followed by an argument.
const QUERY_PHRASE: u8 = 4;

/// Returns a binary value of type `ty` with all its text converted by `recode`.
pub(super) fn convert(
    bytes: &[u8],
    ty: SqlType,
    catalog: &dyn TypeCatalog,
    recode: Recode<'_>,
) -> SqlResult<Vec<u8>> {
    let mut out = Vec::with_capacity(bytes.len());
    Converter { rest: bytes, out: &mut out, catalog, recode, depth: 0 }.value(ty)?;
    Ok(out)
}

struct Converter<'c> {
    /// The part of the value that was not read yet.
    rest: &'c [u8],
    out: &'c mut Vec<u8>,
    catalog: &'c dyn TypeCatalog,
    recode: Recode<'c>,
    depth: usize,
}

impl Converter<'_> {
    fn value(mut self, ty: SqlType) -> SqlResult<()> {
        match ty.oid {
            // A "char" is a raw byte, not text.
            oids::CHAR => {}
            oids::JSONB | oids::JSONPATH => {
                self.copy(1);
                self.text(self.rest.len())?;
            }
            oids::HSTORE => {
                self.copy(4);
                while self.field(SqlType::TEXT)? {}
            }
            oids::TSVECTOR => self.lexemes()?,
            oids::TSQUERY => self.query()?,
            oids::JSON | oids::REFCURSOR | oids::XML | oids::ACLITEM | oids::CSTRING | oids::UNKNOWN => {
                self.text(self.rest.len())?
            }
            _ if ty.is_string() || ty.is_enum() => self.text(self.rest.len())?,
            _ if ty.is_row() => {
                self.copy(4);
                while let Some(oid) = self.number()
                    && self.field(self.catalog.value_type(oid))?
                {}
            }
            _ if ty.is_array() => {
                let (dimensions, _has_nulls, element) = (self.number(), self.number(), self.number());
                self.copy((dimensions.unwrap_or(0) as usize).saturating_mul(8));
                while self.field(self.catalog.value_type(element.unwrap_or(0)))? {}
            }
            _ => {}
        }
        self.copy(self.rest.len());
        Ok(())
    }

    /// Copies up to `len` bytes.
    fn copy(&mut self, len: usize) {
        let (head, rest) = self.rest.split_at(len.min(self.rest.len()));
        self.out.extend_from_slice(head);
        self.rest = rest;
    }

    /// Copies a 32-bit number, and returns it.
    fn number(&mut self) -> Option<u32> {
        let number = u32::from_be_bytes(*self.rest.first_chunk()?);
        self.copy(4);
        Some(number)
    }

    fn text(&mut self, len: usize) -> SqlResult<()> {
        let (text, rest) = self.rest.split_at(len);
        self.rest = rest;
        (self.recode)(text, self.out)
    }

    /// Converts a zero-terminated string. Returns false if there is none.
    fn word(&mut self) -> SqlResult<bool> {
        let Some(len) = memchr::memchr(0, self.rest) else { return Ok(false) };
        self.text(len)?;
        self.copy(1);
        Ok(true)
    }

    /// Converts a length-prefixed value. Returns false if there is none.
    fn field(&mut self, ty: SqlType) -> SqlResult<bool> {
        let Some(len) = self.number() else { return Ok(false) };
        let Some((field, rest)) = self.rest.split_at_checked(len as usize) else {
            return Ok(len.cast_signed() == -1);
        };
        if self.depth == DEPTH_MAX {
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "binary value is nested too deeply"));
        }
        self.rest = rest;
        let start = self.out.len();
        Converter {
            rest: field,
            out: self.out,
            catalog: self.catalog,
            recode: self.recode,
            depth: self.depth + 1,
        }
        .value(ty)?;
        let len = (self.out.len() - start) as u32;
        self.out[start - 4..start].copy_from_slice(&len.to_be_bytes());
        Ok(true)
    }

    /// Converts a tsvector, in which each word is followed by a count and that many two-byte positions.
    fn lexemes(&mut self) -> SqlResult<()> {
        self.copy(4);
        while self.word()? {
            let positions = self.rest.first_chunk().map_or(0, |count| u16::from_be_bytes(*count));
            self.copy(2 + 2 * usize::from(positions));
        }
        Ok(())
    }

    /// Converts a tsquery, which consists of operators, and of operands with their weights and prefix flag.
    fn query(&mut self) -> SqlResult<()> {
        self.copy(4);
        loop {
            match self.rest {
                [QUERY_OPERAND, ..] => {
                    self.copy(3);
                    if !self.word()? {
                        return Ok(());
                    }
                }
                [_, QUERY_PHRASE, ..] => self.copy(4),
                [_, _, ..] => self.copy(2),
                _ => return Ok(()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use proptest::prelude::*;
    use sextant_values::{FormatContext, NoCatalog, decode_text, encode_binary};

    use super::*;

    fn binary(text: &str, ty: SqlType) -> Vec<u8> {
        let mut out = BytesMut::new();
        encode_binary(&decode_text(text, ty, &FormatContext::default()).unwrap(), ty, &mut out);
        out.to_vec()
    }

    #[test]
    fn all_text_and_nothing_else_is_converted() {
        let recode = |text: &[u8], out: &mut Vec<u8>| {
            out.extend(std::str::from_utf8(text).unwrap().replace('é', "e").bytes());
            Ok(())
        };
        for (oid, text) in [
            (oids::NAME, "é"),
            (oids::JSON, r#"["é"]"#),
            (oids::JSONB, r#"{"é": "é"}"#),
            (oids::JSONPATH, r#"$."é""#),
            (oids::HSTORE, "aé=>é, bé=>NULL"),
            (oids::TSVECTOR, "aé:1,200 bé cé:3A"),
            (oids::TSQUERY, "é:*A <200> !bé & (cé | d)"),
        ] {
            let ty = SqlType::from_oid_unchecked(oid);
            let converted = convert(&binary(text, ty), ty, &NoCatalog, &recode).unwrap();
            assert_eq!(converted, binary(&text.replace('é', "e"), ty), "{text}");
        }
        let texts = SqlType::TEXT.array().unwrap();
        let converted = convert(&binary("{{é,NULL},{a,éé}}", texts), texts, &NoCatalog, &recode).unwrap();
        assert_eq!(converted, binary("{{e,NULL},{a,ee}}", texts));
        assert_eq!(convert("é".as_bytes(), SqlType::BYTEA, &NoCatalog, &recode).unwrap(), "é".as_bytes());
    }

    proptest! {
        #[test]
        fn malformed_values_are_copied(bytes in any::<Vec<u8>>()) {
            let same = |text: &[u8], out: &mut Vec<u8>| {
                out.extend_from_slice(text);
                Ok(())
            };
            for ty in SqlType::all().flat_map(|(ty, _)| [Some(ty), ty.array()]).flatten() {
                prop_assert_eq!(&convert(&bytes, ty, &NoCatalog, &same).unwrap(), &bytes);
            }
        }
    }
}
