//! Client authentication rules in the format of PostgreSQL's pg_hba.conf.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | rule types and matching |
//! | [`parse`] | parses a line into a rule, with PostgreSQL's error messages |
//! | [`options`], [`ldap`] | the options of a rule |
//! | [`name_maps`] | the user name maps of pg_ident.conf |
//! | [`words`] | tokenizes quotes, comments, lists and continuation lines |
//! | [`network`] | addresses and netmasks |
//! | [`shown`] | the rows of `pg_hba_file_rules` |
//!
//! Invariants: the first matching rule decides, and a client that matches no rule is rejected.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub(super) mod ldap;
pub(super) mod name_maps;
mod network;
pub(super) mod options;
mod parse;
pub mod shown;
mod words;

use std::net::IpAddr;

pub use network::Network;
use options::Provider;
pub use parse::{HbaParseError, parse};
use words::Field;

/// The connection types that a rule matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionType {
    /// No TCP connection: the rule is for the Unix-domain socket, or for GSSAPI encryption, which is not supported.
    None,
    /// `host`: all TCP connections.
    All,
    /// `hostssl`: TLS connections only.
    Encrypted,
    /// `hostnossl`: unencrypted connections only.
    Plain,
}

/// The clients of the Unix-domain socket that a rule matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LocalClients {
    None,
    /// `localowner`: those that run as root or as the engine's user.
    Owners,
    /// `local`.
    All,
}

/// The client addresses that a rule matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressPattern {
    /// `all`: any address.
    All,
    /// `samehost`: the server's own addresses.
    SameHost,
    /// `samenet`: any address in one of the server's subnets.
    SameNet,
    /// Any address in the given network.
    Network(Network),
}

/// An authentication method of pg_hba.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// `trust`: accepts the client without authentication.
    Trust,
    /// `reject`: always rejects the client.
    Reject,
    /// `scram-sha-256`.
    Scram,
    /// `md5`, or SCRAM if the role has a SCRAM verifier.
    Md5,
    /// `password`: a cleartext password.
    Password,
    /// `cert`: the client certificate only.
    Certificate,
    /// `peer`: valid only on Unix-domain sockets.
    Peer,
}

/// The client certificate that a rule requires in addition to its method.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientCertificate {
    /// No certificate is required.
    Any,
    /// `clientcert=verify-ca`: a certificate signed by a trusted authority.
    Signed,
    /// `clientcert=verify-full`: a trusted certificate whose common name is the user name.
    Named,
}

/// One rule of pg_hba.conf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    /// The line number in the file.
    pub line: usize,
    /// The connection types that the rule matches.
    pub connections: ConnectionType,
    local_clients: LocalClients,
    databases: Field,
    users: Field,
    /// The client addresses that the rule matches.
    pub addresses: AddressPattern,
    /// The authentication method. It is [`Method::Reject`] for `jwt`, `oauth` and `ldap`, which this type cannot name.
    pub method: Method,
    pub(super) provider: Option<Provider>,
    /// The user name map.
    pub(super) map: Option<String>,
    shown_options: Vec<String>,
    /// The required client certificate.
    pub certificate: ClientCertificate,
}

/// A connection attempt to match against the rules.
#[derive(Debug, Clone, Copy)]
pub struct ConnectionAttempt<'a> {
    /// The requested role.
    pub user: &'a str,
    /// The requested database.
    pub database: &'a str,
    /// The client's IP address.
    pub address: IpAddr,
    /// Whether the connection is encrypted.
    pub encrypted: bool,
}

/// The server state that rule matching needs: role memberships and network interfaces.
pub trait MatchContext {
    /// Whether the connecting client's role is a direct or indirect member of role `of`.
    fn is_member(&self, of: &str) -> bool;
    /// Returns the server's own addresses with their netmasks.
    fn networks(&self) -> Vec<Network>;
}

/// All rules, in file order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rules(Vec<Rule>);

impl Rules {
    /// Returns the first rule that matches `caller`.
    #[must_use]
    pub fn find(&self, caller: &ConnectionAttempt<'_>, surroundings: &dyn MatchContext) -> Option<&Rule> {
        self.0.iter().find(|rule| rule.fits(caller, surroundings))
    }

    /// Like [`Rules::find`], for a client of the Unix-domain socket. `is_owner` says whether it runs as root or as the engine's user.
    pub(super) fn find_local(
        &self,
        caller: &ConnectionAttempt<'_>,
        is_owner: bool,
        surroundings: &dyn MatchContext,
    ) -> Option<&Rule> {
        self.0.iter().find(|rule| {
            (rule.local_clients == LocalClients::All
                || rule.local_clients == LocalClients::Owners && is_owner)
                && rule.is_of_database(caller, surroundings)
                && rule.is_of_user(caller, surroundings)
        })
    }

    /// Iterates over the rules in file order.
    pub fn iter(&self) -> impl Iterator<Item = &Rule> {
        self.0.iter()
    }

    /// Returns the line number of the first rule that accepts clients from any address without authentication.
    #[must_use]
    pub fn first_open_access_line(&self) -> Option<usize> {
        let is_open = |rule: &&Rule| {
            let everywhere = match rule.addresses {
                AddressPattern::All => true,
                AddressPattern::Network(network) => network.contains_all_addresses(),
                AddressPattern::SameHost | AddressPattern::SameNet => false,
            };
            let asks_nothing = rule.method == Method::Trust && rule.certificate == ClientCertificate::Any;
            asks_nothing && everywhere && rule.connections != ConnectionType::None
        };
        self.0.iter().find(is_open).map(|rule| rule.line)
    }
}

