//! Stores the settings of ALTER SYSTEM.
//!
//! They are two rows of `pg_db_role_setting`, under OIDs that no database has, so builds that do not know
//! them apply neither. One row is what ALTER SYSTEM has written. The other is a copy that the writer makes at
//! each reload, and that tells the replicas to reload too. A row's first item counts the changes, and the
//! others are `name=value`.

use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::SqlResult;

use super::Catalog;
use crate::privileges::role::RoleSettingsKey;
use crate::{CatalogSnapshot, system_tables};

/// The keys have the OIDs of `pg_file_settings` and `pg_settings`.
const WRITTEN: RoleSettingsKey = (12_110, 0);
const RELOADED: RoleSettingsKey = (12_104, 0);

/// Whether a row of `pg_db_role_setting` holds something other than the settings of a role or database.
pub(crate) fn is_system_settings_key(key: RoleSettingsKey) -> bool {
    [WRITTEN, RELOADED, super::volume_version::KEY, crate::privileges::parameters::KEY].contains(&key)
}

/// The settings of ALTER SYSTEM at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SystemSettings {
    /// The number of ALTER SYSTEM statements so far.
    pub version: u64,
    /// The names and values, in the order in which they were last set.
    pub entries: Vec<(String, String)>,
}

impl SystemSettings {
    fn from_stored(items: &[String]) -> SystemSettings {
        let entries = items.iter().filter_map(|item| item.split_once('='));
        SystemSettings {
            version: items.first().and_then(|count| count.parse().ok()).unwrap_or(0),
            entries: entries.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        }
    }

    fn to_stored(&self) -> Vec<String> {
        let entries = self.entries.iter().map(|(name, value)| format!("{name}={value}"));
        std::iter::once(self.version.to_string()).chain(entries).collect()
    }
}

impl CatalogSnapshot {
    /// Returns the settings that ALTER SYSTEM has written.
    #[must_use]
    pub fn system_settings(&self) -> SystemSettings {
        SystemSettings::from_stored(self.role_settings(WRITTEN))
    }

    /// Returns the settings as they were at the writer's last reload.
    #[must_use]
    pub fn reloaded_system_settings(&self) -> SystemSettings {
        SystemSettings::from_stored(self.role_settings(RELOADED))
    }
}

impl Catalog {
    /// Excludes other changes of the settings, and returns them.
    pub(crate) async fn lock_system_settings(&self, txn: &mut Transaction) -> SqlResult<SystemSettings> {
        let table = system_tables::PG_DB_ROLE_SETTING.oid;
        txn.lock_table(table, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        txn.begin_statement();
        Ok(self.view(Some(txn)).system_settings())
    }

    /// Sets a setting, or removes it if `value` is `None`. Removes all settings if `name` is `None`.
    pub async fn alter_system(
        &self,
        txn: &mut Transaction,
        name: Option<&str>,
        value: Option<&str>,
    ) -> SqlResult<()> {
        let mut settings = self.lock_system_settings(txn).await?;
        settings.version += 1;
        settings.entries.retain(|(known, _)| name.is_some_and(|name| !known.eq_ignore_ascii_case(name)));
        settings.entries.extend(name.zip(value).map(|(name, value)| (name.to_owned(), value.to_owned())));
        self.set_role_settings(txn, WRITTEN, settings.to_stored()).await
    }

    /// Records a reload of the settings, which every engine of the volume then repeats.
    pub async fn record_settings_reload(&self, txn: &mut Transaction) -> SqlResult<()> {
        let settings = self.lock_system_settings(txn).await?;
        self.set_role_settings(txn, RELOADED, settings.to_stored()).await
    }
}
