//! Helpers that let the simulated operator run `sextant` commands, start engines, and run SQL with a timeout.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use sextant_meta::{MetaClient, VolumeInfo};
use tokio::time::{sleep, timeout};
use tokio_postgres::Client;

use crate::process::RoleProcess;

/// The timeout for a `sextant` command.
const COMMAND_LIMIT: Duration = Duration::from_secs(60);
/// The timeout for a SQL statement.
const STATEMENT_LIMIT: Duration = Duration::from_secs(30);
/// The pages per protection group. The number is small, so that the ledger has several groups from the start.
const PAGES_PER_PG: &str = "32";

/// The paths, flags and ports that the operator needs to reach the cluster.
#[derive(Debug, Clone)]
pub(crate) struct Tools {
    pub(crate) sextant: PathBuf,
    /// The flags that specify the metadata group and, if TLS is used, the certificate.
    pub(crate) flags: Vec<String>,
    pub(crate) meta: MetaClient,
    pub(crate) archive: PathBuf,
    pub(crate) logs: PathBuf,
    /// The SQL and HTTP ports of two engines.
    pub(crate) ports: [(u16, u16); 2],
}

impl Tools {
    /// Runs a `sextant` command. On failure, the error contains the last line of its stderr.
    pub(super) async fn command(&self, words: &[&str]) -> Result<(), String> {
        let run = async {
            let printed = tempfile::tempfile()?;
            let mut command = Command::new(&self.sextant);
            command.arg("--supervisor").arg(std::process::id().to_string()).args(words).args(&self.flags);
            let mut child =
                command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(printed.try_clone()?).spawn()?;
            let deadline = Instant::now() + COMMAND_LIMIT;
            while child.try_wait()?.is_none() && Instant::now() < deadline {
                sleep(Duration::from_millis(20)).await;
            }
            child.kill()?;
            Ok::<_, std::io::Error>((child.wait()?, crate::run::read_from_start(printed)?))
        };
        match run.await.map_err(|error| error.to_string())? {
            (status, _) if status.success() => Ok(()),
            (status, printed) => Err(format!("{status}: {}", printed.lines().last().unwrap_or_default())),
        }
    }

    /// Runs a `sextant` command with the `--archive` flag added.
    pub(super) async fn with_archive(&self, words: &[&str]) -> Result<(), String> {
        self.command(&[words, &["--archive", &self.archive.display().to_string()]].concat()).await
    }

    /// Returns an engine for `volume`, not yet started, on the port pair `place` (0 or 1).
    pub(super) fn engine(&self, place: usize, volume: &str) -> RoleProcess {
        let (name, (sql, http)) = (format!("engine-{volume}"), self.ports[place]);
        let [sql, http] = [sql, http].map(|port| format!("127.0.0.1:{port}"));
        let archive = self.archive.display().to_string();
        let words = [
            "engine",
            "--volume",
            volume,
            "--instance",
            &name,
            "--listen",
            &sql,
            "--http",
            &http,
            "--archive",
            &archive,
            "--pages-per-pg",
            PAGES_PER_PG,
            "--cache-bytes",
            "33554432",
            "--cache-list",
            "",
        ];
        let must_exist = (place > 0).then(|| "--must-exist".to_owned());
        let words = words
            .into_iter()
            .map(str::to_owned)
            .chain(must_exist)
            .chain(self.flags.iter().cloned())
            .collect();
        RoleProcess::new(name.clone(), &self.sextant, words, self.logs.join(format!("{name}.log")))
    }

    /// Looks up a volume by name, waiting for the metadata group to respond.
    pub(super) async fn volume(&self, name: &str) -> Result<VolumeInfo, String> {
        self.meta.with_call_timeout(COMMAND_LIMIT).volume(name).await.map_err(|error| error.to_string())
    }
}

/// Runs statements and returns the first column of their rows.
pub(super) async fn query(client: &Client, statements: &str) -> Result<Vec<String>, String> {
    let answer =
        timeout(STATEMENT_LIMIT, client.simple_query(statements)).await.map_err(|_| "no answer in time")?;
    let messages =
        answer.map_err(|error| error.as_db_error().map_or_else(|| error.to_string(), ToString::to_string))?;
    let first = |message| match message {
        tokio_postgres::SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    };
    Ok(messages.into_iter().filter_map(first).collect())
}

/// The rows of the ledger.
pub(super) async fn rows(client: &Client) -> Result<BTreeSet<i64>, String> {
    Ok(query(client, "select n from ledger").await?.iter().filter_map(|row| row.parse().ok()).collect())
}
