//! The audit trail: a bounded, replicated record of changes and of failed logins.
//!
//! Invariants: each class of records has its own capacity, so that failed logins cannot push out a role change; a record that is
//! sent twice is stored once.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::Feature;

use super::{Applied, MetaState};
use crate::Result;

/// The number of records retained per class. The oldest are discarded first.
pub(crate) const RECORDS_MAX: usize = 500;
/// The number of characters after which a text field is truncated.
pub(crate) const TEXT_CHARS_MAX: usize = 1000;

/// The category of an audit record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AuditClass {
    /// Rejected login attempts.
    Login,
    /// Changes to roles, memberships, privileges, ownership, policies, and settings of roles and databases.
    Role,
    /// Other statements that change the catalog.
    Ddl,
    /// Reloads of configuration files.
    Config,
    /// Administrative commands that an operator sent to the cluster.
    Admin,
}

impl AuditClass {
    /// All audit classes.
    pub const ALL: [AuditClass; 5] =
        [AuditClass::Login, AuditClass::Role, AuditClass::Ddl, AuditClass::Config, AuditClass::Admin];

    /// Returns the class's name as used in flags, files and logs.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            AuditClass::Login => "login",
            AuditClass::Role => "role",
            AuditClass::Ddl => "ddl",
            AuditClass::Config => "config",
            AuditClass::Admin => "admin",
        }
    }
}

/// An audit trail entry for an action that was performed or attempted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditRecord {
    /// The sequence number assigned by the metadata group, starting at 1; 0 until the record is stored.
    #[serde(default)]
    pub number: u64,
    /// A random ID chosen by the reporting process, used to detect duplicates.
    pub id: u64,
    /// The time of the action by the reporting process's clock, as Unix time in milliseconds.
    pub at_ms: u64,
    pub class: AuditClass,
    /// The reporting process, such as `engine a`.
    pub by: String,
    /// The user who logged in or tried to. For an operator, this is the name that the client program reported.
    pub user: Option<String>,
    /// The role whose privileges applied, if different from the user.
    pub role: Option<String>,
    pub database: Option<String>,
    /// The client's IP address.
    pub address: Option<IpAddr>,
    /// A short name of the action, such as `ALTER ROLE`.
    pub what: String,
    /// The full text of the action, with passwords removed.
    pub text: String,
    /// The outcome: `committed`, or an error message.
    pub outcome: String,
    /// The number of similar actions that were merged into this record. The other fields describe the last
    /// one.
    pub times: u64,
}

impl AuditRecord {
    /// Writes the record to this process's log, under the `audit` target.
    pub fn write_to_log(&self) {
        let shown = |text: &Option<String>| text.clone().map(tracing::field::display);
        tracing::info!(
            target: "audit",
            class = self.class.name(),
            user = shown(&self.user),
            role = shown(&self.role),
            database = shown(&self.database),
            address = self.address.map(tracing::field::display),
            text = self.text,
            outcome = self.outcome,
            times = (self.times > 1).then_some(self.times),
            "{}",
            self.what
        );
    }

    /// Truncates the record's text fields to the length that the metadata group stores.
    #[must_use]
    pub fn truncate_fields(mut self) -> AuditRecord {
        let texts = [&mut self.by, &mut self.what, &mut self.text, &mut self.outcome];
        let optional = [&mut self.user, &mut self.role, &mut self.database].into_iter().flatten();
        for text in texts.into_iter().chain(optional) {
            if let Some((end, _)) = text.char_indices().nth(TEXT_CHARS_MAX) {
                text.truncate(end);
                text.push_str(" ...");
            }
        }
        self
    }
}

/// The audit trail as stored in the metadata state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditTrail {
    /// The total number of records, including discarded ones.
    pub count: u64,
    /// The most recent records of each class, oldest first.
    pub kept: BTreeMap<AuditClass, VecDeque<AuditRecord>>,
}

impl AuditTrail {
    /// Whether no record has ever been stored.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns all retained records, oldest first.
    #[must_use]
    pub fn records(&self) -> Vec<AuditRecord> {
        let mut all: Vec<AuditRecord> = self.kept.values().flatten().cloned().collect();
        all.sort_unstable_by_key(|record| record.number);
        all
    }
}

impl MetaState {
    /// Stores the records, skipping duplicates.
    pub(super) fn append_audit_records(&mut self, records: &[AuditRecord]) -> Result<Applied> {
        let AuditTrail { count, kept } = &mut self.audit;
        for record in records {
            let kept = kept.entry(record.class).or_default();
            if kept.iter().any(|old| old.id == record.id) {
                continue;
            }
            *count += 1;
            kept.push_back(AuditRecord { number: *count, ..record.clone() });
            if kept.len() > RECORDS_MAX {
                kept.pop_front();
            }
        }
        self.members_level = self.members_level.max(Feature::Audit.level());
        Ok(Applied::Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Command;

    fn record(id: u64, class: AuditClass) -> AuditRecord {
        AuditRecord {
            number: 0,
            id,
            at_ms: id,
            class,
            by: "engine a".to_owned(),
            user: Some("ann".to_owned()),
            role: None,
            database: None,
            address: Some([10, 0, 0, 1].into()),
            what: "ALTER ROLE".to_owned(),
            text: String::new(),
            outcome: "committed".to_owned(),
            times: 1,
        }
    }

    #[test]
    fn failed_logins_push_no_other_record_out() {
        let mut state = MetaState::default();
        let mut keep = |records: Vec<AuditRecord>| {
            state.apply(1, &Command::Audit { records }).0.expect("kept");
            state.audit.clone()
        };
        keep(vec![record(1, AuditClass::Role)]);
        keep((2..2000).map(|id| record(id, AuditClass::Login)).collect());
        let audit = keep(vec![record(1, AuditClass::Role)]);
        let records = audit.records();
        assert_eq!((audit.count, records.len()), (1999, RECORDS_MAX + 1), "what came twice is there once");
        assert_eq!((records[0].class, records[0].number), (AuditClass::Role, 1));
        assert_eq!(records.last().map(|record| (record.id, record.number)), Some((1999, 1999)));
    }

    #[test]
    fn the_state_is_read_back_and_long_texts_are_cut() {
        let mut state = MetaState::default();
        let long = AuditRecord { text: "é".repeat(3000), ..record(7, AuditClass::Ddl) }.truncate_fields();
        assert_eq!(long.text.chars().count(), TEXT_CHARS_MAX + 4);
        state.apply(1, &Command::Audit { records: vec![long] }).0.expect("kept");
        let text = serde_json::to_string(&state).expect("JSON");
        assert_eq!(serde_json::from_str::<MetaState>(&text).expect("the same"), state);
        assert!(!serde_json::to_string(&MetaState::default()).expect("JSON").contains("audit"));
    }
}
