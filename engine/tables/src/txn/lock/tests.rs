//! Checks the queues and the deadlock search against definitions that look at every holder and waiter.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use tokio::sync::oneshot;

use super::deadlock::{Blocked, Verdict, WaitGraph, check};
use super::queue::{Acquired, Queue, QueuePolicy};
use super::waiters::Waiters;
use super::{DatabaseNumber, LockKey, Mode, TableLock};
use crate::txn::LockOwner;

const LOCKS: [TableLock; 8] = [
    TableLock::AccessShare,
    TableLock::RowShare,
    TableLock::RowExclusive,
    TableLock::ShareUpdateExclusive,
    TableLock::Share,
    TableLock::ShareRowExclusive,
    TableLock::Exclusive,
    TableLock::AccessExclusive,
];
const OWNERS: u64 = 8;

#[derive(Default)]
struct World {
    queues: BTreeMap<LockKey, Queue>,
    waits: BTreeMap<LockOwner, (LockKey, Mode, oneshot::Receiver<()>)>,
    /// The waiters whose `deadlock_timeout` is still running.
    unchecked: BTreeSet<LockOwner>,
    /// How often a search has looked at a session.
    visits: Cell<u64>,
}

impl WaitGraph for World {
    fn session_of(&self, owner: LockOwner) -> LockOwner {
        self.visits.set(self.visits.get() + 1);
        owner
    }

    fn wait_of(&self, session: LockOwner) -> Option<Blocked> {
        self.waits.get(&session).map(|(key, ..)| Blocked::InQueue(*key, session))
    }

    fn queue(&self, key: LockKey) -> Option<&Queue> {
        self.queues.get(&key)
    }

    fn queue_mut(&mut self, key: LockKey) -> Option<&mut Queue> {
        self.queues.get_mut(&key)
    }
}

impl World {
    fn request(&mut self, owner: LockOwner, table: u32, lock: TableLock, policy: QueuePolicy) {
        let (key, mode) = (LockKey::Table(DatabaseNumber::FIRST, table), Mode::from(lock));
        let queue = self.queues.entry(key).or_default();
        if !self.waits.contains_key(&owner) && queue.acquire(owner, mode, policy) == Acquired::Blocked {
            let (wake, woken) = oneshot::channel();
            let is_hopeless = queue.is_upgrade_deadlock(owner, mode);
            queue.wait(owner, mode, wake);
            self.waits.insert(owner, (key, mode, woken));
            self.unchecked.insert(owner);
            assert!(!is_hopeless || self.is_on_cycle(owner, false));
        }
    }

    fn cancel(&mut self, owner: LockOwner) {
        if let Some((key, mode, _)) = self.waits.remove(&owner) {
            self.queue_mut(key).unwrap().give_up(owner, mode);
        }
    }

    fn end(&mut self, owner: LockOwner) {
        self.waits.remove(&owner);
        self.queues.values_mut().for_each(|queue| queue.remove(owner));
    }

    fn blockers(&self, owner: LockOwner, with_soft: bool) -> Vec<LockOwner> {
        let Some((key, mode, _)) = self.waits.get(&owner) else { return Vec::new() };
        let ahead = self.queues[key].entries().take_while(|(other, _, granted)| *granted || *other != owner);
        ahead
            .filter(|(other, bit, granted)| {
                *other != owner && bit & mode.conflicts != 0 && (*granted || with_soft)
            })
            .map(|(other, ..)| other)
            .collect()
    }

    fn is_on_cycle(&self, owner: LockOwner, with_soft: bool) -> bool {
        let (mut todo, mut seen) = (vec![owner], BTreeSet::new());
        while let Some(next) = todo.pop() {
            todo.extend(self.blockers(next, with_soft).into_iter().filter(|other| seen.insert(*other)));
        }
        seen.contains(&owner)
    }

    fn on_cycles(&self, with_soft: bool) -> BTreeSet<LockOwner> {
        self.waits.keys().copied().filter(|owner| self.is_on_cycle(*owner, with_soft)).collect()
    }

