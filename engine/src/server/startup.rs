//! Connection startup: encryption requests, CancelRequest, protocol version and startup parameters.
//!
//! [Authentication](crate::auth) takes place between [`Opening::Session`] and [`welcome`].

use std::net::SocketAddr;

use bytes::BytesMut;
use sextant_node::sql_startup::{VOLUME_PARAMETER, parse_options};
use sextant_values::{SqlError, sqlstate};

use super::registry::{Registry, Ticket};
use crate::auth::{Authenticator, HANDSHAKES};
use crate::session::{Failure, codes};
use crate::wire::startup::{Startup, decode};
use crate::wire::{Wire, backend};

const SERVER_REJECTED_CONNECTION: &str = "08004";

/// The outcome of reading a client's startup packets.
pub(super) enum Opening {
    /// The client requests a session with these startup parameters.
    Session(Parameters),
    /// The client sent a cancel request, which has been handled and gets no response.
    Cancelled,
    /// The client disconnected.
    Gone,
}

/// The parsed parameters of the startup packet.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Parameters {
    pub(super) user: String,
    pub(super) database: String,
    /// The settings in the client's order, starting with those from `options`.
    pub(super) settings: Vec<(String, String)>,
    /// Whether the session also accepts the commands of the replication protocol.
    pub(super) is_replication: bool,
    /// Whether the client requested a newer minor version than 3.0 or protocol options, and so gets NegotiateProtocolVersion.
    negotiate: bool,
    unknown_options: Vec<String>,
}

impl Parameters {
    /// Returns the last value that the client gave for a setting.
    pub(super) fn setting(&self, name: &str) -> Option<&str> {
        self.settings
            .iter()
            .rev()
            .find(|(given, _)| given.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.as_str())
    }

    /// Fails if the client has named another volume, because it would otherwise change the wrong data.
    pub(super) fn check_volume(&self, own: &str) -> Result<(), SqlError> {
        let Some(named) = self.setting(VOLUME_PARAMETER).filter(|named| *named != own) else { return Ok(()) };
        let message = format!("this engine serves volume \"{own}\", not \"{named}\"");
        Err(SqlError::new(SERVER_REJECTED_CONNECTION, message)
            .hint("Connect to an engine of that volume, or to a router with all_volumes. For an encrypted connection, that router needs ssl_cert_file."))
    }

    /// Returns the parameters of a session that has no client.
    pub(super) fn without_client(user: &str, database: &str) -> Parameters {
        Parameters { user: user.to_owned(), database: database.to_owned(), ..Parameters::default() }
    }
}

/// Handles encryption requests until the client sends a startup packet or a cancel request.
pub(super) async fn read(
    wire: &mut Wire,
    peer: SocketAddr,
    registry: &Registry,
    authenticator: &Authenticator,
) -> Result<Opening, Failure> {
    if authenticator.tls().is_some() && wire.is_direct_tls().await? {
        encrypt(wire, peer, authenticator).await?;
        if wire.alpn_protocol().is_none() {
            return Err(fatal(
                codes::PROTOCOL_VIOLATION,
                "received direct SSL connection request without ALPN protocol negotiation extension",
            ));
        }
    }
    // A client sends at most a TLS request, a GSSAPI request, and then the startup packet.
    for _ in 0..3 {
        let Some(packet) = wire.read_startup_packet().await? else {
            return Ok(Opening::Gone);
        };
        match decode(&packet).map_err(|error| fatal(codes::PROTOCOL_VIOLATION, error.to_string()))? {
            Startup::Ssl | Startup::Gss if wire.is_encrypted() => {
                return Err(fatal(codes::PROTOCOL_VIOLATION, "the connection is already encrypted"));
            }
            Startup::Ssl if authenticator.tls().is_some() && !wire.is_local() => {
                answer_in_clear(wire, b"S").await?;
                encrypt(wire, peer, authenticator).await?;
            }
            Startup::Ssl | Startup::Gss => answer_in_clear(wire, b"N").await?,
            Startup::Cancel { process, secret } => {
                if !registry.cancel(process, secret) {
                    tracing::debug!(process, "ignoring a cancel request: unknown process ID or wrong key");
                }
                return Ok(Opening::Cancelled);
            }
            Startup::Unsupported { major, minor } => {
                return Err(fatal(
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    format!("unsupported frontend protocol {major}.{minor}: server supports 3.0 to 3.0"),
                ));
            }
            Startup::Session { minor, parameters } => {
                return parse_parameters(minor, parameters).map(Opening::Session);
            }
        }
    }
    Err(fatal(codes::PROTOCOL_VIOLATION, "too many encryption requests"))
}

