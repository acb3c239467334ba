//! The warnings and the error that say why an online rewrite cannot swap.

use std::pin::pin;
use std::time::Duration;

use sextant_session::{Notice, SessionContext};
use sextant_tables::txn::TxnError;
use sextant_values::SqlError;
use tokio::time::{Instant, timeout_at};

const FIRST_WARNING: Duration = Duration::from_secs(2);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// What has prevented a swap.
#[derive(Debug, Clone, Copy)]
pub(super) enum Obstacle {
    OldSnapshot,
    LongTransaction,
    OverlappingTransactions,
    ManyChanges,
    RelatedLock,
}

impl Obstacle {
    fn description(self) -> &'static str {
        match self {
            Obstacle::OldSnapshot => {
                "An old snapshot, possibly on a replica, may see a row version that the copy lacks."
            }
            Obstacle::LongTransaction => "A long transaction, possibly a prepared one, is using the table.",
            Obstacle::OverlappingTransactions => {
                "The transactions that use the table overlap, and last longer than the swap may block new ones."
            }
            Obstacle::ManyChanges => {
                "The last transactions changed more rows than the swap may copy while it blocks the table."
            }
            Obstacle::RelatedLock => {
                "Another transaction has locked an object that the statement must change too."
            }
        }
    }

    fn hint(self) -> &'static str {
        match self {
            Obstacle::OldSnapshot => {
                "End the oldest transactions in pg_stat_activity, on the writer and on its replicas."
            }
            _ => {
                "Find the transactions in pg_locks and end or pause them, or start over with a lock_timeout above their duration. The swap may then block the table for that long."
            }
        }
    }

    fn warning(self, table: &str) -> Notice {
        let notice = Notice::warning(format!(
            "the online rewrite cannot swap table \"{table}\" yet, and keeps trying"
        ));
        Notice { fields: notice.fields.detail(self.description()).hint(self.hint()), ..notice }
    }

    pub(super) fn timeout(self, table: &str) -> SqlError {
        let detail = format!(
            "The online rewrite could not swap table \"{table}\", which is unchanged. {}",
            self.description()
        );
        SqlError::from(TxnError::LockTimeout).detail(detail).hint(self.hint())
    }
}

/// Tells the client and the log at intervals why a rewrite has not swapped yet.
pub(super) struct Warnings<'a> {
    ctx: &'a SessionContext,
    table: &'a str,
    due: Option<Instant>,
}

impl<'a> Warnings<'a> {
    pub(super) fn new(ctx: &'a SessionContext, table: &'a str) -> Warnings<'a> {
        Warnings { ctx, table, due: None }
    }

    /// Runs a wait that `obstacle` has caused, and warns whenever that is due, but not in its first `grace`.
    pub(super) async fn during<T>(
        &mut self,
        obstacle: Obstacle,
        grace: Duration,
        wait: impl Future<Output = T>,
    ) -> T {
        let (mut wait, began) = (pin!(wait), Instant::now());
        loop {
            let due: Instant = *self.due.get_or_insert(began + FIRST_WARNING);
            if let Ok(outcome) = timeout_at(due.max(began + grace), wait.as_mut()).await {
                return outcome;
            }
            tracing::warn!(
                table = self.table,
                ?obstacle,
                "an online rewrite cannot swap its table yet, and keeps trying"
            );
            self.ctx.queue_notice(obstacle.warning(self.table));
            self.due = Some(Instant::now() + WARNING_INTERVAL);
        }
    }
}
