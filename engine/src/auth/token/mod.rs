//! Validates JSON Web Tokens (RFC 7519) for the methods `jwt` and `oauth`. This module is pure, and takes the time as an argument.
//!
//! Invariants: no claim is read before the signature has been verified. The key decides the algorithm, and only the rule says where
//! keys come from. No message contains a part of a token that could be used to log in.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod keys;
#[cfg(test)]
mod tests;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};

pub(super) use self::keys::{KEY_SET_BYTES_MAX, KeySet};
use super::rules::options::TokenRule;

/// By how many seconds the clocks of the issuer and the engine may differ.
const LEEWAY_S: f64 = 60.0;
/// The limits on what a session keeps of its token.
const CLAIMS_BYTES_MAX: usize = 4096;
const IDENTITY_BYTES_MAX: usize = 1024;

type Object = Map<String, Value>;

/// What a valid token says.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Verified {
    pub(super) identity: String,
    /// A JSON object with the claims that the rule names.
    pub(super) claims: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TokenError {
    /// No known key has signed the token. The issuer may have a new one.
    UnknownKey,
    /// The issuer has not signed this text.
    Forged(&'static str),
    /// The issuer has signed the token, but not for this login.
    Unfit(String),
}

impl std::fmt::Display for TokenError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            TokenError::UnknownKey => "none of the issuer's keys has signed it",
            TokenError::Forged(why) => why,
            TokenError::Unfit(why) => why,
        })
    }
}

fn decode(part: &str) -> Option<Object> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}

/// Validates a token for a login to `volume`, at the Unix time `now_s`.
pub(super) fn validate(
    token: &str,
    rule: &TokenRule,
    keys: &KeySet,
    volume: &str,
    now_s: f64,
) -> Result<Verified, TokenError> {
    let claims = signed_claims(token, keys)?;
    check_claims(&claims, rule, volume, now_s).and_then(|()| keep(claims, rule)).map_err(TokenError::Unfit)
}

fn signed_claims(token: &str, keys: &KeySet) -> Result<Object, TokenError> {
    let malformed = || TokenError::Forged("it is not a signed JSON Web Token");
    let (signed, signature) = token.rsplit_once('.').ok_or_else(malformed)?;
    let (header, payload) = signed.split_once('.').ok_or_else(malformed)?;
    let header = decode(header).ok_or_else(malformed)?;
    if header.contains_key("crit") {
        return Err(TokenError::Forged("its header requires an extension"));
    }
    let field = |name| header.get(name).and_then(Value::as_str);
    keys.verify(field("kid"), field("alg").ok_or_else(malformed)?, signed, signature)?;
    decode(payload).ok_or_else(malformed)
}

/// Returns the strings of a claim that is one string or an array.
fn strings(claim: Option<&Value>) -> impl Iterator<Item = &str> {
    let all =
        claim.map_or(&[][..], |value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
    all.iter().filter_map(Value::as_str)
}

/// Whether a claim names an issuer. A final slash does not count, because the address of a discovery document does not show it.
pub(super) fn is_issuer(named: &Value, issuer: &str) -> bool {
    named.as_str().is_some_and(|named| named.trim_end_matches('/') == issuer.trim_end_matches('/'))
}

/// Whether SQL gets exactly the value that the issuer has signed.
fn is_exact_in_sql(value: &Value) -> bool {
    match value {
        // An integer beyond 64 bits has been rounded.
        Value::Number(number) => !number.is_f64() || number.as_f64().is_some_and(|n| n.abs() < 9e15),
        Value::String(text) => !text.contains('\0'),
        Value::Array(items) => items.iter().all(is_exact_in_sql),
        Value::Object(members) => {
            members.iter().all(|(name, value)| !name.contains('\0') && is_exact_in_sql(value))
        }
        Value::Null | Value::Bool(_) => true,
    }
}

fn check_claims(claims: &Object, rule: &TokenRule, volume: &str, now_s: f64) -> Result<(), String> {
    let shown = |name| format!("{:.200}", claims.get(name).unwrap_or(&Value::Null).to_string());
    if !claims.get("iss").is_some_and(|named| is_issuer(named, &rule.issuer)) {
        return Err(format!("its issuer is {}, not {:?}", shown("iss"), rule.issuer));
    }
    let audience = rule.audience.replace("$volume", volume);
    if !strings(claims.get("aud")).any(|one| one == audience) {
        return Err(format!("its audience is {}, not {audience:?}", shown("aud")));
    }
    let end = claims.get("exp").and_then(Value::as_f64).ok_or("it has no time of expiry (exp)")?;
    if now_s >= end + LEEWAY_S {
        return Err(format!("it expired {:.0} s ago", now_s - end));
    }
    if claims.get("nbf").is_some_and(|start| start.as_f64().is_none_or(|start| now_s + LEEWAY_S < start)) {
        return Err("it is not valid yet (nbf)".to_owned());
    }
    // Microsoft and Okta name the claim `scp`.
    let has = |wanted: &str| {
        strings(claims.get("scope"))
            .chain(strings(claims.get("scp")))
            .flat_map(|list| list.split(' '))
            .any(|one| one == wanted)
    };
    match rule.scope.split_whitespace().find(|wanted| !has(wanted)) {
        Some(missing) => Err(format!("it lacks the scope {missing:?}")),
        None => Ok(()),
    }
}

fn keep(mut claims: Object, rule: &TokenRule) -> Result<Verified, String> {
    let name = &rule.identity_claim;
    let identity = match claims.get(name) {
        Some(Value::String(text)) => text.clone(),
        Some(Value::Number(number)) if !number.is_f64() => number.to_string(),
        _ => return Err(format!("it has no claim {name:?} with a text")),
    };
    if !(1..=IDENTITY_BYTES_MAX).contains(&identity.len()) || identity.contains(char::is_control) {
        return Err(format!(
            "its claim {name:?} must have 1 to {IDENTITY_BYTES_MAX} bytes, and no control character"
        ));
    }
    // Some providers let users enter any address.
    if name == "email"
        && claims.get("email_verified").is_some_and(|verified| verified != true && verified != "true")
    {
        return Err("its email address is not verified".to_owned());
    }
    claims.retain(|name, _| rule.claims.contains(name));
    if let Some((name, _)) = claims.iter().find(|(_, value)| !is_exact_in_sql(value)) {
        return Err(format!("its claim {name:?} has a zero byte, or a number beyond 64 bits"));
    }
    let claims = Value::Object(claims).to_string();
    if claims.len() > CLAIMS_BYTES_MAX {
        return Err(format!(
            "the claims that the rule keeps have {} bytes, and the limit is {CLAIMS_BYTES_MAX}",
            claims.len()
        ));
    }
    Ok(Verified { identity, claims })
}
