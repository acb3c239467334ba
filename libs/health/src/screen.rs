//! The text output of `sextant status`.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use sextant_meta::{Replacement, Standby};
use sextant_node::units::Since;
use sextant_redo::{AzId, PgId};

use crate::report::{Leftover, Paused, PgStatus, Report, Restorable, Space, Volume, Writer};
use crate::summarise;

/// Maximum number of protection groups listed per volume. Larger volumes show counts by state and list only groups that need
/// attention.
const GROUPS_SHOWN: usize = 8;

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let leader = self.leader.map_or("none".to_owned(), |id| id.to_string());
        writeln!(f, "cluster {}", self.cluster)?;
        writeln!(f, "\nmetadata   leader {leader}, term {}", self.term)?;
        for member in &self.members {
            let mark = if Some(member.id) == self.leader { "  leader" } else { "" };
            let state =
                if member.alive { String::new() } else { format!("  SILENT{}", Since(member.silent_s)) };
            let note = member.error.as_ref().map(|error| format!("  ({error})")).unwrap_or_default();
            writeln!(f, "  {:<4} {}{mark}{state}{note}", member.id, member.address)?;
        }
        let alive = self.nodes.iter().filter(|node| node.alive).count();
        let has_zones = !self.has_one_disk();
        let place = if has_zones { "" } else { ", on 1 host and 1 disk" };
        writeln!(f, "\nstorage    {alive} of {} nodes alive{place}", self.nodes.len())?;
        for node in &self.nodes {
            let state = if node.alive { "alive" } else { "SILENT" };
            let note = node.error.as_ref().map(|error| format!("  ({error})")).unwrap_or_default();
            let since = if node.alive { Since(None) } else { Since(node.silent_s) };
            let space = node.space.map(|space| format!("  {space}")).unwrap_or_default();
            let maintenance = if node.maintenance_s.is_some() { ", under maintenance" } else { "" };
            let refuses = match node.takes_log {
                Some(false) => format!("  REJECTS LOG WRITES{}", Since(node.problem_s)),
                _ => String::new(),
            };
            writeln!(
                f,
                "  {:<4} {}{:<21} {state}{since}{space}{}{maintenance}{refuses}{note}",
                node.id.0,
                zone_column(node.az, has_zones),
                node.address.to_string(),
                match (node.encrypted, node.draining) {
                    (true, false) => ", encrypted",
                    (true, true) => ", encrypted, draining",
                    (false, true) => ", draining",
                    (false, false) => "",
                }
            )?;
        }
        for volume in &self.volumes {
            writeln!(f)?;
            volume.write(f, has_zones)?;
        }
        for Standby { instance, advertise, volume, .. } in &self.standbys {
            let known = self.volumes.iter().find(|known| known.id == *volume);
            let name = known.map_or_else(|| volume.to_string(), |known| format!("\"{}\"", known.name));
            writeln!(f, "\nstandby    {instance} at {advertise}, can take over volume {name}")?;
        }
        if !self.leftovers.is_empty() {
            writeln!(f, "\nleft over   copies that are no longer needed; their nodes are dropping them")?;
        }
        for Leftover { node, volume, pg } in self.leftovers.iter().take(GROUPS_SHOWN) {
            writeln!(f, "    node {:<4} volume {volume}, pg {pg}", node.0)?;
        }
        if self.leftovers.len() > GROUPS_SHOWN {
            writeln!(f, "    and {} more", self.leftovers.len() - GROUPS_SHOWN)?;
        }
        for (title, findings) in [("problems", &self.problems), ("notices", &self.notices)] {
            if !findings.is_empty() {
                writeln!(f, "\n{title}")?;
            }
            for finding in summarise(findings) {
                writeln!(f, "  {finding}\n    see {}", finding.kind.runbook)?;
            }
        }
        Ok(())
    }
}

impl Display for Space {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mib = |bytes: u64| bytes.div_ceil(1 << 20);
        let Space { log_bytes, page_bytes, page_free_bytes } = *self;
        write!(
            f,
            "log {} MiB, pages {} MiB",
            mib(log_bytes),
            mib(page_bytes - page_free_bytes.min(page_bytes))
        )?;
        if page_free_bytes >> 20 > 0 { write!(f, " and {} MiB free", page_free_bytes >> 20) } else { Ok(()) }
    }
}

fn zone_column(az: AzId, has_zones: bool) -> String {
    if has_zones { format!("az {:<2} ", az.0) } else { String::new() }
}

impl Display for Volume {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.write(f, true)
    }
}

