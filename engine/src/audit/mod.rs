//! The engine's audit trail: changes to roles, privileges and settings, failed logins, and configuration reloads.
//!
//! Each record is logged under the target `audit` and sent to the metadata group, which stores the newest records of all engines.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | creates records and sends them to the metadata group |
//! | [`classes`] | selects the statements to audit |
//! | `logins` | aggregates failed logins |
//! | `session` | attributes statements to a session's user |
//!
//! Invariants: no caller waits for the metadata group. If the group is unavailable for long, the oldest queued records are dropped
//! and counted.

pub mod classes;
mod logins;
mod session;

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use sextant_meta::{AuditClass, AuditRecord, MetaClient, MetaError};
use sextant_node::tick;
use sextant_resources::sync::Mutex;

use classes::AuditClasses;
use logins::FailedLogins;
pub(crate) use session::SessionAudit;

/// The interval between sends of the queued records.
const EVERY: Duration = Duration::from_secs(1);
/// The retry interval while the metadata group is unreachable or runs an older build.
const AGAIN: Duration = Duration::from_secs(10);
/// How long a stopping engine tries to send its remaining records.
const LAST: Duration = Duration::from_secs(1);
/// The maximum number of queued records.
const WAITING_MAX: usize = 1000;
/// The maximum size of the records in one request. A request is limited to 64 KiB.
const REQUEST_BYTES: usize = 40 << 10;

/// An engine's audit trail, with its queue of records for the metadata group.
#[derive(Debug)]
pub struct Trail {
    /// The name of this engine in audit records.
    by: String,
    classes: AuditClasses,
    waiting: Mutex<Waiting>,
    logins: Mutex<FailedLogins>,
    began: Instant,
    /// The id of the next record. Ids count up from a random number.
    next: AtomicU64,
}

#[derive(Debug, Default)]
struct Waiting {
    records: VecDeque<AuditRecord>,
    /// The number of records dropped before they could be sent.
    lost: u64,
}

impl Trail {
    /// Creates the audit trail of engine `instance`, which audits statements of the given classes.
    #[must_use]
    pub fn new(instance: &str, classes: AuditClasses) -> Arc<Trail> {
        let mut first = [0; 8];
        if let Err(error) = getrandom::fill(&mut first) {
            tracing::warn!("could not get random numbers from the operating system: {error}");
        }
        Arc::new(Trail {
            by: format!("engine {instance}"),
            classes,
            waiting: Mutex::default(),
            logins: Mutex::default(),
            began: Instant::now(),
            next: AtomicU64::new(u64::from_le_bytes(first)),
        })
    }

    /// Returns a record with the current time, for the caller to fill in.
    fn record(&self, class: AuditClass, what: impl Into<String>) -> AuditRecord {
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        AuditRecord {
            number: 0,
            id: self.next.fetch_add(1, Relaxed),
            at_ms: u64::try_from(at.as_millis()).unwrap_or(u64::MAX),
            class,
            by: self.by.clone(),
            user: None,
            role: None,
            database: None,
            address: None,
            what: what.into(),
            text: String::new(),
            outcome: String::new(),
            times: 1,
        }
    }

    /// Logs a record and queues it for the metadata group.
    fn note(&self, record: AuditRecord) {
        record.write_to_log();
        self.waiting.lock().put(record);
    }

    /// Audits a successful or failed reload of configuration files.
    pub(crate) fn record_reload(&self, what: &str, outcome: Result<String, &str>) {
        let (text, outcome) = match outcome {
            Ok(text) => (text, "in force".to_owned()),
            Err(error) => (String::new(), format!("refused: {error}")),
        };
        self.note(AuditRecord { text, outcome, ..self.record(AuditClass::Config, what) });
    }

    /// Audits a role change that the engine made itself, not through a client's statement.
    pub(crate) fn changed_role(&self, what: &str, text: &str) {
        let outcome = "committed".to_owned();
        self.note(AuditRecord { text: text.to_owned(), outcome, ..self.record(AuditClass::Role, what) });
    }

