//! OpenPGP packet framing (RFC 4880, section 4.2).

/// The OpenPGP packet tags.
pub(super) const PUBLIC_KEY: u8 = 1;
pub(super) const PASSWORD: u8 = 3;
pub(super) const COMPRESSED: u8 = 8;
pub(super) const UNPROTECTED: u8 = 9;
pub(super) const MARKER: u8 = 10;
pub(super) const LITERAL: u8 = 11;
pub(super) const PROTECTED: u8 = 18;

/// Appends a packet whose body is the concatenation of the `body` slices.
pub(super) fn put(tag: u8, body: &[&[u8]], out: &mut Vec<u8>) {
    out.push(0xc0 | tag);
    match body.iter().map(|part| part.len()).sum() {
        len @ ..192usize => out.push(len as u8),
        len @ ..8384 => out.extend(((len - 192) as u16 + 0xc000).to_be_bytes()),
        len => out.extend([0xff].into_iter().chain((len as u32).to_be_bytes())),
    }
    body.iter().for_each(|part| out.extend_from_slice(part));
}

fn number(rest: &mut &[u8], bytes: usize) -> Option<usize> {
    Some(rest.split_off(..bytes)?.iter().fold(0, |n, byte| n << 8 | usize::from(*byte)))
}

/// Consumes the next packet and returns its tag and body.
pub(super) fn take(rest: &mut &[u8]) -> Option<(u8, Vec<u8>)> {
    let head = *rest.split_off_first().filter(|head| **head & 0x80 != 0)?;
    if head & 0x40 == 0 {
        // The header is in the old packet format.
        let len = if head & 3 == 3 { rest.len() } else { number(rest, 1 << (head & 3))? };
        return Some((head >> 2 & 15, rest.split_off(..len)?.to_vec()));
    }
    let mut body = Vec::new();
    loop {
        let (len, is_last) = match number(rest, 1)? {
            len @ ..192 => (len, true),
            high @ ..224 => (((high - 192) << 8) + number(rest, 1)? + 192, true),
            255 => (number(rest, 4)?, true),
            power => (1 << (power & 31), false),
        };
        body.extend_from_slice(rest.split_off(..len)?);
        if is_last {
            return Some((head & 63, body));
        }
    }
}
