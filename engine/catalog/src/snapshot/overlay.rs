//! A transaction's uncommitted catalog changes, and the snapshot that it sees with them.
//!
//! Each change is applied once. When other transactions commit, their changes are applied on top, and a rollback to a savepoint
//! returns to a saved snapshot. The transaction's changes are replayed from the start only if that is less work, or if another
//! transaction has changed one of the same objects.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{TransactionAttachment, TxId, TxnError};
use sextant_volume_interface::BoxFuture;

use super::{CatalogSnapshot, Change};
use crate::oids::HeldOids;
use crate::rebuilt::RebuildCommit;
use crate::shared::SharedCatalog;
use crate::{State, fresh_version};

/// The number of committed changes that are kept for overlays that have not seen them yet.
const RECENT_CHANGES_MAX: usize = 4096;
/// An overlay applies other transactions' committed changes to its snapshot, unless they outnumber its own
/// changes by more than this. It then replays its own changes instead, which invalidates the transaction's
/// plans.
const CATCH_UP_ALLOWANCE: usize = 64;

/// A transaction's uncommitted catalog changes.
pub(crate) struct Overlay {
    state: Arc<State>,
    shared: Arc<SharedCatalog>,
    pub(crate) changes: Vec<Change>,
    /// The objects that the transaction has changed ([`Change::subject`]), including changes that were rolled
    /// back.
    subjects: HashSet<u32>,
    pub(crate) held: Arc<HeldOids>,
    /// The latest snapshot, which is brought up to date when it is read.
    current: Mutex<Checkpoint>,
    /// The snapshots at savepoints, oldest first. The gaps between them grow with their age, so there are logarithmically many.
    saved: Mutex<Vec<Checkpoint>>,
    rebuild: Option<RebuildCommit>,
}

/// A snapshot of one committed catalog version with a prefix of the transaction's changes applied.
#[derive(Clone)]
struct Checkpoint {
    base: u64,
    changes: usize,
    view: Arc<CatalogSnapshot>,
}

impl Checkpoint {
    fn committed(state: &State) -> Checkpoint {
        let view = state.committed.read().clone();
        Checkpoint { base: view.version, changes: 0, view }
    }

    fn apply<'a>(&mut self, changes: impl IntoIterator<Item = &'a Change>) {
        let view = Arc::make_mut(&mut self.view);
        changes.into_iter().for_each(|change| view.apply_written(change));
        view.version = fresh_version();
    }
}

impl Overlay {
    pub(crate) fn new(state: &Arc<State>, shared: &Arc<SharedCatalog>) -> Overlay {
        Overlay {
            state: state.clone(),
            shared: shared.clone(),
            changes: Vec::new(),
            subjects: HashSet::new(),
            held: shared.oids.new_holder(),
            current: Mutex::new(Checkpoint::committed(state)),
            saved: Mutex::default(),
            rebuild: None,
        }
    }

    pub(crate) fn push(&mut self, change: Change) {
        self.subjects.insert(change.subject());
        change.collect_oids(&mut self.held.lock());
        self.changes.push(change);
    }

    /// Calls `read` with the latest committed catalog plus the transaction's changes.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Arc<CatalogSnapshot>) -> T) -> T {
        let mut current = self.current.lock();
        self.update(&mut current);
        read(&current.view)
    }

    fn update(&self, current: &mut Checkpoint) {
        if current.base != self.state.version.load(Ordering::Acquire) {
            self.catch_up(current);
        }
        if current.changes < self.changes.len() {
            let first = std::mem::replace(&mut current.changes, self.changes.len());
            current.apply(&self.changes[first..]);
        }
    }

    /// Moves a snapshot to the latest committed version.
    fn catch_up(&self, current: &mut Checkpoint) {
        let latest = Checkpoint::committed(&self.state);
        if latest.base == current.base {
            return;
        }
        let limit = current.changes + CATCH_UP_ALLOWANCE;
        let missed = self.state.recent.lock().between(current.base, latest.base, limit);
        let is_independent = |change: &Change| !self.subjects.contains(&change.subject());
        match missed.filter(|missed| current.changes > 0 && missed.iter().all(is_independent)) {
            Some(missed) => {
                current.apply(&missed);
                current.base = latest.base;
            }
            None => *current = latest,
        }
    }
}

impl TransactionAttachment for Overlay {
    fn changes_catalog(&self) -> bool {
        !self.changes.is_empty()
    }

    fn before_commit(&mut self, _: TxId) -> Option<BoxFuture<'_, Result<(), TxnError>>> {
        self.rebuild = RebuildCommit::begin(&self.state, &self.changes);
        None
    }

    /// Publishes the changes. This runs before the transaction's locks are released, so no session can use a changed relation with
    /// its old definition.
    fn committed(&mut self, lsn: Lsn) {
        if !self.changes.is_empty() {
            self.shared.publish(&self.state, &self.changes, lsn);
        }
        drop(self.rebuild.take());
    }

    fn mark(&self) -> usize {
        let (mut current, mut saved) = (self.current.lock(), self.saved.lock());
        self.update(&mut current);
        saved.pop_if(|last| last.changes == current.changes);
        saved.push(current.clone());
        // Thin out the saved snapshots. One is removed only if a rollback without it would replay no more
        // changes than it undoes.
        for n in (1..saved.len() - 1).rev() {
            if saved[n + 1].changes - saved[n - 1].changes <= current.changes - saved[n + 1].changes {
                saved.remove(n);
            }
        }
        current.changes
    }

    fn rollback_to(&mut self, mark: usize) {
        self.changes.truncate(mark);
        let (current, saved) = (self.current.get_mut(), self.saved.get_mut());
        saved.retain(|checkpoint| checkpoint.changes <= mark);
        if current.changes > mark {
            *current = saved.last().cloned().unwrap_or_else(|| Checkpoint::committed(&self.state));
        }
    }
}

/// The changes of the latest commits to a catalog, oldest first.
#[derive(Default)]
pub(crate) struct RecentCommits {
    commits: VecDeque<Commit>,
    changes: usize,
}

struct Commit {
    /// The catalog version before the commit.
    from: u64,
    /// The catalog version after the commit.
    to: u64,
    changes: Vec<Change>,
}

impl RecentCommits {
    pub(crate) fn push(&mut self, from: u64, to: u64, changes: Vec<Change>) {
        self.changes += changes.len();
        self.commits.push_back(Commit { from, to, changes });
        while self.changes > RECENT_CHANGES_MAX
            && let Some(oldest) = self.commits.pop_front()
        {
            self.changes -= oldest.changes.len();
        }
    }

    /// Returns the changes that lead from one committed version to another, if they are all kept and there are at most `limit`.
    fn between(&self, from: u64, to: u64, limit: usize) -> Option<Vec<Change>> {
        let first = self.commits.partition_point(|commit| commit.from < from);
        let (mut version, mut changes) = (from, Vec::new());
        for commit in self.commits.range(first..).take_while(|commit| commit.to <= to) {
            if commit.from != version || changes.len() + commit.changes.len() > limit {
                return None;
            }
            changes.extend_from_slice(&commit.changes);
            version = commit.to;
        }
        (version == to).then_some(changes)
    }
}
