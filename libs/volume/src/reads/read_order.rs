//! Orders the copies that can serve a read: those in the engine's zone first, and then by latency. Traffic between zones is slower,
//! and often billed.

use std::time::Duration;

/// One in this many reads goes to a copy other than the best, to refresh its measurement.
const REFRESH: u64 = 64;
/// A read counts as slow after this multiple of the usual latency.
const SLOW: u32 = 3;
/// The minimum time before a read counts as slow.
const SLOW_MIN: Duration = Duration::from_millis(2);

/// A copy that can serve a read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) node: usize,
    /// Whether the node is in the engine's zone.
    pub(super) is_local: bool,
    /// The node's usual latency. It is zero before the first measurement, so that the node gets one.
    pub(super) latency: Duration,
}

/// Returns the time after which a read counts as slow, given the usual latency.
pub(super) fn slow_threshold(usual: Duration) -> Duration {
    (usual * SLOW).max(SLOW_MIN)
}

/// Returns the nodes to try for read number `read`, best first.
pub(super) fn read_order(mut copies: Vec<Candidate>, read: u64, is_pushdown: bool) -> Vec<usize> {
    let fastest = copies.iter().map(|copy| copy.latency).min().unwrap_or_default();
    // Predicate pushdown costs CPU time on the storage node and returns little, so it uses all zones.
    let stays_local =
        !is_pushdown && copies.iter().any(|copy| copy.is_local && copy.latency <= slow_threshold(fastest));
    let is_preferred = |copy: &Candidate| copy.is_local || !stays_local;
    copies.sort_by_key(|copy| (!is_preferred(copy), copy.latency));
    let preferred = copies.partition_point(is_preferred);
    if read.is_multiple_of(REFRESH) && preferred > 1 {
        copies.swap(0, 1 + (read / REFRESH) as usize % (preferred - 1));
    } else if is_pushdown {
        let quick = copies.partition_point(|copy| copy.latency <= fastest * SLOW);
        copies[..quick].rotate_left(read as usize % quick.max(1));
    }
    copies.iter().map(|copy| copy.node).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts how many of 640 reads go first to each node. Nodes 0 and 1 are local.
    fn first_choices(latencies_us: [u64; 6], is_pushdown: bool) -> [usize; 6] {
        let candidate = |node: usize| Candidate {
            node,
            is_local: node < 2,
            latency: Duration::from_micros(latencies_us[node]),
        };
        let mut counts = [0; 6];
        for read in 0..640 {
            let order = read_order((0..6).map(candidate).collect(), read, is_pushdown);
            assert_eq!(order.len(), 6);
            counts[order[0]] += 1;
        }
        counts
    }

    #[test]
    fn reads_stay_in_the_zone_while_one_of_its_copies_is_quick() {
        assert_eq!(first_choices([300, 400, 0, 0, 100, 100], false), [630, 10, 0, 0, 0, 0]);
        assert_eq!(first_choices([90_000, 400, 1000, 1000, 1000, 1000], false), [10, 630, 0, 0, 0, 0]);
    }

    #[test]
    fn a_slow_zone_is_left_and_still_measured() {
        assert_eq!(first_choices([9000, 9000, 1200, 1100, 1200, 1200], false), [2, 2, 2, 630, 2, 2]);
    }

    #[test]
    fn pushdown_uses_all_zones() {
        assert!(first_choices([900, 900, 2000, 2000, 2000, 2000], true).iter().all(|reads| *reads > 90));
    }
}
