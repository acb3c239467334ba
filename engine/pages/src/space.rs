//! Page allocation and the control page, which also holds the named roots from which all other structures are reached.
//!
//! Page 0 is the control page. Pages are allocated from the free list, or else after the highest page ever used. The free list
//! consists of **trunk** pages, which are themselves free. Each lists up to [`TRUNK_CAPACITY`] other pages, so freeing a page
//! writes to it only if it becomes a trunk.
//!
//! These structures change in the MTR that allocates or frees the page, with the control page latched. An MTR that is dropped or
//! lost in a crash therefore leaks no page. The layouts are in docs/formats/engine-pages.md.

use sextant_redo::{FeatureLevel, Lsn, PAGE_SIZE, PageId};

use crate::buffer::{BufferPool, Step, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

/// The offset of the page type byte in every engine page.
pub const PAGE_TYPE: usize = sextant_layout::node::PAGE_TYPE_OFFSET;

/// The values of the page type byte at [`PAGE_TYPE`].
pub mod page_type {
    /// A page that was never written, or was deallocated.
    pub const NONE: u8 = 0;
    /// The control page.
    pub const CONTROL: u8 = 1;
    /// A trunk page of the free list.
    pub const TRUNK: u8 = 2;
    /// A node of a B+tree.
    pub const TREE: u8 = sextant_layout::node::PAGE_TYPE_BTREE;
    /// A former B+tree node that was removed from its tree.
    pub const DEAD: u8 = 4;
    /// The first of the page types that belong to the transaction layer.
    pub const FIRST_TXN: u8 = 16;
}

/// The owner of the local pages that belong to no temporary table, for [`MiniTxn::allocate_beside`]. All local
/// pages have higher numbers, and all pages of a volume lower ones.
pub const LOCAL_SHARED: PageId = PageId(1 << 62);

/// Whether a page is local: it exists only on one engine, and its changes are not logged.
#[inline]
#[must_use]
pub fn is_local(page: PageId) -> bool {
    page.0 >= LOCAL_SHARED.0
}

pub(crate) const CONTROL: PageId = PageId(0);
const MAGIC: [u8; 8] = *b"SEXTANT1";
/// The page format version of a new volume.
pub const INITIAL_FORMAT_VERSION: u32 = 1;
/// The format version of a volume with inverted (GIN) indexes, which older builds would not maintain.
pub const FORMAT_WITH_GIN: u32 = 2;
/// The format version of a volume with full-text or trigram GIN indexes, or with table inheritance.
pub const FORMAT_WITH_TEXT_SEARCH: u32 = 3;
/// The format version of a volume with several databases. Older builds would write to it as if it had only one.
pub const FORMAT_WITH_DATABASES: u32 = 4;
/// The format version of a volume with ICU collations. Builds that know only byte order would not find its index entries.
pub const FORMAT_WITH_COLLATIONS: u32 = 5;
/// The format version of a volume with large objects, or with other catalog objects that earlier builds would lose.
pub const FORMAT_WITH_LARGE_OBJECTS: u32 = 6;
/// The format version of a volume whose catalog has a table for each kind of object. Earlier builds would not read these tables.
pub const FORMAT_WITH_OBJECT_TABLES: u32 = 7;
/// The format version of a volume with logical replication. Earlier builds would change rows without recording that for its slots.
pub const FORMAT_WITH_LOGICAL_REPLICATION: u32 = 8;
/// The format version of a volume with prepared transactions, which earlier builds would roll back, or with catalog objects that they
/// would misread.
pub const FORMAT_WITH_PREPARED_TRANSACTIONS: u32 = 9;
/// The format version of a volume with GiST or vector indexes, which earlier builds would not maintain, or with the types and objects
/// of extensions that they do not know.
pub const FORMAT_WITH_EXTENSIONS: u32 = 10;
/// The format version of a volume whose commit table may be truncated, and whose values may be compressed. Earlier
/// builds would misread its rows.
pub const FORMAT_WITH_AGING: u32 = 11;
/// The format version of a volume whose partitions may be pending detachment, or use PostgreSQL's hash functions
/// for all types. Earlier builds would route rows to the wrong partition.
pub const FORMAT_WITH_ONLINE_DDL: u32 = 12;
/// The format version of a volume whose GIN indexes may store lexemes as text. Earlier builds would insert and
/// search for their hashes.
pub const FORMAT_WITH_PREFIX_SEARCH: u32 = 13;
/// The format version of a volume that may have foreign tables, which earlier builds would treat as local ones, and
/// extensions from SQL scripts, whose members they would take for the user's objects.
pub const FORMAT_WITH_FOREIGN_DATA: u32 = 14;

/// The format version of a volume that has had a foreign partition, whose empty local tree earlier builds would read and write.
pub const FORMAT_WITH_FOREIGN_PARTITIONS: u32 = 15;

/// The format version of a volume that follows PostgreSQL 17 or 18, or has had one of their constraints. Earlier builds would apply the
/// rules of version 15 to it.
pub const FORMAT_WITH_LATER_VERSIONS: u32 = 16;

/// Returns the format version that a writer gives every volume at a feature level. Earlier versions are adopted
/// only when their features are used.
#[must_use]
pub fn format_for_level(level: FeatureLevel) -> Option<u32> {
    FORMATS_BY_LEVEL.iter().rfind(|(from, _)| level >= *from).map(|(_, format)| *format)
}

/// Returns the feature level that the cluster had reached when a volume got this format version.
#[must_use]
pub fn level_of_format(format: u32) -> Option<FeatureLevel> {
    FORMATS_BY_LEVEL.iter().rfind(|(_, from)| format >= *from).map(|(level, _)| *level)
}

const FORMATS_BY_LEVEL: [(FeatureLevel, u32); 4] = [
    (FeatureLevel::AGING, FORMAT_WITH_AGING),
    (FeatureLevel::ONLINE_DDL, FORMAT_WITH_ONLINE_DDL),
    (FeatureLevel::PREFIX_SEARCH, FORMAT_WITH_PREFIX_SEARCH),
    (FeatureLevel::FOREIGN_DATA, FORMAT_WITH_FOREIGN_DATA),
];

const FORMAT_AT: usize = 28;
const MAGIC_AT: usize = 32;
const NEXT_AT: usize = 40;
pub(crate) const TRUNK_AT: usize = 48;
pub(crate) const FREE_AT: usize = 56;
const ROOTS_AT: usize = 64;

pub(crate) const TRUNK_DEALLOCATED_AT: usize = 26;
pub(crate) const TRUNK_NEXT_AT: usize = 32;
pub(crate) const TRUNK_COUNT_AT: usize = 40;
pub(crate) const TRUNK_PAGES_AT: usize = 48;
/// The number of page numbers that one trunk page holds.
pub const TRUNK_CAPACITY: usize = (PAGE_SIZE - TRUNK_PAGES_AT) / 8;
/// The number of free pages that are prefetched. The next request is made when half of them have been allocated.
const FREE_PAGE_PREFETCH_COUNT: usize = 256;

pub(crate) fn u64_at(page: &[u8; PAGE_SIZE], at: usize) -> u64 {
    let mut raw = [0; 8];
    raw.copy_from_slice(&page[at..at + 8]);
    u64::from_le_bytes(raw)
}

/// Returns how many entries at the start of a trunk's list were deallocated. This includes entries that were
/// allocated since, until a freed page takes their place.
pub(crate) fn deallocated_entries(trunk: &[u8; PAGE_SIZE]) -> usize {
    u16::from_le_bytes([trunk[TRUNK_DEALLOCATED_AT], trunk[TRUNK_DEALLOCATED_AT + 1]]).into()
}

/// The 32 named root slots in the control page. Each holds a number that belongs to one part of the engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RootSlots;

impl RootSlots {
    /// The slot for the root page of the catalog.
    pub const CATALOG: usize = 0;
    /// The slot for the commit table's directory.
    pub const COMMIT_TABLE: usize = 1;
    /// The slot for the transaction id limit. No transaction id at or above the limit has been assigned.
    pub const TXID_HIGH_WATER: usize = 2;
    /// The slot for the root of the undo log.
    pub const UNDO: usize = 3;
    /// The slot for the tree of sequence values.
    pub const SEQUENCES: usize = 4;
    /// The slot for the list of dropped trees whose pages are still to be freed.
    pub const PENDING_DROPS: usize = 5;
    /// The slot for the tree of named volume properties, which is created on first use.
    pub const PROPERTIES: usize = 6;
    /// The slot for the last logged wall-clock second (Unix time), which point-in-time recovery uses.
    pub const CLOCK: usize = 10;
    /// The slot for the directory of the change log, which is created with the first replication slot.
    pub const CHANGE_LOG: usize = 11;
    /// The slot for the list of prepared transactions, which is created with the first one.
    pub const PREPARED: usize = 12;
    /// The slots for the position of the pass that removes the garbage of earlier formats.
    pub const OLD_GARBAGE: [usize; 3] = [13, 14, 15];
    /// The slot for the transaction id below which the commit table is truncated.
    pub const COMMIT_WATERMARK: usize = 16;
    /// The slot for the tree of the aborted transactions below that watermark.
    pub const ABORTED_SET: usize = 17;
    /// The slot for the first transaction id that the aborted set covers.
    pub const ABORTED_SET_START: usize = 18;
    /// The slot for the tree of visibility maps, which is created with the first one.
    pub const VISIBILITY_MAPS: usize = 19;
    /// The slot for the root of the newest local tree. Later writers number their local pages after it.
    pub const LAST_LOCAL_ROOT: usize = 22;
    /// The number of slots.
    pub const COUNT: usize = 32;

    fn at(slot: usize) -> usize {
        assert!(slot < RootSlots::COUNT, "there are {} root slots", RootSlots::COUNT);
        ROOTS_AT + 8 * slot
    }

    /// Reads a slot, which is 0 if it was never set.
    ///
    /// # Panics
    /// When `slot` is not below [`RootSlots::COUNT`].
    pub fn get(pool: &BufferPool, slot: usize) -> Step<u64> {
        let page = pool.read(CONTROL)?;
        check(&page)?;
        Ok(u64_at(&page, RootSlots::at(slot)))
    }

    /// Sets a slot. Latches the control page until commit.
    ///
    /// # Panics
    /// As [`RootSlots::get`].
    pub fn set(mtr: &mut MiniTxn<'_>, slot: usize, value: u64) -> Step<()> {
        let control = mtr.latch(CONTROL)?;
        check(mtr.bytes(control))?;
        mtr.set(control, RootSlots::at(slot), &value.to_le_bytes());
        Ok(())
    }
}

/// The page usage of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// The number of pages ever allocated, including the control page.
    pub pages: u64,
    /// The number of pages on the free list. They are included in `pages`.
    pub free: u64,
}

