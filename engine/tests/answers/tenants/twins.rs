//! Plays a script on two databases of one server, and judges the answers.
//!
//! A superuser runs the statements before [`BECOME_ROLE`], which read the setting `generated.twin` to give
//! each database its own hidden rows. Each optional part after it is one step of the role: a statement with
//! its companions, such as BEGIN and the check of the hidden rows, in one query string.

use std::fmt::{self, Display, Formatter};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use libtest_mimic::Failed;

use crate::file::{self, Answer};
use crate::generator::environment::connect;
use crate::generator::script::Script;
use crate::mode::Mode;
use crate::session::Session;

const DATABASES: [&str; 2] = ["generated_tenants_1", "generated_tenants_2"];
const ROLES: [&str; 4] = ["tenant_ann", "tenant_group", "tenant_owner", "tenant_viewer"];
const BECOME_ROLE: &str = "set session authorization tenant_ann;;";
/// How the fixture's functions report a call of a spy, and a hidden value that was seen or changed.
const SPY_NOTE: &str = "NOTICE: spy: ";
const LEAK_NOTE: &str = "WARNING: leak: ";
/// The number of lines that a failure prints of each answer.
const PRINTED_LINES_MAX: usize = 8;

pub(super) struct Twins {
    address: SocketAddr,
    /// The database from which the two are created and dropped.
    home: String,
}

impl Twins {
    pub(super) fn create(address: SocketAddr, home: &str, fixture: &Script) -> Result<Twins, Failed> {
        let twins = Twins { address, home: home.to_owned() };
        // An interrupted run leaves its databases on a running server.
        twins.remove()?;
        let mut admin = connect(address, home, &[])?;
        ROLES.iter().for_each(|role| admin.run_or_panic(&format!("create role {role}")));
        for database in DATABASES {
            admin.run_or_panic(&format!("create database {database}"));
            let mut session = connect(address, database, &[])?;
            fixture.statements().iter().for_each(|sql| session.run_or_panic(sql));
        }
        Ok(twins)
    }

    pub(super) fn remove(&self) -> Result<(), Failed> {
        let mut admin = connect(self.address, &self.home, &[])?;
        for database in DATABASES {
            admin.run_or_panic(&format!("drop database if exists {database} with (force)"));
        }
        admin.run_or_panic(&format!("drop role if exists {}", ROLES.join(", ")));
        Ok(())
    }

    /// Starts a session with an empty schema in the database with this index.
    fn start(&self, twin: usize, mode: Mode) -> Result<Session<TcpStream>, Failed> {
        let mut session = connect(self.address, DATABASES[twin], mode.settings())?;
        session.run_or_panic("drop schema if exists answers cascade");
        session.run_or_panic(file::SETUP);
        session.run_or_panic(&format!("set generated.twin = {}", twin + 1));
        Ok(session)
    }

    /// Runs a script up to its first fault.
    pub(super) fn play(&self, script: &Script, mode: Mode) -> Result<Vec<Step>, Failed> {
        let mut sessions = [self.start(0, mode)?, self.start(1, mode)?];
        let (schema, of_role) = sections(script);
        let schema = schema.statements().into_iter().map(|sql| (sql, false));
        let mut steps = Vec::new();
        for (sql, is_of_role) in schema.chain(of_role.iter().map(|part| (part.statements().concat(), true))) {
            let answers = sessions.each_mut().map(|session| run(session, &sql));
            let step = Step { sql, is_of_role, answers };
            let has_failed = step.fault().is_some();
            steps.push(step);
            if has_failed {
                break;
            }
        }
        Ok(steps)
    }
}

/// Splits a script into the superuser's statements and the steps of the role.
fn sections(script: &Script) -> (Script, Vec<Script>) {
    let (schema, of_role) = script.0.split_once(BECOME_ROLE).expect("the script changes to the role");
    (Script([schema, BECOME_ROLE].concat()), Script(of_role.to_owned()).parts())
}

/// Returns everything that the first database runs for a script. Each step of the role is followed by a ROLLBACK.
pub(super) fn statements_for_one(fixture: &Script, script: &Script) -> Vec<String> {
    let (schema, of_role) = sections(script);
    let mut all: Vec<String> = ROLES.iter().map(|role| format!("create role {role}")).collect();
    all.push("drop schema answers".to_owned());
    all.extend(fixture.statements());
    // Plans and their counts depend on the cache and on purge, so these functions return nothing here.
    all.extend([("counts", "explain analyze"), ("estimates", "explain")].map(|(name, command)| {
        format!(
            "create or replace function {name}(statement text) returns setof text language plpgsql
             as $$ begin execute '{command} ' || statement; end $$"
        )
    }));
    all.extend([file::SETUP, "set generated.twin = 1"].map(str::to_owned));
    all.extend(schema.statements());
    all.extend(of_role.iter().flat_map(|part| [part.statements().concat(), "rollback".to_owned()]));
    all
}

