//! Authenticates a session on another connection without its client.
//!
//! The router sends a public key in each startup packet, in the setting [`ROUTER_KEY_PARAMETER`]. An engine that
//! trusts the router's address replies with two keys, encrypted to that public key (HPKE, RFC 9180):
//!
//! - The key of a grant, which stands for this login with its defaults, whatever becomes of the password.
//! - The SCRAM-SHA-256 client key (RFC 5802), if the client has used SCRAM. It serves where the grant does not:
//!   on an engine of release 0.3.0, and after a reset or a rewind of the volume.
//!
//! The next engine applies its authentication rules, and rejects a role that was dropped or cannot log in.
//!
//! A client of the web port gives the router its password or token, with which the router answers the first engine.
//!
//! Invariants: the keys exist only in memory and only as long as their session; a passive eavesdropper cannot
//! learn them.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::{BufMut, Bytes};
use rustls::crypto::aws_lc_rs::hpke::DH_KEM_X25519_HKDF_SHA256_AES_256 as SUITE;
use rustls::crypto::hpke::{EncapsulatedSecret, Hpke, HpkePrivateKey};
use sextant_node::router_key::HPKE_INFO;
pub(crate) use sextant_node::router_key::ROUTER_KEY_PARAMETER;
use sextant_node::router_protocol::GRANT_REQUEST;
use sextant_pgwire::packet::{message, put_text, text};
use sextant_pgwire::password::{Key, client_key, hash, hmac_sha256, md5_hex};

/// The size of an X25519 public key.
const PUBLIC_BYTES: usize = 32;
const MECHANISM: &str = "SCRAM-SHA-256";
const BEARER_MECHANISM: &str = "OAUTHBEARER";

/// The router process's HPKE key pair, to which engines encrypt SCRAM client keys.
pub(crate) struct Recipient {
    /// The public key in Base64, as sent in the startup packet.
    pub(crate) public: String,
    secret: HpkePrivateKey,
}

impl Recipient {
    /// Generates a new key pair.
    pub(crate) fn new() -> std::io::Result<Recipient> {
        let (public, secret) = SUITE.generate_key_pair().map_err(std::io::Error::other)?;
        Ok(Recipient { public: BASE64.encode(public.0), secret })
    }

    /// Decrypts a client key received from an engine.
    pub(crate) fn open(&self, sealed: &str) -> Option<Key> {
        let sealed = BASE64.decode(sealed).ok()?;
        let (encapsulated, sealed) = sealed.split_at_checked(PUBLIC_BYTES)?;
        let encapsulated = EncapsulatedSecret(encapsulated.to_vec());
        SUITE.open(&encapsulated, HPKE_INFO, &[], sealed, &self.secret).ok()?.try_into().ok()
    }
}

/// A role, and the password or token that a client has given for it.
#[derive(Clone)]
pub(crate) struct Credentials {
    pub(crate) user: String,
    pub(crate) secret: String,
}

/// The client side of an authentication exchange, performed by the router.
pub(crate) struct Login {
    /// The SCRAM client key.
    key: Option<Key>,
    /// The text and the key of the grant.
    grant: Option<(String, Key)>,
    credentials: Option<Credentials>,
    /// Whether the engine has been sent a bearer token.
    is_bearer: bool,
    nonce: String,
}

/// The router's response to an authentication request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum AuthResponse {
    Send(Bytes),
    /// No reply is needed; the engine sends the next message.
    Wait,
    /// The request cannot be answered without the client.
    NeedsClient,
}

impl Login {
    /// Starts an exchange. `chance` must be fresh random bytes, which form SCRAM's nonce.
    pub(crate) fn new(key: Option<Key>, grant: Option<(String, Key)>, chance: [u8; 18]) -> Login {
        Login { key, grant, credentials: None, is_bearer: false, nonce: BASE64.encode(chance) }
    }

    /// Starts the exchange of a client's first login.
    pub(crate) fn with_credentials(credentials: Credentials, chance: [u8; 18]) -> Login {
        Login { credentials: Some(credentials), ..Login::new(None, None, chance) }
    }

    pub(crate) fn has_credentials(&self) -> bool {
        self.credentials.is_some()
    }

    /// Like [`Login::answer`], and also uses the client's credentials.
    pub(crate) async fn respond(&mut self, kind: i32, body: &[u8]) -> AuthResponse {
        let Some(Credentials { user, secret }) = &self.credentials else { return self.answer(kind, body) };
        let password = |text: &str| AuthResponse::Send(message(b'p', |out| put_text(out, text)));
        match kind {
            3 => password(secret),
            5 => password(&format!(
                "md5{}",
                md5_hex(&[md5_hex(&[secret.as_bytes(), user.as_bytes()]).as_bytes(), body])
            )),
            10 if offers(body, BEARER_MECHANISM) => {
                self.is_bearer = true;
                first_message(BEARER_MECHANISM, &format!("n,,\u{1}auth=Bearer {secret}\u{1}\u{1}"))
            }
            10 if offers(body, MECHANISM) => first_message(MECHANISM, &format!("n,,{}", self.first())),
            // The engine has refused the token, and waits for an acknowledgement.
            11 if self.is_bearer => AuthResponse::Send(message(b'p', |out| out.put_u8(1))),
            11 => {
                let (secret, challenge) = (secret.clone(), String::from_utf8_lossy(body).into_owned());
                self.key =
                    tokio::task::spawn_blocking(move || derive_key(&secret, &challenge)).await.ok().flatten();
                self.answer(kind, body)
            }
            _ => self.answer(kind, body),
        }
    }

