//! The engine process: serves reads as a replica while another engine writes the volume, becomes the writer as soon as the lease
//! is available, and releases the volume at the end.

use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::registry::{Process, Reporter};
use sextant_meta::{MetaClient, MetaError, WriterInfo};
use sextant_node::{BoxFuture, disk_space, shutdown};
use sextant_pages::buffer::BufferPool;
use sextant_redo::{Lsn, VolumeId};
use sextant_values::SqlError;
use sextant_volume::{Candidacy, IfMissing, LogStore, OpenOptions, OpenReport, Volume, VolumeError};

use crate::audit::Trail;
use crate::auth::Authenticator;
use crate::capacity::Capacity;
use crate::config::EngineConfig;
use crate::front::{DescribeVolume, EngineStatus};
use crate::port::Port;
use crate::replica::{Replay, Replica, Takeover};
use crate::unix_socket::UnixSocket;
use crate::{auto_pause, front, http, metrics, region};

/// How long one attempt to open the volume waits for the lease, the storage nodes and the metadata service. The engine then logs
/// what is missing and tries again.
const ATTEMPT: Duration = Duration::from_secs(5);
/// The delay between attempts to open the volume.
const RETRY: Duration = Duration::from_millis(100);
/// The timeout for flushing the remaining log and releasing the lease. An unreleased lease expires on its own.
const CLOSE: Duration = Duration::from_secs(7);

/// The reason why an engine stopped without being asked to.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EngineError {
    /// The configuration is invalid.
    #[error("configuration: {0}")]
    Config(String),
    /// A port cannot be opened.
    #[error(transparent)]
    Listen(#[from] std::io::Error),
    /// The session threads cannot be started.
    #[error(
        "could not start the session threads: {0}. Raise the limits on processes and open files, and start the engine again"
    )]
    Threads(#[source] std::io::Error),
    /// The volume cannot be opened, and trying again would not help.
    #[error("cannot open volume \"{volume}\": {source}")]
    Open {
        /// The volume's name.
        volume: String,
        /// The cause.
        source: VolumeError,
    },
    /// The volume holds no database that this version can open.
    #[error("cannot open the database: {0}")]
    Database(#[from] SqlError),
    /// Another writer has taken the volume.
    #[error("{0}")]
    Fenced(VolumeError),
    /// The volume was dropped.
    #[error("{0}")]
    Dropped(VolumeError),
    /// The volume is lost to this engine for another reason.
    #[error(
        "this engine lost access to the volume: {0}. Acknowledged commits are safe; start the engine again"
    )]
    Lost(VolumeError),
}

impl EngineError {
    /// Whether another writer owns the volume now.
    #[must_use]
    pub fn is_fenced(&self) -> bool {
        matches!(self, EngineError::Fenced(_) | EngineError::Open { source: VolumeError::Fenced { .. }, .. })
    }
}

/// The settings that were added after [`EngineConfig`] was released as an exhaustive struct.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct EngineOptions {
    /// Whether a missing volume is an error, instead of being created.
    pub must_exist: bool,
    /// The path of a Unix-domain socket for SQL clients.
    pub unix_socket: Option<PathBuf>,
    /// The names and values of settings for all sessions. ALTER SYSTEM overrides them.
    pub session_defaults: Vec<(String, String)>,
    /// The names and values that SHOW reports for settings of the server, which have no effect on the engine.
    pub reported_settings: Vec<(String, String)>,
    /// The file in which ALTER SYSTEM stores the settings of the server. With it, other settings without an effect give a warning.
    pub auto_conf_file: Option<PathBuf>,
    /// The version of PostgreSQL for a volume that this engine is the first to open. The default is the latest.
    pub postgres_version: Option<sextant_values::PostgresVersion>,
    /// The user name maps, in the format of pg_ident.conf. The default is the file of that name beside `hba_file`.
    pub ident_file: Option<PathBuf>,
    /// The gate of a volume that belongs to a job.
    pub job_gate: Option<Arc<crate::JobGate>>,
}

