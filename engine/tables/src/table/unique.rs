//! Finds conflicting rows for a unique key.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Resume};
use sextant_redo::Lsn;

use super::index::split_entry;
use super::values::FetchedValues;
use super::{Index, RowId, Table};
use crate::txn::version::Header;
use crate::txn::{Outcome, OwnTxIds, Snapshot, Transaction, TxId, TxnError, VersionWalk};

/// A conflict with another row that has the same unique key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Conflict {
    /// The other row is live, so the key is a duplicate.
    Live(RowId),
    /// The conflict depends on whether this in-progress transaction commits.
    Undecided(TxId),
}

/// The result of checking one row's versions, newest first, for a conflicting key.
#[derive(Default)]
struct Verdict {
    /// The in-progress transaction that wrote the row's newest versions.
    writer: Option<TxId>,
    decided: bool,
    conflict: Option<Option<TxId>>,
    /// The commit that decided the verdict, if any.
    commit: Lsn,
}

impl Verdict {
    /// Examines the next older version that is not rolled back.
    fn see(&mut self, txid: TxId, outcome: Outcome, has_key: bool, own: &OwnTxIds) {
        if self.decided {
            return;
        }
        match (outcome, self.writer) {
            (Outcome::Committed(commit), writer) => {
                self.commit = commit;
                self.decided = true;
                self.conflict = has_key.then_some(writer);
            }
            (_, _) if own.contains(txid) => {
                self.decided = true;
                self.conflict = has_key.then_some(None);
            }
            // Another transaction's newest uncommitted version has the key, so it conflicts if that transaction commits.
            (_, None) if has_key => {
                self.decided = true;
                self.conflict = Some(Some(txid));
            }
            // The newest uncommitted version lacks the key, but an older version may conflict if the
            // transaction rolls back.
            (_, None) => self.writer = Some(txid),
            // A version from an earlier subtransaction becomes current again after a rollback to a savepoint.
            (_, Some(head)) if has_key && txid != head => {
                self.decided = true;
                self.conflict = Some(Some(head));
            }
            // Ignore a version that the same subtransaction has overwritten: no rollback can make it current
            // again.
            (_, Some(_)) => {}
        }
    }
}

/// Whether a serializable transaction has changed a row since the snapshot of `txn`.
async fn has_serializable_change(
    txn: &mut Transaction,
    table: &Table,
    row: RowId,
    value: &[u8],
) -> Result<bool, TxnError> {
    let seen = txn.snapshot_lsn();
    let mut writers = Vec::new();
    let visit = |header: &Header, outcome, _: &[u8]| {
        let Outcome::Committed(lsn) = outcome else { return Ok(true) };
        writers.extend((lsn > seen).then_some(header.txid));
        Ok(lsn > seen)
    };
    table.system.each_version(&table.tree, row.0, value, visit).await?;
    Ok(txn.ssi().is_some_and(|ssi| ssi.tracks_any(&writers)))
}

