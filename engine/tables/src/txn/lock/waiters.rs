//! The waiters for one lock in queue order, indexed by mode and by owner so that no common operation scans them.

use std::collections::BTreeMap;

use tokio::sync::oneshot;

use super::mode::{MODES, Mode, mode_numbers};
use crate::txn::LockOwner;

/// A place in the queue. Positions are sparse, so that a waiter fits between two others.
pub(super) type Position = u128;

/// The distance from the last waiter to one that joins at the end.
const APPEND_STEP: Position = 1 << 64;
/// The largest distance from a waiter to one that is inserted after it.
const INSERT_STEP: Position = 1 << 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Waiter {
    pub(super) owner: LockOwner,
    pub(super) mode: Mode,
    pub(super) position: Position,
}

impl Waiter {
    /// Whether `other` must let this waiter go first.
    pub(super) fn blocks(self, other: Waiter) -> bool {
        self.position < other.position && self.mode.bit & other.mode.conflicts != 0
    }
}

#[derive(Debug, Default)]
pub(super) struct Waiters {
    by_mode: [BTreeMap<Position, Waiter>; MODES],
    by_owner: BTreeMap<LockOwner, (Waiter, oneshot::Sender<()>)>,
}

impl Waiters {
    pub(super) fn get(&self, owner: LockOwner) -> Option<Waiter> {
        self.by_owner.get(&owner).map(|(waiter, _)| *waiter)
    }

    /// Iterates over the first waiter for each of `modes`.
    pub(super) fn heads(&self, modes: u8) -> impl Iterator<Item = Waiter> {
        mode_numbers(modes).filter_map(|n| self.by_mode[n].first_key_value()).map(|(_, waiter)| *waiter)
    }

    /// Iterates over the last waiter before `position` for each of `modes`.
    pub(super) fn nearest_ahead(&self, position: Position, modes: u8) -> impl Iterator<Item = Waiter> {
        mode_numbers(modes)
            .filter_map(move |n| self.by_mode[n].range(..position).next_back())
            .map(|(_, waiter)| *waiter)
    }

    /// Returns all waiters in queue order.
    pub(super) fn in_order(&self) -> Vec<Waiter> {
        let mut all: Vec<Waiter> = self.by_mode.iter().flat_map(BTreeMap::values).copied().collect();
        all.sort_by_key(|waiter| waiter.position);
        all
    }

    /// Adds a waiter just ahead of the waiter `next`, or else at the end.
    pub(super) fn insert(
        &mut self,
        owner: LockOwner,
        mode: Mode,
        next: Option<LockOwner>,
        wake: oneshot::Sender<()>,
    ) {
        let end = next.and_then(|next| self.get(next)).map_or(Position::MAX, |next| next.position);
        let previous = self.nearest_ahead(end, u8::MAX).map(|waiter| waiter.position).max().unwrap_or(0);
        let step = ((end - previous) / 2).min(if next.is_some() { INSERT_STEP } else { APPEND_STEP });
        if step == 0 {
            self.renumber(&self.in_order());
            return self.insert(owner, mode, next, wake);
        }
        let waiter = Waiter { owner, mode, position: previous + step };
        self.by_mode[mode.number()].insert(waiter.position, waiter);
        self.by_owner.insert(owner, (waiter, wake));
    }

    /// Removes a waiter, and returns the channel that wakes it.
    pub(super) fn remove(&mut self, owner: LockOwner) -> Option<oneshot::Sender<()>> {
        let (waiter, wake) = self.by_owner.remove(&owner)?;
        self.by_mode[waiter.mode.number()].remove(&waiter.position);
        Some(wake)
    }

    /// Assigns new positions. `order` must list every waiter.
    pub(super) fn renumber(&mut self, order: &[Waiter]) {
        self.by_mode = Default::default();
        for (n, listed) in order.iter().enumerate() {
            if let Some((waiter, _)) = self.by_owner.get_mut(&listed.owner) {
                waiter.position = (n as Position + 1) * APPEND_STEP;
                self.by_mode[waiter.mode.number()].insert(waiter.position, *waiter);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_owner.is_empty()
    }
}
