//! Opens a volume for writing, and closes it.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use sextant_meta::promotion::TIER_DEFAULT;
use sextant_meta::region::Upstream;
use sextant_meta::{LeaseGrant, MetaClient, MetaError};
use sextant_redo::{Geometry, Lsn, SegmentLayout, VolumeEpoch};
use tokio::sync::{mpsc, oneshot};

use crate::directory::{Instance, MetaFuture, MetadataService, from_meta};
use crate::driver::{Attempt, Command, Driver, Setup};
use crate::host::{Host, Moment, spawn_thread};
use crate::{BoxFuture, Candidacy, LogStore, Tuning, Volume, VolumeError};

/// The LSN allocation limit: the maximum number of log bytes above the VDL. It is the same for all writers,
/// because a new writer's recovery must truncate everything that an older writer can have sent.
pub const LAL_BYTES: u64 = 64 * 1024 * 1024;

/// The pause before retrying a metadata request.
const PAUSE: Duration = Duration::from_millis(50);

/// Opening a volume continues past its deadline as long as it has made progress within this time, because a
/// retry would be no faster.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(2);
/// [`PROGRESS_TIMEOUT`] is multiplied by `1 + groups / GROUPS_PER_PROGRESS_TIMEOUT`. Progress is visible only when a
/// write quorum of nodes has answered a whole batch of requests, which takes longer for a large volume.
const GROUPS_PER_PROGRESS_TIMEOUT: usize = 500;

/// Options for opening a volume for writing.
#[derive(Debug, Clone)]
pub struct OpenOptions {
    /// The metadata service.
    pub meta: MetaClient,
    /// The volume's name.
    pub volume: String,
    /// The geometry to use if the volume must be created.
    pub geometry: Geometry,
    /// The required segment kinds, which an existing volume must match. If `None`, a new volume gets six full segments.
    pub segments: Option<SegmentLayout>,
    /// The engine's instance name, which is stable across restarts and unique among engines.
    pub instance: String,
    /// The `host:port` of the engine's SQL listener. Must not be empty.
    pub advertise: String,
    /// The `host:port` of the engine's `/metrics` and `/health`. Must not be empty.
    pub http: String,
    /// The status by which the engine is ranked as a failover candidate.
    pub standing: Candidacy,
    /// A lease grant that this engine has already obtained, if any.
    pub granted: Option<WriteGrant>,
    /// The LSN allocation limit in bytes, at most [`LAL_BYTES`]. A lower value causes earlier back-pressure.
    pub lal_bytes: u64,
    /// For a follower volume: the LSN up to which appends must be possible after opening. It is needed
    /// because the source volume's LSNs jump ahead whenever a writer opens that volume.
    pub reach: Lsn,
    /// How long to wait for another writer's lease to expire, for storage nodes and for the metadata service.
    pub deadline: Duration,
}

impl OpenOptions {
    /// Returns the default options. The caller must still set `advertise` and `http`.
    #[must_use]
    pub fn new(meta: MetaClient, volume: impl Into<String>, instance: impl Into<String>) -> OpenOptions {
        OpenOptions {
            meta,
            volume: volume.into(),
            geometry: Geometry::DEFAULT,
            segments: None,
            instance: instance.into(),
            advertise: String::new(),
            http: String::new(),
            standing: Candidacy::without_writer(TIER_DEFAULT, 0),
            granted: None,
            lal_bytes: LAL_BYTES,
            reach: Lsn::ZERO,
            deadline: Duration::from_secs(60),
        }
    }
}

/// What opening a volume does if no volume has the name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IfMissing {
    /// Create an empty volume.
    Create,
    /// Return an error.
    Fail,
}

/// The right to write a volume, granted to an engine before it opens the volume.
#[derive(Debug, Clone)]
pub struct WriteGrant {
    /// The metadata service's response.
    pub grant: LeaseGrant,
    /// When the request was sent, by the clock of [`crate::host::TokioHost`]. The lease counts from this time.
    pub asked: Moment,
}

/// The outcome of opening a volume, and how long each phase took.
#[derive(Debug, Clone)]
pub struct OpenReport {
    /// The new volume epoch.
    pub epoch: VolumeEpoch,
    /// The recovered VDL. All log at or below it is durable, and no log above it was acknowledged.
    pub vdl: Lsn,
    /// The time until the metadata service granted the epoch, including any wait for another writer's lease to expire.
    pub granted_after: Duration,
    /// The time from the grant until the volume could be read and written.
    pub recovered_after: Duration,
    /// The volume in another region that this volume replicates, if any.
    pub follows: Option<Upstream>,
}

/// The open volume and the result of its opening, or an error.
pub type OpenResult = Result<(Arc<Volume>, OpenReport), VolumeError>;

