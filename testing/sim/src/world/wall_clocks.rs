//! Makes one wall clock wrong, and checks the commit times in the archive.

use std::time::Duration;

use sextant_history::list::RunList;

use super::World;
use crate::archive::{SimArchive, WallClock};
use crate::invariants::{CheckResult, i14_history};
use crate::meta::MEMBERS;

const YEAR_S: u64 = 365 * 86_400;

impl World {
    /// Makes a wall clock wrong by `seconds`, and corrects the one that was wrong before.
    pub(crate) fn shift_wall_clock(&mut self, clock: WallClock, seconds: i64) {
        self.archive.iter().for_each(|archive| archive.clocks.wrong.set(Some((clock, seconds))));
    }

    /// Returns the wall clock of the node that archives group 0.
    pub(crate) fn keeper_clock(&self) -> WallClock {
        WallClock::Node(self.meta.nodes[self.keeper().unwrap_or(0)])
    }

    pub(super) fn shift_any_wall_clock(&mut self) -> &'static str {
        let clock = match self.rng.index(3) {
            0 => WallClock::Writer,
            1 => WallClock::Member(self.rng.index(MEMBERS)),
            _ => WallClock::Node(self.meta.nodes[self.rng.index(self.meta.nodes.len())]),
        };
        let seconds = self.rng.below(2 * YEAR_S) as i64 - YEAR_S as i64;
        self.shift_wall_clock(clock, seconds);
        "wall clock jumps"
    }

    pub(super) fn check_commit_times(&self, archive: &SimArchive, list: &RunList) -> CheckResult {
        // A simulated writer derives all its times from its monotonic clock, which is up to a second ahead.
        if self.clocks_differ {
            return Ok(());
        }
        let now = archive.second(Duration::from_micros(self.schedule.now()));
        let seconds = list.runs.iter().filter_map(|run| run.seconds).flatten().map(u64::from);
        i14_history::check_commit_times_in_order(
            &seconds.chain([now]).collect::<Vec<_>>(),
            self.profile.calendar,
        )
    }
}
