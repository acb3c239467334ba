//! Opening a volume for write, and closing it.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::promotion::TIER_DEFAULT;
use sextant_meta::region::Upstream;
use sextant_meta::{Grant, MetaClient, MetaError};
use sextant_redo::{Geometry, Lsn, Segments, VolumeEpoch};
use tokio::sync::{mpsc, oneshot};

use crate::directory::{Answer, Directory, Instance, from_meta};
use crate::driver::{Attempt, Command, Driver, Setup};
use crate::host::{Host, Moment, TokioHost};
use crate::{BoxFuture, Candidacy, LogStore, Tuning, Volume, VolumeError};

/// The LSN allocation limit in bytes: so much log may be on its way above the VDL. The same for every writer, because
/// the next opening must void all that an older writer can have sent.
pub const LAL_BYTES: u64 = 64 * 1024 * 1024;

/// Pause before the metadata service is asked again.
const PAUSE: Duration = Duration::from_millis(50);

/// An opening that has made progress within this time goes on past its deadline: beginning again would take as long.
const PROGRESS_PATIENCE: Duration = Duration::from_secs(2);

/// How to open a volume.
#[derive(Debug, Clone)]
pub struct OpenOptions {
    /// The metadata service.
    pub meta: MetaClient,
    /// The volume's name.
    pub volume: String,
    /// Fail if there is no such volume, instead of creating it.
    pub must_exist: bool,
    /// Used when the volume does not exist yet and is created.
    pub geometry: Geometry,
    /// What its segments are: six full ones when it is created and nothing is said here. One that exists must be of that
    /// choice.
    pub segments: Option<Segments>,
    /// This engine's own name: the same after a restart, another one than any other engine's.
    pub instance: String,
    /// `host:port` of its SQL front. Not empty.
    pub advertise: String,
    /// `host:port` of its /metrics and /health. Not empty.
    pub http: String,
    /// How this engine stands among others that want the volume.
    pub standing: Candidacy,
    /// The right to write, if this engine has it already.
    pub granted: Option<Granted>,
    /// LSN allocation limit in bytes, at most [`LAL_BYTES`]. Less means earlier back-pressure.
    pub lal_bytes: u64,
    /// For a volume that takes another one's log, whose LSNs leap where that was opened: records up to here can be appended.
    pub reach: Lsn,
    /// How long to wait for another's lease to lapse, for storage nodes and for the metadata service.
    pub deadline: Duration,
}

impl OpenOptions {
    /// The usual options. `advertise` and `http` are still to be set.
    #[must_use]
    pub fn new(meta: MetaClient, volume: impl Into<String>, instance: impl Into<String>) -> OpenOptions {
        OpenOptions {
            meta,
            volume: volume.into(),
            must_exist: false,
            geometry: Geometry::DEFAULT,
            segments: None,
            instance: instance.into(),
            advertise: String::new(),
            http: String::new(),
            standing: Candidacy::waiting(TIER_DEFAULT, 0),
            granted: None,
            lal_bytes: LAL_BYTES,
            reach: Lsn::ZERO,
            deadline: Duration::from_secs(60),
        }
    }
}

/// The right to write a volume, which an engine was granted before it opens it.
#[derive(Debug, Clone)]
pub struct Granted {
    /// As the metadata service told it.
    pub grant: Grant,
    /// When the request for it was sent, by the clock of [`TokioHost`]: the lease runs from then.
    pub asked: Moment,
}

/// What an opening found, and how long it took.
#[derive(Debug, Clone)]
pub struct Opened {
    /// The new volume epoch.
    pub epoch: VolumeEpoch,
    /// Everything at or below is there; everything above was never acknowledged.
    pub vdl: Lsn,
    /// Until the metadata service granted the epoch, which may mean waiting for another's lease to lapse.
    pub granted_after: Duration,
    /// From then until the volume could be read and written.
    pub recovered_after: Duration,
    /// The volume in another region whose log this one takes, if it does.
    pub follows: Option<Upstream>,
}

/// An open volume and what its opening found, or why there is none.
pub type OpenResult = Result<(Arc<Volume>, Opened), VolumeError>;

/// What an opening needs on any host and from any metadata service.
#[derive(Debug, Clone)]
pub struct Opener {
    /// The volume's name.
    pub volume: String,
    /// As in [`OpenOptions`].
    pub must_exist: bool,
    /// Used when the volume is created.
    pub geometry: Geometry,
    /// As in [`OpenOptions`].
    pub segments: Option<Segments>,
    /// The engine that opens it.
    pub instance: Instance,
    /// As in [`OpenOptions`].
    pub granted: Option<Granted>,
    /// LSN allocation limit in bytes, at most `tuning.lal_max`.
    pub lal_bytes: u64,
    /// As in [`OpenOptions`].
    pub reach: Lsn,
    /// How long the opening may take.
    pub deadline: Duration,
    /// Times and sizes.
    pub tuning: Tuning,
}

