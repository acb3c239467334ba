//! The sessions of the sweep, and the rounds of one line. Each server has a session and a schema per size.

use std::time::{Duration, Instant};

use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

use super::lines::{Group, Line, with_size};
use super::summary::{Failure, Outcome, Times};
use crate::BenchError;
use crate::rounds::ms;
use crate::sql::{self, failed};
use crate::workload::ConnectionParams;

/// The types and tables that all lines may read.
const SCHEMA: &str = include_str!("schema.sql");
/// The statement timeout. It is longer in a sweep of many rows.
const TIMEOUT_MS_MIN: u32 = 10_000;
/// A line that has run for this long gets no further round, since noise matters little to it.
const LINE_TIME: Duration = Duration::from_secs(4);

struct Session {
    client: Client,
    rows: u32,
}

impl Session {
    async fn load(target: &ConnectionParams, rows: u32, timeout_ms: u32) -> Result<Session, Error> {
        let session = Session { client: sql::connect(target).await?, rows };
        session.run("create schema size_{rows}; set search_path = size_{rows}").await?;
        for statement in SCHEMA.split_terminator(";\n") {
            session.run(statement).await?;
        }
        session.run(&format!("set statement_timeout = {timeout_ms}")).await?;
        Ok(session)
    }

    /// Returns the milliseconds that the statements took.
    async fn run(&self, statements: &str) -> Result<f64, Error> {
        if statements.is_empty() {
            return Ok(0.0);
        }
        let statements = with_size(statements, self.rows);
        let began = Instant::now();
        self.client.batch_execute(&statements).await?;
        Ok(ms(began.elapsed()))
    }
}

/// The sessions on both servers, each pair with the smaller size first.
pub(super) struct Servers {
    ours: [Session; 2],
    theirs: [Session; 2],
    timeout_ms: u32,
}

impl Servers {
    pub(super) async fn load(
        ours: &ConnectionParams,
        theirs: &ConnectionParams,
        sizes: [u32; 2],
    ) -> Result<Servers, BenchError> {
        let timeout_ms = TIMEOUT_MS_MIN.max(sizes[1] / 2);
        let ours = load_both(ours, sizes, timeout_ms).await.map_err(failed("cannot load Sextant"))?;
        let theirs = load_both(theirs, sizes, timeout_ms).await.map_err(failed("cannot load PostgreSQL"))?;
        Ok(Servers { ours, theirs, timeout_ms })
    }

    /// Sets up a group on both servers.
    pub(super) async fn prepare(&self, group: &Group) -> Result<(), Failure> {
        for session in &self.theirs {
            session.run(&group.setup).await.map_err(on_postgres)?;
        }
        for session in &self.ours {
            session.run(&group.setup).await.map_err(on_sextant)?;
        }
        Ok(())
    }

    /// Returns the best times of `rounds` rounds. A line that seems superlinear gets up to as many again.
    pub(super) async fn measure(&self, group: &Group, line: &Line, rounds: u32) -> Outcome {
        let (began, mut best) = (Instant::now(), Times::UNMEASURED);
        for round in 1..=rounds.saturating_mul(2) {
            self.round(group, line, &mut best).await?;
            let is_enough = round >= rounds || began.elapsed() > LINE_TIME;
            if best.timed_out || (is_enough && !best.is_superlinear()) {
                break;
            }
        }
        Ok(best)
    }

    /// PostgreSQL goes first, so that a statement that fails on both servers is not held against Sextant.
    async fn round(&self, group: &Group, line: &Line, best: &mut Times) -> Result<(), Failure> {
        for (session, best) in self.theirs.iter().zip(&mut best.theirs) {
            session.run(&group.reset).await.map_err(on_postgres)?;
            *best = best.min(session.run(&line.timed).await.map_err(on_postgres)?);
        }
        for (size, session) in self.ours.iter().enumerate() {
            session.run(&group.reset).await.map_err(on_sextant)?;
            let time = match session.run(&line.timed).await {
                Err(error) if error.code() == Some(&SqlState::QUERY_CANCELED) => {
                    best.timed_out = true;
                    f64::from(self.timeout_ms)
                }
                outcome => outcome.map_err(on_sextant)?,
            };
            best.ours[size] = best.ours[size].min(time);
        }
        Ok(())
    }
}

async fn load_both(
    target: &ConnectionParams,
    sizes: [u32; 2],
    timeout_ms: u32,
) -> Result<[Session; 2], Error> {
    let small = Session::load(target, sizes[0], timeout_ms).await?;
    Ok([small, Session::load(target, sizes[1], timeout_ms).await?])
}

fn on_postgres(error: Error) -> Failure {
    let lost = || Failure::Disconnected(format!("PostgreSQL: {error}"));
    refusal(&error).map_or_else(lost, Failure::Postgres)
}

fn on_sextant(error: Error) -> Failure {
    let lost = || Failure::Disconnected(format!("Sextant: {error}"));
    refusal(&error).map_or_else(lost, Failure::Sextant)
}

/// Returns the SQLSTATE and the message, if the server sent them.
fn refusal(error: &Error) -> Option<String> {
    error.as_db_error().map(|sent| format!("{} {}", sent.code().code(), sent.message()))
}