impl EngineOptions {
    /// Checks these settings together with `config`.
    ///
    /// # Errors
    /// A message that names the setting.
    pub fn check(&self, config: &EngineConfig) -> Result<(), String> {
        config.check()?;
        if self.ident_file.is_some() && config.hba_file.is_none() {
            return Err("ident_file is set, so hba_file must be set too".to_owned());
        }
        if self.unix_socket.is_some() && config.pause_after_s.is_some() {
            return Err("unix_socket cannot be combined with pause_after_s, because only TCP clients resume an engine".to_owned());
        }
        for (name, value) in &self.reported_settings {
            crate::session::canonical_reported(name, value).map_err(|why| format!("report: {why}"))?;
        }
        self.session_defaults.iter().try_for_each(|(name, value)| {
            crate::check_session_default(name, value).map_err(|error| format!("set: {}", error.message))
        })
    }
}

/// Runs an engine until `shutdown` resolves.
///
/// # Errors
/// See [`EngineError`]; the caller logs it and chooses the exit code.
pub async fn run(config: EngineConfig, shutdown: impl Future<Output = ()>) -> Result<(), EngineError> {
    run_with_create_policy(config, IfMissing::Create, shutdown).await
}

/// Like [`run`], but creates a missing volume only if `if_missing` allows it.
///
/// # Errors
/// See [`EngineError`].
pub async fn run_with_create_policy(
    config: EngineConfig,
    if_missing: IfMissing,
    shutdown: impl Future<Output = ()>,
) -> Result<(), EngineError> {
    let options = EngineOptions { must_exist: if_missing == IfMissing::Fail, ..EngineOptions::default() };
    run_with_options(config, options, shutdown).await
}

/// Like [`run`], with further settings.
///
/// # Errors
/// See [`EngineError`].
pub async fn run_with_options(
    config: EngineConfig,
    options: EngineOptions,
    shutdown: impl Future<Output = ()>,
) -> Result<(), EngineError> {
    shutdown::run_with_shutdown(shutdown, |stop| start(config, options, stop)).await
}

/// Starts the engine. This function is not generic, so that the engine is compiled in this crate instead of the caller's.
fn start(
    config: EngineConfig,
    options: EngineOptions,
    stop: BoxFuture<'static, ()>,
) -> BoxFuture<'static, Result<(), EngineError>> {
    Box::pin(run_until(config, options, stop))
}

async fn run_until(
    config: EngineConfig,
    options: EngineOptions,
    mut stop: BoxFuture<'static, ()>,
) -> Result<(), EngineError> {
    options.check(&config).map_err(EngineError::Config)?;
    let memory =
        config.memory_bytes_max.unwrap_or_else(|| crate::capacity::memory::default_limit(config.cache_bytes));
    sextant_resources::set_engine_limit(memory);
    let trail = Trail::new(&config.instance, config.audit);
    let authenticator = Authenticator::with_ident_file(
        config.auth_file_paths(),
        options.ident_file.clone(),
        (config.listen, config.proxy_protocol_networks.clone()),
        Arc::clone(&trail),
    );
    let authenticator = authenticator.map_err(EngineError::Config)?;
    let meta = MetaClient::new(config.meta.clone());
    let capacity = Capacity::new(&config);
    let probe =
        EngineStatus::with_capacity(Arc::clone(&authenticator), Arc::clone(&capacity)).with_options(&options);
    let ended = tokio::select! {
        ended = serve(config, &options, &meta, probe, &mut stop) => ended,
        never = authenticator.watch_files() => match never {},
        never = trail.send(&meta) => match never {},
    };
    capacity.leave_cgroup();
    trail.send_last(&meta).await;
    ended
}

async fn serve(
    config: EngineConfig,
    options: &EngineOptions,
    meta: &MetaClient,
    probe: EngineStatus,
    stop: &mut BoxFuture<'static, ()>,
) -> Result<(), EngineError> {
    metrics::register();
    disk_space::register_metrics("temporary files", &config.temp_dir);
    http::serve(config.http, &probe, config.http_token.clone()).await?;
    let port = Arc::new(Port::new(&config));
    // Detect a port conflict before taking the volume over from another engine.
    port.check().await?;
    let socket = match &options.unix_socket {
        Some(path) => Some(UnixSocket::bind(path).await?),
        None => None,
    };
    let local_clients = async {
        match &socket {
            Some(socket) => socket.accept(&probe).await,
            None => std::future::pending().await,
        }
    };
    let if_missing = if options.must_exist { IfMissing::Fail } else { IfMissing::Create };
    let reporter = Reporter::new(meta, Process::engine(&config.instance, &config.volume));
    let life = RoleCycle { config: &config, if_missing, meta, probe: &probe, port: &port };
    tokio::select! {
        ended = life.repeat(stop) => ended?,
        never = reporter.run() => match never {},
        never = local_clients => match never {},
    }
    reporter.stop().await;
    Ok(())
}

