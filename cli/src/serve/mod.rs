//! `sextant serve`: a durable, authenticated server on one host, which takes the environment of the `postgres` container image.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`environment`] | the `POSTGRES_*` variables |
//! | [`settings`], [`postgres_flags`] | `-c name=value` and `postgresql.conf`; the other flags of PostgreSQL |
//! | [`sizes`] | divides the memory and the disk among the processes |
//! | [`folder`] | finds, locks and resets the data folder, and keeps its state |
//! | [`processes`] | the processes and their command lines |
//! | [`web`] | the router's port for SQL over HTTP and WebSocket |
//! | [`first_start`] | creates the superuser and the database, and runs the init scripts |
//! | [`backup`] | checks the archive, restores from it, and fills it at a stop |
//! | [`running`] | the start message, reloads and upkeep |
//! | [`growth`] | `--advertise` and `--router-only` |
//! | [`os_user`], [`init_process`] | giving up root, and the duties of PID 1 |
//!
//! Invariant: the public port and socket open only after `serve.json` durably says that the first start has succeeded. Until then,
//! every start begins from nothing.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};

use clap::Args;
use sextant_control::moment::{self, Moment};
use sextant_engine::types::PostgresVersion;
use sextant_node::logging::print_line;
use sextant_node::shutdown;
use sextant_redo::ClusterId;

use self::environment::Environment;
use self::folder::Folder;
pub(crate) use self::folder::{State, default_dir};
use self::processes::{Server, Stage};
use crate::dev::{DevError, SupervisorOptions, supervisor};
use crate::logs::Logs;

mod backup;
mod environment;
mod first_start;
pub(crate) mod folder;
mod growth;
pub(crate) mod init_process;
pub(crate) mod os_user;
pub(crate) mod postgres_flags;
pub(crate) mod processes;
mod running;
mod settings;
mod sizes;
pub(crate) mod web;

/// Programs such as Testcontainers wait for this line. As in the `postgres` image, a first start prints it twice.
const READY_LINE: &str = "database system is ready to accept connections";

/// Run a durable, authenticated server on this host. The first start needs POSTGRES_PASSWORD, and reads the other variables of the
/// `postgres` container image
#[derive(Debug, Args)]
pub(crate) struct Serve {
    /// Data folder; created if missing. Default: PGDATA, or the data path that is mounted in a container, or ./sextant-data
    #[arg(long, short = 'D', value_name = "DIR")]
    data: Option<PathBuf>,
    /// Address for SQL clients. Default: all of the host's addresses, with the port PGPORT or 5432
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// The port alone, as for PostgreSQL
    #[arg(long, short, value_name = "PORT", conflicts_with = "listen")]
    port: Option<u16>,
    /// Folder of the Unix-domain socket. Default: /var/run/postgresql if it can be written, or else /tmp
    #[arg(long, value_name = "DIR")]
    socket_dir: Option<PathBuf>,
    /// Where continuous backups go: a folder on another disk, or an s3://, gs:// or az:// URL with bucket and path, whose
    /// credentials come from the environment. Later starts remember it. Default: the folder `archive` in the data folder
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Fill an empty data folder from an archive, by default that of --archive. It has no effect on a folder with data
    #[arg(long, value_name = "URL", num_args = 0..=1, default_missing_value = "")]
    restore: Option<String>,
    /// Point in time to restore: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: the newest archived point
    #[arg(long, value_name = "TIME", value_parser = moment::parse, requires = "restore")]
    restore_at: Option<Moment>,
    /// ID of the cluster to restore, if several have used the archive. Default: the one that has written to it last
    #[arg(long, value_name = "CLUSTER", value_parser = crate::recovery::cluster_id, requires = "restore")]
    restore_cluster: Option<ClusterId>,
    /// Memory for the whole server, such as 4GB, from which all caches are sized; 256MB at least. Default: half of the host's or the
    /// container's
    #[arg(long, value_name = "SIZE", value_parser = sizes::parse)]
    memory: Option<u64>,
    /// A setting of PostgreSQL, such as max_connections=200; repeat for each. It overrides postgresql.conf in the data folder
    #[arg(long, short = 'c', value_name = "NAME=VALUE")]
    set: Vec<String>,
    /// Version of PostgreSQL for the volume: 15, 17 or 18. Applies at the first start only. Default: the environment variable
    /// SEXTANT_POSTGRES_VERSION, or else 18
    #[arg(long, value_name = "VERSION", value_parser = crate::volume::parse_version)]
    postgres_version: Option<PostgresVersion>,
    /// Folder of the scripts that the first start runs
    #[arg(long, value_name = "DIR", default_value = first_start::SCRIPTS_DIR)]
    init_scripts: PathBuf,
    /// First of the 60 internal ports, which use loopback until --advertise. Default 5540, or that of the folder's first start
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// If started as root: read the secrets, give the data folder to this user, and run as that user
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Open the internal ports at this address, so that other hosts can join. A running server restarts its processes behind the
    /// router. Later starts remember it
    #[arg(long, value_name = "IP")]
    advertise: Option<IpAddr>,
    /// Once the data has moved to other hosts: stop all processes of the running server except the router, which keeps the address
    #[arg(long, conflicts_with = "advertise")]
    router_only: bool,
}

