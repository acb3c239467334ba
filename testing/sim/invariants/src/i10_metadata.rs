//! I10, metadata: the service is linearizable, and `apply` is pure and has the same result on all replicas. Source: P18 section
//! 2.4 (volume epoch), meta/src/state.rs.
//!
//! The linearized value is the volume epoch, a register that each grant increments. Responses reveal it, and it never decreases in
//! real time: a request sent after a response was received must report at least that epoch, or be granted a higher one.
//!
//! On a live cluster, [`check_linearizable`] checks the clients' requests and responses, timed by one clock.

use sextant_redo::VolumeEpoch;

use crate::time::Time;
use crate::{CheckResult, check};

/// The volume epoch that a response reveals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObservedEpoch {
    /// The epoch was newly granted to the requesting client.
    Granted(VolumeEpoch),
    /// The epoch is current: a lease renewal succeeded under it, or a request with an older epoch was rejected.
    Current(VolumeEpoch),
}

impl ObservedEpoch {
    fn epoch(self) -> VolumeEpoch {
        match self {
            ObservedEpoch::Granted(epoch) | ObservedEpoch::Current(epoch) => epoch,
        }
    }
}

/// A request and its response, as the client observed them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochOperation {
    /// When the request was sent.
    pub sent: Time,
    /// When the response arrived.
    pub answered: Time,
    /// The epoch that the response reveals.
    pub said: ObservedEpoch,
}

/// Checks that `new` is consistent with the operations in `before`, which all completed earlier.
pub fn check_epoch_operation_linearizable(before: &[EpochOperation], new: &EpochOperation) -> CheckResult {
    let epoch = new.said.epoch();
    let against = before.iter().find(|known| {
        let earlier = known.answered < new.sent;
        match (known.said, new.said) {
            (ObservedEpoch::Granted(a), ObservedEpoch::Granted(b)) if a == b => true,
            (_, ObservedEpoch::Granted(_)) => earlier && known.said.epoch() >= epoch,
            (_, ObservedEpoch::Current(_)) => earlier && known.said.epoch() > epoch,
        }
    });
    check("I10", against.is_none(), || {
        format!("{new:?} is inconsistent with {against:?}, which completed earlier")
    })
}

/// Checks a whole history, which must be sorted by response time.
pub fn check_linearizable(history: &[EpochOperation]) -> CheckResult {
    history
        .iter()
        .enumerate()
        .try_for_each(|(n, asked)| check_epoch_operation_linearizable(&history[..n], asked))
}

/// Checks that two replicas that applied the same log have equal state.
pub fn check_metadata_replicas_equal(equal: bool) -> CheckResult {
    check("I10", equal, || "two replicas that applied the same log differ".to_owned())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `EpochOperation`")]
pub use self::EpochOperation as Asked;
#[deprecated(since = "0.3.0", note = "renamed to `ObservedEpoch`")]
pub use self::ObservedEpoch as Said;
#[deprecated(since = "0.3.0", note = "renamed to `check_epoch_operation_linearizable`")]
pub use self::check_epoch_operation_linearizable as fits;
#[deprecated(since = "0.3.0", note = "renamed to `check_linearizable`")]
pub use self::check_linearizable as is_linearizable;
#[deprecated(since = "0.3.0", note = "renamed to `check_metadata_replicas_equal`")]
pub use self::check_metadata_replicas_equal as replicas_are_equal;

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(sent: Time, answered: Time, said: ObservedEpoch) -> EpochOperation {
        EpochOperation { sent, answered, said }
    }

    #[test]
    fn answers_that_cross_may_tell_either() {
        let (one, two) = (VolumeEpoch(1), VolumeEpoch(2));
        let grants = [asked(0, 10, ObservedEpoch::Granted(one)), asked(20, 40, ObservedEpoch::Granted(two))];
        let crossing = asked(30, 50, ObservedEpoch::Current(one));
        assert_eq!(check_linearizable(&[grants[0], grants[1], crossing]), Ok(()));
        let late = asked(41, 50, ObservedEpoch::Current(one));
        assert!(check_linearizable(&[grants[0], grants[1], late]).is_err());
    }

    #[test]
    fn an_epoch_is_granted_once_and_rises() {
        let one = VolumeEpoch(1);
        let twice = [asked(0, 10, ObservedEpoch::Granted(one)), asked(5, 12, ObservedEpoch::Granted(one))];
        assert!(check_linearizable(&twice).is_err());
        let falling = [
            asked(0, 10, ObservedEpoch::Granted(VolumeEpoch(2))),
            asked(11, 12, ObservedEpoch::Granted(one)),
        ];
        assert!(check_linearizable(&falling).is_err());
        let before_it_was =
            [asked(0, 10, ObservedEpoch::Current(one)), asked(11, 12, ObservedEpoch::Granted(one))];
        assert!(check_linearizable(&before_it_was).is_err());
    }
}