/// What an engine does next.
enum Next {
    Ends,
    /// Become a replica, because another engine has taken over the volume.
    Follows,
    /// Pause. Holds the released volume, if this engine was its writer.
    Rests(Option<(VolumeId, WriterInfo)>),
}

/// One cycle of an engine: first replica, then writer, until it stops, hands over or pauses.
struct RoleCycle<'a> {
    config: &'a EngineConfig,
    if_missing: IfMissing,
    meta: &'a MetaClient,
    probe: &'a EngineStatus,
    port: &'a Arc<Port>,
}

impl RoleCycle<'_> {
    /// Repeats the cycle until the engine is asked to stop, or fails.
    async fn repeat(&self, stop: &mut BoxFuture<'static, ()>) -> Result<(), EngineError> {
        let RoleCycle { config, meta, probe, port, .. } = *self;
        loop {
            match self.live(stop).await? {
                Next::Ends => return Ok(()),
                Next::Follows => tracing::info!("the volume was handed over; this engine is a replica now"),
                Next::Rests(wrote) => {
                    tokio::select! {
                        woken = auto_pause::pause_until_client((config, meta), probe, port, wrote) => woken?,
                        () = &mut *stop => return Ok(()),
                    }
                }
            }
        }
    }

    async fn live(&self, stop: &mut BoxFuture<'static, ()>) -> Result<Next, EngineError> {
        let RoleCycle { config, if_missing, meta, probe, port } = self;
        let candidacy = config.candidacy();
        let replica = Replica::start(config, meta, probe, port, &candidacy).map_err(EngineError::Threads)?;
        let opened = tokio::select! {
            opened = open_own(config, *if_missing, meta, probe, &candidacy) => opened,
            () = &mut *stop => {
                // The engine is no longer a candidate for the writer lease, so routers send it no new
                // sessions. Drain the existing ones.
                probe.begin_shutdown(Duration::from_secs(config.drain_s)).await;
                replica.stop().await;
                return Ok(Next::Ends);
            }
            () = replica.wait_until_idle() => {
                port.keep_open();
                replica.stop().await;
                return Ok(Next::Rests(None));
            }
        };
        let followed = replica.stop().await;
        let (volume, opened) = opened?;
        tracing::info!(volume = config.volume, epoch = %opened.epoch, vdl = %opened.vdl, "opened the volume for writing");
        let result = self.write(&volume, &opened, followed, stop).await;
        let rests = result.is_ok() && probe.is_pausing();
        if rests {
            port.keep_open();
        } else {
            port.close();
        }
        if tokio::time::timeout(CLOSE, volume.close()).await.is_err() {
            tracing::warn!("timed out releasing the writer lease; it will expire on its own");
        }
        result?;
        if rests {
            let writer = WriterInfo {
                instance: config.instance.clone(),
                advertise: config.advertised_address(),
                http: config.advertised_http_address(),
                epoch: opened.epoch,
            };
            return Ok(Next::Rests(volume.feed().map(|feed| (feed.identity().1, writer))));
        }
        Ok(if probe.reset_after_switchover() { Next::Follows } else { Next::Ends })
    }

    /// Serves the volume as its writer until shutdown, switchover, pause or failure.
    async fn write(
        &self,
        volume: &Arc<Volume>,
        opened: &OpenReport,
        followed: Option<Replay>,
        stop: &mut BoxFuture<'static, ()>,
    ) -> Result<(), EngineError> {
        let RoleCycle { config, probe, port, .. } = self;
        let takeover = Some(Takeover::just_now(opened));
        let port = port.open().await?;
        let store: Arc<dyn LogStore> = Arc::clone(volume) as Arc<dyn LogStore>;
        let watch = crate::volume_watch::VolumeWatch::new(volume);
        let described = Arc::clone(&watch) as Arc<dyn DescribeVolume>;
        let serve = Box::pin(async {
            match keep_cache(followed, &store, opened.vdl).await {
                Some(pool) => {
                    front::serve_with_pool(config, (pool, takeover), described, port, probe, stop).await
                }
                None => front::serve_new(config, (store, takeover), described, port, probe, stop).await,
            }
        });
        tokio::select! {
            ended = serve => ended,
            never = watch.run() => match never {},
        }
    }
}

