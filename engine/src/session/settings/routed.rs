//! Reports every changed setting to a router, so that it can recreate the session on another engine.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Key, Saved, Settings, Value, table};

/// The setting values last reported to the router.
#[derive(Debug, Clone, Default)]
pub(in crate::session) struct ReportedSettings {
    values: BTreeMap<Key, Value>,
    generation: Option<u64>,
    /// Whether a transaction had changed settings at the last report. Its commit does not advance the generation.
    had_uncommitted: bool,
}

impl Settings {
    /// Returns to an earlier copy, including what had been reported by then. Later reloads still apply.
    pub(in crate::session) fn return_to(&mut self, earlier: &Settings) {
        let latest = self.reloaded.take().unwrap_or_else(|| Arc::clone(&self.system));
        let reloaded = (!Arc::ptr_eq(&latest, &earlier.system)).then_some(latest);
        *self = Settings { generation: self.generation + 1, reloaded, ..earlier.clone() };
    }

    /// Returns the value that a setting has once the open transaction is rolled back.
    fn committed_value(&self, key: &Key) -> &str {
        self.saved.get(key).map_or_else(|| self.value(key), |saved| &saved.before.value)
    }

    /// Whether a commit of the open transaction leaves other values than a rollback.
    pub(in crate::session) fn commit_changes_values(&self) -> bool {
        let differs =
            |saved: &Saved| saved.committed.as_ref().is_some_and(|new| new.value != saved.before.value);
        self.saved.values().any(differs)
    }

    /// Returns the OIDs of the session user and the current user once the open transaction is rolled back.
    pub(in crate::session) fn committed_roles(&self) -> Option<[u32; 2]> {
        let committed = |name| table::find(name).map(|at| self.committed_value(&Key::Known(at)));
        let user = committed("session_authorization")?;
        let role = committed("role").filter(|role| *role != "none").unwrap_or(user);
        Some([self.roles.get(user)?.role, self.roles.get(role)?.role])
    }
}

impl ReportedSettings {
    /// Calls `report` for each setting whose committed value changed since the last call, because a failover rolls the open
    /// transaction back. The first call reports all non-default settings. Skips per-transaction settings, and those that are
    /// reported to every client until an open transaction changes them.
    pub(in crate::session) fn report(&mut self, settings: &Settings, mut report: impl FnMut(&str, &str)) {
        let had_uncommitted = std::mem::replace(&mut self.had_uncommitted, !settings.saved.is_empty());
        if self.generation.replace(settings.generation) == Some(settings.generation) && !had_uncommitted {
            return;
        }
        for key in settings.values.keys() {
            let name: &str = match (key.setting(), key) {
                (Some(setting), _) if super::is_transaction_mode(setting.name) => continue,
                // Each engine has its own value, which no session can set.
                (Some(setting), _) if matches!(setting.context, table::Context::Postmaster) => continue,
                (Some(setting), _) => setting.name,
                (None, Key::Custom(name)) => name,
                (None, Key::Known(_)) => continue,
            };
            let value = settings.committed_value(key);
            let is_known = match (self.values.get(key), key.setting()) {
                (Some(told), _) => told == value,
                (None, Some(setting)) if setting.reported => value == settings.value(key),
                // The session's role may be unable to set this. The next engine applies its own initial value.
                (None, Some(setting)) if setting.is_superuser_only() => value == settings.value_at_start(key),
                // The next engine has the values of ALTER SYSTEM too.
                (None, Some(_)) => value == settings.system.get(key).unwrap_or(key.default()),
                // An empty custom setting differs from an undefined one.
                (None, None) => settings.system.get(key) == Some(value),
            };
            if !is_known {
                report(name, value);
                self.values.insert(key.clone(), value.to_owned().into());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_is_told_once() {
        let (mut settings, mut told) = (Settings::default(), ReportedSettings::default());
        settings.set_server_setting("max_connections", "77");
        settings.apply_startup_setting("work_mem", "1MB").unwrap();
        let mut news = |settings: &Settings| {
            let mut news = Vec::new();
            told.report(settings, |name, value| news.push(format!("{name}={value}")));
            news.join(" ")
        };
        assert_eq!(news(&settings), "work_mem=1MB");
        settings.set("app.tenant", Some("7"), false).unwrap();
        settings.set("TimeZone", Some("UTC"), false).unwrap();
        settings.set("work_mem", Some("2MB"), false).unwrap();
        assert_eq!(news(&settings), "app.tenant=", "nothing is committed yet");
        settings.end_transaction(true);
        assert_eq!(news(&settings), "work_mem=2MB app.tenant=7");
        assert_eq!(news(&settings), "");
        settings.set("work_mem", None, false).unwrap();
        settings.set("TimeZone", Some("Asia/Tokyo"), true).unwrap();
        assert_eq!(news(&settings), "TimeZone=UTC");
        settings.end_transaction(true);
        assert_eq!(news(&settings), "work_mem=1MB");
        settings.set("transaction_timeout", Some("1s"), false).unwrap();
        settings.end_transaction(true);
        assert_eq!(news(&settings), "transaction_timeout=1s");
    }
}
