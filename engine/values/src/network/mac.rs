//! Input, output and conversion for macaddr and macaddr8.

use crate::{SqlError, SqlResult, sqlstate};

/// Parses a macaddr literal.
pub(crate) fn parse_macaddr(text: &str) -> SqlResult<[u8; 6]> {
    let invalid = || SqlError::invalid_text("macaddr", text);
    let trimmed = text.trim();
    for separator in [':', '-'] {
        let parts: Vec<&str> = trimmed.split(separator).collect();
        let is_octet = |part: &&str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_hexdigit());
        if parts.len() != 6 || !parts.iter().all(is_octet) {
            continue;
        }
        // When all six octets are separated, an octet may be written with a single digit.
        let mut address = [0; 6];
        for (octet, digits) in address.iter_mut().zip(parts) {
            let value = u32::from_str_radix(digits, 16).map_err(|_| invalid())?;
            *octet = u8::try_from(value).map_err(|_| {
                let message = format!("invalid octet value in \"macaddr\" value: \"{text}\"");
                SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message)
            })?;
        }
        return Ok(address);
    }
    let octets = grouped(trimmed, &[(6, ":-"), (4, ".-")]).ok_or_else(invalid)?;
    octets.try_into().map_err(|_| invalid())
}

/// Parses hexadecimal octets that are ungrouped, or grouped by one of the (group length, allowed separators) pairs in `groups`.
fn grouped(text: &str, groups: &[(usize, &str)]) -> Option<Vec<u8>> {
    let separator = text.chars().find(|c| !c.is_ascii_hexdigit());
    let digits: String = match separator {
        None => text.to_owned(),
        Some(separator) => {
            let parts: Vec<&str> = text.split(separator).collect();
            let (last, full) = parts.split_last()?;
            let fits = |(digits, separators): &&(usize, &str)| {
                separators.contains(separator)
                    && full.iter().all(|part| part.len() == *digits)
                    && !last.is_empty()
            };
            groups.iter().find(fits)?;
            parts.concat()
        }
    };
    if digits.len() % 2 == 1 || !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
        return None;
    }
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).ok()).collect()
}

/// Parses a macaddr8 literal. A 6-octet address is widened to 8 octets.
pub(crate) fn parse_macaddr8(text: &str) -> SqlResult<[u8; 8]> {
    let invalid = || SqlError::invalid_text("macaddr8", text);
    let octets =
        grouped(text.trim(), &[(2, ":-."), (4, ":-."), (6, ":-."), (8, ":-.")]).ok_or_else(invalid)?;
    match <[u8; 6]>::try_from(octets.as_slice()) {
        Ok(six) => Ok(macaddr_to_macaddr8(six)),
        Err(_) => octets.try_into().map_err(|_| invalid()),
    }
}

/// Converts a macaddr to a macaddr8 by inserting `FF:FE` in the middle.
pub(crate) fn macaddr_to_macaddr8([a, b, c, d, e, f]: [u8; 6]) -> [u8; 8] {
    [a, b, c, 0xff, 0xfe, d, e, f]
}

/// Converts a macaddr8 back to a macaddr. Fails unless its middle octets are `FF:FE`.
pub(crate) fn macaddr8_to_macaddr(address: [u8; 8]) -> SqlResult<[u8; 6]> {
    match address {
        [a, b, c, 0xff, 0xfe, d, e, f] => Ok([a, b, c, d, e, f]),
        _ => {
            let message = "macaddr8 data out of range to convert to macaddr";
            let hint = "Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example \
                        xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.";
            Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message).hint(hint))
        }
    }
}

/// Appends a MAC address as colon-separated hexadecimal octets.
pub(crate) fn write(address: &[u8], out: &mut String) {
    for (n, octet) in address.iter().enumerate() {
        out.push_str(if n > 0 { ":" } else { "" });
        crate::ascii_digits::write_hex(&[*octet], out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_postgresql_is_read() {
        let six = [8, 0, 0x2b, 1, 2, 3];
        for text in [
            "08:00:2b:01:02:03",
            "08-00-2b-01-02-03",
            "08002b:010203",
            "08002b-010203",
            "0800.2b01.0203",
            "0800-2b01-0203",
            "08002b010203",
            "8:0:2b:1:2:3",
        ] {
            assert_eq!(parse_macaddr(text).unwrap(), six, "{text}");
        }
        for text in ["08:00:2b:01:02", "08:00:2b:01:02:0g", "08:00:2b:01:02:103", "08002b01020", ""] {
            assert!(parse_macaddr(text).is_err(), "{text}");
        }
        let eight = [8, 0, 0x2b, 1, 2, 3, 4, 5];
        for text in
            ["08:00:2b:01:02:03:04:05", "08002b:0102030405", "0800.2b01.0203.0405", "08002b01:02030405"]
        {
            assert_eq!(parse_macaddr8(text).unwrap(), eight, "{text}");
        }
        assert_eq!(macaddr8_to_macaddr(parse_macaddr8("08:00:2b:01:02:03").unwrap()).unwrap(), six);
        assert!(
            parse_macaddr8("08:00:2b:01:02:03:04").is_err()
                && parse_macaddr8("08:00-2b:01:02:03:04:05").is_err()
        );
    }
}
