//! Describes deadlocks and long lock waits in PostgreSQL's words. Nothing here runs before a wait's deadlock check.

use std::collections::HashMap;
use std::time::Duration;

use sextant_values::{Datum, FormatContext, SqlType, to_text};

use super::lock::Awaited;
use super::lock_status::awaited_mode;
use super::{LockObject, LockOwner, LockTarget, TransactionSystem, TxnError};

/// The server's part in the reports on one session's waits.
pub trait LockWaitReporter: Send + Sync {
    /// Returns the process ID of each session.
    fn process_ids(&self) -> HashMap<LockOwner, i32>;

    /// Whether `log_lock_waits` is on.
    fn logs_waits(&self) -> bool;

    /// Logs a wait, with the processes that still block it.
    fn log(&self, message: &str, blockers: &[i32]);
}

pub(super) struct WaitReports<'a> {
    pub(super) system: &'a TransactionSystem,
    pub(super) reporter: &'a dyn LockWaitReporter,
}

impl WaitReports<'_> {
    /// Logs the progress of a wait, if the session asks for that.
    pub(super) fn log(&self, session: LockOwner, progress: &str, awaited: &Awaited, waited: Duration) {
        if !self.reporter.logs_waits() {
            return;
        }
        let pids = self.reporter.process_ids();
        let blockers: Vec<i32> =
            self.system.blocking_owners(session).into_iter().map(|one| pid_of(&pids, one)).collect();
        let (pid, lock, ms) = (pid_of(&pids, session), self.describe(awaited), waited.as_secs_f64() * 1000.0);
        self.reporter.log(&format!("process {pid} {progress} {lock} after {ms:.3} ms"), &blockers);
    }

    /// Returns the error for a cycle in which each session waits for the next.
    pub(super) fn deadlock(&self, cycle: &[(LockOwner, Awaited)]) -> TxnError {
        let (pids, mut lines) = (self.reporter.process_ids(), Vec::new());
        for ((session, awaited), (next, _)) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let (pid, lock, blocker) =
                (pid_of(&pids, *session), self.describe(awaited), pid_of(&pids, *next));
            lines.push(format!("Process {pid} waits for {lock}; blocked by process {blocker}."));
        }
        TxnError::DeadlockCycle(lines.join("\n").into())
    }

    fn describe(&self, awaited: &Awaited) -> String {
        let object = match self.system.awaited_object(awaited) {
            LockObject::InDatabase(database, LockTarget::Table(oid)) => {
                format!("relation {oid} of database {database}")
            }
            LockObject::InDatabase(database, LockTarget::Row(oid, row)) => {
                let ctid = to_text(&Datum::Int8(row as i64), SqlType::TID, &FormatContext::default());
                format!("tuple {ctid} of relation {oid} of database {database}")
            }
            LockObject::InDatabase(database, LockTarget::Advisory(is_pair, key)) => {
                format!("advisory lock [{database},{},{},{}]", key >> 32, key as u32, 1 + u8::from(is_pair))
            }
            LockObject::Transaction(id) => format!("transaction {}", id.0 as u32),
            LockObject::Session(owner) => format!("virtual transaction {}/0", owner.0),
        };
        format!("{} on {object}", awaited_mode(awaited))
    }
}

/// Returns 0 for a prepared transaction or background work, as `pg_blocking_pids` does.
fn pid_of(pids: &HashMap<LockOwner, i32>, session: LockOwner) -> i32 {
    pids.get(&session).copied().unwrap_or(0)
}
