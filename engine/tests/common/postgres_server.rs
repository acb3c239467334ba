//! A temporary PostgreSQL 15 for tests to compare with. It listens on a Unix socket only.

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const BINARIES: &str = "/usr/lib/postgresql/15/bin";

/// A running server, which is stopped when the value is dropped.
pub(crate) struct PostgresServer {
    binaries: PathBuf,
    account: Option<(u32, u32)>,
    /// The directory with the data and the Unix socket. TCP is avoided, because another test's server could take a port that was
    /// just free.
    folder: tempfile::TempDir,
}

impl Drop for PostgresServer {
    fn drop(&mut self) {
        let _ = self.command("pg_ctl").args(["stop", "-m", "immediate"]).status();
    }
}

/// Returns the `postgres` system account if the tests run as root, because PostgreSQL refuses to run as root.
fn account(folder: &Path) -> Option<(u32, u32)> {
    if std::fs::metadata(folder).ok()?.uid() != 0 {
        return None;
    }
    let passwd = std::fs::read_to_string("/etc/passwd").ok()?;
    let line = passwd.lines().find(|line| line.starts_with("postgres:"))?;
    let mut fields = line.split(':').skip(2).map(str::parse::<u32>);
    Some((fields.next()?.ok()?, fields.next()?.ok()?))
}

impl PostgresServer {
    /// Starts a server with these `name=value` settings. Where PostgreSQL 15 is not installed, it prints that and returns `None`.
    pub(crate) fn start_if_installed(superuser: &str, settings: &[&str]) -> Option<PostgresServer> {
        if !Path::new(BINARIES).join("postgres").exists() {
            println!("skipped: PostgreSQL 15 is not installed in {BINARIES}");
            return None;
        }
        Some(PostgresServer::start(BINARIES.into(), superuser, settings))
    }

    /// Starts a server with the programs in the folder `binaries`.
    pub(crate) fn start(binaries: PathBuf, superuser: &str, settings: &[&str]) -> PostgresServer {
        let folder = tempfile::tempdir().expect("a folder");
        let server = PostgresServer { binaries, account: account(folder.path()), folder };
        let folder = server.folder.path();
        if let Some((uid, gid)) = server.account {
            std::os::unix::fs::chown(folder, Some(uid), Some(gid)).expect("the folder changes its owner");
        }
        let made = server
            .command("initdb")
            .args(["-U", superuser, "-A", "trust", "--locale=C", "--lc-ctype=C.UTF-8", "-E", "UTF8", "-N"])
            .status();
        assert!(made.expect("initdb runs").success(), "initdb makes a cluster");
        let settings: String = settings.iter().map(|setting| format!(" -c {setting}")).collect();
        let options =
            format!("-k '{}' -p 5432 -c listen_addresses= -c fsync=off{settings}", folder.display());
        let started = server.command("pg_ctl").args(["start", "--wait", "-o", &options]).status();
        assert!(started.expect("pg_ctl runs").success(), "PostgreSQL starts");
        server
    }

    pub(crate) fn socket(&self) -> PathBuf {
        self.folder.path().join(".s.PGSQL.5432")
    }

    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(self.binaries.join(name));
        command
            .env("PGDATA", self.folder.path().join("data"))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .current_dir("/");
        if let Some((uid, gid)) = self.account {
            command.uid(uid).gid(gid);
        }
        command
    }
}
