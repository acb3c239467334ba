//! The defaults of the memory settings, as shares of the host's or the cgroup's memory.

use sextant_node::host_memory;

const MIB: usize = 1 << 20;
/// The memory that is assumed if the system does not report it.
const UNKNOWN_HOST_BYTES: usize = 1024 * MIB;

/// The rule for one setting's default.
pub(crate) struct MemoryDefault {
    key: &'static str,
    /// Computes the setting from the available memory, both in MiB.
    rule: fn(usize) -> usize,
}

/// An engine leaves room for its statements, and for a storage node on the same host.
pub(crate) const ENGINE_CACHE: MemoryDefault =
    MemoryDefault { key: "cache_bytes", rule: |mib| (mib / 4).max(4) };
/// The engines of many endpoints share a host.
pub(crate) const ENDPOINT_CACHE: MemoryDefault =
    MemoryDefault { key: "cache_bytes", rule: |mib| (mib / 4).clamp(4, 256) };
/// A storage node gains nothing from caching more log than its default log budget, which is a quarter of the upper bound.
pub(crate) const STORAGE_MEMORY: MemoryDefault =
    MemoryDefault { key: "memory_bytes", rule: |mib| (mib / 32).clamp(128, 4096).min(mib / 4).max(4) };
pub(crate) const STORAGE_PAGE_CACHE: MemoryDefault =
    MemoryDefault { key: "page_cache_bytes", rule: |mib| mib / 16 };

impl MemoryDefault {
    /// Returns the default for this process, and logs it.
    pub(crate) fn choose(&self) -> usize {
        let available_bytes = available_bytes();
        let bytes = self.for_memory(available_bytes);
        tracing::info!(
            setting = self.key,
            bytes,
            available_bytes,
            "derived a setting from the available memory"
        );
        bytes
    }

    /// Returns the default for a process that has one of `parts` equal parts of the memory.
    pub(crate) fn for_part_of_host(&self, parts: usize) -> usize {
        self.for_memory(available_bytes() / parts)
    }

    fn for_memory(&self, bytes: usize) -> usize {
        (self.rule)(bytes / MIB) * MIB
    }
}

fn available_bytes() -> usize {
    host_memory::available_bytes().unwrap_or(UNKNOWN_HOST_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_grow_with_the_host_within_their_bounds() {
        let all = [ENGINE_CACHE, ENDPOINT_CACHE, STORAGE_MEMORY, STORAGE_PAGE_CACHE];
        let on = |mib: usize| all.each_ref().map(|default| default.for_memory(mib * MIB) / MIB);
        assert_eq!(on(8), [4, 4, 4, 0]);
        assert_eq!(on(256), [64, 64, 64, 16]);
        assert_eq!(on(2048), [512, 256, 128, 128]);
        assert_eq!(on(32_768), [8192, 256, 1024, 2048]);
        assert_eq!(on(1_048_576), [262_144, 256, 4096, 65_536]);
    }
}
