//! Takes over the prepared transactions that an earlier writer left.
//!
//! Their ids are registered as in progress before anything reads a row or reclaims undo. Their locks follow when their database is
//! opened, because a lock's key depends on the engine.

use std::sync::Arc;

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_resources::sync::LocalArc;

use super::record::Record;
use super::{Listed, PreparedInfo, PreparedState, PreparedTransaction, PreparedTransactions};
use crate::txn::active::ActiveTxn;
use crate::txn::commit_table::CommitTable;
use crate::txn::lock::{AcquiredLock, Block};
use crate::txn::{Isolation, LockKey, LockOwner, Outcome, Transaction, TransactionSystem};

/// A prepared transaction of an earlier writer, whose database is not open yet.
pub(super) struct Unclaimed {
    record: Record,
    parts: u32,
    owner: LockOwner,
    top: Arc<ActiveTxn>,
}

impl PreparedTransactions {
    /// Reads the durable list, and removes from it what has committed or was never complete.
    pub(in crate::txn) async fn load(
        pool: &BufferPool,
        commits: &CommitTable,
        new_owner: impl Fn() -> LockOwner,
    ) -> Result<PreparedTransactions, StorageError> {
        let all = PreparedTransactions::default();
        let (records, root) = all.list.read(pool).await?;
        for (id, parts) in records {
            let has_committed =
                matches!(pool.run(|| commits.stored_outcome(pool, id)).await?, Outcome::Committed(_));
            if has_committed || !parts.contains_key(&0) {
                for part in parts.into_keys() {
                    all.list.remove(pool, id, part).await?;
                }
                continue;
            }
            let (count, bytes) = (parts.len() as u32, parts.into_values().flatten().collect::<Vec<u8>>());
            let what = "the record of a prepared transaction cannot be decoded";
            let record =
                Record::decode(id, &bytes).map_err(|_| StorageError::Corrupt { page: root, what })?;
            let owner = new_owner();
            let top = commits.register(pool, id, owner).await?;
            record.subs.iter().for_each(|sub| commits.active.adopt(&top, *sub));
            all.listed.lock().insert(record.info.gid.clone(), Listed::Prepared(record.info.clone()));
            all.unclaimed.lock().push(Unclaimed { record, parts: count, owner, top });
        }
        Ok(all)
    }
}

impl TransactionSystem {
    /// Returns the saved state of each prepared transaction that [`TransactionSystem::recover_prepared`] has not returned yet.
    #[must_use]
    pub fn unclaimed_prepared_states(&self) -> Vec<(PreparedInfo, PreparedState)> {
        let unclaimed = self.prepared.unclaimed.lock();
        unclaimed.iter().map(|one| (one.record.info.clone(), one.record.state.clone())).collect()
    }

    /// Returns the prepared transactions that an earlier writer left in this database, with their locks. Call it once, before the
    /// database has sessions.
    #[must_use]
    pub fn recover_prepared(self: &Arc<Self>) -> Vec<PreparedTransaction> {
        let database = self.database_oid();
        let own: Vec<Unclaimed> = self
            .prepared
            .unclaimed
            .lock()
            .extract_if(.., |one| one.record.info.database == database)
            .collect();
        own.into_iter().map(|one| self.claim(one)).collect()
    }

    fn claim(self: &Arc<Self>, Unclaimed { record, parts, owner, top }: Unclaimed) -> PreparedTransaction {
        let mut txn = Transaction::new(LocalArc::of(self), owner, Isolation::ReadCommitted);
        for (key, modes) in record.locks {
            let key = match key {
                LockKey::Table(_, oid) => LockKey::table(self.number, oid),
                LockKey::Row(_, oid, row) | LockKey::Turn(_, oid, row) => LockKey::row(self.number, oid, row),
                LockKey::Advisory(_, is_pair, number) => LockKey::Advisory(self.number, is_pair, number),
            };
            self.locks.restore(owner, key, modes);
            match key {
                LockKey::Table(..) => txn.locks.push_table(key, modes),
                _ => txn.locks.push(AcquiredLock { key, before: 0 }),
            }
        }
        for (block, locks) in record.blocks {
            let block = Block { database: self.number, ..block };
            self.locks.shard_of_block(block).lock().restore_block(owner, block, &locks);
            *txn.locks.push_block(block) = locks;
        }
        record.moves.iter().for_each(|(by, table, row)| self.moves.add(*by, *table, *row));
        let ids = std::iter::once(top.id).chain(record.subs.iter().copied());
        txn.tracked =
            record.reads.map(|reads| self.serializable.recover(self.pool().store().vdl(), ids, &reads));
        txn.active = Some(top);
        txn.own_ids.begin(record.info.id);
        record.subs.iter().for_each(|sub| txn.own_ids.push(*sub));
        PreparedTransaction::new(txn, record.info, record.state, parts)
    }
}
