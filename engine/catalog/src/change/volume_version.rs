//! Stores the version of PostgreSQL whose behaviour the volume follows.
//!
//! It is a row of `pg_db_role_setting`, which all databases share, under an OID that no database has. A volume without the row has
//! version 15. The row's first item is the number. A second item marks a version that nobody has asked for.

use sextant_tables::txn::Transaction;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use super::Catalog;
use crate::privileges::role::{LATER_PREDEFINED, RoleSettingsKey};
use crate::{CatalogSnapshot, FIRST_USER_OID};

/// The key has the OID of `pg_control_system`.
pub(crate) const KEY: RoleSettingsKey = (3441, 0);
const BY_DEFAULT: &str = "default";

impl CatalogSnapshot {
    /// Returns the version of PostgreSQL whose behaviour the volume follows.
    #[must_use]
    pub fn postgres_version(&self) -> PostgresVersion {
        self.role_settings(KEY).first().and_then(|number| number.parse().ok()).unwrap_or_default()
    }

    /// Whether the volume follows `version` or a later one.
    #[must_use]
    pub fn follows(&self, version: PostgresVersion) -> bool {
        self.postgres_version() >= version
    }

    /// Whether a version has been stored.
    #[must_use]
    pub fn has_postgres_version(&self) -> bool {
        !self.role_settings(KEY).is_empty()
    }
}

impl Catalog {
    /// Raises the volume's version. Only a default can be lowered, and only before the first object is created.
    pub async fn set_postgres_version(
        &self,
        txn: &mut Transaction,
        version: PostgresVersion,
    ) -> SqlResult<()> {
        self.lock_system_settings(txn).await?;
        let view = self.view(Some(txn));
        let is_undecided = view.role_settings(KEY).iter().any(|item| item == BY_DEFAULT)
            && self.shared.oids.next() <= FIRST_USER_OID;
        let present = view.postgres_version();
        if version < present && !is_undecided {
            let message = format!("cannot lower the volume's PostgreSQL version from {present} to {version}");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message).detail("Nothing was changed.").hint(
                format!("To show clients version {version}, use ALTER ROLE ALL SET sextant.postgres_version = {version}."),
            ));
        }
        self.store_postgres_version(txn, version, false).await
    }

    /// Gives a new volume a version that its owner has not asked for.
    pub async fn set_default_postgres_version(
        &self,
        txn: &mut Transaction,
        version: PostgresVersion,
    ) -> SqlResult<()> {
        self.store_postgres_version(txn, version, true).await
    }

    async fn store_postgres_version(
        &self,
        txn: &mut Transaction,
        version: PostgresVersion,
        is_default: bool,
    ) -> SqlResult<()> {
        if version > PostgresVersion::V15 {
            self.require_later_versions_format("have a PostgreSQL version after 15").await?;
        }
        for (oid, name, since) in LATER_PREDEFINED {
            match (self.view(Some(txn)).role(oid).is_some(), version >= since) {
                (false, true) => self.add_role(txn, crate::RoleInfo::new(oid, name)).await.map(drop)?,
                (true, false) => self.drop_role(txn, oid).await?,
                _ => {}
            }
        }
        let items = std::iter::once(version.to_string()).chain(is_default.then(|| BY_DEFAULT.to_owned()));
        self.set_role_settings(txn, KEY, items.collect()).await
    }
}
