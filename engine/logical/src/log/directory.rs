//! The directory of the change log: a B+tree that lists its segments and slots, with values in JSON.

use std::ops::ControlFlow;
use std::sync::atomic::Ordering::Relaxed;

use serde::Serialize;
use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, Step, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PAGE_SIZE, PageId};
use sextant_values::SqlResult;

use super::segment::{self, Segment, StoredSegment};
use super::slots::StoredSlot;
use super::storage_error;
use crate::record::damaged;

// The first byte of each kind of key.
const SLOT: u8 = b'n';
const OWNER: u8 = b'o';
const SEGMENT: u8 = b's';

#[derive(Clone, Copy)]
pub(super) struct Directory(Tree);

#[derive(Default)]
pub(super) struct Contents {
    pub(super) segments: Vec<Segment>,
    pub(super) slots: Vec<(String, StoredSlot)>,
}

fn segment_key(start: Lsn) -> Vec<u8> {
    [&[SEGMENT][..], &start.0.to_be_bytes()].concat()
}

fn put(value: &impl Serialize) -> Edit {
    Edit::Put(serde_json::to_vec(value).expect("numbers and strings can be written as JSON"))
}

impl Directory {
    pub(super) async fn find(pool: &BufferPool) -> Result<Option<Directory>, StorageError> {
        let root = pool.run(|| RootSlots::get(pool, RootSlots::CHANGE_LOG)).await?;
        Ok((root != 0).then_some(Directory(Tree { root: PageId(root) })))
    }

    /// Returns the directory, and creates it if necessary. It then belongs to the volume `identity`.
    pub(super) async fn ensure(pool: &BufferPool, identity: &str) -> Result<Directory, StorageError> {
        let create = |mtr: &mut MiniTxn<'_>| {
            let tree = Tree::create(mtr)?;
            RootSlots::set(mtr, RootSlots::CHANGE_LOG, tree.root.0).map(|()| Directory(tree))
        };
        let directory = match Directory::find(pool).await? {
            Some(found) => found,
            None => pool.write(create).await?.0,
        };
        directory.write(pool, &[OWNER], put(&identity)).await.map(|_| directory)
    }

    /// Reads the directory. If it belongs to another volume than `identity`, its slots are removed first.
    pub(super) async fn load(self, pool: &std::sync::Arc<BufferPool>, identity: &str) -> SqlResult<Contents> {
        let mut entries = Vec::new();
        let collect = |key: &[u8], value: &[u8]| {
            entries.push((key.to_vec(), value.to_vec()));
            ControlFlow::Continue(())
        };
        segment::scan(pool, self.0, Vec::new(), collect).await.map_err(storage_error)?;
        let (mut contents, mut owner) = (Contents::default(), String::new());
        for (key, value) in entries {
            match key.split_first() {
                Some((&OWNER, _)) => owner = serde_json::from_slice(&value).map_err(damaged)?,
                Some((&SLOT, name)) => contents.slots.push((
                    String::from_utf8_lossy(name).into_owned(),
                    serde_json::from_slice(&value).map_err(damaged)?,
                )),
                Some((&SEGMENT, start)) => {
                    let start = Lsn(u64::from_be_bytes(start.try_into().map_err(damaged)?));
                    contents
                        .segments
                        .push(Segment::new(start, serde_json::from_slice(&value).map_err(damaged)?));
                }
                _ => return Err(damaged("its directory has an unknown entry")),
            }
        }
        if owner != identity {
            for (name, _) in std::mem::take(&mut contents.slots) {
                tracing::info!(
                    slot = name,
                    "dropped a replication slot that this volume inherited from its origin"
                );
                self.set_slot(pool, &name, None).await.map_err(storage_error)?;
            }
            Directory::ensure(pool, identity).await.map_err(storage_error)?;
        }
        if let Some(last) = contents.segments.last() {
            let (pages, _) = pool.run(|| last.tree().count_pages(pool, None)).await.map_err(storage_error)?;
            last.bytes.store(pages * PAGE_SIZE as u64, Relaxed);
        }
        Ok(contents)
    }

    fn edit(self, mtr: &mut MiniTxn<'_>, key: &[u8], edit: Edit) -> Step<()> {
        self.0.edit(mtr, key, |_, _| Ok((edit, ())))
    }

    async fn write(self, pool: &BufferPool, key: &[u8], edit: Edit) -> Result<Lsn, StorageError> {
        Ok(pool.write(|mtr| self.edit(mtr, key, edit.clone())).await?.1)
    }

    /// Stores or removes a slot, and returns the LSN of that change.
    pub(super) async fn set_slot(
        self,
        pool: &BufferPool,
        name: &str,
        slot: Option<&StoredSlot>,
    ) -> Result<Lsn, StorageError> {
        self.write(pool, &[&[SLOT], name.as_bytes()].concat(), slot.map_or(Edit::Remove, put)).await
    }

    /// Creates an empty segment. `stored` has no root yet.
    pub(super) async fn add_segment(
        self,
        pool: &BufferPool,
        start: Lsn,
        stored: StoredSegment,
    ) -> Result<Segment, StorageError> {
        let create = |mtr: &mut MiniTxn<'_>| {
            // The leaf is latched before the control page, as in a split.
            self.0.edit(mtr, &segment_key(start), |_, mtr| {
                let stored = StoredSegment { root: Tree::create(mtr)?.root.0, ..stored };
                Ok((put(&stored), stored))
            })
        };
        Ok(Segment::new(start, pool.write(create).await?.0))
    }

    /// Frees the pages of a segment that nothing reads or writes any more.
    pub(super) async fn free_segment(self, pool: &BufferPool, segment: &Segment) -> Result<(), StorageError> {
        let key = segment_key(segment.start);
        self.write(pool, &key, put(&StoredSegment { is_retired: true, ..segment.stored })).await?;
        let free_some = |mtr: &mut MiniTxn<'_>| {
            self.0.edit(mtr, &key, |_, mtr| {
                let is_freed = segment.tree().free_page_batch(mtr)?.root;
                Ok((if is_freed { Edit::Remove } else { Edit::Keep }, is_freed))
            })
        };
        while !pool.write(free_some).await?.0 {}
        Ok(())
    }
}
