//! Text input and output for inet and cidr.

use std::fmt::Write;

use super::Inet;
use crate::{SqlError, SqlResult, sqlstate};

/// Parses an inet literal.
pub(crate) fn parse_inet(text: &str) -> SqlResult<Inet> {
    read(text, false).ok_or_else(|| SqlError::invalid_text("inet", text))
}

/// Parses a cidr literal. Trailing octets may be omitted, and all host bits must be zero.
pub(crate) fn parse_cidr(text: &str) -> SqlResult<Inet> {
    let network = read(text, true).ok_or_else(|| SqlError::invalid_text("cidr", text))?;
    if network.network() == network {
        return Ok(network);
    }
    let message = format!("invalid cidr value: \"{text}\"");
    Err(SqlError::new(sqlstate::INVALID_TEXT, message).detail("Value has bits set to right of mask."))
}

fn read(text: &str, is_cidr: bool) -> Option<Inet> {
    let (address, bits) = match text.split_once('/') {
        Some((address, bits)) => {
            let is_number = (1..=3).contains(&bits.len()) && bits.bytes().all(|b| b.is_ascii_digit());
            (address, Some(bits.parse::<u8>().ok().filter(|_| is_number)?))
        }
        None => (text, None),
    };
    if address.contains(':') {
        let address: std::net::Ipv6Addr = address.parse().ok()?;
        return Inet::from_bytes(&address.octets(), bits.unwrap_or(128));
    }
    let octets = match address.strip_prefix("0x").or(address.strip_prefix("0X")) {
        Some(digits) if is_cidr => hex_octets(digits)?,
        _ => address.split('.').map(octet).collect::<Option<Vec<u8>>>()?,
    };
    if octets.len() > 4 || (!is_cidr && octets.len() < 4) {
        return None;
    }
    let mut bytes = [0; 4];
    bytes[..octets.len()].copy_from_slice(&octets);
    let bits = bits.unwrap_or(if is_cidr { implied_bits(&octets) } else { 32 });
    Inet::from_bytes(&bytes, bits)
}

