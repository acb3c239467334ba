//! Tracks changes of settings while a routine runs.

use sextant_query::session::changed_settings::{apply_setting_changes, tracked_settings};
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
}
