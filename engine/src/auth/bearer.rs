//! The messages of the SASL mechanism OAUTHBEARER (RFC 7628), as PostgreSQL 18 uses it. This module is pure.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use super::rules::options::TokenRule;

pub(super) const MECHANISM: &str = "OAUTHBEARER";
const SEPARATOR: char = '\u{1}';

/// Returns the token of a client's first message, or `None` if the client asks where to get one.
///
/// # Errors
/// What is wrong with the message, without any part of it.
pub fn parse_bearer_message(message: &[u8]) -> Result<Option<&str>, &'static str> {
    let text = std::str::from_utf8(message).map_err(|_| "The message is not valid text.")?;
    let pairs = match text.split_once(SEPARATOR) {
        Some(("n,," | "y,,", pairs)) => pairs,
        _ if text.starts_with('p') => return Err("The server does not support channel binding for OAuth."),
        _ if text.get(1..4) == Some(",a=") => {
            return Err("The server does not support an authorization identity.");
        }
        _ => return Err("The message has no valid header."),
    };
    let mut credentials = None;
    let pairs =
        pairs.strip_suffix("\u{1}\u{1}").ok_or("The message does not end with a final terminator.")?;
    for pair in pairs.split(SEPARATOR) {
        let (key, value) = pair.split_once('=').ok_or("The message contains a key without a value.")?;
        if key.is_empty() || !key.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return Err("The message contains an invalid key name.");
        }
        if key == "auth" && credentials.replace(value).is_some() {
            return Err("The message contains multiple auth values.");
        }
    }
    match credentials.ok_or("The message does not contain an auth value.")? {
        "" => Ok(None),
        credentials => match credentials.split_once(' ') {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("Bearer") => {
                Ok(Some(token.trim_start_matches(' ')))
            }
            _ => Err("The auth value is not a bearer token."),
        },
    }
}

/// Returns the challenge that tells a client without a valid token where to get one.
pub(super) fn discovery(rule: &TokenRule) -> String {
    serde_json::json!({ "status": "invalid_token", "openid-configuration": rule.discovery, "scope": rule.scope }).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_one_token_or_asks_for_discovery() {
        assert_eq!(parse_bearer_message(b"n,,\x01host=a\x01auth=bearer  a.b.c\x01\x01"), Ok(Some("a.b.c")));
        assert_eq!(parse_bearer_message(b"y,,\x01auth=\x01\x01"), Ok(None));
        for wrong in [
            &b""[..],
            b"\x01",
            b"p=tls-server-end-point,,\x01auth=Bearer a\x01\x01",
            b"n,a=ann,\x01auth=Bearer a\x01\x01",
            b"n,,\x01auth=Bearer a\x01",
            b"n,,\x01auth=Bearer a\x01\x01x",
            b"n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01",
            b"n,,\x01auth=Basic a\x01\x01",
            b"n,,\x01host=a\x01\x01",
        ] {
            assert!(parse_bearer_message(wrong).is_err(), "{wrong:?}");
        }
    }
}
