//! The `sextant` binary: all server roles, a local development cluster, and the administration commands.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`address`] | `HOST:PORT` in flags and files |
//! | [`logs`] | log filter and format |
//! | [`roles`] | `sextant meta`, `segment`, `engine`, `router`, `controller`: one server process, configured by flags or a TOML file |
//! | [`bench`](mod@bench) | `sextant bench`: the benchmarks |
//! | [`dev`] | `sextant dev`: all roles under one supervisor |
//! | [`serve`] | `sextant serve`: a production server on one host |
//! | [`archive_key_flags`] | options for the archive encryption key |
//! | [`cluster_file`] | `cluster.json`, where commands look up a development cluster |
//! | [`certs`] | `sextant certs`: creates cluster certificates |
//! | [`deploy`] | `sextant deploy plan`: each host's files from a list of hosts |
//! | [`doctor`] | `sextant doctor`: checks a host's disks, clock, limits and peers |
//! | [`status`] | `sextant status`: cluster overview |
//! | [`health`] | `sextant health`: problems and remedies |
//! | [`top`] | `sextant top`: live activity |
//! | [`events`] | `sextant events`: cluster event log |
//! | [`history`] | `sextant history`: the archive and restore points |
//! | [`recovery`] | `sextant clone`, `restore` and `rewind`: point-in-time recovery |
//! | [`salvage`] | `sextant salvage`: saves what is left of a volume without a read quorum |
//! | [`managed`] | `sextant branch` and `endpoint`: volumes with a URL, whose engines run on demand |
//! | [`region`] | `sextant region`: cross-region replication |
//! | [`audit`] | `sextant audit`: the audit log |
//! | [`inventory`] | `sextant node list`, `volume list` and `show`, `instance list` |
//! | [`node`], [`az`] | `sextant node` and `az`: maintenance, draining and removal of storage nodes |
//! | [`members`] | `sextant meta list`, `add`, `remove` and `replace`: metadata group membership |
//! | [`processes`] | `sextant process list` and `forget`: the routers, engines and controllers that should run |
//! | [`config`] | `sextant config`: settings of running processes |
//! | [`manual`] | `sextant completions` and `man` |
//! | [`instance`] | `sextant instance switchover`, `promote` and `autoscale` |
//! | [`verify`] | `sextant verify`: checks the invariants of a live cluster |
//! | [`check`] | `sextant check`: checks tables, indexes, constraints and stored definitions |
//! | [`extension`] | `sextant extension`: stores the files of extensions that are written in SQL |
//! | [`migrate`] | `sextant migrate`: moves a database in from PostgreSQL, and back |
//! | [`progress`] | progress and warnings on stderr |
//! | [`replace`] | `sextant segment replace` and `revert`: moves a copy to another storage node |
//! | [`upgrade`] | `sextant upgrade`: restarts the processes in the order of a rolling upgrade |
//! | [`finish_upgrade`] | `sextant finish-upgrade`: raises the cluster's feature level |
//! | [`volume`] | `sextant volume drop`: deletes a volume |
//! | `sextant_bench` | `sextant bench`: comparative benchmarks |
//!
//! The operations on volumes and engines are in [`sextant_control`], and the steps of a migration in
//! [`sextant_migrate`].
//!
//! Invariants: logic belongs in the lower crates wherever possible. Every error that reaches `main` is printed once, with advice,
//! and becomes an exit code.

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use dev::DevError;
use sextant_node::{exit, shutdown, usage};
use sextant_resources::STACK_BYTES;
use tokio::runtime::{Builder, Runtime};

