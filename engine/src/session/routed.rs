//! Reports session state to a router, so that it can recreate the session on another engine after a failover. A router requests
//! this with the setting `sextant.router` in its startup packet. Each change is sent as a ParameterStatus message before
//! ReadyForQuery:
//!
//! | name | value |
//! | --- | --- |
//! | `sextant.set.NAME` | the committed value of a setting, unless the ordinary ParameterStatus messages give it |
//! | `sextant.prepared.NAME` | a prepared statement's types and text: `23,25;select ...`; empty once it is deallocated |
//! | `sextant.result.NAME` | the type OIDs and names of a prepared statement's result columns, if it has any |
//! | `sextant.listing.NAME` | for `pg_prepared_statements`, the result's type OIDs and the query string of PREPARE, if any: `23,25;prepare ...` |
//! | `sextant.described` | the unnamed statement's parameter types, a semicolon and its result columns, when it is described |
//! | `sextant.kept` | session state that cannot move to another engine; empty if there is none |
//! | `sextant.commit` | the LSN of the last commit |
//! | `sextant.roles` | the OIDs of the login role, the session user and the current user |
//! | `sextant.point` | the time that `sextant.as_of` resolved to; empty in the present |
//! | `sextant.sequences` | for a pooled connection, the values of `currval` and `lastval` |
//! | `sextant.idle_limit` | for a pooled connection, and with `sextant.route_reads`, `idle_session_timeout` in milliseconds |

use std::time::Duration;

use bytes::BytesMut;
use sextant_node::router_protocol::{IDLE_LIMIT, LISTING};
use sextant_pgwire::packet;
use sextant_redo::Lsn;
use sextant_sql::PreparedStatements;

use super::Session;
use super::portal::Statement;
use super::settings::ReportedSettings;
use crate::wire::backend::parameter_status;

/// The longest query string that follows a statement of PREPARE. One script can have many such statements, each of which has the
/// whole script as its query string.
const SOURCE_BYTES_MAX: usize = 64 << 10;

/// The session state last reported to the router.
#[derive(Clone, Default)]
pub(super) struct Routed {
    settings: ReportedSettings,
    kept: Option<String>,
    pub(super) commit: Lsn,
    pub(super) routes_reads: bool,
    idle_limit: Option<Duration>,
    roles: [u32; 3],
    point: Option<u64>,
    /// A catalog version, and whether the session had temporary objects at that version.
    temporary: (Option<u64>, bool),
}

/// Returns the value of `sextant.result.NAME`.
pub(super) fn result_columns(statement: &Statement) -> String {
    let columns = statement.plan.iter().flat_map(|plan| &plan.columns);
    columns.map(|column| format!("{} {}", column.type_oid, column.name)).collect::<Vec<_>>().join(",")
}

fn format_oids(oids: impl IntoIterator<Item = u32>) -> String {
    oids.into_iter().map(|oid| oid.to_string()).collect::<Vec<_>>().join(",")
}

pub(super) fn parse_oids(list: &str) -> Vec<u32> {
    list.split(',').filter_map(|oid| oid.parse().ok()).collect()
}

fn parameter_types(statement: &Statement) -> String {
    format_oids(statement.with_parameters().into_iter().flat_map(|plan| plan.parameter_oids()))
}

/// Returns the value of `sextant.listing.NAME`, unless the statement's definition says everything.
fn listing(listed: &PreparedStatements, name: &str, statement: &Statement) -> Option<String> {
    let (info, result_types) = (listed.get(name)?, listed.result_types(name).unwrap_or_default());
    let source = match (info.from_sql, &statement.parsed) {
        (false, _) if result_types.is_empty() => return None,
        (false, _) => "",
        (true, Some(parsed)) if info.statement.len() > SOURCE_BYTES_MAX => parsed.unmasked_text(),
        (true, _) => &info.statement,
    };
    Some(format!("{};{source}", format_oids(result_types)))
}

