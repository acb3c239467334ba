//! Divides the server's memory and disk among its processes.

use sextant_node::units::bytes;

const MIB: u64 = 1 << 20;
const MEMORY_MIN: u64 = 256 * MIB;
/// What the processes take during a bulk load, besides the shares in [`Sizes`].
const PROCESS_OVERHEAD: u64 = 320 * MIB;
/// The least memory that is divided into those shares.
const SHARED_MIN: u64 = 128 * MIB;
/// The heap of an idle engine, which counts toward its memory limit.
const IDLE_ENGINE_HEAP: u64 = 16 * MIB;
/// The least memory in which the processes survive a bulk load, however small their caches are.
const BULK_LOAD_MEMORY: u64 = 512 * MIB;
/// The number of storage nodes.
pub(super) const NODES: u16 = 6;
/// The size of a log file. Each node fills two with zeros before its first write.
pub(super) const LOG_FILE_BYTES: u64 = 16 * MIB;

/// The values of the processes' settings, in bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sizes {
    pub(super) memory: u64,
    pub(super) page_cache: u64,
    pub(super) statements: u64,
    pub(super) branch_cache: u64,
    /// For all storage nodes together.
    pub(super) storage_memory: u64,
    /// The next three are for each storage node.
    pub(super) queue: u64,
    pub(super) log_budget: u64,
    pub(super) archive_hold: u64,
}

impl Sizes {
    /// Returns the engine's `memory_bytes_max`. The idle heap is part of [`PROCESS_OVERHEAD`].
    pub(super) fn engine_limit(&self) -> u64 {
        self.statements + IDLE_ENGINE_HEAP
    }

    /// Sizes everything for `memory`, by default half of what is `available`. `page_cache` overrides the engine's share.
    pub(super) fn new(
        memory: Option<u64>,
        available: u64,
        page_cache: Option<u64>,
        disk: u64,
    ) -> Result<Sizes, String> {
        let memory = memory.unwrap_or((available / 2).max(available.min(BULK_LOAD_MEMORY)));
        if memory < MEMORY_MIN {
            return Err(format!(
                "the server needs {} of memory, but has {}. Raise --memory or the container's limit",
                bytes(MEMORY_MIN),
                bytes(memory)
            ));
        }
        if let Some(size) = [Some(memory), page_cache].into_iter().flatten().find(|size| *size > available) {
            return Err(format!(
                "{} of memory is configured, but the host or the container has {}. Lower --memory, or shared_buffers in -c, postgresql.conf or \
                 postgresql.auto.conf",
                bytes(size),
                bytes(available)
            ));
        }
        let free = memory.saturating_sub(PROCESS_OVERHEAD).max(SHARED_MIN);
        let nodes = u64::from(NODES);
        Ok(Sizes {
            memory,
            page_cache: page_cache.unwrap_or(free / 20 * 9).max(4 * MIB),
            statements: free / 10 * 3,
            branch_cache: (free / 16).min(256 * MIB),
            storage_memory: (free / 8).clamp(nodes * 8 * MIB, nodes * 1024 * MIB),
            queue: (free / 128).clamp(4 * MIB, 64 * MIB),
            log_budget: (disk / 32 / nodes).clamp(4 * LOG_FILE_BYTES, 1024 * MIB),
            archive_hold: (disk / 8 / nodes).clamp(4 * LOG_FILE_BYTES, 8192 * MIB),
        })
    }
}

/// Returns a warning if the host or the container, which has `available` bytes, is too small for a bulk load.
pub(super) fn small_host_warning(available: u64) -> Option<String> {
    (available < BULK_LOAD_MEMORY).then(|| {
        format!(
            "the host or the container has {} of memory, so the kernel may kill the engine during a bulk load. Committed data would be \
             kept. Raise the limit to {}",
            bytes(available),
            bytes(BULK_LOAD_MEMORY)
        )
    })
}

/// Parses a size with a unit. As in PostgreSQL, the units are powers of 1024.
pub(super) fn parse(text: &str) -> Result<u64, String> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let unit = unit.trim().to_lowercase();
    let power = ["k", "m", "g", "t"].iter().position(|prefix| {
        unit.strip_prefix(prefix).is_some_and(|rest| ["", "b", "i", "ib"].contains(&rest))
    });
    match (number.trim().parse::<f64>(), power) {
        (Ok(number), Some(power)) if number >= 0.0 => Ok((number * (1024_u64 << (10 * power)) as f64) as u64),
        _ => Err(format!("\"{text}\" is not a size: write 512MB or 4GB")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_that_is_too_small_for_a_bulk_load_gets_a_warning() {
        let warning = small_host_warning(256 * MIB).unwrap();
        assert!(warning.contains("has 256") && warning.contains("limit to 512"), "{warning}");
        assert_eq!(small_host_warning(512 * MIB), None);
    }

    #[test]
    fn the_caches_fit_in_the_memory_and_the_logs_in_a_share_of_the_disk() {
        for mib in [512, 2048, 1 << 20] {
            let sizes = Sizes::new(Some(mib * MIB), u64::MAX, None, 20 << 30).unwrap();
            assert!(
                sizes.page_cache + sizes.statements + sizes.storage_memory + PROCESS_OVERHEAD <= mib * MIB
            );
            assert!(sizes.log_budget * 6 <= (20 << 30) / 32);
        }
        let default_on = |mib| Sizes::new(None, mib * MIB, None, 0).map(|sizes| sizes.memory / MIB);
        assert_eq!([300, 800, 4096].map(default_on), [Ok(300), Ok(512), Ok(2048)]);
        assert!(default_on(128).unwrap_err().contains("--memory"));
    }

    #[test]
    fn sizes_need_a_unit() {
        assert_eq!(["512MB", "0.5g", "512 MiB"].map(parse), [const { Ok(512 * MIB) }; 3]);
        assert!(["512", "GB", "-1GB", "1PB", "1GBs"].iter().all(|bad| parse(bad).is_err()));
    }
}
