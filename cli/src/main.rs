//! The one binary: every role of a cluster, a whole cluster on a laptop, and the admin verbs.
//!
//! | module | idea |
//! | --- | --- |
//! | [`address`] | `HOST:PORT` in flags and files |
//! | [`allocator`] | memory |
//! | [`logs`] | what is logged, and how it looks |
//! | [`roles`] | `sextant meta`, `segment`, `engine`, `router`: one process of a cluster, from flags or a TOML file |
//! | [`dev`] | `sextant dev`: all of them under one supervisor |
//! | [`archive_key`] | the setting that has encrypted volumes archived and read |
//! | [`certs`] | `sextant certs`: the certificates of a cluster's processes |
//! | [`tls`] | the setting that has them used |
//! | [`status`] | `sextant status`: the cluster on one screen |
//! | [`health`] | `sextant health`: what is wrong, and what to do |
//! | [`top`] | `sextant top`: what a cluster does now |
//! | [`events`] | `sextant events`: what happened |
//! | [`caretaker`] | repairs and archives volumes that no engine has open |
//! | [`history`] | `sextant history`: what the archive has |
//! | [`branch`] | `sextant clone`, `restore` and `rewind`: volumes that begin as one was |
//! | [`region`] | `sextant region`: a volume follows one of another cluster |
//! | [`audit`] | `sextant audit`: who changed what |
//! | [`inventory`] | `sextant node list`, `volume list` and `show`, `instance list` |
//! | [`node`], [`az`] | `sextant node` and `az`: storage nodes and zones are stopped, emptied, given up |
//! | [`members`] | `sextant meta list`, `add`, `remove` and `replace`: who is in the metadata group |
//! | [`config`] | `sextant config get` and `diff`: what a running process uses |
//! | [`manual`] | `sextant completions` and `man` |
//! | [`node`] | `sextant node drain`, `remove` and `can-stop`: storage nodes leave, or pause |
//! | [`instance`] | `sextant instance switchover` and `promote`: another engine writes; `autoscale`: replicas come and go by load |
//! | [`verify`] | `sextant verify`: the invariants of a live cluster |
//! | [`check`] | `sextant check`: tables against their indexes and constraints, and stored definitions |
//! | [`replace`] | `sextant segment replace` and `revert`: the copies of a lost storage node |
//! | [`volume`] | `sextant volume drop`: a volume goes, and its space comes back |
//! | `sextant_bench` | `sextant bench`: measurements beside peers |
//!
//! What must hold: nothing is decided here that a room below could decide; every error that reaches `main` is printed
//! once, with what to do, and becomes an exit code.

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use dev::DevError;
use sextant_node::{exit, shutdown, usage};
use tokio::runtime::{Builder, Runtime};

mod address;
mod allocator;
mod archive_key;
mod audit;
mod az;
mod branch;
mod caretaker;
mod certs;
mod change_key;
mod check;
mod config;
mod dev;
mod events;
mod health;
mod history;
mod instance;
mod inventory;
mod logs;
mod manual;
mod members;
mod node;
mod private_file;
mod region;
mod replace;
mod roles;
mod status;
mod table;
mod target;
mod tls;
mod top;
mod verify;
mod volume;

/// A relational database whose log is the database: PostgreSQL's protocol over six copies in three zones
#[derive(Debug, Parser)]
#[command(name = "sextant", version)]
struct Cli {
    #[command(flatten)]
    logs: logs::Logs,
    /// End when this process, the parent, ends
    #[arg(long, global = true, hide = true, value_name = "PID")]
    supervisor: Option<u32>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    Dev(dev::Dev),
    Status(status::Status),
    Health(health::Health),
    Top(top::Top),
    Events(events::Events),
    Audit(audit::Audit),
    Verify(verify::Verify),
    Check(check::Check),
    Clone(branch::CloneOf),
    Restore(branch::Restore),
    Rewind(branch::Rewind),
    /// Have volumes follow others in other regions, and take their place
    #[command(subcommand)]
    Region(region::Verb),
    /// See what the archive has of each volume, or read all of it
    #[command(subcommand)]
    History(history::Verb),
    /// Make the certificates with which the processes of a cluster know each other
    #[command(subcommand)]
    Certs(certs::Verb),
    /// See storage nodes, give them up, or ask whether they can be stopped
    #[command(subcommand)]
    Node(node::Verb),
    /// See availability zones, or ask whether one can be stopped as a whole
    #[command(subcommand)]
    Az(az::Verb),
    /// See engines, or have another one write
    #[command(subcommand)]
    Instance(instance::Verb),
    /// See the settings that processes use, or where these differ from their files
    #[command(subcommand)]
    Config(config::Verb),
    Meta(Meta),
    Segment(Segment),
    /// See volumes, or drop one
    #[command(subcommand)]
    Volume(volume::Verb),
    Engine(roles::engine::Options),
    Router(roles::router::Options),
    /// Measure this build against PostgreSQL at the same quorum, side by side in one run
    Bench(sextant_bench::BenchArgs),
    Completions(manual::Completions),
    Man(manual::Man),
}

/// Run one metadata process, or see and change the members of the metadata group
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
struct Meta {
    #[command(flatten)]
    member: roles::meta::Options,
    #[command(subcommand)]
    verb: Option<members::Verb>,
}

