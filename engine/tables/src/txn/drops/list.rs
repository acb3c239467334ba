//! The pending drop list: a tree in root slot [`RootSlots::PENDING_DROPS`]. Each entry names a tree whose pages may have to be freed,
//! and the condition for freeing them.
//!
//! Key: root page (u64 BE), transaction id (u64 BE), reason (one byte). The value is empty.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{BufferPool, Step, StepInterruption, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};

use crate::txn::commit_table::rooted_tree;
use crate::txn::{Outcome, TxId};

const KEY_LEN: usize = 17;
const CREATED: u8 = 0;
const DROPPED: u8 = 1;

/// The reason why a tree is on the pending drop list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// The transaction created the tree, which is freed unless the transaction commits.
    Created,
    /// The transaction dropped the tree, which is freed if the transaction commits.
    Dropped,
}

/// An entry of the pending drop list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) root: PageId,
    /// The transaction or subtransaction that created or dropped the tree.
    pub(super) by: TxId,
    pub(super) reason: Reason,
}

/// The action to take for an entry of the pending drop list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DropAction {
    /// The tree is unreachable, so free it.
    Free,
    /// Remove the entry and keep the tree, because its creation committed or its drop was rolled back.
    Forget,
    /// The transaction is still in progress.
    Undecided,
    /// The drop has committed, but a snapshot may still read the tree.
    InUse,
}

impl Entry {
    fn key(&self) -> [u8; KEY_LEN] {
        let mut key = [0; KEY_LEN];
        key[..8].copy_from_slice(&self.root.0.to_be_bytes());
        key[8..16].copy_from_slice(&self.by.0.to_be_bytes());
        key[16] = match self.reason {
            Reason::Created => CREATED,
            Reason::Dropped => DROPPED,
        };
        key
    }

    fn of(key: &[u8]) -> Option<Entry> {
        let key: &[u8; KEY_LEN] = key.try_into().ok()?;
        let number = |at: usize| {
            let mut raw = [0; 8];
            raw.copy_from_slice(&key[at..at + 8]);
            u64::from_be_bytes(raw)
        };
        let reason = match key[16] {
            CREATED => Reason::Created,
            DROPPED => Reason::Dropped,
            _ => return None,
        };
        Some(Entry { root: PageId(number(0)), by: TxId(number(8)), reason })
    }

    /// Decides the action from the transaction's outcome, given that no snapshot is older than `horizon`. [`DropAction::Free`] and
    /// [`DropAction::Forget`] are final.
    pub(super) fn fate(&self, outcome: Outcome, horizon: Lsn) -> DropAction {
        match (self.reason, outcome) {
            (_, Outcome::InProgress) => DropAction::Undecided,
            (Reason::Created, Outcome::Committed(_)) | (Reason::Dropped, Outcome::Aborted) => {
                DropAction::Forget
            }
            // No other transaction could ever see the tree, so it can be freed without waiting for snapshots.
            (Reason::Created, Outcome::Aborted) => DropAction::Free,
            (Reason::Dropped, Outcome::Committed(lsn)) if lsn <= horizon => DropAction::Free,
            (Reason::Dropped, Outcome::Committed(_)) => DropAction::InUse,
        }
    }
}

/// The entries of one leaf of the list, and the bound at which the next leaf starts.
type Part = (Vec<Entry>, Option<Bound<Vec<u8>>>);

/// The pending drop list. Entries are changed in the same mini-transactions as the trees that they describe.
#[derive(Debug)]
pub(super) struct List(Tree);

impl List {
    /// Opens the list without reading it, and creates it if the volume has none yet.
    pub(super) async fn open(pool: &BufferPool) -> Result<List, StorageError> {
        Ok(List(rooted_tree(pool, RootSlots::PENDING_DROPS).await?))
    }

    pub(super) fn add(&self, mtr: &mut MiniTxn<'_>, entry: &Entry) -> Step<()> {
        self.0.edit(mtr, &entry.key(), |_, _| Ok((Edit::Put(Vec::new()), ())))
    }

    pub(super) fn remove(&self, mtr: &mut MiniTxn<'_>, entry: &Entry) -> Step<()> {
        self.0.edit(mtr, &entry.key(), |_, _| Ok((Edit::Remove, ())))
    }

    /// Reads the entries of one leaf, starting at `from`.
    pub(super) async fn read(&self, pool: &BufferPool, from: Bound<Vec<u8>>) -> Result<Part, StorageError> {
        let from = from.as_ref().map(Vec::as_slice);
        let step = || {
            let (mut entries, mut sound) = (Vec::new(), true);
            let resume = self.0.scan_leaf(pool, from, Direction::Forward, &mut |key, _| {
                match Entry::of(key) {
                    Some(entry) => entries.push(entry),
                    None => sound = false,
                }
                ControlFlow::Continue(())
            })?;
            if !sound {
                let what = "the pending drop list has an invalid entry";
                return Err(StorageError::Corrupt { page: self.0.root, what }.into());
            }
            Ok::<_, StepInterruption>((entries, resume))
        };
        let (entries, resume) = pool.run(step).await?;
        let next = match resume {
            Resume::Continue(next) => Some(next),
            Resume::Done | Resume::Stopped => None,
        };
        Ok((entries, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_back_and_nothing_else_is() {
        for reason in [Reason::Created, Reason::Dropped] {
            let entry = Entry { root: PageId(0x0102), by: TxId(u64::MAX / 3), reason };
            assert_eq!(Entry::of(&entry.key()), Some(entry));
            assert_eq!(Entry::of(&entry.key()[..16]), None);
        }
        assert_eq!(Entry::of(&[7; KEY_LEN]), None);
    }

    #[test]
    fn a_tree_goes_when_nobody_can_find_it() {
        let entry = |reason| Entry { root: PageId(9), by: TxId(4), reason };
        let fates = |reason| {
            let committed = |lsn| Outcome::Committed(Lsn(lsn));
            let outcomes = [Outcome::InProgress, Outcome::Aborted, committed(50), committed(51)];
            outcomes.map(|outcome| entry(reason).fate(outcome, Lsn(50)))
        };
        assert_eq!(
            fates(Reason::Created),
            [DropAction::Undecided, DropAction::Free, DropAction::Forget, DropAction::Forget]
        );
        assert_eq!(
            fates(Reason::Dropped),
            [DropAction::Undecided, DropAction::Forget, DropAction::Free, DropAction::InUse]
        );
    }
}