/// Why the server did not start, or has stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ServeError {
    /// The input is wrong, so that trying again does not help.
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Supervisor(#[from] DevError),
}

impl ServeError {
    pub(crate) fn is_usage_error(&self) -> bool {
        match self {
            ServeError::Usage(_) => true,
            ServeError::Failed(_) => false,
            ServeError::Supervisor(error) => error.is_usage_error(),
        }
    }
}

/// Returns a conversion of the failure to do `what` with a file.
fn file_error(what: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> ServeError {
    let path = path.display().to_string();
    move |error| ServeError::Failed(format!("cannot {what} {path}: {error}"))
}

/// Runs `sextant serve`. Must be called on the main thread, because children exit when the thread that started them does.
pub(crate) async fn run(serve: Serve, logs: Logs) -> Result<(), ServeError> {
    let dir = serve.data.clone().unwrap_or_else(default_dir);
    if serve.router_only || serve.advertise.is_some() && crate::dev::is_running(&dir) {
        return growth::change_running_server(&dir, serve.advertise).await;
    }
    // The files of secrets may be readable only by root.
    let environment = Environment::read(&|name| std::env::var_os(name));
    folder::refuse_postgres(&dir)?;
    if let Some(user) = &serve.user {
        let socket_dir = serve.socket_dir.as_deref().unwrap_or(Path::new(settings::SOCKET_DIR));
        let archives = serve.archive.iter().chain(&serve.restore).map(Path::new);
        os_user::hand_over(user, &dir, archives, socket_dir)?;
    }
    let mut folder = Folder::open(&dir, &serve)?;
    shutdown::ignore_hangups();
    let mut signal = pin!(shutdown::wait_for_signal());
    if !folder.state.is_initialised
        && !initialise(&mut folder, (&serve, &logs), environment, signal.as_mut()).await?
    {
        print_line("the first start was interrupted; the next start begins it again");
        return Ok(());
    }
    // An init script may have changed the settings. If they are wrong, the first start has failed.
    let server = Server::new(&folder, &serve)?;
    folder.save()?;
    let layout = server.layout(&Stage::Serve)?;
    server.settings.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    let work = async |handle| running::attend(&server, handle).await;
    let options = SupervisorOptions::fixed(&logs, true);
    supervisor::run(layout, options, signal, work, backup::archive_newest_log(&server)).await?;
    print_line("database system is shut down");
    Ok(())
}

/// Fills the folder from nothing or from an archive, and marks it in memory. Returns false if a signal has interrupted that.
async fn initialise(
    folder: &mut Folder,
    (serve, logs): (&Serve, &Logs),
    environment: Result<Environment, String>,
    signal: Pin<&mut impl Future<Output = ()>>,
) -> Result<bool, ServeError> {
    let environment = environment.map_err(ServeError::Usage)?;
    let source = serve.restore.clone().map(|from| if from.is_empty() { folder.archive() } else { from });
    if source.is_none() {
        backup::refuse_used_archive(&folder.archive()).await?;
        environment.check_password().map_err(ServeError::Usage)?;
    }
    folder.reset(&environment)?;
    let (server, options) = (Server::new(folder, serve)?, SupervisorOptions::fixed(logs, false));
    if let Some(source) = &source {
        let source = backup::Source::find(source, serve).await?;
        let work = async |_| source.restore(&server).await;
        let restored =
            supervisor::run(server.layout(&Stage::Restore)?, options, signal, work, async {}).await?;
        folder.state.is_initialised = restored.transpose()?.is_some();
    } else {
        let private = first_start::private_dir(&server)?;
        let stage = Stage::FirstStart { socket_dir: private.path().to_owned() };
        let work = async |handle| {
            first_start::run(&server, handle, &environment, private.path(), &serve.init_scripts).await
        };
        let done = supervisor::run(server.layout(&stage)?, options, signal, work, async {}).await?;
        folder.state.is_initialised = done.transpose()?.is_some();
    }
    Ok(folder.state.is_initialised)
}