/// The parameters for opening a volume, independent of the host and metadata service implementations.
#[derive(Debug, Clone)]
pub struct Opener {
    /// The volume's name.
    pub volume: String,
    /// The geometry to use if the volume must be created.
    pub geometry: Geometry,
    /// The required segment kinds, as in [`OpenOptions`].
    pub segments: Option<SegmentLayout>,
    /// The engine that opens the volume.
    pub instance: Instance,
    /// A grant that was already obtained, as in [`OpenOptions`].
    pub granted: Option<WriteGrant>,
    /// LSN allocation limit in bytes, at most `tuning.lal_max`.
    pub lal_bytes: u64,
    /// The LSN up to which a follower volume can append, as in [`OpenOptions`].
    pub reach: Lsn,
    /// How long the opening may take.
    pub deadline: Duration,
    /// The driver's timeouts and size limits.
    pub tuning: Tuning,
}

impl Volume {
    /// Opens a volume for writing, creating it if necessary. Takes a new volume epoch, which fences all older writers, finds the
    /// durable log, and truncates the rest (P18 section 2.4). Waits while another writer's lease is valid.
    ///
    /// # Errors
    /// [`VolumeError::LeaseHeld`], [`VolumeError::NoQuorum`] or [`VolumeError::Meta`] if the deadline passes first;
    /// [`VolumeError::Fenced`] if another writer opened the volume meanwhile; [`VolumeError::OtherSegments`] if the volume exists
    /// with other segment kinds than were requested.
    pub fn open_writer(options: OpenOptions) -> BoxFuture<'static, OpenResult> {
        Volume::open_writer_with_create_policy(options, IfMissing::Create)
    }

    /// Like [`Volume::open_writer`], but creates a missing volume only if `if_missing` allows it.
    pub fn open_writer_with_create_policy(
        options: OpenOptions,
        if_missing: IfMissing,
    ) -> BoxFuture<'static, OpenResult> {
        Box::pin(Volume::open(options, if_missing))
    }

    async fn open(options: OpenOptions, if_missing: IfMissing) -> OpenResult {
        let lal = options.lal_bytes;
        if lal == 0 || lal > LAL_BYTES {
            let what = format!("an LSN allocation limit of {lal} is not in 1..={LAL_BYTES}");
            return Err(VolumeError::Protocol(what));
        }
        let instance = Instance {
            name: options.instance,
            advertise: options.advertise,
            http: options.http,
            standing: options.standing,
        };
        let opener = Opener {
            volume: options.volume,
            geometry: options.geometry,
            segments: options.segments,
            instance,
            granted: options.granted,
            lal_bytes: lal,
            deadline: options.deadline,
            reach: options.reach,
            tuning: Tuning::default(),
        };
        opener.open_on_thread(options.meta, if_missing).await
    }

    /// Waits a few seconds at most until all appended log is durable, releases the lease and stops the driver. Nothing can be read
    /// or written afterwards.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.finish())
    }

    async fn finish(&self) {
        let last = self.shared.log.last();
        match tokio::time::timeout(Duration::from_secs(5), self.wait_locally_durable(last)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(%error, "closed the volume although some log could not be made durable")
            }
            Err(_) => {
                tracing::warn!(%last, vdl = %self.vdl(), "closed the volume before all log was durable")
            }
        }
        let (reply, done) = oneshot::channel();
        if self.commands.send(Command::Close { reply }).is_ok() {
            // An error means that the driver had already stopped.
            let _ = done.await;
        }
        self.shared.feed.close();
    }
}

impl Opener {
    /// Opens the volume with the driver on its own thread. Dropping the future cancels the opening.
    pub(crate) async fn open_on_thread(
        self,
        directory: impl MetadataService + Send + 'static,
        if_missing: IfMissing,
    ) -> OpenResult {
        let (reply, opened) = oneshot::channel();
        spawn_thread("volume-driver", move |host| {
            self.run_with(host, Rc::new(directory), reply, if_missing)
        })?;
        opened.await.unwrap_or(Err(VolumeError::Closed))
    }

    /// Opens the volume, sends it to `opened`, and drives it until it is dropped, closed or lost. Returns early if the receiver of
    /// `opened` is dropped. The driver's tasks end with the host.
    pub async fn run(
        self,
        host: Rc<dyn Host>,
        directory: Rc<dyn MetadataService>,
        opened: oneshot::Sender<OpenResult>,
    ) {
        self.run_with(host, directory, opened, IfMissing::Create).await;
    }

    async fn run_with(
        self,
        host: Rc<dyn Host>,
        directory: Rc<dyn MetadataService>,
        mut opened: oneshot::Sender<OpenResult>,
        if_missing: IfMissing,
    ) {
        let answer = tokio::select! {
            biased;
            () = opened.closed() => return,
            answer = self.open(host, directory, if_missing) => answer,
        };
        let (commands, mut receiver) = mpsc::unbounded_channel();
        let driver = match answer {
            Ok((driver, found)) => {
                let volume = driver.volume(commands);
                if opened.send(Ok((Arc::new(volume), found))).is_ok() {
                    driver.serve(&mut receiver).await;
                }
                driver
            }
            Err(error) => {
                // Sending fails only if the caller has stopped waiting.
                let _ = opened.send(Err(error));
                return;
            }
        };
        driver.lose(VolumeError::Closed);
    }

