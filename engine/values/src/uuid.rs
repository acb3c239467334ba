//! Text input and output for the uuid type.

use crate::{SqlError, SqlResult};

/// Parses 32 hexadecimal digits, with an optional hyphen after any group of four and optional surrounding braces.
pub(crate) fn parse(text: &str) -> SqlResult<[u8; 16]> {
    read(text).ok_or_else(|| SqlError::invalid_text("uuid", text))
}

fn read(text: &str) -> Option<[u8; 16]> {
    let mut rest = match text.strip_prefix('{') {
        Some(inner) => inner.strip_suffix('}')?.as_bytes(),
        None => text.as_bytes(),
    };
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    let mut uuid = [0; 16];
    for (n, byte) in uuid.iter_mut().enumerate() {
        let ([high, low], others) = rest.split_first_chunk::<2>()?;
        (*byte, rest) = (digit(high)? << 4 | digit(low)?, others);
        if n % 2 == 1 && n < 15 {
            rest = rest.strip_prefix(b"-").unwrap_or(rest);
        }
    }
    rest.is_empty().then_some(uuid)
}

/// Appends a UUID in the standard form: lowercase, with four hyphens.
pub(crate) fn write(uuid: &[u8; 16], out: &mut String) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    const POSITIONS: [usize; 16] = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];
    let mut text = [b'-'; 36];
    for (byte, at) in uuid.iter().zip(POSITIONS) {
        (text[at], text[at + 1]) = (DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]);
    }
    out.push_str(crate::as_utf8(&text).unwrap_or_default());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_postgresql_is_read() {
        let plain = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";
        for text in [
            plain,
            "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11",
            "{a0eebc99-9c0b4ef8-bb6d6bb9-bd380a11}",
            "a0eebc999c0b4ef8bb6d6bb9bd380a11",
            "a0ee-bc99-9c0b-4ef8-bb6d-6bb9-bd38-0a11",
        ] {
            let mut shown = String::new();
            write(&parse(text).unwrap(), &mut shown);
            assert_eq!(shown, plain, "{text}");
        }
        for text in
            ["", "a0eebc99", "{a0eebc999c0b4ef8bb6d6bb9bd380a11", "a0eebc999c0b4ef8bb6d6bb9bd380a1g", "é"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
