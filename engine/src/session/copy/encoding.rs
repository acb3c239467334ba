//! Converts COPY data between UTF-8 and other encodings.

use encoding_rs::{DecoderResult, EncoderResult, Encoding};
use sextant_sql::CopyEncoding;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::session::codes::UNTRANSLATABLE_CHARACTER;

/// The maximum length of a UTF-8 character, which bounds the bytes buffered when one is split across messages.
const CHARACTER_BYTES_MAX: usize = 4;

/// A streaming decoder to UTF-8 that accepts input split at any byte.
pub(in crate::session) struct Decoder {
    encoding: CopyEncoding,
    /// The decoder for encodings other than UTF-8 and LATIN1.
    other: Option<encoding_rs::Decoder>,
    /// The bytes received so far of an incomplete character.
    begun: Vec<u8>,
}

/// Returns the error for an invalid byte sequence. Like PostgreSQL, it shows as many bytes as the lead byte implies.
fn invalid(bytes: &[u8]) -> SqlError {
    let len = match bytes.first() {
        Some(0xc0..=0xdf) => 2,
        Some(0xe0..=0xef) => 3,
        Some(0xf0..=0xf7) => 4,
        _ => 1,
    };
    SqlError::new(
        sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
        format!("invalid byte sequence for encoding \"UTF8\": {}", shown(&bytes[..len.min(bytes.len())])),
    )
}

fn shown(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("0x{byte:02x}")).collect::<Vec<_>>().join(" ")
}

fn untranslatable(bytes: &[u8], from: &str, to: &str) -> SqlError {
    let bytes = shown(bytes);
    SqlError::new(
        UNTRANSLATABLE_CHARACTER,
        format!(
            "character with byte sequence {bytes} in encoding \"{from}\" has no equivalent in encoding \"{to}\""
        ),
    )
}

/// Validates that `bytes` are UTF-8 without zero bytes.
pub(in crate::session) fn utf8(bytes: &[u8]) -> SqlResult<&str> {
    match std::str::from_utf8(bytes) {
        Ok(text) => match memchr::memchr(0, bytes) {
            Some(_) => Err(invalid(&[0])),
            None => Ok(text),
        },
        Err(error) => Err(invalid(&bytes[error.valid_up_to()..])),
    }
}

impl Decoder {
    pub(in crate::session) fn new(encoding: CopyEncoding) -> Decoder {
        let other = Encoding::for_label(encoding.label().as_bytes());
        let other = other.map(Encoding::new_decoder_without_bom_handling);
        Decoder { encoding, other, begun: Vec::new() }
    }

    /// Decodes `bytes` and appends the text. After an error, `out` has everything before the invalid character.
    pub(in crate::session) fn decode(&mut self, bytes: &[u8], out: &mut String) -> SqlResult<()> {
        let before = out.len();
        let taken = match self.encoding {
            CopyEncoding::Utf8 => self.take_utf8(bytes, out),
            CopyEncoding::Latin1 => {
                out.extend(bytes.iter().map(|byte| char::from(*byte)));
                Ok(())
            }
            _ => self.take_other(bytes, false, out),
        };
        // A zero byte that precedes another invalid character is reported first.
        match memchr::memchr(0, &out.as_bytes()[before..]) {
            Some(at) => {
                out.truncate(before + at);
                Err(invalid(&[0]))
            }
            None => taken,
        }
    }

    /// Ends the input. Fails if the last character is incomplete.
    pub(in crate::session) fn finish(&mut self, out: &mut String) -> SqlResult<()> {
        if self.encoding != CopyEncoding::Utf8 && self.encoding != CopyEncoding::Latin1 {
            return self.take_other(&[], true, out);
        }
        if self.begun.is_empty() { Ok(()) } else { Err(invalid(&self.begun)) }
    }

    fn take_utf8(&mut self, mut bytes: &[u8], out: &mut String) -> SqlResult<()> {
        while !self.begun.is_empty() {
            let Some((next, rest)) = bytes.split_first() else { return Ok(()) };
            self.begun.push(*next);
            bytes = rest;
            match std::str::from_utf8(&self.begun) {
                Ok(character) => {
                    out.push_str(character);
                    self.begun.clear();
                }
                Err(error) if error.error_len().is_none() && self.begun.len() < CHARACTER_BYTES_MAX => {}
                Err(_) => {
                    self.begun.extend(bytes.iter().take(CHARACTER_BYTES_MAX));
                    return Err(invalid(&self.begun));
                }
            }
        }
        match std::str::from_utf8(bytes) {
            Ok(text) => out.push_str(text),
            Err(error) => {
                let (valid, rest) = bytes.split_at(error.valid_up_to());
                out.push_str(std::str::from_utf8(valid).unwrap_or_default());
                if error.error_len().is_some() {
                    return Err(invalid(rest));
                }
                self.begun.extend_from_slice(rest);
            }
        }
        Ok(())
    }

