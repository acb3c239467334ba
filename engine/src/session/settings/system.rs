//! The settings that apply to all sessions: which ones ALTER SYSTEM accepts, and how a session takes them on.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_sql::{SettingSource, StoredSetting};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::table::{Context, Setting};
use super::{CANT_CHANGE_PARAMETER, Key, Settings, State, Value, key, unrecognized, value};

/// The settings of the whole server that the engine implements.
const IMPLEMENTED: [&str; 5] =
    ["cron.timezone", "log_checkpoints", "log_line_prefix", "log_timezone", "sextant.log_format"];

/// Settings of the whole server, with the value that describes what the engine always does.
const FIXED: [(&str, &str); 7] = [
    ("autovacuum", "on"),
    ("fsync", "on"),
    ("hot_standby", "on"),
    ("log_destination", "stderr"),
    ("log_hostname", "off"),
    ("logging_collector", "off"),
    ("wal_level", "logical"),
];

/// The settings of `pg_stat_statements`, which is not configurable, with the values that describe it.
const STATEMENT_STATISTICS: [(&str, Option<&str>); 5] = [
    ("pg_stat_statements.max", None),
    ("pg_stat_statements.save", Some("off")),
    ("pg_stat_statements.track", Some("all")),
    ("pg_stat_statements.track_planning", Some("off")),
    ("pg_stat_statements.track_utility", Some("off")),
];

/// Validated values for all sessions, each with its source.
#[derive(Debug, Default)]
pub(super) struct SystemValues(BTreeMap<Key, (Value, SettingSource)>);

impl SystemValues {
    /// Combines the engine's configuration with the entries of ALTER SYSTEM, which override it. Leaves out
    /// invalid entries, such as those that a later release has stored.
    pub(super) fn new(configured: &[(String, String)], stored: &[(String, String)]) -> SystemValues {
        let configured = configured.iter().map(|entry| (entry, SettingSource::Configuration));
        let stored = stored.iter().zip((1..).map(SettingSource::System));
        let mut values = BTreeMap::new();
        for ((name, value), source) in configured.chain(stored) {
            match validate(name, value) {
                Ok((key, value)) => _ = values.insert(key, (value, source)),
                Err(error) => tracing::warn!(setting = name, %error, "ignoring an invalid system setting"),
            }
        }
        SystemValues(values)
    }

    pub(super) fn get(&self, key: &Key) -> Option<&str> {
        self.0.get(key).map(|(value, _)| &**value)
    }
}

/// Returns the row of `pg_file_settings` for an entry.
pub(super) fn describe_stored((name, value): (String, String)) -> StoredSetting {
    let error = validate(&name, &value).err().map(|error| error.message.clone());
    StoredSetting { name, value, error }
}

/// Checks a default for all sessions that an engine's configuration gives.
///
/// # Errors
/// 0A000, with the alternative as the hint, if PostgreSQL accepts the value but it would have no effect in Sextant. Other codes
/// mean that the name or the value is invalid.
pub fn check_session_default(name: &str, value: &str) -> SqlResult<()> {
    validate(name, value).map(drop).map_err(|error| match &error.hint {
        Some(hint) if error.sqlstate == sqlstate::FEATURE_NOT_SUPPORTED => {
            let message = format!("parameter \"{name}\" has no effect in Sextant with the value \"{value}\"");
            SqlError::new(error.sqlstate, message).hint(hint.clone())
        }
        _ => error,
    })
}

/// Checks a value that an engine's configuration makes SHOW report for a setting of the server, and returns its canonical form.
pub(crate) fn canonical_reported(name: &str, value: &str) -> Result<String, String> {
    let setting = key(name).ok().and_then(|key| key.setting()).filter(|it| it.context == Context::Postmaster);
    let setting =
        setting.ok_or(format!("\"{name}\" is not a setting that PostgreSQL reads only at its start"))?;
    value::canonical(setting, name, value, &setting.default).map_err(|error| error.message.clone())
}

fn statistics_setting(name: &str) -> Option<(&'static str, Option<&'static str>)> {
    STATEMENT_STATISTICS.into_iter().find(|(own, _)| own.eq_ignore_ascii_case(name))
}

/// Returns the key and the canonical value of an entry of ALTER SYSTEM.
fn validate(name: &str, value: &str) -> SqlResult<(Key, Value)> {
    let key = key(name)?;
    if let Some((_, fixed)) = statistics_setting(name) {
        let is_off = value::boolean(value) == Some(false);
        if !fixed.is_some_and(|fixed| fixed.eq_ignore_ascii_case(if is_off { "off" } else { value })) {
            let hint = "Leave it out. pg_stat_statements always counts queries and changes of rows, \
                        also those inside routines, until the engine restarts.";
            return Err(without_effect(name, hint.to_owned()));
        }
    }
    let Some(setting) = key.setting() else { return Ok((key, Cow::Owned(value.to_owned()))) };
    check_storable(setting)?;
    let value = value::canonical(setting, name, value, &setting.default)?;
    check_effective(setting, &value)?;
    Ok((key, Cow::Owned(value)))
}

