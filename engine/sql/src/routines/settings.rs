//! Tracks changes of settings while a routine runs.

use std::sync::Arc;

use sextant_session::SessionSettings;
use sextant_session::session::changed_settings::{apply_setting_changes, tracked_settings};
use sextant_values::SqlResult;

use super::runner::Runner;

impl Runner<'_> {
    /// Applies any settings that have changed since the last call. Call this before each statement.
    pub(super) fn follow_settings(&mut self) -> SqlResult<()> {
        if self.ctx.applied_setting_changes != self.ctx.changed_settings().change_count() {
            apply_setting_changes(&mut self.ctx, &self.db.catalog.view(Some(self.txn)))?;
        }
        let session = self.ctx.session_info_arc();
        if !Arc::ptr_eq(session, &self.call.session)
            && std::mem::replace(&mut self.call.session, session.clone()) != *session
        {
            self.call.forget_plans();
        }
        Ok(())
    }

    /// Reverts transaction-local settings at the end of a transaction.
    pub(super) fn end_settings(&self, committed: bool) {
        self.change_settings(|settings| settings.end_transaction(committed));
    }

    /// Executes RESET ALL.
    pub(super) fn reset_all(&self) -> SqlResult<()> {
        let reset = |settings: &dyn SessionSettings| {
            settings.reset_all()?;
            // The routine may have a search path of its own, which the session's settings do not show.
            self.ctx.changed_settings().record_change("search_path", &settings.show("search_path")?);
            Ok(())
        };
        self.change_settings(reset).unwrap_or(Ok(()))
    }

    /// Applies `change` to the session's settings, if there are any, and logs the new values for the running routines.
    fn change_settings<T>(&self, change: impl FnOnce(&dyn SessionSettings) -> T) -> Option<T> {
        let settings = self.ctx.settings()?;
        let values =
            || tracked_settings().map(|name| settings.show(name).unwrap_or_default()).collect::<Vec<_>>();
        let before = values();
        let result = change(settings);
        for ((name, before), now) in tracked_settings().zip(before).zip(values()) {
            if now != before {
                self.ctx.changed_settings().record_change(name, &now);
            }
        }
        Some(result)
    }
}
