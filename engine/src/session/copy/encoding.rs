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

/// Returns the character of a byte that the WHATWG standard maps differently from the encoding's own standard: it reads LATIN5 as
/// Windows-1254, and KOI8-U as KOI8-RU.
fn corrected(encoding: CopyEncoding, byte: u8) -> Option<char> {
    match (encoding, byte) {
        (CopyEncoding::Latin5, 0x80..=0x9f) => Some(char::from(byte)),
        (CopyEncoding::Koi8U, 0xae) => Some('\u{255d}'),
        (CopyEncoding::Koi8U, 0xbe) => Some('\u{256c}'),
        _ => None,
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
            encoding @ (CopyEncoding::Latin5 | CopyEncoding::Koi8U) => {
                let mut text = String::new();
                let taken = self.take_other(bytes, false, &mut text);
                out.extend(text.chars().zip(bytes).map(|(c, byte)| corrected(encoding, *byte).unwrap_or(c)));
                taken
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
    match encoding {
        CopyEncoding::Latin1 => {
            for c in text.chars() {
                out.push(u8::try_from(c).map_err(|_| unmappable(c, encoding))?);
            }
        }
        CopyEncoding::Latin5 | CopyEncoding::Koi8U => {
            for c in text.chars() {
                let own = (0x80..=0xbe)
                    .filter(|_| !c.is_ascii())
                    .find(|byte| corrected(encoding, *byte) == Some(c));
                if let Some(byte) = own {
                    out.push(byte);
                    continue;
                }
                encode_by_whatwg(c.encode_utf8(&mut [0; 4]), encoding, out)?;
                if out.pop_if(|byte| corrected(encoding, *byte).is_some()).is_some() {
                    return Err(unmappable(c, encoding));
                }
            }
        }
        // The WHATWG standard would turn the yen sign into a backslash.
        CopyEncoding::EucJp if text.contains('¥') => return Err(unmappable('¥', encoding)),
        _ => encode_by_whatwg(text, encoding, out)?,
    }
    Ok(())
}

fn unmappable(c: char, encoding: CopyEncoding) -> SqlError {
    untranslatable(c.encode_utf8(&mut [0; 4]).as_bytes(), "UTF8", encoding.name())
}

fn encode_by_whatwg(text: &str, encoding: CopyEncoding, out: &mut Vec<u8>) -> SqlResult<()> {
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
            EncoderResult::Unmappable(c) => return Err(unmappable(c, encoding)),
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

    #[test]
    fn latin5_and_koi8u_follow_their_own_standards() {
        for (encoding, bytes, text, missing) in [
            (CopyEncoding::Latin5, &b"\x80\x9f\xf0a"[..], "\u{80}\u{9f}ğa", "€"),
            (CopyEncoding::Koi8U, b"\xae\xbe\xa4a", "╝╬єa", "ў"),
            (CopyEncoding::EucJp, b"\xa4\xa2", "あ", "¥"),
        ] {
            assert_eq!(decoded(encoding, &[bytes]).unwrap(), text);
            let mut out = Vec::new();
            encode(text, encoding, &mut out).unwrap();
            assert_eq!(encode(missing, encoding, &mut out).unwrap_err().sqlstate, "22P05");
            assert_eq!(out, bytes);
        }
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
