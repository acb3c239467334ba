//! The table locks of each session, and the fast path that keeps those of queries and DML out of the queues.
//!
//! The three **weak** modes do not conflict with each other. While no session holds or awaits a **strong** mode (SHARE and above) on
//! a table, a weak lock is only an entry in its session's stripe. A strong request first raises the table's counter, and then copies
//! the entries of all stripes to the queue. A weak request reads the counter under its stripe's mutex, so it either sees the strong
//! request or is seen by it.
//!
//! An entry counts how many transactions of its session hold each mode. The queue knows only the session.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU32, Ordering};

use sextant_resources::sync::Mutex;
use tokio::sync::watch;

use super::mode::{MODES, mode_numbers};
use super::{LockKey, LockManager, LockWait, Mode, Release, WaitLimits};
use crate::txn::{LockOwner, TxnError};

const STRIPES: usize = 64;
/// Tables share the counters by hash. A collision only sends weak requests to the queue.
const COUNTERS: usize = 1024;
const WEAK: u8 = 0b0000_0111;
const STRONG: u8 = 0b1111_0000;

/// What one session holds on one table.
#[derive(Default)]
struct Holding {
    counts: [u32; MODES],
    /// The modes whose count is not zero.
    modes: u8,
    /// The modes that the table's queue also has.
    queued: u8,
    /// Channels that close when the session holds none of their modes any more.
    watchers: Vec<(u8, watch::Sender<()>)>,
}

impl Holding {
    fn add(&mut self, modes: u8) {
        mode_numbers(modes).for_each(|n| self.counts[n] += 1);
        self.modes |= modes;
    }

    /// Returns the modes whose count has reached zero.
    fn subtract(&mut self, modes: u8) -> u8 {
        let mut gone = 0;
        for n in mode_numbers(modes & self.modes) {
            self.counts[n] -= 1;
            gone |= u8::from(self.counts[n] == 0) << n;
        }
        self.modes &= !gone;
        if !self.watchers.is_empty() {
            self.watchers.retain(|(awaited, _)| awaited & self.modes != 0);
        }
        gone
    }
}

/// The holdings of some sessions, on a cache line of their own.
#[derive(Default)]
#[repr(align(128))]
struct Stripe(Mutex<BTreeMap<(LockKey, LockOwner), Holding>>);

pub(super) struct FastPath {
    stripes: Vec<Stripe>,
    /// The number of strong modes that are held or awaited.
    strong: Vec<AtomicU32>,
}

impl FastPath {
    pub(super) fn new() -> FastPath {
        FastPath {
            stripes: (0..STRIPES).map(|_| Stripe::default()).collect(),
            strong: (0..COUNTERS).map(|_| AtomicU32::new(0)).collect(),
        }
    }

    fn stripe(&self, session: LockOwner) -> &Stripe {
        &self.stripes[session.0 as usize % STRIPES]
    }

    fn each_holding(&self, key: LockKey, mut f: impl FnMut(LockOwner, &mut Holding)) {
        for stripe in &self.stripes {
            for ((_, session), holding) in
                stripe.0.lock().range_mut((key, LockOwner(0))..=(key, LockOwner(u64::MAX)))
            {
                f(*session, holding);
            }
        }
    }
}

/// A guard that keeps a table's fast path closed during a strong request.
struct Closed<'a>(&'a AtomicU32);

impl Drop for Closed<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Release);
    }
}

impl LockManager {
    fn strong_count(&self, key: LockKey) -> &AtomicU32 {
        &self.fast_path.strong[self.hasher.hash_one(key) as usize % COUNTERS]
    }

    /// Locks a table if that needs no queue, and returns whether it did.
    pub(crate) fn try_fast_path(&self, session: LockOwner, key: LockKey, mode: Mode) -> bool {
        let mut stripe = self.fast_path.stripe(session).0.lock();
        let is_granted = (mode.bit & WEAK != 0 && self.strong_count(key).load(Ordering::Acquire) == 0)
            || stripe.get(&(key, session)).is_some_and(|holding| holding.modes & mode.bit != 0);
        if is_granted {
            stripe.entry((key, session)).or_default().add(mode.bit);
        }
        is_granted
    }

    /// Locks a table through its queue, after [`LockManager::try_fast_path`] has failed.
    pub(crate) async fn acquire_table(
        &self,
        session: LockOwner,
        key: LockKey,
        mode: Mode,
        wait: LockWait,
        limits: WaitLimits<'_>,
    ) -> Result<(), TxnError> {
        let _closed = (mode.bit & STRONG != 0).then(|| self.close_fast_path(key));
        self.acquire(session, key, mode, wait, limits).await?;
        self.record_table_lock(session, key, mode.bit);
        Ok(())
    }

    fn close_fast_path(&self, key: LockKey) -> Closed<'_> {
        let count = self.strong_count(key);
        count.fetch_add(1, Ordering::AcqRel);
        self.fast_path.each_holding(key, |session, holding| {
            if holding.queued != holding.modes {
                self.with_queue(key, |queue| queue.add_modes(session, holding.modes));
                holding.queued = holding.modes;
            }
        });
        Closed(count)
    }

    /// Records modes that the table's queue has granted.
    pub(super) fn record_table_lock(&self, session: LockOwner, key: LockKey, modes: u8) {
        let mut stripe = self.fast_path.stripe(session).0.lock();
        let holding = stripe.entry((key, session)).or_default();
        self.strong_count(key).fetch_add((modes & STRONG & !holding.modes).count_ones(), Ordering::AcqRel);
        holding.add(modes);
        holding.queued |= modes;
    }

    /// Releases one transaction's hold on each of `modes`.
    pub(super) fn release_table(&self, session: LockOwner, key: LockKey, modes: u8) {
        let mut stripe = self.fast_path.stripe(session).0.lock();
        let Entry::Occupied(mut entry) = stripe.entry((key, session)) else { return };
        let holding = entry.get_mut();
        let gone = holding.subtract(modes);
        if gone & holding.queued != 0 {
            holding.queued &= !gone;
            self.with_queue(key, |queue| queue.reduce(session, !gone));
            self.strong_count(key).fetch_sub((gone & STRONG).count_ones(), Ordering::Release);
        }
        if holding.modes == 0 {
            entry.remove();
        }
    }

    /// Returns a signal for each other session that now holds a mode that conflicts with `mode`.
    pub(crate) fn watch_lockers(&self, asker: LockOwner, key: LockKey, mode: Mode) -> Vec<Release> {
        let mut releases = Vec::new();
        self.fast_path.each_holding(key, |session, holding| {
            if session != asker && holding.modes & mode.conflicts != 0 {
                let (sender, channel) = watch::channel(());
                holding.watchers.retain(|(_, earlier)| !earlier.is_closed());
                holding.watchers.push((mode.conflicts, sender));
                releases.push(Release { session, channel });
            }
        });
        releases
    }

    /// Returns the locks that are in no queue, as (key, session, modes).
    pub(crate) fn fast_path_locks(&self) -> Vec<(LockKey, LockOwner, u8)> {
        let mut all = Vec::new();
        for stripe in &self.fast_path.stripes {
            let stripe = stripe.0.lock();
            all.extend(
                stripe
                    .iter()
                    .map(|((key, session), holding)| (*key, *session, holding.modes & !holding.queued)),
            );
        }
        all
    }
}
