//! Page reads, for writers and replicas. They run in lanes, each of which has its own thread and its own
//! connection to every storage node, so that they never delay a commit. The simulator runs a lane as a task.
//!
//! | module | purpose |
//! | --- | --- |
//! | `routes` | the epochs, the VDL and the usable copies, which all lanes share |
//! | `lane` | one lane's commands and nodes |
//! | `link` | one lane's connection to one node |
//! | `copies`, `read_order` | chooses the copy for a read, and duplicates slow reads |
//! | `read`, `read_many` | single-page and multi-page reads |
//! | `lookups` | reads of page LSNs, and of the log that a replica has missed |

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod copies;
mod lane;
mod link;
mod lookups;
mod read;
mod read_many;
mod read_order;
mod routes;

use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::RwLock;
use sextant_node::statement;
use sextant_redo::wire::{Request, SegmentError};
use sextant_redo::{ClusterId, Geometry, Lsn, Page, PageId, VolumeId};
use tokio::sync::{mpsc, oneshot};

use crate::host::{Host, spawn_thread};
use crate::lost::LossSignal;
use crate::past::PointInTimeReader;
use crate::{Tuning, VolumeError};
pub(crate) use copies::ReadPoint;
use lane::{Command, Lane};
pub(crate) use lookups::LogRead;
use read::PageRead;
pub(crate) use read_many::{PagesRead, PagesReply};
pub(crate) use routes::{GroupRoute, NodeRoute, Routes};

/// What the lanes of one volume need to start.
pub(crate) struct ReadSetup {
    pub(crate) cluster: ClusterId,
    pub(crate) volume: VolumeId,
    pub(crate) geometry: Geometry,
    pub(crate) tuning: Tuning,
    /// The source of the pages that a branch has not written itself.
    pub(crate) origin: Option<Arc<PointInTimeReader>>,
    /// The lanes stop when this is set.
    pub(crate) lost: Arc<LossSignal>,
    /// Receives the refusals that tell a writer of a newer epoch. A replica learns epochs from its writer.
    pub(crate) refusals: Option<mpsc::UnboundedSender<SegmentError>>,
}

/// A handle to the lanes of one volume. They stop when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct Reads {
    pub(crate) setup: Arc<ReadSetup>,
    pub(crate) routes: Arc<RwLock<Routes>>,
    lanes: Vec<mpsc::UnboundedSender<Command>>,
}

impl Reads {
    /// Starts `count` lanes, and at least one, on threads of their own.
    pub(crate) fn on_threads(setup: ReadSetup, count: usize) -> Result<Reads, VolumeError> {
        let mut reads = Reads { setup: Arc::new(setup), routes: Arc::default(), lanes: Vec::new() };
        for _ in 0..count.max(1) {
            let (lane, commands) = mpsc::unbounded_channel();
            let (setup, routes) = (Arc::clone(&reads.setup), Arc::clone(&reads.routes));
            spawn_thread("volume-reader", move |host| Lane::new(host, setup, routes).serve(commands))?;
            reads.lanes.push(lane);
        }
        Ok(reads)
    }

    /// Starts one lane as a task of `host`.
    pub(crate) fn on_host(setup: ReadSetup, host: &Rc<dyn Host>) -> Reads {
        let (lane, commands) = mpsc::unbounded_channel();
        let reads = Reads { setup: Arc::new(setup), routes: Arc::default(), lanes: vec![lane] };
        let lane = Lane::new(Rc::clone(host), Arc::clone(&reads.setup), Arc::clone(&reads.routes));
        host.spawn(Box::pin(lane.serve(commands)));
        reads
    }

    /// Sets the nodes to which the lanes stay connected, and makes them retry failed connections now.
    pub(crate) fn set_nodes(&self, nodes: &[NodeRoute]) {
        for lane in &self.lanes {
            // An error only means that the volume is closed.
            let _ = lane.send(Command::Nodes(nodes.to_vec()));
        }
    }

    /// Sends a command to the lane of `page`. A lane that has stopped drops the reply's sender.
    fn send<T>(
        &self,
        page: PageId,
        command: impl FnOnce(oneshot::Sender<T>) -> Command,
    ) -> oneshot::Receiver<T> {
        let (reply, answer) = oneshot::channel();
        let lane = page.0 as usize / Request::READ_PAGES_MAX % self.lanes.len();
        let _ = self.lanes[lane].send(command(reply));
        answer
    }

    fn stop_reason(&self) -> VolumeError {
        self.setup.lost.reason().cloned().unwrap_or(VolumeError::Closed)
    }

    /// Reads a page at `at`, or else at the VDL.
    pub(crate) fn page(
        &self,
        page: PageId,
        at: Option<ReadPoint>,
    ) -> impl Future<Output = Result<Page, VolumeError>> + Send {
        let wanted = PageRead { page, at, statement: statement::current_id() };
        async move {
            let answer = self.send(page, |reply| Command::Page(wanted, reply));
            answer.await.unwrap_or_else(|_| Err(self.stop_reason()))
        }
    }

    /// Starts a read of several pages.
    pub(crate) fn pages(&self, wanted: PagesRead) -> oneshot::Receiver<Option<PagesReply>> {
        let first = wanted.pages.first().copied().unwrap_or(PageId(0));
        self.send(first, |reply| Command::Pages(wanted, reply))
    }

    /// Starts a read of the LSNs of pages; see [`crate::LogStore::read_page_lsns`].
    pub(crate) fn page_lsns(
        &self,
        pages: &[PageId],
    ) -> impl Future<Output = Option<Vec<Lsn>>> + Send + use<> {
        let geometry = self.setup.geometry;
        let answers: Vec<_> = pages
            .chunk_by(|a, b| geometry.pg_for_page(*a) == geometry.pg_for_page(*b))
            .flat_map(|some| some.chunks(Request::PAGE_LSNS_MAX))
            .map(|some| self.send(some[0], |reply| Command::PageLsns(some.to_vec(), reply)))
            .collect();
        async move {
            let mut lsns = Vec::new();
            for answer in answers {
                lsns.extend(answer.await.ok()??);
            }
            Some(lsns)
        }
    }

    /// Starts a read of durable log; see [`crate::follow::PageSource::read_log`].
    pub(crate) fn log(
        &self,
        wanted: LogRead,
    ) -> impl Future<Output = Result<Option<Bytes>, VolumeError>> + Send {
        let answer =
            self.send(self.setup.geometry.first_page(wanted.pg), |reply| Command::Log(wanted, reply));
        async move { answer.await.unwrap_or_else(|_| Err(self.stop_reason())) }
    }
}

impl std::fmt::Debug for Reads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reads").field("volume", &self.setup.volume).finish_non_exhaustive()
    }
}
