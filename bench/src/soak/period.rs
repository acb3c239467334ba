//! The measurements of one period of the soak test, and their growth from one period to another.

use std::collections::BTreeMap;
use std::fmt;

use crate::workload::tpcc::Traffic;

/// The resources that a cluster used, as means over a period, in MiB.
#[derive(Debug, Clone, Default)]
pub(super) struct Usage {
    /// Private memory by role.
    pub(super) memory: BTreeMap<String, f64>,
    /// Disk space without the archive.
    pub(super) disk: f64,
    pub(super) archive: f64,
}

#[derive(Debug, Clone)]
pub(super) struct Period {
    pub(super) traffic: Traffic,
    pub(super) usage: Usage,
    /// The mean of the database's sizes at the start and at the end.
    pub(super) data_mib: f64,
}

/// The places that added data rightly fills.
#[derive(Debug, Clone, Copy)]
pub(super) struct Allowance {
    pub(super) engines: f64,
    /// The page cache of each engine.
    pub(super) cache_mib: f64,
    /// The number of storage nodes that store each page.
    pub(super) copies: f64,
}

impl Period {
    fn memory_mib(&self) -> f64 {
        self.usage.memory.values().sum()
    }

    /// Returns the ratios of memory, disk and p99 to those of `earlier`, to which the space for the data since then is added.
    pub(super) fn growth_since(&self, earlier: &Period, allowance: Allowance) -> [(&'static str, f64); 3] {
        let added = (self.data_mib - earlier.data_mib).max(0.0);
        let cached = added.min((allowance.cache_mib - earlier.data_mib).max(0.0));
        [
            ("memory", self.memory_mib() / (earlier.memory_mib() + cached * allowance.engines)),
            ("disk", self.usage.disk / (earlier.usage.disk + added * allowance.copies)),
            ("p99", self.traffic.p99_ms / earlier.traffic.p99_ms),
        ]
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Traffic { tps, p99_ms, longest_ms, reads_per_s, failed } = self.traffic;
        let Usage { memory, disk, archive } = &self.usage;
        let roles: Vec<String> = memory.iter().map(|(role, mib)| format!("{role} {mib:.0}")).collect();
        write!(
            f,
            "{tps:.0} tps, p99 {p99_ms:.1} ms, longest {longest_ms:.0} ms, {failed} failed, {reads_per_s:.0} read-only tps; "
        )?;
        write!(f, "MiB of data {:.0}, disk {disk:.0}, archive {archive:.0}, ", self.data_mib)?;
        write!(f, "memory {:.0} ({})", self.memory_mib(), roles.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(data_mib: f64, memory: f64, disk: f64, p99_ms: f64) -> Period {
        let usage = Usage { memory: [("engine".to_owned(), memory)].into(), disk, archive: 0.0 };
        Period { traffic: Traffic { p99_ms, ..Traffic::default() }, usage, data_mib }
    }

    #[test]
    fn added_data_excuses_only_its_copies_and_the_room_left_in_the_caches() {
        let allowance = Allowance { engines: 3.0, cache_mib: 200.0, copies: 6.0 };
        let growth = |later: Period| {
            later.growth_since(&period(100.0, 700.0, 1000.0, 10.0), allowance).map(|(_, ratio)| ratio)
        };
        assert_eq!(growth(period(600.0, 1000.0, 4000.0, 10.0)), [1.0; 3]);
        assert_eq!(growth(period(600.0, 1500.0, 6000.0, 15.0)), [1.5; 3]);
        assert_eq!(growth(period(100.0, 1400.0, 2000.0, 20.0)), [2.0; 3]);
    }
}
