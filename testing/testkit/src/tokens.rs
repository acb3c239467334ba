//! An issuer of JSON Web Tokens, with an Ed25519 key of its own.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

pub struct Issuer {
    key_id: String,
    key: Ed25519KeyPair,
}

impl Issuer {
    /// Generates a key with this ID.
    #[must_use]
    pub fn new(key_id: &str) -> Issuer {
        Issuer { key_id: key_id.to_owned(), key: Ed25519KeyPair::generate().expect("a key") }
    }

    /// Returns the JSON Web Key Set.
    #[must_use]
    pub fn key_set(&self) -> String {
        let public = URL_SAFE_NO_PAD.encode(self.key.public_key());
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": self.key_id, "x": public}]}).to_string()
    }

    #[must_use]
    pub fn sign(&self, claims: &Value) -> String {
        self.sign_with_header(&json!({"alg": "EdDSA", "kid": self.key_id}), claims)
    }

    #[must_use]
    pub fn sign_with_header(&self, header: &Value, claims: &Value) -> String {
        let signed = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes())))
    }
}
