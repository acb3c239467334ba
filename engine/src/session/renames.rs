//! Follows the renames of a session's roles and database. The session refers to them by OID, but `"$user"` in the search path
//! and `current_database()` need their present names.

use super::Session;

impl Session {
    /// Applies the present names, if they may have changed. A session that views the past keeps the names that it has.
    pub(super) fn follow_renames(&mut self) {
        let version = Some((self.catalog_version(), self.db.rename_count()));
        if std::mem::replace(&mut self.names_version, version) != version && self.travel.micros.is_none() {
            self.apply_present_names();
        }
    }

    #[cold]
    fn apply_present_names(&mut self) {
        let view = self.catalog_snapshot();
        // A replica of a writer that stores no roles lists none.
        if view.roles().next().is_some() {
            self.settings.lock().note_renamed_roles(|name, role| {
                let is_right = self.context.role_oid_by_name(&view, name).is_ok_and(|named| named == role);
                (!is_right).then(|| self.context.role_display_name(&view, role).into_owned())
            });
        }
        if let Some(name) = self.db.name().filter(|name| **name != *self.context.session().database) {
            self.context.update_session_info(|session| session.database = name.to_string());
        }
    }
}