    async fn open(
        self,
        host: Rc<dyn Host>,
        directory: Rc<dyn MetadataService>,
        if_missing: IfMissing,
    ) -> Result<(Rc<Driver>, OpenReport), VolumeError> {
        let began = host.now();
        let deadline = began + self.deadline;
        let wanted = self.segments.unwrap_or_default();
        let create = || match if_missing {
            IfMissing::Fail => directory.volume(&self.volume),
            IfMissing::Create => directory.create_volume(&self.volume, self.geometry, wanted),
        };
        let info = retry(&*host, deadline, create).await?;
        if self.segments.is_some_and(|wanted| wanted != info.segments) {
            return Err(VolumeError::OtherSegments { volume: self.volume, made: info.segments, wanted });
        }
        let cluster = retry(&*host, deadline, || directory.cluster()).await?;
        let setup = Setup {
            cluster,
            volume: info.id,
            name: self.volume,
            geometry: info.geometry,
            instance: self.instance,
            lal: self.lal_bytes,
            reach: self.reach,
            tuning: self.tuning,
            origin: directory.past(&info),
        };
        let driver = Driver::new(Rc::clone(&host), Rc::clone(&directory), setup)?;
        let mut in_hand = self.granted;
        loop {
            let WriteGrant { grant, asked } = match in_hand.take() {
                Some(granted) => granted,
                None => {
                    let asked = Cell::new(began);
                    let ask = || {
                        asked.set(host.now());
                        let (volume, instance) = (info.id, &driver.setup.instance);
                        // An engine that is retrying its opening already holds the lease, so it gets the next
                        // epoch directly, without competing as a candidate.
                        let is_holder = driver.epoch.get() != VolumeEpoch(0);
                        if is_holder {
                            directory.acquire(volume, instance)
                        } else {
                            directory.attend(volume, instance)
                        }
                    };
                    let grant = retry(&*host, deadline, ask).await?;
                    WriteGrant { grant, asked: asked.get() }
                }
            };
            // A rewind has moved the name to another volume. The caller retries with that volume.
            if grant.volume.name != driver.setup.name {
                return Err(VolumeError::Meta("the volume's name now refers to another volume".to_owned()));
            }
            let (granted, epoch, follows) = (host.now(), grant.epoch, grant.volume.region.follows.clone());
            tracing::info!(volume = %driver.setup.name, %epoch, "opening the volume under a new epoch");
            driver.begin_epoch(&grant, asked);
            let scale = (1 + grant.volume.pgs.len() / GROUPS_PER_PROGRESS_TIMEOUT) as u32;
            match driver.recover(deadline, PROGRESS_TIMEOUT.min(self.deadline) * scale).await? {
                Attempt::Again => {
                    tracing::warn!(volume = %driver.setup.name, "restarting volume recovery under a new epoch");
                    driver.notify_renewer(true);
                }
                Attempt::Done { vdl } => {
                    join(driver.start_commit_clock(vdl), driver.refresh_limits()).await;
                    if let Some(shared) = driver.shared.get() {
                        *shared.granted_rpo_ms.lock() = grant.volume.region.rpo_ms;
                    }
                    let (granted_after, recovered_after) = (granted - began, host.now() - granted);
                    let opened = OpenReport { epoch, vdl, granted_after, recovered_after, follows };
                    return Ok((driver, opened));
                }
            }
        }
    }
}

/// Retries a metadata request until it succeeds, fails permanently, or the deadline passes.
async fn retry<'a, T>(
    host: &dyn Host,
    deadline: Moment,
    mut ask: impl FnMut() -> MetaFuture<'a, T>,
) -> Result<T, VolumeError> {
    loop {
        let asked = host.now();
        let error = match ask().await {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        let left = deadline.saturating_sub(host.now());
        if !error.is_retryable() || left.is_zero() {
            return Err(from_meta(&error, VolumeEpoch(0)));
        }
        let pause = match &error {
            // The metadata service already waited longer than the maximum retry pause before it replied, so
            // retry immediately.
            MetaError::LeaseHeld { .. } if host.now() - asked > PAUSE * 5 => Duration::ZERO,
            MetaError::LeaseHeld { remaining_ms, .. } => {
                Duration::from_millis(*remaining_ms).clamp(PAUSE, PAUSE * 5)
            }
            _ => PAUSE * 2,
        };
        tracing::debug!(%error, "retrying a metadata request");
        host.sleep(pause.min(left)).await;
    }
}
