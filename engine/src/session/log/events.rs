//! Logs errors, and the start and the end of sessions.

use std::net::SocketAddr;
use std::sync::Arc;

use sextant_values::{SqlError, now_micros, sqlstate};

use super::format::host;
use super::{Entry, LoggedStatement, SessionLog};
use crate::session::settings::{SettingsLoader, SharedSettings};
use crate::session::{Failure, Session};
use crate::wire::frontend::FrontendMessage;
use crate::wire::{Frame, frontend};

/// What the client was asking for when an error occurred.
#[derive(Clone, Copy)]
pub(in crate::session) enum Attempt<'a> {
    /// A query string, which may not have been parsed.
    Text(&'a str),
    /// A message of the extended protocol.
    Message(&'a Frame),
    /// The statement that `pg_stat_activity` shows as active, if there is one.
    Running,
    Unknown,
}

/// A client that gets no session.
pub(crate) struct Refusal<'a> {
    pub(crate) user: &'a str,
    pub(crate) database: &'a str,
    pub(crate) client: SocketAddr,
    /// Whether the engine's own log already has a line about it.
    pub(crate) is_audited: bool,
}

/// Logs the error with which a client is refused.
pub(crate) fn log_refusal(loader: &SettingsLoader, refusal: &Refusal<'_>, failure: &Failure) {
    let (Failure::Sql(error) | Failure::Fatal(error)) = failure else { return };
    let settings = Arc::<SharedSettings>::default();
    loader.attach(&settings);
    let log = SessionLog::new(settings, 0, refusal.user, refusal.database);
    let _ = log.connection.set((Arc::default(), Some(refusal.client)));
    if !refusal.is_audited || log.has_postgres_format() {
        log.write(log.entry_of("FATAL", error, None).0);
    }
}

impl SessionLog {
    /// Returns the client's address in the words of `log_connections`.
    fn host_and_port(&self) -> String {
        let client = self.connection.get().and_then(|(_, address)| *address);
        let port = client.map(|client| format!(" port={}", client.port())).unwrap_or_default();
        format!("host={}{port}", host(client))
    }
}

impl Session {
    /// Tells the log the address of the session's client. Call this after [`Session::set_activity`].
    pub(crate) fn set_client_address(&self, client: Option<SocketAddr>) {
        let _ = self.log.connection.set((Arc::clone(&self.activity), client));
    }

    /// Logs the start of the session, if `log_connections` is on.
    pub(crate) fn log_start(&mut self) {
        self.refresh();
        let log = &self.log;
        if !log.is("log_connections", "on") {
            return;
        }
        let application = match self.settings.lock().get("application_name") {
            "" => String::new(),
            name => format!(" application_name={name}"),
        };
        let (user, database) = (&log.user, &log.database);
        log.write(Entry::log(format!("connection received: {}", log.host_and_port())));
        log.write(Entry::log(format!("connection authorized: user={user} database={database}{application}")));
    }

    /// Logs the error that ends the session, if any, and the end itself if `log_disconnections` is on.
    pub(crate) fn log_end(&mut self, failure: Option<&Failure>) {
        if let Some(Failure::Sql(error) | Failure::Fatal(error)) = failure {
            self.log_error("FATAL", error, Attempt::Running);
        }
        let log = &self.log;
        if log.is("log_disconnections", "on") {
            let ms = (now_micros() - log.started).max(0) / 1000;
            let time =
                format!("{}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000);
            let (user, database, client) = (&log.user, &log.database, log.host_and_port());
            let message =
                format!("disconnection: session time: {time} user={user} database={database} {client}");
            log.write(Entry::log(message));
        }
    }

    /// Logs a command of the replication protocol, if `log_replication_commands` is on.
    pub(in crate::session) fn log_replication_command(&self, text: &str) {
        if self.log.is("log_replication_commands", "on") {
            let text = LoggedStatement::new(text, true).text;
            self.log.write(Entry::log(format!("received replication command: {text}")));
        }
    }

    /// Logs an error with the statement that caused it.
    pub(in crate::session) fn log_error(&mut self, severity: &str, error: &SqlError, attempt: Attempt<'_>) {
        if let Some(log) = &mut self.statement_log {
            log.has_failed = true;
        }
        if !self.log.admits(severity) {
            return;
        }
        let running = self.activity.running_query();
        let message = match attempt {
            Attempt::Message(frame) => frontend::decode(frame.tag, &frame.body).ok(),
            _ => None,
        };
        let prepared = |name: &str| {
            let parsed = self.statements.get(name).ok()?.parsed.as_ref()?;
            Some((&**parsed.shown_source(), true))
        };
        let statement = match (attempt, &message) {
            // Only text that has been parsed is shown as running.
            (Attempt::Text(text), _) => Some((text, running.as_deref() == Some(text))),
            (_, Some(FrontendMessage::Parse { sql, .. })) => Some((*sql, running.as_deref() == Some(*sql))),
            (_, Some(FrontendMessage::Bind(bind))) => prepared(bind.statement),
            (_, Some(FrontendMessage::Execute { .. }))
                if error.sqlstate == sqlstate::IN_FAILED_TRANSACTION =>
            {
                None
            }
            (Attempt::Running, _) | (_, Some(FrontendMessage::Execute { .. })) => {
                running.as_deref().map(|query| (query, true))
            }
            _ => None,
        };
        let (mut entry, logged) = self.log.entry_of(severity, error, statement);
        if let Some(FrontendMessage::Execute { portal, .. }) = message
            && let Some(line) = self.parameters_of_failed(portal, &logged)
        {
            entry.context =
                Some(entry.context.take().map_or(line.clone(), |known| format!("{known}\n{line}")));
        }
        self.log.write(entry);
    }
}
