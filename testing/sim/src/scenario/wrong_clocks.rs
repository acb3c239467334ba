//! The wall clocks of a metadata member, the writer and the archiving node are wrong in turn. Detects the
//! mutants `retention-by-own-clock` and `commit-time-by-own-clock`.

use super::{Scenario, Step};
use crate::archive::WallClock;
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};
use crate::world::World;

const MONTH_S: i64 = 30 * 86_400;

fn has_lasted(world: &World) -> bool {
    world.since_remembered() > 8 * SECOND && world.is_serving()
}

fn shift(world: &mut World, clock: WallClock, seconds: i64) {
    world.shift_wall_clock(clock, seconds);
    world.remember_now();
}

pub(super) const SCENARIO: Scenario = Scenario {
    name: "wrong-clocks",
    shows: "one wrong wall clock neither shortens the retention window nor changes commit times",
    catches: &[Mutant::RetentionByOwnClock, Mutant::CommitTimeByOwnClock],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = 50 * MS;
        // A wall-clock hour takes 6 simulated seconds.
        profile.calendar = 600;
        profile.fault_time = 100 * SECOND;
    },
    steps: || {
        vec![
            Step::new("a member's clock is a month ahead", has_lasted, |w| {
                shift(w, WallClock::Member(0), MONTH_S)
            }),
            Step::new("the writer's clock is a month behind", has_lasted, |w| {
                shift(w, WallClock::Writer, -MONTH_S)
            }),
            Step::new("a writer starts with a clock that is a month ahead", has_lasted, |w| {
                shift(w, WallClock::Writer, MONTH_S);
                w.kill_writer();
            }),
            // This comes last, because runs can expire only after several sweeps.
            Step::new("the archiving node's clock is a month ahead", has_lasted, |w| {
                let keeper = w.keeper_clock();
                shift(w, keeper, MONTH_S);
            }),
            Step::new("it has cleaned the archive", |w| w.since_remembered() > 20 * SECOND, |_| ()),
        ]
    },
};
