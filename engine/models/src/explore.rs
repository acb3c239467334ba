//! Runs a model under two schedulers. One picks a random thread at every step. The other assigns thread priorities and changes
//! them at a few random steps (PCT, Burckhardt and others 2010), which finds bugs that need only a few well-timed context
//! switches. Both use a fixed seed, so a run with a given number of schedules is reproducible.
//!
//! A failing schedule is printed and can be replayed with `shuttle::replay`.

use shuttle::scheduler::{PctScheduler, RandomScheduler, Scheduler};
use shuttle::{Config, MaxSteps, Runner, UngracefulShutdownConfig};

/// The number of priority change points in a PCT schedule.
const CHANGES: usize = 3;
/// A schedule that takes more steps than this is treated as non-terminating.
const STEPS_MAX: usize = 300_000;
/// The stack size of a model thread. It is large because page steps copy pages on the stack.
const STACK_BYTES: usize = 256 << 10;
const SEED: u64 = 0x5e87_a217;

/// Returns the number of schedules per scheduler: `SEXTANT_MODEL_SCHEDULES` if it is set, otherwise `ordinary`.
fn schedules(ordinary: usize) -> usize {
    let asked = std::env::var("SEXTANT_MODEL_SCHEDULES").ok();
    asked.map_or(ordinary, |text| text.parse().expect("SEXTANT_MODEL_SCHEDULES is a number"))
}

/// Runs `model` under both schedulers, by default with `ordinary` schedules each. Panics if a schedule fails.
pub fn explore(ordinary: usize, model: fn()) {
    let schedules = schedules(ordinary);
    run(RandomScheduler::new_from_seed(SEED, schedules), model);
    run(PctScheduler::new_from_seed(SEED, CHANGES, schedules), model);
}

fn run(scheduler: impl Scheduler + 'static, model: fn()) {
    let mut config = Config::new();
    config.stack_size = STACK_BYTES;
    config.max_steps = MaxSteps::FailAfter(STEPS_MAX);
    // End the run at the first panic. Destructors take locks during unwinding, and a second panic
    // there would abort the process without a message.
    let mut at_panic = UngracefulShutdownConfig::default();
    at_panic.immediately_return_on_panic = true;
    config.ungraceful_shutdown_config = at_panic;
    Runner::new(scheduler, config).run(model);
}
