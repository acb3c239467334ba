//! The main loop of cross-region replication: copies the pages, catches up from the archive, then streams the log until the volume
//! is promoted.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_meta::region::{RegionChange, Upstream};
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_node::cluster_transport::WriteHalf;
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};
use sextant_resources::sync::Mutex;
use sextant_volume::follow::{
    DurablePoint, FollowRequest, FollowResponse, ReorderBuffer, ReplayProgress, ToReplica, ToWriter,
};
use sextant_volume::past::VolumeHistoryError;
use sextant_volume::{LogStore, OpenReport, Volume, VolumeError, past};
use tokio::io::AsyncWriteExt;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::append::Append;
use super::status::RegionStatus;
use super::{Next, Stop};
use crate::config::EngineConfig;
use crate::front::EngineStatus;
use crate::origin_reference::OriginReference;
use crate::replica::{Link, ReplicationSource, now_micros};

/// The delay before a retry.
const PAUSE: Duration = Duration::from_millis(100);
/// The interval between checks for a promotion or a changed upstream.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The interval between progress reports.
const REPORT: Duration = Duration::from_millis(10);
/// The interval between advances of the minimum read point, below which storage may discard page versions.
const FLOOR: Duration = Duration::from_millis(250);
/// How long the other region may be unreachable before its archive is checked for newer log.
const SILENT: Duration = Duration::from_secs(5);

/// The interval between checks for a new timeline in the other region's archive.
const TIMELINE_INTERVAL: Duration = Duration::from_secs(5);

struct RegionFollower<'a> {
    config: &'a EngineConfig,
    meta: &'a MetaClient,
    volume: &'a Arc<Volume>,
    id: VolumeId,
    epoch: VolumeEpoch,
    upstream: Upstream,
    /// The metadata group of the other region.
    other: MetaClient,
    /// The HTTP address of the other region's writer.
    writer: Arc<Mutex<String>>,
    source: Arc<ReplicationSource>,
    shown: RegionStatus,
    /// The LSN below which the other region has invalidated snapshots. It takes effect only with further log,
    /// because it may stem from a history that this volume will never get.
    void: Mutex<Lsn>,
    /// Signals that the first pages are copied and durable.
    has_pages: Notify,
}

/// Replicates the log for as long as the volume follows another region, then returns what to do with the volume.
pub(super) async fn run(
    config: &EngineConfig,
    meta: &MetaClient,
    probe: &EngineStatus,
    volume: &Arc<Volume>,
    opened: &OpenReport,
) -> Result<Next, VolumeError> {
    let (Some(feed), Some(upstream)) = (volume.feed(), opened.follows.clone()) else {
        return Ok(Next::Serve);
    };
    let (id, epoch) = (feed.identity().1, opened.epoch);
    tracing::info!(volume = config.volume, follows = upstream.name, cluster = %upstream.cluster, "this volume follows a volume in another region");
    // The LSN of the last catalog change is unknown, so report the current end of the log as that LSN.
    let end = volume.vdl();
    volume.relay_durable_point(DurablePoint { vdl: end, catalog: end, at: now_micros() });
    let (writer, shown) = (Arc::default(), RegionStatus::new(&upstream));
    let source = ReplicationSource::relaying(feed, &writer, config);
    let other = MetaClient::new(upstream.meta.clone());
    let _shown = probe.publish_region_status(&shown);
    let life = RegionFollower {
        config,
        meta,
        volume,
        id,
        epoch,
        upstream,
        other,
        writer,
        source,
        shown,
        void: Mutex::default(),
        has_pages: Notify::new(),
    };
    let end_reference = async {
        life.has_pages.notified().await;
        OriginReference::new(config, id).end().await;
        std::future::pending::<Infallible>().await
    };
    let stop = tokio::select! {
        biased;
        stop = life.watch() => stop,
        stop = life.follow(probe) => stop,
        never = life.tend() => match never {},
        never = end_reference => match never {},
    };
    match stop {
        Stop::Ends => life.leave().await,
        Stop::Reach(reach) => {
            tracing::info!(%reach, "the other region's log is beyond the LSN allocation limit; reopening the volume to raise it");
            Ok(Next::Open { reach })
        }
        Stop::Changed => Ok(Next::Open { reach: Lsn::ZERO }),
        Stop::Volume(error) => Err(error),
    }
}

