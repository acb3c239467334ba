//! The simulated writer of a follower volume. It copies pages from the source's archive, then log from the source's writer or
//! archive, until it is promoted. It uses the driver's code to read and order log, and the engine's `append.rs` to append it. The
//! steps mirror `engine/src/region/replicate.rs`, which cannot be used here because it needs sockets.

#[path = "../../../../engine/src/region/append.rs"]
mod append;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_history::archive::Archive;
use sextant_meta::region::{RegionChange, Upstream};
use sextant_redo::{Lsn, PageId, VolumeId};
use sextant_volume::directory::MetadataService;
use sextant_volume::follow::{EncodedRecord, ReorderBuffer, ToReplica};
use sextant_volume::host::{Host, timeout};
use sextant_volume::{LogStore, Volume, VolumeError, past};
use tokio::sync::mpsc;

use super::WriterOutput;
use super::directory::SimDirectory;
use super::machine::{DriverHost, Machine};
use crate::meta::MetaRequest;
use crate::profile::Profile;
use append::Append;

/// The pause before a retry.
const PAUSE: Duration = Duration::from_millis(200);

/// The channel of messages from the source volume's writer.
type News = mpsc::UnboundedReceiver<ToReplica>;

/// The reason why a follower stops copying log.
enum Stop {
    /// The volume must be reopened so that its writer can append records up to this LSN.
    Reach(Lsn),
    Volume(VolumeError),
}

impl From<VolumeError> for Stop {
    fn from(error: VolumeError) -> Stop {
        Stop::Volume(error)
    }
}

/// Results from the follower's task that have not been reported to the simulator's event loop yet.
#[derive(Default)]
struct FollowerResults {
    logged: Vec<Vec<(PageId, Lsn)>>,
    stop: Option<Stop>,
}

/// The replication state of a follower volume's writer.
pub(super) struct Follower {
    volume: Arc<Volume>,
    told: Rc<RefCell<FollowerResults>>,
    /// The volume being followed.
    source: VolumeId,
    /// Whether the follower wants a connection to the source's writer.
    listens: Rc<Cell<bool>>,
    heard: mpsc::UnboundedSender<ToReplica>,
    /// Consistency points that are not durable yet.
    waiting: VecDeque<Lsn>,
}

impl Follower {
    pub(super) fn start(
        volume: Arc<Volume>,
        upstream: Upstream,
        machine: &Rc<Machine>,
        directory: &Rc<SimDirectory>,
        profile: &Profile,
    ) -> Follower {
        let told = Rc::<RefCell<FollowerResults>>::default();
        let (source, listens) = (upstream.volume, Rc::<Cell<bool>>::default());
        let (heard, mut news) = mpsc::unbounded_channel();
        let life = FollowerTask {
            volume: Arc::clone(&volume),
            archive: directory.archives().expect("a follower has an archive")(&upstream.archive),
            begins: upstream.begins.expect("a follower has a start LSN"),
            upstream,
            seam: DriverHost(Rc::clone(machine)),
            directory: Rc::clone(directory),
            pages: profile.pages() as usize,
            gap: Duration::from_micros(profile.commit_gap / 4),
            listens: Rc::clone(&listens),
            told: Rc::clone(&told),
        };
        DriverHost(Rc::clone(machine)).spawn(Box::pin(async move {
            let stop = tokio::select! {
                biased;
                () = life.promoted() => life.leave().await,
                Err(stop) = life.take_all(&mut news) => stop,
            };
            life.told.borrow_mut().stop = Some(stop);
        }));
        Follower { volume, told, source, listens, heard, waiting: VecDeque::new() }
    }

    pub(super) fn source(&self) -> VolumeId {
        self.source
    }

    /// Returns the follower's last LSN, or `None` if it is not currently trying to stream from the source's
    /// writer.
    pub(super) fn has(&self) -> Option<Lsn> {
        self.listens.get().then(|| self.volume.last())
    }

    /// Passes a message from the source's writer to the follower's task.
    pub(super) fn on_message(&self, news: ToReplica) {
        // Ignore a send error: the task may have ended.
        let _ = self.heard.send(news);
    }

    /// Reports what was logged and what is durable. Returns the reason if the process must exit.
    pub(super) fn report_results(&mut self, out: &mut Vec<WriterOutput>) -> Option<String> {
        let FollowerResults { logged, stop } = self.told.take();
        for changes in logged {
            self.waiting.extend(changes.last().map(|(_, cpl)| *cpl));
            out.push(WriterOutput::Copied { changes });
        }
        while let Some(cpl) = self.waiting.pop_front_if(|cpl| *cpl <= self.volume.vdl()) {
            out.push(WriterOutput::Acked { cpl });
        }
        Some(match stop? {
            Stop::Reach(reach) => {
                out.push(WriterOutput::Reopen { reach });
                format!("the volume must be reopened to allow LSNs up to {reach}")
            }
            Stop::Volume(error) => error.to_string(),
        })
    }
}

