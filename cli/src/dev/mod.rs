//! `sextant dev`: runs a whole cluster on this machine, as real processes under one supervisor.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`layout`] | the processes, their ports and folders |
//! | [`replicas`] | the `--replicas` option |
//! | [`key`] | the keys of an encrypted cluster |
//! | [`child`] | starts, watches and signals one process |
//! | [`scrape`] | a configuration for Prometheus |
//! | [`supervisor`] | the supervisor's event loop |
//! | [`detach`] | `--detach` and `dev stop` |
//!
//! Invariants: each data folder has one supervisor, and no process outlives it. A clean shutdown stops engines, then storage, then
//! metadata.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
pub(crate) use detach::is_running;
use layout::{DEFAULT_BASE_PORT, Layout, NODES_PER_AZ, NODES_PER_AZ_MAX};
use replicas::Replicas;
use sextant_control::archive_key;
use sextant_control::autoscale::{AutoscalePolicy, PolicyFileError};
use sextant_engine::types::PostgresVersion;
use sextant_node::identity::{DataDir, IdentityError};
use sextant_node::logging::Format;
use sextant_node::net::BindError;
use sextant_node::pem::TlsError;
use sextant_node::shutdown;
use sextant_redo::SegmentLayout;

use crate::certs::{self, CertsError};
use crate::cluster_file::{ClusterFile, ClusterFileError, DEFAULT_DATA, Role};
use crate::logs::Logs;

mod child;
mod detach;
mod exit_watch;
mod key;
pub(crate) mod layout;
mod replicas;
mod scrape;
pub(crate) mod supervisor;

/// Run a whole cluster on this machine: 3 metadata processes, 6 storage nodes in 3 zones, 1 writer
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Dev {
    #[command(flatten)]
    start: Start,
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Debug, Args)]
struct Start {
    /// Folder for all data, logs and cluster.json; created if missing and reused by later starts.
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA)]
    data: PathBuf,
    /// SQL port; the other processes use fixed ports among the next 60. Default 5440, near PostgreSQL's 5432, or the port of the
    /// folder's first start. It cannot change later, because cluster members store each other's addresses.
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// Storage nodes in each of the three zones, 2 or 3. Default 2, enough for the six copies; a third allows a lost copy to be
    /// replaced. Never fewer than the folder already has
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(i64::from(NODES_PER_AZ)..=i64::from(NODES_PER_AZ_MAX)))]
    nodes_per_az: Option<u16>,
    /// Number of read replicas, 0 to 15, on the ports after the SQL port. One takes over if the writer dies. MIN..MAX, such as
    /// 1..4, enables autoscaling. Default 0, or this folder's `sextant instance autoscale` setting
    #[arg(long, value_name = "N|MIN..MAX")]
    replicas: Option<Replicas>,
    /// Target average CPU use per replica, in percent, with --replicas MIN..MAX. Default 60
    #[arg(long, value_name = "PERCENT", requires = "replicas", value_parser = clap::value_parser!(u8).range(1..=100))]
    replica_load: Option<u8>,
    /// Seconds without clients after which engines pause: they release memory and resume for the next client. Default: never
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..))]
    pause_after_s: Option<u64>,
    /// Page cache of each engine in bytes, 4 MiB at least. Default: the engines share an eighth of the host's memory
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u64).range(4 << 20..))]
    cache_bytes: Option<u64>,
    /// Cache on the local disk for each engine in bytes, 16 MiB at least. Default: none
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u64).range(16 << 20..))]
    local_cache_bytes: Option<u64>,
    /// Memory of each storage node in bytes, a third of which caches pages. Default: a share of the host's
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u64).range(6 << 20..))]
    storage_memory_bytes: Option<u64>,
    /// Hot log that each storage node keeps, in bytes, 128 MiB at least. Default: 1 GiB
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u64).range(128 << 20..))]
    log_budget_bytes: Option<u64>,
    /// Size of each hot log file in bytes. Tests use small files, because a new node fills one with zeros
    #[arg(long, hide = true, value_name = "BYTES")]
    log_file_bytes: Option<u64>,
    /// How long the router lets a client wait for an engine. Tests wait longer, because their host is busy
    #[arg(long, hide = true, value_name = "MS")]
    hold_ms: Option<u64>,
    /// Pages of 8 KiB per protection group; use a small value to watch a volume grow. Applies at the first start only. Default: 10
    /// GiB
    #[arg(long, value_name = "PAGES", value_parser = clap::value_parser!(u64).range(64..))]
    pages_per_pg: Option<u64>,
    /// Version of PostgreSQL for the volume: 15, 17 or 18. Applies at the first start only. Default: the environment variable
    /// SEXTANT_POSTGRES_VERSION, or else 18
    #[arg(long, value_name = "VERSION", value_parser = crate::volume::parse_version)]
    postgres_version: Option<PostgresVersion>,
    /// Segment layout of the volume: full (the default), six segments with log and pages; or full-tail, three full and three
    /// log-only segments. Fixed at the first start.
    #[arg(long, value_name = "KIND")]
    segments: Option<SegmentLayout>,
    /// Encrypt everything that storage nodes write, including the archive. For testing only: the keys are stored in the same
    /// folder. Fixed at the first start
    #[arg(long)]
    encrypt: bool,
    /// Use mutual TLS between the cluster's processes, and offer TLS to SQL clients, with certificates generated in the data folder.
    #[arg(long)]
    tls: bool,
    /// Pool the router's clients: they share this many connections for each volume, user and database. Default: no pooling
    #[arg(long, value_name = "CONNECTIONS", value_parser = clap::value_parser!(u16).range(1..=500))]
    pool_size: Option<u16>,
    /// Keep the archive in an object store: an s3://, gs:// or az:// URL with bucket and path, whose credentials come from the
    /// environment. Default: the folder `archive` in the data folder. Fixed at the first start
    #[arg(long, value_name = "URL", value_parser = object_store_url, conflicts_with_all = ["no_archive", "encrypt"])]
    archive: Option<String>,
    /// Disable archiving, for benchmarks against systems that do not archive
    #[arg(long)]
    no_archive: bool,
    /// Start as a second region of the `sextant dev` cluster in DIR: the volume is a read-only copy that follows that cluster's
    /// volume. See `sextant region`
    #[arg(long, value_name = "DIR")]
    follow: Option<PathBuf>,
    /// Origins of web pages that may send SQL over HTTP, such as `http://localhost:3000`, separated by commas.
    #[arg(long, value_name = "ORIGIN", value_delimiter = ',', value_parser = crate::roles::router::web_origin)]
    web_origins: Vec<String>,
    /// Do not restart processes that exit; for tests and post-mortems.
    #[arg(long)]
    no_restart: bool,
    /// Return once SQL connections are accepted, and leave the cluster running until `sextant dev stop`.
    #[arg(long)]
    detach: bool,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Stop a cluster: the engine first, then storage, then metadata
    Stop {
        /// Data folder of the cluster.
        #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA)]
        data: PathBuf,
    },
}

