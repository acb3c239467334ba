//! The message with which a router hands a pooled engine connection to another client. It extends PostgreSQL's protocol, is valid
//! only between transactions, and has no reply.
//!
//! A router asks for it with the startup parameter [`POOL_PARAMETER`]. An engine that supports it, and trusts the router, answers with a
//! ParameterStatus of that name, whose value is a secret that each message repeats. Routers never forward that value, so a client cannot
//! forge the message.
//!
//! The body is a list of zero-terminated strings: the secret, the client's address, `1` or `0` for each of `resets_settings` and
//! `replaces_statements`, the sequence values, and then three strings for each statement.
//!
//! A message with an empty secret only hands over the prepared statements of a session that moves to this
//! engine: either all named ones, or the unnamed one. It needs no pool, but [`crate::router_protocol`].

use std::net::SocketAddr;

/// The startup parameter and the ParameterStatus.
pub const POOL_PARAMETER: &str = "sextant.pool";
/// The message's type byte.
pub const TAG: u8 = b'r';

/// A prepared statement, in the forms in which engines report it to routers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SwitchedStatement<'a> {
    pub name: &'a str,
    /// The parameter types and the text.
    pub definition: &'a str,
    /// The types and names of the result columns.
    pub result: &'a str,
}

/// The state that the next client brings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientSwitch<'a> {
    pub secret: &'a str,
    /// The client's address, if the router passes addresses on.
    pub address: Option<SocketAddr>,
    /// Whether the settings return to those with which the connection began.
    pub resets_settings: bool,
    /// The values of `currval` and `lastval`, as the engine has reported them.
    pub sequences: &'a str,
    /// The client's prepared statements, unless the connection has exactly these.
    pub statements: Option<Vec<SwitchedStatement<'a>>>,
}

impl<'a> ClientSwitch<'a> {
    /// Passes the strings of the message's body to `put`.
    pub fn encode(&self, mut put: impl FnMut(&str)) {
        let flag = |is_set| if is_set { "1" } else { "0" };
        let address = self.address.map(|address| address.to_string()).unwrap_or_default();
        [self.secret, &address, flag(self.resets_settings), flag(self.statements.is_some()), self.sequences]
            .into_iter()
            .chain(self.statements.iter().flatten().flat_map(|one| [one.name, one.definition, one.result]))
            .for_each(&mut put);
    }

    /// Parses a message's body. Returns `None` if it is malformed.
    #[must_use]
    pub fn decode(body: &'a [u8]) -> Option<ClientSwitch<'a>> {
        let mut texts = std::str::from_utf8(body).ok()?.strip_suffix('\0')?.split('\0');
        let (secret, address) = (texts.next()?, texts.next()?.parse().ok());
        let (resets_settings, replaces_statements) = (texts.next()? == "1", texts.next()? == "1");
        let (sequences, mut statements) = (texts.next()?, Vec::new());
        while let Some(name) = texts.next() {
            statements.push(SwitchedStatement { name, definition: texts.next()?, result: texts.next()? });
        }
        let statements = replaces_statements.then_some(statements);
        Some(ClientSwitch { secret, address, resets_settings, sequences, statements })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_read_back_unless_it_is_cut() {
        let statement = SwitchedStatement { name: "a", definition: "23;select $1", result: "" };
        for statements in [None, Some(Vec::new()), Some(vec![statement])] {
            let address = "[::1]:7".parse().ok();
            let switch =
                ClientSwitch { secret: "s", address, resets_settings: true, sequences: "", statements };
            let mut body = Vec::new();
            switch.encode(|text| body.extend([text.as_bytes(), &[0]].concat()));
            assert_eq!(ClientSwitch::decode(&body), Some(switch));
            assert_eq!(ClientSwitch::decode(&body[..body.len() - 1]), None);
        }
    }
}