/// Reads the volume's page usage from the control page.
pub fn usage(pool: &BufferPool) -> Step<Usage> {
    let page = pool.read(CONTROL)?;
    check(&page)?;
    Ok(Usage { pages: u64_at(&page, NEXT_AT), free: u64_at(&page, FREE_AT) })
}

/// Reads the volume's format version from the control page.
pub fn format_version(pool: &BufferPool) -> Step<u32> {
    let page = pool.read(CONTROL)?;
    check(&page)?;
    Ok(format_of(&page))
}

/// Formats the control page of a new volume, or checks that of an existing one. Returns whether the volume was new. A clone or
/// restored volume does not count as new.
///
/// # Errors
/// [`StorageError::Corrupt`] if page 0 is not a control page, [`StorageError::Format`] if it has an unsupported format version.
pub async fn format_if_new(pool: &BufferPool) -> Result<bool, StorageError> {
    if pool.begins() > Lsn::ZERO {
        // A clone or restored volume changes inherited pages without allocating them. Allocation normally
        // creates a page's protection group, so create those groups now.
        let used = pool.run(|| usage(pool)).await?.pages;
        pool.store().ensure_pages(PageId(used.saturating_sub(1))).await?;
    }
    let (new, lsn) = pool.write(format_step).await?;
    if new {
        pool.store().durable(lsn).await?;
    }
    pool.note_format(pool.run(|| format_version(pool)).await?);
    Ok(new)
}

