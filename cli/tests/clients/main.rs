//! Tests that real client libraries and programs work unmodified. Each has a small application that asserts its results, and all
//! share one cluster.
//!
//! ```text
//! .ci/clients                              installs them
//! cargo test -p sextant --test clients     all of them, or those with a word in their name
//! ```
//!
//! | file | purpose |
//! | --- | --- |
//! | `applications` | runs the applications, each from its own folder |
//! | `session` | compares psql's output with PostgreSQL's (`psql.session`) |
//! | `databases` | several databases, using createdb, psql, pg_dump, pg_dumpall and dropdb |
//! | `dump` | copies `business.sql` with pg_dump between clusters and to PostgreSQL |
//! | `secure` | programs that log in with TLS and a password |
//! | `servers` | the Sextant cluster and a PostgreSQL server for comparison |
//!
//! A client that is not installed is skipped with a notice. In CI, a missing client is a failure.

mod applications;
mod databases;
mod dump;
mod secure;
mod servers;
mod session;

use std::process::{Command, ExitCode};
use std::sync::Arc;

use libtest_mimic::{Arguments, Failed, Trial};

use crate::servers::Servers;

/// The result of a client test, with a message on failure.
type Outcome = Result<(), String>;

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // Run serially, because the tests share a database.
    arguments.test_threads = Some(1);
    let servers = Arc::new(Servers::default());
    let mut trials = vec![
        trial(&servers, "psql", missing("psql"), session::psql_prints_what_postgresql_does),
        trial(&servers, "pg_dump", missing("pg_dump"), dump::a_business_moves),
        trial(&servers, "databases", missing("createdb"), databases::several_are_served),
    ];
    for application in &applications::ALL {
        trials.push(trial(&servers, application.name, application.missing(), move |servers| {
            application.run(servers)
        }));
    }
    for application in &applications::SECURE {
        trials.push(trial(&servers, application.name, application.missing(), move |servers| {
            secure::logs_in(servers, application)
        }));
    }
    let conclusion = libtest_mimic::run(&arguments, trials);
    // Stop the servers now, because exiting the process runs no destructors.
    drop(servers);
    conclusion.exit_code()
}

/// Creates a test that runs one client on an empty database.
fn trial(
    servers: &Arc<Servers>,
    name: &str,
    missing: Option<String>,
    run: impl FnOnce(&Servers) -> Outcome + Send + 'static,
) -> Trial {
    let in_ci = std::env::var_os("CI").is_some();
    let is_skipped = missing.is_some() && !in_ci;
    if let (Some(what), true) = (&missing, is_skipped) {
        eprintln!("skipped: {name}, for {what} is not installed; .ci/clients installs it");
    }
    let servers = servers.clone();
    let test = move || match missing {
        Some(what) => Err(Failed::from(format!("{what} is not installed"))),
        None => run(&servers).map_err(Failed::from),
    };
    Trial::test(name, test).with_ignored_flag(is_skipped)
}

/// Returns the program's name if it cannot run. Debian's wrapper may exist without the actual program.
fn missing(program: &str) -> Option<String> {
    let runs = Command::new(program).arg("--version").output().is_ok_and(|output| output.status.success());
    (!runs).then(|| program.to_owned())
}