mod address;
mod archive_key_flags;
mod audit;
mod az;
mod bench;
mod certificate_warning;
mod certs;
mod change_key;
mod check;
mod cluster_file;
mod config;
mod deploy;
mod dev;
mod doctor;
mod events;
mod extension;
mod finish_upgrade;
mod folder_owner;
mod health;
mod history;
mod instance;
mod inventory;
mod logs;
mod managed;
mod manual;
mod members;
mod memory_defaults;
mod migrate;
mod node;
mod private_file;
mod processes;
mod progress;
mod recovery;
mod region;
#[cfg(test)]
mod released;
mod replace;
mod roles;
mod salvage;
mod serve;
mod status;
mod table;
mod target;
mod top;
mod upgrade;
mod verify;
mod volume;

/// A relational database whose log is the database: PostgreSQL's protocol over six copies in three zones
#[derive(Debug, Parser)]
#[command(name = "sextant", version)]
struct Cli {
    #[command(flatten)]
    logs: logs::Logs,
    /// Exit when the parent process with this PID exits
    #[arg(long, global = true, hide = true, value_name = "PID")]
    supervisor: Option<u32>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
#[expect(clippy::large_enum_variant, reason = "each process has one value")]
enum Verb {
    Dev(dev::Dev),
    #[command(alias = "postgres")]
    Serve(serve::Serve),
    /// Prepare the hosts of a cluster from one file
    #[command(subcommand)]
    Deploy(deploy::Verb),
    Doctor(doctor::Doctor),
    Status(status::Status),
    Health(health::Health),
    Top(top::Top),
    Events(events::Events),
    Audit(audit::Audit),
    Verify(verify::Verify),
    Check(check::Check),
    /// Add, list and remove the files of extensions that are written in SQL
    #[command(subcommand)]
    Extension(extension::Verb),
    /// Move a database in from a running PostgreSQL with a pause of about a second, and back again
    #[command(subcommand)]
    Migrate(migrate::Verb),
    /// Create, list, reset and delete branches: copies of a volume that have their own URL
    #[command(subcommand)]
    Branch(managed::BranchVerb),
    /// Run the SQL of a job that a branch command or a controller has started
    #[command(hide = true)]
    BranchJob,
    /// List and change endpoints, which start a volume's engines on demand
    #[command(subcommand)]
    Endpoint(managed::EndpointVerb),
    Clone(recovery::CloneOf),
    Restore(recovery::Restore),
    Rewind(recovery::Rewind),
    Salvage(salvage::Salvage),
    Upgrade(upgrade::Upgrade),
    FinishUpgrade(finish_upgrade::FinishUpgrade),
    /// Replicate volumes across regions, and switch or fail over between regions
    #[command(subcommand)]
    Region(region::Verb),
    /// Inspect and verify the archive, and manage restore points
    #[command(subcommand)]
    History(history::Verb),
    /// Create the certificates with which a cluster's processes authenticate each other
    #[command(subcommand)]
    Certs(certs::Verb),
    /// List, drain and remove storage nodes, or check whether they can be stopped
    #[command(subcommand)]
    Node(node::Verb),
    /// List availability zones, or check whether a whole zone can be stopped
    #[command(subcommand)]
    Az(az::Verb),
    /// List engines, change the writer, or autoscale replicas
    #[command(subcommand)]
    Instance(instance::Verb),
    /// List the routers, engines and controllers that should run, or forget those that are gone for good
    #[command(subcommand)]
    Process(processes::Verb),
    /// Show or change the settings of running processes, or compare them with the configuration files
    #[command(subcommand)]
    Config(config::Verb),
    Meta(Meta),
    Segment(Segment),
    /// Create, list, show, protect or drop volumes
    #[command(subcommand)]
    Volume(volume::Verb),
    Engine(Box<roles::engine::Options>),
    Router(roles::router::Options),
    Controller(roles::controller::Options),
    /// Measure this build against PostgreSQL at the same quorum, side by side in one run
    Bench(bench::Bench),
    Completions(manual::Completions),
    Man(manual::Man),
}

/// Run one metadata process, or list and change the members of the metadata group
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
    sextant_meta::set_runbooks(include_str!("../../docs/operations.md"));
    sextant_control::managed::run_jobs_in_own_program();
    let program = Cli::command();
    let given =
        program.clone().get_matches_from(serve::postgres_flags::translate(&program, std::env::args_os()));
    roles::settings::record_flags(&program, &given);
    let cli = Cli::from_arg_matches(&given).unwrap_or_else(|error| error.exit());
    if let Some(parent) = cli.supervisor
        && !shutdown::die_with_parent(parent)
    {
        return ExitCode::FAILURE;
    }
    if matches!(cli.verb, Verb::Meta(Meta { verb: None, .. }) | Verb::Router(_)) {
        // These heaps are small. A failure costs only memory.
        let _ = roles::huge_pages::disable();
    }
    let logs = cli.logs.or_from_file(match &cli.verb {
        Verb::Meta(Meta { member, verb: None }) => member.config.path(),
        Verb::Segment(Segment { node, verb: None }) => node.config.path(),
        Verb::Engine(options) => options.config.path(),
        Verb::Router(options) => options.config.path(),
        Verb::Controller(options) => options.config.path(),
        _ => None,
    });
    // These commands print only their result, which scripts read.
    let quiet = matches!(cli.verb, Verb::Branch(_) | Verb::BranchJob).then(|| "warn".to_owned());
    let logs = logs::Logs { log: logs.log.or(quiet), ..logs };
    logs.start();
    if let Err(error) = certificate_warning::read_from_environment() {
        eprintln!("sextant: {error}");
        return ExitCode::from(exit::USAGE);
    }
    match cli.verb {
        // Stay on the main thread: the kernel kills children when the thread that started them exits.
        Verb::Dev(dev) => on(Builder::new_current_thread(), |runtime| {
            sextant_node::logging::write_in_background();
            let outcome = runtime.block_on(dev::run(dev, logs));
            let wrong_use = outcome.as_ref().is_err_and(DevError::is_usage_error);
            let code = report(outcome);
            if wrong_use { ExitCode::from(exit::USAGE) } else { code }
        }),
        Verb::Serve(_) if std::process::id() == 1 => on(Builder::new_current_thread(), |runtime| {
            runtime.block_on(serve::init_process::run()).unwrap_or_else(|error| report(Err(error)))
        }),
        Verb::Serve(serve) => on(Builder::new_current_thread(), |runtime| {
            sextant_node::logging::write_in_background();
            let outcome = runtime.block_on(serve::run(serve, logs));
            let wrong_use = outcome.as_ref().is_err_and(serve::ServeError::is_usage_error);
            let code = report(outcome);
            if wrong_use { ExitCode::from(exit::USAGE) } else { code }
        }),
        Verb::Status(status) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(status::run(status)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Health(health) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(health::run(health)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Deploy(verb) => report(deploy::run(verb)),
        Verb::Doctor(doctor) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(doctor::run(doctor)) {
                // The report lists the findings.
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
        Verb::Branch(verb) => {
            on(Builder::new_current_thread(), |runtime| runtime.block_on(managed::branch(verb)))
        }
        Verb::BranchJob => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(managed::worker::run())))
        }
        Verb::Endpoint(verb) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(managed::endpoint(verb))))
        }
        Verb::Controller(options) => on(Builder::new_current_thread(), |runtime| {
            roles::prepare("controller");
            roles::exit(runtime.block_on(roles::controller::run(options)))
        }),
        Verb::Clone(clone) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(recovery::clone(clone))))
        }
        Verb::Restore(restore) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(recovery::restore(restore))))
        }
        Verb::Salvage(salvage) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(salvage::run(salvage))))
        }
        Verb::Rewind(rewind) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(recovery::rewind(rewind))))
        }
        Verb::Upgrade(options) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(upgrade::run(options))))
        }
        Verb::FinishUpgrade(finish) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(finish_upgrade::run(finish))))
        }
        Verb::Region(verb) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(region::run(verb))))
        }
        Verb::History(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(history::run(verb)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Node(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(node::run(verb)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Az(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(az::run(verb)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Instance(verb) => on(Builder::new_current_thread(), |runtime| {
            let outcome = runtime.block_on(instance::run(verb));
            let wrong_use = outcome.as_ref().is_err_and(instance::InstanceError::is_usage_error);
            let code = report(outcome);
            if wrong_use { ExitCode::from(exit::USAGE) } else { code }
        }),
        Verb::Process(verb) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(processes::run(verb))))
        }
        Verb::Verify(verify) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(verify::run(verify, None)) {
                // The report has already named the violated invariant.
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
        Verb::Extension(verb) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(extension::run(verb))))
        }
        Verb::Migrate(verb) => {
            on(Builder::new_current_thread(), |runtime| match runtime.block_on(migrate::run(verb)) {
                // The report lists the obstacles or differences.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            })
        }
        Verb::Meta(Meta { verb: Some(verb), .. }) => {
            on(Builder::new_current_thread(), |runtime| report(runtime.block_on(members::run(verb))))
        }
        // One thread suffices: disk I/O has its own thread, and only a few messages arrive per second.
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
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Config(verb) => on(Builder::new_current_thread(), |runtime| {
            match runtime.block_on(config::run(verb)) {
                // The command has already printed the reason.
                Ok(false) => ExitCode::FAILURE,
                outcome => report(outcome.map(drop)),
            }
        }),
        Verb::Completions(of) => report(manual::completions(&of)),
        Verb::Man(man) => report(manual::man(man)),
        Verb::Certs(verb) => report(certs::run(verb)),
        Verb::Bench(arguments) => report(bench::run(&arguments)),
        Verb::Engine(options) => {
            sextant_allocator::retain_freed_memory();
            on_large_stacks(|runtime| {
                roles::prepare("engine");
                usage::set_memory_release_hook(sextant_allocator::collect);
                runtime.spawn(purge_expired_memory());
                roles::exit(runtime.block_on(roles::engine::run(*options)))
            })
        }
        Verb::Router(options) => on(router_runtime(), |runtime| {
            roles::prepare("router");
            roles::exit(runtime.block_on(roles::router::run(options)))
        }),
    }
}

/// Returns an engine's freed memory to the operating system even if no further statement arrives.
async fn purge_expired_memory() {
    loop {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        sextant_allocator::purge_expired();
    }
}

/// Runs `sextant bench`. The benchmarked cluster runs this same binary.
fn on(mut builder: Builder, work: impl FnOnce(&Runtime) -> ExitCode) -> ExitCode {
    match builder.enable_all().build() {
        Ok(runtime) => {
            let code = work(&runtime);
            // Tasks still waiting for a peer must not delay the exit.
            runtime.shutdown_background();
            code
        }
        Err(error) => report(Err(error)),
    }
}

/// Returns the router's runtime, whose stacks leave ample room for parsing the deepest statements.
fn router_runtime() -> Builder {
    let mut builder = Builder::new_multi_thread();
    builder.thread_stack_size(8 << 20);
    builder
}

/// Like [`on`], with the stack of a session for every thread. Startup and vacuum bind and evaluate users' definitions too.
fn on_large_stacks(work: impl FnOnce(&Runtime) -> ExitCode + Send + 'static) -> ExitCode {
    let mut builder = Builder::new_multi_thread();
    builder.thread_stack_size(STACK_BYTES);
    let thread = std::thread::Builder::new().name("engine".to_owned()).stack_size(STACK_BYTES);
    match thread.spawn(move || on(builder, work)) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        Err(error) => report(Err(error)),
    }
}

fn report<E: std::fmt::Display>(outcome: Result<(), E>) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            sextant_node::logging::print_error_line(&format!("sextant: {error}"));
            ExitCode::FAILURE
        }
    }
}
