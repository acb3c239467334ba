//! The inet and cidr types. `text` has their input and output, and `mac` has macaddr and macaddr8.

mod mac;
mod text;

use std::cmp::Ordering;

use crate::{SqlError, SqlResult, sqlstate};

pub(crate) use mac::{
    macaddr_to_macaddr8, macaddr8_to_macaddr, parse_macaddr, parse_macaddr8, write as write_mac,
};
pub(crate) use text::{abbreviated, parse_cidr, parse_inet, write};

/// An IP address with its netmask length. For cidr, all host bits are zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inet {
    is_v6: bool,
    bits: u8,
    /// The address in network byte order. IPv4 uses the first four bytes.
    bytes: [u8; 16],
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl Inet {
    /// Creates an IPv4 address with the netmask length `bits`.
    #[must_use]
    pub fn v4(address: [u8; 4], bits: u8) -> Inet {
        let bytes = u128::from(u32::from_le_bytes(address)).to_le_bytes();
        Inet { is_v6: false, bits: bits.min(32), bytes }
    }

    /// Creates an IPv6 address with the netmask length `bits`.
    #[must_use]
    pub fn v6(bytes: [u8; 16], bits: u8) -> Inet {
        Inet { is_v6: true, bits: bits.min(128), bytes }
    }

    /// Creates an address from 4 or 16 bytes. Returns `None` if the length or the netmask length is invalid.
    #[inline(always)]
    pub(crate) fn from_bytes(bytes: &[u8], bits: u8) -> Option<Inet> {
        match bytes.len() {
            4 if bits <= 32 => Some(Inet::v4(bytes.try_into().ok()?, bits)),
            16 if bits <= 128 => Some(Inet::v6(bytes.try_into().ok()?, bits)),
            _ => None,
        }
    }

    /// Returns the IP version: 4 or 6.
    pub(crate) fn family(self) -> i32 {
        if self.is_v6 { 6 } else { 4 }
    }

    pub(crate) fn bits(self) -> u8 {
        self.bits
    }

    /// Returns the address width in bits: 32 or 128.
    pub(crate) fn bits_max(self) -> u8 {
        if self.is_v6 { 128 } else { 32 }
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes[..usize::from(self.bits_max() / 8)]
    }

    /// Returns the address as an integer. An IPv4 address occupies the top 32 bits.
    fn number(self) -> u128 {
        u128::from_be_bytes(self.bytes)
    }

    fn with_number(self, number: u128) -> Inet {
        let bytes = (number & mask(self.bits_max())).to_be_bytes();
        Inet { bytes, ..self }
    }

    /// Returns the address with a different netmask length, where -1 means the full width.
    pub(crate) fn with_bits(self, bits: i64) -> SqlResult<Inet> {
        match u8::try_from(if bits == -1 { i64::from(self.bits_max()) } else { bits }) {
            Ok(bits) if bits <= self.bits_max() => Ok(Inet { bits, ..self }),
            _ => Err(invalid(format!("invalid mask length: {bits}"))),
        }
    }

    /// Returns the address with a full-width netmask.
    pub(crate) fn as_host(self) -> Inet {
        Inet { bits: self.bits_max(), ..self }
    }

    /// Returns the network address, with the host bits cleared.
    pub(crate) fn network(self) -> Inet {
        self.with_number(self.number() & mask(self.bits))
    }

    /// Returns the broadcast address, with all host bits set.
    pub(crate) fn broadcast(self) -> Inet {
        self.with_number(self.number() | !mask(self.bits))
    }

    /// Returns the netmask as an address.
    pub(crate) fn netmask(self) -> Inet {
        self.with_number(mask(self.bits)).as_host()
    }

    /// Returns the host mask, which is the complement of the netmask.
    pub(crate) fn hostmask(self) -> Inet {
        self.with_number(!mask(self.bits)).as_host()
    }

    /// Compares by network prefix, then netmask length, then full address (`network_cmp`).
    #[must_use]
    pub fn compare(&self, other: &Inet) -> Ordering {
        let common = mask(self.bits.min(other.bits));
        (self.is_v6.cmp(&other.is_v6))
            .then_with(|| (self.number() & common).cmp(&(other.number() & common)))
            .then_with(|| self.bits.cmp(&other.bits))
            .then_with(|| self.number().cmp(&other.number()))
    }

    /// Whether the network of `other` equals this network or is a subnet of it.
    pub(crate) fn contains(self, other: Inet) -> bool {
        self.is_v6 == other.is_v6
            && self.bits <= other.bits
            && (self.number() ^ other.number()) & mask(self.bits) == 0
    }

    /// Returns the smallest network that contains both, like `inet_merge`.
    pub(crate) fn merged(self, other: Inet) -> SqlResult<Inet> {
        if self.is_v6 != other.is_v6 {
            return Err(invalid("cannot merge addresses from different families"));
        }
        let common = (self.number() ^ other.number()).leading_zeros().min(128) as u8;
        Ok(Inet { bits: common.min(self.bits).min(other.bits), ..self }.network())
    }

    /// Implements the bitwise NOT operator, `~a`.
    pub(crate) fn complement(self) -> Inet {
        self.with_number(!self.number())
    }

    /// Implements `a & b` and `a | b`. `word` names the operator in the error message.
    pub(crate) fn bitwise_combine(
        self,
        other: Inet,
        word: &str,
        join: fn(u128, u128) -> u128,
    ) -> SqlResult<Inet> {
        if self.is_v6 != other.is_v6 {
            return Err(invalid(format!("cannot {word} inet values of different sizes")));
        }
        let bits = self.bits.max(other.bits);
        Ok(Inet { bits, ..self }.with_number(join(self.number(), other.number())))
    }

    /// Implements `a + n`, which offsets the address.
    pub(crate) fn plus(self, n: i64) -> SqlResult<Inet> {
        let unused = 128 - u32::from(self.bits_max());
        let step = Some(u128::from(n.unsigned_abs())).filter(|step| step.leading_zeros() >= unused);
        let sum = step.map(|step| step << unused).and_then(|step| match n < 0 {
            true => self.number().checked_sub(step),
            false => self.number().checked_add(step),
        });
        sum.map(|sum| self.with_number(sum)).ok_or_else(out_of_range)
    }

    /// Implements `a - b`, the difference between two addresses.
    pub(crate) fn minus(self, other: Inet) -> SqlResult<i64> {
        if self.is_v6 != other.is_v6 {
            return Err(invalid("cannot subtract inet values of different sizes"));
        }
        let unused = 128 - u32::from(self.bits_max());
        let (a, b) = (self.number() >> unused, other.number() >> unused);
        let distance = i64::try_from(a.abs_diff(b)).map_err(|_| out_of_range())?;
        Ok(if a < b { -distance } else { distance })
    }

    /// Appends a sort key whose byte order matches [`Inet::compare`]. It has one base-3 digit per network bit plus a terminator,
    /// packed five to a byte, followed by the address.
    pub(crate) fn encode_key(self, out: &mut Vec<u8>) {
        out.push(self.family() as u8);
        let digit = |n: u8| match n < self.bits {
            true => 1 + (self.number() >> (127 - n) & 1) as u8,
            false => 0,
        };
        for first in (0..=self.bits_max()).step_by(5) {
            out.push((first..first + 5).fold(0, |packed, n| packed * 3 + digit(n)));
        }
        out.extend_from_slice(self.bytes());
    }
}

fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "result is out of range")
}

/// Returns a mask with the top `bits` bits set.
fn mask(bits: u8) -> u128 {
    u128::MAX.checked_shl(128 - u32::from(bits)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn addresses() -> impl Strategy<Value = Inet> {
        let v4 = (prop::array::uniform4(0u8..3), 0u8..=32).prop_map(|(bytes, bits)| Inet::v4(bytes, bits));
        let v6 = (prop::array::uniform16(0u8..2), 0u8..=128).prop_map(|(bytes, bits)| Inet::v6(bytes, bits));
        prop_oneof![3 => v4, 1 => v6]
    }

    proptest! {
        #[test]
        fn order_of_keys_is_order_of_addresses(a in addresses(), b in addresses()) {
            let key = |inet: Inet| {
                let mut key = Vec::new();
                inet.encode_key(&mut key);
                key
            };
            prop_assert_eq!(key(a).cmp(&key(b)), a.compare(&b), "{:?} {:?}", a, b);
        }

        #[test]
        fn a_distance_leads_back(a in addresses(), n in -10_000i64..10_000) {
            if let Ok(b) = a.plus(n) {
                prop_assert_eq!(b.minus(a).unwrap(), n);
                prop_assert!(a.merged(b).unwrap().contains(b));
            }
        }
    }
}
