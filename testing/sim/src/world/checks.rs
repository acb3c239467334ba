//! Checks each event that a writer reports against the model, for every invariant that a single event can violate.

use sextant_meta::MetaError;
use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, PageId, PgId, SegmentId, VolumeEpoch, VolumeId};

use super::phases::Phase;
use super::{Process, World};
use crate::invariants::i02_points::{self, DurabilityPoints};
use crate::invariants::i08_membership::{self, Membership};
use crate::invariants::i10_metadata::{self, EpochOperation, ObservedEpoch};
use crate::invariants::i12_currency::{FirstAck, FreshnessEvidence};
use crate::invariants::{
    CheckResult, i01_durability, i03_fencing, i04_page_truth, i06_no_lie, i07_order, i09_garbage,
    i12_currency, i13_replicas, i15_branches, i16_regions,
};
use crate::meta::{MetaReply, node_at};
use crate::model::{CompletedRecovery, NEWEST_EPOCH};
use crate::writer::{ReadKind, WriterOutput};

/// A volume, and the epoch of its writer.
type Writing = (VolumeId, VolumeEpoch);

impl World {
    /// Checks one event that writer `number` reports.
    pub(super) fn check_writer_event(&mut self, number: usize, out: &WriterOutput) -> CheckResult {
        let Some(process) = self.writers.get(&number) else { return Ok(()) };
        let (volume, epoch) = (process.writer.volume, process.writer.epoch);
        match out {
            WriterOutput::Opened { vdl, base } => self.opened(number, (volume, epoch), *vdl, *base),
            WriterOutput::Logged { first, cpl, changes } => {
                self.stats.logged += 1;
                i03_fencing::check_lsn_allocation_disjoint(&self.lines[&volume].model, epoch, *first, *cpl)?;
                let pages_per_pg = self.profile.pages_per_pg;
                let line = self.line_mut(volume);
                line.model.record_mtr(epoch, *cpl, pages_per_pg, changes);
                line.source = None;
                Ok(())
            }
            WriterOutput::Copied { changes } => self.copied((volume, epoch), changes),
            WriterOutput::Reopen { reach } => {
                if number == self.current {
                    self.again = Some((process.writer.instance, *reach));
                }
                Ok(())
            }
            WriterOutput::Points { vcl, vdl } => {
                self.moved(number, (volume, epoch), DurabilityPoints { vcl: *vcl, vdl: *vdl })
            }
            WriterOutput::Acked { cpl } => self.acked(number, (volume, epoch), *cpl),
            WriterOutput::Served { page, read_point, image } => {
                let image = i06_no_lie::check_page_integrity(*page, image)?;
                let vdl = self.writers.get(&number).map_or(Lsn::ZERO, |p| p.points.vdl);
                i07_order::check_read_point_within_vdl(*read_point, vdl)?;
                i07_order::check_page_lsn_within_read_point(*page, image.lsn(), *read_point)?;
                i04_page_truth::check_page_matches_log(
                    &self.lines[&volume].model,
                    epoch,
                    *page,
                    *read_point,
                    &image,
                )
            }
            WriterOutput::Read { page, since, at, image, kind } => {
                let vdl = self.writers.get(&number).map_or(Lsn::ZERO, |p| p.points.vdl);
                let span = (*since, at.unwrap_or(vdl));
                match self.lines[&volume].ground.as_ref().filter(|ground| image.lsn() <= ground.origin.lsn) {
                    Some(ground) => {
                        let origin = ground.pages.get(page);
                        i15_branches::check_page_matches_origin(
                            &self.lines[&volume].model,
                            epoch,
                            *page,
                            *since,
                            image,
                            origin,
                        )?;
                    }
                    None => i04_page_truth::check_page_current_during_read(
                        &self.lines[&volume].model,
                        epoch,
                        *page,
                        span,
                        image,
                    )?,
                }
                self.stats.pages += 1;
                if *kind == ReadKind::Final {
                    self.compared();
                }
                Ok(())
            }
            WriterOutput::Refused { read_point, floor, error } => {
                i09_garbage::check_read_rejection_transient(*read_point, *floor, error)
            }
            WriterOutput::ConfirmationRequested { statement } => {
                let now = self.schedule.now();
                if let Some(process) = self.writers.get_mut(&number) {
                    process.statements.insert(*statement, now);
                }
                Ok(())
            }
            WriterOutput::Newest { statement } => self.reads_newest(number, (volume, epoch), *statement),
            WriterOutput::ReplicaAdvanced { vdl } => {
                let Some(process) = self.writers.get_mut(&number) else { return Ok(()) };
                let before =
                    std::mem::replace(&mut process.points, DurabilityPoints { vcl: *vdl, vdl: *vdl });
                i13_replicas::check_replica_vdl(&self.lines[&volume].model, epoch, before.vdl, *vdl)
            }
            WriterOutput::Cached { page, applied, image } => {
                self.stats.pages += 1;
                i13_replicas::check_cached_page_matches_log(
                    &self.lines[&volume].model,
                    epoch,
                    *page,
                    *applied,
                    image,
                )
            }
            WriterOutput::ApplyFailed { page, error } => i13_replicas::report_apply_error(*page, error),
            WriterOutput::Ended { why } => {
                self.note(|_| format!("writer {number} ends: {why}"));
                Ok(())
            }
            WriterOutput::Dial { .. }
            | WriterOutput::Frame { .. }
            | WriterOutput::Close { .. }
            | WriterOutput::ToMeta { .. }
            | WriterOutput::Reached(_)
            | WriterOutput::Timer { .. } => Ok(()),
        }
    }

