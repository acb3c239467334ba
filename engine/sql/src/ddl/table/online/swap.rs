//! The end of an online rewrite: catches up with the writers, locks the tables, and swaps them for their copies.
//!
//! Other sessions queue behind a request for ACCESS EXCLUSIVE. The rewrite therefore first outwaits the transactions that use the
//! tables, without a request. Each part of the attempt that follows has a time limit, after which the rewrite unlocks and starts over.

use std::time::{Duration, Instant};

use sextant_tables::table::paced;
use sextant_tables::txn::{LockWait, TableLock, TxnError};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Rewrite, refusal};
use crate::ddl::Ddl;

/// The copies have caught up when a round takes no longer than this.
const SHORT_ROUND: Duration = Duration::from_millis(50);
/// After this many rounds that were not clearly shorter than the one before, slowing the writers does not help any more.
const STALLS_MAX: usize = 4;
/// The first attempt's limit for getting the locks, which doubles with each further attempt.
const LOCK_WAIT_MIN: Duration = Duration::from_millis(50);
const LOCK_WAIT_MAX: Duration = Duration::from_millis(400);
/// The time for copying the last changes under the locks, in addition to what the lock wait has left over.
const LAST_ROUND: Duration = Duration::from_millis(200);
/// The pause after a failed attempt, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 4;
/// The time by which a wait outlasts `deadlock_timeout`, before the copies catch up again.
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
    /// Replaces the tables with their filled copies. The session's `lock_timeout` limits the sum of the waits.
    pub(super) async fn swap(&mut self, ddl: &mut Ddl<'_>) -> SqlResult<()> {
        let lock_timeout = ddl.txn.lock_timeout();
        // An INSERT locks the table before its sequence, and a client that calls `nextval` first does the reverse.
        let (tables, sequences) = (&self.tables[..], &self.sequences[..]);
        let mut orders = [[tables, sequences].concat(), [sequences, tables].concat()];
        let (mut patience, mut lock_wait) = (lock_timeout.unwrap_or(Duration::MAX), LOCK_WAIT_MIN);
        let mut may_lock = false;
        loop {
            self.converge(ddl).await?;
            let began = Instant::now();
            let result = match may_lock {
                true => Box::pin(self.attempt(ddl, &orders[0], lock_wait)).await,
                false => self.wait_for_users(ddl, &orders[0], patience).await,
            };
            ddl.txn.use_session_lock_timeout();
            let (has_succeeded, took) = (result?, began.elapsed());
            if has_succeeded && may_lock {
                return Ok(());
            }
            patience = patience.saturating_sub(took);
            if !has_succeeded && patience.is_zero() {
                return Err(SqlError::from(TxnError::LockTimeout).detail(
                    "The online rewrite could not lock the table to swap it. The table is unchanged.",
                ));
            }
            if may_lock {
                orders.reverse();
                lock_wait = LOCK_WAIT_MAX.min(lock_wait * 2);
                tokio::time::sleep(took * PAUSE_FACTOR).await;
            }
            may_lock = has_succeeded;
        }
    }

    /// Copies changed rows until few are left. Writers are slowed down if the rounds do not get shorter by themselves.
    async fn converge(&mut self, ddl: &mut Ddl<'_>) -> SqlResult<()> {
        self.report.enter_phase("catching up");
        let (mut previous, mut stalls) = (Duration::MAX, 0);
        while stalls < STALLS_MAX {
            let began = Instant::now();
            self.throttle.set(self.is_outrun);
            paced(Box::pin(self.round(ddl, None))).await?;
            let took = began.elapsed();
            if took <= SHORT_ROUND {
                break;
            }
            stalls += usize::from(took > previous / 4 * 3);
            self.is_outrun |= stalls > 0;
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

    /// Waits a while for the snapshots that the copies cannot serve, or else for the present users of the tables. Returns true
    /// if none of them is left.
    async fn wait_for_users(
        &mut self,
        ddl: &mut Ddl<'_>,
        relations: &[u32],
        patience: Duration,
    ) -> SqlResult<bool> {
        let limit = patience.min(ddl.txn.deadlock_timeout() + WAIT_MARGIN);
        ddl.txn.set_lock_timeout(Some(limit));
        let awaited = self.copies.iter().filter_map(|copy| copy.mirror.awaited_commit()).max();
        if let Some(commit) = awaited {
            self.report.enter_phase("waiting for old snapshots");
            unless_timed_out(ddl.txn.wait_for_older_snapshots(commit).await)?;
            // The snapshots of replicas can only be polled.
            tokio::time::sleep(SHORT_ROUND).await;
            return Ok(false);
        }
        self.report.enter_phase("waiting for lockers");
        let have_ended =
            unless_timed_out(ddl.txn.wait_for_lockers(relations, TableLock::AccessExclusive).await)?;
        if have_ended {
            self.retry_undecided();
        }
        Ok(have_ended)
    }

    /// Tries to swap the tables. If that takes too long, it unlocks them and returns false.
    async fn attempt(
        &mut self,
        ddl: &mut Ddl<'_>,
        relations: &[u32],
        lock_wait: Duration,
    ) -> SqlResult<bool> {
        self.report.enter_phase("swapping relation files");
        let (mark, deadline) = (ddl.txn.lock_mark(), Instant::now() + lock_wait + LAST_ROUND);
        let is_swapped = Self::lock(ddl, relations, lock_wait).await?
            && self.complete_copies(ddl, deadline).await?
            && self.install(ddl).await?;
        if !is_swapped {
            ddl.txn.release_locks_since(mark);
            ddl.txn.end_statement();
        }
        Ok(is_swapped)
    }

    async fn lock(ddl: &mut Ddl<'_>, relations: &[u32], limit: Duration) -> SqlResult<bool> {
        let began = Instant::now();
        for oid in relations {
            ddl.txn.set_lock_timeout(Some(limit.saturating_sub(began.elapsed())));
            match ddl.txn.lock_table(*oid, TableLock::AccessExclusive, LockWait::Block).await {
                Err(TxnError::LockTimeout | TxnError::Deadlock) => return Ok(false),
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
        Ok(self.copies.iter().all(|copy| copy.mirror.awaited_commit().is_none()))
    }

    /// Changes the catalog. Returns false if that needs a lock which another transaction holds.
    async fn install(&self, ddl: &mut Ddl<'_>) -> SqlResult<bool> {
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
