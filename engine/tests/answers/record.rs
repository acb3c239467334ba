//! Records the answers of a temporary PostgreSQL, which also decides which tables can be partitioned without changing an answer.

use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use sextant_testkit::postgres::{PostgresServer, programs_of_18};

use crate::file::{self, Answer, Case, Sender};
use crate::mode::Mode;
use crate::partitioned;
use crate::session::Session;

pub(crate) fn all<'a>(files: impl Iterator<Item = &'a PathBuf>) {
    let settings = ["timezone=UTC", "jit=off", "autovacuum=off", "wal_level=logical"];
    for path in files {
        let server = match ["_pg18.sql", "_v18.sql"].iter().any(|end| path.to_string_lossy().ends_with(end)) {
            true => PostgresServer::start(
                programs_of_18().expect("PostgreSQL 18 is installed"),
                "postgres",
                &settings,
            ),
            false => {
                PostgresServer::start_if_installed("postgres", &settings).expect("PostgreSQL 15 is installed")
            }
        };
        let mut cases = file::read(path);
        let mut session = empty_database(&server);
        for case in &mut cases {
            case.answer = with_known_differences(session.run(&case.sql), &case.answer);
            case.is_partitioned = false;
        }
        drop(session);
        let can_be_partitioned =
            |case: &Case| case.answer.error.is_none() && partitioned::statements(&case.sql).is_some();
        let tables: Vec<usize> = (0..cases.len()).filter(|n| can_be_partitioned(&cases[*n])).collect();
        mark_partitioned(&server, &mut cases, &tables);
        file::write(path, &cases);
    }
}

/// Carries the known differences between Sextant and PostgreSQL (`---` and `--+` lines) over to a newly
/// recorded answer.
fn with_known_differences(mut new: Answer, old: &Answer) -> Answer {
    for known in &old.notes {
        let same = new.notes.iter_mut().find(|note| note.sender == Sender::Both && note.text == known.text);
        match (known.sender, same) {
            (Sender::Postgres, Some(note)) => note.sender = Sender::Postgres,
            (Sender::Sextant, _) => new.notes.push(known.clone()),
            _ => {}
        }
    }
    new
}

/// Marks as many of these CREATE TABLE statements for partitioning as possible. It tries all of them together, and recurses into
/// each half if that changes PostgreSQL's answers.
fn mark_partitioned(server: &PostgresServer, cases: &mut [Case], tables: &[usize]) {
    if tables.is_empty() {
        return;
    }
    tables.iter().for_each(|n| cases[*n].is_partitioned = true);
    let mut session = empty_database(server);
    if cases.iter().all(|case| Mode::Partitioned.accepts(case, &Mode::Partitioned.run(&mut session, case))) {
        return;
    }
    drop(session);
    tables.iter().for_each(|n| cases[*n].is_partitioned = false);
    if tables.len() > 1 {
        let (first, second) = tables.split_at(tables.len() / 2);
        mark_partitioned(server, cases, first);
        mark_partitioned(server, cases, second);
    }
}

/// Drops the previous run's databases and roles, and returns a session in a new database `postgres`.
fn empty_database(server: &PostgresServer) -> Session<UnixStream> {
    let connect =
        |database| Session::start(UnixStream::connect(server.socket()).expect("connected"), database, &[]);
    let mut admin = connect("template1");
    let leftovers = [
        "select format('alter database %I is_template false', datname) from pg_database where oid > 4",
        "select format('drop database %I with (force)', datname) from pg_database where oid > 4",
        "select format('drop role %I', rolname) from pg_roles where oid >= 16384",
    ];
    for query in leftovers {
        admin.run(query).rows.iter().for_each(|statement| admin.run_or_panic(statement));
    }
    admin.run_or_panic("create database postgres template template0 strategy file_copy");
    drop(admin);
    let mut session = connect("postgres");
    session.run_or_panic(file::SETUP);
    session
}