/// Raises the volume's format to at least `version`, so that builds that do not know it refuse the volume.
///
/// # Errors
/// As [`format_if_new`].
pub async fn raise_format(pool: &BufferPool, version: u32) -> Result<(), StorageError> {
    let raise = |mtr: &mut MiniTxn<'_>| {
        let control = mtr.latch(CONTROL)?;
        check(mtr.bytes(control))?;
        if format_of(mtr.bytes(control)) < version {
            mtr.set(control, FORMAT_AT, &version.to_le_bytes());
        }
        Ok(())
    };
    pool.write(raise).await?;
    pool.note_format(version);
    Ok(())
}

/// Copies into this volume's storage the pages that are still unchanged from its origin, among the `count` pages starting at
/// `from`. Returns the page to continue at, or `None` after the last page ever used.
///
/// # Errors
/// As [`format_if_new`].
pub async fn copy_origin_pages(
    pool: &BufferPool,
    from: PageId,
    count: u64,
) -> Result<Option<PageId>, StorageError> {
    let used = pool.run(|| usage(pool)).await?.pages;
    let end = used.min(from.0.saturating_add(count));
    let pages: Vec<PageId> = (from.0..end).map(PageId).collect();
    if let Some(pool) = pool.this.upgrade() {
        pool.prefetch(&pages, 0);
    }
    for page in pages {
        let bring = |mtr: &mut MiniTxn<'_>| {
            let page = mtr.latch(page)?;
            mtr.copy_from_origin(page);
            Ok(())
        };
        pool.write(bring).await?;
    }
    Ok((end < used).then_some(PageId(end)))
}

