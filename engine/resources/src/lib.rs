//! Keeps one statement from exhausting the engine's memory, overflowing a stack or occupying a thread.
//!
//! | module | purpose |
//! | --- | --- |
//! | `heap` | counts every allocation of the process |
//! | `block_cache` | reuses the blocks that a thread has just freed |
//! | `retention` | bounds the freed memory that the allocator keeps |
//! | `account` | attributes memory and temporary files to a session, and applies the limits |
//! | `checkpoint` | stops synchronous code that is over a limit or was cancelled |
//! | `call` | runs a call with large arguments on its own thread, so that the statement can abandon it |
//! | `delegation` | runs the work of parallel workers under the session's limits |
//! | `stack` | stops recursion before it overflows the stack |
//! | `lazy` | a static whose initialization may be stopped |
//! | [`sync`] | the locks, whose use a test can count |
//!
//! Invariants: code is stopped only inside [`interruptible`] or [`call`], which must not change shared state. Code that runs
//! outside an [`Account`] is never stopped. The reasons are in docs/decisions/0048.

mod account;
mod block_cache;
mod call;
mod checkpoint;
mod delegation;
mod heap;
mod lazy;
mod retention;
mod stack;
pub mod sync;

pub use account::{
    Account, Host, LimitScope, Limits, Stop, TempFileUsage, check_memory, engine_limit, operator_limit,
    set_engine_limit, unattributed,
};
pub use block_cache::{CachingAllocator, cache_freed_blocks, release_cached_blocks};
pub use call::{abandoned_calls, call, expect_long_call, is_large};
pub use checkpoint::{checkpoint, checkpoint_after, count_call, interruptible, reserve};
pub use delegation::Delegation;
pub use heap::{CountingAllocator, flush_thread, heap_bytes, thread_heap_bytes};
pub use lazy::Lazy;
pub use retention::set_purge_hook;
pub use stack::{STACK_BYTES, check_stack, check_stack_for_call};
