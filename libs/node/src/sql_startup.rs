//! The start of an SQL connection, as far as routers and engines both deal with it: TLS, and the parameters of the startup packet.

use std::path::Path;
use std::sync::Arc;

use rustls::server::{NoServerSessionStorage, WantsServerCert};
use rustls::{ConfigBuilder, ServerConfig};

use crate::pem::{self, TlsError};
use crate::sql_certificates;

/// The startup parameter that names a volume. An engine of another volume refuses it.
pub const VOLUME_PARAMETER: &str = "sextant.volume";
/// The startup parameter that keeps an engine from offering SCRAM channel binding.
pub const NO_BINDING_PARAMETER: &str = "sextant.no_channel_binding";
/// The longest message with a token or a grant. It has room for a token of 65,535 bytes, as in PostgreSQL.
pub const SECRET_MESSAGE_BYTES_MAX: usize = 65_535 + 64;
/// The protocol's name in ALPN.
const ALPN: &[u8] = b"postgresql";

/// Completes the TLS configuration of an SQL port. Also returns the server's own certificate.
///
/// # Errors
/// A file cannot be read, or the key does not belong to the certificate.
pub fn server_config(
    builder: ConfigBuilder<ServerConfig, WantsServerCert>,
    certificate: &Path,
    key: &Path,
) -> Result<(Arc<ServerConfig>, rustls::pki_types::CertificateDer<'static>), TlsError> {
    let chain = pem::load_certificates(certificate)?;
    let own = chain.first().cloned().ok_or_else(|| TlsError::invalid_content(certificate, "is empty"))?;
    let identity = sql_certificates::identity(chain, pem::load_private_key(key)?).map_err(|error| {
        TlsError::invalid_content(
            certificate,
            format!("cannot be used with the key in {}: {error}", key.display()),
        )
    })?;
    let mut config = builder.with_cert_resolver(identity);
    config.alpn_protocols = vec![ALPN.to_vec()];
    // Use the server's cipher order, like PostgreSQL's ssl_prefer_server_ciphers. OpenSSL clients list the slowest cipher first.
    config.ignore_client_order = true;
    // Disable session resumption: connections are long-lived, and resuming would bypass certificate changes and revocations.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok((Arc::new(config), own))
}

/// Parses the `options` parameter: `-c name=value`, `-cname=value` and `--name=value`, separated by spaces. A backslash escapes
/// the next character.
///
/// # Errors
/// Returns the first word that has none of these forms.
pub fn parse_options(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut words = split(text).into_iter();
    let mut settings = Vec::new();
    while let Some(word) = words.next() {
        let assignment = if word == "-c" {
            words.next()
        } else {
            word.strip_prefix("--").or_else(|| word.strip_prefix("-c")).map(str::to_owned)
        };
        let (name, value) = assignment.as_deref().and_then(|text| text.split_once('=')).ok_or(word)?;
        settings.push((name.replace('-', "_"), value.to_owned()));
    }
    Ok(settings)
}

fn split(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => word.get_or_insert_default().extend(chars.next()),
            c if c.is_whitespace() => words.extend(word.take()),
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}
