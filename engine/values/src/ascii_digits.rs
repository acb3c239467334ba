//! Decimal and hexadecimal digits for the output functions.

/// The two digits of each number below 100.
pub(crate) static DIGIT_PAIRS: [[u8; 2]; 100] = {
    let (mut pairs, mut n) = ([[0u8; 2]; 100], 0usize);
    while n < 100 {
        pairs[n] = [b'0' + (n / 10) as u8, b'0' + (n % 10) as u8];
        n += 1;
    }
    pairs
};

/// Appends two lowercase hexadecimal digits for each byte.
pub(crate) fn write_hex(bytes: &[u8], out: &mut String) {
    out.reserve(2 * bytes.len());
    for byte in bytes {
        for digit in [byte >> 4, byte & 15] {
            out.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
        }
    }
}
