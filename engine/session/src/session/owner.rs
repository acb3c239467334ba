//! Runs code as the owner of an object instead of the session's role.
//!
//! SECURITY DEFINER routines and foreign key actions only switch the role. Maintenance, such as REFRESH MATERIALIZED VIEW, runs an
//! owner's code in the session of a possibly more privileged role. It is therefore also restricted: it cannot leave anything in the
//! session that would later run with that role's privileges.

use std::ops::Deref;

use sextant_catalog::{CatalogSnapshot, ObjectAddress};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::changed_settings::SettingsSavepoint;
use crate::SessionContext;

impl SessionContext {
    /// Switches this context to the owner of an object. Its code cannot change the role again.
    ///
    /// # Errors
    /// 42501 in a past version of the database, unless the current role has the owner's privileges. Past code would decide from
    /// past rows what its caller may see.
    pub fn become_owner_of(&mut self, view: &CatalogSnapshot, object: ObjectAddress) -> SqlResult<()> {
        if view.is_past() && !view.has_ownership(self.role(), object) {
            let message = "cannot run a SECURITY DEFINER routine of another role with sextant.as_of";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.switch_role(view, view.effective_owner(object));
        self.update_session_info(|session| session.lends_rights = true);
        Ok(())
    }

    /// Continues an open cursor's query as the role of `fetcher`. As in PostgreSQL, the query's functions then run as that role,
    /// even if a SECURITY DEFINER routine opened the cursor.
    pub fn continue_as(&mut self, fetcher: &SessionContext) {
        let identity = |ctx: &SessionContext| {
            (ctx.session.role, ctx.session.session_role, ctx.session.lends_rights, ctx.is_restricted)
        };
        if identity(self) != identity(fetcher) {
            *self = SessionContext {
                catalog_snapshot: self.catalog_snapshot.take(),
                catalog_at_snapshot: self.catalog_at_snapshot.take(),
                may_end_transaction: false,
                ..fetcher.clone()
            };
        }
    }

    /// Begins a restricted operation that runs as the owner of a relation.
    ///
    /// # Errors
    /// The same as for [`SessionContext::become_owner_of`].
    pub fn restricted_to_owner_of(
        &self,
        view: &std::sync::Arc<CatalogSnapshot>,
        relation: u32,
    ) -> SqlResult<RestrictedOperation<'_>> {
        let mut owner = self.with_catalog(view.clone());
        (owner.is_restricted, owner.may_end_transaction) = (true, false);
        owner.become_owner_of(view, ObjectAddress::Relation(relation, 0))?;
        Ok(RestrictedOperation { caller: self, owner, savepoint: SettingsSavepoint::new(self) })
    }

    /// Like [`SessionContext::restricted_to_owner_of`], for a maintenance command. From version 17 on, its search path has no schema in
    /// which another role could put a function.
    pub fn for_maintenance_of(
        &self,
        view: &std::sync::Arc<CatalogSnapshot>,
        relation: u32,
    ) -> SqlResult<RestrictedOperation<'_>> {
        let mut operation = self.restricted_to_owner_of(view, relation)?;
        if view.follows(sextant_values::PostgresVersion::V17) {
            super::changed_settings::set_path_for(&mut operation.owner, "pg_catalog, pg_temp", "");
        }
        Ok(operation)
    }

    /// Fails with 55000 if the setting `restrict_nonsystem_relation_kind` forbids access to foreign tables.
    pub fn check_foreign_tables_allowed(&self) -> SqlResult<()> {
        let kinds = self.setting("restrict_nonsystem_relation_kind").unwrap_or_default();
        if !kinds.to_ascii_lowercase().contains("foreign-table") {
            return Ok(());
        }
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "access to non-system foreign table is restricted"))
    }

    /// Fails with 42501 in a restricted operation. `action` completes the message "cannot ...".
    pub fn refuse_if_restricted(&self, action: &str) -> SqlResult<()> {
        if !self.is_restricted {
            return Ok(());
        }
        let message = format!("cannot {action} within security-restricted operation");
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
    }
}

/// The context of a restricted operation. Dropping it undoes the settings that the operation changed.
pub struct RestrictedOperation<'a> {
    caller: &'a SessionContext,
    owner: SessionContext,
    savepoint: SettingsSavepoint,
}

impl Deref for RestrictedOperation<'_> {
    type Target = SessionContext;

    fn deref(&self) -> &SessionContext {
        &self.owner
    }
}

impl Drop for RestrictedOperation<'_> {
    fn drop(&mut self) {
        self.savepoint.rollback(self.caller);
    }
}
