//! A session's use of memory and temporary files, and the limits on it.
//!
//! While a thread runs a session, whatever the thread allocates or frees is attributed to that session's [`Account`]. Memory that
//! changes hands between threads makes the balance drift, so the session corrects it with [`Account::settle`].

use std::cell::Cell;
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicIsize, AtomicU32, AtomicUsize};
use std::time::{Duration, Instant};

use crate::call::Calls;
use crate::heap::{heap_bytes, thread_total};

/// A session that uses no more than this is not stopped for the engine's limit, so that small statements always run.
const SMALL_BYTES: usize = 1 << 20;
/// While the engine is over its limit, a statement is stopped after this many checks even if little is attributed to it.
const CHECKS_OVER_LIMIT_MAX: u32 = 64;
/// After a session has held its thread for this long, the thread's other sessions move to a new thread.
const HAND_OVER_AFTER: Duration = Duration::from_millis(5);
/// A session works for this long before it repeats a hand-over that has failed.
const HAND_OVER_RETRY_AFTER: Duration = Duration::from_millis(20);
/// After a session has held its thread for this long, even its shortest calls may be stopped.
const STOP_SHORT_CALLS_AFTER: Duration = Duration::from_millis(50);

static ENGINE_LIMIT: AtomicUsize = AtomicUsize::new(usize::MAX);
/// The bytes that running calls have announced, but may not have allocated yet.
static RESERVED: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static CURRENT: Cell<*const Frame> = const { Cell::new(ptr::null()) };
}

/// Sets the limit on the memory that the process allocates.
pub fn set_engine_limit(bytes: usize) {
    ENGINE_LIMIT.store(bytes, Relaxed);
}

/// Returns the limit on the memory that the process allocates.
#[must_use]
pub fn engine_limit() -> usize {
    ENGINE_LIMIT.load(Relaxed)
}

/// Why a statement must stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// It was cancelled, or its timeout has expired.
    Interrupted,
    /// It needs `needed` bytes of memory, which a limit of `limit` bytes does not allow.
    OutOfMemory { scope: LimitScope, needed: usize, limit: usize },
    /// The session's temporary files would exceed `limit` bytes.
    TempFiles { limit: usize },
    /// It has used too much of the thread's stack.
    StackDepth,
}

/// What a memory limit applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LimitScope {
    Statement,
    Session,
    Engine,
}

/// A session's limits in bytes, where `None` means no limit of its own.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Limits {
    pub statement: Option<usize>,
    pub session: Option<usize>,
    pub temp_files: Option<usize>,
}

/// The server that runs a session.
pub trait Host: Send + Sync {
    /// Whether the running statement was cancelled or has timed out.
    fn is_interrupted(&self) -> bool;

    /// Moves the other sessions of the current thread to a new thread.
    fn hand_over_thread(&self);

    /// Reports the size of a temporary file that has been closed. It may be called while a call unwinds.
    fn temp_file_closed(&self, _bytes: usize) {}

    /// Like [`Host::hand_over_thread`], but returns false if the sessions may not have moved. It is then called again later.
    fn try_hand_over_thread(&self) -> bool {
        self.hand_over_thread();
        true
    }
}

/// The resources that one session uses.
pub struct Account {
    pub(crate) host: Arc<dyn Host>,
    pub(crate) calls: Calls,
    balance: AtomicIsize,
    /// The balance when the running statement began.
    statement_base: AtomicIsize,
    /// The balance after the last [`Account::settle`].
    settled: AtomicIsize,
    checks_over_limit: AtomicU32,
    temp_file_bytes: AtomicUsize,
    statement_limit: AtomicUsize,
    session_limit: AtomicUsize,
    temp_file_limit: AtomicUsize,
}

/// The state of a thread while it works for an account.
pub(crate) struct Frame {
    account: *const Arc<Account>,
    /// The thread's total when the balance was last updated.
    mark: Cell<isize>,
    /// The bytes of [`RESERVED`] that this thread has announced.
    reserved: Cell<usize>,
    /// On the thread of a large call, whether the statement has abandoned the call.
    pub(crate) abandoned: Option<Arc<AtomicBool>>,
    /// The time of the first check for interrupts.
    busy_since: Cell<Option<Instant>>,
    /// The time from `busy_since` until the next hand-over, or `None` after one has succeeded.
    hand_over_after: Cell<Option<Duration>>,
}

/// Restores the enclosing frame, also during unwinding.
struct Leave<'a>(&'a Frame, *const Frame);

impl Drop for Leave<'_> {
    #[inline(never)]
    fn drop(&mut self) {
        self.0.balance();
        self.0.release();
        CURRENT.set(self.1);
    }
}

/// Calls `f` with the current thread's frame, if it works for an account.
#[inline]
pub(crate) fn with_frame<T>(f: impl FnOnce(&Frame) -> T) -> Option<T> {
    // SAFETY: `CURRENT` points to a frame only while `Account::enter_as` has it on this thread's stack.
    unsafe { CURRENT.get().as_ref() }.map(f)
}