impl RegionFollower<'_> {
    /// Returns when the volume is to be promoted or its upstream has changed.
    async fn watch(&self) -> Stop {
        loop {
            sleep(POLL_INTERVAL).await;
            let Ok(info) = self.meta.volume(&self.config.volume).await else { continue };
            match info.region.follows {
                Some(follows) if !follows.ends => {
                    let whom = |upstream: &Upstream| (upstream.meta.clone(), upstream.archive.clone());
                    if whom(&follows) != whom(&self.upstream) {
                        return Stop::Changed;
                    }
                }
                Some(Upstream { begins: Some(begins), .. }) if self.volume.vdl() < begins => {
                    let why = "the volume cannot be promoted before all pages are copied".to_owned();
                    self.shown.problem(Some(why));
                }
                Some(_) => return Stop::Ends,
                None => return Stop::Changed,
            }
        }
    }

    /// Completes a promotion: records in the metadata group the LSN at which this volume stops following the
    /// other region.
    async fn leave(&self) -> Result<Next, VolumeError> {
        let lsn = self.volume.last();
        self.volume.wait_locally_durable(lsn).await?;
        loop {
            let left =
                self.meta.change_region_state(self.id, RegionChange::Leave { epoch: self.epoch, lsn }).await;
            match left {
                Ok(_) => {
                    tracing::warn!(%lsn, "the volume is promoted: it no longer follows another region");
                    return Ok(Next::Open { reach: Lsn::ZERO });
                }
                Err(MetaError::Fenced { current }) => return Err(self.fenced(current)),
                Err(error) => tracing::warn!(%error, "could not record the promotion; retrying"),
            }
            sleep(PAUSE).await;
        }
    }

    fn fenced(&self, current: VolumeEpoch) -> VolumeError {
        VolumeError::Fenced { ours: self.epoch, current }
    }

    /// Periodically advances the minimum read point and updates the status. Never returns.
    async fn tend(&self) -> std::convert::Infallible {
        let mut before = self.volume.vdl();
        loop {
            self.volume.set_read_floor(self.source.follower_horizons().min_read_point(before));
            before = self.volume.vdl();
            self.shown.reached(before);
            sleep(FLOOR).await;
        }
    }

    async fn follow(&self, probe: &EngineStatus) -> Stop {
        let mut append = Append::new(self.volume);
        // Replicas can read the volume for as long as this lives, also after replication has ended.
        let mut relay = None;
        let start_relay = || drop(relay.replace(probe.relay_from(&self.source)));
        match self.take_all(start_relay, &mut append).await {
            Ok(()) => self.stand_apart().await,
            Err(stop) => stop,
        }
    }

    /// Reports that the other region has abandoned the history which this volume has. Never returns.
    async fn stand_apart(&self) -> Stop {
        self.shown.state("has gone another way");
        self.shown.problem(Some(format!(
            "the other region's volume went back to an earlier state, and may lack commits that this one has. \
             Promote this volume to keep them, or run `sextant region follow {} --anew ...`",
self.config.volume)));
        std::future::pending().await
    }

    /// Returns when the other region's archive shows that its volume has left the timeline which this one copies.
    async fn until_abandoned(&self) {
        let of = (self.upstream.cluster, self.upstream.volume);
        while past::has_later_timeline(self.upstream.archive.clone(), of).await != Ok(true) {
            sleep(TIMELINE_INTERVAL).await;
        }
    }

    /// Replicates until the two histories have diverged.
    async fn take_all(&self, start_relay: impl FnOnce(), append: &mut Append) -> Result<(), Stop> {
        if let Some(begins) = self.upstream.begins {
            self.copy_pages(begins, append).await?;
            self.has_pages.notify_one();
        }
        let end = self.volume.vdl();
        self.relay(DurablePoint { vdl: end, catalog: end, at: now_micros() });
        // From here on, this engine's own replica and other replicas can read the volume.
        start_relay();
        if self.upstream.begins.is_none() {
            self.agree(end).await?;
        }
        tokio::select! {
            () = self.until_abandoned() => Ok(()),
            taken = self.take_log(append) => taken,
        }
    }

    /// Appends the other region's log. Returns if that region lacks log which it has sent before.
    async fn take_log(&self, append: &mut Append) -> Result<(), Stop> {
        let mut heard = Instant::now();
        loop {
            let why = match self.connect().await {
                Ok((_, _, welcome))
                    if welcome.last_of.iter().fold(welcome.begins, |end, last| end.max(*last))
                        < self.volume.last() =>
                {
                    return Ok(());
                }
                Ok((link, write, welcome)) if welcome.goes_on => {
                    self.note_void(welcome.void);
                    self.shown.state("follows");
                    self.shown.problem(None);
                    let why = self.stream(link, write, append).await?;
                    heard = Instant::now();
                    why
                }
                Ok((_, _, welcome)) => {
                    self.note_void(welcome.void);
                    self.shown.state("catches up from the archive");
                    self.archived(append).await?.err()
                }
                // The other region's archive may have newer log, which matters if that region never returns.
                Err(why) if heard.elapsed() > SILENT => {
                    heard = Instant::now();
                    drop(self.archived(append).await?);
                    Some(why)
                }
                Err(why) => Some(why),
            };
            if let Some(why) = why {
                self.shown.problem(Some(why));
            }
            sleep(PAUSE).await;
        }
    }

    /// Copies every page as of `begins`, the LSN at which replication starts. Skips pages that are already
    /// copied.
    async fn copy_pages(&self, begins: Lsn, append: &mut Append) -> Result<(), Stop> {
        while self.volume.last() < begins {
            if begins > self.volume.lsn_limit() {
                return Err(Stop::Reach(begins));
            }
            self.shown.state("copies pages");
            self.volume.set_batch_timestamps(false);
            if let Err(why) = self.copy_some(begins, append).await? {
                self.shown.problem(Some(why));
                sleep(PAUSE * 10).await;
            }
        }
        append.settle().await?;
        self.volume.set_batch_timestamps(true);
        self.shown.pages(None);
        Ok(())
    }

    async fn copy_some(&self, begins: Lsn, append: &mut Append) -> Result<Result<(), String>, Stop> {
        let (archive, of) = (self.upstream.archive.clone(), (self.upstream.cluster, self.upstream.volume));
        let began = Instant::now();
        let mut pages = match past::pages_as_of(archive, of, begins, self.volume.last()) {
            Ok(pages) => pages,
            Err(error) => return Ok(Err(error.to_string())),
        };
        let mut count = 0;
        while let Some(found) = pages.recv().await {
            match found {
                Ok((page, image)) => append.page(page, &image).await?,
                Err(error) => return Ok(Err(format!("could not copy pages from the archive: {error}"))),
            }
            count += 1;
            self.shown.pages(Some(count));
        }
        if self.volume.last() != begins {
            let end = self.volume.last();
            return Ok(Err(format!(
                "the archive has pages up to LSN {end}, but they are needed up to {begins}"
            )));
        }
        tracing::info!(pages = count, seconds = began.elapsed().as_secs(), "all pages are copied");
        Ok(Ok(()))
    }

    /// Used when replication reverses direction. Waits until the other region's volume has been promoted and
    /// has all the log written here. Only then may this volume, the former source, start to follow it.
    async fn agree(&self, end: Lsn) -> Result<(), Stop> {
        let cluster = loop {
            match self.meta.cluster().await {
                Ok(view) => break view.cluster,
                Err(_) => sleep(PAUSE).await,
            }
        };
        self.shown.state("waits for the other region");
        loop {
            match self.other_volume().await.map(|info| info.region.left) {
                Ok(Some(left)) if left.volume != self.id || !past::is_same_cluster(left.cluster, cluster) => {
                    self.shown.problem(Some(
                        "the other region's volume did not begin as a copy of this one".into(),
                    ));
                }
                Ok(Some(left)) if left.lsn < end => {
                    self.shown.state("has gone another way");
                    self.shown.problem(Some(format!(
                        "{} bytes of log were written here after the point at which the other region was promoted, LSN {}. To follow, \
                         recreate this volume with `sextant region follow {} --anew ...`, which keeps its current data under another name",
                        end.bytes_since(left.lsn),
                        left.lsn,
                        self.config.volume
                    )));
                }
                Ok(Some(_)) => {
                    let begins = RegionChange::Begins { epoch: self.epoch, lsn: end };
                    match self.meta.change_region_state(self.id, begins).await {
                        Ok(_) => return Ok(()),
                        Err(MetaError::Fenced { current }) => return Err(self.fenced(current).into()),
                        Err(error) => self.shown.problem(Some(error.to_string())),
                    }
                }
                // The other volume is not promoted yet and is still receiving this volume's log.
                Ok(None) => self.shown.problem(None),
                Err(why) => self.shown.problem(Some(why)),
            }
            sleep(PAUSE).await;
        }
    }

    async fn other_volume(&self) -> Result<VolumeInfo, String> {
        let info = self.other.volume(&self.upstream.name).await;
        let info = info.map_err(|error| format!("could not query the other region's metadata: {error}"))?;
        match info.id == self.upstream.volume {
            true => Ok(info),
            false => Err(format!(
                "in the other region the name \"{}\" now refers to another volume. To follow that volume, run `sextant region follow` with --anew",
                self.upstream.name
            )),
        }
    }

    async fn connect(&self) -> Result<(Link, WriteHalf, FollowResponse), String> {
        let info = self.other_volume().await?;
        let Some(writer) = info.writer else { return Err("the other region's volume has no writer".into()) };
        let follow = FollowRequest {
            cluster: self.upstream.cluster,
            volume: self.upstream.volume,
            instance: self.config.instance.clone(),
            has: Some(self.volume.last()),
            floor: self.floor(self.volume.vdl()),
            region: true,
        };
        let link = Link::open(&writer.http, self.config.http_token.as_deref(), follow, None).await;
        let link = link.map_err(|why| format!("the writer at {}: {why}", writer.http))?;
        *self.writer.lock() = writer.http;
        Ok(link)
    }

    /// Returns the LSN of the oldest snapshot in this region that the other has not invalidated.
    fn floor(&self, vdl: Lsn) -> Lsn {
        self.source.follower_horizons().horizon(vdl).max(*self.void.lock())
    }

    fn note_void(&self, mark: Lsn) {
        let mut void = self.void.lock();
        *void = mark.max(*void);
    }

    /// Prepares for appending log up to `end`, which cannot remove what a snapshot at `end` needs.
    fn apply_void(&self, end: Lsn) {
        self.source.invalidate_snapshots_below(end.min(*self.void.lock()));
    }

    fn relay(&self, said: DurablePoint) {
        self.shown.record_upstream_vdl(said);
        self.volume.relay_durable_point(said);
    }

    /// Streams the log until the connection ends. Returns the reason, unless the connection closed cleanly.
    async fn stream(
        &self,
        mut link: Link,
        write: WriteHalf,
        append: &mut Append,
    ) -> Result<Option<String>, Stop> {
        let take = async {
            let mut order = ReorderBuffer::new(self.volume.last());
            let mut mtr = Vec::new();
            loop {
                let message = match link.next().await {
                    Ok(message) => message,
                    Err(why) => return Ok(Some(why)),
                };
                match message {
                    ToReplica::Batch(batch) => {
                        if let Err(error) = order.push(&batch) {
                            return Ok(Some(error.to_string()));
                        }
                    }
                    ToReplica::Void(mark) => self.note_void(mark),
                    ToReplica::Durable(said) if said.vdl >= order.last_returned_lsn() => {
                        self.relay(said);
                        loop {
                            match order.next_mtr(said.vdl, &mut mtr) {
                                Ok(true) => {
                                    self.apply_void(said.vdl);
                                    append.log(&mtr).await?;
                                }
                                Ok(false) => break,
                                Err(error) => return Ok(Some(error.to_string())),
                            }
                        }
                        if order.last_returned_lsn() != said.vdl {
                            let end = order.last_returned_lsn();
                            return Ok(Some(format!(
                                "the log between {end} and {} was not received",
                                said.vdl
                            )));
                        }
                    }
                    ToReplica::Durable(_)
                    | ToReplica::Members(_)
                    | ToReplica::Welcome(_)
                    | ToReplica::Writer(_) => {}
                }
            }
        };
        tokio::select! {
            taken = take => taken,
            why = self.report(write) => Ok(Some(why)),
        }
    }

    /// Reports this region's progress to the other region until the connection breaks.
    async fn report(&self, mut write: WriteHalf) -> String {
        let (mut told, mut at) = (ReplayProgress::default(), Instant::now());
        loop {
            let vdl = self.volume.vdl();
            let floor = self.floor(vdl);
            // This region never reads pages from the other region's storage, so it reports `Lsn::MAX` as its
            // read point and holds back no page versions there.
            let (reads, at_there) = (Lsn::MAX, self.shown.reached(vdl));
            let progress = ReplayProgress { applied: vdl, visible: vdl, floor, reads, at: at_there };
            if progress != told || at.elapsed() > PAUSE {
                let mut out = Vec::new();
                ToWriter::Progress(progress).encode(&mut out);
                if let Err(error) = write.write_all(&out).await {
                    return error.to_string();
                }
                (told, at) = (progress, Instant::now());
            }
            sleep(REPORT).await;
        }
    }

    /// Appends the archived log after this volume's end. The inner error explains why the archive could not be read.
    async fn archived(&self, append: &mut Append) -> Result<Result<(), String>, Stop> {
        let (archive, of) = (self.upstream.archive.clone(), (self.upstream.cluster, self.upstream.volume));
        loop {
            let log = match past::log_after(archive.clone(), of, self.volume.last()).await {
                Ok(log) => log,
                Err(error @ VolumeHistoryError::LogGone { .. }) => {
                    let name = &self.config.volume;
                    return Ok(Err(format!(
                        "{error}. This volume must be recreated: `sextant region follow {name} --anew ...`"
                    )));
                }
                Err(error) => return Ok(Err(format!("could not read the other region's archive: {error}"))),
            };
            let Some(last) = log.last().map(|record| record.lsn) else { return Ok(Ok(())) };
            // Any of these records may have changed the catalog, so report the last one as a catalog change.
            self.relay(DurablePoint { vdl: last, catalog: last, at: self.shown.reached(self.volume.vdl()) });
            self.apply_void(last);
            append.log(&log).await?;
            append.settle().await?;
        }
    }
}