impl Volume {
    /// Opens a volume for write, creating it if need be: takes a new volume epoch, which locks out every older writer,
    /// finds what is durable, and voids the rest (P18 section 2.4). Waits while another's lease runs.
    ///
    /// # Errors
    /// [`VolumeError::LeaseHeld`], [`VolumeError::NoQuorum`] and [`VolumeError::Meta`] when the deadline passes first;
    /// [`VolumeError::Fenced`] when yet another writer opened the volume meanwhile; [`VolumeError::OtherSegments`] when it
    /// exists and is not made of the segments that were asked for.
    pub fn open_writer(options: OpenOptions) -> BoxFuture<'static, OpenResult> {
        Box::pin(Volume::open(options))
    }

    async fn open(options: OpenOptions) -> OpenResult {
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
            must_exist: options.must_exist,
            geometry: options.geometry,
            segments: options.segments,
            instance,
            granted: options.granted,
            lal_bytes: lal,
            deadline: options.deadline,
            reach: options.reach,
            tuning: Tuning::default(),
        };
        opener.open_on_thread(options.meta).await
    }

    /// Waits until everything appended is durable (a few seconds at most), gives the lease back and stops. Nothing can
    /// be read or written afterwards.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.finish())
    }

    async fn finish(&self) {
        let last = self.shared.log.last();
        match tokio::time::timeout(Duration::from_secs(5), self.settled(last)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(%error, "closed without everything being durable"),
            Err(_) => tracing::warn!(%last, vdl = %self.vdl(), "closed before everything was durable"),
        }
        let (reply, done) = oneshot::channel();
        if self.commands.send(Command::Close { reply }).is_ok() {
            // An error means that the driver had stopped already.
            let _ = done.await;
        }
        self.shared.feed.end();
    }
}

impl Opener {
    /// Runs the driver on a thread of its own. Dropping the future ends it.
    pub(crate) async fn open_on_thread(self, directory: impl Directory + Send + 'static) -> OpenResult {
        let (reply, opened) = oneshot::channel();
        let start = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            std::thread::Builder::new().name("volume-driver".to_owned()).spawn(move || {
                let (host, directory) = (Rc::new(TokioHost), Rc::new(directory));
                let local = tokio::task::LocalSet::new();
                local.block_on(&runtime, self.run(host, directory, reply));
            })
        };
        start().map_err(|error| {
            VolumeError::Protocol(format!("the driver's thread could not be started: {error}"))
        })?;
        opened.await.unwrap_or(Err(VolumeError::Closed))
    }

    /// Opens the volume, sends it to `opened` and drives it until it is dropped, closed or lost. Ends early when the receiver
    /// of `opened` is dropped. Its tasks end with the host.
    pub async fn run(
        self,
        host: Rc<dyn Host>,
        directory: Rc<dyn Directory>,
        mut opened: oneshot::Sender<OpenResult>,
    ) {
        let answer = tokio::select! {
            biased;
            () = opened.closed() => return,
            answer = self.open(host, directory) => answer,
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
                // An error means that the caller has given up.
                let _ = opened.send(Err(error));
                return;
            }
        };
        driver.lose(VolumeError::Closed);
    }

    async fn open(
        self,
        host: Rc<dyn Host>,
        directory: Rc<dyn Directory>,
    ) -> Result<(Rc<Driver>, Opened), VolumeError> {
        let began = host.now();
        let deadline = began + self.deadline;
        let wanted = self.segments.unwrap_or_default();
        let create = || match self.must_exist {
            true => directory.volume(&self.volume),
            false => directory.create_volume(&self.volume, self.geometry, wanted),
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
            reads_only: false,
            origin: directory.past(&info),
        };
        let driver = Driver::new(Rc::clone(&host), Rc::clone(&directory), setup);
        let mut in_hand = self.granted;
        loop {
            let Granted { grant, asked } = match in_hand.take() {
                Some(granted) => granted,
                None => {
                    let asked = Cell::new(began);
                    let ask = || {
                        asked.set(host.now());
                        let (volume, instance) = (info.id, &driver.setup.instance);
                        // Who has the volume already gets the next epoch without attending.
                        let is_holder = driver.epoch.get() != VolumeEpoch(0);
                        if is_holder {
                            directory.acquire(volume, instance)
                        } else {
                            directory.attend(volume, instance)
                        }
                    };
                    let grant = retry(&*host, deadline, ask).await?;
                    Granted { grant, asked: asked.get() }
                }
            };
            // After a rewind. The caller tries again, with the volume that has the name now.
            if grant.volume.name != driver.setup.name {
                return Err(VolumeError::Meta("the volume's name has gone to another volume".to_owned()));
            }
            let (granted, epoch, follows) = (host.now(), grant.epoch, grant.volume.region.follows.clone());
            tracing::info!(volume = %driver.setup.name, %epoch, "opening under a new epoch");
            driver.begin_epoch(&grant, asked);
            match driver.recover(deadline, PROGRESS_PATIENCE.min(self.deadline)).await? {
                Attempt::Again => {
                    tracing::warn!(volume = %driver.setup.name, "opening again under another epoch");
                    driver.tell_renewer(true);
                }
                Attempt::Done { vdl } => {
                    let (granted_after, recovered_after) = (granted - began, host.now() - granted);
                    let opened = Opened { epoch, vdl, granted_after, recovered_after, follows };
                    return Ok((driver, opened));
                }
            }
        }
    }
}

/// Asks the metadata service until it agrees or the deadline passes.
async fn retry<'a, T>(
    host: &dyn Host,
    deadline: Moment,
    mut ask: impl FnMut() -> Answer<'a, T>,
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
            // The metadata service had the question wait already, for longer than this would.
            MetaError::LeaseHeld { .. } if host.now() - asked > PAUSE * 5 => Duration::ZERO,
            MetaError::LeaseHeld { remaining_ms, .. } => {
                Duration::from_millis(*remaining_ms).clamp(PAUSE, PAUSE * 5)
            }
            _ => PAUSE * 2,
        };
        tracing::debug!(%error, "asking the metadata service again");
        host.sleep(pause.min(left)).await;
    }
}
