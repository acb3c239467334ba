//! Login grants, with which a router continues a client's session on another connection or engine.
//!
//! A grant names the role that a client has authenticated as, and the defaults that the role had then. A second
//! line has the identity that a provider has given, so a session outlives its token. The grant's key
//! is an HMAC under a secret of the volume, so every engine can check it. The router receives the key
//! encrypted, and proves possession by answering a nonce.
//!
//! Invariants: a grant replaces only the password, so the rules of pg_hba.conf and NOLOGIN still apply. It is
//! valid for one role, database and volume, and only from the address of the trusted router that received it.

use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_sql::{Database, LoginIdentity, LoginInfo};
use sextant_values::password::{Key, hmac_sha256};
use subtle::ConstantTimeEq;
use tokio::sync::OnceCell;

use super::key_handoff;

/// The role setting whose change revokes a role's grants.
const GENERATION: &str = "sextant.login_generation";
const READ_ONLY: &str = "default_transaction_read_only";
/// The longest first line of a grant. It must fit into a message before authentication.
const TEXT_BYTES_MAX: usize = 9_000;
/// How long a login waits for storage to deliver the secret. It then goes on without a grant.
const SECRET_TIMEOUT: Duration = Duration::from_millis(400);

#[derive(Serialize, Deserialize)]
struct Grant {
    role: u32,
    settings: Vec<(String, String)>,
    #[serde(flatten)]
    facts: LoginFacts,
}

/// What the clients that share a pooled connection must have in common, besides their role and its defaults. A grant of release 0.4.0
/// has none of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LoginFacts {
    /// The database's OID. Its name may pass to another one.
    pub(crate) database: u32,
    /// SYSTEM_USER of a login without a provider, or an empty text for NULL.
    pub(crate) system_user: Option<String>,
}

/// What a valid grant has kept of the original login.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Granted {
    pub(super) settings: Vec<(String, String)>,
    pub(super) identity: Option<LoginIdentity>,
    pub(super) facts: LoginFacts,
}

/// What an operator changes to lock a role out: its right to log in, and the generations of its grants.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Standing(Option<Vec<String>>);

impl Standing {
    pub(crate) fn of(volume: &Database, user: &str, database: &str) -> Standing {
        let login = sextant_sql::lookup_login(volume, user, database).ok().filter(|login| login.can_login);
        Standing(login.map(|login| generations(&login).cloned().collect()))
    }
}

fn generations(login: &LoginInfo) -> impl Iterator<Item = &String> {
    login.settings.iter().filter(|(name, _)| name.eq_ignore_ascii_case(GENERATION)).map(|(_, value)| value)
}

/// Returns the text with which a router knows an identity. It has one line.
pub(crate) fn encode_identity(identity: &LoginIdentity) -> String {
    serde_json::json!([identity.system_user, identity.claims]).to_string()
}

pub(crate) fn decode_identity(text: &str) -> Option<LoginIdentity> {
    serde_json::from_str(text).ok().map(|(system_user, claims)| LoginIdentity::new(system_user, claims))
}

/// The volume's secret, once it has been read.
#[derive(Default)]
pub(crate) struct GrantSecret(OnceCell<Key>);

impl GrantSecret {
    /// Returns the secret, which a writer creates if necessary.
    pub(crate) async fn load(&self, database: &Database) -> Option<Key> {
        let load = self.0.get_or_try_init(|| async {
            let mut new = Key::default();
            getrandom::fill(&mut new).map_err(drop)?;
            let stored = database.grant_secret(new).await.ok().flatten().ok_or(())?;
            // A clone has the secret of its origin, but must not accept its grants.
            let (cluster, volume) = database
                .txns
                .pool()
                .store()
                .identity()
                .map_or((0, 0), |(cluster, volume)| (cluster.0, volume.0));
            Ok::<Key, ()>(hmac_sha256(&stored, &[&cluster.to_be_bytes(), &volume.to_be_bytes()]))
        });
        tokio::time::timeout(SECRET_TIMEOUT, load).await.ok()?.ok().copied()
    }
}

/// Issues and checks the grants of one router for one database.
#[derive(Clone, Copy)]
pub(crate) struct Grantor(Key);

impl Grantor {
    pub(crate) fn new(secret: &Key, router: IpAddr, database: &str) -> Grantor {
        let address = router.to_canonical().to_string();
        Grantor(hmac_sha256(secret, &[address.as_bytes(), &[0], database.as_bytes()]))
    }

    fn key(&self, login: &LoginInfo, text: &[u8]) -> Key {
        let names = generations(login).chain([&login.name]);
        let names: Vec<&[u8]> = names.flat_map(|name| [name.as_bytes(), &[0]]).collect();
        hmac_sha256(&hmac_sha256(&self.0, &names), &[text])
    }

