//! Parses and resolves `HOST:PORT` addresses, where HOST is an IP address or a name such as `localhost`. A name is resolved when
//! the process starts, and again for each connection ([`sextant_node::names`]).

use std::fmt::{self, Display, Formatter};
use std::net::SocketAddr;
use std::str::FromStr;

use serde::Deserialize;
use sextant_node::names;

/// An unresolved `HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Address(String);

/// A failure to resolve a host name.
#[derive(Debug, thiserror::Error)]
#[error("\"{address}\" cannot be looked up: {reason}. Correct the name, or write its IP address")]
pub(crate) struct LookupError {
    address: Address,
    reason: String,
}

impl Address {
    /// Resolves the address to an IP address and port.
    pub(crate) fn look_up(&self) -> Result<SocketAddr, LookupError> {
        names::resolve(&self.0)
            .map_err(|error| LookupError { address: self.clone(), reason: error.to_string() })
    }

    /// Like `look_up`, but tolerates a name that does not resolve yet because its process is down.
    pub(crate) fn look_up_or_wait(&self) -> SocketAddr {
        names::resolve_or_placeholder(&self.0)
    }

    /// Resolves several addresses, of which some may be down and unresolvable. Fails only if none resolves.
    pub(crate) fn look_up_all(addresses: &[Address]) -> Result<Vec<SocketAddr>, LookupError> {
        let found: Vec<_> = addresses.iter().map(Address::look_up).collect();
        if found.iter().all(Result::is_err) {
            return found.into_iter().collect();
        }
        Ok(addresses
            .iter()
            .zip(found)
            .map(|(address, found)| found.unwrap_or_else(|_| address.look_up_or_wait()))
            .collect())
    }
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Address, String> {
        let is_name = |host: &str| {
            !host.is_empty()
                && host.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
        };
        let named =
            || text.rsplit_once(':').is_some_and(|(host, port)| is_name(host) && port.parse::<u16>().is_ok());
        if text.parse::<SocketAddr>().is_ok() || named() {
            return Ok(Address(text.to_owned()));
        }
        Err(format!(
            "\"{text}\" is not of the form HOST:PORT, such as 10.0.0.1:5451, localhost:5451 or [::1]:5451"
        ))
    }
}

impl TryFrom<String> for Address {
    type Error = String;

    fn try_from(text: String) -> Result<Address, String> {
        text.parse()
    }
}

impl Display for Address {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_addresses() {
        let local =
            |text: &str| text.parse::<Address>().expect("valid").look_up().expect("found").to_string();
        assert_eq!(local("localhost:5451"), "127.0.0.1:5451");
        assert_eq!(local("127.0.0.1:5451"), "127.0.0.1:5451");
        assert_eq!(local("[::1]:5451"), "[::1]:5451");
    }

    #[test]
    fn what_is_no_address_is_refused_with_an_example() {
        for bad in
            ["", "localhost", ":5451", "localhost:", "localhost:99999", "::1:5451", "a b:1", "http://a:1"]
        {
            let error = bad.parse::<Address>().expect_err(bad);
            assert!(error.contains("HOST:PORT") && error.contains(bad), "{error}");
        }
        let unknown: Address = "no-such-host.invalid:1".parse().expect("well-formed");
        let error = unknown.look_up().expect_err("reserved for this").to_string();
        assert!(error.contains("no-such-host.invalid:1"), "{error}");
    }
}
