//! How a running routine follows and undoes changes of settings.

use std::sync::Arc;

use sextant_query::session::changed_settings::{UndoneSettings, follow, followed};
use sextant_values::SqlResult;

use super::runner::Runner;

impl Runner<'_> {
    /// To be called before each statement.
    pub(super) fn follow_settings(&mut self) -> SqlResult<()> {
        if self.ctx.changes_seen == self.ctx.changed_settings().count() {
            return Ok(());
        }
        follow(&mut self.ctx, &self.db.catalog.view(Some(self.txn)))
    }

    /// The transaction has ended, and with it what was set for it alone.
    pub(super) fn end_settings(&self, committed: bool) {
        let Some(settings) = self.ctx.settings() else { return };
        let values = || followed().map(|name| settings.show(name).unwrap_or_default()).collect::<Vec<_>>();
        let before = values();
        settings.end_transaction(committed);
        for ((name, before), now) in followed().zip(before).zip(values()) {
            if now != before {
                self.ctx.changed_settings().note(name, &now);
            }
        }
    }

    /// A block with EXCEPTION begins; what the one around it has to take back.
    pub(super) fn mark_settings(&mut self) -> Option<Arc<UndoneSettings>> {
        self.ctx.undone_settings.replace(Arc::default())
    }

    /// Its statements have run. What they set is taken back if they failed, else when the block around fails.
    pub(super) fn release_settings(&mut self, around: Option<Arc<UndoneSettings>>, has_failed: bool) {
        let Some(own) = std::mem::replace(&mut self.ctx.undone_settings, around) else { return };
        own.release(&self.ctx, has_failed);
    }
}