    fn take_other(&mut self, mut bytes: &[u8], last: bool, out: &mut String) -> SqlResult<()> {
        let Some(decoder) = &mut self.other else { return Ok(()) };
        let start = out.len();
        loop {
            out.reserve(
                decoder.max_utf8_buffer_length_without_replacement(bytes.len()).unwrap_or(bytes.len()),
            );
            let (result, read) = decoder.decode_to_string_without_replacement(bytes, out, last);
            match result {
                DecoderResult::InputEmpty => break,
                DecoderResult::OutputFull => bytes = &bytes[read..],
                DecoderResult::Malformed(len, behind) => {
                    let end = read.saturating_sub(behind.into());
                    let from = end.saturating_sub(len.into());
                    return Err(untranslatable(&bytes[from..end], self.encoding.name(), "UTF8"));
                }
            }
        }
        // The decoder follows browsers and maps the undefined bytes of Windows code pages to control characters. Reject those.
        let control = |c: char| ('\u{80}'..='\u{9f}').contains(&c);
        match out[start..].find(control) {
            Some(at) if self.encoding.is_windows() => {
                let byte = out[start + at..].chars().next().map_or(0, |c| c as u8);
                out.truncate(start + at);
                Err(untranslatable(&[byte], self.encoding.name(), "UTF8"))
            }
            _ => Ok(()),
        }
    }
}

/// Appends `text` converted to `encoding`.
pub(in crate::session) fn encode(text: &str, encoding: CopyEncoding, out: &mut Vec<u8>) -> SqlResult<()> {
    let refused = |c: char| {
        let mut bytes = [0; 4];
        untranslatable(c.encode_utf8(&mut bytes).as_bytes(), "UTF8", encoding.name())
    };
    if encoding == CopyEncoding::Latin1 {
        for c in text.chars() {
            out.push(u8::try_from(c).map_err(|_| refused(c))?);
        }
        return Ok(());
    }
    let other = Encoding::for_label(encoding.label().as_bytes()).filter(|_| encoding != CopyEncoding::Utf8);
    let Some(other) = other else {
        out.extend_from_slice(text.as_bytes());
        return Ok(());
    };
    let (mut encoder, mut rest) = (other.new_encoder(), text);
    loop {
        let room = encoder.max_buffer_length_from_utf8_without_replacement(rest.len()).unwrap_or(rest.len());
        out.reserve(room);
        let (result, read) = encoder.encode_from_utf8_to_vec_without_replacement(rest, out, true);
        rest = &rest[read..];
        match result {
            EncoderResult::InputEmpty => return Ok(()),
            EncoderResult::OutputFull => {}
            EncoderResult::Unmappable(c) => return Err(refused(c)),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn decoded(encoding: CopyEncoding, pieces: &[&[u8]]) -> Result<String, String> {
        let (mut decoder, mut out) = (Decoder::new(encoding), String::new());
        for piece in pieces {
            decoder.decode(piece, &mut out).map_err(|error| error.message.clone())?;
        }
        decoder.finish(&mut out).map_err(|error| error.message.clone())?;
        Ok(out)
    }

    #[test]
    fn bytes_mean_what_their_encoding_says() {
        assert_eq!(decoded(CopyEncoding::Latin1, &[b"\xe9\x80"]).unwrap(), "é\u{80}");
        assert_eq!(decoded(CopyEncoding::Win1252, &[b"\xe9\x80"]).unwrap(), "é€");
        assert_eq!(
            decoded(CopyEncoding::Win1252, &[b"\x81"]).unwrap_err(),
            "character with byte sequence 0x81 in encoding \"WIN1252\" has no equivalent in encoding \"UTF8\""
        );
        let broken = |pieces: &[&[u8]]| decoded(CopyEncoding::Utf8, pieces).unwrap_err();
        let prefix = "invalid byte sequence for encoding \"UTF8\": ";
        assert_eq!(broken(&[b"a\xff"]), format!("{prefix}0xff"));
        assert_eq!(broken(&[b"a\xe3\x81 x"]), format!("{prefix}0xe3 0x81 0x20"));
        assert_eq!(broken(&[b"a\xe3", b"\x81 x"]), format!("{prefix}0xe3 0x81 0x20"));
        assert_eq!(broken(&[b"a\0"]), format!("{prefix}0x00"));
        assert_eq!(broken(&[b"a\xe3\x81"]), format!("{prefix}0xe3 0x81"));
    }

    #[test]
    fn what_an_encoding_lacks_cannot_be_written_in_it() {
        let mut out = Vec::new();
        encode("é€", CopyEncoding::Win1252, &mut out).unwrap();
        encode("é", CopyEncoding::Latin1, &mut out).unwrap();
        encode("é", CopyEncoding::Utf8, &mut out).unwrap();
        assert_eq!(out, b"\xe9\x80\xe9\xc3\xa9");
        let error = encode("€", CopyEncoding::Latin1, &mut out).unwrap_err();
        assert_eq!(
            (error.sqlstate, error.message.as_str()),
            (
                "22P05",
                "character with byte sequence 0xe2 0x82 0xac in encoding \"UTF8\" has no equivalent in encoding \"LATIN1\""
            )
        );
    }

    proptest! {
        #[test]
        fn text_is_the_same_however_it_is_cut(text in "[a-zé€😀]{0,12}", cut in 1usize..7) {
            let pieces: Vec<&[u8]> = text.as_bytes().chunks(cut).collect();
            prop_assert_eq!(decoded(CopyEncoding::Utf8, &pieces).unwrap(), text);
        }

        #[test]
        fn no_bytes_panic(data in proptest::collection::vec(any::<u8>(), 0..40), cut in 1usize..9) {
            for encoding in CopyEncoding::ALL {
                let _ = decoded(encoding, &data.chunks(cut).collect::<Vec<_>>());
            }
        }
    }
}
