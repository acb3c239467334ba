//! Walks along the versions of a row, from the newest to the oldest.
//!
//! A history can be far larger than the cache, so a walk must outlive the attempts of its step: create it outside the step's
//! closure. An attempt that has made progress ends with [`StepInterruption::Advanced`], and the next one continues there.

use std::sync::Arc;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::shortcuts::Shortcut;
use super::version::Header;
use super::visibility::split;
use super::{Outcome, TransactionSystem, TxId};

/// The number of versions after which a walk lets other tasks run.
const VERSIONS_PER_ATTEMPT: usize = 1024;
/// The number of versions that a walk skips before it looks for shortcuts. Most walks are shorter, and take no lock.
const VERSIONS_BEFORE_SHORTCUTS: usize = 2;
/// The number of versions that a new shortcut must save.
const SHORTCUT_VERSIONS_MIN: usize = 16;

/// Consecutive skipped versions that are either all committed or all uncommitted.
struct Run {
    /// The oldest of them, and its outcome.
    last: (Header, Outcome),
    /// The writer of the first one at which the walk could have taken a shortcut.
    entered_by: TxId,
    length: usize,
}

fn is_committed(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Committed(_))
}

/// A position in the history of one row. Unless the row is known to be unchanged, a registered snapshot must protect the undo
/// records for as long as the walk lasts.
pub(crate) struct VersionWalk {
    tree: Tree,
    row: u64,
    head: Header,
    /// The header of the version at which the walk stands. At the end, that is the oldest version.
    pub(crate) header: Header,
    /// The row bytes of that version.
    pub(crate) bytes: Vec<u8>,
    /// The writer of the oldest skipped version that was not rolled back.
    pub(super) skipped_writer: Option<TxId>,
    pub(crate) takes_shortcuts: bool,
    is_at_end: bool,
    /// The outcome of the version, once a visitor has seen it.
    visited: Option<Outcome>,
    /// The number of moves so far.
    depth: usize,
    run: Option<Run>,
    /// The row's shortcuts that this walk has not used, once it has looked them up.
    shortcuts: Option<Vec<Arc<Shortcut>>>,
}

/// A walk that is started by a step, and kept for its later attempts.
pub(crate) type SavedWalk = Option<Box<VersionWalk>>;

impl VersionWalk {
    /// Starts at the newest version, which is the row's stored `value`.
    pub(crate) fn new(tree: &Tree, row: u64, value: &[u8]) -> Result<VersionWalk, StorageError> {
        let (head, bytes) = split(tree, value)?;
        Ok(VersionWalk {
            tree: *tree,
            row,
            head,
            header: head,
            bytes: bytes.to_vec(),
            skipped_writer: None,
            takes_shortcuts: true,
            is_at_end: false,
            visited: None,
            depth: 0,
            run: None,
            shortcuts: None,
        })
    }

