//! Holds the session's planner switches while a plan is built.

use std::cell::Cell;

use sextant_session::session::planner_switches::{Method, PlannerSwitches, Rewrite};

thread_local! {
    /// The switches of the plan that this thread is building. Planning never yields.
    static CURRENT: Cell<PlannerSwitches> = const { Cell::new(PlannerSwitches::ALL_ENABLED) };
}

/// Runs `plan` with these switches.
pub(super) fn with_switches<T>(switches: PlannerSwitches, plan: impl FnOnce() -> T) -> T {
    /// Restores the switches of an enclosing plan, also if planning is interrupted.
    struct Restore(PlannerSwitches);
    impl Drop for Restore {
        fn drop(&mut self) {
            CURRENT.set(self.0);
        }
    }
    let _restore = Restore(CURRENT.replace(switches));
    plan()
}

pub(super) fn current_switches() -> PlannerSwitches {
    CURRENT.get()
}

/// A method or rewrite that a session can turn off.
pub(super) trait Switch: Copy {
    fn is_enabled(self) -> bool;
}

impl Switch for Method {
    fn is_enabled(self) -> bool {
        CURRENT.get().allows_method(self)
    }
}

impl Switch for Rewrite {
    fn is_enabled(self) -> bool {
        CURRENT.get().allows_rewrite(self)
    }
}
