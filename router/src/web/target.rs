//! Reads the connection string of an HTTP request. This module is pure, and no message quotes the string.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use bytes::Bytes;
use percent_encoding::percent_decode_str;
use sextant_pgwire::packet;
use sextant_pgwire::startup::PACKET_BYTES_MAX;
use url::Url;

use crate::login::Credentials;

/// The room that a startup packet leaves for the router's own parameters.
const OWN_PARAMETERS_BYTES: usize = 1000;
/// A startup packet of protocol 3.0 without parameters.
const EMPTY_STARTUP: [u8; 9] = [0, 0, 0, 9, 0, 3, 0, 0, 0];

pub(super) struct Target {
    pub(super) host: String,
    pub(super) startup: Bytes,
    pub(super) credentials: Credentials,
}

fn decode(text: &str) -> Result<String, &'static str> {
    let decoded = percent_decode_str(text).decode_utf8().ok().filter(|text| !text.contains('\0'));
    decoded.map(Into::into).ok_or("the connection string is not in UTF-8, or contains a zero byte")
}

impl Target {
    /// Parses a URL. A `token` replaces its password. Parameters that concern only a client's own socket, such as `sslmode`, are
    /// ignored.
    pub(super) fn parse(text: &str, token: Option<&str>) -> Result<Target, &'static str> {
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "postgres" | "postgresql"));
        let url =
            url.ok_or("the connection string must have the form postgresql://user:password@host/database")?;
        let (mut user, mut secret) = (decode(url.username())?, decode(url.password().unwrap_or_default())?);
        let mut database = decode(url.path().trim_start_matches('/'))?;
        let mut startup = Bytes::from_static(&EMPTY_STARTUP);
        for (name, value) in
            url.query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='))
        {
            // JavaScript's URLSearchParams writes a space as a plus.
            let value = || decode(&value.replace('+', " "));
            match name {
                "user" => user = value()?,
                "password" => secret = value()?,
                "dbname" => database = value()?,
                "options"
                | "application_name"
                | "statement_timeout"
                | "lock_timeout"
                | "idle_in_transaction_session_timeout" => {
                    startup = packet::with_setting(&startup, name, &value()?)
                }
                "replication" => return Err("replication needs a TCP connection"),
                _ => {}
            }
            if startup.len() + user.len() + database.len() + OWN_PARAMETERS_BYTES > PACKET_BYTES_MAX {
                return Err("the options of the connection string are too long");
            }
        }
        if user.is_empty() {
            return Err("the connection string names no user");
        }
        for (name, value) in [("user", user.as_str()), ("database", &database), ("client_encoding", "UTF8")] {
            startup = packet::with_setting(&startup, name, value);
        }
        let credentials = Credentials { user, secret: token.map_or(secret, str::to_owned) };
        Ok(Target { host: url.host_str().unwrap_or_default().to_owned(), startup, credentials })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::choice::parameter;

    #[test]
    fn the_parts_are_decoded_and_cannot_add_parameters() {
        let url = "postgres://a%40b:p%2F+w@test.db.example:5432/my%20shop?sslmode=require&options=-c+a.b%3D1&sextant.pool=on";
        let Target { host, startup, credentials } = Target::parse(url, None).expect("valid");
        assert_eq!([host, credentials.user, credentials.secret], ["test.db.example", "a@b", "p/+w"]);
        let found = ["database", "options", "sslmode", "sextant.pool"].map(|name| parameter(&startup, name));
        assert_eq!(found, [Some("my shop"), Some("-c a.b=1"), None, None]);
        assert_eq!(Target::parse(url, Some("token")).expect("valid").credentials.secret, "token");
        for wrong in ["postgres://a%00options%00x@h/d", "postgres://h/d", "mysql://a@h/d", "host=h user=a"] {
            assert!(Target::parse(wrong, None).is_err(), "{wrong}");
        }
    }
}