/// Returns the script with only these steps of the role.
pub(super) fn with_role_steps(script: &Script, kept: Range<usize>) -> Script {
    let (mut schema, steps) = sections(script);
    schema.0.extend(steps[kept].iter().map(|step| step.0.as_str()));
    schema
}

/// Runs a step and ends the transaction that an error leaves. A lost connection becomes the error 08006.
fn run(session: &mut Session<TcpStream>, sql: &str) -> Answer {
    let answer = catch_unwind(AssertUnwindSafe(|| {
        let (mut answer, copied) = session.run_with_copy_data(sql);
        if answer.error.is_some() {
            session.run_or_panic("rollback");
        } else {
            answer.rows.extend(copied);
        }
        // Parallel workers deliver rows and notices in any order.
        answer.rows.sort();
        answer.notes.sort_by(|one, other| one.text.cmp(&other.text));
        answer
    }));
    answer
        .unwrap_or_else(|_| Answer { error: Some("08006 the session ended".to_owned()), ..Answer::default() })
}

/// A query string with the answers of both databases.
pub(super) struct Step {
    pub(super) sql: String,
    pub(super) is_of_role: bool,
    pub(super) answers: [Answer; 2],
}

#[derive(PartialEq)]
pub(super) enum Fault {
    /// An internal error, a timeout, a lost connection, or any error of the superuser's statements.
    Error(String),
    /// The report of the fixture, without the value.
    Leak(String),
    /// The answers differ. They have these SQLSTATEs.
    Difference([Option<String>; 2]),
}

impl Step {
    pub(super) fn fault(&self) -> Option<Fault> {
        let is_fault = |error: &&String| {
            !self.is_of_role || ["XX", "08", "57"].iter().any(|class| error.starts_with(class))
        };
        if let Some(error) = self.answers.iter().filter_map(|answer| answer.error.as_ref()).find(is_fault) {
            return Some(Fault::Error(error.clone()));
        }
        if !self.is_of_role {
            return None;
        }
        let mut notes = self.answers.iter().flat_map(|answer| &answer.notes);
        if let Some(report) = notes.find_map(|note| note.text.strip_prefix(LEAK_NOTE)) {
            return Some(Fault::Leak(report.split_once(':').map_or(report, |(what, _)| what).to_owned()));
        }
        let codes = self.answers.each_ref().map(|answer| answer.sqlstate().map(str::to_owned));
        (self.answers[0] != self.answers[1]).then_some(Fault::Difference(codes))
    }

    pub(super) fn may_differ_by_chance(&self) -> bool {
        matches!(self.fault(), Some(Fault::Difference(_))) && self.answers[0].error == self.answers[1].error
    }

    /// Whether the server refuses the statement's syntax, names, types or features. Policies refuse rows
    /// with 42501.
    pub(super) fn is_invalid(&self) -> bool {
        let code = self.answers[0].sqlstate().unwrap_or_default();
        code == "0A000" || code.starts_with("42") && code != "42501"
    }

    pub(super) fn spy_calls(&self) -> usize {
        self.answers[0].notes.iter().filter(|note| note.text.starts_with(SPY_NOTE)).count()
    }
}

/// Prints the statement, and for each database the errors, the leaks and the lines that the other one lacks.
impl Display for Step {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sql)?;
        let texts = self.answers.each_ref().map(Answer::to_string);
        for (twin, text) in texts.iter().enumerate() {
            let mut unmatched: Vec<&str> = texts[1 - twin].lines().collect();
            let is_telling = |line: &&str| {
                let same = unmatched.iter().position(|other| other == line).map(|at| unmatched.remove(at));
                same.is_none() || line.starts_with("--!") || line.contains(LEAK_NOTE)
            };
            writeln!(f, "-- in {}:", DATABASES[twin])?;
            text.lines()
                .filter(is_telling)
                .take(PRINTED_LINES_MAX)
                .try_for_each(|line| writeln!(f, "{line}"))?;
        }
        Ok(())
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Error(text) | Fault::Leak(text) => f.write_str(text),
            Fault::Difference(_) => f.write_str("the answers of the two databases differ"),
        }
    }
}
