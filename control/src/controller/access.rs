//! Audits the requests to the API that are refused or fail.

use sextant_meta::{AuditClass, AuditRecord, MetaClient};
use sextant_node::http::Caller;
use sextant_node::routes::RefusedRequest;

use crate::moment::now_ms;

/// Writes a refusal of access to the audit trail.
pub(super) async fn record_refusal(client: MetaClient, refused: RefusedRequest) {
    let record = audit_record(refused.caller, refused.request, refused.why);
    append(&client, AuditRecord { times: refused.times, ..record }).await;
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
