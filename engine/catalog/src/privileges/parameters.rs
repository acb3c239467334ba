//! Stores the privileges on settings, which `pg_parameter_acl` shows.
//!
//! They are one row of `pg_db_role_setting`, which all databases share, under an OID that no database has. Its items are `name=acl`, with
//! the name in lower case. The bootstrap superuser owns every setting.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use super::role::RoleSettingsKey;
use crate::{Acl, AclItem, BOOTSTRAP_SUPERUSER_OID, Catalog, CatalogSnapshot, PrivilegeSet};

/// The key has the OID of `pg_parameter_acl`.
pub(crate) const KEY: RoleSettingsKey = (6243, 0);

impl Acl {
    /// Returns the ACL of a setting on which nothing has been granted.
    #[must_use]
    pub fn default_for_parameter(owner: u32) -> Acl {
        let privileges = PrivilegeSet::PARAMETER_PRIVILEGES;
        Acl(vec![AclItem { grantee: owner, grantor: owner, privileges, grant_options: PrivilegeSet::NONE }])
    }
}

impl CatalogSnapshot {
    /// Returns the settings on which privileges have been granted, with their ACLs.
    pub fn parameter_acls(&self) -> impl Iterator<Item = (&str, Acl)> {
        let entries = self.role_settings(KEY).iter().filter_map(|item| item.split_once('='));
        entries.filter_map(|(name, acl)| Some((name, Acl::from_stored(acl)?)))
    }

    #[must_use]
    pub fn parameter_acl(&self, setting: &str) -> Acl {
        let found = self.parameter_acls().find(|(name, _)| name.eq_ignore_ascii_case(setting));
        found.map_or_else(|| Acl::default_for_parameter(BOOTSTRAP_SUPERUSER_OID), |(_, acl)| acl)
    }

    /// Whether a role has a privilege on a setting.
    #[must_use]
    pub fn has_parameter_privilege(&self, role: u32, setting: &str, privilege: PrivilegeSet) -> bool {
        if self.is_superuser(role) {
            return true;
        }
        // A session that reads the past must not regain a privilege that has been revoked since.
        if let Some((then, now)) = self.pinned_and_latest() {
            return [then, now].iter().all(|view| view.has_parameter_privilege(role, setting, privilege));
        }
        let inherits = |role: u32, of: u32| self.inherits_privileges(role, of);
        self.parameter_acl(setting).privileges_of(role, &inherits).contains(privilege)
    }
}

impl Catalog {
    /// Replaces the ACL of a setting by what `change` makes of it. It runs once concurrent changes are excluded.
    pub async fn change_parameter_acl(
        &self,
        txn: &mut Transaction,
        setting: &str,
        change: impl FnOnce(&CatalogSnapshot, Acl) -> SqlResult<Acl>,
    ) -> SqlResult<()> {
        self.lock_system_settings(txn).await?;
        let (view, setting) = (self.view(Some(txn)), setting.to_ascii_lowercase());
        let before = view.parameter_acl(&setting);
        let after = change(&view, before.clone())?;
        if after == before {
            return Ok(());
        }
        self.require_later_versions_format("have privileges on settings").await?;
        let mut entries: Vec<(&str, Acl)> = view.parameter_acls().collect();
        match entries.iter_mut().find(|(name, _)| *name == setting) {
            Some((_, acl)) => *acl = after,
            None => entries.push((&setting, after)),
        }
        entries.retain(|(_, acl)| *acl != Acl::default_for_parameter(BOOTSTRAP_SUPERUSER_OID));
        let items = entries.iter().map(|(name, acl)| format!("{name}={}", acl.to_stored())).collect();
        self.set_role_settings(txn, KEY, items).await
    }
}
