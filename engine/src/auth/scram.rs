//! The server side of SCRAM-SHA-256 and SCRAM-SHA-256-PLUS (RFC 5802, RFC 7677): two client messages and two responses. Channel
//! binding is `tls-server-end-point` (RFC 5929). Errors match PostgreSQL's.
//!
//! Invariants: a wrong password, a missing password and an unknown user all fail in the same way, and only at the final response.
//! A user without a verifier gets a mock verifier that matches no password ([`mock_verifier`]).

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use sextant_values::password::{ITERATIONS, Key, SALT_BYTES, Scram, hash, hmac_sha256};
use sextant_values::{SqlError, SqlResult, sqlstate};
use subtle::ConstantTimeEq;

use crate::session::codes;

/// The number of random bytes in the server's part of the nonce, as in PostgreSQL.
pub const NONCE_BYTES: usize = 18;
/// The only channel binding type that PostgreSQL clients can use with TLS 1.3.
const BINDING: &str = "tls-server-end-point";

/// The SASL mechanism that the client selected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mechanism {
    /// `SCRAM-SHA-256`.
    Plain,
    /// `SCRAM-SHA-256-PLUS`: adds channel binding, which detects a man in the middle.
    Plus,
}

impl Mechanism {
    /// Returns the mechanisms to offer, strongest first. PLUS is offered only if channel binding data is available.
    #[must_use]
    pub fn offered(binding: Option<&[u8]>) -> &'static [Mechanism] {
        if binding.is_some() { &[Mechanism::Plus, Mechanism::Plain] } else { &[Mechanism::Plain] }
    }

    /// Returns the mechanism's SASL name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Mechanism::Plain => "SCRAM-SHA-256",
            Mechanism::Plus => "SCRAM-SHA-256-PLUS",
        }
    }
}

/// The state of an exchange after the server-first-message.
#[derive(Debug)]
pub struct Challenge {
    verifier: Scram,
    /// The combined client and server nonce.
    nonce: String,
    /// The GS2 header and channel binding data that the client must repeat in its final message.
    bound: Vec<u8>,
    /// The client-first-message without its GS2 header, followed by the server-first-message.
    transcript: String,
}

/// Returns a mock verifier for a user that has none. Like a real one, its salt is stable for a given `user`. No password matches
/// its keys.
#[must_use]
pub fn mock_verifier(secret: &Key, user: &str) -> Scram {
    let derived = |what: &[u8]| hmac_sha256(secret, &[what, user.as_bytes()]);
    let salt = derived(b"salt")[..SALT_BYTES].to_vec();
    Scram { iterations: ITERATIONS, salt, stored_key: derived(b"stored"), server_key: derived(b"server") }
}

/// Processes the client-first-message and returns the exchange state and the response to send. `binding` is the hash of the
/// server's certificate, if channel binding was offered.
///
/// # Errors
/// The message is malformed, requests something that was not offered, or was tampered with (08P01, 0A000, 28000).
pub fn begin(
    mechanism: Mechanism,
    binding: Option<&[u8]>,
    message: &[u8],
    verifier: Scram,
    nonce: [u8; NONCE_BYTES],
) -> SqlResult<(Challenge, String)> {
    let message = text(message)?;
    let mut parts = message.splitn(3, ',');
    let (flag, authorized) = (next(&mut parts)?, next(&mut parts)?);
    let bare = next(&mut parts)?;
    let data = check_binding(mechanism, binding, flag)?;
    if !authorized.is_empty() {
        return Err(match authorized.strip_prefix("a=") {
            Some(_) => unsupported("client uses authorization identity, but it is not supported"),
            None => {
                malformed(format!("Unexpected attribute \"{}\" in client-first-message.", shown(authorized)))
            }
        });
    }
    if bare.starts_with("m=") {
        return Err(unsupported("client requires an unsupported SCRAM extension"));
    }
    let mut attributes = bare.split(',');
    // The user name here is ignored in favor of the one in the startup packet.
    attribute('n', attributes.next())?;
    let theirs = attribute('r', attributes.next())?;
    if theirs.is_empty() || !theirs.bytes().all(|byte| matches!(byte, 0x21..=0x7e)) {
        return Err(malformed("Non-printable characters in SCRAM nonce.".to_owned()));
    }
    let nonce = format!("{theirs}{}", BASE64.encode(nonce));
    let answer = format!("r={nonce},s={},i={}", BASE64.encode(&verifier.salt), verifier.iterations);
    let bound = [flag.as_bytes(), b",,", data].concat();
    Ok((Challenge { verifier, nonce, bound, transcript: format!("{bare},{answer}") }, answer))
}

