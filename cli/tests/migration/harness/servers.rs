//! Starts a source and a target. Each test has its own, because a migration copies all roles of a server.

use std::path::PathBuf;

use sextant_testkit::cluster::Volume;
use sextant_testkit::postgres::PostgresServer;
use sextant_testkit::{require_tool, skip_unsupported};

use super::{Database, Migration};

/// The kinds of source servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Postgres15,
    /// Has pg_cron loaded for the database `postgres`.
    Postgres15WithCron,
    Postgres18,
}

impl Source {
    /// Returns the folder of the programs, or reports that the test is skipped.
    pub(crate) fn binaries(self) -> Option<PathBuf> {
        if self == Source::Postgres18 {
            let folder = std::env::var_os("PG18_BIN").map(PathBuf::from);
            if folder.is_none() {
                skip_unsupported("PG18_BIN does not name the programs of PostgreSQL 18");
            }
            return folder;
        }
        let folder = require_tool("initdb")?.canonicalize().expect("the path of initdb").with_file_name("");
        if self == Source::Postgres15WithCron && !folder.join("../lib/pg_cron.so").exists() {
            skip_unsupported("pg_cron is not installed for PostgreSQL 15");
            return None;
        }
        Some(folder)
    }
}

/// A PostgreSQL server and a Sextant volume, which are stopped on drop.
pub(crate) struct Servers {
    pub(crate) postgres: PostgresServer,
    pub(crate) volume: Volume,
    binaries: PathBuf,
}

impl Servers {
    /// Starts both servers, with these lines added to `postgresql.conf`. Returns `None` if the test is skipped.
    pub(crate) fn start(source: Source, settings: &[&str]) -> Option<Servers> {
        let binaries = source.binaries()?;
        let mut all =
            vec!["wal_level = logical", "wal_retrieve_retry_interval = 200", "timezone = 'UTC'", "jit = off"];
        if source == Source::Postgres15WithCron {
            all.extend(["shared_preload_libraries = pg_cron", "cron.host = '127.0.0.1'"]);
        }
        all.extend(settings);
        let postgres = PostgresServer::start(binaries.clone(), "postgres", &all);
        Some(Servers { postgres, volume: Volume::started(), binaries })
    }

    /// Returns the migration between the two databases that are named `postgres`.
    pub(crate) fn first_databases(&self) -> Migration {
        Migration {
            from: Database::at(self.postgres.port()),
            to: Database::at(self.volume.port()),
            pg_dump: self.binaries.join("pg_dump"),
        }
    }

    /// Creates a database on both servers, and returns the migration between them.
    pub(crate) fn create(&self, name: &str) -> Migration {
        let Migration { from, to, pg_dump } = self.first_databases();
        Migration { from: from.create(name, ""), to: to.create(name, ""), pg_dump }
    }
}
