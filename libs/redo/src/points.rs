//! Computes a volume's VCL and VDL from the record links of its protection groups, as a pure function.

use crate::{Lsn, RecordLinks};

/// The recovery points of a volume's log, determined when the volume is opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryPoints {
    /// The volume complete LSN: the log has no missing record up to here.
    pub vcl: Lsn,
    /// Volume durable LSN: the highest consistency point at or below the VCL.
    pub vdl: Lsn,
    /// For each group, the LSN of its last record at or below the VDL.
    pub last: Vec<Lsn>,
}

/// One group's part of the log.
#[derive(Debug, Clone, Default)]
pub struct GroupLog {
    /// The links of the group's records above the LSN that is known to be durable (`low`), in order and without holes.
    pub links: Vec<RecordLinks>,
    /// The group's last LSN at or below `low`, used when `links` is empty.
    pub end: Lsn,
}

impl GroupLog {
    fn last_at(&self, vdl: Lsn) -> Lsn {
        match self.links.partition_point(|l| l.lsn <= vdl) {
            0 => self.links.first().map_or(self.end, |first| first.prev_pg),
            n => self.links[n - 1].lsn,
        }
    }
}

/// The end of the unbroken prefix of a volume's record chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContiguousChain {
    /// The LSN of the last record in the unbroken chain.
    last: Lsn,
    /// The LSN of the last consistency point in the unbroken chain.
    pub point: Lsn,
}

impl ContiguousChain {
    /// Creates a chain that is unbroken up to the consistency point `point`.
    #[must_use]
    pub fn ending_at(point: Lsn) -> ContiguousChain {
        ContiguousChain { last: point, point }
    }

    /// Returns the LSN of the chain's last record, which need not be a consistency point.
    #[must_use]
    pub fn last_lsn(&self) -> Lsn {
        self.last
    }

    /// Extends the chain by a record. Returns false and changes nothing if the record does not follow the last one.
    pub fn extend(&mut self, links: &RecordLinks) -> bool {
        let follows = links.prev_volume == self.last;
        if follows {
            self.last = links.lsn;
            self.point = if links.is_cpl { links.lsn } else { self.point };
        }
        follows
    }
}

/// Computes the VCL and VDL by following the record links across all groups until a record is missing. It starts at `low`, an LSN
/// that is known to be durable.
#[must_use]
pub fn compute_recovery_points(low: Lsn, groups: &[GroupLog]) -> RecoveryPoints {
    let mut all: Vec<RecordLinks> = groups.iter().flat_map(|g| g.links.iter().copied()).collect();
    all.sort_unstable_by_key(|l| l.lsn);
    let mut chain = ContiguousChain::ending_at(low);
    all.iter().all(|links| chain.extend(links));
    let ContiguousChain { last: vcl, point: vdl } = chain;
    let last = groups.iter().map(|g| g.last_at(vdl)).collect();
    RecoveryPoints { vcl, vdl, last }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ContiguousChain`")]
pub use self::ContiguousChain as Unbroken;
#[deprecated(since = "0.3.0", note = "renamed to `RecoveryPoints`")]
pub use self::RecoveryPoints as Points;
#[deprecated(since = "0.3.0", note = "renamed to `compute_recovery_points`")]
pub use self::compute_recovery_points as points;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Builds a volume's log. Each record is given as its group and whether it ends a mini-transaction.
    fn log(records: &[(usize, bool)], groups: usize, low: u64) -> Vec<(usize, RecordLinks)> {
        let mut last = vec![Lsn(low / 2); groups];
        let mut volume = Lsn(low);
        let mut out = Vec::new();
        for (n, (group, is_cpl)) in records.iter().enumerate() {
            let lsn = Lsn(low + 1 + 3 * n as u64);
            let links = RecordLinks { lsn, prev_volume: volume, prev_pg: last[*group], is_cpl: *is_cpl };
            out.push((*group, links));
            (volume, last[*group]) = (lsn, lsn);
        }
        out
    }

    proptest! {
        /// Truncates each group's log at a random point, and checks the result against the definitions of VCL and VDL.
        #[test]
        fn points_agree_with_the_definitions(
            records in proptest::collection::vec((0usize..4, any::<bool>()), 0..60),
            keep in proptest::collection::vec(0usize..30, 4),
        ) {
            let log = log(&records, 4, 100);
            let mut groups = vec![GroupLog { links: Vec::new(), end: Lsn(50) }; 4];
            for (group, link) in &log {
                if groups[*group].links.len() < keep[*group] {
                    groups[*group].links.push(*link);
                }
            }
            let found = compute_recovery_points(Lsn(100), &groups);
            let (mut vcl, mut vdl, mut last) = (Lsn(100), Lsn(100), vec![Lsn(50); 4]);
            let mut upto = last.clone();
            for (group, link) in &log {
                if !groups[*group].links.contains(link) {
                    break;
                }
                vcl = link.lsn;
                upto[*group] = link.lsn;
                if link.is_cpl {
                    vdl = link.lsn;
                    last.clone_from(&upto);
                }
            }
            prop_assert_eq!(found, RecoveryPoints { vcl, vdl, last });
        }
    }
}
