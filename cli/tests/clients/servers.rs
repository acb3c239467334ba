//! The Sextant volume and the PostgreSQL server of one client test. Both start on first use and stop on drop.

use std::process::Command;
use std::sync::OnceLock;

use sextant_testkit::cluster::Volume;
use sextant_testkit::postgres::PostgresServer;
use sextant_testkit::{DEADLINE, connect_to, tool_command};

use crate::Outcome;

/// Generates SQL that drops all schemas except the system's.
const EMPTY: &str = "
    SELECT string_agg(format('DROP SCHEMA %I CASCADE;', nspname), '') || 'CREATE SCHEMA public'
    FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'";

/// The lazily started Sextant and PostgreSQL servers.
#[derive(Default)]
pub(crate) struct Servers {
    sextant: OnceLock<Volume>,
    postgres: OnceLock<Option<PostgresServer>>,
}

impl Servers {
    /// Empties the Sextant database and returns its port.
    pub(crate) fn sextant(&self) -> Result<u16, String> {
        emptied(self.volume().port())
    }

    pub(crate) fn volume(&self) -> &Volume {
        self.sextant.get_or_init(Volume::started)
    }

    /// Empties the PostgreSQL database and returns its port. Prints a notice and returns `None` if PostgreSQL is not installed.
    pub(crate) fn postgres(&self) -> Result<Option<u16>, String> {
        let server = self.postgres.get_or_init(|| PostgresServer::start_if_installed("postgres", &[]));
        server.as_ref().map(|server| emptied(server.port())).transpose()
    }
}

fn emptied(port: u16) -> Result<u16, String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    runtime.block_on(async {
        let client = connect_to(port).await;
        let failed = |error: tokio_postgres::Error| format!("cannot empty the database: {error:?}");
        let drops: String = client.query_one(EMPTY, &[]).await.map_err(failed)?.get(0);
        client.batch_execute(&drops).await.map_err(failed)?;
        Ok(port)
    })
}

/// Builds a command that connects to `port` through PostgreSQL's client environment variables and ignores the developer's own
/// settings. It times out at the deadline.
pub(crate) fn client(program: impl AsRef<std::ffi::OsStr>, port: u16) -> Command {
    let mut command = tool_command("timeout");
    command.args(["--kill-after=5", &DEADLINE.as_secs().to_string()]).arg(program);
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
    let mut psql = client("psql", port);
    output(psql.args(["-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", file])).map(|_| ())
}
