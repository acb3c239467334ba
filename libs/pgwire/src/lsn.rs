//! The text form of a log sequence number.

/// Formats an LSN as PostgreSQL does, such as `1/9A5B3C0`.
#[must_use]
pub fn format_lsn(lsn: u64) -> String {
    format!("{:X}/{:X}", lsn >> 32, lsn & 0xffff_ffff)
}

/// Parses the text that [`format_lsn`] writes.
#[must_use]
pub fn parse_lsn(text: &str) -> Option<u64> {
    let half = |half: &str| {
        let is_hex = (1..=8).contains(&half.len()) && half.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_hex.then(|| u64::from_str_radix(half, 16).ok()).flatten()
    };
    let (high, low) = text.split_once('/')?;
    Some(half(high)? << 32 | half(low)?)
}
