//! Computes how many replicas a load needs, by target tracking. This module does no I/O.
//!
//! The total load is divided among enough replicas to keep each at or below the target. Without replicas the writer serves reads,
//! so its load is used.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::fmt::{self, Display, Formatter};

/// After removing a replica, the load must be at most this fraction of the target; otherwise the replica would be added back at
/// once.
const MARGIN: f64 = 0.9;
/// Tolerance for floating-point rounding.
const ROUNDING: f64 = 1e-6;

/// One load sample, in percent of an engine's CPU.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Demand {
    /// Replicas that answer reads.
    pub(super) serving: usize,
    /// Mean load of the replicas that report one; `None` if none does.
    pub(super) mean: Option<f64>,
    /// The writer's load.
    pub(super) writer: Option<f64>,
}

impl Demand {
    /// Returns the number of replicas that keeps each at or below `target`; 0 if none is needed.
    pub(super) fn needed(&self, target: f64) -> usize {
        let shares = |load: f64| (load / target - ROUNDING).ceil().max(0.0) as usize;
        match (self.serving, self.mean, self.writer) {
            // The writer counts as one of the engines that share the load.
            (0, _, Some(writer)) if writer > target => shares(writer).saturating_sub(1).max(1),
            (0, ..) | (_, None, _) => 0,
            (serving, Some(mean), _) => shares(mean * serving as f64),
        }
    }

    /// Whether the remaining engines can absorb one replica's load. False if the load is unknown.
    pub(super) fn can_spare_one(&self, target: f64) -> bool {
        let after = match (self.serving, self.mean, self.writer) {
            (0, ..) | (_, None, _) => None,
            (1, Some(mean), writer) => writer.map(|writer| writer + mean),
            (serving, Some(mean), _) => Some(mean * serving as f64 / (serving - 1) as f64),
        };
        after.is_some_and(|load| load <= target * MARGIN)
    }
}

/// Formats as `2 replicas at 83 %`.
impl Display for Demand {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (who, load) = match self.serving {
            0 => ("no replica, and the writer".to_owned(), self.writer),
            1 => ("1 replica".to_owned(), self.mean),
            n => (format!("{n} replicas"), self.mean),
        };
        match load {
            Some(load) => write!(f, "{who} at {load:.0} %"),
            None => write!(f, "{who} at an unknown load"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_load_is_spread_over_as_many_as_it_takes() {
        let needed = |serving, mean, writer| Demand { serving, mean, writer }.needed(60.0);
        for (serving, mean, expected) in [
            (1, 60.0, 1),
            (1, 61.0, 2),
            (1, 100.0, 2),
            (2, 100.0, 4),
            (3, 60.0, 3),
            (4, 20.0, 2),
            (2, 0.0, 0),
        ] {
            assert_eq!(needed(serving, Some(mean), Some(100.0)), expected, "{serving} at {mean}");
        }
        assert_eq!(needed(2, None, Some(100.0)), 0, "nothing is known of the replicas");
        assert_eq!([60.0, 61.0, 100.0].map(|writer| needed(0, None, Some(writer))), [0, 1, 1]);
        assert_eq!(Demand { writer: Some(100.0), ..Demand::default() }.needed(25.0), 3);
        assert_eq!(needed(0, None, None), 0);
    }

    #[test]
    fn one_goes_only_if_the_others_stay_below_the_target() {
        let can = |serving, mean, writer| Demand { serving, mean, writer }.can_spare_one(60.0);
        assert!(can(3, Some(36.0), None) && !can(3, Some(37.0), None));
        assert!(can(1, Some(20.0), Some(34.0)) && !can(1, Some(20.0), Some(35.0)));
        assert!(!can(1, Some(0.0), None), "the writer's load is not known");
        assert!(!can(2, None, Some(0.0)) && !can(0, None, Some(0.0)));
    }
}
