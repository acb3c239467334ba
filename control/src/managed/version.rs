//! Copies the roles and the schema of all databases with PostgreSQL's `pg_dumpall` and `psql`. The copy shares no page with its parent,
//! so none of the parent's rows can be read from it, not even at a past time.

use std::process::Stdio;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::ManageError;

/// The statement that creates the one role which an empty volume has already.
const BOOTSTRAP_ROLE: &str = "\nCREATE ROLE postgres;\n";

/// The version of PostgreSQL that the volumes of engines without `sextant_postgres_version` have.
pub(super) const FIRST_VERSION: u32 = 15;
const ASK_FOR_VERSIONS: &str = "SELECT pg_catalog.to_regproc('pg_catalog.sextant_postgres_version') IS NOT NULL AS has_versions \\gset\n";

/// Returns the major version of PostgreSQL that the volume at `url` has.
pub(super) async fn postgres_version(url: &str) -> Result<u32, ManageError> {
    let script = format!(
        "{ASK_FOR_VERSIONS}\\if :has_versions\nSELECT pg_catalog.sextant_postgres_version();\n\\endif\n"
    );
    Ok(psql(url, script).await?.trim().parse().unwrap_or(FIRST_VERSION))
}

/// Returns the script that gives an empty volume its version.
pub(super) fn version_script(version: u32) -> String {
    let statement = format!("SELECT pg_catalog.sextant_set_postgres_version({version});\n");
    if version == FIRST_VERSION {
        format!("{ASK_FOR_VERSIONS}\\if :has_versions\n{statement}\\endif\n")
    } else {
        statement
    }
}

/// Returns the script that gives an empty volume the version, the roles and the schema of the volume at `url`.
pub(super) async fn dump(url: &str, version: u32) -> Result<String, ManageError> {
    let banner = run("pg_dumpall", &["--version"], String::new()).await?;
    let own = banner.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse::<u32>().ok());
    if let Some(own) = own.filter(|own| *own < version) {
        return Err(ManageError::Schema(format!(
            "pg_dumpall has version {own}, and cannot read a volume of PostgreSQL {version}. Install the client programs of version \
             {version} or later, and put them first in PATH"
        )));
    }
    let options =
        ["--schema-only", "--no-subscriptions", "--no-password", "--encoding=UTF8", "--dbname", url];
    let schema = run("pg_dumpall", &options, String::new()).await?.replacen(BOOTSTRAP_ROLE, "\n", 1);
    Ok(version_script(version) + &schema)
}

pub(super) async fn load(url: &str, script: String) -> Result<(), ManageError> {
    psql(url, script).await.map(drop)
}

async fn psql(url: &str, script: String) -> Result<String, ManageError> {
    let options = [
        "--no-psqlrc",
        "--quiet",
        "--tuples-only",
        "--no-password",
        "--set=ON_ERROR_STOP=1",
        "--dbname",
        url,
    ];
    run("psql", &options, script).await
}

async fn run(program: &str, options: &[&str], input: String) -> Result<String, ManageError> {
    let failed = |error: std::io::Error| {
        ManageError::Schema(format!(
            "cannot run {program}: {error}. It is part of PostgreSQL's client programs"
        ))
    };
    let mut command = Command::new(program);
    command
        .args(options)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    let mut child = command.spawn().map_err(failed)?;
    let stdin = child.stdin.take();
    let write = async {
        if let Some(mut stdin) = stdin {
            // A program that stops reading has failed, and says why.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
    };
    let output = tokio::join!(child.wait_with_output(), write).0.map_err(failed)?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(ManageError::Schema(format!(
            "{program} failed: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ))),
    }
}