/// Run one storage node, move copies between storage nodes, or change a node's key
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
struct Segment {
    #[command(flatten)]
    node: roles::segment::Options,
    #[command(subcommand)]
    verb: Option<SegmentVerb>,
}

#[derive(Debug, Subcommand)]
enum SegmentVerb {
    #[command(flatten)]
    Copies(replace::Verb),
    ChangeKey(change_key::ChangeKey),
}

fn main() -> ExitCode {
    let program = Cli::command();
    let given = program.clone().get_matches();
    roles::settings::note(&program, &given);
    let cli = Cli::from_arg_matches(&given).unwrap_or_else(|error| error.exit());
    if let Some(parent) = cli.supervisor
        && !shutdown::die_with_parent(parent)
    {
        return ExitCode::FAILURE;
    }
    let logs = cli.logs.or_from_file(match &cli.verb {
        Verb::Meta(Meta { member, verb: None }) => member.config.as_deref(),
        Verb::Segment(Segment { node, verb: None }) => node.config.as_deref(),
        Verb::Engine(options) => options.config.as_deref(),
        Verb::Router(options) => options.config.as_deref(),
        _ => None,
    });
    logs.start();
    match cli.verb {
        // On the main thread alone: the kernel ends children with the thread that started them.
        Verb::Dev(dev) => on(Builder::new_current_thread(), |runtime| {
            let outcome = runtime.block_on(dev::run(dev, logs));
            let wrong_use = outcome.as_ref().is_err_and(DevError::is_wrong_use);
            let code = report(outcome);
            if wrong_use { ExitCode::from(exit::USAGE) } else { code }
        }),
        Verb::Status(status) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(status::run(status)) {
                // The report says why.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Health(health) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(health::run(health)) {
                // It was said what.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Top(top) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(top::run(top))))
        }
        Verb::Events(events) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(events::run(events))))
        }
        Verb::Audit(audit) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(audit::run(audit))))
        }
        Verb::Clone(clone) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(branch::clone(clone))))
        }
        Verb::Restore(restore) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(branch::restore(restore))))
        }
        Verb::Rewind(rewind) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(branch::rewind(rewind))))
        }
        Verb::Region(verb) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(region::run(verb))))
        }
        Verb::History(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(history::run(verb)) {
                // It was said what.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Node(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(node::run(verb)) {
                // It was said why.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Az(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(az::run(verb)) {
                // It was said why.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Instance(verb) => on(Builder::new_current_thread(), |runtime| {
            let outcome = runtime.block_on(instance::run(verb));
            let wrong_use = outcome.as_ref().is_err_and(instance::InstanceError::is_wrong_use);
            let code = report(outcome);
            if wrong_use { ExitCode::from(exit::USAGE) } else { code }
        }),
        Verb::Verify(verify) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(verify::run(verify, None)) {
                // The report says which invariant.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Check(check) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(check::run(check)) {
                // The report lists the findings.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Meta(Meta { verb: Some(verb), .. }) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(members::run(verb))))
        }
        // Its disk has a thread of its own; the rest is a few messages a second.
        Verb::Meta(Meta { member: options, verb: None }) => on(Builder::new_current_thread(), |runtime| {
            roles::prepare("meta");
            roles::exit(runtime.block_on(roles::meta::run(options)))
        }),
        Verb::Segment(Segment { verb: Some(verb), .. }) => {
            on(Builder::new_current_thread(), |runtime| match verb {
                SegmentVerb::Copies(verb) => report(runtime.block_on(replace::run(verb))),
                SegmentVerb::ChangeKey(change) => report(runtime.block_on(change_key::run(change))),
            })
        }
        Verb::Segment(Segment { node, verb: None }) => {
            roles::prepare("segment");
            roles::exit(roles::segment::run(node))
        }
        Verb::Volume(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(volume::run(verb)) {
                // It was said what.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Config(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(config::run(verb)) {
                // It was said what.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Completions(of) => report(manual::completions(&of)),
        Verb::Man(man) => report(manual::man(man)),
        Verb::Certs(verb) => report(certs::run(verb)),
        Verb::Bench(arguments) => report(bench(&arguments)),
        Verb::Engine(options) => on(Builder::new_multi_thread(), |runtime| {
            roles::prepare("engine");
            usage::collects_memory_by(allocator::collect);
            roles::exit(runtime.block_on(roles::engine::run(options)))
        }),
        Verb::Router(options) => on(Builder::new_multi_thread(), |runtime| {
            roles::prepare("router");
            roles::exit(runtime.block_on(roles::router::run(options)))
        }),
    }
}

/// The cluster under measurement is run by this same binary.
fn bench(arguments: &sextant_bench::BenchArgs) -> Result<(), Box<dyn std::error::Error>> {
    Ok(sextant_bench::run(arguments, &std::env::current_exe()?)?)
}

fn on(mut builder: Builder, work: impl FnOnce(&Runtime) -> ExitCode) -> ExitCode {
    match builder.enable_all().build() {
        Ok(runtime) => {
            let code = work(&runtime);
            // Tasks that still wait for a peer must not hold the process.
            runtime.shutdown_background();
            code
        }
        Err(error) => report(Err(error)),
    }
}

fn report<E: std::fmt::Display>(outcome: Result<(), E>) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("sextant: {error}");
            ExitCode::FAILURE
        }
    }
}
