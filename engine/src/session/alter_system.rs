//! ALTER SYSTEM, which stores the settings of all sessions in the volume. Under `sextant serve`, it stores those of the server in a file.

use std::path::Path;
use std::pin::pin;
use std::sync::Arc;

use sextant_values::{SqlError, sqlstate};

use super::run::Tag;
use super::settings::{SettingsLoader, auto_conf};
use super::utility::not_in_block;
use super::{Failure, Session};
use crate::wire::Wire;

impl Session {
    /// Gives the session the engine's values for all sessions, now and after each reload.
    pub(crate) fn follow_system_settings(&self, loader: &SettingsLoader) {
        loader.attach(&self.settings);
    }

    /// Makes ALTER SYSTEM store the settings of the server in this file.
    pub(crate) fn set_auto_conf_file(&mut self, file: Option<&Path>) {
        self.auto_conf_file = file.map(Arc::from);
    }

    async fn update_auto_conf(&mut self, name: Option<&str>, value: Option<&str>) -> Result<(), SqlError> {
        let Some(file) = self.auto_conf_file.clone() else { return Ok(()) };
        let (path, name, value) =
            (Arc::clone(&file), name.map(str::to_ascii_lowercase), value.map(str::to_owned));
        let updated =
            tokio::task::spawn_blocking(move || auto_conf::update(&path, name.as_deref(), value.as_deref()));
        updated.await.unwrap_or_else(|error| Err(error.into())).map_err(|error| {
            SqlError::new(
                sqlstate::IO_ERROR,
                format!("could not update file \"{}\": {error}", file.display()),
            )
            .detail("No setting was changed.")
        })
    }

    /// Handles a setting that the engine alone would refuse with `refusal`. Init scripts that tune PostgreSQL must not fail.
    async fn alter_server_setting(
        &mut self,
        (name, value): (&str, Option<&str>),
        refusal: SqlError,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        let name = name.to_ascii_lowercase();
        if auto_conf::REFUSED.contains(&name.as_str()) {
            return Err(refusal
                .hint("The router terminates TLS, and cannot check client certificates.")
                .into());
        }
        if auto_conf::SETTINGS.contains(&name.as_str()) {
            self.update_auto_conf(Some(&name), value).await?;
            let message = format!("parameter \"{name}\" changes at the next start of the server");
            self.notify("NOTICE", &SqlError::new("00000", message), wire);
        } else {
            let message =
                format!("parameter \"{name}\" has no effect in Sextant with this value, and was not stored");
            let hint = refusal.hint.clone().unwrap_or_default();
            self.notify("WARNING", &SqlError::new("01000", message).hint(hint), wire);
        }
        Ok("ALTER SYSTEM".into())
    }

    /// Executes ALTER SYSTEM. As in PostgreSQL, it also runs in a read-only session, so that it can undo
    /// `default_transaction_read_only`.
    pub(super) async fn alter_system(
        &mut self,
        name: Option<&str>,
        value: Option<&str>,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        if self.block.is_explicit() {
            return Err(not_in_block("ALTER SYSTEM").into());
        }
        let view = self.catalog_snapshot();
        let role = self.context.role();
        let is_granted =
            |name| view.has_parameter_privilege(role, name, sextant_sql::catalog::PrivilegeSet::ALTER_SYSTEM);
        if !view.is_superuser(role) && !name.is_some_and(is_granted) {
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
        let checked = match name {
            Some(name) if value.is_none() && is_stored(name) => Ok(Some(name.to_owned())),
            Some(name) => self.settings.lock().check_system(name, value).map(Some),
            None => Ok(None),
        };
        let name = match checked {
            Err(error)
                if error.sqlstate == sqlstate::FEATURE_NOT_SUPPORTED && self.auto_conf_file.is_some() =>
            {
                return self.alter_server_setting((name.unwrap_or_default(), value), error, wire).await;
            }
            checked => checked?,
        };
        if let (Some("default_text_search_config"), Some(value)) = (name.as_deref(), value) {
            self.context.qualified_search_configuration(&view, value)?;
        }
        self.update_auto_conf(name.as_deref(), None).await?;
        let work = pin!(self.db.alter_system(&self.context, name.as_deref(), value));
        self.guard.run_to_commit(wire, work).await?;
        Ok("ALTER SYSTEM".into())
    }
}