/// Refuses the settings that are read-only, or that describe one session or transaction.
fn check_storable(setting: &Setting) -> SqlResult<()> {
    let is_of_one_session = !setting.reset_by_all
        || matches!(
            setting.name,
            "sextant.acknowledged" | "sextant.read_after" | "sextant.router" | "sextant.volume"
        );
    if is_of_one_session
        || setting.context == Context::Internal
        || matches!(setting.name, "config_file" | "data_directory")
    {
        let message = format!("parameter \"{}\" cannot be changed", setting.name);
        return Err(SqlError::new(CANT_CHANGE_PARAMETER, message));
    }
    Ok(())
}

/// Refuses a value that would be shown, but would not change what the engine does.
fn check_effective(setting: &Setting, value: &str) -> SqlResult<()> {
    let name = setting.name;
    let hint = match setting.context {
        Context::Postmaster | Context::Sighup => {
            if IMPLEMENTED.contains(&name) || FIXED.contains(&(name, value)) {
                return Ok(());
            }
            alternative(name)
        }
        _ if value::is_ignored(name, value) => "Leave it at its default.".to_owned(),
        _ => return Ok(()),
    };
    Err(without_effect(name, hint))
}

fn without_effect(name: &str, hint: String) -> SqlError {
    let message = format!("ALTER SYSTEM cannot set parameter \"{name}\" to this value");
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
        .detail("The value would have no effect in Sextant. Nothing was stored.")
        .hint(hint)
}

/// Says what to do instead of changing a setting of PostgreSQL's server.
fn alternative(name: &str) -> String {
    let starts_with = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
    let key = match name {
        "max_connections" => "connections_max",
        "shared_buffers" => "cache_bytes",
        "listen_addresses" | "port" => "listen",
        "authentication_timeout" => "authentication_timeout_s",
        "max_slot_wal_keep_size" => "slot_bytes_max",
        "ssl" => "ssl_cert_file",
        "hba_file" | "ident_file" | "ssl_ca_file" | "ssl_cert_file" | "ssl_crl_file" | "ssl_key_file" => name,
        "superuser_reserved_connections" => name,
        "shared_preload_libraries" => return "Extensions are built in. Use CREATE EXTENSION.".to_owned(),
        _ if starts_with(&["autovacuum", "log_autovacuum"]) => {
            return "Old row versions are always reclaimed in the background. To stop automatic ANALYZE of a \
                    table, set its option autovacuum_enabled."
                .to_owned();
        }
        _ if starts_with(&["log_", "logging_", "syslog_"]) => {
            return "The engine logs to standard error. Choose the format with sextant.log_format, and let \
                    the service manager store and rotate the log."
                .to_owned();
        }
        _ if starts_with(&["archive_", "recovery_", "restore_"]) => {
            return "Storage nodes archive the log. See docs/operations/backup.md.".to_owned();
        }
        _ => {
            return "Leave it out. docs/reference/configuration.md lists the engine's own configuration."
                .to_owned();
        }
    };
    format!("Set {key} in the configuration of each engine, and restart it.")
}

/// The kind of session that takes on new values.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Receiver {
    New,
    Open,
    /// An open connection of a router's pool. The router takes the settings that are reported to clients for
    /// part of each client's state, so they must not change while it restores that state.
    Pooled,
}

impl Receiver {
    fn takes(self, setting: &Setting) -> bool {
        let is_fixed_at_start = matches!(setting.context, Context::Backend | Context::SuperuserBackend)
            || setting.name == "client_encoding";
        match self {
            Receiver::New => true,
            Receiver::Open => !is_fixed_at_start,
            Receiver::Pooled => !is_fixed_at_start && !setting.reported,
        }
    }
}