impl Frame {
    /// Makes this the thread's frame until the result is dropped.
    #[inline(never)]
    fn activate(&self) -> Leave<'_> {
        self.mark.set(thread_total());
        Leave(self, CURRENT.replace(self))
    }

    #[inline]
    pub(crate) fn account(&self) -> &Arc<Account> {
        // SAFETY: `Account::enter_as` borrows the account for as long as the frame exists.
        unsafe { &*self.account }
    }

    /// Adds the thread's latest allocations to the account, and returns its balance.
    #[inline]
    fn balance(&self) -> isize {
        let (total, balance) = (thread_total(), &self.account().balance);
        let change = total.wrapping_sub(self.mark.replace(total));
        let now =
            if change == 0 { balance.load(Relaxed) } else { balance.fetch_add(change, Relaxed) + change };
        if now < 0 {
            // The session has freed memory of other threads, which must not pay for later allocations.
            balance.store(0, Relaxed);
        }
        now.max(0)
    }

    /// Checks that the session may hold its memory and `extra` more bytes.
    pub(crate) fn check_memory(&self, extra: usize) -> Result<(), Stop> {
        let (account, balance, heap) = (self.account(), self.balance(), heap_bytes());
        let base = account.statement_base.fetch_min(balance, Relaxed).min(balance);
        let with_extra = |bytes: isize| bytes.unsigned_abs().min(heap).saturating_add(extra);
        let (statement, session) = (with_extra(balance - base), with_extra(balance));
        let refuse = |scope, needed, limit| Err(Stop::OutOfMemory { scope, needed, limit });
        let limit = account.statement_limit.load(Relaxed);
        if statement > limit {
            return refuse(LimitScope::Statement, statement, limit);
        }
        let limit = account.session_limit.load(Relaxed);
        if session > limit {
            return refuse(LimitScope::Session, session, limit);
        }
        // A session may use twice as much as remains free. So the largest fails first, and room remains for the others.
        let limit = engine_limit();
        let promised = RESERVED.load(Relaxed).saturating_sub(self.reserved.get());
        let free = limit.saturating_sub(heap.saturating_add(promised).saturating_add(extra));
        let is_overdue =
            heap > limit && account.checks_over_limit.fetch_add(1, Relaxed) >= CHECKS_OVER_LIMIT_MAX;
        match session > SMALL_BYTES && session / 2 > free || is_overdue {
            true => refuse(LimitScope::Engine, session, limit),
            false => Ok(()),
        }
    }

    /// Announces that the thread is about to allocate `bytes`, so that concurrent sessions do not count on the same free memory.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<(), Stop> {
        let bytes = bytes.min(usize::MAX >> 16);
        self.release();
        RESERVED.fetch_add(bytes, Relaxed);
        self.reserved.set(bytes);
        self.check_memory(bytes).inspect_err(|_| self.release())
    }

    #[inline]
    fn release(&self) {
        if self.reserved.get() > 0 {
            RESERVED.fetch_sub(self.reserved.replace(0), Relaxed);
        }
    }

    /// Checks for an interrupt, and frees the thread's other sessions if this one has held the thread for long.
    pub(crate) fn check_interrupt(&self) -> Result<(), Stop> {
        if let Some(abandoned) = &self.abandoned {
            return if abandoned.load(Relaxed) { Err(Stop::Interrupted) } else { Ok(()) };
        }
        if self.account().host.is_interrupted() {
            return Err(Stop::Interrupted);
        }
        self.hand_over_if_due();
        Ok(())
    }

    /// Checks for an interrupt and the memory limits, but only if the session has held the thread for long. So the short calls with
    /// which an interrupted statement cleans up still succeed.
    pub(crate) fn check_if_held(&self) -> Result<(), Stop> {
        if self.abandoned.is_none() && self.hand_over_if_due() < STOP_SHORT_CALLS_AFTER {
            return Ok(());
        }
        self.check_interrupt().and_then(|()| self.check_memory(0))
    }

    /// Frees the thread's other sessions if this one has held the thread for long. Returns the time since the first check.
    pub(crate) fn hand_over_if_due(&self) -> Duration {
        let now = Instant::now();
        let since = self.busy_since.get().unwrap_or(now);
        self.busy_since.set(Some(since));
        if self.abandoned.is_none() && self.hand_over_after.get().is_some_and(|due| now - since >= due) {
            let has_moved = self.account().host.try_hand_over_thread();
            self.hand_over_after.set((!has_moved).then(|| since.elapsed() + HAND_OVER_RETRY_AFTER));
        }
        now - since
    }
}

impl Account {
    /// Creates an account without limits of its own.
    #[must_use]
    pub fn new(host: Arc<dyn Host>) -> Arc<Account> {
        let unlimited = || AtomicUsize::new(usize::MAX);
        Arc::new(Account {
            host,
            calls: Calls::default(),
            balance: AtomicIsize::new(0),
            statement_base: AtomicIsize::new(0),
            settled: AtomicIsize::new(0),
            checks_over_limit: AtomicU32::new(0),
            temp_file_bytes: AtomicUsize::new(0),
            statement_limit: unlimited(),
            session_limit: unlimited(),
            temp_file_limit: unlimited(),
        })
    }