    /// Returns the value of the ParameterStatus that hands a grant to the router with this public key.
    pub(crate) fn issue(
        &self,
        login: &LoginInfo,
        identity: Option<&LoginIdentity>,
        facts: LoginFacts,
        router_key: &str,
    ) -> Option<String> {
        let text = text_of(login, identity, facts)?;
        let sealed = key_handoff::sealed(&self.key(login, text.as_bytes()), router_key)?;
        Some(format!("{text} {sealed}"))
    }

    /// Checks a router's response to `nonce`.
    pub(super) fn check(&self, login: &LoginInfo, nonce: &[u8], response: &[u8]) -> Option<Granted> {
        let (proof, text) = response.split_at_checked(size_of::<Key>())?;
        if !bool::from(hmac_sha256(&self.key(login, text), &[nonce]).as_slice().ct_eq(proof)) {
            return None;
        }
        let mut lines = std::str::from_utf8(text).ok()?.lines();
        let grant: Grant = serde_json::from_str(lines.next()?).ok()?;
        let identity = match lines.next() {
            Some(line) => Some(decode_identity(line)?),
            None => None,
        };
        (grant.role == login.role).then_some(Granted {
            settings: grant.settings,
            identity,
            facts: grant.facts,
        })
    }
}

/// Returns whether a new login would differ from a granted one in being read-only by default. Administrators stop or
/// allow writes by changing that default and ending all connections, which an idle pooled client does not have.
pub(super) fn has_other_access_mode(login: &LoginInfo, granted: &[(String, String)]) -> bool {
    let is_read_only = |settings: &[(String, String)]| {
        let last = settings.iter().rfind(|(name, _)| name.eq_ignore_ascii_case(READ_ONLY));
        last.is_some_and(|(_, value)| {
            value.eq_ignore_ascii_case("on") || value.starts_with(['t', 'T', 'y', 'Y', '1'])
        })
    };
    is_read_only(&login.settings) != is_read_only(granted)
}

fn text_of(login: &LoginInfo, identity: Option<&LoginIdentity>, facts: LoginFacts) -> Option<String> {
    let grant = Grant { role: login.role, settings: login.settings.clone(), facts };
    let first = serde_json::to_string(&grant).ok().filter(|text| text.len() <= TEXT_BYTES_MAX)?;
    Some([first].into_iter().chain(identity.map(encode_identity)).collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(settings: &[(&str, &str)]) -> LoginInfo {
        LoginInfo {
            role: 20_000,
            name: "app".to_owned(),
            is_role: true,
            superuser: false,
            can_login: true,
            connection_limit: None,
            password: None,
            valid_until: None,
            settings: settings
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                .collect(),
        }
    }

    #[test]
    fn only_the_effective_read_only_default_counts() {
        let (on, off) = ((READ_ONLY, "on"), (READ_ONLY, "off"));
        assert!(has_other_access_mode(&login(&[on]), &[]));
        assert!(has_other_access_mode(&login(&[]), &login(&[on]).settings));
        assert!(!has_other_access_mode(&login(&[on, off]), &[]));
        assert!(!has_other_access_mode(&login(&[(READ_ONLY, "true")]), &login(&[on]).settings));
    }

    #[test]
    fn a_grant_outlives_a_password_and_nothing_else() {
        let grantor =
            |secret, host, database| Grantor::new(&[secret; 32], [127, 0, 0, host].into(), database);
        let (own, first) = (grantor(1, 1, "shop"), login(&[("work_mem", "1MB")]));
        let identity = Some(LoginIdentity::new("jwt:ann".to_owned(), Some("{\"a\":\"\\n\"}".to_owned())));
        let facts = LoginFacts { database: 5, system_user: None };
        let text = text_of(&first, identity.as_ref(), facts.clone()).expect("a short text");
        let proof = hmac_sha256(&own.key(&first, text.as_bytes()), &[b"nonce"]);
        let response = [&proof, text.as_bytes()].concat();
        let altered = LoginInfo { password: Some("new".to_owned()), ..login(&[("work_mem", "2MB")]) };
        assert_eq!(
            own.check(&altered, b"nonce", &response),
            Some(Granted { settings: first.settings.clone(), identity, facts })
        );

        for other in [grantor(2, 1, "shop"), grantor(1, 2, "shop"), grantor(1, 1, "bank")] {
            assert_eq!(other.check(&first, b"nonce", &response), None);
        }
        let (recreated, renamed) =
            (LoginInfo { role: 20_001, ..login(&[]) }, LoginInfo { name: "admin".to_owned(), ..login(&[]) });
        for other in [recreated, renamed, login(&[(GENERATION, "2")])] {
            assert_eq!(own.check(&other, b"nonce", &response), None);
        }
        assert_eq!(own.check(&first, b"another", &response), None);
        assert_eq!(
            own.check(&first, b"nonce", &[&proof, text.replace("1MB", "9GB").as_bytes()].concat()),
            None
        );
        assert_eq!(own.check(&first, b"nonce", b""), None);
    }
}
