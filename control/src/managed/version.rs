//! Gives an empty volume its version of PostgreSQL, with `psql`.

use std::process::Stdio;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::ManageError;

/// The version of PostgreSQL that the volumes of engines without `sextant_postgres_version` have.
const FIRST_VERSION: u32 = 15;
const ASK_FOR_VERSIONS: &str = "SELECT pg_catalog.to_regproc('pg_catalog.sextant_postgres_version') IS NOT NULL AS has_versions \\gset\n";

pub(super) async fn set(url: &str, version: u32) -> Result<(), ManageError> {
    let mut script = format!("SELECT pg_catalog.sextant_set_postgres_version({version});\n");
    if version == FIRST_VERSION {
        script = format!("{ASK_FOR_VERSIONS}\\if :has_versions\n{script}\\endif\n");
    }
    let failed = |error: std::io::Error| {
        ManageError::Schema(format!("cannot run psql: {error}. It is part of PostgreSQL's client programs"))
    };
    let mut command = Command::new("psql");
    command.args(["--no-psqlrc", "--quiet", "--no-password", "--set=ON_ERROR_STOP=1", "--dbname", url]);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        // A program that stops reading has failed, and says why.
        let _ = stdin.write_all(script.as_bytes()).await;
    }
    let output = child.wait_with_output().await.map_err(failed)?;
    match output.status.success() {
        true => Ok(()),
        false => Err(ManageError::Schema(format!(
            "psql failed: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ))),
    }
}
