//! The writer of a volume that follows another one: pages out of that one's archive, then log from its writer or else from the archive, until
//! it is promoted. Log is read and ordered by the driver's crate, and appended by the engine's own file. The order of the steps is that of
//! `engine/src/region/life.rs`, which needs sockets.

#[path = "../../../engine/src/region/append.rs"]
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
use sextant_volume::directory::Directory;
use sextant_volume::follow::{Located, Order, ToReplica};
use sextant_volume::host::{Host, timeout};
use sextant_volume::{LogStore, Volume, VolumeError, past};
use tokio::sync::mpsc;

use super::Out;
use super::directory::SimDirectory;
use super::machine::{Machine, Seam};
use crate::meta::MetaRequest;
use crate::profile::Profile;
use append::Append;

/// Before something is tried again.
const PAUSE: Duration = Duration::from_millis(200);

/// What the other volume's writer says.
type News = mpsc::UnboundedReceiver<ToReplica>;

/// Why a volume takes no more log.
enum Stop {
    /// It is to be opened again, with room for records up to there.
    Reach(Lsn),
    Volume(VolumeError),
}

impl From<VolumeError> for Stop {
    fn from(error: VolumeError) -> Stop {
        Stop::Volume(error)
    }
}

/// What the task has to tell.
#[derive(Default)]
struct Told {
    logged: Vec<Vec<(PageId, Lsn)>>,
    stop: Option<Stop>,
}

/// See the module.
pub(super) struct Follower {
    volume: Arc<Volume>,
    told: Rc<RefCell<Told>>,
    /// The volume that it follows.
    source: VolumeId,
    /// It wants a connection to that one's writer.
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
        let told = Rc::<RefCell<Told>>::default();
        let (source, listens) = (upstream.volume, Rc::<Cell<bool>>::default());
        let (heard, mut news) = mpsc::unbounded_channel();
        let life = Life {
            volume: Arc::clone(&volume),
            archive: directory.archives().expect("it follows out of an archive")(&upstream.archive),
            begins: upstream.begins.expect("it was made to follow"),
            upstream,
            seam: Seam(Rc::clone(machine)),
            directory: Rc::clone(directory),
            pages: profile.pages() as usize,
            gap: Duration::from_micros(profile.commit_gap / 4),
            listens: Rc::clone(&listens),
            told: Rc::clone(&told),
        };
        Seam(Rc::clone(machine)).spawn(Box::pin(async move {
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

    /// Its last record, while it wants a connection.
    pub(super) fn has(&self) -> Option<Lsn> {
        self.listens.get().then(|| self.volume.last())
    }

    /// The other volume's writer says something.
    pub(super) fn hear(&self, news: ToReplica) {
        // The task may have ended.
        let _ = self.heard.send(news);
    }

    /// Tells what was logged and what is durable; says why the process ends, if it does.
    pub(super) fn tell(&mut self, out: &mut Vec<Out>) -> Option<String> {
        let Told { logged, stop } = self.told.take();
        for changes in logged {
            self.waiting.extend(changes.last().map(|(_, cpl)| *cpl));
            out.push(Out::Copied { changes });
        }
        while let Some(cpl) = self.waiting.pop_front_if(|cpl| *cpl <= self.volume.vdl()) {
            out.push(Out::Acked { cpl });
        }
        Some(match stop? {
            Stop::Reach(reach) => {
                out.push(Out::Again { reach });
                format!("the volume is to be opened again, up to {reach}")
            }
            Stop::Volume(error) => error.to_string(),
        })
    }
}

struct Life {
    volume: Arc<Volume>,
    archive: Rc<dyn Archive>,
    upstream: Upstream,
    begins: Lsn,
    seam: Seam,
    directory: Rc<SimDirectory>,
    /// Of the other volume, at most.
    pages: usize,
    /// Between two mini-transactions, so that faults find it at work.
    gap: Duration,
    listens: Rc<Cell<bool>>,
    told: Rc<RefCell<Told>>,
}

impl Life {
    async fn take_all(&self, news: &mut News) -> Result<Infallible, Stop> {
        let (mut append, of) = (Append::new(&self.volume), (self.upstream.cluster, self.upstream.volume));
        while self.volume.last() < self.begins {
            if self.begins > self.volume.reach() {
                return Err(Stop::Reach(self.begins));
            }
            self.volume.tell_seconds(false);
            let (sender, mut pages) = mpsc::channel(self.pages);
            // What came before the archive failed is in order all the same.
            let _ = past::read_pages(&*self.archive, of, (self.begins, self.volume.last()), &sender).await;
            while let Ok(Ok((page, image))) = pages.try_recv() {
                append.page(page, &image).await?;
                self.logged(vec![(page, image.lsn())]).await;
            }
            self.seam.sleep(PAUSE).await;
        }
        append.settle().await?;
        self.volume.tell_seconds(true);
        loop {
            self.listens.set(true);
            let streamed = self.stream(&mut append, news).await;
            self.listens.set(false);
            streamed?;
            // Also gives the world time to see that the connection is closed.
            while let Ok(log) = past::read_log(&*self.archive, of, self.volume.last()).await
                && !log.is_empty()
            {
                self.append(&mut append, &log).await?;
            }
            while news.try_recv().is_ok() {}
        }
    }

    /// Takes log as it is written, until the other writer is silent, does not keep what is next, or sends what does not fit.
    async fn stream(&self, append: &mut Append, news: &mut News) -> Result<(), Stop> {
        let (mut order, mut mtr) = (None, Vec::new());
        while let Some(Some(message)) = timeout(&self.seam, PAUSE, news.recv()).await {
            match (message, &mut order) {
                (ToReplica::Welcome(welcome), _) if welcome.goes_on => {
                    order = Some(Order::new(self.volume.last()))
                }
                (ToReplica::Welcome(_), _) | (_, None) => break,
                (ToReplica::Batch(batch), Some(order)) => {
                    let Ok(()) = order.push(&batch) else { break };
                }
                (ToReplica::Durable(said), Some(order)) => {
                    while order.next(said.vdl, &mut mtr).is_ok_and(|is_next| is_next) {
                        self.append(append, &mtr).await?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Whole mini-transactions, one by one.
    async fn append(&self, append: &mut Append, log: &[Located]) -> Result<(), Stop> {
        let is_cpl = |located: &Located| located.record().is_ok_and(|record| record.links.is_cpl);
        for mtr in log.split_inclusive(is_cpl) {
            append.log(mtr).await?;
            let records = mtr.iter().flat_map(Located::record);
            self.logged(records.map(|record| (record.page, record.links.lsn)).collect()).await;
        }
        Ok(())
    }

    async fn logged(&self, changes: Vec<(PageId, Lsn)>) {
        self.told.borrow_mut().logged.push(changes);
        self.seam.sleep(self.gap).await;
    }

    /// Ends when the volume is to be promoted, and has all pages.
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

    /// Puts on record where the volume's own log begins.
    async fn leave(&self) -> Stop {
        let (id, epoch, lsn) = (self.volume.status().volume, self.volume.epoch(), self.volume.last());
        if let Err(error) = self.volume.settled(lsn).await {
            return error.into();
        }
        // One that is fenced meanwhile loses the volume, and ends by that.
        while self.directory.ask(id, MetaRequest::Region(RegionChange::Leave { epoch, lsn })).await.is_err() {
            self.seam.sleep(PAUSE).await;
        }
        Stop::Reach(Lsn::ZERO)
    }
}
