//! Encrypts a session's SCRAM client key (RFC 5802) for a router's public key (HPKE, RFC 9180). The router uses it to log the
//! session in at another engine without asking the client again. The key allows logins until the password changes.
//!
//! Invariants: only a router that the operator has configured receives a key, and only for a client that has just authenticated
//! with its password.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use rustls::crypto::aws_lc_rs::hpke::DH_KEM_X25519_HKDF_SHA256_AES_256 as SUITE;
use rustls::crypto::hpke::{Hpke, HpkePublicKey};
use sextant_node::router_key::HPKE_INFO;
pub(crate) use sextant_node::router_key::{LOGIN_KEY_PARAMETER, ROUTER_KEY_PARAMETER};
use sextant_values::password::Key;

/// Encrypts the client key for the router's public key. Returns `None` if the router's key is invalid.
pub(crate) fn sealed(client: &Key, router: &str) -> Option<String> {
    let router = HpkePublicKey(BASE64.decode(router).ok()?);
    let (encapsulated, sealed) = SUITE.seal(HPKE_INFO, &[], client, &router).ok()?;
    Some(BASE64.encode([encapsulated.0, sealed].concat()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_sealed_for_a_key() {
        let (public, secret) = SUITE.generate_key_pair().expect("keys");
        let told =
            BASE64.decode(sealed(&[7; 32], &BASE64.encode(public.0)).expect("sealed")).expect("base64");
        let encapsulated = rustls::crypto::hpke::EncapsulatedSecret(told[..32].to_vec());
        assert_eq!(SUITE.open(&encapsulated, HPKE_INFO, &[], &told[32..], &secret).expect("opened"), [7; 32]);
        assert_eq!((sealed(&[7; 32], "AAAA"), sealed(&[7; 32], "?")), (None, None));
    }
}