    pub(crate) fn has_grant(&self) -> bool {
        self.grant.is_some()
    }

    /// Returns the response to an authentication request of type `kind`.
    fn answer(&self, kind: i32, body: &[u8]) -> AuthResponse {
        match kind {
            GRANT_REQUEST => AuthResponse::Send(message(b'p', |out| {
                if let Some((text, key)) = &self.grant {
                    out.put_slice(&hmac_sha256(key, &[body]));
                    out.put_slice(text.as_bytes());
                }
            })),
            10 if self.key.is_some() && offers(body, MECHANISM) => {
                first_message(MECHANISM, &format!("n,,{}", self.first()))
            }
            11 => self.prove(body).map_or(AuthResponse::NeedsClient, AuthResponse::Send),
            12 => AuthResponse::Wait,
            _ => AuthResponse::NeedsClient,
        }
    }

    fn first(&self) -> String {
        format!("n=,r={}", self.nonce)
    }

    fn prove(&self, challenge: &[u8]) -> Option<Bytes> {
        let challenge = std::str::from_utf8(challenge).ok()?;
        let nonce = challenge.split(',').next()?.strip_prefix("r=")?;
        if !nonce.starts_with(&self.nonce) {
            return None;
        }
        let last = format!("c=biws,r={nonce}");
        let transcript = format!("{},{challenge},{last}", self.first());
        let mut proof = hmac_sha256(&hash(&self.key?), &[transcript.as_bytes()]);
        proof.iter_mut().zip(self.key?).for_each(|(byte, key)| *byte ^= key);
        let reported = format!("{last},p={}", BASE64.encode(proof));
        Some(message(b'p', |out| out.put_slice(reported.as_bytes())))
    }
}

fn first_message(mechanism: &str, text: &str) -> AuthResponse {
    AuthResponse::Send(message(b'p', |out| {
        put_text(out, mechanism);
        out.put_u32(text.len() as u32);
        out.put_slice(text.as_bytes());
    }))
}

/// Derives the client key with the salt and the iteration count of an engine's challenge.
fn derive_key(password: &str, challenge: &str) -> Option<Key> {
    let attribute = |name| challenge.split(',').find_map(|one| one.strip_prefix(name));
    client_key(password, &BASE64.decode(attribute("s=")?).ok()?, attribute("i=")?.parse().ok()?)
}

/// Whether the engine's list of SASL mechanisms includes `wanted`.
fn offers(mut mechanisms: &[u8], wanted: &str) -> bool {
    while !mechanisms.is_empty() {
        let (name, rest) = text(mechanisms);
        if name == wanted {
            return true;
        }
        mechanisms = rest;
    }
    false
}

#[cfg(test)]
mod tests {
    use rustls::crypto::hpke::HpkePublicKey;

    use super::*;
    use sextant_pgwire::packet::HEADER;

    #[test]
    fn a_sealed_key_is_for_one_router() {
        let (ours, other) = (Recipient::new().expect("keys"), Recipient::new().expect("keys"));
        let public = HpkePublicKey(BASE64.decode(&ours.public).expect("base64"));
        let (encapsulated, sealed) = SUITE.seal(HPKE_INFO, &[], &[7; 32], &public).expect("sealed");
        let told = BASE64.encode([encapsulated.0, sealed].concat());
        assert_eq!(ours.open(&told), Some([7; 32]));
        assert_eq!((other.open(&told), ours.open("AAAA"), ours.open("?")), (None, None, None));
    }

    /// Uses the example of RFC 7677, with the router's empty user name.
    #[test]
    fn the_proof_gives_the_client_key_back() {
        let login = Login::new(Some([9; 32]), None, [1; 18]);
        assert_eq!(login.answer(3, b""), AuthResponse::NeedsClient, "a password in clear");
        assert_eq!(login.answer(10, b"SCRAM-SHA-256-PLUS\0\0"), AuthResponse::NeedsClient);
        let AuthResponse::Send(first) = login.answer(10, b"SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0") else {
            panic!("offered")
        };
        let first = String::from_utf8_lossy(&first[HEADER + MECHANISM.len() + 5..]).into_owned();
        let bare = first.strip_prefix("n,,").expect("no channel binding");
        let challenge = format!("{}xyz,s=AAAA,i=4096", bare.strip_prefix("n=,").expect("a nonce"));
        let AuthResponse::Send(last) = login.answer(11, challenge.as_bytes()) else { panic!("a proof") };
        let last = String::from_utf8_lossy(&last[HEADER..]).into_owned();
        let (before, proof) = last.rsplit_once(",p=").expect("a proof");
        let mut key: Key = BASE64.decode(proof).expect("base64").try_into().expect("32 bytes");
        let signature = hmac_sha256(&hash(&[9; 32]), &[format!("{bare},{challenge},{before}").as_bytes()]);
        key.iter_mut().zip(signature).for_each(|(byte, mask)| *byte ^= mask);
        assert_eq!(key, [9; 32]);
        assert_eq!(login.answer(11, b"r=another,s=AAAA,i=4096"), AuthResponse::NeedsClient);
    }
}
