//! The server log of a session, which PostgreSQL's `log_*` settings control.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | filters entries by severity, and writes them in the format of `sextant.log_format` |
//! | `statements` | statements, their durations, parameters and temporary files |
//! | `events` | errors, connections and disconnections |
//! | `secrets` | masks passwords |
//! | `format` | PostgreSQL's lines |

mod events;
mod format;
mod secrets;
mod statements;

use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};

pub(super) use events::Attempt;
pub(crate) use events::{Refusal, log_refusal};
use format::PrefixValues;
pub(super) use secrets::LoggedStatement;
use secrets::{may_hold_password, shortened, without_strings};
use sextant_node::statement;
use sextant_sql::ServerLog;
use sextant_values::{SqlError, TimeZone, now_micros, sqlstate};
pub(super) use statements::StatementLog;

use super::settings::SharedSettings;
use super::slow::QUERY_CHARS_MAX;
use crate::server::activity::Activity;

/// The severities after those for debugging, in the order of `log_min_messages`.
const SEVERITIES: [&str; 7] = ["info", "notice", "warning", "error", "log", "fatal", "panic"];
/// Each field of an error or notice is cut off at this length.
const FIELD_BYTES_MAX: usize = 16 << 10;
const SUCCESS: &str = "00000";

/// One entry of the log, whose texts are already masked.
#[derive(Default)]
struct Entry<'a> {
    severity: &'a str,
    sqlstate: &'a str,
    message: String,
    detail: Option<String>,
    hint: Option<String>,
    /// The statement of a routine in which an error has its position.
    internal_query: Option<String>,
    context: Option<String>,
    statement: Option<String>,
}

impl Entry<'_> {
    fn log(message: String) -> Self {
        Entry { severity: "LOG", sqlstate: SUCCESS, message, ..Entry::default() }
    }
}

/// A session's connection to the server log.
#[derive(Debug)]
pub(super) struct SessionLog {
    settings: Arc<SharedSettings>,
    pid: i32,
    user: String,
    database: String,
    /// The start of the session, in microseconds since 2000-01-01 UTC.
    started: i64,
    /// The session's activity and its client's address.
    connection: OnceLock<(Arc<Activity>, Option<SocketAddr>)>,
    lines: AtomicU64,
}

impl SessionLog {
    pub(super) fn new(settings: Arc<SharedSettings>, pid: i32, user: &str, database: &str) -> SessionLog {
        SessionLog {
            settings,
            pid,
            user: user.to_owned(),
            database: database.to_owned(),
            started: now_micros(),
            connection: OnceLock::new(),
            lines: AtomicU64::new(0),
        }
    }

    fn client(&self) -> Option<SocketAddr> {
        self.connection.get().and_then(|(activity, address)| activity.pooled_client().or(*address))
    }

    fn running_query(&self) -> Option<Arc<str>> {
        self.connection.get()?.0.running_query()
    }

    fn is(&self, setting: &str, value: &str) -> bool {
        self.settings.lock().get(setting) == value
    }

    fn has_postgres_format(&self) -> bool {
        self.is("sextant.log_format", "postgres")
    }

    /// Whether `severity` is at least the one that `setting` names.
    fn reaches(&self, severity: &str, setting: &str) -> bool {
        let rank = |level: &str| SEVERITIES.iter().position(|known| known.eq_ignore_ascii_case(level));
        rank(severity) >= rank(self.settings.lock().get(setting))
    }

    fn admits(&self, severity: &str) -> bool {
        self.reaches(severity, "log_min_messages")
    }

