//! Copies the roles and the schema of all databases with PostgreSQL's `pg_dumpall` and `psql`. The copy shares no page with its parent,
//! so none of the parent's rows can be read from it, not even at a past time.

use std::process::Stdio;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::ManageError;

/// The statement that creates the one role which an empty volume has already.
const BOOTSTRAP_ROLE: &str = "\nCREATE ROLE postgres;\n";

/// Returns the script that creates the roles and the schema of the volume at `url`.
pub(super) async fn dump(url: &str) -> Result<String, ManageError> {
    let options =
        ["--schema-only", "--no-subscriptions", "--no-password", "--encoding=UTF8", "--dbname", url];
    Ok(run("pg_dumpall", &options, String::new()).await?.replacen(BOOTSTRAP_ROLE, "\n", 1))
}

pub(super) async fn load(url: &str, script: String) -> Result<(), ManageError> {
    let options = ["--no-psqlrc", "--quiet", "--no-password", "--set=ON_ERROR_STOP=1", "--dbname", url];
    run("psql", &options, script).await.map(drop)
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
