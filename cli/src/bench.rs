//! `sextant bench`. Most benchmarks share one set of flags, and `requests` is a subcommand with its own.

use std::error::Error;

use clap::{ArgMatches, Args, Command, FromArgMatches};
use sextant_bench::{BenchArgs, RequestsArgs};

const REQUESTS: &str = "requests";

#[derive(Debug)]
pub(crate) enum Bench {
    Named(Box<BenchArgs>),
    Requests(RequestsArgs),
}

impl Args for Bench {
    fn augment_args(command: Command) -> Command {
        BenchArgs::augment_args(command)
            .subcommand(RequestsArgs::augment_args(Command::new(REQUESTS)))
            .subcommand_negates_reqs(true)
            .args_conflicts_with_subcommands(true)
            .disable_help_subcommand(true)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Bench::augment_args(command)
    }
}

impl FromArgMatches for Bench {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Bench, clap::Error> {
        Ok(match matches.subcommand_matches(REQUESTS) {
            Some(own) => Bench::Requests(RequestsArgs::from_arg_matches(own)?),
            None => Bench::Named(Box::new(BenchArgs::from_arg_matches(matches)?)),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Bench::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

pub(crate) fn run(bench: &Bench) -> Result<(), Box<dyn Error>> {
    let program = std::env::current_exe()?;
    Ok(match bench {
        Bench::Named(arguments) => sextant_bench::run_guarded(arguments, &program),
        Bench::Requests(arguments) => arguments.run_guarded(&program),
    }?)
}
