//! The default limit on the memory beside the page cache.

use sextant_node::host_memory;

/// The percentage of the memory beside the page cache that allocations may take by default. The rest is for the program, its stacks,
/// the allocator's overhead and what a statement allocates between two checks.
const DEFAULT_PERCENT: usize = 60;
/// The smallest default limit, for a page cache that is larger than the memory.
const DEFAULT_BYTES_MIN: usize = 128 << 20;

/// Returns the default of `memory_bytes_max`.
pub(crate) fn default_limit(cache_bytes: usize) -> usize {
    host_memory::available_bytes().map_or(usize::MAX, |bytes| {
        (bytes.saturating_sub(cache_bytes) / 100 * DEFAULT_PERCENT).max(DEFAULT_BYTES_MIN)
    })
}
