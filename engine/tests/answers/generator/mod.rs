//! A seeded generator of routines, whose rows, errors and notices must equal those of PostgreSQL 15. Side
//! effects raise notices, so their number and order are compared too.
//!
//! | file | job |
//! | --- | --- |
//! | `fixture.sql` | the types, tables and functions that all seeds use |
//! | `routines.grammar`, `statements.grammar`, `expressions.grammar` | what is generated |
//! | [`environment`] | the seeds and the server that environment variables select |
//! | [`grammar`] | the notation of those files, and their expansion |
//! | [`script`] | splits the result into statements, and reduces it |
//!
//! `docs/internals/testing.md` describes the environment variables.

pub(crate) mod environment;
pub(crate) mod grammar;
pub(crate) mod script;

use std::env;
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use libtest_mimic::Failed;
use sextant_redo::FeatureLevel;
use sextant_testkit::by_tier;
use sextant_testkit::postgres::PostgresServer;

use self::environment::{connect, running_server, selected_seeds};
use self::grammar::Grammar;
use self::script::Script;
use crate::file::{self, Answer, Case};
use crate::mode::NO_FAST_PATHS;
use crate::session::Session;

/// The answer file with the first seeds, which needs no PostgreSQL to run.
pub(crate) const RECORDED_FILE: &str = "routines/generated";
const RECORDED_SEEDS: Range<u64> = 0..8;
/// The number of routines in the rule `script`.
const ROUTINES_PER_SEED: usize = 4;
/// By default only this many failures are reduced, because a reduction runs its script many times.
const REDUCED_MAX: usize = 3;
/// A PostgreSQL session keeps the plans of dropped functions and visits them at every DDL statement, so both
/// sessions and the fixture are replaced after this many seeds.
const SEEDS_PER_SESSION: usize = 40;

/// Reads a file at run time, so that a change of the grammar needs no build.
fn read(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers/generator");
    std::fs::read_to_string(folder.join(name)).expect(name)
}

fn read_grammar() -> Grammar {
    Grammar::parse(&["routines.grammar", "statements.grammar", "expressions.grammar"].map(read).concat())
}

fn fixture() -> Vec<String> {
    Script(read("fixture.sql")).statements()
}

/// Returns the fixture and the statements of a seed that is not in the recorded file.
pub(crate) fn statements(seed: u64) -> Vec<String> {
    [fixture(), Script(read_grammar().expand("script", RECORDED_SEEDS.end + seed)).statements()].concat()
}

/// Replaces the statements of the recorded file, and keeps its first comment.
pub(crate) fn write_statements(path: &Path) {
    let grammar = read_grammar();
    let generated = RECORDED_SEEDS.flat_map(|seed| Script(grammar.expand("script", seed)).statements());
    let statements = fixture().into_iter().chain(generated);
    let mut cases: Vec<Case> = statements.map(|sql| Case { sql, ..Case::default() }).collect();
    cases[0].comment = file::read(path).swap_remove(0).comment;
    file::write(path, &cases);
}

/// Runs the seeds on a temporary PostgreSQL, and on an engine in this process or at `SEXTANT_ROUTINE_URL`.
pub(crate) fn compare_with_postgres() -> Result<(), Failed> {
    let settings = ["timezone=UTC", "jit=off", "log_min_messages=fatal", "autovacuum=off"];
    let Some(server) = PostgresServer::start_if_installed("postgres", &settings) else { return Ok(()) };
    let postgres = SocketAddr::from(([127, 0, 0, 1], server.port()));
    let Some((address, database)) = running_server("SEXTANT_ROUTINE_URL")? else {
        let (_runtime, _, address) = crate::serve(crate::prepared::prepared_store(), FeatureLevel::CURRENT)?;
        return compare_seeds(|| Servers::new(postgres, (address, "postgres")));
    };
    let mut admin = connect(address, &database, &[])?;
    let database = format!("generated_routines_{}", std::process::id());
    admin.run_or_panic(&format!("create database {database}"));
    let outcome = compare_seeds(|| Servers::new(postgres, (address, &database)));
    admin.run_or_panic(&format!("drop database {database} with (force)"));
    outcome
}

struct Servers {
    postgres: Session<TcpStream>,
    sextant: Session<TcpStream>,
}

/// A statement with the answers of both servers.
struct Step {
    sql: String,
    expected: Answer,
    actual: Answer,
    /// The fast paths that were turned off.
    skipped: &'static str,
}

impl Step {
    fn differs(&self) -> bool {
        self.expected != self.actual
    }

    /// Describes the first line in which the answers differ, or else the error of an invalid statement.
    fn summary(&self) -> String {
        if self.is_invalid() {
            return format!("is invalid: {}", self.expected.error.as_deref().unwrap_or_default());
        }
        let (actual, expected) = (self.actual.to_string(), self.expected.to_string());
        let same = actual.lines().zip(expected.lines()).take_while(|(one, other)| one == other).count();
        let [actual, expected] = [&actual, &expected].map(|text| text.lines().nth(same).unwrap_or("nothing"));
        let how = if self.skipped.is_empty() { "" } else { " without fast paths" };
        format!("differs{how}: {actual} instead of {expected}")
    }

