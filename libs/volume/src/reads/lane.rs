//! One lane: it takes commands, and keeps its own connections to the storage nodes and its own measurements of
//! them. No borrow is held across an await.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::RwLock;
use sextant_redo::{Lsn, NodeId, Page, PageId};
use tokio::sync::{Notify, mpsc, oneshot};

use super::copies::HedgeBudget;
use super::link::ReadLink;
use super::{LogRead, NodeRoute, PageRead, PagesRead, PagesReply, ReadSetup, Routes};
use crate::VolumeError;
use crate::host::Host;

/// The interval between checks for silent connections.
const SECOND: Duration = Duration::from_secs(1);

pub(super) enum Command {
    Page(PageRead, oneshot::Sender<Result<Page, VolumeError>>),
    Pages(PagesRead, oneshot::Sender<Option<PagesReply>>),
    PageLsns(Vec<PageId>, oneshot::Sender<Option<Vec<Lsn>>>),
    Log(LogRead, oneshot::Sender<Result<Option<Bytes>, VolumeError>>),
    Nodes(Vec<NodeRoute>),
}

pub(super) struct Lane {
    pub(super) host: Rc<dyn Host>,
    pub(super) setup: Arc<ReadSetup>,
    pub(super) routes: Arc<RwLock<Routes>>,
    pub(super) core: RefCell<LaneCore>,
    /// Notified when a connection becomes ready.
    pub(super) connected: Notify,
    /// Notified when the nodes are set.
    pub(super) nodes_set: Notify,
}

pub(super) struct LaneCore {
    /// Every node that was ever wanted.
    pub(super) nodes: Vec<Node>,
    /// The index of each node in `nodes`.
    pub(super) indexes: BTreeMap<NodeId, usize>,
    pub(super) next_request: u32,
    pub(super) reads: u64,
    pub(super) hedges: HedgeBudget,
    /// Whether a node has reported a newer writer, after which no copy is asked any more.
    pub(super) is_fenced: bool,
}

pub(super) struct Node {
    pub(super) route: NodeRoute,
    /// Whether the node hosts a segment of the volume.
    pub(super) is_wanted: bool,
    /// Whether a task maintains the connection.
    pub(super) has_task: bool,
    pub(super) link: Option<ReadLink>,
    /// The moving average latency of single-page reads.
    read_latency: Option<Duration>,
    /// The moving average latency per page of multi-page reads.
    shared_latency: Option<Duration>,
}

impl Node {
    fn new(route: NodeRoute) -> Node {
        Node {
            route,
            is_wanted: false,
            has_task: false,
            link: None,
            read_latency: None,
            shared_latency: None,
        }
    }

    /// Returns the expected latency of a read of `pages` pages, if one has been measured.
    pub(super) fn usual_latency(&self, pages: usize) -> Option<Duration> {
        if pages > 1 { self.shared_latency.map(|usual| usual * pages as u32) } else { self.read_latency }
    }

    /// Adds a read of `pages` pages to the latency average.
    pub(super) fn record_read_latency(&mut self, time: Duration, pages: usize) {
        let usual = if pages > 1 { &mut self.shared_latency } else { &mut self.read_latency };
        let time = time / pages.max(1) as u32;
        *usual = Some(usual.map_or(time, |usual| (usual * 7 + time) / 8));
        self.route.latency_us.store(self.read_latency.unwrap_or_default().as_micros() as u64, Relaxed);
    }
}

impl Lane {
    pub(super) fn new(host: Rc<dyn Host>, setup: Arc<ReadSetup>, routes: Arc<RwLock<Routes>>) -> Rc<Lane> {
        let core = RefCell::new(LaneCore {
            nodes: Vec::new(),
            indexes: BTreeMap::new(),
            next_request: 1,
            reads: 0,
            hedges: HedgeBudget::full(),
            is_fenced: false,
        });
        Rc::new(Lane { host, setup, routes, core, connected: Notify::new(), nodes_set: Notify::new() })
    }

    /// Serves commands until all their senders are dropped, or the volume is lost.
    pub(super) async fn serve(self: Rc<Self>, mut commands: mpsc::UnboundedReceiver<Command>) {
        let mut lost = std::pin::pin!(self.setup.lost.wait());
        let mut second = self.host.tick(SECOND);
        loop {
            tokio::select! {
                biased;
                _ = &mut lost => break,
                () = &mut second => {
                    second = self.host.tick(SECOND);
                    self.close_silent_links();
                }
                command = commands.recv() => match command {
                    Some(command) => self.start(command),
                    None => break,
                },
            }
        }
        self.setup.lost.set(VolumeError::Closed);
        self.set_nodes(Vec::new());
    }

    fn start(self: &Rc<Self>, command: Command) {
        let lane = Rc::clone(self);
        match command {
            Command::Page(wanted, reply) => self.answer(reply, lane.read_page(wanted)),
            Command::Pages(wanted, reply) => self.answer(reply, async move { lane.read_pages(wanted).await }),
            Command::PageLsns(pages, reply) => self.answer(reply, async move { lane.read_lsns(pages).await }),
            Command::Log(wanted, reply) => self.answer(reply, async move { lane.read_log(wanted).await }),
            Command::Nodes(nodes) => self.set_nodes(nodes),
        }
    }

    fn answer<T: 'static>(&self, reply: oneshot::Sender<T>, read: impl Future<Output = T> + 'static) {
        // `send` fails only if the caller has stopped waiting.
        self.host.spawn(Box::pin(async move { drop(reply.send(read.await)) }));
    }

    fn set_nodes(self: &Rc<Self>, wanted: Vec<NodeRoute>) {
        let mut core = self.core.borrow_mut();
        let LaneCore { nodes, indexes, .. } = &mut *core;
        nodes.iter_mut().for_each(|node| node.is_wanted = false);
        for route in wanted {
            let index = *indexes.entry(route.id).or_insert(nodes.len());
            if index == nodes.len() {
                nodes.push(Node::new(route.clone()));
            }
            let node = &mut nodes[index];
            if node.route.addr != route.addr {
                node.link = None;
            }
            (node.route, node.is_wanted) = (route, true);
            if !std::mem::replace(&mut node.has_task, true) {
                self.host.spawn(Box::pin(Rc::clone(self).run_link(index)));
            }
        }
        nodes.iter_mut().filter(|node| !node.is_wanted).for_each(|node| node.link = None);
        self.nodes_set.notify_waiters();
    }
}
