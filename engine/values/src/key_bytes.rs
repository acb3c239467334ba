//! The encodings of byte strings and floats from which types and collations build their [keys](crate::key).

/// Appends a byte string with each zero byte escaped as `00 FF` and the terminator `00 00`, so that a prefix sorts first.
pub(crate) fn encode_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    out.reserve(bytes.len() + 2);
    let mut rest = bytes;
    while let Some(zero) = memchr::memchr(0, rest) {
        out.extend_from_slice(&rest[..zero]);
        out.extend_from_slice(&[0, 0xff]);
        rest = &rest[zero + 1..];
    }
    out.extend_from_slice(rest);
    out.extend_from_slice(&[0, 0]);
}

pub(crate) fn encode_float(f: f64, out: &mut Vec<u8>) {
    let f = if f.is_nan() { f64::NAN.abs() } else { f + 0.0 };
    let bits = f.to_bits();
    let ordered = if bits >> 63 == 1 { !bits } else { bits | 1 << 63 };
    out.extend_from_slice(&ordered.to_be_bytes());
}

/// Appends a sequence of numbers, given as its elements with their positions, so that it sorts as if it continued with zeros.
pub(crate) fn encode_zero_padded(elements: impl Iterator<Item = (u32, f64)>, out: &mut Vec<u8>) {
    for (position, value) in elements.filter(|(_, value)| *value != 0.0) {
        // Where two sequences first differ in position, the earlier element is compared with a zero.
        let (sign, position) = if value < 0.0 { (0, position) } else { (2, !position) };
        out.push(sign);
        out.extend_from_slice(&position.to_be_bytes());
        encode_float(value, out);
    }
    out.push(1);
}
