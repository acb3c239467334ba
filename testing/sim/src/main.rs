//! `sextant-sim` runs a range of seeds, replays one seed, plays scenarios, or tests that deliberately injected bugs (mutants) are
//! detected.

mod report;

use std::process::ExitCode;

use clap::Parser;
use report::Options;
use sextant_sim::mutant::Mutant;
use sextant_sim::scenario::{self, Scenario};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Deterministic simulator of the Sextant protocol.
#[derive(Parser)]
#[command(name = "sextant-sim", version)]
struct Arguments {
    /// Seeds to run, as FROM..TO.
    #[arg(long, value_parser = range, default_value = "0..200")]
    seeds: (u64, u64),
    /// Run only this seed.
    #[arg(long)]
    seed: Option<u64>,
    /// Play only this scenario.
    #[arg(long, value_parser = named)]
    scenario: Option<&'static Scenario>,
    /// Play all scenarios.
    #[arg(long)]
    scenarios: bool,
    /// Print the events of the seed or scenario.
    #[arg(long)]
    trace: bool,
    /// Run with this deliberate bug enabled.
    #[arg(long)]
    mutant: Option<Mutant>,
    /// Run every mutant on the seeds and then the scenarios until it is detected; fail if a mutant is never detected.
    #[arg(long)]
    mutants: bool,
    /// The number of threads, each of which runs different seeds.
    #[arg(long, default_value_t = std::thread::available_parallelism().map_or(1, |n| n.get()))]
    jobs: usize,
}

fn range(text: &str) -> Result<(u64, u64), String> {
    let (from, to) = text.split_once("..").ok_or("expected FROM..TO, as in 0..200")?;
    let number = |text: &str| text.parse::<u64>().map_err(|error| format!("{text:?}: {error}"));
    let (from, to) = (number(from)?, number(to)?);
    if from < to { Ok((from, to)) } else { Err("the range is empty".to_owned()) }
}

fn named(name: &str) -> Result<&'static Scenario, String> {
    scenario::find_by_name(name).ok_or_else(|| {
        let all: Vec<&str> = scenario::ALL.iter().map(|scenario| scenario.name).collect();
        format!("unknown scenario; choose one of: {}", all.join(", "))
    })
}

fn main() -> ExitCode {
    let Arguments { seeds, seed, scenario, scenarios, trace, mutant, mutants, jobs } = Arguments::parse();
    // Silence the panic hook: a panic is reported as a failure, with its seed.
    std::panic::set_hook(Box::new(|_| {}));
    let options = Options { mutant, trace, jobs: jobs.max(1) };
    let clean = match (seed, scenario) {
        (Some(seed), _) => report::run_plan(report::Plan::Seed(seed), options),
        (None, Some(scenario)) => report::run_plan(report::Plan::Scenario(scenario), options),
        (None, None) if scenarios => report::scenarios(options),
        (None, None) if mutants => report::mutants(seeds, options),
        (None, None) => report::run_seeds(seeds, options),
    };
    if clean { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