/// Starts to read the free pages that will be allocated next. A previously used page must be read before it is reused, and reading
/// them one at a time takes longer than filling them. `soon` is the number of pages that the caller is about to allocate.
pub async fn prefetch_free_pages(pool: &BufferPool, soon: usize) -> Result<(), StorageError> {
    let pages = pool.run(|| next_free(pool, FREE_PAGE_PREFETCH_COUNT.min(pool.prefetch_pages_max()))).await?;
    let mut due = pages.iter().take(soon).chain(pages.get(pages.len() / 2));
    if due.any(|page| !pool.has_requested(*page))
        && let Some(pool) = pool.this.upgrade()
    {
        pool.prefetch(&pages, 0);
    }
    Ok(())
}

/// Returns up to `count` free pages, in the order in which they will be allocated.
fn next_free(pool: &BufferPool, count: usize) -> Step<Vec<PageId>> {
    let control = pool.read(CONTROL)?;
    check(&control)?;
    let first = u64_at(&control, TRUNK_AT);
    drop(control);
    if first == 0 {
        return Ok(Vec::new());
    }
    let trunk = pool.read(PageId(first))?;
    let listed = (u64_at(&trunk, TRUNK_COUNT_AT) as usize).min(TRUNK_CAPACITY);
    // Check the page type, because another task may have allocated and overwritten the trunk page meanwhile.
    let listed = if trunk[PAGE_TYPE] == page_type::TRUNK { listed } else { 0 };
    let from = listed.saturating_sub(count);
    Ok((from..listed).rev().map(|n| PageId(u64_at(&trunk, TRUNK_PAGES_AT + 8 * n))).collect())
}

fn format_of(page: &[u8; PAGE_SIZE]) -> u32 {
    let mut raw = [0; 4];
    raw.copy_from_slice(&page[FORMAT_AT..FORMAT_AT + 4]);
    u32::from_le_bytes(raw)
}

