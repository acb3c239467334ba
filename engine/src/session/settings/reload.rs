//! Loads the settings of ALTER SYSTEM from the catalog, and passes them to the engine's sessions.
//!
//! A reload only marks each session. The session applies the values itself, before its next statement.

use std::sync::{Arc, Weak};

use sextant_resources::sync::Mutex;
use sextant_sql::catalog::SystemSettings;
use sextant_sql::{Database, StoredSetting};
use sextant_values::{TimeZone, now_micros};

use super::SharedSettings;
use super::system::{SystemValues, describe_stored};

/// An engine's values for all sessions.
#[derive(Default)]
pub(crate) struct SettingsLoader {
    database: Weak<Database>,
    /// The values from the engine's configuration.
    configured: Vec<(String, String)>,
    loaded: Mutex<Loaded>,
}

#[derive(Default)]
struct Loaded {
    version: u64,
    values: Arc<SystemValues>,
    /// The time of the last reload, in microseconds since 2000-01-01 UTC.
    reloaded_at: Option<i64>,
    sessions: Vec<Weak<SharedSettings>>,
}

impl SettingsLoader {
    /// Loads all that ALTER SYSTEM has stored, as PostgreSQL does at its start.
    pub(crate) fn new(database: &Arc<Database>, configured: Vec<(String, String)>) -> SettingsLoader {
        let SystemSettings { version, entries } = database.catalog.view(None).system_settings();
        let values = Arc::new(SystemValues::new(&configured, &entries));
        let loaded = Mutex::new(Loaded { version, values, ..Loaded::default() });
        SettingsLoader { database: Arc::downgrade(database), configured, loaded }
    }

    fn stored(&self) -> SystemSettings {
        self.database.upgrade().map(|open| open.catalog.view(None).system_settings()).unwrap_or_default()
    }

    /// Returns the rows of `pg_file_settings`.
    pub(crate) fn describe_stored(&self) -> Vec<StoredSetting> {
        self.stored().entries.into_iter().map(describe_stored).collect()
    }

    /// Returns the zone of the schedules of jobs.
    pub(crate) fn cron_time_zone(&self) -> TimeZone {
        let values = Arc::clone(&self.loaded.lock().values);
        let name = super::key("cron.timezone").ok().and_then(|key| values.get(&key));
        name.and_then(|name| TimeZone::parse(name).ok()).unwrap_or_default()
    }

    pub(crate) fn last_reload(&self) -> Option<i64> {
        self.loaded.lock().reloaded_at
    }

    /// Loads all that ALTER SYSTEM has stored.
    pub(crate) fn reload(&self) {
        self.load_if_newer(&self.stored());
        self.loaded.lock().reloaded_at = Some(now_micros());
    }

    /// Repeats the writer's last reload, unless this engine has done so or has loaded later values.
    pub(crate) fn follow_writer(&self) {
        if let Some(database) = self.database.upgrade() {
            self.load_if_newer(&database.catalog.view(None).reloaded_system_settings());
        }
    }

    fn load_if_newer(&self, settings: &SystemSettings) {
        let mut loaded = self.loaded.lock();
        if settings.version <= loaded.version {
            return;
        }
        let values = Arc::new(SystemValues::new(&self.configured, &settings.entries));
        loaded.sessions.iter().filter_map(Weak::upgrade).for_each(|session| session.offer_reload(&values));
        (loaded.version, loaded.values, loaded.reloaded_at) = (settings.version, values, Some(now_micros()));
        let names: Vec<&str> = settings.entries.iter().map(|(name, _)| name.as_str()).collect();
        tracing::info!(settings = ?names, "loaded the settings of ALTER SYSTEM");
    }

    /// Gives a new session the present values, and those of all later reloads.
    pub(in crate::session) fn attach(&self, session: &Arc<SharedSettings>) {
        self.follow_writer();
        let mut loaded = self.loaded.lock();
        if loaded.sessions.len() == loaded.sessions.capacity() {
            loaded.sessions.retain(|known| known.strong_count() > 0);
            // Room for as many again keeps the cost per session constant.
            let open = loaded.sessions.len();
            loaded.sessions.reserve(open);
        }
        loaded.sessions.push(Arc::downgrade(session));
        session.lock().apply_system_values(Arc::clone(&loaded.values));
    }
}
