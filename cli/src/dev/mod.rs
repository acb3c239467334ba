//! `sextant dev`: a whole cluster on this machine, as real processes under one supervisor.
//!
//! | module | idea |
//! | --- | --- |
//! | [`layout`] | which processes there are, their ports and folders |
//! | [`replicas`] | how many replicas were asked for |
//! | [`cluster_file`] | `cluster.json`, the one place where others look these up |
//! | [`key`] | the keys of an encrypted cluster |
//! | [`child`] | one process: start, watch, signal |
//! | [`scrape`] | a configuration for Prometheus |
//! | [`supervisor`] | the loop over all of them |
//! | [`detach`] | `--detach` and `dev stop` |
//!
//! What must hold: one supervisor per data folder; no process outlives it; the engine stops before storage and storage
//! before metadata, so that a clean stop is one.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use sextant_node::identity::{DataDir, IdentityError};
use sextant_node::logging::Format;
use sextant_node::net::BindError;
use sextant_node::pem::TlsError;
use sextant_redo::Segments;

mod child;
pub(crate) mod cluster_file;
mod detach;
mod key;
pub(crate) mod layout;
mod replicas;
mod scrape;
mod supervisor;

use crate::archive_key;
use crate::certs::{self, CertsError};
use crate::instance::autoscale::wish::{Wish, WishError};
use crate::logs::Logs;
use cluster_file::ClusterFile;
pub(crate) use detach::is_running;
use layout::{DEFAULT_BASE_PORT, Layout, NODES_PER_AZ, NODES_PER_AZ_MAX, Role};
use replicas::Replicas;

/// Data folder when none is given.
pub(crate) const DEFAULT_DATA: &str = "./sextant-data";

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
    /// Folder of all data, logs and cluster.json; made when missing. A later start finds the data again.
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA)]
    data: PathBuf,
    /// Port of SQL; the other processes use fixed ports in the 60 above it. Default 5440, beside PostgreSQL's own 5432,
    /// or what the folder was first started with: the members of the cluster know each other by these addresses.
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// Storage nodes in each of the three zones, 2 or 3. Default 2, which hold the six copies, or what the folder has
    /// already; with a third one a copy that is lost can be replaced. Never fewer than the folder has
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(i64::from(NODES_PER_AZ)..=i64::from(NODES_PER_AZ_MAX)))]
    nodes_per_az: Option<u16>,
    /// Read replicas beside the writer, 0 to 15, at the ports behind the one of SQL. One of them takes over when the writer dies. With
    /// MIN..MAX, as in 1..4, they come and go by load. Default 0, or what `sextant instance autoscale` was told for this folder
    #[arg(long, value_name = "N|MIN..MAX")]
    replicas: Option<Replicas>,
    /// How much of its processors each replica is to use on average, in percent, with --replicas MIN..MAX. Default 60
    #[arg(long, value_name = "PERCENT", requires = "replicas", value_parser = clap::value_parser!(u8).range(1..=100))]
    replica_load: Option<u8>,
    /// Seconds without a client after which engines rest: they give memory back, and go on for the next client. Default: never
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..))]
    pause_after_s: Option<u64>,
    /// Page cache of each engine in bytes, 4 MiB at least. Default: 268435456 (256 MiB)
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u64).range(4 << 20..))]
    cache_bytes: Option<u64>,
    /// Pages of 8 KiB in a protection group: with few a volume can be seen to grow. Counts at the first start. Default: 10 GiB
    #[arg(long, value_name = "PAGES", value_parser = clap::value_parser!(u64).range(64..))]
    pages_per_pg: Option<u64>,
    /// What the segments of the volume are: full, six with log and pages, the default; or full-tail, three of them and three
    /// with log alone. Chosen at the first start; another choice later is refused.
    #[arg(long, value_name = "KIND")]
    segments: Option<Segments>,
    /// Encrypt everything that storage nodes write, the archive too, with keys in the same folder: for trying, for whoever has the folder
    /// has the keys. Chosen at the first start
    #[arg(long)]
    encrypt: bool,
    /// Encrypt what the processes say to each other, with certificates that are made in the data folder, and let no others in.
    #[arg(long)]
    tls: bool,
    /// Keep no history of the volume in the data folder: for measurements beside systems that keep none
    #[arg(long)]
    no_archive: bool,
    /// Begin as another region of the cluster that `sextant dev` runs in this folder: the volume is a copy of that one's, follows it, and
    /// can be read. See `sextant region`
    #[arg(long, value_name = "DIR")]
    follow: Option<PathBuf>,
    /// Leave a process that ended as it is, for tests and post-mortems. Otherwise it is started again.
    #[arg(long)]
    no_restart: bool,
    /// Return once SQL is answered, and leave the cluster running until `sextant dev stop`.
    #[arg(long)]
    detach: bool,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Stop a cluster: the engine first, then storage, then metadata
    Stop {
        /// The folder it was started with.
        #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA)]
        data: PathBuf,
    },
}

/// How to run the processes.
#[derive(Debug)]
struct Wishes {
    /// Start again what ended.
    restart: bool,
    /// Replicas come and go by load.
    by_load: bool,
    /// Where the cluster is that a new volume follows.
    follow: Option<PathBuf>,
    /// Log filter for every process.
    log: Option<String>,
    /// How their logs look.
    log_format: Option<Format>,
}

impl Wishes {
    /// The command line that gives the wishes about logs to another process.
    fn log_arguments(&self) -> impl Iterator<Item = &str> {
        let format = self.log_format.map(Format::name);
        let format = format.into_iter().flat_map(|format| ["--log-format", format]);
        self.log.iter().flat_map(|filter| ["--log", filter.as_str()]).chain(format)
    }
}