fn format_step(mtr: &mut MiniTxn<'_>) -> Step<bool> {
    mtr.pool().check_ensured(CONTROL)?;
    let control = mtr.latch(CONTROL)?;
    if mtr.bytes(control)[PAGE_TYPE] != page_type::NONE {
        check(mtr.bytes(control))?;
        return Ok(false);
    }
    let mut body = [0; FREE_AT - PAGE_TYPE];
    body[0] = page_type::CONTROL;
    let mut put =
        |at: usize, bytes: &[u8]| body[at - PAGE_TYPE..at - PAGE_TYPE + bytes.len()].copy_from_slice(bytes);
    put(FORMAT_AT, &INITIAL_FORMAT_VERSION.to_le_bytes());
    put(MAGIC_AT, &MAGIC);
    put(NEXT_AT, &1u64.to_le_bytes());
    mtr.set_image(control, &body);
    Ok(true)
}

fn check(page: &[u8; PAGE_SIZE]) -> Result<(), StorageError> {
    let corrupt = |what| Err(StorageError::Corrupt { page: CONTROL, what });
    if page[PAGE_TYPE] == page_type::NONE {
        return corrupt("the volume was never formatted");
    }
    if page[PAGE_TYPE] != page_type::CONTROL || page[MAGIC_AT..MAGIC_AT + 8] != MAGIC {
        return corrupt("the first page of the volume is not a control page");
    }
    match format_of(page) {
        INITIAL_FORMAT_VERSION..=FORMAT_WITH_LATER_VERSIONS => Ok(()),
        found => Err(StorageError::Format { found, known: FORMAT_WITH_LATER_VERSIONS }),
    }
}

/// An MTR's pending values for the control page's allocation counters, which [`finish`] writes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Space {
    control: PageHandle,
    next: u64,
    trunk: u64,
    free: u64,
}

fn space(mtr: &mut MiniTxn<'_>) -> Step<Space> {
    if let Some(space) = mtr.space {
        return Ok(space);
    }
    let control = mtr.latch(CONTROL)?;
    let page = mtr.bytes(control);
    check(page)?;
    Ok(Space {
        control,
        next: u64_at(page, NEXT_AT),
        trunk: u64_at(page, TRUNK_AT),
        free: u64_at(page, FREE_AT),
    })
}

/// Latches the first trunk page and returns it with the number of pages that it lists.
fn trunk(mtr: &mut MiniTxn<'_>, page: PageId) -> Step<(PageHandle, usize)> {
    let trunk = mtr.latch(page)?;
    mtr.make_staged_visible(trunk);
    let bytes = mtr.bytes(trunk);
    let count = u64_at(bytes, TRUNK_COUNT_AT) as usize;
    if bytes[PAGE_TYPE] != page_type::TRUNK || count > TRUNK_CAPACITY {
        let what = "the free list points to a page that is not a valid free list page";
        return Err(StorageError::Corrupt { page, what }.into());
    }
    Ok((trunk, count))
}

pub(crate) fn allocate(mtr: &mut MiniTxn<'_>) -> Step<PageHandle> {
    let mut space = space(mtr)?;
    let taken = if space.trunk == 0 {
        let page = PageId(space.next);
        mtr.pool().check_ensured(page)?;
        mtr.pool().check_room_for(page)?;
        space.next += 1;
        mtr.latch_new(page)?
    } else {
        let (trunk, count) = trunk(mtr, PageId(space.trunk))?;
        space.free = space.free.saturating_sub(1);
        match count.checked_sub(1) {
            Some(last) => {
                let page = PageId(u64_at(mtr.bytes(trunk), TRUNK_PAGES_AT + 8 * last));
                if last < deallocated_entries(mtr.bytes(trunk)) {
                    mtr.pool().check_room_for(page)?;
                }
                mtr.set(trunk, TRUNK_COUNT_AT, &(last as u64).to_le_bytes()[..2]);
                mtr.latch(page)?
            }
            None => {
                space.trunk = u64_at(mtr.bytes(trunk), TRUNK_NEXT_AT);
                trunk
            }
        }
    };
    mtr.space = Some(space);
    Ok(taken)
}