    fn opened(&mut self, number: usize, (volume, epoch): Writing, vdl: Lsn, base: Lsn) -> CheckResult {
        self.note(|_| {
            format!("writer {number} opened the volume at {epoch:?}: VDL {vdl}, truncated up to {base}")
        });
        self.stats.openings += 1;
        if self.writers.get(&number).is_some_and(|process| process.writer.source().is_some()) {
            self.listen(number);
        }
        i01_durability::check_recovery_keeps_commits(&self.lines[&volume].model, epoch, vdl)?;
        i03_fencing::check_truncation_covers_old_lsns(&self.lines[&volume].model, epoch, base)?;
        self.line_mut(volume).model.openings.push(CompletedRecovery { epoch, vdl, base });
        let line = &self.lines[&volume];
        if let Some((source, _)) = line.source.filter(|(_, begins)| vdl >= *begins) {
            i16_regions::check_follower_matches_source(
                &line.model,
                &self.lines[&source].model,
                self.profile.pages(),
                epoch,
                vdl,
            )?;
        }
        let points = DurabilityPoints { vcl: vdl, vdl };
        if let Some(process) = self.writers.get_mut(&number) {
            (process.points, process.last_ack) = (points, vdl);
            i15_branches::check_granted_volume_name(&process.writer.name, &process.granted)?;
        }
        i02_points::check_vcl_vdl_monotonic(
            &self.lines[&volume].model,
            epoch,
            DurabilityPoints::default(),
            points,
        )?;
        self.on_a_quorum((volume, epoch), vdl)
    }

    /// Records a mini-transaction that a follower volume logged. The expected pages come from the source's model.
    fn copied(&mut self, (volume, epoch): Writing, changes: &[(PageId, Lsn)]) -> CheckResult {
        // Ignore log that an old follower process appends after the volume was promoted and written, because
        // recovery has truncated it.
        let (Some((source, _)), Some((_, cpl))) = (self.lines[&volume].source, changes.last()) else {
            return Ok(());
        };
        let source = &self.lines[&source].model;
        changes
            .iter()
            .try_for_each(|(page, lsn)| i16_regions::check_record_in_source(source, *page, *lsn))?;
        let version = |(page, lsn): &(PageId, Lsn)| {
            (*page, *lsn, source.expected_page_version(*page, *lsn, NEWEST_EPOCH).1)
        };
        let changes: Vec<_> = changes.iter().map(version).collect();
        // Unlike a normal writer, a follower logs LSNs inside its own truncation range. Pass `Lsn::MAX` as
        // the first LSN to skip the check that forbids such LSNs.
        i03_fencing::check_lsn_allocation_disjoint(&self.lines[&volume].model, epoch, Lsn::MAX, *cpl)?;
        let pages_per_pg = self.profile.pages_per_pg;
        self.line_mut(volume).model.record_mtr(epoch, *cpl, pages_per_pg, &changes);
        self.stats.logged += 1;
        Ok(())
    }

