//! A writer's simulated machine, which implements the driver's [`Host`] trait in virtual time. Tasks run on
//! the process's executor, timers are scheduled events, and connections carry frames that the simulator's
//! event loop delivers.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use sextant_redo::wire::{Reply, Request};
use sextant_segment_store::host::Host as _;
use sextant_volume::host::{Clock, Connection, Host, LocalFuture, Moment};
use tokio::sync::oneshot;

use super::connection::Link;
use crate::archive::{SimArchive, WallClock};
use crate::meta::{MetaCall, node_at};
use crate::node::agenda::{Agenda, EventRequest, SimHost};
use crate::schedule::Time;
use crate::stats::DriverStats;

/// A network action of a writer's process.
#[derive(Debug)]
pub(crate) enum Sent {
    /// Opens a connection to a node.
    Dial { link: u64, node: usize },
    /// Sends a request frame of `bytes` bytes.
    Frame { link: u64, id: u64, request: Request, bytes: usize },
    /// Closes a connection.
    Close { link: u64 },
    /// Sends a request to the metadata service.
    ToMeta { id: u64, request: MetaCall },
}

/// The process's clock, in a form that can be shared between threads.
#[derive(Default)]
struct SimClock(AtomicU64);

impl Clock for SimClock {
    fn now(&self) -> Moment {
        Duration::from_micros(self.0.load(SeqCst))
    }
}

/// The executor, clock and connections of one writer process.
pub(crate) struct Machine {
    pub(super) host: Rc<SimHost>,
    pub(super) stats: Rc<RefCell<DriverStats>>,
    clock: Arc<SimClock>,
    agenda: Rc<Agenda>,
    sent: Rc<RefCell<Vec<Sent>>>,
    /// The number of the next connection, unique across writers.
    next_link: Cell<u64>,
    dialing: RefCell<BTreeMap<u64, oneshot::Sender<bool>>>,
    links: RefCell<BTreeMap<u64, Weak<Link>>>,
    /// The target node of every connection ever attempted.
    nodes: RefCell<BTreeMap<u64, usize>>,
    /// The source of wall-clock time, which only a run with an archive needs.
    archive: Option<Rc<SimArchive>>,
}

impl Machine {
    /// Creates the machine of writer `number`.
    pub(super) fn new(number: usize, archive: Option<Rc<SimArchive>>) -> Machine {
        let agenda = Rc::new(Agenda::default());
        Machine {
            host: Rc::new(SimHost::new(Rc::clone(&agenda))),
            stats: Rc::default(),
            clock: Arc::default(),
            agenda,
            sent: Rc::default(),
            next_link: Cell::new((number as u64) << 24),
            dialing: RefCell::default(),
            links: RefCell::default(),
            nodes: RefCell::default(),
            archive,
        }
    }

    pub(super) fn set_now(&self, now: Time) {
        self.host.set_now(now);
        self.clock.0.store(now, SeqCst);
    }

    /// Runs the process's tasks until all are waiting.
    pub(super) fn run(&self) {
        self.host.executor.run();
    }

    /// Returns the number of unfinished tasks.
    pub(super) fn tasks(&self) -> usize {
        self.host.executor.len()
    }

    /// Kills the process.
    pub(super) fn kill(&self) {
        self.host.kill();
    }

    /// Queues a network action for the simulator's event loop.
    pub(super) fn send(&self, sent: Sent) {
        self.sent.borrow_mut().push(sent);
    }

    /// Removes and returns the network actions since the last call.
    pub(super) fn take_sent(&self) -> Vec<Sent> {
        self.sent.take()
    }

    /// Removes and returns the timers set since the last call.
    pub(super) fn take_timers(&self) -> Vec<EventRequest> {
        self.agenda.take()
    }

    /// Fires an expired timer.
    pub(super) fn fire(&self, number: u64) {
        self.host.fire(number);
    }

    /// Completes a connection attempt that a node has accepted or refused.
    pub(super) fn dialed(&self, link: u64, accepted: bool) {
        if let Some(dialing) = self.dialing.borrow_mut().remove(&link) {
            // Ignore a send error: the driver may have timed out.
            let _ = dialing.send(accepted);
        }
    }

    /// Returns the node at the other end of a connection.
    pub(super) fn node_of(&self, link: u64) -> usize {
        self.nodes.borrow()[&link]
    }

    fn link(&self, link: u64) -> Option<Rc<Link>> {
        self.links.borrow().get(&link).and_then(Weak::upgrade)
    }

    /// Delivers a reply on a connection.
    pub(super) fn receive(&self, link: u64, id: u64, reply: &Reply) {
        if let Some(link) = self.link(link) {
            link.receive(id, reply);
        }
    }

    /// Marks a connection as reset.
    pub(super) fn reset(&self, link: u64) {
        if let Some(link) = self.link(link) {
            link.reset();
        }
    }

    /// Frees `bytes` of a connection's send buffer. Returns whether a task was waiting for space.
    pub(super) fn delivered(&self, link: u64, bytes: usize) -> bool {
        self.link(link).is_some_and(|link| link.delivered(bytes))
    }
}

/// The driver's `Host` implementation for a simulated machine.
pub(super) struct DriverHost(pub(super) Rc<Machine>);

impl Host for DriverHost {
    fn clock(&self) -> Arc<dyn Clock> {
        self.0.clock.clone()
    }

    fn now(&self) -> Moment {
        self.0.host.now()
    }

    fn unix_micros(&self) -> u64 {
        self.0
            .archive
            .as_ref()
            .map_or(0, |archive| archive.clocks.own(WallClock::Writer, archive.second(self.now())))
    }

    fn steady_micros(&self) -> u64 {
        self.0.archive.as_ref().map_or(0, |archive| archive.second(self.now()) * 1_000_000)
    }

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        self.0.host.sleep(time)
    }

    fn spawn(&self, task: LocalFuture<'static, ()>) {
        self.0.host.spawn(task);
    }

    fn connect(&self, addr: SocketAddr) -> LocalFuture<'static, io::Result<Rc<dyn Connection>>> {
        let machine = Rc::clone(&self.0);
        let number = machine.next_link.get();
        machine.next_link.set(number + 1);
        let (tell, accepted) = oneshot::channel();
        machine.dialing.borrow_mut().insert(number, tell);
        machine.nodes.borrow_mut().insert(number, node_at(addr));
        machine.send(Sent::Dial { link: number, node: node_at(addr) });
        Box::pin(async move {
            if !accepted.await.unwrap_or(false) {
                return Err(ErrorKind::ConnectionRefused.into());
            }
            let link = Rc::new(Link::new(number, Rc::clone(&machine.sent), Rc::clone(&machine.stats)));
            machine.links.borrow_mut().insert(number, Rc::downgrade(&link));
            Ok(link as Rc<dyn Connection>)
        })
    }
}
