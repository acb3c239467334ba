//! The characters allowed in identifiers, and case folding and truncation.

/// PostgreSQL's NAMEDATALEN minus the terminating zero byte.
const LONGEST_NAME_BYTES: usize = 63;

/// Whether an unquoted identifier can start with this byte. All non-ASCII bytes qualify.
pub(crate) fn is_identifier_start(byte: u8) -> bool {
    byte.is_ascii_alphabetic() || byte == b'_' || byte >= 0x80
}

/// Whether this byte can appear after the first in an unquoted identifier.
pub(crate) fn is_identifier_part(byte: u8) -> bool {
    // Use a lookup table, because this runs for most bytes of the input.
    static PARTS: [bool; 256] = {
        let mut parts = [false; 256];
        let mut n = 0;
        while n < parts.len() {
            let byte = n as u8;
            parts[n] = byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'$' || byte >= 0x80;
            n += 1;
        }
        parts
    };
    PARTS[usize::from(byte)]
}

/// Normalizes an unquoted identifier: folds ASCII letters to lower case and truncates to 63 bytes.
pub(crate) fn fold_identifier(word: &str) -> String {
    let mut name = truncate_identifier(word).to_owned();
    name.make_ascii_lowercase();
    name
}

/// Truncates a name to 63 bytes at a character boundary, as the parser does with all identifiers.
#[must_use]
pub fn truncate_identifier(name: &str) -> &str {
    &name[..name.floor_char_boundary(LONGEST_NAME_BYTES)]
}
