//! The end of an online rewrite: catches up with the writers, locks the tables, and swaps them for their copies.
//!
//! Other sessions queue behind a request for ACCESS EXCLUSIVE. The rewrite therefore first outwaits the transactions that use the
//! tables, without a request. Each part of the attempt that follows has a time limit, after which the rewrite unlocks and starts over.

use std::time::{Duration, Instant};

use sextant_tables::table::paced;
use sextant_tables::txn::{LockWait, TableLock, TxnError};
use sextant_values::{SqlResult, sqlstate};

use super::obstacle::{Obstacle, Warnings};
use super::patience::{LOCK_WAIT_MIN, Patience};
use super::{Rewrite, refusal};
use crate::ddl::Ddl;

/// The copies have caught up when a round takes no longer than this.
const SHORT_ROUND: Duration = Duration::from_millis(50);
/// After this many rounds that were not clearly shorter than the one before, slowing the writers does not help any more.
const STALLS_MAX: usize = 4;
/// The time for copying the last changes under the locks, in addition to what the lock wait has left over.
const LAST_ROUND: Duration = Duration::from_millis(200);
/// The pause after a failed attempt, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 4;
/// The time by which a wait without `lock_timeout` outlasts `deadlock_timeout`, before the copies catch up again.
const WAIT_MARGIN: Duration = Duration::from_millis(250);