/// Returns the former replica's page cache, replayed up to `vdl`, if it can be reused.
async fn keep_cache(
    followed: Option<Replay>,
    store: &Arc<dyn LogStore>,
    vdl: Lsn,
) -> Option<Arc<BufferPool>> {
    match followed?.take_over(Arc::clone(store), vdl).await {
        Ok(pool) => {
            tracing::info!(pages = pool.stats().frames_used, "the replica's page cache is kept");
            Some(pool)
        }
        Err(why) => {
            tracing::info!(
                why,
                "the replica's page cache cannot be kept; pages will be read from storage again"
            );
            None
        }
    }
}

/// Opens the volume for client writes. While the volume follows another region, this first replicates from there until promotion.
async fn open_own(
    config: &EngineConfig,
    if_missing: IfMissing,
    meta: &MetaClient,
    probe: &EngineStatus,
    candidacy: &Candidacy,
) -> Result<(Arc<Volume>, OpenReport), EngineError> {
    let mut reach = Lsn::ZERO;
    loop {
        let (volume, opened) = open(config, if_missing, meta, candidacy, reach).await?;
        volume.prefer_zone(config.az);
        match region::follow(config, meta, probe, &volume, &opened).await? {
            region::Next::Serve => return Ok((volume, opened)),
            region::Next::Open { reach: next } => reach = next,
        }
        if tokio::time::timeout(CLOSE, volume.close()).await.is_err() {
            tracing::warn!("timed out releasing the writer lease; it will expire on its own");
        }
    }
}

/// Opens the volume, retrying while another engine holds the lease or storage or metadata nodes are unavailable.
async fn open(
    config: &EngineConfig,
    if_missing: IfMissing,
    meta: &MetaClient,
    candidacy: &Candidacy,
    reach: Lsn,
) -> Result<(Arc<Volume>, OpenReport), EngineError> {
    let mut said = String::new();
    loop {
        if if_missing == IfMissing::Fail {
            match meta.volume(&config.volume).await {
                Ok(_) => {}
                Err(MetaError::UnknownVolume { name }) => {
                    return Err(EngineError::Config(format!(
                        "there is no volume \"{name}\", and none was created because of --must-exist. `sextant volume list` shows the volumes"
                    )));
                }
                Err(error) => {
                    wait(&VolumeError::Meta(error.to_string()), &mut said).await;
                    continue;
                }
            }
        }
        if config.encrypted {
            let (geometry, segments) = (config.geometry(), config.segments.unwrap_or_default());
            match meta.create_encrypted_volume(&config.volume, geometry, segments).await {
                Ok(_) => {}
                Err(error) if error.is_retryable() => {
                    wait(&VolumeError::Meta(error.to_string()), &mut said).await;
                    continue;
                }
                Err(error) => return Err(EngineError::Config(error.to_string())),
            }
        }
        let options = OpenOptions {
            geometry: config.geometry(),
            segments: config.segments,
            advertise: config.advertised_address(),
            http: config.advertised_http_address(),
            standing: candidacy.clone(),
            reach,
            deadline: ATTEMPT,
            ..OpenOptions::new(meta.clone(), &config.volume, &config.instance)
        };
        match Volume::open_writer_with_create_policy(options, if_missing).await {
            Ok(opened) => return Ok(opened),
            Err(error) if error.is_retryable() => wait(&error, &mut said).await,
            Err(source) => return Err(EngineError::Open { volume: config.volume.clone(), source }),
        }
    }
}

/// Waits before a retry. Logs only when the reason changes.
async fn wait(error: &VolumeError, said: &mut String) {
    let reason = match error {
        VolumeError::LeaseHeld { holder, .. } => {
            format!("waiting for the writer lease, which {holder} holds")
        }
        other => format!("cannot open the volume yet: {other}"),
    };
    if reason != *said {
        tracing::info!("{reason}");
        *said = reason;
    }
    // If another engine holds the lease, retry without a delay: an engine can be promoted only while it is
    // waiting for the lease.
    if !matches!(error, VolumeError::LeaseHeld { .. }) {
        tokio::time::sleep(RETRY).await;
    }
}
