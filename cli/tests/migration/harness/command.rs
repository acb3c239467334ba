//! Runs `sextant migrate` and `pg_dump`.

use std::path::PathBuf;
use std::process::Command;

use sextant_testkit::{output, tool_command};

use super::Database;

/// The two databases of a command.
#[derive(Debug, Clone)]
pub(crate) struct Migration {
    pub(crate) from: Database,
    pub(crate) to: Database,
    /// The program of the PostgreSQL server's version.
    pub(crate) pg_dump: PathBuf,
}

impl Migration {
    /// Returns the migration in the other direction.
    pub(crate) fn back(&self) -> Migration {
        Migration { from: self.to.clone(), to: self.from.clone(), ..self.clone() }
    }

    /// Builds the command for a step and its flags, which are split as a shell does.
    pub(crate) fn command(&self, step: &str) -> Command {
        let words = shlex::split(step).expect("balanced quotes");
        let mut command = tool_command("sextant");
        command.arg("migrate").args(&words).args([
            "--quiet",
            "--from",
            &self.from.url(),
            "--to",
            &self.to.url(),
        ]);
        if matches!(words[0].as_str(), "check" | "start") {
            command.arg("--pg-dump").arg(&self.pg_dump);
        }
        command
    }

    /// Asserts that a step succeeds, and returns what it printed.
    #[track_caller]
    pub(crate) fn succeeds(&self, step: &str) -> String {
        let (status, printed) = output(&mut self.command(step));
        assert!(status.success(), "{step}: {status}: {printed}");
        printed
    }

    /// Asserts that a step fails and prints `cause`, and returns what it printed.
    #[track_caller]
    pub(crate) fn fails(&self, step: &str, cause: &str) -> String {
        let (status, printed) = output(&mut self.command(step));
        assert!(
            !status.success() && printed.contains(cause),
            "{step} should fail with {cause:?}: {status}: {printed}"
        );
        printed
    }

    /// Runs pg_dump on either database, and returns its output without the lines that differ between runs or servers.
    #[track_caller]
    pub(crate) fn dump(&self, database: &Database, flags: &[&str]) -> String {
        // The program refuses a server of a later version than its own.
        let is_18 = std::env::var("SEXTANT_POSTGRES_VERSION").is_ok_and(|version| version == "18");
        let latest = is_18.then(sextant_testkit::postgres::programs_of_18).flatten();
        let mut command = Command::new(latest.map_or(self.pg_dump.clone(), |folder| folder.join("pg_dump")));
        command.args(["--encoding=UTF8", "--dbname", &database.url()]).args(flags);
        command.env("PGOPTIONS", "-c timezone=UTC -c bytea_output=hex");
        let (status, printed) = output(&mut command);
        assert!(status.success(), "{command:?}: {printed}");
        let varies = |line: &str| {
            ["\\restrict ", "\\unrestrict ", "-- Dumped "].iter().any(|start| line.starts_with(start))
        };
        printed.split_inclusive('\n').filter(|line| !varies(line)).collect()
    }
}