/// Options of the supervisor.
#[derive(Debug)]
pub(crate) struct SupervisorOptions {
    /// Whether to restart processes that exit. If a server does not, it fails with its first process.
    restart: bool,
    /// Whether replicas are autoscaled.
    by_load: bool,
    /// Folder of the cluster that a new volume follows.
    follow: Option<PathBuf>,
    /// Origins of web pages that may send SQL over HTTP.
    web_origins: Vec<String>,
    /// Log filter for every process.
    log: Option<String>,
    /// Log format for every process.
    log_format: Option<Format>,
}

impl SupervisorOptions {
    /// Returns the options for a fixed set of processes.
    pub(crate) fn fixed(logs: &Logs, restart: bool) -> SupervisorOptions {
        SupervisorOptions {
            restart,
            by_load: false,
            follow: None,
            web_origins: Vec::new(),
            log: logs.log.clone(),
            log_format: logs.log_format,
        }
    }

    /// Returns the logging flags to pass to a child process.
    fn log_arguments(&self) -> impl Iterator<Item = &str> {
        let format = self.log_format.map(Format::name);
        let format = format.into_iter().flat_map(|format| ["--log-format", format]);
        self.log.iter().flat_map(|filter| ["--log", filter.as_str()]).chain(format)
    }
}

/// A failure to start or stop a development cluster. The supervisor does not modify the processes' data.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum DevError {
    #[error("base port {base_port} does not leave room for the cluster's ports; use 1 to {}", u16::MAX - layout::PORTS)]
    BasePort { base_port: u16 },
    #[error(
        "the cluster in {dir} was created with base port {kept}, and its members know each other by those ports; start it \
         without --base-port, or use another folder for base port {wanted}"
    )]
    OtherBasePort { dir: PathBuf, kept: u16, wanted: u16 },
    #[error(
        "the cluster in {dir} archives to {kept}, on which its backups and branches depend; start it without --archive and \
         --no-archive, or use another folder"
    )]
    OtherArchive { dir: PathBuf, kept: String },
    #[error(
        "the volume in {dir} was created with segments \"{kept}\", which cannot be changed; start it without --segments, or give \
         \"{wanted}\" another folder"
    )]
    OtherSegments { dir: PathBuf, kept: SegmentLayout, wanted: SegmentLayout },
    #[error(
        "the cluster in {dir} was created without encryption, which cannot be changed; start it without --encrypt, or give an encrypted \
         one another folder"
    )]
    Plain { dir: PathBuf },
    #[error(
        "the cluster in {dir} cannot follow itself: --follow must name the folder of a different cluster than --data"
    )]
    FollowsItself { dir: PathBuf },
    #[error(
        "--pause-after-s requires a fixed number of replicas: autoscaling would treat paused replicas as lost"
    )]
    RestsByLoad,
    #[error("--replica-load applies only to autoscaling: give --replicas MIN..MAX, such as 1..4")]
    LoadOfFixed,
    #[error(transparent)]
    ClusterFile(#[from] ClusterFileError),
    #[error(transparent)]
    Autoscale(#[from] PolicyFileError),
    #[error("cannot set up the cluster's certificate: {0}")]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Folder(#[from] IdentityError),
    #[error(transparent)]
    Port(#[from] BindError),
    #[error(transparent)]
    Certificates(#[from] CertsError),
    #[error("cannot start {name}: {source}")]
    Spawn { name: String, source: std::io::Error },
    #[error("cannot {what} {path}: {source}")]
    Io { what: &'static str, path: PathBuf, source: std::io::Error },
    #[error("{name} {how}, so the server has stopped. The lines above give the cause")]
    ChildFailed { name: String, how: String, is_misconfigured: bool },
    #[error("the cluster did not start: {reason}")]
    NotStarted { reason: String },
    #[error("the cluster in {dir} runs but does not answer SQL after {seconds} s; it was left running. See {dir}/logs, or stop it with `sextant dev stop --data {dir}`", dir = .dir.display())]
    NotReady { dir: PathBuf, seconds: u64 },
    #[error(
        "the supervisor {pid} did not stop within {seconds} s; its child processes were asked to stop. See the logs"
    )]
    NotStopped { pid: u32, seconds: u64 },
}

impl DevError {
    /// Whether this is a usage error, which retrying cannot fix.
    pub(crate) fn is_usage_error(&self) -> bool {
        matches!(
            self,
            DevError::BasePort { .. }
                | DevError::OtherBasePort { .. }
                | DevError::OtherArchive { .. }
                | DevError::OtherSegments { .. }
                | DevError::Plain { .. }
                | DevError::FollowsItself { .. }
                | DevError::LoadOfFixed
                | DevError::ChildFailed { is_misconfigured: true, .. }
        )
    }
}

/// Runs `sextant dev`. Must be called on the main thread, because children exit when the thread that started them does.
pub(crate) async fn run(dev: Dev, logs: Logs) -> Result<(), DevError> {
    match dev.verb {
        Some(Verb::Stop { data }) => detach::stop(&data).await,
        None => start(dev.start, logs).await,
    }
}

async fn start(start: Start, logs: Logs) -> Result<(), DevError> {
    let lock = DataDir::open(&start.data, "dev")?;
    let dir = absolute(&start.data)?;
    let kept = ClusterFile::read(&dir)?;
    let is_new = kept.is_none();
    let by_load =
        replicas::autoscale_policy(start.replicas, start.replica_load, || AutoscalePolicy::read(&dir))?;
    if by_load.is_some() && start.pause_after_s.is_some() {
        return Err(DevError::RestsByLoad);
    }
    let mut layout = layout(&dir, kept, &start, by_load.as_ref())?;
    layout.postgres_version = start.postgres_version;
    (layout.pause_after_s, layout.cache_bytes) = (start.pause_after_s, start.cache_bytes);
    layout.local_cache_bytes = start.local_cache_bytes;
    layout.storage_memory_bytes = start.storage_memory_bytes;
    layout.log_budget_bytes = start.log_budget_bytes;
    layout.log_file_bytes = start.log_file_bytes;
    layout.hold_ms = start.hold_ms;
    (layout.pages_per_pg, layout.pool_size) = (start.pages_per_pg, start.pool_size);
    // Never regenerate a lost key: a new one could not decrypt the existing data.
    if let Some(path) = layout.encryption_key.as_ref().filter(|_| is_new) {
        key::make(path)?;
    }
    if start.tls {
        layout.tls_dir = Some(certs::ensure_local_certificate(&dir.join("certs"))?);
    }
    let follow = match &start.follow {
        Some(other) if absolute(other)? == dir => return Err(DevError::FollowsItself { dir }),
        Some(other) => Some(absolute(other)?),
        None => None,
    };
    if let Some((archive, key)) = layout.archive.as_ref().zip(layout.archive_key.as_ref())
        // Never generate a key for an existing archive: a new key could not decrypt it.
        && !archive.exists()
    {
        key::make_for_archive(key, follow.as_deref())?;
    }
    // Write or remove the autoscaling policy file, which the supervisor polls from now on.
    match &by_load {
        Some(wish) => wish.write(&dir)?,
        None => _ = AutoscalePolicy::remove(&dir)?,
    }
    let wishes = SupervisorOptions {
        restart: !start.no_restart,
        by_load: by_load.is_some(),
        follow,
        web_origins: start.web_origins.clone(),
        log: logs.log,
        log_format: logs.log_format,
    };
    if start.detach {
        // Release the folder's lock, because the detached supervisor takes it itself.
        drop(lock);
        return detach::start(&dir, &layout).await;
    }
    for made in [Some(&dir.join("logs")), layout.archive.as_ref()].into_iter().flatten() {
        let io = |source| DevError::Io { what: "create", path: made.clone(), source };
        sextant_node::identity::create_private_dir(made).map_err(io)?;
    }
    scrape::write(&dir, &layout, wishes.by_load)?;
    let (stop, work) =
        (std::pin::pin!(shutdown::wait_for_signal()), async |_| std::future::pending::<()>().await);
    supervisor::run(layout, wishes, stop, work, async {}).await?;
    drop(lock);
    supervisor::print_line("stopped");
    Ok(())
}

/// Builds the requested layout, checking it against the folder's existing `cluster.json` (`kept`).
fn layout(
    dir: &Path,
    kept: Option<ClusterFile>,
    start: &Start,
    by_load: Option<&AutoscalePolicy>,
) -> Result<Layout, DevError> {
    let kept = kept.as_ref();
    let segments = agreed(kept.map(|file| file.segments), start.segments)
        .map_err(|(kept, wanted)| DevError::OtherSegments { dir: dir.to_owned(), kept, wanted })?;
    let base_port = agreed(kept.map(|file| file.base_port), start.base_port)
        .map_err(|(kept, wanted)| DevError::OtherBasePort { dir: dir.to_owned(), kept, wanted })?;
    let is_encrypted = kept.map_or(start.encrypt, |file| file.encrypted);
    if start.encrypt && !is_encrypted {
        return Err(DevError::Plain { dir: dir.to_owned() });
    }
    // Existing storage nodes hold data, so their number never shrinks.
    let nodes_per_az = kept.map_or(0, in_first_zone).max(start.nodes_per_az.unwrap_or(NODES_PER_AZ));
    let replicas = match (by_load, start.replicas) {
        (Some(wish), _) => wish.min,
        (None, Some(Replicas::Always(count))) => count,
        (None, _) => 0,
    };
    let mut layout = Layout::new(dir, base_port.unwrap_or(DEFAULT_BASE_PORT), nodes_per_az, replicas)?;
    if by_load.is_some() || start.pool_size.is_some() {
        layout.add_router();
    }
    let encryption_key = is_encrypted.then(|| key::path(dir));
    let archive_url = kept.map_or(&start.archive, |file| &file.archive_url).clone();
    if start.archive.is_some() && start.archive != archive_url || start.no_archive && archive_url.is_some() {
        let kept = archive_url.unwrap_or_else(|| dir.join("archive").display().to_string());
        return Err(DevError::OtherArchive { dir: dir.to_owned(), kept });
    }
    let archive = (!start.no_archive && archive_url.is_none()).then(|| dir.join("archive"));
    let archive_key = archive.as_ref().filter(|_| is_encrypted).map(|_| dir.join(archive_key::FILE));
    Ok(Layout {
        segments: segments.unwrap_or_default(),
        encryption_key,
        archive,
        archive_url,
        archive_key,
        ..layout
    })
}

/// Accepts the URL of an object store that this build can use.
fn object_store_url(text: &str) -> Result<String, String> {
    if !text.contains("://") || text.starts_with("file://") {
        return Err("expected the URL of an object store, such as s3://bucket/sextant".to_owned());
    }
    sextant_history::archive::open(text).map(|_| text.to_owned()).map_err(|error| error.to_string())
}

/// Returns the stored value, or else the requested one. If they conflict, returns both as the error.
fn agreed<T: Copy + PartialEq>(kept: Option<T>, wanted: Option<T>) -> Result<Option<T>, (T, T)> {
    match (kept, wanted) {
        (Some(kept), Some(wanted)) if kept != wanted => Err((kept, wanted)),
        (kept, wanted) => Ok(kept.or(wanted)),
    }
}

fn in_first_zone(file: &ClusterFile) -> u16 {
    file.children.iter().filter(|child| child.role == Role::Segment && child.az == Some(0)).count() as u16
}

fn absolute(dir: &Path) -> Result<PathBuf, DevError> {
    dir.canonicalize().map_err(|source| DevError::Io { what: "use", path: dir.to_owned(), source })
}