/// Why a development cluster did not start, or ended. Its data is as the roles left it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum DevError {
    #[error("base port {base_port} does not leave room for the cluster's ports; use 1 to {}", u16::MAX - layout::PORTS)]
    BasePort { base_port: u16 },
    #[error(
        "the cluster in {dir} was created with base port {kept}, and its members know each other by those ports; start it \
         without --base-port, or give {wanted} another folder"
    )]
    OtherBasePort { dir: PathBuf, kept: u16, wanted: u16 },
    #[error(
        "the volume in {dir} was made with segments \"{kept}\", which cannot be changed; start it without --segments, or give \
         \"{wanted}\" another folder"
    )]
    OtherSegments { dir: PathBuf, kept: Segments, wanted: Segments },
    #[error(
        "the cluster in {dir} was made without encryption, and stays as it is; start it without --encrypt, or give an encrypted \
         one another folder"
    )]
    Plain { dir: PathBuf },
    #[error(
        "the cluster in {dir} cannot follow itself: --follow names another one's folder, and --data this one's"
    )]
    FollowsItself { dir: PathBuf },
    #[error(
        "--pause-after-s is for a fixed number of replicas: those that come and go by load would be taken for lost while they rest"
    )]
    RestsByLoad,
    #[error("--replica-load is for replicas that come and go: give --replicas MIN..MAX, such as 1..4")]
    LoadOfFixed,
    #[error(transparent)]
    Autoscale(#[from] WishError),
    #[error("the certificate of the cluster: {0}")]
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
    #[error("the cluster did not start: {reason}")]
    NotStarted { reason: String },
    #[error("the cluster in {dir} runs but does not answer SQL after {seconds} s; it was left running. See {dir}/logs, or stop it with `sextant dev stop --data {dir}`", dir = .dir.display())]
    NotReady { dir: PathBuf, seconds: u64 },
    #[error("the supervisor {pid} did not stop within {seconds} s; its children were asked to. See the logs")]
    NotStopped { pid: u32, seconds: u64 },
}

impl DevError {
    /// Whether the options were wrong: the same command cannot work later.
    pub(crate) fn is_wrong_use(&self) -> bool {
        matches!(
            self,
            DevError::BasePort { .. }
                | DevError::OtherBasePort { .. }
                | DevError::OtherSegments { .. }
                | DevError::Plain { .. }
                | DevError::FollowsItself { .. }
                | DevError::LoadOfFixed
        )
    }
}

/// Runs the verb. Must be called on the main thread: children watch the thread that started them.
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
    let by_load = replicas::by_load(start.replicas, start.replica_load, || Wish::read(&dir))?;
    if by_load.is_some() && start.pause_after_s.is_some() {
        return Err(DevError::RestsByLoad);
    }
    let mut layout = layout(&dir, kept, &start, by_load.as_ref())?;
    (layout.pause_after_s, layout.cache_bytes) = (start.pause_after_s, start.cache_bytes);
    layout.pages_per_pg = start.pages_per_pg;
    // A key that is lost is not made anew: it would protect nothing that is there.
    if let Some(path) = layout.encryption_key.as_ref().filter(|_| is_new) {
        key::make(path)?;
    }
    if start.tls {
        layout.tls_dir = Some(certs::of_machine(&dir.join("certs"))?);
    }
    let follow = match &start.follow {
        Some(other) if absolute(other)? == dir => return Err(DevError::FollowsItself { dir }),
        Some(other) => Some(absolute(other)?),
        None => None,
    };
    if let Some((archive, key)) = layout.archive.as_ref().zip(layout.archive_key.as_ref())
        // As above: there is none for what is there already.
        && !archive.exists()
    {
        key::make_for_archive(key, follow.as_deref())?;
    }
    // The supervisor looks at the file from now on.
    match &by_load {
        Some(wish) => wish.write(&dir)?,
        None => _ = Wish::remove(&dir)?,
    }
    let wishes = Wishes {
        restart: !start.no_restart,
        by_load: by_load.is_some(),
        follow,
        log: logs.log,
        log_format: logs.log_format,
    };
    if start.detach {
        // The supervisor to be takes the lock itself.
        drop(lock);
        return detach::start(&dir, &layout).await;
    }
    supervisor::run(&dir, layout, wishes, lock).await
}

/// The cluster that is wished for, as far as it agrees with what the folder `kept`.
fn layout(
    dir: &Path,
    kept: Option<ClusterFile>,
    start: &Start,
    by_load: Option<&Wish>,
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
    // Storage nodes that hold data must be there again.
    let nodes_per_az = kept.map_or(0, in_first_zone).max(start.nodes_per_az.unwrap_or(NODES_PER_AZ));
    let replicas = match (by_load, start.replicas) {
        (Some(wish), _) => wish.min,
        (None, Some(Replicas::Always(count))) => count,
        (None, _) => 0,
    };
    let mut layout = Layout::new(dir, base_port.unwrap_or(DEFAULT_BASE_PORT), nodes_per_az, replicas)?;
    if by_load.is_some() {
        layout.add_router();
    }
    let encryption_key = is_encrypted.then(|| key::path(dir));
    let archive = (!start.no_archive).then(|| dir.join("archive"));
    let archive_key = archive.as_ref().filter(|_| is_encrypted).map(|_| dir.join(archive_key::FILE));
    Ok(Layout { segments: segments.unwrap_or_default(), encryption_key, archive, archive_key, ..layout })
}

/// What the folder keeps wins over a default and must agree with a wish; else both are handed back.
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