impl Settings {
    /// Checks the arguments of ALTER SYSTEM, and returns the setting's canonical name. A `value` of `None`
    /// means RESET.
    pub(in crate::session) fn check_system(&self, name: &str, value: Option<&str>) -> SqlResult<String> {
        let key = key(name)?;
        match key.setting() {
            Some(setting) => check_storable(setting)?,
            None if statistics_setting(name).is_some() => {}
            // As in PostgreSQL 15, the session must know a custom setting.
            None if !self.values.contains_key(&key) => return Err(unrecognized(name)),
            None => {}
        }
        if let Some(value) = value {
            validate(name, value)?;
            if value.contains('\n') {
                let message = "parameter value for ALTER SYSTEM must not contain a newline";
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        }
        Ok(key.setting().map_or_else(|| name.to_ascii_lowercase(), |setting| setting.name.to_owned()))
    }

    /// Makes the volume's version the default of a new session.
    pub(in crate::session) fn set_volume_version(&mut self, version: sextant_values::PostgresVersion) {
        if std::mem::replace(&mut self.volume_version, version) != version
            && let Ok(key) = key(super::VERSION)
        {
            self.replace_initial_value(&key, version.to_string().into(), SettingSource::Default);
        }
    }

    pub(super) fn apply_system_values(&mut self, system: Arc<SystemValues>) {
        self.take_on(system, Receiver::New);
    }

    /// Applies the values of a reload, if one has happened since the last call.
    pub(in crate::session) fn apply_reload(&mut self, is_pooled: bool) {
        if let Some(system) = self.reloaded.take() {
            self.take_on(system, if is_pooled { Receiver::Pooled } else { Receiver::Open });
        }
    }

    fn take_on(&mut self, system: Arc<SystemValues>, receiver: Receiver) {
        let before = std::mem::replace(&mut self.system, Arc::clone(&system));
        for key in before.0.keys().chain(system.0.keys()).collect::<BTreeSet<_>>() {
            let is_overridden = self.sources.get(key).is_some_and(|source| *source >= SettingSource::Global);
            if is_overridden || key.setting().is_some_and(|setting| !receiver.takes(setting)) {
                continue;
            }
            let is_version = key.setting().is_some_and(|setting| setting.name == super::VERSION);
            let default = if is_version {
                self.volume_version.to_string().into()
            } else {
                Cow::Borrowed(key.default())
            };
            let default = (default, SettingSource::Default);
            let (value, source) = system.0.get(key).cloned().unwrap_or(default);
            self.replace_initial_value(key, value, source);
        }
    }

    /// Changes the value that RESET restores, and every present or saved value that does not come from SET.
    fn replace_initial_value(&mut self, key: &Key, value: Value, source: SettingSource) {
        let update = |state: &mut State| {
            if !state.is_set {
                state.value = value.clone();
            }
        };
        for change in self.log.iter_mut().filter(|change| change.key == *key) {
            update(&mut change.before);
            change.saved.iter_mut().flat_map(|saved| saved.states()).for_each(update);
        }
        self.saved.get_mut(key).into_iter().flat_map(|saved| saved.states()).for_each(update);
        if self.set_in_session.contains(key) {
            // `put` does not store a built-in default, but a router must now learn that value.
            self.values.entry(key.clone()).or_insert(Cow::Borrowed(key.default()));
        } else {
            self.put(key, value.clone());
        }
        self.at_start.insert(key.clone(), value);
        self.sources.insert(key.clone(), source);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reload(settings: &mut Settings, stored: &[(&str, &str)]) {
        let stored: Vec<_> =
            stored.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        settings.reloaded = Some(Arc::new(SystemValues::new(&[], &stored)));
        settings.apply_reload(false);
    }

    fn work_mem(settings: &Settings) -> (&str, &str) {
        (settings.get("work_mem"), settings.source("work_mem").name())
    }

    #[test]
    fn a_reload_reaches_the_values_that_a_rollback_restores() {
        let mut settings = Settings::default();
        settings.set("work_mem", Some("1MB"), false).unwrap();
        reload(&mut settings, &[("work_mem", "8192"), ("nonsense", "1")]);
        assert_eq!(work_mem(&settings), ("1MB", "session"));
        let mut other = settings.clone();
        other.rollback_to(0);
        settings.end_transaction(false);
        assert_eq!([work_mem(&settings), work_mem(&other)], [("8MB", "configuration file"); 2]);
        reload(&mut settings, &[]);
        assert_eq!(work_mem(&settings), ("4MB", "default"));
    }

    #[test]
    fn a_set_to_the_default_outlasts_a_reload_until_reset() {
        let mut settings = Settings::default();
        settings.set("work_mem", Some("4MB"), false).unwrap();
        settings.end_transaction(true);
        reload(&mut settings, &[("work_mem", "8MB")]);
        assert_eq!(work_mem(&settings), ("4MB", "session"));
        settings.reset_all();
        reload(&mut settings, &[("work_mem", "9MB")]);
        settings.end_transaction(true);
        assert_eq!(work_mem(&settings), ("9MB", "configuration file"));
    }
}
