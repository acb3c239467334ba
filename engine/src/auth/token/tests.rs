use proptest::prelude::*;
use serde_json::json;
use sextant_testkit::tokens::Issuer;

use super::*;
use crate::auth::rules::options::Provider;

const NOW: f64 = 1_800_000_000.0;

fn check(token: &str, issuer: &Issuer) -> Result<Verified, TokenError> {
    let text = "host all all all jwt issuer=https://id.example audience=db-$volume scope=\"sql read\" claims=\"org,groups\"";
    let rules = crate::auth::rules::parse(text).expect("a valid rule");
    let Some(Provider::Jwt(rule)) = &rules.iter().next().expect("a rule").provider else { panic!("not jwt") };
    validate(token, rule, &KeySet::parse(issuer.key_set().as_bytes()).expect("keys"), "main", NOW)
}

/// Returns valid claims, with `changes` applied. A null removes a claim.
fn claims(changes: &Value) -> Value {
    let mut all = json!({"iss": "https://id.example", "aud": "db-main", "sub": "ann", "exp": NOW + 1.0, "scope": "read sql", "org": 7});
    let fields = all.as_object_mut().expect("an object");
    fields.extend(changes.as_object().expect("an object").clone());
    fields.retain(|_, value| !value.is_null());
    all
}

#[test]
fn a_valid_token_gives_its_identity_and_only_the_named_claims() {
    let issuer = Issuer::new("a");
    for changes in [
        json!({}),
        json!({"iss": "https://id.example/"}),
        json!({"aud": ["x", "db-main"], "exp": NOW - 59.0, "nbf": NOW + 59.0}),
        json!({"scope": null, "scp": ["sql", "read"]}),
    ] {
        let expected = Verified { identity: "ann".to_owned(), claims: r#"{"org":7}"#.to_owned() };
        assert_eq!(check(&issuer.sign(&claims(&changes)), &issuer), Ok(expected), "{changes}");
    }
}

#[test]
fn each_claim_is_checked() {
    let issuer = Issuer::new("a");
    for changes in [
        json!({"iss": "https://id.example/other"}),
        json!({"iss": "https://id.example.org"}),
        json!({"iss": null}),
        json!({"aud": "db-branch"}),
        json!({"aud": "db-$volume"}),
        json!({"aud": null}),
        json!({"exp": NOW - 60.0}),
        json!({"exp": null}),
        json!({"exp": "never"}),
        json!({"nbf": NOW + 61.0}),
        json!({"nbf": "0"}),
        json!({"scope": "sql reader"}),
        json!({"sub": ""}),
        json!({"sub": "a\u{0}b"}),
        json!({"sub": null}),
        json!({"groups": "g".repeat(5000)}),
    ] {
        let found = check(&issuer.sign(&claims(&changes)), &issuer);
        assert!(matches!(found, Err(TokenError::Unfit(_))), "{changes}: {found:?}");
    }
}

#[test]
fn only_the_issuers_key_and_its_algorithm_count() {
    let (issuer, valid) = (Issuer::new("a"), claims(&json!({})));
    assert_eq!(check(&Issuer::new("b").sign(&valid), &issuer), Err(TokenError::UnknownKey));
    let headers = [
        json!({"alg": "none"}),
        json!({"alg": "HS256"}),
        json!({"alg": "ES256", "kid": "a"}),
        json!({"alg": "EdDSA", "crit": ["x"]}),
    ];
    let others = headers.map(|header| issuer.sign_with_header(&header, &valid));
    for token in others.into_iter().chain([Issuer::new("a").sign(&valid), String::new(), "..".to_owned()]) {
        assert!(matches!(check(&token, &issuer), Err(TokenError::Forged(_))), "{token}");
    }
    let unusable = json!({"keys": [{"kty": "oct", "k": "AAAA"}, {"kty": "RSA", "use": "enc", "n": "AQAB", "e": "AQAB"}, 7]});
    assert!(KeySet::parse(unusable.to_string().as_bytes()).expect("a set").is_empty());
}

proptest! {
    #[test]
    fn no_changed_or_shortened_token_is_valid(at in any::<prop::sample::Index>(), other in "[ -~]") {
        let issuer = Issuer::new("a");
        let token = issuer.sign(&claims(&json!({})));
        let at = at.index(token.len());
        let changed = format!("{}{other}{}", &token[..at], &token[at + 1..]);
        prop_assert!(check(&token[..at], &issuer).is_err());
        prop_assert!(changed == token || check(&changed, &issuer).is_err());
    }
}
