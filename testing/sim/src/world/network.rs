//! The simulated network, in which messages have exponentially distributed latency and can be lost. Messages between storage nodes
//! can also be duplicated and, unless the profile forbids it, reordered. Partitions isolate nodes in one or both directions.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::wire::{Reply, Request};
use sextant_segment_store::core::ReplyAddress;

use super::links::ToNode;
use super::{Event, World};
use crate::meta::MetaCall;
use crate::profile::Profile;
use crate::rng::Rng;
use crate::schedule::Time;
use crate::writer::WriterOutput;

/// A network partition that isolates a set of nodes.
pub(super) struct NetworkPartition {
    pub(super) nodes: BTreeSet<usize>,
    /// Whether messages to the isolated nodes are lost.
    pub(super) to: bool,
    /// Whether messages from the isolated nodes are lost.
    pub(super) from: bool,
}

/// The sender of a request to a storage node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Requester {
    /// A writer, identified by its connection.
    Writer(u64),
    Node(usize),
}

impl Requester {
    /// Returns the connection ID under which the node sees this sender.
    pub(super) fn connection(self) -> u64 {
        match self {
            Requester::Writer(link) => 2 * link,
            Requester::Node(node) => 2 * node as u64 + 1,
        }
    }

    fn of(connection: u64) -> Requester {
        let number = connection / 2;
        if connection.is_multiple_of(2) {
            Requester::Writer(number)
        } else {
            Requester::Node(number as usize)
        }
    }
}

/// A partition between writers and the metadata service.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct MetaCut {
    /// Whether requests are lost.
    pub(super) to: bool,
    /// Whether responses are lost.
    pub(super) from: bool,
}

/// A scenario's predicate on a node and a request. Requests that match are dropped.
pub(crate) type Filter = fn(usize, &Request) -> bool;

pub(super) struct Network {
    pub(super) meta_cut: MetaCut,
    /// A scenario's filter, which drops the matching requests to nodes.
    pub(super) filter: Option<Filter>,
    /// Whether storage nodes cannot reach one another.
    pub(super) peers_silent: bool,
    pub(super) cuts: BTreeMap<u64, NetworkPartition>,
    pub(super) clogged: BTreeSet<usize>,
    next_cut: u64,
    pub(super) loss_ppm: u64,
    pub(super) duplicate_ppm: u64,
    /// The arrival time of the last message between two nodes, by requester, responder and direction.
    last: BTreeMap<(usize, usize, bool), Time>,
    pub(super) lost: u64,
    /// The number of broken connections.
    pub(super) broken: u64,
    pub(super) duplicated: u64,
}

impl Network {
    pub(super) fn new(profile: &Profile) -> Network {
        Network {
            meta_cut: MetaCut::default(),
            filter: None,
            peers_silent: profile.peers_silent,
            cuts: BTreeMap::new(),
            clogged: BTreeSet::new(),
            next_cut: 0,
            loss_ppm: profile.loss_ppm,
            duplicate_ppm: profile.duplicate_ppm,
            last: BTreeMap::new(),
            lost: 0,
            broken: 0,
            duplicated: 0,
        }
    }

    pub(super) fn cut(&mut self, cut: NetworkPartition) -> u64 {
        self.next_cut += 1;
        self.cuts.insert(self.next_cut, cut);
        self.next_cut
    }

    pub(super) fn end_cut(&mut self, cut: u64) {
        self.cuts.remove(&cut);
    }

    pub(super) fn is_cut(&self, node: usize) -> bool {
        self.cuts.values().any(|cut| cut.nodes.contains(&node))
    }

    /// Whether a partition blocks messages from `from` to `to`. Nodes that are isolated together can still reach each other.
    pub(super) fn blocks(&self, from: Option<usize>, to: Option<usize>) -> bool {
        self.cuts.values().any(|cut| {
            let inside = |end: Option<usize>| end.is_some_and(|node| cut.nodes.contains(&node));
            match (inside(from), inside(to)) {
                (true, false) => cut.from,
                (false, true) => cut.to,
                _ => false,
            }
        })
    }

    fn is_clogged(&self, asker: usize, node: usize) -> bool {
        self.clogged.contains(&node) || self.clogged.contains(&asker)
    }

    pub(super) fn loses(&mut self, rng: &mut Rng) -> bool {
        let lost = rng.chance_ppm(self.loss_ppm);
        self.lost += u64::from(lost);
        lost
    }