    /// Returns the saved walk if it started at this stored value, and else replaces it with a new one.
    pub(crate) fn resume<'w>(
        saved: &'w mut SavedWalk,
        tree: &Tree,
        row: u64,
        value: &[u8],
    ) -> Step<&'w mut VersionWalk> {
        let (head, _) = split(tree, value)?;
        let walk = match saved.take().filter(|walk| (walk.tree, walk.row, walk.head) == (*tree, row, head)) {
            Some(walk) => walk,
            None => Box::new(VersionWalk::new(tree, row, value)?),
        };
        Ok(saved.insert(walk))
    }

    pub(crate) fn row(&self) -> u64 {
        self.row
    }

    /// Moves to the first version for which `skips` is false, and returns its outcome. Returns `None` if there is none.
    ///
    /// `skips` is not called for every version. If it holds for a committed version, it must hold for the newer committed ones,
    /// and for the others of that commit. If it holds for an uncommitted version, it must hold for all newer ones.
    pub(crate) fn skip_while(
        &mut self,
        system: &TransactionSystem,
        skips: impl Fn(&Header, Outcome) -> bool,
    ) -> Step<Option<Outcome>> {
        let start = self.depth;
        let found = self.skip(system, &skips, start);
        found.map_err(|stop| stop.after_progress(self.depth > start))
    }

    /// Moves to the first version that is not rolled back, and returns its outcome.
    pub(crate) fn skip_aborted(&mut self, system: &TransactionSystem) -> Step<Option<Outcome>> {
        self.skip_while(system, |_, outcome| outcome == Outcome::Aborted)
    }

    /// Calls `visit` once on each further version that is not rolled back, until it returns false. The walk ends at the first
    /// version that every snapshot sees. If `visit` is interrupted, it is called on the same version again.
    pub(crate) fn visit(
        &mut self,
        system: &TransactionSystem,
        mut visit: impl FnMut(&Header, Outcome, &[u8]) -> Step<bool>,
    ) -> Step<()> {
        let start = self.depth;
        let mut attempt = || loop {
            if let Some(outcome) = self.visited {
                let moved = self.move_to_previous(system);
                // The horizon may have advanced since the caller read it, and the undo page may then have been reused. So what was
                // read counts only if the horizon is still below this version afterwards.
                if matches!(outcome, Outcome::Committed(lsn) if system.is_within_horizon(lsn, &self.tree)) {
                    return Ok(());
                }
                moved?;
                self.visited = None;
            }
            let Some(outcome) = self.skip(system, &|_, outcome| outcome == Outcome::Aborted, start)? else {
                return Ok(());
            };
            if !visit(&self.header, outcome, &self.bytes)? {
                return Ok(());
            }
            self.visited = Some(outcome);
        };
        let result: Step<()> = attempt();
        result.map_err(|stop| stop.after_progress(self.depth > start))
    }

    /// Does the work of [`VersionWalk::skip_while`] in an attempt that began at the depth `start`.
    fn skip(
        &mut self,
        system: &TransactionSystem,
        skips: &impl Fn(&Header, Outcome) -> bool,
        start: usize,
    ) -> Step<Option<Outcome>> {
        while !self.is_at_end {
            if self.depth - start >= VERSIONS_PER_ATTEMPT {
                return Err(StepInterruption::Advanced(None));
            }
            let (header, outcome) = (self.header, system.outcome(self.header.txid)?);
            if !skips(&header, outcome) {
                self.end_run(system);
                return Ok(Some(outcome));
            }
            if self.run.as_ref().is_some_and(|run| is_committed(run.last.1) != is_committed(outcome)) {
                self.end_run(system);
            }
            let uses_shortcuts = self.takes_shortcuts && self.depth >= VERSIONS_BEFORE_SHORTCUTS;
            let jumped = if uses_shortcuts { self.take_shortcut(system, outcome, skips)? } else { None };
            let last = match jumped {
                Some(last) => last,
                None => self.move_to_previous(system).map(|()| (header, outcome))?,
            };
            if last.1 != Outcome::Aborted {
                self.skipped_writer = Some(last.0.txid);
            }
            if uses_shortcuts {
                let run = self.run.get_or_insert(Run { last, entered_by: header.txid, length: 0 });
                (run.last, run.length) = (last, run.length + 1);
            }
        }
        self.end_run(system);
        Ok(None)
    }

    fn move_to_previous(&mut self, system: &TransactionSystem) -> Step<()> {
        match system.previous_version(&self.tree, self.row, &self.header, &mut self.bytes)? {
            Some(older) => self.header = older,
            None => self.is_at_end = true,
        }
        self.depth += 1;
        Ok(())
    }

    /// Takes the longest shortcut from the present version, which is to be skipped. Returns the oldest version that it passed.
    fn take_shortcut(
        &mut self,
        system: &TransactionSystem,
        outcome: Outcome,
        skips: &impl Fn(&Header, Outcome) -> bool,
    ) -> Step<Option<(Header, Outcome)>> {
        // A shortcut over committed versions starts at any of them, so the first has found the longest.
        if is_committed(outcome) && self.run.is_some() {
            return Ok(None);
        }
        let known = self.shortcuts.get_or_insert_with(|| system.shortcuts.of_row(self.tree.root, self.row));
        let mut longest: Option<(usize, Outcome)> = None;
        for (n, shortcut) in known.iter().enumerate().filter(|(_, one)| one.starts_at(&self.header, outcome))
        {
            let last = match shortcut.commit {
                Some(lsn) => Outcome::Committed(lsn),
                None => system.outcome(shortcut.last.txid)?,
            };
            if skips(&shortcut.last, last)
                && longest.is_none_or(|(best, _)| shortcut.age() < known[best].age())
            {
                longest = Some((n, last));
            }
        }
        let Some((n, last)) = longest else { return Ok(None) };
        let shortcut = known.swap_remove(n);
        (self.header, self.is_at_end) = (shortcut.header, shortcut.is_at_end);
        self.bytes.clone_from(&shortcut.bytes);
        self.depth += 1;
        Shortcut::count_use();
        Ok(Some((shortcut.last, last)))
    }

    /// Leaves a shortcut to the present version, if the run before it was long.
    fn end_run(&mut self, system: &TransactionSystem) {
        let Some(Run { last: (last, outcome), entered_by, length }) = self.run.take() else { return };
        if length >= SHORTCUT_VERSIONS_MIN {
            let commit = if let Outcome::Committed(lsn) = outcome { Some(lsn) } else { None };
            let (header, bytes, is_at_end) = (self.header, self.bytes.clone(), self.is_at_end);
            let shortcut = Shortcut { entered_by, last, commit, header, bytes, is_at_end };
            system.shortcuts.add(self.tree.root, self.row, shortcut);
        }
    }
}
