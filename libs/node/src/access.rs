//! Access control for HTTP routes. Depending on its [`Audience`], a route admits local clients, clients with the token, and clients
//! with a cluster certificate.
//!
//! A local connection alone is not enough. To prevent DNS rebinding from a browser, the Host header must also name this host.
//! Requests forwarded by a proxy do not count as local.

use std::net::IpAddr;

use axum::http::{HeaderMap, Method, StatusCode, header};
use serde::Serialize;

use crate::cluster_transport;
use crate::http::Caller;

/// Who may use a route. A client with a cluster certificate belongs to every audience.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Audience {
    /// Every client that reaches the port.
    Everyone,
    /// Local clients, and clients with the token.
    Readers,
    /// Clients with the token, or local clients if the process has no token.
    TokenHolders,
    /// Like `Readers`, but only clients with a certificate if the cluster requires certificates.
    Peers,
    /// Clients with the token. Local clients count only if the process has no token and the cluster requires no certificates.
    /// A request that a browser sends from another site is refused.
    Operators,
}

/// A process's HTTP access policy.
#[derive(Debug, Clone, Default)]
pub struct AccessPolicy {
    token: Option<String>,
}

/// The HTTP status and the reason for a refused request.
pub type Refusal = (StatusCode, &'static str);

impl AccessPolicy {
    /// Creates a policy that admits local clients, and remote clients that present `token`.
    #[must_use]
    pub fn new(token: Option<String>) -> AccessPolicy {
        AccessPolicy { token: token.filter(|token| !token.is_empty()) }
    }

    /// Returns the token, for use in requests to other processes.
    #[must_use]
    pub fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// Authorizes a request to a route for `audience`.
    pub(crate) fn authorize(
        &self,
        audience: Audience,
        caller: Caller,
        method: &Method,
        headers: &HeaderMap,
    ) -> Result<(), Refusal> {
        match audience {
            Audience::Everyone => Ok(()),
            Audience::TokenHolders if self.token.is_some() => self.check_credentials(caller, headers),
            Audience::Readers | Audience::TokenHolders => self.check(caller, headers),
            Audience::Peers => self.check_cluster_peer(caller, headers),
            Audience::Operators => {
                match self.token {
                    Some(_) => self.check_credentials(caller, headers),
                    None => self.check_cluster_peer(caller, headers),
                }?;
                check_origin(method, headers)
            }
        }
    }

    /// Authorizes a request to an endpoint meant only for cluster processes.
    ///
    /// # Errors
    /// Those of [`AccessPolicy::check`], and 403 if certificates are required and the caller has none.
    pub fn check_cluster_peer(&self, caller: Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        if cluster_transport::is_tls_required() && !caller.is_member {
            return Err((
                StatusCode::FORBIDDEN,
                "this endpoint requires a certificate of the cluster (tls_dir)",
            ));
        }
        self.check(caller, headers)
    }

    /// Authorizes a request.
    ///
    /// # Errors
    /// 401 if a token would grant access, 403 if this process has no token.
    pub fn check(&self, caller: Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        let is_passed_on = headers.contains_key(header::FORWARDED) || headers.contains_key("x-forwarded-for");
        let is_for_this_host = text(headers, "host").is_some_and(names_this_host);
        if caller.addr.ip().to_canonical().is_loopback() && is_for_this_host && !is_passed_on {
            return Ok(());
        }
        self.check_credentials(caller, headers)
    }

    /// Admits only a client with a cluster certificate or the token.
    fn check_credentials(&self, caller: Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        let given = text(headers, "authorization").and_then(|value| value.strip_prefix("Bearer "));
        let has_token = (self.token.as_ref().zip(given))
            .is_some_and(|(token, given)| is_same(token.as_bytes(), given.trim().as_bytes()));
        if caller.is_member || has_token {
            return Ok(());
        }
        Err(match self.token {
            Some(_) => (
                StatusCode::UNAUTHORIZED,
                "this endpoint requires the token from the process's http_token setting",
            ),
            None => (
                StatusCode::FORBIDDEN,
                "this endpoint accepts only local requests addressed to localhost. For remote access, set http_token",
            ),
        })
    }
}

/// Returns a header's value, which is empty if it is not text.
fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// Refuses a change that another site has made a browser send, because a browser on this host is a local client.
fn check_origin(method: &Method, headers: &HeaderMap) -> Result<(), Refusal> {
    let is_own = match text(headers, "sec-fetch-site") {
        Some(site) => site == "same-origin",
        None => text(headers, "origin")
            .is_none_or(|origin| origin.split_once("://").map(|(_, host)| host) == text(headers, "host")),
    };
    if !is_own {
        return Err((StatusCode::FORBIDDEN, "the request comes from another site"));
    }
    // A form cannot send this type, and a script of another site cannot without asking first.
    let is_json = text(headers, "content-type").is_some_and(|kind| kind.starts_with("application/json"));
    if method == Method::POST && !is_json {
        let why = "the request needs the header Content-Type: application/json";
        return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, why));
    }
    Ok(())
}