/// Returns the value of `sextant.prepared.NAME`.
pub(super) fn definition(statement: &Statement) -> String {
    // The statement is prepared again from this text, so a connection string in it must not be masked.
    let text = statement.parsed.as_ref().map_or("", |parsed| parsed.unmasked_text());
    format!("{};{text}", parameter_types(statement))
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

    /// Starts reporting `sextant.listing.NAME`, which would make a router of release 0.4.0 pin the session.
    pub(crate) fn start_listing_reports(&mut self) {
        self.statements.reports_listings = true;
    }

    /// Handles the message that returns the values of `sextant.listing.NAME`.
    pub(super) fn restore_listings(&self, mut body: &[u8]) {
        while !body.is_empty() {
            let (name, rest) = packet::text(body);
            let (value, rest) = packet::text(rest);
            let (types, source) = value.split_once(';').unwrap_or_default();
            self.context.prepared_statements().restore_listing(name, parse_oids(types), source);
            body = rest;
        }
    }

    /// Reports what the client is told about the unnamed statement, which it may bind on another connection.
    pub(super) fn report_unnamed_description(&self, statement: &Statement, out: &mut BytesMut) {
        if self.reports_outcomes() {
            let value = format!("{};{}", parameter_types(statement), result_columns(statement));
            parameter_status(out, "sextant.described", &value);
        }
    }

    /// Reports changed session state to the router.
    pub(super) fn report_to_router(&mut self, out: &mut BytesMut) {
        let Some(mut routed) = self.routed.take() else { return };
        routed.settings.report(&self.settings.lock(), |name, value| {
            parameter_status(out, &format!("sextant.set.{name}"), value);
        });
        let listed = self.statements.reports_listings.then(|| self.context.prepared_statements());
        for (name, statement) in self.statements.take_changed() {
            let value = statement.map(|statement| definition(statement)).unwrap_or_default();
            parameter_status(out, &format!("sextant.prepared.{name}"), &value);
            if let Some(columns) =
                statement.map(|one| result_columns(one)).filter(|columns| !columns.is_empty())
            {
                parameter_status(out, &format!("sextant.result.{name}"), &columns);
            }
            if let Some(value) = listed.zip(statement).and_then(|(listed, one)| listing(listed, &name, one)) {
                parameter_status(out, &format!("{LISTING}{name}"), &value);
            }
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
        let session = self.context.session();
        let [user, current] =
            self.settings.lock().committed_roles().unwrap_or([session.session_role, session.role]);
        let roles @ [login, ..] = [session.login_role, user, current];
        if std::mem::replace(&mut routed.roles, roles) != roles {
            parameter_status(out, "sextant.roles", &format!("{login},{user},{current}"));
        }
        let point = self.travel.micros;
        if std::mem::replace(&mut routed.point, point) != point {
            parameter_status(
                out,
                "sextant.point",
                &point.map(|micros| micros.to_string()).unwrap_or_default(),
            );
        }
        let limit = self.derived.idle_session_timeout.filter(|_| self.leaves_idle_timeout_to_router());
        if !self.block.is_explicit() && std::mem::replace(&mut routed.idle_limit, limit) != limit {
            parameter_status(out, IDLE_LIMIT, &limit.unwrap_or_default().as_millis().to_string());
        }
        self.report_to_pool(&routed, out);
        self.routed = Some(routed);
    }

    fn has_temporary_slots(&self) -> bool {
        self.db.capture().is_recording()
            && self.db.changes.log.has_temporary_slots(self.context.session().backend_pid)
    }

    /// Describes the session state that cannot move to another engine.
    fn unmovable_state(&self, (version, has_temporary): &mut (Option<u64>, bool)) -> String {
        // All fields are listed, so that new session state does not compile until it is reported or counted as unmovable.
        let Session {
            // The router restores these.
            settings: _,
            statements: _,
            // These are derived from the settings, or last only for a transaction or a message.
            settings_in_context: _,
            names_version: _,
            derived: _,
            plans: _,
            guard: _,
            block: _,
            skipping: _,
            is_unnamed_statement_new: _,
            in_cycle: _,
            // A router relays a replication connection and never moves it.
            replication: _,
            activity: _,
            stopwatch: _,
            log: _,
            statement_log: _,
            has_stale_connection: _,
            auto_conf_file: _,
            routed: _,
            outcomes: _,
            pooled: _,
            offers: _,
            response_limit: _,
            // These are checked below.
            db: _,
            local_db: _,
            context: _,
            portals: _,
            mailbox: _,
            travel: _,
            wait_reporter: _,
        } = self;
        let now = self.db.catalog.version(None);
        if version.replace(now) != Some(now) {
            *has_temporary = sextant_sql::has_temporary_objects(&self.db, &self.context);
        }
        let has = [
            (*has_temporary, "temporary objects"),
            (
                self.context.advisory_locks_arc().is_some_and(|locks| locks.has_session_locks()),
                "advisory locks",
            ),
            (self.mailbox.listens(), "channels that it listens to"),
            (self.portals.holds_some(), "open cursors"),
            (self.travel.micros.is_some() && self.has_changed_as_of(), "its view of past data"),
            (self.context.has_random_seed(), "the seed of random()"),
            (self.has_temporary_slots(), "temporary replication slots"),
            (self.pooled.is_some() && self.has_unresolved_commit(), "its wait for a commit"),
        ];
        let has: Vec<&str> = has.into_iter().filter_map(|(has, what)| has.then_some(what)).collect();
        has.join(", ")
    }
}
