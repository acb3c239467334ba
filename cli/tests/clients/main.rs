//! Tests that real client libraries and programs work unmodified. Each has a small application that asserts its results, and its own
//! volume on a shared cluster.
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
//! | `servers` | a Sextant volume and a PostgreSQL server for comparison |
//!
//! A client that is not installed is skipped with a notice. In CI, a missing client is a failure.

mod applications;
mod databases;
mod dump;
mod secure;
mod servers;
mod session;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Failed, Trial};
use sextant_testkit::{find_tool, skip};

use crate::servers::Servers;

/// The result of a client test, with a message on failure.
type Outcome = Result<(), String>;

fn main() -> ExitCode {
    let mut trials = vec![
        trial("psql", missing("psql"), session::psql_prints_what_postgresql_does),
        trial("pg_dump", missing("pg_dump"), dump::a_business_moves),
        trial("hash_partitions", missing("pg_dump"), dump::hash_partitions_load_via_the_root),
        trial("databases", missing("createdb"), databases::several_are_served),
    ];
    for application in &applications::ALL {
        trials.push(trial(application.name, application.missing(), move |servers| application.run(servers)));
    }
    for application in &applications::SECURE {
        trials.push(trial(application.name, application.missing(), move |servers| {
            secure::logs_in(servers, application)
        }));
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

/// Creates a test that runs one client on an empty database.
fn trial(
    name: &str,
    missing: Option<String>,
    run: impl FnOnce(&Servers) -> Outcome + Send + 'static,
) -> Trial {
    Trial::test(name, move || match missing {
        Some(what) => {
            skip(&format!("{what} is not installed (.ci/clients)"));
            Ok(())
        }
        None => run(&Servers::default()).map_err(Failed::from),
    })
}

/// Returns the program's name if it is not installed.
fn missing(program: &str) -> Option<String> {
    find_tool(program).is_none().then(|| program.to_owned())
}
