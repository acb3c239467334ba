//! Audits the changes made by a session's statements, with the session's user, database and address.

use std::net::IpAddr;
use std::sync::Arc;

use sextant_meta::{AuditClass, AuditRecord};
use sextant_sql::{AuditTrail, AuditedChange, ChangeClass};

use super::Trail;
use crate::server::activity::Activity;

/// The audit trail as used by one session.
#[derive(Debug)]
pub(crate) struct SessionAudit {
    pub(crate) trail: Arc<Trail>,
    pub(crate) user: String,
    pub(crate) database: String,
    /// The address of the client that logged in.
    pub(crate) address: IpAddr,
    /// Has the present names of the user and the database, and the current client's address if the session is pooled.
    pub(crate) activity: Arc<Activity>,
}

impl AuditTrail for SessionAudit {
    fn wants(&self, class: ChangeClass) -> bool {
        self.trail.classes.has(class)
    }

    fn note(&self, change: AuditedChange) {
        let class = match change.class {
            ChangeClass::Role => AuditClass::Role,
            ChangeClass::Ddl => AuditClass::Ddl,
        };
        let (user, database) = self.activity.present_names(&self.user, &self.database);
        let (user, role) = match self.activity.provided_identity() {
            Some(identity) => (identity, change.role.or(Some(user))),
            None => (user, change.role),
        };
        self.trail.note(AuditRecord {
            user: Some(user),
            role,
            database: Some(database),
            address: Some(
                self.activity.pooled_client().map_or(self.address, |client| client.ip().to_canonical()),
            ),
            text: change.text,
            outcome: change.outcome,
            ..self.trail.record(class, change.command)
        });
    }
}
