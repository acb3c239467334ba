//! `sextant volume set-version`. The engine does the work, in the function `sextant_set_postgres_version`.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_engine::types::PostgresVersion;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::check::connect::{Engine, Server};
use crate::check::{CheckError, describe};
use crate::target::Ask;

/// The environment variable with the version for new volumes.
pub(crate) const VERSION_VARIABLE: &str = "SEXTANT_POSTGRES_VERSION";

pub(crate) fn parse_version(text: &str) -> Result<PostgresVersion, String> {
    text.parse().map_err(|_| format!("\"{text}\" is not one of the versions 15, 17 and 18"))
}

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct Options {
    /// The new version: 17 or 18
    #[arg(value_name = "VERSION", value_parser = parse_version)]
    postgres_version: PostgresVersion,
    #[command(flatten)]
    ask: Ask,
    #[command(flatten)]
    server: Server,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum VersionError {
    #[error(transparent)]
    Engine(#[from] CheckError),
    #[error("the engine is older than this command, and its volumes have version 15. Upgrade it first")]
    OldEngine,
    #[error(
        "the version was not changed, because a dump with version {0} could not be restored. Change these objects first:\n{1}"
    )]
    Obstacles(u32, String),
    #[error("the version was not changed: {0}")]
    Refused(String),
    #[error("the connection failed, so the version may or may not have changed: {0}. Run the command again")]
    Unknown(String),
    #[error(transparent)]
    Print(#[from] std::io::Error),
}

impl From<tokio_postgres::Error> for VersionError {
    fn from(error: tokio_postgres::Error) -> VersionError {
        match error.code() {
            Some(&SqlState::UNDEFINED_FUNCTION) => VersionError::OldEngine,
            None | Some(&SqlState::TRANSACTION_RESOLUTION_UNKNOWN) => VersionError::Unknown(describe(&error)),
            Some(_) => VersionError::Refused(describe(&error)),
        }
    }
}

#[derive(Serialize)]
struct Report {
    previous_version: u32,
    version: u32,
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Report { previous_version, version } = self;
        if previous_version == version {
            return writeln!(f, "the volume already has version {version}");
        }
        writeln!(
            f,
            "the volume has version {version} instead of {previous_version}. Open sessions report {previous_version} until they end"
        )
    }
}

/// Describes the columns of child tables that version `$1` would define otherwise.
const CHILD_COLUMNS: &str = "SELECT format('column %I of %s %s', own.attname, inhrelid::regclass,
        CASE WHEN own.attgenerated <> above.attgenerated THEN 'is generated, but that of its parent is not'
        ELSE 'allows NULL, but that of its parent does not' END)
    FROM pg_inherits JOIN pg_attribute above ON above.attrelid = inhparent AND above.attnum > 0 AND NOT above.attisdropped
    JOIN pg_attribute own ON own.attrelid = inhrelid AND own.attname = above.attname
    WHERE own.attgenerated <> above.attgenerated OR $1 >= 18 AND above.attnotnull AND NOT own.attnotnull ORDER BY 1";
/// Describes the partitions that have an identity of their own, which later versions refuse to attach.
const PARTITION_IDENTITIES: &str = "SELECT format('column %I of the partition %s has its own identity', attname, attrelid::regclass)
    FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid) JOIN pg_class c ON c.oid = attrelid
    WHERE (classid, refclassid, deptype) = ('pg_class'::regclass, 'pg_class'::regclass, 'i') AND attidentity <> '' AND relispartition
    ORDER BY 1";
/// Selects the objects whose queries are bound when a dump is restored, each with a statement that binds them.
const DEFINITIONS: &str = "SELECT 'view ' || oid::regclass, 'PREPARE bound AS ' || pg_get_viewdef(oid) || '; DEALLOCATE bound' FROM pg_class
    WHERE relkind IN ('v', 'm') AND oid >= 16384 AND relpersistence <> 't'
    UNION ALL SELECT 'routine ' || oid::regprocedure, pg_get_functiondef(oid) FROM pg_proc
    WHERE oid >= 16384 AND pg_get_function_sqlbody(oid) IS NOT NULL ORDER BY 1";

/// Describes the objects of a database whose definitions `version` would reject.
async fn obstacles(client: &Client, version: u32) -> Result<Vec<String>, tokio_postgres::Error> {
    let mut columns = client.query(CHILD_COLUMNS, &[&version.cast_signed()]).await?;
    columns.extend(client.query(PARTITION_IDENTITIES, &[]).await?);
    let mut found: Vec<String> = columns.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?;
    let definitions = client.query(DEFINITIONS, &[]).await?;
    client.batch_execute(&format!("SET sextant.postgres_version = {version}")).await?;
    for definition in definitions {
        let (object, statement): (String, String) = (definition.try_get(0)?, definition.try_get(1)?);
        let bound = client.batch_execute(&format!("BEGIN READ WRITE; {statement}")).await;
        client.batch_execute("ROLLBACK").await?;
        match bound {
            Err(error) if error.code() == Some(&SqlState::UNDEFINED_COLUMN) => {
                found.push(format!("{object} reads what that version's catalogs lack: {}", describe(&error)));
            }
            Err(error) if error.code().is_none() => return Err(error),
            _ => {}
        }
    }
    Ok(found)
}

pub(super) async fn run(options: Options) -> Result<(), VersionError> {
    let engine = Engine::find(&options.server, &options.ask.target).await?;
    let client = engine.connect("postgres").await?;
    client.batch_execute("SET default_transaction_read_only = off").await?;
    let previous: i32 = client.query_one("SELECT sextant_postgres_version()", &[]).await?.try_get(0)?;
    let version = u32::from(options.postgres_version.number());
    let mut found = Vec::new();
    for database in engine.databases().await?.iter().filter(|_| version > previous.cast_unsigned()) {
        let own = obstacles(&engine.connect(database).await?, version).await;
        let own = own.map_err(|error| VersionError::Refused(describe(&error)))?;
        found.extend(own.iter().map(|obstacle| format!("  database {database}: {obstacle}")));
    }
    if !found.is_empty() {
        return Err(VersionError::Obstacles(version, found.join("\n")));
    }
    client.batch_execute(&format!("SELECT sextant_set_postgres_version({version})")).await?;
    Ok(options.ask.output.print(&Report { previous_version: previous.cast_unsigned(), version })?)
}