pub(crate) fn free(mtr: &mut MiniTxn<'_>, page: PageId) -> Step<()> {
    let mut space = space(mtr)?;
    let listed = match space.trunk {
        0 => false,
        first => {
            let (trunk, count) = trunk(mtr, PageId(first))?;
            if count < deallocated_entries(mtr.bytes(trunk)) {
                mtr.set(trunk, TRUNK_DEALLOCATED_AT, &(count as u16).to_le_bytes());
            }
            if count < TRUNK_CAPACITY {
                mtr.set(trunk, TRUNK_PAGES_AT + 8 * count, &page.0.to_le_bytes());
                mtr.set(trunk, TRUNK_COUNT_AT, &(count as u64 + 1).to_le_bytes()[..2]);
            }
            count < TRUNK_CAPACITY
        }
    };
    if !listed {
        let trunk = mtr.latch(page)?;
        let mut body = [0; TRUNK_COUNT_AT - PAGE_TYPE];
        body[0] = page_type::TRUNK;
        body[TRUNK_NEXT_AT - PAGE_TYPE..].copy_from_slice(&space.trunk.to_le_bytes());
        mtr.set_image(trunk, &body);
        space.trunk = page.0;
    }
    space.free += 1;
    mtr.space = Some(space);
    Ok(())
}

/// Stages the control page's new allocation counters before the commit.
pub(crate) fn finish(mtr: &mut MiniTxn<'_>) {
    let Some(space) = mtr.space.take() else { return };
    for (at, value) in [(NEXT_AT, space.next), (TRUNK_AT, space.trunk), (FREE_AT, space.free)] {
        let old = u64_at(mtr.bytes(space.control), at).to_le_bytes();
        let new = value.to_le_bytes();
        // Log only up to the last changed byte. The values are little-endian, so the bytes that change usually come first.
        if let Some(last) = (0..8).rev().find(|i| old[*i] != new[*i]) {
            mtr.set(space.control, at, &new[..=last]);
        }
    }
}

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `FORMAT_WITH_COLLATIONS`")]
pub use self::FORMAT_WITH_COLLATIONS as WITH_COLLATIONS;
#[deprecated(since = "0.3.0", note = "renamed to `FORMAT_WITH_DATABASES`")]
pub use self::FORMAT_WITH_DATABASES as WITH_DATABASES;
#[deprecated(since = "0.3.0", note = "renamed to `FORMAT_WITH_GIN`")]
pub use self::FORMAT_WITH_GIN as WITH_INVERTED;
#[deprecated(since = "0.3.0", note = "renamed to `FORMAT_WITH_LARGE_OBJECTS`")]
pub use self::FORMAT_WITH_LARGE_OBJECTS as WITH_LARGE_OBJECTS;
#[deprecated(since = "0.3.0", note = "renamed to `FORMAT_WITH_TEXT_SEARCH`")]
pub use self::FORMAT_WITH_TEXT_SEARCH as WITH_WORDS;
#[deprecated(since = "0.3.0", note = "renamed to `INITIAL_FORMAT_VERSION`")]
pub use self::INITIAL_FORMAT_VERSION as FORMAT;
#[deprecated(since = "0.3.0", note = "renamed to `RootSlots`")]
pub use self::RootSlots as Roots;
#[deprecated(since = "0.3.0", note = "renamed to `copy_origin_pages`")]
pub use self::copy_origin_pages as bring_pages;
#[deprecated(since = "0.3.0", note = "renamed to `prefetch_free_pages`")]
pub use self::prefetch_free_pages as read_free;

#[cfg(test)]
mod tests {
    use sextant_volume_interface::memory::MemoryStore;

    use super::*;
    use crate::buffer::StepInterruption;
    use crate::testing::free_pages;

    async fn pool() -> std::sync::Arc<BufferPool> {
        let pool = BufferPool::new(MemoryStore::new(), 1 << 20).unwrap();
        assert!(format_if_new(&pool).await.unwrap());
        assert!(!format_if_new(&pool).await.unwrap());
        pool
    }