impl Index {
    /// Returns the first conflict that `row` would cause by having `key`. A serializable transaction also fails if its snapshot
    /// still sees the key in another row, because taking the key would order it after the serializable transaction that freed it.
    pub(super) async fn unique_conflict(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<Option<Conflict>, TxnError> {
        txn.pinned();
        let mut from = Some(Bound::Included(key.to_vec()));
        // A deferrable index may have many rows with the key, and the first leaf usually decides.
        while let Some(start) = from {
            let others;
            (others, from) = self.rows_with_key(table, key, row, &start).await?;
            if let Some(conflict) = self.first_conflict(txn, table, key, others).await? {
                return Ok(Some(conflict));
            }
        }
        Ok(None)
    }

    /// Returns the first of these rows that has the key or may get it.
    async fn first_conflict(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        others: Vec<RowId>,
    ) -> Result<Option<Conflict>, TxnError> {
        for other in others {
            let Some(value) = table.stored(other).await? else {
                continue;
            };
            let own = txn.own_ids();
            let (mut verdict, mut fetched) = (Verdict::default(), FetchedValues::default());
            let visit = |header: &Header, outcome, bytes: &[u8]| {
                let has_key = !header.deleted
                    && self
                        .key(table, other, header, bytes, &mut fetched)?
                        .is_some_and(|had| had.bytes == key);
                verdict.see(header.txid, outcome, has_key, own);
                Ok(!verdict.decided)
            };
            table.system.each_version(&table.tree, other.0, &value, visit).await?;
            match verdict.conflict {
                None if txn.is_tracked()
                    && self.sees_key(&txn.snapshot(), table, other, &value, key).await?
                    && has_serializable_change(txn, table, other, &value).await? =>
                {
                    return Err(TxnError::Serialization);
                }
                None => {}
                Some(None) => {
                    txn.record_read_dependency(verdict.commit);
                    return Ok(Some(Conflict::Live(other)));
                }
                Some(Some(by)) => return Ok(Some(Conflict::Undecided(by))),
            }
        }
        Ok(None)
    }

    /// Whether a row has the key in a snapshot, including all of its transaction's own changes.
    pub(super) async fn sees_key(
        &self,
        snapshot: &Snapshot,
        table: &Table,
        row: RowId,
        value: &[u8],
        key: &[u8],
    ) -> Result<bool, TxnError> {
        let mut snapshot = snapshot.clone();
        snapshot.command = u32::MAX;
        let (mut walk, mut fetched) =
            (VersionWalk::new(&table.tree, row.0, value)?, FetchedValues::default());
        let step = || match table.system.visible(&snapshot, &mut walk)?.visible {
            Some(header) => self.key(table, row, &header, &walk.bytes, &mut fetched),
            None => Ok(None),
        };
        Ok(table.system.pool().run(step).await?.is_some_and(|had| had.bytes == key))
    }

    /// Returns the rows other than `row` that have an entry with exactly this key in one leaf, and where more of them may follow.
    async fn rows_with_key(
        &self,
        table: &Table,
        key: &[u8],
        row: RowId,
        from: &Bound<Vec<u8>>,
    ) -> Result<(Vec<RowId>, Option<Bound<Vec<u8>>>), TxnError> {
        let pool = table.system.pool();
        let step = || {
            let mut found = Vec::new();
            let from = from.as_ref().map(Vec::as_slice);
            let resume =
                self.tree.scan_leaf(
                    pool,
                    from,
                    Direction::Forward,
                    &mut |entry, _| match split_entry(entry) {
                        Some((k, other)) if k == key => {
                            if other != row {
                                found.push(other);
                            }
                            ControlFlow::Continue(())
                        }
                        _ if entry.starts_with(key) => ControlFlow::Continue(()),
                        _ => ControlFlow::Break(()),
                    },
                )?;
            Ok(match resume {
                Resume::Continue(next) => (found, Some(next)),
                Resume::Done | Resume::Stopped => (found, None),
            })
        };
        Ok(pool.run(step).await?)
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::Lsn;

    use super::*;

    fn own() -> OwnTxIds {
        let mut own = OwnTxIds::default();
        own.begin(TxId(1));
        own
    }

    const DONE: Outcome = Outcome::Committed(Lsn(5));
    const RUNS: Outcome = Outcome::InProgress;

    fn judge(versions: &[(u64, Outcome, bool)]) -> Option<Option<TxId>> {
        let mut verdict = Verdict::default();
        for (txid, outcome, has_key) in versions {
            verdict.see(TxId(*txid), *outcome, *has_key, &own());
        }
        verdict.conflict
    }

    #[test]
    fn the_newest_decided_version_counts() {
        assert_eq!(judge(&[(7, DONE, true)]), Some(None));
        assert_eq!(judge(&[(7, DONE, false), (6, DONE, true)]), None);
        assert_eq!(judge(&[(1, RUNS, false), (6, DONE, true)]), None, "deleted by ourselves");
        assert_eq!(judge(&[(1, RUNS, true)]), Some(None));
    }

    #[test]
    fn unfinished_work_is_waited_for_whichever_way_it_may_turn() {
        let other = Some(Some(TxId(7)));
        assert_eq!(judge(&[(7, RUNS, true)]), other);
        assert_eq!(judge(&[(7, RUNS, false), (6, DONE, true)]), other);
        assert_eq!(judge(&[(7, RUNS, false), (7, RUNS, true), (6, DONE, false)]), None);
        assert_eq!(judge(&[(7, RUNS, false)]), None);
        let savepoint = &[(8, RUNS, false), (7, RUNS, true), (6, DONE, false)];
        assert_eq!(judge(savepoint), Some(Some(TxId(8))), "if 8 is a subtransaction that is rolled back");
    }
}