fn octet(text: &str) -> Option<u8> {
    let is_number = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

fn hex_octets(digits: &str) -> Option<Vec<u8>> {
    let digits = digits.chars().map(|c| c.to_digit(16)).collect::<Option<Vec<u32>>>()?;
    let pairs = digits.chunks(2).map(|pair| (pair[0] << 4 | pair.get(1).copied().unwrap_or(0)) as u8);
    Some(pairs.collect()).filter(|octets: &Vec<u8>| !octets.is_empty())
}

/// Returns the netmask length of a cidr that specifies none: the length of its address class, widened to cover the given octets.
fn implied_bits(octets: &[u8]) -> u8 {
    let of_class = match octets[0] {
        240.. => 32,
        224.. => 8,
        192.. => 24,
        128.. => 16,
        _ => 8,
    };
    match of_class.max(8 * octets.len() as u8) {
        8 if octets[0] == 224 => 4,
        bits => bits,
    }
}

/// Appends an address. The `/length` suffix is omitted for a single host unless `full` is set.
pub(crate) fn write(inet: Inet, full: bool, out: &mut String) {
    match inet.bytes() {
        octets @ [_, _, _, _] => {
            for (before, octet) in ["", ".", ".", "."].into_iter().zip(octets) {
                out.extend([before, itoa::Buffer::new().format(*octet)]);
            }
        }
        bytes => write_v6(bytes, out),
    }
    if full || inet.bits() != inet.bits_max() {
        out.extend(["/", itoa::Buffer::new().format(inet.bits())]);
    }
}

/// Returns the start and length of the longest run of at least two zero words.
fn zeros(words: &[u16]) -> (usize, usize) {
    let (mut best, mut start) = ((0, 0), 0);
    for (n, word) in words.iter().enumerate() {
        if *word != 0 {
            start = n + 1;
        } else if n + 1 - start > best.1.max(1) {
            best = (start, n + 1 - start);
        }
    }
    best
}

fn words(bytes: &[u8]) -> Vec<u16> {
    bytes.chunks_exact(2).map(|pair| u16::from_be_bytes([pair[0], pair[1]])).collect()
}

fn write_v6(bytes: &[u8], out: &mut String) {
    let words = words(bytes);
    let (start, len) = zeros(&words);
    // IPv4-compatible and IPv4-mapped addresses end in dotted decimal notation.
    let is_v4 = start == 0 && (len == 6 || (len == 5 && words[5] == 0xffff));
    write_words(if is_v4 { &words[..6] } else { &words }, (start, len), out);
    if is_v4 {
        let colon = if len == 6 { "" } else { ":" };
        let _ = write!(out, "{colon}{}.{}.{}.{}", bytes[12], bytes[13], bytes[14], bytes[15]);
    }
}

fn write_words(words: &[u16], (start, len): (usize, usize), out: &mut String) {
    let mut n = 0;
    while n < words.len() {
        if len > 0 && n == start {
            out.push_str("::");
            n += len;
            continue;
        }
        let is_behind_colon = n == 0 || (len > 0 && n == start + len);
        let _ = write!(out, "{}{:x}", if is_behind_colon { "" } else { ":" }, words[n]);
        n += 1;
    }
}

/// Implements `abbrev(cidr)`, which omits the octets outside the netmask, as in `10.1/16`.
pub(crate) fn abbreviated(cidr: Inet) -> String {
    let (mut out, bits) = (String::new(), usize::from(cidr.bits()));
    if cidr.bytes().len() == 4 {
        let octets: Vec<String> = cidr.bytes()[..bits.div_ceil(8).max(1)].iter().map(u8::to_string).collect();
        out.push_str(&octets.join("."));
    } else if bits == 0 {
        out.push_str("::");
    } else {
        let words = &words(cidr.bytes())[..bits.div_ceil(16).max(2)];
        let run = zeros(words);
        match run {
            (0, 5..=7) if words.len() == 8 => write_v6(cidr.bytes(), &mut out),
            run => write_words(words, run, &mut out),
        }
    }
    let _ = write!(out, "/{bits}");
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(inet: SqlResult<Inet>, full: bool) -> String {
        let mut out = String::new();
        write(inet.unwrap(), full, &mut out);
        out
    }

    #[test]
    fn addresses_are_read_and_written_as_in_postgresql() {
        for text in [
            "10.1.2.3/8",
            "::1",
            "::",
            "::ffff:1.2.3.4",
            "::4.3.2.1/24",
            "1::/16",
            "1:0:0:2::3",
            "1:2::5:0:0:8",
            "2001:db8::1:0:0:1",
            "0:0:1::",
            "1:2:3:4:5:6:0:8",
        ] {
            assert_eq!(shown(parse_inet(text), false), text);
        }
        assert_eq!(shown(parse_inet("::1:2"), false), "::0.1.0.2");
        for (text, wanted) in [
            ("10", "10.0.0.0/8"),
            ("10.1", "10.1.0.0/16"),
            ("128", "128.0.0.0/16"),
            ("192", "192.0.0.0/24"),
            ("224", "224.0.0.0/4"),
            ("0x0a0102", "10.1.2.0/24"),
            ("10:23::f1", "10:23::f1/128"),
        ] {
            assert_eq!(shown(parse_cidr(text), true), wanted);
        }
        for text in
            ["", " 10.1.2.3", "10.1.2", "10.1.2.256", "10.1.2.3/33", "10.1.2.3/", "0x0a.1.2.3", "1::2::3"]
        {
            assert!(parse_inet(text).is_err(), "{text}");
        }
        assert!(parse_cidr("192.168.1.2/30").is_err() && parse_cidr("::1/3").is_err());
    }

    #[test]
    fn networks_are_abbreviated() {
        for (text, wanted) in [
            ("10.1.0.0/16", "10.1/16"),
            ("0.0.0.0/0", "0/0"),
            ("10.128.0.0/9", "10.128/9"),
            ("10.1.2.3", "10.1.2.3/32"),
            ("::1/128", "::1/128"),
            ("10:23::8000/113", "10:23::8000/113"),
            ("2001:4f8:3:ba::/64", "2001:4f8:3:ba/64"),
        ] {
            assert_eq!(abbreviated(parse_cidr(text).unwrap()), wanted);
        }
    }
}