impl Rule {
    fn fits(&self, caller: &ConnectionAttempt<'_>, surroundings: &dyn MatchContext) -> bool {
        let connection = match self.connections {
            ConnectionType::None => false,
            ConnectionType::All => true,
            ConnectionType::Encrypted => caller.encrypted,
            ConnectionType::Plain => !caller.encrypted,
        };
        let address = || match self.addresses {
            AddressPattern::All => true,
            AddressPattern::Network(network) => network.contains(caller.address),
            AddressPattern::SameHost => {
                surroundings.networks().iter().any(|own| own.address_equals(caller.address))
            }
            AddressPattern::SameNet => surroundings.networks().iter().any(|own| own.contains(caller.address)),
        };
        connection
            && address()
            && self.is_of_database(caller, surroundings)
            && self.is_of_user(caller, surroundings)
    }

    fn is_of_database(&self, caller: &ConnectionAttempt<'_>, surroundings: &dyn MatchContext) -> bool {
        self.databases.iter().any(|word| {
            if word.is("all") {
                true
            } else if word.is("sameuser") {
                caller.user == caller.database
            } else if word.is("samerole") || word.is("samegroup") {
                surroundings.is_member(caller.database)
            } else {
                // The keyword `replication` matches replication connections, not a database of that name.
                !word.is("replication") && word.text == caller.database
            }
        })
    }

    fn is_of_user(&self, caller: &ConnectionAttempt<'_>, surroundings: &dyn MatchContext) -> bool {
        self.users.iter().any(|word| match word.strip_unquoted_prefix('+') {
            Some(role) => surroundings.is_member(role),
            None => word.is("all") || word.text == caller.user,
        })
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AddressPattern`")]
pub use self::AddressPattern as Addresses;
#[deprecated(since = "0.3.0", note = "renamed to `ConnectionAttempt`")]
pub use self::ConnectionAttempt as Caller;
#[deprecated(since = "0.3.0", note = "renamed to `ConnectionType`")]
pub use self::ConnectionType as Connections;
#[deprecated(since = "0.3.0", note = "renamed to `HbaParseError`")]
pub use self::HbaParseError as Mistake;
#[deprecated(since = "0.3.0", note = "renamed to `MatchContext`")]
pub use self::MatchContext as Surroundings;

#[cfg(test)]
mod tests {
    use super::*;

    /// A test environment with a role `ann` in `staff`, on a host with the address 10.0.0.1 in 10.0.0.0/24.
    struct World;

    impl MatchContext for World {
        fn is_member(&self, of: &str) -> bool {
            ["ann", "staff"].contains(&of)
        }

        fn networks(&self) -> Vec<Network> {
            let ip = |text: &str| text.parse().expect("an address");
            vec![Network::from_interface(ip("10.0.0.1"), ip("255.255.255.0"))]
        }
    }

    fn decides(rules: &str, database: &str, from: &str, encrypted: bool) -> Option<usize> {
        let rules = parse(rules).expect("good rules");
        let address = from.parse().expect("an address");
        let caller = ConnectionAttempt { user: "ann", database, address, encrypted };
        rules.find(&caller, &World).map(|rule| rule.line)
    }

    #[test]
    fn the_first_rule_that_fits_decides() {
        let rules = "\
local   all          all                       peer
hostssl all          ann    10.9.0.0/16        reject
host    app,\"all\"  bob    all                trust
host    app          +staff 192.168.0.0 255.255.0.0 md5
host    sameuser     all    samenet            password
host    samerole     all    samehost           trust
hostnossl replication all   all                trust
hostnossl \"replication\" all all              trust
";
        let from = |database, address| decides(rules, database, address, false);
        assert_eq!(from("app", "192.168.3.4"), Some(4));
        assert_eq!(from("ann", "10.0.0.77"), Some(5));
        assert_eq!(from("staff", "10.0.0.1"), Some(6));
        assert_eq!(from("staff", "10.0.0.2"), None);
        assert_eq!(from("replication", "1.2.3.4"), Some(8), "the quoted one is a name");
        assert_eq!(decides(rules, "x", "10.9.0.1", true), Some(2));
        assert_eq!((from("x", "10.9.0.1"), from("x", "::1")), (None, None));
    }

    #[test]
    fn the_socket_and_tcp_have_separate_rules() {
        let text = "localowner all all trust\nhost all all all md5\nlocal app all peer\nhostgssenc all all all trust";
        let rules = parse(text).expect("good rules");
        let line = |database, is_owner| {
            let address = IpAddr::from([127, 0, 0, 1]);
            let caller = ConnectionAttempt { user: "ann", database, address, encrypted: false };
            rules.find_local(&caller, is_owner, &World).map(|rule| rule.line)
        };
        assert_eq!([line("app", true), line("app", false), line("other", false)], [Some(1), Some(3), None]);
        assert_eq!(decides(text, "app", "127.0.0.1", false), Some(2));
    }

    #[test]
    fn missing_authentication_is_detected() {
        let line = |rules: &str| parse(rules).expect("good rules").first_open_access_line();
        assert_eq!(line("host all all 127.0.0.1/32 trust\nhost all all 0.0.0.0/0 scram-sha-256"), None);
        assert_eq!(line("local all all trust\nhost all all ::/0 trust"), Some(2));
        assert_eq!(line("hostssl all all all trust clientcert=verify-ca"), None);
    }
}
