//! Calls every built-in function, operator and cast with empty, NULL, extreme and multidimensional arguments, also through VARIADIC.
//!
//! No call may panic. A call that PostgreSQL answers must give the same rows, and one that PostgreSQL refuses must fail, unless
//! `differences.txt` lists it. The signatures are those of `front/completeness`, and [`arguments`] supplies the values. The long tier
//! makes all calls, and the others a sample. `SEXTANT_CALLS` selects the signatures that start with it.

mod arguments;

use std::collections::{BTreeMap, HashSet};
use std::fmt::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use libtest_mimic::{Failed, Trial};
use sextant_redo::FeatureLevel;
use sextant_testkit::postgres::{PostgresServer, programs_of_18};
use sextant_testkit::{DEADLINE, Tier, by_tier};

use self::arguments::Arguments;
use crate::file::{self, Answer};
use crate::session::Session;

/// The servers' mathematical libraries may differ in the last digits of a float.
const SETTINGS: [(&str, &str); 3] =
    [("statement_timeout", "10s"), ("extra_float_digits", "-3"), ("client_min_messages", "error")];
const TYPES: &str = "create type mood as enum ('calm', 'wild'); create type pair as (a int, b int)";
/// These functions would delay or end the session.
const NEVER_CALLED: [&str; 3] = ["pg_sleep", "pg_terminate_backend", "pg_cancel_backend"];
/// The report shows this many calls of a signature.
const EXAMPLES_MAX: usize = 2;

pub(crate) fn trials() -> [Trial; 2] {
    [15, 18].map(|version| Trial::test(format!("generated_calls::version_{version}"), move || run(version)))
}

/// Reads a file at run time, so that a change of it needs no build.
fn read(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(name)).expect(name)
}

fn connect(address: SocketAddr) -> Result<Session<TcpStream>, Failed> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(DEADLINE))?;
    Ok(Session::start(stream, "postgres", &SETTINGS))
}

/// Starts the PostgreSQL to compare with. Only the long tier installs version 18.
fn start_postgres(version: u8) -> Option<PostgresServer> {
    let settings = ["timezone=UTC", "jit=off", "log_min_messages=fatal", "autovacuum=off"];
    match version {
        15 => PostgresServer::start_if_installed("postgres", &settings),
        _ if Tier::current() < Tier::Long => None,
        _ => Some(PostgresServer::start(programs_of_18()?, "postgres", &settings)),
    }
}

fn run(version: u8) -> Result<(), Failed> {
    let (_runtime, _, address) = crate::serve(crate::prepared::prepared_store(), FeatureLevel::CURRENT)?;
    let mut sextant = connect(address)?;
    if version == 18 {
        file::RAISE_TO_18.iter().for_each(|(sql, _)| sextant.run_or_panic(sql));
    }
    let server = start_postgres(version);
    let mut postgres =
        server.as_ref().map(|server| connect(([127, 0, 0, 1], server.port()).into())).transpose()?;
    postgres.iter_mut().chain([&mut sextant]).for_each(|session| session.run_or_panic(TYPES));
    let mut names = |condition: &str| -> HashSet<String> {
        let query = format!("select quote_ident(proname) from pg_proc where {condition}");
        postgres.as_mut().unwrap_or(&mut sextant).run(&query).rows.into_iter().collect()
    };
    let (volatile, variadic) = (names("provolatile = 'v'"), names("provariadic <> 0"));

    let arguments = Arguments::parse(&read("answers/calls/arguments.txt"));
    let (listed, recorded) =
        (read("answers/calls/differences.txt"), read(&format!("front/completeness/postgres{version}.txt")));
    let wanted = std::env::var("SEXTANT_CALLS").unwrap_or_default();
    let (mut faults, mut count) = (BTreeMap::<&str, Vec<String>>::new(), 0);
    for signature in signatures(&recorded).filter(|signature| signature.starts_with(&wanted)) {
        let name = signature.split('(').next().unwrap_or_default();
        if NEVER_CALLED.iter().any(|start| name.starts_with(start)) {
            continue;
        }
        let calls = arguments.calls(signature, variadic.contains(name));
        let step = (calls.len() / by_tier(1, 4, usize::MAX)).max(1);
        for call in calls.iter().skip(signature.len() % step).step_by(step) {
            let sql = format!("select {call} limit 5");
            let actual = catch_unwind(AssertUnwindSafe(|| sextant.run(&sql)))
                .map_err(|_| format!("the session ended or did not answer: {sql}"))?;
            count += 1;
            let fault = match postgres.as_mut() {
                _ if is_panic(&actual) => Some(format!("{sql};\n{actual}")),
                Some(postgres) if !volatile.contains(name) && !is_listed(&listed, version, call) => {
                    let expected = postgres.run(&sql);
                    differs(&expected, &actual).then(|| format!("{sql};\n{actual}instead of\n{expected}"))
                }
                _ => None,
            };
            faults.entry(signature).or_default().extend(fault);
        }
    }
    faults.retain(|_, calls| !calls.is_empty());
    let mut report = String::new();
    for (signature, calls) in &faults {
        writeln!(report, "== {signature}: {} calls", calls.len())?;
        for line in calls.iter().take(EXAMPLES_MAX).flat_map(|call| call.lines()) {
            writeln!(report, "{line:.200}")?;
        }
    }
    eprintln!("generated_calls::version_{version}: {count} calls, {} signatures differ", faults.len());
    assert!(count > 0, "no signature is selected");
    if faults.is_empty() { Ok(()) } else { Err(format!("\n{report}").into()) }
}

fn signatures(recorded: &str) -> impl Iterator<Item = &str> {
    recorded.lines().filter_map(|line| match line.split('\t').collect::<Vec<_>>()[..] {
        ["function" | "operator" | "cast", signature, _] => Some(signature),
        _ => None,
    })
}

fn is_panic(answer: &Answer) -> bool {
    answer.error.as_ref().is_some_and(|error| error.contains("because of a fault in Sextant"))
}

/// A function that Sextant lacks or refuses is the subject of the completeness test. The kind of an error is not compared, because a call
/// with several bad arguments may report any of them.
fn differs(expected: &Answer, actual: &Answer) -> bool {
    match (expected.sqlstate(), actual.sqlstate()) {
        (Some(_), Some(_)) | (_, Some("42883" | "42704" | "0A000")) | (Some("57014"), _) => false,
        (None, None) => expected.rows != actual.rows,
        _ => true,
    }
}

/// Whether a line of `differences.txt` matches the call. A `*` stands for any text, and a line matches the start of a call.
fn is_listed(listed: &str, version: u8, call: &str) -> bool {
    listed.lines().filter(|line| !line.is_empty() && !line.starts_with("# ")).any(|pattern| {
        let pattern = pattern.strip_prefix("15: ").filter(|_| version == 15).unwrap_or(pattern);
        let mut parts = pattern.split('*');
        let rest = call.strip_prefix(parts.next().unwrap_or_default());
        rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1))).is_some()
    })
}
