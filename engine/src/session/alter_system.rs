//! ALTER SYSTEM, which stores the settings of all sessions in the volume.

use std::pin::pin;

use sextant_values::{SqlError, sqlstate};

use super::run::Tag;
use super::settings::SettingsLoader;
use super::utility::not_in_block;
use super::{Failure, Session};
use crate::wire::Wire;

impl Session {
    /// Gives the session the engine's values for all sessions, now and after each reload.
    pub(crate) fn follow_system_settings(&self, loader: &SettingsLoader) {
        loader.attach(&self.settings);
    }

    /// Executes ALTER SYSTEM. As in PostgreSQL, it also runs in a read-only session, so that it can undo
    /// `default_transaction_read_only`.
    pub(super) async fn alter_system(
        &mut self,
        name: Option<&str>,
        value: Option<&str>,
        wire: &Wire,
    ) -> Result<Tag, Failure> {
        if self.block.is_explicit() {
            return Err(not_in_block("ALTER SYSTEM").into());
        }
        let view = self.catalog_snapshot();
        if !view.is_superuser(self.context.role()) {
            let message = match name {
                Some(name) => format!("permission denied to set parameter \"{name}\""),
                None => "permission denied to perform ALTER SYSTEM RESET ALL".to_owned(),
            };
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message).into());
        }
        if self.db.is_replica() {
            let message = "cannot execute ALTER SYSTEM in a read-only transaction";
            let hint =
                "The settings are stored in the volume. Change them on the writer, without sextant.as_of.";
            return Err(SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message).hint(hint).into());
        }
        // What is stored can always be removed, even if this release does not know it.
        let stored = view.system_settings().entries;
        let is_stored = |name: &str| stored.iter().any(|(known, _)| known.eq_ignore_ascii_case(name));
        let name = match name {
            Some(name) if value.is_none() && is_stored(name) => Some(name.to_owned()),
            Some(name) => Some(self.settings.lock().check_system(name, value)?),
            None => None,
        };
        if let (Some("default_text_search_config"), Some(value)) = (name.as_deref(), value) {
            self.context.qualified_search_configuration(&view, value)?;
        }
        let work = pin!(self.db.alter_system(&self.context, name.as_deref(), value));
        self.guard.run_to_commit(wire, work).await?;
        Ok("ALTER SYSTEM".into())
    }
}
