//! Looks up and claims the unique keys of a batch of rows for INSERT ... ON CONFLICT, without waiting for other transactions.

use sextant_pages::btree::{PositionHint, RunEntry, RunFilter};
use sextant_pages::mtr::MiniTxn;

use super::index::entry_key;
use super::long_key::{ROW_ID_BYTES, stored_key};
use super::run::StepSize;
use super::unique::Conflict;
use super::values::FetchedValues;
use super::{Index, RowId, Table, row_key};
use crate::txn::version::Header;
use crate::txn::{KeyRange, Outcome, Transaction, TxnError};
use crate::yielding;

/// Who had a unique key when it was looked up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyState {
    Free,
    Live(RowId),
    /// The answer depends on a transaction that is in progress.
    Undecided,
}

/// The state of a series of lookups in one unique index, which are faster for adjacent keys and rows.
#[derive(Default)]
pub struct KeyProbe {
    entry: PositionHint,
    row: PositionHint,
    bytes: Vec<u8>,
}

impl Index {
    /// Like [`Index::find_live_row`], but does not wait.
    pub async fn probe_key(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        probe: &mut KeyProbe,
    ) -> Result<KeyState, TxnError> {
        let key = &*stored_key(key);
        if let Some(state) = self.probe_cached(txn, table, key, probe) {
            return Ok(state);
        }
        Ok(match Box::pin(self.unique_conflict(txn, table, key, RowId(u64::MAX))).await? {
            None => KeyState::Free,
            Some(Conflict::Live(row)) => KeyState::Live(row),
            Some(Conflict::Undecided(_)) => KeyState::Undecided,
        })
    }

    /// Decides the common cases from cached pages: the key has no entry, or one whose row has it in a committed or own version.
    fn probe_cached(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        probe: &mut KeyProbe,
    ) -> Option<KeyState> {
        let (pool, bytes) = (table.system.pool(), &mut probe.bytes);
        let tail = self.tree.only_tail_near::<ROW_ID_BYTES>(pool, key, &mut probe.entry).ok()??;
        let Some(row) = tail.map(|id| RowId(u64::from_be_bytes(id))) else { return Some(KeyState::Free) };
        let header = table.tree.lookup_near(pool, &row_key(row.0), &mut probe.row, |found| {
            let (header, values) = Header::split(found?)?;
            bytes.clear();
            bytes.extend_from_slice(values);
            Some(header)
        });
        let header = header.ok()?.filter(|header| !header.deleted && !header.large)?;
        match table.system.outcome(header.txid).ok()? {
            Outcome::Committed(lsn) => txn.record_read_dependency(lsn),
            _ if txn.own_ids().contains(header.txid) => {}
            _ => return None,
        }
        let own = self.key(table, row, &header, bytes, &mut FetchedValues::default()).ok()??;
        (own.bytes == key).then_some(KeyState::Live(row))
    }

    /// Like [`Index::insert_speculative`] for rows with consecutive ids from `first`, in their order, until it fails for one. Returns
    /// the number of rows before that one. Ascending keys reach a leaf together.
    pub async fn insert_speculative_in_order(
        &self,
        txn: &mut Transaction,
        table: &Table,
        RowId(first): RowId,
        keys: &[&[u8]],
    ) -> Result<usize, TxnError> {
        let mut done = 0;
        while done < keys.len() {
            let ascending = 1 + keys[done..].windows(2).take_while(|pair| pair[0] < pair[1]).count();
            let mut entries = Vec::with_capacity(ascending);
            for (row, key) in (first + done as u64..).zip(&keys[done..done + ascending]) {
                let key = table.key_to_write(key)?;
                self.before_insertion(txn, table, &key, RowId(row)).await?;
                entries.push(entry_key(&key, RowId(row)));
            }
            let run: Vec<RunEntry<'_>> = entries.iter().map(|entry| (&entry[..], &[][..])).collect();
            let mut rest = &run[..];
            while !rest.is_empty() {
                let count = if rest.len() > 1 { self.put_while_alone(table, rest).await? } else { 0 };
                for (entry, _) in &rest[..count] {
                    txn.record_write(self.oid, || KeyRange::key(entry))?;
                }
                let row = RowId(first + done as u64);
                if count == 0 && !self.insert_speculative(txn, table, keys[done], row).await? {
                    return Ok(done);
                }
                (rest, done) = (&rest[count.max(1)..], done + count.max(1));
            }
        }
        Ok(done)
    }

    /// Inserts the first entries of a run in one step, as far as no other row can have their keys. Returns their number.
    async fn put_while_alone(&self, table: &Table, run: &[RunEntry<'_>]) -> Result<usize, TxnError> {
        yielding::yield_if_due_amortized().await;
        let pool = table.system.pool();
        let log = StepSize::default().prepare(pool, run).await?;
        let _running = table.system.runs.begin();
        let step = |mtr: &mut MiniTxn<'_>| {
            self.tree.insert_sorted(mtr, run, &mut RunFilter::WhileAlone(ROW_ID_BYTES))
        };
        Ok(pool.write_with_reservation(log, step).await?.0)
    }
}