    /// Audits a failed login. The log has a line for each failure; the metadata group gets the first and then a count once a
    /// minute.
    pub(crate) fn refused_login(&self, address: IpAddr, user: &str, database: &str, why: &str) {
        let record = AuditRecord {
            user: Some(user.to_owned()),
            database: Some(database.to_owned()),
            address: Some(address),
            outcome: why.to_owned(),
            ..self.record(AuditClass::Login, "login failed")
        };
        if let Some(record) = self.logins.lock().failed(record.truncate_fields(), self.began.elapsed()) {
            self.waiting.lock().put(record);
        }
    }

    /// Sends queued records to the metadata group. Never returns.
    pub(crate) async fn send(&self, meta: &MetaClient) -> Infallible {
        loop {
            let pause = match self.send_waiting(meta, false).await {
                Ok(()) => EVERY,
                Err(error) => {
                    tracing::debug!(%error, "could not send audit records to the metadata group; will retry");
                    AGAIN
                }
            };
            tick::next(pause).await;
        }
    }

    /// Makes one last attempt to send the queued records at shutdown.
    pub(crate) async fn send_last(&self, meta: &MetaClient) {
        if let Ok(Err(error)) = tokio::time::timeout(LAST, self.send_waiting(meta, true)).await {
            tracing::debug!(%error, "could not send the final audit records; they exist only in this log");
        }
    }

    async fn send_waiting(&self, meta: &MetaClient, all: bool) -> Result<(), MetaError> {
        let sums = self.logins.lock().due(self.began.elapsed(), all);
        {
            let mut waiting = self.waiting.lock();
            sums.into_iter().for_each(|record| waiting.put(record));
            if let lost @ 1.. = std::mem::take(&mut waiting.lost) {
                let record = AuditRecord {
                    times: lost,
                    outcome: "recorded only in this engine's log".to_owned(),
                    ..self.record(AuditClass::Admin, "audit records lost")
                };
                waiting.put(record);
            }
        }
        loop {
            let some = self.waiting.lock().first();
            let Some(last) = some.last().map(|record| record.id) else { return Ok(()) };
            meta.append_audit_records(some).await?;
            self.waiting.lock().sent(last);
        }
    }
}

impl Waiting {
    fn put(&mut self, record: AuditRecord) {
        if self.records.len() >= WAITING_MAX {
            self.records.pop_front();
            self.lost += 1;
        }
        self.records.push_back(record.truncate_fields());
    }

    /// Returns as many of the oldest records as fit in one request.
    fn first(&self) -> Vec<AuditRecord> {
        let mut room = REQUEST_BYTES;
        let fits = |record: &&AuditRecord| {
            let bytes = serde_json::to_vec(record).map_or(0, |json| json.len());
            let fits = bytes <= room || room == REQUEST_BYTES;
            room = room.saturating_sub(bytes);
            fits
        };
        self.records.iter().take_while(fits).cloned().collect()
    }

    /// Removes the records up to and including `last`, which the metadata group has stored.
    fn sent(&mut self, last: u64) {
        // Record `last` and its predecessors may have been dropped from the queue in the meantime.
        if let Some(at) = self.records.iter().position(|record| record.id == last) {
            self.records.drain(..=at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_waits_is_bounded_and_sent_in_parts() {
        let trail = Trail::new("a", AuditClasses::default());
        for n in 0..WAITING_MAX + 5 {
            trail.record_reload("rules", Ok(format!("{n} {}", "x".repeat(990))));
        }
        let mut waiting = trail.waiting.lock();
        assert_eq!((waiting.records.len(), waiting.lost), (WAITING_MAX, 5));
        let first = waiting.first();
        let bytes = serde_json::to_vec(&first).expect("JSON").len();
        assert!(first[0].text.starts_with("5 ") && bytes > REQUEST_BYTES / 2 && bytes < 48 << 10, "{bytes}");
        waiting.sent(first.last().expect("some").id);
        assert_eq!(waiting.records.len(), WAITING_MAX - first.len());
        waiting.sent(first[0].id);
        assert_eq!(waiting.records.len(), WAITING_MAX - first.len(), "it has gone already");
    }
}
