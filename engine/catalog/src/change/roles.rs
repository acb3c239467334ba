//! Catalog changes for roles, role memberships and per-role settings.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::model::Change;
use crate::privileges::role::{Membership, RoleChange, RoleInfo, RoleSettingsKey};
use crate::{ObjectAddress, system_tables};

impl Catalog {
    fn change_roles(&self, txn: &mut Transaction, change: RoleChange) {
        self.change(txn, Change::Role(change));
        txn.begin_statement();
    }

    /// Creates a role, assigns its OID and returns the role.
    pub async fn create_role(&self, txn: &mut Transaction, new: RoleInfo) -> SqlResult<Arc<RoleInfo>> {
        self.add_role(txn, RoleInfo { oid: self.allocate_oid(), ..new }).await
    }

    pub(super) async fn add_role(&self, txn: &mut Transaction, role: RoleInfo) -> SqlResult<Arc<RoleInfo>> {
        let role = Arc::new(role);
        self.add(txn, vec![role.to_catalog_row()]).await?;
        self.change_roles(txn, RoleChange::Put(role.clone()));
        Ok(role)
    }

    /// Replaces the definition of a role with `changed`.
    pub async fn alter_role(&self, txn: &mut Transaction, changed: RoleInfo) -> SqlResult<()> {
        self.replace(txn, 0, &[Datum::Oid(changed.oid)], changed.to_catalog_row()).await?;
        self.change_roles(txn, RoleChange::Put(Arc::new(changed)));
        Ok(())
    }

    /// Drops a role with its memberships, settings and comment.
    pub async fn drop_role(&self, txn: &mut Transaction, role: u32) -> SqlResult<()> {
        let view = self.view(Some(txn));
        for one in view.memberships().filter(|one| one.role == role || one.member == role) {
            self.revoke_membership(txn, one.role, one.member).await?;
        }
        for (place, _) in view.all_role_settings().filter(|((_, of), _)| *of == role) {
            self.set_role_settings(txn, place, Vec::new()).await?;
        }
        self.drop_comments_and_privileges(txn, ObjectAddress::Role(role)).await?;
        self.delete(txn, &system_tables::PG_AUTHID, 0, &[Datum::Oid(role)]).await?;
        self.change_roles(txn, RoleChange::Remove(role));
        Ok(())
    }

    /// Grants a role membership, or changes the options of an existing one.
    pub async fn grant_membership(&self, txn: &mut Transaction, one: Membership) -> SqlResult<()> {
        if one.inherit.is_some() || !one.may_set {
            self.require_two_phase_format("have the options INHERIT and SET of a role membership").await?;
        }
        let key = [Datum::Oid(one.role), Datum::Oid(one.member)];
        self.delete(txn, &system_tables::PG_AUTH_MEMBERS, 0, &key).await?;
        self.add(txn, vec![one.to_catalog_row()]).await?;
        self.change_roles(txn, RoleChange::Grant(one));
        Ok(())
    }

    /// Revokes the membership of `member` in `role`.
    pub async fn revoke_membership(&self, txn: &mut Transaction, role: u32, member: u32) -> SqlResult<()> {
        let key = [Datum::Oid(role), Datum::Oid(member)];
        self.delete(txn, &system_tables::PG_AUTH_MEMBERS, 0, &key).await?;
        self.change_roles(txn, RoleChange::Revoke(role, member));
        Ok(())
    }

    /// Stores the session defaults for a database and role, as `name=value` strings. An empty list removes them.
    pub async fn set_role_settings(
        &self,
        txn: &mut Transaction,
        place: RoleSettingsKey,
        settings: Vec<String>,
    ) -> SqlResult<()> {
        let (database, role) = place;
        let key = [Datum::Oid(database), Datum::Oid(role)];
        self.delete(txn, &system_tables::PG_DB_ROLE_SETTING, 0, &key).await?;
        if !settings.is_empty() {
            let row = system_tables::PG_DB_ROLE_SETTING.build_row(&[
                ("setdatabase", Datum::Oid(database)),
                ("setrole", Datum::Oid(role)),
                ("setconfig", Datum::text(serde_json::json!(settings).to_string())),
            ]);
            self.add(txn, vec![(&system_tables::PG_DB_ROLE_SETTING, row)]).await?;
        }
        self.change_roles(txn, RoleChange::Settings(place, settings));
        Ok(())
    }
}
