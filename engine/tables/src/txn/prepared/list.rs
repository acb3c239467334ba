//! The durable list of prepared transactions: a tree in root slot [`RootSlots::PREPARED`], which the first PREPARE creates.
//!
//! Key: transaction id (u64 BE), part number (u32 BE). The values are the parts of a record.
//!
//! Invariant: part 0 is written last and removed first, so a record is complete exactly if it has that part.

use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit, Resume, Tree};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};
use tokio::sync::OnceCell;

use crate::txn::TxId;
use crate::txn::commit_table::rooted_tree;

const PART_BYTES: usize = 2000;

#[derive(Debug, Default)]
pub(super) struct List(OnceCell<Tree>);

/// The parts of one record, by number.
pub(super) type Parts = BTreeMap<u32, Vec<u8>>;

fn key(id: TxId, part: u32) -> Vec<u8> {
    [&id.0.to_be_bytes()[..], &part.to_be_bytes()].concat()
}

impl List {
    async fn edit(&self, pool: &BufferPool, key: &[u8], value: Option<&[u8]>) -> Result<Lsn, StorageError> {
        let tree = self.0.get_or_try_init(|| rooted_tree(pool, RootSlots::PREPARED)).await?;
        let edit = || value.map_or(Edit::Remove, |value| Edit::Put(value.to_vec()));
        Ok(pool.write(|mtr| tree.edit(mtr, key, |_, _| Ok((edit(), ())))).await?.1)
    }

    /// Writes a record. Returns its number of parts, and the LSN at which it is complete.
    pub(super) async fn add(
        &self,
        pool: &BufferPool,
        id: TxId,
        record: &[u8],
    ) -> Result<(u32, Lsn), StorageError> {
        let (parts, mut lsn) = (record.chunks(PART_BYTES), Lsn::ZERO);
        let count = parts.len() as u32;
        for (n, part) in parts.enumerate().rev() {
            lsn = self.edit(pool, &key(id, n as u32), Some(part)).await?;
        }
        Ok((count, lsn))
    }

    pub(super) async fn remove(&self, pool: &BufferPool, id: TxId, part: u32) -> Result<Lsn, StorageError> {
        self.edit(pool, &key(id, part), None).await
    }

    /// Returns the parts of all records, including incomplete ones, and the root page for error messages.
    pub(super) async fn read(
        &self,
        pool: &BufferPool,
    ) -> Result<(BTreeMap<TxId, Parts>, PageId), StorageError> {
        let root = PageId(pool.run(|| RootSlots::get(pool, RootSlots::PREPARED)).await?);
        let (mut records, mut from) =
            (BTreeMap::<TxId, Parts>::new(), (root.0 != 0).then_some(Bound::Unbounded));
        while let Some(start) = from.take() {
            let mut take = |key: &[u8], part: &[u8]| {
                if let Some((id, number)) =
                    key.split_first_chunk().zip(key.last_chunk()).map(|((id, _), number)| (id, number))
                {
                    let parts = records.entry(TxId(u64::from_be_bytes(*id))).or_default();
                    parts.insert(u32::from_be_bytes(*number), part.to_vec());
                }
                ControlFlow::Continue(())
            };
            let start: Bound<&[u8]> = start.as_ref().map(Vec::as_slice);
            if let Resume::Continue(next) =
                pool.run(|| Tree { root }.scan_leaf(pool, start, Direction::Forward, &mut take)).await?
            {
                from = Some(next);
            }
        }
        Ok((records, root))
    }
}