    fn moved(&mut self, number: usize, (volume, epoch): Writing, points: DurabilityPoints) -> CheckResult {
        let Some(process) = self.writers.get_mut(&number) else { return Ok(()) };
        let before = std::mem::replace(&mut process.points, points);
        i02_points::check_vcl_vdl_monotonic(&self.lines[&volume].model, epoch, before, points)?;
        if points.vdl > before.vdl { self.on_a_quorum((volume, epoch), points.vdl) } else { Ok(()) }
    }

    /// Checks that the log up to `vdl` is on a write quorum of each group. A corrupted disk is counted as complete.
    fn on_a_quorum(&mut self, (volume, epoch): Writing, vdl: Lsn) -> CheckResult {
        let line = self.line_mut(volume);
        line.vdl = line.vdl.max(vdl);
        let state = self.meta.state();
        let Some(record) = state.volumes.get(&volume) else { return Ok(()) };
        for (pg, group) in (0..).map(PgId).zip(&record.pgs) {
            let segment = SegmentId { volume, pg };
            let standing = |node: usize| match self.nodes[node].may_have_lost_data() {
                true => Lsn::MAX,
                false => self.nodes[node].scl(segment),
            };
            let copies: Vec<_> = group
                .members
                .iter()
                .map(|m| (m.kind, standing(node_at(state.nodes[&m.node].addr))))
                .collect();
            i01_durability::check_vdl_on_write_quorum(&self.lines[&volume].model, epoch, vdl, pg, &copies)?;
        }
        Ok(())
    }

    /// Checks that the epoch in a metadata response to writer `number` is consistent with all earlier responses.
    pub(super) fn check_meta_reply(
        &mut self,
        number: usize,
        id: u64,
        reply: &Result<MetaReply, MetaError>,
    ) -> CheckResult {
        let Some((sent, mut volume)) = self.asked.remove(&(number, id)) else { return Ok(()) };
        match (reply, self.writers.get_mut(&number)) {
            (Ok(MetaReply::Volume(info)), _) => volume = Some(info.id),
            (Ok(MetaReply::Granted(grant)), Some(process)) if process.granted.is_empty() => {
                process.granted.clone_from(&grant.volume.name);
            }
            _ => {}
        }
        let Some(volume) = volume else { return Ok(()) };
        let said = match reply {
            Ok(MetaReply::Granted(grant)) => ObservedEpoch::Granted(grant.epoch),
            Ok(MetaReply::Renewed(epoch)) => ObservedEpoch::Current(*epoch),
            Ok(MetaReply::Volume(info)) => ObservedEpoch::Current(info.epoch),
            Err(MetaError::Fenced { current }) => ObservedEpoch::Current(*current),
            Ok(MetaReply::Done) | Err(_) => return Ok(()),
        };
        let asked = EpochOperation { sent, answered: self.schedule.now(), said };
        let epochs = &mut self.line_mut(volume).epochs;
        i10_metadata::check_epoch_operation_linearizable(epochs, &asked)?;
        epochs.push(asked);
        Ok(())
    }

    /// Checks each group's current membership, and its change since the previous check.
    pub(super) fn memberships_are_sound(&mut self) -> CheckResult {
        let Some(info) = self.meta.info() else { return Ok(()) };
        for pg in &info.pgs {
            let now = Membership::from_pg_info(pg);
            match self.tested_volume().memberships.get(&pg.pg) {
                Some(before) if *before == now => continue,
                Some(before) => i08_membership::check_membership_transition(before, &now)?,
                None => {}
            }
            i08_membership::check_quorums(&now)?;
            self.line_mut(info.id).memberships.insert(pg.pg, now);
        }
        Ok(())
    }

