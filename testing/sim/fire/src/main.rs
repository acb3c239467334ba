//! `sextant-fire` injects faults into a cluster of real processes and verifies the data. The exit code is 0 if all checks pass, 1
//! if a check fails, and 2 if the run could not be completed.

use std::fmt::Display;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use sextant_fire::{
    ExtraOptions, FailoverConfig, FailoverReport, FireConfig, FireError, Report, StopCondition,
};

/// Injects faults into a cluster of real processes under a bank workload, and reports any lost data
#[derive(Debug, Parser)]
#[command(name = "sextant-fire", version)]
struct Arguments {
    /// How long to inject faults, not counting startup and verification. A run has at least one disaster, and
    /// finishes the one that it has begun
    #[arg(long, default_value_t = 60, conflicts_with = "kills")]
    seconds: u64,
    /// Inject faults until this many processes were killed; killing all at once counts as one
    #[arg(long)]
    kills: Option<u64>,
    /// Instead of the other faults, run clients through the routers of a `sextant dev` cluster across this
    /// many switchovers, and as many kills of the writer as --kills says
    #[arg(long, conflicts_with_all = ["seconds", "backups", "tls", "short"])]
    switchovers: Option<u64>,
    /// The random seed for faults. Timing depends on the machine, so a seed repeats the kinds of faults but not the exact run
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Also run clones, restores, rewinds, time-travel queries, node drains and archive outages
    #[arg(long)]
    backups: bool,
    /// Use TLS between the processes
    #[arg(long)]
    tls: bool,
    /// For many short runs side by side: skip most fixed first faults, use fewer clients that pause, and
    /// compare fewer pages
    #[arg(long)]
    short: bool,
    /// The program under test. Default: the one built beside this program
    #[arg(long, value_name = "PATH")]
    sextant: Option<PathBuf>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let (sextant, seed) = (arguments.sextant.unwrap_or_else(beside), arguments.seed);
    if let Some(switchovers) = arguments.switchovers {
        let config = FailoverConfig { sextant, switchovers, kills: arguments.kills.unwrap_or(0), seed };
        return conclude(sextant_fire::run_failovers(&config), FailoverReport::is_clean);
    }
    let limit = match arguments.kills {
        Some(kills) => StopCondition::Kills(kills),
        None => StopCondition::Time(Duration::from_secs(arguments.seconds)),
    };
    let extras = ExtraOptions {
        uses_backups: arguments.backups,
        uses_tls: arguments.tls,
        is_short_run: arguments.short,
    };
    conclude(sextant_fire::run_with_options(&FireConfig { sextant, limit, seed }, extras), Report::is_clean)
}

/// Prints the result of a run and returns its exit code.
fn conclude<R: Display>(result: Result<R, FireError>, is_clean: fn(&R) -> bool) -> ExitCode {
    match result {
        Ok(report) => {
            println!("\n{report}");
            if is_clean(&report) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("sextant-fire: {error}");
            ExitCode::from(2)
        }
    }
}

/// Returns the path of `sextant` in this program's directory.
fn beside() -> PathBuf {
    std::env::current_exe().map_or_else(|_| "sextant".into(), |own| own.with_file_name("sextant"))
}
