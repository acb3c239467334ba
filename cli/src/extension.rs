//! `sextant extension`: stores the files of an extension that is written in SQL in the databases of a volume.
//!
//! The engine does the work, in the functions `sextant_add_extension` and `sextant_remove_extension`. Each database is changed in a
//! transaction of its own, and a command that stopped half way can be repeated.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use sextant_engine::catalog::ExtensionControl;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::check::connect::{Engine, Server};
use crate::check::{CheckError, describe};
use crate::table::{Table, or_dash, printable};
use crate::target::Ask;

const SESSION: &str = "SET default_transaction_read_only = off; SET application_name = 'sextant extension'";
const HAS_FILES: &str = "SELECT pg_catalog.to_regclass('pg_catalog.pg_extension_package') IS NOT NULL";
const STORED: &str = "SELECT name::text, default_version, installed_version FROM pg_available_extensions
    WHERE name IN (SELECT pkgname FROM pg_extension_package) ORDER BY 1";

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Store the files of an extension, so that CREATE EXTENSION can install it. They replace its earlier files
    Add {
        /// The control file, NAME.control. The scripts NAME--*.sql are read from the same folder, or from its
        /// `directory`
        #[arg(value_name = "FILE")]
        control_file: PathBuf,
        #[command(flatten)]
        place: Place,
    },
    /// List the extensions whose files are stored
    List(Place),
    /// Remove the files of an extension. Where it is installed it keeps working, but cannot be updated
    Remove {
        /// The name of the extension
        name: String,
        #[command(flatten)]
        place: Place,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Place {
    #[command(flatten)]
    ask: Ask,
    #[command(flatten)]
    server: Server,
    /// Only this database; may be repeated. Default: every database that accepts connections, including template1
    #[arg(long, value_name = "NAME")]
    database: Vec<String>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ExtensionError {
    #[error(transparent)]
    Engine(#[from] CheckError),
    #[error("{} is not a control file: its name must be NAME.control", .0.display())]
    NotControlFile(PathBuf),
    #[error("cannot read {}: {error}", .path.display())]
    Read { path: PathBuf, error: std::io::Error },
    #[error("the engine is older than this command and cannot store extensions. Upgrade it first")]
    OldEngine,
    #[error("database \"{database}\" and those after it were not changed: {cause}")]
    Sql { database: String, cause: String },
    #[error("no database has the files of extension \"{0}\"")]
    NotStored(String),
    #[error(transparent)]
    Print(#[from] std::io::Error),
}

/// The files of one extension in one database.
#[derive(Serialize)]
struct Stored {
    database: String,
    name: String,
    default_version: Option<String>,
    installed_version: Option<String>,
}

/// The files that a command added, found or removed.
#[derive(Serialize)]
struct Report {
    extensions: Vec<Stored>,
    #[serde(skip)]
    last_line: String,
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.extensions.is_empty() {
            return writeln!(f, "no extension files are stored");
        }
        let mut table = Table::new(["DATABASE", "EXTENSION", "DEFAULT VERSION", "INSTALLED"]);
        for one in &self.extensions {
            let default = or_dash(one.default_version.as_ref());
            table.row([
                one.database.clone(),
                one.name.clone(),
                default,
                or_dash(one.installed_version.as_ref()),
            ]);
        }
        write!(f, "{table}{}", printable(&self.last_line))
    }
}

enum Action {
    /// `files` is a JSON object with the text of each file by its name.
    Add {
        name: String,
        files: String,
        warning: Option<String>,
    },
    List,
    Remove {
        name: String,
    },
}

/// Reads a control file, and the other files of its extension.
fn read_files(control_file: &Path) -> Result<Action, ExtensionError> {
    let name = control_file.file_name().and_then(|file| file.to_str()?.strip_suffix(".control"));
    let name = name.ok_or_else(|| ExtensionError::NotControlFile(control_file.to_owned()))?;
    let failed = |path: &Path, error| ExtensionError::Read { path: path.to_owned(), error };
    let read = |path: &Path| std::fs::read_to_string(path).map_err(|error| failed(path, error));
    let (file, text) = (format!("{name}.control"), read(control_file)?);
    // The engine reports the mistakes of the file.
    let control = ExtensionControl::default().with_file(&file, &text).unwrap_or_default();
    let mut files = BTreeMap::from([(file, text)]);
    let folder = control_file.parent().filter(|path| !path.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // A relative `directory` starts at PostgreSQL's share folder, which contains the folder of the control
    // files.
    let named = control.directory.as_ref().map(|directory| folder.join("..").join(directory));
    let folder = named.as_deref().unwrap_or(folder);
    let prefix = format!("{name}--");
    for entry in std::fs::read_dir(folder).map_err(|error| failed(folder, error))? {
        let entry = entry.map_err(|error| failed(folder, error))?;
        let file = entry.file_name().to_string_lossy().into_owned();
        if file.starts_with(&prefix) && (file.ends_with(".sql") || file.ends_with(".control")) {
            files.insert(file, read(&entry.path())?);
        }
    }
    Ok(Action::Add {
        name: name.to_owned(),
        files: serde_json::json!(files).to_string(),
        warning: control.refused_permission(),
    })
}

/// Returns the stored extensions of a database: all, or only the one named.
async fn stored(
    client: &Client,
    database: &str,
    only: Option<&str>,
) -> Result<Vec<Stored>, tokio_postgres::Error> {
    let mut found = Vec::new();
    if client.query_one(HAS_FILES, &[]).await?.try_get::<_, bool>(0)? {
        for row in client.query(STORED, &[]).await? {
            found.push(Stored {
                database: database.to_owned(),
                name: row.try_get(0)?,
                default_version: row.try_get(1)?,
                installed_version: row.try_get(2)?,
            });
        }
    }
    found.retain(|one| only.is_none_or(|name| one.name == name));
    Ok(found)
}

async fn apply(
    action: &Action,
    client: &Client,
    database: &str,
) -> Result<Vec<Stored>, tokio_postgres::Error> {
    client.batch_execute(SESSION).await?;
    match action {
        Action::Add { name, files, .. } => {
            client.execute("SELECT sextant_add_extension($1::text, $2::text::json)", &[name, files]).await?;
            stored(client, database, Some(name.as_str())).await
        }
        Action::List => stored(client, database, None).await,
        Action::Remove { name } => {
            let found = stored(client, database, Some(name.as_str())).await?;
            client.execute("SELECT sextant_remove_extension($1::text)", &[name]).await?;
            Ok(found)
        }
    }
}

fn explained(database: &str, error: &tokio_postgres::Error) -> ExtensionError {
    if error.code() == Some(&SqlState::UNDEFINED_FUNCTION) {
        return ExtensionError::OldEngine;
    }
    let mut cause = describe(error);
    if let Some(reported) = error.as_db_error() {
        for more in [reported.detail(), reported.hint()].into_iter().flatten() {
            cause.push('\n');
            cause.push_str(&printable(more));
        }
    }
    ExtensionError::Sql { database: database.to_owned(), cause }
}

pub(crate) async fn run(verb: Verb) -> Result<(), ExtensionError> {
    let (action, place) = match verb {
        Verb::Add { control_file, place } => (read_files(&control_file)?, place),
        Verb::List(place) => (Action::List, place),
        Verb::Remove { name, place } => (Action::Remove { name }, place),
    };
    let engine = Engine::find(&place.server, &place.ask.target).await?;
    let databases = if place.database.is_empty() { engine.databases().await? } else { place.database };
    let mut extensions = Vec::new();
    for database in &databases {
        let client = engine.connect(database).await?;
        extensions
            .extend(apply(&action, &client, database).await.map_err(|error| explained(database, &error))?);
    }
    let last_line = match action {
        Action::Add { name, warning, .. } => {
            let warning = warning.map(|text| format!(". {text}")).unwrap_or_default();
            format!("the files are stored; CREATE EXTENSION \"{name}\" installs the extension{warning}")
        }
        Action::List => String::new(),
        Action::Remove { name } if extensions.is_empty() => return Err(ExtensionError::NotStored(name)),
        Action::Remove { .. } => "these files were removed".to_owned(),
    };
    Ok(place.ask.output.print(&Report { extensions, last_line })?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_come_from_the_directory_that_the_control_file_names() {
        let share = tempfile::tempdir().unwrap();
        for (folder, file, text) in
            [("extension", "e.control", "directory = scripts"), ("scripts", "e--1.sql", "")]
        {
            std::fs::create_dir(share.path().join(folder)).unwrap();
            std::fs::write(share.path().join(folder).join(file), text).unwrap();
        }
        let read = read_files(&share.path().join("extension/e.control"));
        assert!(matches!(read, Ok(Action::Add { files, .. }) if files.contains("e--1.sql")));
    }
}