    /// Checks the state of every copy: its volume and membership epochs were really issued, its truncation
    /// list agrees with its peers', and it has garbage-collected nothing that the writer still reads.
    pub(super) fn copies_are_sound(&self) -> CheckResult {
        let Some(info) = self.meta.info() else { return Ok(()) };
        for pg in &info.pgs {
            let segment = SegmentId { volume: info.id, pg: pg.pg };
            let copy = |node: NodeId, at: usize| Some((node, self.nodes[at].copy(segment)?));
            let members = pg.members.iter().map(|m| (m.node, node_at(m.addr)));
            let sound = members.filter(|(_, at)| !self.nodes[*at].may_have_lost_data());
            let copies: Vec<(NodeId, (SegmentState, Lsn))> =
                sound.filter_map(|(n, at)| copy(n, at)).collect();
            for (node, (state, pgmrpl)) in &copies {
                i08_membership::check_copy_epoch_not_ahead(&Membership::from_pg_info(pg), *node, state)?;
                let of_epoch = |p: &&Process| {
                    (p.writer.volume, p.writer.epoch) == (info.id, state.epochs.volume)
                        && p.writer.is_serving()
                };
                if let Some(reader) = self.writers.values().find(of_epoch) {
                    i09_garbage::check_gc_limit_within_read_points(
                        *node,
                        *pgmrpl,
                        reader.writer.oldest_read(),
                    )?;
                }
            }
            let states: Vec<_> = copies.into_iter().map(|(node, (state, _))| (node, state)).collect();
            // Ignore replacement copies, which are still empty.
            let counts = |m: &&sextant_meta::Member| pg.replacements.iter().all(|r| r.new != m.node);
            let kinds: Vec<_> = pg.members.iter().filter(counts).map(|m| (m.node, m.kind)).collect();
            i09_garbage::check_tail_segments_retain_needed_log(&kinds, &states)?;
            i03_fencing::check_truncations_agree(info.epoch, &states)?;
        }
        Ok(())
    }

    fn reads_newest(
        &mut self,
        number: usize,
        (volume, epoch): Writing,
        statement: Option<u64>,
    ) -> CheckResult {
        let now = self.schedule.now();
        let Some(process) = self.writers.get_mut(&number) else { return Ok(()) };
        let (since, proof) = match statement.and_then(|statement| process.statements.remove(&statement)) {
            Some(since) => (since, FreshnessEvidence::Storage),
            None if self.clocks_differ => return Ok(()),
            None => (now, FreshnessEvidence::Lease(process.writer.instance)),
        };
        i12_currency::check_writer_not_stale(&self.lines[&volume].first_acks, epoch, since, proof)
    }

    fn acked(&mut self, number: usize, (volume, epoch): Writing, cpl: Lsn) -> CheckResult {
        let now = self.schedule.now();
        self.mix(cpl.0);
        let Some(process) = self.writers.get_mut(&number) else { return Ok(()) };
        let before = std::mem::replace(&mut process.last_ack, cpl);
        let (instance, points) = (process.writer.instance, process.points);
        let first_acks = &mut self.line_mut(volume).first_acks;
        if first_acks.iter().all(|ack| ack.epoch != epoch) {
            first_acks.push(FirstAck { epoch, instance, at: now });
        }
        i07_order::check_ack_order(before, cpl)?;
        i02_points::check_ack_within_vdl(epoch, cpl, points)?;
        i03_fencing::check_ack_not_truncated(&self.lines[&volume].model, epoch, cpl)?;
        if let Some(commit) = self.line_mut(volume).model.commits.get_mut(&(cpl, epoch)) {
            commit.acked = true;
        }
        self.stats.acked += 1;
        if volume != self.meta.volume {
            return Ok(());
        }
        if self.phase == Phase::Faults {
            self.stats.stall = self.stats.stall.max(now - self.last_ack);
        }
        self.last_ack = now;
        self.acked_after_heal(cpl);
        Ok(())
    }
}
