//! Networks in pg_hba.conf notation: `10.0.0.0/8`, `::1/128`, or an address followed by a mask.

use std::net::IpAddr;
use std::str::FromStr;

use serde::Deserialize;

/// An IP address with its netmask.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Network {
    address: IpAddr,
    mask: IpAddr,
}

impl FromStr for Network {
    type Err = String;

    /// Parses `ADDRESS/BITS` or a single address.
    fn from_str(text: &str) -> Result<Network, String> {
        match text.parse::<IpAddr>() {
            Ok(IpAddr::V4(_)) => Network::parse(&format!("{text}/32")),
            Ok(IpAddr::V6(_)) => Network::parse(&format!("{text}/128")),
            Err(_) => Network::parse(text),
        }
    }
}

impl TryFrom<String> for Network {
    type Error = String;

    fn try_from(text: String) -> Result<Network, String> {
        text.parse()
    }
}

impl Network {
    /// Parses `ADDRESS/BITS`.
    ///
    /// # Errors
    /// PostgreSQL's message for the invalid input.
    pub fn parse(text: &str) -> Result<Network, String> {
        let (address, bits) =
            text.split_once('/').ok_or_else(|| "end-of-line before netmask specification".to_owned())?;
        let address = parse_address(address, "address")?;
        let most = if address.is_ipv4() { 32 } else { 128 };
        let bits = bits.parse::<u32>().ok().filter(|bits| *bits <= most && !text.contains("/+"));
        let bits = bits.ok_or_else(|| format!("invalid CIDR mask in address \"{text}\""))?;
        let mask = match address {
            IpAddr::V4(_) => IpAddr::V4(u32::MAX.checked_shl(32 - bits).unwrap_or(0).into()),
            IpAddr::V6(_) => IpAddr::V6(u128::MAX.checked_shl(128 - bits).unwrap_or(0).into()),
        };
        Ok(Network { address, mask })
    }

    /// Parses an address and a separate netmask.
    ///
    /// # Errors
    /// PostgreSQL's message for the invalid input.
    pub fn parse_with_mask(address: &str, mask: &str) -> Result<Network, String> {
        let (address, mask) = (parse_address(address, "address")?, parse_address(mask, "mask")?);
        match address.is_ipv4() == mask.is_ipv4() {
            true => Ok(Network { address, mask }),
            false => Err("IP address and mask do not match".to_owned()),
        }
    }

    /// Returns the address and the netmask.
    #[must_use]
    pub fn address_and_mask(&self) -> (IpAddr, IpAddr) {
        (self.address, self.mask)
    }

    /// Creates a network from an interface's address and netmask.
    #[must_use]
    pub fn from_interface(address: IpAddr, mask: IpAddr) -> Network {
        Network { address, mask }
    }

    /// Whether the network contains `other`.
    #[must_use]
    pub fn contains(&self, other: IpAddr) -> bool {
        match (self.address, self.mask, other) {
            (IpAddr::V4(own), IpAddr::V4(mask), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()) & mask.to_bits() == 0
            }
            (IpAddr::V6(own), IpAddr::V6(mask), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()) & mask.to_bits() == 0
            }
            _ => false,
        }
    }

    /// Whether the network's address equals `address`, ignoring the netmask.
    #[must_use]
    pub fn address_equals(&self, address: IpAddr) -> bool {
        self.address == address
    }

    /// Whether the network contains every address.
    #[must_use]
    pub fn contains_all_addresses(&self) -> bool {
        self.mask.is_unspecified()
    }
}

fn parse_address(text: &str, what: &str) -> Result<IpAddr, String> {
    text.parse().map_err(|_| format!("invalid IP {what} \"{text}\""))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn bits_and_masks_say_the_same() {
        let by_bits = Network::parse("10.1.0.0/16").expect("a network");
        assert_eq!(Network::parse_with_mask("10.1.0.0", "255.255.0.0"), Ok(by_bits));
        assert!(by_bits.contains(ip("10.1.200.3")) && !by_bits.contains(ip("10.2.0.1")));
        let everywhere = Network::parse("0.0.0.0/0").expect("a network");
        assert!(everywhere.contains(ip("1.2.3.4")) && everywhere.contains_all_addresses());
        assert!(!everywhere.contains(ip("::1")), "the other kind of address has its own");
        let one: Network = "::1".parse().expect("a network");
        assert!(one.contains(ip("::1")) && !one.contains(ip("::2")) && !one.contains_all_addresses());
    }

    #[test]
    fn what_is_no_network_is_named() {
        for (text, says) in [
            ("10.0.0.1", "end-of-line before netmask"),
            ("10.0.0.1/33", "invalid CIDR mask"),
            ("10.0.0.1/+8", "invalid CIDR mask"),
            ("10.0.0/8", "invalid IP address \"10.0.0\""),
            ("::1/129", "invalid CIDR mask"),
        ] {
            let error = Network::parse(text).expect_err(text);
            assert!(error.contains(says), "{error}");
        }
        assert!(Network::parse_with_mask("10.0.0.1", "ffff::").expect_err("mixed").contains("do not match"));
    }

    proptest! {
        #[test]
        fn a_network_holds_what_shares_its_bits(own: u128, other: u128, bits in 0u32..=128) {
            let network = Network::parse(&format!("{}/{bits}", IpAddr::V6(own.into()))).expect("a network");
            let shared = (own ^ other).leading_zeros();
            prop_assert_eq!(network.contains(IpAddr::V6(other.into())), shared >= bits);
        }
    }
}
