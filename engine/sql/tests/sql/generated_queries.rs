//! Runs each generated statement on every execution path, on partitioned tables, and on databases reopened from their stores. All
//! results must equal those of the plan without rewrites and fast paths.
//!
//! `SEXTANT_QUERY_SEEDS=FROM..TO` selects the seeds, and `SEXTANT_QUERY_LOG=1` prints every statement before it runs.

use std::ops::Range;
use std::sync::Arc;

use sextant_testkit::by_tier;
use sextant_volume_interface::memory::MemoryStore;

use crate::generator::schema::Schema;
use crate::generator::{Generator, STATEMENTS, Statement};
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
struct Databases {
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
    async fn create(seed: u64, schema: Schema) -> Result<Databases, String> {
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
    async fn compare(&mut self, statement: Statement) -> Result<bool, String> {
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

fn seeds() -> Range<u64> {
    let Ok(given) = std::env::var("SEXTANT_QUERY_SEEDS") else { return 0..by_tier(1, 3, 600) };
    let (from, to) = given.split_once("..").expect("SEXTANT_QUERY_SEEDS is FROM..TO");
    from.parse().unwrap()..to.parse().unwrap()
}

/// Runs the statements of a seed. Returns how many returned rows, or the report of the first difference.
async fn play(seed: u64) -> Result<usize, String> {
    let mut generator = Generator::new(seed);
    let mut databases = Databases::create(seed, generator.schema()).await?;
    let mut with_rows = 0;
    for _ in 0..STATEMENTS {
        with_rows += usize::from(databases.compare(generator.statement()).await?);
    }
    Ok(with_rows)
}

#[test]
fn generated_statements_have_the_same_results_on_every_path() {
    let (mut failures, mut with_rows) = (Vec::new(), 0);
    for seed in seeds() {
        // The stack is as large as that of a session's thread.
        let thread =
            std::thread::Builder::new().name(format!("seed {seed}")).stack_size(sextant_catalog::STACK_BYTES);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        match thread.spawn(move || runtime.block_on(play(seed))).unwrap().join() {
            Ok(Ok(count)) => with_rows += count,
            Ok(Err(report)) => failures.push(report),
            Err(_) => {
                failures.push(format!("seed {seed} panicked; SEXTANT_QUERY_LOG=1 prints its statements"))
            }
        }
    }
    assert!(failures.is_empty(), "{} seeds failed:\n\n{}", failures.len(), failures.join("\n\n"));
    let statements = seeds().count() * STATEMENTS;
    assert!(with_rows * 3 > statements, "only {with_rows} of {statements} statements gave rows");
}
