//! Connects a session's lock waits to its settings, to the list of sessions and to the log.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_sql::{Database, Sessions};
use sextant_tables::txn::{LockOwner, LockTimeouts, LockWaitReporter, SessionLocks};

use super::settings::SharedSettings;
use super::{Session, SessionLog};

/// Creates a session's identity in the lock table of `db`.
pub(super) fn new_session_locks(db: &Database, settings: &Arc<SharedSettings>) -> Arc<SessionLocks> {
    // A wait reads the settings when it begins, because a routine may change them in the middle of a statement.
    let (locks, current) = (db.txns.new_session_locks(), settings.clone());
    locks.read_timeouts_with(move || {
        let current = current.lock();
        LockTimeouts {
            lock: current.timeout("lock_timeout"),
            deadlock: current.timeout("deadlock_timeout").unwrap_or_default(),
        }
    });
    locks
}

struct Reporter {
    sessions: Arc<dyn Sessions>,
    settings: Arc<SharedSettings>,
    log: Arc<SessionLog>,
}

impl LockWaitReporter for Reporter {
    fn process_ids(&self) -> HashMap<LockOwner, i32> {
        self.sessions.lock_owners().into_iter().collect()
    }

    fn logs_waits(&self) -> bool {
        self.settings.lock().get("log_lock_waits") == "on"
    }

    fn log(&self, message: &str, blockers: &[i32]) {
        self.log.lock_wait(message, blockers);
    }
}

impl Session {
    /// Starts to describe deadlocks and long waits with the process IDs of `sessions`.
    pub(super) fn report_lock_waits(&mut self, sessions: Arc<dyn Sessions>) {
        let (settings, log) = (self.settings.clone(), self.log.clone());
        self.wait_reporter = Some(Arc::new(Reporter { sessions, settings, log }));
        self.publish_lock_owner();
    }

    /// Links the session's present identity in the lock table to its process ID.
    pub(super) fn publish_lock_owner(&self) {
        let Some(locks) = self.context.advisory_locks() else { return };
        self.activity.set_lock_owner(locks.owner());
        if let Some(reporter) = &self.wait_reporter {
            locks.report_waits_to(reporter.clone());
        }
    }
}