    #[tokio::test]
    async fn pages_are_taken_and_given_back() {
        let pool = pool().await;
        let many = 2 * TRUNK_CAPACITY as u64 + 500;
        for n in 1..=many {
            let take = |mtr: &mut MiniTxn<'_>| {
                let h = mtr.allocate()?;
                mtr.set_image(h, b"x");
                Ok(mtr.page(h))
            };
            assert_eq!(pool.write(take).await.unwrap().0, PageId(n));
        }
        for n in 1..=many {
            pool.write(|mtr| mtr.free(PageId(n))).await.unwrap();
        }
        let free = free_pages(&pool).await;
        assert_eq!(free.len() as u64, many);
        // Allocate several pages and free some of them in the same MTR.
        let mut taken = std::collections::BTreeSet::new();
        while taken.len() < many as usize {
            let step = |mtr: &mut MiniTxn<'_>| {
                let mut pages = Vec::new();
                for _ in 0..3 {
                    let h = mtr.allocate()?;
                    mtr.set_image(h, b"y");
                    pages.push(mtr.page(h));
                }
                mtr.free(pages.remove(1))?;
                Ok(pages)
            };
            for page in pool.write(step).await.unwrap().0 {
                assert!(taken.insert(page), "{page:?} was given to two");
            }
        }
        let usage = pool.run(|| usage(&pool)).await.unwrap();
        assert_eq!(usage.free, free_pages(&pool).await.len() as u64);
        assert!(usage.pages <= many + 4, "{usage:?}");
    }

    #[tokio::test]
    async fn a_volume_of_a_later_format_is_refused_by_name() {
        let pool = pool().await;
        let known = [
            FORMAT_WITH_OBJECT_TABLES,
            FORMAT_WITH_LOGICAL_REPLICATION,
            FORMAT_WITH_PREPARED_TRANSACTIONS,
            FORMAT_WITH_EXTENSIONS,
            FORMAT_WITH_LARGE_OBJECTS,
            FORMAT_WITH_COLLATIONS,
            FORMAT_WITH_DATABASES,
            FORMAT_WITH_TEXT_SEARCH,
            FORMAT_WITH_GIN,
            INITIAL_FORMAT_VERSION,
        ];
        for version in known {
            raise_format(&pool, version).await.unwrap();
            assert!(!format_if_new(&pool).await.unwrap());
        }
        assert!(!pool.has_aging_format());
        raise_format(&pool, FORMAT_WITH_AGING).await.unwrap();
        assert!(pool.has_aging_format() && !pool.has_online_ddl_format());
        raise_format(&pool, FORMAT_WITH_ONLINE_DDL).await.unwrap();
        assert!(pool.has_online_ddl_format());
        raise_format(&pool, FORMAT_WITH_LATER_VERSIONS + 1).await.unwrap();
        let refused = format_if_new(&pool).await.unwrap_err();
        assert!(matches!(refused, StorageError::Format { found: 17, known: 16 }), "{refused}");
    }

    #[tokio::test]
    async fn roots_are_kept() {
        let pool = pool().await;
        pool.write(|mtr| RootSlots::set(mtr, RootSlots::UNDO, 77)).await.unwrap();
        assert_eq!(pool.run(|| RootSlots::get(&pool, RootSlots::UNDO)).await.unwrap(), 77);
        assert_eq!(pool.run(|| RootSlots::get(&pool, RootSlots::COUNT - 1)).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn a_volume_of_something_else_is_refused() {
        let pool = BufferPool::new(MemoryStore::new(), 1 << 20).unwrap();
        let unformatted = pool.run(|| RootSlots::get(&pool, 0)).await;
        assert!(matches!(unformatted, Err(StorageError::Corrupt { .. })));
        let write = |mtr: &mut MiniTxn<'_>| {
            let h = mtr.latch(CONTROL)?;
            mtr.set_image(h, b"\x09not ours");
            Ok::<(), StepInterruption>(())
        };
        pool.write(write).await.unwrap();
        assert!(matches!(format_if_new(&pool).await, Err(StorageError::Corrupt { .. })));
    }
}
