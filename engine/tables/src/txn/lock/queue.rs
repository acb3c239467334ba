//! The holders and waiters of a single lock. This code never blocks; it wakes waiters through their channels.
//!
//! Requesting, granting, cancelling and releasing take a few tree lookups for each mode, however many hold or await the lock.

use tokio::sync::oneshot;

use super::Mode;
use super::holders::Holders;
use super::mode::MODES;
use super::waiters::{Position, Waiter, Waiters};
use crate::txn::LockOwner;

/// The holders and the wait queue of one lock.
#[derive(Debug, Default)]
pub(super) struct Queue {
    holders: Holders,
    /// The waiters, if there are any.
    waiters: Option<Box<Waiters>>,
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
    /// Returns the modes that `owner` holds.
    pub(super) fn held(&self, owner: LockOwner) -> u8 {
        self.holders.modes_of(owner)
    }

    /// Iterates over the holders of `modes` other than `owner`.
    pub(super) fn other_holders(&self, owner: LockOwner, modes: u8) -> impl Iterator<Item = LockOwner> {
        self.holders.of(modes).filter(move |holder| *holder != owner)
    }

    pub(super) fn waiter(&self, owner: LockOwner) -> Option<Waiter> {
        self.waiters.as_ref()?.get(owner)
    }

    /// Returns all waiters in queue order.
    pub(super) fn waiters(&self) -> Vec<Waiter> {
        self.waiters.as_ref().map(|waiters| waiters.in_order()).unwrap_or_default()
    }

    /// Iterates over the nearest waiter ahead of `waiter` for each conflicting mode.
    pub(super) fn nearest_blockers(&self, waiter: Waiter) -> impl Iterator<Item = Waiter> {
        self.waiters
            .iter()
            .flat_map(move |waiters| waiters.nearest_ahead(waiter.position, waiter.mode.conflicts))
    }

    fn is_blocked(&self, request: Waiter) -> bool {
        self.other_holders(request.owner, request.mode.conflicts).next().is_some()
            || self.nearest_blockers(request).next().is_some()
    }

    /// Gives `owner` these modes, whatever others hold.
    pub(super) fn add_modes(&mut self, owner: LockOwner, modes: u8) {
        self.holders.add(owner, modes);
    }

    /// Grants the lock unless a holder conflicts or, depending on `policy`, an earlier waiter does.
    pub(super) fn acquire(&mut self, owner: LockOwner, mode: Mode, policy: QueuePolicy) -> Acquired {
        let held = self.held(owner);
        if held & mode.implied_by != 0 {
            return Acquired::Granted(None);
        }
        let position = match policy {
            QueuePolicy::Fair => self.first_blocked_by(held).map_or(Position::MAX, |next| next.position),
            QueuePolicy::Strict => Position::MAX,
            QueuePolicy::BypassWaiters => 0,
        };
        if !self.is_empty() && self.is_blocked(Waiter { owner, mode, position }) {
            return Acquired::Blocked;
        }
        self.holders.add(owner, mode.bit);
        Acquired::Granted(Some(held))
    }

    pub(super) fn first_blocked_by(&self, held: u8) -> Option<Waiter> {
        let blocked = self.waiters.as_ref()?.heads(u8::MAX).filter(|head| head.mode.conflicts & held != 0);
        blocked.min_by_key(|head| head.position)
    }

    /// Whether the first waiter that `owner` blocks holds a mode that conflicts with `mode`, so that neither could ever upgrade.
    pub(super) fn is_upgrade_deadlock(&self, owner: LockOwner, mode: Mode) -> bool {
        self.first_blocked_by(self.held(owner))
            .is_some_and(|other| self.held(other.owner) & mode.conflicts != 0)
    }

    /// Adds `owner` to the queue: ahead of the first waiter that its modes block, or else at the end.
    pub(super) fn wait(&mut self, owner: LockOwner, mode: Mode, wake: oneshot::Sender<()>) {
        let next = self.first_blocked_by(self.held(owner)).map(|next| next.owner);
        self.waiters.get_or_insert_default().insert(owner, mode, next, wake);
    }

    /// Returns the holders and earlier waiters that block `owner`.
    pub(super) fn blockers(&self, owner: LockOwner) -> Vec<LockOwner> {
        let Some(waiter) = self.waiter(owner) else { return Vec::new() };
        let ahead = self.waiters().into_iter().filter(|other| other.blocks(waiter)).map(|other| other.owner);
        self.other_holders(owner, waiter.mode.conflicts).chain(ahead).collect()
    }

    /// Removes `owner` as both holder and waiter.
    pub(super) fn remove(&mut self, owner: LockOwner) {
        self.dequeue(owner);
        self.reduce(owner, 0);
    }

    /// Releases the modes of `owner` that are not in `kept`.
    pub(super) fn reduce(&mut self, owner: LockOwner, kept: u8) {
        self.holders.remove(owner, !kept);
        self.wake();
    }

    /// Cancels `owner`'s wait for `mode`. If the mode was granted in the meantime, it is released.
    pub(super) fn give_up(&mut self, owner: LockOwner, mode: Mode) {
        self.dequeue(owner);
        self.reduce(owner, !mode.bit);
    }

    /// Puts the waiters in a new order, which must list them all.
    pub(super) fn reorder(&mut self, order: &[Waiter]) {
        if let Some(waiters) = &mut self.waiters {
            waiters.renumber(order);
        }
        self.wake();
    }

    /// Iterates over the holders and waiters as (owner, mode bit, granted).
    pub(super) fn entries(&self) -> impl Iterator<Item = (LockOwner, u8, bool)> {
        let held = (0..MODES).flat_map(|n| self.holders.of(1 << n).map(move |owner| (owner, 1u8 << n, true)));
        held.chain(self.waiters().into_iter().map(|waiter| (waiter.owner, waiter.mode.bit, false)))
    }

    fn dequeue(&mut self, owner: LockOwner) -> Option<oneshot::Sender<()>> {
        let wake = self.waiters.as_mut()?.remove(owner);
        self.waiters.take_if(|waiters| waiters.is_empty());
        wake
    }

    /// Grants the lock to every waiter that nothing blocks, and wakes only those.
    fn wake(&mut self) {
        while let Some(Waiter { owner, mode, .. }) = self.next_to_grant() {
            self.holders.add(owner, mode.bit);
            if let Some(wake) = self.dequeue(owner) {
                // A send error means that the waiter was cancelled. Its guard then releases the lock through `give_up`.
                let _ = wake.send(());
            }
        }
    }

    /// Finds a waiter that nothing blocks. What blocks the first waiter for a mode also blocks the later ones, except for one that
    /// is itself the only holder in the way.
    fn next_to_grant(&self) -> Option<Waiter> {
        let waiters = self.waiters.as_ref()?;
        waiters.heads(u8::MAX).find_map(|head| {
            let candidate = match self.other_holders(head.owner, head.mode.conflicts).next() {
                Some(holder) => waiters.get(holder)?,
                None => head,
            };
            (!self.is_blocked(candidate)).then_some(candidate)
        })
    }

    /// Whether the lock has no holders or waiters, so that the queue can be removed.
    pub(super) fn is_empty(&self) -> bool {
        self.holders.is_empty() && self.waiters.is_none()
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
        queue.give_up(B, RowLock::Update.into());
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
