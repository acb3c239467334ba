//! `sextant check`: looks for logical damage in the databases of a running volume, and prints the statements that repair it.
//!
//! | module | job |
//! | --- | --- |
//! | [`connect`] | finds the engine and opens SQL sessions |
//! | [`tls`] | TLS for those sessions |
//! | [`report`] | the findings, as text and as JSON |
//!
//! The engine does the checking, in the functions `sextant_check_definitions` and `sextant_check_rows`. Invariants: the command
//! changes nothing, holds no snapshot for longer than one batch of rows, and reports what it could not check.

use std::collections::BTreeSet;

use clap::Args;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::target::{Ask, TargetError};
use connect::{Engine, Server};
use report::{Finding, Report};

use crate::progress::Progress;

pub(crate) mod connect;
mod report;
mod tls;

/// The number of rows that one statement checks.
const BATCH_ROWS: i64 = 20_000;

const TABLES: &str = "SELECT c.oid, pg_catalog.format('%I.%I', n.nspname, c.relname)
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind IN ('r', 'm') AND c.relpersistence <> 't' AND c.oid >= 16384 ORDER BY 2";
const TABLE_EXISTS: &str = "SELECT FROM pg_catalog.pg_class WHERE oid = $1";

/// Compare every table with its indexes, partition bounds and constraints, and load every stored definition, while the database is in
/// use. Prints each bad row and the statement that repairs it. Exit code 0: nothing was found; 1: something was found or not checked
#[derive(Debug, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another subcommand.
#[group(skip)]
pub(crate) struct Check {
    #[command(flatten)]
    ask: Ask,
    #[command(flatten)]
    server: Server,
    /// Check only this database; may be repeated. Default: every database that accepts connections
    #[arg(long, value_name = "NAME")]
    database: Vec<String>,
    /// List at most this many findings for each table, and only count the others
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    max_findings: usize,
    /// Print no progress on stderr
    #[arg(long)]
    quiet: bool,
}

/// Why the check could not be completed. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CheckError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] sextant_meta::MetaError),
    #[error("--sql-ca: {0}")]
    Tls(#[from] sextant_node::pem::TlsError),
    #[error("volume \"{0}\" has no engine. Start one, or name a running engine or router with --engine")]
    NoEngine(String),
    #[error(
        "cannot connect to database \"{database}\" at {address}: {cause}. The command needs a superuser: see --user, PGPASSWORD, --sql-ca \
         and --database"
    )]
    Connect { address: String, database: String, cause: String },
    #[error("the engine is older than this command and cannot run the check. Upgrade it first")]
    OldEngine,
    #[error("the check stopped, and nothing was changed: {}", describe(.0))]
    Sql(#[from] tokio_postgres::Error),
    #[error("cannot parse the check results that the engine returned: {0}")]
    Answer(#[from] serde_json::Error),
    #[error(transparent)]
    Print(#[from] std::io::Error),
}

/// Formats the server's error message or the connection error.
pub(crate) fn describe(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), std::error::Error::source(error)) {
        (Some(reported), _) => crate::table::printable(reported.message()),
        (None, Some(cause)) if cause.to_string().contains("CaUsedAsEndEntity") => {
            "the server's certificate is that of a certificate authority, which cannot identify a server. Issue it with CA:FALSE".to_owned()
        }
        (None, Some(cause)) => format!("{error}: {cause}"),
        (None, None) => error.to_string(),
    }
}

/// Runs `sextant check` and prints its report. Returns true if everything was checked and no problem was
/// found.
pub(crate) async fn run(check: Check) -> Result<bool, CheckError> {
    let engine = Engine::find(&check.server, &check.ask.target).await?;
    let databases = match check.database.is_empty() {
        true => engine.databases().await?,
        false => check.database.iter().cloned().collect::<BTreeSet<_>>().into_iter().collect(),
    };
    let mut run = Run {
        report: Report::default(),
        progress: Progress::new(check.quiet),
        max_findings: check.max_findings,
    };
    for database in databases {
        match engine.connect(&database).await {
            Ok(client) => run.database(&client, &database).await?,
            Err(error) if check.database.is_empty() => {
                run.report.unchecked(&database, "the database", error.to_string())
            }
            Err(error) => return Err(error),
        }
    }
    run.progress.finish();
    let report = run.report.finished();
    check.ask.output.print(&report)?;
    Ok(report.ok)
}

struct Run {
    report: Report,
    progress: Progress,
    max_findings: usize,
}

impl Run {
    async fn database(&mut self, client: &Client, database: &str) -> Result<(), CheckError> {
        self.progress.show(|| format!("checking {database}: definitions"));
        let query = "SELECT checked, findings::text FROM pg_catalog.sextant_check_definitions()";
        let row = client.query_one(query, &[]).await.map_err(|error| match error.code() {
            Some(&SqlState::UNDEFINED_FUNCTION) => CheckError::OldEngine,
            _ => error.into(),
        })?;
        self.report.databases += 1;
        self.report.definitions += row.try_get::<_, i64>(0)?;
        self.report.findings.extend(Finding::parse(database, row.try_get(1)?)?);
        let tables = client.query(TABLES, &[]).await?;
        for (n, table) in tables.iter().enumerate() {
            let name: &str = table.try_get(1)?;
            let place = format!("{database}: table {} of {}, {name}", n + 1, tables.len());
            match self.table(client, database, table.try_get(0)?, &place).await {
                Ok(()) => self.report.tables += 1,
                Err(CheckError::Sql(error)) if !client.is_closed() && error.as_db_error().is_some() => {
                    // The table may have been dropped since it was listed.
                    if client.query_opt(TABLE_EXISTS, &[&table.try_get::<_, u32>(0)?]).await?.is_some() {
                        self.report.unchecked(database, &format!("table {name}"), describe(&error));
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    async fn table(
        &mut self,
        client: &Client,
        database: &str,
        table: u32,
        place: &str,
    ) -> Result<(), CheckError> {
        let query = "SELECT checked, next_row, findings::text FROM pg_catalog.sextant_check_rows($1::oid::regclass, $2, $3)";
        let (mut next, mut rows, mut room) = (Some(0_i64), 0, self.max_findings);
        while let Some(first) = next {
            self.progress.show(|| format!("checking {place}: {rows} rows"));
            let row = client.query_one(query, &[&table, &first, &BATCH_ROWS]).await?;
            let checked: i64 = row.try_get(0)?;
            next = row.try_get(1)?;
            rows += checked;
            self.report.rows += checked;
            let mut findings = Finding::parse(database, row.try_get(2)?)?;
            self.report.findings_not_listed += findings.len().saturating_sub(room);
            findings.truncate(room);
            room -= findings.len();
            self.report.findings.extend(findings);
        }
        Ok(())
    }
}