/// Turns the end of a bounded lock wait into `false`.
fn unless_timed_out(result: Result<(), TxnError>) -> SqlResult<bool> {
    match result {
        Ok(()) => Ok(true),
        Err(TxnError::LockTimeout) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

impl Rewrite<'_> {
    /// Replaces the tables with their filled copies. `name` is that of the statement's table.
    pub(super) async fn swap(&mut self, ddl: &mut Ddl<'_>, name: &str) -> SqlResult<()> {
        // An INSERT locks the table before its sequence, and a client that calls `nextval` first does the reverse.
        let (tables, sequences) = (&self.tables[..], &self.sequences[..]);
        let mut orders = [[tables, sequences].concat(), [sequences, tables].concat()];
        let mut patience = Patience::new(ddl.txn.lock_timeout());
        let (mut may_lock, mut warnings) = (false, Warnings::new(ddl.ctx, name));
        loop {
            self.converge(ddl).await?;
            let began = Instant::now();
            let result = match may_lock {
                true => Box::pin(self.attempt(ddl, &orders[0], patience.lock_wait())).await,
                false => self.wait_for_users(ddl, &orders[0], patience.remaining_wait(), &mut warnings).await,
            };
            ddl.txn.use_session_lock_timeout();
            let Some(obstacle) = result? else {
                if may_lock {
                    return Ok(());
                }
                may_lock = true;
                continue;
            };
            match may_lock {
                true => patience.record_failed_attempt(),
                false => patience.record_failed_wait(began.elapsed()),
            }
            if patience.is_exhausted() {
                return Err(obstacle.timeout(name));
            }
            if std::mem::take(&mut may_lock) {
                orders.reverse();
                self.report.enter_phase("waiting to retry the swap");
                warnings
                    .during(obstacle, Duration::ZERO, tokio::time::sleep(began.elapsed() * PAUSE_FACTOR))
                    .await;
            }
        }
    }

    /// Copies changed rows until few are left. The throttle makes each round at most half as long as the one before.
    async fn converge(&mut self, ddl: &mut Ddl<'_>) -> SqlResult<()> {
        self.report.enter_phase("catching up");
        let (mut previous, mut stalls) = (Duration::MAX, 0);
        while stalls < STALLS_MAX {
            let began = Instant::now();
            self.throttle.set(true);
            paced(Box::pin(self.round(ddl, None))).await?;
            let took = began.elapsed();
            if took <= SHORT_ROUND {
                break;
            }
            stalls += usize::from(took > previous / 4 * 3);
            previous = took;
        }
        self.throttle.set(false);
        ddl.txn.end_statement();
        Ok(())
    }

    async fn round(&mut self, ddl: &mut Ddl<'_>, deadline: Option<Instant>) -> SqlResult<bool> {
        for copy in &mut self.copies {
            if !copy.catch_up(ddl, deadline).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn retry_undecided(&mut self) {
        self.copies.iter_mut().for_each(|copy| copy.mirror.retry_undecided());
    }

    /// Waits a while for the snapshots that the copies cannot serve, or else for the present users of the tables. Returns `None`
    /// if none of them is left.
    async fn wait_for_users(
        &mut self,
        ddl: &mut Ddl<'_>,
        relations: &[u32],
        limit: Option<Duration>,
        warnings: &mut Warnings<'_>,
    ) -> SqlResult<Option<Obstacle>> {
        let limit = limit.unwrap_or(ddl.txn.deadlock_timeout() + WAIT_MARGIN);
        ddl.txn.set_lock_timeout(Some(limit));
        let awaited = self.copies.iter().filter_map(|copy| copy.mirror.awaited_commit()).max();
        if let Some(commit) = awaited {
            self.report.enter_phase("waiting for old snapshots");
            let wait = ddl.txn.wait_for_older_snapshots(commit);
            unless_timed_out(warnings.during(Obstacle::OldSnapshot, Duration::ZERO, wait).await)?;
            // The snapshots of replicas can only be polled.
            warnings.during(Obstacle::OldSnapshot, Duration::ZERO, tokio::time::sleep(SHORT_ROUND)).await;
            return Ok(Some(Obstacle::OldSnapshot));
        }
        self.report.enter_phase("waiting for lockers");
        let grace = ddl.txn.deadlock_timeout();
        let wait = ddl.txn.wait_for_lockers(relations, TableLock::AccessExclusive);
        let have_ended = unless_timed_out(warnings.during(Obstacle::LongTransaction, grace, wait).await)?;
        if have_ended {
            self.retry_undecided();
        }
        Ok((!have_ended).then_some(Obstacle::LongTransaction))
    }

    /// Tries to swap the tables. If that takes too long, it unlocks them and returns the reason.
    async fn attempt(
        &mut self,
        ddl: &mut Ddl<'_>,
        relations: &[u32],
        lock_wait: Duration,
    ) -> SqlResult<Option<Obstacle>> {
        self.report.enter_phase("swapping relation files");
        let (mark, deadline) = (ddl.txn.lock_mark(), Instant::now() + lock_wait + LAST_ROUND);
        let obstacle = if !Self::lock(ddl, relations, lock_wait).await? {
            Obstacle::OverlappingTransactions
        } else if !self.complete_copies(ddl, deadline).await? {
            Obstacle::ManyChanges
        } else if self.copies.iter().any(|copy| copy.mirror.awaited_commit().is_some()) {
            Obstacle::OldSnapshot
        } else if !self.install(ddl, deadline).await? {
            Obstacle::RelatedLock
        } else {
            return Ok(None);
        };
        ddl.txn.release_locks_since(mark);
        ddl.txn.end_statement();
        Ok(Some(obstacle))
    }

    async fn lock(ddl: &mut Ddl<'_>, relations: &[u32], limit: Duration) -> SqlResult<bool> {
        let began = Instant::now();
        for oid in relations {
            ddl.txn.set_lock_timeout(Some(limit.saturating_sub(began.elapsed())));
            match ddl.txn.lock_table(*oid, TableLock::AccessExclusive, LockWait::Block).await {
                Err(TxnError::LockTimeout | TxnError::Deadlock | TxnError::DeadlockCycle(_)) => {
                    return Ok(false);
                }
                locked => locked?,
            }
        }
        ddl.txn.set_lock_timeout(Some(LOCK_WAIT_MIN));
        Ok(true)
    }

    async fn complete_copies(&mut self, ddl: &mut Ddl<'_>, deadline: Instant) -> SqlResult<bool> {
        self.retry_undecided();
        if !self.round(ddl, Some(deadline)).await? {
            return Ok(false);
        }
        if let Some(copy) = self.copies.iter().find(|copy| copy.mirror.has_undecided_rows()) {
            return Err(refusal(copy.definition(), "its own transaction has written to the table"));
        }
        Ok(true)
    }

    /// Changes the catalog. Returns false if that needs a lock which another transaction holds beyond `deadline`.
    async fn install(&self, ddl: &mut Ddl<'_>, deadline: Instant) -> SqlResult<bool> {
        ddl.txn.set_lock_timeout(Some(LOCK_WAIT_MIN.max(deadline.saturating_duration_since(Instant::now()))));
        ddl.txn.begin_statement();
        let (savepoint, notices) = (ddl.txn.set_savepoint(), ddl.notices.len());
        let result = match ddl.install_copies(self).await {
            Err(error)
                if [sqlstate::LOCK_NOT_AVAILABLE, TxnError::Deadlock.sqlstate()]
                    .contains(&error.sqlstate) =>
            {
                ddl.txn.rollback_to_savepoint(savepoint);
                ddl.notices.truncate(notices);
                Ok(false)
            }
            installed => installed.map(|()| true),
        };
        ddl.txn.release_savepoint(savepoint);
        result
    }
}
