//! Decides whether a request may use the API, and audits those that are refused or fail.
//!
//! | the controller has | reading needs | changing needs |
//! | --- | --- | --- |
//! | `http_token` | the token or a cluster certificate | the same |
//! | only `tls_dir` | a local client or a cluster certificate | a cluster certificate |
//! | neither | a local client | the same |
//!
//! A browser on the controller's host is a local client, and any site could make it send a request. So a change must also come from the
//! console's own origin, or from no browser.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use axum::http::{HeaderMap, Method, StatusCode, header};
use sextant_meta::{AuditClass, AuditRecord, MetaClient};
use sextant_node::access::{AccessPolicy, Refusal};
use sextant_node::http::Caller;

use crate::moment::now_ms;

pub(super) struct Access {
    policy: AccessPolicy,
    /// The second of the last audit record of a refusal, and the number of refusals since.
    recorded: (AtomicU64, AtomicU64),
}

fn check_origin(method: &Method, headers: &HeaderMap) -> Result<(), Refusal> {
    let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let is_own = match text("sec-fetch-site") {
        Some(site) => site == "same-origin",
        None => text(header::ORIGIN.as_str())
            .is_none_or(|origin| origin.split_once("://").map(|(_, host)| host) == text("host")),
    };
    if !is_own {
        return Err((StatusCode::FORBIDDEN, "the request comes from another site"));
    }
    // A form cannot send this type, and a script of another site cannot without asking first.
    match method == Method::POST
        && !text("content-type").is_some_and(|kind| kind.starts_with("application/json"))
    {
        true => Err((
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "the request needs the header Content-Type: application/json",
        )),
        false => Ok(()),
    }
}

pub(super) fn is_change(method: &Method) -> bool {
    method != Method::GET && method != Method::HEAD
}

impl Access {
    pub(super) fn new(token: Option<String>) -> Access {
        Access { policy: AccessPolicy::new(token), recorded: Default::default() }
    }

    pub(super) fn token(&self) -> Option<&str> {
        self.policy.token()
    }

    pub(super) fn check(&self, caller: Caller, method: &Method, headers: &HeaderMap) -> Result<(), Refusal> {
        let is_change = is_change(method);
        match self.policy.token() {
            // The policy would admit a local client without the token.
            Some(_) => self
                .policy
                .check(Caller { addr: SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)), ..caller }, headers),
            None if is_change => self.policy.check_cluster_peer(caller, headers),
            None => self.policy.check(caller, headers),
        }?;
        if is_change { check_origin(method, headers) } else { Ok(()) }
    }

    /// Writes a refusal of access to the audit trail. At most one record is written per second, and it counts the refusals since the
    /// last one.
    pub(super) async fn record_refusal(
        &self,
        client: &MetaClient,
        caller: Caller,
        request: String,
        why: &str,
    ) {
        let (now_s, (second, count)) = (now_ms() / 1000, &self.recorded);
        count.fetch_add(1, Relaxed);
        if second.swap(now_s, Relaxed) != now_s {
            let record = audit_record(caller, request, why);
            append(client, AuditRecord { times: count.swap(0, Relaxed), ..record }).await;
        }
    }
}

/// Returns the name under which the audit trail lists an admitted client.
pub(super) fn operator(caller: Caller) -> String {
    format!("API client {}", caller.addr.ip().to_canonical())
}

/// Writes an admitted client's failed change to the audit trail. The metadata group records only the steps that reach it.
pub(super) async fn record_failure(client: &MetaClient, caller: Caller, request: String, why: &str) {
    let (class, user, what) = (AuditClass::Admin, Some(operator(caller)), "API request failed".to_owned());
    append(client, AuditRecord { class, user, what, ..audit_record(caller, request, why) }).await;
}

fn audit_record(caller: Caller, request: String, why: &str) -> AuditRecord {
    let at_ms = now_ms();
    AuditRecord {
        number: 0,
        id: getrandom::u64().unwrap_or(at_ms),
        at_ms,
        class: AuditClass::Login,
        by: "controller".to_owned(),
        user: None,
        role: None,
        database: None,
        address: Some(caller.addr.ip().to_canonical()),
        what: "API request refused".to_owned(),
        text: request,
        outcome: why.to_owned(),
        times: 1,
    }
}

async fn append(client: &MetaClient, record: AuditRecord) {
    let record = record.truncate_fields();
    record.write_to_log();
    if let Err(error) = client.append_audit_records(vec![record]).await {
        tracing::debug!(target: "sextant::controller::access", %error, "could not add a request to the audit trail");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(token: Option<&str>, method: Method, headers: &[(&'static str, &str)]) -> u16 {
        let all = [("host", "localhost:1"), ("content-type", "application/json")]
            .into_iter()
            .chain(headers.iter().copied());
        let mut headers = HeaderMap::new();
        all.for_each(|(name, value)| _ = headers.insert(name, value.parse().expect("a value")));
        let caller = Caller { addr: (Ipv4Addr::LOCALHOST, 9).into(), is_member: false };
        Access::new(token.map(str::to_owned))
            .check(caller, &method, &headers)
            .map_or_else(|(status, _)| status.as_u16(), |()| 200)
    }

    #[test]
    fn other_sites_change_nothing_and_a_token_binds_local_clients_too() {
        assert_eq!(status(None, Method::POST, &[]), 200);
        assert_eq!(status(None, Method::POST, &[("origin", "http://localhost:1")]), 200);
        assert_eq!(status(None, Method::DELETE, &[("origin", "http://localhost:2")]), 403);
        assert_eq!(status(None, Method::DELETE, &[("origin", "null")]), 403);
        assert_eq!(status(None, Method::POST, &[("sec-fetch-site", "same-site")]), 403);
        assert_eq!(status(None, Method::POST, &[("content-type", "text/plain")]), 415);
        assert_eq!(status(None, Method::GET, &[("host", "rebound.example")]), 403);
        assert_eq!(status(Some("s3cret"), Method::GET, &[]), 401);
        assert_eq!(status(Some("s3cret"), Method::DELETE, &[("authorization", "Bearer s3cret")]), 200);
    }
}
