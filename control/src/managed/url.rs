//! Makes the URL of a volume from the URL of the routers.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use sextant_meta::branch_jobs::JOB_USER;
use sextant_meta::{MetaClient, MetaError};
use sextant_node::sql_startup::VOLUME_PARAMETER;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::notices::Notices;

/// The characters that are encoded: all but the unreserved ones of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// The part of a router URL that stands for the volume's name.
const PLACEHOLDER: &str = "{volume}";
/// How long a router on this host may take to start.
const ROUTER_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks the `url` of a controller.
pub fn check_router_url(url: &str) -> Result<(), String> {
    let Some(rest) = url.strip_prefix("postgresql://").or(url.strip_prefix("postgres://")) else {
        return Err(format!("url \"{url}\" does not have the form postgresql://USER@HOST:PORT/DATABASE"));
    };
    if rest.split_once('@').is_some_and(|(user, _)| user.contains(':')) || rest.contains("password=") {
        return Err(
            "url must not contain a password, because everyone who can list branches sees it".to_owned()
        );
    }
    match rest.contains("options=") {
        true => Err("url must not contain options, because they name the volume".to_owned()),
        false => Ok(()),
    }
}

/// Returns the URL of a volume. Unless the router's URL has a place for the name, it is given in `options`, which unlike a suffix of the
/// database stays in effect when a client connects to another database.
pub(super) fn of_volume(router: &str, volume: &str) -> String {
    with_settings(router, volume, !router.contains(PLACEHOLDER), &[])
}

/// Like [`of_volume`], for a client that also connects to other databases, with more settings for its sessions.
pub(super) fn for_any_database(router: &str, volume: &str, settings: &[(&str, &str)]) -> String {
    with_settings(router, volume, true, settings)
}

/// Returns the URL with which a job logs in to some database of a volume.
pub(super) fn for_job(router: &str, volume: &str, password: &str) -> String {
    format!("{}&user={JOB_USER}&dbname={JOB_USER}&password={password}", for_any_database(router, volume, &[]))
}

/// Splits a URL into its scheme, its user, and what follows.
fn split_user(url: &str) -> (&str, &str, &str) {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let (user, rest) =
        rest.split_once('@').filter(|(user, _)| !user.contains(['/', '?'])).unwrap_or(("", rest));
    (scheme, user, rest)
}

pub(super) fn has_user(url: &str, name: &str) -> bool {
    percent_decode_str(split_user(url).1).eq(name.bytes())
}

pub(super) fn with_login(url: &str, user: &str, password: &str) -> String {
    let (scheme, _, rest) = split_user(url);
    format!("{scheme}://{}:{password}@{rest}", utf8_percent_encode(user, RESERVED))
}

fn with_settings(router: &str, volume: &str, has_option: bool, settings: &[(&str, &str)]) -> String {
    let url = router.replace(PLACEHOLDER, &utf8_percent_encode(volume, RESERVED).to_string());
    let named = has_option.then_some((VOLUME_PARAMETER, volume));
    let escaped = |value: &str| value.replace('\\', "\\\\").replace(' ', "\\ ");
    let options: Vec<String> =
        named.iter().chain(settings).map(|(name, value)| format!("-c{name}={}", escaped(value))).collect();
    match (options.is_empty(), url.contains('?')) {
        (true, _) => url,
        (false, has_query) => {
            format!(
                "{url}{}options={}",
                if has_query { '&' } else { '?' },
                utf8_percent_encode(&options.join(" "), RESERVED)
            )
        }
    }
}

/// Returns the `host:port` of a router on this host.
fn local_address(router: &str) -> Option<&str> {
    router.split(['@', '/', '?']).find(|part| part.starts_with("127.0.0.1:"))
}

/// Like [`of_volume`], but first waits for a router on this host, because `sextant dev` starts one only with the first branch.
pub(super) async fn once_reachable(router: &str, volume: &str, notices: &Notices) -> String {
    if let Some(address) = local_address(router) {
        let reachable = async {
            while TcpStream::connect(address).await.is_err() {
                sleep(super::POLL_INTERVAL).await;
            }
        };
        if timeout(ROUTER_TIMEOUT, reachable).await.is_err() {
            notices.send(&format!("no router is listening at {address}"));
        }
    }
    of_volume(router, volume)
}

/// Returns the URL of a volume in a cluster that has never had a branch. If its router has not been started, the URL names the writer.
pub(super) async fn without_router(
    router: &str,
    volume: &str,
    client: &MetaClient,
) -> Result<String, MetaError> {
    let info = client.volume(volume).await?;
    Ok(match (local_address(router), info.writer.or(info.paused)) {
        (Some(address), Some(writer)) if TcpStream::connect(address).await.is_err() => {
            router.replacen(address, &writer.advertise, 1)
        }
        _ => of_volume(router, volume),
    })
}

/// Returns the URL of an empty volume, with the only role and the only database that it has.
pub(super) async fn as_first_superuser(router: &str, volume: &str, notices: &Notices) -> String {
    once_reachable(router, volume, notices).await;
    format!("{}&user=postgres&dbname=postgres", for_any_database(router, volume, &[]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_value() {
        let router = "postgresql://u@h:1/db";
        assert_eq!(of_volume(router, "pr-7"), format!("{router}?options=-csextant.volume%3Dpr-7"));
        assert_eq!(
            of_volume(&format!("{router}?sslmode=require"), "a b&c"),
            format!("{router}?sslmode=require&options=-csextant.volume%3Da%5C%20b%26c")
        );
        assert_eq!(of_volume("postgresql://u@{volume}.db.test/db", "pr-7"), "postgresql://u@pr-7.db.test/db");
        for wrong in ["h:1", "postgresql://u:secret@h/db", "postgres://h/db?options=-cx"] {
            assert!(check_router_url(wrong).is_err(), "{wrong}");
        }
        assert_eq!(check_router_url(router), Ok(()));
        assert_eq!(with_login("postgres://h/db?a=@", "o'a", "pw"), "postgres://o%27a:pw@h/db?a=@");
        assert!(has_user("postgres://o%27a@h/db", "o'a") && !has_user(router, "h"));
    }
}