/// Answers a request for encryption.
async fn answer_in_clear(wire: &mut Wire, answer: &[u8]) -> Result<(), Failure> {
    if wire.has_unread() {
        return Err(fatal(
            codes::PROTOCOL_VIOLATION,
            "received unencrypted data after an encryption request",
        ));
    }
    wire.out.extend_from_slice(answer);
    wire.flush().await?;
    Ok(())
}

async fn encrypt(wire: &mut Wire, peer: SocketAddr, authenticator: &Authenticator) -> Result<(), Failure> {
    let Some(tls) = authenticator.tls() else { return Ok(()) };
    let outcome = wire.accept_tls(&tls.acceptor, tls.binding.clone()).await;
    let name = if outcome.is_ok() { "done" } else { "failed" };
    HANDSHAKES.with_label_values(&[name]).inc();
    // The handshake also fails if either side does not trust the other's certificate.
    outcome.map_err(|error| {
        tracing::info!(%peer, "a TLS handshake failed: {error}");
        error.into()
    })
}

fn fatal(code: &'static str, message: impl Into<String>) -> Failure {
    Failure::Fatal(SqlError::new(code, message))
}

fn parse_parameters(minor: u16, parameters: Vec<(String, String)>) -> Result<Parameters, Failure> {
    let mut got = Parameters { negotiate: minor > 0, ..Parameters::default() };
    let mut settings = Vec::new();
    for (name, value) in parameters {
        match name.as_str() {
            "user" => got.user = value,
            "database" => got.database = value,
            "options" => got.settings = options(&value)?,
            "replication" if value == "database" => got.is_replication = true,
            "replication" if !matches!(value.as_str(), "false" | "off" | "no" | "0") => {
                let error = SqlError::unsupported("physical replication");
                return Err(Failure::Fatal(
                    error.hint("For logical replication, connect with replication=database."),
                ));
            }
            "replication" => {}
            name if name.starts_with("_pq_.") => {
                got.negotiate = true;
                got.unknown_options.push(name.to_owned());
            }
            _ => settings.push((name, value)),
        }
    }
    got.settings.append(&mut settings);
    if got.user.is_empty() {
        return Err(fatal(
            codes::INVALID_AUTHORIZATION,
            "no PostgreSQL user name specified in startup packet",
        ));
    }
    if got.database.is_empty() {
        got.database.clone_from(&got.user);
    }
    Ok(got)
}

fn options(text: &str) -> Result<Vec<(String, String)>, Failure> {
    parse_options(text)
        .map_err(|word| fatal(sqlstate::SYNTAX_ERROR, format!("invalid command-line argument: {word}")))
}

/// Writes the first messages of a session: protocol negotiation, AuthenticationOk and BackendKeyData.
pub(super) fn welcome(out: &mut BytesMut, parameters: &Parameters, ticket: &Ticket) {
    if parameters.negotiate {
        let unknown: Vec<&str> = parameters.unknown_options.iter().map(String::as_str).collect();
        backend::negotiate_protocol_version(out, 0, &unknown);
    }
    backend::authentication_ok(out);
    backend::backend_key_data(out, ticket.process, ticket.secret);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owned(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(a, b)| ((*a).to_owned(), (*b).to_owned())).collect()
    }

    #[test]
    fn options_become_settings() {
        let got = options(r"-c search_path=a\ b --statement-timeout=5s -cjit=off").unwrap();
        assert_eq!(got, owned(&[("search_path", "a b"), ("statement_timeout", "5s"), ("jit", "off")]));
        assert!(options("-x").is_err());
    }

    #[test]
    fn the_database_defaults_to_the_user_and_a_user_is_needed() {
        let got = parse_parameters(2, owned(&[("user", "me"), ("_pq_.x", "1")])).unwrap();
        assert_eq!((got.user.as_str(), got.database.as_str()), ("me", "me"));
        assert!(got.negotiate);
        assert!(parse_parameters(0, owned(&[("database", "d")])).is_err());
        assert!(parse_parameters(0, owned(&[("user", "u"), ("replication", "true")])).is_err());
        assert!(
            parse_parameters(0, owned(&[("user", "u"), ("replication", "database")])).unwrap().is_replication
        );
    }
}
