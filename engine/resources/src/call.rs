//! Runs a function call with large arguments on its own thread. The statement waits for it, but abandons it at once when it is
//! interrupted, even if the function is in a library and has no checkpoints. An abandoned call ends at its next checkpoint.
//!
//! Invariant: a session has at most one such thread. Its next large call waits for an abandoned one to end.

use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use crate::account::{Account, Frame, Stop, with_frame};
use crate::checkpoint::{Scope, Unwind, current_scope, in_scope, interruptible, unwind};
use crate::heap::flush_thread;
use crate::sync::Mutex;

/// Arguments of this many bytes are large.
const LARGE_BYTES: usize = 256 << 10;
/// Two arguments are also large if the product of their sizes reaches this, because many functions compare each part of one with
/// each part of the other.
const LARGE_PRODUCT: usize = 1 << 26;
/// A function that took less than this on its own thread is called directly for arguments of up to twice that size.
const QUICK: Duration = Duration::from_micros(300);
/// The interval at which a waiting statement checks for an interrupt.
const POLL_INTERVAL: Duration = Duration::from_millis(3);

static ABANDONED: AtomicUsize = AtomicUsize::new(0);

/// Returns the number of calls that still run although their statements have ended.
#[must_use]
pub fn abandoned_calls() -> usize {
    ABANDONED.load(Relaxed)
}

/// The large calls of one session.
#[derive(Default)]
pub(crate) struct Calls {
    is_running: AtomicBool,
    /// The functions that were quick, each with the size of its arguments.
    quick: Mutex<Vec<(usize, usize)>>,
}

impl Calls {
    fn quick<T>(&self, f: impl FnOnce(&mut Vec<(usize, usize)>) -> T) -> T {
        f(&mut self.quick.lock())
    }
}

impl Account {
    /// Whether a call of this session still runs on its own thread.
    #[must_use]
    pub fn has_running_call(&self) -> bool {
        self.calls.is_running.load(Acquire)
    }

    /// Forgets which functions were quick, because the next statement passes them other values.
    pub fn forget_quick_calls(&self) {
        self.calls.quick(Vec::clear);
    }
}

/// Returns the total of these argument sizes if they are large, and otherwise `None`.
#[inline]
pub fn is_large(sizes: impl Iterator<Item = usize>) -> Option<usize> {
    let (total, largest) = sizes.fold((0, 0), |(total, largest): (usize, usize), size| {
        (total.saturating_add(size), largest.max(size))
    });
    (total >= LARGE_BYTES || largest * (total - largest) >= LARGE_PRODUCT).then_some(total)
}

/// Announces that the current call will take long although its arguments are small. It may unwind, to start the call again on its
/// own thread.
pub fn expect_long_call() {
    if current_scope() == Scope::Movable && with_frame(|_| ()).is_some() {
        unwind(Unwind::Move);
    }
}

/// Calls a function that has no side effects, either as `direct` or, on its own thread, as the closure that `detach` returns.
/// `function` identifies it, and `large` is the result of [`is_large`] for its arguments.
///
/// # Errors
/// The reason why the call was stopped or abandoned.
#[inline]
pub fn call<T: Send + 'static>(
    function: usize,
    large: Option<usize>,
    direct: impl FnOnce() -> T,
    detach: impl FnOnce() -> Box<dyn FnOnce() -> T + Send>,
) -> Result<T, Stop> {
    let is_slow = |bytes: usize| {
        let is_quick =
            |all: &mut Vec<(usize, usize)>| all.iter().any(|one| one.0 == function && bytes / 2 <= one.1);
        with_frame(|frame| !frame.account().calls.quick(is_quick)).unwrap_or(false)
    };
    if !large.is_some_and(is_slow) {
        match in_scope(Scope::Movable, direct) {
            Ok(result) => return Ok(result),
            Err(Unwind::Stop(stop)) => return Err(stop),
            Err(Unwind::Move) => {}
        }
    }
    let work = detach();
    with_frame(|frame| on_own_thread(frame, (function, large.unwrap_or(0)), work))
        .unwrap_or(Err(Stop::Interrupted))
}

/// Marks a session's call as running until it is dropped.
struct Running(Arc<Account>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.calls.is_running.store(false, Release);
    }
}

#[cold]
fn on_own_thread<T: Send + 'static>(
    frame: &Frame,
    (function, bytes): (usize, usize),
    work: Box<dyn FnOnce() -> T + Send>,
) -> Result<T, Stop> {
    let account = frame.account();
    while account.calls.is_running.swap(true, Acquire) {
        frame.check_interrupt()?;
        std::thread::sleep(POLL_INTERVAL);
    }
    let (running, abandoned) = (Running(account.clone()), Arc::<AtomicBool>::default());
    let (sender, receiver) = mpsc::sync_channel(0);
    let is_abandoned = abandoned.clone();
    let thread = std::thread::Builder::new().name("large-call".to_owned()).stack_size(crate::STACK_BYTES);
    let thread = thread.spawn(move || {
        let account = running.0.clone();
        let started = Instant::now();
        let result = account.enter_as(Some(is_abandoned), || {
            // A function usually builds its result in a buffer and then copies it.
            with_frame(|frame| frame.reserve(bytes.saturating_mul(2))).unwrap_or(Ok(()))?;
            interruptible(work)
        });
        drop(running);
        if let Err(unwanted) = sender.send((result, started.elapsed())) {
            account.enter(|| drop(unwanted));
            ABANDONED.fetch_sub(1, Relaxed);
        }
        flush_thread();
    });
    // A thread fails to start if there is no memory for its stack.
    let no_thread = |_| {
        let needed = crate::STACK_BYTES;
        Stop::OutOfMemory { scope: crate::LimitScope::Engine, needed, limit: crate::engine_limit() }
    };
    let thread = thread.map_err(no_thread)?;
    loop {
        match receiver.recv_timeout(POLL_INTERVAL) {
            Ok((result, took)) => {
                if took < QUICK && bytes > 0 {
                    account.calls.quick(|all| all.push((function, bytes)));
                }
                return result;
            }
            Err(RecvTimeoutError::Timeout) => {
                if let Err(stop) = frame.check_interrupt() {
                    ABANDONED.fetch_add(1, Relaxed);
                    abandoned.store(true, Relaxed);
                    return Err(stop);
                }
            }
            Err(RecvTimeoutError::Disconnected) => {
                return thread.join().map_or_else(|panic| resume_unwind(panic), |()| Err(Stop::Interrupted));
            }
        }
    }
}
