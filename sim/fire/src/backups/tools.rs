//! What the operator works with: the program's commands, engines of its own, and SQL within a time limit.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use sextant_meta::{MetaClient, VolumeInfo};
use tokio::time::{sleep, timeout};
use tokio_postgres::Client;

use crate::process::Role;

/// How long a command may take, and a statement.
const COMMAND_LIMIT: Duration = Duration::from_secs(60);
const STATEMENT_LIMIT: Duration = Duration::from_secs(30);
/// So small that the ledger has several protection groups from its beginning.
const PAGES_PER_PG: &str = "32";

/// How a cluster is reached.
#[derive(Debug, Clone)]
pub(crate) struct Tools {
    pub(crate) sextant: PathBuf,
    /// The flags that name the metadata group, and the certificate if there is one.
    pub(crate) flags: Vec<String>,
    pub(crate) meta: MetaClient,
    pub(crate) archive: PathBuf,
    pub(crate) logs: PathBuf,
    /// The SQL and HTTP ports of two engines.
    pub(crate) ports: [(u16, u16); 2],
}

impl Tools {
    /// Runs a command of the program; the error has what it said.
    pub(super) async fn command(&self, words: &[&str]) -> Result<(), String> {
        let run = async {
            let said = tempfile::tempfile()?;
            let mut command = Command::new(&self.sextant);
            command.arg("--supervisor").arg(std::process::id().to_string()).args(words).args(&self.flags);
            let mut child =
                command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(said.try_clone()?).spawn()?;
            let deadline = Instant::now() + COMMAND_LIMIT;
            while child.try_wait()?.is_none() && Instant::now() < deadline {
                sleep(Duration::from_millis(20)).await;
            }
            child.kill()?;
            Ok::<_, std::io::Error>((child.wait()?, crate::run::read_from_start(said)?))
        };
        match run.await.map_err(|error| error.to_string())? {
            (status, _) if status.success() => Ok(()),
            (status, said) => Err(format!("{status}: {}", said.lines().last().unwrap_or_default())),
        }
    }

    /// The same for a command that takes the archive.
    pub(super) async fn with_archive(&self, words: &[&str]) -> Result<(), String> {
        self.command(&[words, &["--archive", &self.archive.display().to_string()]].concat()).await
    }

    /// An engine for a volume at one of the two places. It does not run yet.
    pub(super) fn engine(&self, place: usize, volume: &str) -> Role {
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
        Role::new(name.clone(), &self.sextant, words, self.logs.join(format!("{name}.log")))
    }

    /// The volume of a name, once the metadata group answers.
    pub(super) async fn volume(&self, name: &str) -> Result<VolumeInfo, String> {
        self.meta.with_deadline(COMMAND_LIMIT).volume(name).await.map_err(|error| error.to_string())
    }
}

/// Runs statements, and gives the first column of their rows.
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
