//! The engine's page layer: the page cache, atomic multi-page changes, and the B+trees that store all data.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`buffer`] | the page cache, which runs steps over resident pages and fetches the missing ones |
//! | [`mtr`] | mini-transactions, which change several pages atomically |
//! | [`space`] | page allocation, and the roots from which all other structures are reached |
//! | [`deallocate`] | tells storage which free pages it need not keep |
//! | [`btree`] | B-link trees |
//! | [`waits`] | the time that a session's statements wait for pages and locks |
//!
//! Invariants: a step is synchronous. It latches pages and either changes them or stops at a missing one, and never waits for
//! storage while holding a latch. This layer does not interpret the bytes of keys or values.

pub mod btree;
pub mod buffer;
pub mod deallocate;
mod deprecated;
pub mod mtr;
pub mod space;
mod sync;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod wait_events;
pub mod waits;
