//! What statements know of the server's log, of the origins of settings, and of the times of sessions.

use std::sync::Arc;

use sextant_values::SqlError;

use crate::SessionContext;

/// The file in which PostgreSQL keeps the settings of ALTER SYSTEM. Views show this name for them.
pub const SYSTEM_SETTINGS_FILE: &str = "postgresql.auto.conf";

/// Where a setting has its value from, in increasing precedence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum SettingSource {
    #[default]
    Default,
    /// The engine's configuration.
    Configuration,
    /// ALTER SYSTEM, with the entry's position in `pg_file_settings`.
    System(i32),
    /// ALTER ROLE ALL.
    Global,
    Database,
    User,
    DatabaseUser,
    /// The startup packet.
    Client,
    /// The engine's own decision.
    Override,
    Session,
}

impl SettingSource {
    /// Returns the `source` column of `pg_settings`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            SettingSource::Default => "default",
            SettingSource::Configuration | SettingSource::System(_) => "configuration file",
            SettingSource::Global => "global",
            SettingSource::Database => "database",
            SettingSource::User => "user",
            SettingSource::DatabaseUser => "database user",
            SettingSource::Client => "client",
            SettingSource::Override => "override",
            SettingSource::Session => "session",
        }
    }
}

/// A setting that ALTER SYSTEM has stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSetting {
    pub name: String,
    pub value: String,
    /// Why this engine cannot apply it.
    pub error: Option<String>,
}

/// The times in a session's row of `pg_stat_activity`, in microseconds since 2000-01-01 UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionTimes {
    pub backend_start: i64,
    pub xact_start: Option<i64>,
    /// The start of the running statement, or of the most recent one.
    pub query_start: Option<i64>,
    pub state_change: i64,
}

/// A session's access to the server log.
pub trait ServerLog: std::fmt::Debug + Send + Sync {
    /// Logs a notice, if `log_min_messages` admits its severity. `routine` names the routine that raised it.
    fn notice(&self, severity: &str, notice: &SqlError, routine: Option<&str>);

    /// Logs the plan of a slow statement.
    fn plan(&self, duration_ms: &str, query: &str, plan: &str);
}

impl SessionContext {
    /// Connects the session to the server log. Only the first call has an effect.
    pub fn set_server_log(&mut self, log: Arc<dyn ServerLog>) {
        let _ = self.own.log.set(log);
    }

    /// Returns the server log, which only the sessions of a server have.
    #[must_use]
    pub fn server_log(&self) -> Option<&dyn ServerLog> {
        self.own.log.get().map(|log| &**log)
    }
}
