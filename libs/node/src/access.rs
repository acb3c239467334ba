//! Access control for HTTP endpoints that expose user data. It admits local clients, clients with the token, and clients with a
//! cluster certificate.
//!
//! A local connection alone is not enough. To prevent DNS rebinding from a browser, the Host header must also name this host.
//! Requests forwarded by a proxy do not count as local.

use std::net::IpAddr;

use axum::http::{HeaderMap, StatusCode, header};

use crate::cluster_transport;
use crate::http::Caller;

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
        if caller.is_member {
            return Ok(());
        }
        let text = |name| headers.get(name).and_then(|value: &header::HeaderValue| value.to_str().ok());
        let given = text(header::AUTHORIZATION).and_then(|value| value.strip_prefix("Bearer "));
        if let (Some(token), Some(given)) = (&self.token, given)
            && is_same(token.as_bytes(), given.trim().as_bytes())
        {
            return Ok(());
        }
        let is_passed_on = headers.contains_key(header::FORWARDED) || headers.contains_key("x-forwarded-for");
        let is_for_this_host = text(header::HOST).is_some_and(names_this_host);
        if caller.addr.ip().to_canonical().is_loopback() && is_for_this_host && !is_passed_on {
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
