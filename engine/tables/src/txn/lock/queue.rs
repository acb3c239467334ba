//! The holders and waiters of a single lock. This code never blocks; it wakes waiters through their channels.

use std::collections::VecDeque;

use tokio::sync::oneshot;

use super::Mode;
use crate::txn::LockOwner;

#[derive(Debug)]
struct Holder {
    owner: LockOwner,
    modes: u8,
}

#[derive(Debug)]
struct Waiter {
    owner: LockOwner,
    mode: Mode,
    wake: oneshot::Sender<()>,
}

/// The holders and the wait queue of one lock.
#[derive(Debug, Default)]
pub(super) struct Queue {
    holders: Vec<Holder>,
    waiters: VecDeque<Waiter>,
}

/// Whether a new request queues behind earlier waiters that it conflicts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QueuePolicy {
    /// The request queues behind conflicting waiters, except those that wait for a mode that the requester already holds, because
    /// they could never be granted first.
    Fair,
    /// The request queues behind all conflicting waiters. PostgreSQL likewise rejects NOWAIT on a table or advisory lock as soon
    /// as a conflicting request is waiting.
    Strict,
    /// The request bypasses all waiters if it is compatible with the holders, as in PostgreSQL for rows. An insert that references
    /// a row therefore never waits behind a delete that is itself waiting.
    BypassWaiters,
}

/// The result of [`Queue::acquire`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Acquired {
    /// The lock was granted. Holds the owner's previous modes, or `None` if those already covered the request.
    Granted(Option<u8>),
    /// A conflicting holder or waiter blocks the request.
    Blocked,
}

impl Queue {
    fn modes_of(&self, owner: LockOwner) -> u8 {
        self.holders.iter().find(|h| h.owner == owner).map_or(0, |h| h.modes)
    }

    fn holders_conflict(&self, owner: LockOwner, mode: Mode) -> bool {
        self.holders.iter().any(|h| h.owner != owner && h.modes & mode.conflicts != 0)
    }

    fn grant(&mut self, owner: LockOwner, mode: Mode) {
        self.add_modes(owner, mode.bit);
    }

    /// Gives `owner` these modes, whatever others hold.
    pub(super) fn add_modes(&mut self, owner: LockOwner, modes: u8) {
        match self.holders.iter_mut().find(|h| h.owner == owner) {
            Some(holder) => holder.modes |= modes,
            None => self.holders.push(Holder { owner, modes }),
        }
    }

    /// Grants the lock unless a holder conflicts or, depending on `turns`, an earlier waiter does.
    pub(super) fn acquire(&mut self, owner: LockOwner, mode: Mode, turns: QueuePolicy) -> Acquired {
        let held = self.modes_of(owner);
        if held & mode.implied_by != 0 {
            return Acquired::Granted(None);
        }
        let overtakes = |w: &Waiter| w.owner != owner && w.mode.bit & mode.conflicts != 0;
        let before = match turns {
            QueuePolicy::Fair => self.place(held),
            QueuePolicy::Strict => self.waiters.len(),
            QueuePolicy::BypassWaiters => 0,
        };
        let waits_its_turn = self.waiters.iter().take(before).any(overtakes);
        if waits_its_turn || self.holders_conflict(owner, mode) {
            return Acquired::Blocked;
        }
        self.grant(owner, mode);
        Acquired::Granted(Some(held))
    }

    /// Returns the queue position for an owner that holds the modes `held`: before the first waiter that these modes block, or
    /// else at the end.
    fn place(&self, held: u8) -> usize {
        self.waiters.iter().position(|w| w.mode.conflicts & held != 0).unwrap_or(self.waiters.len())
    }

    /// Adds `owner` to the wait queue.
    pub(super) fn wait(&mut self, owner: LockOwner, mode: Mode, wake: oneshot::Sender<()>) {
        let at = self.place(self.modes_of(owner));
        self.waiters.insert(at, Waiter { owner, mode, wake });
    }

    /// Returns the other owners that hold a mode that conflicts with `mode`.
    pub(super) fn holders_against(&self, owner: LockOwner, mode: Mode) -> Vec<LockOwner> {
        let conflicting = self.holders.iter().filter(|h| h.owner != owner && h.modes & mode.conflicts != 0);
        conflicting.map(|h| h.owner).collect()
    }