    /// Runs `work` and attributes its allocations to this account.
    #[inline]
    pub fn enter<T>(self: &Arc<Account>, work: impl FnOnce() -> T) -> T {
        self.enter_as(None, work)
    }

    #[inline]
    pub(crate) fn enter_as<T>(
        self: &Arc<Account>,
        abandoned: Option<Arc<AtomicBool>>,
        work: impl FnOnce() -> T,
    ) -> T {
        let frame = Frame {
            account: self,
            mark: Cell::new(0),
            reserved: Cell::new(0),
            abandoned,
            busy_since: Cell::new(None),
            hand_over_after: Cell::new(Some(HAND_OVER_AFTER)),
        };
        let _leave = frame.activate();
        work()
    }

    pub fn set_limits(&self, limits: Limits) {
        self.statement_limit.store(limits.statement.unwrap_or(usize::MAX), Relaxed);
        self.session_limit.store(limits.session.unwrap_or(usize::MAX), Relaxed);
        self.temp_file_limit.store(limits.temp_files.unwrap_or(usize::MAX), Relaxed);
    }

    fn current_balance(&self) -> isize {
        with_frame(Frame::balance);
        self.balance.load(Relaxed)
    }

    /// Starts to count toward the statement limit from zero.
    pub fn begin_statement(&self) {
        self.statement_base.store(self.current_balance(), Relaxed);
        self.checks_over_limit.store(0, Relaxed);
    }

    /// Corrects the balance between transactions. `retained` returns an upper estimate of the bytes that the session still holds,
    /// and is called only if the balance has grown noticeably.
    pub fn settle(&self, retained: impl FnOnce() -> usize) {
        let (balance, settled) = (self.balance.load(Relaxed), self.settled.load(Relaxed));
        if balance < settled {
            self.settled.store(balance, Relaxed);
        } else if balance - settled > (SMALL_BYTES / 4).cast_signed() {
            let corrected = self.current_balance().min(isize::try_from(retained()).unwrap_or(isize::MAX));
            self.balance.store(corrected, Relaxed);
            self.settled.store(corrected, Relaxed);
        }
    }
}

/// Checks that the current session may hold its memory and `extra` more bytes.
///
/// # Errors
/// [`Stop::OutOfMemory`].
pub fn check_memory(extra: usize) -> Result<(), Stop> {
    with_frame(|frame| frame.check_memory(extra)).unwrap_or(Ok(()))
}

/// Runs `work`, whose allocations another thread will free, without attributing them to the current session.
#[inline]
pub fn unattributed<T>(work: impl FnOnce() -> T) -> T {
    let before = thread_total();
    let result = work();
    skip_allocations_since(before);
    result
}

#[inline(never)]
fn skip_allocations_since(total: isize) {
    with_frame(|frame| frame.mark.set(frame.mark.get().wrapping_add(thread_total().wrapping_sub(total))));
}

/// Returns the most memory that one sort or hash table should use before it spills to disk, whatever `work_mem` allows.
#[must_use]
pub fn operator_limit() -> usize {
    let own = |frame: &Frame| {
        let account = frame.account();
        account.statement_limit.load(Relaxed).min(account.session_limit.load(Relaxed))
    };
    with_frame(own).unwrap_or(usize::MAX).min(engine_limit() / 2) / 4
}

/// The size of a temporary file, which counts toward its session's limit until this value is dropped.
pub struct TempFileUsage {
    account: Option<Arc<Account>>,
    bytes: AtomicUsize,
}

impl TempFileUsage {
    /// Starts to count a new file of the current session.
    #[must_use]
    pub fn of_current_session() -> TempFileUsage {
        TempFileUsage { account: with_frame(|frame| frame.account().clone()), bytes: AtomicUsize::new(0) }
    }

    /// Records that the file grows by `bytes`.
    ///
    /// # Errors
    /// [`Stop::TempFiles`].
    pub fn grow(&self, bytes: usize) -> Result<(), Stop> {
        let Some(account) = &self.account else { return Ok(()) };
        self.bytes.fetch_add(bytes, Relaxed);
        let limit = account.temp_file_limit.load(Relaxed);
        match account.temp_file_bytes.fetch_add(bytes, Relaxed) + bytes > limit {
            true => Err(Stop::TempFiles { limit }),
            false => Ok(()),
        }
    }
}

impl Drop for TempFileUsage {
    fn drop(&mut self) {
        if let Some(account) = &self.account {
            account.temp_file_bytes.fetch_sub(*self.bytes.get_mut(), Relaxed);
            account.host.temp_file_closed(*self.bytes.get_mut());
        }
    }
}

impl std::fmt::Debug for TempFileUsage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.bytes.fmt(f)
    }
}
