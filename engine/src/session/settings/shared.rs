//! Gives SQL functions access to the session's settings while a statement runs.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, LazyLock};

use sextant_resources::sync::{Mutex, MutexGuard};
use sextant_sql::{Identity, SessionSettings, SettingInfo, SettingSource};
use sextant_values::{SqlError, SqlResult};

use super::{Key, Settings, SystemValues, table};
use crate::session::travel::AS_OF;

/// A session's settings, shared with its statements.
#[derive(Debug, Default)]
pub(in crate::session) struct SharedSettings {
    settings: Mutex<Settings>,
    /// Whether the session logs statements, or has a reload to apply. It changes only under the lock.
    is_watched: AtomicBool,
}

impl SharedSettings {
    /// Locks the settings. The lock must not be held while a statement runs.
    pub(in crate::session) fn lock(&self) -> MutexGuard<'_, Settings> {
        self.settings.lock()
    }

    /// Whether the session's next message must take the path that logs statements.
    #[inline]
    pub(in crate::session) fn is_watched(&self) -> bool {
        self.is_watched.load(Relaxed)
    }

    /// Records whether the session logs statements. The caller holds the lock, and has applied any reload.
    pub(in crate::session) fn set_watched(&self, is_watched: bool) {
        self.is_watched.store(is_watched, Relaxed);
    }

    /// Makes the session apply `values` before its next statement.
    pub(super) fn offer_reload(&self, values: &Arc<SystemValues>) {
        let mut settings = self.lock();
        settings.reloaded = Some(Arc::clone(values));
        settings.generation += 1;
        self.set_watched(true);
    }
}

impl SessionSettings for SharedSettings {
    fn show(&self, name: &str) -> SqlResult<String> {
        self.lock().show(name).map(str::to_owned)
    }

    fn set(&self, name: &str, value: Option<&str>, local: bool) -> SqlResult<String> {
        if name.eq_ignore_ascii_case(AS_OF) {
            // Reject this setting: the session cannot start or end time travel while a statement is running.
            return Err(SqlError::unsupported(format!("set_config of {name}")).hint("Use SET."));
        }
        let mut settings = self.lock();
        // Transaction modes are always local to the transaction.
        settings.set(name, value, local || super::is_transaction_mode(super::canonical_name(name)))?;
        settings.show(name).map(str::to_owned)
    }

    fn check(&self, name: &str, value: Option<&str>) -> SqlResult<String> {
        self.lock().check(name, value)
    }

    fn know_role(&self, name: &str, identity: Identity) {
        self.lock().register_role(name, identity);
    }

    fn known_role(&self, name: &str) -> Option<(u32, String)> {
        let settings = self.lock();
        Some((settings.roles.get(name)?.role, settings.present_name(name).to_owned()))
    }

    fn end_transaction(&self, committed: bool) {
        self.lock().end_transaction(committed);
    }

    fn reset_all(&self) -> SqlResult<()> {
        let mut settings = self.lock();
        let mut reset = settings.clone();
        reset.reset_all();
        if reset.get(AS_OF) != settings.get(AS_OF) {
            return Err(SqlError::unsupported(format!("RESET ALL in a function while {AS_OF} is set"))
                .hint("Run RESET ALL as a separate statement."));
        }
        *settings = reset;
        Ok(())
    }

    fn all(&self) -> Vec<SettingInfo> {
        self.lock().all().collect()
    }

    fn source(&self, name: &str) -> SettingSource {
        self.lock().source(name)
    }

    fn is_superuser_only(&self, name: &str) -> bool {
        table::find(name).is_some_and(|at| table::TABLE[at].is_superuser_only())
    }

    fn has_replica_replication_role(&self) -> bool {
        static KEY: LazyLock<Option<Key>> = LazyLock::new(|| super::key("session_replication_role").ok());
        KEY.iter().any(|key| self.lock().values.get(key).is_some_and(|role| &**role == "replica"))
    }

    fn mark(&self) -> usize {
        self.lock().savepoint_mark()
    }

    fn rollback_to(&self, mark: usize) {
        self.lock().rollback_to(mark);
    }

    fn has_session_change(&self, name: &str, mark: usize) -> bool {
        self.lock().has_session_change(name, mark)
    }
}
