//! An issuer's public keys, from a JSON Web Key Set (RFC 7517).

use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value;

use super::TokenError;

pub(in crate::auth) const KEY_SET_BYTES_MAX: usize = 1 << 20;
/// How many keys are tried for one token. Several can fit if they have no ID.
const TRIES_MAX: usize = 8;

/// The accepted algorithms by name, each with the type or the curve of its keys.
const ALGORITHMS: [(&str, Algorithm, &str); 10] = [
    ("RS256", Algorithm::RS256, "RSA"),
    ("RS384", Algorithm::RS384, "RSA"),
    ("RS512", Algorithm::RS512, "RSA"),
    ("PS256", Algorithm::PS256, "RSA"),
    ("PS384", Algorithm::PS384, "RSA"),
    ("PS512", Algorithm::PS512, "RSA"),
    ("ES256", Algorithm::ES256, "P-256"),
    ("ES384", Algorithm::ES384, "P-384"),
    ("EdDSA", Algorithm::EdDSA, "Ed25519"),
    ("Ed25519", Algorithm::EdDSA, "Ed25519"),
];

#[derive(Debug)]
struct PublicKey {
    id: Option<String>,
    algorithms: Vec<Algorithm>,
    key: DecodingKey,
}

impl PublicKey {
    /// Returns `None` for a key that is not meant for signatures, or whose kind is not accepted.
    fn parse(jwk: &Value) -> Option<PublicKey> {
        let field = |name| jwk.get(name).and_then(Value::as_str);
        let part = |name| field(name).map(|text| text.trim_end_matches('='));
        let (kind, key) = match field("kty")? {
            "RSA" => ("RSA", DecodingKey::from_rsa_components(part("n")?, part("e")?)),
            "EC" => (
                field("crv").filter(|curve| curve.starts_with("P-"))?,
                DecodingKey::from_ec_components(part("x")?, part("y")?),
            ),
            "OKP" => (
                field("crv").filter(|curve| *curve == "Ed25519")?,
                DecodingKey::from_ed_components(part("x")?),
            ),
            _ => return None,
        };
        let fitting = ALGORITHMS
            .iter()
            .filter(|(name, _, of)| *of == kind && field("alg").is_none_or(|own| own == *name));
        let algorithms: Vec<Algorithm> = fitting.map(|(_, algorithm, _)| *algorithm).collect();
        let is_usable = !algorithms.is_empty() && field("use").is_none_or(|purpose| purpose == "sig");
        is_usable.then_some(PublicKey { id: field("kid").map(str::to_owned), algorithms, key: key.ok()? })
    }
}

#[derive(Debug)]
pub(in crate::auth) struct KeySet(Vec<PublicKey>);

impl KeySet {
    /// Parses a key set, or a single key. A set without keys is valid, because an issuer may withdraw all of them.
    pub(in crate::auth) fn parse(text: &[u8]) -> Result<KeySet, String> {
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let set: Value =
            serde_json::from_slice(text).map_err(|error| format!("it is not a JSON Web Key Set: {error}"))?;
        let listed = match set.get("keys").and_then(Value::as_array) {
            Some(listed) => listed.as_slice(),
            None if set.get("kty").is_some() => std::slice::from_ref(&set),
            None => return Err("it is not a JSON Web Key Set: it has no member \"keys\"".to_owned()),
        };
        Ok(KeySet(listed.iter().filter_map(PublicKey::parse).collect()))
    }

    pub(in crate::auth) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn verify(
        &self,
        id: Option<&str>,
        algorithm: &str,
        signed: &str,
        signature: &str,
    ) -> Result<(), TokenError> {
        let Some(&(_, algorithm, _)) = ALGORITHMS.iter().find(|(name, ..)| *name == algorithm) else {
            return Err(TokenError::Forged("it is not signed with RSA, ECDSA (P-256, P-384) or Ed25519"));
        };
        let named = self.0.iter().filter(|key| id.is_none() || key.id.is_none() || key.id.as_deref() == id);
        let has_signed = |one: &PublicKey| {
            jsonwebtoken::crypto::verify(signature, signed.as_bytes(), &one.key, algorithm)
                .is_ok_and(|is_valid| is_valid)
        };
        if named.filter(|key| key.algorithms.contains(&algorithm)).take(TRIES_MAX).any(has_signed) {
            return Ok(());
        }
        match id.is_some() && self.0.iter().any(|key| key.id.as_deref() == id) {
            true => Err(TokenError::Forged("its signature is wrong")),
            false => Err(TokenError::UnknownKey),
        }
    }
}
