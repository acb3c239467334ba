//! Stops synchronous code, such as a function call or the planner, whose statement was interrupted or is over a limit on memory or stack.
//!
//! Loops and recursive functions call [`checkpoint`], which usually only counts. It stops the code by unwinding to the enclosing
//! [`interruptible`], so that infallible code needs no error paths for it.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use crate::account::{Frame, Stop, with_frame};
use crate::stack::check_stack;

/// The number of steps between two checks. A scope with fewer steps is stopped only if its session has held the thread for long.
const STEPS_PER_CHECK: isize = 4096;
/// A scope counts as at least this many steps, because it may run code without checkpoints.
const STEPS_PER_SCOPE: isize = 256;
/// Allocating or processing this many bytes counts as one step.
const BYTES_PER_STEP: usize = 64;
/// A call that announces at least this many bytes runs on its own thread.
const LONG_RESERVATION_BYTES: usize = 4 << 20;

/// Whether the current code may be stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Outside,
    Interruptible,
    /// An interruptible call that can also start again on its own thread.
    Movable,
}

/// Why a scope ended early.
pub(crate) enum Unwind {
    Stop(Stop),
    /// The call is to start again on its own thread.
    Move,
}

thread_local! {
    static STEPS_LEFT: Cell<isize> = const { Cell::new(STEPS_PER_CHECK) };
    /// The steps of earlier scopes that no check has followed.
    static EARLIER_STEPS: Cell<isize> = const { Cell::new(0) };
    static SCOPE: Cell<Scope> = const { Cell::new(Scope::Outside) };
}

#[inline]
fn count(steps: usize) -> bool {
    let left = STEPS_LEFT.get().saturating_sub_unsigned(steps);
    STEPS_LEFT.set(left);
    left < 0
}

pub(crate) fn count_allocation(bytes: usize) {
    count(bytes / BYTES_PER_STEP);
}

/// Counts one short step. It may unwind to the enclosing [`interruptible`].
#[inline]
pub fn checkpoint() {
    if count(1) {
        check();
    }
}

/// Like [`checkpoint`], for a step that processes `bytes`.
#[inline]
pub fn checkpoint_after(bytes: usize) {
    if count(1 + bytes / BYTES_PER_STEP) {
        check();
    }
}

#[cold]
fn check() {
    STEPS_LEFT.set(STEPS_PER_CHECK);
    if SCOPE.get() == Scope::Outside {
        // Such code cannot be stopped, so the check stays due for the next scope. Other sessions need not wait for that.
        EARLIER_STEPS.set(STEPS_PER_CHECK);
        with_frame(Frame::hand_over_if_due);
    } else if let Some(Err(stop)) = with_frame(|frame| {
        frame.check_interrupt().and_then(|()| frame.check_memory(0)).and_then(|()| check_stack())
    }) {
        unwind(Unwind::Stop(stop));
    }
}

/// Checks between short scopes, because one expression can make any number of short calls without yielding.
#[cold]
fn check_after_short_scopes() {
    EARLIER_STEPS.set(0);
    if let Some(Err(stop)) = with_frame(Frame::check_if_held) {
        unwind(Unwind::Stop(stop));
    }
}

/// Counts a call that needs no scope of its own, so that a long series of such calls can be stopped.
///
/// # Errors
/// The reason why the statement must stop.
pub fn count_call() -> Result<(), Stop> {
    interruptible(|| ())
}

/// Announces an allocation whose size does not follow from the size of a call's arguments. It may unwind like [`checkpoint`].
#[inline]
pub fn reserve(bytes: usize) {
    if bytes >= LONG_RESERVATION_BYTES && SCOPE.get() != Scope::Outside {
        crate::call::expect_long_call();
        if let Some(Err(stop)) = with_frame(|frame| frame.reserve(bytes)) {
            unwind(Unwind::Stop(stop));
        }
    }
}

pub(crate) fn current_scope() -> Scope {
    SCOPE.get()
}

pub(crate) fn unwind(reason: Unwind) {
    // A destructor may reach a checkpoint, and must not unwind a second time.
    if !std::thread::panicking() {
        resume_unwind(Box::new(reason));
    }
}

/// Runs `work`, which checkpoints may stop. It must leave no shared state half changed if they do.
///
/// # Errors
/// The reason why `work` was stopped. Of nested scopes only the outermost returns it, so that no code in between can ignore it.
#[inline]
pub fn interruptible<T>(work: impl FnOnce() -> T) -> Result<T, Stop> {
    in_scope(Scope::Interruptible, work).map_err(|reason| match reason {
        Unwind::Stop(stop) => stop,
        Unwind::Move => Stop::Interrupted,
    })
}

#[inline]
pub(crate) fn in_scope<T>(scope: Scope, work: impl FnOnce() -> T) -> Result<T, Unwind> {
    let outer = enter_scope(scope);
    let result = catch_unwind(AssertUnwindSafe(|| {
        let result = work();
        leave_scope(outer);
        result
    }));
    result.map_err(|payload| caught(payload, outer))
}

/// Enters a scope and returns the enclosing one.
#[inline(never)]
fn enter_scope(scope: Scope) -> Scope {
    let outer = SCOPE.replace(scope);
    if outer == Scope::Outside {
        let steps = (STEPS_PER_CHECK + STEPS_PER_SCOPE).saturating_sub(STEPS_LEFT.replace(STEPS_PER_CHECK));
        EARLIER_STEPS.set(EARLIER_STEPS.get().saturating_add(steps));
    }
    outer
}

#[inline(never)]
fn leave_scope(outer: Scope) {
    // Code without checkpoints may have allocated much.
    checkpoint();
    if EARLIER_STEPS.get() > STEPS_PER_CHECK {
        check_after_short_scopes();
    }
    SCOPE.set(outer);
}

#[cold]
fn caught(payload: Box<dyn std::any::Any + Send>, outer: Scope) -> Unwind {
    SCOPE.set(outer);
    match payload.downcast::<Unwind>() {
        Ok(reason) if outer == Scope::Outside || matches!(*reason, Unwind::Move) => *reason,
        Ok(reason) => resume_unwind(reason),
        Err(panic) => resume_unwind(panic),
    }
}
