//! Creates the superuser and the database of a new server, and runs its init scripts, over a private socket.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use postgres_protocol::escape::{escape_identifier, escape_literal};
use sextant_node::logging::print_line;
use tempfile::TempDir;
use tokio::process::Command;
use tokio_postgres::{Client, NoTls};

use super::environment::Environment;
use super::processes::{SOCKET_PATH_BYTES_MAX, Server};
use super::{READY_LINE, ServeError, file_error};
use crate::check::describe;
use crate::dev::supervisor::Handle;
use crate::roles::password::verifier_of;

pub(super) const SCRIPTS_DIR: &str = "/docker-entrypoint-initdb.d";
/// The name of a role and of a database that exist only while others are replaced.
const SCRATCH: &str = "sextant_first_start";
/// The locales in which text sorts as in a new volume.
const BYTE_ORDER_LOCALES: [&str; 4] = ["c", "posix", "c.utf8", "c.utf-8"];

/// Creates the folder of the private socket. Its name is new, so that a script which has outlived a killed server cannot connect.
pub(super) fn private_dir(server: &Server) -> Result<TempDir, ServeError> {
    let create = |parent: &Path| {
        let made = tempfile::Builder::new()
            .prefix(".init")
            .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700))
            .tempdir_in(parent)?;
        match server.socket_in(made.path()).as_os_str().len() <= SOCKET_PATH_BYTES_MAX {
            true => Ok(made),
            false => Err(std::io::Error::other("the path is too long for a socket")),
        }
    };
    create(&server.socket_dir)
        .or_else(|_| create(Path::new("/tmp")))
        .map_err(file_error("create a folder in", Path::new("/tmp")))
}

pub(super) async fn run(
    server: &Server,
    mut handle: Handle,
    environment: &Environment,
    socket_dir: &Path,
    scripts_dir: &Path,
) -> Result<(), ServeError> {
    let scripts = list_scripts(scripts_dir)?;
    handle.ready().await;
    let socket = Socket { dir: socket_dir, port: server.listen.port() };
    socket.set_locale(environment).await?;
    socket.create_superuser_and_database(environment).await?;
    print_line(&format!("first start: {READY_LINE}"));
    if !scripts.is_empty() {
        socket.run_scripts(server, environment, &scripts).await?;
    }
    print_line("the first start is done; restarting for clients");
    Ok(())
}

/// Returns the files in the order of their names.
fn list_scripts(dir: &Path) -> Result<Vec<PathBuf>, ServeError> {
    let listed =
        std::path::absolute(dir).and_then(|dir| dir.read_dir()?.map(|entry| Ok(entry?.path())).collect());
    let mut scripts: Vec<PathBuf> = match listed {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound && dir == Path::new(SCRIPTS_DIR) => {
            Vec::new()
        }
        listed => listed.map_err(|error| {
            ServeError::Usage(format!("cannot read the init scripts in {}: {error}", dir.display()))
        })?,
    };
    // Kubernetes keeps the versions of a mounted ConfigMap in hidden folders.
    scripts.retain(|path| path.file_name().is_some_and(|name| !name.as_encoded_bytes().starts_with(b".")));
    scripts.sort();
    Ok(scripts)
}

/// The private socket.
struct Socket<'a> {
    dir: &'a Path,
    port: u16,
}