impl Volume {
    fn write(&self, f: &mut Formatter<'_>, has_zones: bool) -> fmt::Result {
        writeln!(
            f,
            "volume     \"{}\" ({}), epoch {}, geometry epoch {}, segments {}{}",
            self.name,
            self.id,
            self.epoch,
            self.geometry_epoch,
            self.segments,
            if self.encrypted { ", encrypted" } else { "" }
        )?;
        match (&self.writer, &self.paused) {
            (None, Some(Paused { instance, address, .. })) => {
                writeln!(f, "  writer   {instance} at {address}, paused until a client connects")?;
            }
            (None, None) => writeln!(f, "  writer   none")?,
            (Some(writer), _) => {
                let vdl = writer.vdl.map_or("unknown".to_owned(), |vdl| vdl.to_string());
                let state = match writer.alive {
                    true => String::new(),
                    false => format!(", SILENT{}", Since(writer.silent_s)),
                };
                let note = writer.error.as_ref().map(|error| format!("  ({error})")).unwrap_or_default();
                let Writer { instance, address, epoch, .. } = writer;
                writeln!(f, "  writer   {instance} at {address}, epoch {epoch}, VDL {vdl}{state}{note}")?;
            }
        }
        if let Some(Restorable { from, to }) = &self.restorable {
            writeln!(f, "  backup   restorable from {from} to {to} UTC")?;
        }
        let is_summarised = self.pgs.len() > GROUPS_SHOWN;
        let needs_attention = |pg: &&PgStatus| pg.verdict() != "healthy" || !pg.replacements.is_empty();
        let mut shown: Vec<&PgStatus> =
            self.pgs.iter().filter(|pg| !is_summarised || needs_attention(pg)).collect();
        if is_summarised {
            let mut counts = BTreeMap::<_, usize>::new();
            self.pgs
                .iter()
                .for_each(|pg| *counts.entry((pg.up, pg.segments.len(), pg.verdict())).or_default() += 1);
            for ((up, total, verdict), count) in counts {
                writeln!(
                    f,
                    "  {count} of {} protection groups: {up}/{total} copies, {verdict}",
                    self.pgs.len()
                )?;
            }
            shown.sort_by_key(|pg| (pg.writable, pg.replacements.is_empty(), pg.up));
        }
        let hidden = shown.len().saturating_sub(GROUPS_SHOWN);
        for pg in shown.into_iter().take(GROUPS_SHOWN) {
            let total = pg.segments.len();
            let PgStatus { pg: PgId(id), membership, up, .. } = pg;
            writeln!(f, "  pg {id:<5} {up}/{total} copies, {}, membership epoch {membership}", pg.verdict())?;
            for Replacement { old, new, hydrated, automatic } in &pg.replacements {
                let state = if *hydrated { "complete" } else { "not complete yet" };
                let why = if *automatic { ", begun by the metadata leader" } else { "" };
                writeln!(f, "    replacing node {old} by node {new}, {state}{why}")?;
            }
            for segment in &pg.segments {
                let state = match (segment.scl, segment.epoch, &segment.error) {
                    (Some(scl), Some(epoch), _) if segment.is_copying => {
                        format!("SCL {scl}, epoch {epoch}, copying pages")
                    }
                    (Some(scl), Some(epoch), _) if segment.takes_log => format!("SCL {scl}, epoch {epoch}"),
                    (Some(scl), Some(epoch), _) if segment.stalled_s.is_some() => {
                        format!("SCL {scl}, epoch {epoch}, STALLED{}", Since(segment.stalled_s))
                    }
                    (Some(scl), Some(epoch), _) => format!("SCL {scl}, epoch {epoch}, REJECTS LOG WRITES"),
                    (.., Some(error)) => format!("DOWN ({error})"),
                    _ => "DOWN".to_owned(),
                };
                let kind = if segment.kind.is_full() { "" } else { "tail, " };
                writeln!(
                    f,
                    "    node {:<4} {}{kind}{state}",
                    segment.node.0,
                    zone_column(segment.az, has_zones)
                )?;
            }
        }
        if hidden > 0 {
            writeln!(f, "  and {hidden} more that are not healthy; --output json lists every group")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{Lsn, NodeId, SegmentKind, VolumeEpoch};

    use super::super::report::{Node, Segment};
    use super::super::samples::{info, member, node, pg, report, volume};
    use super::*;

    #[test]
    fn during_a_replacement_both_quorums_count() {
        let (old, new) = (NodeId(6), NodeId(7));
        let info = info(vec![Replacement { old, new, hydrated: false, automatic: true }]);
        let segment = |node: u64, up: bool| Segment {
            node: NodeId(node),
            az: AzId(0),
            kind: SegmentKind::Full,
            epoch: up.then_some(VolumeEpoch(3)),
            scl: up.then_some(Lsn(700)),
            takes_log: up,
            stalled_s: None,
            is_copying: false,
            is_missing: false,
            error: None,
        };
        let with = |up: &[u64]| {
            PgStatus::new(&info, (1..=7).map(|node| segment(node, up.contains(&node))).collect())
        };
        assert!(with(&[1, 2, 3, 4]).writable && with(&[1, 2, 3, 6, 7]).writable);
        assert!(!with(&[1, 2, 3, 6]).writable && with(&[1, 2, 3]).recoverable);
        let report = Report { volumes: vec![volume(with(&[1, 2, 3, 4]))], ..report() };
        let screen = report.to_string();
        assert!(screen.contains("replacing node 6 by node 7, not complete yet, begun by"), "{screen}");
    }

    #[test]
    fn many_groups_are_summarised_and_the_worst_are_shown() {
        let with = |up: fn(u32) -> usize| {
            let pgs = (0..1000).map(|number| PgStatus { pg: PgId(number), ..pg(up(number)) }).collect();
            Volume { pgs, ..volume(pg(6)) }.to_string()
        };
        let healthy = with(|_| 6);
        assert!(healthy.contains("1000 of 1000 protection groups: 6/6 copies, healthy"), "{healthy}");
        assert_eq!(healthy.lines().count(), 3, "{healthy}");
        let degraded = with(|number| if number == 900 { 3 } else { 5 + usize::from(number >= 500) });
        for part in
            ["499 of 1000 protection groups: 6/6", "pg 900   3/6 copies, NOT WRITABLE", "and 493 more"]
        {
            assert!(degraded.contains(part), "{part} in\n{degraded}");
        }
    }

    #[test]
    fn quorums_are_judged_by_the_copies_that_answer() {
        let judged: Vec<_> = (0..=6).map(|up| (pg(up).writable, pg(up).recoverable)).collect();
        let (no, read, write) = ((false, false), (false, true), (true, true));
        assert_eq!(judged, [no, no, no, read, write, write, write]);
        assert_eq!(pg(6).verdict(), "healthy");
        assert!(pg(5).verdict().contains("degraded"));
        assert!(pg(3).verdict().contains("NOT WRITABLE"));
        assert!(pg(2).verdict().contains("UNAVAILABLE"));
    }

    #[test]
    fn copies_without_space_do_not_count_for_writes() {
        let full = |up: usize, full: usize| {
            let mut segments = pg(up).segments;
            segments[..full].iter_mut().for_each(|segment| segment.takes_log = false);
            PgStatus::new(&info(vec![]), segments)
        };
        assert_eq!((full(6, 1).writable, full(6, 1).verdict()), (true, "writable, degraded"));
        let told = pg(6).with_writer_problem(Some("no route to four of them".to_owned()));
        let report = Report { volumes: vec![volume(told)], ..report() }.with_problems();
        assert!(!report.is_writable() && report.to_string().contains("no route to four of them"));
        let blocked = full(6, 3);
        assert_eq!((blocked.up, blocked.writable, blocked.recoverable), (6, false, true));
        let problem = Some("the device is full".to_owned());
        let node = Node { id: NodeId(1), takes_log: Some(false), problem, problem_s: Some(360), ..node() };
        let report =
            Report { nodes: vec![node], volumes: vec![volume(blocked)], ..super::super::samples::report() }
                .with_problems();
        assert!(!report.is_writable());
        let screen = report.to_string();
        for part in [
            "6/6 copies, NOT WRITABLE",
            "REJECTS LOG WRITES for 6 min",
            "volume \"main\", protection group 0: 3 of 6 copies accept log writes, too few to write. Commits wait",
            "storage node 1 at 127.0.0.1:5460, az 1 (for 6 min): the device is full. Commits to 1",
        ] {
            assert!(screen.contains(part), "{part} in\n{screen}");
        }
    }

    #[test]
    fn who_is_silent_is_named_with_what_it_means() {
        let volume = volume(pg(6));
        let writer = volume.writer.map(|writer| Writer { alive: false, silent_s: Some(7500), ..writer });
        let volumes = vec![Volume { writer, ..volume }];
        let members = vec![member(1, false), member(2, true), member(3, true)];
        let report = Report { members, volumes, ..report() }.with_problems();
        assert!(!report.is_writable(), "its engine is silent");
        let screen = report.to_string();
        for part in [
            "  1    127.0.0.1:5451  SILENT for 90 s  (connection refused)",
            "engine engine-1 at 127.0.0.1:5440 (for 2 h): it does not renew its lease. No SQL until",
            "metadata member 1 at 127.0.0.1:5451 (for 90 s): silent. Writes continue; if one more of the 3 members fails",
        ] {
            assert!(screen.contains(part), "{part} in\n{screen}");
        }
        let healthy =
            Report { volumes: vec![super::super::samples::volume(pg(6))], ..super::super::samples::report() }
                .with_problems();
        assert!(
            healthy.is_writable() && healthy.problems.is_empty() && !healthy.to_string().contains("problems")
        );
    }

    #[test]
    fn the_screen_shows_the_points_that_matter() {
        let report = report();
        let screen = report.to_string();
        for part in [
            "leader 2, term 5",
            "\"main\" (9), epoch 3",
            "VDL 712",
            "4/6 copies",
            "SCL 700",
            "segments full-tail, encrypted",
            "az 0  tail, SCL 700",
            "DOWN (connection refused)",
            "alive  log 64 MiB, pages 17 MiB and 3 MiB free, encrypted",
            "node 5    volume 8, pg 1",
        ] {
            assert!(screen.contains(part), "{part} in\n{screen}");
        }
        let json = serde_json::to_value(&report).expect("JSON");
        assert_eq!(json["volumes"][0]["segments"], "full-tail");
        assert_eq!(json["volumes"][0]["pgs"][0]["segments"][1]["kind"], "tail");
        assert_eq!(json["volumes"][0]["pgs"][0]["up"], 4);
        assert_eq!(json["volumes"][0]["writer"]["vdl"], 712);
    }
}
