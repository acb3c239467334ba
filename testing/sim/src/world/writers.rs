//! Starts the writers of a run and delivers responses from nodes and the metadata service to them.

use sextant_meta::MetaError;
use sextant_redo::Lsn;
use sextant_redo::wire::{Reply, SegmentError};

use super::nodes::brief_reply;
use super::phases::Phase;
use super::{Event, Process, World};
use crate::clock::Clock;
use crate::invariants::{CheckResult, i06_no_lie, i11_liveness};
use crate::meta::{MetaCall, MetaReply};
use crate::model::Model;
use crate::schedule::{SECOND, Time};
use crate::writer::{Task, Writer, WriterOutput};

impl World {
    pub(super) fn start_writer(&mut self, instance: usize) {
        self.start_reaching(instance, Lsn::ZERO);
    }

    /// Starts a writer for the volume under test. It opens the volume so that it can append records up to the
    /// LSN `reach`.
    pub(super) fn start_reaching(&mut self, instance: usize, reach: Lsn) {
        let Some(info) = self.meta.info() else { return };
        let number = self.next_writer;
        self.next_writer += 1;
        self.current = number;
        let task = Task { instance, name: info.name, reach, follows: info.region.follows.is_some() };
        let (rng, archive) = (self.rng.fork(), self.archive.clone());
        let mut writer = Writer::start((number, task), &self.profile, self.mutant, rng, archive);
        writer.working = self.phase != Phase::Compare;
        self.stats.writers += 1;
        self.note(|_| format!("writer {number} (engine-{instance}) starts"));
        let clock = Clock::ahead(self.rng.below(SECOND));
        self.writers.insert(number, Process::new(writer, clock));
        self.with_writer(number, |_, _, _, _| ()).expect("starting a writer cannot violate an invariant");
    }

    /// Applies `act` to a writer, runs its tasks until all are waiting, and checks and routes its output.
    pub(super) fn with_writer(
        &mut self,
        number: usize,
        act: impl FnOnce(&mut Writer, Time, &Model, &mut Vec<WriterOutput>),
    ) -> CheckResult {
        let now = self.schedule.now();
        let Some(process) = self.writers.get_mut(&number) else { return Ok(()) };
        let mut outs = std::mem::take(&mut self.outs);
        let now = process.clock.read(now);
        process.writer.set_now(now);
        // A writer that is still opening its volume does not use the model, so any model will do.
        let line = self.lines.get(&process.writer.volume).unwrap_or(&self.lines[&self.meta.volume]);
        act(&mut process.writer, now, &line.model, &mut outs);
        process.writer.run(&mut outs);
        self.stats.driver.add(&process.writer.take_stats());
        let load = process.writer.load();
        let alive = process.writer.alive;
        let mut checked = Ok(());
        for out in outs.drain(..) {
            if checked.is_ok() {
                checked = self.check_writer_event(number, &out);
            }
            self.route(number, out);
        }
        self.outs = outs;
        if !alive {
            self.writers.remove(&number);
        }
        checked?;
        i11_liveness::check_queue_bounded("a writer", load)
    }

    /// Delivers a node's reply to a writer.
    pub(super) fn deliver_reply(
        &mut self,
        writer: usize,
        link: u64,
        (node, id, reply): (usize, u64, Reply),
    ) -> CheckResult {
        self.mix(id << 8 | u64::from(reply.kind()));
        self.note(|_| format!("writer {writer} <- node {node} #{id:x} {}", brief_reply(&reply)));
        if let Reply::Error(SegmentError::Damaged { what }) = &reply {
            i06_no_lie::check_corruption_was_injected(node, what, self.may_be_damaged(node))?;
        }
        self.with_writer(writer, |w, _, _, out| w.on_reply(node, link, id, reply, out))?;
        self.maybe_end_opening(writer);
        Ok(())
    }

    pub(super) fn ask_meta(&mut self, writer: usize, id: u64, request: &MetaCall) -> CheckResult {
        self.mix(id);
        if self.meta_away || self.stage.cut_from_meta == Some(writer) {
            return Ok(());
        }
        self.note(|_| format!("meta <- writer {writer} #{id} {request:?}"));
        if self.meta.has_deposed() && (self.stage.all_ask_the_deposed || self.rng.chance_percent(50)) {
            return match self.meta.on_deposed(request) {
                Some(reply) => self.answer_from_meta(writer, id, reply),
                None => Ok(()),
            };
        }
        let up = |node: &usize| self.nodes[*node].up;
        let alive = (0..self.nodes.len()).filter(up).map(|node| self.meta.nodes[node]).collect();
        let reply = self.meta.handle_request(self.schedule.now(), request, alive);
        self.memberships_are_sound()?;
        if matches!(reply, Ok(MetaReply::Granted(_))) && std::mem::take(&mut self.lose_grant) {
            return Ok(());
        }
        self.answer_from_meta(writer, id, reply)
    }

    fn answer_from_meta(
        &mut self,
        writer: usize,
        id: u64,
        reply: Result<MetaReply, MetaError>,
    ) -> CheckResult {
        let after = self.network.delay(&mut self.rng, &self.profile);
        if !self.network.meta_cut.from && !self.network.loses(&mut self.rng) {
            self.schedule.schedule_after(after, Event::FromMeta { writer, id, reply });
        }
        Ok(())
    }
}
