//! Simulated TCP connections between writers and storage nodes. Data arrives in order, delayed by packet loss or partitions,
//! unless the connection breaks. Data in flight to a node still arrives after its writer has died.

use std::collections::VecDeque;

use sextant_redo::wire::{Reply, Request};
use sextant_segment_store::core::ReplyAddress;

use super::network::Requester;
use super::{Event, World};
use crate::disk::CrashKind;
use crate::invariants::CheckResult;
use crate::schedule::{MS, Time};

/// The retransmission delay for a lost packet.
const SENT_AGAIN: Time = 200 * MS;
/// The percentage of lost packets that break their connection.
const BREAKS: u64 = 3;

/// A message in flight to a node.
pub(super) enum ToNode {
    Frame {
        id: u64,
        request: Request,
        bytes: usize,
        to: Option<usize>,
    },
    /// The writer has closed the connection, or has died.
    Close,
}

/// A message in flight to a writer.
pub(super) enum ToWriter {
    Reply {
        node: usize,
        id: u64,
        reply: Reply,
    },
    /// The connection broke.
    Reset,
}

/// The messages in flight in one direction of a connection.
struct LinkQueue<T> {
    waiting: VecDeque<T>,
    /// The arrival time of the last queued message.
    last: Time,
}

impl<T> Default for LinkQueue<T> {
    fn default() -> LinkQueue<T> {
        LinkQueue { waiting: VecDeque::new(), last: 0 }
    }
}

/// A connection that a node has accepted.
pub(super) struct Link {
    pub(super) writer: usize,
    pub(super) node: usize,
    /// The node's incarnation when it accepted the connection. A later incarnation does not know the connection.
    life: u64,
    to_node: LinkQueue<ToNode>,
    to_writer: LinkQueue<ToWriter>,
    is_closing: bool,
    is_broken: bool,
}

/// A direction of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    ToNode,
    ToWriter,
}

impl World {
    /// Returns the latency of a packet sent now. A lost packet may break the connection.
    fn packet_time(&mut self, link: u64, node: usize) -> Time {
        let slow = if self.network.clogged.contains(&node) { 30 } else { 1 };
        let time = slow * self.network.delay(&mut self.rng, &self.profile);
        if !self.network.loses(&mut self.rng) {
            return time;
        }
        if self.rng.chance_percent(BREAKS) {
            self.break_link(link);
        }
        time + SENT_AGAIN
    }

    /// Starts a writer's connection attempt to a node.
    pub(super) fn dial(&mut self, writer: usize, link: u64, node: usize) {
        let after = self.packet_time(link, node);
        self.schedule.schedule_after(after, Event::Dial { writer, link, node });
    }

    /// Handles a connection attempt at the node, or retries it later if the network is partitioned.
    pub(super) fn on_dial(&mut self, writer: usize, link: u64, node: usize) -> CheckResult {
        if self.network.blocks(None, Some(node)) || self.network.blocks(Some(node), None) {
            self.schedule.schedule_after(SENT_AGAIN, Event::Dial { writer, link, node });
            return Ok(());
        }
        let accepted = self.nodes[node].up;
        if accepted {
            let life = self.nodes[node].life;
            let (to_node, to_writer) = (LinkQueue::default(), LinkQueue::default());
            self.links.insert(
                link,
                Link { writer, node, life, to_node, to_writer, is_closing: false, is_broken: false },
            );
        }
        let after = self.network.delay(&mut self.rng, &self.profile);
        self.schedule.schedule_after(after, Event::Dialed { writer, link, accepted });
        Ok(())
    }

    /// Sends to a node. Nothing arrives on a connection that broke.
    pub(super) fn send_to_node(&mut self, link: u64, what: ToNode) {
        let Some(node) = self.links.get(&link).map(|link| link.node) else { return };
        let at = self.schedule.now() + self.packet_time(link, node);
        if let Some(known) = self.links.get_mut(&link).filter(|known| !known.is_closing && !known.is_broken) {
            known.is_closing = matches!(what, ToNode::Close);
            let at = at.max(known.to_node.last + 1);
            known.to_node.last = at;
            known.to_node.waiting.push_back(what);
            self.schedule.schedule_at(at, Event::Arrive { link, direction: Direction::ToNode });
        }
    }