    /// Builds the entry of an error or notice. `statement` is the client's text, and whether it was parsed.
    fn entry_of<'a>(
        &self,
        severity: &'a str,
        fields: &SqlError,
        statement: Option<(&str, bool)>,
    ) -> (Entry<'a>, LoggedStatement) {
        let (text, is_parsed) = statement.unwrap_or_default();
        let is_parsed = is_parsed && fields.sqlstate != sqlstate::SYNTAX_ERROR;
        let internal = fields.internal_query().map(|(query, _)| query);
        // A routine may have built a statement with a password from the arguments of the client's statement.
        let mut nested = [internal, fields.context.as_deref()].into_iter().flatten();
        let is_secret = may_hold_password(text, is_parsed) || nested.any(|sql| may_hold_password(sql, false));
        let logged = LoggedStatement::masked_if(is_secret, text, is_parsed);
        let names = [&fields.table, &fields.column, &fields.constraint].map(Option::as_deref);
        // A secret message is cut off only afterwards, because masking needs its last quotation mark.
        let bytes_read = if is_secret { usize::MAX } else { FIELD_BYTES_MAX };
        let masked = |text: &str| {
            let text = logged.mask_message(&shortened(text, bytes_read), &names);
            shortened(&text, FIELD_BYTES_MAX).into_owned()
        };
        let field = |text: Option<&str>| text.filter(|_| !is_secret).map(masked);
        let position = fields.position.map(|at| format!(" at character {at}")).unwrap_or_default();
        let has_statement = statement.is_some() && self.reaches(severity, "log_min_error_statement");
        let entry = Entry {
            severity,
            sqlstate: fields.sqlstate,
            message: masked(&fields.message) + &position,
            detail: match fields.sqlstate {
                sqlstate::DEADLOCK => fields.detail.as_deref().map(masked),
                _ => field(fields.detail.as_deref()),
            },
            hint: field(fields.hint.as_deref()),
            internal_query: field(internal),
            context: field(fields.context.as_deref()),
            statement: has_statement.then(|| logged.text.clone()),
        };
        (entry, logged)
    }

    /// Returns the entry of an event that `query` has caused.
    fn entry_about(&self, message: String, query: Option<&str>) -> Entry<'static> {
        let query = query.filter(|_| self.reaches("LOG", "log_min_error_statement"));
        Entry { statement: query.map(|query| LoggedStatement::new(query, true).text), ..Entry::log(message) }
    }

    fn write(&self, mut entry: Entry<'_>) {
        if !self.admits(entry.severity) {
            return;
        }
        if self.is("log_error_verbosity", "terse") {
            (entry.detail, entry.hint, entry.internal_query, entry.context) = (None, None, None, None);
        }
        if self.has_postgres_format() {
            // One call keeps the lines of an entry together.
            return sextant_node::logging::print_error_line(&self.postgres_lines(&entry));
        }
        tracing::info!(
            pid = self.pid,
            user = self.user.as_str(),
            database = self.database.as_str(),
            severity = (entry.severity != "LOG").then_some(entry.severity),
            sqlstate = (entry.sqlstate != SUCCESS).then_some(entry.sqlstate),
            detail = entry.detail.as_deref(),
            hint = entry.hint.as_deref(),
            internal_query = entry.internal_query.as_deref(),
            context = entry.context.as_deref(),
            query = entry.statement.as_deref(),
            "{}",
            entry.message
        );
    }

    fn postgres_lines(&self, entry: &Entry<'_>) -> String {
        let [prefix, zone, application] = {
            let settings = self.settings.lock();
            ["log_line_prefix", "log_timezone", "application_name"].map(|name| settings.get(name).to_owned())
        };
        let keyword = |query: Arc<str>| {
            let letters = query.trim_start().chars().take_while(char::is_ascii_alphabetic).take(16);
            letters.collect::<String>().to_ascii_uppercase()
        };
        let command = self.running_query().map_or_else(|| "idle".to_owned(), keyword);
        let zone = TimeZone::parse(&zone).unwrap_or_default();
        let values = PrefixValues {
            now: now_micros(),
            zone: &zone,
            pid: self.pid,
            user: &self.user,
            database: &self.database,
            application: &application,
            client: self.client(),
            started: self.started,
            command: &command,
            sqlstate: entry.sqlstate,
        };
        let message = match self.is("log_error_verbosity", "verbose") {
            true => format!("{}: {}", entry.sqlstate, entry.message),
            false => entry.message.clone(),
        };
        let parts = [
            (entry.severity, Some(message.as_str())),
            ("DETAIL", entry.detail.as_deref()),
            ("HINT", entry.hint.as_deref()),
            ("QUERY", entry.internal_query.as_deref()),
            ("CONTEXT", entry.context.as_deref()),
            ("STATEMENT", entry.statement.as_deref()),
        ];
        let lines = parts.into_iter().filter_map(|(label, text)| {
            let text = format::indented(text?);
            Some(format!("{}{label}:  {text}", values.expand(&prefix, self.lines.fetch_add(1, Relaxed) + 1)))
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Logs the progress of a lock wait, with the processes that still block it.
    pub(super) fn lock_wait(&self, message: &str, blockers: &[i32]) {
        let mut entry = self.entry_about(message.to_owned(), self.running_query().as_deref());
        if self.has_postgres_format() {
            let pids = blockers.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
            let noun = if blockers.len() == 1 { "Process" } else { "Processes" };
            entry.detail = (!blockers.is_empty()).then(|| format!("{noun} holding the lock: {pids}."));
            self.write(entry);
        } else if self.admits("LOG") {
            let query = entry.statement.as_deref().map(first_chars);
            tracing::info!(blocked_by = ?blockers, query, "{message}");
        }
    }
}

/// Returns as much of a statement as the engine's own lines about slow statements have.
fn first_chars(query: &str) -> String {
    query.chars().take(QUERY_CHARS_MAX).collect()
}

impl ServerLog for SessionLog {
    fn notice(&self, severity: &str, notice: &SqlError, routine: Option<&str>) {
        if !self.admits(severity) {
            return;
        }
        let query = self.running_query();
        let (entry, _) = self.entry_of(severity, notice, query.as_deref().map(|query| (query, true)));
        match routine.filter(|_| !self.has_postgres_format()) {
            Some(routine) => {
                tracing::info!(severity, ?routine, text = ?entry.message, "a routine raised a message")
            }
            None => self.write(entry),
        }
    }

    fn plan(&self, duration_ms: &str, query: &str, plan: &str) {
        // The plan of a routine's statement may show the arguments of the client's statement.
        let is_secret = may_hold_password(query, true)
            || self.running_query().is_some_and(|outer| may_hold_password(&outer, true));
        let query = LoggedStatement::masked_if(is_secret, query, true).text;
        let plan = if is_secret { without_strings(plan) } else { plan.to_owned() };
        if self.has_postgres_format() {
            self.write(Entry::log(format!("duration: {duration_ms} ms  plan:\nQuery Text: {query}\n{plan}")));
        } else if self.admits("LOG") {
            let statement = statement::current_id().map(tracing::field::display);
            let query = first_chars(&query);
            tracing::info!(statement, %duration_ms, query, plan, "plan of a slow statement");
        }
    }
}
