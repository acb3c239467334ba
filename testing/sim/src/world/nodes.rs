//! Delivers requests and responses to the storage nodes of a run, and handles their starts and exits.

use sextant_redo::PAGE_SIZE;
use sextant_redo::wire::{PageResult, Reply, Request, SegmentError};
use sextant_segment_store::core::ReplyAddress;

use super::network::Requester;
use super::{Event, World};
use crate::disk::CrashKind;
use crate::invariants::{CheckResult, i01_durability, i06_no_lie, i11_liveness};
use crate::node::peers::Call;
use crate::node::{Lost, NodeOut};
use crate::schedule::SECOND;

impl World {
    pub(super) fn deliver(
        &mut self,
        asker: Requester,
        node: usize,
        id: u64,
        request: Request,
    ) -> CheckResult {
        self.mix(id << 8 | u64::from(request.kind()));
        if !self.nodes[node].up {
            return Ok(());
        }
        self.note(|_| format!("node {node} <- {asker:?} #{id:x} {}", brief_request(&request)));
        self.count_copy(node, &request);
        let mut out = std::mem::take(&mut self.node_outs);
        let ticket = ReplyAddress { connection: asker.connection(), request: id };
        self.nodes[node].on_request(self.schedule.now(), ticket, request, &mut out);
        self.node_outs = out;
        i11_liveness::check_queue_bounded("a storage node", self.nodes[node].queued())?;
        self.perform_node(node)
    }

    /// Delivers another node's response to node `asker`.
    pub(super) fn answer(&mut self, asker: usize, node: usize, id: u64, reply: Reply) -> CheckResult {
        self.mix(id << 8 | u64::from(reply.kind()));
        if !self.nodes[asker].up {
            return Ok(());
        }
        self.note(|_| format!("node {asker} <- node {node} #{id:x} {}", brief_reply(&reply)));
        match &reply {
            Reply::Error(SegmentError::Damaged { what }) => {
                i06_no_lie::check_corruption_was_injected(node, what, self.may_be_damaged(node))?;
            }
            Reply::Pages(part) => self.stats.pages_given += (part.images.len() / PAGE_SIZE) as u64,
            Reply::Changes { part, deallocated } => {
                self.stats.pages_given += (part.images.len() / PAGE_SIZE) as u64;
                self.stats.record_faults("deallocated page copied", deallocated.len() as u64);
            }
            Reply::Log { batches, .. } => self.stats.log_given += batches.len() as u64,
            _ => {}
        }
        let mut out = std::mem::take(&mut self.node_outs);
        self.nodes[asker].on_answer(self.schedule.now(), id, reply, &mut out);
        self.node_outs = out;
        i11_liveness::check_queue_bounded("a storage node", self.nodes[asker].queued())?;
        self.perform_node(asker)
    }

    pub(super) fn node_event(&mut self, node: usize, life: u64, number: u64) -> CheckResult {
        if self.nodes[node].life != life {
            return Ok(());
        }
        let mut out = std::mem::take(&mut self.node_outs);
        self.nodes[node].on_event(self.schedule.now(), number, &mut out);
        self.node_outs = out;
        if self.stats.events.is_multiple_of(256) {
            self.nodes[node].check_invariants();
        }
        self.perform_node(node)
    }

    pub(super) fn perform_node(&mut self, node: usize) -> CheckResult {
        let mut outs = std::mem::take(&mut self.node_outs);
        for out in outs.drain(..) {
            match out {
                NodeOut::Reply(ticket, reply) => self.reply(node, ticket, reply),
                NodeOut::Call(_) if self.network.peers_silent => {}
                NodeOut::Call(Call { id, to, request }) => {
                    if let Some(peer) = self.meta.nodes.iter().position(|id| *id == to) {
                        self.send_peer_request(node, peer, id, &request);
                    }
                }
                NodeOut::Event { number, after } => {
                    let life = self.nodes[node].life;
                    self.schedule.schedule_after(after, Event::Node { node, life, number });
                }
                NodeOut::Started(lost) => self.node_started(node, lost)?,
                NodeOut::Refused => self.node_refused(node)?,
                NodeOut::Ended(why) => self.node_ended(node, why)?,
            }
        }
        self.node_outs = outs;
        Ok(())
    }

    fn node_started(&mut self, node: usize, lost: Lost) -> CheckResult {
        self.note(|_| format!("node {node} is serving again; lost state: {lost:?}"));
        let damaged = self.nodes[node].disk.is_damaged();
        i01_durability::check_acked_log_retained(node, lost.as_ref().filter(|_| !damaged))
    }

    fn node_refused(&mut self, node: usize) -> CheckResult {
        self.note(|world| format!("node {node} does not start: {:?}", world.nodes[node].refuses));
        let damaged = self.nodes[node].disk.is_damaged();
        i06_no_lie::check_intact_node_starts(node, self.nodes[node].refuses.as_ref(), damaged)?;
        // The disk is full or the log is corrupt. Retry, which succeeds once space is freed or the log is restored.
        self.schedule.schedule_after(SECOND / 2, Event::Start { node });
        Ok(())
    }

    /// Handles a node that exited by itself. That is a violation unless a disk write failed.
    fn node_ended(&mut self, node: usize, why: Option<String>) -> CheckResult {
        self.note(|_| format!("node {node} exits"));
        self.crash_node(node, CrashKind::Kill);
        let time = self.repair_time();
        self.schedule.schedule_after(time, Event::Start { node });
        i11_liveness::check_no_unexpected_exit(node, why.as_ref())
    }

    pub(super) fn start_node(&mut self, node: usize) -> CheckResult {
        if self.nodes[node].up || self.nodes[node].is_starting() || self.nodes[node].is_lost {
            return Ok(());
        }
        self.stats.restarts += 1;
        self.note(|_| format!("node {node} starts"));
        let mut out = std::mem::take(&mut self.node_outs);
        self.nodes[node].start();
        self.nodes[node].run(&mut out);
        self.node_outs = out;
        self.perform_node(node)
    }
}

fn brief_request(request: &Request) -> String {
    match request {
        Request::Append(append) => {
            let header = sextant_redo::BatchHeader::decode(&append.batch);
            let range = header.map(|h| (h.epoch, h.prev_pg, h.first, h.last, h.vdl));
            format!("append {:?} {:?} {range:?}", append.segment.pg, append.epochs)
        }
        other => format!("{other:?}"),
    }
}

pub(super) fn brief_reply(reply: &Reply) -> String {
    match reply {
        Reply::Page { image } => format!("page of {} bytes", image.len()),
        Reply::PageResults(results) => {
            let images = PageResult::images(results).count();
            format!("{images} images of {} pages", results.len())
        }
        Reply::Log { batches, last } => format!("log of {} bytes to {last}", batches.len()),
        Reply::Pages(part) | Reply::Changes { part, .. } => {
            let count = part.images.len() / PAGE_SIZE;
            format!("{count} pages as of {}, PGMRPL {}, next {:?}", part.point, part.pgmrpl, part.next)
        }
        other => format!("{other:?}"),
    }
}