    /// Sends to a writer.
    pub(super) fn send_to_writer(&mut self, link: u64, what: ToWriter) {
        let Some(node) = self.links.get(&link).map(|link| link.node) else { return };
        let at = self.schedule.now() + self.packet_time(link, node);
        if let Some(known) = self.links.get_mut(&link) {
            let at = at.max(known.to_writer.last + 1);
            known.to_writer.last = at;
            known.to_writer.waiting.push_back(what);
            self.schedule.schedule_at(at, Event::Arrive { link, direction: Direction::ToWriter });
        }
    }

    /// Delivers the next message, or retransmits it later if the network is partitioned or the node is down.
    pub(super) fn on_arrival(&mut self, link: u64, direction: Direction) -> CheckResult {
        let Some(known) = self.links.get_mut(&link) else { return Ok(()) };
        let (writer, node) = (known.writer, known.node);
        match direction {
            Direction::ToNode if self.network.blocks(None, Some(node)) || !self.nodes[node].up => {
                self.schedule.schedule_after(SENT_AGAIN, Event::Arrive { link, direction });
                Ok(())
            }
            Direction::ToNode if self.nodes[node].life != known.life => {
                self.break_link(link);
                Ok(())
            }
            Direction::ToNode => match known.to_node.waiting.pop_front() {
                Some(ToNode::Frame { id, request, bytes, to }) => {
                    if let Some(process) = self.writers.get_mut(&writer)
                        && process.writer.on_delivered(link, bytes)
                    {
                        self.with_writer(writer, |_, _, _, _| ())?;
                    }
                    self.deliver(Requester::Writer(link), to.unwrap_or(node), id, request)
                }
                Some(ToNode::Close) => {
                    self.links.remove(&link);
                    self.nodes[node].disconnect(Requester::Writer(link).connection());
                    Ok(())
                }
                None => Ok(()),
            },
            Direction::ToWriter if self.network.blocks(Some(node), None) => {
                self.schedule.schedule_after(SENT_AGAIN, Event::Arrive { link, direction });
                Ok(())
            }
            Direction::ToWriter => match known.to_writer.waiting.pop_front() {
                Some(ToWriter::Reply { node, id, reply }) => {
                    self.deliver_reply(writer, link, (node, id, reply))
                }
                Some(ToWriter::Reset) => {
                    self.links.remove(&link);
                    self.with_writer(writer, |w, _, _, _| w.on_reset(link))
                }
                None => Ok(()),
            },
        }
    }

    /// Breaks a connection. Nothing more reaches the node, and the writer gets a reset after the replies already in flight.
    fn break_link(&mut self, link: u64) {
        let Some(known) = self.links.get_mut(&link).filter(|known| !known.is_broken) else { return };
        known.to_node.waiting.clear();
        known.is_broken = true;
        let node = known.node;
        if self.nodes[node].life == known.life {
            self.nodes[node].disconnect(Requester::Writer(link).connection());
        }
        let at = (self.schedule.now() + MS).max(known.to_writer.last + 1);
        known.to_writer.last = at;
        known.to_writer.waiting.push_back(ToWriter::Reset);
        self.schedule.schedule_at(at, Event::Arrive { link, direction: Direction::ToWriter });
        self.network.broken += 1;
    }

    /// Crashes a node. If its kernel survives, the kernel resets the node's connections.
    pub(super) fn crash_node(&mut self, node: usize, crash: CrashKind) {
        self.nodes[node].crash(crash);
        if crash == CrashKind::Kill {
            let of_node = |(link, known): (&u64, &Link)| (known.node == node).then_some(*link);
            let links: Vec<u64> = self.links.iter().filter_map(of_node).collect();
            links.into_iter().for_each(|link| self.break_link(link));
        }
    }

    /// Closes the connections of dead writers, after the data that they had already sent.
    pub(super) fn close_orphans(&mut self) {
        let is_open = |known: &Link| !known.is_closing && !known.is_broken;
        let is_orphan = |known: &Link| is_open(known) && !self.writers.contains_key(&known.writer);
        let orphans = self.links.iter().filter(|(_, known)| is_orphan(known)).map(|(link, _)| *link);
        for link in orphans.collect::<Vec<u64>>() {
            self.send_to_node(link, ToNode::Close);
        }
    }

    /// Sends a node's reply on a writer's connection.
    pub(super) fn reply_to_writer(&mut self, node: usize, link: u64, ticket: ReplyAddress, reply: Reply) {
        self.send_to_writer(link, ToWriter::Reply { node, id: ticket.request, reply });
    }
}