    /// Whether PostgreSQL reports an error of syntax, names or types, which the grammar must not produce.
    fn is_invalid(&self) -> bool {
        self.expected.sqlstate().is_some_and(|code| code.starts_with("42"))
    }
}

impl Servers {
    fn new(postgres: SocketAddr, (sextant, database): (SocketAddr, &str)) -> Result<Servers, Failed> {
        let (mut postgres, mut sextant) =
            (connect(postgres, "postgres", &[])?, connect(sextant, database, &[])?);
        postgres.run_or_panic("vacuum pg_proc, pg_depend, pg_namespace");
        for session in [&mut postgres, &mut sextant] {
            session.run_or_panic("drop schema if exists generated, answers cascade");
            session.run_or_panic(file::SETUP);
            fixture().iter().for_each(|sql| session.run_or_panic(sql));
        }
        Ok(Servers { postgres, sextant })
    }

    /// Runs a script with the fast paths, and then without them unless it has failed. Returns the steps of the last run.
    fn play(&mut self, script: &Script) -> Vec<Step> {
        let steps = self.play_skipping(script, "");
        if steps.last().is_some_and(|step| step.differs() || step.is_invalid()) {
            return steps;
        }
        self.play_skipping(script, NO_FAST_PATHS.1)
    }

    /// Runs a script without these fast paths, up to the first statement that is invalid or has different answers.
    fn play_skipping(&mut self, script: &Script, skipped: &'static str) -> Vec<Step> {
        self.sextant.run_or_panic(&format!("set {} = '{skipped}'", NO_FAST_PATHS.0));
        let mut steps = Vec::new();
        for sql in script.statements() {
            let step =
                Step { expected: self.postgres.run(&sql), actual: self.sextant.run(&sql), sql, skipped };
            let has_failed = step.differs() || step.is_invalid();
            steps.push(step);
            if has_failed {
                self.postgres.run("rollback");
                self.sextant.run("rollback");
                break;
            }
        }
        steps
    }

    fn print_reduced(&mut self, script: Script, failure: &Step) {
        let script = script.reduced(|shorter| {
            self.play(shorter).last().is_some_and(|step| match failure.is_invalid() {
                true => step.expected.error == failure.expected.error,
                false => step.differs() && !step.is_invalid(),
            })
        });
        for step in self.play(&script) {
            eprint!("{}", step.sql);
            if step.differs() || step.is_invalid() {
                eprintln!("{}instead of\n{}", step.actual, step.expected);
            }
        }
    }
}

/// Runs every seed, whatever the earlier ones have shown.
fn compare_seeds(start_sessions: impl Fn() -> Result<Servers, Failed>) -> Result<(), Failed> {
    let grammar = read_grammar();
    let seeds = selected_seeds("SEXTANT_ROUTINE_SEEDS", (RECORDED_SEEDS.end..).take(by_tier(5, 100, 5000)));
    let reduced_max = env::var("SEXTANT_ROUTINE_REDUCE").map_or(Ok(REDUCED_MAX), |count| count.parse())?;
    let (mut failed, mut calls, mut completed, mut notices) = (Vec::new(), 0, 0, 0);
    for batch in seeds.chunks(SEEDS_PER_SESSION) {
        let mut servers = start_sessions()?;
        for seed in batch {
            let script = Script(grammar.expand("script", *seed));
            let Ok(steps) = catch_unwind(AssertUnwindSafe(|| servers.play(&script))) else {
                eprintln!("seed {seed} ended a session:\n{}", script.statements().concat());
                failed.push(seed.to_string());
                // The other session may hold locks on the fixture.
                drop(servers);
                servers = start_sessions()?;
                continue;
            };
            // Only the calls of routines raise notices.
            let answers = steps.iter().map(|step| &step.expected);
            for answer in answers.filter(|answer| !answer.notes.is_empty() || answer.error.is_some()) {
                calls += 1;
                completed += usize::from(answer.error.is_none());
                notices += answer.notes.len();
            }
            if let Some(step) = steps.last().filter(|step| step.differs() || step.is_invalid()) {
                eprintln!("seed {seed} {}", step.summary());
                failed.push(seed.to_string());
                if failed.len() <= reduced_max {
                    servers.print_reduced(script, step);
                }
            }
        }
    }
    let routines = seeds.len() * ROUTINES_PER_SEED;
    eprintln!("{routines} routines: {completed} of {calls} calls ran to their end; {notices} notice lines");
    if !failed.is_empty() {
        return Err(format!("{} seeds failed: {}", failed.len(), failed.join(",")).into());
    }
    // A few seeds say little about the share.
    assert!(routines < 100 || completed * 3 > calls * 2, "too many generated calls end with an error");
    Ok(())
}