    /// Lets the woken waiters go on, and checks that exactly those were woken that nothing blocks.
    fn settle(&mut self) {
        self.waits.retain(|owner, (key, mode, woken)| {
            let is_woken = woken.try_recv().is_ok();
            assert_eq!(is_woken, self.queues[&*key].held(*owner) & mode.bit != 0);
            !is_woken
        });
        assert!(self.waits.keys().all(|owner| !self.blockers(*owner, true).is_empty()));
        for queue in self.queues.values() {
            let held: Vec<_> = queue.entries().filter(|(.., granted)| *granted).collect();
            for (owner, bit, _) in &held {
                let conflicts = Mode::from(LOCKS[bit.trailing_zeros() as usize]).conflicts;
                assert!(held.iter().all(|(other, bit, _)| other == owner || bit & conflicts == 0));
            }
        }
    }

    fn time_out(&mut self, owner: LockOwner) {
        if !self.unchecked.remove(&owner) {
            return;
        }
        let (deadlocked, entangled) = (self.on_cycles(false), self.on_cycles(true));
        let verdict = check(self, owner);
        self.settle();
        assert_eq!(verdict == Verdict::Deadlock, deadlocked.contains(&owner));
        assert!(self.on_cycles(true).is_subset(&entangled), "reordering has made a cycle");
        match verdict {
            Verdict::Clear => assert!(!self.is_on_cycle(owner, true)),
            Verdict::Deadlock => self.cancel(owner),
            Verdict::Undecided => {
                assert!(!deadlocked.is_empty());
                self.unchecked.insert(owner);
            }
        }
        self.settle();
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(sextant_testkit::by_tier(1000, 4000, 100_000)))]
    #[test]
    fn only_hard_cycles_cost_a_victim_and_no_cycle_outlasts_the_checks(
        steps in proptest::collection::vec((0..16u8, 0..OWNERS, 0..3u32, 0..11usize), 1..80)
    ) {
        let mut world = World::default();
        for (action, owner, table, lock) in steps {
            let (owner, lock) = (LockOwner(owner), LOCKS[lock % LOCKS.len()]);
            match action {
                0 => world.end(owner),
                1 => world.cancel(owner),
                2..=4 => world.time_out(owner),
                5 => world.request(owner, table, lock, QueuePolicy::BypassWaiters),
                _ => world.request(owner, table, lock, QueuePolicy::Fair),
            }
            world.settle();
        }
        (0..2 * OWNERS).for_each(|n| world.time_out(LockOwner(n % OWNERS)));
        prop_assert!(world.unchecked.is_empty() && world.on_cycles(true).is_empty());
        (0..OWNERS).for_each(|n| world.end(LockOwner(n)));
        prop_assert!(world.queues.values().all(Queue::is_empty));
    }
}

#[test]
fn a_check_visits_a_few_sessions_however_long_the_queue_is() {
    let mut world = World::default();
    for n in 0..=1000 {
        let lock = if n % 2 == 0 { TableLock::Exclusive } else { TableLock::Share };
        world.request(LockOwner(n), 1, lock, QueuePolicy::Fair);
    }
    for n in 1..=1000 {
        assert_eq!(check(&mut world, LockOwner(n)), Verdict::Clear);
        assert!(world.visits.take() <= 12);
    }
    world.end(LockOwner(0));
    world.waits.retain(|_, (.., woken)| woken.try_recv().is_err());
    assert_eq!(world.waits.len(), 999);
}

#[test]
fn the_order_survives_more_insertions_at_one_place_than_positions_have_bits() {
    let mut waiters = Waiters::default();
    for n in 0..200u64 {
        let next = n.checked_sub(1).map(LockOwner);
        waiters.insert(LockOwner(n), LOCKS[n as usize % 8].into(), next, oneshot::channel().0);
    }
    assert!(waiters.in_order().iter().map(|waiter| waiter.owner.0).eq((0..200).rev()));
}
