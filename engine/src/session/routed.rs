//! Reports session state to a router, so that it can recreate the session on another engine after a failover. A router requests
//! this with the setting `sextant.router` in its startup packet. Each change is sent as a ParameterStatus message before
//! ReadyForQuery:
//!
//! | name | value |
//! | --- | --- |
//! | `sextant.set.NAME` | a setting that is not normally reported to clients |
//! | `sextant.prepared.NAME` | a prepared statement's types and text: `23,25;select ...`; empty once it is deallocated |
//! | `sextant.kept` | session state that cannot move to another engine; empty if there is none |
//! | `sextant.commit` | the LSN of the last commit |

use bytes::BytesMut;
use sextant_redo::Lsn;

use super::Session;
use super::portal::Statement;
use super::settings::ReportedSettings;
use crate::wire::backend::parameter_status;

/// The session state last reported to the router.
#[derive(Default)]
pub(super) struct Routed {
    settings: ReportedSettings,
    kept: Option<String>,
    commit: Lsn,
    /// A catalog version, and whether the session had temporary tables at that version.
    temporary: (Option<u64>, bool),
}

fn shown(statement: &Statement) -> String {
    let types = statement.with_parameters().map(|plan| plan.parameter_oids().map(|oid| oid.to_string()));
    let types: Vec<String> = types.into_iter().flatten().collect();
    let text = statement.parsed.as_ref().map_or("", |parsed| &*parsed.text);
    format!("{};{text}", types.join(","))
}

impl Session {
    /// Starts reporting session state if a router requested it.
    pub(super) fn start_router_reports(&mut self) {
        if self.settings.lock().get("sextant.router") == "on" {
            self.routed = Some(Box::default());
            // The first call starts tracking changes to prepared statements.
            let _ = self.statements.take_changed().count();
        }
    }

    /// Reports changed session state to the router.
    pub(super) fn report_to_router(&mut self, out: &mut BytesMut) {
        let Some(mut routed) = self.routed.take() else { return };
        routed.settings.report(&self.settings.lock(), |name, value| {
            parameter_status(out, &format!("sextant.set.{name}"), value);
        });
        for (name, statement) in self.statements.take_changed() {
            let value = statement.map(|statement| shown(statement)).unwrap_or_default();
            parameter_status(out, &format!("sextant.prepared.{name}"), &value);
        }
        let kept = self.unmovable_state(&mut routed.temporary);
        if routed.kept.as_ref() != Some(&kept) {
            parameter_status(out, "sextant.kept", &kept);
            routed.kept = Some(kept);
        }
        let commit = self.context.last_commit_lsn();
        if commit != routed.commit {
            parameter_status(out, "sextant.commit", &commit.0.to_string());
            routed.commit = commit;
        }
        self.routed = Some(routed);
    }

    /// Describes the session state that cannot move to another engine.
    fn unmovable_state(&self, (version, has_temporary): &mut (Option<u64>, bool)) -> String {
        let now = self.db.catalog.version(None);
        if version.replace(now) != Some(now) {
            *has_temporary = sextant_sql::has_temporary_relations(&self.db, &self.context);
        }
        let has = [
            (*has_temporary, "temporary tables"),
            (
                self.context.advisory_locks_arc().is_some_and(|locks| locks.has_session_locks()),
                "advisory locks",
            ),
            (self.mailbox.listens(), "channels that it listens to"),
            (self.portals.holds_some(), "open cursors"),
        ];
        let has: Vec<&str> = has.into_iter().filter_map(|(has, what)| has.then_some(what)).collect();
        has.join(", ")
    }
}
