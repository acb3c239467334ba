//! Runs a statement on every execution path and in every variant of the database, and compares the results.

use std::sync::Arc;

use sextant_volume_interface::memory::MemoryStore;

use super::schema::Schema;
use crate::{Client, open, prepared_store};

/// The settings that produce the reference result, which all others are compared with.
const REFERENCE: &[&str] = &["rewrites = off", "vectorized = off", "skip_fast_paths = 'all'"];
/// The other combinations of settings under which the unpartitioned database runs each statement. Each selects an execution path.
const PATHS: [&[&str]; 8] = [
    &["vectorized = off"],
    &["vectorized = force", "parallel = off"],
    &["parallel = force", "storage_filters = force"],
    &["spill = force"],
    &["spill = force", "skip_fast_paths = 'all'"],
    &["spill = force", "vectorized = force"],
    &[
        "skip_rewrites = 'join_subquery, reduce_outer_joins, min_max, limit_window, limit_lookups, hash_exists'",
    ],
    &["skip_rewrites = 'decorrelate_aggregate, drive_semi_join, hoist_inner_joins, remove_left_join'"],
];
/// The maximum number of result rows shown in a failure report.
const ROWS_SHOWN: usize = 12;

/// A generated statement.
pub(super) enum Statement {
    Query(String),
    /// A query that may raise a data exception, but must then do so on every path.
    Fallible(String),
    /// A data-modifying statement, and a query that reads the changed table. Each path rolls it back; afterwards it may be
    /// committed in all databases.
    Change {
        sql: String,
        contents: String,
        commits: bool,
    },
}

/// Sorted rows, or a SQLSTATE with its message.
type Outcome = Result<Vec<String>, String>;

/// A session with its settings.
struct Session {
    name: String,
    client: Client,
    is_partitioned: bool,
    /// Whether this session commits the changes for its database.
    is_first: bool,
}

/// The test databases generated from one seed. The first session produces the reference results.
pub(super) struct Databases {
    seed: u64,
    sessions: Vec<Session>,
    /// The statements that reproduce the current state of the databases.
    history: Schema,
}

fn log(sql: &str) {
    if std::env::var_os("SEXTANT_QUERY_LOG").is_some() {
        println!("{sql};");
    }
}

async fn outcome(client: &mut Client, sql: &str) -> Outcome {
    let rows = client.try_sql(sql).await.map_err(|error| format!("{} {}", error.sqlstate, error.message))?;
    let mut rows: Vec<String> = rows.lines().map(str::to_owned).collect();
    rows.sort_unstable();
    Ok(rows)
}

async fn run(client: &mut Client, statement: &Statement) -> Outcome {
    match statement {
        Statement::Query(sql) => outcome(client, sql).await,
        // Compare only the SQLSTATE class, because the execution path determines which row fails first.
        Statement::Fallible(sql) => outcome(client, sql).await.map_err(|error| error[..2].to_owned()),
        Statement::Change { sql, contents, .. } => {
            client.sql("begin").await;
            let (returned, after) = (outcome(client, sql).await, outcome(client, contents).await);
            client.sql("rollback").await;
            Ok([returned?, after?].concat())
        }
    }
}

/// Formats an outcome for a failure report: its error, or the rows that `other` lacks.
fn difference(outcome: &Outcome, other: &Outcome) -> String {
    let rows = match outcome {
        Ok(rows) => rows,
        Err(error) => return format!("error {error}"),
    };
    let mut own = rows.clone();
    for row in other.iter().flatten() {
        if let Ok(n) = own.binary_search(row) {
            own.remove(n);
        }
    }
    own.truncate(ROWS_SHOWN);
    format!("{} rows, among them {own:?}", rows.len())
}

impl Databases {
    /// Creates the plain and the partitioned database, and opens a copy of each from its store.
    pub(super) async fn create(seed: u64, schema: Schema) -> Result<Databases, String> {
        let mut databases = Databases { seed, sessions: Vec::new(), history: schema };
        databases.history.plain.iter().for_each(|sql| log(sql));
        let plain = databases.filled(false).await?;
        let partitioned = databases.filled(true).await?;
        databases.add("plain", plain.1, false, &[&[REFERENCE][..], &PATHS].concat()).await;
        databases.add("partitioned", partitioned.1, true, &[&[]]).await;
        databases.add("plain, opened anew", open(&plain.0.branch()).await, false, &[&[]]).await;
        databases
            .add("partitioned, opened anew", open(&partitioned.0.branch()).await, true, &[PATHS[2]])
            .await;
        Ok(databases)
    }

    async fn filled(&self, is_partitioned: bool) -> Result<(Arc<MemoryStore>, Client), String> {
        let store = prepared_store();
        let mut client = open(&store).await;
        for sql in self.script(is_partitioned) {
            if let Err(error) = outcome(&mut client, sql).await {
                return Err(self.report(is_partitioned, sql, &format!("the schema fails with {error}")));
            }
        }
        Ok((store, client))
    }

    /// Adds a session of `first`'s database for each list of settings.
    async fn add(&mut self, name: &str, first: Client, is_partitioned: bool, paths: &[&[&str]]) {
        for (n, settings) in paths.iter().enumerate() {
            let mut client = Client::new(&first.db);
            for setting in *settings {
                client.sql(&format!("set sextant.debug_{setting}")).await;
            }
            let name = format!("{name} {settings:?}");
            self.sessions.push(Session { name, client, is_partitioned, is_first: n == 0 });
        }
    }

    fn script(&self, is_partitioned: bool) -> &[String] {
        if is_partitioned { &self.history.partitioned } else { &self.history.plain }
    }

    fn report(&self, is_partitioned: bool, sql: &str, what: &str) -> String {
        let (seed, script) = (self.seed, self.script(is_partitioned).join(";\n"));
        let again = format!("SEXTANT_QUERY_SEEDS={seed}..{}", seed + 1);
        format!("-- seed {seed} ({again})\n{script};\n-- failing statement of seed {seed}: {what}\n{sql};")
    }

    /// Runs a statement in all sessions. Returns whether it returned rows, or a report of the first difference.
    pub(super) async fn compare(&mut self, statement: Statement) -> Result<bool, String> {
        let (Statement::Query(sql) | Statement::Fallible(sql) | Statement::Change { sql, .. }) = &statement;
        log(sql);
        let expected = run(&mut self.sessions[0].client, &statement).await;
        // A fallible query may fail with a data exception.
        if let Some(error) = expected.as_ref().err().filter(|error| *error != "22") {
            return Err(self.report(false, sql, &format!("the reference fails with {error}")));
        }
        for n in 1..self.sessions.len() {
            let found = run(&mut self.sessions[n].client, &statement).await;
            if found != expected {
                let Session { name, is_partitioned, .. } = &self.sessions[n];
                let (found, expected) = (difference(&found, &expected), difference(&expected, &found));
                let what = format!("{name} gives {found}; the reference gives {expected}");
                return Err(self.report(*is_partitioned, sql, &what));
            }
        }
        if let Statement::Change { commits: true, .. } = statement {
            for session in self.sessions.iter_mut().filter(|session| session.is_first) {
                session.client.sql(sql).await;
            }
            self.history.plain.push(sql.clone());
            self.history.partitioned.push(sql.clone());
        }
        Ok(expected.is_ok_and(|rows| !rows.is_empty()))
    }
}
