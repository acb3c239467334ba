//! The Sextant cluster shared by all client tests, and a PostgreSQL server if installed. Both start on first use and stop on drop.

use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use sextant_bench::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use sextant_fire::bank::connect_to_writer;
use sextant_redo::SegmentLayout;

use crate::Outcome;

/// How long a server may take until it answers SQL.
const READY: Duration = Duration::from_secs(60);
/// Generates SQL that drops all schemas except the system's.
const EMPTY: &str = "
    SELECT string_agg(format('DROP SCHEMA %I CASCADE;', nspname), '') || 'CREATE SCHEMA public'
    FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'";

/// The lazily started Sextant and PostgreSQL servers.
#[derive(Default)]
pub(crate) struct Servers {
    sextant: OnceLock<Result<SextantCluster, String>>,
    postgres: OnceLock<Result<Postgres, String>>,
}

impl Servers {
    /// Empties the Sextant database and returns its port.
    pub(crate) fn sextant(&self) -> Result<u16, String> {
        let start = || SextantCluster::start(env!("CARGO_BIN_EXE_sextant").as_ref(), SegmentLayout::Full);
        let server = self.sextant.get_or_init(|| start().map_err(|error| error.to_string()));
        emptied(server.as_ref()?.target().port)
    }

    /// Empties the PostgreSQL database and returns its port. Prints a notice and returns `None` if PostgreSQL is not installed.
    pub(crate) fn postgres(&self) -> Result<Option<u16>, String> {
        let start = || Postgres::start(Replication::Alone).map_err(|error| error.to_string());
        match self.postgres.get_or_init(start) {
            Ok(server) => emptied(server.target().port).map(Some),
            Err(missing) if missing.contains("is not installed") && std::env::var_os("CI").is_none() => {
                eprintln!("skipped: the comparison with a PostgreSQL of this machine, for none is installed");
                Ok(None)
            }
            Err(error) => Err(error.clone()),
        }
    }
}

fn emptied(port: u16) -> Result<u16, String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    runtime.block_on(async {
        let client = connect_to_writer(&[port], READY).await.ok_or(format!("no SQL at port {port}"))?;
        let failed = |error: tokio_postgres::Error| format!("cannot empty the database: {error:?}");
        let drops: String = client.query_one(EMPTY, &[]).await.map_err(failed)?.get(0);
        client.batch_execute(&drops).await.map_err(failed)?;
        Ok(port)
    })
}

/// Builds a command that connects to `port` through PostgreSQL's client environment variables and ignores the developer's own
/// settings. It times out after `seconds`.
pub(crate) fn client(program: impl AsRef<std::ffi::OsStr>, port: u16, seconds: u32) -> Command {
    let mut command = Command::new("timeout");
    command.args(["--kill-after=5", &seconds.to_string()]).arg(program);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("PG")) {
        command.env_remove(name);
    }
    command.env("PGHOST", "127.0.0.1").env("PGPORT", port.to_string());
    command.env("PGUSER", "postgres").env("PGDATABASE", "postgres");
    command.env("PGTZ", "UTC").env("PSQLRC", "/dev/null").env("LC_ALL", "C.UTF-8");
    command
}

/// Runs a command and returns its stdout, or all its output on failure.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("{command:?}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    match output.status.code() {
        Some(0) => Ok(text),
        Some(124 | 137) => {
            Err(format!("it did not end in time\n{text}{}", String::from_utf8_lossy(&output.stderr)))
        }
        _ => Err(format!("{}\n{text}{}", output.status, String::from_utf8_lossy(&output.stderr))),
    }
}

/// Runs `business.sql`.
pub(crate) fn set_up_business(port: u16) -> Outcome {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/business.sql");
    let mut psql = client("psql", port, 60);
    output(psql.args(["-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", file])).map(|_| ())
}
