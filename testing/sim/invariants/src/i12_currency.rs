//! I12, read freshness: a writer reads the latest state while its lease is valid, or once storage has confirmed its epoch. That
//! is, no newer writer has acknowledged a commit by then. Source: Gray and Cheriton 1989 (leases); P18 section 2.4 (volume
//! epochs).
//!
//! A lease assumes that clocks run at the same rate, so it proves nothing after a clock has jumped or stopped; a confirmation from
//! storage still does. A lease also proves nothing against a newer writer with the same instance name, which is granted the volume
//! immediately because it is assumed to replace a process that has exited.

use sextant_redo::VolumeEpoch;

use crate::time::Time;
use crate::{CheckResult, check};

/// The first commit that a writer acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FirstAck {
    /// The writer's volume epoch.
    pub epoch: VolumeEpoch,
    /// The index of the writer's instance.
    pub instance: usize,
    /// The time of the acknowledgement.
    pub at: Time,
}

/// The evidence on which a writer assumes that its state is the latest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FreshnessEvidence {
    /// The lease of the instance with this index was valid.
    Lease(usize),
    /// Storage has confirmed the epoch.
    Storage,
}

/// Checks that no newer writer acknowledged a commit before `since`, when a statement arrived at the writer of `epoch`.
pub fn check_writer_not_stale(
    acks: &[FirstAck],
    epoch: VolumeEpoch,
    since: Time,
    proof: FreshnessEvidence,
) -> CheckResult {
    let counts = |ack: &&FirstAck| match proof {
        FreshnessEvidence::Lease(instance) => ack.instance != instance,
        FreshnessEvidence::Storage => true,
    };
    let newer = acks.iter().filter(counts).find(|ack| ack.epoch > epoch && ack.at < since);
    check("I12", newer.is_none(), || {
        format!(
            "{epoch:?} served a read at {since}, relying on {proof:?}, although {newer:?} had acknowledged a commit"
        )
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FreshnessEvidence`")]
pub use self::FreshnessEvidence as Proof;
#[deprecated(since = "0.3.0", note = "renamed to `check_writer_not_stale`")]
pub use self::check_writer_not_stale as state_is_newest;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_acknowledged_before_counts() {
        let acks = [FirstAck { epoch: VolumeEpoch(2), instance: 1, at: 100 }];
        let newest = |epoch, since, proof| check_writer_not_stale(&acks, VolumeEpoch(epoch), since, proof);
        assert!(
            newest(1, 100, FreshnessEvidence::Storage).is_ok()
                && newest(2, 500, FreshnessEvidence::Lease(1)).is_ok()
        );
        assert!(
            newest(1, 101, FreshnessEvidence::Storage).is_err()
                && newest(1, 101, FreshnessEvidence::Lease(0)).is_err()
        );
        assert!(newest(1, 101, FreshnessEvidence::Lease(1)).is_ok(), "the same instance, started again");
    }
}