/// Checks the client's channel binding flag against the selected and offered mechanisms, and returns the binding data.
fn check_binding<'a>(mechanism: Mechanism, offered: Option<&'a [u8]>, flag: &str) -> SqlResult<&'a [u8]> {
    match (flag, mechanism, offered) {
        ("n" | "y", Mechanism::Plus, _) => Err(malformed(
            "The client selected SCRAM-SHA-256-PLUS, but the SCRAM message does not include channel binding data."
                .to_owned(),
        )),
        // A man in the middle may have removed PLUS from the offered mechanisms.
        ("y", Mechanism::Plain, Some(_)) => {
            Err(SqlError::new(codes::INVALID_AUTHORIZATION, "SCRAM channel binding negotiation error").detail(
                "The client supports SCRAM channel binding but thinks the server does not.  However, this server does support \
                 channel binding.",
            ))
        }
        ("n" | "y", Mechanism::Plain, _) => Ok(&[]),
        (flag, mechanism, offered) => match (flag.strip_prefix("p="), mechanism, offered) {
            (Some(BINDING), Mechanism::Plus, Some(data)) => Ok(data),
            (Some(_), Mechanism::Plain, _) => Err(malformed(
                "The client selected SCRAM-SHA-256 without channel binding, but the SCRAM message includes channel binding data."
                    .to_owned(),
            )),
            (Some(other), ..) => Err(violation(format!(
                "unsupported SCRAM channel-binding type \"{}\"",
                shown(other)
            ))),
            (None, ..) => {
                Err(malformed(format!("Unexpected channel-binding flag \"{}\".", shown(flag))))
            }
        },
    }
}

impl Challenge {
    /// Processes the client-final-message. Returns the server-final-message, which proves that the server has the verifier, and
    /// the client key. Returns `None` if the password is wrong.
    ///
    /// # Errors
    /// The message is malformed or belongs to another exchange or channel (08P01, 28000).
    pub fn finish(self, message: &[u8]) -> SqlResult<Option<(String, Key)>> {
        let message = text(message)?;
        let (before, proof) = message
            .rsplit_once(",p=")
            .ok_or_else(|| malformed("Attribute \"p\" expected in client-final-message.".to_owned()))?;
        let mut attributes = before.split(',');
        let bound = BASE64.decode(attribute('c', attributes.next())?);
        if bound.as_ref() != Ok(&self.bound) {
            return Err(if self.bound.starts_with(b"p=") {
                SqlError::new(codes::INVALID_AUTHORIZATION, "SCRAM channel binding check failed")
            } else {
                violation("unexpected SCRAM channel-binding attribute in client-final-message".to_owned())
            });
        }
        if attribute('r', attributes.next())? != self.nonce {
            return Err(violation("invalid SCRAM response".to_owned()).detail("Nonce does not match."));
        }
        let proof: Key = BASE64
            .decode(proof)
            .ok()
            .and_then(|proof| proof.try_into().ok())
            .ok_or_else(|| malformed("Malformed proof in client-final-message.".to_owned()))?;
        let transcript = [self.transcript.as_bytes(), b",", before.as_bytes()];
        let signature = hmac_sha256(&self.verifier.stored_key, &transcript);
        let mut client_key = proof;
        client_key.iter_mut().zip(signature).for_each(|(byte, mask)| *byte ^= mask);
        let knows: bool = hash(&client_key).ct_eq(&self.verifier.stored_key).into();
        let answer = format!("v={}", BASE64.encode(hmac_sha256(&self.verifier.server_key, &transcript)));
        Ok(knows.then_some((answer, client_key)))
    }
}

fn text(message: &[u8]) -> SqlResult<&str> {
    match std::str::from_utf8(message) {
        Ok("") => Err(malformed("The message is empty.".to_owned())),
        Ok(text) if !text.contains('\0') => Ok(text),
        _ => Err(malformed("Message length does not match input length.".to_owned())),
    }
}

fn next<'a>(parts: &mut impl Iterator<Item = &'a str>) -> SqlResult<&'a str> {
    parts.next().ok_or_else(|| malformed("Comma expected, but found end of message.".to_owned()))
}

