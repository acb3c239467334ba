//! Checks a password with an LDAP server.
//!
//! Invariants: no bind has an empty password, which a server would take for an anonymous one. A user's name is escaped wherever it
//! is used. Referrals are not followed.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use ldap3::{
    Ldap, LdapConnAsync, LdapConnSettings, LdapError, SearchEntry, SearchOptions, dn_escape, ldap_escape,
};
use reqwest::Url;
use sextant_resources::sync::Mutex;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::outside::{TIMEOUT, client_tls};
use super::rules::ldap::{LdapRule, Lookup, USER_NAME};

/// The connections to directories that an engine has at one time.
static CONNECTIONS: Semaphore = Semaphore::const_new(64);
/// When each server has last failed. For a while, it is then tried after the others.
static FAILED: Mutex<BTreeMap<Url, Instant>> = Mutex::new(BTreeMap::new());
const FAILURE_MEMORY: Duration = Duration::from_secs(60);

/// The result codes of RFC 4511 that need special treatment.
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const BUSY: u32 = 51;
const UNAVAILABLE: u32 = 52;

pub(super) enum DirectoryError {
    /// The directory does not know the user with this password.
    Refused(String),
    /// The directory could not be asked.
    Unavailable(String),
}

impl From<LdapError> for DirectoryError {
    fn from(error: LdapError) -> DirectoryError {
        DirectoryError::Unavailable(error.to_string())
    }
}

/// Returns the user's distinguished name if the password is right. Relative paths start at `folder`.
pub(super) async fn check_password(
    rule: &LdapRule,
    folder: &Path,
    user: &str,
    password: &str,
) -> Result<String, DirectoryError> {
    if password.is_empty() {
        return Err(DirectoryError::Refused("the password is empty".to_owned()));
    }
    let mut settings = LdapConnSettings::new().set_starttls(rule.starts_tls);
    if rule.starts_tls || rule.servers.iter().any(|server| server.scheme() == "ldaps") {
        let tls = client_tls(rule.authorities.as_ref().map(|path| folder.join(path))).await;
        settings = settings.set_config(tls.map_err(DirectoryError::Unavailable)?);
    }
    let (mut failures, mut servers) = (Vec::new(), Vec::from_iter(&rule.servers));
    servers.sort_by_cached_key(|server| {
        FAILED.lock().get(*server).is_some_and(|at| at.elapsed() < FAILURE_MEMORY)
    });
    for server in servers {
        // The library panics on some malformed answers, so it runs in a task. Dropping the set ends that task.
        let mut task = JoinSet::new();
        task.spawn(ask(
            server.clone(),
            settings.clone(),
            rule.lookup.clone(),
            user.to_owned(),
            password.to_owned(),
        ));
        let why = match timeout(TIMEOUT, task.join_next()).await {
            Ok(Some(Ok(Err(DirectoryError::Unavailable(why))))) => why,
            Ok(Some(Ok(verdict))) => return verdict,
            Ok(_) => "its answer is malformed".to_owned(),
            Err(_) => format!("there was no answer within {TIMEOUT:?}"),
        };
        FAILED.lock().insert(server.clone(), Instant::now());
        failures.push(format!("{server}: {why}"));
    }
    Err(DirectoryError::Unavailable(failures.join("; ")))
}

async fn ask(
    server: Url,
    settings: LdapConnSettings,
    lookup: Lookup,
    user: String,
    password: String,
) -> Result<String, DirectoryError> {
    let _place = CONNECTIONS.acquire().await;
    let (connection, mut ldap) = LdapConnAsync::from_url_with_settings(settings, &server).await?;
    let converse = async move {
        let verdict = bind_as_user(&mut ldap, &lookup, &user, &password).await;
        // The verdict stands even if the server has closed the connection.
        let _ = ldap.unbind().await;
        verdict
    };
    // An error of the connection also fails the operation that waits for it.
    let drive = async {
        drop(connection.drive().await);
        std::future::pending().await
    };
    tokio::select! {
        verdict = converse => verdict,
        never = drive => never,
    }
}

async fn bind_as_user(
    ldap: &mut Ldap,
    lookup: &Lookup,
    user: &str,
    password: &str,
) -> Result<String, DirectoryError> {
    let name = distinguished_name(ldap, lookup, user).await?;
    match ldap.simple_bind(&name, password).await? {
        result if result.rc == 0 => Ok(name),
        result if matches!(result.rc, BUSY | UNAVAILABLE) => {
            Err(DirectoryError::Unavailable(result.to_string()))
        }
        result => Err(DirectoryError::Refused(format!("the bind as {name:?} failed: {result}"))),
    }
}

async fn distinguished_name(ldap: &mut Ldap, lookup: &Lookup, user: &str) -> Result<String, DirectoryError> {
    let (base, scope, filter, account) = match lookup {
        // The name is then the whole bind name, such as `CORP\bob` or a distinguished name.
        Lookup::Fixed { prefix, suffix } if prefix.is_empty() && suffix.is_empty() => {
            return Ok(user.to_owned());
        }
        Lookup::Fixed { prefix, suffix } => return Ok(format!("{prefix}{}{suffix}", dn_escape(user))),
        Lookup::Search { base, scope, filter, account } => (base, *scope, filter, account),
    };
    if let Some(account) = account {
        let bound = ldap.simple_bind(&account.name, &account.password).await?.success();
        bound.map_err(|error| {
            DirectoryError::Unavailable(format!("the bind as ldapbinddn failed: {error}"))
        })?;
    }
    let filter = filter.replace(USER_NAME, &ldap_escape(user));
    // The attribute 1.1 stands for none.
    let found = ldap
        .with_search_options(SearchOptions::new().sizelimit(2))
        .search(base, scope, &filter, ["1.1"])
        .await?;
    let is_cut = found.1.rc == SIZE_LIMIT_EXCEEDED;
    let entries = if is_cut { found.0 } else { found.success()?.0 };
    let mut names = entries.into_iter().map(|entry| SearchEntry::construct(entry).dn);
    match (names.next(), names.next()) {
        (Some(name), None) if !is_cut && !name.is_empty() => Ok(name),
        (None, _) => Err(DirectoryError::Refused(format!("the search for {filter:?} found no entry"))),
        _ => Err(DirectoryError::Refused(format!("the search for {filter:?} found more than one entry"))),
    }
}