    /// Returns the holders and earlier waiters that block `owner`.
    pub(super) fn blockers(&self, owner: LockOwner) -> Vec<LockOwner> {
        let Some(at) = self.waiters.iter().position(|w| w.owner == owner) else {
            return Vec::new();
        };
        let conflicts = self.waiters[at].mode.conflicts;
        let holders = self.holders.iter().filter(|h| h.modes & conflicts != 0).map(|h| h.owner);
        let ahead = self.waiters.iter().take(at).filter(|w| w.mode.bit & conflicts != 0).map(|w| w.owner);
        holders.chain(ahead).filter(|o| *o != owner).collect()
    }

    /// Removes `owner` as both holder and waiter.
    pub(super) fn remove(&mut self, owner: LockOwner) {
        self.holders.retain(|h| h.owner != owner);
        self.waiters.retain(|w| w.owner != owner);
        self.wake();
    }

    /// Reduces the modes that `owner` holds to `before`.
    pub(super) fn reduce(&mut self, owner: LockOwner, before: u8) {
        if let Some(at) = self.holders.iter().position(|h| h.owner == owner) {
            self.holders[at].modes &= before;
            if self.holders[at].modes == 0 {
                self.holders.swap_remove(at);
            }
        }
        self.wake();
    }

    /// Cancels `owner`'s wait for `mode`. If the mode was granted in the meantime, it is released, unless it is in the previously
    /// `held` modes.
    pub(super) fn give_up(&mut self, owner: LockOwner, mode: Mode, held: u8) {
        let waiting = self.waiters.len();
        self.waiters.retain(|w| w.owner != owner);
        if waiting == self.waiters.len()
            && let Some(at) = self.holders.iter().position(|h| h.owner == owner)
        {
            self.holders[at].modes = (self.holders[at].modes & !mode.bit) | held;
            if self.holders[at].modes == 0 {
                self.holders.swap_remove(at);
            }
        }
        self.wake();
    }

    /// Iterates over the holders and waiters as (owner, modes, granted).
    pub(super) fn entries(&self) -> impl Iterator<Item = (LockOwner, u8, bool)> {
        let held = self.holders.iter().map(|holder| (holder.owner, holder.modes, true));
        held.chain(self.waiters.iter().map(|waiter| (waiter.owner, waiter.mode.bit, false)))
    }

    /// Returns the modes that `owner` holds.
    pub(super) fn held(&self, owner: LockOwner) -> u8 {
        self.modes_of(owner)
    }

    /// Grants the lock to every eligible waiter in queue order. No waiter overtakes an earlier one that it conflicts with.
    fn wake(&mut self) {
        let mut blocked = 0u8;
        let mut at = 0;
        while at < self.waiters.len() {
            let (owner, mode) = (self.waiters[at].owner, self.waiters[at].mode);
            if blocked & mode.conflicts != 0 || self.holders_conflict(owner, mode) {
                blocked |= mode.bit;
                at += 1;
                continue;
            }
            self.grant(owner, mode);
            if let Some(waiter) = self.waiters.remove(at) {
                // A send error means that the waiter was cancelled. Its guard then releases the lock through
                // `give_up`.
                let _ = waiter.wake.send(());
            }
        }
    }