/// Checks that `part` is the attribute `name`, and returns its value.
fn attribute(name: char, part: Option<&str>) -> SqlResult<&str> {
    let value = part.and_then(|part| part.strip_prefix(name)?.strip_prefix('='));
    value.ok_or_else(|| match part.and_then(|part| part.chars().next()) {
        Some(found) if found != name => malformed(format!(
            "Attribute \"{name}\" expected, but found character \"{}\".",
            found.escape_default()
        )),
        Some(_) => malformed(format!("Expected character \"=\" for attribute \"{name}\".")),
        None => malformed(format!("Attribute \"{name}\" expected, but found end of message.")),
    })
}

/// Truncates and escapes client input for use in an error message.
fn shown(text: &str) -> String {
    text.chars().take(32).flat_map(char::escape_default).collect()
}

fn violation(message: String) -> SqlError {
    SqlError::new(codes::PROTOCOL_VIOLATION, message)
}

fn malformed(detail: String) -> SqlError {
    violation("malformed SCRAM message".to_owned()).detail(detail)
}

fn unsupported(message: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `mock_verifier`")]
pub use self::mock_verifier as nobody;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use sextant_values::password::Verifier;

    use super::*;

    const HASH: [u8; 32] = [9; 32];

    fn verifier(password: &str) -> Scram {
        match Verifier::new(password, [3; SALT_BYTES]) {
            Verifier::Scram(scram) => scram,
            other => panic!("{other:?}"),
        }
    }

    /// Builds a client-final-message as the RFC specifies. `head` is the GS2 header and `data` the channel binding data.
    fn client_last(password: &str, head: &str, data: &[u8], bare: &str, answer: &str) -> String {
        let field = |name: &str| answer.split(',').find_map(|part| part.strip_prefix(name)).expect("a field");
        let (nonce, salt) = (field("r="), BASE64.decode(field("s=")).expect("base64"));
        let rounds = field("i=").parse().expect("a number");
        let salted = pbkdf2::pbkdf2_hmac_array::<sha2::Sha256, 32>(password.as_bytes(), &salt, rounds);
        let key = hmac_sha256(&salted, &[b"Client Key"]);
        let before = format!("c={},r={nonce}", BASE64.encode([head.as_bytes(), data].concat()));
        let signature =
            hmac_sha256(&hash(&key), &[bare.as_bytes(), b",", answer.as_bytes(), b",", before.as_bytes()]);
        let proof: Vec<u8> = key.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        format!("{before},p={}", BASE64.encode(proof))
    }

    fn exchange(
        mechanism: Mechanism,
        offered: Option<&[u8]>,
        head: &str,
        data: &[u8],
        password: &str,
    ) -> SqlResult<bool> {
        let bare = "n=,r=abcdef";
        let first = format!("{head}{bare}");
        let (challenge, answer) =
            begin(mechanism, offered, first.as_bytes(), verifier("pencil"), [1; NONCE_BYTES])?;
        let last = client_last(password, head, data, bare, &answer);
        challenge.finish(last.as_bytes()).map(|answer| answer.is_some())
    }

    #[test]
    fn the_exchange_of_rfc_7677() {
        let salt = BASE64.decode("W22ZaJ0SNY7soEsUEjb6gQ==").expect("base64");
        let Verifier::Scram(known) = Verifier::parse(
            "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:\
             wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=",
        )
        .expect("a verifier") else {
            panic!("not SCRAM")
        };
        assert_eq!(known.salt, salt);
        // Build the state by hand, because the server nonce in the RFC's example is not the base64 form of 18 bytes, as this
        // server's nonces are.
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let challenge = Challenge {
            verifier: known,
            nonce: nonce.to_owned(),
            bound: b"n,,".to_vec(),
            transcript: format!("n=user,r=rOprNGfwEbeRWgbNEkqO,r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"),
        };
        let last = format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        let stored_key = challenge.verifier.stored_key;
        let (answer, client_key) = challenge.finish(last.as_bytes()).expect("well formed").expect("right");
        assert_eq!(answer, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        assert_eq!(hash(&client_key), stored_key);
    }

    #[test]
    fn the_password_decides() {
        let plain = |password| exchange(Mechanism::Plain, None, "n,,", b"", password);
        assert_eq!((plain("pencil"), plain("pencils")), (Ok(true), Ok(false)));
        assert_eq!(exchange(Mechanism::Plain, None, "y,,", b"", "pencil"), Ok(true));
        let bound = |data| exchange(Mechanism::Plus, Some(&HASH), "p=tls-server-end-point,,", data, "pencil");
        assert_eq!(bound(&HASH), Ok(true));
        let between = bound(&[8; 32]).expect_err("another certificate");
        assert_eq!(
            (between.sqlstate, between.message.as_str()),
            ("28000", "SCRAM channel binding check failed")
        );
    }

    #[test]
    fn a_better_offer_cannot_be_taken_out_on_its_way() {
        let error = exchange(Mechanism::Plain, Some(&HASH), "y,,", b"", "pencil").expect_err("downgraded");
        assert_eq!(error.sqlstate, "28000");
        // A client that declares no support for channel binding is accepted.
        assert_eq!(exchange(Mechanism::Plain, Some(&HASH), "n,,", b"", "pencil"), Ok(true));
    }

    #[test]
    fn who_does_not_exist_always_gets_the_same_salt_and_never_in() {
        let (secret, other) = ([5; 32], [6; 32]);
        assert_eq!(mock_verifier(&secret, "eve"), mock_verifier(&secret, "eve"));
        assert_ne!(mock_verifier(&secret, "eve").salt, mock_verifier(&secret, "bob").salt);
        assert_ne!(mock_verifier(&secret, "eve").salt, mock_verifier(&other, "eve").salt);
        assert_eq!(mock_verifier(&secret, "eve").salt.len(), verifier("pencil").salt.len());
        let (challenge, answer) =
            begin(Mechanism::Plain, None, b"n,,n=,r=x", mock_verifier(&secret, "eve"), [1; NONCE_BYTES])
                .expect("goes on");
        let last = client_last("pencil", "n,,", b"", "n=,r=x", &answer);
        assert_eq!(challenge.finish(last.as_bytes()), Ok(None));
    }

    #[test]
    fn what_is_wrong_is_named() {
        let first = |mechanism, message: &[u8]| {
            let offered = (mechanism == Mechanism::Plus).then_some(HASH.as_slice());
            let error =
                begin(mechanism, offered, message, verifier("a"), [0; NONCE_BYTES]).expect_err("refused");
            (error.sqlstate, error.detail.clone().unwrap_or_else(|| error.message.clone()))
        };
        for (mechanism, message, code, says) in [
            (Mechanism::Plain, &b""[..], "08P01", "empty"),
            (Mechanism::Plain, b"n", "08P01", "Comma expected"),
            (Mechanism::Plain, b"q,,n=,r=a", "08P01", "channel-binding flag"),
            (Mechanism::Plain, b"n,a=root,n=,r=a", "0A000", "authorization identity"),
            (Mechanism::Plain, b"n,,m=x,n=,r=a", "0A000", "extension"),
            (Mechanism::Plain, b"n,,r=a", "08P01", "\"n\" expected, but found character \"r\""),
            (Mechanism::Plain, b"n,,n=,r=\x01", "08P01", "Non-printable"),
            (Mechanism::Plain, b"n,,n=,r=a\0", "08P01", "length"),
            (Mechanism::Plain, b"p=tls-server-end-point,,n=,r=a", "08P01", "without channel binding"),
            (Mechanism::Plus, b"n,,n=,r=a", "08P01", "does not include channel binding"),
            (Mechanism::Plus, b"p=tls-unique,,n=,r=a", "08P01", "tls-unique"),
        ] {
            let (sqlstate, text) = first(mechanism, message);
            assert!(sqlstate == code && text.contains(says), "{sqlstate} {text}");
        }
    }

    proptest! {
        #[test]
        fn no_message_panics_or_gets_in(first: Vec<u8>, last: Vec<u8>, bare in "n=[a-z]{0,3},r=[ -~]{0,9}") {
            let nonce = [2; NONCE_BYTES];
            let _ = begin(Mechanism::Plain, None, &first, verifier("a"), nonce);
            let message = format!("n,,{bare}");
            if let Ok((challenge, _)) = begin(Mechanism::Plain, None, message.as_bytes(), mock_verifier(&[0; 32], "a"), nonce) {
                let outcome = challenge.finish(&last);
                prop_assert!(!matches!(outcome, Ok(Some(_))));
            }
        }
    }
}
