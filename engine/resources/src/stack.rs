//! Stops recursion before it overflows the thread's stack, which would abort the process.
//!
//! Three quarters of the stack are a reserve for recursion that cannot fail, such as evaluating, cloning or dropping a tree. The
//! binder's limit on the depth of a tree keeps that within the reserve.

use std::cell::Cell;

use crate::account::Stop;

/// The stack size of a thread that runs statements. Only the part in use takes memory. Unoptimised builds need more.
pub const STACK_BYTES: usize = if cfg!(debug_assertions) { 512 << 20 } else { 128 << 20 };

const IN_USE_MAX: usize = STACK_BYTES / 4;
/// A routine starts only below this, so that its statements can still bind the stored definitions that they use.
const IN_USE_AT_CALL_MAX: usize = IN_USE_MAX / 2;

thread_local! {
    /// The highest stack address at which this thread has checked. The stack grows downward from near there.
    static BASE: Cell<usize> = const { Cell::new(0) };
}

#[inline(never)]
fn check(limit: usize) -> Result<(), Stop> {
    let local = 0u8;
    let top = std::ptr::from_ref(std::hint::black_box(&local)).addr();
    let base = BASE.get().max(top);
    BASE.set(base);
    if base - top > limit { Err(Stop::StackDepth) } else { Ok(()) }
}

/// Checks that the thread's stack has room for another level of recursion.
///
/// # Errors
/// [`Stop::StackDepth`].
#[inline]
pub fn check_stack() -> Result<(), Stop> {
    check(IN_USE_MAX)
}

/// Checks that the thread's stack has room for the statements of a routine.
///
/// # Errors
/// [`Stop::StackDepth`].
#[inline]
pub fn check_stack_for_call() -> Result<(), Stop> {
    check(IN_USE_AT_CALL_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels_until_refused(check: fn() -> Result<(), Stop>) -> usize {
        let frame = std::hint::black_box([0u8; 4096]);
        match check() {
            Ok(()) => levels_until_refused(check) + 1 + usize::from(std::hint::black_box(&frame)[0]),
            Err(_) => 0,
        }
    }

    #[test]
    fn endless_recursion_is_refused_and_calls_are_refused_first() {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let both = || (levels_until_refused(check_stack_for_call), levels_until_refused(check_stack));
        let (calls, levels) = thread.spawn(both).unwrap().join().unwrap();
        assert!(calls > 100 && calls < levels, "{calls} and {levels}");
    }
}