/// Whether a Host header names this host in a way that DNS rebinding cannot spoof, such as `localhost:5461`
/// or `[::1]:5461`.
fn names_this_host(host: &str) -> bool {
    let name = match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => host.split(':').next().unwrap_or_default(),
    };
    name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Compares two byte strings in constant time.
fn is_same(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).fold(0, |differ, (a, b)| differ | (a ^ b)) == 0
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AccessPolicy`")]
pub use self::AccessPolicy as Access;

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn asked(access: &AccessPolicy, peer: &str, headers: &[(&'static str, &str)]) -> u16 {
        let headers =
            headers.iter().map(|(name, value)| (name.parse().expect("name"), value.parse().expect("value")));
        let addr = SocketAddr::new(peer.parse().expect("address"), 9);
        access
            .check(Caller { addr, is_member: false }, &headers.collect())
            .map_or_else(|(status, _)| status.as_u16(), |()| 200)
    }

    #[test]
    fn this_host_sees_it_unless_somebody_else_is_behind_the_request() {
        let access = AccessPolicy::new(None);
        for host in ["localhost:5461", "127.0.0.1:5461", "[::1]:5461", "LOCALHOST"] {
            assert_eq!(asked(&access, "127.0.0.1", &[("host", host)]), 200, "{host}");
            assert_eq!(asked(&access, "::ffff:127.0.0.1", &[("host", host)]), 200, "{host}");
            assert_eq!(asked(&access, "10.0.0.7", &[("host", host)]), 403, "{host}");
        }
        for host in ["rebound.example:5461", "10.0.0.1:5461", "localhost.example", ""] {
            assert_eq!(asked(&access, "127.0.0.1", &[("host", host)]), 403, "{host}");
        }
        assert_eq!(asked(&access, "127.0.0.1", &[]), 403);
        let passed_on = [("host", "localhost"), ("x-forwarded-for", "203.0.113.9")];
        assert_eq!(asked(&access, "127.0.0.1", &passed_on), 403);
    }

    #[test]
    fn processes_of_the_cluster_see_everything() {
        let caller = |is_member| Caller { addr: "10.0.0.7:9".parse().expect("an address"), is_member };
        let (access, headers) = (AccessPolicy::new(Some("s3cret".to_owned())), HeaderMap::new());
        assert_eq!(access.check(caller(true), &headers), Ok(()));
        assert!(access.check(caller(false), &headers).is_err());
    }

    #[test]
    fn other_sites_change_nothing_and_a_token_binds_local_clients_too() {
        let status = |token: Option<&str>, method: Method, given: &[(&'static str, &str)]| {
            let mut headers = HeaderMap::new();
            for (name, value) in
                [("host", "localhost:1"), ("content-type", "application/json")].iter().chain(given)
            {
                headers.insert(*name, value.parse().expect("a value"));
            }
            let caller = Caller { addr: "127.0.0.1:9".parse().expect("an address"), is_member: false };
            let audience = if method == Method::GET { Audience::TokenHolders } else { Audience::Operators };
            AccessPolicy::new(token.map(str::to_owned))
                .authorize(audience, caller, &method, &headers)
                .map_or_else(|(status, _)| status.as_u16(), |()| 200)
        };
        assert_eq!(status(None, Method::POST, &[]), 200);
        assert_eq!(status(None, Method::POST, &[("origin", "http://localhost:1")]), 200);
        assert_eq!(status(None, Method::DELETE, &[("origin", "http://localhost:2")]), 403);
        assert_eq!(status(None, Method::DELETE, &[("origin", "null")]), 403);
        assert_eq!(status(None, Method::POST, &[("sec-fetch-site", "same-site")]), 403);
        assert_eq!(status(None, Method::POST, &[("content-type", "text/plain")]), 415);
        assert_eq!(status(None, Method::GET, &[("host", "rebound.example")]), 403);
        assert_eq!(status(Some("s3cret"), Method::GET, &[]), 401);
        assert_eq!(status(Some("s3cret"), Method::POST, &[]), 401);
        assert_eq!(status(Some("s3cret"), Method::DELETE, &[("authorization", "Bearer s3cret")]), 200);
    }

    #[test]
    fn others_need_the_token() {
        let access = AccessPolicy::new(Some("s3cret".to_owned()));
        let with = |given: &str| asked(&access, "10.0.0.7", &[("host", "db"), ("authorization", given)]);
        assert_eq!(
            (with("Bearer s3cret"), with("Bearer s3cres"), with("Bearer "), with("s3cret")),
            (200, 401, 401, 401)
        );
        assert_eq!(asked(&access, "127.0.0.1", &[("host", "localhost")]), 200, "this host needs none");
        let none = AccessPolicy::new(Some(String::new()));
        assert_eq!(asked(&none, "10.0.0.7", &[("host", "db"), ("authorization", "Bearer ")]), 403);
    }
}
