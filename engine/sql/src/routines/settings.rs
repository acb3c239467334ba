//! Tracks changes of settings while a routine runs, and undoes them on errors.

use std::sync::Arc;

use sextant_query::session::changed_settings::{SettingsUndoLog, apply_setting_changes, tracked_settings};
use sextant_values::SqlResult;

use super::runner::Runner;

impl Runner<'_> {
    /// Applies any settings that have changed since the last call. Call this before each statement.
    pub(super) fn follow_settings(&mut self) -> SqlResult<()> {
        if self.ctx.applied_setting_changes == self.ctx.changed_settings().change_count() {
            return Ok(());
        }
        apply_setting_changes(&mut self.ctx, &self.db.catalog.view(Some(self.txn)))
    }

    /// Reverts transaction-local settings at the end of a transaction.
    pub(super) fn end_settings(&self, committed: bool) {
        let Some(settings) = self.ctx.settings() else { return };
        let values =
            || tracked_settings().map(|name| settings.show(name).unwrap_or_default()).collect::<Vec<_>>();
        let before = values();
        settings.end_transaction(committed);
        for ((name, before), now) in tracked_settings().zip(before).zip(values()) {
            if now != before {
                self.ctx.changed_settings().record_change(name, &now);
            }
        }
    }

    /// Starts recording changed settings for a block with EXCEPTION. Returns the undo record of the enclosing block.
    pub(super) fn mark_settings(&mut self) -> Option<Arc<SettingsUndoLog>> {
        self.ctx.settings_undo_log.replace(Arc::default())
    }

    /// Stops recording changed settings for a block with EXCEPTION. If the block failed, its changes are undone now. Otherwise
    /// they are undone only if the enclosing block fails.
    pub(super) fn release_settings(&mut self, around: Option<Arc<SettingsUndoLog>>, has_failed: bool) {
        let Some(own) = std::mem::replace(&mut self.ctx.settings_undo_log, around) else { return };
        own.end_block(&self.ctx, has_failed);
    }
}
