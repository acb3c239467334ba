//! Tests of a server in this process, over real connections.

mod front;
mod isolation;
#[path = "../sql/tests/sql/prepared.rs"]
mod prepared;

use std::alloc::System;

use sextant_resources::CountingAllocator;

/// Allocations count as work between two checks for an interrupt, so the tests must count them as the `sextant` binary does.
#[global_allocator]
static ALLOCATOR: CountingAllocator<System> = CountingAllocator(System);