impl Socket<'_> {
    /// Runs the statements in a session of their own, and closes it.
    async fn execute(&self, user: &str, database: &str, statements: &[String]) -> Result<(), String> {
        let mut config = tokio_postgres::Config::new();
        // The server's settings are meant for clients, and might make these statements fail.
        config.options("-c statement_timeout=0 -c default_transaction_read_only=off");
        let connected =
            config.host_path(self.dir).port(self.port).user(user).dbname(database).connect(NoTls).await;
        let (client, connection) = connected.map_err(|error| describe(&error))?;
        let run = async move |client: Client| {
            for statement in statements {
                client.batch_execute(statement).await.map_err(|error| describe(&error))?;
            }
            Ok(())
        };
        tokio::join!(run(client), connection).0
    }

    /// Creates the three initial databases again with the locale, from which later databases take it.
    async fn set_locale(&self, environment: &Environment) -> Result<(), ServeError> {
        let Environment { collation, ctype, icu_locale, .. } = environment;
        let differs = |locale: &String| !BYTE_ORDER_LOCALES.contains(&locale.to_lowercase().as_str());
        if icu_locale.is_none() && !collation.iter().chain(ctype).any(differs) {
            return Ok(());
        }
        let options =
            [("LC_COLLATE", collation), ("LC_CTYPE", ctype), ("LOCALE_PROVIDER icu ICU_LOCALE", icu_locale)];
        let options = options
            .iter()
            .filter_map(|(name, value)| Some(format!(" {name} {}", escape_literal(value.as_ref()?))));
        let create = format!("CREATE DATABASE {SCRATCH} TEMPLATE template0{}", String::from_iter(options));
        self.execute("postgres", "postgres", &[create]).await.map_err(|why| {
            ServeError::Usage(format!(
                "cannot use the locale: {why}. Choose another with LANG or POSTGRES_INITDB_ARGS"
            ))
        })?;
        let mut replace = Vec::new();
        for (name, options) in [("template0", "ALLOW_CONNECTIONS false"), ("template1", "")] {
            replace.push(format!("ALTER DATABASE {name} IS_TEMPLATE false"));
            replace.push(format!("DROP DATABASE {name}"));
            replace.push(format!("CREATE DATABASE {name} TEMPLATE {SCRATCH} IS_TEMPLATE true {options}"));
        }
        let rename =
            ["DROP DATABASE postgres".to_owned(), format!("ALTER DATABASE {SCRATCH} RENAME TO postgres")];
        let replaced = async {
            self.execute("postgres", "postgres", &replace).await?;
            self.execute("postgres", "template1", &rename).await
        };
        replaced.await.map_err(|why| ServeError::Failed(format!("cannot set the locale: {why}")))
    }

    async fn create_superuser_and_database(&self, environment: &Environment) -> Result<(), ServeError> {
        let Environment { user, password, database, .. } = environment;
        let created = async {
            let mut statements = Vec::new();
            // A session cannot rename its own role.
            if user != "postgres" {
                self.execute("postgres", "postgres", &[format!("CREATE ROLE {SCRATCH} SUPERUSER LOGIN")])
                    .await?;
                self.execute(
                    SCRATCH,
                    "postgres",
                    &[format!("ALTER ROLE postgres RENAME TO {}", escape_identifier(user))],
                )
                .await?;
                statements.push(format!("DROP ROLE {SCRATCH}"));
            }
            if let Some(password) = password {
                let verifier = verifier_of(password)?.to_string();
                statements.push(format!(
                    "ALTER ROLE {} PASSWORD {}",
                    escape_identifier(user),
                    escape_literal(&verifier)
                ));
            }
            match database.as_str() {
                "postgres" | "template1" => {}
                other => statements.push(format!("CREATE DATABASE {}", escape_identifier(other))),
            }
            self.execute(user, "postgres", &statements).await
        };
        created
            .await
            .map_err(|why| ServeError::Failed(format!("cannot create the superuser and the database: {why}")))
    }

    async fn run_scripts(
        &self,
        server: &Server,
        environment: &Environment,
        scripts: &[PathBuf],
    ) -> Result<(), ServeError> {
        let progress = self.dir.join("script");
        let mut command = Command::new("bash");
        command.args(["-c", include_str!("init_scripts.sh"), "init-scripts"]).arg(&progress).args(scripts);
        for name in ["USER", "PASSWORD", "DB", "INITDB_ARGS"] {
            command.env_remove(format!("POSTGRES_{name}_FILE"));
        }
        for name in ["PGHOSTADDR", "PGSERVICE"] {
            command.env_remove(name);
        }
        command.env("POSTGRES_USER", &environment.user).env("POSTGRES_DB", &environment.database);
        command.env("POSTGRES_PASSWORD", environment.password.as_deref().unwrap_or_default());
        command.env("PGHOST", self.dir).env("PGPORT", self.port.to_string());
        command.env("PGUSER", &environment.user).env("PGDATA", &server.dir);
        let cannot_run = |error| ServeError::Failed(format!("cannot run bash for the init scripts: {error}"));
        let mut child = command.stdin(Stdio::null()).process_group(0).spawn().map_err(cannot_run)?;
        let mut group = KillGroupOnDrop(child.id());
        let status = child.wait().await.map_err(cannot_run)?;
        group.0 = None;
        let script = std::fs::read(&progress).unwrap_or_else(|_| b"init_scripts.sh".to_vec());
        if status.success() && script.is_empty() {
            return Ok(());
        }
        let how = match status.success() {
            true => "has called exit, which ends all scripts because it is not executable".to_owned(),
            false => format!("has failed ({status})"),
        };
        Err(ServeError::Failed(format!(
            "the init script {} {how}. No client has connected. Correct it and start again; the first start then begins from nothing",
            String::from_utf8_lossy(&script)
        )))
    }
}

/// Ends the scripts if the server is stopped while they run.
struct KillGroupOnDrop(Option<u32>);

impl Drop for KillGroupOnDrop {
    fn drop(&mut self) {
        if let Some(group) = self.0.and_then(|pid| libc::pid_t::try_from(pid).ok()) {
            // SAFETY: kill touches no memory. The group's leader has not been reaped, so its ID cannot have been reused.
            unsafe { libc::kill(-group, libc::SIGKILL) };
        }
    }
}
