//! Remembers where long walks along a row's versions ended, so that later walks need not read the same undo records.
//!
//! A shortcut states facts about a history, which never changes. It belongs to no snapshot: a walk takes it if it would have
//! skipped the oldest version that the shortcut passes. Losing a shortcut costs only time.

use std::cell::Cell;
use std::sync::Arc;

use foldhash::HashMap;
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::Mutex;

use super::version::Header;
use super::{Outcome, TxId};

const SHARDS: usize = 16;
/// The bytes of one generation of a shard. All shortcuts together take at most 16 MiB.
const GENERATION_BYTES: usize = 512 << 10;
/// The most shortcuts of one row. Each snapshot that reads the row may need its own.
const PER_ROW_MAX: usize = 64;
/// The bytes that a shortcut takes besides its row.
const OVERHEAD_BYTES: usize = 256;

thread_local! {
    static USES: Cell<u64> = const { Cell::new(0) };
}

/// Returns how often the current thread has jumped over row versions that an earlier read had walked along.
#[must_use]
pub fn version_shortcut_use_count() -> u64 {
    USES.get()
}

/// A jump over consecutive versions, which are either all committed or all uncommitted.
pub(super) struct Shortcut {
    /// The writer of one of them. The uncommitted versions of a row are linked only through their writers' own.
    pub(super) entered_by: TxId,
    /// The oldest of them, and its commit.
    pub(super) last: Header,
    pub(super) commit: Option<Lsn>,
    /// The version before `last`, or `last` itself if `is_at_end`.
    pub(super) header: Header,
    pub(super) bytes: Vec<u8>,
    pub(super) is_at_end: bool,
}

impl Shortcut {
    /// Whether `last` is this version or an older one of its history.
    pub(super) fn starts_at(&self, version: &Header, outcome: Outcome) -> bool {
        match (self.commit, outcome) {
            (Some(last), Outcome::Committed(lsn)) => last <= lsn,
            (None, Outcome::InProgress | Outcome::Aborted) => {
                self.entered_by == version.txid && self.last.command <= version.command
            }
            _ => false,
        }
    }

    /// Orders the shortcuts that start at one version. The lowest value goes furthest.
    pub(super) fn age(&self) -> (Option<Lsn>, u32) {
        (self.commit, self.last.command)
    }

    pub(super) fn count_use() {
        USES.set(USES.get() + 1);
    }
}

type Rows = HashMap<(PageId, u64), Vec<Arc<Shortcut>>>;

fn bytes_of(shortcuts: &[Arc<Shortcut>]) -> usize {
    shortcuts.iter().map(|shortcut| OVERHEAD_BYTES + shortcut.bytes.len()).sum()
}

/// Two generations of rows. A row that is used moves to the young one, and a full young one replaces the old one.
#[derive(Default)]
struct Shard {
    young: Rows,
    young_bytes: usize,
    old: Rows,
}

impl Shard {
    fn take(&mut self, row: (PageId, u64)) -> Vec<Arc<Shortcut>> {
        let young = self.young.remove(&row).inspect(|taken| self.young_bytes -= bytes_of(taken));
        young.or_else(|| self.old.remove(&row)).unwrap_or_default()
    }

    fn put(&mut self, row: (PageId, u64), shortcuts: Vec<Arc<Shortcut>>) {
        let bytes = bytes_of(&shortcuts);
        if self.young_bytes + bytes > GENERATION_BYTES {
            (self.old, self.young_bytes) = (std::mem::take(&mut self.young), 0);
        }
        self.young_bytes += bytes;
        self.young.insert(row, shortcuts);
    }
}

/// The shortcuts of a volume, by the root of the table and the row id.
#[derive(Default)]
pub(super) struct Shortcuts([Mutex<Shard>; SHARDS]);

impl Shortcuts {
    fn shard(&self, root: PageId, row: u64) -> &Mutex<Shard> {
        &self.0[(root.0 ^ row) as usize % SHARDS]
    }

    pub(super) fn of_row(&self, root: PageId, row: u64) -> Vec<Arc<Shortcut>> {
        let mut shard = self.shard(root, row).lock();
        let found = shard.take((root, row));
        if !found.is_empty() {
            shard.put((root, row), found.clone());
        }
        found
    }

    pub(super) fn add(&self, root: PageId, row: u64, new: Shortcut) {
        let mut shard = self.shard(root, row).lock();
        let mut all = shard.take((root, row));
        all.retain(|other| (other.last, other.commit) != (new.last, new.commit));
        if all.len() == PER_ROW_MAX {
            // The first one tends to serve the oldest snapshot, whose walk is the longest.
            all.remove(PER_ROW_MAX / 2);
        }
        all.push(Arc::new(new));
        shard.put((root, row), all);
    }

    /// Discards the shortcuts of a tree whose root may be reused.
    pub(super) fn forget(&self, root: PageId) {
        for shard in &self.0 {
            let mut shard = shard.lock();
            shard.old.retain(|row, _| row.0 != root);
            let freed: usize =
                shard.young.extract_if(|row, _| row.0 == root).map(|(_, gone)| bytes_of(&gone)).sum();
            shard.young_bytes -= freed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shortcut(commit: u64) -> Shortcut {
        let last = Header { deleted: false, large: false, command: 1, txid: TxId(commit), undo: None };
        let commit = Some(Lsn(commit));
        Shortcut { entered_by: last.txid, last, commit, header: last, bytes: vec![0; 1000], is_at_end: true }
    }

    #[test]
    fn memory_is_bounded_and_a_row_in_use_stays() {
        let (shortcuts, root) = (Shortcuts::default(), PageId(7));
        (0..1000).for_each(|commit| shortcuts.add(root, 0, shortcut(commit)));
        for row in 1..100_000 {
            shortcuts.add(root, row, shortcut(1));
            assert!(row % 100 != 0 || shortcuts.of_row(root, 0).len() == PER_ROW_MAX);
        }
        let bytes = |rows: &Rows| rows.values().map(|row| bytes_of(row)).sum::<usize>();
        for shard in shortcuts.0.iter().map(Mutex::lock) {
            assert_eq!(bytes(&shard.young), shard.young_bytes);
            assert!(shard.young_bytes.max(bytes(&shard.old)) <= GENERATION_BYTES);
        }
        shortcuts.forget(root);
        assert!(shortcuts.of_row(root, 0).is_empty() && shortcuts.of_row(root, 99_999).is_empty());
    }
}