struct FollowerTask {
    volume: Arc<Volume>,
    archive: Rc<dyn Archive>,
    upstream: Upstream,
    begins: Lsn,
    seam: DriverHost,
    directory: Rc<SimDirectory>,
    /// The maximum number of pages in the source volume.
    pages: usize,
    /// The pause between two mini-transactions, so that faults can interrupt the copy.
    gap: Duration,
    listens: Rc<Cell<bool>>,
    told: Rc<RefCell<FollowerResults>>,
}

impl FollowerTask {
    async fn take_all(&self, news: &mut News) -> Result<Infallible, Stop> {
        let (mut append, of) = (Append::new(&self.volume), (self.upstream.cluster, self.upstream.volume));
        while self.volume.last() < self.begins {
            if self.begins > self.volume.lsn_limit() {
                return Err(Stop::Reach(self.begins));
            }
            self.volume.set_batch_timestamps(false);
            let (sender, mut pages) = mpsc::channel(self.pages);
            // Ignore an archive error: the pages read so far are still valid and in order.
            let _ = past::read_pages(&*self.archive, of, (self.begins, self.volume.last()), &sender).await;
            while let Ok(Ok((page, image))) = pages.try_recv() {
                append.page(page, &image).await?;
                self.logged(vec![(page, image.lsn())]).await;
            }
            self.seam.sleep(PAUSE).await;
        }
        append.settle().await?;
        self.volume.set_batch_timestamps(true);
        loop {
            self.listens.set(true);
            let streamed = self.stream(&mut append, news).await;
            self.listens.set(false);
            streamed?;
            // Catch up from the archive. The delay also gives the simulator time to notice that the
            // connection is closed.
            while let Ok(log) = past::read_log(&*self.archive, of, self.volume.last()).await
                && !log.is_empty()
            {
                self.append(&mut append, &log).await?;
            }
            while news.try_recv().is_ok() {}
        }
    }

    /// Streams log until the source's writer goes silent, no longer has the next record, or sends inconsistent log.
    async fn stream(&self, append: &mut Append, news: &mut News) -> Result<(), Stop> {
        let (mut order, mut mtr) = (None, Vec::new());
        while let Some(Some(message)) = timeout(&self.seam, PAUSE, news.recv()).await {
            match (message, &mut order) {
                (ToReplica::Welcome(welcome), _) if welcome.goes_on => {
                    order = Some(ReorderBuffer::new(self.volume.last()))
                }
                (ToReplica::Welcome(_), _) | (_, None) => break,
                (ToReplica::Batch(batch), Some(order)) => {
                    let Ok(()) = order.push(&batch) else { break };
                }
                (ToReplica::Durable(reported), Some(order)) => {
                    while order.next_mtr(reported.vdl, &mut mtr).is_ok_and(|is_next| is_next) {
                        self.append(append, &mtr).await?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Appends complete mini-transactions, one at a time.
    async fn append(&self, append: &mut Append, log: &[EncodedRecord]) -> Result<(), Stop> {
        let is_cpl = |located: &EncodedRecord| located.record().is_ok_and(|record| record.links.is_cpl);
        for mtr in log.split_inclusive(is_cpl) {
            append.log(mtr).await?;
            let records = mtr.iter().flat_map(EncodedRecord::record);
            self.logged(records.map(|record| (record.page, record.links.lsn)).collect()).await;
        }
        Ok(())
    }

    async fn logged(&self, changes: Vec<(PageId, Lsn)>) {
        self.told.borrow_mut().logged.push(changes);
        self.seam.sleep(self.gap).await;
    }

    /// Resolves when promotion was requested and the volume has all its pages.
    async fn promoted(&self) {
        let name = self.volume.status().name;
        loop {
            self.seam.sleep(PAUSE).await;
            let Ok(info) = self.directory.volume(&name).await else { continue };
            if info.region.follows.is_none_or(|follows| follows.ends) && self.volume.vdl() >= self.begins {
                return;
            }
        }
    }

    /// Records in the metadata service the LSN at which the volume's own log begins.
    async fn leave(&self) -> Stop {
        let (id, epoch, lsn) = (self.volume.status().volume, self.volume.epoch(), self.volume.last());
        if let Err(error) = self.volume.wait_locally_durable(lsn).await {
            return error.into();
        }
        // If this writer is fenced meanwhile, it loses the volume and the process exits, which ends this loop.
        while self.directory.ask(id, MetaRequest::Region(RegionChange::Leave { epoch, lsn })).await.is_err() {
            self.seam.sleep(PAUSE).await;
        }
        Stop::Reach(Lsn::ZERO)
    }
}