    pub(super) fn delay(&self, rng: &mut Rng, profile: &Profile) -> Time {
        30 + rng.exponential(profile.delay)
    }
}

impl World {
    /// Returns the arrival times of a message between two nodes: none if it is lost, two if it is duplicated.
    fn arrival_times(&mut self, asker: usize, node: usize, to: bool) -> Vec<Time> {
        let (near, far) = (Some(asker), Some(node));
        let (from, into) = if to { (near, far) } else { (far, near) };
        let are_apart = self.stage.apart.contains(&asker) != self.stage.apart.contains(&node);
        if are_apart || self.network.blocks(from, into) || self.network.loses(&mut self.rng) {
            return Vec::new();
        }
        let copies = 1 + usize::from(self.rng.chance_ppm(self.network.duplicate_ppm));
        self.network.duplicated += copies as u64 - 1;
        let slow = if self.network.is_clogged(asker, node) { 30 } else { 1 };
        (0..copies)
            .map(|_| {
                let mut at = self.schedule.now() + slow * self.network.delay(&mut self.rng, &self.profile);
                if !self.profile.reorder {
                    let last = self.network.last.entry((asker, node, to)).or_default();
                    at = at.max(*last + 1);
                    *last = at;
                }
                at
            })
            .collect()
    }

    pub(super) fn reply(&mut self, node: usize, ticket: ReplyAddress, reply: Reply) {
        match Requester::of(ticket.connection) {
            Requester::Writer(link) => self.reply_to_writer(node, link, ticket, reply),
            Requester::Node(asker) => {
                for at in self.arrival_times(asker, node, false) {
                    let (id, reply) = (ticket.request, reply.clone());
                    self.schedule.schedule_at(at, Event::ToAsker { asker, node, id, reply });
                }
            }
        }
    }

    /// Sends a request from one node to another.
    pub(super) fn send_peer_request(&mut self, asker: usize, node: usize, id: u64, request: &Request) {
        for at in self.arrival_times(asker, node, true) {
            let request = request.clone();
            self.schedule.schedule_at(at, Event::ToNode { asker, node, id, request });
        }
    }

    /// Sends a writer's message, or schedules its timer.
    pub(super) fn route(&mut self, writer: usize, out: WriterOutput) {
        match out {
            WriterOutput::Dial { link, node } => self.dial(writer, link, node),
            WriterOutput::Frame { link, id, request, bytes, to } => {
                let node = to.or_else(|| self.links.get(&link).map(|link| link.node));
                let filter = self.network.filter;
                if node.is_some_and(|node| filter.is_some_and(|loses| loses(node, &request))) {
                    if let Some(process) = self.writers.get_mut(&writer) {
                        process.writer.on_delivered(link, bytes);
                    }
                    return;
                }
                self.send_to_node(link, ToNode::Frame { id, request, bytes, to });
            }
            WriterOutput::Close { link } => self.send_to_node(link, ToNode::Close),
            WriterOutput::ToMeta { id, request } => {
                let volume = if let MetaCall::Of(volume, _) = &request { Some(*volume) } else { None };
                self.asked.insert((writer, id), (self.schedule.now(), volume));
                if !self.network.meta_cut.to && !self.network.loses(&mut self.rng) {
                    let after = self.network.delay(&mut self.rng, &self.profile);
                    self.schedule.schedule_after(after, Event::ToMeta { writer, id, request });
                }
            }
            WriterOutput::Timer { after, timer } => {
                self.schedule.schedule_after(after, Event::Alarm { writer, timer })
            }
            WriterOutput::Reached(what) => self.stats.record_fault(what),
            WriterOutput::Opened { .. }
            | WriterOutput::Logged { .. }
            | WriterOutput::Copied { .. }
            | WriterOutput::Reopen { .. }
            | WriterOutput::Points { .. }
            | WriterOutput::Acked { .. }
            | WriterOutput::Served { .. }
            | WriterOutput::Refused { .. }
            | WriterOutput::Read { .. }
            | WriterOutput::ConfirmationRequested { .. }
            | WriterOutput::Newest { .. }
            | WriterOutput::ReplicaAdvanced { .. }
            | WriterOutput::Cached { .. }
            | WriterOutput::ApplyFailed { .. }
            | WriterOutput::Ended { .. } => {}
        }
    }
}