    /// Whether the lock has no holders or waiters, so that the queue can be removed.
    pub(super) fn is_empty(&self) -> bool {
        self.holders.is_empty() && self.waiters.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::txn::{RowLock, TableLock};

    const A: LockOwner = LockOwner(1);
    const B: LockOwner = LockOwner(2);
    const C: LockOwner = LockOwner(3);

    fn wait(queue: &mut Queue, owner: LockOwner, lock: RowLock) -> oneshot::Receiver<()> {
        let (wake, woken) = oneshot::channel();
        assert_eq!(queue.acquire(owner, lock.into(), QueuePolicy::Fair), Acquired::Blocked);
        queue.wait(owner, lock.into(), wake);
        woken
    }

    #[test]
    fn waiters_are_served_in_order_and_sharers_together() {
        let mut queue = Queue::default();
        assert_eq!(queue.acquire(A, RowLock::Update.into(), QueuePolicy::Fair), Acquired::Granted(Some(0)));
        assert_eq!(queue.acquire(A, RowLock::Share.into(), QueuePolicy::Fair), Acquired::Granted(None));
        let mut b = wait(&mut queue, B, RowLock::Share);
        let mut c = wait(&mut queue, C, RowLock::KeyShare);
        assert!(b.try_recv().is_err());
        queue.remove(A);
        assert!(b.try_recv().is_ok() && c.try_recv().is_ok());
        queue.remove(B);
        queue.remove(C);
        assert!(queue.is_empty());
    }

    #[test]
    fn a_newcomer_does_not_overtake_one_that_it_would_block() {
        let mut queue = Queue::default();
        queue.acquire(A, RowLock::Share.into(), QueuePolicy::Fair);
        let mut b = wait(&mut queue, B, RowLock::Update);
        let mut c = wait(&mut queue, C, RowLock::Share);
        assert_eq!(queue.blockers(C), vec![B]);
        queue.remove(A);
        assert!(b.try_recv().is_ok() && c.try_recv().is_err());
        queue.remove(B);
        assert!(c.try_recv().is_ok());
    }

    #[test]
    fn where_turns_are_passed_a_newcomer_waits_for_holders_only() {
        let mut queue = Queue::default();
        queue.acquire(A, RowLock::Share.into(), QueuePolicy::BypassWaiters);
        let mut b = wait(&mut queue, B, RowLock::Update);
        assert_eq!(queue.acquire(C, RowLock::Share.into(), QueuePolicy::Fair), Acquired::Blocked);
        assert_eq!(
            queue.acquire(C, RowLock::Share.into(), QueuePolicy::BypassWaiters),
            Acquired::Granted(Some(0))
        );
        assert_eq!(queue.blockers(B), vec![A, C]);
        queue.remove(A);
        assert!(b.try_recv().is_err());
        queue.remove(C);
        assert!(b.try_recv().is_ok());
    }

    #[test]
    fn giving_up_lets_those_behind_through() {
        let mut queue = Queue::default();
        queue.acquire(A, RowLock::Share.into(), QueuePolicy::Fair);
        let _b = wait(&mut queue, B, RowLock::Update);
        let mut c = wait(&mut queue, C, RowLock::Share);
        queue.give_up(B, RowLock::Update.into(), 0);
        assert!(c.try_recv().is_ok());
        assert_eq!(queue.held(B), 0);
    }

    #[test]
    fn an_upgrade_waits_for_the_other_holder_only() {
        let mut queue = Queue::default();
        queue.acquire(A, RowLock::KeyShare.into(), QueuePolicy::Fair);
        queue.acquire(B, RowLock::KeyShare.into(), QueuePolicy::Fair);
        let _c = wait(&mut queue, C, RowLock::Update);
        let mut a = wait(&mut queue, A, RowLock::Update);
        assert_eq!(queue.blockers(A), vec![B]);
        queue.remove(B);
        assert!(a.try_recv().is_ok());
    }

    #[test]
    fn a_holder_passes_only_those_who_wait_for_what_it_holds() {
        let table = |lock: TableLock| Mode::from(lock);
        let mut queue = Queue::default();
        for (owner, lock) in [(A, TableLock::AccessShare), (B, TableLock::RowExclusive)] {
            assert_eq!(queue.acquire(owner, table(lock), QueuePolicy::Fair), Acquired::Granted(Some(0)));
        }
        let (wake, mut c) = oneshot::channel();
        queue.wait(C, table(TableLock::Share), wake);
        // C waits for B, not for A.
        assert_eq!(queue.acquire(A, table(TableLock::RowExclusive), QueuePolicy::Fair), Acquired::Blocked);
        let mode = table(TableLock::ShareRowExclusive);
        assert_eq!(queue.acquire(B, mode, QueuePolicy::Strict), Acquired::Blocked);
        let got = queue.acquire(B, mode, QueuePolicy::Fair);
        assert!(matches!(got, Acquired::Granted(Some(_))), "{got:?}");
        queue.remove(B);
        assert!(c.try_recv().is_ok());
    }

    #[test]
    fn going_back_to_a_weaker_mode_lets_others_through() {
        let mut queue = Queue::default();
        queue.acquire(A, RowLock::KeyShare.into(), QueuePolicy::Fair);
        let before = Mode::from(RowLock::KeyShare).bit;
        assert_eq!(
            queue.acquire(A, RowLock::Update.into(), QueuePolicy::Fair),
            Acquired::Granted(Some(before))
        );
        let mut b = wait(&mut queue, B, RowLock::Share);
        queue.reduce(A, before);
        assert!(b.try_recv().is_ok());
        assert_eq!(queue.held(A), before);
        queue.reduce(A, 0);
        assert_eq!(queue.held(A), 0);
    }
}
